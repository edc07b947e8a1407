//! `pasc run`: gives a trace to one process or several, and prints what they send.

mod context;
mod job;
mod plan;
mod recorded;
mod saved;

pub(crate) use recorded::{options_for, reads_foreign};
pub use saved::{NoNode, SavedTrace};

use super::coverage::CoverageArgs;
use super::files::FileArgs;
use super::inspect::InspectArgs;
use crate::cli::mode::{self, ModeName};
use crate::cli::optimise::OptimiseArgs;
use crate::cli::{PROGRAM, assignment, placement};
use crate::process::{Subject, TimersBy};
use crate::run::{Format, StateForm, StatsForm, code_check};
use clap::Args;
use context::{Context, run_reviewed};
use pasc_console::exit::{Code, Failed};
use pasc_console::report::say;
use pasc_console::review::Review;
use pasc_host::guard::twice;
use pasc_vm::record::contents::Contents;
use std::path::{Path, PathBuf};

/// Headings in the help.
const TRACE: &str = "Trace options";
const FAULTS: &str = "Fault options";

/// What `-h` shows. With the usage, it fits a terminal of 24 lines and 80 columns.
const SHORT_HELP: &str = "\
Common options:
  --trace <FILE>        The inputs: a trace, CSV or JSON; `-` reads stdin
  --as <MESSAGE>        Read each record of CSV or JSON as this message
  --param <NAME=VALUE>  Set a parameter of the program
  --output <FORMAT>     Print the outputs as jsonl, bodies, csv or frames
  --state               Print the final state
  --invariants          Check the invariants after every input
  --expect <FILE>       Compare the run with this file; `--accept` writes it
  --explain <LINE>      Show what the input on this line did
  --changes <PATH>      List the inputs that changed a part of the state

Example: pasc run bank.pasc --trace statement.csv --as Payment --output csv

`--help` has all options, and more examples.";

fn only_in_long_help(argument: clap::Arg) -> clap::Arg {
    argument.hide_short_help(true)
}

const RUN_EXAMPLES: &str = "\
Examples:
  Print what the program sends:
    pasc run bank.pasc --trace trace.jsonl

  Read each row of another system's file as a `Payment`, and print the replies as CSV:
    pasc run bank.pasc --trace statement.csv --as Payment --output csv

  Save the outputs and the final state, then check that a later run gives the same:
    pasc run bank.pasc --trace trace.jsonl --expect expected.jsonl --accept
    pasc run bank.pasc --trace trace.jsonl --expect expected.jsonl

  Find out what the input on line 517 did, and which inputs changed a part of the state:
    pasc run bank.pasc --trace trace.jsonl --explain 517
    pasc run bank.pasc --trace trace.jsonl --changes total

  Flip bit 5 of the variable `total` just before the program handles the fourth input:
    pasc run bank.pasc --trace trace.jsonl --flip 4:state.total:5";

