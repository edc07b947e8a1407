//! One test on one process.

use super::{Spares, expect};
use crate::compare::{Budgeted, Step};
use pasc_console::exit::Code;
use pasc_host::config::ModeName;
use pasc_host::timers::Timers;
use pasc_job::run::machine::Outcome;
use pasc_job::run::machine::{MAX_CONSEQUENCES, Process, not_started};
use pasc_job::write::{INVALID_DATE, has_invalid_date_in};
use pasc_lang::FROM_MIGRATION;
use pasc_lang::testing::{Expected, Operand, ProbeId, Script, Step as ScriptStep};
use pasc_traces::{Record, Whose};
use pasc_vm::error::{ErrorCode, RuntimeError};
use pasc_vm::frame::{self, Frame, Header};
use pasc_vm::process::loader::state_before;
use pasc_vm::process::{Failure, Options};
use pasc_vm::program::{HandlerId, HandlerKind};
use pasc_vm::upgrade::{Plan, Schema};
use pasc_vm::{Program, Value};
use std::collections::{BTreeMap, VecDeque};

/// The most outputs that are shown after one that was not expected.
const MAX_WAITING_SHOWN: usize = 5;

/// Why a test failed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FailedTest {
    /// The exit code.
    pub code: Code,
    /// The line of the step.
    pub line: u32,
    /// What happened, in one line or several.
    pub text: String,
}

/// A process in a test.
pub(super) struct Runner<'a, 'p> {
    pub(super) program: &'a Program,
    pub(super) own: &'a str,
    pub(super) process: Process<'a>,
    timers: Timers,
    compared: Option<&'a mut Budgeted<'p>>,
    /// Frames that no step has expected yet.
    pub(super) waiting: VecDeque<Vec<u8>>,
    /// Whether a message to `self` may be among them.
    pub(super) holds_own: bool,
    /// The messages to `self` that were handled since the last input.
    pub(super) own_messages: u64,
    /// The steps that may still run, for each block that has begun.
    pub(super) later: Vec<&'a [ScriptStep]>,
    /// The limit that an `attempt` has caught, for `expect error`.
    pub(super) caught: Option<ErrorCode>,
    /// The last ordinal.
    pub(super) ordinal: u64,
    /// Microseconds since the test began.
    pub(super) time: u64,
    /// The last number of each sender.
    numbers: BTreeMap<String, u64>,
    pub(super) script: &'a Script,
    /// The variables that probes cannot compute themselves.
    pub(super) variables: BTreeMap<&'a str, Value>,
    /// The turns of all loops that have begun.
    pub(super) turns: usize,
    /// Whether the next step is `expect error`.
    pub(super) may_fail: bool,
    /// The runtime error that it will check.
    pub(super) error: Option<Box<RuntimeError>>,
    /// The error of a `let` in the current block that a later `assert` reports.
    pub(super) deferred: Option<Box<RuntimeError>>,
    /// The variables in scope that have no value, because their `let` failed.
    pub(super) missing: Vec<&'a str>,
}

/// The outcome of a step: a text says why it failed.
pub(super) type Stepped<T = ()> = Result<T, (Code, String)>;

impl<'a, 'p> Runner<'a, 'p> {
    /// Runs a test to its end or its first failure.
    pub(super) fn run(
        program: &Program,
        script: &Script,
        options: &Options,
        mode: ModeName,
        mut compared: Option<&mut Budgeted<'p>>,
        spares: &mut Spares,
    ) -> Result<(), FailedTest> {
        let own = options.own_address.as_str();
        let fail = |line| move |(code, text)| FailedTest { code, line, text };
        if let Some(compared) = &mut compared {
            let same = compared.initial_values();
            same.map_err(|report| fail(script.line)((Code::Found, report)))?;
        }
        let mut process = start(mode, Whose { program, own }, options, script, spares)
            .map_err(fail(script.line))?;
        let armed = process.vm.armed_timers().map_err(broken);
        let timers = Timers::new(&armed.map_err(fail(script.line))?);
        let mut runner = Runner {
            program,
            own,
            process,
            timers,
            compared,
            waiting: VecDeque::new(),
            holds_own: false,
            own_messages: 0,
            later: Vec::new(),
            caught: None,
            ordinal: 0,
            time: 0,
            numbers: BTreeMap::new(),
            script,
            variables: BTreeMap::new(),
            turns: 0,
            may_fail: false,
            error: None,
            deferred: None,
            missing: Vec::new(),
        };
        runner.check_invariants().map_err(fail(script.line))?;
        let line = |offset| program.debug.line_and_column(offset).0;
        runner
            .steps(&script.steps)
            .map_err(|(span, why)| fail(line(span.start))(why))?;
        runner.handle_own(0).map_err(fail(script.line))?;
        if script
            .params
            .iter()
            .all(|(name, _)| !name.starts_with(FROM_MIGRATION))
        {
            spares.keep(mode, options, runner.process);
        }
        Ok(())
    }

