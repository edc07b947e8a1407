//! Parameters, variables of the state and timers. Their names are the same everywhere, also in saved state, whichever
//! file declares them.

use super::{Module, Names, OWN_NAMES, TimerName, VariableName, declared_twice, reserved};
use crate::ast;
use crate::codes;
use crate::diagnostic::Diagnostic;
use crate::source::Span;

impl<'a> Names<'a> {
    /// The parameters and the variables of the state.
    pub(super) fn variables(&mut self, module: &Module<'a>) {
        let mut state_block: Option<Span> = None;
        for item in &module.program.items {
            match &item.kind {
                ast::ItemKind::Param(variable) => self.variable(variable, module.name, true),
                ast::ItemKind::State(variables) => {
                    if let Some(first) = state_block {
                        let first = Span {
                            start: first.start,
                            end: first.start + 5,
                        };
                        let span = Span {
                            start: item.span.start,
                            end: item.span.start + 5,
                        };
                        let message = "the state is declared twice";
                        self.report(
                            Diagnostic::new(&codes::DECLARED_TWICE, span, message)
                                .label(first, "first declared here")
                                .hint("put all variables into one `state` block"),
                        );
                    }
                    state_block.get_or_insert(item.span);
                    for variable in variables {
                        self.variable(variable, module.name, false);
                    }
                }
                _ => {}
            }
        }
    }

    fn variable(&mut self, variable: &'a ast::Variable, module: &'a str, is_param: bool) {
        let name = &variable.name;
        let ty = self.ty(&variable.ty);
        let known = self
            .params
            .get(name.text.as_str())
            .or(self.state.get(name.text.as_str()));
        let known = known.map(|row| row.declared.name.span);
        let constant = self.constants.get(&name.text);
        let known = known.or(constant.map(|row| row.declared.name.span));
        if let Some(first) = known {
            self.report(declared_twice(name, first));
        } else if OWN_NAMES.contains(&name.text.as_str()) || name.text == "_" {
            self.report(reserved(name));
        } else {
            let row = VariableName {
                ty,
                declared: variable,
                module,
            };
            let names = if is_param {
                &mut self.params
            } else {
                &mut self.state
            };
            names.insert(&name.text, row);
        }
    }

    /// The timers.
    pub(super) fn timers(&mut self, program: &'a ast::Program) {
        for item in &program.items {
            let ast::ItemKind::Timer(declared) = &item.kind else {
                continue;
            };
            let name = &declared.name;
            let key = match &declared.key {
                Some(key) => self.ty(key).filter(|&ty| self.is_key(ty, key.span)),
                None => self.no_key(name.span),
            };
            if let Some(first) = self.timers.get(name.text.as_str()) {
                let first = first.declared.name.span;
                self.report(declared_twice(name, first));
            } else if OWN_NAMES.contains(&name.text.as_str()) || name.text == "_" {
                self.report(reserved(name));
            } else {
                self.timers.insert(&name.text, TimerName { declared, key });
            }
        }
    }
}
