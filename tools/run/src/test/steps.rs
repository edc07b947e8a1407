//! Follows the script of a test through its loops and setups, and checks its assertions and expected errors.

use super::runner::{Runner, Stepped, broken};
use crate::literal::literal;
use crate::message;
use pasc_console::exit::Code;
use pasc_console::report::grouped;
use pasc_lang::Span;
use pasc_lang::testing::{Action, Assertion, Operand, ProbeId, Setup, Step};
use pasc_vm::Value;
use pasc_vm::error::ErrorCode;
use pasc_vm::timer::start_input;
use pasc_vm::types::Type;

/// The most turns of all loops of one test. Nested loops could otherwise run for days.
const MAX_TURNS: usize = 2_000_000;

/// The error has the step that failed.
type Followed = Result<(), (Span, (Code, String))>;

impl<'a> Runner<'a, '_> {
    pub(super) fn steps(&mut self, steps: &'a [Step]) -> Followed {
        // `expect error` after the call of a setup is about the setup's last step.
        let last_may_fail = self.may_fail;
        for (index, step) in steps.iter().enumerate() {
            self.may_fail = steps.get(index + 1).map_or(last_may_fail, |it| {
                matches!(it.action, Action::ExpectError(..))
            });
            let mut span = step.span;
            self.step(&step.action, &mut span)
                .map_err(|why| (span, why))?;
        }
        self.may_fail = last_may_fail;
        Ok(())
    }

    /// If a step inside a loop fails, `span` becomes that of the inner step.
    fn step(&mut self, action: &'a Action, span: &mut Span) -> Stepped {
        match action {
            Action::Start => self.handle(&start_input())?,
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
            Action::ExpectError(code, text) => self.expect_error(*code, text)?,
            Action::Assert(assertion) => self.assert(assertion)?,
            Action::Debug(probe) => _ = self.probe(*probe)?,
            Action::Let(name, probe) => {
                let (_, value) = self.value(*probe)?;
                self.variables.insert(name, value);
            }
            Action::For(probe, body) => self.repeat(*probe, body, span)?,
            Action::Call(setup, arguments, name) => {
                let result = self.call(setup, *arguments)?;
                self.variables.extend(name.as_deref().zip(result));
            }
        }
        Ok(())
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
            if let Err((inner, (code, mut text))) = self.steps(body) {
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

    fn call(&mut self, setup: &'a Setup, arguments: ProbeId) -> Stepped<Option<Value>> {
        let arguments = self.values(arguments)?.into_iter().map(|it| it.1);
        let own = setup
            .parameters
            .iter()
            .map(String::as_str)
            .zip(arguments)
            .collect();
        let outer = std::mem::replace(&mut self.variables, own);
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
        let result = setup.result.map(|it| self.value(it)).transpose()?;
        self.variables = outer;
        Ok(result.map(|it| it.1))
    }

    fn expect_error(&mut self, code: Option<ErrorCode>, part: &str) -> Stepped {
        let got = match self.error.take() {
            Some(error)
                if code.is_none_or(|it| it == error.code)
                    && format!("{}: {}", error.code, error.values.join(", ")).contains(part) =>
            {
                return Ok(());
            }
            Some(error) => error.to_string(),
            None => "none in the step before".to_owned(),
        };
        let code = code.map_or(String::new(), |it| format!(" {}", it.code()));
        let part = if part.is_empty() {
            String::new()
        } else {
            format!(" with {part:?}")
        };
        Err((
            Code::Found,
            format!("expected a runtime error{code}{part}\n     got {got}"),
        ))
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
        let state = self.process.state_lines().map_err(broken)?;
        Err((
            Code::Found,
            format!("{text}\n{state}").trim_end().to_owned(),
        ))
    }
}
