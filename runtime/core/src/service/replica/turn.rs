//! Runs the module on an input, and acts on its outputs.

use super::budget::Work;
use super::pass::{Ended, Pass};
use super::{DAMAGED, Host, Settings};
use crate::service::addresses;
use crate::service::error::{Error, is_local};
use crate::service::protocol::{
    self, Decode, Encode, GatewayMessage, Message, ModuleMessage, PascCandidate, PascMeasure,
    PascMeasured,
};
use pasc_vm::frame::{self, Frame, Header};
use pasc_vm::timer::{Setting, start_input};

/// One input in progress, as one pass sees it.
pub(super) struct Turn<'t> {
    pub(super) host: &'t mut Host,
    pub(super) pass: Pass<'t>,
    /// If false, no handler changes anything.
    pub(super) commits: bool,
    /// The `now` of the handlers.
    pub(super) time: u64,
    /// Whether a read has found a timer that is due. The timer must fire first, so the read has to go through the log.
    pub(super) is_overdue: bool,
    /// For `released::Schedule`: the last attempt at a timer that failed.
    pub(super) failed_attempt: Setting,
    /// The fuel that each kind of [`Work`] has used.
    pub(super) spent: [u64; 3],
    /// The receivers that are full. `None` if the module has run since they were last read.
    pub(super) full_receivers: Option<Vec<String>>,
    /// The module's outputs that have not been acted on yet. The next one is last.
    pending: Vec<Vec<u8>>,
}

