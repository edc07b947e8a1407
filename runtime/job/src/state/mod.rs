//! The state that a job carries from one run to the next.
//!
//! A run locks the state, reads it, and [surveys](survey) its inputs. Each side does the last two steps for itself, and they must agree.
//! The new state is committed after all results, so a run counts completely or not at all.

mod content;
pub mod format;
mod survey;

use crate::commit::Draft;
use crate::feed::Feed;
use crate::job::Job;
use crate::plan::{Delivery, Plan};
use format::{CountedFile, Flaw, Header};
use pasc_console::exit::{Code, Failed};
use pasc_console::report::{quoted, say};
use pasc_host::guard::{Damaged, twice};
use pasc_traces::literal::literal;
use pasc_traces::{json, shown};
use pasc_vm::record::stream::Image;
use std::collections::BTreeMap;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::time::SystemTime;
use survey::Survey;

/// In the name of a result, this stands for the number of the run.
pub(crate) const RUN: &str = "{run}";
const DAMAGED: Damaged = Damaged("the saved state");

/// Where a run finds its state, and where it puts the new one.
#[derive(PartialEq)]
pub struct Places {
    pub old: PathBuf,
    pub new: PathBuf,
    /// Whether the user has asked for an empty state.
    pub starts_empty: bool,
}

/// What one side knows of the state that its run continues.
pub struct Carried {
    pub(crate) places: Places,
    pub(crate) old: Header,
    /// The new header, before the run has added to it.
    next: Header,
    expected: Vec<Vec<CountedFile>>,
}

/// What a run starts from, besides its plans.
#[derive(Default)]
pub struct Start {
    pub(crate) image: Option<Image>,
    /// Holds the lock of the state, if the run is to replace it.
    pub(crate) draft: Option<Draft>,
}

impl From<Option<Image>> for Start {
    fn from(image: Option<Image>) -> Start {
        Start { image, draft: None }
    }
}

/// The state before the last run.
pub fn previous(state: &Path) -> PathBuf {
    state.with_added_extension("previous")
}

/// The name of a result in a run.
pub(crate) fn numbered(result: &Path, run: u64) -> PathBuf {
    match result.to_str() {
        Some(name) => name.replace(RUN, &format!("{run:04}")).into(),
        None => result.to_owned(),
    }
}

/// Reads the state, and lets each plan continue from it.
pub fn open(jobs: [&Job; 2], places: [Places; 2], plans: &mut [Plan; 2]) -> Result<Start, Failed> {
    let [commits, _] = twice("an argument", |side| {
        Ok::<_, Failed>((plans[side].delivery == Delivery::Commit, &places[side]))
    })?
    .map(|(commits, _)| commits);
    let lock = || Draft::create(places.each_ref().map(|places| &*places.new));
    let mut draft = commits.then(lock).transpose()?;
    let headers = twice(DAMAGED.0, |side| read_header(jobs[side], &places[side]))?;
    let image = read_image(&places, &headers)?;
    content::keep_pipes(plans.each_mut().map(|plan| &mut plan.reading))?;
    let surveys = survey(jobs, plans, &headers)?;
    surveys[0].note().into_iter().for_each(say);
    if !surveys[0].has_news {
        draft = None;
    }
    let mut parts = places.into_iter().zip(headers).zip(surveys);
    twice(DAMAGED.0, |side| {
        let ((places, old), survey) = parts.next().ok_or(DAMAGED)?;
        let plan = &mut plans[side];
        let carried = Carried::new(jobs[side], plan, places, old, survey.expected.clone());
        continue_from(carried, survey, plan);
        Ok::<_, Failed>(())
    })?;
    plans[0]
        .state
        .iter()
        .flat_map(Carried::changed_params)
        .for_each(say);
    Ok(Start { image, draft })
}

fn continue_from(carried: Carried, survey: Survey, plan: &mut Plan) {
    for (source, files) in plan.reading.sources.iter_mut().zip(survey.files) {
        source.files = files;
    }
    plan.reading.doubts = survey.doubts;
    plan.reading.takes_digests = true;
    if !carried.places.starts_empty {
        plan.resumed_at = Some(carried.old.time);
    }
    for result in &mut plan.results {
        result.path = numbered(&result.path, carried.next.runs);
    }
    if !survey.has_news && plan.delivery == Delivery::Commit {
        // Only the doubts are left to report.
        plan.until = Some(0);
        plan.delivery = Delivery::Print;
        plan.results.clear();
    }
    plan.state = Some(carried);
}

fn survey(
    jobs: [&Job; 2],
    plans: &[Plan; 2],
    headers: &[Header; 2],
) -> Result<[Survey; 2], Failed> {
    let stamp = |path: &Path| -> Option<(u64, SystemTime)> {
        let found = path.metadata().ok().filter(|found| found.is_file())?;
        Some((found.len(), found.modified().ok()?))
    };
    let before = Vec::from_iter(plans[0].reading.files().map(|path| (path, stamp(path))));
    let surveys = twice("an input", |side| {
        Survey::of(jobs[side], &plans[side], &headers[side])
    });
    // The sides read one after the other, so they also differ if somebody is still writing.
    surveys.map_err(
        |failed| match before.iter().find(|(path, old)| stamp(path) != *old) {
            Some((path, _)) => still_changing(path),
            None => failed,
        },
    )
}

fn still_changing(path: &Path) -> Failed {
    Failed::file(
        shown(path, "stdin"),
        "the file changed while it was read; run the job again once it is complete",
    )
}

