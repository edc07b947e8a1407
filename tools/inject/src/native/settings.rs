//! What a campaign runs, and which faults it draws.

use crate::{ModeName, Workload, WorkloadInput, phases};
use pasc_vm::Program;
use pasc_vm::process::Options;
use std::path::PathBuf;

/// The name of all instructions of the interpreter, for [`Part::within`].
pub const INTERPRETER: &str = "interpreter";

/// For [`Part::within`]: each jump skips or repeats only a few instructions.
pub(crate) const NEARBY: &str = "nearby";

/// A program, how it starts, and what it is given.
pub struct Target<'w> {
    /// The program.
    pub program: Program,
    /// The newer version with which the process is recovered, if it is upgraded.
    pub upgrade: Option<Program>,
    /// How it starts; whether it makes records does not count, for it does.
    pub options: Options,
    /// The inputs, 1 to 4,096.
    pub inputs: Vec<WorkloadInput>,
    /// With this, the process repairs, and meets the old damage of this workload.
    pub repair: Option<&'w Workload>,
}

/// What to run.
#[derive(Clone, Debug)]
pub struct Settings {
    /// The executable that runs as the process.
    pub executable: PathBuf,
    /// How the machine is hardened.
    pub mode: ModeName,
    /// Whether the process runs the code for two cores.
    pub two_cores: bool,
    /// Whether each input runs twice in a batch.
    pub batches: bool,
    /// What to draw, part by part.
    pub parts: Vec<Part>,
    /// Whether the process takes snapshots and is recovered from them, and faults happen then alone.
    pub recovery: bool,
    /// Where to keep what came of each fault, to go on after an interruption.
    pub resume: Option<PathBuf>,
    /// How many threads work, each with a process of its own.
    pub threads: usize,
}

/// A part of a campaign.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Part {
    /// What to draw; a third each of registers, memory and jumps if nothing is said.
    pub only: Option<Only>,
    /// The phase of a message, `interpreter`, or a part of functions' names with `::` in it, from whose
    /// instructions is drawn; jumps stay inside.
    pub within: Option<String>,
    /// How many faults to draw.
    pub samples: u64,
    /// The seed of the draw.
    pub seed: u64,
}

/// How far a campaign is.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Progress {
    /// So many instructions of the run without a fault were stepped through.
    Stepped(u64),
    /// So many faults of a part happened.
    Injected(u64),
}

/// What faults to draw.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Only {
    /// Bits of general registers, flags, instruction pointer and vector registers.
    Registers,
    /// Bits of words of memory that are read later.
    Memory,
    /// Jumps to other instructions that the run executes.
    Jumps,
    /// Registers and words of memory that hold the place of a part of a lane: they get that of the other
    /// lane's.
    Bases,
    /// Flags before an instruction that reads them; each once, if there are no more than are asked for.
    Flags,
    /// Of these the direction flag alone, which instructions on strings read.
    Direction,
    /// Bits of instructions before they are executed: beyond the fault model.
    Code,
    /// Bits of words that are read later and that nothing can write: constants, and tables of addresses.
    /// Beyond the fault model.
    Constants,
    /// Of these the words alone that hold the address of an instruction.
    Functions,
}

impl Only {
    /// All of them.
    pub const ALL: [Only; 9] = [
        Only::Registers,
        Only::Memory,
        Only::Jumps,
        Only::Bases,
        Only::Flags,
        Only::Direction,
        Only::Code,
        Only::Constants,
        Only::Functions,
    ];
    /// Those that are drawn if nothing is said.
    pub(crate) const MIXED: [Only; 3] = [Only::Registers, Only::Memory, Only::Jumps];

    /// The name on the command line.
    pub fn label(self) -> &'static str {
        match self {
            Only::Registers => "registers",
            Only::Memory => "memory",
            Only::Jumps => "jumps",
            Only::Bases => "bases",
            Only::Flags => "flags",
            Only::Direction => "direction",
            Only::Code => "code",
            Only::Constants => "constants",
            Only::Functions => "functions",
        }
    }
}

/// A named campaign, which chooses its own parts.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Preset {
    /// Jumps within the interpreter, and within each phase.
    Targeted,
    /// Faults while snapshots are taken and the process is recovered.
    Recovery,
    /// Large samples of registers, memory, jumps, bases, flags and code.
    Full,
}

impl Preset {
    /// Every named campaign.
    pub const ALL: [Preset; 3] = [Preset::Targeted, Preset::Recovery, Preset::Full];

    /// The name on the command line.
    pub fn label(self) -> &'static str {
        match self {
            Preset::Targeted => "targeted",
            Preset::Recovery => "recovery",
            Preset::Full => "full",
        }
    }

    /// The parts of the campaign. `samples` replaces the number of faults in each part.
    pub fn parts(self, mode: ModeName, samples: Option<u64>, seed: u64) -> Vec<Part> {
        /// More flags than any run reads, so that each is hit once.
        const EVERY_FLAG: u64 = 1 << 32;
        let part = |only, within: Option<&str>, default| Part {
            only: Some(only),
            within: within.map(str::to_owned),
            samples: samples.unwrap_or(default),
            seed,
        };
        match self {
            Preset::Targeted => {
                let scopes = [INTERPRETER].iter().chain(phases(mode));
                let jumps = scopes.map(|scope| part(Only::Jumps, Some(scope), 20_000));
                jumps.collect()
            }
            Preset::Recovery => Only::MIXED.map(|only| part(only, None, 20_000)).into(),
            Preset::Full => [
                (Only::Registers, 80_000),
                (Only::Memory, 100_000),
                (Only::Jumps, 20_000),
                (Only::Bases, 10_000),
                (Only::Flags, EVERY_FLAG),
                (Only::Code, 20_000),
            ]
            .into_iter()
            // With a single lane, there is no other lane's base.
            .filter(|(only, _)| *only != Only::Bases || mode != ModeName::Plain)
            .map(|(only, default)| part(only, None, default))
            .collect(),
        }
    }
}
