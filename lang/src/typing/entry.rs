//! `m.entry(key, default)`: the place `m[key]`, which starts as `default` if the key is missing.
//!
//! An entry is checked like `m[key]`, and its default waits in the scope. Whatever uses the place then computes its values and keys into
//! hidden variables, in their usual order, and adds each missing key on the way. So later stages see only ordinary places.

use super::checker::Checker;
use super::method_table::Receiver;
use super::place::Change;
use crate::source::Span;
use crate::syntax::ast;
use crate::typed::*;

impl Checker<'_> {
    /// Whether `base.name(…)` is an entry, and not the call of a module's function with that name.
    pub(super) fn is_entry(&self, base: &ast::Expr, name: &ast::Name) -> bool {
        name.text == "entry" && self.module_function(base, name).is_none()
    }

    /// The place `base.entry(key, default)`.
    pub(super) fn entry(
        &mut self,
        base: &ast::Expr,
        name: &ast::Name,
        arguments: &[ast::Expr],
        span: Span,
    ) -> Option<Place> {
        let mut place = self.place(base, Change::Method(&name.text))?;
        let container = place.ty;
        let Receiver::Map(key_ty, ty) = self.receiver(container).unordered() else {
            return self.unknown_method(container, name);
        };
        let [key, default] = self.arguments(name, arguments)?;
        let checked = self.expr_of(key, key_ty);
        let default = self.expr_of(default, ty)?;
        self.scope.entry_defaults.insert(key.span, default);
        let key = Expr {
            span: key.span,
            ..checked?
        };
        place.path.push(PathStep::Index { container, key });
        Some(self.extended(place, ty, span))
    }

    /// An entry whose value is read.
    pub(super) fn entry_value(&mut self, mut place: Place) -> Option<Expr> {
        self.note_read(place.root);
        self.scope.unstable.push(place.root);
        let before = self.add_missing_keys(Vec::new(), vec![&mut place])?;
        Some(place.value().after(before, place.span))
    }

    /// An entry alone, which only adds its key.
    pub(super) fn entry_statement(
        &mut self,
        base: &ast::Expr,
        name: &ast::Name,
        arguments: &[ast::Expr],
        span: Span,
    ) -> Option<StatementKind> {
        let mut place = self.entry(base, name, arguments, span)?;
        if self.scope.values > 0 {
            self.scope.unstable.push(place.root);
        }
        let statements = self.add_missing_keys(Vec::new(), vec![&mut place])?;
        Some(StatementKind::Block(Block::new(statements)))
    }

    pub(super) fn has_entry(&self, place: &Place) -> bool {
        place.path.iter().any(|step| {
            matches!(step, PathStep::Index { key, .. } if self.scope.entry_defaults.contains_key(&key.span))
        })
    }

    /// The statement, after the code that adds the missing keys of its entries.
    pub(super) fn statement_with_entries(
        &mut self,
        mut kind: StatementKind,
        span: Span,
    ) -> Option<StatementKind> {
        let (values, places) = statement_operands(&mut kind);
        let before = self.add_missing_keys(values, places)?;
        Some(after(before, kind, span))
    }

    /// The same for an expression that changes a place.
    pub(super) fn value_with_entries(&mut self, mut value: Expr) -> Option<Expr> {
        let span = value.span;
        let (values, places) = operands(&mut value);
        let before = self.add_missing_keys(values, places)?;
        Some(value.after(before, span))
    }

    /// Statements that compute `values`, then the keys of `places`, and add the keys that are missing. There are none without an entry.
    pub(super) fn add_missing_keys(
        &mut self,
        values: Vec<&mut Expr>,
        places: Vec<&mut Place>,
    ) -> Option<Vec<Statement>> {
        if !places.iter().any(|place| self.has_entry(place)) {
            return Some(Vec::new());
        }
        let mut statements = self.computed_first("value", values)?;
        for place in places {
            for step in 0..place.path.len() {
                self.fix_key(place, step, &mut statements)?;
            }
        }
        Some(statements)
    }

    /// Computes the key of one step. If the step is an entry, adds the key unless the map has it.
    fn fix_key(&mut self, place: &mut Place, step: usize, out: &mut Vec<Statement>) -> Option<()> {
        let PathStep::Index { key, .. } = &mut place.path[step] else {
            return Some(());
        };
        let mut default = self.scope.entry_defaults.remove(&key.span);
        let values = std::iter::once(&mut *key).chain(&mut default).collect();
        out.extend(self.computed_first("key", values)?);
        let Some(value) = default else {
            return Some(());
        };
        let (bool, span) = (self.names.basic.bool, place.span);
        let is_there = ExprKind::Contains(key.clone().into(), place.prefix(step).into());
        let is_missing = ExprKind::Not(Expr::new(is_there, bool, span).into());
        let place = Place {
            root: place.root,
            path: place.path[..=step].to_vec(),
            ty: value.ty,
            span,
        };
        self.scope.added_keys.insert(span);
        let kind = StatementKind::Put { place, value };
        let add = Block::new(vec![Statement { kind, span }]);
        let kind = StatementKind::If {
            arms: vec![Arm::new(Expr::new(is_missing, bool, span), add)],
            otherwise: None,
        };
        out.push(Statement { kind, span });
        Some(())
    }
}

/// One statement that runs `statements`, and then `kind`.
pub(super) fn after(
    mut statements: Vec<Statement>,
    kind: StatementKind,
    span: Span,
) -> StatementKind {
    if statements.is_empty() {
        return kind;
    }
    statements.push(Statement { kind, span });
    StatementKind::Block(Block::new(statements))
}

/// The values of a change in the order in which they are computed, and the places whose keys are computed after them.
type Operands<'e> = (Vec<&'e mut Expr>, Vec<&'e mut Place>);

fn statement_operands(kind: &mut StatementKind) -> Operands<'_> {
    match kind {
        StatementKind::Assign { place, value } | StatementKind::Update { place, value, .. } => {
            (vec![value], vec![place])
        }
        StatementKind::Change { place, change } => match change {
            ListChange::Push(value) | ListChange::Truncate(value) => (vec![value], vec![place]),
            ListChange::Insert(index, value) => (vec![index, value], vec![place]),
        },
        StatementKind::Call(_, arguments) => call_operands(arguments),
        StatementKind::Expr(value) => operands(value),
        _ => Operands::default(),
    }
}

fn operands(expr: &mut Expr) -> Operands<'_> {
    match &mut expr.kind {
        ExprKind::Remove(place, value)
        | ExprKind::Insert(place, value)
        | ExprKind::Take(place, value) => (vec![&mut **value], vec![&mut **place]),
        ExprKind::Call(_, arguments) => call_operands(arguments),
        _ => Operands::default(),
    }
}

fn call_operands(arguments: &mut [Argument]) -> Operands<'_> {
    let (mut values, mut places) = Operands::default();
    for argument in arguments {
        match argument {
            Argument::Value(value) => values.push(value),
            Argument::Place(place) => places.push(place),
        }
    }
    (values, places)
}
