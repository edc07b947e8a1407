//! Stops a thread of a run that computes, flips one bit, and lets it go on.

use super::process::Process;
use crate::native::tracer::code::{Decoded, symbol_at};
use crate::native::tracer::server::{Mapping, mappings_of, start_of_stack};
use crate::native::tracer::tracee::{GENERAL, Registers, general};
use crate::native::tracer::vector::{self, Vector};
use nix::sys::ptrace::{self, Options};
use nix::sys::signal::Signal;
use nix::sys::wait::{WaitPidFlag, WaitStatus, waitpid};
use nix::unistd::Pid;
use pasc_host::cores::THREAD_NAME;
use pasc_traces::random::Random;
use std::fmt;
use std::fs::{DirEntry, File};
use std::io::{self, ErrorKind};
use std::ops::Range;
use std::os::unix::fs::FileExt;

const PAGE_BYTES: u64 = 4096;
/// A function may use this much below the stack pointer.
const RED_ZONE_BYTES: u64 = 128;
/// The most instructions that run while a fault waits for one that reads the right kind of memory.
const MAX_STEPS: u32 = 2000;
/// Most unused memory is zero, so a word is drawn up to this many times until it is not.
const MAX_DRAWS: u32 = 8;
/// Carry, parity, zero, sign and overflow.
const FLAGS: [u64; 5] = [0, 2, 6, 7, 11];

/// Where a bit flips.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Target {
    /// The general and vector registers, the flags and the program counter.
    Registers,
    Stack,
    /// All other writable memory that is in use, including static variables.
    Heap,
    /// Writable memory that an instruction is about to read.
    Operands,
    /// The next instruction.
    Code,
    /// Read-only memory that an instruction is about to read.
    Constants,
}

impl Target {
    pub const ALL: [(Target, &str); 6] = [
        (Target::Registers, "registers"),
        (Target::Stack, "stack"),
        (Target::Heap, "heap"),
        (Target::Operands, "operands"),
        (Target::Code, "code"),
        (Target::Constants, "constants"),
    ];

    /// Leaves out code and constants, which are outside the fault model.
    pub(super) fn draw(random: &mut Random) -> Target {
        match random.below(10) {
            0..4 => Target::Registers,
            4 => Target::Stack,
            5..7 => Target::Heap,
            _ => Target::Operands,
        }
    }
}

/// A bit that has flipped.
pub(super) struct Fault {
    place: String,
    instruction: u64,
    mappings: Vec<Mapping>,
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{}, at {}",
            self.place,
            symbol_at(&self.mappings, self.instruction)
        )
    }
}

/// Fails if the process ends or pauses first, or has nothing to hit.
pub(super) fn inject(
    process: &mut Process,
    target: Target,
    random: &mut Random,
) -> io::Result<Fault> {
    if process.has_ended() {
        // Another process may have its id by now.
        return Err(ErrorKind::NotFound.into());
    }
    let thread = second_side(process.id)
        .filter(|_| random.below(2) == 0)
        .unwrap_or(process.id);
    ptrace::seize(thread, Options::PTRACE_O_EXITKILL)?;
    ptrace::interrupt(thread)?;
    let fault = Stopped::new(process, thread, random).and_then(|stopped| stopped.flip(target));
    if ptrace::detach(thread, None).is_err() && thread != process.id {
        // The process cannot end until its traced thread has been waited for.
        process.kill();
        while let Ok(WaitStatus::PtraceEvent(..) | WaitStatus::Stopped(..)) =
            waitpid(thread, Some(WaitPidFlag::__WALL))
        {}
        return Err(ErrorKind::NotFound.into());
    }
    fault
}

/// The thread on the core of lane B, if the run has one.
fn second_side(process: Pid) -> Option<Pid> {
    let threads = std::fs::read_dir(format!("/proc/{process}/task")).ok()?;
    let name = |thread: &DirEntry| std::fs::read_to_string(thread.path().join("comm"));
    let found = threads
        .flatten()
        .find(|it| name(it).is_ok_and(|name| name.trim_end() == THREAD_NAME))?;
    Some(Pid::from_raw(found.file_name().to_str()?.parse().ok()?))
}

/// Waits until a thread stops, and returns its registers.
fn wait_for_stop(process: &mut Process, thread: Pid) -> io::Result<Registers> {
    let status = if thread == process.id {
        process.wait()?
    } else {
        waitpid(thread, Some(WaitPidFlag::__WALL))?
    };
    match status {
        WaitStatus::PtraceEvent(_, Signal::SIGTRAP, _)
        | WaitStatus::Stopped(_, Signal::SIGTRAP) => Ok(ptrace::getregs(thread)?),
        _ => Err(ErrorKind::NotFound.into()),
    }
}

struct Stopped<'a> {
    registers: Registers,
    memory: File,
    mappings: Vec<Mapping>,
    process: &'a mut Process,
    thread: Pid,
    random: &'a mut Random,
}

