//! Finds the type of a literal from the values around it, where its context does not ask for one.
//!
//! The parts that have a type of their own are checked on trial, only to learn that type. Each sketch is remembered, so the
//! work grows with the square of the nesting at most.

use pasc_vm::types::TypeId;

use super::block::leaves;
use super::call::mentions;
use super::checker::Checker;
use super::instances::is_function;
use super::method_table::is_only_for_floats;
use super::pattern::Taken;
use super::pattern::has_alias;
use super::scope::Outcome;
use super::sketch::{Form, Sketch};
use crate::source::Span;
use crate::syntax::ast::BinaryOperator::{Add, Div, Mul, Rem, Sub, WholeDiv};
use crate::syntax::ast::{self, ExprKind, StatementKind, UnaryOperator};
use crate::typed::LocalId;

/// The arguments of a generic function, or the fields of a generic record, with the types that are written for them.
struct Generic<'e> {
    parameters: &'e [ast::TypeParameter],
    values: Vec<(&'e ast::Type, &'e ast::Expr)>,
    /// `None` for a record.
    result: Option<&'e ast::Type>,
}

impl<'a> Checker<'a> {
    /// Whether the type of an expression may depend on where it is used.
    pub(super) fn is_flexible(&self, expr: &ast::Expr) -> bool {
        let any = |items: &[ast::Expr]| items.iter().any(|item| self.is_flexible(item));
        if let Some(generic) = self.generic(expr) {
            let mut fixed = generic.values;
            fixed.retain(|(_, value)| !self.is_flexible(value));
            let mut parameters = generic.parameters.chunks(1);
            return parameters.any(|it| !fixed.iter().any(|(ty, _)| mentions(ty, it)));
        }
        match &expr.kind {
            ExprKind::Name(name) => name == "none",
            ExprKind::Int(_) | ExprKind::Float(..) => true,
            ExprKind::Unary(UnaryOperator::Negate, operand) => self.is_flexible(operand),
            ExprKind::Text(_) | ExprKind::Set(_) | ExprKind::Map(_) | ExprKind::Attempt(_) => true,
            ExprKind::SetComprehension(..) | ExprKind::MapComprehension(..) => true,
            ExprKind::List(items) => items.is_empty() || any(items),
            ExprKind::Tuple(parts) => any(parts),
            ExprKind::Call(name, values) => self.passes_type_on(name, values) && any(values),
            ExprKind::ListComprehension(item, _) | ExprKind::Slice(item, ..) => {
                self.is_flexible(item)
            }
            ExprKind::Binary(Add | Sub | Mul | Div | Rem, left, right) => {
                self.is_flexible(right) && self.is_flexible(left)
            }
            ExprKind::If(value) => self.has_flexible_branch(value),
            ExprKind::Match(value) => value.arms.iter().any(|it| self.ends_flexibly(&it.body)),
            _ => false,
        }
    }

    /// Whether an expression is made of number literals, so that its context decides its type.
    pub(super) fn is_open_number(&mut self, expr: &ast::Expr) -> bool {
        self.is_flexible(expr) && matches!(self.sketch(expr), Sketch::Number | Sketch::Fraction)
    }

    /// Whether an `int` is certain to stay one where a `float` is expected. `sum(1 for x in xs)` does not, so its sum with `0.5` can be a `float`.
    pub(super) fn ignores_context(&self, expr: &ast::Expr) -> bool {
        match &expr.kind {
            _ if self.is_flexible(expr) => false,
            ExprKind::Name(_) | ExprKind::Field(..) | ExprKind::Binary(WholeDiv, ..) => true,
            ExprKind::Index(base, _) | ExprKind::Method(base, ..) => !self.is_flexible(base),
            ExprKind::Call(_, values) => {
                values.is_empty() || values.iter().any(|it| !self.is_flexible(it))
            }
            ExprKind::Unary(_, value) | ExprKind::Quantifier(_, value, _) => {
                self.ignores_context(value)
            }
            ExprKind::Binary(_, left, right) => {
                self.ignores_context(right) || self.ignores_context(left)
            }
            _ => false,
        }
    }

    fn has_flexible_branch(&self, value: &ast::If) -> bool {
        let mut blocks = value.arms.iter().map(|arm| &arm.1).chain(&value.otherwise);
        blocks.any(|block| self.ends_flexibly(block))
    }

