//! Decides which files a run reads. It skips those that the state has as they are, and leaves the records of the others to the
//! feed's ledger.

use super::content::{Found, has_records};
use super::learn::recall;
use super::versions::{Comparison, Counted};
use crate::books::history::copies::Copies;
use crate::books::history::{History, Missing, Run};
use crate::books::identity::Seen;
use crate::books::identity::entries::Stored;
use crate::books::identity::places::PIPE;
use crate::books::identity::shapes::Shapes;
use crate::books::identity::versions::KeptFile;
use crate::books::state::format::{CountedFile, Header};
use crate::describe::doubts::some_of;
use crate::describe::job::{Input, Job};
use crate::describe::plan::Plan;
use pasc_console::exit::Failed;
use pasc_console::report::count;
use pasc_traces::doubt::{Cause, Doubt};
use pasc_traces::shown;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

#[derive(Default, PartialEq)]
pub(crate) struct Survey {
    /// The files to read, for each input.
    pub(super) files: Vec<Vec<PathBuf>>,
    /// The same files as the history is to list them, and those from which records were learned again.
    pub(super) kept: Vec<Vec<KeptFile>>,
    pub(super) relearned: Vec<Vec<KeptFile>>,
    /// Each of those that is not a copy yet: its input, its path and its SHA-256.
    pub(super) to_copy: Vec<(usize, PathBuf, String)>,
    /// The files of the state, with what has been learned about them, for the header and for the ledger.
    pub(crate) counted: Vec<CountedFile>,
    pub(super) seen: Vec<Seen>,
    pub(super) shapes: Shapes,
    pub(crate) changed: Vec<Changed>,
    /// The files that have only gained records.
    pub(crate) grown: Vec<Changed>,
    pub(super) doubts: Vec<Doubt>,
    pub(super) notes: Vec<String>,
    pub(super) has_news: bool,
    pub(super) empty_files: Vec<(String, SystemTime)>,
}

/// A file that has other records than it had under its name.
#[derive(PartialEq)]
pub(crate) struct Changed {
    pub(crate) source: usize,
    pub(crate) path: PathBuf,
    pub(crate) kept: KeptFile,
    /// The indices of its versions among the counted files.
    pub(crate) versions: Vec<usize>,
}

impl Survey {
    pub(super) fn of(
        job: &Job,
        plan: &Plan,
        (header, entries): (&Header, &mut Stored),
        history: &History,
    ) -> Result<Survey, Failed> {
        let found = Found::all(&plan.reading)?;
        let mut survey = recall(plan, (header, entries), &found, Some(&history.copies))?;
        let (counted, seen) = (
            std::mem::take(&mut survey.counted),
            std::mem::take(&mut survey.seen),
        );
        let known = Counted::new(plan, &found, (&counted, &seen), entries, &history.copies);
        let (mut skipped, mut quiet) = (Vec::new(), Vec::new());
        for (index, input) in job.inputs.iter().enumerate() {
            let mut read = Vec::new();
            let mut news = BTreeSet::new();
            let mut listed = BTreeSet::new();
            for file in found.iter().filter(|file| file.source == index) {
                if input.history.repeats {
                    read.push(file);
                } else if !listed.insert((&file.place, file.sha256()))
                    || survey.is_known(file, &known)?
                {
                    skipped.push(shown(&file.path, "stdin"));
                } else {
                    news.extend(survey.is_news(file, plan, header)?.then_some(&*file.path));
                    read.push(file);
                }
            }
            if !input.history.repeats {
                quiet.extend(quiet_patterns(input, &news));
            }
            survey.has_news |= !news.is_empty();
            survey
                .files
                .push(read.iter().map(|file| file.path.clone()).collect());
            survey
                .kept
                .push(read.iter().map(|file| file.kept.clone()).collect());
            read.iter().for_each(|file| survey.note_read(file));
        }
        (survey.counted, survey.seen) = (counted, seen);
        survey.look_for_missing(job, plan, header, history);
        survey.report(&skipped, quiet);
        Ok(survey)
    }

    /// A replay reads exactly the files of its run.
    pub(super) fn of_replay(
        plan: &Plan,
        run: &Run,
        state: (&Header, &mut Stored),
        copies: Option<&Copies>,
    ) -> Result<Survey, Failed> {
        let mut found = Vec::new();
        for (index, input) in run.inputs.iter().enumerate() {
            found.extend(
                input
                    .relearned
                    .iter()
                    .map(|file| Found::of_copy(&plan.reading, index, file)),
            );
        }
        let mut survey = recall(plan, state, &found, copies)?;
        survey.files = plan
            .reading
            .sources
            .iter()
            .map(|source| source.files.clone())
            .collect();
        Ok(survey)
    }

