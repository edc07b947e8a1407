//! Adds the checks to one body.

use pasc_vm::types::TypeId;

use super::Copies;
use super::build::{Build, List, Shape, Watch};
use crate::flow::changes::{WatchedPart, WatchedParts, ends};
use crate::resolve::Names;
use crate::source::Span;
use crate::typed::behaviour::keys_of;
use crate::typed::conditions::unless;
use crate::typed::rewrite::{self, Operation, Rewriter};
use crate::typed::*;

/// What a body keeps up to date.
#[derive(Clone)]
enum Watched<'w> {
    /// The part behind one of its own names, with the variable of the flag.
    Own(&'w WatchedPart, LocalId),
    /// The parts that its callers watch.
    Callers(Shape, List),
}

/// Code that can change a variable.
enum Action<'a> {
    Change(&'a Place, Reach<'a>),
    Call(&'a mut FunctionId, &'a mut Vec<Argument>),
}

/// Which parts inside a place a change ends.
#[derive(Clone, Copy)]
enum Reach<'a> {
    All,
    Key(&'a Expr),
    /// The elements of a list from this index on.
    From(&'a Expr),
}

impl<'a> Action<'a> {
    fn of_statement(statement: &'a mut Statement) -> Option<Self> {
        use ListChange::{Insert, Truncate};
        Some(match &mut statement.kind {
            StatementKind::Assign { place, .. } | StatementKind::Put { place, .. } => {
                Action::Change(place, Reach::All)
            }
            StatementKind::Change {
                place,
                change: Insert(index, _) | Truncate(index),
            } => Action::Change(place, Reach::From(index)),
            StatementKind::Call(function, arguments) => Action::Call(function, arguments),
            _ => return None,
        })
    }

    fn of_expr(expr: &'a mut Expr) -> Option<Self> {
        Some(match &mut expr.kind {
            ExprKind::Remove(place, key) => Action::Change(place, Reach::Key(key)),
            ExprKind::Take(place, index) => Action::Change(place, Reach::From(index)),
            ExprKind::Call(function, arguments) => Action::Call(function, arguments),
            _ => return None,
        })
    }
}

/// The code around an operation.
#[derive(Default)]
struct Around {
    before: Vec<Statement>,
    after: Vec<Statement>,
}

pub(super) struct Watcher<'w, 'c> {
    build: Build<'w, 'c>,
    findings: &'w WatchedParts,
    copies: &'w mut Copies,
    watched: Vec<Watched<'w>>,
    /// The variables with flags, in the order in which the code so far has declared them and changed them.
    declared: Vec<LocalId>,
    changed: Vec<(LocalId, TypeId)>,
    /// False if a type could not be added to the program.
    is_complete: bool,
}

impl<'w, 'c> Watcher<'w, 'c> {
    pub(super) fn new(
        names: &'w mut Names<'c>,
        findings: &'w WatchedParts,
        copies: &'w mut Copies,
        body: &'w mut Body,
    ) -> Self {
        let span = body.span;
        Watcher {
            build: Build { names, body, span },
            findings,
            copies,
            watched: Vec::new(),
            declared: Vec::new(),
            changed: Vec::new(),
            is_complete: true,
        }
    }

    pub(super) fn watch_own(mut self, parts: &'w [WatchedPart]) -> Option<()> {
        self.watched = parts
            .iter()
            .map(|it| Watched::Own(it, self.build.local(true)))
            .collect();
        self.rewrite()
    }

    /// Returns the parameter through which callers pass their watches.
    pub(super) fn watch_for_caller(mut self, shape: Shape) -> Option<Parameter> {
        let local = self.build.local(true);
        let list = self.build.list(local, &shape)?;
        self.declared.push(local);
        self.watched.push(Watched::Callers(shape, list));
        self.rewrite().map(|()| Parameter {
            local,
            ty: list.ty,
            changeable: true,
        })
    }

    fn rewrite(mut self) -> Option<()> {
        let mut block = std::mem::replace(&mut self.build.body.block, Block::new(Vec::new()));
        rewrite::block(&mut self, &mut block);
        self.build.body.block = block;
        self.is_complete.then_some(())
    }

    fn shape(&self, watched: &Watched) -> Shape {
        match watched {
            Watched::Own(part, flag) => self.build.own_watch(*flag, &part.alias).0,
            Watched::Callers(shape, _) => shape.clone(),
        }
    }

    /// The watches whose parts an action may end.
    fn threatened(&self, action: Option<Action>, span: Span) -> Vec<Watched<'w>> {
        let is_threatened = |watched: &&Watched| match (&action, watched) {
            (None, _) => false,
            (_, Watched::Own(part, _)) if !part.causes.contains(&span) => false,
            (Some(Action::Change(place, _)), _) => {
                self.shape(watched).passes(place) && !self.findings.updates.contains(&span)
            }
            (Some(Action::Call(function, arguments)), _) => !self
                .in_callee(&self.shape(watched), **function, arguments)
                .is_empty(),
        };
        self.watched.iter().filter(is_threatened).cloned().collect()
    }

    /// The shapes by which a function knows a part that it may end. Each comes with the keys of the argument that leads there.
    fn in_callee(
        &self,
        shape: &Shape,
        function: FunctionId,
        arguments: &[Argument],
    ) -> Vec<(Shape, Vec<Expr>)> {
        let places = arguments
            .iter()
            .enumerate()
            .filter_map(|(index, it)| Some((index, it.place()?)));
        let passed = places
            .filter(|it| shape.passes(it.1))
            .map(|(index, place)| {
                let (root, steps) = (
                    Root::Local(LocalId(index)),
                    shape.steps[place.path.len()..].to_vec(),
                );
                (Shape { root, steps }, keys(place))
            });
        let state = matches!(shape.root, Root::State(_)).then(|| (shape.clone(), Vec::new()));
        let changes = self.findings.summaries.get(&self.copies.origin(function).0);
        let is_ended = |(shape, _): &(Shape, _)| {
            let steps = shape.flow_steps();
            changes
                .into_iter()
                .flatten()
                .any(|it| ends(it, shape.root, &steps))
        };
        passed.chain(state).filter(is_ended).collect()
    }

    /// Asserts the flags of the names that an operation uses. Its operands are computed first if there is any check.
    fn prepare(&mut self, operation: Operation, is_watched: bool, span: Span) -> Around {
        self.build.span = span;
        let (build, mut around) = (&mut self.build, Around::default());
        let used = self.watched.iter().filter_map(|watched| match watched {
            Watched::Own(part, flag)
                if operation.places.iter().any(|it| part.uses.contains(it)) =>
            {
                Some((&part.name, *flag))
            }
            _ => None,
        });
        let used = Vec::from_iter(used);
        if is_watched || !used.is_empty() {
            for operand in operation.operands {
                build.compute_first(operand, &mut around.before);
            }
        }
        for (name, flag) in used {
            let text =
                format!("the value that `{name}` stands for was replaced after it was matched");
            let text = Expr::new(ExprKind::Blob(text.into()), build.names.basic.text, span);
            let check = unless(
                build.condition(ExprKind::Local(flag)),
                Some(text),
                build.names.basic,
                span,
            );
            around.before.push(build.statement(check));
        }
        around
    }

    /// Code that runs `turn` with each watch, and its index among them.
    fn each(
        &mut self,
        watched: &Watched,
        turn: impl FnOnce(&Build, &Watch, Expr) -> Statement,
    ) -> Statement {
        match watched {
            Watched::Own(part, flag) => {
                let build = &self.build;
                self.changed.push((*flag, build.names.basic.bool));
                turn(
                    build,
                    &build.own_watch(*flag, &part.alias).1,
                    build.int(ExprKind::Int(0)),
                )
            }
            Watched::Callers(shape, list) => {
                self.changed.push((list.local, list.ty));
                self.build.each(*list, shape, turn)
            }
        }
    }

    fn follow(&mut self, action: Option<Action>, watched: &Watched, around: &mut Around) {
        match action {
            Some(Action::Change(place, reach)) => {
                let keys = keys(place);
                around.before.push(self.each(watched, |build, watch, _| {
                    let next = watch.keys.get(keys.len());
                    let is_reached = next.and_then(|watched| match reach {
                        Reach::All => None,
                        Reach::Key(key) => Some(build.compare(Comparison::Equal, key, watched)),
                        Reach::From(index) => {
                            Some(build.compare(Comparison::LessEqual, index, watched))
                        }
                    });
                    build.clear(watch, &keys, is_reached)
                }));
            }
            Some(Action::Call(function, arguments)) => {
                for (shape, keys) in self.in_callee(&self.shape(watched), *function, arguments) {
                    match self.argument(&shape, function, arguments, around) {
                        Some(list) => self.pass(watched, list, &keys, around),
                        None => self.is_complete = false,
                    }
                }
            }
            None => {}
        }
    }

    /// The list in which a call passes the watches of this shape. If it has none yet, the call now goes to a copy that takes one.
    fn argument(
        &mut self,
        shape: &Shape,
        function: &mut FunctionId,
        arguments: &mut Vec<Argument>,
        around: &mut Around,
    ) -> Option<List> {
        let added = self.copies.origin(*function).1;
        let known = added
            .iter()
            .zip(arguments.iter().rev())
            .find(|it| *it.0 == shape);
        if let Some(Root::Local(local)) = known.and_then(|it| Some(it.1.place()?.root)) {
            return self.build.list(local, shape);
        }
        let local = self.build.local(true);
        let list = self.build.list(local, shape)?;
        let value = Expr::new(ExprKind::Empty, list.ty, self.build.span);
        around
            .before
            .push(self.build.statement(StatementKind::Let { local, value }));
        arguments.push(Argument::Place(self.build.variable(local, list.ty)));
        *function = self.copies.of(*function, shape);
        Some(list)
    }

    /// Appends the watches to a call's list, without the `keys` that its argument has used up, and reads their flags afterwards.
    fn pass(&mut self, watched: &Watched, list: List, keys: &[Expr], around: &mut Around) {
        let mut start = self.build.length(list);
        self.build.compute_first(&mut start, &mut around.before);
        around.before.push(self.each(watched, |build, watch, _| {
            build.push(list, &watch.keys[keys.len()..])
        }));
        around.after.push(self.each(watched, |build, watch, index| {
            let index = build.int(ExprKind::Arithmetic(
                Arithmetic::Add,
                start.into(),
                index.into(),
            ));
            let has_ended = build.condition(ExprKind::Not(build.part(list, &index, 0).into()));
            build.clear(watch, keys, Some(has_ended))
        }));
    }
}

