//! Watches, and the pieces of code that work on them.

use pasc_vm::types::{Type, TypeId};

use crate::flow;
use crate::resolve::Names;
use crate::source::Span;
use crate::typed::alias::{self, Alias};
use crate::typed::conditions::all_of;
use crate::typed::*;

/// The way to a watched part, without the values of its keys.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Shape {
    pub(super) root: Root,
    pub(super) steps: Vec<Step>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    Field(usize),
    Key(TypeId),
}

impl Shape {
    pub(super) fn key_types(&self) -> impl Iterator<Item = TypeId> {
        self.steps.iter().filter_map(|step| match step {
            Step::Key(ty) => Some(*ty),
            Step::Field(_) => None,
        })
    }

    /// Whether a place is on the way to the part, if its keys agree.
    pub(super) fn passes(&self, place: &Place) -> bool {
        let is_same = |steps: (&PathStep, &Step)| match steps {
            (PathStep::Field { index, .. }, Step::Field(other)) => index == other,
            (PathStep::Index { .. }, Step::Key(_)) => true,
            _ => false,
        };
        place.root == self.root
            && place.path.len() < self.steps.len()
            && place.path.iter().zip(&self.steps).all(is_same)
    }

    pub(super) fn flow_steps(&self) -> Vec<flow::Step> {
        let steps = self.steps.iter().map(|step| match step {
            Step::Field(index) => flow::Step::Field(*index),
            Step::Key(_) => flow::Step::Key(None),
        });
        steps.collect()
    }
}

/// One watch, as code sees it.
#[derive(Clone)]
pub(super) struct Watch {
    /// True while the part is intact.
    pub(super) flag: Place,
    pub(super) keys: Vec<Expr>,
}

/// A variable with a list of watches. Each is a tuple of the flag, the keys, and a filler if there are no keys.
#[derive(Clone, Copy)]
pub(super) struct List {
    pub(super) local: LocalId,
    pub(super) ty: TypeId,
    entry: TypeId,
}

/// Builds code in a body.
pub(super) struct Build<'b, 'c> {
    pub(super) names: &'b mut Names<'c>,
    pub(super) body: &'b mut Body,
    /// Where the new code seems to stand.
    pub(super) span: Span,
}

impl Build<'_, '_> {
    pub(super) fn local(&mut self, changeable: bool) -> LocalId {
        let local = LocalId(self.body.locals.len());
        self.body.locals.push(Local {
            name: "each check".to_string(),
            changeable,
            parts_only: false,
        });
        self.body
            .unstable
            .extend(changeable.then_some(Root::Local(local)));
        local
    }

    pub(super) fn statement(&self, kind: StatementKind) -> Statement {
        let span = self.span;
        Statement { kind, span }
    }

    pub(super) fn condition(&self, kind: ExprKind) -> Expr {
        Expr::new(kind, self.names.basic.bool, self.span)
    }

    pub(super) fn int(&self, kind: ExprKind) -> Expr {
        Expr::new(kind, self.names.basic.int, self.span)
    }

    pub(super) fn compare(&self, comparison: Comparison, left: &Expr, right: &Expr) -> Expr {
        self.condition(ExprKind::Compare(
            comparison,
            left.clone().into(),
            right.clone().into(),
        ))
    }

    /// Replaces a value with a variable, which a statement in `out` computes.
    pub(super) fn compute_first(&mut self, value: &mut Expr, out: &mut Vec<Statement>) {
        let (local, span) = (self.local(false), value.span);
        let name = Expr::local(local, value.ty, span);
        let value = std::mem::replace(value, name);
        let kind = StatementKind::Let { local, value };
        out.push(Statement { kind, span });
    }

    pub(super) fn variable(&self, local: LocalId, ty: TypeId) -> Place {
        Place {
            root: Root::Local(local),
            path: Vec::new(),
            ty,
            span: self.span,
        }
    }

