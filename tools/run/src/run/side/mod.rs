//! One side of a run: everything around the machines, from the bytes of the files to the text of the outputs.
//!
//! A hardened run has two sides, which share no variable. Each has its own arguments, programs, parser, clock, timers, queue and printer.
//! A side only proposes [`Action`]s and text, and the [world](super::world) carries out what both have proposed. So the code here needs no
//! guards of its own. It checks only what comes from the machines, because both sides get that from one place.

mod input;
mod results;
mod schedule;
mod text;

use super::flip::Flips;
use super::printer::Printer;
use super::settings::Plan;
use super::timeline::Timeline;
use crate::process::{Machines, ended};
use pasc_console::exit::{Code, Failed};
use pasc_host::timers::Timers;
use pasc_traces::checksums::Stamper;
use pasc_traces::intake::Opener;
use pasc_traces::{Files, Parser, Problem, Record, Whose};
use pasc_vm::Value;
use pasc_vm::process::Statistics;
use schedule::Phase;
use std::collections::VecDeque;

/// What a side wants to happen next.
#[derive(Clone, PartialEq, Eq)]
pub(super) enum Action {
    /// Give [`Side::input`] to a process. The CRC covers the whole input, and the machine verifies it.
    Run {
        process: usize,
        crc: u32,
    },
    Nothing,
    Warn(String),
    /// The file has a problem that ends the run.
    Stop(Problem),
    End,
}

#[derive(Default)]
pub(super) struct Input {
    pub(super) process: usize,
    pub(super) record: Record,
    /// For a timer that the side fires: the time up to which timers are being fired.
    fired_until: Option<u64>,
    /// Whether it comes from a file, and not from the run.
    is_record: bool,
}

/// What a side knows of one process.
pub(super) struct Member<'a> {
    pub(super) whose: Whose<'a>,
    timers: Timers,
    /// The last ordinal, if the run numbers the inputs itself.
    ordinal: u64,
    /// The ordinal of the last input that was committed.
    committed: u64,
    /// Messages and timer orders.
    outputs: u64,
    /// `sent` counts only messages.
    pub(super) did: Statistics,
    /// How often each handler ran.
    pub(super) ran: Vec<u64>,
    /// Whether a trap has stopped it.
    pub(super) has_stopped: bool,
    /// The state that was printed last.
    shown: Option<Value>,
}

#[derive(Default)]
pub(super) struct Counts {
    pub(super) inputs: u64,
    /// The inputs that were records of a file.
    pub(super) records: u64,
    /// The inputs since the last record.
    consequences: u64,
    /// The malformed records that were skipped.
    pub(super) malformed: u64,
    /// The inputs of processes that have stopped.
    pub(super) lost: u64,
}

pub(super) struct Side<'a> {
    pub(super) plan: &'a Plan<'a>,
    pub(super) parser: Parser<'a>,
    pub(super) members: Vec<Member<'a>>,
    pub(super) timeline: Timeline,
    pub(super) flips: Flips,
    pub(super) counts: Counts,
    phase: Phase,
    has_started: bool,
    /// Whether this side has met a reason to break the run off.
    pub(super) has_failed: bool,
    /// The record that waits while the processes start, or while earlier timers fire.
    held: Option<(usize, Record)>,
    /// The line of the last record, and whether the one before it started there too.
    last_line: u64,
    shares_line: bool,
    /// Messages between processes, each after its receiver.
    queue: VecDeque<(usize, Vec<u8>)>,
    /// How many of the waiting timers were set before the present instant.
    older_timers: Option<usize>,
    pub(super) input: Input,
    /// Whether the result of that input is still to come.
    is_waiting: bool,
    pub(super) printer: Printer,
    stamper: Option<Stamper>,
    /// The bytes for stdout, until the world takes them.
    pub(super) printed: Vec<u8>,
    /// The lines for `--expect`, until the world takes them.
    pub(super) compared: String,
}

impl<'a> Side<'a> {
    pub(super) fn open(plan: &'a Plan<'a>, open: Opener) -> Result<Side<'a>, Failed> {
        let all = plan.processes();
        let printer = Printer::new(&plan.job.printing, &all)?;
        let files = Files {
            open,
            ..Files::new(plan.job.files.clone(), plan.job.reading.clone())
        };
        Ok(Side {
            plan,
            parser: Parser::open(files, all.clone())?,
            flips: Flips::read(plan.settings.flips, &all, plan.settings.mode)?,
            members: all.into_iter().map(Member::new).collect(),
            timeline: Timeline::new(plan.resumed_at),
            counts: Counts::default(),
            phase: Phase::Reading,
            has_started: false,
            has_failed: false,
            held: None,
            last_line: 0,
            shares_line: false,
            queue: VecDeque::new(),
            older_timers: None,
            input: Input::default(),
            is_waiting: false,
            printer,
            stamper: plan.job.printing.stamper(),
            printed: Vec::new(),
            compared: String::new(),
        })
    }

    /// Takes over the timers of a saved state, and prints what comes before all messages.
    pub(super) fn begin(&mut self, machines: &mut Machines) -> Result<(), Failed> {
        if self.plan.resumed_at.is_some() {
            let armed = machines[0]
                .armed_timers()
                .map_err(|failure| ended("reading the state", &failure))?;
            self.members[0].timers = Timers::new(&armed);
        }
        let header = std::mem::take(&mut self.printer.text);
        self.print(&header);
        self.print_changes(machines)
    }

    /// The process of the present input.
    pub(super) fn whose(&self) -> Whose<'a> {
        self.members[self.input.process].whose
    }

    /// The exit code that the counts call for. With `--expect`, the file decides.
    pub(super) fn code(&self) -> Code {
        let code = |member: &Member| match member.did {
            _ if self.plan.withholds_outputs() => Code::Done,
            Statistics { refused: 1.., .. } if self.plan.job.reading.is_foreign() => Code::Io,
            Statistics { failed: 1.., .. } => Code::Runtime,
            _ => Code::Done,
        };
        self.members.iter().map(code).fold(Code::Done, Code::max)
    }
}

impl<'a> Member<'a> {
    fn new(whose: Whose<'a>) -> Member<'a> {
        Member {
            whose,
            timers: Timers::default(),
            ordinal: 0,
            committed: 0,
            outputs: 0,
            did: Statistics::default(),
            ran: vec![0; whose.program.handlers.len()],
            has_stopped: false,
            shown: None,
        }
    }
}
