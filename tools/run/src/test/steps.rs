//! Follows the script of a test through its loops, branches and setups, and checks its assertions.

use super::errors::Rest;
use super::runner::{Runner, Stepped, broken};
use crate::message;
use pasc_console::exit::Code;
use pasc_console::report::grouped;
use pasc_lang::Span;
use pasc_lang::testing::{Action, Assertion, Assignment, Branch, Operand, ProbeId, Setup, Step};
use pasc_traces::literal::literal;
use pasc_vm::Value;
use pasc_vm::timer::start_input;
use pasc_vm::types::Type;

/// The most turns of all loops of one test. Nested loops could otherwise run for days.
const MAX_TURNS: usize = 2_000_000;

/// The error has the step that failed.
type Followed = Result<(), (Span, (Code, String))>;

impl<'a> Runner<'a, '_> {
    pub(super) fn steps(&mut self, steps: &'a [Step]) -> Followed {
        // `expect error` after a loop, an `if` or the call of a setup is about the last step inside.
        let last_may_fail = self.may_fail;
        let deferred = self.deferred.take();
        for (index, step) in steps.iter().enumerate() {
            let rest = Rest {
                steps: &steps[index + 1..],
                last_may_fail,
            };
            self.may_fail = rest.expects_error();
            let mut span = step.span;
            // Only a loop runs its steps again. Of any other block, the steps inside say what is left.
            let is_block = matches!(step.action, Action::If(..) | Action::Call(..));
            self.later.push(&steps[index + usize::from(is_block)..]);
            self.step(&step.action, rest, &mut span)
                .map_err(|why| (span, why))?;
            self.later.pop();
            if self.holds_own && self.could_take(&step.action) {
                self.later.push(rest.steps);
                self.handle_own(0).map_err(|why| (span, why))?;
                self.later.pop();
            }
        }
        self.may_fail = last_may_fail;
        self.deferred = deferred;
        Ok(())
    }

    /// Whether messages to `self` may have been left waiting for this step.
    fn could_take(&self, action: &Action) -> bool {
        use Action::{Expect, ExpectUnordered, For, If, Skip, SkipUntil};
        matches!(
            action,
            Expect(..) | ExpectUnordered(_) | Skip(_) | SkipUntil(_) | If(..) | For(..)
        )
    }

    /// The steps of a loop or branch, whose variables end with them.
    fn block(&mut self, steps: &'a [Step]) -> Followed {
        let missing = self.missing.len();
        self.steps(steps)?;
        self.missing.truncate(missing);
        Ok(())
    }

    /// If a step inside a loop or branch fails, `span` becomes that of the inner step.
    fn step(&mut self, action: &'a Action, rest: Rest, span: &mut Span) -> Stepped {
        match action {
            Action::Start => self.handle(&start_input())?,
            Action::End => self.end()?,
            Action::Send(probe, from) => self.send(*probe, from)?,
            Action::Advance(Operand::Constant(micros)) => self.advance(*micros)?,
            Action::Advance(Operand::Computed(probe)) => match self.value(*probe)?.1 {
                Value::Duration(micros @ 0..) => self.advance(micros as u64)?,
                _ => {
                    return Err((
                        Code::Found,
                        "`advance` needs a duration that is not negative".to_owned(),
                    ));
                }
            },
            Action::Expect(expected, name) => {
                let output = self.expect(expected)?;
                let bound = name
                    .as_deref()
                    .and_then(|name| Some((name, message::decode(self.program, &output)?.1)));
                self.variables.extend(bound);
            }
            Action::ExpectUnordered(expected) => self.expect_unordered(expected)?,
            Action::ExpectNothing => self.expect_nothing()?,
            Action::SkipAll => self.skip_all(),
            Action::Skip(expected) => self.skip(expected)?,
            Action::SkipUntil(expected) => self.skip_until(expected)?,
            Action::ExpectError(code, text) => self.expect_error(*code, text)?,
            Action::Assert(assertion) => self.assert(assertion)?,
            Action::Debug(probe) => _ = self.probe(*probe)?,
            Action::Evaluate(name, probe) => self.evaluate(name, *probe, rest)?,
            Action::Assign(assignment) => self.assign(assignment)?,
            Action::Refuse(reason) => return Err((Code::Found, reason.clone())),
            Action::For(probe, body) => self.repeat(*probe, body, span)?,
            Action::If(branches, otherwise) => {
                let steps = self.choose(branches, span)?.unwrap_or(otherwise);
                if let Err((inner, why)) = self.block(steps) {
                    *span = inner;
                    return Err(why);
                }
            }
            Action::Call(setup, arguments, name) => match (name, self.call(setup, *arguments)?) {
                (Some(name), Some(result)) => _ = self.variables.insert(name, result),
                _ => self.missing.extend(name.as_deref()),
            },
        }
        Ok(())
    }

    fn assign(&mut self, assignment: &'a Assignment) -> Stepped {
        let Some(values) = self.try_values(assignment.probe)? else {
            self.missing.extend(assignment.declared.as_deref());
            return Ok(());
        };
        let names = assignment.declared.iter().chain(&assignment.changed);
        self.variables.extend(names.map(String::as_str).zip(values));
        Ok(())
    }

    /// The steps of the first branch whose conditions hold.
    fn choose(&mut self, branches: &'a [Branch], span: &mut Span) -> Stepped<Option<&'a [Step]>> {
        for branch in branches {
            *span = branch.span;
            let (_, output) = self.probe(branch.probe)?;
            if !output.is_empty() {
                let values = self.decode(&output)?.into_iter().map(|(_, value)| value);
                let names = branch.bound.iter().map(String::as_str);
                self.variables.extend(names.zip(values));
                return Ok(Some(&branch.steps));
            }
        }
        Ok(None)
    }

    fn repeat(&mut self, probe: ProbeId, body: &'a [Step], span: &mut Span) -> Stepped {
        let too_long = |(code, text): (Code, String)| {
            let note = format!(
                "a test computes all turns of a loop before the first one runs, and its loops may have {} turns in all",
                grouped(MAX_TURNS as u64)
            );
            (code, format!("{text}\n   = {note}"))
        };
        let (types, (ty, turns)) = (&self.program.types, self.value(probe).map_err(too_long)?);
        let (Some(Type::List { element }), Value::List(turns)) = (types.get(ty), turns) else {
            unreachable!("the probe of a loop gives a list")
        };
        self.turns += turns.len();
        if self.turns > MAX_TURNS {
            let text = format!(
                "the loops of this test have more than {} turns in all; use smaller ranges, or split the test",
                grouped(MAX_TURNS as u64)
            );
            return Err((Code::Found, text));
        }
        for turn in turns {
            let Value::Record(values) = turn else {
                unreachable!("a turn is a record")
            };
            let variables = types
                .fields(*element)
                .iter()
                .zip(&values)
                .filter(|it| it.0.name != "_");
            self.variables.extend(
                variables
                    .clone()
                    .map(|(field, value)| (field.name.as_str(), value.clone())),
            );
            if let Err((inner, (code, mut text))) = self.block(body) {
                text.extend(variables.map(|(field, value)| {
                    format!(
                        "\n   = with {} = {}",
                        field.name,
                        literal(types, field.ty, value)
                    )
                }));
                *span = inner;
                return Err((code, text));
            }
        }
        Ok(())
    }

    /// Returns the setup's result, unless it has none or an expected error prevents it.
    fn call(&mut self, setup: &'a Setup, arguments: ProbeId) -> Stepped<Option<Value>> {
        let Some(arguments) = self.try_values(arguments)? else {
            return Ok(None);
        };
        let own = setup
            .parameters
            .iter()
            .map(String::as_str)
            .zip(arguments)
            .collect();
        let outer = std::mem::replace(&mut self.variables, own);
        let missing = std::mem::take(&mut self.missing);
        if let Err((Span { start, .. }, (code, text))) = self.steps(&setup.steps) {
            let (debug, name) = (&self.program.debug, &setup.name);
            let (file, line, step) = (
                debug.file_at(start),
                debug.line_and_column(start).0,
                debug.line_at(start).trim(),
            );
            return Err((
                code,
                format!("{text}\n   = in `{name}` at {file}:{line}: {step}"),
            ));
        }
        let result = match setup.result {
            Some(probe) => self.try_values(probe)?,
            None => None,
        };
        self.variables = outer;
        self.missing = missing;
        Ok(result.and_then(|mut values| values.pop()))
    }

    fn assert(&mut self, assertion: &Assertion) -> Stepped {
        if self.holds(assertion.probe)? {
            return Ok(());
        }
        let mut text = format!("`{}` does not hold", assertion.text);
        if let Some(message) = assertion.message {
            text += &format!(": {}", self.text(message)?);
        }
        let explained = assertion
            .sides
            .and_then(|it| self.values(it).ok())
            .unwrap_or_default();
        if let [(_, Value::Text(condition)), sides @ ..] = &explained[..] {
            if *condition != assertion.text {
                text += &format!("\n   = `{condition}` is false");
            }
            for (side, (ty, value)) in [" left", "right"].iter().zip(sides) {
                text += &format!(
                    "\n   = {side}: {}",
                    literal(&self.program.types, *ty, value)
                );
            }
        }
        if self.holds_own && (0..self.waiting.len()).any(|index| self.own_message(index).is_some())
        {
            text += "\n   = a message to `self` has not run, because a later `expect` or `skip` can take it";
        }
        let state = self.process.state_lines().map_err(broken)?;
        Err((
            Code::Found,
            format!("{text}\n{state}").trim_end().to_owned(),
        ))
    }
}
