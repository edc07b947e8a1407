//! The arguments of `pasc` and its subcommands.

mod inject;
mod trace;

pub(crate) use inject::{Happening, InjectArgs, Level};
pub(crate) use trace::{CompareArgs, ConvertArgs, GenerateArgs, ShrinkArgs, VerifyArgs};

use crate::mode::{self, ModeName};
use clap::builder::styling::Styles;
use clap::{Args, Parser, Subcommand, ValueEnum};
use std::path::PathBuf;

/// Headings in the help.
pub(crate) const PROGRAM: &str = "Program options";
const TRACE: &str = "Trace options";
const FAULTS: &str = "Fault options";

const EXIT_CODES: &str = "\
Exit codes:
  0  success
  1  a problem was found, such as an error in a program, a failed test or a violated invariant
  2  wrong arguments
  3  runtime error in a handler
  4  trap: corruption was detected
  5  a file cannot be read or written, or is malformed
  6  undecided: a limit was reached before the result was known

To list the options of a command, run `pasc help COMMAND`.";

/// The exit codes and what they mean, in words without signs that have a meaning in a manual page.
pub(crate) fn exit_codes() -> impl Iterator<Item = (&'static str, &'static str)> {
    let lines = EXIT_CODES
        .lines()
        .skip(1)
        .take_while(|line| !line.is_empty());
    lines.filter_map(|line| line.trim_start().split_once("  "))
}

/// Write servers that stop instead of silently corrupting data
#[derive(Parser)]
#[command(name = "pasc", version, styles = Styles::plain(), after_help = EXIT_CODES)]
#[command(arg_required_else_help = true, subcommand_required = true)]
pub(crate) struct Cli {
    #[command(subcommand)]
    pub(crate) command: Command,
    /// When to use colours in errors, warnings and summaries
    #[arg(long, value_enum, default_value_t = Colour::Auto, global = true, value_name = "WHEN")]
    #[arg(display_order = 1000)]
    pub(crate) color: Colour,
}

/// When messages for people have colours.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub(crate) enum Colour {
    /// On a terminal, unless NO_COLOR is set or TERM is `dumb`
    Auto,
    /// Always
    Always,
    /// Never
    Never,
}

/// In the order in which a newcomer needs them.
#[derive(Subcommand)]
pub(crate) enum Command {
    /// Show in your terminal what a flipped bit does to servers with and without protection
    Demo(crate::node::demo::DemoArgs),
    /// Run a built-in server for ZooKeeper or Redis clients
    Serve(crate::node::serve::ServeArgs),
    /// Create a project with a program, tests and a trace
    New(NewArgs),
    /// Check programs for errors
    Check(CheckArgs),
    /// Run the tests in your programs
    Test(TestArgs),
    /// Run a program on recorded messages, and print the messages that it sends
    Run(RunArgs),
    /// Explain an error or warning code, such as E0102
    Explain(ExplainArgs),
    /// Format source files
    Fmt(FmtArgs),
    /// Compile a program into a file that `pasc` can run without the source code
    Build(BuildArgs),
    /// Inject faults, such as bit flips, while a program runs, and count their effects
    Inject(Box<InjectArgs>),
    /// Simulate a cluster with crashes, partitions, lost messages and bit flips, and report what breaks
    Sim(crate::sim::SimArgs),
    /// Test a small cluster with every order in which messages can arrive
    Model(crate::sim::model::ModelArgs),
    /// Run one node of a cluster as a real server, with sockets and a log on disk
    Node(crate::node::NodeArgs),
    /// Run all nodes of a cluster on this machine
    Up(crate::node::up::UpArgs),
    /// Send a message to a running process and print the answer
    Send(crate::node::send::SendArgs),
    /// Show the current status of a running cluster and exit
    Status(crate::node::status::StatusArgs),
    /// Measure how fast a running cluster answers, and check that the answers are correct
    Bench(crate::node::bench::BenchArgs),
    /// Show the status of a running cluster, updated every second
    Watch(crate::node::status::WatchArgs),
    /// Show which handlers and source lines take the most time
    Profile(crate::profile::ProfileArgs),
    /// Generate, convert, check, compare and shrink traces
    #[command(subcommand)]
    Trace(TraceCommand),
    /// Report programs whose compiled code no longer matches their saved listing
    Listing(ListingArgs),
    /// The earlier name of `pasc listing`; it names new listings NAME.pasc.snap
    #[command(hide = true)]
    Snapshot(ListingArgs),
    /// List the compiled instructions of a program
    Disasm(DisasmArgs),
    /// Print a completion script for your shell
    Completions(CompletionsArgs),
    /// Print the manual page of `pasc`, or write the manual pages of all commands to a directory
    Man(ManArgs),
}

