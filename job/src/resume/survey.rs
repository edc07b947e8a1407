//! Decides which files a run reads, so that no file counts twice.
//!
//! | the state has | the file is |
//! | --- | --- |
//! | its content, under its name | skipped |
//! | its text, under another name or saved in another way | skipped, with a doubt |
//! | other content under its name | read, with a doubt unless the input reuses names and the file has not just grown |
//! | neither | read |

use super::content::{Content, has_records, is_pipe};
use crate::feed::Source;
use crate::job::Job;
use crate::plan::Plan;
use crate::read::intake::{self, Opener};
use crate::state::format::{CountedFile, Header};
use pasc_console::exit::Failed;
use pasc_console::links::resolved;
use pasc_console::report::count;
use pasc_traces::doubt::{Cause, Doubt};
use pasc_traces::shown;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::SystemTime;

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
    pub(super) empty_files: Vec<(String, SystemTime)>,
    skipped: Vec<String>,
}

/// Files, by what they can have in common with another.
#[derive(Clone, Default)]
struct Known {
    by_text: BTreeMap<String, CountedFile>,
    /// The latest file in each place.
    by_place: BTreeMap<PathBuf, CountedFile>,
    places_and_digests: BTreeSet<(PathBuf, String)>,
}

impl Known {
    fn add(&mut self, folder: &Path, file: &CountedFile) {
        let place = place_of(folder, &file.file);
        self.places_and_digests
            .insert((place.clone(), file.sha256.clone()));
        self.by_place.insert(place, file.clone());
        self.by_text.insert(file.text_sha256.clone(), file.clone());
    }
}

/// What the survey of one input works with.
struct Scope<'a> {
    open: &'a Opener,
    plan: &'a Plan,
    header: &'a Header,
    source: &'a Source,
    reuses_name: bool,
    /// The files of the state, and the earlier ones of this input.
    known: Known,
}

impl Survey {
    pub(super) fn of(job: &Job, plan: &Plan, header: &Header) -> Result<Survey, Failed> {
        let reading = &plan.reading;
        let open = reading.opener(Arc::new(intake::open));
        let mut counted = Known::default();
        for file in &header.files {
            counted.add(&reading.folder, file);
        }
        let mut survey = Survey::default();
        for (input, source) in job.inputs.iter().zip(&reading.sources) {
            let mut scope = Scope {
                open: &open,
                plan,
                header,
                source,
                reuses_name: input.history.reuses_name,
                known: counted.clone(),
            };
            let mut files = Vec::new();
            let mut expected = Vec::new();
            for path in &source.files {
                if !input.history.repeats {
                    let unreadable = |error| Failed::read(shown(path, "stdin"), &error);
                    let Some(file) = survey.examine(&mut scope, path).map_err(unreadable)? else {
                        continue;
                    };
                    expected.push(file);
                }
                files.push(path.clone());
            }
            survey.files.push(files);
            survey.expected.push(expected);
        }
        survey.look_for(&header.later_files, &reading.folder);
        // After going back, the results are still those of the run that was taken back.
        survey.has_news |= !header.later_files.is_empty();
        if !survey.has_news {
            let text = "there is nothing new to count, so no file is written; check that the latest export has arrived";
            survey.doubts.push(Doubt::new(Cause::NothingNew, text));
        }
        Ok(survey)
    }

    /// Returns `None` for a file that must be skipped.
    fn examine(&mut self, scope: &mut Scope, path: &Path) -> io::Result<Option<CountedFile>> {
        let folder = &scope.plan.reading.folder;
        let content = Content::read(scope.open, path)?;
        let name = name_of(folder, path);
        let place = place_of(folder, &name);
        let identity = (place.clone(), content.sha256.clone());
        if name != PIPE && scope.known.places_and_digests.contains(&identity) {
            self.skipped.push(shown(path, "stdin"));
            return Ok(None);
        }
        let file = CountedFile {
            file: name,
            run: scope.header.runs + 1,
            records: 0,
            bytes: content.bytes,
            sha256: content.sha256.clone(),
            text_sha256: Content::text_digest(scope.open, path)?,
        };
        if let Some(earlier) = scope.known.by_text.get(&file.text_sha256) {
            let text = format!(
                "{} has the same content as {} in run {}, and must not count again; leave it out",
                shown(path, "stdin"),
                shown(Path::new(&earlier.file), "stdin"),
                earlier.run
            );
            self.doubts.push(Doubt::new(Cause::CopiedFile, text));
            return Ok(None);
        }
        if let Some(earlier) = scope.known.by_place.get(&place) {
            let is_reused = scope.reuses_name || file.file == PIPE;
            self.doubts
                .extend(changed(scope.open, path, &content, earlier, is_reused)?);
        }
        if has_records(
            scope.open,
            path,
            scope.source,
            scope.plan.subjects[0].whose(),
        ) {
            scope.known.add(folder, &file);
            self.has_news = true;
        } else if file.file == PIPE {
            self.has_news = true;
        } else {
            // Only the time at which it was written tells one quiet day from the next.
            let empty = (file.file.clone(), path.metadata()?.modified()?);
            self.has_news |= !scope.header.empty_files.contains(&empty);
            self.empty_files.push(empty);
        }
        Ok(Some(file))
    }

    /// Each file of a run that was taken back must come again, under its name or with its content.
    fn look_for(&mut self, later_files: &[CountedFile], folder: &Path) {
        if later_files.is_empty() {
            return;
        }
        let mut new = Known::default();
        for file in self.expected.iter().flatten() {
            new.add(folder, file);
        }
        for file in later_files {
            if !new.by_text.contains_key(&file.text_sha256)
                && !new.by_place.contains_key(&place_of(folder, &file.file))
            {
                let text = format!(
                    "run {} was taken back, but its file {} is missing; put it back, unless its records must no longer count",
                    file.run,
                    shown(Path::new(&file.file), "stdin")
                );
                self.doubts.push(Doubt::new(Cause::MissingFile, text));
            }
        }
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
            "{name} has only grown since run {run}, so its earlier records would count twice\n   \
             = if it was incomplete then, go back to a state from before run {run}; otherwise, put the new records into a file of their own"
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
