//! Runs one handler of the user's program under its limits, and tells the module what it has done.

use super::budget::Work;
use super::{DAMAGED, NEEDS_LOG, OWN, Ran, Step, Stop, Turn, derive};
use crate::body::{Reader, Writer};
use crate::calls::Outcome;
use pasc_host::compact::RESIDUE;
use pasc_host::control::Event;
use pasc_host::guard::Damaged;
use pasc_host::machine::End;
use pasc_host::revision::Revision;
use pasc_host::timers::Timers;
use pasc_vm::error::RuntimeError;
use pasc_vm::frame::Frame;
use pasc_vm::process::Outputs;
use pasc_vm::record::needs_sync;
use pasc_vm::timer::Setting;
use std::hint::black_box;

/// A ticket begins with the address of the front, after its length, and the id.
fn call_of(ticket: &[u8]) -> Option<u64> {
    Reader(ticket.get(1 + usize::from(*ticket.first()?)..)?).int()
}

/// The place of an error, or that of the call which has led into the standard library.
fn own_place(error: &RuntimeError) -> &str {
    let calls = error
        .source_line
        .lines()
        .skip(1)
        .filter_map(|it| Some(it.split_once("= called from ")?.1.split_once(": ")?.0));
    [error.place.as_str()]
        .into_iter()
        .chain(calls)
        .find(|it| !it.starts_with("std."))
        .unwrap_or(&error.place)
}

impl Turn<'_> {
    /// Acts on `PascRun`.
    pub(super) fn call(&mut self, request: &[u8]) -> Result<(), Stop> {
        let input = derive(request, |request| {
            let mut body = Reader(request.body);
            let (_ticket, sender) = (body.bytes()?, body.bytes()?);
            self.names().frame(body.int()?, sender, body.bytes()?)
        })?;
        let ticket = || Some(Reader(Frame::parse(request).ok()?.body).bytes()?.to_vec());
        let is_call = derive(request, |it| Some(!Reader(it.body).bytes()?.is_empty()))?;
        if is_call && self.is_spent(Work::Calls)? {
            return self.defer_ticket(request);
        }
        self.run_program(
            if is_call {
                Work::Calls
            } else {
                Work::OwnMessages
            },
            &input,
            Setting::NONE,
            ticket,
        )
        .map(drop)
    }

    /// Runs a handler of the program, and tells the module what has happened.
    pub(super) fn run_program(
        &mut self,
        work: Work,
        input: &[u8],
        attempt: Setting,
        ticket: impl Fn() -> Option<Vec<u8>>,
    ) -> Result<Ran, Stop> {
        let ran = self.execute(work, input, || call_of(&ticket()?))?;
        self.report(&ran, attempt, |_| ticket())?;
        Ok(ran)
    }

    /// Runs a handler of the program under its limits. `call` gives the id of the call, if it is one.
    pub(super) fn execute(
        &mut self,
        work: Work,
        input: &[u8],
        call: impl Fn() -> Option<u64>,
    ) -> Result<Ran, Stop> {
        let [limits, same] = self.replica.limits;
        if limits != same {
            return Err(Damaged("a limit").into());
        }
        self.read_full_receivers()?;
        self.machine.set_limits(&limits);
        if let Some(receiver) = self.full_receiver(input)? {
            let fuel = self.spend(work, &None)?;
            self.machine.set_limits(&self.replica.unlimited);
            return Ok(Ran {
                outcome: Outcome::Full as u64,
                has_changed: false,
                results: receiver.into_bytes(),
                fuel,
            });
        }
        let (mut end, mut fuel) = (None, 0);
        if !self.is_overdue {
            end = self.step_with_room(input)?;
            fuel = self.spend(work, &end)?;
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
        let has_changed = self.commits && needs_sync(&self.replica.step.records);
        let (outcome, results) = match &end {
            None => (NEEDS_LOG, Vec::new()),
            Some(End::Done) => (Outcome::Replied as u64, self.take_orders()?),
            Some(End::Unhandled) => (Outcome::Unhandled as u64, Vec::new()),
            Some(End::Failed(error)) => {
                let place = if self.names().revision >= Revision::Batches {
                    own_place(error)
                } else {
                    &error.place
                };
                let text = format!("{}\n{}\n{}", error.code.code(), place, error.cause());
                (Outcome::Failed as u64, text.into_bytes())
            }
            // The CRC and the order of the inputs are this file's business.
            Some(End::Refused(_)) if Frame::parse(input).is_ok() => {
                (Outcome::Refused as u64, Vec::new())
            }
            Some(End::Refused(_) | End::Stopped(_)) => return Err(DAMAGED.into()),
        };
        Ok(Ran {
            outcome,
            has_changed,
            results,
            fuel,
        })
    }

    /// Sends the module a `PascRan`. It is built twice, and `ticket` gets the number of the copy.
    pub(super) fn report(
        &mut self,
        ran: &Ran,
        attempt: Setting,
        ticket: impl Fn(usize) -> Option<Vec<u8>>,
    ) -> Result<(), Stop> {
        for outcome in [ran.outcome, NEEDS_LOG] {
            let report = |copy| {
                let body = Writer::default()
                    .bytes(ticket(copy)?)
                    .int(black_box(outcome));
                let body = body
                    .int(ran.has_changed.into())
                    .int(attempt.deadline)
                    .int(attempt.generation);
                self.names().frame(
                    self.names().ran,
                    OWN.as_bytes(),
                    &body.bytes(&ran.results).0,
                )
            };
            let report = report(0).filter(|first| Some(first) == report(1).as_ref());
            if self.run_module(&report.ok_or(DAMAGED)?)? {
                break;
            }
        }
        Ok(())
    }

    /// Handles the timer commands and log lines among the last handler's outputs, and returns the remaining messages.
    fn take_orders(&mut self) -> Result<Vec<u8>, Stop> {
        let frames = std::mem::take(&mut self.replica.step.frames);
        let (mut outputs, mut messages) = (Outputs::new(&frames), Vec::new());
        for output in &mut outputs {
            if crc32fast::hash(output) != RESIDUE {
                return Err(DAMAGED.into());
            } else if Timers::is_order(output) {
                self.replica.agenda.take(output);
            } else if let Some((event, _)) = self.replica.control.event(output) {
                if let Event::Notice | Event::Alarm = event {
                    self.emit(output)?;
                }
            } else {
                messages.extend_from_slice(output);
            }
        }
        let is_whole = outputs.bytes().is_empty();
        self.replica.step.frames = frames;
        match is_whole {
            true => Ok(messages),
            false => Err(DAMAGED.into()),
        }
    }
}
