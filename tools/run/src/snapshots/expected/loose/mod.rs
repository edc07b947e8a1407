//! Compares what processes send with a file that is handwritten or from an earlier release, as the messages come.
//!
//! Such a file has only outputs and failures, and may leave out their details. A checksum covers the number of its message, so one new
//! output changes all later checksums. The lines are therefore aligned without them, and checksums are compared only up to the first line
//! that differs otherwise.

mod lines;

use lines::split_checksum;

use super::failure::Failure;
use super::source::Source;
use crate::snapshots::align::align;
use crate::snapshots::difference::{CONTEXT, Style, between_in};
use lines::{Line, Lines};
use pasc_traces::{Problem, Whose};
use std::collections::{HashMap, VecDeque};

/// How much of each side is kept from the first difference on.
const MAX_KEPT_LINES: usize = 200_000;
const MAX_KEPT_BYTES: usize = 64 << 20;
/// After a difference, only this many distinct lines are tried on each failure.
const MAX_SEARCHED_FAILURES: usize = 1000;

/// A file of expected outputs, and how the outputs so far differ from it.
pub struct Loose<'p> {
    lines: Lines<'p>,
    /// How many lines agreed before the first difference, and the last of them.
    agreed: usize,
    context: VecDeque<String>,
    checksums: Option<WrongChecksums>,
    rest: Option<Rest>,
}

/// The lines that agreed in all but their checksums.
struct WrongChecksums {
    /// The number of the first, and both forms of it.
    first: (usize, [String; 2]),
    later: usize,
}

/// Both sides from the first difference on.
#[derive(Default)]
struct Rest {
    expected: Side,
    got: Side,
    /// The lines that may expect a failure which has not come yet, by their text.
    failures: HashMap<String, VecDeque<Line>>,
    /// The line number of the first expected message that differs.
    first_line: Option<u64>,
}

#[derive(Default)]
struct Side {
    lines: Vec<String>,
    bytes: usize,
    is_cut: bool,
}

impl Side {
    fn push(&mut self, line: String) {
        self.is_cut |= self.lines.len() >= MAX_KEPT_LINES || self.bytes >= MAX_KEPT_BYTES;
        if !self.is_cut {
            self.bytes += line.len();
            self.lines.push(line);
        }
    }
}

impl<'p> Loose<'p> {
    /// Compares with the outputs of these processes.
    pub(crate) fn new(source: Source, senders: Vec<Whose<'p>>) -> Self {
        Loose {
            lines: Lines::new(source, senders),
            agreed: 0,
            context: VecDeque::new(),
            checksums: None,
            rest: None,
        }
    }

    /// Whether a difference has shown so far.
    pub(crate) fn differs(&self) -> bool {
        self.rest.is_some() || self.checksums.is_some()
    }

    /// Takes the line of the next output.
    pub fn take(&mut self, got: &str) -> Result<(), Problem> {
        let (text, crc) = split_checksum(got);
        if self.rest.is_none() {
            if self.lines.skip(got)? {
                self.agree(text);
                return Ok(());
            }
            if let Some(line) = self.lines.peek()?.filter(|it| it.text == text) {
                if let Some(expected) = line.crc.clone().filter(|it| Some(it.as_str()) != crc) {
                    self.note_checksum(&text, &expected, got);
                }
                self.lines.next()?;
                self.agree(text);
                return Ok(());
            }
        }
        self.rest()?.got.push(text);
        Ok(())
    }

    /// Takes an input that failed, and returns whether the file expects that. An unexpected refusal does not count as a difference.
    pub(crate) fn take_failure(&mut self, failure: &Failure) -> Result<bool, Problem> {
        if self.rest.is_none() {
            if self.lines.peek()?.is_some_and(|line| line.expects(failure)) {
                self.lines
                    .next()?
                    .into_iter()
                    .for_each(|it| self.agree(it.text));
                return Ok(true);
            } else if failure.is_refusal() {
                return Ok(false);
            }
        }
        let rest = self.rest()?;
        let found = rest.take_failure(failure);
        let is_expected = found.is_some();
        if is_expected || !failure.is_refusal() {
            rest.got.push(found.unwrap_or_else(|| failure.line()));
        }
        Ok(is_expected)
    }

