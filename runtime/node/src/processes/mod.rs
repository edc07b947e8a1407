//! The processes of a node, and the inputs that are queued for them.

mod recorder;

pub use recorder::trace_file;

use crate::clock::Clock;
use crate::error::{Failed, Halt};
use crate::journal::Snapshots;
use crate::logbook::Logbook;
use crate::memory::{self, Policy};
use crate::net::header;
use crate::setup::{Level, Resident};
use crate::watchdog;
use pasc_host::config::Durability;
use pasc_host::control::Control;
use pasc_host::guard::{Damaged, Guarded};
use pasc_host::machine::{End, Machine};
use pasc_host::process::Hosted;
use pasc_host::timers::Timers;
use pasc_vm::Program;
use pasc_vm::process::{Batch, Statistics};
use pasc_vm::timer::start_input;
use pasc_vm::trap::Trap;
use recorder::Recorder;
use std::collections::VecDeque;
use std::hash::{Hash, Hasher};
use std::io;
use std::ops::{Index, Range};
use std::path::Path;

/// An input for a process of this node.
pub(crate) struct Input {
    pub(crate) process: usize,
    pub(crate) frame: Vec<u8>,
    /// If the frame is `Closed`, the number of the connection.
    pub(crate) closes: Option<u64>,
}

pub(crate) struct Process {
    hosted: Hosted,
    address: String,
    durability: Guarded<Durability>,
    program: Program,
    control: Control,
    /// How many outputs it has produced, those of earlier runs included.
    outputs: u64,
}

impl Process {
    pub(crate) fn hosted(&self) -> &Hosted {
        &self.hosted
    }

    pub(crate) fn address(&self) -> &str {
        &self.address
    }

    pub(crate) fn durability(&self) -> Result<Durability, Damaged> {
        self.durability.get().copied()
    }

    pub(crate) fn program(&self) -> &Program {
        &self.program
    }

    pub(crate) fn control(&self) -> &Control {
        &self.control
    }
}

