//! The one schedule of all runs. It yields the next input and takes back the outputs.
//!
//! It prints nothing, and does not care which build of the machine runs. A hardened run has two, which share no variable. So the code here
//! needs no guards of its own. It checks only what comes from the machines, because both get that from one place.

pub(crate) mod clock;
mod ending;
pub mod limits;
mod next;
mod outcome;
mod recorded;
mod timeline;

use crate::books::state::format::Header;
use crate::describe::plan::{Delivery, Plan};
use crate::read::feed::Feed;
use next::Phase;
use pasc_console::exit::Failed;
use pasc_host::guard::Damaged;
use pasc_host::timers::Timers;
use pasc_traces::doubt::{Cause, Doubt};
use pasc_traces::phrase::Phrase;
use pasc_traces::{Problem, Record, Whose, phrase};
use pasc_vm::process::Statistics;
use pasc_vm::program::HandlerKind;
use recorded::Recorded;
use std::collections::VecDeque;
use timeline::Timeline;

/// What is to happen next.
#[derive(Clone, PartialEq, Eq)]
pub(crate) enum Action {
    /// Give [`Schedule::input`] to a process. The CRC covers the whole input, and the machine verifies it.
    Run {
        process: u32,
        crc: u32,
    },
    /// An equal record has counted. Find out whether this one would make a difference to its process.
    Try(u32),
    Nothing,
    Doubt(Box<Doubt>),
    /// The file has a problem that ends the run.
    Stop(Box<Problem>),
    End,
}

#[derive(Default)]
pub struct Input {
    pub process: usize,
    pub record: Record,
    /// For a timer that the schedule fires: the time up to which timers are being fired.
    pub fired_until: Option<u64>,
    /// Whether it comes from a file, and not from the run.
    pub is_record: bool,
}

/// What a schedule knows of one process.
pub struct Member<'a> {
    pub whose: Whose<'a>,
    pub(crate) timers: Timers,
    /// The last ordinal, if the run numbers the inputs itself.
    ordinal: u64,
    /// The ordinal of the last input that was committed.
    committed: u64,
    /// Messages and timer orders.
    outputs: u64,
    /// `sent` counts only messages.
    pub(crate) did: Statistics,
    /// How often each handler ran.
    pub(crate) ran: Vec<u64>,
    /// Whether a trap has stopped it.
    pub has_stopped: bool,
    /// Whether the program has `on end`.
    has_end: bool,
    /// In a run without times: the inputs that would read `now`.
    clock_readers: Vec<HandlerKind>,
}

#[derive(Default)]
pub struct Counts {
    pub inputs: u64,
    /// The inputs that were records of a file.
    pub records: u64,
    /// The inputs since the last record.
    consequences: u64,
    /// The malformed records that were skipped.
    pub(crate) malformed: u64,
    /// The inputs of processes that have stopped.
    pub(crate) lost: u64,
}

pub struct Schedule<'a> {
    pub plan: &'a Plan,
    pub feed: Feed<'a>,
    pub members: Vec<Member<'a>>,
    pub counts: Counts,
    pub input: Input,
    /// Whether the last two records start on the same line.
    pub shares_line: bool,
    pub(crate) timeline: Timeline,
    /// Whether this schedule has met a reason to break the run off.
    pub(crate) has_failed: bool,
    /// Whether its last [`Action::Try`] is still to be carried out.
    pub(crate) must_try: bool,
    phase: Phase,
    has_started: bool,
    /// Whether the run numbers the inputs itself.
    renumbers: bool,
    /// The process whose record waits while the processes start, or while earlier timers fire.
    held: Option<usize>,
    /// That record. It changes places with the input, so that no record needs an allocation.
    next: Record,
    last_line: u64,
    /// Messages between processes, each after its receiver.
    queue: VecDeque<(usize, Vec<u8>)>,
    /// How many messages the last report has queued. They are no sign of an endless loop.
    reported: u64,
    /// How many of the waiting timers were set before the present instant.
    older_timers: Option<usize>,
    /// Whether the result of the input is still to come.
    is_waiting: bool,
    /// What the trace has itself, once that has mattered.
    recorded: Option<Recorded>,
    /// What the records so far have had.
    seen: Recorded,
    /// The messages to `self` that were left to the trace, less those that it has had.
    undelivered: i64,
    /// The inputs that the run has put between the records, unless it numbers all inputs itself.
    added: u64,
    /// `None` until a record is late.
    depends_on_time: Option<bool>,
    /// Whether a late record can have changed the result.
    is_late_doubtful: bool,
}

