//! `pasc run`: gives a trace to one process or several, and prints what they send.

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
use crate::coverage::Coverage;
use crate::load;
use crate::process::{Subject, TimersBy};
use crate::run::{Format, Snapshots, StateForm, StatsForm, code_check};
use clap::Args;
use pasc_compare::{Builds, Effort};
use pasc_console::exit::{Code, Failed};
use pasc_console::report::{record, say};
use pasc_console::review::Review;
use pasc_host::guard::twice;
use pasc_vm::extension::observer;
use pasc_vm::natives::Native;
use pasc_vm::record::contents::Contents;
use std::cell::RefCell;
use std::path::{Path, PathBuf};

/// Headings in the help.
const TRACE: &str = "Trace options";
const FAULTS: &str = "Fault options";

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
#[command(after_help = RUN_EXAMPLES)]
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
    /// Compare the run with this file instead of printing its output; exit 1 if they differ. Without options of its own, the run uses those that `--accept` has recorded
    #[arg(long, value_name = "FILE", conflicts_with = "output")]
    expect: Option<PathBuf>,
    /// With `--expect`: save the options, each input with its outputs or its error, and the final state in that file
    #[arg(long, requires = "expect", conflicts_with_all = ["flip", "from"])]
    accept: bool,
    /// With `--expect`: show the whole difference, however long
    #[arg(long, requires = "expect")]
    full: bool,
    /// Check the invariants after every message and stop at the first violation
    #[arg(long)]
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
    #[arg(long, value_enum, value_name = "FORM", hide_short_help = true)]
    durations: Option<job::DurationForm>,
    /// With `--output csv`: do not put `'` in front of text that a spreadsheet would run as a formula
    #[arg(long, hide_short_help = true)]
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
    /// Seed for the program's random numbers
    #[arg(long, default_value = "0", value_name = "NUMBER", help_heading = PROGRAM)]
    seed: u64,
    /// Pretend that the process has lost its state and restarted this many times; its messages contain this number
    #[arg(long, default_value = "0", value_name = "COUNT", help_heading = PROGRAM)]
    incarnation: u64,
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

/// What a run gets from its caller, besides the arguments.
struct Session<'a> {
    node: &'a dyn NodeSupport,
    review: &'a Review,
    /// Of `--compare`. With a bounded effort, a program without an unoptimised build is not compared.
    effort: Effort,
    /// See [`Snapshots`].
    command: Option<String>,
    transcript: Option<&'a RefCell<String>>,
    /// Gets the lines that ran, instead of a report.
    coverage: Option<&'a RefCell<Coverage>>,
}

impl<'a> Session<'a> {
    fn new(node: &'a dyn NodeSupport, review: &'a Review) -> Session<'a> {
        Session {
            node,
            review,
            effort: Effort::Unbounded,
            command: None,
            transcript: None,
            coverage: None,
        }
    }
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
    let ended = run_reviewed(completed.each_ref(), &Session::new(node, &review));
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
        (Ok(Code::Io), Some(advice)) => {
            say(format!("note: {advice}"));
            Ok(Code::Io)
        }
        (ended, _) => ended,
    }
}

fn run_reviewed(both: [&RunArgs; 2], session: &Session) -> Result<Code, Failed> {
    let [args, _] = both;
    if args.mode.iter().all(|mode| *mode == ModeName::Plain) && (args.repair || args.two_cores) {
        let text = "`--repair` and `--two-cores` need two copies, and `--mode plain` has one";
        return Err(Failed::usage(text));
    }
    if let Some(conflict) = args.conflict() {
        return Err(Failed::usage(conflict));
    }
    if args.two_cores {
        session.node.use_two_cores()?;
    }
    load::keep_debug();
    if let [mode] = args.mode[..] {
        return run_in(mode, both, session);
    }
    if args.traces().any(|trace| {
        trace.as_os_str() == "-" || trace.metadata().is_ok_and(|found| !found.is_file())
    }) {
        return Err(Failed::usage(
            "each `--mode` reads the trace again, so it must be a regular file",
        ));
    }
    let mut result = Code::Done;
    for &mode in &args.mode {
        say(format!("== {}", mode.label()));
        let code = run_in(mode, both, session)?;
        if result == Code::Done {
            result = code;
        }
    }
    Ok(result)
}

