//! The tests in job files. A job's own word about a file counts before the rules that go by its name.

use super::traces::Trace;
use crate::cli::run::expected_of;
use pasc_console::exit::Failed;
use pasc_console::links::resolved;
use pasc_job::describe::file::{Changes, JobFile};
use std::path::{Path, PathBuf};

/// The jobs among these files, and a failing test for each file that cannot be read.
pub(super) fn read(files: &[PathBuf]) -> (Vec<JobFile>, Vec<Trace>) {
    let mut jobs = Vec::new();
    let mut broken = Vec::new();
    for file in files {
        match JobFile::read(file) {
            Ok(job) => jobs.extend(job),
            Err(failed) => broken.push(Trace::failing(file, failed)),
        }
    }
    (jobs, broken)
}

/// A test has the name of its snapshot, or of the trace that the snapshot is named after.
pub(super) fn tests(job: &JobFile) -> Vec<Trace> {
    let mut tests: Vec<Trace> = Vec::new();
    for (index, test) in job.tests.iter().enumerate() {
        let changes = Changes {
            test: Some(index),
            ..Changes::default()
        };
        // An error shows when the test runs.
        let inputs = job
            .job(&changes)
            .map(|run| Vec::from_iter(run.files().cloned()))
            .unwrap_or_default();
        let is_namesake = |file: &&PathBuf| {
            expected_of(file).unwrap_or_else(|| file.with_extension(crate::cli::run::EXPECTED))
                == test.expected
        };
        if tests.iter().any(|other| other.expected == test.expected) {
            let problem = format!(
                "two tests expect {}; give each its own snapshot",
                test.expected.display()
            );
            return vec![Trace::failing(
                &job.path,
                Failed::in_file(&job.path, problem),
            )];
        }
        tests.push(Trace {
            file: inputs
                .iter()
                .find(is_namesake)
                .unwrap_or(&test.expected)
                .clone(),
            expected: test.expected.clone(),
            program: Ok(job.program.clone()),
            job: Some((job.path.clone(), index)),
            inputs,
        });
    }
    tests
}

/// Whether a job already says what a file is.
pub(super) fn claims(job: &JobFile, file: &Path) -> bool {
    let snapshots = job.tests.iter().map(|test| &test.expected);
    let is_listed = |file: &Path| {
        let mut listed = snapshots.clone().chain(&job.ignored);
        listed.any(|own| own.file_name() == file.file_name() && resolved(own) == resolved(file))
    };
    match expected_of(file) {
        _ if is_listed(file) => true,
        Some(expected) if is_listed(&expected) || !expected.exists() => job.reads(file),
        _ => false,
    }
}
