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
mod released;
mod shapes;
mod statements;
mod text;
mod tokens;
mod types;
mod values;

use crate::snapshots::difference::{self, Style};
use pasc_vm::Program;
use std::collections::BTreeMap;
use std::fmt::Write;
use std::path::{Path, PathBuf};

/// The newest version of the text below the header.
pub const FORMAT: u32 = 5;
/// The version that also shows the code of the library's functions.
pub const FULL_FORMAT: u32 = 4;

/// The words of the header before the version.
const DESCRIPTION: &str = "description: pasc listing, format ";

/// What comes before each line of source code.
const SOURCE_MARK: &str = "      | ";
/// What comes before each instruction.
const INSTRUCTION_INDENT: &str = "         ";

/// What comes before the end of the appendix, which has the listing without the library's code.
const SHORT_MARK: &str = "\n---- with digests of the library ----\n";

/// The size of the largest listing file.
pub const MAX_FILE_BYTES: usize = 1 << 30;

/// Reads a listing file, also one whose line endings a checkout on Windows has changed.
pub fn read(path: &Path) -> std::io::Result<String> {
    pasc_traces::bounded::read_text(path, MAX_FILE_BYTES, "a listing")
}

/// How the name of a listing ends.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Extension {
    /// `NAME.pasc.listing`
    Listing,
    /// `NAME.pasc.snap`, as in the first release.
    Snap,
}

impl Extension {
    pub fn path_of(self, program: &Path) -> PathBuf {
        program.with_added_extension(match self {
            Extension::Listing => "listing",
            Extension::Snap => "snap",
        })
    }
}

/// The listing that a program has. If it has none, or both, the one with the preferred extension.
pub fn find(program: &Path, preferred: Extension) -> PathBuf {
    let paths = [preferred, Extension::Listing, Extension::Snap].map(|it| it.path_of(program));
    let found = paths.iter().find(|path| path.exists());
    found.unwrap_or(&paths[0]).clone()
}

/// The format that the header of a file names.
pub fn format(file: &str) -> Option<u32> {
    file.split("---\n").nth(1).and_then(format_of)
}

fn format_of(header: &str) -> Option<u32> {
    let format = header.lines().find_map(|line| {
        line.strip_prefix(DESCRIPTION)
            .or_else(|| line.strip_prefix(released::SNAP_DESCRIPTION))
    });
    format?.trim().parse().ok()
}

/// Describes a program for [`file()`] and [`compare`]. The text has an appendix for comparing listings of other formats, so store
/// the result of [`file()`] and not this text.
pub fn text(program: &Program) -> String {
    let [full, short] = text::texts(program);
    let short = if short == full {
        String::new()
    } else {
        SHORT_MARK.to_owned() + &short
    };
    full + &released::appendix(program) + &short
}

/// A listing file, in the form of the crate insta: a header between lines of three dashes, and then the [`text()`] without its
/// appendix. `name` is the name of the program's file, without folders.
pub fn file(name: &str, text: &str) -> String {
    file_in(FULL_FORMAT, name, text)
}

/// Like [`file()`], in [`FORMAT`] or [`FULL_FORMAT`].
pub fn file_in(format: u32, name: &str, text: &str) -> String {
    // A name that ended with three dashes would end the header.
    let name = printable(name).replace("---", "- - -");
    let text = in_format(format, text, "");
    format!("---\nsource: {name}\n{DESCRIPTION}{format}\n---\n{text}")
}

/// The [`text()`] as a file of some format has it. An earlier format stays as close to the `kept` text as it can.
fn in_format(format: u32, text: &str, kept: &str) -> String {
    let (text, short) = text.split_once(SHORT_MARK).unwrap_or((text, ""));
    let (full, appendix) = released::split_appendix(text);
    match format {
        FORMAT if !short.is_empty() => short.to_owned(),
        FORMAT | FULL_FORMAT => full.to_owned(),
        _ => released::like(kept, format, appendix),
    }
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

/// Compares a listing file with the text of a program now. The error is a sentence about the file.
pub fn compare(file: &str, now: &str, coloured: bool) -> Result<Option<Changes>, String> {
    compare_in(Style::short(coloured), file, now)
}

pub fn compare_in(style: Style, file: &str, now: &str) -> Result<Option<Changes>, String> {
    let mut parts = file.splitn(3, "---\n");
    let (Some(""), Some(header), Some(kept)) = (parts.next(), parts.next(), parts.next()) else {
        return Err("this is not a listing: its header is missing".to_owned());
    };
    let Some(format) = format_of(header) else {
        return Err("this is not a listing of a program: its header names no format".to_owned());
    };
    if !(1..=FORMAT).contains(&format) {
        return Err(format!(
            "its format is {format}, and this version of pasc writes {FORMAT}"
        ));
    }
    let kept = kept.trim_end();
    let now = in_format(format, now, kept);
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
        let title = released::title(part).to_owned();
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
