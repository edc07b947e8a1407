//! A process that takes the steps of a test, and can go back to an earlier state.

use crate::message;
use pasc_console::exit::Failed;
use pasc_host::timers::Timers;
use pasc_job::run::machine::{Subject, not_started};
use pasc_vm::Value;
use pasc_vm::error::{ErrorCode, RuntimeError};
use pasc_vm::extension::observer;
use pasc_vm::frame::Frame;
use pasc_vm::limits::Limits;
use pasc_vm::process::{self, Batch, Failure, Handled, Plain, Process, trial};
use pasc_vm::program::abi::ROOT;
use pasc_vm::program::{HandlerId, HandlerKind};
use pasc_vm::seeded::mix;
use pasc_vm::timer::start_input;
use pasc_vm::types::TypeId;
use std::collections::{BTreeMap, VecDeque};

/// The most instructions for one generated input. A huge number in a field can make a loop very long.
const MAX_INSTRUCTIONS: u64 = 1_000_000;
/// The most timers that one `advance` fires.
const MAX_FIRINGS: usize = 50;
/// The most messages to `self` that follow from one input.
const MAX_OWN_MESSAGES: usize = 10_000;

#[derive(Clone, PartialEq, Debug)]
pub(super) struct Message {
    pub(super) ty: TypeId,
    pub(super) value: Value,
    pub(super) from: String,
}

#[derive(Clone, PartialEq, Debug)]
pub(super) enum Input {
    Start,
    Send(Message),
    /// In microseconds.
    Advance(u64),
}

/// Why a sequence of inputs cannot go on.
pub(super) enum Stop {
    Error(Box<RuntimeError>),
    /// This invariant does not hold.
    Broken(HandlerId),
    /// The input is refused, or causes too much work.
    Unusable,
}

impl From<Failure> for Stop {
    fn from(failure: Failure) -> Stop {
        match failure {
            Failure::Error(error) if error.code != ErrorCode::OutOfFuel => Stop::Error(error),
            _ => Stop::Unusable,
        }
    }
}

/// What an input did.
#[derive(Default)]
pub(super) struct Effect {
    /// A hash of the statements that ran.
    pub(super) path: u64,
    pub(super) reached: BTreeMap<u32, u64>,
    pub(super) outputs: Vec<(TypeId, Value)>,
    pub(super) stop: Option<Stop>,
    /// After a preview: whether the state would change.
    pub(super) would_change: bool,
}

#[derive(Clone)]
pub(super) struct Saved {
    pub(super) words: Vec<u64>,
    timers: Timers,
    time: u64,
}

pub(super) struct Trial<'p> {
    pub(super) subject: &'p Subject,
    process: Process<Plain>,
    pub(super) timers: Timers,
    pub(super) time: u64,
    ordinal: u64,
    /// What all inputs have cost so far, roughly in instructions.
    pub(super) work: u64,
}

impl<'p> Trial<'p> {
    pub(super) fn new(subject: &'p Subject) -> Result<Self, Failed> {
        let process = Process::start(&subject.program, &subject.options)
            .map_err(|error| not_started(&subject.name, &error))?;
        Ok(Trial {
            subject,
            process,
            timers: Timers::default(),
            time: 0,
            ordinal: 0,
            work: 0,
        })
    }

    pub(super) fn save(&mut self) -> Saved {
        Saved {
            words: self.process.copies()[0].to_vec(),
            timers: self.timers.clone(),
            time: self.time,
        }
    }

    pub(super) fn restore(&mut self, saved: &Saved) {
        self.process.load_words(&saved.words);
        (self.timers, self.time) = (saved.timers.clone(), saved.time);
    }

    pub(super) fn differs_from(&mut self, saved: &Saved) -> bool {
        let words = self.process.copies()[0];
        self.work += words.len() as u64 / 4;
        self.time != saved.time
            || words[ROOT as usize..] != saved.words[ROOT as usize..]
            || trial::generator(words) != trial::generator(&saved.words)
    }

    /// The state, unless it has more than so many words.
    pub(super) fn state(&mut self, most_words: usize) -> Option<Value> {
        (self.process.copies()[0].len() <= most_words).then(|| self.process.state().ok())?
    }

    pub(super) fn frame(&self, it: &Message, number: u64) -> Result<Vec<u8>, Stop> {
        let ends = [it.from.as_str(), self.subject.whose().own];
        message::encode(&self.subject.program, (it.ty, &it.value), ends, number)
            .map_err(|_| Stop::Unusable)
    }

    /// Does what the step of a test would do, including the check of the invariants.
    pub(super) fn apply(&mut self, input: &Input) -> Effect {
        self.limit(*input != Input::Start);
        self.observe(|trial, effect| {
            let frame = match input {
                Input::Start => start_input().to_vec(),
                Input::Send(message) => {
                    effect.path = mix(message.ty.0.into());
                    trial.frame(message, 1)?
                }
                Input::Advance(micros) => return trial.advance(*micros, effect),
            };
            trial.handle(frame, true, effect)
        })
    }

