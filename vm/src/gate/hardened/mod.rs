//! The hardened mode: two lanes on two copies of the state. They take turns by instruction, or each has a core.

mod phases;
mod staged;
mod two_cores;

pub(crate) use two_cores::Solo;

use super::agree::{agree, both};
use super::dispatch::{Dispatcher, distances};
use super::record::needs_sync;
use super::{Emission, Gate, Outcome, Prepare, words_needed};
use crate::base::barrier::{black_box, opaque};
use crate::base::check::Check;
use crate::base::cores::has_second_core;
use crate::base::error::{ErrorCode, Stop};
use crate::base::trap::Trap;
use crate::codec::input::Input;
use crate::lane::choice::{check_token, check_way, handler, has_right_way_to_error, next_handler};
use crate::lane::exec::{Bases, Next};
use crate::lane::inspect::{armed_timers, read_state};
use crate::lane::progress::{Stage, UNGUARDED};
use crate::lane::{Lane, LaneParts};
use crate::memory::delta::Stamp;
use crate::memory::state::StateCopy;
use crate::memory::{First, Second};
use crate::program::host_value::Value;
use crate::program::instructions::StateOffset;
use crate::program::types::TypeId;
use crate::program::{Handler, HandlerId, HandlerKind, Region};
use crate::seam::{keeps, touch};
use std::marker::PhantomData;

/// Poison of the two lanes: what one lane never wrote does not agree with what the other never wrote.
const POISON: [u64; 2] = [0, !0];

/// After how many messages everything that never changes is compared between the lanes.
const SCRUB_EVERY: u64 = 1024;

/// Two lanes, and two copies of the state.
#[derive(Debug)]
pub struct HardenedGate<D> {
    pub(crate) lanes: [Lane; 2],
    pub(crate) copies: [StateCopy; 2],
    dispatcher: PhantomData<D>,
}

impl<D: Dispatcher> HardenedGate<D> {
    /// Runs a region, which each lane takes from its own program, to its end.
    fn run(&mut self, regions: [Region; 2]) -> Result<Next, Stop> {
        let apart = self.apart()?;
        let mut starts = regions.map(|region| region.start.0);
        loop {
            let end = match has_second_core() {
                true => two_cores::run_region(&mut self.lanes, &self.copies, starts, &apart),
                false => D::lockstep(&mut self.lanes, &mut self.copies, starts, &apart),
            };
            if !end.is_err_and(Stop::is_error) {
                return end;
            }
            let [a, b] = &mut self.lanes;
            touch(&a.work.error_place);
            touch(&b.work.error_place);
            if a.work.error_place != b.work.error_place && keeps(Check::Ends) {
                return Err(Trap::Error.into());
            }
            // In an attempt, control goes on after it, each lane where it says itself.
            match [
                a.undo_failed_attempt()?,
                black_box(b).undo_failed_attempt()?,
            ] {
                [None, None] => return end,
                [Some(a), Some(b)] if a == b => starts = [a, black_box(b)],
                _ => return Err(Trap::ControlFlow.into()),
            }
        }
    }

    /// How far apart the lanes' parts lie. The lanes themselves lie side by side, so that most
    /// distances are known at compile time; code and copies must at least not be the same.
    fn apart(&self) -> Result<Bases, Stop> {
        let [a, b] = &self.lanes;
        let [copy_a, copy_b] = &self.copies;
        let apart = distances(&a.bases(copy_a), &b.bases(copy_b));
        let side_by_side = size_of::<Lane>().wrapping_neg();
        let [registers, code, work, outbox, own] = apart;
        let together = [registers, work, outbox]
            .iter()
            .all(|part| *part == side_by_side);
        if (!together || code == 0 || own == 0) && keeps(Check::Bases) {
            return Err(Trap::Base.into());
        }
        Ok(apart)
    }

