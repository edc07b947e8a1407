//! `pasc verify`: checks the output of `pasc run --checksums`.

use clap::Args;
use pasc_console::exit::{Code, Failed};
use std::path::PathBuf;

const EXAMPLES: &str = "\
Exits 1 if a line is changed, missing or repeated, or if the run failed. It needs neither the program nor the trace.

Examples:
  Check a saved output:
    pasc run bank.pasc --trace trace.jsonl --checksums > outputs.jsonl
    pasc verify outputs.jsonl

  Pass on only verified lines:
    pasc verify outputs.jsonl --print | jq .body";

/// Check that the output of `pasc run --checksums` is complete and unchanged
#[derive(Args)]
#[command(after_help = EXAMPLES)]
pub struct VerifyArgs {
    /// File with the output; it can be gzipped, and `-` reads stdin
    file: PathBuf,
    /// Print each line once it is verified, as a run without `--checksums` would print it
    #[arg(long)]
    print: bool,
}

pub fn verify(args: &VerifyArgs) -> Result<Code, Failed> {
    pasc_job::run::code_check::start();
    crate::checksums::verify(&args.file, args.print)
}
