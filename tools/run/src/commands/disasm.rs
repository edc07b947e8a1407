//! `pasc disasm`: the instructions of a program, with the source lines that they come from.

use crate::load;
use crate::snapshots::listing;
use clap::Args;
use pasc_console::exit::{Code, Failed};
use pasc_console::output::print;
use std::path::PathBuf;

/// List the compiled instructions of a program
#[derive(Args)]
pub struct DisasmArgs {
    /// Program to show: a source file, or a file that `pasc build` wrote
    #[arg(value_name = "PROGRAM")]
    file: PathBuf,
}

/// Writes the listing of a program on the standard output.
pub fn disasm(args: &DisasmArgs) -> Result<Code, Failed> {
    let program = load::program(&args.file)?;
    pasc_vm::verify::verify(&program).map_err(|fault| Failed::file(args.file.display(), fault))?;
    print(listing::disassembly(&program))?;
    Ok(Code::Done)
}