fn job_name(job: &Job) -> String {
    let name = job.file.as_deref().and_then(Path::file_name);
    name.unwrap_or_default().to_string_lossy().into_owned()
}

/// The header of the state, or an empty one if the user has asked for that.
fn read_header(job: &Job, places: &Places) -> Result<Header, Failed> {
    let path = &places.old;
    let refused = |problem: &str| Err(Failed::file(path.display(), problem));
    let exists = |path: &Path| match path.symlink_metadata() {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(false),
        found => found
            .map(|_| true)
            .map_err(|error| Failed::read(path.display(), &error)),
    };
    match (exists(path)?, exists(&previous(path))?) {
        (true, _) if places.starts_empty => {
            return refused(
                "the state exists, so leave out `--new-state`; to start again, move it and its `.previous` away first",
            );
        }
        (true, _) => {}
        (false, true) => {
            return refused(&format!(
                "the state is missing, but the one before it is there\n   = {}",
                way_back(path)
            ));
        }
        (false, false) if places.starts_empty => return Ok(Header::default()),
        (false, false) => {
            return refused(
                "there is no such state; if this is the job's first run, add `--new-state`",
            );
        }
    }
    let read = || format::read_header(&mut File::open(path)?);
    let header = read().map_err(|flaw| refusal(path, flaw))?;
    if header.job != job_name(job) {
        return refused(&format!(
            "this is the state of the job file {0}; give this job a `state` of its own, or if it is the same job, name its file {0} again",
            header.job
        ));
    }
    Ok(header)
}

/// Reads a whole state, for a tool.
pub fn read(path: &Path) -> Result<(Header, Image), Failed> {
    let read = || {
        let mut file = File::open(path)?;
        let header = format::read_header(&mut file)?;
        let image = format::read_image(&mut file, &header)?;
        Ok((header, image))
    };
    // A flipped bit must not make anybody give up a sound file.
    read().map_err(|flaw| match read() {
        Ok(_) => DAMAGED.into(),
        Err(_) => refusal(path, flaw),
    })
}

fn read_image(places: &[Places; 2], headers: &[Header; 2]) -> Result<Option<Image>, Failed> {
    if places[0].starts_empty {
        return Ok(None);
    }
    pasc_traces::inputs::note(&places[0].old);
    let (header, image) = read(&places[0].old)?;
    if header != headers[1] || image.tail.checksum != headers[0].checksum {
        return Err(replaced(&places[0].old));
    }
    Ok(Some(image))
}

pub(crate) fn replaced(path: &Path) -> Failed {
    Failed::file(
        path.display(),
        "the state was replaced during this run; run the job again",
    )
}

fn way_back(path: &Path) -> String {
    let [state, previous] = [path, &previous(path)].map(|path| quoted(&path.to_string_lossy()));
    format!(
        "restore it from a backup, or go back one run with `cp {previous} {state}`; then run the job on the files since"
    )
}

pub(crate) fn refusal(path: &Path, flaw: Flaw) -> Failed {
    let problem = match flaw {
        Flaw::Unreadable(error) => return Failed::read(path.display(), &error),
        Flaw::Foreign => "this is not the state of a job; give `state` another name".to_owned(),
        Flaw::Newer => "a newer version of pasc has written this state; use that version".to_owned(),
        Flaw::Damaged if previous(path).exists() => {
            format!("the state is damaged\n   = keep a copy, and {}", way_back(path))
        }
        Flaw::Damaged => {
            "the state is damaged\n   = restore it from a backup, or move it away and run the job on all files with `--new-state`".to_owned()
        }
    };
    Failed::new(Code::Io, format!("{}: {problem}", path.display()))
}

impl Carried {
    fn new(
        job: &Job,
        plan: &Plan,
        places: Places,
        old: Header,
        expected: Vec<Vec<CountedFile>>,
    ) -> Carried {
        let subject = &plan.subjects[0];
        let mut params = BTreeMap::new();
        for param in &subject.program.params {
            let given = subject
                .options
                .params
                .iter()
                .rfind(|(name, _)| *name == param.name);
            if let Some(value) = given.map(|(_, value)| value).or(param.default.as_ref()) {
                params.insert(
                    param.name.clone(),
                    literal(&subject.program.types, param.ty, value),
                );
            }
        }
        Carried {
            next: Header {
                job: job_name(job),
                runs: old.runs + 1,
                params,
                ..old.clone()
            },
            places,
            old,
            expected,
        }
    }

    fn changed_params(&self) -> Vec<String> {
        let mut notes = Vec::new();
        for (name, new) in &self.next.params {
            if let Some(old) = self.old.params.get(name).filter(|old| *old != new) {
                let [old, new] = [old, new].map(|value| pasc_traces::brief(value));
                notes.push(format!(
                    "note: the parameter `{name}` is now {new}; in the last run, it was {old}"
                ));
            }
        }
        notes
    }

    /// The header with the files that the feed has read, which must be those that the survey saw. The caller adds the machine's part.
    pub(crate) fn header_after(&self, feed: &Feed, plan: &Plan) -> Result<Header, Failed> {
        let mut header = self.next.clone();
        for (input, expected) in self.expected.iter().enumerate() {
            let read = feed.finished_files(input);
            for (index, file) in expected.iter().enumerate() {
                let found = read.get(index).ok_or(Damaged("an input"))?;
                if json::hex(&found.digest) != file.sha256 {
                    return Err(still_changing(&plan.reading.sources[input].files[index]));
                }
                if found.records > 0 {
                    header.files.push(CountedFile {
                        records: found.records,
                        ..file.clone()
                    });
                }
            }
        }
        Ok(header)
    }
}