    /// What grows of the lanes' parts keeps no distance, but is never one part for both: what the lanes
    /// made there would agree.
    fn check_buffers(&self) -> Result<(), Stop> {
        let [a, b] = &self.lanes;
        if a.shares_buffers(b) && keeps(Check::Bases) {
            return Err(Trap::Base.into());
        }
        Ok(())
    }

    /// A part of a handler, which each lane takes from its own program by its own id. Marks the
    /// handler's registers as used.
    fn handler_parts<T>(
        &mut self,
        ids: [HandlerId; 2],
        part: fn(&Handler) -> T,
    ) -> Result<[T; 2], Stop> {
        let mut taken = [None, None];
        for ((lane, id), taken) in self.lanes.iter_mut().zip(ids).zip(&mut taken) {
            let handler = handler(&lane.constants.program, id)?;
            *taken = Some(part(handler));
            touch(&lane.registers_used);
            lane.registers_used = lane.registers_used.max(handler.registers);
        }
        match taken {
            [Some(a), Some(b)] => Ok([a, b]),
            _ => Err(Trap::Handler.into()),
        }
    }

    /// Runs the body of the handler that each lane chose.
    fn run_body(&mut self) -> Result<Next, Stop> {
        let [Some(a), Some(b)] = self.lanes.each_ref().map(Lane::choice) else {
            return Err(Trap::Handler.into());
        };
        for lane in &mut self.lanes {
            lane.check_order(Stage::Run)?;
            lane.advance();
        }
        let regions = self.handler_parts([a, b], |handler| handler.body)?;
        let end = self.run(regions)?;
        for lane in &mut self.lanes {
            touch(&lane.work.halt);
            touch(&lane.token);
            lane.token = lane.work.halt;
            lane.advance();
        }
        Ok(end)
    }

    /// Whether the guard holds. Each lane notes what it came to itself, so that no single variable
    /// decides for both.
    fn guard_holds(&mut self, ids: [HandlerId; 2]) -> Result<bool, Stop> {
        match self.handler_parts(ids, |handler| handler.guard)? {
            [None, None] => {
                for lane in &mut self.lanes {
                    touch(&lane.work.result);
                    lane.work.result = black_box(UNGUARDED);
                }
            }
            [Some(a), Some(b)] => {
                self.run([a, b])?;
            }
            _ => return Err(Trap::Handler.into()),
        }
        let [a, b] = &mut self.lanes;
        let holds = a.note_guard(ids[0]);
        b.note_guard(ids[1]);
        Ok(holds)
    }

    /// The first handler whose guard holds. Each lane looks for it in its own program by the kind that
    /// it received itself.
    fn choose(&mut self) -> Result<[Option<HandlerId>; 2], Stop> {
        let mut tried = [None, None];
        loop {
            let [a, b] = &self.lanes;
            tried = [
                next_handler(a, tried[0]),
                next_handler(b, black_box(tried[1])),
            ];
            match tried {
                [None, None] => return Ok(tried),
                [Some(a), Some(b)] if a == b || !keeps(Check::Choice) => {
                    if self.guard_holds([a, b])? {
                        return Ok(tried);
                    }
                }
                _ => return Err(Trap::Handler.into()),
            }
        }
    }

    /// Each lane notes the handler that it chose; whether there is one.
    fn note_choice(&mut self, [a, b]: [Option<HandlerId>; 2]) -> bool {
        touch(&self.lanes[0].chosen);
        touch(&self.lanes[1].chosen);
        self.lanes[0].chosen = a;
        self.lanes[1].chosen = black_box(b);
        a.is_some()
    }

    /// Each lane chose the first handler whose guard gave 1 to it, after guards that gave 0: what it
    /// noted of its guards is what its choice says. Control that went back and ran a region once more
    /// in both lanes has come to more ends than these.
    fn check_choice(&mut self) -> Result<(), Stop> {
        for lane in &mut self.lanes {
            lane.advance();
            check_way(lane)?;
            lane.advance();
        }
        Ok(())
    }

