//! Lets a run continue from the [state](crate::books::state) of its job, or a replay from the state before its run.
//!
//! A run locks the state, reads it, and [surveys](survey) its inputs. Each side does the last two steps for itself, and they must agree.

mod circumstances;
pub(crate) mod content;
mod handlers;
mod learn;
pub(crate) mod survey;
mod versions;

pub(crate) use circumstances::own_name;

use crate::books::history::copies::{Copies, Origin};
use crate::books::history::{self, History, Run};
use crate::books::identity::Known;
use crate::books::identity::entries::Stored;
use crate::books::identity::places::Locator;
use crate::books::state::commit;
use crate::books::state::format::Header;
use crate::books::state::saved::Saved;
use crate::books::state::{self, Carried, DAMAGED, Places, still_changing};
use crate::describe::job::{Job, numbered};
use crate::describe::plan::{Delivery, Plan};
use crate::read::intake;
use pasc_console::draft::Draft;
use pasc_console::exit::{Failed, twice_with_files};
use pasc_console::report::say;
use pasc_vm::record::stream::Image;
use pasc_vm::upgrade::Schema;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::SystemTime;
use survey::Survey;

/// What a run starts from, besides its plans.
#[derive(Default)]
pub struct Start {
    pub(crate) image: Option<Image>,
    /// Set if the run is to replace the state.
    pub(crate) lock: Option<Draft>,
}

impl Start {
    /// The types and the lineage of the state.
    pub fn schema(&self) -> Option<Schema> {
        Schema::from_bytes(&self.image.as_ref()?.tail.types)
    }
}

impl From<Option<Image>> for Start {
    fn from(image: Option<Image>) -> Start {
        Start { image, lock: None }
    }
}

/// Reads the state, and lets each plan continue from it.
pub fn open(jobs: [&Job; 2], places: [Places; 2], plans: &mut [Plan; 2]) -> Result<Start, Failed> {
    let [commits, _] = twice_with_files("an argument", |side| {
        handlers::protect_results(jobs[side], &plans[side])?;
        Ok::<_, Failed>((plans[side].delivery == Delivery::Commit, &places[side]))
    })?
    .map(|(commits, _)| commits);
    let mut lock = commits.then(|| commit::lock(&places)).transpose()?;
    let (histories, mut saved) = state::open(&places, lock.as_ref())?;
    content::keep_pipes(plans.each_mut().map(|plan| &mut plan.reading))?;
    let surveys = survey(jobs, plans, &histories, &mut saved)?;
    surveys[0].notes.iter().for_each(say);
    if !surveys[0].has_news {
        lock = None;
    }
    let times = history::now(&histories)?;
    let mut parts =
        (histories.into_iter().zip(surveys)).zip(saved.headers.into_iter().zip(saved.entries));
    twice_with_files(DAMAGED.0, |side| {
        let ((mut history, survey), (old, entries)) = parts.next().ok_or(DAMAGED)?;
        let (job, plan) = (jobs[side], &mut plans[side]);
        let mut run = describe(job, plan, &survey, old.runs + 1, &mut history.copies)?;
        run.time.clone_from(&times[side]);
        let has_news = survey.has_news;
        let name = history.places.old.display().to_string();
        let mut carried = continue_from(plan, (name, old, entries), run, survey)?;
        carried.history = Some(history);
        plan.reading
            .doubts
            .extend(circumstances::dropped_params(job, &carried));
        if !has_news {
            rest(job, plan, &carried);
        }
        plan.state = Some(carried);
        Ok::<_, Failed>(())
    })?;
    plans[0]
        .state
        .iter()
        .flat_map(circumstances::changed_params)
        .for_each(say);
    Ok(Start {
        image: saved.image,
        lock,
    })
}

/// Lets a plan repeat a run from the copies. `old` is the state before that run.
///
/// With `may_learn_more`, it learns records again from any copy, and not only from those that the run lists.
pub(crate) fn replay(
    plan: &mut Plan,
    mut run: Run,
    (old, mut entries): (Header, Stored),
    copies: &Copies,
    may_learn_more: bool,
) -> Result<(), Failed> {
    let reading = &mut plan.reading;
    reading.locator = Locator::replaying(&run.layout);
    reading.copies = Some(copies.opener());
    for (source, input) in reading.sources.iter_mut().zip(&run.inputs) {
        let files = input
            .files
            .iter()
            .map(|file| (file.path().to_owned(), file.clone()));
        source.kept = Arc::new(files.collect());
    }
    let further = may_learn_more.then_some(copies);
    let survey = Survey::of_replay(plan, &run, (&old, &mut entries), further)?;
    for (input, files) in run.inputs.iter_mut().zip(&survey.relearned) {
        input.relearned.clone_from(files);
    }
    let name = format!("the state after run {}", old.runs);
    plan.state = Some(continue_from(plan, (name, old, entries), run, survey)?);
    Ok(())
}

