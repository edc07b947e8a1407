//! Listings of compiled programs: what a program is on the wire, in its state and in its code, as text
//! that changes only where the program does.
//!
//! This file finds, reads and compares listing files. `docs/learning/listings.md` says what their text promises.

mod allocations;
mod cause;
mod code;
mod distinct;
mod folded;
mod interface;
mod library;
mod names;
mod paths;
pub mod reference;
mod shapes;
mod statements;
mod text;
mod tokens;
mod types;
mod values;

use crate::snapshots::difference::{self, Style};
use clap::ValueEnum;
use pasc_vm::Program;
use std::collections::BTreeMap;
use std::fmt::Write;
use std::path::Path;

pub use text::{disassembly, text};

/// How a listing shows the functions of the library.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub enum Library {
    /// One line for each function
    Digests,
    /// All their instructions
    Code,
}

impl Library {
    /// The number in the header of a file.
    pub(crate) fn format(self) -> u32 {
        match self {
            Library::Code => 4,
            Library::Digests => 5,
        }
    }

    pub(crate) fn of_format(format: u32) -> Result<Library, String> {
        match format {
            4 => Ok(Library::Code),
            5 => Ok(Library::Digests),
            ..4 => Err(format!(
                "its format is {format}, which this version of pasc no longer reads"
            )),
            _ => Err(format!(
                "its format is {format}, and this version of pasc writes 5; use a newer pasc"
            )),
        }
    }
}

/// The words of the header before the version.
const DESCRIPTION: &str = "description: pasc listing, format ";

/// What comes before each line of source code.
const SOURCE_MARK: &str = "      | ";
/// What comes before each instruction.
const INSTRUCTION_INDENT: &str = "         ";

/// The size of the largest listing file.
pub(crate) const MAX_FILE_BYTES: usize = 1 << 30;

/// Reads a listing file, also one whose line endings a checkout on Windows has changed.
pub(crate) fn read(path: &Path) -> std::io::Result<String> {
    pasc_traces::bounded::read_text(path, MAX_FILE_BYTES, "a listing")
}

/// The format that the header of a file names.
pub(crate) fn format(file: &str) -> Option<u32> {
    file.split("---\n").nth(1).and_then(format_of)
}

fn format_of(header: &str) -> Option<u32> {
    let format = header
        .lines()
        .find_map(|line| line.strip_prefix(DESCRIPTION));
    format?.trim().parse().ok()
}

/// A listing file, in the form of the crate insta: a header between lines of three dashes, and then the [`text()`]. `name` is the
/// name of the program's file, without folders.
pub fn file(name: &str, program: &Program, library: Library) -> String {
    // A name that ended with three dashes would end the header.
    let name = printable(name).replace("---", "- - -");
    let format = library.format();
    let text = text(program, library);
    format!("---\nsource: {name}\n{DESCRIPTION}{format}\n---\n{text}")
}

/// Escapes the characters that would not be read back as they were written.
fn printable(line: &str) -> String {
    let mut out = String::with_capacity(line.len());
    for character in line.chars() {
        if character.is_control() || character == '\u{feff}' {
            out.extend(character.escape_default());
        } else {
            out.push(character);
        }
    }
    out
}

/// What changed between a listing and a program.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Changes {
    /// Which parts changed, in a line.
    pub summary: String,
    /// The lines that differ, each ended by a newline.
    pub lines: String,
}

/// Compares a listing file with a program. The error is a sentence about the file.
pub fn compare(file: &str, program: &Program, style: Style) -> Result<Option<Changes>, String> {
    let mut parts = file.splitn(3, "---\n");
    let (Some(""), Some(header), Some(kept)) = (parts.next(), parts.next(), parts.next()) else {
        return Err("this is not a listing: its header is missing".to_owned());
    };
    let Some(format) = format_of(header) else {
        return Err("this is not a listing of a program: its header names no format".to_owned());
    };
    let kept = kept.trim_end();
    let now = text(program, Library::of_format(format)?);
    let now = now.trim_end();
    // Numbers of lines are those of the file.
    let first = header.lines().count() + 3;
    let lines = |text| str::lines(text).collect::<Vec<_>>();
    let found = difference::between_in(style, &lines(kept), &lines(now), first);
    Ok(found.map(|lines| {
        let (kept, now) = (sections(kept), sections(now));
        let summary = summary(&kept, &now) + cause::outside_the_program(&kept, &now).unwrap_or("");
        Changes { summary, lines }
    }))
}

/// The handlers for one message share a title.
type Sections<'t> = BTreeMap<String, Vec<&'t str>>;

/// The parts of a listing by their titles: the tables, then a part for each handler.
fn sections(text: &str) -> Sections<'_> {
    let mut parts = Sections::new();
    for part in text.split("\n\n") {
        let title = part.lines().next().unwrap_or("").trim().to_owned();
        if !title.starts_with("program ") {
            parts.entry(title).or_default().push(part);
        }
    }
    parts
}

/// The titles of the parts that changed, are new or are gone.
fn summary(kept: &Sections, now: &Sections) -> String {
    let changed = kept
        .iter()
        .filter(|(title, part)| now.get(*title).is_some_and(|n| n != *part));
    let new = now.keys().filter(|title| !kept.contains_key(*title));
    let gone = kept.keys().filter(|title| !now.contains_key(*title));
    let groups = [
        (
            "changed",
            changed.map(|(title, _)| title).collect::<Vec<_>>(),
        ),
        ("new", new.collect()),
        ("gone", gone.collect()),
    ];
    let mut out = String::new();
    for (word, titles) in groups.iter().filter(|(_, titles)| !titles.is_empty()) {
        let titles: Vec<String> = titles.iter().map(|title| format!("`{title}`")).collect();
        let gap = if out.is_empty() { "" } else { "; " };
        // Writing to a String cannot fail.
        let _ = write!(out, "{gap}{word}: {}", titles.join(", "));
    }
    if out.is_empty() {
        "only its name or the order of its parts changed".to_owned()
    } else {
        out
    }
}
