//! Runs an input with each lane on its own core.
//!
//! The lanes do not alternate. Each goes through the stages of the input by itself, and sums up its path. The state does not change
//! meanwhile, so both compare their reads as usual. The gate then compares and commits as it does after lockstep, which makes the
//! cores meet twice more.

use super::HardenedGate;
use super::commit::write_record;
use crate::base::barrier::black_box;
use crate::base::check::Check;
use crate::base::cores::on_each;
use crate::base::error::Stop;
use crate::base::trap::Trap;
use crate::codec::input::Input;
use crate::gate::agree::agree;
use crate::gate::dispatch::{Dispatcher, agree_on_runs, alone};
use crate::gate::{Emission, Outcome, Phase};
use crate::lane::Lane;
use crate::lane::choice::{check_choice, handler, next_handler};
use crate::lane::exec::{Bases, Next};
use crate::lane::outbox::Outbox;
use crate::lane::progress::{Stage, UNGUARDED};
use crate::memory::state::StateCopy;
use crate::memory::{First, Second};
use crate::program::{Region, signature};
use crate::seam::keeps;

/// One lane, as its core runs it.
#[repr(align(128))]
pub(crate) struct Solo<'s> {
    pub(crate) lane: &'s mut Lane,
    own: &'s StateCopy,
    other: &'s StateCopy,
}

impl<'s> Solo<'s> {
    fn new(lane: &'s mut Lane, own: &'s StateCopy, other: &'s StateCopy) -> Solo<'s> {
        Solo { lane, own, other }
    }

    /// The words of both state copies.
    pub(crate) fn words(&self) -> [&'s [u64]; 2] {
        [self.own.words(), self.other.words()]
    }

    /// Returns false if no guard holds.
    fn handle(&mut self, input: &Input) -> Result<bool, Stop> {
        self.lane.enter(black_box(input), self.own);
        self.run_input()
    }

    /// Runs an input of a batch. `seal` gives its outputs their CRCs. The lane notes whether it has stopped.
    #[inline]
    pub(crate) fn stage(&mut self, input: &Input, seal: impl FnOnce(&mut Outbox)) {
        let run = || {
            self.lane.enter_staged(input, self.own)?;
            self.run_input()?;
            if self.lane.outbox.len() != 0 {
                seal(&mut self.lane.outbox);
            }
            self.lane.end_staged()
        };
        if let Err(stop) = run() {
            self.lane.staged.stop = Some(stop);
        }
    }

    /// Returns false if no guard holds. The lane has the role `First`, which differs from `Second` only in what fault injection calls it.
    #[inline(never)]
    fn run_input(&mut self) -> Result<bool, Stop> {
        self.lane.receive::<First>(self.own, self.other)?;
        let Some(body) = self.choose()? else {
            return Ok(false);
        };
        self.lane.check_order(Stage::Run)?;
        self.lane.advance();
        self.run_region(body)?;
        let lane = &mut *self.lane;
        lane.token = lane.work.halt;
        lane.advance();
        lane.note_message::<First>(self.own, self.other)?;
        check_choice(lane)?;
        write_record(lane, self.own);
        Ok(true)
    }

    /// The body of the first handler whose guard holds.
    fn choose(&mut self) -> Result<Option<Region>, Stop> {
        let mut tried = None;
        while let Some(id) = next_handler(self.lane, tried) {
            tried = Some(id);
            let found = handler(&self.lane.constants.program, id)?;
            let (guard, body) = (found.guard, found.body);
            self.lane.registers_used = self.lane.registers_used.max(found.registers);
            match guard {
                Some(guard) => self.run_region(guard)?,
                None => self.lane.work.result = UNGUARDED,
            }
            if self.lane.note_guard(id) {
                self.lane.chosen = tried;
                return Ok(Some(body));
            }
        }
        Ok(None)
    }

    fn run_region(&mut self, region: Region) -> Result<(), Stop> {
        let mut start = region.start.0;
        loop {
            self.lane.begin_region();
            let run = alone::<First>(self.lane, [self.own, self.other], start);
            self.lane.path = signature::step(self.lane.path, run.path);
            match run.end {
                Err(stop) if stop.is_error() => {
                    let position = self.lane.work.error_place.position;
                    let error = u64::from(position) << 32 | stop.word();
                    self.lane.path = signature::step(self.lane.path, error);
                    start = self.lane.undo_failed_attempt()?.ok_or(stop)?;
                }
                end => return end.map(drop),
            }
        }
    }
}

/// Runs a region of a handler that no message belongs to, each lane on its own core.
pub(super) fn run_region(
    [lane_a, lane_b]: &mut [Lane; 2],
    [copy_a, copy_b]: &[StateCopy; 2],
    [start_a, start_b]: [u32; 2],
    apart: &Bases,
) -> Result<Next, Stop> {
    lane_a.begin_region();
    lane_b.begin_region();
    let (a, b) = on_each(
        || alone::<First>(lane_a, [copy_a, copy_b], start_a),
        || alone::<Second>(lane_b, [copy_b, copy_a], start_b),
    );
    agree_on_runs(a, b, apart)
}

impl<D: Dispatcher> HardenedGate<D> {
    pub(super) fn solos(&mut self) -> [Solo<'_>; 2] {
        let [a, b] = &mut self.lanes;
        let [copy_a, copy_b] = &self.copies;
        [Solo::new(a, copy_a, copy_b), Solo::new(b, copy_b, copy_a)]
    }

    #[inline(never)]
    pub(super) fn handle_on_two_cores(&mut self, input: &Input, out: &mut Emission) -> Phase {
        let [mut a, mut b] = self.solos();
        let (end_a, end_b) = on_each(|| a.handle(input), || b.handle(input));
        self.check_entered(input)?;
        self.apart()?;
        let [a, b] = &self.lanes;
        let end = agree(end_a, end_b, Trap::Handler);
        let is_same =
            a.path == b.path && a.kind == b.kind && a.work.error_place == b.work.error_place;
        if !is_same && !end.is_err_and(Stop::is_trap) && keeps(Check::Decision) {
            return Err(Trap::ControlFlow.into());
        }
        if !end? {
            return Ok(Some(Outcome::Unhandled(a.kind)));
        }
        self.commit(input, out)?;
        self.send(input, out)
    }
}
