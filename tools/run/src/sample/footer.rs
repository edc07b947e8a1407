//! Finds the text for `--footer`. A wrong footer would drop records, so the caller reads the file again, and counts them.

use pasc_job::read::Found;
use pasc_traces::records::members::Raw;

/// The most lines of remarks below a table.
pub(super) const MAX_LINES: u64 = 30;

/// What the rows so far say about a line that follows them.
#[derive(Default)]
pub(super) struct Rows {
    pub(super) last: String,
    /// The line after that row.
    next_line: u64,
    has_word_first: bool,
}

impl Rows {
    pub(super) fn add(&mut self, found: &Found) {
        self.last.clear();
        self.last += &String::from_utf8_lossy(found.text);
        self.next_line = found.line + 1 + self.last.matches('\n').count() as u64;
        let first = found.members.first().map(|member| member.value);
        if let Some(Raw::Cell { text, .. }) = first {
            self.has_word_first |= text.starts_with(char::is_alphabetic);
        }
    }

    /// The footer for a line that does not fit the table, unless it could be a row that is damaged or cut off.
    pub(super) fn remark(&self, row: &str, line: u64) -> Option<String> {
        let word = first_word(row)?;
        let start = row.trim_start_matches(is_padding);
        let label = start
            .split(|char: char| !char.is_alphabetic() && char != ' ')
            .next()?;
        let is_total = label
            .split(' ')
            .any(|word| word.eq_ignore_ascii_case("total"));
        let is_apart = line > self.next_line || !self.has_word_first || is_total;
        (self.next_line > 0 && is_apart).then(|| word.to_owned())
    }

    /// The footer that leaves out the last row: its label, or else its empty cells.
    pub(super) fn totals(&self) -> Option<String> {
        let rest = self.last.trim_start_matches(is_padding);
        let empty_cells = self.last.strip_suffix(rest)?;
        let start = first_word(&self.last).unwrap_or(empty_cells);
        start
            .contains(|char| char != '"' && char != ' ')
            .then(|| start.to_owned())
    }
}

fn is_padding(char: char) -> bool {
    ",;|\t\" ".contains(char)
}

/// Only the first word, so that it also fits the next file, and no name reaches the job file. What follows it tells `Total;` from `Total Energies`.
fn first_word(row: &str) -> Option<&str> {
    let start = row.trim_start_matches(is_padding);
    let rest = start.trim_start_matches(char::is_alphabetic);
    let words = start.strip_suffix(rest).filter(|words| !words.is_empty())?;
    Some(if rest.starts_with(is_padding) {
        &start[..=words.len()]
    } else {
        words
    })
}
