//! Runs one input of a replica, which may take many handlers.
//!
//! The input first goes to the module. The module's outputs are either messages that leave the replica, or requests to this code,
//! its *host*: run a handler of the program, fire the timers that are due, hash the state. The host works through them in order, and
//! depth first: it finishes all that follows from one request before it starts the next. One input with all that follows is a
//! [`Turn`]. Only a turn that executes a slot (`PascApply`) or ends a switch commits anything. In any other, a handler that would
//! change the state is undone.
//!
//! This code decides what runs, what is answered and what is proposed again, and it is outside the machine's lanes. So it has two of
//! its own: a replica keeps its [`Host`] twice, and each takes the turn in its own [`Pass`]. No record or frame leaves unless both agree.

mod batch;
mod budget;
mod handlers;
mod pass;
mod room;
mod timers;
mod turn;

pub use room::Allowance;

use crate::service::protocol::{self, Encode, Fingerprints, Message, ModuleMessage, PascApply};
use crate::service::rules::Rules;
use crate::service::{Error, active_version, addresses, offered_version};
use pasc_host::compact::Origin;
use pasc_host::control::{self, Control};
use pasc_host::guard::{Damaged, twice};
use pasc_host::machine::{End, Machine, verified};
use pasc_host::revision::Revision;
use pasc_host::version::{Version, unlimited};
use pasc_vm::Program;
use pasc_vm::frame::Frame;
use pasc_vm::limits::Limits;
use pasc_vm::process::Batch;
use pass::{Pass, Transcript};
use std::hint::black_box;
use timers::{TimerQueue, keeps_timers};
use turn::Turn;

const DAMAGED: Damaged = Damaged("a message of a replicated service");

/// What never changes while a version is active.
#[derive(PartialEq)]
struct Settings {
    /// The address of this member's replica, such as `shop2`.
    address: String,
    /// The address that the machine runs under on every member, such as `shop`.
    service: String,
    revision: Revision,
    /// The limits of the program's own handlers.
    limits: Limits,
    /// The limits of the module's handlers.
    unlimited: Limits,
    fingerprints: Fingerprints,
    control: Control,
}

/// The variables of one pass that outlast a turn.
struct Host {
    settings: Settings,
    /// The id and the encoding of the version that this member offers.
    offered: (u64, Vec<u8>),
    timers: TimerQueue,
    /// `None` while this member has plenty of room.
    allowance: Option<Allowance>,
    /// The number of the last output that has left the replica.
    sent: u64,
    /// Whether the replica has accepted its latest input.
    has_accepted: bool,
    /// `None` unless the simulator collects them.
    steps: Option<Vec<StepWords>>,
}

/// What a node keeps beside the machine of a replica.
pub struct Replica {
    hosts: [Host; 2],
    transcript: Transcript,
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

/// A [`Step`] as a pass notes it: its input, its call or 0, its time, and whether it commits. Any bits are valid here, so comparing the
/// notes of the passes shows all damage to them.
type StepWords = (Vec<u8>, [u64; 3]);

/// A message from the host to the module, before it is known which program will get it.
pub(crate) type Notice = (ModuleMessage, Vec<u8>);

pub(crate) fn notice<M: Message<Set = ModuleMessage> + Encode>(message: &M) -> Notice {
    (M::NAME, message.to_body())
}

/// Sends messages to the module of a machine that runs under the address `service`. Each pass gets its own copy of them.
/// Returns the redo records.
pub(crate) fn notify_module(
    machine: &mut Machine,
    service: &str,
    notices: [&[Notice]; 2],
) -> Result<Vec<u8>, Error> {
    let settings = twice("the program", |side| {
        let program = machine.program_of(side);
        Ok::<_, Error>(Settings::new(
            program,
            [service; 2],
            unlimited(),
            Revision::LATEST,
        ))
    })?;
    let mut results = Batch::default();
    Replica::with_settings(machine, settings).take_turn(machine, &mut results, |turn| {
        turn.commits = true;
        notices[turn.pass.side()]
            .iter()
            .try_for_each(|(name, body)| {
                turn.run(&turn.settings().host_frame(*name, body).unwrap_or_default())
            })
    })?;
    Ok(results.records)
}

impl Settings {
    fn new(
        program: &Program,
        [address, service]: [&str; 2],
        limits: Limits,
        revision: Revision,
    ) -> Settings {
        Settings {
            address: address.to_owned(),
            service: service.to_owned(),
            revision,
            limits,
            unlimited: unlimited(),
            fingerprints: Fingerprints::of(program),
            control: Control::of(program),
        }
    }

