//! `pasc build`: source text to a file that runs without it.

use crate::load;
use clap::Args;
use pasc_console::exit::{Code, Failed};
use pasc_console::report::say;
use pasc_console::target::{protect_program, whole_file};
use pasc_run::cli::optimise::OptimiseArgs;
use pasc_traces::shown;
use std::path::PathBuf;

#[derive(Args)]
pub(crate) struct BuildArgs {
    /// Program to compile
    #[arg(value_name = "PROGRAM")]
    file: PathBuf,
    /// File to write [default: PROGRAM, with the extension `.pascb` instead of `.pasc`]
    #[arg(short, long, value_name = "FILE")]
    output: Option<PathBuf>,
    #[command(flatten)]
    optimise: OptimiseArgs,
}

/// Compiles a program and writes it, whole or not at all.
pub(crate) fn build(args: &BuildArgs) -> Result<Code, Failed> {
    let output = args
        .output
        .clone()
        .unwrap_or_else(|| args.file.with_extension("pascb"));
    protect_program(&args.file, &output)?;
    let program = load::built(&args.file, args.optimise.build())?;
    let bytes =
        pasc_vm::file::write(&program).map_err(|error| Failed::file(output.display(), error))?;
    whole_file(&output, &bytes)?;
    if output.is_file() {
        // What was written is what will run.
        load::program(&output)?;
    }
    say(format!(
        "wrote {} ({} bytes)",
        shown(&output, "stdout"),
        bytes.len()
    ));
    Ok(Code::Done)
}
