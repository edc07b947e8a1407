//! What `pasc test --all` checks after the tests: the traces of a project against their expected outputs, and its listings.
//! A trace belongs to the nearest program.

use super::traces::{self, EXPECTED, name};
use crate::cli::run::{NodeSupport, run_recorded};
use crate::commands::folders::Found;
use crate::commands::listing;
use crate::folder::canonical;
use pasc_console::exit::{Code, Failed};
use pasc_console::report::{count, painted, quoted, say};
use pasc_console::review::Review;
use pasc_snapshots::listing::Extension;
use std::path::{Path, PathBuf};

const GREEN: u8 = 32;
const RED: u8 = 31;

/// Checks a folder, or a program with the traces in and below its folder. Returns the files that have failed, each with its exit code.
pub(super) fn check(
    path: &Path,
    node: &dyn NodeSupport,
    review: &Review,
) -> Result<Vec<(PathBuf, Code)>, Failed> {
    let folder = match path.is_dir() {
        true => path,
        false => path
            .parent()
            .filter(|it| *it != Path::new(""))
            .unwrap_or(Path::new(".")),
    };
    let found = Found::below(folder)?;
    let programs = Vec::from_iter(listing::programs_of(&found));
    let is_wanted = |program: &Path| path.is_dir() || canonical(program) == canonical(path);
    let (traces, mut results) = (traces::find(&found.recordings), Vec::new());
    for (trace, expected) in &traces {
        let ran = match program_of(trace, &programs) {
            Ok(program) if is_wanted(program) => {
                run_recorded([program, trace, expected], node, review)
                    .map_err(|failed| with_advice(failed, program, trace, expected))
            }
            Err(failed) if path.is_dir() => Err(failed),
            _ => continue,
        };
        let code = ran.unwrap_or_else(|failed| failed.report());
        let (word, colour) = if code == Code::Done {
            ("ok", GREEN)
        } else {
            ("FAILED", RED)
        };
        say(format!("{} {}", painted(word, colour), trace.display()));
        results.push((trace.clone(), code));
    }
    let passed = results.iter().filter(|it| it.1 == Code::Done).count();
    say(format!(
        "{} passed, {} failed",
        count(passed, "trace"),
        results.len() - passed
    ));
    let is_unused = |it: &&PathBuf| {
        path.is_dir() && name(it).ends_with(EXPECTED) && traces.iter().all(|trace| trace.1 != **it)
    };
    for file in found.recordings.iter().filter(is_unused) {
        let text = format!(
            "{}: no trace belongs to it; rename it after its trace, or delete it",
            file.display()
        );
        results.push((file.clone(), Failed::new(Code::Found, text).report()));
    }
    results.push((
        path.to_owned(),
        listing::review_all(path, Extension::Listing, review)?,
    ));
    results.retain(|it| it.1 != Code::Done);
    Ok(results)
}

/// The options of a trace are those of `pasc run`, which this command does not have.
fn with_advice(mut failed: Failed, program: &Path, trace: &Path, expected: &Path) -> Failed {
    if failed.code != Code::Found {
        let [program, trace, expected] =
            [program, trace, expected].map(|it| quoted(&it.to_string_lossy()));
        failed.text += &format!(
            "\n   = the trace runs with the options in the first line of {expected}, if any. To change them, add yours to \
             `pasc run {program} --trace {trace} --expect {expected} --accept`"
        );
    }
    failed
}

/// The program in the nearest folder that has any. Among several, it is the one that the trace is named after.
fn program_of<'p>(trace: &Path, programs: &'p [PathBuf]) -> Result<&'p PathBuf, Failed> {
    let stem = |file: &Path| name(file).split('.').next().unwrap_or_default().to_owned();
    for folder in trace.ancestors().skip(1) {
        let near = Vec::from_iter(programs.iter().filter(|it| it.parent() == Some(folder)));
        match (&near[..], near.iter().find(|it| stem(it) == stem(trace))) {
            ([], _) => {}
            ([program], _) | (_, Some(program)) => return Ok(program),
            ([first, ..], None) => {
                let (trace, example) =
                    (trace.display(), format!("{}.{}", stem(first), name(trace)));
                let text = format!(
                    "{trace}: several programs are near it; start its name with that of its program, as in `{example}`"
                );
                return Err(Failed::usage(text));
            }
        }
    }
    Err(Failed::usage(format!(
        "{}: there is no program in its folder or above",
        trace.display()
    )))
}
