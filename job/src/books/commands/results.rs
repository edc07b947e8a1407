//! The result files of a job, as a command on its history checks or renews them.

use super::replayer::Replayed;
use crate::books::history::copies::version_of;
use crate::books::history::{History, RunResult, Timeline};
use crate::read::unpack;
use crate::run::effects::{Commit, NewFile};
use pasc_console::draft::Destination;
use pasc_console::exit::Failed;

use pasc_console::target::names_descriptor;

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;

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

impl Replayed {
    /// Adds one side's results to a commit, apart from numbered ones.
    pub(super) fn add_results<'a>(
        &'a self,
        side: usize,
        history: &History,
        replaces: bool,
        commit: &mut Commit<'a>,
    ) -> Result<(), Failed> {
        let results = self.outcome.runs[side].results.iter();
        let files = self.plans[side]
            .results
            .iter()
            .zip(&self.outcome.results[side]);
        for (result, (file, bytes)) in results.zip(files) {
            if result.is_numbered() {
                continue;
            }
            let path = renewed_path(history, result);
            if file.is_device() {
                commit.devices.push((path, bytes.clone()));
            } else {
                file.protect(replaces)?;
                commit
                    .results
                    .push(NewFile::new(Destination::new(path), bytes.as_slice()));
            }
        }
        Ok(())
    }
}

fn renewed_path(history: &History, result: &RunResult) -> PathBuf {
    match history.places.scratch() {
        Some(folder) => folder.join(&result.message),
        None => path_of(history, result),
    }
}

/// As in "wrote totals.csv, books.state".
pub(super) fn wrote(run: Option<&Replayed>, history: &History) -> String {
    let results = run.iter().flat_map(|run| {
        run.outcome.runs[0]
            .results
            .iter()
            .zip(&run.plans[0].results)
    });
    let renewed = results.filter(|(result, file)| !result.is_numbered() && !file.is_device());
    let names = renewed.map(|(result, _)| format!("{}, ", renewed_path(history, result).display()));
    format!(
        "wrote {}{}",
        String::from_iter(names),
        history.places.state.display()
    )
}
