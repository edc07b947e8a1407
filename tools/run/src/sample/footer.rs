//! Finds the texts for `--footer` and `--skip-row`. A wrong one would drop records, so the caller reads the file again, and counts them.

use pasc_job::read::{Found, head};
use pasc_traces::records::members::Raw;

/// The most lines of remarks below a table.
pub(super) const MAX_LINES: u64 = 30;

/// What the rows so far say about a line that follows them.
#[derive(Default)]
pub(super) struct Rows {
    /// The line after the last row.
    next_line: u64,
    has_word_first: bool,
}

impl Rows {
    pub(super) fn add(&mut self, found: &Found) {
        let breaks = found.text.iter().filter(|byte| **byte == b'\n').count();
        self.next_line = found.line + 1 + breaks as u64;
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
}

/// The marker for a line with one cell and no digit, such as `Pending payments`. In a narrow table, that could be a damaged row.
pub(super) fn heading(row: &str, columns: usize) -> Option<String> {
    let text = row.trim_matches(is_padding);
    let is_heading = columns > 2
        && !text.contains([',', ';', '|', '\t'])
        && text.contains(' ')
        && !text.contains(|char: char| char.is_ascii_digit());
    Some(head(text).to_owned()).filter(|head| is_heading && !head.is_empty())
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
