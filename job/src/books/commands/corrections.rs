//! Puts corrected files in the place of those that the kept runs have read.

use super::growth;
use crate::books::digest::Digest;
use crate::books::history::copies::{Copies, Origin};
use crate::books::history::{Run, RunInput, Timeline};
use crate::books::identity::Learned;
use crate::books::identity::entries::Stored;
use crate::books::identity::places::PIPE;
use crate::books::identity::versions::{KeptFile, Rows, Version};
use crate::books::resume::content::Found;
use crate::books::resume::survey::{Changed, Survey};
use crate::books::state::format::CountedFile;
use crate::describe::job::Job;
use crate::describe::plan::Plan;
use crate::read::intake;
use pasc_console::exit::{Code, Failed};
use pasc_traces::shown;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

/// One side's runs as they are to be, and what it needs to change them.
pub(super) struct Corrector<'a> {
    /// Those of today.
    pub(super) job: &'a Job,
    pub(super) plan: &'a Plan,
    pub(super) timeline: &'a Timeline,
    pub(super) copies: &'a mut Copies,
    pub(super) runs: Vec<Run>,
}

/// Makes a new version the one that counts.
fn replace(file: &mut KeptFile, version: Version, from: Option<String>) {
    if file.version != version {
        let old = std::mem::replace(&mut file.version, version);
        file.replaces.push(old);
        file.replaces.retain(|it| *it != file.version);
        file.corrected_from = from;
    }
}

