//! Runs the steps of a test, and writes down what each input did.

use pasc_lang::Trees;
use pasc_lang::tree::*;
use pasc_vm::error::ErrorCode;

use super::names::Local;
use super::process::{Evaluator, Input, World};
use super::value::Value;
use super::{Result, Stop};

/// What firing a timer costs of the budget of one `advance`.
const STEPS_PER_FIRING: usize = 500;

/// The cost from which a value counts as large.
const LARGE_VALUE: usize = 300;

/// One input, and the process after it.
pub(crate) struct Turn {
    /// The number of the test's step that caused it.
    pub(crate) step: usize,
    pub(crate) now: i64,
    pub(crate) input: Input,
    pub(crate) error: Option<ErrorCode>,
    pub(crate) world: World,
    /// Whether the process has built a value whose copies could reach a limit. Copies are free for the evaluator.
    pub(crate) has_large_values: bool,
    /// The title of each invariant that has a specified result, and that result.
    pub(crate) invariants: Vec<(String, std::result::Result<bool, ErrorCode>)>,
}

#[derive(Default)]
pub(crate) struct Transcript {
    pub(crate) own_address: String,
    pub(crate) params: Vec<(String, Value)>,
    /// The names of the variables in [`World::state`].
    pub(crate) variables: Vec<String>,
    /// The process before the first input; `None` if it does not start.
    pub(crate) initial: Option<World>,
    pub(crate) turns: Vec<Turn>,
    /// Why inputs were left out. Such a message has no effect, and such a timer ends the test.
    pub(crate) unspecified: Vec<&'static str>,
    /// The first step that makes the test fail.
    pub(crate) failed_step: Option<usize>,
}

struct Runner<'p> {
    evaluator: Evaluator<'p>,
    budget: usize,
    transcript: Transcript,
    /// The outputs that no `expect` has checked yet.
    unchecked: Vec<(Value, Value)>,
    /// The runtime errors that no `expect error` has checked yet, with their steps.
    errors: Vec<(usize, ErrorCode)>,
    /// What the last setup returned.
    returned: Value,
    /// The names of the variables that were declared with `var`.
    vars: Vec<&'p str>,
}

/// Runs all steps, even after one has failed. `budget` is the number of evaluation steps for each input.
pub(crate) fn run_test(trees: &Trees, test: &Test, own_address: &str, budget: usize) -> Transcript {
    let mut runner = Runner {
        evaluator: Evaluator::new(trees, own_address, budget),
        budget,
        transcript: Transcript::default(),
        unchecked: Vec::new(),
        errors: Vec::new(),
        returned: Value::Nothing,
        vars: Vec::new(),
    };
    if let Err(Stop::Unspecified(reason)) = runner.run(test) {
        runner.transcript.unspecified.push(reason);
    }
    runner.transcript
}

impl<'p> Runner<'p> {
    fn run(&mut self, test: &'p Test) -> Result<()> {
        let (evaluator, transcript) = (&mut self.evaluator, &mut self.transcript);
        let started = evaluator.initialise(test);
        let name = |it: &(usize, &Variable)| it.1.name.text.clone();
        let params = evaluator.declared.params.iter().map(name);
        transcript.params = params.zip(evaluator.params.clone()).collect();
        transcript.variables = evaluator.declared.state.iter().map(name).collect();
        transcript.own_address = evaluator.own_address.to_text();
        started?;
        transcript.initial = Some(evaluator.world.clone());
        self.steps(&test.steps, None)?;
        self.fail_on_errors();
        Ok(())
    }

    fn fail_on_errors(&mut self) {
        for (step, _) in self.errors.drain(..) {
            self.transcript.failed_step.get_or_insert(step);
        }
    }

