//! What the compiler does for `std.service`, which works on a record that the program declares. It gives the module
//! built-in functions that look into that record, and warns of changes that bypass the log.

use std::collections::BTreeSet;

use pasc_vm::types::{Type, TypeId};

use super::checker::Checker;
use super::scope::Region;
use crate::diagnostics::{Diagnostic, codes};
use crate::source::Span;
use crate::syntax::ast;
use crate::typed::*;

const MODULE: &str = "service";
const DATA: &str = "data";

impl Checker<'_> {
    fn is_service(&self, module: &str) -> bool {
        module == MODULE && self.names.module(module).is_library
    }

    /// A call of a function that only `std.service` has; `None` if it is no such call.
    pub(super) fn service_call(
        &mut self,
        name: &ast::Name,
        arguments: &[ast::Expr],
        hint: Option<TypeId>,
        span: Span,
    ) -> Option<Option<Expr>> {
        let [value, rest @ ..] = arguments else {
            return None;
        };
        if !self.is_service(&self.functions.module) || !name.text.starts_with("native_") {
            return None;
        }
        let Some(ty) = self.expr(value, None).map(|value| value.ty) else {
            return Some(None);
        };
        let literal = match name.text.as_str() {
            // A number that tells types apart, and is not negative.
            "native_fingerprint" => ast::ExprKind::Int(self.types().fingerprint(ty) >> 1),
            "native_field_names" => ast::ExprKind::Text(self.field_names(ty)),
            "native_hash_fields" => {
                let calls = self.field_hashes(value, ty, rest, span);
                let list = hint?;
                return Some(calls.map(|calls| Expr::new(ExprKind::List(calls), list, span)));
            }
            _ => return None,
        };
        Some(self.expr(&node(literal, span), None))
    }

    /// The names of all fields at any depth, with a space between them.
    fn field_names(&self, ty: TypeId) -> String {
        let (mut names, mut seen, mut pending) = (BTreeSet::new(), BTreeSet::new(), vec![ty]);
        while let Some(ty) = pending.pop() {
            match self.types().get(ty).filter(|_| seen.insert(ty)) {
                Some(Type::Record { fields, .. }) => {
                    names.extend(fields.iter().map(|field| field.name.as_str()));
                    pending.extend(fields.iter().map(|field| field.ty));
                }
                Some(Type::Enum { variants, .. }) => {
                    pending.extend(variants.iter().flat_map(|variant| &variant.fields));
                }
                Some(Type::Tuple { elements }) => pending.extend(elements),
                Some(Type::Map { key, value } | Type::OrderedMap { key, value }) => {
                    pending.extend([key, value]);
                }
                Some(
                    Type::List { element }
                    | Type::Set { element }
                    | Type::OrderedSet { element }
                    | Type::Option { value: element },
                ) => pending.push(*element),
                _ => {}
            }
        }
        Vec::from_iter(names).join(" ")
    }

    /// `native_hash_fields(value, scan)`: the list `[_hash_map(value.a, scan), _hash_value(value.b, scan), …]`, with a call
    /// for each field of the record and of the records directly in it.
    fn field_hashes(
        &mut self,
        record: &ast::Expr,
        ty: TypeId,
        rest: &[ast::Expr],
        span: Span,
    ) -> Option<Vec<Expr>> {
        let (mut calls, mut pending) = (Vec::new(), vec![(record.clone(), ty)]);
        while let Some((value, ty)) = pending.pop() {
            let name = |text: &str| ast::Name {
                text: text.to_string(),
                span,
            };
            let function = match self.types().get(ty) {
                Some(Type::Record { fields, .. }) if !fields.is_empty() => {
                    pending.extend(fields.iter().map(|field| {
                        let kind = ast::ExprKind::Field(value.clone().into(), name(&field.name));
                        (
                            node(
                                kind,
                                Span {
                                    end: value.span.end + 1,
                                    ..value.span
                                },
                            ),
                            field.ty,
                        )
                    }));
                    continue;
                }
                Some(Type::List { .. }) => "_hash_list",
                Some(Type::Set { .. }) => "_hash_set",
                Some(Type::Map { .. }) => "_hash_map",
                Some(Type::OrderedSet { .. }) => "_hash_ordered_set",
                Some(Type::OrderedMap { .. }) => "_hash_ordered_map",
                _ => "_hash_value",
            };
            let call = ast::ExprKind::Call(name(function), [&[value], rest].concat());
            // Sketches are found by their span. The calls share their spans, but no field has the span of its record.
            self.scope.sketches.clear();
            calls.push(self.expr(&node(call, span), None)?);
        }
        Some(calls)
    }

    /// Notes a change to a state variable, if the program makes it to the data of the service.
    pub(super) fn note_state_change(&mut self, variable: usize, span: Span) {
        let row = &self.names.state[variable];
        let is_data = self.is_service(row.module) && row.declared.name.text == DATA;
        let is_upgrade = self.scope.region == Region::Upgrade;
        if is_data && !is_upgrade && !self.is_service(&self.functions.module) {
            let change = (self.functions.current, span);
            self.functions.data_changes.push(change);
        }
    }

    /// Warns of the changes that a handler other than `on upgrade` can make.
    pub(super) fn judge_data_changes(&mut self) {
        let changes = std::mem::take(&mut self.functions.data_changes);
        let mut reached = BTreeSet::from([None]);
        let mut count = 0;
        while !changes.is_empty() && count < reached.len() {
            count = reached.len();
            for call in &self.functions.calls {
                let caller = call.caller.map(|function| function.0);
                if call.region != Region::Upgrade && reached.contains(&caller) {
                    reached.insert(Some(call.callee.0));
                }
            }
        }
        for (function, span) in changes {
            if reached.contains(&function.map(|function| function.0)) {
                let message = "`data` is changed outside a command, so the nodes will disagree";
                let hint = "change it in `execute`, and let a client send that command";
                self.report(Diagnostic::new(&codes::UNREPLICATED_CHANGE, span, message).hint(hint));
            }
        }
    }
}

fn node(kind: ast::ExprKind, span: Span) -> ast::Expr {
    ast::Expr {
        kind,
        span,
        depth: 1,
    }
}
