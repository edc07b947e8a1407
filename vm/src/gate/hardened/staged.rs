//! Batches: the lanes run several inputs on the same logs, and then compare and commit once.
//!
//! On one core, each input runs in lockstep. On two, each lane runs the whole batch [by itself](Solo). The state does not change
//! meanwhile, so both compare their reads as usual.
//!
//! An input that fails, is refused, catches a limit or reports to a testing tool stops the batch. The lanes then drop their logs and run the earlier inputs again,
//! and the host handles that input as a single message.

use super::two_cores::Solo;
use super::{HardenedGate, SCRUB_EVERY};
use crate::base::barrier::black_box;
use crate::base::check::Check;
use crate::base::cores::{has_second_core, on_each};
use crate::base::error::Stop;
use crate::base::trap::Trap;
use crate::codec::input::Input;
use crate::gate::dispatch::Dispatcher;
use crate::gate::{Emission, ON, Outcome, Phase, phases};
use crate::lane::staged::Staged;
use crate::memory::state::StateCopy;
use crate::memory::{First, Second};
use crate::seam::{keeps, touch};

/// The phases of a batch find their inputs in the lanes.
const NO_INPUT: Input = Input {
    ordinal: 0,
    time: 0,
    frame: &[],
    crc: 0,
};

impl<D: Dispatcher> HardenedGate<D> {
    phases! {
        run_staged, STAGED_NAMES:
        receive_staged_a receive_staged_b check_received choose_handler run_handler note_a note_b check_notes end_phases
    }

    phases! {
        run_commit, COMMIT_NAMES:
        compare_staged reserve_room commit_a commit_b end_phases
    }

    /// Runs an input in lockstep. Each lane notes whether it has stopped.
    #[inline(always)]
    pub(super) fn stage_in_lockstep(&mut self, inputs: [&Input; 2], unused: &mut Emission) {
        if let Err(stop) = self.run_input(inputs, unused) {
            std::hint::cold_path();
            for lane in &mut self.lanes {
                touch(&lane.staged.stop);
                lane.staged.stop = Some(stop);
            }
        }
    }

    #[inline(always)]
    fn run_input(&mut self, inputs: [&Input; 2], unused: &mut Emission) -> Result<(), Stop> {
        self.lanes[0].enter_staged(inputs[0], &self.copies[0])?;
        black_box(&mut self.lanes[1]).enter_staged(inputs[1], &self.copies[1])?;
        self.run_staged(&NO_INPUT, unused)?;
        let [a, b] = &mut self.lanes;
        a.noted = a.end_staged(0);
        b.noted = black_box(&mut *b).end_staged(0);
        // The outputs of a pipe's last line leave before the commit.
        if a.staged.sum != b.staged.sum && keeps(Check::Delta) {
            return Err(Trap::Delta.into());
        }
        self.agreed(Trap::Handler)
    }

    #[inline(always)]
    fn receive_staged_a(&mut self, _: &Input, _: &mut Emission) -> Phase {
        let ([a, _], [copy_a, copy_b]) = (&mut self.lanes, &self.copies);
        a.noted = a.receive_staged::<First>(copy_a, copy_b);
        touch(&a.noted);
        ON
    }

    #[inline(always)]
    fn receive_staged_b(&mut self, _: &Input, _: &mut Emission) -> Phase {
        let ([_, b], [copy_a, copy_b]) = (&mut self.lanes, &self.copies);
        b.noted = b.receive_staged::<Second>(black_box(copy_b), black_box(copy_a));
        touch(&b.noted);
        ON
    }

    /// The lanes know the outcome themselves.
    #[inline(always)]
    fn end_phases(&mut self, _: &Input, _: &mut Emission) -> Phase {
        Ok(Some(Outcome::Handled(None)))
    }

    pub(super) fn solos(&mut self) -> [Solo<'_>; 2] {
        let ([a, b], [copy_a, copy_b]) = (&mut self.lanes, &self.copies);
        [Solo::new(a, copy_a, copy_b), Solo::new(b, copy_b, copy_a)]
    }