    /// The steps in a loop or setup count as the `outer` step of the test.
    fn steps(&mut self, steps: &'p [Step], outer: Option<usize>) -> Result<()> {
        let expects_error = |step: &Step| matches!(step.kind, StepKind::ExpectError { .. });
        for (index, step) in steps.iter().map(|step| &step.kind).enumerate() {
            let number = outer.unwrap_or(index);
            let rest = &steps[index + 1..];
            if !matches!(step, StepKind::ExpectError { .. } | StepKind::Let(_)) {
                self.fail_on_errors();
            }
            self.evaluator.steps_left = self.budget;
            let before = self.evaluator.locals.clone();
            let result = self.step(number, step);
            // A step that fails changes no variable, even if it has added the key of an entry.
            if matches!(result, Err(Stop::Error(_))) && matches!(step, StepKind::Assign(_)) {
                self.evaluator.locals = before;
            }
            self.receive_vars();
            match result {
                Ok(true) => {}
                // Later steps cannot run without the variable.
                Err(Stop::Error(_))
                    if matches!(step, StepKind::Let(_))
                        && !rest.first().is_some_and(expects_error) =>
                {
                    if outer.is_some() || rest.iter().any(expects_error) {
                        return Err(Stop::Unspecified("a later step may report a failed `let`"));
                    }
                    self.transcript.failed_step.get_or_insert(number);
                    return Err(Stop::Break);
                }
                Err(Stop::Error(code)) => self.errors.push((number, code)),
                Ok(false) => {
                    self.transcript.failed_step.get_or_insert(number);
                }
                Err(Stop::Unspecified(reason))
                    if matches!(
                        step,
                        StepKind::Start
                            | StepKind::End
                            | StepKind::Send { .. }
                            | StepKind::Assert(_)
                            | StepKind::Expect { .. }
                            | StepKind::ExpectUnordered(_)
                            | StepKind::ExpectNothing
                    ) =>
                {
                    self.transcript.unspecified.push(reason);
                }
                Err(stop) => return Err(stop),
            }
        }
        Ok(())
    }

    /// Between two steps, the value of a `var` passes through a message.
    fn receive_vars(&mut self) {
        for (name, local) in &mut self.evaluator.locals {
            if let Local::Value(value) = local
                && self.vars.iter().any(|var| std::ptr::eq(*var, *name))
            {
                *value = value.received();
            }
        }
    }

    fn declare(&mut self, name: &'p Name, value: Value, changeable: bool) {
        if changeable && !self.vars.iter().any(|var| std::ptr::eq(*var, &*name.text)) {
            self.vars.push(&name.text);
        }
        self.evaluator
            .locals
            .push((&name.text, Local::Value(value)));
    }

    /// Runs the steps of the first branch whose conditions hold.
    fn branch(
        &mut self,
        number: usize,
        branches: &'p [Branch],
        otherwise: &'p [Step],
    ) -> Result<()> {
        let outer = self.evaluator.locals.len();
        let mut chosen = otherwise;
        for branch in branches {
            if self.evaluator.all_hold(&branch.conditions)? {
                chosen = &branch.steps;
                break;
            }
            self.evaluator.locals.truncate(outer);
        }
        for (_, local) in &mut self.evaluator.locals[outer..] {
            if let Local::Value(value) = local {
                *value = value.received();
            }
        }
        self.steps(chosen, Some(number))?;
        self.evaluator.locals.truncate(outer);
        Ok(())
    }

