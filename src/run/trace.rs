//! `pasc trace`: generates, converts, checks, compares and shrinks traces.

use super::explore::{INPUTS_BEFORE_TRACE, InputArgs};
use crate::load;
use clap::{Args, Subcommand};
use pasc_console::exit::{Code, Failed};
use pasc_console::output::begin_records;
use pasc_console::report::say;
use pasc_host::Span;
use pasc_job::describe::doubts::Policy;
use pasc_job::read::feed::{Reading, Source};
use pasc_run::cli::files::FileArgs;
use pasc_run::cli::mode::{self, ModeName};
use pasc_run::cli::outputs::ReplaceArgs;
use pasc_run::cli::run::{ReplayArgs, Studied};
use pasc_run::cli::{DoubtArgs, PROGRAM};
use pasc_run::explore::{Explorer, Walk};
use pasc_run::trace::{Generator, Reduction, compare, convert, verify};
use pasc_traces::Whose;
use std::path::{Path, PathBuf};

#[derive(Subcommand)]
pub(crate) enum TraceCommand {
    /// Generate a trace that reaches as much of a program as it can
    Generate(GenerateArgs),
    /// Check that a trace is intact and matches a program, without running the program
    Verify(VerifyArgs),
    /// Convert a trace from JSON Lines to the binary format or back, or make one from CSV or JSON records
    Convert(ConvertArgs),
    /// Show where two traces differ
    Compare(CompareArgs),
    /// Find a smaller trace that still causes the same failure
    Shrink(ShrinkArgs),
}

#[derive(Args)]
pub(crate) struct ConvertArgs {
    /// Program that declares the messages in the trace
    program: PathBuf,
    /// Trace to read, or with `--as` a CSV or JSON file; `-` reads stdin
    #[arg(value_name = "INPUT")]
    input: PathBuf,
    /// Trace to write; `-` writes to stdout
    ///
    /// The extension `.jsonl` selects JSON Lines, and `.frames` selects the binary format. With any other extension,
    /// JSON Lines is converted to binary, and everything else to JSON Lines.
    #[arg(value_name = "OUTPUT")]
    output: PathBuf,
    /// Address of the process [default: the program's file name without its extension]
    #[arg(long = "self", value_name = "ADDRESS")]
    own: Option<String>,
    #[command(flatten)]
    doubts: DoubtArgs,
    #[command(flatten)]
    _replace: ReplaceArgs,
    /// Read this file after INPUT; can be repeated
    #[arg(long, value_name = "FILE")]
    trace: Vec<PathBuf>,
    #[command(flatten)]
    files: Box<FileArgs>,
}

#[derive(Args)]
pub(crate) struct VerifyArgs {
    /// Program that declares the messages in the trace [default: the job in pasc.toml]
    #[arg(requires = "trace")]
    program: Option<PathBuf>,
    /// Trace to check, or with `--as` a CSV or JSON file; `-` reads stdin
    trace: Option<PathBuf>,
    /// Print each problem as a JSON object on stdout
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    run: Box<ReplayArgs>,
}

#[derive(Args)]
pub(crate) struct GenerateArgs {
    /// Program to generate messages for
    program: PathBuf,
    /// Trace to write; `-` writes to stdout
    #[arg(value_name = "OUTPUT")]
    output: PathBuf,
    /// Number of records: messages, and the start
    #[arg(long, default_value_t = 100, value_name = "COUNT")]
    count: u64,
    /// Average time between two messages, such as `5m`; a bare number is microseconds [default: 1ms, and some long pauses]
    #[arg(long, value_name = "DURATION", value_parser = micros)]
    every: Option<u64>,
    /// Write only messages with random values, without running the program
    #[arg(long)]
    random: bool,
    #[command(flatten)]
    _replace: ReplaceArgs,
    #[command(flatten)]
    inputs: InputArgs,
}

fn micros(text: &str) -> Result<u64, String> {
    text.parse()
        .or_else(|_| Span::parse(text).map(|span| span.0))
}

#[derive(Args)]
pub(crate) struct CompareArgs {
    /// Program that declares the messages in the traces
    program: PathBuf,
    /// Expected trace
    expected: PathBuf,
    /// Trace to compare with the expected one
    #[arg(value_name = "ACTUAL")]
    got: PathBuf,
    /// Address of the process [default: the program's file name without its extension]
    #[arg(long = "self", value_name = "ADDRESS")]
    own: Option<String>,
}

