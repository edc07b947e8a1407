//! The options of `pasc run` that work on the history of a job, and the steps that they add around the run.

use super::context::{Context, run_reviewed};
use super::describe::Request;
use super::plan;
use crate::cli::mode::ModeName;
use crate::load;
use crate::snapshots::difference;
use clap::Args;
use pasc_console::exit::{Code, Failed};

use pasc_console::report::{coloured, say};
use pasc_host::guard::Damaged;
use pasc_host::sides::twice;
use pasc_job::books::commands::{self, Changes, Extent, Hooks, Wishes};
use pasc_job::books::state::Places;

use std::ops::RangeInclusive;

const HEADING: &str = "Recount options";

#[derive(Args, Clone, Default, PartialEq)]
pub(super) struct RecountArgs {
    /// Count the kept runs of a job again with its corrected files, and then any new files; `--recount=all` also uses today's program
    #[arg(long, value_enum, value_name = "RUNS", num_args = 0..=1, require_equals = true, default_missing_value = "corrected", help_heading = HEADING)]
    #[arg(conflicts_with_all = ["new_state", "from", "expect", "explain", "changes"])]
    recount: Option<Extent>,
    /// With `--recount`: give this run, or these runs, the files of `--input` and the values of `--param`, and look at no other file
    #[arg(long, value_name = "N[-M]", value_parser = runs, requires = "recount", help_heading = HEADING)]
    in_run: Option<RangeInclusive<u64>>,
    /// With `--recount`: read the runs with the job file's present settings, instead of their own
    #[arg(long, requires = "recount", help_heading = HEADING)]
    todays_settings: bool,
}

fn runs(text: &str) -> Result<RangeInclusive<u64>, &'static str> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    match (first.parse(), last.parse()) {
        (Ok(first), Ok(last)) if first <= last => Ok(first..=last),
        _ => Err("expected the number of a run, such as `4`, or a range such as `4-9`"),
    }
}

impl RecountArgs {
    pub(super) fn is_given(&self) -> bool {
        self.recount.is_some()
    }

    /// Whether it compares the job's present files with the kept ones, and then counts those that are new.
    pub(super) fn looks_at_inputs(&self) -> bool {
        self.recount.is_some() && self.in_run.is_none()
    }
}

/// Carries out a run, after a recount or a new history if that is asked for, and then lets the history forget old runs.
pub(super) fn with_history(both: [&Request; 2], context: Context) -> Result<Code, Failed> {
    let [request, _] = both;
    if let Some(conflict) = request.conflict() {
        return Err(Failed::usage(conflict));
    }
    let [Some(first), Some(second)] = twice("an argument", |side| {
        Ok::<_, Failed>(both[side].state_places())
    })?
    else {
        return run_reviewed(both, &context);
    };
    let mut places = [first, second];
    let is_real = both.iter().all(|request| request.is_real());
    if request.args.recount.is_given() {
        recount(both, &places)?;
        if !request.has_sequel() {
            return Ok(Code::Done);
        }
    } else if request.args.new_history && is_real {
        places.iter_mut().for_each(|it| it.starts_history = true);
        commands::start_history(&places)?;
        places.iter_mut().for_each(|it| it.starts_history = false);
    }
    let code = run_reviewed(both, &context)?;
    if let [Some(first), Some(second)] = both.map(|it| it.job.keeps_history)
        && is_real
        && code == Code::Done
    {
        places.iter_mut().for_each(|it| it.starts_empty = false);
        commands::forget_older(&places, [first, second]).map_err(|mut failed| {
            failed.text += "\n   = the run itself has succeeded, but `keep-history` could not forget the old runs";
            failed
        })?;
    }
    Ok(code)
}

fn recount(both: [&Request; 2], places: &[Places; 2]) -> Result<(), Failed> {
    let wishes = twice("an argument", |side| wishes(both[side]))?;
    load::keep_debug();
    let plans = plan::both(both, ModeName::Hardened, None)?;
    // The run that follows compiles the program again.
    load::hide_warnings();
    let hooks = Hooks {
        doubt_upgrade: &plan::doubt_upgrade,
        show: &show,
    };
    commands::recount(
        (both.map(|it| &it.job), plans),
        places,
        wishes.each_ref(),
        &hooks,
    )
}

fn wishes(request: &Request) -> Result<Wishes, Failed> {
    let args = &request.args;
    let RecountArgs {
        recount,
        in_run,
        todays_settings,
    } = args.recount.clone();
    let has_files = request.job.files().next().is_some();
    let has_params = !args.options.recorded.program.param.is_empty();
    if in_run.is_some() && !has_files && !has_params && !todays_settings {
        return Err(Failed::usage(
            "say what `--in-run` is to correct, with `--input NAME=FILE`, `--param NAME=VALUE` or `--todays-settings`",
        ));
    }
    Ok(Wishes {
        extent: recount.ok_or(Damaged("an argument"))?,
        runs: in_run,
        uses_todays_settings: todays_settings,
        options: args.options.clone(),
        is_dry: args.dry_run,
        replaces: args.replace,
    })
}

/// Shows how each result differs from its file.
fn show(changes: &Changes) {
    for (path, new) in changes {
        let name = path.display();
        let Some(old) = path.is_file().then(|| std::fs::read(path).ok()).flatten() else {
            continue;
        };
        let texts = str::from_utf8(&old).ok().zip(str::from_utf8(new).ok());
        let lines = texts.map(|(old, new)| [old, new].map(|text| Vec::from_iter(text.lines())));
        match lines.and_then(|[old, new]| difference::between(&old, &new, 1, coloured())) {
            Some(difference) => say(format!("{name} changes:\n{}", difference.trim_end())),
            None if old == *new => say(format!("{name} stays the same")),
            None => say(format!("{name} changes")),
        }
    }
}
