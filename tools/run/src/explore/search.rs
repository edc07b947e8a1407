//! The search: it extends sequences of inputs, and keeps those that do something new.

use super::inputs::{Inputs, choose};
use super::memory::Memory;
use super::shrink::shrink;
use super::trial::{Effect, Input, Saved, Stop, Trial};
use crate::trace::generate;
use pasc_console::exit::{Code, Failed};
use pasc_job::run::machine::Subject;
use pasc_traces::jsonl;
use pasc_traces::literal;
use pasc_vm::error::RuntimeError;
use pasc_vm::program::marks::Marks;
use pasc_vm::program::{HandlerId, MessageId};
use pasc_vm::{Program, Value};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// How many inputs are tried before the search picks another sequence.
const INPUTS_PER_ROUND: u64 = 24;
const MAX_LENGTH: usize = 200;
/// The words of all saved states together.
const MAX_SAVED_WORDS: usize = 1 << 25;
/// Roughly what a sequence takes besides its state.
const WORDS_PER_SEQUENCE: usize = 3000;
/// The search ends early if its inputs cost more than this on average; see [`Trial::work`].
const WORK_PER_INPUT: u64 = 20_000;

/// Which inputs to generate.
pub struct Scope {
    /// At least one.
    pub messages: Vec<MessageId>,
    /// If it is empty, senders come from the program too.
    pub senders: Vec<String>,
    /// Whether time may jump ahead.
    pub pauses: bool,
    pub seed: u64,
}

impl Scope {
    /// Checks the names that the user gave. Without any, all messages that have a handler and are not internal are generated.
    pub fn new(
        program: &Program,
        messages: &[String],
        senders: &[String],
        seed: u64,
    ) -> Result<Scope, Failed> {
        generate::senders(senders)?;
        let (all, internal) = (
            generate::messages(program, messages)?,
            Marks::of(program).internal,
        );
        let open = Vec::from_iter(
            all.iter()
                .copied()
                .filter(|it| !internal.contains(&program.message_name(*it))),
        );
        Ok(Scope {
            messages: if messages.is_empty() && !open.is_empty() {
                open
            } else {
                all
            },
            senders: senders.to_vec(),
            pauses: true,
            seed,
        })
    }
}

/// Inputs that break an invariant.
pub struct Violation {
    pub invariant: String,
    pub(super) inputs: Vec<Input>,
}

#[derive(Clone)]
struct Sequence<'p> {
    /// The inputs that have changed something, with their paths.
    steps: Vec<(Rc<Input>, u64)>,
    saved: Saved,
    memory: Memory<'p>,
}

/// Something that a sequence can be the first to do.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Feature {
    /// It takes one path right after another.
    Pair(u64, u64),
    /// It takes a path about so many times.
    Repeated(u64, u32),
}

pub struct Explorer<'p> {
    pub(super) trial: Trial<'p>,
    pub(super) inputs: Inputs<'p>,
    pub(super) initial: Saved,
    pub(super) pauses: bool,
    /// By their last path, so that rare paths get as much attention as common ones.
    kept: BTreeMap<u64, Vec<Sequence<'p>>>,
    saved_words: usize,
    features: BTreeSet<Feature>,
    /// The number of inputs so far.
    pub tried: u64,
    /// How often each statement has run.
    pub reached: BTreeMap<u32, u64>,
    /// The first runtime error at each place.
    pub errors: Vec<RuntimeError>,
    pub violation: Option<Violation>,
}

