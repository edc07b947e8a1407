//! Types of literals with brackets: records, messages, maps, sets, lists.

use pasc_vm::program::MessageId;
use pasc_vm::types::{Field, Type, TypeId};

use super::checker::Checker;
use super::pattern::{Part, lets};
use crate::diagnostics::{Diagnostic, codes};
use crate::resolve::{MessageName, unqualified};
use crate::source::Span;
use crate::syntax::ast;
use crate::typed::annotated::Note;
use crate::typed::*;

impl<'a> Checker<'a> {
    /// A generic record, for the types of the values that it is given.
    fn generic_literal(
        &mut self,
        declared: &'a ast::Fields,
        literal: &ast::Literal,
        hint: Option<TypeId>,
    ) -> Option<Expr> {
        let parameters = &declared.type_parameters;
        let hinted = hint.map(|ty| (ty, self.names.arguments_of(ty).to_vec()));
        let name = format!("{}<", unqualified(&declared.name.text));
        let fits = |ty: TypeId| self.type_name(ty).starts_with(&name);
        let types = match hinted {
            Some((ty, types)) if types.len() == parameters.len() && fits(ty) => types,
            _ => {
                let chosen = self.record_arguments(literal);
                let types: Option<Vec<TypeId>> = chosen
                    .iter()
                    .map(|it| self.defaulted(it, literal.span))
                    .collect();
                let values = literal.fields.iter().map(|field| &field.1);
                if types.is_none()
                    && let Some(failed) = values.into_iter().find(|it| self.sketch(it).has_failed())
                {
                    return self.expr(failed, None).and(None);
                }
                let Some(types) = types else {
                    let message = format!(
                        "the type arguments of this `{}` are unknown",
                        literal.name.text
                    );
                    return self.reject(
                        Diagnostic::new(&codes::UNTYPED_BRACES, literal.name.span, message).hint(
                            format!(
                                "give the variable a type: `let x: {}<…> = …`",
                                literal.name.text
                            ),
                        ),
                    );
                };
                types
            }
        };
        let record = self.names.instance(declared, &types, literal.span, 0)?;
        self.record_of(literal, record)
    }

    pub(super) fn record_literal(
        &mut self,
        literal: &ast::Literal,
        hint: Option<TypeId>,
    ) -> Option<Expr> {
        if let Some(declared) = self.names.generic_record(&literal.name.text) {
            return self.generic_literal(declared, literal, hint);
        }
        let Some(record) = self.names.record(&literal.name.text) else {
            self.unknown_record(&literal.name);
            self.find_errors(literal.fields.iter().map(|field| &field.1));
            return None;
        };
        let Some(record) = record else {
            self.find_errors(literal.fields.iter().map(|field| &field.1));
            return None;
        };
        if !matches!(self.types().get(record), Some(Type::Record { .. })) {
            let message = format!("`{}` is not a record", literal.name.text);
            return self.reject(Diagnostic::new(
                &codes::UNKNOWN_RECORD,
                literal.name.span,
                message,
            ));
        }
        self.record_of(literal, record)
    }

    fn record_of(&mut self, literal: &ast::Literal, record: TypeId) -> Option<Expr> {
        let (before, mut fields) = self.fields(&literal.fields, record)?;
        self.all_given(&literal.name, record, &mut fields)?;
        let fields: Option<Vec<Expr>> = fields.into_iter().collect();
        let fields = fields?;
        Some(
            self.built(record, fields, literal.span)?
                .after(before, literal.span),
        )
    }

    pub(super) fn unknown_record(&mut self, name: &ast::Name) {
        let hint = self.names.missing_type_hint(name, &[]);
        let message = format!("there is no record `{}`", name.text);
        self.report(Diagnostic::new(&codes::UNKNOWN_RECORD, name.span, message).advise(hint));
    }

    /// A message after `send`, `reply` or (`partial`) `expect`.
    pub(super) fn message_literal(
        &mut self,
        literal: &ast::Literal,
        partial: bool,
    ) -> Option<MessageLiteral> {
        let Some((message, Some(record))) = self.message(&literal.name) else {
            self.find_errors(literal.fields.iter().map(|field| &field.1));
            return None;
        };
        let (before, mut fields) = self.fields(&literal.fields, record)?;
        if !partial {
            self.all_given(&literal.name, record, &mut fields)?;
        }
        Some(MessageLiteral {
            before,
            message,
            record,
            fields,
            span: literal.span,
        })
    }

