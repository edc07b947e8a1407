//! `pasc run`: gives a trace to one process or several, and prints what they send.

mod context;
mod describe;
mod outcome;
mod parts;
mod plan;
mod recorded;
mod recount;
mod released;
mod saved;
mod tools;

pub(crate) use describe::job_file_at;
pub(crate) use recorded::{EXPECTED, expected_of, options_for, reads_foreign, relative};
pub use saved::{NoNode, SavedTrace};
pub(crate) use tools::check_job;
pub use tools::{ReplayArgs, Studied};

use super::coverage::CoverageArgs;
use super::inspect::InspectArgs;
use crate::cli::mode::ModeName;
use crate::cli::optimise::OptimiseArgs;
use crate::run::{StateForm, StatsForm};
use clap::Args;
use context::{Context, run_reviewed};
use describe::Request;
use pasc_console::duties::{self, Duty};
use pasc_console::exit::{Code, Failed, twice_with_files};
use pasc_console::report::say;
use pasc_console::review::Review;
use pasc_host::cores::NoSecondCore;
use pasc_host::guard::Damaged;
use pasc_host::sides::{twice, use_two_cores_for_sides};
use pasc_job::describe::options::{FAULTS, JobArgs, assignment};
use pasc_job::describe::plan::Delivery;
use pasc_job::read::intake::command;
use pasc_job::run::code_check;
use pasc_job::run::machine::Subject;
use pasc_vm::record::contents::Contents;
use recount::RecountArgs;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// What `-h` shows. With the usage, it fits a terminal of 24 lines and 80 columns.
const SHORT_HELP: &str = "\
Without a program, this runs the job in pasc.toml.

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
  Run the job in pasc.toml, as it is and with another file for its input `usage`:
    pasc run
    pasc run --input usage=may.csv

  Count a job's kept runs again, after you have corrected an export, or with another price list in run 4:
    pasc run --recount
    pasc run --recount --in-run 4 --input prices=prices.csv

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

#[derive(Args, Clone, Default, PartialEq)]
struct JobChoice {
    /// Job file to use [default: pasc.toml]; with a program, only its parameters and limits
    #[arg(long, value_name = "FILE")]
    job: Option<PathBuf>,
    /// Folder for the job's inputs, state and results [default: that of the job file]
    #[arg(long, value_name = "FOLDER")]
    data: Option<PathBuf>,
    /// Read this file or pattern for an input of the job, instead of its own; can be repeated
    #[arg(long, value_name = "NAME=FILE", value_parser = assignment)]
    input: Vec<(String, String)>,
}

// No option uses `default_value_t`, which keeps its text in a variable that both sides of a run would share.
/// Run a job, or run a program on recorded messages and print what it sends
#[derive(Args, Clone, Default, PartialEq)]
#[command(after_help = SHORT_HELP, after_long_help = RUN_EXAMPLES, mut_args(only_in_long_help))]
pub struct RunArgs {
    /// Program to run: a source file, or a file that `pasc build` wrote
    #[arg(value_name = "PROGRAM")]
    file: Option<PathBuf>,
    /// Further files to read after the trace, as in `--trace logs/*.csv`
    #[arg(value_name = "FILE")]
    more: Vec<PathBuf>,
    /// File with the inputs: a trace, or with `--as` CSV or JSON; it can be gzipped, and `-` reads stdin; can be repeated
    #[arg(long, value_name = "FILE")]
    trace: Vec<PathBuf>,
    #[command(flatten)]
    choice: JobChoice,
    /// Like `--input`, for JSON in place of another format; the input's settings for the layout and encoding do not apply
    #[arg(long, value_name = "NAME=FILE", value_parser = assignment)]
    json_input: Vec<(String, String)>,
    /// Write what the run has read, written and doubted to this file as JSON, also if it fails
    #[arg(long, value_name = "FILE")]
    outcome: Option<PathBuf>,
    /// Instead of running a job with `parts-of`, print how to compute each of its parts
    #[arg(long)]
    list_parts: bool,
    /// Print the results of a job instead of writing their files
    #[arg(long)]
    dry_run: bool,
    /// Let the results of a job replace files that hold something else, such as other columns
    #[arg(long)]
    replace: bool,
    /// Start a job that has a `state` for the first time, with an empty one
    #[arg(long, conflicts_with = "from")]
    new_state: bool,
    /// Start a new history from the job's state, because the old one is lost
    #[arg(long, conflicts_with_all = ["new_state", "recount", "from", "dry_run", "expect", "explain", "changes"])]
    new_history: bool,
    #[command(flatten)]
    recount: RecountArgs,
    /// Write the results and the state of a job into this folder instead, for `pasc inject`
    #[arg(long, hide = true)]
    scratch: Option<PathBuf>,
    /// Start from the state in a backup or in the directory of a stopped node, which stays as it is; for a job with a `state`, from another such file
    #[arg(long, value_name = "STATE", conflicts_with = "compare")]
    from: Option<PathBuf>,
    /// With `--from`: the address of the saved process, if there are several
    #[arg(long, value_name = "ADDRESS", requires = "from")]
    of: Option<String>,
    /// With `--from`: run an earlier version even if that discards data or passes a migration
    #[arg(long, requires = "from")]
    force_rollback: bool,
    /// Compare the run with this file instead of printing its output; exit 1 if they differ. The run also gets the options that `--accept` has recorded there, unless you give other values
    #[arg(long, value_name = "FILE", conflicts_with_all = ["output", "checksums"])]
    expect: Option<PathBuf>,
    /// With `--expect`: save the options, each input with its outputs or its error, and the final state in that file
    #[arg(long, requires = "expect", conflicts_with_all = ["flip", "from"])]
    accept: bool,
    /// With `--expect`: show the whole difference, however long
    #[arg(long, requires = "expect")]
    full: bool,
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
    #[command(flatten)]
    options: JobArgs,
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
pub trait NodeSupport: Sync {
    /// Also gives the process the settings that belong to that state, unless the options name others.
    fn read_state(&self, saved: &SavedState, subject: &mut Subject) -> Result<Contents, Failed>;

