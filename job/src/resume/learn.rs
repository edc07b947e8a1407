//! Takes the digests of counted files again: for a state of format 1, which has none, and after a change to how they are taken.

use super::content::{Found, Part};
use super::survey::Survey;
use crate::doubts::some_of;
use crate::feed::Source;
use crate::identity::entries::{Entry, entry, file_of};
use crate::identity::places::place_of;
use crate::identity::shapes::Shapes;
use crate::identity::{Known, Learned, Origin, Seen, type_stamps};
use crate::options::files::{Overlap, Scope};
use crate::plan::Plan;
use crate::read::digest::Digest;
use crate::state::format::{CountedFile, Header};
use foldhash::HashMap;
use pasc_console::exit::Failed;
use pasc_traces::doubt::{Cause, Doubt};
use pasc_traces::shown;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

/// What a state knows of its files.
pub(super) struct Memory<'a> {
    plan: &'a Plan,
    header: &'a Header,
    files: Vec<CountedFile>,
    places: Vec<Option<PathBuf>>,
    entries: Vec<Entry>,
    shapes: Shapes,
    /// The files whose digests were taken in another way, and which would let an overlap go unnoticed.
    outdated: BTreeSet<usize>,
    /// For each source of records: how often each has been learned.
    totals: BTreeMap<(usize, Option<PathBuf>), HashMap<Digest, u64>>,
}