    /// Whether the step succeeds.
    fn step(&mut self, number: usize, step: &'p StepKind) -> Result<bool> {
        match step {
            StepKind::Bind {
                changeable,
                name,
                message,
                to,
            } => {
                let next = self.unchecked.first().map(|it| it.1.received());
                // Later steps cannot run without the variable.
                if !self.expect(&[(message, to.as_ref())])? {
                    self.transcript.failed_step.get_or_insert(number);
                    return Err(Stop::Break);
                }
                self.declare(name, next.unwrap(), *changeable);
            }
            // The evaluator knows only the codes of errors.
            StepKind::ExpectError { code, .. } => {
                return Ok(self
                    .errors
                    .pop()
                    .is_some_and(|it| code.as_ref().is_none_or(|code| it.1.code() == code.text)));
            }
            StepKind::For(clause, body) => {
                let (outer, mut turns) = (self.evaluator.locals.len(), Vec::new());
                self.evaluator.each(clause, |it| {
                    turns.push(it.locals[outer..].to_vec());
                    Ok(true)
                })?;
                for turn in turns {
                    self.evaluator.locals.extend(turn);
                    self.steps(body, Some(number))?;
                    self.evaluator.locals.truncate(outer);
                }
            }
            StepKind::If(branches, otherwise) => self.branch(number, branches, otherwise)?,
            StepKind::Assign(statement) => _ = self.evaluator.statement(statement)?,
            StepKind::SkipAll => self.unchecked.clear(),
            StepKind::Skip(message, to) => {
                let matching = self.matching(message, to.as_ref(), self.unchecked.len())?;
                for index in matching.into_iter().rev() {
                    self.unchecked.remove(index);
                }
            }
            StepKind::SkipUntil(message, to) => {
                let matching = self.matching(message, to.as_ref(), self.unchecked.len())?;
                let Some(&first) = matching.first() else {
                    return Ok(false);
                };
                self.unchecked.drain(..first);
            }
            StepKind::Call(call) => _ = self.value(number, call)?,
            StepKind::Return(value) => self.returned = self.evaluator.expr(value)?.received(),
            _ => return self.simple_step(number, step),
        }
        Ok(true)
    }

    /// The setup that an expression calls, with its module and the arguments.
    fn setup(&self, call: &'p Expr) -> Option<(usize, &'p Setup, &'p [Expr])> {
        let (module, name, arguments) = match &call.kind {
            ExprKind::Call(name, arguments) => (self.evaluator.module, name, arguments),
            ExprKind::Method(base, name, arguments) => {
                (self.evaluator.module_named(base)?, name, arguments)
            }
            _ => return None,
        };
        self.evaluator.trees.files[module]
            .program
            .items
            .iter()
            .find_map(|item| match &item.kind {
                ItemKind::Setup(setup) if setup.name.text == name.text => {
                    Some((module, setup, &arguments[..]))
                }
                _ => None,
            })
    }

    /// Runs a setup, or evaluates any other expression.
    fn value(&mut self, number: usize, call: &'p Expr) -> Result {
        let Some((module, setup, arguments)) = self.setup(call) else {
            return self.evaluator.expr(call);
        };
        let arguments = setup.parameters.iter().zip(self.evaluator.all(arguments)?);
        let locals =
            arguments.map(|(it, value)| (it.0.text.as_str(), Local::Value(value.received())));
        let outer = (
            std::mem::replace(&mut self.evaluator.locals, locals.collect()),
            std::mem::replace(&mut self.evaluator.module, module),
        );
        self.steps(&setup.steps, Some(number))?;
        (self.evaluator.locals, self.evaluator.module) = outer;
        Ok(self.returned.clone())
    }

    fn simple_step(&mut self, number: usize, step: &'p StepKind) -> Result<bool> {
        let evaluator = &mut self.evaluator;
        match step {
            StepKind::Start => self.input(number, Input::Start),
            StepKind::End => self.input(number, Input::End),
            StepKind::Send { message, from } => {
                let (message, from) = (evaluator.record(message)?, evaluator.expr(from)?);
                self.input(number, Input::Message { message, from })
            }
            StepKind::Advance(by) => {
                let end = evaluator.now + evaluator.expr(by)?.int();
                self.advance(number, end)
            }
            StepKind::Let(binding) => {
                let value = self.value(number, &binding.value)?;
                self.declare(&binding.name, value, binding.changeable);
                Ok(true)
            }
            StepKind::Assert(condition) => evaluator.holds(Some(condition.parts().0)),
            StepKind::ExpectNothing => Ok(self.unchecked.is_empty()),
            StepKind::Expect { message, to } => self.expect(&[(message, to.as_ref())]),
            StepKind::ExpectUnordered(all) => self.expect(
                &all.iter()
                    .map(|it| (&it.0, it.1.as_ref()))
                    .collect::<Vec<_>>(),
            ),
            _ => panic!("unexpected step: {step:?}"),
        }
    }

