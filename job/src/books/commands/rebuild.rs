//! Builds the state of a job again from its history: as it should be now, or as it was after an earlier entry.

use super::replayer::Replayer;
use super::results::{compare_files, wrote};
use super::{Books, Renewal};
use crate::books::history::copies::Origin;
use crate::books::history::{Action, DAMAGED, History, Run, Timeline, header_of};
use crate::books::state::commit;
use crate::books::state::format::{self, Flaw, Header, Link};
use crate::books::state::{Places, refusal};
use crate::describe::doubts::some_of;
use crate::read::intake;
use crate::run::apply;
use crate::run::effects::{Commit, NewFile};
use pasc_console::draft::Destination;
use pasc_console::duties::Duty;
use pasc_console::exit::{Failed, twice_with_files};
use pasc_console::report::say;
use std::fs::File;
use std::io::ErrorKind;
use std::sync::Arc;

pub fn rebuild(places: &[Places; 2], entry: [Option<u64>; 2]) -> Result<(), Failed> {
    match entry {
        [None, None] => repair(places),
        _ => go_back(places, entry),
    }
}

fn repair(places: &[Places; 2]) -> Result<(), Failed> {
    let mut lock = commit::lock(places)?;
    let mut histories = twice_with_files(DAMAGED.0, |side| attach_to_last_entry(&places[side]))?;
    let is_damaged = twice_with_files(DAMAGED.0, |side| is_damaged(&histories[side]))?;
    apply(Vec::new(), |side| Ok(histories[side].finish_interrupted()))?;
    let timelines = twice_with_files(DAMAGED.0, |side| histories[side].timeline(None))?;
    restore_copies(&mut histories, &timelines)?;
    let mut replayer = Replayer::at_start(&histories, &timelines)?;
    replayer.reproduce_all(&timelines, 0..timelines[0].runs.len())?;
    let saved = replayer.saved;
    apply(vec![&mut lock], |side| {
        let history = &histories[side];
        let entry = history.last.as_ref().ok_or(DAMAGED)?;
        let link = Link {
            entry: entry.number,
            sha256: entry.sha256.clone(),
        };
        let mut commit = Commit {
            state: Some(history.state_after(link, saved.of_side(side))),
            ..Commit::default()
        };
        if is_damaged[side] {
            // It may have runs that the history lacks.
            let state = &history.places.state;
            let bytes =
                std::fs::read(state).map_err(|error| Failed::read(state.display(), &error))?;
            let kept = Destination::private_like(state.with_added_extension("damaged"), state);
            commit.additions.push(NewFile::new(kept, bytes));
        }
        Ok(commit.effects(Duty::History))
    })?;
    let state = &places[0].state;
    if is_damaged[0] {
        let kept = state.with_added_extension("damaged");
        say(format!(
            "note: kept the damaged state as {}",
            kept.display()
        ));
    }
    say(format!(
        "rebuilt {} as it was after run {}",
        state.display(),
        timelines[0].last()
    ));
    let results = compare_files(&histories[0], &timelines[0])?;
    let others = results
        .outdated
        .into_iter()
        .chain(results.missing)
        .chain(results.foreign.into_iter().map(|(file, _)| file));
    if let Some(names) = some_of(&Vec::from_iter(others)) {
        let show = places[0].history_command("show N --to FOLDER");
        say(format!(
            "note: these results are missing, or are not those of the kept runs: {names}; {show} writes the results of a run"
        ));
    }

    Ok(())
}

/// An unfinished entry counts if the header of the state still links to it.
fn attach_to_last_entry(places: &Places) -> Result<History, Failed> {
    let mut history = History::list(places)?;
    let link = header_of(&places.state).and_then(|header| header.history);
    let unfinished = history.read(history.finished + 1).ok();
    let last = match unfinished.filter(|entry| link.is_some_and(|it| it.sha256 == entry.sha256)) {
        Some(entry) => entry,
        None if history.finished > 0 => history.read(history.finished)?,
        None => {
            return Err(Failed::file(
                history.folder.display(),
                "there is no such history, so the state cannot be rebuilt",
            ));
        }
    };
    history.check_job(&last.job)?;
    history.last = Some(last);
    Ok(history)
}

