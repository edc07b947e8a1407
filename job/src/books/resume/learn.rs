//! Takes the digests of counted files again: for a state of format 1, which has none, and after a change to how they are taken.

use super::content::{Found, Part};
use super::survey::Survey;
use crate::books::digest::Digest;
use crate::books::history::copies::Copies;
use crate::books::identity::entries::{Entry, Stored, entry, file_of};
use crate::books::identity::shapes::Shapes;
use crate::books::identity::versions::{KeptFile, Rows, Version};
use crate::books::identity::{Learned, Origin, Seen, type_stamps};
use crate::books::state::format::{CountedFile, Header};
use crate::describe::doubts::some_of;
use crate::describe::options::files::{Overlap, Scope};
use crate::describe::plan::Plan;
use crate::read::feed::Source;
use foldhash::HashMap;
use pasc_console::exit::Failed;
use pasc_traces::doubt::{Cause, Doubt};
use pasc_traces::shown;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

/// Returns a survey that has what the state knows. It learns from the `found` files, and from any of the `copies` that it needs.
pub(super) fn recall(
    plan: &Plan,
    (header, entries): (&Header, &mut Stored),
    found: &[Found],
    copies: Option<&Copies>,
) -> Result<Survey, Failed> {
    let mut memory = Memory::new(plan, header);
    memory.forget_outdated(entries);
    let kept = copies
        .map(|copies| memory.copies_to_learn(copies))
        .unwrap_or_default();
    let sources = &plan.reading.sources;
    let found = found
        .iter()
        .chain(&kept)
        .filter(|it| !sources[it.source].identity.is_table);
    let mut found = Vec::from_iter(found);
    found.sort_by_key(|it| it.source);
    memory.learn(&found)?;
    entries.add(std::mem::take(&mut memory.entries));
    Ok(memory.into_survey())
}

/// What a state knows of its files.
struct Memory<'a> {
    plan: &'a Plan,
    header: &'a Header,
    files: Vec<CountedFile>,
    places: Vec<Option<PathBuf>>,
    shapes: Shapes,
    /// The files whose digests were taken in another way, each with its input if the job still has that.
    forgotten: BTreeMap<usize, Option<usize>>,
    /// Those of them that would let an overlap go unnoticed.
    outdated: BTreeSet<usize>,
    /// The entries that have been learned again.
    entries: Vec<Entry>,
    /// For each source of records: how often each has been learned.
    totals: BTreeMap<(usize, Option<PathBuf>), HashMap<Digest, u64>>,
    /// Has the files from which they were learned.
    survey: Survey,
}

