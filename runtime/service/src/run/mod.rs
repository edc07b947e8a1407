//! Runs one input of a replicated service, which may take many handlers.
//!
//! The service's module makes the decisions, and asks this file for what no handler can do: run another handler, fire the timers that
//! are due, and hash the state. Whatever this file builds from a frame, it builds twice, and then checks that frame's CRC again.

mod batch;
mod budget;
mod handlers;
mod room;
mod timers;

pub use room::Allowance;

use super::body::{Reader, Writer};
use super::check::fingerprint_of;
use budget::Work;
use pasc_host::compact::Origin;
use pasc_host::control::{Control, HOST};
use pasc_host::guard::{Damaged, Guarded};
use pasc_host::machine::{End, Machine, verified};
use pasc_host::revision::Revision;
use pasc_host::version::{Version, unlimited};
use pasc_vm::Program;
use pasc_vm::error::{ErrorCode, RuntimeError};
use pasc_vm::frame::{self, Frame, Header};
use pasc_vm::limits::Limits;
use pasc_vm::process::{Batch, Input, Outputs};
use pasc_vm::timer::{Setting, start_input};
use std::hint::black_box;
use timers::{Agenda, keeps_timers};

/// The module's address for this file.
const OWN: &str = "#replica";
/// Its address for the member's gateway, and how the real one ends.
const OWN_GATEWAY: &str = "#gateway";
const GATEWAY: &str = "-gateway";
/// Further outcomes for `PascRan`: a read would change the state, or must wait for a timer.
const NEEDS_LOG: u64 = 100;

/// Why the process must stop.
struct Stop(String);

impl<T: std::fmt::Display> From<T> for Stop {
    fn from(why: T) -> Stop {
        Stop(why.to_string())
    }
}

const DAMAGED: Damaged = Damaged("a message of a replicated service");

/// What never changes while a version is active.
#[derive(Hash)]
struct Names {
    /// The address of this member, and the one that all members run under.
    address: String,
    shared: String,
    revision: Revision,
    /// Fingerprints; 0 if the program lacks the message.
    apply: u64,

    propose: u64,
    candidate: u64,
    run: u64,
    ran: u64,
    run_calls: u64,
    ran_calls: u64,
    advance: u64,
    measure: u64,
    measured: u64,
    start: u64,
    shift: u64,
    wake: u64,
    drain: u64,
    failures: u64,
    /// What the node may send.
    from_node: [u64; 2],
}

/// What a host keeps beside the machine of a replicated service.
pub struct Replica {
    names: Guarded<Names>,
    /// The limits of the program's own handlers. A second copy guards them.
    limits: [Limits; 2],
    unlimited: Limits,
    /// The id and bytes of the version that this member was started with.
    candidate: (u64, Vec<u8>),
    control: Control,
    agenda: Agenda,
    /// The number of the last output.
    sent: u64,
    step: Batch,
    steps: Option<Vec<Step>>,
    /// `None` while this member has plenty of room.
    pub allowance: Option<Allowance>,
}

/// One input that the program itself has got.
pub struct Step {
    /// The id of the call, if it is one.
    pub call: Option<u64>,
    /// The handler's `now`.
    pub time: u64,
    /// A frame, a timer, the start, or the 8 bytes of a shift of the time.
    pub input: Vec<u8>,
    /// False for a read that has bypassed the log.
    pub commits: bool,
}

/// What a handler of the program has done.
struct Ran {
    /// An [`Outcome`](super::calls::Outcome) or [`NEEDS_LOG`]. `Replied` stands for any handler that has completed.
    outcome: u64,
    has_changed: bool,
    /// Its messages, the text of its error, or the receiver that is full.
    results: Vec<u8>,
    fuel: u64,
}

/// One input in progress.
struct Turn<'t> {
    replica: &'t mut Replica,
    machine: &'t mut Machine,
    given: &'t mut Batch,
    /// If not, no handler changes anything.
    commits: bool,
    time: Guarded<u64>,
    /// Whether a read has come after the deadline of a timer.
    is_overdue: bool,
    /// Under a version of `f147907`, the last attempt at a timer that failed.
    failed: Setting,
    /// The fuel that each kind of [`Work`] has used, as each lane has counted it.
    spent: [[u64; 3]; 2],
    /// The receivers that are full, unless the module has run since they were read.
    full: Option<Guarded<Vec<String>>>,
    /// The outputs of the module that are still to be acted on, the next one last.
    todo: Vec<Vec<u8>>,
}

/// Whether an error is this member's own, so that the others may not have it.
pub(super) fn is_local(error: &RuntimeError) -> bool {
    error.code == ErrorCode::OutOfMemory
}

