//! Makes a plan for each side of a run, from that side's own arguments.

use super::{NodeSupport, RunArgs, SavedState};
use crate::cli::mode::ModeName;
use crate::cli::process::{limits, params};
use crate::load;
use crate::process::Subject;
use crate::run::{OutputForm, Plan, Question, Settings, find_process};
use pasc_console::exit::Failed;
use pasc_console::review::Review;
use pasc_host::guard::{Damaged, twice};
use pasc_vm::Program;
use pasc_vm::process::Options;
use pasc_vm::record::stream::Image;
use pasc_vm::types::{Type, TypeTable};
use std::hash::{BuildHasher, RandomState};
use std::path::PathBuf;

pub(super) fn both<'a>(
    both: [&'a RunArgs; 2],
    mode: ModeName,
    review: &Review,
) -> Result<[Plan<'a>; 2], Failed> {
    let [args, _] = both;
    let files = twice("an argument", |side| files(both[side]))?;
    twice("a limit", |side| limits(&both[side].limit))?;
    let question = args.inspect.question(&Vec::from_iter(
        files[0].iter().map(|(address, _)| address.as_str()),
    ));
    let build = args.optimise.build();
    let programs = files[0]
        .iter()
        .enumerate()
        .map(|(process, (_, file))| match &question {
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
        let subjects = subjects(both[side], &programs, hash_key)?;
        plans.push(Plan {
            job: both[side].job(&subjects, review)?,
            settings: settings(both[side], mode),
            subjects,
            resumed_at: None,
        });
        Ok::<_, Failed>(())
    })?;
    Ok(plans.try_into().map_err(|_| Damaged("an argument"))?)
}

/// Reads the state of `--from` for each plan. Only one of the two is in memory at a time.
pub(super) fn resume(
    both: [&RunArgs; 2],
    plans: &mut [Plan; 2],
    node: &dyn NodeSupport,
) -> Result<Option<Image>, Failed> {
    let mut image = None;
    twice("the saved state", |side| {
        let args = both[side];
        let Some(path) = args.from.as_deref() else {
            return Ok::<_, Failed>(None);
        };
        let saved = SavedState {
            path,
            process: args.of.as_deref(),
            gives_address: args.own.is_none() && args.file.is_some(),
            forces_rollback: args.force_rollback,
        };
        image = None;
        let state = node.read_state(&saved, &mut plans[side].subjects[0])?;
        plans[side].resumed_at = Some(state.time());
        Ok(Some(image.insert(state.into_image()).tail.checksum))
    })?;
    Ok(image)
}

fn settings(args: &RunArgs, mode: ModeName) -> Settings<'_> {
    Settings {
        mode,
        timers: args.timers.unwrap_or(args.usual_timers()),
        until: args.until,
        skips_malformed: args.skip_malformed || args.malformed.as_deref() == Some("skip"),
        checks_invariants: args.check,
        repairs: args.repair && mode != ModeName::Plain,
        flips: &args.flip,
        // The job has the format.
        output: OutputForm::Jsonl,
        expect: args.expect.as_deref().filter(|_| !args.inspect.is_given()),
        state: args.state,
        stats: args.stats,
    }
}

/// The address and the program file of each process.
pub(super) fn files(args: &RunArgs) -> Result<Vec<(String, PathBuf)>, Failed> {
    let mut files: Vec<(String, PathBuf)> = Vec::new();
    if let Some(file) = &args.file {
        files.push((load::own_address(args.own.as_deref(), file)?, file.clone()));
    } else if args.own.is_some() {
        let text = "`--self` needs a PROGRAM; those of `--process` have an address already";
        return Err(Failed::usage(text));
    }
    for (address, file) in &args.process {
        let file = PathBuf::from(file);
        let address = load::own_address(Some(address), &file)?;
        if files.iter().any(|(other, _)| *other == address) {
            let text = format!("two processes have the address `{address}`; give each its own");
            return Err(Failed::usage(text));
        }
        files.push((address, file));
    }
    Ok(files)
}

/// Copies a program. Its digest does not cover what is derived from its types, such as their fingerprints, so that is derived again.
fn copy(program: &Program) -> Result<Program, Damaged> {
    let mut copy = program.clone();
    copy.types =
        TypeTable::try_from(Vec::<Type>::from(copy.types)).map_err(|_| Damaged("the program"))?;
    Some(copy)
        .filter(Program::is_intact)
        .ok_or(Damaged("the program"))
}

fn subjects(
    args: &RunArgs,
    programs: &[Program],
    hash_key: [u64; 2],
) -> Result<Vec<Subject>, Failed> {
    let limits = limits(&args.limit)?;
    let mut processes = Vec::new();
    for (index, (address, file)) in files(args)?.iter().enumerate() {
        // Senders must not know the hash key. But a run that is meant to be repeated needs a fixed one: the effect of `--flip` on a
        // map depends on the key, and so does a random choice from a map.
        let keyed = if args.flip.is_empty() && args.expect.is_none() && !args.inspect.is_given() {
            Options::new(address, hash_key)
        } else {
            Options::reproducible(address)
        };
        let options = Options {
            limits,
            // Each process draws numbers of its own.
            random_seed: args.seed.unwrap_or(0).wrapping_add(index as u64),
            incarnation: args.incarnation.unwrap_or(0),
            ..keyed
        };
        processes.push(Subject {
            name: file.display().to_string(),
            program: copy(&programs[index])?,
            options,
        });
    }
    give_params(args, &mut processes)?;
    for process in &mut processes {
        process.options = process.options.clone().sealed();
    }
    Ok(processes)
}

/// Hands each parameter to the process that `ADDRESS/` names, or to all that have one of its name.
fn give_params(args: &RunArgs, processes: &mut [Subject]) -> Result<(), Failed> {
    for (name, value) in &args.param {
        let (takers, name) = match name.rsplit_once('/') {
            Some((address, name)) => {
                let addresses: Vec<&str> = processes.iter().map(|it| it.whose().own).collect();
                (vec![find_process(&addresses, address)?], name)
            }
            None => {
                let has =
                    |process: &Subject| process.program.params.iter().any(|p| p.name == *name);
                let all = 0..processes.len();
                (
                    all.filter(|index| has(&processes[*index])).collect(),
                    name.as_str(),
                )
            }
        };
        // A name that nobody has is refused by the first, with what it has.
        let takers = if takers.is_empty() { vec![0] } else { takers };
        for index in takers {
            let process = &mut processes[index];
            let given = [(name.to_owned(), value.clone())];
            let values = params(&process.program, &given)?;
            process.options.params.extend(values);
        }
    }
    Ok(())
}
