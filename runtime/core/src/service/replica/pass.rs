//! The two passes through a turn, and all that either may do with the machine.
//!
//! The *first* pass drives the machine, and believes what that returns. It also fills a [`Transcript`] with a second account of each
//! result: the second lane's receipt for a handler, and a second reading of anything else. The *second* pass runs the same code on its
//! own variables, but takes every result from the transcript. It must ask for exactly what the lane says it got, and must build the same
//! frames. So a fault can mislead one pass, but not both.

use super::DAMAGED;
use crate::service::Error;
use pasc_host::guard::checksum;
use pasc_host::machine::{End, Machine};
use pasc_vm::Program;
use pasc_vm::limits::Limits;
use pasc_vm::process::{Batch, Described, Ending, Input, Outputs, Receipt};
use pasc_vm::record::needs_sync;
use std::any::Any;
use std::collections::VecDeque;
use std::hash::Hash;
use std::hint::black_box;
use std::ops::Range;

/// After a larger turn, the transcript returns its memory.
const MAX_KEPT_BYTES: usize = 1 << 20;

/// What the first pass leaves for the second.
#[derive(Default)]
pub(super) struct Transcript {
    /// The frames that all handlers have sent. Both passes read them, and check their CRCs.
    frames: Vec<u8>,
    entries: VecDeque<Entry>,
    /// What the machine gives for one handler.
    latest: Batch,
    /// Set when either pass begins, and cleared only when a second pass has accounted for everything. A fault that turns the second
    /// pass into another first one, or skips it, leaves this set.
    needs_second_pass: bool,
}

enum Entry {
    Receipt(Receipt),
    /// The checksum of a question, and its answer.
    Answer(u64, Box<dyn Any + Send + Sync>),
    /// The top of the state. Every handler needs it, so it is not boxed like other answers.
    Top(u64),
}

impl Transcript {
    /// Ends a turn.
    pub(super) fn close(&mut self) -> Result<(), Error> {
        if self.needs_second_pass {
            return Err(DAMAGED.into());
        }
        self.frames.clear();
        self.frames.shrink_to(MAX_KEPT_BYTES);
        self.entries.clear();
        self.entries.shrink_to(MAX_KEPT_BYTES / size_of::<Entry>());
        Ok(())
    }

    pub(super) fn shrink_buffers(&mut self, max_bytes: usize) {
        self.latest.clear();
        self.latest.records.shrink_to(max_bytes);
    }
}

/// How a handler has ended.
pub(super) enum Ended {
    /// `outputs` is for [`Pass::outputs`].
    Completed {
        outputs: Range<usize>,
        has_changed: bool,
    },
    /// It would change the state, but was not allowed to commit.
    WouldChange,
    Unhandled,
    Refused,
    Failed(Box<Described>),
}

pub(super) struct Pass<'p> {
    machine: &'p mut Machine,
    transcript: &'p mut Transcript,
    /// The redo records and the outputs of the turn. The second pass only reads them.
    results: &'p mut Batch,
    /// 0 in the first pass, and 1 in the second.
    side: usize,
    /// Whether there are two passes. A machine with one lane gets only one.
    is_checked: bool,
    /// The ordinal of the next input.
    ordinal: u64,
    limits: Limits,
    fuel_left: u64,
    /// For the second pass: how far it has read the transcript's frames and the turn's outputs, and how many records it expects.
    frames_read: usize,
    outputs_read: usize,
    records: usize,
}

impl<'p> Pass<'p> {
    /// Also returns the time of the last commit. Between turns, the machine has the limits `unlimited`.
    pub(super) fn begin(
        side: usize,
        unlimited: &Limits,
        machine: &'p mut Machine,
        transcript: &'p mut Transcript,
        results: &'p mut Batch,
    ) -> Result<(Pass<'p>, u64), Error> {
        debug_assert!(
            side == 0 || machine.is_hardened(),
            "a machine with one lane gets no second pass"
        );
        transcript.needs_second_pass = machine.is_hardened();
        let mut pass = Pass {
            is_checked: machine.is_hardened(),
            machine,
            transcript,
            results,
            side,
            ordinal: 0,
            limits: *unlimited,
            fuel_left: 0,
            frames_read: 0,
            outputs_read: 0,
            records: 0,
        };
        let (ordinal, time) = pass.read(&"last input", |it, _| Ok(it.last_input()))?;
        pass.ordinal = ordinal + 1;
        Ok((pass, time))
    }

