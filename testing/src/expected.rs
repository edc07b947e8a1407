//! Compares outputs with a file, for a test that runs the program itself.

use pasc_run::snapshots::difference::Style;
use pasc_run::snapshots::expected::{Loose, Source};
use pasc_traces::{Problem, Unusable, Whose, json};
use std::path::Path;

/// A file of expected outputs, and how the outputs so far differ from it. It compares only outputs, and lets the file leave out fields
/// that have their default; [`assert_trace!`](crate::assert_trace) is exact.
pub struct Expected<'p>(Loose<'p>);

impl<'p> Expected<'p> {
    /// Opens the file with the outputs of these processes. `name` is for messages.
    pub fn open(path: &Path, name: &str, senders: Vec<Whose<'p>>) -> Result<Self, Unusable> {
        Ok(Expected(Loose::new(Source::open(path, name)?, senders)))
    }

    /// Takes the line of the next output.
    pub fn take(&mut self, got: &str) -> Result<(), Problem> {
        self.0.take(got)
    }

    /// The difference, if there is one. Of a run that was cut off, nothing further is expected.
    pub fn finish(self, cut_off: bool, coloured: bool) -> Result<Option<String>, Problem> {
        self.0.finish(cut_off, Style::short(coloured))
    }
}

/// Whether a line is what was expected: the same text, or the same object; the `crc` may be left out.
pub fn agree(expected: &str, got: &str) -> bool {
    if expected == got {
        return true;
    }
    let (Ok(expected), Ok(mut got)) = (json::parse(expected), json::parse(got)) else {
        return false;
    };
    if expected.get("crc").is_none()
        && let Some(got) = got.as_object_mut()
    {
        got.shift_remove("crc");
    }
    expected == got
}
