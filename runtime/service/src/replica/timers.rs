//! Moves the time of a service, and fires the timers that are due.
//!
//! A replica never reads a clock. The leader stamps each request in the log with its time, and the module passes that on in
//! `PascAdvance`. The gateway learns from `PascMeasured` when the next timer is due, and then puts an empty request into the log.

use super::budget::Work;
use super::handlers::Ran;
use super::{DAMAGED, Replica, Step, Turn, derive};
use crate::calls::Outcome;
use crate::protocol::{Decode, PascAdvance, PascFailures, PascShift};
use crate::rules::{self, MAX_TIMERS};
use crate::schedule::{Backlog, FailedAttempt, Schedule};
use crate::{Error, module, released};
use pasc_host::machine::Machine;
use pasc_vm::Program;
use pasc_vm::timer::Setting;

/// The schedule of the active version's revision.
pub(super) enum TimerQueue {
    Released(released::Schedule),
    Current(Schedule),
}

impl TimerQueue {
    /// Sets or cancels a timer.
    pub(super) fn apply(&mut self, order: &[u8]) {
        match self {
            TimerQueue::Released(schedule) => schedule.apply(order),
            TimerQueue::Current(schedule) => schedule.apply(order),
        }
    }
}

/// Whether a switch between these programs leaves all timers as they are: it keeps their declarations, and runs no migration.
pub(super) fn keeps_timers(old: &Program, new: &Program) -> bool {
    let timers = |it: &Program| {
        Vec::from_iter(
            it.timers
                .iter()
                .map(|timer| (timer.name.clone(), it.types.fingerprint(timer.key))),
        )
    };
    let done = old.upgrade_steps().last().map_or(0, |it| it.number);
    timers(new).starts_with(&timers(old))
        && new
            .upgrade_steps()
            .iter()
            .all(|it| (1..=done).contains(&it.number))
}

impl Replica {
    /// Builds the schedule from the state.
    pub(super) fn load_timers(&mut self, machine: &mut Machine) -> Result<(), Error> {
        let armed = machine.armed_timers()?;
        let mut failures = || module::bytes(machine, module::TIMER_FAILURES);
        self.timers = match self.settings.unchecked().rules().retries_timers_in_rounds {
            true => TimerQueue::Current(Schedule::new(&armed, [&failures()?, &failures()?])),
            false => TimerQueue::Released(released::Schedule::new(&armed)),
        };
        pasc_host::outputs::verify(&armed)?;
        Ok(())
    }
}

/// `None` if the timer's handler has completed.
fn failed_attempt(ran: &Ran) -> Option<FailedAttempt> {
    let lacks_room = ran.outcome == Outcome::Full as u64;
    let reason = match &ran.failure {
        _ if ran.outcome == Outcome::Replied as u64 => return None,
        _ if lacks_room => rules::full_timer_reason(&String::from_utf8_lossy(&ran.results)),
        Some(failure) => failure.timer_reason(),
        None => rules::UNHANDLED_TIMER_REASON.to_owned(),
    };
    Some(FailedAttempt {
        reason,
        fuel: ran.fuel,
        lacks_room,
    })
}

impl Turn<'_> {
    /// When the next timer fires, and the input that fires it.
    pub(super) fn next_attempt(&mut self) -> Result<Option<(Setting, &[u8])>, Error> {
        Ok(match &mut self.replica.timers {
            TimerQueue::Released(schedule) => schedule.next(self.failed_attempt)?,
            TimerQueue::Current(schedule) => schedule.next()?.map(|(deadline, order)| {
                (
                    Setting {
                        deadline,
                        generation: 0,
                    },
                    order,
                )
            }),
        })
    }

    pub(super) fn backlog(&self) -> Backlog {
        match &self.replica.timers {
            TimerQueue::Released(_) => Backlog::default(),
            TimerQueue::Current(schedule) => {
                schedule.backlog(self.machine.program(), *self.time.unchecked())
            }
        }
    }

    /// Acts on `PascAdvance`.
    pub(super) fn advance(&mut self, request: &[u8]) -> Result<(), Error> {
        let (time, failed_attempt) = derive(request, |request| {
            let advance = PascAdvance::from_body(request.body)?;
            Some((advance.time, released::failed_attempt(request.body)))
        })?;
        self.time.update(|own| *own = time.max(*own))?;
        self.failed_attempt = failed_attempt;
        self.fire_until(time)
    }

    /// Acts on `PascWake`: a mailbox has room again.
    pub(super) fn wake(&mut self) -> Result<(), Error> {
        if let TimerQueue::Current(schedule) = &mut self.replica.timers {
            let failures = schedule.wake();
            self.keep_failures(failures)?;
        }
        self.fire_until(*self.time.get()?)
    }

    /// Has the module store the schedule's notes on failed timers, so that a restart changes nothing.
    fn keep_failures(&mut self, failures: [Vec<u8>; 2]) -> Result<(), Error> {
        let [first, second] =
            failures.map(|it| self.settings().to_module(&PascFailures { failures: &it }));
        self.run_module(
            &first
                .filter(|it| Some(it) == second.as_ref())
                .ok_or(DAMAGED)?,
        )
        .map(drop)
    }

    fn fire_until(&mut self, time: u64) -> Result<(), Error> {
        for _ in 0..MAX_TIMERS {
            let next = self
                .next_attempt()?
                .filter(|(attempt, _)| attempt.deadline <= time);
            let Some((attempt, order)) = next.map(|(attempt, order)| (attempt, order.to_vec()))
            else {
                break;
            };
            self.is_overdue = !self.commits;
            if self.is_overdue || self.is_spent(Work::Timers)? {
                break;
            }
            self.fire(attempt, &order)?;
        }
        Ok(())
    }

    fn fire(&mut self, attempt: Setting, order: &[u8]) -> Result<(), Error> {
        let failed = failed_attempt(
            &self.run_and_report(Work::Timers, order, attempt, || Some(Vec::new()))?,
        );
        match &mut self.replica.timers {
            TimerQueue::Released(schedule) if failed.is_none() => schedule.complete(order),
            TimerQueue::Released(_) => self.failed_attempt = attempt,
            TimerQueue::Current(schedule) => {
                if let Some(failures) =
                    schedule.finish(order, *self.time.get()?, failed.as_ref())?
                {
                    self.keep_failures(failures)?;
                }
            }
        }
        Ok(())
    }

    /// Acts on `PascShift`.
    pub(super) fn shift(&mut self, request: &[u8]) -> Result<(), Error> {
        let micros = || {
            derive(request, |it| {
                Some(PascShift::from_body(it.body)?.by.cast_signed())
            })
        };
        let before = self.machine.last_input().1;
        self.results
            .records
            .extend(self.machine.shift_time(micros()?)?);
        let by = micros()?;
        self.time
            .update(|time| *time = time.saturating_add_signed(by))?;
        if self.machine.last_input().1 != before.saturating_add_signed(by) {
            return Err(DAMAGED.into());
        }
        if let Some(steps) = &mut self.replica.steps {
            steps.push(Step {
                call: None,
                time: *self.time.get()?,
                input: by.to_le_bytes().into(),
                commits: true,
            });
        }
        self.keep_failures(Default::default())?;
        self.replica.load_timers(self.machine)
    }
}