    /// `limits` apply until there is an active version.
    fn of_active(
        machine: &mut Machine,
        side: usize,
        address: &str,
        limits: Limits,
    ) -> Result<Settings, Error> {
        let (active, program) = (active_version(machine)?, machine.program_of(side));
        Ok(match active {
            // Errors name their place by it, and the program's digest leaves it out.
            Some(it) if it.program.debug != program.debug => {
                return Err(Damaged("the program").into());
            }
            Some(it) => Settings::new(program, [address, &it.name], it.limits, it.revision),
            None => Settings::new(program, [address; 2], limits, Revision::LATEST),
        })
    }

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
    fn to_module<M>(&self, message: &M) -> Result<Vec<u8>, Damaged>
    where
        M: Message<Set = ModuleMessage> + Encode,
    {
        self.host_frame(M::NAME, &message.to_body()).ok_or(DAMAGED)
    }

    /// Only the member's own gateway and node may send to a replica.
    fn accepts(&self, frame: &Frame) -> bool {
        let [_, observe] = self.control.harmless_inputs();
        let from_node = [Some(self.fingerprints[ModuleMessage::CopyWanted]), observe];
        let is_from_gateway = addresses::replica_of_gateway(frame.sender) == Some(&self.address);
        let is_from_node =
            frame.sender == control::HOST && from_node.contains(&Some(frame.fingerprint));
        (is_from_gateway || is_from_node) && frame.destination == self.address
    }
}

/// The id and the encoding of the version that a member was started with.
fn offer(origin: &Origin) -> Result<(u64, Vec<u8>), Error> {
    let offered = offered_version(origin).and_then(|it| Some((it.id, it.to_bytes()?)));
    Ok(offered.ok_or(Damaged("the program"))?)
}

impl Replica {
    /// For a machine that has just started or recovered.
    pub(crate) fn new(machine: &mut Machine, origin: &Origin) -> Result<Replica, Error> {
        let options = &origin.options;
        let settings = twice("the program", |side| {
            Settings::of_active(machine, side, &options.own_address, options.limits)
        })?;
        let offers = twice("the program", |_| offer(origin))?;
        Version::from_bytes(&offers[0].1)
            .filter(|it| it.program.is_intact() && verified(&it.program).is_ok())
            .ok_or(Damaged("the program"))?;
        let mut replica = Replica::with_settings(machine, settings);
        for (host, offered) in replica.hosts.iter_mut().zip(offers) {
            host.offered = offered;
        }
        replica.take_turn(machine, &mut Batch::default(), |turn| turn.load_timers())?;
        Ok(replica)
    }

    fn with_settings(machine: &mut Machine, settings: [Settings; 2]) -> Replica {
        machine.set_limits(&unlimited());
        Replica {
            hosts: settings.map(|settings| Host {
                settings,
                offered: (0, Vec::new()),
                timers: TimerQueue::Current(Default::default()),
                sent: machine.sent(),
                has_accepted: false,
                allowance: None,
                steps: None,
            }),
            transcript: Transcript::default(),
        }
    }

    /// Call this after the machine has switched from the program `old` in place.
    pub(crate) fn follow_switch(
        &mut self,
        machine: &mut Machine,
        old: &Program,
    ) -> Result<(), Error> {
        let settings = twice("the program", |side| {
            let before = &self.hosts[side].settings;
            Settings::of_active(machine, side, &before.address, before.limits)
        })?;
        for (host, settings) in self.hosts.iter_mut().zip(settings) {
            host.settings = settings;
        }
        machine.set_limits(&unlimited());
        self.take_turn(machine, &mut Batch::default(), |turn| {
            match &mut turn.host.timers {
                TimerQueue::Current(schedule) if keeps_timers(old, turn.pass.program()) => {
                    schedule.forget_failures();
                    Ok(())
                }
                _ => turn.load_timers(),
            }
        })
    }

