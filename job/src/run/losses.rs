//! The doubts that come from the machines: inputs that commit nothing, and caught limits.

use super::{Rejection, World, agreed};

use crate::describe::plan::Delivery;

use crate::schedule::limits;
use pasc_console::exit::{Code, Failed};
use pasc_host::guard::Damaged;
use pasc_traces::doubt::{Cause, Doubt};
use pasc_traces::literal::error_text;
use pasc_traces::phrase;

use pasc_vm::error::{ErrorCode, Refusal};
use pasc_vm::extension::observer;
use pasc_vm::limits::Limits;
use pasc_vm::process::Handled;

impl World<'_> {
    /// Fails the run, or warns.
    pub fn doubt(&mut self, doubt: &Doubt) -> Result<(), Failed> {
        if agreed(&mut self.sides, "a doubt", |side| side.judge(doubt))? {
            self.tell(phrase!("warning: {}", doubt.text()))?;
        }
        Ok(())
    }

    /// The machine may turn a fault into a lost message. A protocol would send that again, but in a run nobody else does.
    pub(super) fn confirm_loss(&mut self, refusal: Option<Refusal>) -> Result<(), Failed> {
        let Some(input) = self.sides.get(1).map(|side| &side.schedule.input) else {
            return Ok(());
        };
        // `debug` and coverage have already seen this input.
        let (is_same, _) =
            observer::collect(|| match self.machines[input.process].run(&input.record) {
                Ok(Handled::Unhandled(_)) => refusal.is_none(),
                again => again.ok() == refusal.map(Handled::Refused) && refusal.is_some(),
            });
        if is_same {
            Ok(())
        } else {
            Err(Damaged("an input").into())
        }
    }

    /// Reports a rejection that nobody has expected.
    #[cold]
    pub(super) fn reject(&mut self, rejection: &Rejection, limits: &Limits) -> Result<(), Failed> {
        let doubt = match rejection {
            Rejection::Refused(refusal) => {
                let finding = format!("refused {}: {refusal}", refusal.code());
                self.schedule().doubt(Cause::Refused, finding)
            }
            Rejection::Failed(error) => {
                let doubt = self.schedule().doubt(Cause::Failed, error_text(error));
                let doubt = doubt.with_hints(limits::hint(error.code, limits));
                if self.schedule().is_end_of_job() {
                    // No setting accepts this, because the whole report would be missing.
                    return agreed(&mut self.sides, "a doubt", |side| {
                        side.tally.add(Cause::Failed);
                        Err(Failed::new(Code::Runtime, doubt.text()))
                    });
                }
                // Once the state is full, every later record may find it so.
                if error.code == ErrorCode::StateFull
                    && self.schedule().plan.policy.allows_everywhere(Cause::Failed)
                    && std::mem::replace(&mut self.was_full, true)
                {
                    self.sides
                        .iter_mut()
                        .for_each(|side| side.tally.count(Cause::Failed));
                    return Ok(());
                }
                doubt
            }
        };
        let is_shown = agreed(&mut self.sides, "a doubt", |side| {
            match side.schedule.plan.delivery {
                // A test goes on, so that it can save the error as expected.
                Delivery::Withhold => Ok(side.tally.add(doubt.cause)),
                Delivery::Commit | Delivery::Print | Delivery::Keep => side.judge(&doubt),
            }
        })?;
        let is_allowed = self.schedule().plan.policy.allows(&doubt);
        let code = if is_allowed {
            Code::Done
        } else {
            doubt.cause.code()
        };
        self.code = self.code.max(code);
        if is_shown {
            let severity = if code == Code::Done {
                "warning"
            } else {
                "error"
            };
            self.tell(phrase!("{severity}: {}", doubt.text()))?;
        }
        Ok(())
    }

    #[cold]
    pub(super) fn doubt_caught_limit(
        &mut self,
        code: ErrorCode,
        limits: &Limits,
    ) -> Result<(), Failed> {
        let finding = format!("an `attempt` skipped its work, because {code}");
        let doubt = self.schedule().doubt(Cause::CaughtLimit, finding);
        self.doubt(&doubt.with_hints(limits::hint(code, limits)))
    }
}