fn run_in(mode: ModeName, both: [&RunArgs; 2], session: &Session) -> Result<Code, Failed> {
    let [args, _] = both;
    let snapshots = Snapshots {
        review: session.review,
        options: recorded::options(args),
        command: session.command.clone(),
        transcript: session.transcript,
    };
    let mut plans = plan::both(both, mode, session.review)?;
    let state = plan::resume(both, &mut plans, session.node)?;
    let subjects = &plans[0].subjects;
    let unoptimised = unoptimised_builds(args, subjects, session.effort)?;
    let builds = subjects.iter().zip(&unoptimised).map(|(subject, other)| {
        Builds::new(&subject.program, other).map_err(|why| Failed::file(&subject.name, why))
    });
    let builds = match builds.collect::<Result<Vec<_>, _>>() {
        Err(_) if session.effort == Effort::Bounded => Vec::new(),
        builds => builds?,
    };
    if args.compare && builds.is_empty() {
        say("note: the program has no unoptimised build to compare with");
    }
    let covered = subjects
        .first()
        .map(|it| &it.program)
        .filter(|_| args.coverage.is_wanted());
    if covered.is_some_and(|first| {
        !first.calls(Native::Reach) || subjects.iter().any(|it| it.program != *first)
    }) {
        return Err(Failed::usage(
            "coverage needs the source of a program with handlers, and all processes must run that program",
        ));
    }
    let (code, observed) = observer::collect(|| {
        crate::run::run_from(state, &plans, (&builds, session.effort), &snapshots)
    });
    if let Some(program) = covered.filter(|_| code.is_ok()) {
        let own = RefCell::default();
        session
            .coverage
            .unwrap_or(&own)
            .borrow_mut()
            .add(program, &observed.reached);
        if session.coverage.is_none() {
            args.coverage.report(&own.borrow())?;
        }
    }
    drop(builds);
    if matches!(code, Ok(Code::Found))
        && !session.review.may_accept()
        && may_expect_released_layout(args, subjects, session.effort)
    {
        say(
            "note: this program measures its memory or work, and short lists took more memory before pasc 0.1.1; comparing again with that layout",
        );
        plans
            .iter_mut()
            .flat_map(|plan| &mut plan.subjects)
            .for_each(|it| pasc_vm::upgrade::keep_released_layout(&mut it.program));
        return crate::run::run_from(None, &plans, (&[], session.effort), &snapshots);
    }
    code
}

fn unoptimised_builds(
    args: &RunArgs,
    subjects: &[Subject],
    effort: Effort,
) -> Result<Vec<pasc_vm::Program>, Failed> {
    let files = plan::files(args)?;
    let compared = files.iter().zip(subjects).filter(|_| args.compare);
    let compile = || {
        compared
            .map(|((_, path), subject)| load::unoptimised(path, &subject.program))
            .collect()
    };
    match effort {
        Effort::Unbounded => compile(),
        Effort::Bounded => record(false, compile).0.or(Ok(Vec::new())),
    }
}

/// Outputs that were saved with an earlier release must keep passing. The trace has to be read twice for that.
fn may_expect_released_layout(args: &RunArgs, subjects: &[Subject], effort: Effort) -> bool {
    let measures =
        |it: &Subject| it.program.calls(Native::StateBytes) || it.program.calls(Native::Remaining);
    let checks_more = args.compare && effort == Effort::Unbounded
        || args.check
        || args.from.is_some()
        || !args.flip.is_empty();
    let is_loose = |file: &Path| {
        file.is_file() && recorded::header(file).is_ok_and(|header| !header.is_exact())
    };
    args.expect.as_deref().is_some_and(is_loose)
        && args.traces().all(|trace| trace.is_file())
        && !checks_more
        && subjects.iter().any(measures)
}