impl<'a> Memory<'a> {
    fn new(plan: &'a Plan, header: &'a Header) -> Memory<'a> {
        let reading = &plan.reading;
        Memory {
            plan,
            header,
            files: header.files.clone(),
            places: header
                .files
                .iter()
                .map(|it| reading.locator.place(&it.file))
                .collect(),
            shapes: header
                .setup
                .as_ref()
                .map(|it| it.shapes.clone())
                .unwrap_or_default(),
            forgotten: BTreeMap::new(),
            outdated: BTreeSet::new(),
            entries: Vec::new(),
            totals: BTreeMap::new(),
            survey: Survey {
                relearned: vec![Vec::new(); reading.sources.len()],
                ..Survey::default()
            },
        }
    }

    /// Drops the digests that can no longer be compared.
    fn forget_outdated(&mut self, entries: &mut Stored) {
        let reading = &self.plan.reading;
        let sources = &reading.sources;
        let stamps = BTreeSet::from_iter(
            type_stamps(&self.plan.subjects[0].program).map(|(_, stamp)| stamp),
        );
        for (index, file) in self.files.iter_mut().enumerate() {
            let Some(learned) = &mut file.learned else {
                continue;
            };
            let is_alike = |source: &Source| source.identity.recipe == learned.recipe;
            let is_heir = |source: &Source| {
                is_alike(source)
                    && reading.locator.has_taken_over(
                        &source.identity.input,
                        &source.files,
                        &file.file,
                    )
            };
            let named = sources
                .iter()
                .position(|it| it.identity.input == learned.input);
            let source = named.or_else(|| sources.iter().position(is_heir));
            // The files of an input that is gone may belong to one that has changed its name and its settings.
            let is_current =
                named.map_or(sources.iter().any(is_alike), |it| is_alike(&sources[it]));
            let identity = source.map(|it| &sources[it].identity);
            if let Some(identity) = identity {
                learned.input.clone_from(&identity.input);
            }
            if is_current && learned.types.is_subset(&stamps) {
                continue;
            }
            if learned.entries > 0 && identity.is_none_or(|it| it.overlap != Some(Overlap::Count)) {
                self.outdated.insert(index);
            }
            self.forgotten.insert(index, source);
            file.learned = None;
        }
        if !self.forgotten.is_empty() {
            entries.retain(|it| !self.forgotten.contains_key(&file_of(it)));
        }
        // A state of format 1 has no digests at all.
        let compares = |source: &Source| {
            !source.identity.is_table && source.identity.overlap != Some(Overlap::Count)
        };
        if self.header.setup.is_none() && sources.iter().any(compares) {
            let with_records = (0..self.files.len()).filter(|it| self.files[*it].records > 0);
            self.outdated.extend(with_records);
        }
    }

    fn copies_to_learn(&self, copies: &Copies) -> Vec<Found> {
        let found = self.forgotten.iter().filter_map(|(index, source)| {
            let file = &self.files[*index];
            let kept = KeptFile::new(
                file.file.clone(),
                Version {
                    rows: None,
                    ..file.version()
                },
            );
            let source = source.filter(|_| copies.has(&file.sha256))?;
            Some(Found::of_copy(&self.plan.reading, source, &kept))
        });
        found.collect()
    }

    /// Learns the records of each file that has none, and is among these.
    fn learn(&mut self, found: &[&Found]) -> Result<(), Failed> {
        if self.files.iter().all(|file| file.learned.is_some()) {
            return Ok(());
        }
        let counted = BTreeSet::from_iter(self.header.files.iter().map(|it| &it.sha256));
        let new = Vec::from_iter(found.iter().filter(|it| !counted.contains(it.sha256())));
        let mut equal = BTreeMap::<_, Vec<&Found>>::new();
        for file in found {
            equal.entry(file.sha256()).or_default().push(file);
        }
        for (index, old) in self.header.files.iter().enumerate() {
            if self.files[index].learned.is_some() {
                continue;
            }
            let place = &self.places[index];
            let own_source = self.forgotten.get(&index).copied().flatten();
            let mut hit = equal.get_mut(&old.sha256).map(|equal| {
                // Two inputs can have counted the same file.
                let is_own = |it: &&Found| {
                    it.place == *place && own_source.is_none_or(|own| own == it.source)
                };
                let file = equal.remove(equal.iter().position(is_own).unwrap_or(0));
                equal.push(file);
                (file, Part::Whole)
            });
            for file in &new {
                // A log of the last run may have grown before it got another name.
                let may_have_grown = file.place == *place || old.run == self.header.runs;
                if hit.is_none() {
                    hit = file
                        .part_of(old, may_have_grown)?
                        .map(|part| (**file, part));
                }
            }
            let sources = &self.plan.reading.sources;
            if let Some((file, part)) = hit
                && sources[file.source].identity.reads_sheet(&old.sheet)
            {
                self.learn_from(index, file, part);
            }
        }
        Ok(())
    }

    fn learn_from(&mut self, index: usize, file: &Found, part: Part) {
        let reading = &self.plan.reading;
        let whose = self.plan.processes();
        let whole = Version {
            rows: None,
            ..file.kept.version.clone()
        };
        // An old file may no longer fit the program.
        let Ok((all, finished)) = reading.digests(
            file.source,
            &file.path,
            file.is_copy.then_some(&whole),
            &whose,
        ) else {
            return;
        };
        let old = &self.header.files[index];
        let all = Rows::select(old.rows.as_ref(), all);
        let rows = old.learned.as_ref().map_or(old.records, |it| it.rows);
        let further = all.len().saturating_sub(rows as usize);
        let digests = match part {
            Part::Whole => &all[..],
            Part::Start => &all[..all.len() - further],
            Part::End => &all[further..],
        };
        if digests.is_empty() {
            return;
        }
        let identity = &reading.sources[file.source].identity;
        let mut learned = Learned::of(identity, digests);
        learned.entries = self.add_entries(index, file, digests, old.records == rows);
        learned.cover(&finished.outline, &whose);
        self.files[index].learned = Some(learned);
        if let (None, Part::Whole, Some(shape)) = (&self.header.setup, part, &finished.shape) {
            self.shapes.add(&identity.input, "", shape);
        }
        // This version has all records of the earlier ones.
        let is_covered = |it: &usize| *it < index && self.places[*it] == self.places[index];
        let grows = !identity.reuses_name && file.place.is_some() && old.replaced.is_none();
        self.outdated
            .retain(|it| *it != index && !(grows && is_covered(it)));
        self.survey.note_read(file);
        let kept = KeptFile {
            seen_as: file.kept.seen_as.clone(),
            ..KeptFile::new(file.kept.file.clone(), whole)
        };
        self.survey.relearned[file.source].push(kept);
    }

    /// Returns their number. Unless all records of the file have counted, it gets only those that no earlier file has.
    fn add_entries(
        &mut self,
        index: usize,
        file: &Found,
        digests: &[Digest],
        all_count: bool,
    ) -> u64 {
        let identity = &self.plan.reading.sources[file.source].identity;
        let place = file
            .place
            .as_ref()
            .filter(|_| identity.scope == Some(Scope::Folder));
        let folder = place.and_then(|it| Some(it.parent()?.to_owned()));
        let totals = self.totals.entry((file.source, folder)).or_default();
        let mut copies = HashMap::<_, u64>::default();
        let before = self.entries.len();
        for digest in digests {
            let copies = copies.entry(*digest).or_default();
            let total = totals.entry(*digest).or_default();
            *copies += 1;
            if all_count || *copies > *total {
                *total += 1;
                self.entries.push(entry(*digest, index));
            }
        }
        (self.entries.len() - before) as u64
    }

    fn name(&self, file: &CountedFile) -> String {
        match &*file.file {
            "-" => "stdin".to_owned(),
            name => shown(&self.plan.reading.folder.join(name), "stdin"),
        }
    }

    fn names<'f>(&self, files: impl Iterator<Item = &'f CountedFile>) -> Option<String> {
        some_of(&Vec::from_iter(
            files.map(|it| format!("{} of run {}", self.name(it), it.run)),
        ))
    }

    fn into_survey(mut self) -> Survey {
        let mut survey = std::mem::take(&mut self.survey);
        let is_first = self.header.setup.is_none();
        if let Some(names) = self.names(self.outdated.iter().map(|index| &self.files[*index])) {
            let reason = if is_first {
                "the state does not have its records yet"
            } else {
                "a message or a setting such as `key` has changed"
            };
            let text = format!(
                "{reason}, so pasc must read the counted files again, but these are gone, changed or unreadable: {names}"
            );
            let hint = "put back those that a new export can overlap with, under any name that the input matches";
            survey
                .doubts
                .push(Doubt::new(Cause::UnlearnedFile, None, text).with_hints([hint]));
        }
        // A run must save what it has learned from a file that was put back.
        let mut files = self.header.files.iter().zip(&self.files);
        survey.has_news =
            !is_first && files.any(|(old, new)| old.learned.is_none() && new.learned.is_some());
        let reading = &self.plan.reading;
        let places = std::mem::take(&mut self.places);
        let seen = self.files.iter().zip(places).map(|(file, place)| {
            let learned = file.learned.clone().unwrap_or_default();
            let mut identities = reading.sources.iter().map(|source| &source.identity);
            let identity = identities.find(|it| it.input == learned.input);
            Seen {
                name: self.name(file),
                is_astray: identity
                    .is_some_and(|it| reading.locator.is_astray(it, place.as_deref())),
                is_retracted: file.replaced.is_some(),
                place,
                sheet: file.sheet.clone(),
                origin: Origin::EarlierRun(file.run),
                learned,
            }
        });
        survey.seen = seen.collect();
        survey.shapes = self.shapes;
        survey.counted = self.files;
        survey
    }
}
