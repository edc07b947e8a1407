//! How the earlier runs of a node have ended, and what follows from that.
//!
//! Each run leaves one line. Only traps that different inputs have met blame the hardware, and only they stop a node
//! that can still serve.

use pasc_console::exit::{Code, Failed};
use pasc_host::log_marks::RESTARTING;
use pasc_node::{Restarts, Tally, memory};
use std::fmt;
use std::time::Duration;

/// How often in a row a node may restart without having been of use in between.
const MAX_RESTARTS: usize = 10;
/// The first restart happens at once; the pause before the next one is this long, then doubles.
const PAUSE: Duration = Duration::from_millis(10);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Cause {
    Trap,
    Hang,
    Crash,
    Memory,
}

impl Cause {
    /// For a node that cannot restart, or was being stopped.
    pub(super) fn exit_code(self) -> Code {
        match self {
            Cause::Trap => Code::Trap,
            Cause::Hang | Cause::Crash | Cause::Memory => Code::Io,
        }
    }
}

/// How far a run has come.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Stage {
    Starting,
    Running,
    /// It has served somebody.
    Useful,
}

#[derive(Clone, Copy)]
pub(super) struct Ending<'t> {
    pub(super) cause: Cause,
    pub(super) stage: Stage,
    /// The hardware faults of the hour before, without this ending.
    pub(super) faults: usize,
    pub(super) tally: Tally,
    /// The handler that was running, and the mark of its input.
    pub(super) handler: Option<(&'t str, u64)>,
    pub(super) detail: &'t str,
}

/// Formatting allocates nothing, so a signal handler may do it.
impl fmt::Display for Ending<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (cause, stage, faults) = (self.cause as u8, self.stage as u8, self.faults);
        let (handler, mark) = self.handler.unwrap_or_default();
        let Ending { tally, detail, .. } = self;
        write!(
            f,
            "{cause}\t{stage}\t{faults}\t{mark}\t{tally}\t{handler}\t{detail}"
        )
    }
}

impl Ending<'_> {
    fn parse(line: &str) -> Option<Ending<'_>> {
        use Cause::{Crash, Hang, Memory, Trap};
        let mut fields = line.splitn(7, '\t');
        let mut number = || fields.next()?.parse::<u64>().ok();
        let cause = *[Trap, Hang, Crash, Memory].get(number()? as usize)?;
        let stage = *[Stage::Starting, Stage::Running, Stage::Useful].get(number()? as usize)?;
        let (faults, mark) = (number()? as usize, number()?);
        Some(Ending {
            cause,
            stage,
            faults,
            tally: Tally::parse(fields.next()?)?,
            handler: Some((fields.next()?, mark)).filter(|(name, _)| !name.is_empty()),
            detail: fields.next()?,
        })
    }
}

pub(super) struct History<'t>(Vec<Ending<'t>>);