impl<'p> Explorer<'p> {
    /// Tries up to `count` inputs, and stops at the first broken invariant. The program should be compiled for coverage.
    pub fn search(subject: &'p Subject, scope: &Scope, count: u64) -> Result<Self, Failed> {
        let mut trial = Trial::new(subject)?;
        let mut explorer = Explorer {
            initial: trial.save(),
            trial,
            inputs: Inputs::new(subject, scope),
            pauses: scope.pauses,
            kept: BTreeMap::new(),
            saved_words: 0,
            features: BTreeSet::new(),
            tried: 0,
            reached: BTreeMap::new(),
            errors: Vec::new(),
            violation: None,
        };
        let first = explorer.start()?;
        let budget = count
            .saturating_mul(WORK_PER_INPUT)
            .saturating_add(explorer.trial.work);
        while explorer.tried < count && explorer.trial.work < budget && explorer.violation.is_none()
        {
            let random = &mut explorer.inputs.random;
            let drawn = (0..2).filter_map(|_| {
                choose(random, explorer.kept.values()).and_then(|it| choose(random, it.iter()))
            });
            let kept = drawn.max_by_key(|it| it.memory.state_size());
            let sequence = kept
                .filter(|_| random.below(8) > 0)
                .unwrap_or(&first)
                .clone();
            explorer.extend(sequence, INPUTS_PER_ROUND.min(count - explorer.tried));
        }
        Ok(explorer)
    }

    fn start(&mut self) -> Result<Sequence<'p>, Failed> {
        let (subject, mut memory, mut inputs) = (self.trial.subject, Memory::default(), Vec::new());
        let mut stop = self.trial.check_invariants().err();
        if stop.is_none() && jsonl::starts(&subject.program) {
            let effect = self.apply(&Input::Start);
            memory.note_step(&subject.program.types, &Input::Start, &effect);
            inputs.push(Input::Start);
            stop = effect.stop;
        }
        match stop {
            Some(Stop::Broken(invariant)) => self.found(invariant, inputs.clone()),
            Some(Stop::Error(error)) => {
                return Err(Failed::new(
                    Code::Runtime,
                    format!("{}: {error}", subject.name),
                ));
            }
            Some(Stop::Unusable) => {
                return Err(Failed::new(
                    Code::Runtime,
                    format!(
                        "{}: the start reaches the limit `instructions`",
                        subject.name
                    ),
                ));
            }
            None => {}
        }
        memory.note_state(&mut self.trial);
        Ok(Sequence {
            steps: inputs.into_iter().map(|it| (it.into(), 0)).collect(),
            saved: self.trial.save(),
            memory,
        })
    }

    fn apply(&mut self, input: &Input) -> Effect {
        let effect = self.trial.apply(input);
        for (offset, count) in &effect.reached {
            *self.reached.entry(*offset).or_default() += count;
        }
        effect
    }

    fn extend(&mut self, mut sequence: Sequence<'p>, count: u64) {
        self.trial.restore(&sequence.saved);
        // Some rounds mostly repeat themselves, to fill collections and reach limits.
        let repeats = self.inputs.random.pick(&[5, 5, 15, 15, 80]);
        for _ in 0..count {
            self.tried += 1;
            let reach = self.inputs.random.pick(&[1, 3, MAX_LENGTH]);
            let earlier = choose(
                &mut self.inputs.random,
                sequence.steps.iter().rev().take(reach),
            );
            let input = match earlier.map(|it| &*it.0).filter(|it| **it != Input::Start) {
                Some(earlier) if self.inputs.chance(repeats) => earlier.clone(),
                _ if self.pauses && self.inputs.chance(8) => {
                    Input::Advance(self.inputs.pause(&self.trial))
                }
                _ => Input::Send(self.inputs.message(&sequence.memory)),
            };
            let effect = self.apply(&input);
            let changes = effect.stop.is_none() && self.trial.differs_from(&sequence.saved);
            if let Input::Send(message) = &input
                && !matches!(effect.stop, Some(Stop::Unusable))
            {
                self.inputs
                    .learn(message, &effect, changes, &sequence.memory);
            }
            match effect.stop {
                None => {
                    self.record(&mut sequence, input, &effect, changes);
                    continue;
                }
                Some(Stop::Broken(invariant)) => {
                    let inputs = sequence.steps.iter().map(|it| Input::clone(&it.0));
                    return self.found(invariant, inputs.chain([input]).collect());
                }
                Some(Stop::Error(error))
                    if self.errors.iter().all(|it| it.place != error.place) =>
                {
                    self.errors.push(*error)
                }
                Some(_) => {}
            }
            self.trial.restore(&sequence.saved);
        }
    }

    /// Adds an input that has succeeded to its sequence, and keeps the sequence if that is new.
    fn record(
        &mut self,
        sequence: &mut Sequence<'p>,
        input: Input,
        effect: &Effect,
        changes: bool,
    ) {
        let (path, last) = (effect.path, sequence.steps.last().map_or(0, |it| it.1));
        let before = sequence.steps.iter().filter(|it| it.1 == path).count() as u32;
        let mut is_new = self.features.insert(Feature::Repeated(
            path,
            if before < 16 { before } else { before / 8 * 8 },
        ));
        if changes
            || effect
                .outputs
                .iter()
                .any(|it| it.1 != Value::Record(Vec::new()))
                && (is_new || self.inputs.chance(10))
        {
            sequence
                .memory
                .note_step(&self.trial.subject.program.types, &input, effect);
        }
        if changes {
            is_new |= self.features.insert(Feature::Pair(last, path));
            sequence.steps.push((input.into(), path));
            sequence.saved = self.trial.save();
            sequence.memory.note_state(&mut self.trial);
        }
        if is_new && sequence.steps.len() < MAX_LENGTH && self.saved_words < MAX_SAVED_WORDS {
            self.saved_words += sequence.saved.words.len() + WORDS_PER_SEQUENCE;
            self.kept
                .entry(if changes { path } else { last })
                .or_default()
                .push(sequence.clone());
        }
    }

    /// The inputs that break an invariant, or else a short sequence that takes many paths and has only inputs that `fit`.
    pub(super) fn best_inputs(&self, fit: impl Fn(&Input) -> bool) -> Option<Vec<Input>> {
        if let Some(violation) = &self.violation {
            return Some(violation.inputs.clone());
        }
        let sequences = self
            .kept
            .values()
            .flatten()
            .map(|it| &it.steps)
            .filter(|steps| steps.iter().all(|it| fit(&it.0)));
        let best = sequences.max_by_key(|steps| {
            (10 * BTreeSet::from_iter(steps.iter().map(|it| it.1)).len())
                .saturating_sub(steps.len())
        })?;
        Some(best.iter().map(|it| Input::clone(&it.0)).collect())
    }

    fn found(&mut self, invariant: HandlerId, inputs: Vec<Input>) {
        let inputs = shrink(&mut self.trial, &self.initial, invariant, inputs);
        self.violation = Some(Violation {
            invariant: self.trial.subject.program.handlers[invariant.0 as usize]
                .name
                .clone(),
            inputs,
        });
    }
}

