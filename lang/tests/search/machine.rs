//! Gives the machine the inputs of a transcript, and checks after each one that it did what the evaluator did.

use pasc_host::timers::Timers;
use pasc_vm::error::ErrorCode;
use pasc_vm::frame::{self, Frame, Header};
use pasc_vm::process::{self, Failure, Handled, Mode, Options, Outputs, Process};
use pasc_vm::program::{HandlerId, HandlerKind};
use pasc_vm::timer::{Order, start_input};
use pasc_vm::types::TypeId;
use pasc_vm::{Program, Value as Stored, wire};

use crate::batches::{self, Single};
use crate::compare::{Difference, Kind, Tally};
use crate::reference::{Input, Transcript, Turn, Value, World};

/// A miscompiled loop may never end. This limit is far above what the evaluator's budget allows, but soon reached.
const INSTRUCTIONS: u64 = 100_000_000;

struct Machine<'a, M: Mode> {
    program: &'a Program,
    transcript: &'a Transcript,
    process: Process<M>,
    timers: Timers,
    may_reach_limits: bool,
    /// The state after the last input.
    variables: Vec<Stored>,
    singles: Vec<Single>,
}

pub(crate) fn replay<M: Mode>(
    program: &Program,
    transcript: &Transcript,
    may_reach_limits: bool,
) -> Result<Tally, Difference> {
    let mut tally = Tally {
        unspecified: transcript.unspecified.clone(),
        ..Tally::default()
    };
    let at_start = |problem| Difference::new(Kind::Behaviour, format!("at the start, {problem}"));
    let options = options(program, transcript, may_reach_limits);
    let (process, initial) = match (Process::start(program, &options), &transcript.initial) {
        (Ok(process), Some(initial)) => (process, initial),
        (Err(_), None) => return Ok(tally),
        (Ok(_), None) if !tally.unspecified.is_empty() => return Ok(tally),
        (Ok(_), None) => return Err(at_start("only the evaluator fails".to_string())),
        (Err(error), Some(_)) => return Err(at_start(error.to_string())),
    };
    let mut machine: Machine<M> = Machine {
        program,
        transcript,
        process,
        timers: Timers::default(),
        may_reach_limits,
        variables: Vec::new(),
        singles: Vec::new(),
    };
    machine.check_state(initial).map_err(at_start)?;
    for (number, turn) in (1..).zip(&transcript.turns) {
        let difference = |problem| Difference {
            kind: Kind::Behaviour,
            input: Some(turn.step),
            description: format!("after {}, {problem}", describe(&turn.input)),
        };
        let result = machine.handle(number, turn).map_err(difference)?;
        let is_excused = may_reach_limits || turn.has_large_values;
        if is_excused && result.as_ref().is_err_and(|code| is_limit(*code)) {
            tally.unspecified.push("a limit");
            break;
        }
        machine.check(turn, result).map_err(difference)?;
        tally.inputs += 1;
        tally.errors += usize::from(turn.error.is_some());
    }
    let words = machine.process.copies()[0];
    let batched = batches::check(program, &options, &machine.singles, words);
    batched.map_err(|problem| Difference::new(Kind::Behaviour, problem))?;
    Ok(tally)
}

fn options(program: &Program, transcript: &Transcript, may_reach_limits: bool) -> Options {
    let mut options = Options::reproducible(&transcript.own_address);
    options.records = true;
    if !may_reach_limits {
        options.limits.instructions = INSTRUCTIONS;
    }
    for param in &program.params {
        if let Some((name, value)) = transcript.params.iter().find(|it| it.0 == param.name) {
            let value = wire::decode_value(&program.types, param.ty, &value.encode()).unwrap();
            // A default is left to the compiler, unless the evaluator has another value.
            if param.default.as_ref() != Some(&value) {
                options.params.push((name.clone(), value));
            }
        }
    }
    options
}

fn is_limit(code: ErrorCode) -> bool {
    code.text().starts_with("the limit")
}

fn describe(input: &Input) -> String {
    match input {
        Input::Start => "`start`".to_string(),
        Input::End => "`end`".to_string(),
        Input::Message { message, .. } => format!("`{message}`"),
        Input::Timer(timer) => format!("the timer `{}`", timer.name),
    }
}

fn mismatch(what: &str, found: String, expected: String) -> Result<(), String> {
    Err(format!(
        "{what} differs\n  machine:   {found}\n  evaluator: {expected}"
    ))
}

