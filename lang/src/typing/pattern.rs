//! Patterns: what they ask of a value, and the names that they give to its parts.

use pasc_vm::types::{Type, TypeId};

use super::checker::Checker;
use super::constant_patterns::captured;
use super::shape::{Search, Shape};
use crate::diagnostics::{CAPITALIZED_OPTIONS, Diagnostic, Hint, codes, lacks};
use crate::source::Span;
use crate::syntax::ast::{self, PatternKind};
use crate::typed::alias::{Alias, PartName};
use crate::typed::constant::evaluate;
use crate::typed::*;

/// A part of the value in a local variable.
#[derive(Clone, Debug)]
pub(super) struct Part {
    local: LocalId,
    ty: TypeId,
    steps: Vec<(usize, TypeId)>,
    /// The local holds the first slot alone.
    tag_only: bool,
    /// The variable that the value comes from, if patterns may change it.
    pub(super) variable: Option<Alias>,
}

impl Part {
    /// The whole value of a local.
    pub(super) fn whole(local: LocalId, ty: TypeId) -> Part {
        Part {
            local,
            ty,
            steps: Vec::new(),
            tag_only: false,
            variable: None,
        }
    }

    /// A value of the type of whose slots the local holds the first.
    pub(super) fn tag(local: LocalId, ty: TypeId) -> Part {
        Part {
            tag_only: true,
            ..Part::whole(local, ty)
        }
    }

    fn ty(&self) -> TypeId {
        self.steps.last().map_or(self.ty, |step| step.1)
    }

    pub(super) fn slot(&self, index: usize, ty: TypeId) -> Part {
        let mut part = self.clone();
        if !self.tag_only {
            part.steps.push((index, ty));
        }
        part
    }

    pub(super) fn expr(&self, ty: TypeId, span: Span) -> Expr {
        let whole = Expr::local(self.local, if self.tag_only { ty } else { self.ty }, span);
        self.steps.iter().fold(whole, |base, &(index, ty)| {
            Expr::new(ExprKind::Field(base.into(), index), ty, span)
        })
    }
}

/// What the patterns of one arm came to.
#[derive(Default, Debug)]
pub(super) struct Taken {
    /// Conditions that hold together if the value has the shape.
    pub(super) tests: Vec<Expr>,
    /// Names for parts.
    pub(super) bound: Vec<(LocalId, Part, Span)>,
    /// Where the first name stands that changes its part.
    pub(super) alias: Option<Span>,
    /// All such names.
    pub(super) aliases: Vec<LocalId>,
}

impl Taken {
    /// Where the first of its names stands.
    pub(super) fn first_name(&self) -> Option<Span> {
        self.bound.first().map(|bound| bound.2).or(self.alias)
    }

    /// The names with the parts that they stand for.
    pub(super) fn names(&self) -> Vec<(LocalId, Expr)> {
        let value = |(local, part, span): &(LocalId, Part, Span)| {
            let value = part.expr(part.ty(), *span);
            (*local, value)
        };
        self.bound.iter().map(value).collect()
    }
}

/// Statements that declare variables with these values.
pub(super) fn lets(bound: Vec<(LocalId, Expr)>) -> impl Iterator<Item = Statement> {
    bound.into_iter().map(|(local, value)| Statement {
        span: value.span,
        kind: StatementKind::Let { local, value },
    })
}

/// Whether the pattern names nothing and looks at no part of the value.
pub(super) fn is_flat(pattern: &ast::Pattern) -> bool {
    let blank = |part: &ast::Pattern| matches!(&part.kind, PatternKind::Name(name) if name == "_");
    match &pattern.kind {
        PatternKind::Name(name) => name == "_" || name == "none",
        PatternKind::Call(_, parts) | PatternKind::Variant(_, _, parts) => parts.iter().all(blank),
        PatternKind::Var(_) | PatternKind::Tuple(_) => false,
        PatternKind::Record(..) | PatternKind::Literal(_) | PatternKind::Range(..) => false,
    }
}