    pub(super) fn own_watch(&self, flag: LocalId, alias: &Alias) -> (Shape, Watch) {
        let (mut steps, mut keys) = (Vec::new(), Vec::new());
        for step in &alias.path {
            match *step {
                alias::Step::Field { index, .. } => steps.push(Step::Field(index)),
                alias::Step::Index {
                    key: (local, ty), ..
                } => {
                    steps.push(Step::Key(ty));
                    keys.push(Expr::local(local, ty, self.span));
                }
            }
        }
        let (root, flag) = (alias.root, self.variable(flag, self.names.basic.bool));
        (Shape { root, steps }, Watch { flag, keys })
    }

    pub(super) fn list(&mut self, local: LocalId, shape: &Shape) -> Option<List> {
        let bool = self.names.basic.bool;
        let mut elements = Vec::from_iter([bool].into_iter().chain(shape.key_types()));
        elements.resize(elements.len().max(2), bool);
        let entry = self.names.intern(Type::Tuple { elements }, self.span)?;
        let ty = self
            .names
            .intern(Type::List { element: entry }, self.span)?;
        Some(List { local, ty, entry })
    }

    pub(super) fn length(&self, list: List) -> Expr {
        self.int(ExprKind::ListLen(
            Expr::local(list.local, list.ty, self.span).into(),
        ))
    }

    pub(super) fn push(&self, list: List, keys: &[Expr]) -> Statement {
        let intact = self.condition(ExprKind::Bool(true));
        let mut parts = [std::slice::from_ref(&intact), keys].concat();
        parts.resize(parts.len().max(2), intact);
        self.statement(StatementKind::Change {
            place: self.variable(list.local, list.ty),
            change: ListChange::Push(Expr::new(ExprKind::Record(parts), list.entry, self.span)),
        })
    }

    /// A part of the entry at an index: 0 for the flag, or the number of a key.
    pub(super) fn part(&self, list: List, index: &Expr, part: usize) -> Expr {
        let whole = Expr::local(list.local, list.ty, self.span);
        let entry = Expr::new(
            ExprKind::Index(whole.into(), index.clone().into()),
            list.entry,
            self.span,
        );
        let ty = self.names.types.fields(list.entry)[part].ty;
        Expr::new(ExprKind::Field(entry.into(), part), ty, self.span)
    }

    /// A loop that runs `turn` with each watch of a list, and its index.
    pub(super) fn each(
        &mut self,
        list: List,
        shape: &Shape,
        turn: impl FnOnce(&Self, &Watch, Expr) -> Statement,
    ) -> Statement {
        let local = self.local(false);
        let index = self.int(ExprKind::Local(local));
        let keys = (1..=shape.key_types().count()).map(|it| self.part(list, &index, it));
        let (container, key, record) = (list.ty, index.clone(), list.entry);
        let watch = Watch {
            keys: keys.collect(),
            flag: Place {
                path: vec![
                    PathStep::Index { container, key },
                    PathStep::Field { record, index: 0 },
                ],
                ..self.variable(list.local, self.names.basic.bool)
            },
        };
        let clause = Clause {
            key: Some(local),
            value: None,
            source: Source::Range(self.int(ExprKind::Int(0)).into(), self.length(list).into()),
            window: Window::default(),
            parts: Vec::new(),
            condition: None,
        };
        let body = Block::new(vec![turn(self, &watch, index)]);
        self.statement(StatementKind::For { clause, body })
    }

    /// Clears the flag of a watch if `keys` are its first keys, and `also` holds.
    pub(super) fn clear(&self, watch: &Watch, keys: &[Expr], also: Option<Expr>) -> Statement {
        let pairs = keys.iter().zip(&watch.keys);
        let tests = pairs.map(|(key, watched)| self.compare(Comparison::Equal, key, watched));
        let is_hit = all_of(
            tests.chain(also).collect(),
            self.names.basic.bool,
            self.span,
        );
        let clear = self.statement(StatementKind::Assign {
            place: watch.flag.clone(),
            value: self.condition(ExprKind::Bool(false)),
        });
        self.statement(StatementKind::If {
            arms: vec![Arm::new(is_hit, Block::new(vec![clear]))],
            otherwise: None,
        })
    }
}
