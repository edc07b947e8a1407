//! What lets one version of a program read the state of another: defaults of fields, and dropped variables.

use pasc_vm::Value;
use pasc_vm::program::FieldDefault;
use pasc_vm::types::TypeId;

use super::checker::{Checker, DefaultValue};
use super::prebuilt::Declaration;
use super::scope::{Region, Scope};
use crate::diagnostics::{Diagnostic, codes};
use crate::resolve::{self, declared_twice};
use crate::source::Span;
use crate::syntax::ast;
use crate::typed::*;

impl<'a> Checker<'a> {
    /// Collects the defaults of all records and messages.
    pub(super) fn declare_defaults(&mut self, modules: &[resolve::Module<'a>]) {
        for module in modules {
            for item in &module.program.items {
                let (ast::ItemKind::Record(declared) | ast::ItemKind::Message(declared)) =
                    &item.kind
                else {
                    continue;
                };
                if self.names.is_replaced(module, &declared.name) {
                    continue;
                }
                let fields = declared.fields.iter().enumerate();
                for (index, field) in fields {
                    let Some(value) = &field.value else { continue };
                    if !declared.type_parameters.is_empty() {
                        let message = "fields of a generic record cannot have defaults";
                        self.report(Diagnostic::new(&codes::NOT_CONSTANT, value.span, message));
                    } else if let Some(Some(record)) = self.names.record(&declared.name.text) {
                        let default = DefaultValue::Declared(value, module.name.to_string());
                        self.defaults.insert((record, index), default);
                    }
                }
            }
        }
    }

    /// All defaults, once every error in them was reported.
    pub(super) fn all_defaults(&mut self) -> Vec<FieldDefault> {
        let fields: Vec<(TypeId, usize)> = self.defaults.keys().copied().collect();
        let mut defaults = Vec::new();
        for (record, index) in fields {
            if let Some(value) = self.default_value(record, index) {
                defaults.push(FieldDefault {
                    record,
                    field: index as u32,
                    value,
                });
            }
        }
        defaults
    }

    fn default_value(&mut self, record: TypeId, index: usize) -> Option<Value> {
        if self.is_waiting {
            return None;
        }
        let ty = self.types().fields(record).get(index)?.ty;
        let place = self.defaults.get_mut(&(record, index))?;
        match std::mem::replace(place, DefaultValue::Wrong) {
            DefaultValue::Wrong => None,
            DefaultValue::Known(value) => {
                *place = DefaultValue::Known(value.clone());
                Some(value)
            }
            DefaultValue::Declared(value, module) => {
                let scope = std::mem::replace(&mut self.scope, Scope::new(Region::Constant));
                let written = value;
                let value = self.in_module(&module, |checker| checker.constant(value, Some(ty)));
                self.begin_scope(Region::Constant);
                self.scope = scope;
                // A constant that the default needs may still get its value.
                if self.is_waiting {
                    let declared = DefaultValue::Declared(written, module);
                    self.defaults.insert((record, index), declared);
                }
                let known = DefaultValue::Known(value.clone()?);
                self.defaults.insert((record, index), known);
                value
            }
        }
    }

    /// The default of a field that a literal leaves out. Nothing inside if it has an error.
    pub(super) fn default_field(
        &mut self,
        record: TypeId,
        index: usize,
        span: Span,
    ) -> Option<Option<Expr>> {
        self.defaults.get(&(record, index))?;
        let field = self.types().fields(record).get(index)?.clone();
        let declaration = Declaration::Default(record, index);
        let value = self.default_value(record, index);
        Some(value.and_then(|value| self.use_constant(declaration, field, value, span)))
    }

    /// The variables of earlier versions that are given up, by their names in the state.
    pub(super) fn dropped(&mut self) -> Vec<String> {
        let mut dropped: Vec<String> = Vec::new();
        for (_, item) in self.names.items() {
            let ast::ItemKind::Drop(gone) = &item.kind else {
                continue;
            };
            let name = gone.name.text.as_str();
            let first = match gone.is_timer {
                true => self.names.timers.get(name).map(|row| &row.declared.name),
                false => self.names.state.get(name).map(|row| &row.declared.name),
            };
            if let Some(first) = first.map(|first| first.span) {
                let hint = "`drop` is for variables and timers that only earlier versions have";
                self.report(declared_twice(&gone.name, first).hint(hint));
            }
            dropped.push(match gone.is_timer {
                true => format!("timer {name}"),
                false => name.to_string(),
            });
        }
        dropped
    }
}
