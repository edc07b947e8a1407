//! The phases of the gate in their order, and those that run an input. Each lane's phases are separate, so that no more than one
//! lane's work lies between two of them.
//!
//! Control that jumps from one to another finds that a stage was skipped or repeated: each lane
//! counts its stages ([`Lane::advance`]), and the outputs' CRCs hold only if all were completed.

use super::commit::write_record;
use super::{HardenedGate, SCRUB_EVERY};
use crate::base::barrier::black_box;
use crate::base::check::Check;
use crate::base::error::Stop;
use crate::base::trap::Trap;
use crate::codec::input::Input;
use crate::gate::agree::agree;
use crate::gate::dispatch::Dispatcher;
use crate::gate::{Emission, ON, Outcome, Phase, phases};
use crate::lane::NOTHING;
use crate::lane::choice::check_choice;
use crate::memory::state::StateCopy;
use crate::memory::{First, Second};
use crate::seam::{keeps, touch};

impl<D: Dispatcher> HardenedGate<D> {
    phases! {
        enter: enter_a enter_b check_entry;
        run_input: receive_a receive_b check_received choose_handler run_handler;
        end_input: note_a note_b check_notes check_choices write_record_a write_record_b;
        commit: compare_lanes reserve_room apply_a apply_b;
        send: hand_out_record hand_out;
    }

    #[inline(always)]
    fn enter_a(&mut self, input: &Input, _: &mut Emission) -> Phase {
        self.lanes[0].enter(black_box(input), &self.copies[0]);
        ON
    }

    #[inline(always)]
    fn enter_b(&mut self, input: &Input, _: &mut Emission) -> Phase {
        self.lanes[1].enter(black_box(input), &self.copies[1]);
        ON
    }

    #[inline(always)]
    fn check_entry(&mut self, input: &Input, _: &mut Emission) -> Phase {
        self.check_entered(input)?;
        ON
    }

    /// A single message would drop the log of a batch.
    #[inline(always)]
    pub(super) fn check_entered(&self, input: &Input) -> Result<(), Stop> {
        if self.lanes.iter().any(|lane| lane.staged.is_open()) {
            return Err(Trap::Stage.into());
        }
        self.check_constants(input.ordinal.is_multiple_of(SCRUB_EVERY))
    }

    /// Copies and limits fit together; with `scrub`, all that never changes is compared.
    #[inline(always)]
    pub(super) fn check_constants(&self, scrub: bool) -> Result<(), Stop> {
        if !self.copies.iter().all(StateCopy::is_a_state) {
            return Err(Trap::State.into());
        }
        let [a, b] = &self.lanes;
        touch(&a.epoch);
        touch(&b.epoch);
        if a.epoch != b.epoch && keeps(Check::EntryEpochs) {
            return Err(Trap::Epoch.into());
        }
        touch(&a.constants.limits);
        touch(&b.constants.limits);
        if a.constants.limits != b.constants.limits && keeps(Check::Limits)
            || scrub && !a.has_same_constants(b)
        {
            return Err(Trap::Constant.into());
        }
        Ok(())
    }

    #[inline(always)]
    fn receive_a(&mut self, _: &Input, _: &mut Emission) -> Phase {
        let ([a, _], [copy_a, copy_b]) = (&mut self.lanes, &self.copies);
        a.noted = a.receive::<First>(copy_a, copy_b);
        touch(&a.noted);
        ON
    }

    #[inline(always)]
    fn receive_b(&mut self, _: &Input, _: &mut Emission) -> Phase {
        let ([_, b], [copy_a, copy_b]) = (&mut self.lanes, &self.copies);
        let (copy_b, copy_a) = (black_box(copy_b), black_box(copy_a));
        b.noted = b.receive::<Second>(copy_b, copy_a);
        touch(&b.noted);
        ON
    }

    /// What the lanes noted, if they agree on it; the notes are used up.
    #[inline(always)]
    pub(super) fn agreed(&mut self, otherwise: Trap) -> Result<(), Stop> {
        let [a, b] = self.lanes.each_mut().map(|lane| {
            touch(&lane.noted);
            std::mem::replace(&mut lane.noted, NOTHING)
        });
        agree(a, b, otherwise)
    }

    #[inline(always)]
    fn check_received(&mut self, _: &Input, _: &mut Emission) -> Phase {
        self.agreed(Trap::Decoded)?;
        let [a, b] = &self.lanes;
        touch(&a.kind);
        touch(&b.kind);
        if a.kind != b.kind && keeps(Check::Received) {
            return Err(Trap::Decoded.into());
        }
        ON
    }

    #[inline(always)]
    fn choose_handler(&mut self, _: &Input, _: &mut Emission) -> Phase {
        let chosen = self.choose()?;
        if self.note_choice(chosen) {
            ON
        } else {
            touch(&self.lanes[0].kind);
            Ok(Some(Outcome::Unhandled(self.lanes[0].kind)))
        }
    }

    #[inline(always)]
    fn run_handler(&mut self, _: &Input, _: &mut Emission) -> Phase {
        self.run_body()?;
        ON
    }

    #[inline(always)]
    fn note_a(&mut self, _: &Input, _: &mut Emission) -> Phase {
        let ([a, _], [copy_a, copy_b]) = (&mut self.lanes, &self.copies);
        a.noted = a.note_message::<First>(copy_a, copy_b);
        touch(&a.noted);
        ON
    }

    #[inline(always)]
    fn note_b(&mut self, _: &Input, _: &mut Emission) -> Phase {
        let ([_, b], [copy_a, copy_b]) = (&mut self.lanes, &self.copies);
        let (copy_b, copy_a) = (black_box(copy_b), black_box(copy_a));
        b.noted = b.note_message::<Second>(copy_b, copy_a);
        touch(&b.noted);
        ON
    }

    #[inline(always)]
    fn check_notes(&mut self, _: &Input, _: &mut Emission) -> Phase {
        self.agreed(Trap::Delta)?;
        ON
    }

    #[inline(always)]
    fn check_choices(&mut self, _: &Input, _: &mut Emission) -> Phase {
        for lane in &mut self.lanes {
            check_choice(lane)?;
        }
        ON
    }

    #[inline(always)]
    fn write_record_a(&mut self, _: &Input, _: &mut Emission) -> Phase {
        write_record(black_box(&mut self.lanes[0]), &self.copies[0]);
        ON
    }

    #[inline(always)]
    fn write_record_b(&mut self, _: &Input, _: &mut Emission) -> Phase {
        write_record(black_box(&mut self.lanes[1]), &self.copies[1]);
        ON
    }
}