/// Runs the module of a machine on messages of the host, which are given by name. `shared` is its address. Returns the redo records.
pub(super) fn tell_module(
    machine: &mut Machine,
    shared: &str,
    messages: &[(&str, Vec<u8>)],
) -> Result<Vec<u8>, String> {
    let (mut replica, mut given) = (
        Replica::running(machine, shared, shared, unlimited(), Revision::LATEST),
        Batch::default(),
    );
    for (name, body) in messages {
        let fingerprint = machine
            .program()
            .find_message(name)
            .and_then(|it| fingerprint_of(machine.program(), it));
        let input =
            fingerprint.and_then(|it| replica.names.unchecked().frame(it, OWN.as_bytes(), body));
        replica
            .take_turn(machine, &input.unwrap_or_default(), true, &mut given)
            .map_err(|stop| stop.0)?;
    }
    Ok(given.records)
}

impl Names {
    fn frame(&self, fingerprint: u64, sender: &[u8], body: &[u8]) -> Option<Vec<u8>> {
        let header = Header {
            fingerprint,
            incarnation: 0,
            number: 0,
            sender,
            destination: self.shared.as_bytes(),
        };
        frame::build(&header, body).ok()
    }
}

/// Builds something from a frame, so that no single fault can change it.
fn derive<T: PartialEq>(source: &[u8], build: impl Fn(Frame) -> Option<T>) -> Result<T, Stop> {
    let once = || build(Frame::parse(black_box(source)).ok()?);
    match (once(), once(), Frame::parse(black_box(source))) {
        (Some(first), Some(second), Ok(_)) if first == second => Ok(first),
        _ => Err(DAMAGED.into()),
    }
}

impl Replica {
    /// For a machine that has just started, or that came back. The error is a sentence.
    pub fn new(machine: &mut Machine, origin: &Origin) -> Result<Replica, String> {
        let mut replica =
            Replica::of_active(machine, &origin.options.own_address, origin.options.limits)?;
        let candidate = || {
            crate::offered_version(black_box(origin)).and_then(|it| Some((it.id, it.to_bytes()?)))
        };
        let is_sound = |bytes: &[u8]| {
            Version::from_bytes(bytes)
                .is_some_and(|it| it.program.is_intact() && verified(&it.program).is_ok())
        };
        replica.candidate = (candidate()
            .filter(|first| Some(first) == candidate().as_ref() && is_sound(&first.1)))
        .ok_or(Damaged("the program").to_string())?;
        replica.load_timers(machine)?;
        Ok(replica)
    }

    /// Goes on after the machine has switched from the program `old` in place.
    pub fn follow_switch(&mut self, machine: &mut Machine, old: &Program) -> Result<(), String> {
        let Replica {
            names,
            limits,
            control,
            ..
        } = Replica::of_active(
            machine,
            &self.names.get().map_err(|it| it.to_string())?.address,
            self.limits[0],
        )?;
        (self.names, self.limits, self.control) = (names, limits, control);
        match &mut self.agenda {
            Agenda::Current(schedule) if keeps_timers(old, machine.program()) => {
                schedule.forget_failures()
            }
            _ => self.load_timers(machine)?,
        }
        Ok(())
    }

    /// `limits` apply until there is an active version.
    fn of_active(machine: &mut Machine, address: &str, limits: Limits) -> Result<Replica, String> {
        Ok(match crate::active_version(machine)? {
            Some(active) => Replica::running(
                machine,
                address,
                &active.name,
                active.limits,
                active.revision,
            ),
            None => Replica::running(machine, address, address, limits, Revision::LATEST),
        })
    }

    fn running(
        machine: &mut Machine,
        address: &str,
        shared: &str,
        limits: Limits,
        revision: Revision,
    ) -> Replica {
        machine.set_limits(&unlimited());
        let (sent, program) = (machine.sent(), machine.program());
        let find = |name| {
            let message = program.find_message(name);
            message
                .and_then(|it| fingerprint_of(program, it))
                .unwrap_or(0)
        };
        let control = Control::of(program);
        let [_, observe] = control.harmless_inputs();
        let names = Names {
            address: address.to_owned(),
            shared: shared.to_owned(),
            revision,
            apply: find("PascApply"),

            propose: find("PascPropose"),
            candidate: find("PascCandidate"),
            run: find("PascRun"),
            ran: find("PascRan"),
            run_calls: find("PascRunCalls"),
            ran_calls: find("PascRanCalls"),
            advance: find("PascAdvance"),
            measure: find("PascMeasure"),
            measured: find("PascMeasured"),
            start: find("PascStart"),
            shift: find("PascShift"),
            wake: find("PascWake"),
            drain: find("PascDrain"),
            failures: find("PascFailures"),
            from_node: [find("CopyWanted"), observe.unwrap_or(0)],
        };
        Replica {
            names: Guarded::new("the messages of a replicated service", names),
            limits: [limits, black_box(limits)],
            unlimited: unlimited(),
            candidate: (0, Vec::new()),
            control,
            agenda: Agenda::Current(Default::default()),
            sent,
            step: Batch::default(),
            steps: None,
            allowance: None,
        }
    }

