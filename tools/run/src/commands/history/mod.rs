//! `pasc history`: lists, proves, takes back, rebuilds and forgets the runs of a job.

mod question;
mod show;

use crate::cli::inspect::InspectArgs;
use crate::cli::run::job_file_at;
use clap::{Args, Subcommand};
use pasc_console::duties::{self, Duty};
use pasc_console::exit::{Code, Failed, twice_with_files};
use pasc_console::output::Standard;
use pasc_host::guard::Damaged;
use pasc_job::books::commands::{self, Books};
use pasc_job::books::state::{Places, read_undisturbed};
use pasc_job::describe::file;
use pasc_job::run::code_check;
use std::path::{Path, PathBuf};

const EXAMPLES: &str = "\
Examples:
  List the runs, and prove that the state and the results follow from their inputs:
    pasc history
    pasc history verify

  List the rows behind a balance, in all kept runs:
    pasc history --changes 'balances[\"shop\"]'

  Write what run 4 read and wrote into a folder:
    pasc history show 4 --to run4

To correct a run, see `--recount` in `pasc run --help`.";

/// List, prove or take back the runs of a job that has a state
#[derive(Args, Clone, PartialEq)]
#[command(after_help = EXAMPLES)]
pub struct HistoryArgs {
    /// Job file to use [default: pasc.toml]
    #[arg(long, value_name = "FILE", global = true)]
    job: Option<PathBuf>,
    /// Folder with the job's inputs, state and results [default: that of the job file]
    #[arg(long, value_name = "FOLDER", global = true)]
    data: Option<PathBuf>,
    #[command(flatten)]
    inspect: InspectArgs,
    #[command(subcommand)]
    action: Option<Action>,
}

#[derive(Subcommand, Clone, PartialEq)]
enum Action {
    /// Print what a run read and wrote
    Show(show::ShowArgs),
    /// Repeat all kept runs, and compare them with the history, the state and the results; exit 1 if they differ
    Verify {
        /// Also check that the history continues the one for which an earlier `verify` has printed this digest
        #[arg(long, value_name = "SHA256")]
        digest: Option<String>,
    },
    /// Take back the last run
    Undo {
        /// Only if this is the number of the last run
        run: Option<u64>,
    },
    /// Build a lost or damaged state again
    Rebuild {
        /// Go back to the books as they were after this entry, which also takes back a recount or an undo
        #[arg(long, value_name = "NUMBER")]
        entry: Option<u64>,
    },
    /// Delete the copies of the runs before this one, which then can no longer be corrected or proved
    Forget {
        /// The first run to keep; the number of the next run forgets all
        run: u64,
    },
}

/// `again` are the same arguments, parsed once more for the second side.
pub fn history(args: &HistoryArgs, again: &HistoryArgs) -> Result<Code, Failed> {
    let both = [args, again];
    duties::assign(|side| match both[side].action {
        Some(Action::Forget { .. }) => vec![Duty::Forgetting, Duty::Pruning],
        _ => vec![Duty::History],
    });
    code_check::start();
    let places = twice_with_files("an argument", |side| Ok((places(both[side])?, both[side])))?;
    let places = places.map(|(places, _)| places);
    if args.inspect.is_given() && args.action.is_some() {
        return Err(Failed::usage(
            "`--explain` and `--changes` go with `pasc history` itself, or behind `pasc history show N`",
        ));
    }
    let ended = match (&args.action, &again.action) {
        (None, None) if args.inspect.is_given() => {
            let books = Books::read(&places)?;
            question::ask(&books, &books.timelines([None; 2])?, &args.inspect, None)
        }
        (None, None) => read_undisturbed(&places[0], || show::list(&Books::read(&places)?)),
        (Some(Action::Show(first)), Some(Action::Show(second))) => {
            show::show(&Books::read(&places)?, [first, second])
        }
        (Some(Action::Verify { digest }), Some(Action::Verify { digest: other })) => {
            print_both(&read_undisturbed(&places[0], || {
                commands::verify(&places, [digest.as_deref(), other.as_deref()])
            })?)
        }
        (Some(Action::Undo { run }), Some(Action::Undo { run: other })) => {
            commands::undo(&places, [*run, *other])
        }
        (Some(Action::Rebuild { entry }), Some(Action::Rebuild { entry: other })) => {
            commands::rebuild(&places, [*entry, *other])
        }
        (Some(Action::Forget { run }), Some(Action::Forget { run: other })) => {
            commands::forget(&places, [*run, *other])
        }
        _ => Err(Damaged("an argument").into()),
    };
    ended.map(|()| Code::Done)
}

fn places(args: &HistoryArgs) -> Result<Places, Failed> {
    let path = args.job.as_deref().unwrap_or(Path::new(file::NAME));
    let job =
        job_file_at(path, "name a job file with `--job FILE`")?.with_data(args.data.as_deref())?;
    let state = job
        .state_file()
        .ok_or_else(|| Failed::in_file(&job.path, "only a job with a `state` has a history"))?;
    Ok(Places::new(&job.path, job.data.as_deref(), &state))
}

/// Prints the text on which both sides agree, as the last step of a command.
fn print_both(texts: &[String; 2]) -> Result<(), Failed> {
    let mut out = Standard::unlocked();
    out.write_both(texts.each_ref().map(String::as_bytes))?;
    out.flush()?;
    duties::tick_off_if(Duty::History, |side| out.has_written_all(side));
    Ok(())
}