    /// Commits the inputs that have ended. `counts` has their number, as the source of each lane has counted it.
    pub(super) fn commit_batch(&mut self, counts: [u64; 2]) -> Result<(), Stop> {
        let [a, b] = self.lanes.each_ref().map(|lane| &lane.staged);
        touch(a);
        touch(b);
        if [a.ended, b.ended] != counts || a.stop.is_some() != b.stop.is_some() {
            return Err(Trap::ControlFlow.into());
        }
        let epochs = [0, 1].map(|side| self.lanes[side].epoch + self.lanes[side].staged.handled);
        if !a.is_open() && !b.is_open() {
            return Ok(());
        } else if a.stop.is_some() {
            self.repeat_ended()?;
            if counts == [0; 2] {
                return Ok(());
            }
        }
        if has_second_core() {
            self.commit_on_two_cores()?;
        } else {
            self.run_commit(&NO_INPUT, &mut Emission::default())?;
        }
        let is_done = self.lanes.iter().all(|lane| !lane.staged.is_open());
        if !is_done || self.copies.each_ref().map(StateCopy::epoch) != epochs {
            return Err(Trap::Epoch.into());
        }
        Ok(())
    }

    /// Drops the logs, and reruns the inputs before the one that stopped. They must give the same results.
    #[cold]
    fn repeat_ended(&mut self) -> Result<(), Stop> {
        let earlier = self.lanes.each_mut().map(|lane| {
            lane.clear();
            let earlier = lane.staged.clone();
            lane.staged.reset();
            earlier
        });
        let [first, second] = &earlier;
        if !first.agrees_with(second) {
            return Err(Trap::Delta.into());
        } else if first.ended == 0 {
            return Ok(());
        }
        if has_second_core() {
            let [a, b] = self.solos();
            on_each(|| repeat_alone(a, first), || repeat_alone(b, second));
        } else {
            for (a, b) in first.ended_inputs().zip(second.ended_inputs()) {
                self.stage_in_lockstep([&a, &b], &mut Emission::default());
            }
        }
        let mut pairs = self.lanes.iter().zip(&earlier);
        if !pairs.all(|(lane, earlier)| lane.staged.agrees_with(earlier)) {
            return Err(Trap::Delta.into());
        }
        Ok(())
    }

    /// Whether the lanes agree on a whole batch.
    fn check_batch(&self) -> Result<(), Stop> {
        let [a, b] = &self.lanes;
        self.apart()?;
        self.check_buffers()?;
        touch(&a.ordinal);
        self.check_constants(a.ordinal % SCRUB_EVERY < a.staged.ended)?;
        let is_same = a.staged.agrees_with(&b.staged) && a.work.delta.agrees_with(&b.work.delta);
        if !is_same && keeps(Check::Delta) {
            return Err(Trap::Delta.into());
        }
        Ok(())
    }

    /// Each core applies its own log, if its own comparison has succeeded.
    fn commit_on_two_cores(&mut self) -> Result<(), Stop> {
        let check = || black_box(&*self).check_batch();
        let (verdict_a, verdict_b) = on_each(check, check);
        verdict_a.and(verdict_b)?;
        self.reserve()?;
        let ([a, b], [copy_a, copy_b]) = (&mut self.lanes, &mut self.copies);
        let (applied_a, applied_b) = on_each(
            || verdict_a.and_then(|()| a.commit_staged(copy_a)),
            || verdict_b.and_then(|()| b.commit_staged(copy_b)),
        );
        applied_a.and(applied_b)
    }

    fn compare_staged(&mut self, _: &Input, _: &mut Emission) -> Phase {
        self.check_batch()?;
        ON
    }

    fn commit_a(&mut self, _: &Input, _: &mut Emission) -> Phase {
        self.lanes[0].commit_staged(&mut self.copies[0])?;
        ON
    }

    fn commit_b(&mut self, _: &Input, _: &mut Emission) -> Phase {
        black_box(&mut self.lanes[1]).commit_staged(&mut self.copies[1])?;
        ON
    }
}

fn repeat_alone(mut lane: Solo, earlier: &Staged) {
    for input in earlier.ended_inputs() {
        lane.run_staged(&input);
    }
}
