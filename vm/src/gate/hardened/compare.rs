//! The comparison of the lanes. Nothing is committed and nothing leaves unless it succeeds.

use super::HardenedGate;
use crate::base::barrier::black_box;
use crate::base::check::Check;
use crate::base::cores::{has_second_core, on_each};
use crate::base::error::Stop;
use crate::base::trap::Trap;
use crate::codec::input::Input;
use crate::gate::dispatch::Dispatcher;
use crate::gate::record::needs_sync;
use crate::gate::{Emission, ON, Phase};
use crate::lane::choice::check_token;
use crate::lane::progress::Stage;
use crate::seam::{keeps, touch};

/// For each lane, whether its core has found that the lanes agree.
type Verdicts = [Result<(), Stop>; 2];

impl<D: Dispatcher> HardenedGate<D> {
    #[inline(always)]
    pub(super) fn compare_lanes(&mut self, _: &Input, _: &mut Emission) -> Phase {
        self.compare(|gate| {
            if has_second_core() {
                gate.judge_on_each_core()
            } else {
                gate.judge_here()
            }
        })?;
        ON
    }

    /// Each lane keeps its verdict, and asks for it again when it applies its log.
    #[inline(always)]
    pub(super) fn compare(&mut self, judge: impl FnOnce(&Self) -> Verdicts) -> Result<(), Stop> {
        for lane in &mut self.lanes {
            lane.check_order(Stage::Compare)?;
            lane.advance();
        }
        let verdicts = judge(self);
        for (lane, verdict) in self.lanes.iter_mut().zip(verdicts) {
            touch(&lane.noted);
            lane.noted = verdict;
            verdict?;
            lane.advance();
        }
        Ok(())
    }

    #[inline(always)]
    pub(super) fn judge_here(&self) -> Verdicts {
        [self.check_agreement(); 2]
    }

    #[inline(never)]
    fn judge_on_each_core(&self) -> Verdicts {
        let check = || black_box(self).check_agreement();
        on_each(check, check).into()
    }

    /// Everything that the lanes have made is equal, and they have come to it through the whole handler.
    #[inline(never)]
    fn check_agreement(&self) -> Result<(), Stop> {
        self.check_buffers()?;
        let [a, b] = &self.lanes;
        let is_batch = a.staged.is_open() || b.staged.is_open();
        if is_batch && !a.staged.agrees_with(&b.staged) && keeps(Check::Delta) {
            return Err(Trap::Delta.into());
        }
        // The last input of a batch need not have a handler.
        if !is_batch || a.choice().is_some() {
            let tokens = self.check_tokens();
            if tokens.is_err() && keeps(Check::Tokens) {
                return tokens;
            }
        }
        self.check_results()?;
        self.check_records()
    }

    /// What grows of the lanes' parts keeps no distance, but is never one part for both: what the lanes
    /// made there would agree.
    pub(super) fn check_buffers(&self) -> Result<(), Stop> {
        let [a, b] = &self.lanes;
        if a.shares_buffers(b) && keeps(Check::Bases) {
            return Err(Trap::Base.into());
        }
        Ok(())
    }

    /// Whether the lanes have the same path, fuel, input, log, outputs and tally.
    #[inline(always)]
    pub(super) fn check_results(&self) -> Result<(), Stop> {
        let [a, b] = &self.lanes;
        touch(&a.path);
        touch(&b.path);
        if a.path != b.path && keeps(Check::Decision) {
            return Err(Trap::ControlFlow.into());
        }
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
}
