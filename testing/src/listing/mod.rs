//! Listings of compiled programs: what a program is on the wire, in its state and in its code, as text
//! that changes only where the program does.
//!
//! This file finds, reads and compares listing files, also those of earlier formats. `docs/learning/reviewing-changes.md#listings` says what
//! their text promises.

mod interface;
mod stable;
mod text;
mod types;

pub use text::text;

use crate::difference::{self, Style};
use std::collections::BTreeMap;
use std::fmt::Write;
use std::path::{Path, PathBuf};

/// The version of the text below the header.
pub const FORMAT: u32 = 3;

/// The words of the header before the version.
const DESCRIPTION: &str = "description: pasc listing, format ";
/// The same in the first release.
const SNAP_DESCRIPTION: &str = "description: pasc snapshot, format ";

/// The size of the largest listing file.
#[doc(hidden)]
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
    pub(crate) fn path_of(self, program: &Path) -> PathBuf {
        program.with_added_extension(match self {
            Extension::Listing => "listing",
            Extension::Snap => "snap",
        })
    }
}

/// The listing of a program in a file.
pub fn path_of(program: &Path) -> PathBuf {
    Extension::Listing.path_of(program)
}

/// The listing that a program has. If it has none, or both, the one with the preferred extension.
pub fn find(program: &Path, preferred: Extension) -> PathBuf {
    let paths = [preferred, Extension::Listing, Extension::Snap].map(|it| it.path_of(program));
    let found = paths.iter().find(|path| path.exists());
    found.unwrap_or(&paths[0]).clone()
}

/// Whether a file has the header of a listing, in any format.
pub fn is_listing(file: &str) -> bool {
    format(file).is_some()
}

/// The format that the header of a file names.
#[doc(hidden)]
pub fn format(file: &str) -> Option<u32> {
    file.split("---\n").nth(1).and_then(format_of)
}

fn format_of(header: &str) -> Option<u32> {
    let format = header.lines().find_map(|line| {
        line.strip_prefix(DESCRIPTION)
            .or_else(|| line.strip_prefix(SNAP_DESCRIPTION))
    });
    format?.trim().parse().ok()
}

/// A listing file, in the form of the crate insta: a header between lines of three dashes, and then the [`text`] without its hash
/// and its positions. `name` is the name of the program's file, without folders.
pub fn file(name: &str, text: &str) -> String {
    // A name that ended with three dashes would end the header.
    let name = stable::printable(name).replace("---", "- - -");
    format!(
        "---\nsource: {name}\n{DESCRIPTION}{FORMAT}\n---\n{}",
        stable::text(text)
    )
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

#[doc(hidden)]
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
    let kept = match header.contains(SNAP_DESCRIPTION) {
        true => &with_identity_of(now, kept),
        false => kept,
    };
    let now = &match format {
        1 => without(now, |part| {
            types::is_section(part) || interface::is_section(part)
        }),
        2 => without(now, interface::is_section),
        _ => stable::text(now),
    };
    let (kept, now) = (kept.trim_end(), now.trim_end());
    let [old, new] = [kept, now].map(|text| match format {
        1 => without_source(text),
        _ => text.to_owned(),
    });
    if old.lines().eq(new.lines()) {
        return Ok(None);
    }
    // Numbers of lines are those of the file.
    let first = header.lines().count() + 3;
    let lines = |text| str::lines(text).collect::<Vec<_>>();
    let found = difference::between_in(style, &lines(kept), &lines(now), first);
    Ok(found.map(|lines| Changes {
        summary: summary(&sections(&old), &sections(&new)),
        lines,
    }))
}

/// A text without the parts that an earlier format does not have.
fn without(text: &str, is_new: impl Fn(&str) -> bool) -> String {
    let parts = text.split("\n\n").filter(|part| !is_new(part));
    parts.collect::<Vec<_>>().join("\n\n")
}

/// A text without source lines and excerpts, which depend on comments in format 1.
fn without_source(text: &str) -> String {
    let mark = text::SOURCE_MARK.trim_end();
    let lines = text.lines().filter(|line| !line.starts_with(mark));
    let lines = lines.map(|line| match line.starts_with(text::INSTRUCTION_INDENT) {
        true => text::before(line, " ; ").trim_end(),
        false => line,
    });
    lines.collect::<Vec<_>>().join("\n")
}

/// The old text with the identity of the new one. The first release hashed other tables, so its identities always differ.
fn with_identity_of(new: &str, old: &str) -> String {
    let identity = |text| str::lines(text).find(|line| line.starts_with("identity "));
    match (identity(old), identity(new)) {
        (Some(before), Some(now)) => old.replacen(before, now, 1),
        _ => old.to_owned(),
    }
}

/// The handlers for one message share a title.
type Sections<'t> = BTreeMap<String, Vec<&'t str>>;

/// The parts of a listing by their titles: the tables, then a part for each handler.
fn sections(text: &str) -> Sections<'_> {
    let mut parts = Sections::new();
    for part in text.split("\n\n") {
        let first = part.lines().next().unwrap_or("");
        let title = first.split(" ; ").next().unwrap_or("").trim().to_owned();
        // What is told of the program as a whole changes with every part.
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
        "only its identity, its name or the order of its handlers changed".to_owned()
    } else {
        out
    }
}