    /// Handles an input from the member's gateway or node, and ignores all others. `results` gets a redo record for each commit.
    ///
    /// It is never inlined, so that a sweep finds its instructions.
    #[inline(never)]
    pub fn handle(&mut self, machine: &mut Machine, input: &[u8], results: &mut Batch) -> End {
        results.clear();
        let receive = |turn: &mut Turn| {
            turn.host.has_accepted = turn.receive(input)?;
            Ok(turn.host.has_accepted)
        };
        match self.take_turn(machine, results, receive) {
            Ok(true) => End::Done,
            Ok(false) => End::Unhandled,
            Err(error) => {
                results.clear();
                End::Stopped(error.to_string())
            }
        }
    }

    /// Whether the last pass has accepted the latest input. [`Replica::handle`] returns the verdict of the first.
    pub(crate) fn has_accepted(&self, machine: &Machine) -> bool {
        self.hosts[usize::from(machine.is_hardened())].has_accepted
    }

    /// Executes a slot without a gateway. The outputs go nowhere.
    pub(crate) fn execute(&mut self, machine: &mut Machine, slot: &PascApply) -> Result<(), Error> {
        let settings = &self.hosts[0].settings;
        let input = protocol::frame(
            settings.fingerprints[PascApply::NAME],
            addresses::gateway_of(&settings.address).as_bytes(),
            settings.address.as_bytes(),
            &slot.to_body(),
        );
        let input = input.map_err(|_| DAMAGED)?;
        self.take_turn(machine, &mut Batch::default(), |turn| turn.receive(&input))
            .map(drop)
    }

    /// Lets each host do the same work in its pass. After an error, the replica must not go on.
    fn take_turn<T: PartialEq>(
        &mut self,
        machine: &mut Machine,
        results: &mut Batch,
        work: impl Fn(&mut Turn) -> Result<T, Error>,
    ) -> Result<T, Error> {
        debug_assert!(
            results.records.is_empty() && results.frames.is_empty(),
            "the second pass would have to account for an earlier turn's results"
        );
        let is_hardened = machine.is_hardened();
        let mut run_pass = |side: usize| {
            let (host, transcript) = (&mut self.hosts[side], &mut self.transcript);
            let (pass, time) =
                Pass::begin(side, &host.settings.unlimited, machine, transcript, results)?;
            let mut turn = Turn::new(host, pass, time);
            let value = work(&mut turn)?;
            turn.pass.end().map(|()| value)
        };
        let value = run_pass(black_box(0))?;
        if is_hardened
            && (run_pass(black_box(1))? != value || self.hosts[0].steps != self.hosts[1].steps)
        {
            return Err(DAMAGED.into());
        }
        self.transcript.close()?;
        Ok(value)
    }

    /// Takes two estimates of this member's room. A fault in one cannot make it accept calls that do not fit.
    pub(crate) fn allow(&mut self, estimates: [Option<Allowance>; 2]) {
        for host in &mut self.hosts {
            host.allowance = Allowance::of_both(black_box(&estimates));
        }
    }

    /// The steps since the last call. The first call starts to collect them.
    pub(crate) fn take_steps(&mut self) -> Vec<Step> {
        let [steps, _] = self.hosts.each_mut().map(|it| it.steps.replace(Vec::new()));
        let step = |(input, [call, time, commits]): StepWords| Step {
            call: (call != 0).then_some(call),
            time,
            input,
            commits: commits != 0,
        };
        steps.into_iter().flatten().map(step).collect()
    }

    pub(crate) fn shrink_buffers(&mut self, max_bytes: usize) {
        self.transcript.shrink_buffers(max_bytes);
    }
}