/// Unlike `==` in the language, this also compares the order of sets and maps, and the sign of zero.
fn is_identical(stored: &Stored, value: &Value) -> bool {
    fn all<A, B>(a: &[A], b: &[B], same: impl Fn(&A, &B) -> bool) -> bool {
        a.len() == b.len() && a.iter().zip(b).all(|(a, b)| same(a, b))
    }
    match (stored, value) {
        (Stored::Bool(a), Value::Bool(b)) => a == b,
        (Stored::Int(a), Value::Int(b)) | (Stored::Duration(a), Value::Duration(b)) => a == b,
        (Stored::Float(a), Value::Float(b)) => a.to_bits() == b.to_bits(),
        (Stored::Text(a) | Stored::Address(a), Value::Text(b)) => **a == **b,
        (Stored::Bytes(a), Value::Bytes(b)) => **a == **b,
        (Stored::List(a), Value::List(b))
        | (Stored::Record(a) | Stored::Tuple(a), Value::Compound(_, b)) => all(a, b, is_identical),
        (Stored::Option(a), Value::Compound(_, b)) => {
            all(a.as_slice(), b, |a, b| is_identical(a, b))
        }
        (Stored::Variant(number, a), Value::Compound(shape, b)) => {
            shape.variant == Some(*number as u8) && all(a, b, is_identical)
        }
        (Stored::Set(a), Value::Map(b)) => all(a, &b.entries, |a, b| is_identical(a, &b.0)),
        (Stored::Map(a), Value::Map(b)) => all(a, &b.entries, |a, b| {
            is_identical(&a.0, &b.0) && is_identical(&a.1, &b.1)
        }),
        _ => false,
    }
}

/// The frames that a handler sent, or its error.
type Outcome = Result<Vec<Vec<u8>>, ErrorCode>;