#[derive(Subcommand)]
pub(crate) enum TraceCommand {
    /// Generate a trace of random messages for a program
    Generate(GenerateArgs),
    /// Check that a trace is intact and matches a program, without running the program
    Verify(VerifyArgs),
    /// Convert a trace from JSON Lines to the binary format, or back
    Convert(ConvertArgs),
    /// Show where two traces differ
    Compare(CompareArgs),
    /// Find a smaller trace that still causes the same failure
    Shrink(ShrinkArgs),
}

/// The form of the outputs.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub(crate) enum OutputForm {
    /// One JSON object per line
    Jsonl,
    /// The binary frames that are sent over the network
    Frames,
}

/// When timers fire.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub(crate) enum TimersBy {
    /// Fire a timer only where the trace contains a line for it
    Trace,
    /// Fire each timer at its deadline, according to the timestamps in the trace
    Auto,
}

/// Which states are written.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub(crate) enum StateForm {
    /// The whole state at the end of the run
    Final,
    /// The whole state at the start, then every variable that changes
    Changes,
}

/// How counts are written.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub(crate) enum StatsForm {
    /// A table on stderr
    Text,
    /// A JSON object on stdout, without the running time
    Json,
}

const RUN_EXAMPLES: &str = "\
Examples:
  Print what the program sends:
    pasc run bank.pasc --trace trace.jsonl

  Save the output, then check that a later run prints the same:
    pasc run bank.pasc --trace trace.jsonl > expected.jsonl
    pasc run bank.pasc --trace trace.jsonl --expect expected.jsonl

  Flip bit 5 of the variable `total` just before the program handles the fourth input:
    pasc run bank.pasc --trace trace.jsonl --flip 4:state.total:5";