    /// Handles an input from the member's gateway or node, and ignores all others. `given` gets any number of records.
    pub fn handle(&mut self, machine: &mut Machine, bytes: &[u8], given: &mut Batch) -> End {
        given.clear();
        match self.admit(machine, bytes, given) {
            Ok(true) => End::Done,
            Ok(false) => End::Unhandled,
            Err(Stop(why)) => {
                given.clear();
                End::Stopped(why)
            }
        }
    }

    pub fn take_steps(&mut self) -> Vec<Step> {
        self.steps.replace(Vec::new()).unwrap_or_default()
    }

    fn admit(
        &mut self,
        machine: &mut Machine,
        bytes: &[u8],
        given: &mut Batch,
    ) -> Result<bool, Stop> {
        let names = self.names.get()?;
        let Ok(frame) = Frame::parse(bytes) else {
            return Ok(false);
        };
        let is_from_gateway = frame.sender.strip_suffix(GATEWAY) == Some(&names.address);
        let is_from_node = frame.sender == HOST && names.from_node.contains(&frame.fingerprint);
        if !is_from_gateway && !is_from_node || frame.destination != names.address {
            return Ok(false);
        }
        if frame.fingerprint == room::SCREEN.get() {
            return self
                .turn(machine, false, given)
                .screen(&frame)
                .map(|()| true);
        }
        let (input, commits) = derive(bytes, |frame| {
            let (sender, (id, version)) = (frame.sender.as_bytes(), &self.candidate);
            let input = match frame.fingerprint == names.propose {
                true => names.frame(
                    names.candidate,
                    sender,
                    &Writer::default().int(*id).bytes(version).0,
                ),
                false => names.frame(frame.fingerprint, sender, frame.body),
            };
            Some((input?, frame.fingerprint == names.apply))
        })?;
        let (id, version) = &self.candidate;
        if frame.fingerprint == names.propose
            && Version::from_bytes(version).is_none_or(|it| it.id != *id)
        {
            return Err(Damaged("the program that waits to be deployed").into());
        }
        self.take_turn(machine, &input, commits, given)
            .map(|()| true)
    }

    fn take_turn(
        &mut self,
        machine: &mut Machine,
        input: &[u8],
        commits: bool,
        given: &mut Batch,
    ) -> Result<(), Stop> {
        let mut turn = self.turn(machine, commits, given);
        turn.run_module(input)?;
        while let Some(output) = turn.todo.pop() {
            turn.act_on(&output)?;
        }
        Ok(())
    }

    fn turn<'t>(
        &'t mut self,
        machine: &'t mut Machine,
        commits: bool,
        given: &'t mut Batch,
    ) -> Turn<'t> {
        Turn {
            time: Guarded::new("the time of a replicated service", machine.last_input().1),
            replica: self,
            machine,
            given,
            commits,
            is_overdue: false,
            failed: Setting::NONE,
            spent: [[0; 3]; 2],
            full: None,
            todo: Vec::new(),
        }
    }

    pub fn shrink_buffers(&mut self, most_bytes: usize) {
        self.step.clear();
        self.step.records.shrink_to(most_bytes);
    }
}

