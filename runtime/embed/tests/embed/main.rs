//! The crate as an application uses it. `.ci/embedding` runs the long tests.

#![allow(clippy::unwrap_used, reason = "a test may fail where it stands")]

mod durable;
mod types;

use pasc_embed::Program;

fn program(text: &str) -> Program {
    let compiled = pasc_lang::compile(&pasc_lang::SourceFile::new("test.pasc", text));
    Program::from_bytes(pasc_vm::file::write(&compiled.unwrap().program).unwrap())
}
