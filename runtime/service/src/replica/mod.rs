//! Runs one input of a replica, which may take many handlers.
//!
//! The input first goes to the module. The module's outputs are either messages that leave the replica, or requests to this code,
//! its *host*: run a handler of the program, fire the timers that are due, hash the state. The host works through them in order, and
//! depth first: it finishes all that follows from one request before it starts the next. One input with all that follows is a
//! [`Turn`]. Only a turn that executes a slot (`PascApply`) or ends a switch commits anything. In any other, a handler that would
//! change the state is undone.
//!
//! This code runs once, outside the machine's two lanes. So it builds every frame twice, compares the results, and then checks the
//! CRC of the frame that they came from again.

mod batch;
mod budget;
mod handlers;
mod room;
mod timers;
mod turn;

pub use room::Allowance;

use crate::protocol::{self, Encode, Fingerprints, Message, ModuleMessage, PascCandidate};
use crate::rules::Rules;
use crate::{Error, active_version, addresses, offered_version};
use pasc_host::compact::Origin;
use pasc_host::control::{self, Control};
use pasc_host::guard::{Damaged, Guarded};
use pasc_host::machine::{End, Machine, verified};
use pasc_host::revision::Revision;
use pasc_host::version::{Version, unlimited};
use pasc_vm::Program;
use pasc_vm::frame::Frame;
use pasc_vm::limits::Limits;
use pasc_vm::process::Batch;
use std::hint::black_box;
use timers::{TimerQueue, keeps_timers};
use turn::Turn;

const DAMAGED: Damaged = Damaged("a message of a replicated service");

/// What never changes while a version is active.
#[derive(Hash)]
struct Settings {
    /// The address of this member's replica, such as `shop2`.
    address: String,
    /// The address that the machine runs under on every member, such as `shop`.
    service: String,
    revision: Revision,
    fingerprints: Fingerprints,
    /// The fingerprint of `Observe`, or 0.
    observe: u64,
}

/// What a host keeps beside the machine of a replica.
pub struct Replica {
    settings: Guarded<Settings>,
    /// The limits of the program's own handlers, twice.
    limits: [Limits; 2],
    /// The limits of the module's handlers.
    unlimited: Limits,
    /// The id and the encoding of the version that this member offers.
    offered: (u64, Vec<u8>),
    control: Control,
    timers: TimerQueue,
    /// The number of the last output that has left the replica.
    sent: u64,
    /// The results of the last handler.
    last_results: Batch,
    /// `None` unless the simulator collects them.
    steps: Option<Vec<Step>>,
    /// `None` while this member has plenty of room.
    pub allowance: Option<Allowance>,
}

/// One input that the user's program has received. The simulator repeats these on a single process, and compares the answers.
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

/// A message from the host to the module, before it is known which program will get it.
pub(crate) type Notice = (ModuleMessage, Vec<u8>);

pub(crate) fn notice<M: Message<Set = ModuleMessage> + Encode>(message: &M) -> Notice {
    (M::NAME, message.to_body())
}

/// Sends messages to the module of a machine that runs under the address `service`. Returns the redo records.
pub(crate) fn notify_module(
    machine: &mut Machine,
    service: &str,
    notices: &[Notice],
) -> Result<Vec<u8>, Error> {
    let mut replica =
        Replica::with_settings(machine, service, service, unlimited(), Revision::LATEST);
    let mut results = Batch::default();
    for (name, body) in notices {
        let input = replica.settings.unchecked().host_frame(*name, body);
        Turn::new(&mut replica, machine, true, &mut results).run(&input.unwrap_or_default())?;
    }
    Ok(results.records)
}

impl Settings {
    fn rules(&self) -> Rules {
        Rules::of(self.revision)
    }

    /// A frame for the machine.
    fn frame(&self, fingerprint: u64, sender: &[u8], body: &[u8]) -> Option<Vec<u8>> {
        protocol::frame(fingerprint, sender, self.service.as_bytes(), body).ok()
    }

    fn host_frame(&self, name: ModuleMessage, body: &[u8]) -> Option<Vec<u8>> {
        self.frame(self.fingerprints[name], protocol::HOST.as_bytes(), body)
    }

    /// The frame of a message from the host to the module.
    fn to_module<M: Message<Set = ModuleMessage> + Encode>(&self, message: &M) -> Option<Vec<u8>> {
        self.host_frame(M::NAME, &message.to_body())
    }

    /// Only the member's own gateway and node may send to a replica.
    fn accepts(&self, frame: &Frame) -> bool {
        let from_node = [self.fingerprints[ModuleMessage::CopyWanted], self.observe];
        let is_from_gateway = addresses::replica_of_gateway(frame.sender) == Some(&self.address);
        let is_from_node = frame.sender == control::HOST && from_node.contains(&frame.fingerprint);
        (is_from_gateway || is_from_node) && frame.destination == self.address
    }
}

