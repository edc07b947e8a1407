//! Finds the traces of a project, each with its program and its expected outputs. `docs/learning/reviewing-changes.md` has the rules.
//!
//! A project may keep CSV and JSON files for other purposes, so such a file is a trace only if recorded options say how to read it.

use super::jobs;
use crate::cli::run::{EXPECTED, SavedTrace, expected_of, options_for, reads_foreign};
use crate::commands::folders::Found;
use crate::commands::listing;
use crate::folder::canonical;
use crate::project::{self, MAX_LEVELS, may_be_trace};
use pasc_console::exit::{Code, Failed};
use pasc_console::report::{record, say};
use pasc_traces::jsonl;
use std::path::{Path, PathBuf};

/// A trace as a test.
pub(super) struct Trace {
    /// The name of the test.
    pub(super) file: PathBuf,
    pub(super) expected: PathBuf,
    /// The error says why the test cannot run.
    pub(super) program: Result<PathBuf, Failed>,
    /// The job file that has this test, and the index of the test.
    pub(super) job: Option<(PathBuf, usize)>,
    /// The files that such a test reads.
    pub(super) inputs: Vec<PathBuf>,
}

impl Trace {
    fn new(file: PathBuf, expected: PathBuf, programs: &[PathBuf]) -> Trace {
        Trace {
            program: program_of(&file, &expected, programs),
            file,
            expected,
            job: None,
            inputs: Vec::new(),
        }
    }

    pub(super) fn failing(file: &Path, why: Failed) -> Trace {
        Trace {
            program: Err(why),
            ..Trace::new(file.to_owned(), file.to_owned(), &[])
        }
    }

    pub(super) fn saved(&self) -> Result<SavedTrace<'_>, Failed> {
        Ok(SavedTrace {
            program: self.program.as_ref().map_err(Failed::clone)?,
            trace: &self.file,
            expected: &self.expected,
            job: self
                .job
                .as_ref()
                .map(|(file, test)| (file.as_path(), *test)),
        })
    }
}

/// The traces below a folder, or those of a program, in and below its folder.
pub(super) fn below(path: &Path) -> Result<Vec<Trace>, Failed> {
    let found = match Found::below(if path.is_dir() { path } else { folder_of(path) }) {
        // A program can be a pipe, or have any name.
        Err(failed) if failed.code == Code::Usage && !path.is_dir() => return Ok(Vec::new()),
        found => found?,
    };
    for link in found.links.iter().filter(|link| has_snapshots(link)) {
        say(format!(
            "note: skipped {}, which is behind a symbolic link; name it to check it",
            link.display()
        ));
    }
    let mut traces = in_project(&found);
    if !path.is_dir() {
        traces.retain(|trace| match &trace.program {
            Ok(program) => canonical(program) == canonical(path),
            Err(_) if trace.file == trace.expected && name(&trace.file).ends_with(EXPECTED) => {
                say(format!(
                    "note: skipped {}, because no trace belongs to it",
                    trace.file.display()
                ));
                false
            }
            // It may belong to this program.
            Err(_) => project_of(&trace.file)
                .is_ok_and(|project| canonical(&project) == canonical(folder_of(path))),
        });
    }
    Ok(traces)
}

/// Whether a folder, or one directly inside it, has expected outputs.
fn has_snapshots(folder: &Path) -> bool {
    let entries = |folder: &Path| {
        folder
            .read_dir()
            .into_iter()
            .flatten()
            .flatten()
            .map(|entry| entry.path())
    };
    let is_snapshot = |file: &Path| name(file).ends_with(EXPECTED);
    entries(folder)
        .any(|entry| is_snapshot(&entry) || entries(&entry).any(|file| is_snapshot(&file)))
}

/// The traces in and below a folder that has no programs, such as `traces`.
pub(super) fn in_folder(path: &Path) -> Vec<Trace> {
    let has_no_program = path.is_dir() && Found::below(path).is_err();
    let found = has_no_program
        .then(|| Found::below(&project_of(&path.join(EXPECTED)).ok()?).ok())
        .flatten();
    let (mut traces, _) = record(false, || found.as_ref().map(in_project).unwrap_or_default());
    traces.retain(|trace| canonical(folder_of(&trace.file)).starts_with(canonical(path)));
    traces
}

