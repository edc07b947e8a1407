//! A message to `self` is handled at once, as in a run, unless a later step of the test can take it with `expect` or `skip`.

use super::runner::{Runner, Stepped};
use pasc_console::exit::Code;
use pasc_job::run::machine::MAX_CONSEQUENCES;
use pasc_lang::testing::{Action, Expected, Operand, Step};
use pasc_vm::frame::Frame;
use pasc_vm::program::MessageId;

impl Runner<'_, '_> {
    /// The type of a waiting output, if it is for the process itself.
    pub(super) fn own_message(&self, index: usize) -> Option<MessageId> {
        let frame = Frame::parse(self.waiting.get(index)?).ok()?;
        let message = self.program.find_fingerprint(frame.fingerprint);
        message.filter(|_| frame.destination == self.own)
    }

    /// Handles those that no step is going to take, from this waiting output on.
    pub(super) fn handle_own(&mut self, mut index: usize) -> Stepped {
        self.holds_own &= index > 0;
        while index < self.waiting.len() {
            match self.own_message(index) {
                Some(message) if !self.later.iter().any(|steps| self.takes(steps, message)) => {
                    self.handle_waiting(index)?;
                }
                own => {
                    self.holds_own |= own.is_some();
                    index += 1;
                }
            }
        }
        Ok(())
    }

    /// Before a step that compares the next outputs with these: handles the ones that are in its way.
    pub(super) fn make_way(&mut self, expected: &[Expected]) -> Stepped {
        while self.holds_own {
            let is_in_way = |index: &usize| {
                let own = self.own_message(*index);
                own.is_some_and(|own| !expected.iter().any(|it| self.names(it, own)))
            };
            let Some(index) = (0..expected.len().max(1)).find(is_in_way) else {
                break;
            };
            self.handle_early(index)?;
        }
        Ok(())
    }

    /// Handles one that was left waiting for a later step, which the test would not reach otherwise.
    pub(super) fn handle_early(&mut self, index: usize) -> Stepped {
        let others = self.waiting.len() - 1;
        self.handle_waiting(index)?;
        self.handle_own(others)
    }

    fn handle_waiting(&mut self, index: usize) -> Stepped {
        self.own_messages += 1;
        if self.own_messages > MAX_CONSEQUENCES {
            let text =
                format!("stopped after {MAX_CONSEQUENCES} messages to `self`; there may be no end");
            return Err((Code::Found, text));
        }
        let frame = self.waiting.remove(index).unwrap_or_default();
        self.handle_one(&frame)
    }

    fn names(&self, expected: &Expected, message: MessageId) -> bool {
        let is_for_other = matches!(&expected.to, Some(Operand::Constant(to)) if to != self.own);
        expected.message == message && !is_for_other
    }

    fn takes(&self, steps: &[Step], message: MessageId) -> bool {
        steps.iter().any(|step| match &step.action {
            Action::SkipAll | Action::SkipUntil(_) => true,
            Action::Expect(expected, _) | Action::Skip(expected) => self.names(expected, message),
            Action::ExpectUnordered(all) => all.iter().any(|it| self.names(it, message)),
            Action::If(branches, otherwise) => {
                let blocks = branches
                    .iter()
                    .map(|branch| &branch.steps)
                    .chain([otherwise]);
                blocks.into_iter().any(|steps| self.takes(steps, message))
            }
            Action::For(_, body) => self.takes(body, message),
            Action::Call(setup, ..) => self.takes(&setup.steps, message),
            _ => false,
        })
    }
}
