//! `pasc explore`: generates inputs until an invariant breaks, and prints them as a test.

use crate::load;
use clap::Args;
use pasc_console::exit::{Code, Failed};
use pasc_console::output::print;
use pasc_console::report::{count_grouped, say};
use pasc_job::describe::file::with_settings_of_job;
use pasc_job::describe::options::ProgramArgs;
use pasc_job::run::machine::Subject;
use pasc_run::cli::assignment;
use pasc_run::cli::process::{limits, params};
use pasc_run::coverage::Coverage;
use pasc_run::explore::{Explorer, Scope};
use pasc_traces::literal::error_text;
use pasc_vm::error::ErrorCode;
use pasc_vm::natives::Native;
use pasc_vm::process::Options;
use pasc_vm::program::HandlerKind;
use std::path::{Path, PathBuf};

/// How many inputs are tried before a trace is generated.
pub(crate) const INPUTS_BEFORE_TRACE: u64 = 50_000;

/// Generate inputs until an invariant breaks, and print them as a test
#[derive(Args)]
pub(crate) struct ExploreArgs {
    /// Program to test
    program: PathBuf,
    /// Number of inputs to try; fewer if the handlers are slow
    #[arg(long, default_value_t = 200_000, value_name = "COUNT")]
    count: u64,
    /// Accept runtime errors, and look only for broken invariants
    #[arg(long, value_name = "CAUSE", value_parser = ["failed"])]
    allow: Option<String>,
    #[command(flatten)]
    inputs: InputArgs,
}

/// Which inputs to generate, and for which process.
#[derive(Args)]
pub(super) struct InputArgs {
    /// Generate only messages of this type; can be repeated
    #[arg(long, value_name = "NAME")]
    pub(super) message: Vec<String>,
    /// Address of a sender; can be repeated [default: p1, p2, p3 and the addresses in the program]
    #[arg(long = "sender", value_name = "ADDRESS")]
    pub(super) from: Vec<String>,
    /// Random seed; the same seed gives the same inputs
    #[arg(long, default_value_t = 0, value_name = "NUMBER")]
    pub(super) seed: u64,
    /// Set a parameter of the program
    #[arg(long, value_name = "NAME=VALUE", value_parser = assignment)]
    param: Vec<(String, String)>,
    /// Address of the process [default: the program's file name without its extension]
    #[arg(long = "self", value_name = "ADDRESS")]
    own: Option<String>,
}

impl InputArgs {
    pub(super) fn load(&self, path: &Path) -> Result<(Subject, Scope), Failed> {
        let subject = subject(path, self.own.as_deref(), &self.param)?;
        let scope = Scope::new(&subject.program, &self.message, &self.from, self.seed)?;
        Ok((subject, scope))
    }
}

/// The process that a test would have, compiled for coverage.
pub(crate) fn subject(
    path: &Path,
    own: Option<&str>,
    given: &[(String, String)],
) -> Result<Subject, Failed> {
    let program = load::with_coverage(path, load::Build::Optimised)?;
    let mut settings = ProgramArgs {
        param: given.to_vec(),
        ..ProgramArgs::default()
    };
    with_settings_of_job(&mut settings, path, None)?
        .iter()
        .for_each(say);
    let options = Options {
        params: params(&program, &settings.param)?,
        limits: limits(&settings.limit)?,
        ..Options::reproducible(&load::own_address(own, path)?)
    };
    Ok(Subject {
        name: path.display().to_string(),
        program,
        options: options.sealed(),
    })
}

pub(crate) fn explore(args: &ExploreArgs) -> Result<Code, Failed> {
    let (subject, scope) = args.inputs.load(&args.program)?;
    let (program, found) = (
        &subject.program,
        Explorer::search(&subject, &scope, args.count)?,
    );
    let tried = count_grouped(found.tried, "input");
    if let Some(violation) = &found.violation {
        say(format!(
            "tried {tried}; this test breaks the invariant \"{}\":\n",
            violation.invariant
        ));
        print(violation.test(&subject, args.inputs.own.is_some()))?;
        return Ok(Code::Found);
    }
    let mut code = Code::Done;
    for error in &found.errors {
        // An `assert` with a message is how a program refuses a call.
        let is_refusal = error.code == ErrorCode::Assertion
            && !error.values.is_empty()
            && !error.message.is_empty()
            && error.place.contains(".pasc:");
        let severity = match error.code {
            _ if is_refusal => continue,
            // The search tries the largest numbers on purpose, and any sum of those overflows.
            ErrorCode::Overflow => "note",
            _ if args.allow.is_some() => "warning",
            _ => {
                code = Code::Runtime;
                "error"
            }
        };
        say(format!("{severity}: {}\n", error_text(error)));
    }
    if program.calls(Native::Reach) {
        let mut coverage = Coverage::default();
        coverage.add(program, &found.reached);
        coverage.text().lines().for_each(say);
    }
    match program
        .handlers
        .iter()
        .any(|it| it.kind == HandlerKind::Invariant)
    {
        true => say(format!("tried {tried}; every invariant held")),
        false => say(format!(
            "tried {tried}, but the program has no `invariant` to check"
        )),
    }
    if code == Code::Done {
        return Ok(code);
    }
    let text = "some inputs cause runtime errors; refuse those with `assert CONDITION, \"why\"`, or accept the errors with `--allow failed`";
    Err(Failed::new(code, text))
}
