//! Generated programs, each run in every mode and by an evaluator of its tree: outputs, state, errors
//! and invariants are equal; laid out by the formatter it compiles to the same; and a test that says
//! what the evaluator found passes. All productions of the grammar are made.

mod aliasing;
mod data;
mod derived;
mod evaluator;
mod generator;
mod productions;

use std::cell::RefCell;
use std::ops::Range;

use data::values::{Event, Output, V};
use derived::derived;
use evaluator::{Error, Evaluator, Flow};
use generator::{HELPER, case};
use pasc_host::timers::Timers;
use pasc_lang::{SourceFile, ast};
use pasc_vm::frame::{self, Frame, Header};
use pasc_vm::process::{
    Failure, Handled, Input, Lockstep, Mode, Options, Plain, Process, Sequential,
};
use pasc_vm::program::{HandlerId, HandlerKind};
use pasc_vm::record::needs_sync;
use pasc_vm::timer::start_input;
use pasc_vm::{Program, Value, wire};
use productions::{ALL, NEVER, Productions};
use proptest::prelude::*;
use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};

use crate::runner::{run, state};
use crate::support::{self, assert_formatting_changes_nothing, cases, compiled, rendered};

/// How many programs are tried.
const PROGRAMS: u32 = 300;
/// How many kinds of runtime errors are met at least.
const ERRORS: usize = 5;
/// How many choices make a program at most.
const CHOICES: usize = 1200;

/// How many timers a program has.
const TIMERS: usize = 2;

/// What one input did: what was sent, or the error, and whether each invariant holds then.
type Did = (
    Result<Vec<(String, String, Value)>, Error>,
    Vec<Result<bool, Error>>,
);

/// All that was seen of a process.
#[derive(Debug, PartialEq)]
struct Seen {
    inputs: Vec<Did>,
    state: Vec<Value>,
}

fn params() -> Vec<(String, V)> {
    vec![("limit".to_string(), V::Int(17))]
}

/// What was seen, what was sent after each event, and the state at the end.
type Evaluated = (Seen, Vec<Vec<Output>>, Vec<(String, V)>);

/// What the evaluator finds; nothing if it takes too long, or the state has no first value.
fn evaluated(
    program: &ast::Program,
    modules: &[(String, ast::Program)],
    events: &[Event],
) -> Option<Evaluated> {
    let mut evaluator = Evaluator::start(program, modules, &params(), "own").ok()?;
    let (mut inputs, mut sent, mut now) = (Vec::new(), Vec::new(), 0);
    for event in events {
        let results = match event {
            Event::Advance(by) => {
                now += by;
                evaluator.advance(now)
            }
            event => vec![evaluator.handle(event)],
        };
        let mut all = Vec::new();
        for result in results {
            let outcome = match result {
                Ok(outputs) => {
                    let shown = outputs
                        .iter()
                        .map(|(to, name, value)| (to.clone(), name.clone(), sorted(value)));
                    let shown = shown.collect();
                    all.extend(outputs);
                    Ok(shown)
                }
                Err(Flow::Error(error)) => Err(error),
                Err(Flow::TooLarge) => return None,
                Err(flow) => panic!("{flow:?} out of a handler"),
            };
            let mut invariants = Vec::new();
            for holds in evaluator.invariants() {
                invariants.push(match holds {
                    Ok(holds) => Ok(holds),
                    Err(Flow::Error(error)) => Err(error),
                    Err(_) => return None,
                });
            }
            inputs.push((outcome, invariants));
        }
        sent.push(all);
    }
    let state = evaluator.world.state.clone();
    let seen = Seen {
        inputs,
        state: state.iter().map(|known| known.1.host()).collect(),
    };
    Some((seen, sent, state))
}

/// A value as the wire has it.
fn sorted(value: &V) -> Value {
    value.arrived().host()
}

/// What a machine shows.
struct Machine<'p, M: Mode> {
    program: &'p Program,
    process: Process<M>,
    timers: Timers,
    inputs: Vec<Did>,
    now: u64,
}

