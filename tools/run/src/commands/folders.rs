//! The programs below a folder.

use crate::folder::canonical;
use crate::project::may_be_trace;
use pasc_console::exit::Failed;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// The most programs.
const MAX_PROGRAMS: usize = 100_000;

/// What was found, in the order of the names.
#[derive(Default)]
pub(crate) struct Found {
    pub(crate) programs: Vec<PathBuf>,
    pub(crate) listings: Vec<PathBuf>,
    /// The files that may be traces or their expected outputs.
    pub(crate) recordings: Vec<PathBuf>,
    /// The files that are named like job files.
    pub(crate) jobs: Vec<PathBuf>,
    /// The links to folders that were not followed.
    pub(crate) links: Vec<PathBuf>,
}

/// The programs of these files and folders.
pub(crate) fn programs(paths: &[PathBuf]) -> Result<Vec<PathBuf>, Failed> {
    let mut programs = Vec::new();
    for path in paths {
        programs.extend(Found::below(path)?.programs);
    }
    Ok(programs)
}

impl Found {
    /// The file itself, even if there is none, or what lies below the folder, at least one program or job file.
    /// Hidden folders and `target` hold none that somebody wrote.
    pub(crate) fn below(path: &Path) -> Result<Found, Failed> {
        let mut found = Found::default();
        if !path.is_dir() {
            found.programs.push(path.to_owned());
            return Ok(found);
        }
        let mut folders = vec![path.to_owned()];
        let mut seen = BTreeSet::new();
        while let Some(folder) = folders.pop() {
            seen.insert(canonical(&folder));
            found.collect(&folder, &mut folders)?;
        }
        found.links.retain(|link| !seen.contains(&canonical(link)));
        // Traces are often shared between projects.
        for link in found.links.extract_if(.., |link| link.ends_with("traces")) {
            let mut shared = Found::default();
            shared.collect(&link, &mut folders)?;
            found.recordings.extend(shared.recordings);
        }
        found.links.extend(folders);
        if path == Path::new(".") {
            // Files here are shown without `./`.
            for file in found
                .programs
                .iter_mut()
                .chain(&mut found.listings)
                .chain(&mut found.recordings)
                .chain(&mut found.jobs)
                .chain(&mut found.links)
            {
                *file = file.strip_prefix(path).unwrap_or(file).to_owned();
            }
        }
        found.programs.sort();
        found.listings.sort();
        found.recordings.sort();
        found.jobs.sort();
        found.links.sort();
        if found.programs.is_empty() && found.jobs.is_empty() {
            let folder = path.display();
            let text = format!("{folder}: no programs here or below; they are named NAME.pasc");
            return Err(Failed::usage(text));
        }
        Ok(found)
    }

    /// Takes the files of a folder; the folders in it are left for later.
    fn collect(&mut self, folder: &Path, folders: &mut Vec<PathBuf>) -> Result<(), Failed> {
        let unreadable = |error| Failed::read(folder.display(), &error);
        for entry in std::fs::read_dir(folder).map_err(unreadable)? {
            let entry = entry.map_err(unreadable)?;
            let (name, path) = (entry.file_name(), entry.path());
            let name = name.as_encoded_bytes();
            // Links are not followed, so that the walk ends.
            let is_folder = entry.file_type().map_err(unreadable)?.is_dir();
            if is_folder {
                if !name.starts_with(b".") && name != b"target" {
                    folders.push(path);
                }
            } else if path.is_dir() {
                self.links.push(path);
            } else if path.metadata().is_ok_and(|found| !found.is_file()) {
                // Opening a pipe would wait for whoever writes to it.
            } else if name.ends_with(b".pasc") {
                self.programs.push(path);
            } else if name.ends_with(b".pasc.listing") || name.ends_with(b".pasc.snap") {
                self.listings.push(path);
            } else if pasc_job::file::is_job_name(&path) {
                self.jobs.push(path);
            } else if may_be_trace(&path) {
                self.recordings.push(path);
            }
            if self.programs.len() > MAX_PROGRAMS {
                let text = format!("more than {MAX_PROGRAMS} programs; name a smaller folder");
                return Err(Failed::usage(text));
            }
        }
        Ok(())
    }
}