/// A source file can have any name, so a text file counts as a trace only if it has expected outputs.
pub(super) fn is_trace_name(path: &Path) -> bool {
    let has_expected = || {
        expected_of(path)
            .into_iter()
            .chain([path.with_added_extension(EXPECTED)])
            .any(|file| file.exists())
    };
    may_be_trace(path) && (!is_text(path) || has_expected())
}

fn is_text(file: &Path) -> bool {
    [".txt", ".log"]
        .iter()
        .any(|ending| name(file).ends_with(ending))
}

/// The tests that a user has named, by a file that they read or by that of their expected outputs.
pub(super) fn named(path: &Path) -> Result<Vec<Trace>, Failed> {
    // A job's test has a name before it has a snapshot.
    let exists = path
        .metadata()
        .map(drop)
        .map_err(|error| Failed::read(path.display(), &error));
    let project = project_of(path).map_err(|failed| exists.clone().err().unwrap_or(failed))?;
    let found = Found::below(&project)?;
    let is_named = |file: &Path| {
        name(file) == name(path) && canonical(folder_of(file)) == canonical(folder_of(path))
    };
    // Notes about the project's other files would be out of place.
    let (traces, _) = record(false, || in_project(&found));
    let (own, mut others): (Vec<_>, Vec<_>) = traces
        .into_iter()
        .partition(|trace| is_named(&trace.file) || is_named(&trace.expected));
    others.retain(|trace| {
        pasc_job::describe::file::is_job_name(&trace.file)
            || trace.inputs.iter().any(|file| is_named(file))
    });
    if let Some(traces) = [own, others].into_iter().find(|traces| !traces.is_empty()) {
        return Ok(traces);
    }
    exists?;
    let expected = path.with_extension(EXPECTED);
    let listed = found
        .recordings
        .iter()
        .find(|file| is_named(file))
        .filter(|file| name(file).ends_with(".jsonl"));
    let Some(file) = listed.filter(|_| !expected.exists()) else {
        return Err(Failed::usage(not_tested(path, &expected)));
    };
    let programs = Vec::from_iter(listing::programs_of(&found));
    Ok(vec![Trace::new(
        file.clone(),
        file.with_extension(EXPECTED),
        &programs,
    )])
}

pub(super) fn folder_of(file: &Path) -> &Path {
    file.parent()
        .filter(|folder| *folder != Path::new(""))
        .unwrap_or(Path::new("."))
}

/// The nearest folder with a program, from that of a trace upwards.
fn project_of(trace: &Path) -> Result<PathBuf, Failed> {
    let above = |folder: &PathBuf| {
        Some(match folder.file_name() {
            Some(_) => folder_of(folder).to_owned(),
            None => folder.strip_prefix(".").unwrap_or(folder).join(".."),
        })
    };
    let mut folders = std::iter::successors(Some(folder_of(trace).to_owned()), above)
        .take(trace.components().count() + MAX_LEVELS);
    let has_program = |folder: &PathBuf| {
        folder.join(pasc_job::describe::file::NAME).is_file()
            || !project::sources(folder).is_empty()
                && Found::below(folder).is_ok_and(|found| {
                    listing::programs_of(&found)
                        .iter()
                        .any(|program| folder_of(program) == folder)
                })
    };
    folders.find(has_program).ok_or_else(|| no_program(trace))
}

/// Expected outputs without a trace are a test too, which fails. They come first, because they explain why a renamed trace has none.
fn in_project(found: &Found) -> Vec<Trace> {
    let mut programs = listing::programs_of(found);
    // A main file stays one if another program uses it.
    let is_main = |file: &&PathBuf| project::is_named_as_main(&canonical(file));
    programs.extend(found.programs.iter().filter(is_main).cloned());
    let programs = Vec::from_iter(programs);
    let (jobs, mut traces) = jobs::read(&found.jobs);
    let mut recordings = found.recordings.clone();
    // Nothing is known of the files of a job that cannot be read.
    recordings.retain(|file| {
        !traces.iter().any(|broken| {
            broken
                .file
                .parent()
                .is_some_and(|folder| file.starts_with(folder))
        })
    });
    recordings.retain(|file| !jobs.iter().any(|job| jobs::claims(job, file)));
    traces.extend(jobs.iter().flat_map(jobs::tests));
    for (file, mut expected) in find(&recordings) {
        if jobs.iter().any(|job| jobs::claims(job, &expected)) {
            expected = file.with_added_extension(EXPECTED);
        }
        traces.push(Trace::new(file, expected, &programs));
    }
    for file in recordings
        .iter()
        .filter(|file| name(file).ends_with(EXPECTED))
    {
        if traces.iter().all(|trace| trace.expected != *file) {
            let options = options_for(file, file).unwrap_or_default().join(" ");
            let reason = if options.is_empty() {
                options
            } else {
                format!(" to keep its options ({options})")
            };
            let text = format!(
                "{}: no trace belongs to it; rename it after its trace{reason}, or delete it",
                file.display()
            );
            traces.insert(0, Trace::failing(file, Failed::new(Code::Found, text)));
        }
    }
    traces
}

