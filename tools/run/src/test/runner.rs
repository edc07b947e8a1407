//! One test on one process.

use super::expect;
use crate::process::{self, MAX_CONSEQUENCES, Process, not_started};
use pasc_compare::{Budgeted, Step};
use pasc_console::exit::Code;
use pasc_host::config::ModeName;
use pasc_host::trace::Outcome;
use pasc_lang::{Expected, FROM_MIGRATION, StepKind, TestCase};
use pasc_traces::{Record, Whose};
use pasc_vm::frame::{self, Frame, Header};
use pasc_vm::process::loader::state_before;
use pasc_vm::process::{Failure, Options};
use pasc_vm::program::{HandlerId, HandlerKind};
use pasc_vm::timer::start_input;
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
    program: &'a Program,
    own: &'a str,
    process: Box<dyn Process<'a> + 'a>,
    compared: Option<&'a mut Budgeted<'p>>,
    /// Frames that no step has expected yet.
    waiting: VecDeque<Vec<u8>>,
    /// The last ordinal.
    ordinal: u64,
    /// Microseconds since the test began.
    time: u64,
    /// The last number of each sender.
    numbers: BTreeMap<&'a str, u64>,
}

/// The outcome of a step: a text says why it failed.
type Stepped = Result<(), (Code, String)>;

impl<'a, 'p> Runner<'a, 'p> {
    /// Runs a test to its end or its first failure.
    pub(super) fn run(
        program: &Program,
        test: &TestCase,
        options: &Options,
        mode: ModeName,
        mut compared: Option<&mut Budgeted<'p>>,
    ) -> Result<(), FailedTest> {
        let own = options.own_address.as_str();
        let fail = |line| move |(code, text)| FailedTest { code, line, text };
        if let Some(compared) = &mut compared {
            let same = compared.initial_values();
            same.map_err(|report| fail(test.line)((Code::Found, report)))?;
        }
        let process =
            start(mode, Whose { program, own }, options, test).map_err(fail(test.line))?;
        let mut runner = Runner {
            program,
            own,
            process,
            compared,
            waiting: VecDeque::new(),
            ordinal: 0,
            time: 0,
            numbers: BTreeMap::new(),
        };
        runner.check_invariants().map_err(fail(test.line))?;
        for step in &test.steps {
            runner.step(&step.kind).map_err(fail(step.line))?;
        }
        Ok(())
    }

    fn step(&mut self, step: &'a StepKind) -> Stepped {
        match step {
            StepKind::Start => self.handle(&start_input()),
            StepKind::Advance { micros } => self.advance(*micros),
            StepKind::Send { probe, from } => self.send(*probe, from),
            StepKind::ExpectUnordered(expected) => self.expect_unordered(expected),
            StepKind::Expect(expected) => {
                let wanted = self.wanted(expected)?;
                let got = self.waiting.pop_front();
                let compared = expect::compare(self.program, &wanted, got.as_deref());
                compared.map_err(|text| (Code::Found, text + &self.still_waiting(&wanted)))
            }
            StepKind::ExpectNothing => match self.waiting.pop_front() {
                None => Ok(()),
                Some(frame) => {
                    let got = expect::describe(self.program, &frame);
                    Err((Code::Found, format!("expected nothing\n     got {got}")))
                }
            },
            StepKind::Assert { probe, text } => {
                if self.probe(*probe)?.0 == Some(1) {
                    return Ok(());
                }
                let state = self.process.state_lines().map_err(broken)?;
                Err((Code::Found, format!("`{text}` does not hold\n{state}")))
            }
        }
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
            to: expected.to.as_deref(),
        })
    }

    /// The next outputs are these, each once, in any order.
    fn expect_unordered(&mut self, expected: &'a [Expected]) -> Stepped {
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

    /// The outputs after the one that was not expected; the one that was may be among them.
    fn still_waiting(&self, wanted: &expect::Wanted) -> String {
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
            text += &format!("\n   = then {shown}{note}");
        }
        text
    }

    /// The result and the output of a probe.
    fn probe(&mut self, probe: HandlerId) -> Result<(Option<u64>, Vec<u8>), (Code, String)> {
        self.compare(Step::Probe(probe))?;
        self.process.probe(probe).map_err(broken)
    }

    /// Compares the builds on the step that the process takes next.
    fn compare(&mut self, step: Step) -> Stepped {
        let Some(compared) = &mut self.compared else {
            return Ok(());
        };
        let same = compared.step(self.process.words(), step);
        same.map_err(|report| (Code::Found, report))
    }

    fn send(&mut self, probe: HandlerId, from: &'a str) -> Stepped {
        let (_, bytes) = self.probe(probe)?;
        let number = self.numbers.entry(from).or_default();
        *number += 1;
        let unsent = |problem| {
            (
                Code::Found,
                format!("the message cannot be sent: {problem}"),
            )
        };
        let frame = readdressed(&bytes, [from, self.own], *number).map_err(unsent)?;
        self.handle(&frame)
    }

    /// Lets time pass; what becomes due on the way fires at its deadline.
    fn advance(&mut self, micros: u64) -> Stepped {
        let too_far = || (Code::Found, "the time is too large".to_owned());
        let end = self.time.checked_add(micros).ok_or_else(too_far)?;
        let mut fired = 0;
        while let Some((deadline, order)) = self.process.timers().due(end) {
            fired += 1;
            if fired > MAX_CONSEQUENCES {
                let text = format!(
                    "{MAX_CONSEQUENCES} timers have fired and more are due; does a timer set itself \
                     again with too short a delay?"
                );
                return Err((Code::Found, text));
            }
            let order = order.to_vec();
            self.process.timers().fired(&order);
            self.time = self.time.max(deadline);
            self.handle(&order)?;
        }
        self.time = end;
        Ok(())
    }

    /// Hands an input over, keeps the outputs and looks at the invariants.
    fn handle(&mut self, bytes: &[u8]) -> Stepped {
        self.ordinal += 1;
        let record = Record::new(self.ordinal, self.time, bytes.to_vec());
        self.compare(Step::Input(record.input()))?;
        match self.process.handle(&record).map_err(broken)? {
            Outcome::Done(sent) => self.waiting.extend(sent),
            Outcome::Unhandled => {}
            Outcome::Refused(refusal) => {
                let text = format!("the input was refused: {} {refusal}", refusal.code());
                return Err((Code::Found, text));
            }
            Outcome::Failed(error) => return Err(broken(Failure::Error(error))),
        }
        self.check_invariants()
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
    test: &TestCase,
) -> Result<Box<dyn Process<'p> + 'p>, (Code, String)> {
    let old = Vec::from_iter(
        test.params
            .iter()
            .filter_map(|(name, value)| Some((name.strip_prefix(FROM_MIGRATION)?, value))),
    );
    let [(_, Value::Int(first)), values @ ..] = &old[..] else {
        let started = process::start(mode, whose, options)
            .map_err(|error| not_started("the process does not start", &error));
        return started.map_err(|failed| (failed.code, failed.text));
    };
    let state = state_before(whose.program, options, *first as u32, values)
        .map_err(|why| (Code::Found, why))?;
    process::resume(mode, whose, options, state).map_err(|error| (Code::Found, error.to_string()))
}

/// A handler or probe that did not come to its end. A runtime error fails the test; a trap is more.
fn broken(failure: Failure) -> (Code, String) {
    let code = match failure {
        Failure::Error(_) => Code::Found,
        Failure::Trap(_) | Failure::Stopped => Code::Trap,
    };
    (code, failure.to_string())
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
