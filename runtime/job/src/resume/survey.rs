//! Decides which files a run reads, so that no file counts twice.
//!
//! | the state has | the file is |
//! | --- | --- |
//! | its content, under its name | skipped |
//! | its content, under another name | skipped, with a doubt |
//! | other content under its name | read, with a doubt unless the input reuses names and the file has not just grown |
//! | neither | read |

use super::content::{Content, has_records, is_pipe};
use crate::file::patterns::resolved;
use crate::job::Job;
use crate::plan::Plan;
use crate::state::format::{CountedFile, Header};
use pasc_console::exit::Failed;
use pasc_console::report::count;
use pasc_traces::doubt::{Cause, Doubt};
use pasc_traces::intake::{self, Opener};
use pasc_traces::shown;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::rc::Rc;

/// The name of every pipe.
const PIPE: &str = "-";
const MAX_NAMED_FILES: usize = 3;

#[derive(Default, PartialEq)]
pub(super) struct Survey {
    /// The files to read, for each input.
    pub(super) files: Vec<Vec<PathBuf>>,
    /// The same files as the state is to remember them, but without their records. An input that repeats has none.
    pub(super) expected: Vec<Vec<CountedFile>>,
    pub(super) doubts: Vec<Doubt>,
    pub(super) has_news: bool,
    skipped: Vec<String>,
}

/// The files of the state, and the earlier ones of the present input.
#[derive(Clone, Default)]
struct Known {
    by_digest: BTreeMap<String, CountedFile>,
    /// The latest file in each place.
    by_place: BTreeMap<PathBuf, CountedFile>,
    places_and_digests: BTreeSet<(PathBuf, String)>,
}

impl Known {
    fn add(&mut self, place: PathBuf, file: CountedFile) {
        self.places_and_digests
            .insert((place.clone(), file.sha256.clone()));
        self.by_place.insert(place, file.clone());
        self.by_digest.insert(file.sha256.clone(), file);
    }
}

impl Survey {
    pub(super) fn of(job: &Job, plan: &Plan, header: &Header) -> Result<Survey, Failed> {
        let reading = &plan.reading;
        let open = reading.opener(Rc::new(intake::open));
        let mut counted = Known::default();
        for file in &header.files {
            counted.add(place_of(&reading.folder, &file.file), file.clone());
        }
        let mut survey = Survey::default();
        for (input, source) in job.inputs.iter().zip(&reading.sources) {
            if input.history.repeats {
                survey.files.push(source.files.clone());
                survey.expected.push(Vec::new());
                continue;
            }
            let mut known = counted.clone();
            let mut files = Vec::new();
            let mut expected = Vec::new();
            for path in &source.files {
                let unreadable = |error| Failed::read(shown(path, "stdin"), &error);
                let content = Content::read(&open, path).map_err(unreadable)?;
                let name = name_of(&reading.folder, path);
                let place = place_of(&reading.folder, &name);
                if survey.skips(&known, path, &place, &content) {
                    continue;
                }
                let file = CountedFile {
                    file: name,
                    run: header.runs + 1,
                    records: 0,
                    bytes: content.bytes,
                    sha256: content.sha256.clone(),
                };
                if let Some(earlier) = known.by_place.get(&place) {
                    let is_reused = input.history.reuses_name || file.file == PIPE;
                    let doubt = changed(&open, path, &content, earlier, is_reused);
                    survey.doubts.extend(doubt.map_err(unreadable)?);
                }
                if has_records(&open, path, source, plan.subjects[0].whose()) {
                    known.add(place, file.clone());
                    survey.has_news = true;
                } else {
                    // The state does not remember such a file, so only its position tells a quiet day from an old one.
                    survey.has_news |= Some(path) == source.files.last();
                }
                files.push(path.clone());
                expected.push(file);
            }
            survey.files.push(files);
            survey.expected.push(expected);
        }
        if !survey.has_news {
            let text = "there is nothing new to count; check that the latest export has arrived";
            survey.doubts.push(Doubt::new(Cause::NothingNew, text));
        }
        Ok(survey)
    }

    fn skips(&mut self, known: &Known, path: &Path, place: &Path, content: &Content) -> bool {
        let Some(earlier) = known.by_digest.get(&content.sha256) else {
            return false;
        };
        let name = shown(path, "stdin");
        let is_same_file = known
            .places_and_digests
            .contains(&(place.to_owned(), content.sha256.clone()));
        if is_same_file && place != PIPE {
            self.skipped.push(name);
        } else {
            let text = format!(
                "{name} has the same content as {} in run {}, and must not count again; leave it out",
                shown(Path::new(&earlier.file), "stdin"),
                earlier.run
            );
            self.doubts.push(Doubt::new(Cause::CopiedFile, text));
        }
        true
    }

    pub(super) fn note(&self) -> Option<String> {
        let names = match &self.skipped[..] {
            [] => return None,
            [first, .., last] if self.skipped.len() > MAX_NAMED_FILES => {
                format!("{first} to {last}")
            }
            all => all.join(", "),
        };
        let files = count(self.skipped.len(), "file");
        Some(format!(
            "note: skipped {files} that the state has already: {names}"
        ))
    }
}

/// The doubt about new content under a known name.
fn changed(
    open: &Opener,
    path: &Path,
    content: &Content,
    earlier: &CountedFile,
    is_reused: bool,
) -> io::Result<Option<Doubt>> {
    let name = shown(path, "stdin");
    let run = earlier.run;
    if content.extends(earlier, open, path)? {
        let text = format!(
            "{name} has only grown since run {run}, so its earlier records would count twice; put the new ones into a file of their own"
        );
        return Ok(Some(Doubt::new(Cause::GrownFile, text)));
    }
    if is_reused {
        return Ok(None);
    }
    let text = format!(
        "{name} has changed since run {run} counted it\n   \
         = if it corrects that file, first go back to a state from before run {run}\n   \
         = if each export has this name, set `reuses-name = true` for its input; for a table that every run reads, set `repeats = true`"
    );
    Ok(Some(Doubt::new(Cause::ChangedFile, text)))
}

/// A name that stays right if the job's folder moves.
fn name_of(folder: &Path, path: &Path) -> String {
    if is_pipe(path) {
        return PIPE.to_owned();
    }
    let whole = absolute(path);
    let name = match path.strip_prefix(folder) {
        Ok(written) if written.is_relative() => written,
        _ => whole.strip_prefix(resolved(folder)).unwrap_or(&whole),
    };
    name.to_string_lossy().into_owned()
}

/// What all names of one file have in common, even once it has been compressed.
fn place_of(folder: &Path, name: &str) -> PathBuf {
    if name == PIPE {
        return PIPE.into();
    }
    absolute(&folder.join(name.strip_suffix(".gz").unwrap_or(name)))
}

/// A link keeps its own name, because tomorrow it may lead to another file.
fn absolute(path: &Path) -> PathBuf {
    resolved(path.parent().unwrap_or(path)).join(path.file_name().unwrap_or_default())
}