impl<M: Mode> Machine<'_, M> {
    fn message_type(&self, message: &Value) -> TypeId {
        let message = self.program.find_message(&message.parts().0.name).unwrap();
        self.program.message_record(message).unwrap()
    }

    fn handle(&mut self, number: u64, turn: &Turn) -> Result<Outcome, String> {
        // The lanes must agree even if they have different room. There is no third lane.
        self.process.cramp_lane(number as usize % 3);
        let bytes = match &turn.input {
            Input::Start => start_input().to_vec(),
            Input::End => pasc_vm::end::frame(self.program, &self.transcript.own_address)
                .ok_or("no `on end`")?,
            Input::Timer(_) => {
                let due = self.timers.due(turn.now as u64);
                let order = due.ok_or("no timer is due")?.1.to_vec();
                self.timers.fired(&order);
                order
            }
            Input::Message { message, from } => {
                let from = from.to_text();
                let header = Header {
                    fingerprint: self.program.types.fingerprint(self.message_type(message)),
                    incarnation: 0,
                    number,
                    sender: from.as_bytes(),
                    destination: self.transcript.own_address.as_bytes(),
                };
                frame::build(&header, &message.encode()).unwrap()
            }
        };
        let input = process::Input::new(number, turn.now as u64, &bytes);
        let mut frames = Vec::new();
        let handled = self.process.handle(&input);
        self.singles.push(Single {
            ordinal: number,
            time: input.time,
            frame: bytes.clone(),
            outcome: batches::outcome(&handled),
        });
        match handled {
            Ok(Handled::Done { outputs, .. }) => {
                for output in outputs {
                    match Timers::is_order(output) {
                        true => _ = self.timers.take(output),
                        false => frames.push(output.to_vec()),
                    }
                }
            }
            Ok(Handled::Unhandled(_)) => {}
            Ok(Handled::Refused(refusal)) => return Err(format!("it is refused: {refusal}")),
            Err(Failure::Error(error)) => return Ok(Err(error.code)),
            Err(failure) => return Err(format!("the process stops: {failure}")),
        }
        Ok(Ok(frames))
    }

    fn check(&mut self, turn: &Turn, outcome: Outcome) -> Result<(), String> {
        let error = outcome.as_ref().err().copied();
        if error != turn.error {
            let (found, expected) = (format!("{error:?}"), format!("{:?}", turn.error));
            return mismatch("the runtime error", found, expected);
        }
        self.check_outputs(&outcome.unwrap_or_default(), &turn.world.outputs)?;
        let is_synced = pasc_vm::record::needs_sync(self.process.record());
        let before = std::mem::take(&mut self.variables);
        self.check_state(&turn.world)?;
        let mut variables = (0..).zip(before.iter().zip(&self.variables));
        let volatile = &self.program.lifetime.volatile;
        if !is_synced && variables.any(|(at, (old, new))| old != new && !volatile.contains(&at)) {
            return Err("a variable that is not volatile has changed without a sync".to_string());
        }
        self.check_invariants(turn)
    }

    fn check_outputs(&self, frames: &[Vec<u8>], outputs: &[(Value, Value)]) -> Result<(), String> {
        let types = &self.program.types;
        let frames = frames.iter().map(|bytes| Frame::parse(bytes).unwrap());
        let is_same = |(frame, (to, message)): (Frame, &(Value, Value))| {
            frame.fingerprint == types.fingerprint(self.message_type(message))
                && frame.destination == to.to_text()
                && frame.body == message.encode()
        };
        if frames.len() == outputs.len() && frames.clone().zip(outputs).all(is_same) {
            return Ok(());
        }
        let found = frames.map(|frame| {
            let message = self.program.find_fingerprint(frame.fingerprint).unwrap();
            let ty = self.program.message_record(message).unwrap();
            let value = wire::decode_value(types, ty, frame.body);
            let value = value.map_or("an invalid body".to_string(), |it| it.display(types, ty));
            format!("{value} to {:?}; ", frame.destination)
        });
        let expected = outputs
            .iter()
            .map(|(to, it)| format!("{} to {to}; ", it.received()));
        mismatch("the output", found.collect(), expected.collect())
    }

    fn check_state(&mut self, world: &World) -> Result<(), String> {
        let types = &self.program.types;
        let Ok(Stored::Record(variables)) = self.process.state() else {
            return Err("the state cannot be read".to_string());
        };
        // Timers are variables too, and come last.
        let fields = types.fields(self.program.state_record);
        for (name, expected) in self.transcript.variables.iter().zip(&world.state) {
            let at = fields.iter().position(|it| it.name == *name).unwrap();
            if !is_identical(&variables[at], expected) {
                let found = variables[at].display(types, fields[at].ty);
                return mismatch(&format!("`{name}`"), found, expected.to_string());
            }
        }
        self.variables = variables;
        self.check_timers(world)?;
        match self.process.unowned_words() {
            Some(0) => Ok(()),
            Some(words) => Err(format!("{words} words of the state have no owner")),
            // Freeing a large state reaches a limit too.
            None if self.may_reach_limits => Ok(()),
            None => Err("the state cannot be freed".to_string()),
        }
    }

    fn check_timers(&mut self, world: &World) -> Result<(), String> {
        let armed = self.process.armed_timers().map_err(|it| it.to_string())?;
        let orders = Outputs::new(&armed).map(|bytes| Order::parse(bytes).unwrap());
        let mut orders: Vec<_> = orders.collect();
        orders.sort_by_key(|(order, _)| order.now.generation);
        let found = orders.iter().map(|(order, key)| {
            let name = &self.program.timers[order.timer.0 as usize].name;
            (name, key.to_vec(), order.now.deadline as i64)
        });
        let expected = world.timers.iter().map(|timer| {
            let key = timer.key.as_ref().map(Value::encode).unwrap_or_default();
            (&timer.name, key, timer.deadline)
        });
        let (found, expected): (Vec<_>, Vec<_>) = (found.collect(), expected.collect());
        match found == expected {
            true => Ok(()),
            false => mismatch("a timer", format!("{found:?}"), format!("{expected:?}")),
        }
    }

    fn check_invariants(&mut self, turn: &Turn) -> Result<(), String> {
        for (title, expected) in &turn.invariants {
            let mut handlers = self.program.handlers.iter();
            let at = handlers.position(|it| it.kind == HandlerKind::Invariant && it.name == *title);
            let found = match self.process.probe(HandlerId(at.unwrap() as u32)) {
                Ok((result, _)) => Ok(result == Some(1)),
                Err(Failure::Error(error)) => Err(error.code),
                Err(failure) => return Err(format!("the process stops: {failure}")),
            };
            if found != *expected {
                let what = format!("the invariant \"{title}\"");
                return mismatch(&what, format!("{found:?}"), format!("{expected:?}"));
            }
        }
        Ok(())
    }
}
