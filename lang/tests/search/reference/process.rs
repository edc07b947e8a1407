//! A process: its state, and how it handles one input.

use pasc_lang::Trees;
use pasc_lang::tree::*;
use pasc_vm::error::ErrorCode;
use pasc_vm::seeded::SplitMix64;

use super::names::{Declarations, InModule, Local};
use super::value::{Map, Value};
use super::{Result, Stop};

#[derive(Clone)]
pub(crate) enum Input {
    Start,
    End,
    Message { message: Value, from: Value },
    Timer(Timer),
}

/// A timer that is set.
#[derive(Clone)]
pub(crate) struct Timer {
    pub(crate) name: String,
    pub(crate) key: Option<Value>,
    pub(crate) deadline: i64,
    /// A timer whose handler has failed stays set, but a test does not fire it again.
    pub(super) has_failed: bool,
}

impl Timer {
    pub(super) fn is(&self, other: &Timer) -> bool {
        self.name == other.name && self.key == other.key
    }
}

/// Everything that a runtime error undoes, except for local variables.
#[derive(Clone, Default)]
pub(crate) struct World {
    pub(crate) state: Vec<Value>,
    /// In the order in which they were set.
    pub(crate) timers: Vec<Timer>,
    /// What the current input has sent: receivers and messages.
    pub(crate) outputs: Vec<(Value, Value)>,
    generator: [u64; 4],
}

impl World {
    /// `random(bound)`: xoshiro256**, without the numbers that would favour small results.
    pub(super) fn random(&mut self, bound: i64) -> Result<i64> {
        if bound < 1 {
            return Err(ErrorCode::BadBound.into());
        }
        let bound = bound as u128;
        loop {
            let [a, b, c, d] = self.generator;
            self.generator = [
                a ^ b ^ d,
                a ^ b ^ c,
                a ^ c ^ (b << 17),
                (b ^ d).rotate_left(45),
            ];
            let number = u128::from(b.wrapping_mul(5).rotate_left(7).wrapping_mul(9));
            if number < (1 << 64) / bound * bound {
                return Ok((number % bound) as i64);
            }
        }
    }
}

pub(super) struct Evaluator<'p> {
    pub(super) trees: &'p Trees,
    pub(super) declared: Declarations<'p>,
    pub(super) own_address: Value,
    pub(super) params: Vec<Value>,
    pub(super) world: World,
    pub(super) sender: Value,
    pub(super) now: i64,
    /// The local variables of all running functions. The innermost function sees those from `frame` on.
    pub(super) locals: Vec<(&'p str, Local<'p>)>,
    pub(super) frame: usize,
    pub(super) depth: usize,
    /// The module whose code is running.
    pub(super) module: usize,
    pub(super) steps_left: usize,
    /// The message of the assertion that has just failed.
    pub(super) reason: Option<String>,
    /// The cost of the largest value that any input has built.
    pub(super) largest: usize,
}

impl<'p> Evaluator<'p> {
    /// A process without parameters and state. Its random seed is 0.
    pub(super) fn new(trees: &'p Trees, own_address: &str, steps_left: usize) -> Self {
        let mut seed = SplitMix64(0);
        Evaluator {
            trees,
            declared: Declarations::new(trees),
            own_address: Value::text(own_address),
            params: Vec::new(),
            world: World {
                generator: [(); 4].map(|()| seed.word()),
                ..World::default()
            },
            sender: Value::Nothing,
            now: 0,
            locals: Vec::new(),
            frame: 0,
            depth: 0,
            module: 0,
            reason: None,
            steps_left,
            largest: 0,
        }
    }

