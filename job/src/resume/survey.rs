//! Decides which files a run reads. It skips those that the state has as they are, and leaves the records of the others to the
//! feed's ledger.

use super::content::{Found, has_records};
use super::learn::Memory;
use crate::doubts::some_of;
use crate::identity::Known;
use crate::identity::entries::{Entries, Entry};
use crate::identity::places::{PIPE, place_of};
use crate::job::{Input, Job};
use crate::options::files::Overlap;
use crate::plan::Plan;
use crate::state::format::{CountedFile, Header};
use foldhash::HashMap;
use pasc_console::exit::{Code, Failed};
use pasc_console::report::count;
use pasc_traces::doubt::{Cause, Doubt};
use pasc_traces::shown;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

#[derive(Default, PartialEq)]
pub(super) struct Survey {
    /// The files to read, for each input.
    pub(super) files: Vec<Vec<PathBuf>>,
    /// The same files as the state is to remember them, but without their records. An input that repeats has none.
    pub(super) expected: Vec<Vec<CountedFile>>,
    /// The files of the state, with what has been learned about them.
    pub(super) counted: Vec<CountedFile>,
    pub(super) known: Known,
    pub(super) doubts: Vec<Doubt>,
    pub(super) notes: Vec<String>,
    pub(super) has_news: bool,
    pub(super) empty_files: Vec<(String, SystemTime)>,
}

/// What a survey works with.
struct Surveyor<'a> {
    plan: &'a Plan,
    header: &'a Header,
    /// The indices of the counted files, by their SHA-256 and by their place.
    by_digest: BTreeMap<String, Vec<usize>>,
    by_place: BTreeMap<PathBuf, Vec<usize>>,
    survey: Survey,
}

impl Survey {
    pub(super) fn of(
        job: &Job,
        plan: &Plan,
        header: &Header,
        entries: Vec<Entry>,
    ) -> Result<Survey, Failed> {
        let found = Found::all(&plan.reading)?;
        let mut memory = Memory::new(plan, header, entries);
        memory.learn(&found)?;
        let mut surveyor = Surveyor::new(plan, header, memory.into_survey());
        let (mut skipped, mut quiet) = (Vec::new(), Vec::new());
        for (index, input) in job.inputs.iter().enumerate() {
            let (mut files, mut expected, mut news) = (Vec::new(), Vec::new(), BTreeSet::new());
            let mut listed = BTreeSet::new();
            for file in found.iter().filter(|file| file.source == index) {
                if !listed.insert((&file.place, &file.content.sha256)) || surveyor.is_known(file)? {
                    skipped.push(shown(&file.path, "stdin"));
                    continue;
                }
                news.extend(surveyor.is_news(file)?.then_some(&*file.path));
                files.push(file.path.clone());
                expected.push(file.counted(header.runs + 1));
            }
            if input.history.repeats {
                files.clone_from(&input.files);
            } else {
                quiet.extend(quiet_patterns(input, &news));
            }
            surveyor.survey.has_news |= !news.is_empty();
            surveyor.survey.files.push(files);
            surveyor.survey.expected.push(expected);
        }
        let mut survey = surveyor.survey;
        survey.look_for(&header.later_files, &plan.reading.folder);
        // After going back, the results are still those of the run that was taken back.
        survey.has_news |= !header.later_files.is_empty();
        if let Some(names) = some_of(&skipped) {
            let files = count(skipped.len(), "file");
            let note = format!("note: skipped {files} that the state has already: {names}");
            survey.notes.push(note);
        }
        for (input, text) in quiet {
            if input.history.required {
                let text = format!("{text}; check that its export has arrived");
                survey.doubts.push(Doubt::new(Cause::QuietInput, text));
            } else {
                survey.notes.push(format!("note: {text}"));
            }
        }
        if !survey.has_news {
            let text = "there is nothing new to count, so no file is written; check that the latest export has arrived";
            survey.doubts.push(Doubt::new(Cause::NothingNew, text));
        }
        Ok(survey)
    }