// Defaults are literals, because `default_value_t` keeps its text in a variable that both sides of a run would share.
/// Run a program on recorded messages, and print the messages that it sends
#[derive(Args, Clone, PartialEq)]
#[command(after_help = SHORT_HELP, after_long_help = RUN_EXAMPLES, mut_args(only_in_long_help))]
pub struct RunArgs {
    /// Program to run: a source file, or a file that `pasc build` wrote
    #[arg(required_unless_present = "process", value_name = "PROGRAM")]
    file: Option<PathBuf>,
    /// Further files to read after the trace, as in `--trace logs/*.csv`
    #[arg(value_name = "FILE")]
    more: Vec<PathBuf>,
    /// File with the inputs: a trace, or with `--as` CSV or JSON; it can be gzipped, and `-` reads stdin; can be repeated
    #[arg(long, value_name = "FILE", required = true)]
    trace: Vec<PathBuf>,
    /// Start from the state in a backup or in the directory of a stopped node, which stays as it is
    #[arg(long, value_name = "STATE", conflicts_with = "compare")]
    from: Option<PathBuf>,
    /// With `--from`: the address of the saved process, if there are several
    #[arg(long, value_name = "ADDRESS", requires = "from")]
    of: Option<String>,
    /// With `--from`: run an earlier version even if that discards data or passes a migration
    #[arg(long, requires = "from")]
    force_rollback: bool,
    /// Whether to detect corruption; repeat the option to run the trace in each mode
    #[arg(long, value_parser = mode::parser(), default_value = mode::DEFAULT)]
    mode: Vec<ModeName>,
    /// Compare the run with this file instead of printing its output; exit 1 if they differ. The run also gets the options that `--accept` has recorded there, unless you give other values
    #[arg(long, value_name = "FILE", conflicts_with = "output")]
    expect: Option<PathBuf>,
    /// With `--expect`: save the options, each input with its outputs or its error, and the final state in that file
    #[arg(long, requires = "expect", conflicts_with_all = ["flip", "from"])]
    accept: bool,
    /// With `--expect`: show the whole difference, however long
    #[arg(long, requires = "expect")]
    full: bool,
    /// Check the invariants after every message and stop at the first violation
    #[arg(long = "invariants", alias = "check")]
    check: bool,
    /// Compare every input with an unoptimised build, to find bugs in pasc's compiler; exit 1 if they differ
    #[arg(long, conflicts_with_all = ["no_optimise", "flip"])]
    compare: bool,
    #[command(flatten)]
    optimise: OptimiseArgs,
    #[command(flatten)]
    coverage: CoverageArgs,
    /// Print the state as JSON; `--state` alone means `--state=final`
    #[arg(long, value_enum, value_name = "WHICH", num_args = 0..=1, require_equals = true, default_missing_value = "final")]
    state: Option<StateForm>,
    /// Print how often each handler ran and how large the state is; FORMAT is `text` if you leave it out
    #[arg(long, value_enum, value_name = "FORMAT", num_args = 0..=1, require_equals = true, default_missing_value = "text")]
    stats: Option<StatsForm>,
    /// Format for printing the messages that the program sends
    #[arg(long, value_enum, default_value = "jsonl", value_name = "FORMAT")]
    output: Format,
    /// End each line with a running checksum, and add a closing line, so that `pasc verify` can check the output
    #[arg(long, conflicts_with = "expect")]
    checksums: bool,
    /// Print only the messages of this type; can be repeated
    #[arg(long, value_name = "MESSAGE")]
    only: Vec<String>,
    /// With `--output bodies` or `csv`: how to print a `duration` [default: auto]
    #[arg(long, value_enum, value_name = "FORM")]
    durations: Option<job::DurationForm>,
    /// With `--output csv`: do not put `'` in front of text that a spreadsheet would run as a formula
    #[arg(long)]
    no_escape: bool,
    /// Set a parameter of the program
    ///
    /// Write a duration as `3d`, `bytes` as text or as `hex:00ff`, and collections and records as JSON. If you run several
    /// processes, ADDRESS/NAME=VALUE sets the parameter only for the process with this address.
    #[arg(long, verbatim_doc_comment, value_name = "NAME=VALUE", value_parser = assignment, help_heading = PROGRAM)]
    param: Vec<(String, String)>,
    /// Address of the process [default: the program's file name without its extension]
    #[arg(long = "self", value_name = "ADDRESS", help_heading = PROGRAM)]
    own: Option<String>,
    /// Seed for the program's random numbers [default: 0]
    #[arg(long, value_name = "NUMBER", help_heading = PROGRAM)]
    seed: Option<u64>,
    /// Pretend that the process has lost its state and restarted this many times; its messages contain this number [default: 0]
    #[arg(long, value_name = "COUNT", help_heading = PROGRAM)]
    incarnation: Option<u64>,
    /// Set a limit of the virtual machine, such as `outputs=100`
    ///
    /// The limits are instructions, call_depth, message_bytes, outputs, temporary_words and state_words.
    #[arg(long, value_name = "NAME=VALUE", value_parser = assignment, help_heading = PROGRAM)]
    limit: Vec<(String, String)>,
    /// Run an additional process, which can exchange messages with the others; can be repeated
    #[arg(long, value_name = "ADDRESS=PROGRAM", value_parser = placement, help_heading = PROGRAM)]
    process: Vec<(String, String)>,
    /// Run as a service would: fire timers, handle messages to `self`, and run a late input at the latest time so far [default with `--as`]
    #[arg(long, help_heading = TRACE)]
    as_service: bool,
    /// Let this much time pass after the last input, such as `1h`; implies `--as-service`
    #[arg(long, value_name = "DURATION", conflicts_with = "timers", help_heading = TRACE)]
    advance: Option<String>,
    /// When to fire timers [default: trace, or auto with `--as-service`]
    #[arg(long, value_enum, value_name = "WHEN", help_heading = TRACE)]
    timers: Option<TimersBy>,
    /// Stop after this many inputs; an input is a message, a timer that fires, or the start of a process
    #[arg(long, value_name = "COUNT", help_heading = TRACE)]
    until: Option<u64>,
    /// Skip malformed lines of the trace with a warning, instead of stopping
    #[arg(long, help_heading = TRACE)]
    skip_malformed: bool,
    /// `--malformed skip` is the earlier spelling of `--skip-malformed`
    #[arg(long, hide = true, value_parser = ["stop", "skip"])]
    malformed: Option<String>,
    #[command(flatten)]
    files: FileArgs,
    #[command(flatten)]
    inspect: InspectArgs,
    /// Flip a bit just before the program handles an input
    ///
    /// INPUT is the number of the input, starting at 1. BIT is the number of the bit, starting at 0. PLACE can be:
    /// - `state.total`: the variable `total`
    /// - `replica.total`: the same variable in the second copy of the state
    /// - `state@200`: word 200 of the state
    /// - `code.Add+3`: word 3 in the compiled code of the handler for `Add`
    /// - `frame@12`: byte 12 of the input
    #[arg(long, verbatim_doc_comment, value_name = "INPUT:PLACE:BIT", help_heading = FAULTS)]
    flip: Vec<String>,
    /// Repair a damaged copy of the state, as a node does, instead of trapping
    #[arg(long, help_heading = FAULTS)]
    repair: bool,
    /// Run each lane on its own physical core, to catch a core that miscalculates (Linux)
    #[arg(long, help_heading = FAULTS)]
    two_cores: bool,
}