#[derive(Args)]
#[command(override_usage = "pasc trace shrink [OPTIONS] [PROGRAM] [TRACE] <OUTPUT>")]
pub(crate) struct ShrinkArgs {
    /// Program to run; leave it out to use the job in pasc.toml
    program: PathBuf,
    /// Trace that leads to a runtime error, a trap or a violated invariant; a job has its own
    trace: Option<PathBuf>,
    /// File for the smaller trace; `-` writes to stdout
    #[arg(value_name = "OUTPUT")]
    output: Option<PathBuf>,
    /// Stop the search after running the program this many times
    #[arg(long, default_value_t = 10_000, value_name = "COUNT")]
    attempts: u64,
    /// Whether to detect corruption
    #[arg(long, value_parser = mode::parser(), default_value = mode::DEFAULT)]
    mode: ModeName,
    /// Seed for the program's random numbers [default: 0]
    #[arg(long, value_name = "NUMBER", help_heading = PROGRAM)]
    seed: Option<u64>,
    #[command(flatten)]
    _replace: ReplaceArgs,
    #[command(flatten)]
    run: Box<ReplayArgs>,
}

pub(crate) fn trace(command: &TraceCommand) -> Result<Code, Failed> {
    // An empty trace is a whole one too.
    if matches!(command, TraceCommand::Convert(args) if args.output == Path::new("-")) {
        begin_records();
    }
    match command {
        TraceCommand::Generate(args) => generate(args),
        TraceCommand::Verify(args) => {
            let studied = Studied {
                program: args.program.as_deref(),
                trace: args.trace.as_deref(),
                options: &args.run,
                seed: None,
            };
            let (_, plan) = studied.plan(ModeName::Hardened, load::program)?;
            verify(
                plan.subjects[0].whose(),
                &plan.reading,
                &plan.policy,
                args.json,
            )
        }
        TraceCommand::Convert(args) => with_program(&args.program, &args.own, |whose| {
            let files = [&args.input].into_iter().chain(&args.trace).cloned();
            let policy = Policy::allowing(&args.doubts);
            let reading = Reading {
                sources: vec![Source::new(
                    files.collect(),
                    &args.files,
                    &[whose.program],
                    "".as_ref(),
                )?],
                skips_copies: policy.allows_somewhere(pasc_traces::doubt::Cause::CopiedFile),
                ..Reading::default()
            };
            pasc_job::run::code_check::start();
            convert(whose, &reading, &args.output, &policy)
        }),
        TraceCommand::Compare(args) => with_program(&args.program, &args.own, |whose| {
            compare(whose, &args.expected, &args.got)
        }),
        TraceCommand::Shrink(args) => shrink(args),
    }
}

fn shrink(args: &ShrinkArgs) -> Result<Code, Failed> {
    let first = args.program.as_path();
    let (program, trace, output) = match (args.trace.as_deref(), args.output.as_deref()) {
        (trace, Some(output)) => (Some(first), trace, output),
        _ if first
            .extension()
            .is_some_and(|ending| ending == "pasc" || ending == "pascb") =>
        {
            return Err(Failed::usage(
                "after a program, name a trace and a file for the smaller trace",
            ));
        }
        (Some(output), None) => (None, Some(first), output),
        (None, None) => (None, None, first),
    };
    // A forgotten output would make the trace the last argument.
    if program.is_none()
        && output
            .metadata()
            .is_ok_and(|found| found.is_file() && found.len() > 0)
    {
        return Err(Failed::usage(format!(
            "{} exists already; name a new file for the smaller trace",
            output.display()
        )));
    }
    pasc_traces::inputs::release(output);
    let studied = Studied {
        program,
        trace,
        options: &args.run,
        seed: args.seed,
    };
    let (job, plan) = studied.plan(args.mode, |file| {
        load::runnable(file, load::Build::Optimised)
    })?;
    let reduction = Reduction {
        plan: &plan,
        attempts: args.attempts,
        checks_each_input: !job.args.recorded.final_invariants,
    };
    reduction.shrink(output)
}

fn generate(args: &GenerateArgs) -> Result<Code, Failed> {
    let (inputs, every_us) = (&args.inputs, args.every.unwrap_or(1000));
    let (subject, mut scope) = inputs.load(&args.program)?;
    scope.pauses = args.every.is_none();
    if !args.random {
        match Explorer::search(&subject, &scope, INPUTS_BEFORE_TRACE) {
            Ok(explorer) => return Walk::new(explorer, every_us).write(args.count, &args.output),
            Err(failed) => say(format!(
                "warning: the values are random, because the program does not start: {}",
                failed.text
            )),
        }
    }
    let generator = Generator {
        count: args.count,
        messages: &inputs.message,
        senders: &inputs.from,
        every_us,
        seed: inputs.seed,
    };
    generator.write(subject.whose(), &args.output)
}

/// Loads the program that declares the messages of a trace, and runs a tool with it.
fn with_program(
    file: &Path,
    own: &Option<String>,
    tool: impl FnOnce(Whose) -> Result<Code, Failed>,
) -> Result<Code, Failed> {
    let program = &load::program(file)?;
    let own = &load::own_address(own.as_deref(), file)?;
    tool(Whose { program, own })
}