    /// The difference, if there is one. Of a run that was cut off, nothing further is expected.
    pub fn finish(mut self, cut_off: bool, style: Style) -> Result<Option<String>, Problem> {
        if !cut_off && self.rest.is_none() && self.lines.peek()?.is_some() {
            self.rest()?;
        }
        let checksums = self.checksums.as_ref().and_then(|it| it.shown(style));
        let lines = self
            .rest
            .as_ref()
            .and_then(|it| it.shown(&self.context, self.agreed, cut_off, style));
        Ok(checksums
            .into_iter()
            .chain(lines)
            .reduce(|first, second| first + &second))
    }

    fn agree(&mut self, text: String) {
        self.agreed += 1;
        self.context.push_back(text);
        if self.context.len() > CONTEXT {
            self.context.pop_front();
        }
    }

    fn note_checksum(&mut self, text: &str, crc: &str, got: &str) {
        match &mut self.checksums {
            Some(wrong) => wrong.later += 1,
            None => {
                let expected = format!(
                    "{}, \"crc\": {crc}}}",
                    text.strip_suffix('}').unwrap_or(text)
                );
                let first = (self.agreed + 1, [expected, got.to_owned()]);
                self.checksums = Some(WrongChecksums { first, later: 0 });
            }
        }
    }

    /// The sides differ, so this reads the rest of the file if it has not yet.
    fn rest(&mut self) -> Result<&mut Rest, Problem> {
        if self.rest.is_none() {
            let mut rest = Rest::default();
            while !rest.expected.is_cut
                && let Some(line) = self.lines.next()?
            {
                rest.first_line.get_or_insert(line.number);
                rest.expected.push(line.text.clone());
                if line.is_failure() {
                    rest.failures
                        .entry(line.text.clone())
                        .or_default()
                        .push_back(line);
                }
            }
            self.rest = Some(rest);
        }
        Ok(self.rest.get_or_insert_default())
    }
}

impl WrongChecksums {
    fn shown(&self, style: Style) -> Option<String> {
        let (number, [expected, got]) = &self.first;
        let shown = between_in(style, &[expected], &[got], *number)?;
        Some(match self.later {
            0 => shown,
            later => format!(
                "{shown}      … and the checksums of {later} more; they cover the number of a message, which timers also advance\n"
            ),
        })
    }
}

impl Rest {
    /// Removes the first line that expects a failure, and returns its text. Only handwritten lines, which are few, need a search.
    fn take_failure(&mut self, failure: &Failure) -> Option<String> {
        let mut text = failure.line();
        if !self.failures.contains_key(&text) {
            let next = self
                .failures
                .values()
                .filter_map(VecDeque::front)
                .filter(|_| self.failures.len() <= MAX_SEARCHED_FAILURES);
            text = next
                .filter(|line| line.expects(failure))
                .min_by_key(|line| line.number)?
                .text
                .clone();
        }
        let lines = self.failures.get_mut(&text)?;
        lines.pop_front();
        if lines.is_empty() {
            self.failures.remove(&text);
        }
        Some(text)
    }

    fn shown(
        &self,
        context: &VecDeque<String>,
        agreed: usize,
        cut_off: bool,
        style: Style,
    ) -> Option<String> {
        let [mut expected, mut got] = [&self.expected, &self.got]
            .map(|side| Vec::from_iter(context.iter().chain(&side.lines).map(String::as_str)));
        let is_cut = self.expected.is_cut || self.got.is_cut;
        if is_cut || cut_off {
            // The end of the longer side has nothing to be compared with.
            let last = align(&expected, &got)
                .pop()
                .filter(|hunk| hunk.old.end == expected.len() && hunk.new.end == got.len());
            let (left, right) = last.map_or((expected.len(), got.len()), |hunk| {
                (hunk.old.start, hunk.new.start)
            });
            let both = (expected.len() - left).min(got.len() - right);
            if cut_off || left + right > 2 * context.len() {
                expected.truncate(left + both);
                got.truncate(if is_cut { right + both } else { got.len() });
            }
        }
        let mut shown =
            between_in(style, &expected, &got, agreed - context.len() + 1).unwrap_or_default();
        if is_cut {
            shown += &format!(
                "only {} lines after the first difference were compared\n",
                got.len() - context.len()
            );
        }
        // The difference numbers the messages, which may not be one to a line.
        if let Some(line) = self.first_line.filter(|it| *it != agreed as u64 + 1) {
            shown += &format!("message {} is on line {line} of the file\n", agreed + 1);
        }
        Some(shown)
    }
}