/// The saved state that `--from` names.
pub struct SavedState<'a> {
    pub path: &'a Path,
    /// The address of the saved process, if there are several.
    pub process: Option<&'a str>,
    /// Whether the process takes its address from the state.
    pub gives_address: bool,
    pub forces_rollback: bool,
}

/// The options that need the code of a node, on which this crate does not depend.
pub trait NodeSupport {
    /// Acts on `--two-cores`.
    fn use_two_cores(&self) -> Result<(), Failed>;

    /// Also gives the process the settings that belong to that state, unless the options name others.
    fn read_state(&self, saved: &SavedState, subject: &mut Subject) -> Result<Contents, Failed>;

    /// Acts on `pasc check cluster.toml`.
    fn check_cluster_file(&self, path: &Path) -> Result<(), Failed>;
}

/// Takes the results of parsing the command line twice, one for each side of the run.
pub fn run(both: [&RunArgs; 2], node: &dyn NodeSupport) -> Result<Code, Failed> {
    let compare = || twice("an argument", |side| Ok::<_, Failed>(both[side]));
    let [args, _] = compare()?;
    if args.mode != [ModeName::Plain] {
        code_check::start();
    }
    if let Some(expected) = args.expect.as_ref().filter(|_| args.accept) {
        if args.mode.len() > 1 {
            return Err(Failed::usage("`--accept` takes one `--mode`"));
        }
        // If the file is also the program or the trace, reading that protects it again.
        pasc_traces::inputs::release(expected);
    }
    let completed = twice("an argument", |side| recorded::completed(both[side]))?;
    let review = Review::new(args.accept, args.full);
    let ended = run_reviewed(completed.each_ref(), &Context::new(node, &review));
    compare()?;
    twice("an argument", |side| Ok::<_, Failed>(&completed[side]))?;
    if ended.is_err() {
        code_check::check()?;
    }
    match (
        crate::run::confirm_success(ended),
        recorded::forgotten(&completed[0]),
    ) {
        (Err(failed), Some(advice)) if failed.code == Code::Io => {
            Err(Failed::io(format!("{}\n   = {advice}", failed.text)))
        }
        (Err(mut failed), _)
            if failed.code == Code::Usage
                && recorded::options(args) != recorded::options(&completed[0]) =>
        {
            let options = recorded::options(&completed[0]).join(" ");
            failed.text += &format!(
                "\n   = with those in the first line of the expected outputs, the options are {options}; to remove one, delete it there"
            );
            Err(failed)
        }
        (Ok(Code::Io), Some(advice)) => {
            say(format!("note: {advice}"));
            Ok(Code::Io)
        }
        (ended, _) => ended,
    }
}
