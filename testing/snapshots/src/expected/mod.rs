//! Compares what processes send with a file of expected outputs, as the messages come.
//!
//! A checksum covers the number of its message, so one new output changes all later checksums. The lines are therefore aligned without
//! them, and checksums are compared only up to the first line that differs otherwise.

mod file;

pub use file::{Failure, options_line, read_options, split_checksum};

use crate::difference::{CONTEXT, Style, align, between_in};
use file::{Line, Lines};
use pasc_traces::{Problem, Unusable, Whose};
use similar::DiffTag;
use std::collections::VecDeque;
use std::path::Path;

/// How much of each side is kept from the first difference on.
const MAX_KEPT_LINES: usize = 200_000;
const MAX_KEPT_BYTES: usize = 64 << 20;

/// A file of expected outputs, and how the outputs so far differ from it.
pub struct Expected<'p> {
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
    /// The lines that may expect a failure which has not come yet.
    failures: Vec<Line>,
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

impl<'p> Expected<'p> {
    /// Opens the file with the outputs of these processes. `name` is for messages.
    pub fn open(path: &Path, name: &str, senders: Vec<Whose<'p>>) -> Result<Self, Unusable> {
        Lines::open(path, name, senders).map(Expected::of)
    }

    /// What a file that does not exist yet expects.
    #[doc(hidden)]
    pub fn nothing() -> Self {
        Expected::of(Lines::empty("", Vec::new()))
    }

    fn of(lines: Lines<'p>) -> Self {
        Expected {
            lines,
            agreed: 0,
            context: VecDeque::new(),
            checksums: None,
            rest: None,
        }
    }

    /// Whether the file has checksums, as far as it has been read, and its options.
    #[doc(hidden)]
    pub fn form(&mut self) -> Result<(bool, &[String]), Problem> {
        self.lines.peek()?;
        Ok((self.lines.has_checksums, &self.lines.options))
    }

    /// Whether the file begins as a trace does.
    #[doc(hidden)]
    pub fn holds_inputs(&mut self) -> Result<bool, Problem> {
        Ok(self.lines.peek()?.is_some_and(|it| it.is_input))
    }

    /// Takes the line of the next output.
    pub fn take(&mut self, got: &str) -> Result<(), Problem> {
        let (text, crc) = split_checksum(got);
        if self.rest.is_none() {
            if self.lines.skip(got)? {
                self.lines.has_checksums |= crc.is_some();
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
    #[doc(hidden)]
    pub fn take_failure(&mut self, failure: &Failure) -> Result<bool, Problem> {
        if self.rest.is_none() {
            if self.lines.peek()?.is_some_and(|it| failure.fits(it)) {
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
        let found = rest.failures.iter().position(|it| failure.fits(it));
        match found {
            Some(index) => rest.got.push(rest.failures.remove(index).text),
            None if failure.is_refusal() => {}
            None => rest.got.push(failure.line()),
        }
        Ok(found.is_some())
    }

    /// The difference, if there is one. Of a run that was cut off, nothing further is expected.
    pub fn finish(self, cut_off: bool, coloured: bool) -> Result<Option<String>, Problem> {
        self.finish_in(cut_off, Style::short(coloured))
    }

    #[doc(hidden)]
    pub fn finish_in(mut self, cut_off: bool, style: Style) -> Result<Option<String>, Problem> {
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
                rest.failures.extend(Some(line).filter(Line::is_failure));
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
                .into_iter()
                .rfind(|it| it.tag() == DiffTag::Equal);
            let (left, right) = last.map_or((0, 0), |it| (it.old_range().end, it.new_range().end));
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