    /// Whether a record must be synced depends on the words that it overwrites, which no lane may have read.
    fn check_records(&self) -> Result<(), Stop> {
        let [a, b] = self.lanes.each_ref().map(|lane| {
            touch(&lane.record);
            touch(lane.record.as_slice());
            needs_sync(&lane.record)
        });
        if a == b {
            Ok(())
        } else {
            Err(Trap::State.into())
        }
    }

    /// Step 4: everything that the lanes made is equal, and they came to it by the whole handler.
    fn compare(&mut self) -> Result<(), Stop> {
        for lane in &mut self.lanes {
            lane.check_order(Stage::Compare)?;
            lane.advance();
        }
        self.check_agreement()?;
        self.lanes.iter_mut().for_each(Lane::advance);
        Ok(())
    }

    #[inline(always)]
    fn check_agreement(&self) -> Result<(), Stop> {
        self.check_buffers()?;
        let tokens = self.check_tokens();
        if tokens.is_err() && keeps(Check::Tokens) {
            return tokens;
        }
        self.check_results()
    }

    /// Whether the lanes have the same fuel, input, log, outputs and tally.
    #[inline(always)]
    fn check_results(&self) -> Result<(), Stop> {
        let [a, b] = &self.lanes;
        touch(&a.poison);
        touch(&b.poison);
        let is_same = a.work.fuel.left() == b.work.fuel.left();
        let is_own = a.work.fuel.belongs_to(a.poison) && b.work.fuel.belongs_to(b.poison);
        if !(is_same && is_own) && keeps(Check::Fuel) {
            return Err(Trap::Fuel.into());
        }
        if !a.has_same_input(b) && keeps(Check::Input) {
            return Err(Trap::Message.into());
        }
        if !a.work.delta.agrees_with(&b.work.delta) && keeps(Check::Delta) {
            return Err(Trap::Delta.into());
        }
        if !a.outbox.agrees_with(&b.outbox) && keeps(Check::Outputs) {
            return Err(Trap::Output.into());
        }
        touch(&a.work.tally);
        touch(&b.work.tally);
        if a.work.tally != b.work.tally && keeps(Check::Delta) {
            return Err(Trap::Delta.into());
        }
        Ok(())
    }

    /// Both lanes halted at an end of the handler's body, with the signature that stands there in
    /// the *other* lane's code.
    fn check_tokens(&self) -> Result<(), Stop> {
        let [a, b] = &self.lanes;
        check_token(a, b)?;
        check_token(b, a)
    }

    /// Both copies get room for what the logs write. The last thing that can fail.
    fn reserve(&mut self) -> Result<(), Stop> {
        let [a, b] = &self.lanes;
        let [copy_a, copy_b] = &mut self.copies;
        let (room_a, room_b) = (words_needed(a, copy_a)?, words_needed(b, copy_b)?);
        // If the optimiser knew them to be equal, one register would decide the length of both copies.
        if opaque(room_a as u64) != opaque(room_b as u64) {
            return Err(Trap::Delta.into());
        }
        match copy_a.reserve(room_a) && copy_b.reserve(room_b) {
            true => Ok(()),
            false => self.reserve_again(),
        }
    }

    /// Each lane asks for the room once more, so that no single decision makes up an error for both.
    #[cold]
    #[inline(never)]
    fn reserve_again(&mut self) -> Result<(), Stop> {
        let stop = Stop::error(ErrorCode::OutOfMemory);
        for lane in &mut self.lanes {
            let room = words_needed(lane, &self.copies[0])?;
            if self.copies.iter_mut().all(|copy| copy.reserve(room)) {
                return Ok(());
            }
            lane.note_stop(stop);
        }
        Err(stop)
    }

    /// Step 5: the log of a lane to its copy. Control that comes here by a jump, with half of the work
    /// done in both lanes, finds the stage before not done.
    fn apply<const SIDE: usize>(&mut self) -> Result<(), Stop> {
        self.lanes[SIDE].check_order(Stage::Apply)?;
        self.lanes[SIDE].advance();
        let lane = &mut self.lanes[SIDE];
        let stamp = lane.stamp();
        lane.work.delta.apply(stamp, &mut self.copies[SIDE])?;
        lane.advance();
        Ok(())
    }