    /// Checks the next output, and returns it.
    pub(super) fn expect(&mut self, expected: &'a Expected) -> Stepped<Vec<u8>> {
        self.make_way(std::slice::from_ref(expected))?;
        let wanted = self.wanted(expected)?;
        let got = self.waiting.pop_front();
        let compared = expect::compare(self.program, &wanted, got.as_deref());
        compared.map_err(|text| (Code::Found, text + &self.still_waiting("then", &wanted)))?;
        Ok(got.unwrap_or_default())
    }

    pub(super) fn expect_nothing(&mut self) -> Stepped {
        self.make_way(&[])?;
        let Some(frame) = self.waiting.front() else {
            return Ok(());
        };
        let got = expect::describe(self.program, frame);
        Err((Code::Found, format!("expected nothing\n     got {got}")))
    }

    pub(super) fn skip_all(&mut self) {
        self.waiting.clear();
    }

    /// Discards the waiting outputs that match.
    pub(super) fn skip(&mut self, expected: &'a Expected) -> Stepped {
        let wanted = self.wanted(expected)?;
        self.waiting
            .retain(|output| expect::compare(self.program, &wanted, Some(output)).is_err());
        Ok(())
    }

    /// Discards the waiting outputs before the first one that matches.
    pub(super) fn skip_until(&mut self, expected: &'a Expected) -> Stepped {
        let wanted = self.wanted(expected)?;
        let program = self.program;
        let matches = |output: &Vec<u8>| expect::compare(program, &wanted, Some(output)).is_ok();
        while !self.waiting.iter().any(matches)
            && let Some(own) =
                (0..self.waiting.len()).find(|index| self.own_message(*index).is_some())
        {
            self.handle_early(own)?;
        }
        let Some(first) = self.waiting.iter().position(matches) else {
            let shown = expect::shown(self.program, &wanted);
            let others = self.still_waiting("got", &wanted);
            let text = format!("expected {shown}\n     got none that matches{others}");
            return Err((Code::Found, text));
        };
        self.waiting.drain(..first);
        Ok(())
    }