    fn ends_flexibly(&self, block: &ast::Block) -> bool {
        match block.statements.last().map(|last| &last.kind) {
            Some(StatementKind::Expr(value) | StatementKind::Value(value)) => {
                self.is_flexible(value)
            }
            Some(StatementKind::If(value)) => self.has_flexible_branch(value),
            Some(StatementKind::Match(value)) => {
                value.arms.iter().any(|arm| self.ends_flexibly(&arm.body))
            }
            last => matches!(last, Some(StatementKind::Attempt(_))),
        }
    }

    /// Whether a call is one of `some`, `min` and `max`, whose type follows from that of the arguments.
    fn passes_type_on(&self, name: &ast::Name, arguments: &[ast::Expr]) -> bool {
        let is_built_in = self
            .names
            .function(&self.functions.module, &name.text)
            .is_none();
        let counts = (name.text.as_str(), arguments.len());
        is_built_in && matches!(counts, ("some", 1) | ("min" | "max", 2..))
    }

    fn generic<'e>(&self, expr: &'e ast::Expr) -> Option<Generic<'e>>
    where
        'a: 'e,
    {
        let (index, arguments) = match &expr.kind {
            ExprKind::Call(name, _) if self.is_passed(&name.text) => return None,
            ExprKind::Call(name, arguments) => {
                let index = self.names.function(&self.functions.module, &name.text)?;
                (index, arguments)
            }
            ExprKind::Method(base, name, arguments) => {
                (self.module_function(base, name)?, arguments)
            }
            ExprKind::Literal(literal) => return self.generic_fields(literal),
            _ => return None,
        };
        let declared = self.names.functions[index].declared;
        let result = declared.result.as_ref()?;
        let types = declared.parameters.iter().map(|parameter| &parameter.ty);
        mentions(result, &declared.type_parameters).then(|| Generic {
            parameters: &declared.type_parameters,
            values: types.zip(arguments).collect(),
            result: Some(result),
        })
    }

    fn generic_fields<'e>(&self, literal: &'e ast::Literal) -> Option<Generic<'e>>
    where
        'a: 'e,
    {
        let declared = self.names.generic_record(&literal.name.text)?;
        let values = literal.fields.iter().filter_map(|(name, value)| {
            let field = declared.fields.iter().find(|it| it.name.text == name.text);
            Some((&field?.ty, value))
        });
        Some(Generic {
            parameters: &declared.type_parameters,
            values: values.collect(),
            result: None,
        })
    }

    /// The type that the parts of a flexible expression agree on.
    pub(super) fn own_type(&mut self, expr: &ast::Expr) -> Option<TypeId> {
        let needs_agreement = match &expr.kind {
            ExprKind::List(items) | ExprKind::Set(items) => items.len() > 1,
            ExprKind::Map(entries) => entries.len() > 1,
            ExprKind::Call(name, values) => values.len() > 1 && self.passes_type_on(name, values),
            ExprKind::If(_) | ExprKind::Match(_) | ExprKind::Attempt(_) => true,
            _ => false,
        };
        (needs_agreement && self.is_flexible(expr)).then_some(())?;
        self.type_with(expr, Sketch::Unknown)
    }

    /// The type of an expression, of which its context knows so much.
    pub(super) fn type_with(&mut self, expr: &ast::Expr, context: Sketch) -> Option<TypeId> {
        let sketch = self.sketch(expr).merge(context);
        self.defaulted(&sketch, expr.span)
    }

    /// What is known about the type of an expression without its context.
    pub(super) fn sketch(&mut self, expr: &ast::Expr) -> Sketch {
        match expr.kind {
            ExprKind::Int(_) => return Sketch::Number,
            ExprKind::Float(..) => return Sketch::Fraction,
            _ if let Some(known) = self.scope.sketches.get(&expr.span) => return known.clone(),
            _ => {}
        }
        let sketch = self.on_trial(expr.span, |checker| match checker.is_flexible(expr) {
            true => checker.flexible_sketch(expr),
            false => checker.checked_sketch(expr),
        });
        self.scope.sketches.insert(expr.span, sketch.clone());
        sketch
    }

    fn checked_sketch(&mut self, expr: &ast::Expr) -> Sketch {
        self.expr(expr, None)
            .map_or(Sketch::Failed, |checked| Sketch::Known(checked.ty))
    }

    /// Runs `check` on the code at `span`, and undoes all that the real check of that code will do again.
    fn on_trial(&mut self, span: Span, check: impl FnOnce(&mut Self) -> Sketch) -> Sketch {
        let scope = &self.scope;
        let (locals, calls, unstable) =
            (scope.locals.len(), scope.calls.len(), scope.unstable.len());
        let (reported, instances) = (self.names.diagnostics.len(), self.functions.instances.len());
        let notes = scope.notes.len();
        let (used_bytes, watch) = (self.used_bytes, self.watch.take());
        let rejected = std::mem::take(&mut self.scope.rejected);
        let sketch = self.scoped(check);
        self.scope.rejected = rejected;
        (self.used_bytes, self.watch) = (used_bytes, watch);
        if self.scope.locals.len() > locals {
            self.scope.locals.truncate(locals);
            self.scope.alias_uses.retain(|_, local| local.0 < locals);
        }
        self.scope.remains = None;
        self.scope.calls.truncate(calls);
        self.scope.notes.truncate(notes);
        self.scope.unstable.truncate(unstable);
        if self.functions.instances.len() > instances {
            self.functions.instances.truncate(instances);
            self.functions.known.retain(|_, id| id.0 < instances);
        }
        // An error elsewhere, such as in the default of a field, is reported only once.
        let mut found = self.names.diagnostics.split_off(reported);
        found.retain(|it| it.span.start < span.start || span.end < it.span.end);
        self.names.diagnostics.extend(found);
        sketch
    }

    pub(super) fn common_sketch<'e>(
        &mut self,
        values: impl IntoIterator<Item = &'e ast::Expr>,
    ) -> Sketch {
        let mut common = Sketch::Unknown;
        for value in values {
            if !matches!(common, Sketch::Known(_)) {
                let sketch = self.sketch(value);
                common = self.agreed(common, sketch);
            }
        }
        common
    }

    fn flexible_sketch(&mut self, expr: &ast::Expr) -> Sketch {
        if let Some(generic) = self.generic(expr) {
            let chosen = self.type_arguments(&generic);
            return match (generic.result, &expr.kind) {
                (Some(result), _) => self.substitute(result, generic.parameters, &chosen),
                (_, ExprKind::Literal(it)) => {
                    Sketch::Made(Form::Record(it.name.text.clone()), chosen)
                }
                _ => Sketch::Unknown,
            };
        }
        match &expr.kind {
            ExprKind::Name(_) => Form::Option.with([Sketch::Unknown]),
            ExprKind::Text(_) => Sketch::Text,
            ExprKind::List(items) => Form::List.with([self.common_sketch(items)]),
            ExprKind::Set(items) => Form::Set.with([self.common_sketch(items)]),
            ExprKind::Map(entries) if entries.is_empty() => Form::Braces.with([]),
            ExprKind::Map(entries) => Form::Map.with([
                self.common_sketch(entries.iter().map(|entry| &entry.0)),
                self.common_sketch(entries.iter().map(|entry| &entry.1)),
            ]),
            ExprKind::Tuple(parts) => Sketch::Made(
                Form::Tuple,
                parts.iter().map(|it| self.sketch(it)).collect(),
            ),
            ExprKind::Call(name, values) if name.text == "some" => {
                Form::Option.with([self.common_sketch(values)])
            }
            ExprKind::Call(_, values) => self.common_sketch(values),
            ExprKind::Slice(base, ..) | ExprKind::Unary(_, base) => self.sketch(base),
            ExprKind::Binary(Mul | Div, left, right)
                if !self.is_open_number(left) || !self.is_open_number(right) =>
            {
                self.checked_sketch(expr)
            }
            ExprKind::Binary(_, left, right) => match self.common_sketch([&**left, &**right]) {
                Sketch::Known(ty) if self.names.is_date(ty) => {
                    Sketch::Known(self.names.basic.duration)
                }
                common => common,
            },
            ExprKind::ListComprehension(item, clause) => {
                self.clauses(clause);
                Form::List.with([self.sketch(item)])
            }
            ExprKind::SetComprehension(item, clause) => {
                self.clauses(clause);
                Form::Set.with([self.sketch(item)])
            }
            ExprKind::MapComprehension(key, value, clause) => {
                self.clauses(clause);
                Form::Map.with([self.sketch(key), self.sketch(value)])
            }
            ExprKind::If(value) => self.if_sketch(value),
            ExprKind::Match(value) => self.match_sketch(value),
            ExprKind::Attempt(value) => self.attempt_sketch(value),
            _ => Sketch::Unknown,
        }
    }

    fn type_arguments(&mut self, generic: &Generic<'_>) -> Vec<Sketch> {
        let mut chosen = vec![Sketch::Unknown; generic.parameters.len()];
        for (written, value) in &generic.values {
            if is_function(written) {
                let mut found = vec![None; chosen.len()];
                self.unify_function(written, value, generic.parameters, &mut found);
                let merged = chosen.into_iter().zip(found);
                chosen = merged.map(|(it, found)| it.merge(found.into())).collect();
            } else if mentions(written, generic.parameters) {
                let sketch = self.sketch(value);
                self.learn(written, &sketch, generic.parameters, &mut chosen);
            }
        }
        chosen
    }

    /// What the fields of a generic record say about its type arguments.
    pub(super) fn record_arguments(&mut self, literal: &ast::Literal) -> Vec<Sketch> {
        let generic = self.generic_fields(literal);
        generic.map_or(Vec::new(), |generic| self.type_arguments(&generic))
    }

    fn block_sketch(&mut self, block: &ast::Block) -> Sketch {
        self.scoped(|checker| {
            let ends_in_value = block.statements.split_last().filter(|_| !leaves(block));
            let Some((last, before)) = ends_in_value else {
                checker.statements(&block.statements);
                return Sketch::Unknown;
            };
            checker.statements(before);
            match &last.kind {
                StatementKind::Expr(value) | StatementKind::Value(value) => checker.sketch(value),
                StatementKind::If(value) => checker.if_sketch(value),
                StatementKind::Match(value) => checker.match_sketch(value),
                StatementKind::Attempt(value) => checker.attempt_sketch(value),
                _ => Sketch::Unknown,
            }
        })
    }

    fn if_sketch(&mut self, value: &ast::If) -> Sketch {
        let arms = value.arms.iter().map(|arm| (&arm.0[..], &arm.1));
        let otherwise = value.otherwise.iter().map(|block| (&[][..], block));
        let mut common = Sketch::Unknown;
        for (conditions, block) in arms.chain(otherwise) {
            let sketch = self.scoped(|checker| {
                for condition in conditions {
                    checker.condition(condition, &mut Vec::new());
                }
                checker.block_sketch(block)
            });
            common = self.agreed(common, sketch);
        }
        common
    }

    fn match_sketch(&mut self, value: &ast::Match) -> Sketch {
        let mut patterns = value.arms.iter().flat_map(|arm| &arm.patterns);
        let matched = self.matched(&value.subject, patterns.any(has_alias), &mut Vec::new());
        let Some((subject, variable)) = matched else {
            return Sketch::Failed;
        };
        let Some((mut part, _)) = self.subject(subject, false) else {
            return Sketch::Failed;
        };
        part.variable = variable;
        let mut common = Sketch::Unknown;
        for arm in &value.arms {
            let sketch = self.scoped(|checker| {
                for pattern in &arm.patterns {
                    checker.pattern(pattern, &part, false, &mut Taken::default());
                }
                checker.block_sketch(&arm.body)
            });
            common = self.agreed(common, sketch);
        }
        common
    }

    fn attempt_sketch(&mut self, value: &ast::Attempt) -> Sketch {
        self.scope.attempts.push(Some(Outcome {
            option: LocalId(0),
            ty: None,
            fails_with: false,
            sketch: Some(Sketch::Unknown),
        }));
        let body = self.in_attempt(value, |checker| checker.block_sketch(&value.body));
        let outcome = self.scope.attempts.pop().flatten();
        let failures = outcome.and_then(|it| it.sketch).unwrap_or(Sketch::Unknown);
        let otherwise = self.scoped(|checker| {
            checker.declare_reason(value);
            value
                .otherwise
                .as_ref()
                .map_or(Sketch::Unknown, |block| checker.block_sketch(block))
        });
        self.agreed(self.agreed(failures, body), otherwise)
    }

    /// The type of a flexible collection in `item in collection`.
    pub(super) fn searched_type(
        &mut self,
        collection: &ast::Expr,
        item: &ast::Expr,
    ) -> Option<TypeId> {
        self.is_flexible(collection).then_some(())?;
        let item = self.sketch(item);
        let collection_sketch = self.sketch(collection);
        if matches!(collection_sketch, Sketch::Text) {
            return None;
        }
        let context = match collection_sketch.form() {
            Some(Form::List) => Form::List.with([item]),
            Some(Form::Map) => Form::Map.with([item, Sketch::Unknown]),
            _ => Form::Set.with([item]),
        };
        self.type_with(collection, context)
    }

    /// The type of a flexible list or set whose elements should have the type `element`.
    pub(super) fn collection_type(
        &mut self,
        values: &ast::Expr,
        element: Option<TypeId>,
    ) -> Option<TypeId> {
        self.is_flexible(values).then_some(())?;
        let form = match self.sketch(values).form() {
            Some(Form::Set | Form::Braces) => Form::Set,
            _ => Form::List,
        };
        self.type_with(values, form.with([element.into()]))
    }

    /// The type of a flexible collection in `collection[index]`, where `hint` is the type of the result.
    pub(super) fn indexed_type(
        &mut self,
        collection: &ast::Expr,
        index: &ast::Expr,
        hint: Option<TypeId>,
    ) -> Option<TypeId> {
        self.is_flexible(collection).then_some(())?;
        let context = match self.sketch(collection).form()? {
            Form::List => Form::List.with([hint.into()]),
            _ => Form::Map.with([self.sketch(index), hint.into()]),
        };
        self.type_with(collection, context)
    }

    /// The type of a flexible value on which a method is called, where `hint` is the type of the result.
    pub(super) fn receiver_type(
        &mut self,
        base: &ast::Expr,
        method: &str,
        arguments: &[ast::Expr],
        hint: Option<TypeId>,
    ) -> Option<TypeId> {
        use Form::{Braces, List, Map, Set};
        self.is_flexible(base).then_some(())?;
        if matches!(method, "min" | "max" | "clamp") && self.is_open_number(base) {
            let bounds = self.common_sketch(arguments);
            return hint
                .filter(|ty| self.is_number(*ty))
                .or_else(|| self.type_with(base, bounds));
        }
        // Only a `Decimal` is rounded to places.
        if method == "round" && !arguments.is_empty() && self.is_open_number(base) {
            return self.names.decimal;
        }
        if self.sketch(base) == Sketch::Fraction && is_only_for_floats(method) {
            return Some(self.names.basic.float);
        }
        let form = self.sketch(base).form()?.clone();
        let result = Sketch::from(hint);
        let found = Sketch::from(hint.and_then(|ty| self.names.option_value(ty)));
        let element = Sketch::from(self.hinted_element(hint));
        let context = match (form, method, arguments) {
            (List, "contains" | "count" | "index_of", [item]) => List.with([self.sketch(item)]),
            (List, "get_or", [_, default]) => List.with([self.sketch(default).merge(result)]),
            (List, "get" | "first" | "last" | "min" | "max" | "find", _) => List.with([found]),
            (List, "sum", _) => List.with([result]),
            (List, "sorted" | "reversed" | "to_set" | "filter" | "take", _) => List.with([element]),
            (Set | Braces, "contains", [item]) => Set.with([self.sketch(item)]),
            (Set | Braces, "sorted" | "to_list", _) => Set.with([element]),
            (Set | Braces, "is_subset", [other]) => self.sketch(other),
            (Set | Braces, "union" | "intersection" | "difference", [other]) => {
                self.sketch(other).merge(result)
            }
            (Map | Braces, "contains_key" | "get", [key]) => Map.with([self.sketch(key), found]),
            (Map | Braces, "get_or", [key, default]) => {
                Map.with([self.sketch(key), self.sketch(default).merge(result)])
            }
            (Map | Braces, "keys", _) => Map.with([element, Sketch::Unknown]),
            (Map | Braces, "values", _) => Map.with([Sketch::Unknown, element]),
            (Form::Option, "get_or" | "unwrap_or", [default]) => {
                Form::Option.with([self.sketch(default).merge(result)])
            }
            (Form::Option, "unwrap", _) => Form::Option.with([result]),
            (_, "copy", _) => result,
            _ => Sketch::Unknown,
        };
        self.type_with(base, context)
    }
}
