//! Runs a test of a program in several modes.
//!
//! The machine computes whatever a test computes, in probes that the compiler added. Outputs wait in a queue until
//! a step expects them. Invariants are checked after the start and after each message.

mod errors;
mod expect;
mod own_messages;
mod probes;
mod runner;
mod spares;
mod steps;

pub use runner::FailedTest;
pub use spares::Spares;

use crate::compare::{Budgeted, Builds, Effort, Tally};
use pasc_console::exit::Code;
use pasc_host::config::ModeName;
use pasc_lang::testing::Script;
use pasc_traces::Whose;
use pasc_vm::Program;
use pasc_vm::extension::observer;
use pasc_vm::process::{Hardened, Mode, Options};
use pasc_vm::program::HandlerId;
use runner::Runner;

/// Runs a test in each mode. Returns the name of the mode that stands for all in a report, and the failure, if any.
/// An observer sees only the first mode.
pub fn run_script(
    program: &Program,
    test: &Script,
    own: &str,
    modes: &[ModeName],
    spares: &mut Spares,
) -> (&'static str, Option<FailedTest>) {
    let options = options(test, own);
    let run = |mode: &ModeName| {
        let mut run = || Runner::run(program, test, &options, *mode, None, spares);
        let ran = if *mode == modes[0] {
            run()
        } else {
            observer::collect(run).0
        };
        (mode.label(), ran.err())
    };
    let results: Vec<_> = modes.iter().map(run).collect();
    let mode = match reported_mode(modes, &results) {
        ModeName::Hardened => Hardened::NAME,
        other => other.label(),
    };
    (mode, common_failure(results))
}

/// Runs a test, and compares each step that it reaches with the unoptimised build. The error is a difference between the
/// builds; whether the test itself passes does not matter.
pub fn compare<'p>(
    builds: Builds<'p>,
    test: &Script,
    own: &str,
    effort: Effort,
    spares: &mut Spares<'p>,
) -> Result<Tally, FailedTest> {
    let options = options(test, own);
    let mut compared = match spares.comparison.take() {
        Some((others, earlier)) if spares::are_alike(&others, &options) => earlier.restarted(),
        _ => Budgeted::new(builds, &options, effort),
    };
    let (program, mode) = (builds.optimised(), ModeName::Plain);
    let ran = Runner::run(program, test, &options, mode, Some(&mut compared), spares);
    let tally = compared.tally().clone();
    spares.comparison = Some((options, compared));
    match ran {
        Err(failed) if tally.has_differed() => Err(failed),
        _ => Ok(tally),
    }
}

fn options(test: &Script, own: &str) -> Options {
    let options = Options {
        params: test
            .params
            .iter()
            .filter(|it| !it.0.starts_with(pasc_lang::FROM_MIGRATION))
            .cloned()
            .collect(),
        ..Options::reproducible(test.own.as_deref().unwrap_or(own))
    };
    options.sealed()
}

/// The frame of the message that a test's `send` step would send, from and to these addresses.
pub fn message(
    program: &Program,
    options: &Options,
    probe: HandlerId,
    ends: [&str; 2],
) -> Result<Vec<u8>, String> {
    let own = &options.own_address;
    let process =
        pasc_job::run::machine::Process::start(ModeName::Plain, Whose { program, own }, options);
    let mut process = process.map_err(|error| error.to_string())?;
    let made = process.vm.probe(probe);
    runner::readdressed(made.map_err(|error| error.to_string())?.1.bytes(), ends, 1)
}

/// The mode that stands for all in a report: one in which the test failed, if any, and the default mode if possible.
fn reported_mode(modes: &[ModeName], results: &[(&str, Option<FailedTest>)]) -> ModeName {
    let ranked = modes.iter().zip(results);
    let best =
        ranked.min_by_key(|(mode, (_, failed))| (failed.is_none(), **mode != ModeName::Hardened));
    best.map_or(ModeName::Hardened, |(mode, _)| *mode)
}

/// The failure of a test that ran in several modes; nothing if it passed in all. Modes that disagree are named.
fn common_failure(results: Vec<(&str, Option<FailedTest>)>) -> Option<FailedTest> {
    let mut first = results.iter().find_map(|(_, failed)| failed.clone())?;
    let failures = results.iter().map(|(_, failed)| failed);
    if failures
        .clone()
        .any(|failed| failed.as_ref() != Some(&first))
    {
        let outcomes = results.iter().map(|(mode, failed)| match failed {
            None => format!("{mode} passes"),
            Some(failed) => format!("{mode} fails at line {}", failed.line),
        });
        let outcomes = outcomes.collect::<Vec<_>>().join(", ");
        first.text += &format!("\n   = the modes disagree, which is a bug in pasc: {outcomes}");
    }
    let codes = failures.flatten().map(|failed| failed.code);
    first.code = codes.fold(first.code, Code::max);
    Some(first)
}

#[cfg(test)]
mod tests {
    use super::{Code, FailedTest, common_failure};

    fn failure(line: u32, code: Code) -> Option<FailedTest> {
        let text = "expected nothing".to_owned();
        Some(FailedTest { code, line, text })
    }

    #[test]
    fn modes_are_named_only_if_they_disagree() {
        let found = failure(3, Code::Found);
        let same = vec![("plain", found.clone()), ("hardened", found.clone())];
        assert_eq!(common_failure(same), found);
        assert_eq!(
            common_failure(vec![("plain", None), ("hardened", None)]),
            None
        );
        let results = vec![
            ("plain", None),
            ("hardened", found),
            ("sequential", failure(4, Code::Trap)),
        ];
        let failed = common_failure(results);
        let outcomes = "plain passes, hardened fails at line 3, sequential fails at line 4";
        assert!(failed.is_some_and(|failed| {
            failed.text.ends_with(outcomes) && (failed.line, failed.code) == (3, Code::Trap)
        }));
    }
}
