//! Lets a run continue from the [state](crate::state) of its job.
//!
//! A run locks the state, reads it, and [surveys](survey) its inputs. Each side does the last two steps for itself, and they must agree.

mod content;
mod handlers;
mod learn;
mod survey;

use crate::identity::entries::Entry;
use crate::job::{Job, numbered, previous};
use crate::plan::{Delivery, Plan};
use crate::read::digest::stamp;
use crate::state::format::{self, Header, Setup};
use crate::state::{self, Carried, DAMAGED, Places, refusal, replaced, still_changing, way_back};
use pasc_console::draft::{Draft, create_folder_of};
use pasc_console::exit::{Failed, twice_with_files};
use pasc_console::report::say;
use pasc_traces::doubt::{Cause, Doubt};
use pasc_traces::literal::literal;
use pasc_vm::record::stream::Image;
use pasc_vm::upgrade::Schema;
use std::collections::BTreeMap;
use std::fs::File;
use std::path::Path;
use std::time::SystemTime;
use survey::Survey;

/// What a run starts from, besides its plans.
#[derive(Default)]
pub struct Start {
    pub(crate) image: Option<Image>,
    /// Holds the lock of the state, if the run is to replace it.
    pub(crate) draft: Option<Draft>,
}

impl Start {
    /// The types and the lineage of the state.
    pub fn schema(&self) -> Option<Schema> {
        Schema::from_bytes(&self.image.as_ref()?.tail.types)
    }
}

impl From<Option<Image>> for Start {
    fn from(image: Option<Image>) -> Start {
        Start { image, draft: None }
    }
}

/// Reads the state, and lets each plan continue from it.
pub fn open(jobs: [&Job; 2], places: [Places; 2], plans: &mut [Plan; 2]) -> Result<Start, Failed> {
    let [commits, _] = twice_with_files("an argument", |side| {
        Ok::<_, Failed>((plans[side].delivery == Delivery::Commit, &places[side]))
    })?
    .map(|(commits, _)| commits);
    let lock = || {
        create_folder_of(&places[0].new)?;
        Draft::create(places.each_ref().map(|places| &*places.new), true)
    };
    twice_with_files("an argument", |side| {
        handlers::protect_results(jobs[side], &plans[side])
    })?;
    let mut draft = commits.then(lock).transpose()?;
    let headers = twice_with_files(DAMAGED.0, |side| read_header(jobs[side], &places[side]))?;
    let image = read_image(&places, &headers)?;
    content::keep_pipes(plans.each_mut().map(|plan| &mut plan.reading))?;
    let surveys = survey(jobs, &places, plans, &headers)?;
    surveys[0].notes.iter().for_each(say);
    if !surveys[0].has_news {
        draft = None;
    }
    let mut parts = places.into_iter().zip(headers).zip(surveys);
    twice_with_files(DAMAGED.0, |side| {
        let ((places, old), survey) = parts.next().ok_or(DAMAGED)?;
        let plan = &mut plans[side];
        let carried = carried(jobs[side], plan, places, old, &survey)?;
        plan.reading
            .doubts
            .extend(dropped_params(jobs[side], &carried));
        continue_from(carried, survey, plan);
        Ok::<_, Failed>(())
    })?;
    plans[0].state.iter().flat_map(changed_params).for_each(say);
    Ok(Start { image, draft })
}

