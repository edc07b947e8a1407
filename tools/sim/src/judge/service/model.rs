//! The program itself, on one machine that never fails. It gets the inputs of a history, and says what the answers must be.

use super::history::{Change, History, Point, Switch};
use crate::config::ModeName;
use crate::label;
use crate::service::{Service, Version};
use pasc_core::service::Step;
use pasc_core::service::calls::Outcome;
use pasc_host::machine::{End, Machine, Restoring, verified};
use pasc_vm::error::ErrorCode;
use pasc_vm::frame::Frame;
use pasc_vm::process::{Batch, Input, Outputs};
use pasc_vm::program::marks::Marks;
use pasc_vm::program::{HandlerId, HandlerKind};
use pasc_vm::timer::Order;
use std::collections::{BTreeMap, HashMap};

/// A timer counts as early beyond this many microseconds. The entry that set it may have been on its way for long.
const EARLY: u64 = 120_000_000;

/// The service's time counts as ahead beyond this many microseconds.
const LEAD: u64 = 10_000_000;

/// The outcome of a call, with the fingerprint and the body of its reply.
pub(super) type Expected = (Outcome, u64, Vec<u8>);

/// What is wrong with a history.
pub(super) enum Flaw {
    Invariant {
        name: String,
        cause: Cause,
        /// A line for each variable.
        state: String,
    },
    /// The id of the call.
    RanTwice(u64),
    /// The service has done what the program alone cannot; a phrase.
    Impossible(String),
}

/// What has run before an invariant was checked.
pub(super) enum Cause {
    Call(u64),
    /// The version with this name has taken over.
    Version(String),
    Other,
}

pub(super) struct Letter {
    /// Where in the history it was sent.
    pub(super) point: usize,
    pub(super) fingerprint: u64,
    pub(super) body: Vec<u8>,
}

#[derive(Default)]
pub(super) struct Model {
    point: usize,
    pub(super) machine: Option<Machine>,
    /// By the id of each call that went through the log.
    pub(super) results: HashMap<u64, Expected>,
    /// By generation: when each timer that is set should fire in virtual time, and its order.
    pub(super) timers: BTreeMap<u64, (u64, Vec<u8>)>,
    /// What has been sent to each reliable mailbox.
    pub(super) letters: HashMap<String, Vec<Letter>>,
    /// The order of the first timer that has fired early, and by how much.
    pub(super) early_timer: Option<(Vec<u8>, u64)>,
    /// How far the first handler whose `now` was too late was ahead of the right clocks.
    pub(super) lead: Option<u64>,
    outputs: Batch,
}

/// The answer to a call that has failed. If it has reached a limit, only the error's code: the model is compiled without the service's
/// module, so it can reach that limit at another place.
pub(super) fn comparable_failure(answer: &[u8]) -> Vec<u8> {
    use ErrorCode::{ArenaFull, CallDepth, OutOfFuel, StateFull};
    let codes = [ArenaFull, CallDepth, OutOfFuel, StateFull].map(|it| it.code().into_bytes());
    let limit = codes.into_iter().find(|code| answer.starts_with(code));
    limit.unwrap_or_else(|| answer.to_vec())
}

fn impossible(why: impl ToString) -> Flaw {
    Flaw::Impossible(why.to_string())
}

impl Model {
    pub(super) fn timer_name(&self, order: &[u8]) -> String {
        let machine = self.machine.as_ref();
        machine.map_or_else(String::new, |machine| {
            label::timer(machine.program(), order)
        })
    }

    /// Goes to a point, from the start if that is not ahead.
    pub(super) fn follow(
        &mut self,
        history: &History,
        target: usize,
        service: &Service,
    ) -> Result<(), Flaw> {
        if !history.includes(target, self.point) {
            *self = Model::default();
        }
        let path = Vec::from_iter(
            history
                .ancestry(target)
                .take_while(|point| *point != self.point),
        );
        for point in path.into_iter().rev() {
            self.point = point;
            match &history.points[point].change {
                Change::Steps(steps) => steps
                    .iter()
                    .try_for_each(|step| self.apply(step, &history.points[point], service))?,
                Change::Switch(switch) => {
                    self.switch(&service.versions[history.points[point].version], switch)?
                }
                Change::Load(generator) => {
                    let machine = self
                        .machine
                        .as_mut()
                        .ok_or_else(|| impossible("a dump without a version was loaded"))?;
                    machine.set_generator(generator).map_err(impossible)?
                }
            }
        }
        Ok(())
    }

    fn switch(&mut self, to: &Version, switch: &Switch) -> Result<(), Flaw> {
        let program = &to.ordinary;
        let options = &switch.options;
        let is_first = self.machine.is_none();
        let mut machine = match self.machine.take() {
            None => Machine::start(ModeName::Plain, program, options).map_err(impossible)?,
            Some(mut old) => {
                // `on upgrade` sees the time of the last commit, which may have been one of the service's own.
                old.set_time(switch.time).map_err(impossible)?;
                let restoring = Restoring::new(
                    ModeName::Plain,
                    program,
                    options,
                    &old.snapshot().map_err(impossible)?,
                );
                restoring.and_then(Restoring::finish).map_err(impossible)?
            }
        };
        machine.set_limits(&switch.limits);
        // A mailbox that a later version makes reliable may already have lost letters.
        let reliable = Marks::of(program).mailboxes;
        self.letters.retain(|owner, _| reliable.contains_key(owner));
        if is_first {
            self.letters
                .extend(reliable.into_keys().map(|owner| (owner, Vec::new())));
        }
        let (armed, before) = (
            machine.armed_timers().map_err(impossible)?,
            std::mem::take(&mut self.timers),
        );
        self.timers.extend(Outputs::new(&armed).filter_map(|order| {
            let generation = Order::parse(order).ok()?.0.now.generation;
            Some((generation, (before.get(&generation)?.0, order.to_vec())))
        }));
        check_invariants(
            self.machine.insert(machine),
            Cause::Version(to.name.clone()),
        )
    }