    /// What went wrong since the message entered, 0 if nothing did: stages, tokens and epochs, each
    /// XORed with what it should be.
    fn residue(&self, input: &Input) -> u32 {
        let [a, b] = &self.lanes;
        let stamp = Stamp {
            ordinal: input.ordinal,
            crc: input.crc,
        };
        let epoch = black_box(b.epoch).wrapping_add(1);
        let signature = |lane: &Lane, position: u32| {
            let end = lane.constants.code.word(position.wrapping_add(1));
            end.unwrap_or(!0)
        };
        for lane in [a, b] {
            touch(&lane.token);
            touch(&lane.epoch);
        }
        let stages = black_box(a.left_undone(stamp)) | black_box(b.left_undone(stamp));
        let tokens = u64::from(a.token.0 ^ b.token.0)
            | (a.token.1 ^ signature(b, a.token.0))
            | (b.token.1 ^ signature(a, b.token.0));
        let epochs = (self.copies[0].epoch() ^ epoch)
            | (self.copies[1].epoch() ^ epoch)
            | (a.epoch ^ b.epoch);
        let part = |check, wrong: u64| if wrong == 0 || keeps(check) { wrong } else { 0 };
        let wrong = part(Check::Stages, stages)
            | part(Check::ResidueTokens, tokens)
            | part(Check::ResidueEpochs, epochs);
        (wrong | wrong >> 32) as u32
    }
}

impl<D: Dispatcher> Gate for HardenedGate<D> {
    #[cfg(pasc_probe)]
    const PHASES: &[&str] = Self::PHASE_NAMES;
    #[cfg(pasc_probe)]
    const BATCH_PHASES: [&[&str]; 2] = [Self::STAGED_NAMES, Self::COMMIT_NAMES];

    fn new(parts: &LaneParts) -> Result<HardenedGate<D>, Stop> {
        let (lane_a, copy_a) = Lane::new(parts, POISON[0])?;
        let poison = POISON[usize::from(keeps(Check::Poison))];
        let (lane_b, copy_b) = Lane::new(black_box(parts), poison)?;
        Ok(HardenedGate {
            lanes: [lane_a, lane_b],
            copies: [copy_a, copy_b],
            dispatcher: PhantomData,
        })
    }

    fn rehearse(&mut self, kind: HandlerKind, prepare: Prepare) -> Result<bool, Stop> {
        let input = Input::new(0, 0, &[]);
        for (side, (lane, copy)) in self.lanes.iter_mut().zip(&self.copies).enumerate() {
            lane.enter(black_box(&input), copy);
            lane.kind = Some(kind);
            prepare(lane, copy, side)?;
            lane.skip_stage(); // nothing is received
        }
        if !self.lanes[0].has_same_constants(&self.lanes[1]) {
            return Err(Trap::Constant.into());
        }
        let chosen = self.choose()?;
        let runs = self.note_choice(chosen);
        if runs {
            self.run_body()?;
            self.lanes.iter_mut().for_each(Lane::skip_stage);
            self.compare()?;
            self.check_choice()?;
        } else {
            for lane in &mut self.lanes {
                // Run, note, compare, choice.
                (0..4).for_each(|_| lane.skip_stage());
            }
        }
        Ok(runs)
    }

    fn run_alone(&mut self, kind: HandlerKind, prepare: Prepare) -> Result<(), Stop> {
        let runs = self.rehearse(kind, prepare)?;
        self.reserve()?;
        self.lanes.iter_mut().for_each(Lane::skip_stage);
        self.apply::<0>()?;
        self.apply::<1>()?;
        if runs && self.residue(&Input::new(0, 0, &[])) != 0 {
            return Err(Trap::Token.into());
        }
        Ok(())
    }

    fn handle(&mut self, input: &Input, out: &mut Emission) -> Result<Outcome, Stop> {
        if has_second_core() {
            return self.handle_on_two_cores(input, out);
        }
        self.run_phases(input, out)
    }