    /// Gives the parameters and the state the values with which a test starts.
    pub(super) fn initialise(&mut self, test: &'p Test) -> Result<()> {
        let settings = &test.with;
        if test.from_migration.is_some() {
            return Err(Stop::Unspecified("the state of an older version"));
        }
        let setting = |name: &str| {
            let is_it = |it: &&(Name, Expr)| it.0.text.rsplit('.').next() == Some(name);
            settings.iter().find(is_it).map(|it| &it.1)
        };
        if let Some(address) = self.optional(setting("self"))? {
            self.own_address = address;
        }
        for param in self.declared.params.clone() {
            let value = match setting(&param.1.name.text) {
                Some(value) => self.expr(value)?,
                None if param.1.value.is_none() => {
                    return Err(Stop::Unspecified("a parameter without a value"));
                }
                None => self.initial_value(param)?,
            };
            self.params.push(value.received());
        }
        for variable in self.declared.state.clone() {
            let value = self.initial_value(variable)?;
            self.world.state.push(value);
        }
        Ok(())
    }

    pub(super) fn initial_value(&mut self, (module, variable): InModule<'p, Variable>) -> Result {
        Ok(match (&variable.value, variable.ty.name.text.as_str()) {
            (Some(value), _) => self.in_frame(module, Vec::new(), |this| this.expr(value))?,
            (None, "text") => Value::text(""),
            (None, "bytes") => Value::Bytes([].into()),
            (None, "list") => Value::list([]),
            (None, "option") => Value::option(None),
            (None, ty) => Value::Map(Map {
                is_ordered: ty.starts_with("ordered_"),
                ..Map::default()
            }),
        })
    }

    pub(super) fn spend(&mut self, steps: usize) -> Result<()> {
        let left = self.steps_left.checked_sub(steps);
        self.steps_left = left.ok_or(Stop::Unspecified("too much work"))?;
        Ok(())
    }

    /// Pays for building a value.
    pub(super) fn spend_on(&mut self, value: &Value) -> Result<()> {
        let cost = value.cost();
        self.largest = self.largest.max(cost);
        self.spend(cost)
    }

    /// Handles an input completely or not at all.
    pub(super) fn handle(&mut self, input: &Input) -> Result<()> {
        self.world.outputs.clear();
        let before = self.world.clone();
        let result = self.run_handlers(input);
        if result.is_err() {
            self.world = before;
        }
        result
    }

    fn run_handlers(&mut self, input: &Input) -> Result<()> {
        let argument = match input {
            Input::Start | Input::End => None,
            Input::Message { message, from } => {
                self.sender = from.clone();
                Some(message.received())
            }
            Input::Timer(timer) => {
                self.world.timers.retain(|it| !it.is(timer));
                timer.key.clone()
            }
        };
        let mut handlers = self.declared.handlers.clone();
        handlers.retain(|(_, handler)| match (&handler.event, input) {
            (Event::Start(_), Input::Start) | (Event::End(_), Input::End) => true,
            (Event::Timer(name), Input::Timer(timer)) => name.text == timer.name,
            (Event::Message(names), Input::Message { message, .. }) => {
                names.iter().any(|name| name.text == message.parts().0.name)
            }
            _ => false,
        });
        for (module, handler) in handlers {
            let bound = handler.binding.iter().zip(argument.clone());
            let locals = bound.map(|(name, value)| (name.text.as_str(), Local::Value(value)));
            let has_run = self.in_frame(module, locals.collect(), |this| {
                match this.holds(handler.guard.as_ref())? {
                    true => this.body(&handler.body).map(|_| true),
                    false => Ok(false),
                }
            })?;
            // Every module's `on start` and `on end` run.
            if has_run && !matches!(input, Input::Start | Input::End) {
                break;
            }
        }
        // Variables can share a value that the machine has to store many times.
        let bytes = self.world.state.iter().map(|it| it.encode().len());
        self.spend(bytes.sum::<usize>() / 4)
    }

    /// The title of each invariant, and whether it holds.
    pub(super) fn invariants(&mut self) -> Vec<(&'p str, Result<bool>)> {
        let invariants = self.declared.invariants.clone().into_iter();
        let checked = invariants.map(|(module, invariant)| {
            let value = self.in_frame(module, Vec::new(), |this| this.body(&invariant.body));
            (invariant.title.as_str(), value.map(|it| it.is_true()))
        });
        checked.collect()
    }
}