impl Turn<'_> {
    fn names(&self) -> &Names {
        self.replica.names.unchecked()
    }

    /// Runs one handler, and keeps its record. Returns `None` if it would change the state and must not.
    fn step(&mut self, input: &[u8]) -> Result<Option<End>, Stop> {
        let input = Input::new(self.machine.last_input().0 + 1, *self.time.get()?, input);
        let step = &mut self.replica.step;
        let end = match self.commits {
            true => Some(self.machine.handle(input, step)),
            false => self.machine.query(input, step),
        };
        self.given.records.extend_from_slice(&step.records);
        match end {
            Some(End::Stopped(why)) => Err(Stop(why)),
            Some(End::Failed(error)) if is_local(&error) => Err(error.code.into()),
            end => Ok(end),
        }
    }

    /// Runs a handler of the module, and queues its outputs. Returns whether it could run without the log.
    fn run_module(&mut self, input: &[u8]) -> Result<bool, Stop> {
        self.full = None;
        match self.step(input)? {
            // Both lanes agree on these, so a frame was damaged, or the state has reached the greatest size.
            Some(End::Refused(refusal)) if self.commits => return Err(refusal.into()),
            Some(End::Failed(error)) if self.commits => return Err(error.into()),
            None => return Ok(false),
            Some(_) => {}
        }
        let (mut outputs, first) = (Outputs::new(&self.replica.step.frames), self.todo.len());
        self.todo.extend(outputs.by_ref().map(<[u8]>::to_vec));
        self.todo[first..].reverse();
        match outputs.bytes().is_empty() {
            true => Ok(true),
            false => Err(DAMAGED.into()),
        }
    }

    fn act_on(&mut self, output: &[u8]) -> Result<(), Stop> {
        let (frame, names) = (Frame::parse(output).map_err(|_| DAMAGED)?, self.names());
        if frame.destination != OWN {
            self.emit(output)
        } else if frame.fingerprint == names.run {
            self.call(output)
        } else if frame.fingerprint == names.run_calls && names.revision >= Revision::Batches {
            self.run_calls(output)
        } else if frame.fingerprint == names.advance {
            self.advance(output)
        } else if frame.fingerprint == names.shift {
            self.shift(output)
        } else if frame.fingerprint == names.wake {
            self.wake()
        } else if frame.fingerprint == names.drain && self.is_spent(Work::OwnMessages)? {
            Ok(())
        } else if frame.fingerprint == names.measure {
            self.measure(output)
        } else if frame.fingerprint == names.start {
            let starts = pasc_traces::jsonl::starts(self.machine.program());
            match starts && !self.machine.has_started() {
                true => self
                    .run_program(Work::OwnMessages, &start_input(), Setting::NONE, || {
                        Some(Vec::new())
                    })
                    .map(drop),
                false => Ok(()),
            }
        } else {
            self.run_module(&self.addressed_to_module(output)?)
                .map(drop)
        }
    }

    fn addressed_to_module(&self, output: &[u8]) -> Result<Vec<u8>, Stop> {
        derive(output, |it| {
            self.names().frame(it.fingerprint, OWN.as_bytes(), it.body)
        })
    }

    /// Hands an output to the host, as one of this member.
    fn emit(&mut self, output: &[u8]) -> Result<(), Stop> {
        self.replica.sent += 1;
        let frame = derive(output, |frame| {
            let gateway =
                (frame.destination == OWN_GATEWAY).then(|| self.names().address.clone() + GATEWAY);
            let header = Header {
                fingerprint: frame.fingerprint,
                incarnation: 0,
                number: self.replica.sent,
                sender: self.names().address.as_bytes(),
                destination: gateway.as_deref().unwrap_or(frame.destination).as_bytes(),
            };
            frame::build(&header, frame.body).ok()
        })?;
        self.given.frames.extend(frame);
        Ok(())
    }

    /// A message from this file to the member's gateway, for [`Turn::emit`].
    fn for_gateway(fingerprint: u64, body: &Writer) -> Option<Vec<u8>> {
        let header = Header {
            fingerprint,
            incarnation: 0,
            number: 0,
            sender: OWN.as_bytes(),
            destination: OWN_GATEWAY.as_bytes(),
        };
        frame::build(&header, &body.0).ok()
    }

    /// Acts on `PascMeasure`: tells the module what only the host knows. The answer commits nothing.
    fn measure(&mut self, request: &[u8]) -> Result<(), Stop> {
        let request = derive(request, |request| Some(request.body.to_vec()))?;
        let mut body = Reader(&request);
        let (gateway, wants_digest) = (body.bytes().ok_or(DAMAGED)?, body.flag().ok_or(DAMAGED)?);
        self.reclaim(false)?;
        let digest = if wants_digest {
            self.machine.digest()?
        } else {
            0
        };
        let due = self
            .next_attempt()?
            .map_or(i64::MAX as u64, |(attempt, _)| attempt.deadline);
        let body = Writer::default().bytes(gateway).int(digest).int(due);
        let body = body.int(self.replica.candidate.0).int(self.machine.epoch());
        let input = self
            .names()
            .frame(self.names().measured, OWN.as_bytes(), &body.0);
        let commits = std::mem::replace(&mut self.commits, false);
        self.run_module(&input.ok_or(DAMAGED)?)?;
        self.commits = commits;
        Ok(())
    }
}
