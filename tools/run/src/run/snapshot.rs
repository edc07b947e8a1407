//! Compares the outputs of a run with the file of `--expect`, and replaces that file if the change is accepted.

use pasc_console::exit::{Code, Failed};
use pasc_console::output::{Target, protect_inputs};
use pasc_console::report::{coloured, say};
use pasc_console::review::{Change, Review};
use pasc_snapshots::difference::Style;
use pasc_snapshots::expected::{Expected, Failure, options_line, read_options, split_checksum};
use pasc_traces::{Whose, inputs};
use std::path::Path;

/// What happens to a file of expected outputs that differs.
#[doc(hidden)]
pub struct Snapshots<'a> {
    pub review: &'a Review,
    /// The options that a later run of the trace needs.
    pub options: Vec<String>,
}

pub(super) struct Snapshot<'a> {
    name: String,
    expected: Expected<'a>,
    review: &'a Review,
    /// Why the file would be written even if the outputs are the same.
    other_change: Option<&'static str>,
    /// The new file, if it may be accepted.
    new: Option<Target>,
    /// Checksums would make every later line change with one new output, so only a file that has them keeps them.
    has_checksums: bool,
    /// The options that the file records, if they are not those of this run.
    other_options: Option<String>,
}

impl<'a> Snapshot<'a> {
    pub(super) fn open(
        path: &Path,
        processes: Vec<Whose<'a>>,
        snapshots: &Snapshots<'a>,
    ) -> Result<Self, Failed> {
        let (name, review) = (path.display().to_string(), snapshots.review);
        let is_new = (review.may_accept() || review.project_command.is_some()) && !path.exists();
        let mut snapshot = Snapshot {
            expected: match is_new {
                true => Expected::nothing(),
                false => Expected::open(path, &name, processes)?,
            },
            name,
            review,
            other_change: is_new.then_some("does not exist yet"),
            new: None,
            has_checksums: false,
            other_options: None,
        };
        if review.may_accept() {
            protect_inputs(path)?;
            if !is_new && !path.is_file() {
                return Err(Failed::usage(format!(
                    "{}: `--accept` needs a regular file",
                    snapshot.name
                )));
            }
            if snapshot.expected.holds_inputs()? {
                return Err(Failed::usage(format!(
                    "{}: this is a trace, which `--accept` would overwrite; name a file of expected outputs",
                    snapshot.name
                )));
            }
            let (has_checksums, options) = snapshot.expected.form()?;
            if !is_new && options != snapshots.options {
                snapshot.other_change = Some("records other options");
                snapshot.other_options = Some(options.join(" ")).filter(|it| !it.is_empty());
            }
            snapshot.has_checksums = has_checksums;
            snapshot
                .new
                .insert(Target::replace(path)?)
                .write(options_line(&snapshots.options).as_bytes())?;
        } else {
            inputs::note(path);
            // A pipe can be read only once, and a damaged file is reported when the comparison reaches it.
            let options = path.is_file().then(|| read_options(path).ok()).flatten();
            let other = options.filter(|it| !it.is_empty() && *it != snapshots.options);
            snapshot.other_options = other.map(|it| it.join(" "));
        }
        Ok(snapshot)
    }

    pub(super) fn may_accept(&self) -> bool {
        self.new.is_some()
    }

    pub(super) fn output(&mut self, line: &str) -> Result<(), Failed> {
        self.expected.take(line)?;
        match (&mut self.new, self.has_checksums) {
            (None, _) => Ok(()),
            (Some(new), true) => new.write(format!("{line}\n").as_bytes()),
            (Some(new), false) => new.write((split_checksum(line).0 + "\n").as_bytes()),
        }
    }

    /// Returns whether the file expects the failure.
    pub(super) fn failure(&mut self, failure: &Failure) -> Result<bool, Failed> {
        if let Some(new) = &mut self.new {
            new.write((failure.line() + "\n").as_bytes())?;
        }
        let is_expected = self.expected.take_failure(failure)?;
        if !is_expected && self.new.is_some() && failure.is_refusal() {
            self.other_change.get_or_insert("lacks a refusal");
        }
        Ok(is_expected)
    }

    /// Returns whether the file was replaced. That never happens after a run that was cut off, of which nothing further is expected.
    pub(super) fn finish(self, cut_off: bool) -> Result<bool, Failed> {
        let (name, review) = (self.name, self.review);
        let style = Style {
            coloured: coloured(),
            is_full: Some(review.is_full),
        };
        let (summary, lines) = match (self.expected.finish_in(cut_off, style)?, self.other_change) {
            (None, None) => return Ok(false),
            (lines, Some(change)) => (format!("{name} {change}"), lines.unwrap_or_default()),
            (Some(lines), None) => (
                format!("the outputs differ from {name} (- expected, + sent)"),
                lines,
            ),
        };
        if let Some(options) = self.other_options {
            say(format!(
                "note: {name} was recorded with other options: {options}"
            ));
        }
        if cut_off {
            return Err(Failed::new(
                Code::Found,
                format!("{summary}\n{lines}").trim_end(),
            ));
        }
        let advice = "if the new outputs are right, `--accept` saves them".to_owned();
        review.accept(Change {
            summary,
            lines: &lines,
            advice,
        })?;
        self.new.map(Target::finish).transpose()?;
        say(format!("{name}: saved the outputs"));
        Ok(true)
    }
}
