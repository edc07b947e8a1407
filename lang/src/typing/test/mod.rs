//! Tests and setups, which become scripts and their probes.

mod assertion;
mod blocks;
mod probes;
mod setups;
mod steps;
mod variables;

use std::collections::BTreeMap;

use pasc_vm::Value;
use pasc_vm::types::TypeId;

use super::checker::{Checker, all};
use crate::diagnostics::{Diagnostic, codes};
use crate::resolve::unqualified;
use crate::source::Span;
use crate::syntax::ast;
use crate::typed::*;

/// What the checker collects about all tests.
#[derive(Default)]
pub(crate) struct Tests {
    pub(super) probes: Vec<TestProbe>,
    /// For each probe, the variables of its test that it uses.
    pub(super) uses: Vec<Vec<String>>,
    pub(super) messages: Vec<TypeId>,
    /// By the span of their names; `None` after an error.
    setups: BTreeMap<Span, Option<setups::Checked>>,
    /// The setups that are being checked.
    open_setups: Vec<Span>,
    /// The values of `let` steps that are taken not to depend on the state.
    stateless: Vec<Span>,
    pub(crate) calls: LetCalls,
}

/// The calls in `let` steps whose effects, which are known only at the end, change how the step runs. If there are any, the
/// program is checked a second time.
#[derive(Default)]
pub(crate) struct LetCalls {
    /// The calls that read the state.
    stateful: Vec<Span>,
    /// The calls that a test cannot make, with the reason.
    refused: Vec<(Span, String)>,
}

impl LetCalls {
    pub(crate) fn is_empty(&self) -> bool {
        self.stateful.is_empty() && self.refused.is_empty()
    }
}

impl Tests {
    /// Returns whether the call is part of a `let` step.
    pub(super) fn note_stateful_call(&mut self, call: Span) -> bool {
        let is_in_let = self.is_in_stateless_let(call);
        self.calls.stateful.extend(is_in_let.then_some(call));
        is_in_let
    }

    /// Returns whether the call is part of a `let` step, which then fails its test. It cannot be a compile error, because
    /// programs with such a `let` at the end of a test have always compiled.
    pub(super) fn note_refused_call(&mut self, call: Span, reason: &str) -> bool {
        let is_in_let = self.is_in_stateless_let(call);
        if is_in_let {
            self.calls.refused.push((call, reason.to_owned()));
        }
        is_in_let
    }

    fn is_in_stateless_let(&self, call: Span) -> bool {
        self.stateless.iter().any(|step| step.to(call) == *step)
    }

    fn truncate_probes(&mut self, count: usize) {
        self.probes.truncate(count);
        self.uses.truncate(count);
    }
}

impl Checker<'_> {
    /// Only the tests of the main file are kept.
    pub(super) fn test_or_setup(&mut self, item: &ast::Item, out: &mut Vec<Option<Test>>) {
        let (count, probes, setups) = (
            out.len(),
            self.tests.probes.len(),
            self.tests.setups.clone(),
        );
        match &item.kind {
            ast::ItemKind::Setup(setup) => self.declare_setup(setup),
            ast::ItemKind::Test(test) => out.push(self.test(test, item.span)),
            _ => {}
        }
        let module = self.names.module(&self.functions.module);
        let is_joined = self.extras.joint && module.is_wanted;
        if !module.name.is_empty() && !is_joined {
            out.truncate(count);
            self.tests.truncate_probes(probes);
            self.tests.setups = setups;
        }
    }

    fn test(&mut self, test: &ast::Test, span: Span) -> Option<Test> {
        let first = test.from_migration.as_ref();
        let mut with = Vec::from_iter(first.map(|(_, number)| self.first_migration(number)));
        let mut own = None;
        for (index, (name, value)) in test.with.iter().enumerate() {
            self.given_once(name, &test.with[..index]);
            if name.text == "self" {
                own = Some(self.address_constant(value)?);
            } else if let Some(setting) = self.old_setting(test, name, value) {
                with.push(setting);
            } else {
                with.push(self.setting(name, value));
            }
        }
        let steps = self.steps(&test.steps, &mut Vec::new());
        Some(Test {
            title: test.title.clone(),
            span,
            with: all(with)?,
            own,
            steps: steps?,
        })
    }

    /// `with` gives no name a second value.
    fn given_once(&mut self, name: &ast::Name, before: &[(ast::Name, ast::Expr)]) {
        if let Some((first, _)) = before
            .iter()
            .find(|(first, _)| unqualified(&first.text) == unqualified(&name.text))
        {
            let message = format!("`{}` is set twice", name.text);
            self.report(
                Diagnostic::new(&codes::GIVEN_TWICE, name.span, message)
                    .label(first.span, "first set here"),
            );
        }
    }

    /// A value that `with` gives to a parameter.
    fn setting(&mut self, name: &ast::Name, value: &ast::Expr) -> Option<(String, Value)> {
        // As on the command line, the module can be left out.
        let param = self.names.params.get(name.text.as_str());
        let Some(param) = param.or_else(|| Some(self.param_named(&name.text)?.1)) else {
            let hint = self.names.near(name, self.names.params.keys().copied());
            let message = format!("there is no parameter `{}`", name.text);
            return self.reject(
                Diagnostic::new(&codes::UNKNOWN_PARAMETER, name.span, message).advise(hint),
            );
        };
        let (declared, ty) = (&param.declared.name, param.ty);
        self.note_use(&name.text, name.span, declared.span);
        Some((declared.text.clone(), self.constant(value, ty)?))
    }

    fn address_constant(&mut self, value: &ast::Expr) -> Option<String> {
        let address = self.names.basic.address;
        match self.constant(value, Some(address))? {
            Value::Address(text) => Some(text),
            _ => None,
        }
    }
}