impl<'a> Memory<'a> {
    /// Forgets the digests that can no longer be compared.
    pub(super) fn new(plan: &'a Plan, header: &'a Header, mut entries: Vec<Entry>) -> Memory<'a> {
        let (sources, folder) = (&plan.reading.sources, &plan.reading.folder);
        let identities = || sources.iter().map(|source| &source.identity);
        let stamps = BTreeSet::from_iter(type_stamps(&plan.subjects[0].program).map(|it| it.1));
        let (mut files, mut outdated) = (header.files.clone(), BTreeSet::new());
        for (index, file) in files.iter_mut().enumerate() {
            let Some(learned) = &mut file.learned else {
                continue;
            };
            let named = identities().find(|it| it.input == learned.input);
            let alike = || {
                sources
                    .iter()
                    .filter(|it| it.identity.recipe == learned.recipe)
            };
            let own = folder.join(&file.file);
            let is_beside = |it: &&Source| it.files.iter().any(|it| it.parent() == own.parent());
            let identity = named.or_else(|| Some(&alike().find(is_beside)?.identity));
            // The files of an input that is gone may belong to one that has changed its name and its settings.
            let is_current =
                named.map_or(alike().next().is_some(), |it| it.recipe == learned.recipe);
            if let Some(identity) = identity {
                learned.input.clone_from(&identity.input);
            }
            if !is_current || !learned.types.is_subset(&stamps) {
                if learned.entries > 0
                    && identity.is_none_or(|it| it.overlap != Some(Overlap::Count))
                {
                    outdated.insert(index);
                }
                file.learned = None;
            }
        }
        if files != header.files {
            entries.retain(|it| {
                files
                    .get(file_of(it))
                    .is_some_and(|it| it.learned.is_some())
            });
        }
        // Only a job that was changed after 0.1.4 can have this setting, and it says that the files overlap.
        if header.setup.is_none() && identities().any(|it| it.overlap == Some(Overlap::Skip)) {
            outdated.extend(0..files.len());
        }
        Memory {
            plan,
            header,
            places: files.iter().map(|it| place_of(folder, &it.file)).collect(),
            files,
            entries,
            shapes: header
                .setup
                .as_ref()
                .map(|it| it.shapes.clone())
                .unwrap_or_default(),
            outdated,
            totals: BTreeMap::new(),
        }
    }

    /// Learns the records of each file that has none, and is among these.
    pub(super) fn learn(&mut self, found: &[Found]) -> Result<(), Failed> {
        let sorted = self.entries.len();
        let counted = BTreeSet::from_iter(self.header.files.iter().map(|it| &it.sha256));
        let new = Vec::from_iter(
            found
                .iter()
                .filter(|it| !counted.contains(&it.content.sha256)),
        );
        let mut equal = BTreeMap::<_, Vec<_>>::new();
        for file in found {
            equal.entry(&file.content.sha256).or_default().push(file);
        }
        for index in 0..self.files.len() {
            let old = &self.header.files[index];
            if self.files[index].learned.is_some() {
                continue;
            }
            let place = &self.places[index];
            let mut hit = equal.get_mut(&old.sha256).map(|equal| {
                // Two inputs can have counted the same file.
                let best = equal.iter().position(|it| it.place == *place).unwrap_or(0);
                let file = equal.remove(best);
                equal.push(file);
                (file, Part::Whole)
            });
            for file in &new {
                // A log of the last run may have grown before it got another name.
                let may_have_grown = file.place == *place || old.run == self.header.runs;
                if hit.is_none() {
                    hit = file.part_of(old, may_have_grown)?.map(|part| (*file, part));
                }
            }
            if let Some((file, part)) = hit {
                self.learn_from(index, file, part)?;
            }
        }
        if self.entries.len() > sorted {
            self.entries.sort();
        }
        Ok(())
    }

    fn learn_from(&mut self, index: usize, file: &Found, part: Part) -> Result<(), Failed> {
        let (reading, whose) = (&self.plan.reading, self.plan.processes());
        // An old file may no longer fit the program.
        let Ok((all, finished)) = reading.digests(file.source, &file.path, &whose) else {
            return Ok(());
        };
        let (old, identity) = (
            &self.header.files[index],
            &reading.sources[file.source].identity,
        );
        let rows = old.learned.as_ref().map_or(old.records, |it| it.rows);
        let further = all.len().saturating_sub(rows as usize);
        let digests = match part {
            Part::Whole => &all[..],
            Part::Start => &all[..all.len() - further],
            Part::End => &all[further..],
        };
        if digests.is_empty() {
            return Ok(());
        }
        let folder = file
            .place
            .as_ref()
            .filter(|_| identity.scope == Some(Scope::Folder));
        let source = (
            file.source,
            folder.and_then(|it| Some(it.parent()?.to_owned())),
        );
        let totals = self.totals.entry(source).or_default();
        let (mut copies, before) = (HashMap::<_, u64>::default(), self.entries.len());
        for digest in digests {
            let (copies, total) = (
                copies.entry(*digest).or_default(),
                totals.entry(*digest).or_default(),
            );
            *copies += 1;
            if old.records == rows || *copies > *total {
                *total += 1;
                self.entries.push(entry(*digest, index));
            }
        }
        let mut learned = Learned {
            input: identity.input.clone(),
            recipe: identity.recipe,
            rows: digests.len() as u64,
            sum: digests
                .iter()
                .fold(0, |sum, it| sum.wrapping_add(it.start())),
            entries: (self.entries.len() - before) as u64,
            ..Learned::default()
        };
        learned.cover(&finished.outline, &whose);
        self.files[index].learned = Some(learned);
        if let (None, Part::Whole, Some(shape)) = (&self.header.setup, part, &finished.shape) {
            self.shapes.add(&identity.input, "", shape);
        }
        // This version has all records of the earlier ones.
        let is_covered = |it: &usize| *it < index && self.places[*it] == self.places[index];
        let grows = !identity.reuses_name && file.place.is_some();
        self.outdated
            .retain(|it| *it != index && !(grows && is_covered(it)));
        Ok(())
    }

    pub(super) fn into_survey(self) -> Survey {
        let name = |file: &CountedFile| match &*file.file {
            "-" => "stdin".to_owned(),
            name => shown(&self.plan.reading.folder.join(name), "stdin"),
        };
        let named = |files: &mut dyn Iterator<Item = &CountedFile>| {
            some_of(&Vec::from_iter(
                files.map(|it| format!("{} of run {}", name(it), it.run)),
            ))
        };
        let is_first = self.header.setup.is_none();
        let mut survey = Survey::default();
        let mut gone = self
            .files
            .iter()
            .filter(|it| it.learned.is_none() && is_first);
        if let Some(names) = named(&mut self.outdated.iter().map(|index| &self.files[*index])) {
            let reason = match is_first {
                true => "the state does not have its records yet",
                false => "a message or a setting such as `key` has changed",
            };
            let text = format!(
                "{reason}, so pasc must read the counted files again, but these are gone, changed or unreadable: {names}\n   \
                 = put back those that a new export can overlap with, under any name that the input matches"
            );
            survey.doubts.push(Doubt::new(Cause::UnlearnedFile, text));
        } else if let Some(names) = named(&mut gone) {
            survey.notes.push(format!(
                "note: pasc cannot learn the records of the counted files that are gone or changed: {names}\n   \
                 = it will notice a copy of such a file, but not an overlap with it, unless you put it back for one run"
            ));
        }
        // A run must save what it has learned from a file that was put back.
        let mut files = self.header.files.iter().zip(&self.files);
        survey.has_news =
            !is_first && files.any(|(old, new)| old.learned.is_none() && new.learned.is_some());
        let reading = &self.plan.reading;
        let seen = self.files.iter().zip(&self.places).map(|(file, place)| {
            let learned = file.learned.clone().unwrap_or_default();
            let source = reading
                .sources
                .iter()
                .find(|it| it.identity.input == learned.input);
            Seen {
                name: name(file),
                place: place.clone(),
                is_astray: source
                    .is_some_and(|it| it.identity.is_astray(&reading.folder, place.as_deref())),
                origin: Origin::EarlierRun(file.run),
                learned,
            }
        });
        survey.known = Known {
            files: seen.collect(),
            entries: self.entries.into(),
            shapes: self.shapes,
        };
        survey.counted = self.files;
        survey
    }
}