fn continue_from(carried: Carried, survey: Survey, plan: &mut Plan) {
    for (source, files) in plan.reading.sources.iter_mut().zip(survey.files) {
        source.files = files;
    }
    plan.reading.doubts.extend(survey.doubts);
    plan.reading.known = Some(survey.known);
    if !carried.places.starts_empty {
        plan.resumed_at = Some(carried.old.time);
    }
    for result in &mut plan.results {
        let path = numbered(&result.path, carried.next.runs);
        if path != result.path {
            result.successor = Some(numbered(&result.path, carried.next.runs + 1));
            result.predecessor = Some(numbered(&result.path, carried.next.runs.saturating_sub(1)));
            result.path = path;
        }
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
    places: &[Places; 2],
    plans: &[Plan; 2],
    headers: &[Header; 2],
) -> Result<[Survey; 2], Failed> {
    let stamp = |path: &Path| -> Option<(u64, SystemTime)> {
        let found = path.metadata().ok().filter(|found| found.is_file())?;
        Some((found.len(), found.modified().ok()?))
    };
    let before = Vec::from_iter(plans[0].reading.files().map(|path| (path, stamp(path))));
    let surveys = twice_with_files("an input", |side| {
        let entries = read_entries(&places[side], &headers[side])?;
        Survey::of(jobs[side], &plans[side], &headers[side], entries)
    });
    // The sides read one after the other, so they also differ if somebody is still writing.
    surveys.map_err(
        |failed| match before.iter().find(|(path, old)| stamp(path) != *old) {
            Some((path, _)) => still_changing(path),
            None => failed,
        },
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

fn read_entries(places: &Places, header: &Header) -> Result<Vec<Entry>, Failed> {
    let (path, mut entries) = (&places.old, Vec::new());
    if places.starts_empty {
        return Ok(entries);
    }
    let count = header.setup.as_ref().map_or(0, |it| it.entries.0);
    let reserved = entries.try_reserve_exact(count as usize);
    reserved.map_err(|error| Failed::read(path.display(), &error.into()))?;
    let mut read = || {
        let mut file = File::open(path)?;
        format::read_header(&mut file)?;
        format::read_entries(&mut file, header, |piece| entries.extend_from_slice(piece))
    };
    // The file has just passed its checksums.
    read().map_err(|_| replaced(path))?;
    Ok(entries)
}

fn read_image(places: &[Places; 2], headers: &[Header; 2]) -> Result<Option<Image>, Failed> {
    if places[0].starts_empty {
        return Ok(None);
    }
    pasc_traces::inputs::note(&places[0].old);
    let (header, image) = state::read(&places[0].old)?;
    if header != headers[1] || image.tail.checksum != headers[0].checksum {
        return Err(replaced(&places[0].old));
    }
    Ok(Some(image))
}

fn carried(
    job: &Job,
    plan: &Plan,
    places: Places,
    old: Header,
    survey: &Survey,
) -> Result<Carried, Failed> {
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
    let program = &subject.program;
    let setup = Setup {
        program: match &*program.debug.source_text {
            "" => program.identity(),
            source => stamp(source.as_bytes()),
        },
        passed_params: job
            .passed_params
            .iter()
            .map(|it| own_name(it).to_owned())
            .collect(),
        ..Setup::default()
    };
    let mut table_variables = handlers::table_variables(program, &plan.reading)?;
    table_variables.retain(|_| !places.starts_empty);
    Ok(Carried {
        table_variables,
        next: Header {
            setup: Some(setup),
            files: survey.counted.clone(),
            job: job_name(job),
            runs: old.runs + 1,
            params,
            empty_files: survey.empty_files.clone(),
            later_files: Vec::new(),
            ..old.clone()
        },
        places,
        old,
        expected: survey.expected.clone(),
    })
}

/// The name of a parameter without the address of its process.
fn own_name(given: &str) -> &str {
    given.rsplit('/').next().unwrap_or(given)
}

/// Format 1 does not say which parameters were on the command line, so any of them may have been.
fn dropped_params(job: &Job, state: &Carried) -> Vec<Doubt> {
    let given = &job.args.recorded.program.param;
    let is_dropped = |(name, old): &(&String, &String)| {
        let setup = state.old.setup.as_ref();
        setup.is_none_or(|it| it.passed_params.contains(name))
            && given.iter().all(|(other, _)| own_name(other) != *name)
            && state.next.params.get(*name).is_some_and(|new| new != *old)
    };
    let doubt = |(name, old): (&String, &String)| {
        let old = pasc_traces::brief(old);
        let text = format!(
            "the parameter `{name}` was {old} in the last run, but this run does not set it; give it again with `--param`, or put it under `[param]` in the job file"
        );
        Doubt::new(Cause::DroppedParameter, text)
    };
    state
        .old
        .params
        .iter()
        .filter(is_dropped)
        .map(doubt)
        .collect()
}

fn changed_params(state: &Carried) -> Vec<String> {
    let mut notes = Vec::new();
    for (name, new) in &state.next.params {
        if let Some(old) = state.old.params.get(name).filter(|old| *old != new) {
            let [old, new] = [old, new].map(|value| pasc_traces::brief(value));
            notes.push(format!(
                "note: the parameter `{name}` is now {new}; in the last run, it was {old}"
            ));
        }
    }
    notes
}
