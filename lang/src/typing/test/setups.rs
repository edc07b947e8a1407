//! Setups: steps that tests share. Each is checked once, when it is first needed.

use std::sync::Arc;

use pasc_vm::types::TypeId;

use super::variables::Variable;
use crate::diagnostics::{Diagnostic, codes};
use crate::resolve::declared_twice;
use crate::syntax::ast::{self, Setup, StepKind};
use crate::typed::script::{self, Action};
use crate::typing::checker::{Checker, all};
use crate::typing::scope::Region;

/// How deeply setups can call each other.
const MAX_DEPTH: usize = 16;

#[derive(Clone)]
pub(super) struct Checked {
    script: Arc<script::Setup>,
    parameters: Vec<TypeId>,
    result: Option<TypeId>,
}

impl<'a> Checker<'a> {
    fn setups_of(&self, module: &str) -> impl Iterator<Item = &'a Setup> + use<'a> {
        let items = self.names.module(module).program.items.iter();
        items.filter_map(|item| match &item.kind {
            ast::ItemKind::Setup(setup) => Some(setup),
            _ => None,
        })
    }

    pub(super) fn declare_setup(&mut self, setup: &Setup) {
        let (module, name) = (&self.functions.module, &setup.name);
        let function = self
            .names
            .function(module, &name.text)
            .map(|it| self.names.functions[it].declared.name.span);
        let first = self
            .setups_of(module)
            .find(|it| it.name.text == name.text)
            .map(|it| it.name.span);
        if let Some(other) = function.or(first).filter(|it| *it != name.span) {
            self.report(declared_twice(name, other));
        }
        self.setup(setup, name);
    }

    /// The setup that an expression calls, and its module.
    pub(super) fn called_setup(&mut self, call: &ast::Expr) -> Option<(&'a str, &'a Setup)> {
        self.begin_scope(Region::Observer);
        let (module, name) = match &call.kind {
            ast::ExprKind::Call(name, _) => (self.names.module(&self.functions.module).name, name),
            ast::ExprKind::Method(base, name, _) => (self.module_before(base)?.1, name),
            _ => return None,
        };
        Some((
            module,
            self.setups_of(module)
                .find(|it| it.name.text == name.text)?,
        ))
    }

    /// The call of a setup, and the type of its result.
    pub(super) fn call_step(
        &mut self,
        call: &ast::Expr,
        target: Option<&ast::TestLet>,
        variables: &[Variable],
    ) -> Option<(Action, Option<TypeId>)> {
        let (ast::ExprKind::Call(name, arguments) | ast::ExprKind::Method(_, name, arguments)) =
            &call.kind
        else {
            return None;
        };
        let (module, setup) = self.called_setup(call)?;
        let Checked {
            script,
            parameters,
            result,
        } = self.in_module(module, |it| it.setup(setup, name))?;
        if arguments.len() != parameters.len() {
            self.wrong_count(
                name,
                parameters.len(),
                arguments.len(),
                Some(setup.name.span),
            );
            return None;
        }
        if target.is_some() && result.is_none() {
            let hint = "give it a result type, such as `-> int`, and end it with `return`";
            return self.reject(
                Diagnostic::new(
                    &codes::NO_VALUE,
                    call.span,
                    "this setup does not return a value",
                )
                .hint(hint),
            );
        }
        if let Some(declared) = target.and_then(|it| it.ty.as_ref()) {
            let declared = self.names.ty(declared)?;
            self.same_type(declared, result?, call.span)?;
        }
        let draft = self.begin_probe(variables, call.span)?;
        let values = all(arguments
            .iter()
            .zip(parameters)
            .map(|(it, ty)| self.expr_of(it, ty))
            .collect())?;
        let probe = self.end_with_values(&name.text, draft, values)?;
        Some((
            Action::Call(script, probe, target.map(|it| it.name.text.clone())),
            result,
        ))
    }

    pub(super) fn unknown_setup<T>(&mut self, name: &ast::Name) -> Option<T> {
        let mut modules = self.names.modules.iter().map(|it| it.name);
        let owner = modules.find(|it| self.setups_of(it).any(|it| it.name.text == name.text));
        let known = Vec::from_iter(
            self.setups_of(&self.functions.module)
                .map(|it| it.name.text.clone()),
        );
        let hint = owner
            .map(|it| self.how_to_write(it, &name.text, name.span))
            .or_else(|| self.names.near(name, known.iter().map(String::as_str)));
        let usual = "a step can call `debug`, a `setup` or a function of the program";
        let hint = hint.unwrap_or(usual.into());
        let message = format!("there is no setup `{}`", name.text);
        self.reject(Diagnostic::new(&codes::UNKNOWN_FUNCTION, name.span, message).advise(hint))
    }

    fn setup(&mut self, setup: &Setup, used: &ast::Name) -> Option<Checked> {
        let (key, open) = (setup.name.span, &self.tests.open_setups);
        if open.contains(&key) || open.len() == MAX_DEPTH {
            let message = format!(
                "setups cannot call themselves, or be nested more than {MAX_DEPTH} levels deep"
            );
            return self.reject(
                Diagnostic::new(&codes::TOO_DEEP, used.span, message)
                    .hint("repeat steps with `for`"),
            );
        }
        self.note_use(&used.text, used.span, key);
        if !self.tests.setups.contains_key(&key) {
            self.tests.open_setups.push(key);
            let checked = self.setup_body(setup);
            self.tests.open_setups.pop();
            self.tests.setups.insert(key, checked);
        }
        self.tests.setups[&key].clone()
    }

    fn setup_body(&mut self, setup: &Setup) -> Option<Checked> {
        let parameters = all(setup
            .parameters
            .iter()
            .map(|it| self.names.ty(&it.1))
            .collect())?;
        let names = setup.parameters.iter().map(|it| it.0.clone());
        let mut variables = Vec::from_iter(
            names
                .clone()
                .zip(&parameters)
                .map(|(name, ty)| Variable::held(name, *ty)),
        );
        let returned = match (&setup.result, setup.steps.last().map(|it| &it.kind)) {
            (None, _) => None,
            (Some(ty), Some(StepKind::Return(value))) => Some((value, self.names.ty(ty)?)),
            (Some(ty), _) => {
                return self.reject(Diagnostic::new(
                    &codes::NO_VALUE,
                    ty.span,
                    "a setup with a result must end with `return value`",
                ));
            }
        };
        let count = setup.steps.len() - usize::from(returned.is_some());
        let script = Arc::new(script::Setup {
            name: setup.name.text.clone(),
            parameters: names.map(|it| it.text).collect(),
            steps: self.steps(&setup.steps[..count], &mut variables)?,
            result: match returned {
                Some((value, ty)) => Some(self.value_probe("return", value, ty, &variables)?),
                None => None,
            },
        });
        Some(Checked {
            script,
            parameters,
            result: returned.map(|it| it.1),
        })
    }
}
