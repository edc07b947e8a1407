//! Batches: the lanes run several inputs on the same logs, and then compare and commit once.
//!
//! Each input takes the phases of a single message up to the comparison, in lockstep or [by itself](Solo). Its outputs go to the
//! host at once, because the next input may depend on them.
//!
//! An input that fails, is refused, catches a limit or reports to a testing tool stops the batch. The lanes then drop their logs and
//! run the earlier inputs again, and the host handles that input as a single message.

use super::two_cores::Solo;
use super::{HardenedGate, SCRUB_EVERY};
use crate::base::barrier::black_box;
use crate::base::check::Check;
use crate::base::cores::{has_second_core, on_each};
use crate::base::error::Stop;
use crate::base::trap::Trap;
use crate::codec::input::Input;
use crate::gate::Emission;
use crate::gate::dispatch::Dispatcher;
use crate::lane::outbox::Outbox;
use crate::memory::state::StateCopy;
use crate::seam::{keeps, point, touch};

/// The phases of a batch find their inputs in the lanes.
const NO_INPUT: Input = Input {
    ordinal: 0,
    time: 0,
    frame: &[],
    crc: 0,
};

impl<D: Dispatcher> HardenedGate<D> {
    /// Runs an input in lockstep. Each lane notes whether it has stopped.
    #[inline(always)]
    pub(super) fn stage_in_lockstep(&mut self, inputs: [&Input; 2], unused: &mut Emission) {
        if let Err(stop) = self.stage_input(inputs, unused) {
            std::hint::cold_path();
            for lane in &mut self.lanes {
                touch(&lane.staged.stop);
                lane.staged.stop = Some(stop);
            }
        }
    }

    #[inline(always)]
    fn stage_input(&mut self, inputs: [&Input; 2], unused: &mut Emission) -> Result<(), Stop> {
        self.lanes[0].enter_staged(inputs[0], &self.copies[0])?;
        black_box(&mut self.lanes[1]).enter_staged(inputs[1], &self.copies[1])?;
        if self.run_input(&NO_INPUT, unused)?.is_none() {
            self.end_input(&NO_INPUT, unused)?;
        }
        if self.lanes[1].outbox.len() != 0 {
            self.seal();
            let [a, b] = &mut self.lanes;
            a.outbox.take_crcs(&b.outbox);
        }
        point!("sealed", |v: &mut crate::seam::Visitor| {
            crate::gate::stepped::visit_all(v, &mut self.lanes, &mut self.copies);
        });
        let [a, b] = &mut self.lanes;
        a.noted = a.end_staged();
        b.noted = black_box(&mut *b).end_staged();
        // The outputs of a pipe's last line leave before the commit.
        if a.staged.sum != b.staged.sum && keeps(Check::Delta) {
            return Err(Trap::Delta.into());
        }
        self.agreed(Trap::Handler)
    }

    /// Commits the inputs that have ended. `counts` has their number, as the source of each lane has counted it.
    pub(super) fn commit_batch(
        &mut self,
        counts: [u64; 2],
        unused: &mut Emission,
    ) -> Result<(), Stop> {
        let [a, b] = self.lanes.each_ref().map(|lane| &lane.staged);
        touch(a);
        touch(b);
        if [a.ended, b.ended] != counts || a.stop.is_some() != b.stop.is_some() {
            return Err(Trap::ControlFlow.into());
        }
        let epochs = [0, 1].map(|side| self.copies[side].epoch() + self.lanes[side].staged.handled);
        if !a.is_open() && !b.is_open() {
            return Ok(());
        } else if a.stop.is_some() {
            self.repeat_ended(unused)?;
            if counts == [0; 2] {
                return Ok(());
            }
        }
        self.apart()?;
        let first = &self.lanes[0];
        touch(&first.ordinal);
        self.check_constants(first.ordinal % SCRUB_EVERY < first.staged.ended)?;
        self.commit(&NO_INPUT, unused)?;
        for lane in &mut self.lanes {
            lane.close_batch()?;
        }
        let is_done = self.lanes.iter().all(|lane| !lane.staged.is_open());
        if !is_done || self.copies.each_ref().map(StateCopy::epoch) != epochs {
            return Err(Trap::Epoch.into());
        }
        Ok(())
    }

    /// Drops the logs, and reruns the inputs before the one that stopped. They must give the same results.
    #[cold]
    fn repeat_ended(&mut self, unused: &mut Emission) -> Result<(), Stop> {
        if !self.lanes[0].staged.agrees_with(&self.lanes[1].staged) {
            return Err(Trap::Delta.into());
        }
        let earlier = self.lanes.each_mut().map(|lane| {
            let earlier = (lane.staged.clone(), lane.frame.clone());
            lane.clear();
            lane.staged.reset();
            earlier
        });
        let [(first, frames_a), (second, frames_b)] = &earlier;
        if first.ended == 0 {
            return Ok(());
        }
        let inputs_a = first.ended_inputs(frames_a);
        let inputs_b = second.ended_inputs(frames_b);
        if has_second_core() {
            let [a, b] = self.solos();
            on_each(|| repeat_alone(a, inputs_a), || repeat_alone(b, inputs_b));
        } else {
            for (a, b) in inputs_a.zip(inputs_b) {
                self.stage_in_lockstep([&a, &b], unused);
            }
        }
        let mut pairs = self.lanes.iter().zip(&earlier);
        if !pairs.all(|(lane, (earlier, _))| lane.staged.repeats(earlier)) {
            return Err(Trap::Delta.into());
        }
        Ok(())
    }
}

/// These outputs are only compared with those that have left, so each lane computes its own CRCs.
fn repeat_alone<'f>(mut lane: Solo, inputs: impl Iterator<Item = Input<'f>>) {
    for input in inputs {
        lane.stage(&input, Outbox::seal);
    }
}