    /// The second pass must have accounted for everything that the first has done.
    pub(super) fn end(self) -> Result<(), Error> {
        if self.side == 0 {
            return Ok(());
        }
        let mut records = Outputs::new(&self.results.records);
        let is_whole = self.transcript.entries.is_empty()
            && self.frames_read == self.transcript.frames.len()
            && self.outputs_read == self.results.frames.len()
            && self.records == records.by_ref().count()
            && records.bytes().is_empty();
        self.transcript.needs_second_pass = !is_whole;
        Ok(is_whole.then_some(()).ok_or(DAMAGED)?)
    }

    pub(super) fn side(&self) -> usize {
        self.side
    }

    pub(super) fn limits(&self) -> &Limits {
        &self.limits
    }

    pub(super) fn program(&self) -> &Program {
        self.machine.program_of(self.side)
    }

    /// The first pass does `work`, which gives an answer for each pass. `question` has all that the work depends on. Its checksum is
    /// taken afterwards, so that it shows any damage which the work has seen.
    ///
    /// The work gets a reference to the question for each answer. Each reference is made from the one before, and the checksum uses the
    /// last. So a wrong pointer either misleads only one answer, or spoils the checksum.
    pub(super) fn ask<Q: Hash, T: Any + Send + Sync>(
        &mut self,
        question: &Q,
        work: impl FnOnce(&mut Machine, [&Q; 2]) -> Result<[T; 2], Error>,
    ) -> Result<T, Error> {
        if self.side == 0 {
            let for_first = black_box(question);
            let for_second = black_box(for_first);
            let question = black_box(for_second);
            let [first, second] = work(self.machine, [for_first, for_second])?;
            if self.is_checked {
                let entry = Entry::Answer(checksum(black_box(question)), Box::new(second));
                self.transcript.entries.push_back(entry);
            }
            return Ok(first);
        }
        match self.transcript.entries.pop_front() {
            Some(Entry::Answer(asked, answer)) if asked == checksum(question) => {
                Ok(*answer.downcast().map_err(|_| DAMAGED)?)
            }
            _ => Err(DAMAGED.into()),
        }
    }

    /// Like [`Pass::ask`], for work that changes nothing and so can simply be done twice.
    pub(super) fn read<Q: Hash, T: Any + Send + Sync>(
        &mut self,
        question: &Q,
        work: impl Fn(&mut Machine, &Q) -> Result<T, Error>,
    ) -> Result<T, Error> {
        if !self.is_checked {
            return work(self.machine, question);
        }
        self.ask(question, |machine, [first, second]| {
            let mut once = |question| work(black_box(&mut *machine), black_box(question));
            Ok([once(first)?, once(second)?])
        })
    }

    /// Changes the state without a handler. `work` returns one redo record.
    pub(super) fn change<Q: Hash>(
        &mut self,
        question: &Q,
        work: impl FnOnce(&mut Machine, [&Q; 2]) -> Result<Vec<u8>, Error>,
    ) -> Result<(), Error> {
        let mut record = Vec::new();
        self.ask(question, |machine, question| {
            record = work(machine, question)?;
            Ok([(); 2])
        })?;
        self.results.records.extend(record);
        self.records += 1;
        Ok(())
    }

    /// Sets the limits of the handlers that follow. What the state already uses stays within them.
    pub(super) fn set_limits(&mut self, limits: &Limits) -> Result<(), Error> {
        let top = self.top()?;
        self.limits = *limits;
        self.limits.state_words = limits.state_words.max(top);
        if self.side == 0 {
            self.machine.set_limits(limits);
        }
        Ok(())
    }

    fn top(&mut self) -> Result<u64, Error> {
        if self.side != 0 {
            return match self.transcript.entries.pop_front() {
                Some(Entry::Top(top)) => Ok(top),
                _ => Err(DAMAGED.into()),
            };
        }
        if self.is_checked {
            let second = Entry::Top(black_box(&mut *self.machine).top());
            self.transcript.entries.push_back(second);
        }
        Ok(black_box(&mut *self.machine).top())
    }

    /// Sets limits that are the greatest possible, and so beyond any state.
    pub(super) fn lift_limits(&mut self, unlimited: &Limits) {
        self.limits = *unlimited;
        if self.side == 0 {
            self.machine.set_limits(unlimited);
        }
    }

    /// Runs one handler, and keeps its redo record.
    pub(super) fn run(&mut self, frame: &[u8], time: u64, commits: bool) -> Result<Ended, Error> {
        let input = Input::new(self.ordinal, time, frame);
        let ended = match self.side {
            0 => self.drive(input, commits),
            _ => self.follow(input, commits),
        }?;
        self.ordinal += u64::from(commits && matches!(ended, Ended::Completed { .. }));
        Ok(ended)
    }