    /// Converts the state for another version, within the limits that the members have for that. Returns the broken invariant, if any.
    pub(super) fn rehearse(self, to: &Version, switch: &Switch) -> Option<Flaw> {
        let mut old = self.machine?;
        old.set_time(switch.time).ok()?;
        let program = verified(&to.ordinary).ok()?;
        let state = old.into_image().ok()?;
        let rebuilt = Machine::rebuild(
            ModeName::Plain,
            program,
            &switch.options,
            state,
            switch.limits,
        );
        let mut machine = rebuilt.ok()?;
        machine.set_limits(&switch.limits);
        check_invariants(&mut machine, Cause::Other).err()
    }

    fn apply(&mut self, step: &Step, point: &Point, service: &Service) -> Result<(), Flaw> {
        let at = point.at;
        if let (Ok(shift), Some(machine)) = (step.input[..].try_into(), &mut self.machine) {
            return machine
                .shift_time(i64::from_le_bytes(shift))
                .map(drop)
                .map_err(impossible);
        }
        if let (Ok(seed), Some(machine)) = (step.input[..].try_into(), &mut self.machine) {
            return machine
                .reseed(u128::from_le_bytes(seed) as u64)
                .map(drop)
                .map_err(impossible);
        }
        if let Ok((firing, _)) = Order::parse(&step.input)
            && let Some((due, order)) = self.timers.remove(&firing.now.generation)
            && due > at + EARLY
        {
            self.early_timer.get_or_insert((order, due - at));
        }
        if step.time > point.wall_time + LEAD {
            self.lead.get_or_insert(step.time - point.wall_time);
        }
        let expected = self.run(step, service)?;
        if let Some(call) = step.call
            && self.results.insert(call, expected).is_some()
        {
            return Err(Flaw::RanTwice(call));
        }
        let mut caller = Frame::parse(&step.input).ok().map(|frame| frame.sender);
        for output in Outputs::new(&self.outputs.frames) {
            if let Ok(frame) = Frame::parse(output)
                && caller.take_if(|it| *it == frame.destination).is_none()
                && let Some(letters) = self.letters.get_mut(frame.destination)
            {
                letters.push(Letter {
                    point: self.point,
                    fingerprint: frame.fingerprint,
                    body: frame.body.to_vec(),
                });
            }
            let Ok((order, _)) = Order::parse(output) else {
                continue;
            };
            self.timers.remove(&order.before.generation);
            if !order.cancels() {
                let due = at.saturating_add(order.now.deadline.saturating_sub(step.time));
                self.timers
                    .insert(order.now.generation, (due, output.to_vec()));
            }
        }
        self.machine.as_mut().map_or(Ok(()), |machine| {
            check_invariants(machine, step.call.map_or(Cause::Other, Cause::Call))
        })
    }

    /// Runs one step. A read changes nothing.
    pub(super) fn run(&mut self, step: &Step, service: &Service) -> Result<Expected, Flaw> {
        let machine = self
            .machine
            .as_mut()
            .ok_or_else(|| impossible("no version is active"))?;
        let input = Input::new(machine.last_input().0 + 1, step.time, &step.input);
        let end = match step.commits {
            true => Some(machine.handle(input, &mut self.outputs)),
            false => machine.query(input, &mut self.outputs),
        };
        let caller = Frame::parse(&step.input).map_or("", |frame| frame.sender);
        let reply = Outputs::new(&self.outputs.frames)
            .flat_map(Frame::parse)
            .find(|it| it.destination == caller);
        let outcome = match (end, reply) {
            (None, _) => {
                return Err(impossible(
                    "a call that changes the state has bypassed the log",
                ));
            }
            (Some(End::Stopped(why)), _) => return Err(impossible(why)),
            (Some(End::Done), Some(reply)) => {
                return Ok((Outcome::Replied, reply.fingerprint, reply.body.to_vec()));
            }
            (Some(End::Done), None) => Outcome::Silent,
            (Some(End::Unhandled), _) => Outcome::Unhandled,
            (Some(End::Failed(error)), _) => {
                service.remarks.add(format!(
                    "a handler fails at {} with {}: {}",
                    error.place,
                    error.code.code(),
                    error.code
                ));
                let answer = pasc_core::service::failure_answer(machine);
                return Ok((Outcome::Failed, 0, comparable_failure(&answer)));
            }
            (Some(End::Refused(_)), _) => Outcome::Refused,
        };
        Ok((outcome, 0, Vec::new()))
    }
}

fn check_invariants(machine: &mut Machine, cause: Cause) -> Result<(), Flaw> {
    for index in 0..machine.program().handlers.len() {
        if machine.program().handlers[index].kind == HandlerKind::Invariant
            && !machine.holds(HandlerId(index as u32)).map_err(impossible)?
        {
            let name = machine.program().handlers[index].name.clone();
            let state = machine.state().ok();
            let state = state.map(|state| crate::check::state_lines(machine.program(), &state));
            return Err(Flaw::Invariant {
                name,
                cause,
                state: state.unwrap_or_default(),
            });
        }
    }
    Ok(())
}
