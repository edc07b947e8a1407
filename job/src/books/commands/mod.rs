//! The commands that work on the history of a job. Each is a [replay](replayer) of its runs. `docs/reference/history.md` has the rules.
//!
//! As in a run, each of two sides reads and decides for itself, and only what both have found is committed or reported.

mod corrections;
mod forget;
mod growth;
mod rebuild;
mod recount;
mod replayer;
mod results;
mod study;
mod undo;
mod verify;
mod wishes;

pub use forget::{forget, forget_older};
pub use rebuild::rebuild;
pub use recount::{Changes, Hooks, recount};
pub use study::{Question, ask, export};
pub use undo::undo;
pub use verify::verify;
pub use wishes::{Extent, Wishes};

use crate::books::history::{self, Action, DAMAGED, Entry, History, Timeline};
use crate::books::state::commit;
use crate::books::state::saved::Saved;
use crate::books::state::{self, Places};
use crate::run::apply;
use crate::run::code_check;
use crate::run::effects::Effect;
use pasc_console::draft::Draft;
use pasc_console::duties::{self, Duty};
use pasc_console::exit::{Code, Failed, twice_with_files};
use replayer::Replayed;

/// The state of a job with its history.
pub struct Books {
    histories: [History; 2],
    present: Saved,
    /// Set if the command may change them.
    lock: Option<Draft>,
}

/// A replayed run whose results are to replace their files.
#[derive(Clone, Copy)]
struct Renewal<'a> {
    run: &'a Replayed,
    /// Each side's `--replace`.
    replaces: [bool; 2],
}

impl Books {
    /// Other commands can change the books meanwhile.
    pub fn read(places: &[Places; 2]) -> Result<Books, Failed> {
        let (histories, present) = state::open(places, None)?;
        let books = Books {
            histories,
            present,
            lock: None,
        };
        books.require_entry().map(|()| books)
    }

    fn lock(places: &[Places; 2]) -> Result<Books, Failed> {
        let lock = commit::lock(places)?;
        let (histories, present) = state::open(places, Some(&lock))?;
        Ok(Books {
            histories,
            present,
            lock: Some(lock),
        })
    }

    pub fn history(&self) -> &History {
        &self.histories[0]
    }

    /// That of each side.
    pub fn histories(&self) -> &[History; 2] {
        &self.histories
    }

    fn require_entry(&self) -> Result<(), Failed> {
        let history = self.history();
        if history.last.is_some() {
            return Ok(());
        }
        let state = history.places.state.display();
        Err(Failed::new(
            Code::Found,
            format!("{state} has no history yet; its next run starts one"),
        ))
    }

    /// Each side's timeline after an entry, or after the last.
    pub fn timelines(&self, after: [Option<u64>; 2]) -> Result<[Timeline; 2], Failed> {
        let histories = &self.histories;
        twice_with_files(DAMAGED.0, |side| histories[side].timeline(after[side]))
    }

    /// Fails if an earlier timeline needs copies that were deleted on purpose.
    fn require_copies(&self, earlier: &Timeline) -> Result<(), Failed> {
        let history = self.history();
        let present = history.timeline(None)?;
        let is_whole = || earlier.copies().iter().all(|it| history.copies.has(it));
        if present.start.runs <= earlier.start.runs || is_whole() {
            return Ok(());
        }
        Err(Failed::usage(format!(
            "that needs runs that the history has forgotten; it keeps {}",
            present.kept()
        )))
    }

    /// Each side's next entry. `make` gets the side, and the entry as far as it follows from the history.
    fn entries(
        &self,
        action: Action,
        make: impl Fn(usize, &mut Entry),
    ) -> Result<[Entry; 2], Failed> {
        let times = history::now(&self.histories)?;
        Ok([0, 1].map(|side| {
            let runs = self.present.headers[side].runs;
            let mut entry =
                self.histories[side].next_entry(action, String::new(), &times[side], runs);
            make(side, &mut entry);
            entry
        }))
    }

    /// Commits an entry, after the results of a replayed run, and then says `report`.
    fn commit(
        mut self,
        entries: [Entry; 2],
        saved: &Saved,
        renewal: Option<Renewal>,
        report: &str,
    ) -> Result<(), Failed> {
        let histories = &self.histories;
        apply(Vec::from_iter(&mut self.lock), |side| {
            let history = &histories[side];
            let entry = &entries[side];
            let mut commit = history.commit(entry, saved.of_side(side))?;
            if let Some(Renewal { run, replaces }) = renewal {
                run.add_results(side, history, replaces[side], &mut commit)?;
            }
            if entry.action == Action::Recount {
                let outcome = &renewal.ok_or(DAMAGED)?.run.outcome;
                if entry.runs.last() != Some(&outcome.runs[side]) {
                    return Err(DAMAGED.into());
                }
                commit
                    .devices
                    .insert(0, ("-".into(), outcome.stdout[side].clone()));
            }
            commit.sequel.insert(0, Effect::Say(report.to_owned()));
            Ok(commit.effects(match entry.action {
                Action::Forget => Duty::Forgetting,
                _ => Duty::History,
            }))
        })
    }

    /// Gives a state that has no history one that starts from it.
    fn start(mut self) -> Result<(), Failed> {
        let runs = self.present.headers[0].runs;
        let entries = self.entries(Action::Start, |side, entry| {
            entry.summary = format!(
                "starts from the state after run {}",
                self.present.headers[side].runs
            );
        })?;
        let report = format!(
            "{} starts from the state after run {runs}",
            self.history().folder.display()
        );
        let present = std::mem::take(&mut self.present);
        self.commit(entries, &present, None, &report)
    }
}

/// Acts on `--new-history`.
pub fn start_history(places: &[Places; 2]) -> Result<(), Failed> {
    let books = Books::lock(places)?;
    if books.history().last.is_some() {
        duties::tick_off_if(Duty::History, |side| books.histories[side].last.is_some());
        return Ok(());
    }
    books.start()
}

/// A flipped bit, or a command that runs at the same time, must not make sound books look wrong. So a failure counts only if it recurs.
fn confirmed<T>(mut attempt: impl FnMut() -> Result<T, Failed>) -> Result<T, Failed> {
    let first = match attempt() {
        Err(failed) if failed.code != Code::Trap => failed,
        ended => return ended,
    };
    code_check::check()?;
    match attempt() {
        Err(again) if again != first => Err(DAMAGED.into()),
        ended => ended,
    }
}
