//! Counts kept runs again with corrections, and commits the new books with the results of the last run.

use super::corrections::Corrector;
use super::replayer::{Replayed, Replayer, run_at};
use super::results::{digest_on_disk, path_of, wrote};
use super::wishes::{Extent, Wishes};
use super::{Books, Renewal};
use crate::books::history::{Action, DAMAGED, History, Run, Timeline, runs_text};
use crate::books::identity::places::is_pipe;
use crate::books::resume::content::{Found, keep_pipes};
use crate::books::resume::{self, Start};
use crate::books::state::Places;
use crate::describe::job::Job;
use crate::describe::plan::Plan;
use crate::run::apply;
use crate::run::effects::Effect;
use pasc_console::duties::{self, Duty};
use pasc_console::exit::{Code, Failed, twice_with_files};
use pasc_console::pause;
use pasc_console::report::say;
use pasc_host::sides::twice;
use pasc_traces::{brief, shown};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// What a recount leaves to its caller.
pub struct Hooks<'a> {
    /// Adds the doubts about a program that takes over a state.
    pub doubt_upgrade: &'a dyn Fn(&Start, &mut Plan),
    /// Comes before the commit.
    pub show: &'a dyn Fn(&Changes),
}

/// Each result that is to replace its file after a recount.
pub type Changes<'a> = [(PathBuf, &'a [u8])];

/// `jobs` and `plans` are those of today.
pub fn recount(
    (jobs, mut plans): ([&Job; 2], [Plan; 2]),
    places: &[Places; 2],
    wishes: [&Wishes; 2],
    hooks: &Hooks,
) -> Result<(), Failed> {
    let [is_dry, _] = twice(DAMAGED.0, |side| Ok::<_, Failed>(wishes[side].is_dry))?;
    let mut books = if is_dry {
        Books::read(places)?
    } else {
        Books::lock(places)?
    };
    books.require_entry()?;
    let old = books.timelines([None; 2])?;
    let corrected = correct(&mut books, jobs, &mut plans, &old, wishes)?;
    drop(plans);
    let firsts = corrected.each_ref().map(|(first, _)| *first);
    let [Some(first), Some(_)] = firsts else {
        let histories = &books.histories;
        let [note, _] = twice(DAMAGED.0, |side| {
            let note = nothing_to_correct(&histories[side], jobs[side], wishes[side])?;
            if firsts[side].is_none() {
                duties::tick_off(side, Duty::History);
            }
            Ok::<_, Failed>(note)
        })?;
        say(note);
        return Ok(());
    };
    let mut new = old.clone();
    [(_, new[0].runs), (_, new[1].runs)] = corrected;
    describe(&old[0], &new[0]).iter().for_each(say);

    let histories = &books.histories;
    let mut replayer = Replayer::at_start(histories, &old)?;
    pause::for_injector();
    replayer.reproduce_all(&old, 0..first)?;
    if wishes[0].extent == Extent::Corrected {
        // Otherwise a change in pasc itself would pass for an effect of the correction.
        let before = replayer.saved.duplicate();
        replayer.reproduce_all(&old, first..old[0].runs.len())?;
        replayer.saved = before;
    }
    let before = replayer.saved.headers.each_ref().map(|header| header.runs);
    twice(DAMAGED.0, |side| {
        let kept = firsts[side].ok_or(DAMAGED)? as u64;
        let is_in_step = before[side] == old[side].start.runs + kept;
        is_in_step.then_some(()).ok_or(DAMAGED)
    })?;
    let last = count_again(&mut replayer, &mut new, first, hooks, (jobs[0], wishes[0]))?;
    pause::for_injector();
    let saved = replayer.saved;
    if saved.headers[1].runs != old[1].last() {
        return Err(DAMAGED.into());
    }

    let renewed = last.outcome.runs[0]
        .results
        .iter()
        .zip(&last.outcome.results[0]);
    let renewed = renewed.filter(|(result, _)| !result.is_numbered());
    let changes = renewed.map(|(result, bytes)| (path_of(&histories[0], result), &bytes[..]));
    (hooks.show)(&Vec::from_iter(changes));
    report_others(&histories[0], &old[0], &new[0], first)?;
    if is_dry {
        let stdout = &last.outcome.stdout;
        return apply(Vec::new(), |side| {
            let mut effects = vec![Effect::Send {
                device: "-".into(),
                bytes: stdout[side].clone(),
            }];
            effects.extend(
                wishes[side]
                    .is_dry
                    .then_some(Effect::TickOff(Duty::History)),
            );
            Ok(effects)
        });
    }

    let entries = books.entries(Action::Recount, |side, entry| {
        let timeline = &new[side];
        let first = firsts[side].unwrap_or(0);
        entry.keeps_runs = timeline.start.runs + first as u64;
        entry.runs = timeline.runs[first..].to_vec();
        let runs = runs_text(entry.keeps_runs + 1, timeline.last());
        entry.summary = match &describe(&old[side], timeline)[..] {
            [] => format!("recounts {runs}"),
            [reason] => format!("recounts {runs}; {reason}"),
            [reason, ..] => format!("recounts {runs}; {reason}, and more"),
        };
    })?;
    let back = places[0].history_command(&format!("rebuild --entry {}", entries[0].number - 1));
    let runs = runs_text(entries[0].keeps_runs + 1, old[0].last());
    let report = format!(
        "recounted {runs}; {back} would take that back\n{}",
        wrote(Some(&last), books.history())
    );
    let renewal = Renewal {
        run: &last,
        replaces: wishes.map(|wishes| wishes.replaces),
    };
    books.commit(entries, &saved, Some(renewal), &report)
}

