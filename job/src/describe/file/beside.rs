//! Finds the job of a program that a command names, so that the command runs it with the job's parameters and limits.

use super::{JobFile, NAME, is_job_name};
use crate::describe::options::settings::Settings;
use crate::describe::options::{ProgramArgs, words};
use pasc_console::exit::Failed;
use pasc_console::links::resolved;
use pasc_console::report::quoted;
use std::path::{Path, PathBuf};

/// Adds the parameters and limits that `given` leaves open. Returns a note that names them.
pub fn with_settings_of_job(
    given: &mut ProgramArgs,
    program: &Path,
    chosen: Option<&Path>,
) -> Result<Option<String>, Failed> {
    let mut offers = Vec::new();
    for job in jobs_of(program, chosen)? {
        let added = job.program_args().without(given);
        offers.push((job.path, added));
    }
    let Some((file, added)) = offers.pop() else {
        return Ok(None);
    };
    if let Some((other, _)) = offers.iter().find(|(_, others)| *others != added) {
        return Err(Failed::usage(format!(
            "{} and {} give this program different parameters or limits; choose one with `--job FILE`",
            other.display(),
            file.display()
        )));
    }
    let shown = Vec::from_iter(words::of(&added).iter().map(|option| quoted(option))).join(" ");
    *given = added.under(given);
    Ok((!shown.is_empty()).then(|| format!("note: {} adds {shown}", file.display())))
}

/// Looks in the working directory, and then in the program's folder. In each, `pasc.toml` takes precedence over other job files.
fn jobs_of(program: &Path, chosen: Option<&Path>) -> Result<Vec<JobFile>, Failed> {
    let runs_it = |job: &JobFile| resolved(&job.program) == resolved(program);
    if let Some(file) = chosen {
        return match JobFile::read(file)? {
            Some(job) if runs_it(&job) => Ok(vec![job]),
            _ => Err(Failed::in_file(
                file,
                format!(
                    "this is no job of {}; leave out the program to run it",
                    program.display()
                ),
            )),
        };
    }
    for folder in [Path::new(""), program.parent().unwrap_or(program)] {
        let mut jobs = Vec::new();
        for file in job_files(folder)
            .iter()
            .filter(|file| mentions(file, program))
        {
            jobs.extend(JobFile::read(file)?.filter(runs_it));
        }
        if jobs.iter().any(|job| job.path.ends_with(NAME)) {
            jobs.retain(|job| job.path.ends_with(NAME));
        }
        if !jobs.is_empty() {
            return Ok(jobs);
        }
    }
    Ok(Vec::new())
}

fn job_files(folder: &Path) -> Vec<PathBuf> {
    let entries = Path::new(".").join(folder).read_dir().into_iter().flatten();
    let files = entries
        .flatten()
        .map(|entry| folder.join(entry.file_name()));
    let mut files = Vec::from_iter(files.filter(|file| is_job_name(file) && file.is_file()));
    files.sort();
    files
}

/// A mistake in the job of another program must not stop the command.
fn mentions(file: &Path, program: &Path) -> bool {
    let name = program.file_name().unwrap_or_default().to_string_lossy();
    let text = pasc_traces::bounded::read_text(file, super::MAX_BYTES, "a job file");
    text.map_or(true, |text| text.contains(&*name))
}
