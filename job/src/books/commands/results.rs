//! The result files of a job, as a command on its history checks or renews them.

use super::replayer::Replayed;
use crate::books::history::copies::version_of;
use crate::books::history::{DAMAGED, History, RunResult, Timeline};
use crate::read::unpack;
use pasc_console::draft::{Draft, create_folder_of};
use pasc_console::exit::Failed;
use pasc_console::sum::Sum;
use pasc_console::target::{names_descriptor, whole_file};
use pasc_host::sides::twice;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};

/// How the result files compare with the runs that have last written them.
#[derive(Default, PartialEq)]
pub(super) struct Findings {
    pub(super) right: Vec<String>,
    pub(super) missing: Vec<String>,
    /// They are from a run that was taken back, recounted or interrupted.
    pub(super) outdated: Vec<String>,
    /// No run has written them. Each comes with the run that it should be from.
    pub(super) foreign: Vec<(String, u64)>,
}

pub(super) fn path_of(history: &History, result: &RunResult) -> PathBuf {
    history.places.folder().join(&result.file)
}

/// `None` if it is no regular file. A damaged archive has no digest.
pub(super) fn digest_on_disk(path: &Path) -> Result<Option<String>, Failed> {
    if !path.is_file() || names_descriptor(path) {
        return Ok(None);
    }
    match File::open(path)
        .and_then(|file| unpack(Box::new(file)))
        .and_then(version_of)
    {
        Err(error) if error.raw_os_error().is_some() => Err(Failed::read(path.display(), &error)),
        version => Ok(Some(version.map(|it| it.sha256).unwrap_or_default())),
    }
}

pub(super) fn compare_files(history: &History, timeline: &Timeline) -> Result<Findings, Failed> {
    let mut written = BTreeSet::new();
    let next = history.last.as_ref().map_or(1, |entry| entry.number + 1);
    for entry in history.entries().chain(history.read(next).ok().map(Ok)) {
        let results = entry?.runs.into_iter().flat_map(|run| run.results);
        written.extend(results.map(|result| (result.file, result.sha256)));
    }
    let mut latest = BTreeMap::new();
    for run in &timeline.runs {
        latest.extend(
            run.results
                .iter()
                .map(|result| (&result.file, (run.number, result))),
        );
    }
    let mut findings = Findings::default();
    for (run, result) in latest.into_values() {
        let path = path_of(history, result);
        let name = path.display().to_string();
        match digest_on_disk(&path)? {
            None if path.exists() => {}
            None => findings.missing.push(name),
            Some(found) if found == result.sha256 => findings.right.push(name),
            Some(found) if written.contains(&(result.file.clone(), found.clone())) => {
                findings.outdated.push(name)
            }
            Some(_) => findings.foreign.push((name, run)),
        }
    }
    Ok(findings)
}

/// A sealed draft with the first side's bytes, checked against the second's.
pub(super) fn draft_of(
    paths: [&Path; 2],
    bytes: [&[u8]; 2],
    private_like: Option<&Path>,
) -> Result<Draft, Failed> {
    create_folder_of(paths[0])?;
    let mut draft = Draft::create(paths, private_like.is_some())?;
    draft.model = private_like.map(Path::to_owned);
    draft
        .write_all(bytes[0])
        .map_err(|error| draft.failed(&error))?;
    draft.seal(&Sum::of(bytes[1]))?;
    Ok(draft)
}

impl Replayed {
    /// Drafts its results, apart from numbered ones. A device gets its result at once.
    pub(super) fn draft_results(
        &self,
        histories: &[History; 2],
        replaces: bool,
    ) -> Result<Vec<Draft>, Failed> {
        let [first, second] = twice(DAMAGED.0, |side| {
            let results = self.outcome.runs[side].results.iter().enumerate();
            let history = &histories[side];
            let path = |result: &RunResult| match history.places.scratch() {
                Some(folder) => folder.join(&result.message),
                None => path_of(history, result),
            };
            let renewed = results.filter(|(_, result)| !result.is_numbered());
            Ok::<_, Failed>(Vec::from_iter(
                renewed.map(|(index, result)| (index, path(result))),
            ))
        })?;
        let mut drafts = Vec::new();
        for ((index, path), (other, other_path)) in first.iter().zip(&second) {
            let file = &self.plans[0].results[*index];
            let bytes = [
                &*self.outcome.results[0][*index],
                &self.outcome.results[1][*other],
            ];
            if file.is_device() {
                twice("a result", |side| Ok::<_, Failed>(bytes[side]))?;
                whole_file(path, bytes[0])?;
            } else {
                file.protect(replaces)?;
                drafts.push(draft_of([path, other_path], bytes, None)?);
            }
        }
        if drafts.len()
            != second
                .iter()
                .filter(|(index, _)| !self.plans[1].results[*index].is_device())
                .count()
        {
            return Err(DAMAGED.into());
        }
        Ok(drafts)
    }
}

/// As in "wrote totals.csv, books.state".
pub(super) fn wrote(drafts: &[Draft], history: &History) -> String {
    let names = String::from_iter(drafts.iter().map(|draft| format!("{}, ", draft.shown)));
    format!("wrote {names}{}", history.places.state.display())
}
