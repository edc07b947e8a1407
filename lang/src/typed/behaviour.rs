//! What a piece of checked code does besides computing a value.

use pasc_vm::natives::Native;

use super::tree::*;
use super::walk::{self, Visitor};

/// Finds out what an expression does besides computing a value.
#[derive(Default)]
struct Behaviour {
    callees: Vec<FunctionId>,
    /// It changes a place, or has a statement that does more than declare a variable.
    acts: bool,
    /// It has a `break` or `continue`.
    jumps: bool,
}

impl Behaviour {
    fn of(expr: &Expr) -> Behaviour {
        let mut behaviour = Behaviour::default();
        walk::expr(&mut behaviour, expr);
        behaviour
    }
}

impl Visitor for Behaviour {
    fn statement(&mut self, statement: &Statement) {
        self.acts |= !matches!(statement.kind, StatementKind::Let { .. });
        self.jumps |= matches!(
            statement.kind,
            StatementKind::Break | StatementKind::Continue
        );
    }

    fn call(&mut self, function: FunctionId) {
        self.callees.push(function);
    }

    fn place(&mut self, _: &Place) {
        self.acts = true;
    }
}

/// Whether an expression may change a variable, leave its statement, or call a function that `acts`.
pub(crate) fn has_effects(expr: &Expr, acts: impl Fn(FunctionId) -> bool) -> bool {
    let behaviour = Behaviour::of(expr);
    behaviour.acts || behaviour.callees.into_iter().any(acts)
}

/// Whether an expression has a `break` or `continue`.
pub(crate) fn jumps(expr: &Expr) -> bool {
    Behaviour::of(expr).jumps
}

/// The keys on the way to a part of a variable, from left to right; `None` for any other expression.
pub(crate) fn keys_of(part: &mut Expr) -> Option<Vec<&mut Expr>> {
    match &mut part.kind {
        ExprKind::Local(_) | ExprKind::State(_) | ExprKind::Param(_) | ExprKind::Prebuilt(..) => {
            Some(Vec::new())
        }
        ExprKind::Field(base, _) => keys_of(base),
        ExprKind::Index(base, key) => {
            let mut keys = keys_of(base)?;
            keys.push(key);
            Some(keys)
        }
        _ => None,
    }
}

/// What a piece of code does besides computing a value.
#[derive(Default, Debug)]
pub(crate) struct Actions {
    /// It sends, jumps or sets a timer, for example.
    acts: bool,
    declared: Vec<LocalId>,
    /// The variables around it that it changes.
    pub(crate) changed: Vec<Root>,
    pub(crate) callees: Vec<FunctionId>,
}

impl Actions {
    pub(crate) fn of(value: &Expr) -> Actions {
        let mut actions = Actions::default();
        walk::expr(&mut actions, value);
        actions
    }

    pub(crate) fn of_call(function: FunctionId) -> Actions {
        Actions {
            callees: vec![function],
            ..Actions::default()
        }
    }

    pub(crate) fn has_effect(&self, functions: &[Function]) -> bool {
        let mut effects = self.callees.iter().map(|it| &functions[it.0].effects);
        self.acts || !self.changed.is_empty() || effects.any(|it| it.acts || it.sends)
    }
}

impl Visitor for Actions {
    fn expr(&mut self, expr: &Expr) {
        self.acts |= matches!(
            expr.kind,
            ExprKind::Random(_) | ExprKind::Native(Native::Extension | Native::MergeFreeMemory, _)
        );
    }

    fn statement(&mut self, statement: &Statement) {
        use StatementKind::*;
        match statement.kind {
            Let { local, .. } => self.declared.push(local),
            Return(_) | Send { .. } | Broadcast { .. } | SetTimer { .. } | CancelTimer { .. } => {
                self.acts = true
            }
            _ => {}
        }
    }

    fn call(&mut self, function: FunctionId) {
        self.callees.push(function);
    }

    fn place(&mut self, place: &Place) {
        if !matches!(place.root, Root::Local(it) if self.declared.contains(&it)) {
            self.changed.push(place.root);
        }
    }
}