impl Corrector<'_> {
    /// Puts each file that has changed under its name in the place of its earlier versions.
    pub(super) fn correct_changed_files(
        &mut self,
        survey: &Survey,
        entries: &Stored,
    ) -> Result<(), Failed> {
        for changed in survey.changed.iter().chain(self.receivers(survey)?) {
            let open = self
                .plan
                .reading
                .opener(changed.source, Arc::new(intake::open));
            self.copies.expect(
                &changed.kept.version.sha256,
                Origin::input(&changed.path, open),
            );
            let counted =
                Vec::from_iter(changed.versions.iter().map(|index| &survey.counted[*index]));
            let versions = match counted[..] {
                [only] if only.rows.is_none() => vec![Some(changed.kept.version.clone())],
                _ => self.split(changed, &counted, entries)?,
            };
            for (old, new) in counted.into_iter().zip(versions) {
                if let Some(new) = new {
                    replace(self.file_of(old, changed)?, new, None);
                }
            }
        }
        Ok(())
    }

    /// The files to which the user has moved a record from a corrected file. They are corrections too, although they have only grown.
    fn receivers<'s>(&self, survey: &'s Survey) -> Result<Vec<&'s Changed>, Failed> {
        if survey.changed.is_empty() || survey.grown.is_empty() {
            return Ok(Vec::new());
        }
        let (reading, whose) = (&self.plan.reading, self.plan.processes());
        // How many more copies of each id a file has than its last version.
        let gains = |file: &Changed| {
            let mut gains = BTreeMap::<Vec<u8>, i64>::new();
            let last = file.versions.last().map(|index| &survey.counted[*index]);
            if let Some(last) = last.filter(|last| last.run >= self.timeline.first()) {
                for (version, step) in [(Some(&last.version()), -1), (None, 1)] {
                    for digest in reading.digests(file.source, &file.path, version, &whose)?.0 {
                        *gains.entry(digest.id().to_vec()).or_default() += step;
                    }
                }
            }
            Ok::<_, Failed>(gains)
        };
        let mut lost = BTreeSet::new();
        for file in &survey.changed {
            lost.extend(
                gains(file)?
                    .into_iter()
                    .filter_map(|(id, gain)| (gain < 0).then_some(id)),
            );
        }
        let mut receivers = Vec::new();
        for file in &survey.grown {
            if gains(file)?
                .iter()
                .any(|(id, gain)| *gain > 0 && lost.contains(id))
            {
                receivers.push(file);
            }
        }
        Ok(receivers)
    }

    fn too_old(&self, changed: &Changed, run: u64) -> Failed {
        let (name, kept) = (changed.path.display(), self.timeline.kept());
        Failed::new(
            Code::Found,
            format!(
                "{name} has changed since run {run} counted it, but the history keeps {kept}\n   \
             = put the file back as it was, and book the difference in a new file"
            ),
        )
    }

    /// The new version for each run that has read a growing file, unless it stays the same.
    fn split(
        &self,
        changed: &Changed,
        counted: &[&CountedFile],
        entries: &Stored,
    ) -> Result<Vec<Option<Version>>, Failed> {
        let (reading, whose) = (&self.plan.reading, self.plan.processes());
        let last = counted[counted.len() - 1];
        if last.run < self.timeline.first() {
            return Err(self.too_old(changed, last.run));
        }
        let read = |copy| {
            reading
                .digests(changed.source, &changed.path, copy, &whose)
                .map(|(digests, _)| digests)
        };
        let old = last.version();
        let (old, new) = (read(Some(&old))?, read(None)?);
        let brought = |digest: &Digest| {
            let equal = entries
                .with_id(*digest)
                .filter(|(other, _)| other == digest);
            let own = equal
                .filter_map(|(_, at)| changed.versions.binary_search(&(at.file as usize)).ok());
            let mut versions = Vec::from_iter(own);
            versions.sort_unstable();
            versions
        };
        let assigned = growth::assign(old, new.clone(), counted.len(), brought).ok_or_else(|| {
            let name = changed.path.display();
            Failed::new(Code::Found, format!(
                "{name} has grown from run to run, and its order has changed, so it is unclear to which runs the changed records belong\n   \
                 = keep the order; or correct the records of one run at a time, and add new ones afterwards"
            ))
        })?;
        let identity = &reading.sources[changed.source].identity;
        let version = |(index, old): (usize, &&CountedFile)| {
            let rows = Rows::from_iter((0..new.len()).filter(|row| assigned[*row] <= index));
            let now = Learned::of(identity, &Rows::select(Some(&rows), new.clone()));
            let is_same = old
                .learned
                .as_ref()
                .is_some_and(|it| (it.rows, it.sum) == (now.rows, now.sum));
            let rows = (now.rows < new.len() as u64).then_some(rows);
            (!is_same).then(|| Version {
                rows,
                ..changed.kept.version.clone()
            })
        };
        Ok(counted.iter().enumerate().map(version).collect())
    }

    /// Where a run lists a counted file.
    fn file_of(
        &mut self,
        counted: &CountedFile,
        changed: &Changed,
    ) -> Result<&mut KeptFile, Failed> {
        let too_old = self.too_old(changed, counted.run);
        let Ok(index) = self.timeline.index_of(counted.run) else {
            return Err(too_old);
        };
        let mut inputs = Vec::from_iter(
            self.runs[index]
                .inputs
                .iter_mut()
                .filter(|input| !input.is_table()),
        );
        // The input may have had another name.
        inputs.sort_by_key(|input| input.name != self.job.inputs[changed.source].name);
        let mut files = inputs.into_iter().flat_map(|input| &mut input.files);
        files
            .find(|file| file.file == counted.file && file.version == counted.version())
            .ok_or(too_old)
    }

    /// Gives a run the files that the command names for its inputs.
    pub(super) fn correct_named_files(
        &mut self,
        index: usize,
        found: &[Found],
        is_only_run: bool,
    ) -> Result<(), Failed> {
        let today = Run::of(self.job, 0);
        for (source, input) in today.inputs.iter().enumerate() {
            let given = Vec::from_iter(found.iter().filter(|file| file.source == source));
            if given.is_empty() {
                continue;
            }
            if !input.is_table() && !is_only_run {
                return Err(Failed::usage(format!(
                    "`{}` is not a table, so `--in-run` must name one run",
                    input.name
                )));
            }
            for file in &given {
                self.copies.expect(
                    &file.kept.version.sha256,
                    Origin::input(&file.path, file.open.clone()),
                );
            }
            let inputs = &mut self.runs[index].inputs;
            let own = inputs
                .iter()
                .position(|own| own.name == input.name)
                .unwrap_or_else(|| {
                    let place = source.min(inputs.len());
                    inputs.insert(place, input.clone());
                    place
                });
            if input.is_table() || inputs[own].files.is_empty() {
                let old = inputs[own].files.iter().map(|file| &file.version);
                if !old.eq(given.iter().map(|file| &file.kept.version)) {
                    inputs[own].files = given.iter().map(|file| file.kept.clone()).collect();
                }
                continue;
            }
            for file in &given {
                self.correct_file([index, own], file, given.len() == 1)?;
            }
        }
        Ok(())
    }

    fn correct_file(
        &mut self,
        [run, input]: [usize; 2],
        file: &Found,
        is_alone: bool,
    ) -> Result<(), Failed> {
        let number = self.runs[run].number;
        let own = &self.runs[run].inputs[input];
        let Some(position) = counterpart(own, &file.kept, is_alone) else {
            let names = Vec::from_iter(own.files.iter().map(|file| &*file.file)).join(", ");
            return Err(Failed::usage(format!(
                "run {number} has read {names} for `{}`; give {} the name of the file that it corrects, in any folder",
                own.name,
                shown(&file.path, "stdin")
            )));
        };
        let name = own.files[position].file.clone();
        let versions = self
            .runs
            .iter()
            .flat_map(|run| &run.inputs)
            .filter(|it| it.name == own.name);
        let versions = versions
            .flat_map(|it| &it.files)
            .filter(|it| it.file == name)
            .count();
        if versions > 1 && name != PIPE && !own.reuses_name() {
            return Err(Failed::usage(format!(
                "{name} has grown from run to run; correct that file itself, and use `--recount` without `--in-run`"
            )));
        }
        let from = Some(file.kept.file.clone()).filter(|from| *from != name);
        replace(
            &mut self.runs[run].inputs[input].files[position],
            file.kept.version.clone(),
            from,
        );
        Ok(())
    }
}

/// The file of an input that another one corrects: the one with its name, or the only one.
fn counterpart(input: &RunInput, correction: &KeptFile, is_alone: bool) -> Option<usize> {
    let only = |is_like: &dyn Fn(&KeptFile) -> bool| {
        let mut all = input
            .files
            .iter()
            .enumerate()
            .filter(|(_, file)| is_like(file));
        let (first, _) = all.next()?;
        all.next().is_none().then_some(first)
    };
    let name = Path::new(&correction.file).file_name();
    only(&|file| file.file == correction.file)
        .or_else(|| only(&|file| Path::new(&file.file).file_name() == name))
        .or_else(|| only(&|_| is_alone))
}