    /// Each file of a run that was taken back must come again, under its name or with its content.
    fn look_for(&mut self, later_files: &[CountedFile], folder: &Path) {
        let new = || {
            self.expected
                .iter()
                .flatten()
                .filter(|_| !later_files.is_empty())
        };
        let digests = BTreeSet::from_iter(new().map(|it| &it.sha256));
        let places = BTreeSet::from_iter(new().map(|it| place_of(folder, &it.file)));
        for file in later_files {
            if !digests.contains(&file.sha256) && !places.contains(&place_of(folder, &file.file)) {
                let text = format!(
                    "run {} was taken back, but its file {} is missing; put it back, unless its records must no longer count",
                    file.run,
                    shown(Path::new(&file.file), "stdin")
                );
                self.doubts.push(Doubt::new(Cause::MissingFile, text));
            }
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

impl<'a> Surveyor<'a> {
    fn new(plan: &'a Plan, header: &'a Header, survey: Survey) -> Surveyor<'a> {
        let (mut by_digest, mut by_place) =
            (BTreeMap::<_, Vec<_>>::new(), BTreeMap::<_, Vec<_>>::new());
        for (index, (file, seen)) in survey.counted.iter().zip(&survey.known.files).enumerate() {
            by_digest
                .entry(file.sha256.clone())
                .or_default()
                .push(index);
            if let Some(place) = &seen.place {
                by_place.entry(place.clone()).or_default().push(index);
            }
        }
        Surveyor {
            plan,
            header,
            by_digest,
            by_place,
            survey,
        }
    }

    /// Whether a file certainly has no new record.
    fn is_known(&mut self, file: &Found) -> Result<bool, Failed> {
        let identity = &self.plan.reading.sources[file.source].identity;
        let folder = |place: &Option<PathBuf>| Some(place.as_ref()?.parent()?.to_owned());
        let mut equal = self
            .by_digest
            .get(&file.content.sha256)
            .into_iter()
            .flatten();
        let is_same = |index: &usize| {
            let seen = &self.survey.known.files[*index];
            file.place.is_some() && seen.place == file.place
                || identity.overlap == Some(Overlap::Skip)
                    && !identity.is_forced(&file.path)
                    && seen.learned.input == identity.input
                    && folder(&seen.place) == folder(&file.place)
        };
        if equal.any(is_same) {
            return Ok(true);
        }
        if identity.reuses_name || identity.is_forced(&file.path) {
            return Ok(false);
        }
        let versions = file.place.as_ref().and_then(|it| self.by_place.get(it));
        let is_own = |index: &usize| {
            let learned = self.survey.counted[*index].learned.as_ref();
            learned.is_none_or(|it| it.input == identity.input)
        };
        let versions = Vec::from_iter(versions.into_iter().flatten().copied().filter(is_own));
        self.compare_versions(file, &versions)
    }

    /// A file with a known name must still have the records that it has brought. Returns whether it has no others.
    fn compare_versions(&mut self, file: &Found, versions: &[usize]) -> Result<bool, Failed> {
        let Some(last) = versions.last().map(|index| &self.survey.counted[*index]) else {
            return Ok(false);
        };
        let (name, run) = (shown(&file.path, "stdin"), last.run);
        let text = format!(
            "{name} has changed since run {run} counted it\n   \
             = if it corrects that file, first go back to a state from before run {run}\n   \
             = if each export has this name, set `reuses-name = true` for its input; for a table that every run reads, set `repeats = true`"
        );
        // Without its earlier records, there is no safe way to go on.
        let learned = last
            .learned
            .as_ref()
            .ok_or_else(|| Failed::new(Code::Found, text.clone()))?;
        let reading = &self.plan.reading;
        let (digests, _) = reading.digests(file.source, &file.path, &self.plan.processes())?;
        let mut copies = HashMap::<_, u64>::default();
        digests
            .iter()
            .for_each(|it| *copies.entry(*it).or_default() += 1);
        let entries = Entries::new(self.survey.known.entries.clone());
        let mut kept = 0;
        for (digest, count) in copies {
            let own = entries.with_id(digest).filter(|(other, at)| {
                *other == digest && versions.binary_search(&(at.file as usize)).is_ok()
            });
            kept += count.min(own.count() as u64);
        }
        let brought = versions
            .iter()
            .map(|it| self.survey.known.files[*it].learned.entries);
        if kept < brought.sum() {
            self.survey
                .doubts
                .push(Doubt::new(Cause::ChangedFile, text));
            return Ok(false);
        }
        let sum = digests
            .iter()
            .fold(0_u64, |sum, it| sum.wrapping_add(it.start()));
        Ok((digests.len() as u64, sum) == (learned.rows, learned.sum))
    }

    fn is_news(&mut self, file: &Found) -> Result<bool, Failed> {
        let whose = self.plan.subjects[0].whose();
        if file.name == PIPE || has_records(&self.plan.reading, file, whose) {
            return Ok(true);
        }
        // Only the time at which it was written tells one quiet day from the next.
        let written = file.path.metadata().and_then(|found| found.modified());
        let empty = (
            file.name.clone(),
            written.map_err(|error| file.unreadable(&error))?,
        );
        let is_news = !self.header.empty_files.contains(&empty);
        self.survey.empty_files.push(empty);
        Ok(is_news)
    }
}
