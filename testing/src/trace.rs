//! `assert_trace!`.

use crate::bytecode::{compile_source, source};
use pasc_compare::{Budgeted, Builds, Effort, Step};
use pasc_host::trace::{Host, Origin, Outcome, start_before};
use pasc_snapshots::expected::{Expected, Failure};
use pasc_traces::{Reader, Record, Whose, jsonl};
use pasc_vm::process::{Lockstep, Mode, Options, Plain};
use std::path::Path;

/// Runs a program on a trace, in every mode, and compares what it sends with the lines of a file. It also
/// compares the program with its unoptimised build. The error shows the difference, or what else went wrong.
pub fn check_trace(folder: &str, program: &str, trace: &str, expected: &str) -> Result<(), String> {
    let folder = Path::new(folder);
    let path = folder.join(program);
    let source = source(&path, program)?;
    let compiled = compile_source(&source)?;
    let own = path
        .file_stem()
        .unwrap_or_default()
        .to_string_lossy()
        .into_owned();
    let whose = Whose {
        program: &compiled,
        own: &own,
    };
    let reader = Reader::open(&folder.join(trace), whose).map_err(|error| error.to_string())?;
    let mut reader = reader.kept_in_memory();
    let mut records = Vec::new();
    while let Some(record) = reader.read().map_err(|problem| problem.to_string())? {
        records.push(record);
    }
    let unoptimised = pasc_lang::compile_unoptimised(&source).ok();
    let builds = (unoptimised.as_ref()).and_then(|it| Builds::new(&compiled, &it.program).ok());
    match builds {
        Some(builds) => compare(builds, whose, &records).map_err(|it| format!("{trace}: {it}"))?,
        None => eprintln!("note: {program} has no unoptimised build to compare with"),
    }
    for (mode, run) in [
        (
            "plain",
            run::<Plain> as fn(Whose, &[Record], &mut Expected) -> Result<(), String>,
        ),
        ("lockstep", run::<Lockstep>),
    ] {
        let wanted = Expected::open(&folder.join(expected), expected, vec![whose]);
        let mut wanted = wanted.map_err(|error| error.to_string())?;
        run(whose, &records, &mut wanted)
            .map_err(|problem| format!("{trace} ({mode}): {problem}"))?;
        let shown = wanted.finish(false, false);
        if let Some(shown) = shown.map_err(|problem| problem.to_string())? {
            return Err(format!(
                "{program} ({mode}) does not send what {expected} says (- expected, + sent)\n{shown}"
            ));
        }
    }
    Ok(())
}

/// The records with their numbers, after the start if the program needs one.
fn inputs(starts: bool, records: &[Record]) -> impl Iterator<Item = (usize, Record)> {
    let start = start_before(records.iter().find(|record| record.is_intact()));
    let start = start.filter(|_| starts).map(|start| (0, start));
    start.into_iter().chain((1..).zip(records.iter().cloned()))
}

/// Compares the builds on each record. The error is the report of a difference; other failures are left to [`run`].
fn compare(builds: Builds, whose: Whose, records: &[Record]) -> Result<(), String> {
    let options = &Options::reproducible(whose.own).sealed();
    let mut compared = Budgeted::new(builds, options, Effort::Bounded);
    compared.initial_values()?;
    let Ok(mut host) = Host::<Plain>::start(Origin { whose, options }) else {
        return Ok(());
    };
    for (index, record) in inputs(host.starts, records) {
        let record = host.fired(record);
        let same = compared.step(host.process.copies()[0], Step::Input(record.input()));
        same.map_err(|report| format!("record {index}: {report}"))?;
        if host.handle(&record).is_err() {
            break;
        }
    }
    compared
        .tally()
        .notes()
        .for_each(|it| eprintln!("note: {it}"));
    Ok(())
}

/// Passes on what a program sends. An input that fails ends the run, unless that is expected.
fn run<M: Mode>(whose: Whose, records: &[Record], expected: &mut Expected) -> Result<(), String> {
    let options = Options::reproducible(whose.own).sealed();
    let origin = Origin {
        whose,
        options: &options,
    };
    let mut host = Host::<M>::start(origin).map_err(|error| error.to_string())?;
    for (index, record) in inputs(host.starts, records) {
        let record = host.fired(record);
        let (failure, text) = match host
            .handle(&record)
            .map_err(|it| format!("record {index}: {it}"))?
        {
            Outcome::Done(sent) => {
                let mut lines = sent
                    .iter()
                    .map(|frame| jsonl::output_line(whose, frame, false));
                lines
                    .try_for_each(|it| expected.take(it.trim_end()))
                    .map_err(|it| it.to_string())?;
                continue;
            }
            Outcome::Unhandled => continue,
            Outcome::Refused(refusal) => (
                Failure::of_refusal(refusal),
                format!("record {index} is refused: {refusal}"),
            ),
            Outcome::Failed(error) => (
                Failure::of_error(&error),
                format!("record {index}: {error}"),
            ),
        };
        if !expected
            .take_failure(&failure)
            .map_err(|it| it.to_string())?
        {
            return Err(text);
        }
    }
    Ok(())
}