fn keys(place: &Place) -> Vec<Expr> {
    let keys = place.path.iter().filter_map(|step| match step {
        PathStep::Index { key, .. } => Some(key.clone()),
        PathStep::Field { .. } => None,
    });
    keys.collect()
}

impl Rewriter for Watcher<'_, '_> {
    fn declare_before(&mut self, local: LocalId) -> Vec<(LocalId, Expr)> {
        let flags = self.watched.iter().filter_map(|watched| match watched {
            Watched::Own(part, flag) if part.subject == local => Some(*flag),
            _ => None,
        });
        self.declared.extend(flags.clone());
        flags
            .map(|it| (it, self.build.condition(ExprKind::Bool(true))))
            .collect()
    }

    fn statement(&mut self, statement: &mut Statement) {
        let (span, declared, changed) = (statement.span, self.declared.len(), self.changed.len());
        rewrite::statement(self, statement);
        if let StatementKind::Attempt(attempt) = &mut statement.kind {
            // A failure undoes the replacement, so it must restore the flag too.
            for flag in &self.changed[changed..] {
                if self.declared[..declared].contains(&flag.0) && !attempt.variables.contains(flag)
                {
                    attempt.variables.push(*flag);
                }
            }
        }
        let threatened = self.threatened(Action::of_statement(statement), span);
        let Some(operation) = Operation::of_statement(statement) else {
            return;
        };
        let mut around = self.prepare(operation, !threatened.is_empty(), span);
        for watched in &threatened {
            self.follow(Action::of_statement(statement), watched, &mut around);
        }
        if !around.before.is_empty() {
            let kind = std::mem::replace(&mut statement.kind, StatementKind::Break);
            around.before.push(Statement { kind, span });
            around.before.extend(around.after);
            statement.kind = StatementKind::Block(Block::new(around.before));
        }
    }

    fn expr(&mut self, expr: &mut Expr) {
        let (ty, span) = (expr.ty, expr.span);
        let mut root = &*expr;
        while let ExprKind::Field(base, _) | ExprKind::Index(base, _) = &root.kind {
            root = base;
        }
        let (places, is_part) = (vec![root.span], !std::ptr::eq(root, expr));
        let mut around = if is_part && let Some(mut operands) = keys_of(expr) {
            operands.iter_mut().for_each(|key| self.expr(key));
            self.prepare(Operation { operands, places }, false, span)
        } else {
            rewrite::expr(self, expr);
            let threatened = self.threatened(Action::of_expr(expr), span);
            let Some(operation) = Operation::of_expr(expr) else {
                return;
            };
            let mut around = self.prepare(operation, !threatened.is_empty(), span);
            for watched in &threatened {
                self.follow(Action::of_expr(expr), watched, &mut around);
            }
            around
        };
        let mut value = std::mem::replace(expr, Expr::new(ExprKind::Empty, ty, span));
        if !around.after.is_empty() {
            self.build.compute_first(&mut value, &mut around.before);
            around.before.extend(around.after);
        }
        *expr = value.after(around.before, span);
    }
}
