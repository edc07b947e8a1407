//! The processes of a node, and the inputs that are queued for them.

use crate::error::{Failed, Halt};
use crate::header;
use crate::instance::Instance;
use crate::journal::Snapshots;
use crate::logbook::Logbook;
use crate::settings::Resident;
use crate::storage::change::{Change, Pace};
use crate::storage::volume::Volume;
use crate::system::Level;
use crate::system::System;
use crate::time::Clock;
use pasc_host::config::Durability;
use pasc_host::control::Control;
use pasc_host::guard::{Damaged, Guarded};
use pasc_host::machine::{End, Machine};
use pasc_host::timers::Timers;
use pasc_vm::Program;
use pasc_vm::error::ErrorCode;
use pasc_vm::process::Statistics;
use pasc_vm::timer::start_input;
use pasc_vm::trap::Trap;
use std::collections::VecDeque;
use std::hash::{Hash, Hasher};
use std::io;
use std::ops::{Index, Range};
use std::sync::Arc;

/// An input for a process of this node.
pub struct Input {
    pub process: usize,
    pub frame: Vec<u8>,
    /// If the frame is `Closed`, the number of the connection.
    pub closes: Option<u64>,
}

pub struct Process {
    hosted: Instance,
    address: String,
    durability: Guarded<Durability>,
    program: Program,
    control: Control,
    /// The parts of the version that it offers, if it is the replica of a service.
    pub(crate) offer: Vec<(String, u64)>,
    /// How many outputs it has produced, those of earlier runs included.
    outputs: u64,
}

impl Process {
    pub fn hosted(&self) -> &Instance {
        &self.hosted
    }

    pub fn address(&self) -> &str {
        &self.address
    }

    pub(crate) fn durability(&self) -> Result<Durability, Damaged> {
        self.durability.get().copied()
    }

    pub fn program(&self) -> &Program {
        &self.program
    }

    pub(crate) fn control(&self) -> &Control {
        &self.control
    }
}

pub struct Processes {
    all: Vec<Process>,
    queue: VecDeque<Input>,
    system: Arc<dyn System>,
    /// How the latest input ended that no handler completed.
    rejection: Option<End>,
    log: Logbook,
}

impl Index<usize> for Processes {
    type Output = Process;

    fn index(&self, process: usize) -> &Process {
        &self.all[process]
    }
}

/// Covers the settings, which never change.
impl Hash for Processes {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.all.len().hash(hasher);
        for process in &self.all {
            (&process.address, process.control).hash(hasher);
        }
    }
}

impl Processes {
    /// Takes over the processes of these residents, and queues the inputs that they get at a start.
    pub(crate) fn new(
        hosted: Vec<Instance>,
        residents: &[Resident],
        system: &Arc<dyn System>,
        clock: &Clock,
        log: &Logbook,
    ) -> Result<Processes, Failed> {
        let mut processes = Processes {
            all: Vec::new(),
            queue: VecDeque::new(),
            system: system.clone(),
            rejection: None,
            log: log.clone(),
        };
        for (hosted, resident) in hosted.into_iter().zip(residents) {
            let offset = clock.offset().map_err(|error| Failed::Disk(error.into()))?;
            processes.add(hosted, resident, offset);
        }

        Ok(processes)
    }

    fn add(&mut self, mut hosted: Instance, resident: &Resident, clock_offset: i64) {
        let (address, program) = (resident.address(), resident.origin.program.clone());
        let control = Control::of(&program);
        if pasc_traces::jsonl::starts(&program) && !hosted.machine().has_started() {
            self.enqueue(self.all.len(), start_input().to_vec(), None);
        }
        for frame in control.boot(&address, clock_offset) {
            self.enqueue(self.all.len(), frame, None);
        }
        for line in hosted.machine().take_story() {
            self.log
                .write(Level::Info, &format!("{address}: the upgrade {line}"));
        }
        self.all.push(Process {
            offer: match hosted.is_replica() {
                true => crate::service::describe_offer(&resident.origin),
                false => Vec::new(),
            },
            outputs: hosted.machine().sent(),
            hosted,
            address,
            durability: Guarded::new("the durability of a process", resident.durability),
            control,
            program,
        });
    }

