//! Tells a recording from a list of inputs.
//!
//! A run fires timers and handles messages to `self`. A recording has lines for those, so they would run twice. Most runs never need to
//! know which they have, so the schedule reads ahead only when it first has an input of its own.

use super::Schedule;
use crate::describe::options::schedule::TimersBy;
use crate::describe::plan::Plan;
use crate::read::Step;
use crate::read::feed::Feed;
use pasc_console::exit::{Code, Failed};
use pasc_host::timers::Timers;
use pasc_traces::phrase;
use pasc_traces::phrase::setting;
use pasc_traces::{Problem, Record};
use pasc_vm::frame::Frame;

/// The inputs that a trace has itself.
#[derive(Clone, Copy, Default, PartialEq)]
pub(super) struct Recorded {
    pub(super) timers: bool,
    pub(super) own_messages: bool,
}

impl Recorded {
    const ALL: Recorded = Recorded {
        timers: true,
        own_messages: true,
    };

    pub(super) fn by_options(plan: &Plan) -> Option<Recorded> {
        let sources = &plan.reading.sources;
        if plan.timers == Some(TimersBy::Trace) {
            return Some(Recorded::ALL);
        }
        let has_no_trace = sources.iter().all(|source| source.options.is_foreign());
        has_no_trace.then_some(Recorded::default())
    }

    /// Takes note of a record of a trace. Returns whether it is a message from the process itself.
    fn note(&mut self, record: &Record, own: &str, plan: &Plan) -> bool {
        if plan.timers.is_none() && Timers::is_order(&record.frame) {
            *self = Recorded::ALL;
        }
        let parse = if record.is_unsealed {
            Frame::parse_trusted
        } else {
            Frame::parse
        };
        // The search saves most records from being parsed.
        let is_own = memchr::memmem::find_iter(&record.frame, own)
            .nth(1)
            .is_some()
            && parse(&record.frame).is_ok_and(|frame| frame.sender == own);
        self.own_messages |= is_own;
        is_own
    }
}

impl Schedule<'_> {
    #[inline]
    pub(super) fn recorded(&mut self) -> Recorded {
        match self.recorded {
            Some(recorded) => recorded,
            None => self.read_ahead(),
        }
    }

    /// The run itself reports what is wrong with the files.
    #[cold]
    fn read_ahead(&mut self) -> Recorded {
        let mut found = self.seen;
        let mut ahead = self.feed.again();
        while found != Recorded::ALL {
            match ahead.as_mut().map(Feed::step) {
                Some(Ok(Step::Record(process, record))) => {
                    if ahead
                        .as_ref()
                        .is_some_and(|feed| !feed.source().options.is_foreign())
                    {
                        found.note(&record, self.members[process].whose.own, self.plan);
                    }
                }
                Some(Ok(Step::Skipped) | Err(Problem::Malformed(_))) => {}
                _ => break,
            }
            ahead.iter_mut().for_each(|feed| feed.doubts.clear());
        }
        *self.recorded.insert(found)
    }

    /// Looks at the held record of a trace. A pipe cannot be read ahead, so it may turn out too late to be a recording.
    pub(super) fn note_record(&mut self, process: usize) -> Result<(), Failed> {
        let own = self.members[process].whose.own;
        self.undelivered -= i64::from(self.seen.note(&self.next, own, self.plan));
        let is_news = |known: Recorded| {
            self.seen.timers && !known.timers || self.seen.own_messages && !known.own_messages
        };
        if self.recorded.is_some_and(is_news) {
            let place = self.feed.place();
            return Err(Failed::new(
                Code::Io,
                phrase!(
                    "{place}: this trace has its own timers or messages to `self`, but the run has supplied some already; add {}, or read it from a file",
                    setting("timers", "trace")
                ),
            ));
        }
        Ok(())
    }
}