/// Fails if the state has something that the history lacks.
fn is_damaged(history: &History) -> Result<bool, Failed> {
    let path = &history.places.state;
    if let Some(header) = header_of(path)
        && !is_in_history(history, &header)?
    {
        let (folder, runs) = (history.folder.display(), header.runs);
        let problem = format!(
            "this state, from after run {runs}, is not in {folder}, so a rebuild could lose runs; if the history is right, move the state away first"
        );
        return Err(Failed::file(path.display(), problem));
    }
    let verified = File::open(path)
        .map_err(Flaw::Unreadable)
        .and_then(|mut file| format::verify(&mut file));
    match verified {
        Ok(_) => Ok(false),
        Err(Flaw::Unreadable(error)) if error.kind() == ErrorKind::NotFound => Ok(false),
        Err(Flaw::Damaged | Flaw::Foreign) => Ok(true),
        Err(flaw) => Err(refusal(path, flaw, "")),
    }
}

/// Whether an entry has led to a state, or the history has started from it or from a later one.
fn is_in_history(history: &History, header: &Header) -> Result<bool, Failed> {
    for entry in history.entries() {
        let entry = entry?;
        let is_linked = header
            .history
            .as_ref()
            .is_some_and(|link| link.sha256 == entry.sha256);
        if is_linked
            || entry.number == 1 && entry.start.is_some_and(|start| header.runs <= start.runs)
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Copies an input again if its copy is damaged or missing, and the file itself is still there.
fn restore_copies(histories: &mut [History; 2], timelines: &[Timeline; 2]) -> Result<(), Failed> {
    let [restored, _] = twice_with_files(DAMAGED.0, |side| {
        let History { places, copies, .. } = &mut histories[side];
        let mut restored = Vec::new();
        for file in timelines[side].runs.iter().flat_map(Run::all_files) {
            let (path, sha256) = (places.folder().join(&file.file), &file.version.sha256);
            if path.is_file() && !copies.is_pending(sha256) && copies.flaw(sha256)?.is_some() {
                let origin = Origin::input(&path, Arc::new(intake::open));
                if origin.version()?.sha256 == *sha256 {
                    copies.expect(sha256, origin);
                    restored.push(file.file.clone());
                }
            }
        }
        Ok(restored)
    })?;
    let histories = &*histories;
    apply(Vec::new(), |side| {
        let copies = histories[side].lacking_copies(&timelines[side].copies())?;
        Ok(copies.into_iter().flat_map(NewFile::effects).collect())
    })?;
    if let Some(names) = some_of(&restored) {
        say(format!("note: copied {names} into the history again"));
    }
    Ok(())
}

fn go_back(places: &[Places; 2], entry: [Option<u64>; 2]) -> Result<(), Failed> {
    let books = Books::lock(places)?;
    books.require_entry()?;
    let (present, earlier) = (books.timelines([None; 2])?, books.timelines(entry)?);
    books.require_copies(&earlier[0])?;
    let mut replayer = Replayer::at_start(&books.histories, &earlier)?;
    let last = replayer.reproduce_all(&earlier, 0..earlier[0].runs.len())?;
    let saved = replayer.saved;

    let entries = books.entries(Action::Rebuild, |side, new| {
        let (present, earlier) = (&present[side], &earlier[side]);
        new.summary = format!("goes back to entry {}", entry[side].unwrap_or(0));
        new.start = Some(earlier.start.clone()).filter(|start| *start != present.start);
        let shared = present
            .runs
            .iter()
            .zip(&earlier.runs)
            .take_while(|(own, other)| own == other && new.start.is_none())
            .count();
        new.keeps_runs = earlier.start.runs + shared as u64;
        new.runs = earlier.runs[shared..].to_vec();
        new.missing.clone_from(&earlier.missing);
        let undone = present
            .runs
            .iter()
            .filter(|run| run.number > earlier.last());
        let mut missing = Vec::from_iter(undone.flat_map(Run::counted_files));
        missing.extend(
            present
                .missing
                .iter()
                .flatten()
                .filter(|file| file.run > earlier.last())
                .cloned(),
        );
        missing.retain(|file| earlier.missing.iter().flatten().all(|other| other != file));
        if !missing.is_empty() || earlier.runs.is_empty() {
            new.missing.get_or_insert_default().extend(missing);
        }
    })?;
    let report = format!(
        "went back to entry {}, which ends with run {}\n{}",
        entry[0].unwrap_or(0),
        earlier[0].last(),
        wrote(last.as_ref(), books.history())
    );
    let renewal = last.as_ref().map(|run| Renewal {
        run,
        replaces: [false; 2],
    });
    books.commit(entries, &saved, renewal, &report)
}