    /// Acts on `pasc check cluster.toml`.
    fn check_cluster_file(&self, path: &Path) -> Result<(), Failed>;
}

/// Parses the command line once more, because each side of a run has its own arguments.
pub type ParseAgain<'a> = &'a (dyn Fn() -> Result<RunArgs, Failed> + Sync);

pub fn run(args: &RunArgs, parse: ParseAgain, node: &dyn NodeSupport) -> Result<Code, Failed> {
    duties::assign(|_| vec![Duty::Run]);
    let again = parse()?;
    let run = || run_both([args, &again], parse, node);
    match (&args.outcome, &again.outcome) {
        (Some(first), Some(second)) => outcome::describe([first, second], run),
        _ => run(),
    }
}

fn run_both(
    both: [&RunArgs; 2],
    parse: ParseAgain,
    node: &dyn NodeSupport,
) -> Result<Code, Failed> {
    let [args, _] = both;
    let compare = || twice("an argument", |side| Ok::<_, Failed>(both[side]));
    compare()?;
    if args.options.protection.mode != [ModeName::Plain] {
        code_check::start();
    }
    if let Some(expected) = args.expect.as_ref().filter(|_| args.accept) {
        // If the file is also the program or the trace, reading that protects it again.
        pasc_traces::inputs::release(expected);
    }
    let mut requests = both_requests(|side| Request::new(both[side]))?;
    duties::assign(|side| requests[side].duties());
    if args.list_parts {
        return parts::list(&requests[0].job);
    }
    if requests.iter().any(Request::wants_two_cores)
        && requests[0].conflict().is_none()
        && use_two_cores(&requests)?
    {
        // One core may have made both requests so far.
        requests = both_requests(|_| Request::new(&parse()?))?;
        if requests[0].args != *args {
            return Err(Damaged("an argument").into());
        }
    }
    let [request, _] = &requests;
    request.refuse_experiment()?;
    request.note.iter().for_each(say);
    if let Some(note) = recorded::forgotten(request) {
        say(note);
    }
    command::allow(requests.each_ref().map(|it| it.job.commands()));
    let review = Review::new(args.accept, args.full);
    let ended = recount::with_history(requests.each_ref(), Context::new(node, &review));
    compare()?;
    twice("an argument", |side| Ok::<_, Failed>(&requests[side]))?;
    if ended.is_err() {
        code_check::check()?;
    } else if request.delivery() == Delivery::Print && request.writes_files() {
        say("note: this was a dry run, which wrote no file");
    }
    ended.map_err(|failed| recorded::explain(failed, request))
}

/// The two sides list the folders in turn, so a file that arrives in between makes them disagree. In that case, both list them again.
fn both_requests(
    request: impl Fn(usize) -> Result<Request, Failed> + Sync,
) -> Result<[Request; 2], Failed> {
    const LOOKS: usize = 5;
    let mut listings = BTreeSet::new();
    for _ in 0..LOOKS {
        let requests = twice_with_files("an argument", |side| {
            let request = request(side);
            let files = request
                .iter()
                .flat_map(|request| request.job.files().cloned());
            listings.extend((side == 0).then(|| Vec::from_iter(files)));
            request
        });
        if !matches!(&requests, Err(failed) if failed.code == Code::Trap) {
            return requests;
        }
    }
    if listings.len() > 1 {
        return Err(Failed::io(
            "files keep arriving or leaving where the job looks for its inputs; run it again once that has ended",
        ));
    }
    Err(Damaged("an argument").into())
}

/// Returns whether the run has them. It fails without them only if a setting asks for them.
fn use_two_cores(requests: &[Request; 2]) -> Result<bool, Failed> {
    let Err(why) = use_two_cores_for_sides() else {
        return Ok(true);
    };
    let is_required = |request: &Request| request.job.args.protection.two_cores == Some(true);
    if !requests.iter().any(is_required) {
        return Ok(false);
    }
    Err(match why {
        NoSecondCore::NoThread(error) => Failed::io(format!(
            "`--two-cores` cannot start a thread: {error}; raise the limits on memory and threads"
        )),
        NoSecondCore::Impossible(why) => {
            let advice = if requests[0].args.options.protection.two_cores.is_some() {
                ""
            } else {
                "; allow it two, or remove `two-cores` from the job file"
            };
            Failed::usage(format!("`--two-cores` is not possible here: {why}{advice}"))
        }
    })
}
