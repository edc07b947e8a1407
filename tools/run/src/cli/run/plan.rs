//! Makes a plan for each side of a run, from that side's own arguments.

use super::describe::Request;
use super::{NodeSupport, SavedState};
use crate::cli::mode::ModeName;
use crate::load;
use crate::run::{Question, reports};
use crate::upgrade::Findings;
use pasc_console::exit::{Failed, twice_with_files};
use pasc_host::guard::Damaged;
use pasc_host::sides::twice;
use pasc_job::books::resume::Start;
use pasc_job::books::state::Carried;
use pasc_job::describe::plan::{Delivery, Plan};
use pasc_traces::doubt::{Cause, Doubt};
use pasc_vm::Program;
use std::hash::{BuildHasher, RandomState};
use std::io::IsTerminal;

pub(super) fn both(
    both: [&Request; 2],
    mode: ModeName,
    question: Option<&Question>,
) -> Result<[Plan; 2], Failed> {
    let args = &both[0].args;
    let files = twice("an argument", |side| both[side].job.processes())?;
    let build = match args.optimise.build() {
        load::Build::Optimised => load::Build::ForRun,
        other => other,
    };
    let programs = files[0]
        .iter()
        .enumerate()
        .map(|(process, (_, file))| match question {
            Some(Question::Changes(watched, path))
                if *watched == process && !path.starts_with(crate::state::TIMER) =>
            {
                load::watching(file, build, path)
            }
            Some(Question::Explain(_)) => load::with_coverage(file, build),
            _ if args.coverage.is_wanted() => load::with_coverage(file, build),
            _ => load::runnable(file, build),
        });
    let programs = programs.collect::<Result<Vec<_>, _>>();
    // A damaged name could have led to another file.
    twice("an argument", |side| Ok::<_, Damaged>(&files[side]))?;
    let programs = programs?;
    let hash_key = [0, 1].map(|half| RandomState::new().hash_one(half));
    let mut plans = Vec::new();
    twice("an argument", |side| {
        plans.push(plan(both[side], &programs, mode, hash_key)?);
        Ok::<_, Failed>(())
    })?;
    Ok(plans.try_into().map_err(|_| Damaged("an argument"))?)
}

fn plan(
    request: &Request,
    programs: &[Program],
    mode: ModeName,
    hash_key: [u64; 2],
) -> Result<Plan, Failed> {
    let args = &request.args;
    // Senders must not know the hash key. But a run that is meant to be repeated needs a fixed one: the effect of `--flip` on a
    // map depends on the key, and so does a random choice from a map.
    let is_repeated = !args.flip.is_empty()
        || args.expect.is_some()
        || args.inspect.is_given()
        || args.scratch.is_some();
    let mut plan = request.plan(programs, mode, (!is_repeated).then_some(hash_key))?;
    plan.delivery = request.delivery();
    if plan.delivery == Delivery::Print && std::io::stdout().is_terminal() {
        plan.align_results();
    }
    plan.reports = reports(args.state, args.stats);
    plan.replaces = args.replace;
    plan.needs_state = request.state_places().is_some() || args.from.is_some();
    plan.injects_faults = !args.flip.is_empty();
    if args.outcome.is_some() {
        plan.keep_summary(request.job.sha256(programs));
    }
    if args.inspect.is_given() {
        plan.policy.allow_all_that_read();
    }
    if let Some(folder) = &args.scratch {
        for (result, output) in plan.results.iter_mut().zip(&request.job.outputs) {
            result.path = folder.join(&output.message);
        }
    }
    Ok(plan)
}

/// Reads the state of the job, or that of `--from`, for each plan. Only one of the two is in memory at a time.
pub(super) fn resume(
    both: [&Request; 2],
    plans: &mut [Plan; 2],
    node: &dyn NodeSupport,
) -> Result<Start, Failed> {
    let places = twice("an argument", |side| {
        Ok::<_, Failed>(both[side].state_places())
    })?;
    if let [Some(first), Some(second)] = places {
        let start = pasc_job::books::resume::open(
            both.map(|request| &request.job),
            [first, second],
            plans,
        )?;
        plans
            .iter_mut()
            .for_each(|plan| doubt_upgrade(&start, plan));
        return Ok(start);
    }
    let mut image = None;
    twice_with_files("the saved state", |side| {
        let Request { args, job, .. } = both[side];
        let Some(path) = args.from.as_deref() else {
            return Ok::<_, Failed>(None);
        };
        let saved = SavedState {
            path,
            process: args.of.as_deref(),
            gives_address: job.args.recorded.program.own.is_none() && job.program.is_some(),
            forces_rollback: args.force_rollback,
        };
        image = None;
        let state = node.read_state(&saved, &mut plans[side].subjects[0])?;
        plans[side].resumed_at = Some(state.time());
        Ok(Some(image.insert(state.into_image()).tail.checksum))
    })?;
    Ok(image.into())
}

/// Each finding of `pasc check --upgrade` is a doubt. If the program cannot take the state over at all, starting it says so.
pub(super) fn doubt_upgrade(start: &Start, plan: &mut Plan) {
    let is_changed = plan.state.as_ref().is_some_and(Carried::has_new_program);
    let Some(schema) = is_changed.then(|| start.schema()).flatten() else {
        return;
    };
    let old = plan.state.as_ref().and_then(Carried::old_program);
    let findings = Findings::new(&schema, old.as_ref(), &plan.subjects[0].program, true);
    let history = plan.state.as_ref().and_then(Carried::recount_command);
    let hint =
        history.map(|recount| format!("to count all runs again with this program, use {recount}"));
    let doubts = findings
        .errors
        .into_iter()
        .chain(findings.warnings)
        .map(|finding| {
            let finding = format!("the program has changed since the last run: {finding}");
            Doubt::new(Cause::ChangedProgram, None, finding).with_hints(&hint)
        });
    plan.reading.doubts.extend(doubts);
}
