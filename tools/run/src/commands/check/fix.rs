//! `pasc check --fix`: confirms each likely mistake in the source, and lists it for review.

use crate::load::{self, Loaded, SavedSource};
use crate::project::is_part;
use pasc_console::exit::Failed;
use pasc_console::report::{count, say};
use pasc_console::target::replace_file;
use pasc_job::describe::file::{JobFile, is_job_name};
use pasc_lang::{Confirmed, SourceFile};
use pasc_traces::bounded::Bounded;
use std::path::{Path, PathBuf};

pub(super) fn fix(files: &[impl AsRef<Path>]) -> Result<(), Failed> {
    let mut edited = 0;
    for file in files {
        let path = program_of(file.as_ref())?;
        // The check that follows reports a file that cannot be loaded.
        let Some((path, Ok(Loaded::Source(mut source)))) =
            path.as_deref().map(|it| (it, load::load(it)))
        else {
            continue;
        };
        source.is_part = is_part(path, &source);
        let mut fixed = pasc_lang::fix(&source);
        // A program without an error may be a new one, which means all letters.
        if !fixed.places.is_empty() && converts_case(&fixed.source) {
            fixed.keep_ascii_case();
        }
        let modules = source.modules.iter().zip(&fixed.source.modules);
        for (old, new) in modules {
            save(&path.with_file_name(&old.name), old, new)?;
            list(&fixed.places, &source.path_of(&old.name));
        }
        save(path, &source, &fixed.source)?;
        list(&fixed.places, &source.name);
        if converts_case(&fixed.source) {
            say(format!(
                "note: {} calls `to_lower` or `to_upper`, which now convert all letters; for only A to Z, as in 0.1.4, write `to_ascii_lower` and `to_ascii_upper`",
                source.name
            ));
        }
        edited += fixed.places.len();
    }
    if edited == 0 {
        say("nothing to fix");
    } else {
        say(format!(
            "edited {}. Each keeps the old result, which may be wrong, so review them; `pasc explain CODE` shows how to correct one",
            count(edited, "place")
        ));
    }
    Ok(())
}

fn converts_case(source: &SourceFile) -> bool {
    let mut files = std::iter::once(source).chain(&source.modules);
    files.any(|file| file.text.contains(".to_lower()") || file.text.contains(".to_upper()"))
}

/// `None` for a cluster file.
fn program_of(file: &Path) -> Result<Option<PathBuf>, Failed> {
    if is_job_name(file)
        && let Some(job) = JobFile::read(file)?
    {
        return Ok(Some(job.program));
    }
    let is_cluster_file = file.extension().is_some_and(|ending| ending == "toml");
    Ok((!is_cluster_file).then(|| file.to_owned()))
}

fn list(places: &[Confirmed], file: &str) {
    for Confirmed {
        line,
        code,
        message,
        added,
        ..
    } in places.iter().filter(|place| place.file == file)
    {
        say(format!(
            "{file}:{line}: {code}: {message}\n  added `{added}`"
        ));
    }
}

/// Keeps the encoding of the file.
fn save(path: &Path, old: &SourceFile, new: &SourceFile) -> Result<(), Failed> {
    if old.text == new.text {
        return Ok(());
    }
    let file = Bounded::open(path).map_err(|error| Failed::read(path.display(), &error))?;
    let SavedSource { text, style, .. } = load::read_source(path, file)?;
    if text != old.text {
        return Err(Failed::usage(format!(
            "{}: it changed while it was checked; run the command again",
            path.display()
        )));
    }
    replace_file(path, &style.encode(&new.text))
}
