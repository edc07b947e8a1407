//! Tells an editor which declaration each use of a name stands for.
//!
//! The checker calls these methods where it looks a name up, so an editor never has scope rules of its own. Types and
//! variants are left out, because their tokens alone tell what they stand for.

use pasc_vm::types::{Type, TypeId};

use super::checker::Checker;
use crate::resolve::{PRELUDE, unqualified};
use crate::source::Span;
use crate::syntax::ast;

/// What a name stands for.
pub(crate) enum Meaning {
    /// The name that is declared there.
    Declared(Span),
    /// A field of the record or message with this name.
    FieldOf(String),
}

/// The names that an editor asks about, and their uses so far.
#[derive(Default)]
pub(crate) struct Uses {
    pub(crate) names: Vec<String>,
    pub(crate) found: Vec<(Span, Meaning)>,
}

impl Checker<'_> {
    /// Notes that `name`, which ends where `span` does, stands for what is declared at `declared`.
    pub(super) fn note_use(&mut self, name: &str, span: Span, declared: Span) {
        self.note_meaning(name, span, |_| Some(Meaning::Declared(declared)));
    }

    /// Notes a use of a local variable, state variable, parameter or constant.
    pub(super) fn note_value(&mut self, name: &str, span: Span) {
        self.note_meaning(name, span, |checker| {
            let local = checker.scope.find(name);
            let local = local.map(|local| checker.scope.locals[local.0].span);
            let variable = checker.variable_named(name).map(|row| row.declared);
            let constant = checker.constant_named(name);
            let constant = constant.map(|index| checker.names.constants[index].declared);
            let global = variable.or(constant).map(|declared| declared.name.span);
            local.or(global).map(Meaning::Declared)
        });
    }

    /// Notes a use of the declared function with this number.
    pub(super) fn note_function(&mut self, name: &ast::Name, index: usize) {
        let declared = self.names.functions[index].declared.name.span;
        self.note_use(&name.text, name.span, declared);
    }

    /// Notes a use of a parameter that stands for a function.
    pub(super) fn note_passed(&mut self, name: &ast::Name) {
        self.note_meaning(&name.text, name.span, |checker| {
            let mut passed = checker.scope.passed.iter();
            let found = passed.find(|passed| passed.name.text == name.text)?;
            Some(Meaning::Declared(found.name.span))
        });
    }

    pub(super) fn note_field(&mut self, record: TypeId, name: &ast::Name) {
        self.note_meaning(&name.text, name.span, |checker| {
            let Type::Record { name, .. } = checker.types().get(record)? else {
                return None;
            };
            Some(Meaning::FieldOf(name.split('<').next()?.to_string()))
        });
    }

    fn note_meaning(
        &mut self,
        name: &str,
        span: Span,
        meaning: impl FnOnce(&Self) -> Option<Meaning>,
    ) {
        let mut wanted = self.uses.names.iter();
        // The prelude has offsets of its own.
        if let Some(name_only) = wanted.find(|wanted| *wanted == unqualified(name))
            && self.functions.module != PRELUDE
            && let Some(meaning) = meaning(self)
        {
            let start = span.end - name_only.len() as u32;
            self.uses.found.push((Span { start, ..span }, meaning));
        }
    }
}
