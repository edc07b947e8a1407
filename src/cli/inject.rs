//! The arguments of `pasc inject`.

use clap::{Args, ValueEnum};
use pasc_inject::ModeName;
use pasc_inject::native::Preset;
use pasc_load::Load;
use pasc_run::cli::mode;
use pasc_run::cli::run::{ReplayArgs, Studied};
use std::ffi::OsString;
use std::path::PathBuf;

/// Headings in the help.
const CHOICE: &str = "Which faults";
const NATIVE: &str = "With --level native";
const SERVER: &str = "Faults in a running server";
const CHECKS: &str = "Testing the checks";

/// Where faults happen.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub(crate) enum Level {
    /// Memory and control flow of the virtual machine
    Machine,
    /// Processor registers and memory of the running `pasc` executable (only Linux on x86-64)
    Native,
    /// Registers and memory of a whole `pasc run`, judged by its stdout, result files and exit code (only Linux on x86-64)
    Run,
}

/// How a fault happens.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub(crate) enum Happening {
    /// Once, in one of the two copies that `hardened` mode compares
    Once,
    /// Repeatedly, at every step until the message is handled
    Stuck,
    /// In both copies at the same time
    Both,
    /// Two faults in the same message: this one and a random one
    Twice,
}

/// The most faults that are drawn: each is kept, in some 80 bytes, before the first happens.
const MAX_SAMPLES: u64 = 100_000_000;
/// The most threads of a campaign: each has a stack for walks that a fault made long.
const MAX_THREADS: i64 = 256;

const EXAMPLES: &str = "\
Examples:
  Inject 10,000 random faults:
    pasc inject bank.pasc --trace trace.jsonl --samples 10000

  Compare both modes, and write the report as a web page:
    pasc inject bank.pasc --trace trace.jsonl --samples 10000 \\
        --mode hardened --mode plain --html report.html

  Inject 2,000 faults into a running server, while a client checks the server's answers:
    pasc inject --attach 4711 --load redis=127.0.0.1:6379 --samples 2000

  Inject 1,000 faults anywhere in `pasc run`, while it reads a CSV file:
    pasc inject bank.pasc --trace statement.csv --level run --as Payment

  Inject every possible fault, which can take minutes:
    pasc inject bank.pasc --trace trace.jsonl";