    fn drive(&mut self, input: Input, commits: bool) -> Result<Ended, Error> {
        let Transcript {
            frames,
            entries,
            latest,
            ..
        } = self.transcript;
        let end = match commits {
            true => Some(self.machine.handle(input, latest)),
            false => self.machine.query(input, latest),
        };
        if !self.is_checked {
            frames.clear();
        }
        let start = frames.len();
        frames.extend_from_slice(&latest.frames);
        self.results.records.extend_from_slice(&latest.records);
        self.fuel_left = self.machine.fuel_left(0);
        let ended = match end {
            None => Ended::WouldChange,
            Some(End::Done) => Ended::Completed {
                outputs: start..frames.len(),
                has_changed: commits && needs_sync(&latest.records),
            },
            Some(End::Unhandled) => Ended::Unhandled,
            Some(End::Refused(_)) => Ended::Refused,
            Some(End::Failed(_)) => {
                Ended::Failed(self.machine.last_error(0).ok_or(DAMAGED)?.clone().into())
            }
            Some(End::Stopped(why)) => return Err(Error::Trapped(why)),
        };
        if self.is_checked {
            entries.push_back(Entry::Receipt(self.machine.receipt().ok_or(DAMAGED)?));
        }
        Ok(ended)
    }

    /// A write counts only if the lane has committed it, and a read only if the lane has not.
    fn follow(&mut self, input: Input, commits: bool) -> Result<Ended, Error> {
        let Some(Entry::Receipt(receipt)) = self.transcript.entries.pop_front() else {
            return Err(DAMAGED.into());
        };
        if receipt.input != (input.ordinal, input.time, input.crc) || receipt.limits != self.limits
        {
            return Err(DAMAGED.into());
        }
        self.fuel_left = receipt.fuel_left;
        Ok(match (receipt.ending, commits) {
            (Ending::Committed { outputs, record }, true) => {
                self.records += usize::from(record.is_some());
                Ended::Completed {
                    outputs: self.take_frames(outputs)?,
                    // Without records, any commit may have changed the state.
                    has_changed: record.unwrap_or(true),
                }
            }
            (Ending::Read { outputs }, false) => Ended::Completed {
                outputs: self.take_frames(outputs)?,
                has_changed: false,
            },
            (Ending::WouldChange, false) => Ended::WouldChange,
            (Ending::Unhandled, _) => Ended::Unhandled,
            (Ending::Refused, _) => Ended::Refused,
            (Ending::Failed(described), _) => Ended::Failed(described),
            _ => return Err(DAMAGED.into()),
        })
    }

    fn take_frames(&mut self, count: usize) -> Result<Range<usize>, Error> {
        let start = self.frames_read;
        let mut frames = Outputs::new(self.transcript.frames.get(start..).ok_or(DAMAGED)?);
        for _ in 0..count {
            self.frames_read += frames.next().ok_or(DAMAGED)?.len();
        }
        Ok(start..self.frames_read)
    }

    /// What the last handler has sent, if it has completed.
    pub(super) fn outputs(&self, range: Range<usize>) -> Outputs<'_> {
        Outputs::new(self.transcript.frames.get(range).unwrap_or_default())
    }

    /// The fuel that the last handler has left.
    pub(super) fn fuel_left(&self) -> u64 {
        self.fuel_left
    }

    /// Adds a frame to the turn's outputs.
    pub(super) fn send(&mut self, frame: &[u8]) -> Result<(), Error> {
        if self.side == 0 {
            self.results.frames.extend_from_slice(frame);
            return Ok(());
        }
        let place = self.outputs_read..self.outputs_read + frame.len();
        self.outputs_read = place.end;
        let is_same = self.results.frames.get(place) == Some(frame);
        Ok(is_same.then_some(()).ok_or(DAMAGED)?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use pasc_host::config::ModeName;
    use pasc_vm::Options;

    fn take_turn(sides: &[usize]) -> Result<(), Error> {
        let source =
            pasc_lang::SourceFile::new("main.pasc", "message Ping {}\non Ping {}".to_owned());
        let program = pasc_lang::compile_once(&source, false).expect("a program");
        let started = Machine::start(ModeName::Hardened, &program, &Options::reproducible("shop"));
        let mut machine = started.expect("a machine");
        let (mut transcript, mut results) = (Transcript::default(), Batch::default());
        let limits = pasc_host::version::unlimited();
        for &side in sides {
            let (pass, _) =
                Pass::begin(side, &limits, &mut machine, &mut transcript, &mut results)?;
            pass.end()?;
        }
        transcript.close()
    }

    #[test]
    fn a_turn_ends_only_after_a_first_and_a_second_pass() {
        assert!(take_turn(&[0, 1]).is_ok());
        for sides in [&[0][..], &[0, 0], &[1, 1]] {
            assert!(take_turn(sides).is_err(), "{sides:?}");
        }
    }
}
