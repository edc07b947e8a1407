//! Compares the program, the parameters and the tables of a run with those of the last one.

use crate::books::digest::stamp;
use crate::books::history::Run;
use crate::books::state::Carried;
use crate::books::state::format::Setup;
use crate::describe::job::Job;
use crate::run::machine::Subject;
use pasc_console::report::quoted;
use pasc_traces::brief;
use pasc_traces::doubt::{Cause, Doubt};
use pasc_traces::literal::literal;
use pasc_vm::Program;
use std::collections::BTreeMap;

/// The values of all parameters, as source code.
pub(super) fn params(subject: &Subject) -> BTreeMap<String, String> {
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
    params
}

pub(super) fn setup(program: &Program, run: &Run) -> Setup {
    let identity = program.digest.unwrap_or_else(|| program.identity());
    let tables = run
        .inputs
        .iter()
        .filter(|input| input.is_table())
        .map(|input| {
            let files = input.files.iter().map(|file| file.version.sha256.clone());
            (input.name.clone(), files.collect())
        });
    Setup {
        program: match &*program.debug.source_text {
            "" => identity,
            source => stamp(source.as_bytes()),
        },
        passed_params: run
            .passed_params
            .iter()
            .map(|it| own_name(it).to_owned())
            .collect(),
        built: Some((identity, run.program_sha256.clone())),
        tables: tables.collect(),
        ..Setup::default()
    }
}

/// The name of a parameter without the address of its process.
pub(crate) fn own_name(given: &str) -> &str {
    given.rsplit('/').next().unwrap_or(given)
}

/// The value that the job gives to a parameter.
fn given<'j>(job: &'j Job, name: &str) -> Option<&'j str> {
    let mut all = job.args.recorded.program.param.iter();
    all.rfind(|(other, _)| own_name(other) == name)
        .map(|(_, value)| &**value)
}

/// Each parameter that has another value than in the last run, with the old and the new one.
fn changes(state: &Carried) -> impl Iterator<Item = (&String, [&String; 2])> {
    state.next.params.iter().filter_map(|(name, new)| {
        let old = state.old.params.get(name)?;
        (old != new).then_some((name, [old, new]))
    })
}

/// Format 1 does not say which parameters were on the command line, so any of them may have been.
pub(super) fn dropped_params(job: &Job, state: &Carried) -> Vec<Doubt> {
    let setup = state.old.setup.as_ref();
    let is_dropped = |name: &String| {
        setup.is_none_or(|it| it.passed_params.contains(name)) && given(job, name).is_none()
    };
    let doubt = |(name, [old, _]): (&String, [&String; 2])| {
        let old = brief(old);
        let text = format!(
            "the parameter `{name}` was {old} in the last run, but this run does not set it"
        );
        Doubt::new(Cause::DroppedParameter, None, text)
            .with_advice("give it again with `--param`, or put it under `[param]` in the job file")
    };
    changes(state)
        .filter(|(name, _)| is_dropped(name))
        .map(doubt)
        .collect()
}

pub(super) fn changed_params(state: &Carried) -> Vec<String> {
    let note = |(name, values): (&String, [&String; 2])| {
        let [old, new] = values.map(|value| brief(value));
        format!("note: the parameter `{name}` is now {new}; in the last run, it was {old}")
    };
    changes(state).map(note).collect()
}

/// For a run that has nothing new, and so leaves the results of the last one in place.
pub(super) fn outdated_results(job: &Job, state: &Carried) -> Option<Doubt> {
    let run = state.old.runs;
    let (mut changed, mut options) = (Vec::new(), String::new());
    let setups = state.old.setup.as_ref().zip(state.next.setup.as_ref());
    let setups = setups.filter(|(old, _)| old.built.is_some());
    for input in &job.inputs {
        if setups
            .is_some_and(|(old, new)| old.tables.get(&input.name) != new.tables.get(&input.name))
        {
            for file in &input.files {
                changed.push(format!("the table {}", file.display()));
                options += &format!(
                    " --input {}",
                    quoted(&format!("{}={}", input.name, file.display()))
                );
            }
        }
    }
    // Neither a comment nor a new compiler changes both.
    let identity = |setup: &Setup| setup.built.as_ref().map(|(identity, _)| *identity);
    let has_new_program = setups
        .is_some_and(|(old, new)| old.program != new.program && identity(old) != identity(new));
    for (name, [_, new]) in changes(state) {
        let was_passed = state
            .old
            .setup
            .as_ref()
            .is_none_or(|it| it.passed_params.contains(name));
        // The other cases are a dropped parameter, which has its own doubt, and a new default.
        if given(job, name).is_some() || !was_passed && !has_new_program {
            changed.push(format!("the parameter `{name}`"));
            let value = given(job, name).unwrap_or(new);
            options += &format!(" --param {}", quoted(&format!("{name}={value}")));
        }
    }
    let mut range = String::new();
    if !options.is_empty() {
        options.insert_str(0, &format!(" --in-run {run}"));
        if run > 1 {
            range = format!(
                "; if earlier runs had the mistake too, give a range such as `--in-run {}-{run}`",
                run - 1
            );
        }
    }
    changed.extend(has_new_program.then(|| "the program".to_owned()));
    let extent = if has_new_program { "=all" } else { "" };
    let recount = state
        .history
        .as_ref()?
        .places
        .command(&format!("run --recount{extent}{options}"));
    let last = changed.pop()?;
    let subject = match changed.join(", ") {
        others if others.is_empty() => format!("{last} has"),
        others => format!("{others} and {last} have"),
    };
    let text = format!(
        "there is nothing new to count, but {subject} changed since run {run}, so its results may be out of date"
    );
    let hint = format!("if that corrects a mistake, use {recount}{range}");
    Some(Doubt::new(Cause::OutdatedResult, None, text).with_hints([hint]))
}