/// The program in the nearest folder that has any. Among several, it is the one that the trace is named after, or the only one that can read it.
fn program_of(trace: &Path, expected: &Path, programs: &[PathBuf]) -> Result<PathBuf, Failed> {
    let stem = |file: &Path| name(file).split('.').next().unwrap_or_default().to_owned();
    for folder in trace.ancestors().skip(1) {
        let near = Vec::from_iter(
            programs
                .iter()
                .filter(|program| program.parent() == Some(folder)),
        );
        match (
            &near[..],
            near.iter().find(|program| stem(program) == stem(trace)),
        ) {
            ([], _) => {}
            ([program], _) | (_, Some(program)) => return Ok((*program).clone()),
            (_, None) => {
                let fits = |program: &&&PathBuf| {
                    SavedTrace {
                        program,
                        trace,
                        expected,
                        job: None,
                    }
                    .fits()
                };
                if let [program] = Vec::from_iter(near.iter().filter(fits))[..] {
                    return Ok((*program).clone());
                }
                let names =
                    Vec::from_iter(near.iter().map(|program| format!("`{}.`", stem(program))))
                        .join(" or ");
                return Err(Failed::usage(format!(
                    "{}: several programs are near it; put {names} in front of its name, and of that of its expected outputs",
                    trace.display()
                )));
            }
        }
    }
    Err(no_program(trace))
}

fn no_program(trace: &Path) -> Failed {
    Failed::usage(format!(
        "{}: there is no program in its folder or above",
        trace.display()
    ))
}

fn not_tested(file: &Path, expected: &Path) -> String {
    format!(
        "{0} is not tested; to add it, run `pasc run PROGRAM --trace {0} --as MESSAGE --expect {1} --accept`",
        file.display(),
        expected.display()
    )
}

fn name(file: &Path) -> String {
    file.file_name()
        .unwrap_or_default()
        .to_string_lossy()
        .into_owned()
}

/// The traces among these files, each with the file of its expected outputs.
fn find(files: &[PathBuf]) -> Vec<(PathBuf, PathBuf)> {
    let candidates = files.iter().filter(|file| !name(file).ends_with(EXPECTED));
    let (own, others): (Vec<_>, Vec<_>) =
        candidates.partition(|file| name(file).ends_with(".jsonl"));
    let mut traces = Vec::from_iter(
        own.into_iter()
            .filter_map(|file| Some((file.clone(), expected_of(file)?))),
    );
    // A table keeps its expected outputs when somebody converts it to a trace of the same name.
    for (trace, expected) in &mut traces {
        let has_rival = expected.exists()
            && others.iter().any(|other| {
                other.file_stem() == trace.file_stem() && other.parent() == trace.parent()
            });
        let long = trace.with_added_extension(EXPECTED);
        if long.exists()
            || has_rival
                && jsonl::is_trace(trace)
                && options_for(trace, expected).is_ok_and(|options| reads_foreign(&options))
        {
            *expected = long;
        }
    }
    for file in others {
        let long = file.with_added_extension(EXPECTED);
        let expected = match expected_of(file) {
            Some(short) if !long.exists() && traces.iter().all(|(_, taken)| *taken != short) => {
                short
            }
            None if !long.exists() => continue,
            _ => long,
        };
        let is_packed_trace = name(file).ends_with(".jsonl.gz") && expected.exists();
        // A damaged file of expected outputs is reported when its trace runs.
        if is_packed_trace
            || options_for(file, &expected).map_or(true, |options| reads_foreign(&options))
        {
            traces.push((file.clone(), expected));
        } else if !is_text(file) {
            say(format!("note: {}", not_tested(file, &expected)));
        }
    }
    traces.sort();
    traces
}