    fn stage(&mut self, inputs: [&Input; 2], unused: &mut Emission) {
        self.stage_in_lockstep(inputs, unused);
    }

    fn halves(&mut self) -> Option<[Solo<'_>; 2]> {
        Some(self.solos())
    }

    fn commit_staged(&mut self, counts: [u64; 2]) -> Result<(), Stop> {
        self.commit_batch(counts)
    }

    fn query(&mut self, input: &Input, out: &mut Vec<u8>) -> Result<Option<Outcome>, Stop> {
        self.run_query(input, out)
    }

    fn probe(&mut self, handler: HandlerId, out: &mut Vec<u8>) -> Result<Option<u64>, Stop> {
        for (lane, copy) in self.lanes.iter_mut().zip(&self.copies) {
            lane.enter(&Input::new(0, 0, &[]), copy);
            lane.skip_stage();
        }
        self.note_choice([Some(handler), Some(handler)]);
        let end = self.run_body()?;
        self.lanes.iter_mut().for_each(Lane::skip_stage);
        self.compare()?;
        self.emit(0, out)?;
        self.lanes.iter_mut().for_each(Lane::clear);
        Ok(if let Next::Result(value) = end {
            Some(value)
        } else {
            None
        })
    }

    fn confirm_error(&self, code: ErrorCode) -> Result<(), Stop> {
        self.check_buffers()?;
        for lane in &self.lanes {
            touch(&lane.work.error_place);
            if black_box(lane).work.error_place.code != code as u8 && keeps(Check::Ends) {
                return Err(Trap::Error.into());
            }
            // A wild jump can skip the code that goes on after a failed attempt.
            if lane.work.catches_error() && keeps(Check::Ends) {
                return Err(Trap::ControlFlow.into());
            }
            if !has_right_way_to_error(lane) && keeps(Check::Trail) {
                return Err(Trap::Guard.into());
            }
        }
        // The system may have refused each lane's memory at another step of the instruction.
        match code {
            ErrorCode::OutOfMemory => Ok(()),
            _ => self.check_results(),
        }
    }

    fn read(&mut self, ty: TypeId, place: StateOffset) -> Result<Value, Stop> {
        let [lane_a, lane_b] = &mut self.lanes;
        let [copy_a, copy_b] = &self.copies;
        agree(
            read_state::<First>(lane_a, [copy_a, copy_b], ty, place),
            read_state::<Second>(lane_b, [copy_b, copy_a], black_box(ty), black_box(place)),
            Trap::State,
        )
    }

    fn armed(&mut self) -> Result<Vec<u8>, Stop> {
        let [lane_a, lane_b] = &mut self.lanes;
        let [copy_a, copy_b] = &self.copies;
        let (first, second) = both(
            8 * copy_a.words().len(),
            || armed_timers::<First>(lane_a, [copy_a, copy_b]),
            || armed_timers::<Second>(lane_b, [copy_b, copy_a]),
        );
        agree(first, second, Trap::State)
    }

    fn compare_copies(&self) -> Result<(), Stop> {
        // One copy that is taken for both agrees with itself.
        self.apart()?;
        let [lane_a, lane_b] = &self.lanes;
        let [copy_a, copy_b] = &self.copies;
        if copy_a != copy_b || !copy_a.is_a_state() || lane_a.staged.is_open() {
            return Err(Trap::State.into());
        }
        if !lane_a.has_same_constants(lane_b) {
            return Err(Trap::Constant.into());
        }
        Ok(())
    }

    fn first(&mut self) -> (&mut Lane, &StateCopy) {
        (&mut self.lanes[0], &self.copies[0])
    }

    fn parts(&self) -> (&[Lane], &[StateCopy]) {
        (&self.lanes, &self.copies)
    }

    fn parts_mut(&mut self) -> (&mut [Lane], &mut [StateCopy]) {
        (&mut self.lanes, &mut self.copies)
    }
}