pub(crate) struct Processes {
    all: Vec<Process>,
    queue: VecDeque<Input>,
    recorder: Option<Recorder>,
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
        hosted: Vec<Hosted>,
        residents: &[Resident],
        recording: Option<&Path>,
        clock: &Clock,
        log: &Logbook,
    ) -> Result<Processes, Failed> {
        let recorder = recording.map(|directory| Recorder::new(directory, residents));
        let recorder = recorder.transpose()?;
        if recorder.is_some() && hosted.iter().any(Hosted::is_replica) {
            let text = "a replicated service cannot be recorded";
            return Err(Failed::Setup(text.to_owned()));
        }
        if recorder.is_some() && hosted.iter().any(|hosted| hosted.last_input() != (0, 0)) {
            let text = "a recording begins with empty state, but this node has kept some; choose another `nodes.directory`";
            return Err(Failed::Setup(text.to_owned()));
        }
        let mut processes = Processes {
            all: Vec::new(),
            queue: VecDeque::new(),
            recorder,
            rejection: None,
            log: log.clone(),
        };
        for (hosted, resident) in hosted.into_iter().zip(residents) {
            let offset = clock.offset().map_err(|error| Failed::Disk(error.into()))?;
            processes.add(hosted, resident, offset);
        }
        watchdog::name_handlers(processes.iter().map(|it| (it.address(), it.program())));
        Ok(processes)
    }

    fn add(&mut self, mut hosted: Hosted, resident: &Resident, clock_offset: i64) {
        let (address, program) = (resident.address(), resident.origin.program.clone());
        let control = Control::of(&program);
        if pasc_traces::jsonl::starts(&program) && !hosted.machine().has_started() {
            self.enqueue(self.all.len(), start_input().to_vec(), None);
        }
        for frame in control.boot(&address, clock_offset) {
            self.enqueue(self.all.len(), frame, None);
        }
        self.all.push(Process {
            outputs: hosted.machine().sent(),
            hosted,
            address,
            durability: Guarded::new("the durability of a process", resident.durability),
            control,
            program,
        });
    }

    pub(crate) fn count(&self) -> usize {
        self.all.len()
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &Process> {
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

    pub(crate) fn has_queued(&self) -> bool {
        !self.queue.is_empty()
    }

    /// Runs a process on an input. Returns whether a handler completed; `results` then holds its record and outputs.
    pub(crate) fn run(
        &mut self,
        process: usize,
        input: &[u8],
        clock: &Clock,
        results: &mut Batch,
    ) -> Result<bool, Halt> {
        let Process {
            hosted, address, ..
        } = &mut self.all[process];
        let refusals = memory::refusals();
        // A client that repeats a request has another address by then.
        let length = input.len() - header::sender(input).map_or(0, <[u8]>::len);
        watchdog::enter_handler(
            process,
            header::fingerprint(input),
            length,
            hosted.machine(),
        );
        let end = Policy::Spare.apply(|| hosted.handle(input, clock.now(), results));
        match &end {
            // Copies that differed before the input came say nothing about it.
            End::Stopped(why) if *why != Trap::State.to_string() => {
                watchdog::suspect_input(input, why);
            }
            _ => watchdog::leave_handler(),
        }
        if let Some(recorder) = &mut self.recorder {
            let added = recorder.add(process, hosted.last_input(), input);
            added.map_err(Failed::Disk)?;
        }
        if memory::refusals() != refusals && is_lopsided(hosted.machine()) {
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
            End::Stopped(why) if is_out_of_memory(&why, refusals) => {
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

    pub(crate) fn machine(&mut self, process: usize) -> &mut Machine {
        self.all[process].hosted.machine()
    }

    /// Lets another machine continue under the address of a process, and returns the old one.
    pub(crate) fn replace(&mut self, process: usize, mut hosted: Hosted) -> Hosted {
        let process = &mut self.all[process];
        process.outputs = hosted.machine().sent();
        std::mem::replace(&mut process.hosted, hosted)
    }

    pub(crate) fn is_recording(&self) -> bool {
        self.recorder.is_some()
    }

    /// The pages of all states.
    pub(crate) fn pages(&mut self) -> usize {
        (0..self.count())
            .map(|index| self.machine(index).pages())
            .sum()
    }

    pub(crate) fn scrub(&mut self, process: usize, pages: Range<usize>) -> Result<(), Halt> {
        let scrubbed = self.machine(process).scrub(pages);
        scrubbed.map_err(|why| Halt::Corrupted(format!("{}: {why}", self[process].address)))
    }

    pub(crate) fn statistics(&mut self, process: usize) -> Statistics {
        self.all[process].hosted.machine().statistics()
    }

    pub(crate) fn next_timer(&self) -> Option<u64> {
        let timers = self.iter().map(|process| process.hosted.next_timer());
        timers.flatten().min()
    }

    /// Removes a timer that is due, and returns the input that fires it.
    pub(crate) fn take_due_timer(&mut self, process: usize, now: u64) -> Option<Vec<u8>> {
        self.all[process].hosted.due(now)
    }

    /// Checks all timers, and returns how many there are.
    pub(crate) fn audit_timers(&self) -> Result<usize, Damaged> {
        let audit = |process: &Process| process.hosted.timers().audit();
        self.iter().map(audit).sum()
    }

    /// Takes a snapshot of each process that keeps its state, and calls `progress` after each.
    pub(crate) fn snapshots(&mut self, progress: impl Fn()) -> Result<Snapshots, Halt> {
        let mut snapshots = Vec::new();
        for process in &mut self.all {
            if process.durability()? != Durability::None {
                let address = process.address.clone();
                let snapshot = process.hosted.machine().snapshot();
                let snapshot =
                    snapshot.map_err(|why| Halt::Corrupted(format!("{address}: {why}")))?;
                snapshots.push((address, snapshot));
                progress();
            }
        }
        Ok(snapshots)
    }

    pub(crate) fn flush_recording(&mut self) -> Result<(), Failed> {
        let flushed = self.recorder.as_mut().map_or(Ok(()), Recorder::flush);
        flushed.map_err(Failed::Disk)
    }
}

fn out_of_memory(address: &str) -> Halt {
    let text = format!("out of memory in `{address}`");
    Failed::Disk(io::Error::new(io::ErrorKind::OutOfMemory, text)).into()
}

/// Whether only one copy of the state has got room to grow. The next input would trap.
fn is_lopsided(machine: &mut Machine) -> bool {
    let copies = match machine {
        Machine::Plain(process) => process.copies(),
        Machine::Lockstep(process) => process.copies(),
        Machine::Sequential(process) => process.copies(),
    };
    copies.iter().any(|copy| copy.len() != copies[0].len())
}

/// Whether the lanes differ because only one of them got the memory that both asked for.
fn is_out_of_memory(trap: &str, refusals_before: u64) -> bool {
    /// Extensions map such amounts for themselves.
    const EXTENSION_BYTES: usize = 128 << 20;
    memory::refusals() != refusals_before
        || trap == Trap::Error.to_string() && !memory::has_room(EXTENSION_BYTES)
}