    /// Checks what [`Processes::new`] has derived from these residents.
    pub(crate) fn check_settings(&self, residents: &[Resident]) -> Result<(), Damaged> {
        let fits = |(process, resident): (&Process, &Resident)| {
            let program = &resident.origin.program;
            process.address == resident.address()
                && process.durability() == Ok(resident.durability)
                && process.control == Control::of(program)
                && process.hosted.is_replica() == crate::service::is_replicated(program)
        };
        let is_right = self.all.len() == residents.len() && self.iter().zip(residents).all(fits);
        is_right
            .then_some(())
            .ok_or(Damaged("a setting of a process"))
    }

    /// Call this after the node has changed a state by itself. Only the log may change that of a service's member.
    pub(crate) fn check_ordinary(&self, process: usize) -> Result<(), Damaged> {
        match std::hint::black_box(self)[process].hosted.is_replica() {
            true => Err(Damaged("the number of a process")),
            false => Ok(()),
        }
    }

    pub fn count(&self) -> usize {
        self.all.len()
    }

    pub fn iter(&self) -> impl Iterator<Item = &Process> {
        self.all.iter()
    }

    pub(crate) fn enqueue(&mut self, process: usize, frame: Vec<u8>, closes: Option<u64>) {
        self.queue.push_back(Input {
            process,
            frame,
            closes,
        });
    }

    pub(crate) fn dequeue(&mut self) -> Option<Input> {
        self.queue.pop_front()
    }

    pub(crate) fn count_queued(&self) -> usize {
        self.queue.len()
    }

    pub fn has_queued(&self) -> bool {
        !self.queue.is_empty()
    }

    /// Lets `execute` run a process on an input, at the time that it is given. Returns whether a handler completed.
    pub(crate) fn run(
        &mut self,
        process: usize,
        clock: &Clock,
        execute: impl FnOnce(&mut Instance, u64) -> Result<End, Halt>,
    ) -> Result<bool, Halt> {
        let Process {
            hosted, address, ..
        } = &mut self.all[process];
        let refusals = self.system.memory_refusals();
        let end = execute(hosted, clock.now())?;
        if self.system.memory_refusals() != refusals && is_lopsided(hosted.machine()) {
            return Err(out_of_memory(address));
        }
        if !matches!(end, End::Done) {
            self.rejection = Some(end.clone());
        }
        let text = match end {
            End::Done if hosted.is_replica() => return Ok(true),
            End::Done => {
                clock.confirm(hosted.machine().last_input().1)?;
                return Ok(true);
            }
            End::Unhandled => return Ok(false),
            End::Refused(refusal) => format!("{address} refused an input: {refusal}"),
            End::Failed(mut error) => {
                // Messages and operands can hold passwords and stored data.
                error.values.clear();
                let name = error.message.split([' ', '(']).next();
                error.message = name.unwrap_or_default().to_owned();
                format!("{address}: {error}")
            }
            End::Stopped(_)
                if is_out_of_memory(&*self.system, hosted.machine().trap(), refusals) =>
            {
                return Err(out_of_memory(address));
            }
            End::Stopped(why) => return Err(Halt::Corrupted(format!("{address}: {why}"))),
        };
        self.log.frequent(Level::Warning, &text);
        Ok(false)
    }

    /// Why [`Processes::run`] has just returned `false`.
    pub(crate) fn take_rejection(&mut self) -> Option<End> {
        self.rejection.take()
    }

    /// Counts an output and checks its number, so that none gets lost. Returns that number, or `None` for a timer
    /// command, which needs no delivery.
    pub(crate) fn count_output(
        &mut self,
        process: usize,
        frame: &[u8],
    ) -> Result<Option<u64>, Halt> {
        let process = &mut self.all[process];
        process.outputs += 1;
        if Timers::is_order(frame) {
            return Ok(None);
        }
        if header::number(frame) != Some(process.outputs) {
            let why = format!("an output of {} got lost in memory", process.address);
            return Err(Halt::Corrupted(why));
        }
        Ok(Some(process.outputs))
    }