/// The index of the first run to count again, and all runs as they are to be.
type Corrected = (Option<usize>, Vec<Run>);

fn correct(
    books: &mut Books,
    jobs: [&Job; 2],
    plans: &mut [Plan; 2],
    timelines: &[Timeline; 2],
    wishes: [&Wishes; 2],
) -> Result<[Corrected; 2], Failed> {
    let mut surveys = None;
    if wishes.iter().all(|it| it.runs.is_none()) {
        // A pipe is left to the run that follows.
        for source in plans.iter_mut().flat_map(|plan| &mut plan.reading.sources) {
            source.files.retain(|path| !is_pipe(path));
        }
        surveys = Some(resume::survey(
            jobs,
            plans,
            &books.histories,
            &mut books.present,
        )?);
    }
    keep_pipes(plans.each_mut().map(|plan| &mut plan.reading))?;
    twice_with_files(DAMAGED.0, |side| {
        let (timeline, wishes) = (&timelines[side], wishes[side]);
        let mut corrector = Corrector {
            job: jobs[side],
            plan: &plans[side],
            timeline,
            copies: &mut books.histories[side].copies,
            runs: timeline.runs.clone(),
        };
        if let Some(surveys) = &surveys {
            corrector.correct_changed_files(&surveys[side], &books.present.entries[side])?;
        }
        Ok((corrector.apply(wishes)?, corrector.runs))
    })
}

impl Corrector<'_> {
    /// Returns the index of the first run to count again.
    fn apply(&mut self, wishes: &Wishes) -> Result<Option<usize>, Failed> {
        let timeline = self.timeline;
        let mut named = 0..0;
        if let Some(runs) = &wishes.runs {
            named = timeline.index_of(*runs.start())?..timeline.index_of(*runs.end())? + 1;
            let found = Found::all(&self.plan.reading)?;
            for index in named.clone() {
                self.correct_named_files(index, &found, named.len() == 1)?;
                self.correct_params(index, wishes)?;
            }
        }
        let first_change = |runs: &[Run]| {
            runs.iter()
                .zip(&timeline.runs)
                .position(|(new, old)| new != old)
        };
        let mut first = first_change(&self.runs);
        if wishes.extent != Extent::Corrected {
            if timeline.start.runs > 0 && wishes.extent == Extent::All || timeline.runs.is_empty() {
                let advice = if timeline.runs.is_empty() {
                    ""
                } else {
                    "; `--recount=kept` counts those again, from the state before them"
                };
                return Err(Failed::new(
                    Code::Found,
                    format!("the history keeps {}{advice}", timeline.kept()),
                ));
            }
            self.use_todays_program(wishes)?;
            first = Some(0);
        }
        if wishes.uses_todays_settings {
            if wishes.runs.is_none() {
                named = first.unwrap_or(0)..self.runs.len();
            }
            for index in named {
                self.use_todays_settings(index)?;
            }
            first = first.into_iter().chain(first_change(&self.runs)).min();
        }
        for index in first.unwrap_or(self.runs.len())..self.runs.len() {
            self.add_options(index, wishes)?;
        }
        if first.is_some() {
            self.use_todays_result_names();
        }
        Ok(first)
    }
}

/// Only a recount that has just ended lets the command go on to new files, because they may be corrections under another name.
fn nothing_to_correct(
    history: &History,
    job: &Job,
    wishes: &Wishes,
) -> Result<&'static str, Failed> {
    let has_recounted = history
        .last
        .as_ref()
        .is_some_and(|entry| entry.action == Action::Recount);
    if wishes.runs.is_some()
        || has_recounted && job.inputs.iter().all(|input| !input.history.reuses_name)
    {
        return Ok("note: the history has these corrections already");
    }
    let [run, all] = ["run", "run --recount=all"].map(|words| history.places.command(words));
    Err(Failed::new(
        Code::Found,
        format!(
            "there is nothing to recount, because no counted file has been corrected; {run} counts new files, and records that were added to a file\n   \
         = to correct a table, a reused name, stdin or a file that was moved away, add `--in-run N --input NAME=FILE`; for a parameter, `--in-run N --param NAME=VALUE`\n   \
         = after a change to the program, use {all}"
        ),
    ))
}