impl<'a> Stopped<'a> {
    fn new(
        process: &'a mut Process,
        thread: Pid,
        random: &'a mut Random,
    ) -> io::Result<Stopped<'a>> {
        Ok(Stopped {
            registers: wait_for_stop(process, thread)?,
            memory: File::open(format!("/proc/{}/mem", process.id))?,
            mappings: mappings_of(process.id).map_err(io::Error::other)?,
            process,
            thread,
            random,
        })
    }

    fn flip(mut self, target: Target) -> io::Result<Fault> {
        let Registers { rip, rsp, .. } = self.registers;
        let bytes = match target {
            Target::Registers => None,
            Target::Stack => {
                // The C library keeps its record of any other thread above that thread's stack.
                let top = if self.thread == self.process.id {
                    start_of_stack(self.process.id)
                } else {
                    Some(self.registers.fs_base)
                };
                let top = top.filter(|top| *top >= rsp);
                let frames = rsp - RED_ZONE_BYTES..top.ok_or(ErrorKind::NotFound)?;
                Some(self.word_in(&[frames])?)
            }
            Target::Heap => Some(self.word_in(&self.heap_pages()?)?),
            Target::Operands => Some(self.next_operand(|mapping| mapping.writes)?),
            Target::Constants => Some(self.next_operand(Mapping::is_constant)?),
            Target::Code => Some(rip..rip + self.instruction()?.length()),
        };
        let place = match bytes {
            Some(bytes) => self.flip_memory(bytes)?,
            None => self.flip_register()?,
        };
        Ok(Fault {
            place,
            instruction: self.registers.rip,
            mappings: self.mappings,
        })
    }

    fn flip_register(&mut self) -> io::Result<String> {
        let mut registers = self.registers;
        let mut bit = self.random.below(64);
        let (name, word) = match self.random.below(20) as u8 {
            number @ ..16 => (
                GENERAL[usize::from(number)],
                general(&mut registers, number),
            ),
            16 => ("rip", &mut registers.rip),
            17 => {
                bit = self.random.pick(&FLAGS);
                ("the flags", &mut registers.eflags)
            }
            _ => {
                let register = Vector(self.random.below(Vector::ALL.into()) as u8);
                let bit = self.random.below(register.bits().into()) as u16;
                if vector::flip(self.thread, register, bit)? {
                    return Ok(format!("bit {bit} of {}", register.name()));
                }
                return self.flip_register();
            }
        };
        let place = format!("bit {bit} of {name} ({word:#x})");
        *word ^= 1 << bit;
        ptrace::setregs(self.thread, registers)?;
        Ok(place)
    }

    fn flip_memory(&mut self, bytes: Range<u64>) -> io::Result<String> {
        let address = bytes.start + self.random.below(bytes.end - bytes.start);
        let bit = self.random.below(8);
        let around = self.read::<16>(address & !15)?;
        // The sandbox has made `/proc` read-only, so the word is written through ptrace.
        let word = i64::from_le_bytes(self.read(address & !7)?) ^ 1 << (address % 8 * 8 + bit);
        ptrace::write(self.thread, (address & !7) as ptrace::AddressType, word)?;
        Ok(format!(
            "bit {bit} of the byte at {address:#x} (in `{}`)",
            around.escape_ascii()
        ))
    }

    fn read<const N: usize>(&self, address: u64) -> io::Result<[u8; N]> {
        let mut bytes = [0; N];
        self.memory.read_exact_at(&mut bytes, address)?;
        Ok(bytes)
    }

    fn word_in(&mut self, ranges: &[Range<u64>]) -> io::Result<Range<u64>> {
        let mut address = 0;
        for _ in 0..MAX_DRAWS {
            let range = ranges
                .get(self.random.below(ranges.len().max(1) as u64) as usize)
                .ok_or(ErrorKind::NotFound)?;
            address = (range.start + self.random.below(range.end - range.start)) & !7;
            if self.read(address)? != [0; 8] {
                break;
            }
        }
        Ok(address..address + 8)
    }

    fn heap_pages(&self) -> io::Result<Vec<Range<u64>>> {
        const PRESENT: u64 = 1 << 63;
        let page_map = File::open(format!("/proc/{}/pagemap", self.process.id))?;
        let mut pages = Vec::new();
        for mapping in self
            .mappings
            .iter()
            .filter(|mapping| mapping.writes && mapping.name != "[stack]")
        {
            let mut entries = vec![[0; 8]; ((mapping.end - mapping.start) / PAGE_BYTES) as usize];
            page_map.read_exact_at(entries.as_flattened_mut(), mapping.start / PAGE_BYTES * 8)?;
            let all = (mapping.start..).step_by(PAGE_BYTES as usize).zip(entries);
            let present = all.filter(|(_, entry)| u64::from_ne_bytes(*entry) & PRESENT != 0);
            pages.extend(present.map(|(start, _)| start..start + PAGE_BYTES));
        }
        Ok(pages)
    }

    fn instruction(&self) -> io::Result<Decoded> {
        let address = self.registers.rip;
        Ok(Decoded::new(&self.read::<15>(address)?, address).ok_or(ErrorKind::InvalidData)?)
    }

    /// Steps to the next instruction that reads from such a mapping, and returns what it is about to read.
    fn next_operand(&mut self, is_wanted: fn(&Mapping) -> bool) -> io::Result<Range<u64>> {
        for _ in 0..MAX_STEPS {
            for touch in self.instruction()?.touches(&self.registers) {
                let holds = |mapping: &Mapping| {
                    (mapping.start..mapping.end).contains(&touch.address) && is_wanted(mapping)
                };
                if touch.reads && self.mappings.iter().any(holds) {
                    return Ok(touch.address..touch.address + touch.bytes.max(1));
                }
            }
            ptrace::step(self.thread, None)?;
            self.registers = wait_for_stop(self.process, self.thread)?;
        }
        Err(ErrorKind::NotFound.into())
    }
}