    /// The message that `send`, `broadcast` or `reply` sends.
    pub(super) fn sent_message(&mut self, message: &ast::Expr) -> Option<MessageLiteral> {
        if let ast::ExprKind::Literal(literal) = &message.kind {
            return self.message_literal(literal, false);
        }
        let value = self.expr(message, None)?;
        let (record, span) = (value.ty, value.span);
        let Some(message) = self.names.message_of(record) else {
            let message = format!("expected a message, found `{}`", self.type_name(record));
            return self.reject(Diagnostic::new(&codes::MISMATCH, span, message));
        };
        self.scoped(|checker| {
            let (part, bound) = checker.subject(value, false)?;
            Some(MessageLiteral {
                before: lets(bound.into_iter().collect()).collect(),
                message,
                record,
                fields: checker.parts_of(&part, record, span),
                span,
            })
        })
    }

    /// `{ ..base, field: value }`: the record with other values in some fields.
    pub(super) fn update(
        &mut self,
        name: Option<&ast::Name>,
        base: &ast::Expr,
        fields: &[(ast::Name, ast::Expr)],
        span: Span,
    ) -> Option<Expr> {
        let Some(base) = self.expr(base, None) else {
            self.find_errors(fields.iter().map(|field| &field.1));
            return None;
        };
        let record = base.ty;
        let is_record = match name {
            Some(name) => self.is_record_named(record, &name.text),
            None => matches!(self.types().get(record), Some(Type::Record { .. })),
        };
        if !is_record {
            if let Some(name) = name
                && let Some(Some(wanted)) = self.names.record(&name.text)
                && [record, wanted]
                    .iter()
                    .all(|ty| matches!(self.types().get(*ty), Some(Type::Record { .. })))
            {
                return self.scoped(|checker| checker.converted(name, wanted, base, fields, span));
            }
            let expected = name.map_or("a record".to_string(), |name| format!("`{}`", name.text));
            let message = format!("expected {expected}, found `{}`", self.type_name(record));
            return self.reject(Diagnostic::new(&codes::MISMATCH, base.span, message));
        }
        self.scoped(|checker| {
            let (part, bound) = checker.subject(base, false)?;
            let (given, values) = checker.fields(fields, record)?;
            let kept = checker.parts_of(&part, record, span);
            let values = values.into_iter().zip(kept);
            let values: Vec<Expr> = values.filter_map(|(value, kept)| value.or(kept)).collect();
            let mut before: Vec<Statement> = lets(bound.into_iter().collect()).collect();
            before.extend(given);
            Some(checker.built(record, values, span)?.after(before, span))
        })
    }

    /// `Name { ..base, field: value }`, where `base` is another kind of record. It fills the fields whose names it shares.
    fn converted(
        &mut self,
        name: &ast::Name,
        record: TypeId,
        base: Expr,
        fields: &[(ast::Name, ast::Expr)],
        span: Span,
    ) -> Option<Expr> {
        let (offered, from) = (self.types().fields(base.ty).to_vec(), base.span);
        let (part, bound) = self.subject(base, false)?;
        let (given, mut values) = self.fields(fields, record)?;
        for (field, value) in self.types().fields(record).to_vec().iter().zip(&mut values) {
            let shared = offered.iter().position(|it| it.name == field.name);
            let Some(index) = shared.filter(|_| value.is_none()) else {
                continue;
            };
            if offered[index].ty != field.ty {
                let hint = format!(
                    "the field `{0}` has another type there; convert it, as in `{0}: …`",
                    field.name
                );
                return self.reject(self.mismatch(field.ty, offered[index].ty, from).hint(hint));
            }
            *value = Some(part.slot(index, field.ty).expr(field.ty, from));
        }
        self.all_given(name, record, &mut values)?;
        let before = lets(bound.into_iter().collect()).chain(given).collect();
        Some(
            self.built(record, values.into_iter().flatten().collect(), span)?
                .after(before, span),
        )
    }

    /// The record with these fields.
    fn built(&mut self, record: TypeId, fields: Vec<Expr>, span: Span) -> Option<Expr> {
        if self.names.is_date(record) {
            return self.built_date(fields, span);
        }
        Some(Expr::new(ExprKind::Record(fields), record, span))
    }

    /// The values of all fields of the record that a part is.
    fn parts_of(&self, part: &Part, record: TypeId, span: Span) -> Vec<Option<Expr>> {
        let fields = self.types().fields(record).iter().enumerate();
        let value =
            |(index, field): (usize, &Field)| Some(part.slot(index, field.ty).expr(field.ty, span));
        fields.map(value).collect()
    }

