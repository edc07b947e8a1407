//! Deletes the copies of old runs. The state after them becomes the start of the history.

use super::Books;
use super::replayer::Replayer;
use crate::books::history::copies::Origin;
use crate::books::history::{Action, DAMAGED, History, Start, Timeline, runs_text, time_text};
use crate::books::state::Places;
use crate::books::state::saved::Saved;
use crate::run::apply;
use crate::run::effects::{Content, Effect};
use pasc_console::duties::{self, Duty};
use pasc_console::exit::{Failed, twice_with_files};
use pasc_console::report::{count, say};
use pasc_host::sides::twice;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

/// Forgets the runs before this one.
pub fn forget(places: &[Places; 2], before: [u64; 2]) -> Result<(), Failed> {
    let books = Books::lock(places)?;
    books.require_entry()?;
    let timelines = books.timelines([None; 2])?;
    let has_work = twice(DAMAGED.0, |side| {
        let (timeline, before) = (&timelines[side], before[side]);
        let next = timeline.last() + 1;
        if before > next {
            return Err(Failed::usage(format!(
                "there is no run {before}; to forget all runs, name the next one, which is {next}"
            )));
        }
        let has_leftovers = timeline.start.previous_state.is_some()
            || before == next && !timeline.replaced.is_empty();
        Ok(before > timeline.first() || before == timeline.first() && has_leftovers)
    })?;
    duties::tick_off_if(Duty::Forgetting, |side| !has_work[side]);
    if has_work[0] {
        move_start(books, &timelines, before)?;
    } else {
        drop(books);
    }
    let deleted = prune(places)?;
    say(format!("deleted {}", count(deleted, "file")));

    Ok(())
}

/// Acts on `keep-history`.
pub fn forget_older(places: &[Places; 2], keeps: [Duration; 2]) -> Result<(), Failed> {
    let books = Books::lock(places)?;
    let timelines = books.timelines([None; 2])?;
    let before = [0, 1].map(|side| {
        let oldest = SystemTime::now()
            .checked_sub(keeps[side])
            .map(time_text)
            .unwrap_or_default();
        let timeline = &timelines[side];
        timeline.first()
            + timeline
                .runs
                .iter()
                .take_while(|run| run.time <= oldest)
                .count() as u64
    });
    // A second can end between the sides' looks at the clock.
    let before = before[0].min(before[1]);
    if timelines.iter().any(|timeline| before <= timeline.first()) {
        for duty in [Duty::Forgetting, Duty::Pruning] {
            duties::tick_off_if(duty, |side| before <= timelines[side].first());
        }
        return Ok(());
    }
    move_start(books, &timelines, [before; 2])?;
    prune(places).map(drop)
}

fn move_start(mut books: Books, timelines: &[Timeline; 2], before: [u64; 2]) -> Result<(), Failed> {
    let forgotten = (before[0] - timelines[0].first()) as usize;
    // To forget all runs takes no replay, so it also works if a copy is lost.
    let start = if forgotten == timelines[0].runs.len() {
        books.present.duplicate()
    } else {
        let mut replayer = Replayer::at_start(&books.histories, timelines)?;
        replayer.reproduce_all(timelines, 0..forgotten)?;
        replayer.saved
    };
    if start.headers[1].runs + 1 != before[1] {
        return Err(DAMAGED.into());
    }
    let states = keep_state(&mut books.histories, &start)?;
    drop(start);
    let entries = books.entries(Action::Forget, |side, entry| {
        let runs = before[side] - 1;
        entry.summary = format!("forgets the runs before {}", before[side]);
        entry.start = Some(Start {
            runs,
            state: Some(states[side].clone()),
            previous_state: None,
        });
    })?;
    let folder = books.history().folder.display();
    let report = format!(
        "{folder} now keeps {}",
        runs_text(before[0], timelines[0].last())
    );
    let present = std::mem::take(&mut books.present);
    books.commit(entries, &present, None, &report)
}

/// Makes a state pending for a copy, and returns each side's digest of it.
fn keep_state(histories: &mut [History; 2], state: &Saved) -> Result<[String; 2], Failed> {
    let mut bytes = Vec::new();
    state.of_side(0).write_to(&mut bytes).map_err(Failed::io)?;
    let bytes = Arc::<[u8]>::from(bytes);
    let digests = twice_with_files(DAMAGED.0, |side| {
        Ok(histories[side]
            .copies
            .add(Origin::bytes("the new start", bytes.clone()))?
            .sha256)
    })?;
    // This comes last, so that it covers the bytes that the digests stand for.
    if !state.of_side(1).is_in(&mut &*bytes).map_err(Failed::io)? {
        return Err(DAMAGED.into());
    }
    Ok(digests)
}

/// Deletes the copies that no kept run needs, and returns their number. It takes the lock again, because a commit gives that up.
fn prune(places: &[Places; 2]) -> Result<usize, Failed> {
    let books = Books::lock(places)?;
    let timelines = books.timelines([None; 2])?;
    let histories = &books.histories;
    let mut deleted = 0;
    apply(Vec::new(), |side| {
        let (copies, needed) = (&histories[side].copies, timelines[side].copies());
        let mut all = copies.all()?;
        all.retain(|(sha256, path)| !needed.contains(sha256) || *path != copies.path(sha256));
        deleted = all.len();
        let removals = all.into_iter().map(|(_, path)| Effect::Remove(path));
        Ok(removals.chain([Effect::TickOff(Duty::Pruning)]).collect())
    })?;
    Ok(deleted)
}
