//! Proves that the state and the results of a job follow from the kept inputs.

use super::replayer::{Replayer, check_copies, run_at};
use super::results::compare_files;
use super::{Books, confirmed};
use crate::books::history::{DAMAGED, History, Timeline};
use crate::books::state::Places;
use crate::books::state::format::Header;
use crate::books::state::saved::Saved;
use crate::describe::doubts::MAX_NAMED_FILES;
use crate::run::code_check;
use pasc_console::exit::{Code, Failed, twice_with_files};
use pasc_console::pause;
use pasc_host::sides::twice;
use std::collections::BTreeSet;

/// Returns each side's verdict. With `earlier`, the history must have an entry with that digest.
pub fn verify(places: &[Places; 2], earlier: [Option<&str>; 2]) -> Result<[String; 2], Failed> {
    let verdicts = confirmed(|| attempt(places, earlier))?;
    code_check::check()?;
    Ok(verdicts)
}

fn attempt(places: &[Places; 2], earlier: [Option<&str>; 2]) -> Result<[String; 2], Failed> {
    let mut books = Books::read(places)?;
    let timelines = books.timelines([None; 2])?;
    let histories = &books.histories;
    let found = twice_with_files(DAMAGED.0, |side| {
        check_files(&histories[side], &timelines[side])?;
        find_entry(&histories[side], earlier[side])
    })?;
    let mut replayer = Replayer::at_start(histories, &timelines)?;
    // The results that this version of pasc prints in another way.
    let mut unconfirmed = [BTreeSet::new(), BTreeSet::new()];
    pause::for_injector();
    for index in 0..timelines[0].runs.len() {
        let runs = run_at(&timelines, index)?;
        let replayed = replayer.reproduce(runs)?;
        for (side, files) in unconfirmed.iter_mut().enumerate() {
            let results = runs[side]
                .results
                .iter()
                .zip(&replayed.outcome.runs[side].results);
            files.extend(
                results
                    .filter(|(old, new)| old.sha256 != new.sha256)
                    .map(|(old, _)| old.file.clone()),
            );
        }
    }
    pause::for_injector();
    if !is_same(&mut books.present, &mut replayer.saved)? {
        let rebuild = places[0].history_command("rebuild");
        let state = places[0].state.display();
        let text = format!(
            "{state} is not the state that its history leads to\n   = {rebuild} replaces it by that state"
        );
        return Err(Failed::new(Code::Found, text));
    }
    twice_with_files(DAMAGED.0, |side| {
        let mut lines = verdict(&histories[side], &timelines[side], &unconfirmed[side])?;
        lines.extend(found[side].map(|number| format!("entry {number} has the given digest")));
        let last = histories[side].last.as_ref().ok_or(DAMAGED)?;
        lines.push(format!(
            "the last entry is {}, with the digest {}\n",
            last.number, last.sha256
        ));
        Ok(lines.join("\n"))
    })
}

/// Also checks the copies that no kept run needs.
fn check_files(history: &History, timeline: &Timeline) -> Result<(), Failed> {
    let on_disk = history.copies.all()?;
    let finished = on_disk
        .iter()
        .filter(|(sha256, path)| *path == history.copies.path(sha256));
    let mut copies = timeline.copies();
    copies.extend(finished.map(|(sha256, _)| sha256));
    check_copies(history, copies, &timeline.runs)
}

/// Reads the whole chain of entries.
fn find_entry(history: &History, digest: Option<&str>) -> Result<Option<u64>, Failed> {
    let mut found = None;
    for entry in history.entries() {
        let entry = entry?;
        if digest.is_some_and(|it| it.eq_ignore_ascii_case(&entry.sha256)) {
            found = Some(entry.number);
        }
    }
    if let (Some(digest), None) = (digest, found) {
        let folder = history.folder.display();
        let text = format!(
            "no entry of {folder} has the digest {digest}, so it does not continue the history that had it"
        );
        return Err(Failed::new(Code::Found, text));
    }
    Ok(found)
}

/// Whether two states have the same variables, files and known records.
fn is_same(stored: &mut Saved, replayed: &mut Saved) -> Result<bool, Failed> {
    let variables = [stored.variables_sha256()?, replayed.variables_sha256()?];
    let essence = |header: &Header| {
        let entries = header.setup.as_ref().map(|setup| setup.entries);
        (
            header.runs,
            header.time,
            header.params.clone(),
            header.files.clone(),
            entries,
        )
    };
    let [is_same, _] = twice(DAMAGED.0, |side| {
        let has_same_header =
            essence(&stored.headers[side]) == essence(&replayed.of_side(side).header);
        Ok::<_, Failed>(has_same_header && variables[0][side] == variables[1][side])
    })?;
    Ok(is_same)
}

fn verdict(
    history: &History,
    timeline: &Timeline,
    unconfirmed: &BTreeSet<String>,
) -> Result<Vec<String>, Failed> {
    let mut results = compare_files(history, timeline)?;
    if let Some((file, run)) = results.foreign.first() {
        let show = history
            .places
            .history_command(&format!("show {run} --to FOLDER"));
        let text = format!(
            "{file} is not what run {run} wrote; the state and the history are sound\n   = {show} writes that result again"
        );
        return Err(Failed::new(Code::Found, text));
    }
    let start = match timeline.start.runs {
        0 => "an empty state".to_owned(),
        runs => format!("the kept state after run {runs}"),
    };
    let state = history.places.state.display();
    let mut lines = vec![if timeline.runs.is_empty() {
        format!("there are no runs to replay: {state} matches {start}")
    } else {
        format!("replayed {} from {start}: {state} matches", timeline.kept())
    }];
    let folder = history.places.folder();
    let unconfirmed = Vec::from_iter(
        unconfirmed
            .iter()
            .map(|file| folder.join(file).display().to_string()),
    );
    results.right.retain(|file| !unconfirmed.contains(file));
    let groups = [
        (&results.right, "results that match"),
        (
            &results.missing,
            "results that are missing, and so were not checked",
        ),
        (
            &results.outdated,
            "results that are out of date since an undo, a recount or an interruption",
        ),
        (
            &unconfirmed,
            "results that this version of pasc prints in another way, and so cannot confirm",
        ),
    ];
    for (files, title) in groups {
        lines.extend(counted(files).map(|names| format!("{title}: {names}")));
    }
    Ok(lines)
}

/// A range of names would seem to include the files of other groups.
fn counted(files: &[String]) -> Option<String> {
    let (named, others) = files.split_at(files.len().min(MAX_NAMED_FILES));
    match others.len() {
        _ if files.is_empty() => None,
        0 => Some(named.join(", ")),
        others => Some(format!("{}, and {others} more", named.join(", "))),
    }
}