/// Inject faults, such as bit flips, while a program runs, and count their effects
///
/// Runs the program on the trace once without a fault, as the reference, then again for each fault, and
/// compares what the process sends and stores. Exits 1 if a fault corrupted data silently.
#[derive(Args)]
#[command(after_help = EXAMPLES, verbatim_doc_comment)]
pub(crate) struct InjectArgs {
    /// Program to run: a source file, or a file that `pasc build` wrote [default: the job in pasc.toml]
    #[arg(value_name = "PROGRAM")]
    pub(crate) file: Option<PathBuf>,
    /// With `--level run`: further options of `pasc run`, after `--`
    #[arg(value_name = "RUN_OPTION")]
    run_options: Vec<OsString>,
    /// File with the inputs: a trace, or with `--as` CSV or JSON; `-` reads stdin
    #[arg(long, value_name = "FILE")]
    pub(crate) trace: Option<PathBuf>,
    /// Whether to detect corruption; repeat the option to compare modes
    #[arg(long, value_parser = mode::parser(), default_value = mode::DEFAULT)]
    pub(crate) mode: Vec<ModeName>,
    /// Inject this many random faults [default: every possible fault; with --load, or --level native or run: 1000]
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u64).range(1..=MAX_SAMPLES))]
    pub(crate) samples: Option<u64>,
    /// Write the report as a web page
    #[arg(long, value_name = "FILE")]
    pub(crate) html: Option<PathBuf>,
    /// Write the report as JSON
    #[arg(long = "report", value_name = "FILE")]
    pub(crate) json: Option<PathBuf>,
    /// Save the progress in this file; after an interruption, run the same command again to continue
    #[arg(long, value_name = "FILE")]
    pub(crate) resume: Option<PathBuf>,
    /// Number of threads [default: one per processor]
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u16).range(1..=MAX_THREADS))]
    pub(crate) threads: Option<u16>,
    /// Where to inject faults
    #[arg(long, value_enum, default_value_t = Level::Machine, help_heading = CHOICE)]
    pub(crate) level: Level,
    /// Inject faults only into places whose names contain this text, such as `state` or `register`
    ///
    /// With `--level native`, PLACE must be one of registers, memory, jumps, bases, flags, direction, code,
    /// constants and functions.
    ///
    /// With `--level run`, it must be one of registers, stack, heap, operands, code and constants.
    #[arg(long, verbatim_doc_comment, value_name = "PLACE", help_heading = CHOICE)]
    pub(crate) only: Option<String>,
    /// Inject only faults that are hard to detect, from a predefined set such as `outputs`
    ///
    /// The sets are skipped-lane, code, bases, outputs, checks, input, state and growth.
    ///
    /// With `--level native`, the available sets are `targeted`, `recovery` and `full`.
    #[arg(long, value_name = "NAME", help_heading = CHOICE)]
    pub(crate) campaign: Option<String>,
    /// Newer version of the program that the process continues with, for `--level native --campaign recovery`
    #[arg(long, value_name = "NEW", help_heading = CHOICE)]
    pub(crate) upgrade: Option<PathBuf>,
    /// How often a fault happens, and where; `hardened` mode guarantees protection only against `once` [default: once]
    #[arg(long, value_enum, value_name = "HOW", help_heading = CHOICE)]
    pub(crate) happening: Option<Happening>,
    /// Test the code for the batches of a run; each input runs twice in a batch of its own
    #[arg(long, conflicts_with_all = ["campaign", "repair"], hide_short_help = true)]
    pub(crate) batches: bool,
    /// Let the process repair and scrub, and flip one more bit of its state before most inputs; SEED chooses these bits
    #[arg(long, value_name = "SEED", num_args = 0..=1, require_equals = true, default_missing_value = "0")]
    #[arg(conflicts_with = "load", help_heading = CHOICE)]
    pub(crate) repair: Option<u64>,
    /// Seed for choosing random faults [default: 0]
    #[arg(long, value_name = "NUMBER", help_heading = CHOICE)]
    pub(crate) seed: Option<u64>,
    /// Inject only this fault, copied from an earlier report, such as `1:2:a.register[3]:flip:4`
    #[arg(long, value_name = "FAULT", help_heading = CHOICE)]
    pub(crate) replay: Option<String>,
    /// Executable to inject faults into, with `--level native` or `run` [default: `pasc` itself]
    #[arg(long, value_name = "FILE", help_heading = CHOICE)]
    pub(crate) binary: Option<PathBuf>,
    /// Inject faults only during this phase or function, such as `apply_a`, `interpreter` or `map::insert`
    ///
    /// With `--only jumps --within nearby`, each jump skips or repeats at most 128 instructions.
    #[arg(long, value_name = "PHASE", help_heading = NATIVE)]
    pub(crate) within: Option<String>,
    /// Inject faults into the machine code of the executable; the same as `--only code`
    #[arg(long, conflicts_with = "only", help_heading = NATIVE)]
    pub(crate) code: bool,
    /// Test the code that runs each lane on its own core; here, the lanes run one after the other
    #[arg(long, help_heading = NATIVE)]
    pub(crate) two_cores: bool,
    /// Inject faults into the running server with this process ID (Linux on x86-64)
    #[arg(long, value_name = "PID", requires = "load", help_heading = SERVER)]
    pub(crate) attach: Option<i32>,
    /// Start the server with this command, and restart it after each fault that makes it fail
    #[arg(long, value_name = "COMMAND", conflicts_with = "attach", requires = "load", help_heading = SERVER)]
    pub(crate) server: Option<String>,
    /// Shell command that deletes the server's data; runs after a wrong answer, or if the server cannot restart
    #[arg(long, value_name = "COMMAND", requires = "server", help_heading = SERVER)]
    pub(crate) reset: Option<String>,
    /// Server to send requests to during the test, as `redis=ADDRESS:PORT`, `lua=ADDRESS:PORT` (Redis with scripts) or `zookeeper=ADDRESS:PORT`; every answer is checked
    #[arg(long, value_name = "PROTOCOL=ADDRESS", conflicts_with = "file", help_heading = SERVER)]
    pub(crate) load: Option<Load>,
    /// Turn off one check of the virtual machine; with `--replay`, repeat this option to turn off several
    #[arg(long, value_name = "CHECK", help_heading = CHECKS)]
    pub(crate) without: Vec<String>,
    #[command(flatten)]
    pub(crate) run: ReplayArgs,
}

impl InjectArgs {
    pub(crate) fn studied(&self) -> Studied<'_> {
        let program = self.file.as_deref();
        Studied {
            program: program.filter(|file| !is_option(file)),
            trace: self.trace.as_deref(),
            options: &self.run,
            seed: None,
        }
    }

    /// The options after `--`. In a job, the first stands where a program would.
    pub(crate) fn run_options(&self) -> impl Iterator<Item = OsString> {
        let first = self.file.iter().filter(|file| is_option(file));
        first.map(OsString::from).chain(self.run_options.clone())
    }

    pub(crate) fn is_recovery(&self) -> bool {
        self.campaign.as_deref() == Some(Preset::Recovery.label())
    }

    pub(crate) fn happening(&self) -> pasc_inject::Happening {
        match self.happening {
            None | Some(Happening::Once) => pasc_inject::Happening::Once,
            Some(Happening::Stuck) => pasc_inject::Happening::Stuck,
            Some(Happening::Both) => pasc_inject::Happening::Both,
            Some(Happening::Twice) => pasc_inject::Happening::Twice,
        }
    }
}

/// Whether a word in the program's place is the first one after `--`.
fn is_option(word: &std::path::Path) -> bool {
    word.as_os_str().as_encoded_bytes().starts_with(b"--") || word.as_os_str() == "history"
}
