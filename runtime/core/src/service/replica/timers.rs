//! Moves the time of a service, and fires the timers that are due.
//!
//! A replica never reads a clock. The leader stamps each request in the log with its time, and the module passes that on in
//! `PascAdvance`. The gateway learns from `PascMeasured` when the next timer is due, and then puts an empty request into the log.

use super::budget::Work;
use super::handlers::Ran;
use super::turn::decode;
use super::{DAMAGED, Turn};
use crate::service::calls::Outcome;
use crate::service::protocol::{PascAdvance, PascFailures, PascShift};
use crate::service::rules::{self, MAX_TIMERS};
use crate::service::schedule::{Backlog, FailedAttempt, Schedule};
use crate::service::{Error, module, released};
use pasc_vm::Program;
use pasc_vm::frame::Frame;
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
    /// Builds the schedule from the state.
    pub(super) fn load_timers(&mut self) -> Result<(), Error> {
        let armed = self.pass.read(&"timers", |it, _| Ok(it.armed_timers()?))?;
        self.host.timers = if self.settings().rules().retries_timers_in_rounds {
            let failures = self
                .pass
                .read(&module::TIMER_FAILURES, |it, name| module::bytes(it, name))?;
            TimerQueue::Current(Schedule::new(&armed, &failures))
        } else {
            TimerQueue::Released(released::Schedule::new(&armed))
        };
        Ok(())
    }

    /// When the next timer fires, and the input that fires it.
    pub(super) fn next_attempt(&mut self) -> Option<(Setting, &[u8])> {
        match &mut self.host.timers {
            TimerQueue::Released(schedule) => schedule.next(self.failed_attempt),
            TimerQueue::Current(schedule) => {
                let (deadline, order) = schedule.next()?;
                let generation = 0;
                Some((
                    Setting {
                        deadline,
                        generation,
                    },
                    order,
                ))
            }
        }
    }

    pub(super) fn backlog(&self) -> Backlog {
        match &self.host.timers {
            TimerQueue::Released(_) => Backlog::default(),
            TimerQueue::Current(schedule) => schedule.backlog(self.pass.program(), self.time),
        }
    }

    /// Acts on `PascAdvance`.
    pub(super) fn advance(&mut self, request: &Frame) -> Result<(), Error> {
        let PascAdvance { time } = decode(request)?;
        self.time = self.time.max(time);
        self.failed_attempt = released::failed_attempt(request.body);
        self.fire_until(time)
    }

    /// Acts on `PascWake`: a mailbox has room again.
    pub(super) fn wake(&mut self) -> Result<(), Error> {
        if let TimerQueue::Current(schedule) = &mut self.host.timers {
            let failures = schedule.wake();
            self.keep_failures(&failures)?;
        }
        self.fire_until(self.time)
    }

    /// Has the module store the schedule's notes on failed timers, so that a restart changes nothing.
    fn keep_failures(&mut self, failures: &[u8]) -> Result<(), Error> {
        let input = self.settings().to_module(&PascFailures { failures })?;
        self.run_module(&input).map(drop)
    }

    fn fire_until(&mut self, time: u64) -> Result<(), Error> {
        for _ in 0..MAX_TIMERS {
            let next = self
                .next_attempt()
                .filter(|(attempt, _)| attempt.deadline <= time);
            let Some((attempt, order)) = next.map(|(attempt, order)| (attempt, order.to_vec()))
            else {
                break;
            };
            self.is_overdue = !self.commits;
            if self.is_overdue || self.is_spent(Work::Timers) {
                break;
            }
            self.fire(attempt, &order)?;
        }
        Ok(())
    }

    fn fire(&mut self, attempt: Setting, order: &[u8]) -> Result<(), Error> {
        debug_assert!(self.commits, "a timer fires outside the log");
        debug_assert!(attempt.deadline <= self.time, "a timer fires early");
        debug_assert!(
            matches!(self.host.timers, TimerQueue::Current(_))
                == self.settings().rules().retries_timers_in_rounds,
            "the schedule belongs to another revision"
        );
        let failed = failed_attempt(&self.run_and_report(Work::Timers, order, attempt, &[])?);
        match &mut self.host.timers {
            TimerQueue::Released(schedule) if failed.is_none() => schedule.complete(order),
            TimerQueue::Released(_) => self.failed_attempt = attempt,
            TimerQueue::Current(schedule) => {
                if let Some(failures) = schedule.finish(order, self.time, failed.as_ref())? {
                    self.keep_failures(&failures)?;
                }
            }
        }
        Ok(())
    }

    /// Acts on `PascShift`.
    pub(super) fn shift(&mut self, request: &PascShift) -> Result<(), Error> {
        debug_assert!(self.commits, "the time is shifted outside the log");
        let by = request.by.cast_signed();
        let last_time = |turn: &mut Turn| turn.pass.read(&"time", |it, _| Ok(it.last_input().1));
        let before = last_time(self)?;
        self.pass
            .change(&by, |it, [by, _]| Ok(it.shift_time(*by)?))?;
        if last_time(self)? != before.saturating_add_signed(by) {
            return Err(DAMAGED.into());
        }
        self.time = self.time.saturating_add_signed(by);
        self.note_step(None, &by.to_le_bytes());
        self.keep_failures(&[])?;
        self.load_timers()
    }
}