    fn wanted(&mut self, expected: &'a Expected) -> Result<expect::Wanted<'a>, (Code, String)> {
        let frame = match expected.probe {
            Some(probe) => Some(self.probe(probe)?.1),
            None => None,
        };
        Ok(expect::Wanted {
            message: expected.message,
            frame,
            fields: &expected.fields,
            to: expected
                .to
                .as_ref()
                .map(|it| self.address(it))
                .transpose()?,
        })
    }

    /// The next outputs are these, each once, in any order.
    pub(super) fn expect_unordered(&mut self, expected: &'a [Expected]) -> Stepped {
        self.make_way(expected)?;
        let wanted = expected.iter().map(|expected| self.wanted(expected));
        let wanted: Vec<expect::Wanted> = wanted.collect::<Result<_, _>>()?;
        let count = wanted.len().min(self.waiting.len());
        let outputs: Vec<Vec<u8>> = self.waiting.drain(..count).collect();
        let fits = |wanted: &expect::Wanted| {
            let outputs = outputs.iter();
            let fits = outputs.map(|got| expect::compare(self.program, wanted, Some(got)).is_ok());
            fits.collect()
        };
        let fits: Vec<Vec<bool>> = wanted.iter().map(fits).collect();
        let Err(missing) = expect::pair_up(&fits) else {
            return Ok(());
        };
        let missing = expect::shown(self.program, &wanted[missing]);
        let mut text = format!("expected {missing}\n     got none that matches");
        for output in &outputs {
            text += &format!("\n   = got {}", expect::describe(self.program, output));
        }
        Err((Code::Found, text))
    }

    /// The waiting outputs, each after `label`. The expected one may be among them.
    fn still_waiting(&self, label: &str, wanted: &expect::Wanted) -> String {
        let mut text = String::new();
        for (index, output) in self.waiting.iter().enumerate() {
            if index == MAX_WAITING_SHOWN {
                text += &format!("\n   = and {} more", self.waiting.len() - index);
                break;
            }
            let shown = expect::describe(self.program, output);
            let met = expect::compare(self.program, wanted, Some(output)).is_ok();
            let note = if met {
                ", which is what was expected"
            } else {
                ""
            };
            text += &format!("\n   = {label} {shown}{note}");
        }
        text
    }

    /// Compares the builds on the step that the process takes next.
    pub(super) fn compare(&mut self, step: Step) -> Stepped {
        let Some(compared) = &mut self.compared else {
            return Ok(());
        };
        let same = compared.step(self.process.words(), step);
        same.map_err(|report| (Code::Found, report))
    }

    pub(super) fn send(&mut self, probe: ProbeId, from: &Operand<String>) -> Stepped {
        let from = self.address(from)?;
        let (_, bytes) = self.probe(probe)?;
        let number = self.numbers.entry(from.clone()).or_default();
        *number += 1;
        let unsent = |problem| {
            (
                Code::Found,
                format!("the message cannot be sent: {problem}"),
            )
        };
        let frame = readdressed(&bytes, [&from, self.own], *number).map_err(unsent)?;
        self.handle(&frame)
    }

    /// Runs `on end`.
    pub(super) fn end(&mut self) -> Stepped {
        match pasc_vm::end::frame(self.program, self.own) {
            Some(frame) => self.handle(&frame),
            None => Ok(()),
        }
    }

    /// Lets time pass; what becomes due on the way fires at its deadline.
    pub(super) fn advance(&mut self, micros: u64) -> Stepped {
        let too_far = || (Code::Found, "the time is too large".to_owned());
        let end = self.time.checked_add(micros).ok_or_else(too_far)?;
        let mut fired = 0;
        while let Some((deadline, order)) = self.timers.due(end) {
            fired += 1;
            if fired > MAX_CONSEQUENCES {
                let text = format!(
                    "{MAX_CONSEQUENCES} timers have fired and more are due; does a timer set itself \
                     again with too short a delay?"
                );
                return Err((Code::Found, text));
            }
            let order = order.to_vec();
            self.timers.fired(&order);
            self.time = self.time.max(deadline);
            self.handle(&order)?;
        }
        self.time = end;
        Ok(())
    }

    pub(super) fn handle(&mut self, bytes: &[u8]) -> Stepped {
        let earlier = self.waiting.len();
        self.own_messages = 0;
        self.handle_one(bytes)?;
        self.handle_own(earlier)
    }

    /// Hands an input over, keeps the outputs and looks at the invariants.
    pub(super) fn handle_one(&mut self, bytes: &[u8]) -> Stepped {
        self.ordinal += 1;
        let record = Record::new(self.ordinal, self.time, bytes.to_vec());
        self.compare(Step::Input(record.input()))?;
        match self
            .process
            .handle(&record, &mut self.timers)
            .map_err(broken)?
        {
            Outcome::Done(sent) => {
                self.refuse_doubts(&sent)?;
                self.waiting.extend(sent);
            }
            Outcome::Unhandled => self.refuse_if_lost(bytes)?,
            Outcome::Refused(refusal) => {
                let text = format!("the input was refused: {} {refusal}", refusal.code());
                return Err((Code::Found, text));
            }
            Outcome::Failed(error) if self.takes_error() => self.error = Some(error),
            Outcome::Failed(error) => return Err(broken(Failure::Error(error))),
        }
        self.check_invariants()
    }

    /// What would fail a run fails a test.
    fn refuse_doubts(&mut self, sent: &[Vec<u8>]) -> Stepped {
        match self.process.vm.caught_limit() {
            Some(code) if self.may_fail => self.caught = Some(code),
            Some(code) => {
                let text = format!(
                    "an `attempt` skipped its work, because {code}; if the test means that, add `expect error` after this step"
                );
                return Err((Code::Found, text));
            }
            None => {}
        }
        let mut frames = sent.iter().flat_map(|bytes| Frame::parse(bytes));
        if frames
            .any(|frame| frame.destination != self.own && has_invalid_date_in(self.program, &frame))
        {
            return Err((Code::Found, INVALID_DATE.to_owned()));
        }
        Ok(())
    }

    /// A false guard is a filter, but a message without any handler is lost.
    fn refuse_if_lost(&self, bytes: &[u8]) -> Stepped {
        let message = Frame::parse(bytes)
            .ok()
            .and_then(|frame| self.program.find_fingerprint(frame.fingerprint));
        let has_none = |message: &_| {
            self.program
                .handlers
                .iter()
                .all(|it| it.kind != HandlerKind::Message(*message))
        };
        match message
            .filter(has_none)
            .map(|message| self.program.message_name(message))
        {
            Some(name) => Err((
                Code::Found,
                format!("the program has no handler for `{name}`; add `on {name}`"),
            )),
            None => Ok(()),
        }
    }

    fn check_invariants(&mut self) -> Stepped {
        for (index, handler) in (0..).zip(&self.program.handlers) {
            if handler.kind == HandlerKind::Invariant {
                self.compare(Step::Probe(HandlerId(index)))?;
            }
        }
        let violated = self.process.violation().map_err(broken)?;
        violated.map_or(Ok(()), |text| Err((Code::Found, text)))
    }
}

/// Starts the process of a test: with its initial values, or by migrating the old state that the test describes.
fn start<'p>(
    mode: ModeName,
    whose: Whose<'p>,
    options: &'p Options,
    test: &Script,
    spares: &mut Spares,
) -> Result<Process<'p>, (Code, String)> {
    let old = Vec::from_iter(
        test.params
            .iter()
            .filter_map(|(name, value)| Some((name.strip_prefix(FROM_MIGRATION)?, value))),
    );
    let [(_, Value::Int(first)), values @ ..] = &old[..] else {
        let started = spares
            .start(mode, whose, options)
            .map_err(|error| not_started("the process does not start", &error));
        return started.map_err(|failed| (failed.code, failed.text.to_string()));
    };
    let state = state_before(whose.program, options, *first as u32, values)
        .map_err(|why| (Code::Found, why))?;
    let schema = Schema::from_bytes(&state.tail.types);
    let mut resumed = Process::resume(mode, whose, options, state);
    if let Ok(process) = &mut resumed {
        process.reset_counts();
    }
    resumed.map_err(|error| {
        let hint = if schema.is_some_and(|old| Plan::needs_earlier_deploy(&old, whose.program)) {
            ". No state can get here in one deploy, so start the test from a later migration"
        } else {
            ""
        };
        (Code::Found, format!("{error}{hint}"))
    })
}

/// A handler or probe that did not come to its end. A runtime error fails the test; a trap is more.
pub(super) fn broken(failure: Failure) -> (Code, String) {
    match failure {
        Failure::Error(error) => (Code::Found, pasc_traces::literal::error_text(&error)),
        Failure::Trap(_) | Failure::Stopped => (Code::Trap, failure.to_string()),
    }
}

/// The message that a probe sent to its own process, with another sender and receiver.
pub(super) fn readdressed(
    bytes: &[u8],
    [from, to]: [&str; 2],
    number: u64,
) -> Result<Vec<u8>, String> {
    let sent = Frame::parse(bytes).map_err(|refusal| refusal.text())?;
    let header = Header {
        fingerprint: sent.fingerprint,
        incarnation: 0,
        number,
        sender: from.as_bytes(),
        destination: to.as_bytes(),
    };
    frame::build(&header, sent.body)
}