    /// What computes values of a literal's fields first, and the values of the fields in the order of
    /// their declaration.
    fn fields(
        &mut self,
        fields: &[(ast::Name, ast::Expr)],
        record: TypeId,
    ) -> Option<(Vec<Statement>, Vec<Option<Expr>>)> {
        let count = self.types().fields(record).len();
        let mut values: Vec<Option<Expr>> = (0..count).map(|_| None).collect();
        let mut given: Vec<Option<Span>> = vec![None; count];
        let mut complete = true;
        let mut written = Vec::new();
        for (name, value) in fields {
            let Some((index, ty)) = self.field_of(record, name) else {
                self.expr(value, None);
                complete = false;
                continue;
            };
            let value = self.expr_of(value, ty);
            if let Some(first) = given[index] {
                let message = format!("the field `{}` is set twice", name.text);
                self.report(
                    Diagnostic::new(&codes::GIVEN_TWICE, name.span, message)
                        .label(first, "first set here"),
                );
                complete = false;
            }
            complete &= value.is_some();
            given[index] = Some(name.span);
            values[index] = value;
            written.push(index);
        }
        if !complete {
            return None;
        }
        let before = self.in_written_order(&mut values, &written)?;
        Some((before, values))
    }

    /// Gives fields their defaults, and reports those that have none.
    fn all_given(
        &mut self,
        name: &ast::Name,
        record: TypeId,
        values: &mut [Option<Expr>],
    ) -> Option<()> {
        for (index, value) in values.iter_mut().enumerate() {
            if value.is_none()
                && let Some(default) = self.default_field(record, index, name.span)
            {
                *value = Some(default?);
            }
        }
        let fields = self.types().fields(record).iter().zip(values);
        let missing = fields.filter(|(_, value)| value.is_none());
        let missing: Vec<String> = missing
            .map(|(field, _)| format!("`{}`", field.name))
            .collect();
        if missing.is_empty() {
            return Some(());
        }
        let plural = if missing.len() == 1 {
            "field"
        } else {
            "fields"
        };
        let message = format!("missing {plural} {} in `{}`", missing.join(", "), name.text);
        let hint = "give each field a value, or declare a default, as in `note: text = \"\"`";
        self.reject(Diagnostic::new(&codes::FIELD_MISSING, name.span, message).hint(hint))
    }

    pub(super) fn map_literal(
        &mut self,
        entries: &[(ast::Expr, ast::Expr)],
        hint: Option<TypeId>,
        span: Span,
    ) -> Option<Expr> {
        if entries.is_empty()
            && let Some(ty) = hint
            && let Some(Type::Set { .. } | Type::OrderedSet { .. }) = self.types().get(ty)
        {
            let kind = ExprKind::Set(Vec::new());
            return Some(Expr::new(kind, ty, span));
        }
        if self.lacks_name(hint, span) {
            return None;
        }
        let mut parts = self.hinted_parts(hint);
        let mut typed = Some(Vec::with_capacity(entries.len()));
        for (key, value) in entries {
            let key = self.expr_expecting(key, parts.map(|parts| parts.0));
            let value = self.expr_expecting(value, parts.map(|parts| parts.1));
            match (key, value) {
                (Some(key), Some(value)) => {
                    parts.get_or_insert((key.ty, value.ty));
                    if let Some(list) = &mut typed {
                        list.push((key, value));
                    }
                }
                _ => typed = None,
            }
        }
        let typed = typed?;
        let Some((key, value)) = parts else {
            let message = "the type of this empty map is unknown";
            return self.reject(
                Diagnostic::new(&codes::UNTYPED_BRACES, span, message)
                    .hint("give the variable a type: `var seen: map<int, bool> = {}`"),
            );
        };
        let ty = self.map_of(key, value, hint, span)?;
        self.note(Note::Keys(
            typed.iter().map(|(key, _)| key.clone()).collect(),
        ));
        Some(Expr::new(ExprKind::Map(typed), ty, span))
    }

    /// Reports braces where a record belongs, whose name is missing.
    fn lacks_name(&mut self, hint: Option<TypeId>, span: Span) -> bool {
        let Some(Type::Record { name, .. }) = hint.and_then(|ty| self.types().get(ty)) else {
            return false;
        };
        let name = name.split('<').next().unwrap_or("");
        let message = format!("expected the record `{name}`");
        let hint = format!("write its name before the braces: `{name} {{ … }}`");
        self.report(Diagnostic::new(&codes::MISMATCH, span, message).hint(hint));
        true
    }

    /// Types of keys and values, if the context asks for a map.
    pub(super) fn hinted_parts(&self, hint: Option<TypeId>) -> Option<(TypeId, TypeId)> {
        match self.types().get(hint?) {
            Some(&(Type::Map { key, value } | Type::OrderedMap { key, value })) => {
                Some((key, value))
            }
            _ => None,
        }
    }

