//! Takes back the last run of a job.

use super::Books;
use super::replayer::Replayer;
use super::results::path_of;
use crate::books::history::{Action, DAMAGED, History, Run, Start, Timeline};
use crate::books::state::Places;
use pasc_console::duties::{self, Duty};
use pasc_console::exit::{Code, Failed};
use pasc_console::report::say;
use pasc_host::sides::twice;
use pasc_traces::shown;
use std::path::Path;

/// With `wanted`, the last run must have that number.
pub fn undo(places: &[Places; 2], wanted: [Option<u64>; 2]) -> Result<(), Failed> {
    let books = Books::lock(places)?;
    let interrupted = books.histories.each_ref().map(|history| {
        history
            .interrupted()
            .filter(|entry| entry.action == Action::Undo)
    });
    if let Some(entry) = interrupted[0] {
        say(format!(
            "finished an interrupted undo, which {}",
            entry.summary
        ));
        duties::tick_off_if(Duty::History, |side| interrupted[side].is_some());
        return Ok(());
    }
    let timelines = books.timelines([None; 2])?;
    let starts = twice(DAMAGED.0, |side| {
        start_after_undo(&timelines[side], wanted[side])
    })?;
    if books.history().last.is_none() {
        // The present state is the only record of its last run, so the history gets it first.
        books.start()?;
        return undo(places, wanted);
    }
    let mut replayer = Replayer::new(
        &books.histories,
        starts.each_ref().map(|it| it.state.as_ref()),
    )?;
    if let Some(kept) = timelines[0].runs.len().checked_sub(1) {
        replayer.reproduce_all(&timelines, 0..kept)?;
    }
    let saved = replayer.saved;
    let entries = books.entries(Action::Undo, |side, entry| {
        let timeline = &timelines[side];
        entry.summary = format!("takes back run {}", timeline.last());
        entry.keeps_runs = timeline.last() - 1;
        entry.start = Some(starts[side].clone()).filter(|start| *start != timeline.start);
        let files = timeline
            .runs
            .last()
            .map(Run::counted_files)
            .unwrap_or_default();
        entry.missing.get_or_insert_default().splice(..0, files);
    })?;
    if saved.headers[0].runs != entries[1].keeps_runs {
        return Err(DAMAGED.into());
    }
    let later = saved.headers[0]
        .later_files
        .iter()
        .map(|file| file.file.clone());
    let report = report(books.history(), &timelines[0], later.collect());
    books.commit(entries, &saved, None, &report)
}

fn start_after_undo(timeline: &Timeline, wanted: Option<u64>) -> Result<Start, Failed> {
    let last = timeline.last();
    let refused = |text| Err(Failed::new(Code::Found, text));
    if last == 0 {
        return refused("there is no run to take back".to_owned());
    }
    if let Some(wanted) = wanted.filter(|wanted| *wanted != last) {
        return refused(format!(
            "only the last run can be taken back, and that is run {last}, not run {wanted}"
        ));
    }
    match &timeline.start.previous_state {
        _ if !timeline.runs.is_empty() => Ok(timeline.start.clone()),
        Some(state) => Ok(Start {
            runs: last - 1,
            state: Some(state.clone()),
            previous_state: None,
        }),
        None => refused(format!(
            "run {last} cannot be taken back, because the history starts after it"
        )),
    }
}

/// `later_files` are those of a run that only a `.previous` knows.
fn report(history: &History, timeline: &Timeline, later_files: Vec<String>) -> String {
    let run = timeline.runs.last();
    let files = run.map_or(later_files, |run| {
        run.counted_files().into_iter().map(|it| it.file).collect()
    });
    let files = Vec::from_iter(files.iter().map(|file| shown(Path::new(file), "stdin")));
    let mut report = format!("took back run {}", timeline.last());
    if !files.is_empty() {
        report += &format!(
            ", which counted {}\n   = the next run counts these records again; correct them first, or remove their file and add `--allow missing-file`",
            files.join(", ")
        );
    }
    if timeline.missing.iter().flatten().next().is_some() {
        report += "\n   = all runs that were taken back become one, with today's tables and parameters; a recount would keep those of each day";
    }
    let Some(run) = run else {
        return report + "\n   = its results are out of date until the next run";
    };
    for (is_numbered, advice) in [
        (false, "out of date until the next run"),
        (
            true,
            "out of date, and must be moved away unless the next run writes the same",
        ),
    ] {
        let results = run
            .results
            .iter()
            .filter(|result| result.is_numbered() == is_numbered);
        let paths = results
            .map(|result| path_of(history, result))
            .filter(|path| path.is_file());
        let names = Vec::from_iter(paths.map(|path| path.display().to_string()));
        if !names.is_empty() {
            report += &format!("\n   = {advice}: {}", names.join(", "));
        }
    }
    if let Some(last) = &history.last {
        let back_to = |entry| {
            history
                .places
                .history_command(&format!("rebuild --entry {entry}"))
        };
        report += &format!("\n   = {} restores the run", back_to(last.number));
        if last.action == Action::Recount {
            report += &format!(
                "; {} also takes back the last recount",
                back_to(last.number - 1)
            );
        }
    }
    report
}