    /// Whether all invariants hold after the input.
    fn input(&mut self, step: usize, input: Input) -> Result<bool> {
        self.evaluator.steps_left = self.budget;
        let error = match self.evaluator.handle(&input) {
            Ok(()) => None,
            Err(Stop::Error(code)) => Some(code),
            Err(stop) => return Err(stop),
        };
        self.evaluator.steps_left = self.budget;
        let invariants = self.evaluator.invariants().into_iter();
        let invariants = invariants.filter_map(|(title, holds)| match holds {
            Ok(holds) => Some((title.to_string(), Ok(holds))),
            Err(Stop::Error(code)) => Some((title.to_string(), Err(code))),
            Err(_) => None,
        });
        let turn = Turn {
            step,
            now: self.evaluator.now,
            input,
            error,
            world: self.evaluator.world.clone(),
            has_large_values: self.evaluator.largest > LARGE_VALUE,
            invariants: invariants.collect(),
        };
        self.errors.extend(error.map(|it| (step, it)));
        let succeeds = turn.invariants.iter().all(|it| it.1 == Ok(true));
        self.unchecked.extend_from_slice(&turn.world.outputs);
        self.transcript.turns.push(turn);
        Ok(succeeds)
    }

    /// Fires timers in the order of their deadlines. Of two with the same deadline, the one that was set first fires first.
    fn advance(&mut self, step: usize, end: i64) -> Result<bool> {
        let mut succeeds = true;
        for _ in 0..self.budget / STEPS_PER_FIRING {
            let timers = self.evaluator.world.timers.iter_mut();
            let due = timers.filter(|it| it.deadline <= end && !it.has_failed);
            let Some(timer) = due.min_by_key(|it| it.deadline) else {
                self.evaluator.now = end;
                return Ok(succeeds);
            };
            // If the handler succeeds, this timer is gone.
            timer.has_failed = true;
            self.evaluator.now = timer.deadline;
            let input = Input::Timer(timer.clone());
            succeeds &= self.input(step, input)?;
        }
        Err(Stop::Unspecified("too much work"))
    }

    /// Whether the next outputs are the expected ones, in any order.
    fn expect(&mut self, expected: &[(&'p Literal, Option<&'p Expr>)]) -> Result<bool> {
        let count = expected.len().min(self.unchecked.len());
        let candidates = expected
            .iter()
            .map(|(literal, to)| self.matching(literal, *to, count));
        let candidates = candidates.collect::<Result<Vec<_>>>();
        self.unchecked.drain(..count);
        Ok(can_assign(&candidates?, &[]))
    }

    /// The positions of the outputs that match, among the next `count`.
    fn matching(
        &mut self,
        literal: &'p Literal,
        to: Option<&'p Expr>,
        count: usize,
    ) -> Result<Vec<usize>> {
        let wanted = self.evaluator.record(literal)?;
        let to = self.evaluator.optional(to)?;
        let fits = |(receiver, message): &(Value, Value)| {
            let fields = literal.fields.iter();
            let mut fields = fields.map(|(name, _)| wanted.field(&name.text));
            to.as_ref().is_none_or(|to| to == receiver)
                && message.parts().0.name == literal.name.text
                && fields.all(|at| message.parts().1[at] == wanted.parts().1[at])
        };
        Ok((0..count).filter(|at| fits(&self.unchecked[*at])).collect())
    }
}

/// Whether each list of candidates can get one of its own that is not taken.
fn can_assign(candidates: &[Vec<usize>], taken: &[usize]) -> bool {
    let Some((first, rest)) = candidates.split_first() else {
        return true;
    };
    let mut free = first.iter().filter(|it| !taken.contains(it));
    free.any(|it| can_assign(rest, &[taken, &[*it]].concat()))
}
