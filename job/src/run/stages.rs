//! The stages that a side must pass, in this order, before it delivers results or lets the run succeed.
//!
//! The world only asks for each step. If a fault makes it skip one, the next step finds the side in the wrong stage.

use super::final_invariants;
use super::machine::{Machines, ended};
use super::side::Side;
use super::tables::{self, Earlier};
use crate::describe::plan::Delivery;
use pasc_console::exit::{Code, Failed};
use pasc_host::config::ModeName;
use pasc_host::guard::Damaged;
use pasc_host::timers::Timers;
use pasc_traces::doubt::Doubt;
use std::collections::VecDeque;
use std::sync::atomic::Ordering;

const SKIPPED: Damaged = Damaged("the progress of the run");

#[derive(Default)]
pub(super) enum Stage {
    #[default]
    Opened,
    /// It knows what the repeated tables have held so far.
    Prepared(Earlier),
    Running(Earlier),
    /// It has checked the final state, and has these doubts left to judge.
    Examined(VecDeque<Doubt>),
}

impl Side<'_> {
    /// Both sides must look before either empties the tables.
    pub(super) fn note_tables(&mut self, machines: &mut Machines) -> Result<(), Failed> {
        let plan = self.schedule.plan;
        let lacks_state = plan.needs_state && plan.state.is_none() && plan.resumed_at.is_none();
        if lacks_state || plan.has_run.swap(true, Ordering::SeqCst) {
            return Err(SKIPPED.into());
        }
        self.stage = Stage::Prepared(Earlier::read(plan, &mut machines[0])?);
        Ok(())
    }

    /// Empties the repeated tables, takes over the timers of a saved state, and prints the first state.
    pub(super) fn begin(&mut self, machines: &mut Machines) -> Result<(), Failed> {
        let Stage::Prepared(earlier) = std::mem::take(&mut self.stage) else {
            return Err(SKIPPED.into());
        };
        let plan = self.schedule.plan;
        tables::reset(plan, &mut machines[0])?;
        if plan.resumed_at.is_some() {
            let armed = machines[0].vm.armed_timers();
            let armed = armed.map_err(|failure| ended("reading the state", &failure))?;
            self.schedule.members[0].timers = Timers::new(&armed);
        }
        if plan.state.is_some() {
            self.schedule.check_counts(0, machines)?;
        }
        self.stage = Stage::Running(earlier);
        self.print_changes(machines)
    }

    /// Whether the run goes on although this side has met a reason to end it, or has asked for a check.
    pub(super) fn was_ignored(&self) -> bool {
        self.schedule.must_try || self.schedule.has_failed && !self.schedule.plan.injects_faults
    }

    /// Checks the final state.
    pub(super) fn examine(&mut self, machines: &mut Machines) -> Result<(), Failed> {
        let Stage::Running(earlier) = std::mem::take(&mut self.stage) else {
            return Err(SKIPPED.into());
        };
        let schedule = &self.schedule;
        let plan = schedule.plan;
        let mut doubts = VecDeque::new();
        // These checks read the state, so they would find a bit that was flipped on purpose.
        if !plan.injects_faults && plan.mode != ModeName::Plain {
            (0..machines.len()).try_for_each(|process| schedule.check_counts(process, machines))?;
        }
        if schedule.is_complete() {
            doubts.extend(earlier.doubt(&mut machines[0])?);
        }
        // A test checks the invariants itself, and a question needs none.
        if !plan.injects_faults && plan.delivery != Delivery::Withhold {
            doubts.extend(final_invariants(schedule, machines)?);
        }
        self.stage = Stage::Examined(doubts);
        Ok(())
    }

    /// Judges the doubts about the final state, up to the next one that is to be shown.
    pub(super) fn next_final_warning(&mut self) -> Result<Option<Doubt>, Failed> {
        while let Stage::Examined(doubts) = &mut self.stage
            && let Some(doubt) = doubts.pop_front()
        {
            if self.judge(&doubt)? {
                return Ok(Some(doubt));
            }
        }
        Ok(None)
    }

    /// Whether it has passed all stages, and has found no reason to fail.
    pub(super) fn is_satisfied(&self) -> bool {
        matches!(&self.stage, Stage::Examined(doubts) if doubts.is_empty())
            && !self.schedule.has_failed
            && !self.schedule.must_try
            && self.code() == Code::Done
    }

    /// Fails unless its results are whole.
    pub(super) fn require_completion(&self) -> Result<(), Damaged> {
        if self.is_satisfied() && self.schedule.is_complete() {
            Ok(())
        } else {
            Err(SKIPPED)
        }
    }
}
