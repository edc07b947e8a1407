//! `pasc profile`: instructions and time by handler, source line and opcode, as tables and a flame graph.

use clap::Args;
use pasc_console::exit::{Code, Failed};
use pasc_console::output::print;
use pasc_console::target::whole_file;
use pasc_inject::profile::{By, Profile};
use pasc_run::cli::PROGRAM;
use pasc_run::cli::mode::{self, ModeName};
use pasc_run::cli::run::{ReplayArgs, Studied};
use std::path::PathBuf;

#[derive(Args)]
pub(crate) struct ProfileArgs {
    /// Program to run: a source file, or a file that `pasc build` wrote [default: the job in pasc.toml]
    #[arg(value_name = "PROGRAM")]
    file: Option<PathBuf>,
    /// File with the inputs: a trace, or with `--as` CSV or JSON; `-` reads stdin
    #[arg(long, value_name = "FILE")]
    trace: Option<PathBuf>,
    /// Whether to detect corruption
    #[arg(long, value_parser = mode::parser(), default_value = mode::DEFAULT)]
    mode: ModeName,
    /// Run the first COUNT inputs without measuring them; `on start` counts as an input
    #[arg(long, default_value_t = 0, value_name = "COUNT")]
    skip: usize,
    /// Number of source lines and instructions to show
    #[arg(long, default_value_t = 20, value_name = "COUNT")]
    top: usize,
    /// Write a flame graph to this SVG file
    #[arg(long, value_name = "FILE")]
    flame: Option<PathBuf>,
    /// What the width of a bar in the flame graph represents
    #[arg(long, value_enum, default_value_t = By::Time, value_name = "WHAT")]
    by: By,
    /// Write the complete profile as JSON
    #[arg(long = "report", value_name = "FILE")]
    json: Option<PathBuf>,
    /// Seed for the program's random numbers [default: 0]
    #[arg(long, value_name = "NUMBER", help_heading = PROGRAM)]
    seed: Option<u64>,
    #[command(flatten)]
    run: Box<ReplayArgs>,
}

/// Profiles a program that handles a trace.
pub(crate) fn profile(args: &ProfileArgs) -> Result<Code, Failed> {
    let studied = Studied {
        program: args.file.as_deref(),
        trace: args.trace.as_deref(),
        options: &args.run,
        seed: args.seed,
    };
    let (subject, inputs) = studied.workload()?;
    let profile = Profile::measure(&subject, &inputs, args.mode, args.skip)?;
    print(profile.tables(args.top))?;
    if let Some(path) = &args.json {
        whole_file(path, profile.json().as_bytes())?;
    }
    if let Some(path) = &args.flame {
        let drawn = profile.flame_graph(args.by);
        let drawn = drawn.map_err(|error| Failed::write(path.display(), &error))?;
        whole_file(path, &drawn)?;
    }
    Ok(Code::Done)
}