    pub fn machine(&mut self, process: usize) -> &mut Machine {
        self.all[process].hosted.machine()
    }

    /// Lets another machine continue under the address of a process, and returns the old one.
    pub fn replace(&mut self, process: usize, mut hosted: Instance) -> Instance {
        let process = &mut self.all[process];
        process.outputs = hosted.machine().sent();
        std::mem::replace(&mut process.hosted, hosted)
    }

    /// The pages of all states.
    pub fn pages(&mut self) -> usize {
        (0..self.count())
            .map(|index| self.machine(index).pages())
            .sum()
    }

    pub fn scrub(&mut self, process: usize, pages: Range<usize>) -> Result<(), Halt> {
        let scrubbed = self.machine(process).scrub(pages);
        scrubbed.map_err(|why| Halt::Corrupted(format!("{}: {why}", self[process].address)))
    }

    pub fn statistics(&mut self, process: usize) -> Statistics {
        self.all[process].hosted.machine().statistics()
    }

    pub fn next_timer(&self) -> Option<u64> {
        let timers = self.iter().map(|process| process.hosted.next_timer());
        timers.flatten().min()
    }

    /// Removes a timer that is due, and returns the input that fires it.
    pub(crate) fn take_due_timer(&mut self, process: usize, now: u64) -> Option<Vec<u8>> {
        self.all[process].hosted.take_due_timer(now)
    }

    /// Checks all timers, and returns how many there are.
    pub(crate) fn audit_timers(&self) -> Result<usize, Damaged> {
        let audit = |process: &Process| process.hosted.timers().map_or(Ok(0), Timers::audit);
        self.iter().map(audit).sum()
    }

    /// Stages a snapshot of each process that keeps its state, and calls `beat` now and then.
    pub(crate) fn snapshots(
        &mut self,
        volume: &Arc<Volume>,
        beat: &dyn Fn(),
    ) -> io::Result<Snapshots> {
        let (mut change, mut epochs) = (Change::new(volume), Vec::new());
        for process in &mut self.all {
            if process.durability()? != Durability::None {
                change.put_machine(&process.address, process.hosted.machine(), Pace::Beat(beat))?;
                epochs.push((process.address.clone(), process.hosted.machine().epoch()));
                beat();
            }
        }
        Ok(Snapshots { change, epochs })
    }

    /// About what their snapshots would take.
    pub(crate) fn saved_bytes(&mut self) -> u64 {
        let kept = self
            .all
            .iter_mut()
            .filter(|it| *it.durability.unchecked() != Durability::None);
        kept.map(|process| saved_bytes(&mut process.hosted)).sum()
    }

    pub(crate) fn hosted(&mut self, process: usize) -> &mut Instance {
        &mut self.all[process].hosted
    }

    /// Whether the latest handler that failed lacked room in the state.
    pub(crate) fn was_state_full(&self) -> bool {
        matches!(&self.rejection, Some(End::Failed(error)) if error.code == ErrorCode::StateFull)
    }
}

pub(crate) fn saved_bytes(process: &mut Instance) -> u64 {
    // A flipped bit in the first copy must not make the reserve take the whole disk.
    8 * process
        .machine()
        .usage()
        .saved
        .min(64 * process.machine().pages() as u64)
}

pub(crate) fn out_of_memory(address: &str) -> Halt {
    let text = format!("out of memory in `{address}`");
    Failed::Disk(io::Error::new(io::ErrorKind::OutOfMemory, text)).into()
}

/// Whether only one copy of the state has got room to grow. The next input would trap.
fn is_lopsided(machine: &mut Machine) -> bool {
    let copies = machine.copies();
    copies.iter().any(|copy| copy.len() != copies[0].len())
}

/// Whether the lanes differ because only one of them got the memory that both asked for.
fn is_out_of_memory(system: &dyn System, trap: Option<Trap>, refusals_before: u64) -> bool {
    /// Extensions map such amounts for themselves.
    const EXTENSION_BYTES: usize = 128 << 20;
    system.memory_refusals() != refusals_before
        || trap == Some(Trap::Error) && !system.has_memory(EXTENSION_BYTES)
}