impl<'a> Schedule<'a> {
    pub(crate) fn new(plan: &'a Plan, feed: Feed<'a>) -> Schedule<'a> {
        let has_times = plan.reading.has_times();
        let members = plan.processes().into_iter();
        let mut members = Vec::from_iter(members.map(|whose| Member::new(whose, has_times)));
        if let Some(state) = &plan.state {
            members[0].ordinal = state.old.last_input;
            members[0].committed = state.old.last_input;
            members[0].outputs = state.old.outputs;
        }
        Schedule {
            plan,
            feed,
            members,
            counts: Counts::default(),
            input: Input::default(),
            shares_line: false,
            timeline: Timeline::new(plan),
            has_failed: false,
            must_try: false,
            phase: Phase::Reading,
            has_started: false,
            renumbers: plan.subjects.len() > 1
                || plan.reading.files().count() > 1
                || plan.reading.is_rearranged()
                || plan.state.is_some()
                || plan.reading.is_foreign(),
            held: None,
            next: Record::default(),
            last_line: 0,
            queue: VecDeque::new(),
            reported: 0,
            older_timers: None,
            is_waiting: false,
            recorded: Recorded::by_options(plan),
            seen: Recorded::default(),
            undelivered: 0,
            added: 0,
            depends_on_time: None,
            is_late_doubtful: false,
        }
    }

    /// The process of the present input.
    pub fn whose(&self) -> Whose<'a> {
        self.members[self.input.process].whose
    }

    /// Whether the present input may visit the whole state, and so gets [limits that grow with it](crate::schedule::limits).
    #[inline]
    pub(crate) fn is_report(&self) -> bool {
        self.is_ending() || self.input.fired_until.is_some() && self.plan.reading.is_foreign()
    }

    /// Whether the present input is `on end`, or follows from it.
    pub fn is_ending(&self) -> bool {
        matches!(self.phase, Phase::Ending(_))
    }

    /// Whether the present input is `on end` itself, in a run that must deliver whole results.
    pub(crate) fn is_end_of_job(&self) -> bool {
        let plan = self.plan;
        self.is_ending() && self.counts.consequences == 1 && plan.delivery != Delivery::Withhold
    }

    /// The records that it took to get here. A record that has not run yet can already have set the time.
    pub fn records_needed(&self) -> u64 {
        self.counts.records + u64::from(self.held.is_some())
    }

    /// The header of the state that this run leaves, without the snapshot's checksum.
    pub(crate) fn header(&self) -> Result<Header, Failed> {
        let state = self.plan.state.as_ref().ok_or(Damaged("the new state"))?;
        Ok(Header {
            time: self.timeline.now,
            last_input: self.members[0].committed,
            outputs: self.members[0].outputs,
            ..state.header_after(&self.feed, &self.plan.reading)?
        })
    }

    /// The next action reports it.
    #[cold]
    pub(crate) fn raise(&mut self, doubt: Doubt) {
        self.feed.doubts.push_back(doubt);
    }

    /// A doubt about the present input.
    pub(crate) fn doubt(&self, cause: Cause, finding: impl Into<Phrase>) -> Doubt {
        let words = self.place();
        let finding = finding.into();
        let place = (!self.is_ending()).then(|| self.feed.record_place());
        Doubt::new(cause, place, phrase!("{words}: {}", finding))
    }
}

impl<'a> Member<'a> {
    fn new(whose: Whose<'a>, has_times: bool) -> Member<'a> {
        Member {
            whose,
            timers: Timers::default(),
            ordinal: 0,
            committed: 0,
            outputs: 0,
            did: Statistics::default(),
            ran: vec![0; whose.program.handlers.len()],
            has_stopped: false,
            has_end: whose.program.end_message().is_some(),
            clock_readers: if has_times {
                Vec::new()
            } else {
                clock::readers(whose.program)
            },
        }
    }
}