impl Violation {
    /// A test that fails until the mistake is fixed. It sets `self` only if `names_self`.
    pub fn test(
        &self,
        Subject {
            program, options, ..
        }: &Subject,
        names_self: bool,
    ) -> String {
        let settings = program.params.iter().filter_map(|param| {
            let (name, value) = options.params.iter().rfind(|it| it.0 == param.name)?;
            let value = literal::source(&program.types, param.ty, value);
            Some(if value.ends_with('}') {
                format!("{name} = ({value})")
            } else {
                format!("{name} = {value}")
            })
        });
        let own = names_self.then(|| format!("self = {}", literal::text(&options.own_address)));
        let settings = Vec::from_iter(settings.chain(own)).join(", ");
        let with = if settings.is_empty() { "" } else { " with " };
        let steps = self.inputs.iter().map(|input| match input {
            Input::Start => "    start\n".to_owned(),
            Input::Send(it) => format!(
                "    send {} from {}\n",
                literal::source(&program.types, it.ty, &it.value),
                literal::text(&it.from)
            ),
            Input::Advance(micros) => {
                format!("    advance {}\n", literal::duration(micros.cast_signed()))
            }
        });
        format!(
            "test {}{with}{settings} {{\n{}}}\n",
            literal::text(&self.invariant),
            String::from_iter(steps)
        )
    }
}