/// Without anything new, only the doubts are left to report.
fn rest(job: &Job, plan: &mut Plan, state: &Carried) {
    if plan.delivery != Delivery::Commit {
        return;
    }
    if let Some(doubt) = circumstances::outdated_results(job, state) {
        plan.reading.doubts.insert(0, doubt);
    }
    plan.until = Some(0);
    plan.delivery = Delivery::Print;
    plan.results.clear();
}

/// Describes a new run for the history, and tells `copies` where its files are.
fn describe(
    job: &Job,
    plan: &Plan,
    survey: &Survey,
    number: u64,
    copies: &mut Copies,
) -> Result<Run, Failed> {
    let subject = &plan.subjects[0];
    let mut run = Run::of(job, number);
    run.program_sha256 = copies
        .add(Origin::program(&subject.name, &subject.program)?)?
        .sha256;
    run.hash_key = (number == 1).then_some(subject.options.hash_key);
    run.empty_files.clone_from(&survey.empty_files);
    for (index, input) in run.inputs.iter_mut().enumerate() {
        input.files.clone_from(&survey.kept[index]);
        input.relearned.clone_from(&survey.relearned[index]);
        let mut contents = BTreeMap::new();
        for (path, file) in survey.files[index].iter().zip(&input.files) {
            if plan.reading.sources[index].identity.is_forced(path) {
                input
                    .settings
                    .push(format!("--count={}", file.path().display()));
            }
            if contents
                .insert(file.path(), file)
                .is_some_and(|other| other != file)
            {
                let name = file.path().display();
                return Err(Failed::usage(format!(
                    "two files would have the name {name} in the history; give the one outside the job's folder by its full path"
                )));
            }
        }
    }
    for (source, path, sha256) in &survey.to_copy {
        let open = plan.reading.opener(*source, Arc::new(intake::open));
        copies.expect(sha256, Origin::input(path, open));
    }
    Ok(run)
}

/// `name` is that of the state `old`.
fn continue_from(
    plan: &mut Plan,
    (name, old, entries): (String, Header, Stored),
    mut run: Run,
    survey: Survey,
) -> Result<Carried, Failed> {
    let subject = &plan.subjects[0];
    run.params = circumstances::params(subject);
    let mut table_variables = handlers::table_variables(&subject.program, &plan.reading)?;
    if old.runs == 0 {
        table_variables.clear();
    } else {
        plan.resumed_at = Some(old.time);
    }
    let next = Header {
        setup: Some(circumstances::setup(&subject.program, &run)),
        files: survey.counted,
        runs: old.runs + 1,
        params: run.params.clone(),
        empty_files: run.empty_files.clone(),
        ..Header::default()
    };
    for (source, files) in plan.reading.sources.iter_mut().zip(survey.files) {
        source.files = files;
    }
    plan.reading.doubts.extend(survey.doubts);
    plan.reading.known = Some(Known {
        files: survey.seen,
        entries,
        shapes: survey.shapes,
    });
    for result in &mut plan.results {
        let path = numbered(&result.path, next.runs);
        if path != result.path {
            result.successor = Some(numbered(&result.path, next.runs + 1));
            result.predecessor = Some(numbered(&result.path, old.runs));
            result.path = path;
        }
    }
    Ok(Carried {
        name,
        history: None,
        old,
        next,
        run,
        table_variables,
    })
}

/// Each side drops the entries that can no longer be compared, and adds those that it has learned again.
pub(crate) fn survey(
    jobs: [&Job; 2],
    plans: &mut [Plan; 2],
    histories: &[History; 2],
    saved: &mut Saved,
) -> Result<[Survey; 2], Failed> {
    for (plan, history) in plans.iter_mut().zip(histories) {
        plan.reading.copies = Some(history.copies.opener());
    }
    let stamp = |path: &Path| -> Option<(u64, SystemTime)> {
        let found = path.metadata().ok().filter(|found| found.is_file())?;
        Some((found.len(), found.modified().ok()?))
    };
    let before = Vec::from_iter(plans[0].reading.files().map(|path| (path, stamp(path))));
    let surveys = twice_with_files("an input", |side| {
        let state = (&saved.headers[side], &mut saved.entries[side]);
        Survey::of(jobs[side], &plans[side], state, &histories[side])
    });
    // The sides read one after the other, so they also differ if somebody is still writing.
    surveys.map_err(
        |failed| match before.iter().find(|(path, old)| stamp(path) != *old) {
            Some((path, _)) => still_changing(path),
            None => failed,
        },
    )
}
