//! Runs the module on an input, and acts on its outputs.

use super::budget::Work;
use super::{DAMAGED, Replica, Settings, derive};
use crate::addresses;
use crate::error::{Error, is_local};
use crate::protocol::{
    self, Decode, Encode, GatewayMessage, Message, ModuleMessage, PascMeasure, PascMeasured,
};
use pasc_host::guard::Guarded;
use pasc_host::machine::{End, Machine};
use pasc_vm::frame::{self, Frame, Header};
use pasc_vm::process::{Batch, Input, Outputs};
use pasc_vm::timer::{Setting, start_input};

/// One input in progress.
pub(super) struct Turn<'t> {
    pub(super) replica: &'t mut Replica,
    pub(super) machine: &'t mut Machine,
    /// The redo records and the outputs so far.
    pub(super) results: &'t mut Batch,
    /// If false, no handler changes anything.
    pub(super) commits: bool,
    /// The `now` of the handlers.
    pub(super) time: Guarded<u64>,
    /// Whether a read has found a timer that is due. The timer must fire first, so the read has to go through the log.
    pub(super) is_overdue: bool,
    /// For `released::Schedule`: the last attempt at a timer that failed.
    pub(super) failed_attempt: Setting,
    /// The fuel that each kind of [`Work`] has used, as each lane has counted it.
    pub(super) spent: [[u64; 3]; 2],
    /// The receivers that are full. `None` if the module has run since they were last read.
    pub(super) full_receivers: Option<Guarded<Vec<String>>>,
    /// The module's outputs that have not been acted on yet. The next one is last.
    pending: Vec<Vec<u8>>,
}