impl<M: Mode> Machine<'_, M> {
    fn input(&mut self, bytes: &[u8]) {
        let number = self.inputs.len() as u64 + 1;
        let before = self.lasting();
        let outcome = match self.process.handle(&Input::new(number, self.now, bytes)) {
            Ok(Handled::Done { outputs, .. }) => {
                let mut sent = Vec::new();
                for output in outputs {
                    if Timers::is_order(output) {
                        self.timers.take(output);
                    } else {
                        sent.push(shown(self.program, output));
                    }
                }
                Ok(sent)
            }
            Ok(Handled::Unhandled(_)) => Ok(Vec::new()),
            Err(Failure::Error(error)) => Err(error.code),
            other => panic!("{other:?}"),
        };
        if !needs_sync(self.process.record()) {
            assert_eq!(self.lasting(), before, "a change is not synced");
        }
        let mut invariants = Vec::new();
        for (index, handler) in self.program.handlers.iter().enumerate() {
            if handler.kind == HandlerKind::Invariant {
                invariants.push(match self.process.probe(HandlerId(index as u32)) {
                    Ok((result, _)) => Ok(result == Some(1)),
                    Err(Failure::Error(error)) => Err(error.code),
                    Err(other) => panic!("{other}"),
                });
            }
        }
        self.inputs.push((outcome, invariants));
    }

    /// The variables that are not volatile.
    fn lasting(&mut self) -> Vec<Value> {
        let variables = state(&mut self.process);
        let volatile = &self.program.lifetime.volatile;
        let variables = (0..).zip(variables);
        let lasting = variables.filter(|(index, _)| !volatile.contains(index));
        lasting.map(|(_, value)| value).collect()
    }

    fn event(&mut self, event: &Event) {
        match event {
            Event::Start => self.input(&start_input()),
            Event::Advance(by) => {
                let until = self.now + by;
                for _ in 0..100 {
                    let Some((deadline, order)) = self.timers.due(until) else {
                        break;
                    };
                    let order = order.to_vec();
                    self.timers.fired(&order);
                    self.now = self.now.max(deadline);
                    self.input(&order);
                }
                self.now = until;
            }
            Event::Message { name, body, from } => {
                let message = self.program.find_message(name).unwrap();
                let record = self.program.message_record(message).unwrap();
                let mut bytes = Vec::new();
                wire::encode_value(&self.program.types, record, &body.host(), &mut bytes).unwrap();
                let header = Header {
                    fingerprint: self.program.types.fingerprint(record),
                    incarnation: 0,
                    number: self.inputs.len() as u64 + 1,
                    sender: from.as_bytes(),
                    destination: b"own",
                };
                self.input(&frame::build(&header, &bytes).unwrap());
            }
        }
    }
}

fn shown(program: &Program, bytes: &[u8]) -> (String, String, Value) {
    let parsed = Frame::parse(bytes).unwrap();
    let message = program.find_fingerprint(parsed.fingerprint).unwrap();
    let record = program.message_record(message).unwrap();
    let value = wire::decode_value(&program.types, record, parsed.body).unwrap();
    (
        parsed.destination.to_string(),
        program.types.name(record).to_string(),
        value,
    )
}

fn machine<M: Mode>(program: &Program, events: &[Event]) -> Seen {
    let mut machine = machine_with::<M>(program, events);
    Seen {
        state: state(&mut machine.process),
        inputs: machine.inputs,
    }
}

/// A new machine after these events.
fn machine_with<'p, M: Mode>(program: &'p Program, events: &[Event]) -> Machine<'p, M> {
    let mut options = Options::reproducible("own");
    options.records = true;
    options.params = params()
        .into_iter()
        .map(|(name, value)| (name, value.host()))
        .collect();
    let mut machine: Machine<'_, M> = Machine {
        program,
        process: Process::start(program, &options).unwrap(),
        timers: Timers::default(),
        inputs: Vec::new(),
        now: 0,
    };
    events.iter().for_each(|event| machine.event(event));
    machine
}

fn with_modules(text: &str) -> SourceFile {
    SourceFile::new("made.pasc", text).with_modules(vec![SourceFile::new("helper.pasc", HELPER)])
}

/// What was tried.
#[derive(Default)]
struct Tried {
    productions: Productions,
    skipped: u32,
    errors: std::collections::BTreeMap<String, usize>,
    derived: u32,
}