#[derive(Args)]
#[command(after_help = RUN_EXAMPLES)]
pub(crate) struct RunArgs {
    /// Program to run: a source file, or a file that `pasc build` wrote
    #[arg(required_unless_present = "process", value_name = "PROGRAM")]
    pub(crate) file: Option<PathBuf>,
    /// Trace: a file with the messages to handle, in JSON Lines or binary format; `-` reads stdin
    #[arg(long, value_name = "FILE")]
    pub(crate) trace: PathBuf,
    /// Whether to detect corruption
    #[arg(long, value_parser = mode::parser(), default_value = mode::DEFAULT)]
    pub(crate) mode: ModeName,
    /// Compare the output with this file instead of printing it; exit 1 if they differ
    #[arg(long, value_name = "FILE", conflicts_with = "output")]
    pub(crate) expect: Option<PathBuf>,
    /// Check the invariants after every message and stop at the first violation
    #[arg(long)]
    pub(crate) check: bool,
    /// Print the state as JSON; `--state` alone means `--state=final`
    #[arg(long, value_enum, value_name = "WHICH", num_args = 0..=1, require_equals = true, default_missing_value = "final")]
    pub(crate) state: Option<StateForm>,
    /// Print how often each handler ran and how large the state is; FORMAT is `text` if you leave it out
    #[arg(long, value_enum, value_name = "FORMAT", num_args = 0..=1, require_equals = true, default_missing_value = "text")]
    pub(crate) stats: Option<StatsForm>,
    /// Format for printing the messages that the program sends
    #[arg(long, value_enum, default_value_t = OutputForm::Jsonl, value_name = "FORMAT")]
    pub(crate) output: OutputForm,
    /// Set a parameter of the program
    ///
    /// Write a value of type `bytes` as text or as `hex:00ff`, and collections and records as JSON. If you run several
    /// processes, ADDRESS/NAME=VALUE sets the parameter only for the process with this address.
    #[arg(long, verbatim_doc_comment, value_name = "NAME=VALUE", value_parser = assignment, help_heading = PROGRAM)]
    pub(crate) param: Vec<(String, String)>,
    /// Address of the process [default: the program's file name without its extension]
    #[arg(long = "self", value_name = "ADDRESS", help_heading = PROGRAM)]
    pub(crate) own: Option<String>,
    /// Seed for the program's random numbers
    #[arg(long, default_value_t = 0, value_name = "NUMBER", help_heading = PROGRAM)]
    pub(crate) seed: u64,
    /// Pretend that the process has lost its state and restarted this many times; its messages contain this number
    #[arg(long, default_value_t = 0, value_name = "COUNT", help_heading = PROGRAM)]
    pub(crate) incarnation: u64,
    /// Set a limit of the virtual machine, such as `outputs=100`
    ///
    /// The limits are instructions, call_depth, message_bytes, outputs, temporary_words and state_words.
    #[arg(long, value_name = "NAME=VALUE", value_parser = assignment, help_heading = PROGRAM)]
    pub(crate) limit: Vec<(String, String)>,
    /// Run an additional process, which can exchange messages with the others; can be repeated
    #[arg(long, value_name = "ADDRESS=PROGRAM", value_parser = placement, help_heading = PROGRAM)]
    pub(crate) process: Vec<(String, String)>,
    /// When to fire timers
    #[arg(long, value_enum, default_value_t = TimersBy::Trace, value_name = "WHEN", help_heading = TRACE)]
    pub(crate) timers: TimersBy,
    /// Stop after this many inputs; an input is a message, a timer that fires, or the start of a process
    #[arg(long, value_name = "COUNT", help_heading = TRACE)]
    pub(crate) until: Option<u64>,
    /// Skip malformed lines of the trace with a warning, instead of stopping
    #[arg(long, help_heading = TRACE)]
    skip_malformed: bool,
    /// `--malformed skip` is the earlier spelling of `--skip-malformed`
    #[arg(long, hide = true, value_parser = ["stop", "skip"])]
    malformed: Option<String>,
    /// Flip a bit just before the program handles an input
    ///
    /// INPUT is the number of the input, starting at 1. BIT is the number of the bit, starting at 0. PLACE can be:
    /// - `state.total`: the variable `total`
    /// - `replica.total`: the same variable in the second copy of the state
    /// - `state@200`: word 200 of the state
    /// - `code.Add+3`: word 3 in the compiled code of the handler for `Add`
    /// - `frame@12`: byte 12 of the input
    #[arg(long, verbatim_doc_comment, value_name = "INPUT:PLACE:BIT", help_heading = FAULTS)]
    pub(crate) flip: Vec<String>,
}

impl RunArgs {
    pub(crate) fn skips_malformed(&self) -> bool {
        self.skip_malformed || self.malformed.as_deref() == Some("skip")
    }
}

#[derive(Args)]
pub(crate) struct CheckArgs {
    /// Programs, cluster files, or directories to search for programs
    #[arg(default_value = ".", value_name = "PATH")]
    pub(crate) files: Vec<PathBuf>,
    /// Print each error and warning as a JSON object on stdout
    #[arg(long)]
    pub(crate) json: bool,
    /// Check whether the program can replace an older version, given as source, built program or snapshot
    #[arg(long, value_name = "OLD", conflicts_with = "json")]
    pub(crate) upgrade: Option<PathBuf>,
}

#[derive(Args)]
pub(crate) struct ExplainArgs {
    /// Code to explain, such as E0102 or R01 [default: list all codes]
    pub(crate) code: Option<String>,
}