impl<'t> Turn<'t> {
    pub(super) fn new(host: &'t mut Host, pass: Pass<'t>, time: u64) -> Turn<'t> {
        Turn {
            host,
            pass,
            commits: false,
            time,
            is_overdue: false,
            failed_attempt: Setting::NONE,
            spent: [0; 3],
            full_receivers: None,
            pending: Vec::new(),
        }
    }

    /// Handles an input from outside the replica. Returns false if the replica does not accept it.
    pub(super) fn receive(&mut self, input: &[u8]) -> Result<bool, Error> {
        let (settings, (id, version)) = (self.settings(), &self.host.offered);
        let Some(frame) = Frame::parse(input).ok().filter(|it| settings.accepts(it)) else {
            return Ok(false);
        };
        if let Some(request) = protocol::read_gateway_frame(&frame) {
            return self.screen(&request).map(|()| true);
        }
        let (fingerprints, sender) = (&settings.fingerprints, frame.sender.as_bytes());
        let input = if frame.fingerprint == fingerprints[ModuleMessage::PascPropose] {
            let body = PascCandidate { id: *id, version }.to_body();
            settings.frame(fingerprints[PascCandidate::NAME], sender, &body)
        } else {
            settings.frame(frame.fingerprint, sender, frame.body)
        };
        self.commits = frame.fingerprint == fingerprints[ModuleMessage::PascApply];
        self.run(&input.ok_or(DAMAGED)?).map(|()| true)
    }

    /// Gives the module an input, and does all that it asks for.
    pub(super) fn run(&mut self, input: &[u8]) -> Result<(), Error> {
        debug_assert!(
            self.pending.is_empty(),
            "the module gets an input before its earlier requests are done"
        );
        self.run_module(input)?;
        while let Some(output) = self.pending.pop() {
            self.act_on(&Frame::parse(&output).map_err(|_| DAMAGED)?)?;
        }
        Ok(())
    }

    pub(super) fn settings(&self) -> &Settings {
        &self.host.settings
    }

    /// Tells the simulator of an input to the user's program.
    pub(super) fn note_step(&mut self, call: Option<u64>, input: &[u8]) {
        if let Some(steps) = &mut self.host.steps {
            steps.push((
                input.to_vec(),
                [call.unwrap_or(0), self.time, self.commits.into()],
            ));
        }
    }

    /// Runs one handler.
    pub(super) fn step(&mut self, input: &[u8]) -> Result<Ended, Error> {
        match self.pass.run(input, self.time, self.commits)? {
            Ended::Failed(it) if is_local(&it.error) => Err(Error::OutOfMemory),
            ended => Ok(ended),
        }
    }

    /// Runs a handler of the module, and queues its outputs. Returns false if it would change the state in a turn that commits nothing.
    pub(super) fn run_module(&mut self, input: &[u8]) -> Result<bool, Error> {
        debug_assert!(
            *self.pass.limits() == self.settings().unlimited,
            "the module would run under the program's limits"
        );
        self.full_receivers = None;
        match self.step(input)? {
            // Going on would skip a part of the slot.
            Ended::Refused if self.commits => return Err(Error::ModuleRefused),
            Ended::Failed(it) if self.commits => return Err(Error::ModuleFailed(it.error.into())),
            Ended::WouldChange => return Ok(false),
            Ended::Completed { outputs, .. } => {
                let first = self.pending.len();
                self.pending
                    .extend(self.pass.outputs(outputs).map(<[u8]>::to_vec));
                self.pending[first..].reverse();
            }
            Ended::Unhandled | Ended::Refused | Ended::Failed(_) => {}
        }
        Ok(true)
    }

    /// Acts on `PascReseed`.
    fn reseed(&mut self, request: &protocol::PascReseed) -> Result<(), Error> {
        self.pass
            .change(&request.seed, |it, [seed, _]| Ok(it.reseed(*seed)?))?;
        self.note_step(None, &u128::from(request.seed).to_le_bytes());
        Ok(())
    }

    fn act_on(&mut self, output: &Frame) -> Result<(), Error> {
        let settings = self.settings();
        let is = |name| output.fingerprint == settings.fingerprints[name];
        if output.destination != protocol::HOST {
            self.emit(output)
        } else if is(ModuleMessage::PascRun) {
            self.run_handler(&decode(output)?)
        } else if is(ModuleMessage::PascRunCalls) && settings.rules().runs_batches {
            self.run_calls(output)
        } else if is(ModuleMessage::PascAdvance) {
            self.advance(output)
        } else if is(ModuleMessage::PascShift) {
            self.shift(&decode(output)?)
        } else if is(ModuleMessage::PascReseed) {
            self.reseed(&decode(output)?)
        } else if is(ModuleMessage::PascWake) {
            self.wake()
        } else if is(ModuleMessage::PascDrain) && self.is_spent(Work::OwnMessages) {
            Ok(())
        } else if is(ModuleMessage::PascMeasure) {
            self.measure(&decode(output)?)
        } else if is(ModuleMessage::PascStart) {
            self.start()
        } else {
            self.send_back(output)
        }
    }

    /// Returns one of the module's outputs to it. The module uses this to continue after the requests that it has made before.
    pub(super) fn send_back(&mut self, output: &Frame) -> Result<(), Error> {
        let sender = protocol::HOST.as_bytes();
        let input = self
            .settings()
            .frame(output.fingerprint, sender, output.body);
        self.run_module(&input.ok_or(DAMAGED)?).map(drop)
    }

    /// Lets an output of a handler leave the replica.
    pub(super) fn emit(&mut self, output: &Frame) -> Result<(), Error> {
        self.send(
            output.fingerprint,
            output.destination.as_bytes(),
            output.body,
        )
    }

    pub(super) fn send_to<M>(&mut self, destination: &[u8], message: &M) -> Result<(), Error>
    where
        M: Message<Set = GatewayMessage> + Encode,
    {
        self.send(M::NAME.fingerprint(), destination, &message.to_body())
    }

    pub(super) fn send_to_gateway<M>(&mut self, message: &M) -> Result<(), Error>
    where
        M: Message<Set = GatewayMessage> + Encode,
    {
        self.send_to(protocol::OWN_GATEWAY.as_bytes(), message)
    }

    /// The frame gets this member's address as its sender, and the next number.
    fn send(&mut self, fingerprint: u64, destination: &[u8], body: &[u8]) -> Result<(), Error> {
        self.host.sent += 1;
        let address = &self.host.settings.address;
        let gateway = (destination == protocol::OWN_GATEWAY.as_bytes())
            .then(|| addresses::gateway_of(address));
        let header = Header {
            fingerprint,
            incarnation: 0,
            number: self.host.sent,
            sender: address.as_bytes(),
            destination: gateway.as_ref().map_or(destination, String::as_bytes),
        };
        self.pass
            .send(&frame::build(&header, body).map_err(|_| DAMAGED)?)
    }

    /// Acts on `PascStart`.
    fn start(&mut self) -> Result<(), Error> {
        if pasc_traces::jsonl::starts(self.pass.program())
            && !self.pass.read(&"started", |it, _| Ok(it.has_started()))?
        {
            self.run_and_report(Work::OwnMessages, &start_input(), Setting::NONE, &[])?;
        }
        Ok(())
    }

    /// Acts on `PascMeasure`. The answer differs between members, so the module handles it without committing anything.
    fn measure(&mut self, request: &PascMeasure) -> Result<(), Error> {
        self.reclaim(false)?;
        let answer = PascMeasured {
            gateway: request.gateway,
            digest: match request.wants_digest {
                true => self.pass.ask(&"digest", |it, _| Ok(it.digests()?))?,
                false => 0,
            },
            due: self
                .next_attempt()
                .map_or(i64::MAX as u64, |(attempt, _)| attempt.deadline),
            offered: self.host.offered.0,
            epoch: self.pass.read(&"epoch", |it, _| Ok(it.epoch()))?,
        };
        let input = self.settings().to_module(&answer)?;
        let commits = std::mem::replace(&mut self.commits, false);
        self.run_module(&input)?;
        self.commits = commits;
        Ok(())
    }
}

/// Reads a request of the module.
pub(super) fn decode<'f, M: Decode<'f>>(request: &Frame<'f>) -> Result<M, Error> {
    Ok(M::from_body(request.body).ok_or(DAMAGED)?)
}
