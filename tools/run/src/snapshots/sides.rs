//! Compares two streams of lines in bounded memory.

use crate::snapshots::difference::{CONTEXT, between};
use std::collections::VecDeque;

/// The most lines of a side that are kept once the sides differ.
const MAX_KEPT: usize = 2000;
/// After how many bytes a side keeps no further line.
const MAX_KEPT_BYTES: usize = 16 << 20;

/// Two texts that are compared line by line as they come.
#[derive(Default)]
pub(crate) struct Sides {
    /// Lines that are kept no more.
    passed: usize,
    /// The last lines in which the sides are equal.
    equal: VecDeque<String>,
    /// The lines from the first difference on.
    expected: Vec<String>,
    got: Vec<String>,
    /// The bytes of those lines.
    expected_bytes: usize,
    got_bytes: usize,
}

impl Sides {
    /// Whether a difference was found.
    pub(crate) fn differ(&self) -> bool {
        !(self.expected.is_empty() && self.got.is_empty())
    }

    /// Whether there is no need for further lines.
    pub(crate) fn is_full(&self) -> bool {
        self.expected.len().max(self.got.len()) >= MAX_KEPT
            || self.expected_bytes.max(self.got_bytes) >= MAX_KEPT_BYTES
    }

    /// A line in which the sides are equal.
    pub(crate) fn agree(&mut self, line: String) {
        if self.differ() {
            self.expect(line.clone());
            self.get(line);
            return;
        }
        self.equal.push_back(line);
        if self.equal.len() > CONTEXT {
            self.equal.pop_front();
            self.passed += 1;
        }
    }

    /// A line that was expected, and differs.
    pub(crate) fn expect(&mut self, line: String) {
        if self.expected.len() < MAX_KEPT && self.expected_bytes < MAX_KEPT_BYTES {
            self.expected_bytes += line.len();
            self.expected.push(line);
        }
    }

    /// A line that came, and differs.
    pub(crate) fn get(&mut self, line: String) {
        if self.got.len() < MAX_KEPT && self.got_bytes < MAX_KEPT_BYTES {
            self.got_bytes += line.len();
            self.got.push(line);
        }
    }

    /// The difference, if there is one; `same` tells which lines say the same in other words.
    pub(crate) fn shown(
        mut self,
        same: impl Fn(&str, &str) -> bool,
        coloured: bool,
    ) -> Option<String> {
        for (expected, got) in self.expected.iter().zip(&mut self.got) {
            if same(expected, got) {
                got.clone_from(expected);
            }
        }
        let equal = || self.equal.iter().map(String::as_str);
        let expected: Vec<&str> = equal()
            .chain(self.expected.iter().map(String::as_str))
            .collect();
        let got: Vec<&str> = equal().chain(self.got.iter().map(String::as_str)).collect();
        between(&expected, &got, self.passed + 1, coloured)
    }
}
