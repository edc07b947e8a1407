//! The programs below a folder.

use crate::folder::canonical;
use crate::project::may_be_trace;
use clap::Args;
use pasc_console::exit::Failed;
use pasc_job::describe::file::{JobFile, NAME, is_job_name};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// The most programs.
const MAX_PROGRAMS: usize = 100_000;

#[derive(Args)]
pub struct PathArgs {
    /// Programs, job files and the other files that the command knows, or directories to search [default: .]
    #[arg(value_name = "PATH")]
    files: Vec<PathBuf>,
    /// Job file, whose program is meant too
    #[arg(long, value_name = "FILE", value_parser = job_file)]
    job: Option<PathBuf>,
}

/// As for `pasc run`, a folder stands for its job.
fn job_file(text: &str) -> Result<PathBuf, &'static str> {
    let path = Path::new(text);
    let path = if path.is_dir() {
        path.join(NAME)
    } else {
        path.to_owned()
    };
    is_job_name(&path)
        .then_some(path)
        .ok_or("a job file is named pasc.toml or NAME.pasc.toml")
}

impl PathArgs {
    /// At least one.
    pub fn all(&self) -> Vec<PathBuf> {
        let named = Vec::from_iter(self.files.iter().chain(&self.job).cloned());
        if named.is_empty() {
            vec![".".into()]
        } else {
            named
        }
    }
}

/// `None` for any other file than that of a job.
pub(crate) fn program_of_job(path: &Path) -> Result<Option<PathBuf>, Failed> {
    let job = is_job_name(path).then(|| JobFile::read(path)).transpose()?;
    Ok(job.flatten().map(|job| job.program))
}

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
            folders.push(link);
            while let Some(folder) = folders.pop() {
                shared.collect(&folder, &mut folders)?;
            }
            found.recordings.extend(shared.recordings);
        }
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
            } else if name.ends_with(b".pasc.listing") {
                self.listings.push(path);
            } else if is_job_name(&path) {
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