/// Computes a value from a frame twice, and then checks the frame's CRC again. No single fault can change the result unnoticed.
fn derive<'f, T: PartialEq>(
    source: &'f [u8],
    build: impl Fn(Frame<'f>) -> Option<T>,
) -> Result<T, Error> {
    let once = || build(Frame::parse(black_box(source)).ok()?);
    match (once(), once(), Frame::parse(black_box(source))) {
        (Some(first), Some(second), Ok(_)) if first == second => Ok(first),
        _ => Err(DAMAGED.into()),
    }
}

impl Replica {
    /// For a machine that has just started or recovered.
    pub fn new(machine: &mut Machine, origin: &Origin) -> Result<Replica, Error> {
        let mut replica =
            Replica::of_active(machine, &origin.options.own_address, origin.options.limits)?;
        let encode =
            || offered_version(black_box(origin)).and_then(|it| Some((it.id, it.to_bytes()?)));
        let is_sound = |bytes: &[u8]| {
            Version::from_bytes(bytes)
                .is_some_and(|it| it.program.is_intact() && verified(&it.program).is_ok())
        };
        let offered =
            encode().filter(|first| Some(first) == encode().as_ref() && is_sound(&first.1));
        replica.offered = offered.ok_or(Damaged("the program"))?;
        replica.load_timers(machine)?;
        Ok(replica)
    }

    /// Call this after the machine has switched from the program `old` in place.
    pub fn follow_switch(&mut self, machine: &mut Machine, old: &Program) -> Result<(), Error> {
        let new = Replica::of_active(machine, &self.settings.get()?.address, self.limits[0])?;
        (self.settings, self.limits, self.control) = (new.settings, new.limits, new.control);
        match &mut self.timers {
            TimerQueue::Current(schedule) if keeps_timers(old, machine.program()) => {
                schedule.forget_failures()
            }
            _ => self.load_timers(machine)?,
        }
        Ok(())
    }

    /// `limits` apply until there is an active version.
    fn of_active(machine: &mut Machine, address: &str, limits: Limits) -> Result<Replica, Error> {
        Ok(match active_version(machine)? {
            Some(it) => Replica::with_settings(machine, address, &it.name, it.limits, it.revision),
            None => Replica::with_settings(machine, address, address, limits, Revision::LATEST),
        })
    }

    fn with_settings(
        machine: &mut Machine,
        address: &str,
        service: &str,
        limits: Limits,
        revision: Revision,
    ) -> Replica {
        machine.set_limits(&unlimited());
        let (sent, program) = (machine.sent(), machine.program());
        let control = Control::of(program);
        let [_, observe] = control.harmless_inputs();
        let settings = Settings {
            address: address.to_owned(),
            service: service.to_owned(),
            revision,
            fingerprints: Fingerprints::of(program),
            observe: observe.unwrap_or(0),
        };
        Replica {
            settings: Guarded::new("the messages of a replicated service", settings),
            limits: [limits, black_box(limits)],
            unlimited: unlimited(),
            offered: (0, Vec::new()),
            control,
            timers: TimerQueue::Current(Default::default()),
            sent,
            last_results: Batch::default(),
            steps: None,
            allowance: None,
        }
    }

    /// Handles an input from the member's gateway or node, and ignores all others. `results` gets any number of redo records.
    pub fn handle(&mut self, machine: &mut Machine, input: &[u8], results: &mut Batch) -> End {
        results.clear();
        self.try_to_handle(machine, input, results)
            .unwrap_or_else(|error| {
                results.clear();
                End::Stopped(error.to_string())
            })
    }

    fn try_to_handle(
        &mut self,
        machine: &mut Machine,
        input: &[u8],
        results: &mut Batch,
    ) -> Result<End, Error> {
        let settings = self.settings.get()?;
        let Some(frame) = Frame::parse(input).ok().filter(|it| settings.accepts(it)) else {
            return Ok(End::Unhandled);
        };
        if let Some(request) = protocol::read_gateway_frame(&frame) {
            Turn::new(self, machine, false, results).screen(&request)?;
            return Ok(End::Done);
        }
        let (fingerprints, (id, version)) = (&settings.fingerprints, &self.offered);
        let is_proposal =
            |frame: &Frame| frame.fingerprint == fingerprints[ModuleMessage::PascPropose];
        let (input, commits) = derive(input, |frame| {
            let sender = frame.sender.as_bytes();
            let input = if is_proposal(&frame) {
                let body = PascCandidate { id: *id, version }.to_body();
                settings.frame(fingerprints[PascCandidate::NAME], sender, &body)
            } else {
                settings.frame(frame.fingerprint, sender, frame.body)
            };
            Some((
                input?,
                frame.fingerprint == fingerprints[ModuleMessage::PascApply],
            ))
        })?;
        if is_proposal(&frame) && Version::from_bytes(version).is_none_or(|it| it.id != *id) {
            return Err(Damaged("the program that waits to be deployed").into());
        }
        Turn::new(self, machine, commits, results).run(&input)?;
        Ok(End::Done)
    }

    /// The steps since the last call. The first call starts to collect them.
    pub fn take_steps(&mut self) -> Vec<Step> {
        self.steps.replace(Vec::new()).unwrap_or_default()
    }

    pub fn shrink_buffers(&mut self, max_bytes: usize) {
        self.last_results.clear();
        self.last_results.records.shrink_to(max_bytes);
    }
}
