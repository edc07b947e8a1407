//! `pasc trace`: generates, converts, checks, compares and shrinks traces.

use super::explore::{INPUTS_BEFORE_TRACE, InputArgs};
use crate::load;
use clap::{Args, Subcommand};
use pasc_console::exit::{Code, Failed};
use pasc_console::report::say;
use pasc_host::Span;
use pasc_run::cli::files::FileArgs;
use pasc_run::cli::mode::{self, ModeName};
use pasc_run::cli::process::ProcessArgs;
use pasc_run::explore::{Explorer, Walk};
use pasc_run::process::TimersBy;
use pasc_run::trace::{Generator, Shrinker, compare, convert_files, verify};
use pasc_traces::{Files, Whose};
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
    /// Skip malformed records with a warning, instead of stopping
    #[arg(long)]
    skip_malformed: bool,
    /// Read this file after INPUT; can be repeated
    #[arg(long, value_name = "FILE")]
    trace: Vec<PathBuf>,
    #[command(flatten)]
    files: Box<FileArgs>,
}

#[derive(Args)]
pub(crate) struct VerifyArgs {
    /// Program that declares the messages in the trace
    program: PathBuf,
    /// Trace to check; `-` reads stdin
    trace: PathBuf,
    /// Print each problem as a JSON object on stdout
    #[arg(long)]
    json: bool,
    /// Address of the process [default: the program's file name without its extension]
    #[arg(long = "self", value_name = "ADDRESS")]
    own: Option<String>,
}

#[derive(Args)]
pub(crate) struct GenerateArgs {
    /// Program to generate messages for
    program: PathBuf,
    /// Trace to write; `-` writes to stdout
    #[arg(value_name = "OUTPUT")]
    output: PathBuf,
    /// Number of inputs: messages, timers and the start
    #[arg(long, default_value_t = 100, value_name = "COUNT")]
    count: u64,
    /// Average time between two messages, such as `5m`; a bare number is microseconds [default: 1ms, and some long pauses]
    #[arg(long, value_name = "DURATION", value_parser = micros)]
    every: Option<u64>,
    /// Write only messages with random values, without running the program
    #[arg(long)]
    random: bool,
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
pub(crate) struct ShrinkArgs {
    /// Program to run
    program: PathBuf,
    /// Trace that leads to a runtime error, a trap or a violated invariant
    trace: PathBuf,
    /// File for the smaller trace; `-` writes to stdout
    #[arg(value_name = "OUTPUT")]
    output: PathBuf,
    /// Stop the search after running the program this many times
    #[arg(long, default_value_t = 10_000, value_name = "COUNT")]
    attempts: u64,
    /// Whether to detect corruption
    #[arg(long, value_parser = mode::parser(), default_value = mode::DEFAULT)]
    mode: ModeName,
    /// When to fire timers
    #[arg(long, value_enum, default_value_t = TimersBy::Trace, value_name = "WHEN")]
    timers: TimersBy,
    #[command(flatten)]
    process: ProcessArgs,
}

pub(crate) fn trace(command: &TraceCommand) -> Result<Code, Failed> {
    match command {
        TraceCommand::Generate(args) => generate(args),
        TraceCommand::Verify(args) => with_program(&args.program, &args.own, |whose| {
            verify(whose, &args.trace, args.json)
        }),
        TraceCommand::Convert(args) => with_program(&args.program, &args.own, |whose| {
            let paths = [&args.input].into_iter().chain(&args.trace).cloned();
            let files = Files::new(paths, args.files.options_for(&[whose.program])?);
            convert_files(whose, files, &args.output, args.skip_malformed)
        }),
        TraceCommand::Compare(args) => with_program(&args.program, &args.own, |whose| {
            compare(whose, &args.expected, &args.got)
        }),
        TraceCommand::Shrink(args) => {
            let program = load::runnable(&args.program, load::Build::Optimised)?;
            let shrinker = Shrinker {
                subject: &args.process.subject(&args.program, program)?,
                mode: args.mode,
                timers: args.timers,
                attempts: args.attempts,
            };
            shrinker.shrink(&args.trace, &args.output)
        }
    }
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