    /// Handles a frame as `pasc run` would.
    pub(super) fn deliver(&mut self, frame: &[u8]) -> Effect {
        self.limit(false);
        self.observe(|trial, effect| trial.handle(frame.to_vec(), false, effect))
    }

    /// Finds out which path a message would take, and changes nothing.
    pub(super) fn preview(&mut self, message: &Message) -> Effect {
        self.limit(true);
        self.observe(|trial, effect| {
            let frame = trial.frame(message, 1)?;
            effect.path = message.ty.0.into();
            let input = process::Input::new(trial.ordinal + 1, trial.time, &frame);
            match trial.process.query(&input, &mut Batch::default())? {
                Some(process::End::Failed(error)) => Err(Failure::Error(error).into()),
                Some(process::End::Refused(_)) => Err(Stop::Unusable),
                end => {
                    effect.would_change = end.is_none();
                    Ok(())
                }
            }
        })
    }

    /// Takes the order of the next timer that is due by `end`, and goes to its time.
    pub(super) fn next_timer(&mut self, end: u64) -> Option<Vec<u8>> {
        let (deadline, order) = self.timers.due(end)?;
        let order = order.to_vec();
        self.timers.fired(&order);
        self.time = self.time.max(deadline);
        Some(order)
    }

    pub(super) fn check_invariants(&mut self) -> Result<(), Stop> {
        let handlers = (0..).map(HandlerId).zip(&self.subject.program.handlers);
        for (id, _) in handlers.filter(|it| it.1.kind == HandlerKind::Invariant) {
            let result = observer::collect(|| self.process.probe(id).map(|it| it.0)).0;
            self.work += self.process.instructions_used();
            match result.map_err(Stop::from) {
                Ok(Some(1)) => {}
                // A sum of huge numbers says nothing about the invariant.
                Err(Stop::Error(error)) if error.code == ErrorCode::Overflow => {
                    return Err(Stop::Error(error));
                }
                Err(Stop::Unusable) => return Err(Stop::Unusable),
                _ => return Err(Stop::Broken(id)),
            }
        }
        Ok(())
    }

    fn limit(&mut self, is_short: bool) {
        let limits = self.subject.options.limits;
        let instructions =
            limits
                .instructions
                .min(if is_short { MAX_INSTRUCTIONS } else { u64::MAX });
        self.process.set_limits(&Limits {
            instructions,
            ..limits
        });
    }

    fn observe(&mut self, run: impl FnOnce(&mut Self, &mut Effect) -> Result<(), Stop>) -> Effect {
        let mut effect = Effect::default();
        let (result, observed) = observer::collect(|| run(self, &mut effect));
        let path = observed
            .reached
            .keys()
            .fold(mix(effect.path), |path, it| mix(path ^ u64::from(*it)));
        Effect {
            path: path ^ u64::from(result.is_err()),
            reached: observed.reached,
            stop: result.err(),
            ..effect
        }
    }

    fn advance(&mut self, micros: u64, effect: &mut Effect) -> Result<(), Stop> {
        let end = self.time.saturating_add(micros);
        for _ in 0..MAX_FIRINGS {
            let Some(order) = self.next_timer(end) else {
                self.time = end;
                return Ok(());
            };
            self.handle(order, true, effect)?;
        }
        Err(Stop::Unusable)
    }

    /// Also handles the messages to `self` that follow.
    fn handle(&mut self, frame: Vec<u8>, checks: bool, effect: &mut Effect) -> Result<(), Stop> {
        let mut queue = VecDeque::from([frame]);
        for _ in 0..=MAX_OWN_MESSAGES {
            let Some(frame) = queue.pop_front() else {
                return Ok(());
            };
            self.handle_one(&frame, &mut queue, effect)?;
            if checks {
                self.check_invariants()?;
            }
        }
        Err(Stop::Unusable)
    }

    fn handle_one(
        &mut self,
        frame: &[u8],
        queue: &mut VecDeque<Vec<u8>>,
        effect: &mut Effect,
    ) -> Result<(), Stop> {
        self.ordinal += 1;
        let program = &self.subject.program;
        let result = match self
            .process
            .handle(&process::Input::new(self.ordinal, self.time, frame))
        {
            Ok(Handled::Done { handler, outputs }) => {
                effect.path = handler.0.into();
                for output in outputs {
                    let own = self.subject.whose().own;
                    if Frame::parse(output).is_ok_and(|it| it.destination == own) {
                        queue.push_back(output.to_vec());
                    }
                    match Timers::is_order(output) {
                        true => _ = self.timers.take(output),
                        false => effect.outputs.extend(message::decode(program, output)),
                    }
                }
                Ok(())
            }
            Ok(Handled::Unhandled(_)) => Ok(()),
            Ok(Handled::Refused(_)) => Err(Stop::Unusable),
            Err(failure) => {
                // Describing an error copies the program.
                self.work += program.code.len() as u64;
                Err(failure.into())
            }
        };
        self.work += self.process.instructions_used();
        result
    }
}
