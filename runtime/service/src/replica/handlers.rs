//! Runs one handler of the user's program under the program's limits, and tells the module what it has done.

use super::budget::Work;
use super::{DAMAGED, Step, Turn, derive};
use crate::calls::Outcome;
use crate::protocol::{Decode, Message, NEEDS_LOG, PascRan, PascRun, PascTicket};
use crate::rules::HandlerFailure;
use crate::{Error, released};
use pasc_host::compact::RESIDUE;
use pasc_host::control::Event;
use pasc_host::guard::Damaged;
use pasc_host::machine::End;
use pasc_host::timers::Timers;
use pasc_vm::frame::Frame;
use pasc_vm::process::Outputs;
use pasc_vm::record::needs_sync;
use pasc_vm::timer::Setting;
use std::hint::black_box;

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
    pub(super) fn run_handler(&mut self, request: &[u8]) -> Result<(), Error> {
        let (input, is_call) = derive(request, |request| {
            let run = PascRun::from_body(request.body)?;
            let input = self.settings().frame(run.fingerprint, run.from, run.body)?;
            Some((input, !run.ticket.is_empty()))
        })?;
        if is_call && self.is_spent(Work::Calls)? {
            return self.defer_ticket(request);
        }
        let work = if is_call {
            Work::Calls
        } else {
            Work::OwnMessages
        };
        let ticket = || {
            Some(
                PascRun::from_body(Frame::parse(request).ok()?.body)?
                    .ticket
                    .to_vec(),
            )
        };
        self.run_and_report(work, &input, Setting::NONE, ticket)
            .map(drop)
    }

    /// `attempt` identifies the timer, if the input is one. `ticket` is empty unless the input is a call.
    pub(super) fn run_and_report(
        &mut self,
        work: Work,
        input: &[u8],
        attempt: Setting,
        ticket: impl Fn() -> Option<Vec<u8>>,
    ) -> Result<Ran, Error> {
        let ran = self.execute(work, input, || {
            Some(PascTicket::from_body(&ticket()?)?.entry.id)
        })?;
        self.report(&ran, attempt, |_| ticket())?;
        Ok(ran)
    }

    /// Runs a handler of the program, unless it would send to a full receiver. `call` gives the id of the call, if the input is one.
    pub(super) fn execute(
        &mut self,
        work: Work,
        input: &[u8],
        call: impl Fn() -> Option<u64>,
    ) -> Result<Ran, Error> {
        let [limits, second_copy] = self.replica.limits;
        if limits != second_copy {
            return Err(Damaged("a limit").into());
        }
        self.read_full_receivers()?;
        self.machine.set_limits(&limits);
        let mut ran = Ran::default();
        if let Some(receiver) = self.full_receiver(input)? {
            ran.fuel = self.spend(work, &None)?;
            self.machine.set_limits(&self.replica.unlimited);
            (ran.outcome, ran.results) = (Outcome::Full as u64, receiver.into_bytes());
            return Ok(ran);
        }
        let mut end = None;
        if !self.is_overdue {
            end = self.step_with_room(input)?;
            ran.fuel = self.spend(work, &end)?;
        }
        self.machine.set_limits(&self.replica.unlimited);
        if let Some(steps) = &mut self.replica.steps {
            steps.push(Step {
                call: call(),
                time: *self.time.get()?,
                input: input.to_vec(),
                commits: self.commits,
            });
        }
        ran.has_changed = self.commits && needs_sync(&self.replica.last_results.records);
        (ran.outcome, ran.results) = match &end {
            None => (NEEDS_LOG, Vec::new()),
            Some(End::Done) => (Outcome::Replied as u64, self.take_messages()?),
            Some(End::Unhandled) => (Outcome::Unhandled as u64, Vec::new()),
            Some(End::Failed(error)) => {
                let (debug, offsets) =
                    (&self.machine.program().debug, self.machine.error_offsets());
                let failure = self.settings().rules().failure(error, debug, offsets);
                (Outcome::Failed as u64, ran.failure.insert(failure).answer())
            }
            // The host has built the frame. If that is intact, the caller's body is to blame.
            Some(End::Refused(_)) if Frame::parse(input).is_ok() => {
                (Outcome::Refused as u64, Vec::new())
            }
            Some(End::Refused(_) | End::Stopped(_)) => return Err(DAMAGED.into()),
        };
        Ok(ran)
    }

    /// Sends the module a `PascRan`. It is built twice, and `ticket` gets the number of the copy.
    ///
    /// A read may send a letter, which the module cannot store without the log. It then gets the report again, with `NEEDS_LOG`.
    pub(super) fn report(
        &mut self,
        ran: &Ran,
        attempt: Setting,
        ticket: impl Fn(usize) -> Option<Vec<u8>>,
    ) -> Result<(), Error> {
        for outcome in [ran.outcome, NEEDS_LOG] {
            let build = |copy| {
                let report = PascRan {
                    ticket: &ticket(copy)?,
                    outcome: black_box(outcome),
                    changed: ran.has_changed.into(),
                    attempt_at: attempt.deadline,
                    attempt_generation: attempt.generation,
                    results: &ran.results,
                    error: ran.failure.as_ref().map_or(0, |it| it.code as u64),
                };
                let settings = self.settings();
                match settings.rules().reports_error_codes {
                    true => settings.to_module(&report),
                    false => {
                        settings.host_frame(PascRan::NAME, &released::ran_without_error(&report))
                    }
                }
            };
            let report = build(0).filter(|first| Some(first) == build(1).as_ref());
            if self.run_module(&report.ok_or(DAMAGED)?)? {
                break;
            }
        }
        Ok(())
    }

    /// Returns the messages among the last handler's outputs. Its timer commands go to the schedule, and its log lines to the node.
    fn take_messages(&mut self) -> Result<Vec<u8>, Error> {
        let frames = std::mem::take(&mut self.replica.last_results.frames);
        let (mut outputs, mut messages) = (Outputs::new(&frames), Vec::new());
        for output in &mut outputs {
            if crc32fast::hash(output) != RESIDUE {
                return Err(DAMAGED.into());
            } else if Timers::is_order(output) {
                self.replica.timers.apply(output);
            } else if let Some((event, _)) = self.replica.control.event(output) {
                if let Event::Notice | Event::Alarm = event {
                    self.emit(output)?;
                }
            } else {
                messages.extend_from_slice(output);
            }
        }
        let is_whole = outputs.bytes().is_empty();
        self.replica.last_results.frames = frames;
        match is_whole {
            true => Ok(messages),
            false => Err(DAMAGED.into()),
        }
    }
}
