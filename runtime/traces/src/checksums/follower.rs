//! Verifies a file from the pieces that a reader takes, without holding any of them back.
//!
//! It stops at the first problem, so a file without checks costs only its first line.

use super::Verifier;
use memchr::{memchr, memchr_iter};

/// The end of a long line that is kept, which is enough for any check.
const KEPT_BYTES: usize = 256;

#[derive(Default)]
pub struct Follower {
    verifier: Verifier,
    /// The end of the unfinished line.
    line: Vec<u8>,
    is_in_quotes: bool,
    problem: Option<String>,
}

impl Follower {
    pub fn push(&mut self, mut piece: &[u8]) {
        while self.problem.is_none() && !piece.is_empty() {
            let length = memchr(b'\n', piece).map_or(piece.len(), |at| at + 1);
            let (part, rest) = piece.split_at(length);
            piece = rest;
            self.is_in_quotes ^= self.verifier.is_csv() && memchr_iter(b'"', part).count() % 2 == 1;
            self.line.extend_from_slice(part);
            if part.ends_with(b"\n") && !self.is_in_quotes {
                self.end_line();
            } else if let Some(surplus) = self.line.len().checked_sub(KEPT_BYTES) {
                self.verifier
                    .take_ahead(self.line.drain(..surplus).as_slice());
            }
        }
    }

    fn end_line(&mut self) {
        self.problem = self.verifier.take(&self.line).err();
        self.line.clear();
    }

    pub fn finish(&mut self) {
        if !self.line.is_empty() {
            self.end_line();
        }
        if self.problem.is_none() {
            self.problem = match self.verifier.finish() {
                Ok(0) => None,
                Ok(code) => Some(format!(
                    "the run that wrote it failed with exit code {code}"
                )),
                Err(problem) => Some(problem),
            };
        }
    }

    /// The problem, unless it comes after this line.
    pub fn problem_up_to(&self, line: u64) -> Option<&str> {
        if self.verifier.lines() >= line {
            return None;
        }
        self.problem.as_deref()
    }
}
