//! Listings of compiled programs: what a program is on the wire, in its state and in its code, as text that changes only where the
//! program does.

use pasc_run::snapshots::listing;
use pasc_vm::Program;
use std::path::{Path, PathBuf};

/// The version of the text that [`file()`] writes. It shows the code of the library's functions too.
pub const FORMAT: u32 = listing::FULL_FORMAT;

/// How the name of a listing ends.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Extension {
    /// `NAME.pasc.listing`
    Listing,
    /// `NAME.pasc.snap`, as in the first release.
    Snap,
}

/// What changed between a listing and a program.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Changes {
    /// Which parts changed, in a line.
    pub summary: String,
    /// The lines that differ, each ended by a newline.
    pub lines: String,
}

/// Describes a program for [`file()`] and [`compare`]. The text has an appendix for comparing listings of earlier formats, so store the
/// result of [`file()`] and not this text.
pub fn text(program: &Program) -> String {
    listing::text(program)
}

/// Reads a listing file, also one whose line endings a checkout on Windows has changed.
pub fn read(path: &Path) -> std::io::Result<String> {
    listing::read(path)
}

/// The listing of a program in a file.
pub fn path_of(program: &Path) -> PathBuf {
    listing::Extension::Listing.path_of(program)
}

/// The listing that a program has. If it has none, or both, the one with the preferred extension.
pub fn find(program: &Path, preferred: Extension) -> PathBuf {
    let preferred = match preferred {
        Extension::Listing => listing::Extension::Listing,
        Extension::Snap => listing::Extension::Snap,
    };
    listing::find(program, preferred)
}

/// Whether a file has the header of a listing, in any format.
pub fn is_listing(file: &str) -> bool {
    listing::format(file).is_some()
}

/// A listing file, in the form of the crate insta. `name` is the name of the program's file, without folders.
pub fn file(name: &str, text: &str) -> String {
    listing::file(name, text)
}

/// Compares a listing file with the text of a program now. The error is a sentence about the file.
pub fn compare(file: &str, now: &str, coloured: bool) -> Result<Option<Changes>, String> {
    let changes = listing::compare(file, now, coloured)?;
    Ok(changes.map(|listing::Changes { summary, lines }| Changes { summary, lines }))
}
