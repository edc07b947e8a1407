//! Runs the tests in a program's main file, with the runner of `pasc test`.

use pasc_host::config::ModeName;
use pasc_lang::testing::{Extras, Script};
use pasc_lang::{Diagnostic, Options, SourceFile};
use pasc_run::test::{Spares, run_script};
use pasc_vm::extension::observer::{self, Values};
use serde::Serialize;

/// The most values of `debug` that the page shows for one input or test.
const MAX_DEBUG_VALUES: usize = 100;

#[derive(Serialize)]
pub(crate) struct TestResult {
    name: String,
    failure: Option<TestFailure>,
    debug: Vec<String>,
}

#[derive(Serialize)]
struct TestFailure {
    line: u32,
    text: String,
}

pub(crate) fn run_tests(
    source: &SourceFile,
    own: &str,
) -> Result<Vec<TestResult>, Vec<Diagnostic>> {
    // Tests need a build of their own, which takes seconds for the largest examples.
    if !source.text.contains("test") {
        return Ok(Vec::new());
    }
    let extras = Extras {
        debug: true,
        sides: true,
        ..Extras::default()
    };
    let tested = pasc_lang::compile_with(source, || Options {
        extras,
        ..Options::with_tests()
    })?;
    let mut spares = Spares::default();
    let run = |test: &Script| {
        let ((_, failed), observed) = observer::collect(|| {
            run_script(
                &tested.program,
                test,
                own,
                &[ModeName::Hardened],
                &mut spares,
            )
        });
        TestResult {
            name: test.name.clone(),
            failure: failed.map(|failed| TestFailure {
                line: failed.line,
                text: failed.text,
            }),
            debug: debug_lines(observed.values),
        }
    };
    Ok(tested.tests.iter().map(run).collect())
}

pub(crate) fn debug_lines(mut values: Values) -> Vec<String> {
    values.left_out += values.shown.len().saturating_sub(MAX_DEBUG_VALUES);
    values.shown.truncate(MAX_DEBUG_VALUES);
    let lines = pasc_run::debug::lines(&values, false);
    lines
        .iter()
        .map(|line| format!("debug: {}", pasc_traces::brief(line)))
        .collect()
}