#[derive(Args)]
pub(crate) struct FmtArgs {
    /// Programs, or directories to search for programs
    #[arg(default_value = ".", value_name = "PATH")]
    pub(crate) files: Vec<PathBuf>,
    /// Show the changes without writing them; exit 1 if there are any
    #[arg(long)]
    pub(crate) check: bool,
    /// Read a program from stdin, format it and print the result
    #[arg(long, conflicts_with = "files")]
    pub(crate) stdin: bool,
}

#[derive(Args)]
pub(crate) struct NewArgs {
    /// Name of the project and its directory: a lowercase letter, then lowercase letters, digits, `-` or `_`
    pub(crate) name: String,
    /// Create a service that runs on three nodes, with a cluster file and a Python client
    #[arg(long)]
    pub(crate) replicated: bool,
}

#[derive(Args)]
pub(crate) struct ListingArgs {
    /// Program, or directory to search for programs
    #[arg(default_value = ".", value_name = "PATH")]
    pub(crate) folder: PathBuf,
    /// Save new listings of the compiled code, instead of reporting what has changed
    #[arg(long)]
    pub(crate) accept: bool,
}

#[derive(Args)]
pub(crate) struct CompletionsArgs {
    /// Shell to generate completions for
    #[arg(value_enum)]
    pub(crate) shell: clap_complete::Shell,
}

#[derive(Args)]
pub(crate) struct ManArgs {
    /// Write one page per command to this directory, instead of printing the page of `pasc`
    #[arg(value_name = "DIRECTORY")]
    pub(crate) folder: Option<PathBuf>,
}

#[derive(Args)]
pub(crate) struct DisasmArgs {
    /// Program to show: a source file, or a file that `pasc build` wrote
    #[arg(value_name = "PROGRAM")]
    pub(crate) file: PathBuf,
}

#[derive(Args)]
pub(crate) struct BuildArgs {
    /// Program to compile
    #[arg(value_name = "PROGRAM")]
    pub(crate) file: PathBuf,
    /// File to write [default: PROGRAM, with the extension `.pascb` instead of `.pasc`]
    #[arg(short, long, value_name = "FILE")]
    pub(crate) output: Option<PathBuf>,
}

const TEST_EXAMPLES: &str = "\
Examples:
  Run the tests of all programs in this directory and below:
    pasc test

  Run only the tests with `deposit` in their names, and repeat them whenever the program changes:
    pasc test bank.pasc --filter deposit --watch";

#[derive(Args)]
#[command(after_help = TEST_EXAMPLES)]
pub(crate) struct TestArgs {
    /// Programs, or directories to search for programs
    #[arg(default_value = ".", value_name = "PATH")]
    pub(crate) files: Vec<PathBuf>,
    /// Run only the tests whose names contain this text
    #[arg(long, value_name = "TEXT")]
    pub(crate) filter: Option<String>,
    /// Run the tests again whenever a program changes, until you press Ctrl-C
    #[arg(long)]
    pub(crate) watch: bool,
    /// Run the tests only in this mode [default: run them in every mode]
    #[arg(long, value_parser = mode::parser())]
    pub(crate) mode: Option<ModeName>,
    /// Print each result as a JSON object on stdout
    #[arg(long)]
    pub(crate) json: bool,
    /// Write a JUnit report, which most CI servers can read
    #[arg(long, value_name = "FILE")]
    pub(crate) junit: Option<PathBuf>,
}

/// Splits `name=value`.
pub(crate) fn assignment(text: &str) -> Result<(String, String), String> {
    match text.split_once('=') {
        Some((name, value)) if !name.is_empty() => Ok((name.to_owned(), value.to_owned())),
        _ => Err("expected NAME=VALUE".to_owned()),
    }
}

/// Splits `address=program`.
pub(crate) fn placement(text: &str) -> Result<(String, String), String> {
    match assignment(text) {
        Ok((address, file)) if !file.is_empty() => Ok((address, file)),
        _ => Err("expected ADDRESS=PROGRAM".to_owned()),
    }
}
