//! Which names of other files the code sees, and how it writes them.
//!
//! A file uses its own names as they are, and those of another file as `module.name`. The lookups here accept both
//! forms, so the rest of the checker treats a qualified name like any other.

use pasc_vm::types::TypeId;

use super::checker::Checker;
use crate::diagnostics::{Diagnostic, Hint, codes};
use crate::resolve::{OWN_NAMES, TimerName, VariableName, unqualified};
use crate::source::Span;
use crate::syntax::ast;

impl<'a> Checker<'a> {
    /// Runs `check` on code of this module.
    pub(super) fn in_module<T>(&mut self, module: &str, check: impl FnOnce(&mut Self) -> T) -> T {
        let outer = std::mem::replace(&mut self.functions.module, module.to_string());
        let result = check(self);
        self.functions.module = outer;
        result
    }

    /// Whether a name, as it is written, means a variable or timer of the module `owner`.
    fn sees(&self, written: &str, owner: &str) -> bool {
        match written.split_once('.') {
            Some((prefix, _)) => self.names.module_named(prefix) == Some(owner),
            None => owner == self.functions.module,
        }
    }

    /// The variable of the state with this name.
    pub(super) fn state_named(&self, name: &str) -> Option<(usize, &VariableName<'a>)> {
        let (index, _, row) = self.names.state.get_full(unqualified(name))?;
        let is_seen = self.sees(name, row.module) && self.constant_named(name).is_none();
        is_seen.then_some((index, row))
    }

    /// The parameter with this name.
    pub(super) fn param_named(&self, name: &str) -> Option<(usize, &VariableName<'a>)> {
        let (index, _, row) = self.names.params.get_full(unqualified(name))?;
        let is_seen = self.sees(name, row.module) && self.constant_named(name).is_none();
        is_seen.then_some((index, row))
    }

    /// The state variable or parameter with this name.
    pub(super) fn variable_named(&self, name: &str) -> Option<&VariableName<'a>> {
        Some(self.state_named(name).or_else(|| self.param_named(name))?.1)
    }

    /// The timer with this name.
    pub(super) fn timer_named(&self, name: &str) -> Option<(usize, &TimerName<'a>)> {
        let (index, _, row) = self.names.timers.get_full(unqualified(name))?;
        self.sees(name, row.module).then_some((index, row))
    }

    /// The number of the constant with this name.
    pub(super) fn constant_named(&self, name: &str) -> Option<usize> {
        self.names.constant_named(&self.functions.module, name)
    }

    /// The prefix and the name of the module that the expression before a dot stands for. A local variable hides a
    /// module. So does a state variable or parameter that is named after its own file.
    pub(super) fn module_before<'e>(&self, base: &'e ast::Expr) -> Option<(&'e str, &'a str)> {
        let ast::ExprKind::Name(prefix) = &base.kind else {
            return None;
        };
        let module = self.names.module_named(prefix)?;
        let is_namesake = module == self.functions.module && self.variable_named(prefix).is_some();
        (self.scope.find(prefix).is_none() && !is_namesake).then_some((prefix, module))
    }

    /// Whether the code sees a value with this name, other than a local variable.
    pub(super) fn is_value(&self, name: &str) -> bool {
        OWN_NAMES.contains(&name)
            || self.variable_named(name).is_some()
            || self.constant_named(name).is_some()
    }

    /// `module.name` as one name, if it is a state variable, parameter or constant of a module.
    pub(super) fn member(&self, base: &ast::Expr, name: &ast::Name) -> Option<String> {
        let (prefix, module) = self.module_before(base)?;
        let member = format!("{prefix}.{}", name.text);
        let is_variable = self.variable_named(&member).is_some();
        let has_field = |ty| {
            self.types()
                .fields(ty)
                .iter()
                .any(|field| field.name == name.text)
        };
        let is_constant = self.constant_named(&member).is_some()
            && !self.own_value_wins(prefix, module, name, has_field);
        (is_variable || is_constant).then_some(member)
    }

    /// Whether `prefix.name` means a field or method of a value named `prefix`, although the standard module of that name has it too. So
    /// what the library gains changes no program. `has_it` says whether a type has that field or method.
    pub(super) fn own_value_wins(
        &self,
        prefix: &str,
        module: &str,
        name: &ast::Name,
        has_it: impl Fn(TypeId) -> bool,
    ) -> bool {
        let constant = || self.names.constants[self.constant_named(prefix)?].ty;
        self.variable_named(prefix)
            .and_then(|row| row.ty)
            .or_else(constant)
            .is_some_and(has_it)
            && self.names.module(module).is_library
            && !pasc_stdlib::prevails(module, &name.text)
    }

    /// Reports `module.name` if the module has no such value, and the prefix has no other meaning.
    pub(super) fn check_member(&mut self, base: &ast::Expr, name: &ast::Name) -> Option<()> {
        let found = self.module_before(base);
        let Some((prefix, module)) = found.filter(|(prefix, _)| !self.is_value(prefix)) else {
            return Some(());
        };
        let values = self.values().filter(|(owner, _)| *owner == module);
        let near = self.names.near(name, values.map(|(_, name)| name));
        let hint = match self.names.function(module, &name.text) {
            Some(_) => {
                Some(format!("it is a function; call it: `{prefix}.{}(…)`", name.text).into())
            }
            None => near,
        };
        let span = base.span.to(name.span);
        let hint = hint.or_else(|| self.value_elsewhere(&name.text, span));
        let message = format!(
            "the module `{prefix}` has no variable or constant `{}`",
            name.text
        );
        let hint = hint.unwrap_or_else(|| how_to_use(prefix).into());
        self.reject(Diagnostic::new(&codes::UNKNOWN_NAME, span, message).advise(hint))
    }

    /// The module and name of every state variable, parameter and constant.
    pub(super) fn values(&self) -> impl Iterator<Item = (&'a str, &'a str)> {
        let variables = self.names.state.values().chain(self.names.params.values());
        let variables = variables.map(|row| (row.module, row.declared));
        let constants = self.names.constants.values();
        let all = variables.chain(constants.map(|row| (row.module, row.declared)));
        all.map(|(module, declared)| (module, declared.name.text.as_str()))
    }

    /// The hint for a value that is not found because another file declares it.
    pub(super) fn value_elsewhere(&self, name: &str, span: Span) -> Option<Hint> {
        let (owner, _) = self.values().find(|(_, known)| *known == name)?;
        Some(self.how_to_write(owner, name, span))
    }

    /// The hint that says how the code at `span` has to write a name of the module `owner`.
    pub(super) fn how_to_write(&self, owner: &str, name: &str, span: Span) -> Hint {
        if owner == self.functions.module {
            return Hint::replacing(format!("write `{name}`"), span, name);
        }
        let hint: Hint = match self.names.module(owner).prefix {
            Some(prefix) if self.scope.find(prefix).is_some() => {
                format!("write `{prefix}.{name}`, and rename the variable `{prefix}`, which hides the module").into()
            }
            Some(prefix) => Hint::replacing(format!("write `{prefix}.{name}`"), span, format!("{prefix}.{name}")),
            None => format!("the main file declares `{name}`; `use` that file, and write its name as a prefix").into(),
        };
        Hint {
            is_elsewhere: true,
            ..hint
        }
    }
}

/// The hint for a module that stands where a value is needed.
pub(super) fn how_to_use(prefix: &str) -> String {
    format!("`{prefix}` is a module; call its functions as `{prefix}.function(…)`")
}
