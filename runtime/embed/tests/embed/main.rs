//! The crate as an application uses it. `.ci/embedding` runs the long tests.

#![allow(clippy::unwrap_used, reason = "a test may fail where it stands")]

mod durable;
mod kills;
mod mail;
mod rejections;
mod types;

use pasc_embed::Program;
use std::path::{Path, PathBuf};

/// A path where nothing is yet.
fn new_directory(name: &str) -> PathBuf {
    let directory = Path::new(env!("CARGO_TARGET_TMPDIR"))
        .join("embed")
        .join(name);
    let _ = std::fs::remove_dir_all(&directory);
    directory
}

fn program(text: &str) -> Program {
    Program::from_source("test.pasc", text).unwrap()
}