    pub(super) fn note_read(&mut self, file: &Found) {
        if !file.is_copy {
            self.to_copy
                .push((file.source, file.path.clone(), file.sha256().clone()));
        }
    }

    /// Whether a file certainly has no new record.
    fn is_known(&mut self, file: &Found, known: &Counted) -> Result<bool, Failed> {
        let changed = |versions| Changed {
            source: file.source,
            path: file.path.clone(),
            kept: file.kept.clone(),
            versions,
        };
        match known.compare(file)? {
            Comparison::Known => return Ok(true),
            Comparison::New => {}
            Comparison::Grown(versions) => self.grown.push(changed(versions)),
            Comparison::Changed(versions, doubt) => {
                self.doubts.push(doubt);
                self.changed.push(changed(versions));
            }
        }
        Ok(false)
    }

    fn is_news(&mut self, file: &Found, plan: &Plan, header: &Header) -> Result<bool, Failed> {
        if file.kept.file == PIPE || has_records(&plan.reading, file, plan.subjects[0].whose()) {
            return Ok(true);
        }
        // Only the time at which it was written tells one quiet day from the next.
        let written = file.path.metadata().and_then(|found| found.modified());
        let empty = (
            file.kept.file.clone(),
            written.map_err(|error| file.unreadable(&error))?,
        );
        let is_news = !header.empty_files.contains(&empty);
        self.empty_files.push(empty);
        Ok(is_news)
    }

    /// Each file of a run that was taken back must come again: with its content, or corrected under a name that is its own.
    fn look_for_missing(&mut self, job: &Job, plan: &Plan, header: &Header, history: &History) {
        let undone = history
            .last
            .as_ref()
            .and_then(|entry| entry.missing.as_ref());
        let earlier = header.later_files.iter().map(|file| Missing {
            run: file.run,
            file: file.file.clone(),
            sha256: file.sha256.clone(),
            needs_content: false,
        });
        let missing = Vec::from_iter(earlier.chain(undone.into_iter().flatten().cloned()));
        // The results are still those of the run that was taken back.
        self.has_news |= undone.is_some() || !missing.is_empty();
        if missing.is_empty() {
            return;
        }
        let locator = &plan.reading.locator;
        let (mut digests, mut places) = (BTreeSet::new(), BTreeSet::new());
        for (input, files) in job.inputs.iter().zip(&self.kept) {
            digests.extend(files.iter().map(|file| &file.version.sha256));
            if !input.history.reuses_name {
                places.extend(files.iter().filter_map(|file| locator.place(&file.file)));
            }
        }
        for file in missing {
            let is_corrected = !file.needs_content
                && locator
                    .place(&file.file)
                    .is_some_and(|it| places.contains(&it));
            if digests.contains(&file.sha256) || is_corrected {
                continue;
            }
            let (run, name) = (file.run, shown(Path::new(&file.file), "stdin"));
            let finding = format!(
                "run {run} was taken back, but its file {name} is missing, or has other content"
            );
            let mut doubt = Doubt::new(Cause::MissingFile, None, finding)
                .with_advice("put it back, unless its records must no longer count");
            if history.copies.has(&file.sha256) {
                let show = history
                    .places
                    .history_command(&format!("show {run} --to FOLDER"));
                doubt
                    .hints
                    .push(format!("{show} writes a copy of it").into());
            }
            self.doubts.push(doubt);
        }
    }

    fn report(&mut self, skipped: &[String], quiet: Vec<(&Input, String)>) {
        if let Some(names) = some_of(skipped) {
            let files = count(skipped.len(), "file");
            self.notes.push(format!(
                "note: skipped {files} that the state has already: {names}"
            ));
        }
        for (input, text) in quiet {
            if input.history.required {
                let doubt = Doubt::new(Cause::QuietInput, None, text);
                self.doubts
                    .push(doubt.with_advice("check that its export has arrived"));
            } else {
                self.notes.push(format!("note: {text}"));
            }
        }
        if !self.has_news {
            let doubt = Doubt::new(
                Cause::NothingNew,
                None,
                "there is nothing new to count, so no file is written",
            );
            self.doubts
                .push(doubt.with_advice("check that the latest export has arrived"));
        }
    }
}

/// A sentence for each pattern of an input that has found none of these files.
fn quiet_patterns<'i>(input: &'i Input, news: &BTreeSet<&Path>) -> Vec<(&'i Input, String)> {
    let mut files = input.files.iter();
    let mut quiet = Vec::new();
    for (pattern, matches) in &input.patterns {
        let own = files.by_ref().take(*matches);
        if own.filter(|file| news.contains(&***file)).count() == 0 {
            let finding = if *matches == 0 {
                "no file for"
            } else {
                "nothing new in"
            };
            let name = &input.name;
            quiet.push((
                input,
                format!("the input `{name}` has {finding} `{pattern}`"),
            ));
        }
    }
    quiet
}
