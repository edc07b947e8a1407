//! What functions may do, and whether they are called where that may be done.

use super::checker::Checker;
use super::scope::Region;
use crate::diagnostics::{Diagnostic, codes};
use crate::source::Span;
use crate::typed::*;

impl Checker<'_> {
    /// Notes that a message is sent.
    pub(super) fn note_message(&mut self) {
        self.scope.effects.sends = true;
        self.scope.effects.messages = true;
    }

    /// Notes that a timer is set or cancelled.
    pub(super) fn note_timer(&mut self, timer: pasc_vm::program::TimerId) {
        // The variables of timers follow those of the program.
        let variable = StateId(self.names.state.len() + timer.0 as usize);
        let effects = &mut self.scope.effects;
        effects.acts = true;
        effects.sends = true;
        effects.writes.insert(variable);
    }

    /// What each function may do includes what those do that it calls. Effects only grow, so this
    /// ends.
    pub(super) fn settle_effects(&self, functions: &mut [Function]) {
        loop {
            let mut changed = false;
            for call in &self.functions.calls {
                let Some(caller) = call.caller else { continue };
                let callee = functions[call.callee.0].effects.clone();
                let effects = &mut functions[caller.0].effects;
                let before = effects.clone();
                effects.add(&callee);
                changed |= *effects != before;
            }
            if !changed {
                return;
            }
        }
    }

    /// Whether every call does only what may be done at its place.
    pub(super) fn judge_calls(&mut self, functions: &[Function]) -> bool {
        let mut good = true;
        for call in std::mem::take(&mut self.functions.calls) {
            let effects = &functions[call.callee.0].effects;
            let name = &functions[call.callee.0].name;
            let (span, region) = (call.span, call.region);
            let place = region.name();
            let looks = matches!(
                region,
                Region::Guard | Region::Observer | Region::Initial | Region::Constant
            );
            let twice = call.changed.iter().find(
                |(root, _)| matches!(root, Root::State(state) if effects.writes.contains(state)),
            );
            let diagnostic = if region == Region::Upgrade && effects.messages {
                let message = format!("{place} cannot call `{name}`, which sends messages");
                Diagnostic::new(&codes::NO_EFFECTS, span, message)
            } else if looks && (effects.acts || effects.sends) {
                let message = format!("{place} cannot call `{name}`, which has side effects");
                Diagnostic::new(&codes::NO_EFFECTS, span, message)
            } else if effects.sender && !region.has_sender() {
                let message =
                    format!("`{name}` uses `sender`, but no message is being handled here");
                no_sender(region, span, message)
            } else if effects.time && !region.has_time() {
                let message = format!("`{name}` uses `now`, which is not available here");
                Diagnostic::new(&codes::NO_TIME, span, message)
            } else if effects.reads && region == Region::Initial {
                if self.tests.note_stateful_call(span) {
                    continue;
                }
                let message = format!("`{name}` reads the state, which has no value yet");
                Diagnostic::new(&codes::STATE_TOO_EARLY, span, message)
            } else if let Some((_, span)) = twice {
                let message = format!("`{name}` already changes this state variable itself");
                Diagnostic::new(&codes::CHANGED_TWICE, *span, message)
                    .hint("pass a copy, or remove the `var` parameter")
            } else {
                continue;
            };
            if region == Region::Observer && self.tests.note_refused_call(span, &diagnostic.message)
            {
                continue;
            }
            self.report(diagnostic);
            good = false;
        }
        good
    }

    /// Whether the code may have effects; reports it at `span` if not.
    pub(super) fn may_act(&mut self, span: Span, what: &str) -> bool {
        let region = self.scope.region;
        let sends = matches!(what, "send" | "broadcast");
        let may = match region {
            Region::Handler | Region::Alone | Region::Procedure => true,
            Region::Upgrade => !sends,
            _ => false,
        };
        if region == Region::Pure {
            let message = format!("a `fn` cannot {what}");
            self.report(
                Diagnostic::new(&codes::NOT_PURE, span, message).hint("use `proc` instead of `fn`"),
            );
        } else if !may {
            let message = format!("{} cannot {what}", region.name());
            let hint = match region {
                Region::Guard => {
                    "only test here, as in `when m.id not in seen`, and make the change in the handler's body"
                }
                _ => "do this in a handler",
            };
            self.report(Diagnostic::new(&codes::NO_EFFECTS, span, message).hint(hint));
        }
        may
    }

    /// Whether a message is being handled; reports it at `span` if not.
    pub(super) fn has_sender(&mut self, span: Span) -> bool {
        let has = self.scope.region.has_sender();
        if !has {
            let message = "there is no sender here, because no message is being handled";
            self.report(no_sender(self.scope.region, span, message));
        }
        has
    }
}

fn no_sender(region: Region, span: Span, message: impl Into<String>) -> Diagnostic {
    let error = Diagnostic::new(&codes::NO_SENDER, span, message);
    if region == Region::Alone {
        error.hint("name the receiver, as in `send \"report\", Total { … }`")
    } else {
        error
    }
}
