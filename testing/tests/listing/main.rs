//! Listings mark what an edit changes, and nothing else.

#![allow(clippy::unwrap_used)]

mod cause;
mod exact;
mod omitted;
mod quiet;
mod reference;

use pasc_lang::SourceFile;
use pasc_run::snapshots::difference::Style;
use pasc_run::snapshots::listing::{self, Changes, Library};
use pasc_vm::Program;
use std::path::{Path, PathBuf};

fn path(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(name)
}

fn content(name: &str) -> String {
    std::fs::read_to_string(path(name)).unwrap()
}

fn example(name: &str) -> String {
    content(&format!("examples/{name}/{name}.pasc"))
}

fn compile(source: &str) -> Program {
    let source = SourceFile::new("notes.pasc", source);
    pasc_lang::compile_once(&source, true)
        .unwrap_or_else(|errors| panic!("{}", pasc_lang::render(&errors[0], &source)))
}

fn file_of(program: &Program) -> String {
    listing::file("notes.pasc", program, Library::Code)
}

fn changes(file: &str, source: &str) -> Option<Changes> {
    listing::compare(file, &compile(source), Style::short(false)).unwrap()
}

#[track_caller]
fn replaced(source: &str, old: &str, new: &str) -> String {
    assert!(source.contains(old), "the source has no {old:?}");
    source.replacen(old, new, 1)
}

/// Moves the paragraph that contains `words` to the end of the source.
#[track_caller]
fn moved_to_end(source: &str, words: &str) -> String {
    let paragraph = source
        .split("\n\n")
        .find(|paragraph| paragraph.contains(words));
    let paragraph = paragraph.unwrap();
    format!("{}\n{paragraph}\n", replaced(source, paragraph, ""))
}