/// Replaces each run from `first` on by its new outcome, and returns the last.
fn count_again(
    replayer: &mut Replayer,
    new: &mut [Timeline; 2],
    first: usize,
    hooks: &Hooks,
    (job, wishes): (&Job, &Wishes),
) -> Result<Replayed, Failed> {
    let mut last = None;
    for index in first..new[0].runs.len() {
        drop(last);
        let runs = run_at(new, index)?;
        let replayed = replayer.plans(runs, None, true).and_then(|mut plans| {
            if index == 0 && wishes.extent == Extent::Kept {
                let start = Start::from(replayer.saved.copy_of_image());
                plans
                    .iter_mut()
                    .for_each(|plan| (hooks.doubt_upgrade)(&start, plan));
            }
            replayer.run(plans)
        });
        let number = runs[0].number;
        let replayed = replayed.or_else(|mut failed| {
            replayer.check_copies(runs[0])?;
            if failed.code != Code::Trap {
                let advice = if wishes.uses_todays_settings || runs[0].has_settings_of(job) {
                    ""
                } else {
                    "; to read it with the job file's present settings, add `--todays-settings`"
                };
                failed.text = format!(
                    "run {number}: {}\n   = the recount has changed nothing{advice}",
                    failed.text.plain()
                )
                .into();
            }
            Err(failed)
        })?;
        let mut doubts = replayed.outcome.runs[0].doubts.iter();
        if doubts.any(|(cause, count)| runs[0].doubts.get(cause) < Some(count)) {
            say(format!(
                "run {number} has more doubts than before:\n{}",
                replayed.said.trim_end()
            ));
        }
        for (timeline, run) in new.iter_mut().zip(&replayed.outcome.runs) {
            timeline.runs[index] = run.clone();
        }
        last = Some(replayed);
    }
    Ok(last.ok_or(DAMAGED)?)
}

/// A line for each file that a recount replaces, and one if it replaces the program.
fn describe(old: &Timeline, new: &Timeline) -> Vec<String> {
    let mut runs = BTreeMap::<(bool, String), Vec<u64>>::new();
    for (old, new) in old.runs.iter().zip(&new.runs) {
        let mut add =
            |is_file: bool, text| runs.entry((!is_file, text)).or_default().push(new.number);
        for input in &new.inputs {
            let before = old.inputs.iter().find(|it| it.name == input.name);
            for file in input
                .files
                .iter()
                .filter(|file| before.is_none_or(|it| !it.files.contains(file)))
            {
                let name = |file: &str| shown(Path::new(file), "stdin");
                add(
                    true,
                    match &file.corrected_from {
                        Some(from) => format!("{} in place of {}", name(from), name(&file.file)),
                        None if file.replaces.is_empty() => {
                            format!("{} for `{}`", name(&file.file), input.name)
                        }
                        None => format!("the corrected {}", name(&file.file)),
                    },
                );
            }
        }
        if old.program_sha256 != new.program_sha256 {
            add(false, "today's program".to_owned());
        }
        let is_new_param =
            |word: &&String| word.starts_with("--param=") && !old.settings.contains(word);
        for word in new.settings.iter().filter(is_new_param) {
            add(false, format!("`{}`", brief(&word.replacen('=', " ", 1))));
        }
    }
    let line = |((_, text), runs): ((bool, String), Vec<u64>)| {
        let verb = if runs.len() == 1 { "gets" } else { "get" };
        format!("{} {verb} {text}", runs_text(runs[0], runs[runs.len() - 1]))
    };
    runs.into_iter().map(line).collect()
}

/// Names the results that stay as they are although they would now differ, and the defaults that have changed.
fn report_others(
    history: &History,
    old: &Timeline,
    new: &Timeline,
    first: usize,
) -> Result<(), Failed> {
    let mut latest = BTreeMap::new();
    let mut defaults = BTreeSet::new();
    for (old, run) in old.runs.iter().zip(&new.runs).skip(first) {
        for result in &run.results {
            let before = old.results.iter().find(|it| it.file == result.file);
            latest.insert(&result.file, (run.number, result, before));
        }
        let is_given = |name: &str| {
            run.settings
                .iter()
                .any(|word| word.starts_with(&format!("--param={name}=")))
        };
        let changed = run
            .params
            .iter()
            .filter(|(name, value)| old.params.get(*name).is_some_and(|it| it != *value));
        defaults.extend(changed.filter(|(name, _)| !is_given(name)));
    }
    for (name, value) in defaults {
        say(format!(
            "note: the default of `{name}` is now {}, also for the runs that had another",
            brief(value)
        ));
    }
    for (run, result, before) in latest.into_values() {
        let path = path_of(history, result);
        let is_renewed = run == new.last() && !result.is_numbered();
        let known = digest_on_disk(&path)?.or(before.map(|it| it.sha256.clone()));
        if !is_renewed && known.is_some_and(|it| it != result.sha256) {
            let show = history
                .places
                .history_command(&format!("show {run} --to FOLDER"));
            say(format!(
                "note: {} would now differ, but stays as it is; {show} writes the new one",
                path.display()
            ));
        }
    }
    Ok(())
}