impl<'t> History<'t> {
    pub(super) fn parse(text: &'t str) -> History<'t> {
        History(text.lines().filter_map(Ending::parse).collect())
    }

    /// Whether the input that ended this run has recently ended another one in the same way.
    fn is_repetition(&self, index: usize) -> bool {
        let key = |ending: &Ending<'t>| (ending.cause, ending.handler, ending.detail);
        let ending = &self.0[index];
        let mut recent = self.0[..index].iter().rev().take(MAX_RESTARTS);
        matches!(ending.cause, Cause::Trap | Cause::Crash)
            && ending.handler.is_some()
            && recent.any(|earlier| key(earlier) == key(ending))
    }

    fn is_hardware(&self, index: usize) -> bool {
        self.0[index].cause == Cause::Trap && !self.is_repetition(index)
    }

    /// The indices of the last run that was of use, and of all runs after it.
    fn streak(&self) -> std::ops::Range<usize> {
        let useful = self.0.iter().rposition(|it| it.stage == Stage::Useful);
        useful.unwrap_or(0)..self.0.len()
    }

    pub(super) fn exit_code(&self) -> Code {
        self.0
            .last()
            .map_or(Code::Io, |last| last.cause.exit_code())
    }

    pub(super) fn hangs_in_a_row(&self) -> u32 {
        let is_hang = |index: &usize| self.0[*index].cause == Cause::Hang;
        self.streak().filter(is_hang).count() as u32
    }

    pub(super) fn count(&self) -> Restarts {
        let mut restarts = Restarts::default();
        for (index, ending) in self.0.iter().enumerate() {
            *match ending.cause {
                _ if self.is_repetition(index) => &mut restarts.bug,
                Cause::Trap => &mut restarts.trap,
                Cause::Hang => &mut restarts.hang,
                Cause::Crash => &mut restarts.crash,
                Cause::Memory => &mut restarts.memory,
            } += 1;
            restarts.earlier.include(ending.tally);
            restarts.recent_faults = ending.faults + usize::from(self.is_hardware(index));
        }
        restarts
    }

    /// Why the node has restarted.
    pub(super) fn explain(&self) -> Option<String> {
        let last = self.0.last()?;
        let detail = last.detail;
        let place = (last.handler).map_or(String::new(), |(name, _)| format!(" in {name}"));
        let event = match last.cause {
            Cause::Trap => format!("a trap{place}"),
            Cause::Hang => format!("a hang{place}: {detail}"),
            Cause::Crash => format!("a crash{place}: {detail}"),
            Cause::Memory => format!("running out of memory{place}; {}", memory::ADVICE),
        };
        let verdict = match self.is_repetition(self.0.len() - 1) {
            true => {
                ". The same input has done this before, so this is a bug in pasc: please report it. \
                 If other members handle that input, a defective core is possible too"
            }
            false => "",
        };
        Some(format!("{RESTARTING}{event}{verdict}"))
    }

    /// How long to wait before the next start, unless that is pointless.
    pub(super) fn pause(&self) -> Result<Duration, Failed> {
        let is_starting = |ending: &&Ending| ending.stage == Stage::Starting;
        let mut failed_starts = self.0.iter().rev().take_while(is_starting).peekable();
        if (failed_starts.peek()).is_some_and(|last| last.cause == Cause::Memory) {
            let text = format!("out of memory while starting; {}", memory::ADVICE);
            return Err(Failed::io(text));
        }
        if self.streak().filter(|it| self.is_hardware(*it)).count() > MAX_RESTARTS {
            let text = format!(
                "corruption was detected in {MAX_RESTARTS} restarts in a row; is the hardware broken?"
            );
            return Err(Failed::new(Code::Trap, text));
        }
        if failed_starts.count() > MAX_RESTARTS {
            return Err(Failed::io(format!(
                "{MAX_RESTARTS} restarts in a row have ended before the node could serve, which points to a bug in pasc: please report it"
            )));
        }
        let doublings = self.streak().len().min(MAX_RESTARTS).checked_sub(2);
        Ok(doublings.map_or(Duration::ZERO, |count| PAUSE * (1 << count)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The lines of twelve runs that end alike, each with the mark that the function gives for its number.
    fn runs(cause: Cause, stage: Stage, mark: impl Fn(u64) -> u64) -> String {
        let ending = |number| Ending {
            cause,
            stage,
            faults: 0,
            tally: Tally::default(),
            handler: Some(("`on Add` of `p`", mark(number))),
            detail: "why",
        };
        (0..12)
            .map(|number| format!("{}\n", ending(number)))
            .collect()
    }

    fn exit_code(lines: &str) -> Option<Code> {
        History::parse(lines)
            .pause()
            .err()
            .map(|failed| failed.code)
    }

    #[test]
    fn only_traps_on_different_inputs_blame_the_hardware() {
        let traps = runs(Cause::Trap, Stage::Running, |number| number);
        assert_eq!(exit_code(&traps), Some(Code::Trap));
        assert_eq!(History::parse(&traps).count().recent_faults, 1);
        assert_eq!(exit_code(&runs(Cause::Trap, Stage::Useful, |it| it)), None);
        for cause in [Cause::Hang, Cause::Crash, Cause::Memory] {
            let lines = runs(cause, Stage::Running, |number| number);
            assert_eq!(exit_code(&lines), None);
            assert_eq!(History::parse(&lines).count().recent_faults, 0);
            let failed_starts = runs(cause, Stage::Starting, |number| number);
            assert_eq!(exit_code(&failed_starts), Some(Code::Io));
        }
    }

    #[test]
    fn an_input_that_keeps_ending_the_node_is_a_bug_and_does_not_stop_it() {
        for cause in [Cause::Trap, Cause::Crash] {
            let lines = runs(cause, Stage::Running, |_| 7);
            let history = History::parse(&lines);
            let (restarts, text) = (history.count(), history.explain().unwrap_or_default());
            assert_eq!((restarts.bug, restarts.recent_faults), (11, 0));
            assert!(text.contains("in `on Add` of `p`") && text.contains("a bug"));
            assert_eq!(history.pause(), Ok(256 * PAUSE));
        }
    }
}