impl<'t> Turn<'t> {
    pub(super) fn new(
        replica: &'t mut Replica,
        machine: &'t mut Machine,
        commits: bool,
        results: &'t mut Batch,
    ) -> Turn<'t> {
        Turn {
            time: Guarded::new("the time of a replicated service", machine.last_input().1),
            replica,
            machine,
            results,
            commits,
            is_overdue: false,
            failed_attempt: Setting::NONE,
            spent: [[0; 3]; 2],
            full_receivers: None,
            pending: Vec::new(),
        }
    }

    pub(super) fn run(mut self, input: &[u8]) -> Result<(), Error> {
        self.run_module(input)?;
        while let Some(output) = self.pending.pop() {
            self.act_on(&output)?;
        }
        Ok(())
    }

    /// [`Replica::handle`] has checked them at the start of the turn.
    pub(super) fn settings(&self) -> &Settings {
        self.replica.settings.unchecked()
    }

    /// Runs one handler, and keeps its redo record. Returns `None` if it would change the state in a turn that commits nothing.
    pub(super) fn step(&mut self, input: &[u8]) -> Result<Option<End>, Error> {
        let input = Input::new(self.machine.last_input().0 + 1, *self.time.get()?, input);
        let results = &mut self.replica.last_results;
        let end = match self.commits {
            true => Some(self.machine.handle(input, results)),
            false => self.machine.query(input, results),
        };
        self.results.records.extend_from_slice(&results.records);
        match end {
            Some(End::Stopped(why)) => Err(Error::Trapped(why)),
            Some(End::Failed(error)) if is_local(&error) => Err(Error::OutOfMemory),
            end => Ok(end),
        }
    }

    /// Runs a handler of the module, and queues its outputs. Returns false if it would change the state in a turn that commits nothing.
    pub(super) fn run_module(&mut self, input: &[u8]) -> Result<bool, Error> {
        self.full_receivers = None;
        match self.step(input)? {
            // Going on would skip a part of the slot.
            Some(End::Refused(refusal)) if self.commits => {
                return Err(Error::ModuleRefused(refusal));
            }
            Some(End::Failed(error)) if self.commits => return Err(Error::ModuleFailed(error)),
            None => return Ok(false),
            Some(_) => {}
        }
        let (mut outputs, first) = (
            Outputs::new(&self.replica.last_results.frames),
            self.pending.len(),
        );
        self.pending.extend(outputs.by_ref().map(<[u8]>::to_vec));
        self.pending[first..].reverse();
        match outputs.bytes().is_empty() {
            true => Ok(true),
            false => Err(DAMAGED.into()),
        }
    }

    fn act_on(&mut self, output: &[u8]) -> Result<(), Error> {
        let (frame, settings) = (Frame::parse(output).map_err(|_| DAMAGED)?, self.settings());
        let is = |name| frame.fingerprint == settings.fingerprints[name];
        if frame.destination != protocol::HOST {
            self.emit(output)
        } else if is(ModuleMessage::PascRun) {
            self.run_handler(output)
        } else if is(ModuleMessage::PascRunCalls) && settings.rules().runs_batches {
            self.run_calls(output)
        } else if is(ModuleMessage::PascAdvance) {
            self.advance(output)
        } else if is(ModuleMessage::PascShift) {
            self.shift(output)
        } else if is(ModuleMessage::PascWake) {
            self.wake()
        } else if is(ModuleMessage::PascDrain) && self.is_spent(Work::OwnMessages)? {
            Ok(())
        } else if is(ModuleMessage::PascMeasure) {
            self.measure(output)
        } else if is(ModuleMessage::PascStart) {
            self.start()
        } else {
            self.send_back(output)
        }
    }

    /// Returns one of the module's outputs to it. The module uses this to continue after the requests that it has made before.
    pub(super) fn send_back(&mut self, output: &[u8]) -> Result<(), Error> {
        let sender = protocol::HOST.as_bytes();
        let input = derive(output, |it| {
            self.settings().frame(it.fingerprint, sender, it.body)
        })?;
        self.run_module(&input).map(drop)
    }

    /// Lets an output leave the replica. It gets this member's address as its sender, and the next number.
    pub(super) fn emit(&mut self, output: &[u8]) -> Result<(), Error> {
        self.replica.sent += 1;
        let address = &self.settings().address;
        let frame = derive(output, |frame| {
            let gateway = (frame.destination == protocol::OWN_GATEWAY)
                .then(|| addresses::gateway_of(address));
            let header = Header {
                fingerprint: frame.fingerprint,
                incarnation: 0,
                number: self.replica.sent,
                sender: address.as_bytes(),
                destination: gateway.as_deref().unwrap_or(frame.destination).as_bytes(),
            };
            frame::build(&header, frame.body).ok()
        })?;
        self.results.frames.extend(frame);
        Ok(())
    }

    /// Acts on `PascStart`.
    fn start(&mut self) -> Result<(), Error> {
        if pasc_traces::jsonl::starts(self.machine.program()) && !self.machine.has_started() {
            self.run_and_report(Work::OwnMessages, &start_input(), Setting::NONE, || {
                Some(Vec::new())
            })?;
        }
        Ok(())
    }

    /// Acts on `PascMeasure`. The answer differs between members, so the module handles it without committing anything.
    fn measure(&mut self, request: &[u8]) -> Result<(), Error> {
        let body = derive(request, |request| Some(request.body.to_vec()))?;
        let request = PascMeasure::from_body(&body).ok_or(DAMAGED)?;
        self.reclaim(false)?;
        let answer = PascMeasured {
            gateway: request.gateway,
            digest: if request.wants_digest {
                self.machine.digest()?
            } else {
                0
            },
            due: self
                .next_attempt()?
                .map_or(i64::MAX as u64, |(attempt, _)| attempt.deadline),
            offered: self.replica.offered.0,
            epoch: self.machine.epoch(),
        };
        let input = self.settings().to_module(&answer).ok_or(DAMAGED)?;
        let commits = std::mem::replace(&mut self.commits, false);
        self.run_module(&input)?;
        self.commits = commits;
        Ok(())
    }
}

/// A message from the host to the member's gateway, for [`Turn::emit`].
pub(super) fn for_gateway(
    message: &(impl Message<Set = GatewayMessage> + Encode),
) -> Option<Vec<u8>> {
    protocol::gateway_frame(message, protocol::HOST, protocol::OWN_GATEWAY).ok()
}