impl Checker<'_> {
    /// Checks a pattern for a part of a value; its names are declared.
    pub(super) fn pattern(
        &mut self,
        pattern: &ast::Pattern,
        part: &Part,
        changeable: bool,
        taken: &mut Taken,
    ) -> Option<Shape> {
        let (ty, span) = (part.ty(), pattern.span);
        match &pattern.kind {
            PatternKind::Name(name) if name == "none" => {
                self.option_pattern(None, part, taken, span)
            }
            PatternKind::Name(name) if self.constant_named(name).is_some() => {
                let kind = ast::ExprKind::Name(name.clone());
                let constant = ast::Expr {
                    kind,
                    span,
                    depth: 1,
                };
                // A second pattern with the constant does not count as reading it.
                let mut matched = std::mem::take(&mut self.scope.matched_constants);
                let shape = self.literal_pattern(&constant, part, taken);
                matched.push(ast::Name {
                    text: name.clone(),
                    span,
                });
                self.scope.matched_constants = matched;
                shape
            }
            PatternKind::Name(name) => {
                let name = ast::Name {
                    text: name.clone(),
                    span,
                };
                self.bind_name(&name, part, changeable, taken);
                Some(Shape::Any)
            }
            PatternKind::Var(name) if part.variable.is_none() => {
                self.bind_name(name, part, true, taken);
                Some(Shape::Any)
            }
            PatternKind::Var(name) => {
                let alias = part.variable.as_ref()?.part(&part.steps);
                if let Some(local) = self.declare(name, Some(ty), true) {
                    self.scope.locals[local.0].alias = Some(PartName {
                        alias,
                        subject: part.local,
                        skipped_guards: Vec::new(),
                    });
                    taken.aliases.push(local);
                    taken.alias.get_or_insert(span);
                }
                Some(Shape::Any)
            }
            PatternKind::Call(name, parts) if name.text == "some" && parts.len() == 1 => {
                let inner = Some((&parts[0], changeable));
                self.option_pattern(inner, part, taken, span)
            }
            PatternKind::Call(name, parts) => {
                let message = match name.text.as_str() {
                    "some" => format!("`some` holds one value, not {}", parts.len()),
                    name => format!("`{name}(…)` is not a pattern"),
                };
                let hint = "write `some(x)`, or `Enum.Variant(x)` with the enum's name";
                self.report(Diagnostic::new(&codes::BAD_PATTERN, span, message).hint(hint));
                self.declare_names(pattern);
                None
            }
            PatternKind::Variant(of, name, parts) => {
                let found = self.variant_pattern(of.as_ref(), name, parts, ty);
                let Some((variant, slots)) = found else {
                    self.declare_names(pattern);
                    return None;
                };
                if self.types().variants(ty).len() > 1 {
                    taken.tests.push(self.tag_test(part, variant, span));
                }
                let mut shapes = Some(Vec::new());
                for (pattern, slot) in parts.iter().zip(slots) {
                    let slot_ty = self.types().fields(ty)[slot].ty;
                    let mut slot = part.slot(slot, slot_ty);
                    if let Some(variable) = &mut slot.variable {
                        variable
                            .variants
                            .push((variable.path.len() + part.steps.len(), variant));
                    }
                    let shape = self.pattern(pattern, &slot, changeable, taken);
                    shapes = shapes.zip(shape).map(|(mut shapes, shape)| {
                        shapes.push(shape);
                        shapes
                    });
                }
                Some(Shape::Made(variant, shapes?))
            }
            PatternKind::Tuple(parts) => {
                self.tuple_pattern(pattern, parts, part, changeable, taken)
            }
            PatternKind::Record(name, fields) => {
                if !self.is_record_named(ty, &name.text) {
                    let ty = self.type_name(ty);
                    let message = format!("the value is `{ty}`, not `{}`", name.text);
                    self.report(Diagnostic::new(&codes::BAD_PATTERN, name.span, message));
                    self.declare_names(pattern);
                    return None;
                }
                self.fields_pattern(fields, part, changeable, taken)
            }
            PatternKind::Literal(literal) => self.literal_pattern(literal, part, taken),
            PatternKind::Range(from, to, is_inclusive) => {
                let upper = if *is_inclusive {
                    Comparison::LessEqual
                } else {
                    Comparison::Less
                };
                self.range_pattern(
                    [(from, Comparison::GreaterEqual), (to, upper)],
                    part,
                    taken,
                    span,
                )
            }
        }
    }

    /// A range, with the comparison for each of its bounds.
    fn range_pattern(
        &mut self,
        bounds: [(&Option<Box<ast::Expr>>, Comparison); 2],
        part: &Part,
        taken: &mut Taken,
        span: Span,
    ) -> Option<Shape> {
        let (ty, basic) = (part.ty(), self.names.basic);
        if !self.has_ranges(ty) {
            let message = format!(
                "a range matches numbers, durations, dates and text, but the value is `{}`",
                self.type_name(ty)
            );
            return self.reject(Diagnostic::new(&codes::BAD_PATTERN, span, message));
        }
        let mut limits = Vec::new();
        for (bound, comparison) in bounds {
            let Some(bound) = bound else { continue };
            let value = self.expr_of(bound, ty)?;
            let Ok(limit) = evaluate(&value, self.types()) else {
                let hint = "compare it in a condition: `x if x < …`";
                return self.reject(
                    Diagnostic::new(
                        &codes::BAD_PATTERN,
                        bound.span,
                        "the bound of a range must be a constant",
                    )
                    .hint(hint),
                );
            };
            limits.push((limit, comparison));
            let kind = ExprKind::Compare(comparison, part.expr(ty, span).into(), value.into());
            taken.tests.push(Expr::new(kind, basic.bool, span));
        }
        if let [(from, _), (to, upper)] = &limits[..]
            && (from > to || from == to && *upper == Comparison::Less)
        {
            let hint = "`a..b` excludes `b`, and `a..=b` includes it";
            return self.reject(
                Diagnostic::new(&codes::BAD_PATTERN, span, "this range is empty").hint(hint),
            );
        }
        Some(Shape::Literal(format!("{limits:?}")))
    }

    /// A literal, or the name of a constant.
    fn literal_pattern(
        &mut self,
        literal: &ast::Expr,
        part: &Part,
        taken: &mut Taken,
    ) -> Option<Shape> {
        let (ty, span) = (part.ty(), literal.span);
        let value = self.expr_of(literal, ty)?;
        if let ExprKind::State(_) | ExprKind::Param(_) = value.kind {
            let message = "a pattern can name a constant, but not a state variable or parameter";
            let hint = "compare it in a condition: `x if x == …`";
            return self.reject(Diagnostic::new(&codes::BAD_PATTERN, span, message).hint(hint));
        }
        if let ExprKind::Bool(value) = value.kind {
            let test = part.expr(ty, span);
            taken.tests.push(if value { test } else { self.not(test) });
            return Some(Shape::Made(usize::from(value), Vec::new()));
        }
        if part.steps.is_empty() {
            self.scope.locals[part.local.0].parts_only = false;
        }
        let text = format!("{:?}", value.kind);
        let subject = part.expr(ty, span).into();
        let kind = ExprKind::Compare(Comparison::Equal, subject, value.into());
        let ty = self.names.basic.bool;
        taken.tests.push(Expr::new(kind, ty, span));
        Some(Shape::Literal(text))
    }

    /// Fields that the pattern leaves out may hold anything.
    fn fields_pattern(
        &mut self,
        fields: &[(ast::Name, ast::Pattern)],
        part: &Part,
        changeable: bool,
        taken: &mut Taken,
    ) -> Option<Shape> {
        let ty = part.ty();
        let mut shapes = vec![Shape::Any; self.types().fields(ty).len()];
        let mut complete = true;
        for (position, (field, pattern)) in fields.iter().enumerate() {
            let before = &fields[..position];
            if let Some((first, _)) = before.iter().find(|(first, _)| first.text == field.text) {
                let message = format!("the field `{}` is matched twice", field.text);
                self.report(
                    Diagnostic::new(&codes::GIVEN_TWICE, field.span, message)
                        .label(first.span, "first matched here"),
                );
                complete = false;
            }
            let Some((index, field_ty)) = self.field_of(ty, field) else {
                self.declare_names(pattern);
                complete = false;
                continue;
            };
            if field.span == pattern.span && self.constant_named(&field.text).is_some() {
                self.report(captured(field));
            }
            let slot = part.slot(index, field_ty);
            match self.pattern(pattern, &slot, changeable, taken) {
                Some(shape) => shapes[index] = shape,
                None => complete = false,
            }
        }
        complete.then(|| Shape::of_parts(shapes))
    }

    /// Whether the type is the record with this name, for whatever types a generic one stands.
    pub(super) fn is_record_named(&self, ty: TypeId, name: &str) -> bool {
        let Some(Type::Record { name: found, .. }) = self.types().get(ty) else {
            return false;
        };
        found.split('<').next() == Some(name) || self.names.record(name) == Some(Some(ty))
    }

    fn tuple_pattern(
        &mut self,
        pattern: &ast::Pattern,
        parts: &[ast::Pattern],
        part: &Part,
        changeable: bool,
        taken: &mut Taken,
    ) -> Option<Shape> {
        let elements = match self.types().get(part.ty()) {
            Some(Type::Tuple { elements }) => elements.clone(),
            _ => Vec::new(),
        };
        if elements.len() != parts.len() {
            let ty = self.type_name(part.ty());
            let message = format!("the value is `{ty}`, not a tuple of {}", parts.len());
            let hint = match self.types().get(part.ty()) {
                Some(Type::List { .. }) => {
                    "name the list, and index it: `let parts = …`, and then `parts[0]`"
                }
                Some(Type::Option { .. }) => {
                    "match the option: `let some((a, b)) = … else { return }`"
                }
                Some(Type::Tuple { .. }) => "write one name for each part, or `_` to skip it",
                _ => {
                    "use one name. For a map's keys and values, write `for k, v in m`, without parentheses"
                }
            };
            self.report(Diagnostic::new(&codes::BAD_PATTERN, pattern.span, message).hint(hint));
            self.declare_names(pattern);
            return None;
        }
        let mut shapes = Vec::new();
        let mut complete = true;
        for (index, (inner, ty)) in parts.iter().zip(elements).enumerate() {
            let slot = part.slot(index, ty);
            match self.pattern(inner, &slot, changeable, taken) {
                Some(shape) => shapes.push(shape),
                None => complete = false,
            }
        }
        complete.then(|| Shape::of_parts(shapes))
    }

    /// `none`, or `some` of a pattern.
    fn option_pattern(
        &mut self,
        inner: Option<(&ast::Pattern, bool)>,
        part: &Part,
        taken: &mut Taken,
        span: Span,
    ) -> Option<Shape> {
        let Some(&Type::Option { value }) = self.types().get(part.ty()) else {
            let message = format!(
                "the value is `{}`, not an option",
                self.type_name(part.ty())
            );
            let hint = if part.ty() == self.names.basic.bool {
                "`remove` and `matches` only say yes or no; to get the value, use `.pop(key)` on a map, or `.first_match(pattern)` on a text"
            } else {
                "use the value as it is; for an entry that may be missing, use `.get(key)`"
            };
            self.report(Diagnostic::new(&codes::BAD_PATTERN, span, message).hint(hint));
            if let Some((inner, _)) = inner {
                self.declare_names(inner);
            }
            return None;
        };
        let bool = self.names.basic.bool;
        let is_some = part.slot(0, bool).expr(bool, span);
        match inner {
            None => {
                let test = self.not(is_some);
                taken.tests.push(test);
                Some(Shape::Made(0, Vec::new()))
            }
            Some((inner, changeable)) => {
                taken.tests.push(is_some);
                let slot = part.slot(1, value);
                let shape = self.pattern(inner, &slot, changeable, taken)?;
                Some(Shape::Made(1, vec![shape]))
            }
        }
    }

    fn not(&self, operand: Expr) -> Expr {
        let (ty, span) = (self.names.basic.bool, operand.span);
        Expr::new(ExprKind::Not(operand.into()), ty, span)
    }

    /// Whether the enum in a part is this variant.
    fn tag_test(&self, part: &Part, variant: usize, span: Span) -> Expr {
        let int = self.names.basic.int;
        let tag = part.slot(0, int).expr(int, span).into();
        let number = self.number(variant as i64, span);
        Expr::new(
            ExprKind::Compare(Comparison::Equal, tag, number.into()),
            self.names.basic.bool,
            span,
        )
    }

    /// The number of a variant of the type, and the slots of its values.
    fn variant_pattern(
        &mut self,
        of: Option<&ast::Name>,
        name: &ast::Name,
        parts: &[ast::Pattern],
        ty: TypeId,
    ) -> Option<(usize, Vec<usize>)> {
        if of.is_none()
            && matches!(name.text.as_str(), "Some" | "None")
            && self.names.option_value(ty).is_some()
        {
            return self.reject(lacks(
                &codes::UNKNOWN_VARIANT,
                name.span,
                CAPITALIZED_OPTIONS,
            ));
        }
        let Some(of) = of else {
            let enum_name = match self.types().get(ty) {
                Some(Type::Enum { name, .. }) => name.clone(),
                _ => "Enum".to_string(),
            };
            let message = format!("the variant `{}` needs the name of its enum", name.text);
            let qualified = format!("{enum_name}.{}", name.text);
            let hint = Hint::replacing(format!("write `{qualified}`"), name.span, qualified);
            return self
                .reject(Diagnostic::new(&codes::UNKNOWN_VARIANT, name.span, message).advise(hint));
        };
        let named = self.enum_named(of)?;
        if named != ty {
            let message = format!("the value is `{}`, not `{}`", self.type_name(ty), of.text);
            return self.reject(Diagnostic::new(&codes::BAD_PATTERN, of.span, message));
        }
        let variant = self.variant_of(ty, name)?;
        let slots = self.types().variant_slots(ty, variant).to_vec();
        if slots.len() != parts.len() {
            let (name, count) = (format!("{}.{}", of.text, name.text), slots.len());
            let plural = if count == 1 { "value" } else { "values" };
            let message = format!("`{name}` holds {count} {plural}, not {}", parts.len());
            let span = of.span.to(parts.last().map_or(of.span, |part| part.span));
            let blanks = vec!["_"; count].join(", ");
            let whole = if count == 0 {
                name
            } else {
                format!("{name}({blanks})")
            };
            return self.reject(
                Diagnostic::new(&codes::WRONG_COUNT, span, message)
                    .hint(format!("write `{whole}`")),
            );
        }
        Some((variant, slots))
    }

    /// Declares the names of a pattern after an error, so that nobody misses them.
    pub(super) fn declare_names(&mut self, pattern: &ast::Pattern) {
        match &pattern.kind {
            PatternKind::Name(name) if name != "none" => {
                let name = ast::Name {
                    text: name.clone(),
                    span: pattern.span,
                };
                self.declare(&name, None, false);
            }
            PatternKind::Var(name) => {
                self.declare(name, None, true);
            }
            PatternKind::Name(_) | PatternKind::Literal(_) | PatternKind::Range(..) => {}
            PatternKind::Call(_, parts)
            | PatternKind::Variant(_, _, parts)
            | PatternKind::Tuple(parts) => {
                parts.iter().for_each(|part| self.declare_names(part));
            }
            PatternKind::Record(_, fields) => {
                fields.iter().for_each(|field| self.declare_names(&field.1));
            }
        }
    }

    /// The same for a pattern whose check has stopped halfway.
    pub(super) fn declare_missing_names(&mut self, pattern: &ast::Pattern) {
        let reported = self.names.diagnostics.len();
        self.declare_names(pattern);
        self.names.diagnostics.truncate(reported);
    }

    /// Declares a variable that starts with the value of a part.
    fn bind_name(&mut self, name: &ast::Name, part: &Part, changeable: bool, taken: &mut Taken) {
        if let Some(local) = self.declare(name, Some(part.ty()), changeable) {
            if part.steps.is_empty() {
                // The name stands for the whole of it.
                self.scope.locals[part.local.0].parts_only = false;
            }
            taken.bound.push((local, part.clone(), name.span));
        }
    }

    /// A value of the type that has none of the shapes, as a pattern.
    pub(super) fn left_over(&self, shapes: &[Shape], ty: TypeId) -> Option<String> {
        let rows: Vec<Vec<Shape>> = shapes.iter().map(|shape| vec![shape.clone()]).collect();
        let mut search = Search::new(self.types());
        let found = search.left_over(&rows, &[Shape::Any], &[ty])?;
        found.into_iter().next()
    }

    /// Whether some value has the shape and none of the earlier ones.
    pub(super) fn adds(&self, shape: &Shape, earlier: &[Shape], ty: TypeId) -> bool {
        let rows: Vec<Vec<Shape>> = earlier.iter().map(|shape| vec![shape.clone()]).collect();
        let mut search = Search::new(self.types());
        let found = search.left_over(&rows, std::slice::from_ref(shape), &[ty]);
        found.is_some()
    }
}

/// Whether patterns look at the result of `get`. Their `var` names can then be ordinary variables, into which a value can move.
pub(super) fn is_lookup(subject: &ast::Expr) -> bool {
    matches!(&subject.kind, ast::ExprKind::Method(_, name, _) if name.text == "get")
}

/// Whether a pattern has a name through which the value can be changed.
pub(super) fn has_alias(pattern: &ast::Pattern) -> bool {
    match &pattern.kind {
        PatternKind::Var(_) => true,
        PatternKind::Name(_) | PatternKind::Literal(_) | PatternKind::Range(..) => false,
        PatternKind::Call(_, parts)
        | PatternKind::Variant(_, _, parts)
        | PatternKind::Tuple(parts) => parts.iter().any(has_alias),
        PatternKind::Record(_, fields) => fields.iter().any(|field| has_alias(&field.1)),
    }
}