    /// Type of the elements, if the context asks for a list or set.
    pub(super) fn hinted_element(&self, hint: Option<TypeId>) -> Option<TypeId> {
        match self.types().get(hint?) {
            Some(
                &(Type::List { element } | Type::Set { element } | Type::OrderedSet { element }),
            ) => Some(element),
            _ => None,
        }
    }

    /// Whether the context asks for an ordered map or set.
    fn is_sorted(&self, hint: Option<TypeId>) -> bool {
        hint.and_then(|ty| self.types().get(ty))
            .is_some_and(Type::is_sorted)
    }

    pub(super) fn map_of(
        &mut self,
        key: TypeId,
        value: TypeId,
        hint: Option<TypeId>,
        span: Span,
    ) -> Option<TypeId> {
        if !self.names.is_key(key, span) {
            return None;
        }
        let ty = match self.is_sorted(hint) {
            true => Type::OrderedMap { key, value },
            false => Type::Map { key, value },
        };
        self.names.intern(ty, span)
    }

    pub(super) fn set_of(
        &mut self,
        element: TypeId,
        hint: Option<TypeId>,
        span: Span,
    ) -> Option<TypeId> {
        if !self.names.is_key(element, span) {
            return None;
        }
        let ty = match self.is_sorted(hint) {
            true => Type::OrderedSet { element },
            false => Type::Set { element },
        };
        self.names.intern(ty, span)
    }

    pub(super) fn list_literal(
        &mut self,
        items: &[ast::Expr],
        hint: Option<TypeId>,
        span: Span,
    ) -> Option<Expr> {
        let (items, element) = self.items(items, hint)?;
        if let Some(ty) = hint.filter(|_| items.is_empty() && element.is_none())
            && let Some(Type::Map { .. } | Type::OrderedMap { .. } | Type::Option { .. }) =
                self.types().get(ty)
        {
            let message = format!("expected `{}`, found an empty list", self.type_name(ty));
            let hint = match self.names.option_value(ty) {
                Some(_) => "write `none`",
                None => "write `{}` for an empty map",
            };
            return self.reject(Diagnostic::new(&codes::MISMATCH, span, message).hint(hint));
        }
        let Some(element) = element else {
            let message = "the type of this empty list is unknown";
            return self.reject(
                Diagnostic::new(&codes::UNTYPED_BRACES, span, message)
                    .hint("give the variable a type: `var seen: list<int> = []`"),
            );
        };
        let ty = self.names.intern(Type::List { element }, span)?;
        Some(Expr::new(ExprKind::List(items), ty, span))
    }

    pub(super) fn set_literal(
        &mut self,
        items: &[ast::Expr],
        hint: Option<TypeId>,
        span: Span,
    ) -> Option<Expr> {
        if self.lacks_name(hint, span) {
            return None;
        }
        let (items, element) = self.items(items, hint)?;
        let ty = self.set_of(element?, hint, span)?;
        Some(Expr::new(ExprKind::Set(items), ty, span))
    }

    /// Elements of one type: of that which the context asks for, else of the first's that has one of
    /// its own.
    fn items(
        &mut self,
        items: &[ast::Expr],
        hint: Option<TypeId>,
    ) -> Option<(Vec<Expr>, Option<TypeId>)> {
        let mut element = self.hinted_element(hint);
        let mut typed = Some(Vec::with_capacity(items.len()));
        let own = |item: &ast::Expr| !self.is_flexible(item);
        let leader = items.iter().position(own).filter(|_| element.is_none());
        let mut led = None;
        if let Some(leader) = leader {
            let item = self.expr(&items[leader], None)?;
            element = Some(item.ty);
            led = Some(item);
        }
        for (index, item) in items.iter().enumerate() {
            let item = match element {
                Some(_) if leader == Some(index) => led.take(),
                Some(ty) => self.expr_of(item, ty),
                None => self.expr(item, None),
            };
            match (item, &mut typed) {
                (Some(item), Some(list)) => {
                    element.get_or_insert(item.ty);
                    list.push(item);
                }
                _ => typed = None,
            }
        }
        Some((typed?, element))
    }

    /// The message with this name, and its record if that is known.
    pub(super) fn message(&mut self, name: &ast::Name) -> Option<(MessageId, Option<TypeId>)> {
        if let Some(&MessageName { id, record, .. }) = self.names.messages.get(name.text.as_str()) {
            return Some((id, record));
        }
        let hint = if self.names.record(&name.text).is_some() {
            Some(
                format!(
                    "`{}` is a record; declare it with `message` to send it",
                    name.text
                )
                .into(),
            )
        } else {
            self.names.near(name, self.names.messages.keys().copied())
        };
        let message = format!("there is no message `{}`", name.text);
        self.reject(Diagnostic::new(&codes::UNKNOWN_MESSAGE, name.span, message).advise(hint))
    }
}
