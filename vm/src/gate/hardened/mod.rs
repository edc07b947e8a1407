//! The hardened mode: two lanes on two copies of the state, and the one gate that all their work passes.
//!
//! A message is a batch of one, and both take the same [`phases`]. The lanes first run each input: in lockstep, or on
//! [two cores](two_cores), where each goes through the same stages by itself. Then the gate [compares](compare) them and
//! [commits](commit) once. A batch of several inputs only adds [the steps between its inputs](staged).

mod commit;
mod compare;
mod phases;
mod staged;
mod two_cores;

pub(crate) use two_cores::Solo;

use super::agree::{agree, both};
use super::dispatch::{Dispatcher, distances};
use super::{Emission, Gate, Outcome, Prepare, would_change};
use crate::base::barrier::black_box;
use crate::base::check::Check;
use crate::base::cores::has_second_core;
use crate::base::error::{ErrorCode, Stop};
use crate::base::trap::Trap;
use crate::codec::input::Input;
use crate::lane::choice::{check_choice, handler, has_right_way_to_error, next_handler};
use crate::lane::exec::{Bases, Next};
use crate::lane::inspect::{armed_timers, read_state};
use crate::lane::progress::{Stage, UNGUARDED};
use crate::lane::{Lane, LaneParts, NOTHING};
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

    /// Compares the lanes after a handler that notes no message and makes no record.
    fn compare_without_message(&mut self) -> Result<(), Stop> {
        for lane in &mut self.lanes {
            lane.skip_stages(1);
            check_choice(lane)?;
            lane.skip_stages(1);
        }
        self.compare(Self::judge_here)
    }
}

impl<D: Dispatcher> Gate for HardenedGate<D> {
    #[cfg(pasc_probe)]
    const PHASES: &[&str] = Self::PHASE_NAMES;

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
            lane.skip_stages(1); // nothing is received
        }
        if !self.lanes[0].has_same_constants(&self.lanes[1]) {
            return Err(Trap::Constant.into());
        }
        let chosen = self.choose()?;
        let runs = self.note_choice(chosen);
        if runs {
            self.run_body()?;
            self.compare_without_message()?;
        } else {
            for lane in &mut self.lanes {
                lane.skip_stages(Stage::Apply as u32 - Stage::Run as u32);
                lane.noted = Ok(());
            }
        }
        Ok(runs)
    }

    fn run_alone(&mut self, kind: HandlerKind, prepare: Prepare) -> Result<(), Stop> {
        let runs = self.rehearse(kind, prepare)?;
        self.reserve()?;
        self.on_each_lane(|lane, copy, _| lane.apply(copy))?;
        if runs && self.residue(&Input::new(0, 0, &[])) != 0 {
            return Err(Trap::Token.into());
        }
        Ok(())
    }

    fn handle(&mut self, input: &Input, out: &mut Emission) -> Result<Outcome, Stop> {
        let outcome = if has_second_core() {
            self.handle_on_two_cores(input, out)?
        } else {
            self.run_phases(input, out)?
        };
        outcome.ok_or(Trap::ControlFlow.into())
    }

    fn stage(&mut self, inputs: [&Input; 2], unused: &mut Emission) {
        self.stage_in_lockstep(inputs, unused);
    }

    fn halves(&mut self) -> Option<[Solo<'_>; 2]> {
        Some(self.solos())
    }

    fn commit_staged(&mut self, counts: [u64; 2], unused: &mut Emission) -> Result<(), Stop> {
        self.commit_batch(counts, unused)
    }

    fn query(&mut self, input: &Input, out: &mut Vec<u8>) -> Result<Option<Outcome>, Stop> {
        let unused = &mut Emission::default();
        self.enter(input, unused)?;
        if let Some(unhandled) = self.run_input(input, unused)? {
            return Ok(Some(unhandled));
        }
        for lane in &mut self.lanes {
            lane.outputs = lane.outbox.len();
        }
        self.compare_without_message()?;
        for lane in &mut self.lanes {
            // No jump can make the lane apply this log.
            lane.noted = NOTHING;
        }
        let changes = |side: usize| would_change(black_box(&self.lanes[side]), &self.copies[side]);
        match [changes(0), changes(1)] {
            [true, true] => return Ok(None),
            [false, false] => self.seal(),
            _ => return Err(Trap::State.into()),
        }
        self.emit(0, out)?;
        Ok(Some(Outcome::Handled(self.lanes[0].choice())))
    }

    fn probe(&mut self, handler: HandlerId, out: &mut Vec<u8>) -> Result<Option<u64>, Stop> {
        for (lane, copy) in self.lanes.iter_mut().zip(&self.copies) {
            lane.enter(&Input::new(0, 0, &[]), copy);
            lane.skip_stages(1);
        }
        self.note_choice([Some(handler), Some(handler)]);
        let end = self.run_body()?;
        for lane in &mut self.lanes {
            // No guard has chosen this handler.
            lane.skip_stages(3);
        }
        self.compare(Self::judge_here)?;
        self.seal();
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