fn try_program(choices: &[u16], tried: &mut Tried) {
    let case = case(choices);
    let source = with_modules(&case.text);
    let parsed = pasc_lang::parse(&source);
    assert!(
        parsed.diagnostics.is_empty(),
        "{}\n{}",
        case.text,
        rendered(&source, &parsed.diagnostics)
    );
    let program = support::program(&source);
    if let Err(fault) = pasc_vm::verify::verify(&program) {
        panic!("{fault:?}\n{}", case.text);
    }
    let helper = pasc_lang::parse(&SourceFile::new("helper.pasc", HELPER)).program;
    let quorum = pasc_lang::parse(&SourceFile::new(
        "quorum",
        pasc_stdlib::module("quorum").unwrap(),
    ))
    .program;
    let modules = [
        ("helper".to_string(), helper),
        ("quorum".to_string(), quorum),
    ];
    tried.productions.program(&parsed.program);
    assert_formatting_changes_nothing(&source, &program);
    let Some((seen, sent, state)) = evaluated(&parsed.program, &modules, &case.events) else {
        tried.skipped += 1;
        return;
    };
    let copying = pasc_lang::compile_unoptimised(&source).unwrap().program;
    let modes = [
        machine::<Plain>(&copying, &case.events),
        machine::<Plain>(&program, &case.events),
        machine::<Lockstep>(&program, &case.events),
        machine::<Sequential>(&program, &case.events),
    ];
    for (mode, found) in ["without elision", "plain", "lockstep", "sequential"]
        .iter()
        .zip(modes)
    {
        for (number, (found, wanted)) in found.inputs.iter().zip(&seen.inputs).enumerate() {
            assert_eq!(
                found, wanted,
                "{mode}, input {number} of {:#?}\n{}",
                case.events, case.text
            );
        }
        for (number, (found, wanted)) in found.state.iter().zip(&seen.state).enumerate() {
            assert_eq!(
                found, wanted,
                "{mode}, variable {number} after {:#?}\n{}",
                case.events, case.text
            );
        }
        assert_eq!(found.inputs.len(), seen.inputs.len(), "{mode}");
        // What follows the variables are the timers.
        assert_eq!(found.state.len(), seen.state.len() + TIMERS, "{mode}");
    }
    let outcomes = seen.inputs.iter();
    let errors: Vec<Error> = outcomes
        .filter_map(|did| did.0.as_ref().err().copied())
        .collect();
    for error in &errors {
        *tried.errors.entry(format!("{error:?}")).or_default() += 1;
    }
    let holds = seen
        .inputs
        .iter()
        .all(|did| did.1.iter().all(|holds| *holds == Ok(true)));
    if errors.is_empty() && holds {
        tried.derived += 1;
        passes(
            &with_modules(&derived(&case, &sent, &state)),
            &mut tried.productions,
        );
    }
}

fn passes(source: &SourceFile, productions: &mut Productions) {
    productions.program(&pasc_lang::parse(source).program);
    let compiled = compiled(source);
    let result = run(&compiled.program, &compiled.tests[0]);
    assert_eq!(result, Ok(()), "{}", source.text);
}

/// Tries so many programs, the same ones in every run, each made from this many choices.
fn try_programs(cases: u32, choices: Range<usize>, max_shrink_iters: u32) -> Tried {
    let config = Config {
        cases,
        max_shrink_iters,
        failure_persistence: None,
        ..Config::default()
    };
    let random = TestRng::deterministic_rng(RngAlgorithm::ChaCha);
    let choices = prop::collection::vec(any::<u16>(), choices);
    let counted = RefCell::new(Tried::default());
    let result = TestRunner::new_with_rng(config, random).run(&choices, |choices| {
        try_program(&choices, &mut counted.borrow_mut());
        Ok(())
    });
    if let Err(error) = result {
        panic!("{error}");
    }
    counted.into_inner()
}

/// A failure is not shrunk here: with programs of this size, that seems to run forever.
#[test]
fn larger_programs_do_it_as_well() {
    let programs = cases(50, 1000);
    assert!(try_programs(programs, CHOICES..3050, 0).skipped < programs / 4);
}

#[test]
fn generated_programs_do_what_an_evaluator_of_their_trees_finds() {
    let tried = try_programs(PROGRAMS, 50..CHOICES, 200);
    assert!(
        tried.skipped < PROGRAMS / 4,
        "{} take too long",
        tried.skipped
    );
    assert!(
        tried.derived > PROGRAMS / 20,
        "only {} derived tests",
        tried.derived
    );
    let kinds = tried.errors.len();
    assert!(kinds >= ERRORS, "few kinds of errors: {:?}", tried.errors);
    let counts = &tried.productions.counts;
    let missing: Vec<&&str> = ALL
        .iter()
        .filter(|name| !counts.contains_key(**name))
        .collect();
    assert!(missing.is_empty(), "never made: {missing:?}");
    let unknown = |name: &&String| !ALL.contains(&name.as_str()) || NEVER.contains(&name.as_str());
    let unknown: Vec<&String> = counts.keys().filter(unknown).collect();
    assert!(unknown.is_empty(), "not in the list: {unknown:?}");
}
