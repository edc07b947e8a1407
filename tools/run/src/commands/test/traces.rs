//! Finds the traces of a project, each with the file of its expected outputs. `docs/learning/reviewing-changes.md` has the rules.
//!
//! A project may keep CSV and JSON files for other purposes, so such a file is a trace only if recorded options say how to read it.

use crate::cli::run::{options_for, reads_foreign};
use pasc_console::report::say;
use pasc_traces::jsonl;
use std::path::{Path, PathBuf};

pub(super) const EXPECTED: &str = "expected.jsonl";

pub(super) fn name(file: &Path) -> String {
    file.file_name()
        .unwrap_or_default()
        .to_string_lossy()
        .into_owned()
}

/// The traces among these files, each with the file of its expected outputs.
pub(super) fn find(files: &[PathBuf]) -> Vec<(PathBuf, PathBuf)> {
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
        } else if ![".txt", ".log"]
            .iter()
            .any(|ending| name(file).ends_with(ending))
        {
            say(format!(
                "note: {0} is not tested; to add it, run `pasc run PROGRAM --trace {0} --as MESSAGE --expect {1} --accept`",
                file.display(),
                expected.display()
            ));
        }
    }
    traces.sort();
    traces
}

fn is_in_traces(file: &Path) -> bool {
    file.parent()
        .is_some_and(|folder| folder.ends_with("traces"))
}

fn expected_of(file: &Path) -> Option<PathBuf> {
    let unpacked = if name(file).ends_with(".gz") {
        &file.with_extension("")
    } else {
        file
    };
    let beside = unpacked.with_extension(EXPECTED);
    match name(&unpacked.with_extension("")).strip_suffix("trace") {
        Some(start) if !beside.exists() => Some(file.with_file_name(format!("{start}{EXPECTED}"))),
        _ => (is_in_traces(file) || beside.exists()).then_some(beside),
    }
}
