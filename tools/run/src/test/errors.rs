//! Decides which runtime errors a test expects.
//!
//! `expect error` is about the step before it. It looks past `let` steps that do not read the state, and such a `let` may
//! also leave its error to the next step that computes a value, if that is an `assert` before an `expect error`.
//! A variable whose `let` failed has no value, and a step that uses it fails the test.

use super::probes::Probed;
use super::runner::{Runner, Stepped, broken};
use pasc_console::exit::Code;
use pasc_lang::testing::{Action, Expected, Operand, ProbeId, Step};
use pasc_vm::Value;
use pasc_vm::error::ErrorCode;
use pasc_vm::process::Failure;

/// What follows a step in its block.
#[derive(Clone, Copy)]
pub(super) struct Rest<'a> {
    pub(super) steps: &'a [Step],
    /// Whether `expect error` follows the block.
    pub(super) last_may_fail: bool,
}

impl Rest<'_> {
    pub(super) fn expects_error(self) -> bool {
        let mut actions = self.steps.iter().map(|step| &step.action);
        match actions.find(|action| !matches!(action, Action::Evaluate(..))) {
            Some(action) => matches!(action, Action::ExpectError(..)),
            None => self.last_may_fail,
        }
    }

    /// Whether the next step that computes a value is an `assert` that is expected to have an error.
    fn expects_error_of_assert(self) -> bool {
        let Some(index) = self.steps.iter().position(|step| computes(&step.action)) else {
            return false;
        };
        let steps = &self.steps[index + 1..];
        matches!(self.steps[index].action, Action::Assert(_))
            && Rest { steps, ..self }.expects_error()
    }
}

/// Whether a step computes a value, unless it is a `let` that does not read the state.
fn computes(action: &Action) -> bool {
    let has_probe = |expected: &Expected| {
        expected.probe.is_some() || matches!(expected.to, Some(Operand::Computed(_)))
    };
    match action {
        Action::Start
        | Action::End
        | Action::Advance(Operand::Constant(_))
        | Action::ExpectNothing
        | Action::ExpectError(..)
        | Action::Evaluate(..) => false,
        Action::Expect(expected, _) => has_probe(expected),
        Action::ExpectUnordered(expected) => expected.iter().any(has_probe),
        _ => true,
    }
}

impl<'a> Runner<'a, '_> {
    /// Runs a `let` whose value later probes compute again.
    pub(super) fn evaluate(&mut self, name: &'a str, probe: ProbeId, rest: Rest) -> Stepped {
        if self.follows_from_error(probe) {
            self.missing.push(name);
            return Ok(());
        }
        let has_value = match self.try_probe(probe)? {
            Err(Failure::Error(error)) if !self.takes_error() && rest.expects_error_of_assert() => {
                self.deferred.get_or_insert(error);
                false
            }
            probed => self.unless_expected(probed)?.is_some(),
        };
        self.missing.extend((!has_value).then_some(name));
        Ok(())
    }

    /// The values that a probe gives, or `None` after an expected error.
    pub(super) fn try_values(&mut self, probe: ProbeId) -> Stepped<Option<Vec<Value>>> {
        if self.error.is_some() && self.missing_variable(probe).is_some() {
            return Ok(None);
        }
        let probed = self.try_probe(probe)?;
        let Some((_, output)) = self.unless_expected(probed)? else {
            return Ok(None);
        };
        let values = self.decode(&output)?.into_iter();
        Ok(Some(values.map(|(_, value)| value).collect()))
    }

    /// Keeps a runtime error for the `expect error` that follows. Any other failure ends the test.
    pub(super) fn unless_expected(
        &mut self,
        probed: Result<Probed, Failure>,
    ) -> Stepped<Option<Probed>> {
        match probed {
            Err(Failure::Error(error)) if self.takes_error() => {
                self.error = Some(error);
                Ok(None)
            }
            probed => probed.map(Some).map_err(broken),
        }
    }

    /// Whether an `expect error` follows that has no error to check yet.
    pub(super) fn takes_error(&self) -> bool {
        self.may_fail && self.error.is_none()
    }

    /// A variable without a value that the probe uses.
    pub(super) fn missing_variable(&self, probe: ProbeId) -> Option<&'a str> {
        let mut used = self.script.uses(probe).iter().map(String::as_str);
        used.find(|name| self.missing.contains(name))
    }

    /// Whether the probe cannot run because of an error that an `expect error` checks.
    fn follows_from_error(&self, probe: ProbeId) -> bool {
        (self.error.is_some() || self.deferred.is_some()) && self.missing_variable(probe).is_some()
    }

    pub(super) fn expect_error(&mut self, code: Option<ErrorCode>, part: &str) -> Stepped {
        let is_meant = |caught: ErrorCode| {
            code.is_none_or(|it| it == caught) && caught.to_string().contains(part)
        };
        if self.caught.take().is_some_and(is_meant) && self.error.is_none() {
            return Ok(());
        }
        let got = match self.error.take() {
            Some(error)
                if code.is_none_or(|it| it == error.code)
                    && format!("{}: {}", error.code, error.values.join(", ")).contains(part) =>
            {
                return Ok(());
            }
            Some(error) => pasc_traces::literal::error_text(&error),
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
}
