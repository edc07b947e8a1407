//! Runs one handler of the user's program under the program's limits, and tells the module what it has done.

use super::budget::{Work, destination};
use super::pass::Ended;
use super::{DAMAGED, Turn};
use crate::service::calls::Outcome;
use crate::service::protocol::{Decode, Encode, Message, NEEDS_LOG, PascRan, PascRun, PascTicket};
use crate::service::rules::HandlerFailure;
use crate::service::{Error, released};
use pasc_host::compact::RESIDUE;
use pasc_host::control::{self, Event};
use pasc_host::timers::Timers;
use pasc_vm::frame::Frame;
use pasc_vm::timer::Setting;
use std::ops::Range;

/// What a handler of the program has done.
#[derive(Default)]
pub(super) struct Ran {
    /// An [`Outcome`] or [`NEEDS_LOG`]. `Replied` stands for any handler that has completed, with or without a reply.
    pub(super) outcome: u64,
    pub(super) has_changed: bool,
    /// Its messages, the text of its failure, or the name of the receiver that is full.
    pub(super) results: Vec<u8>,
    pub(super) failure: Option<HandlerFailure>,
    pub(super) fuel: u64,
}

impl Turn<'_> {
    /// Acts on `PascRun`.
    pub(super) fn run_handler(&mut self, run: &PascRun) -> Result<(), Error> {
        let work = match run.ticket {
            [] => Work::OwnMessages,
            _ => Work::Calls,
        };
        if !run.ticket.is_empty() && self.is_spent(Work::Calls) {
            let PascTicket { entry, gateway } = PascTicket::from_body(run.ticket).ok_or(DAMAGED)?;
            return match gateway {
                [] => Ok(()),
                _ => self.defer(entry.fingerprint, &entry.to_body()),
            };
        }
        let input = self.settings().frame(run.fingerprint, run.from, run.body);
        self.run_and_report(work, &input.ok_or(DAMAGED)?, Setting::NONE, run.ticket)
            .map(drop)
    }

    /// `attempt` identifies the timer, if the input is one. `ticket` is empty unless the input is a call.
    pub(super) fn run_and_report(
        &mut self,
        work: Work,
        input: &[u8],
        attempt: Setting,
        ticket: &[u8],
    ) -> Result<Ran, Error> {
        let call = PascTicket::from_body(ticket).map(|it| it.entry.id);
        let ran = self.execute(work, input, call)?;
        self.report(&ran, attempt, ticket)?;
        Ok(ran)
    }

    /// Runs a handler of the program, unless it would send to a full receiver. `call` is the id of the call, if the input is one.
    pub(super) fn execute(
        &mut self,
        work: Work,
        input: &[u8],
        call: Option<u64>,
    ) -> Result<Ran, Error> {
        debug_assert!(
            call.is_none() || matches!(work, Work::Calls),
            "a call is charged to another budget"
        );
        debug_assert!(
            !(self.commits && self.is_overdue),
            "a slot would skip a handler because of a timer"
        );
        self.read_full_receivers()?;
        self.pass.set_limits(&self.host.settings.limits)?;
        let (mut ran, mut ended) = (Ran::default(), Ended::WouldChange);
        if let Some(receiver) = self.full_receiver(input)? {
            ran.fuel = self.spend(work, &ended);
            self.pass.lift_limits(&self.host.settings.unlimited);
            (ran.outcome, ran.results) = (Outcome::Full as u64, receiver.into_bytes());
            return Ok(ran);
        }
        if !self.is_overdue {
            ended = self.step_with_room(input)?;
            ran.fuel = self.spend(work, &ended);
        }
        self.pass.lift_limits(&self.host.settings.unlimited);
        self.note_step(call, input);
        (ran.outcome, ran.results) = match ended {
            Ended::WouldChange => (NEEDS_LOG, Vec::new()),
            Ended::Completed {
                outputs,
                has_changed,
            } => {
                ran.has_changed = has_changed;
                (Outcome::Replied as u64, self.take_messages(outputs)?)
            }
            Ended::Unhandled => (Outcome::Unhandled as u64, Vec::new()),
            Ended::Failed(it) => {
                let failure = self
                    .settings()
                    .rules()
                    .failure(&it, &self.pass.program().debug);
                (Outcome::Failed as u64, ran.failure.insert(failure).answer())
            }
            // The host has built the frame. If that is intact, the caller's body is to blame.
            Ended::Refused if Frame::parse(input).is_ok() => (Outcome::Refused as u64, Vec::new()),
            Ended::Refused => return Err(DAMAGED.into()),
        };
        debug_assert!(
            self.commits || !ran.has_changed,
            "a read has changed the state"
        );
        debug_assert!(
            !self.commits || ran.outcome != NEEDS_LOG,
            "a call from the log is sent back to the log"
        );
        Ok(ran)
    }

    /// Sends the module a `PascRan`.
    ///
    /// A read may send a letter, which the module cannot store without the log. It then gets the report again, with `NEEDS_LOG`.
    pub(super) fn report(
        &mut self,
        ran: &Ran,
        attempt: Setting,
        ticket: &[u8],
    ) -> Result<(), Error> {
        debug_assert!(
            ticket.is_empty() || attempt == Setting::NONE,
            "an input is both a call and a timer"
        );
        debug_assert!(
            ran.failure.is_some() == (ran.outcome == Outcome::Failed as u64),
            "the failure of a handler and its outcome disagree"
        );
        for outcome in [ran.outcome, NEEDS_LOG] {
            let report = PascRan {
                ticket,
                outcome,
                changed: ran.has_changed.into(),
                attempt_at: attempt.deadline,
                attempt_generation: attempt.generation,
                results: &ran.results,
                error: ran.failure.as_ref().map_or(0, |it| it.code as u64),
            };
            let body = match self.settings().rules().reports_error_codes {
                true => report.to_body(),
                false => released::ran_without_error(&report),
            };
            let input = self.settings().host_frame(PascRan::NAME, &body);
            if self.run_module(&input.ok_or(DAMAGED)?)? {
                break;
            }
        }
        Ok(())
    }

    /// Returns the messages among the last handler's outputs. Its timer commands go to the schedule, and its log lines to the node.
    fn take_messages(&mut self, outputs: Range<usize>) -> Result<Vec<u8>, Error> {
        let (mut messages, mut lines) = (Vec::new(), Vec::new());
        for output in self.pass.outputs(outputs) {
            if crc32fast::hash(output) != RESIDUE {
                return Err(DAMAGED.into());
            } else if Timers::is_order(output) {
                self.host.timers.apply(output);
            } else if destination(output) == Some(control::HOST.as_bytes())
                && let Some((event, _)) = self.host.settings.control.event(output)
            {
                if let Event::Notice | Event::Alarm = event {
                    lines.push(output.to_vec());
                }
            } else {
                messages.extend_from_slice(output);
            }
        }
        for line in lines {
            self.emit(&Frame::parse(&line).map_err(|_| DAMAGED)?)?;
        }
        Ok(messages)
    }
}
