//! Reports a loop that removes elements of a list by its own index, also through a function. That moves the later elements, but not the loop's index.

use std::collections::BTreeSet;

use pasc_vm::types::Type;

use super::Context;
use crate::diagnostics::{Diagnostic, codes};
use crate::source::Span;
use crate::typed::annotated::{AnnotatedBody, Note};
use crate::typed::constant::constant_int;
use crate::typed::term::Term;
use crate::typed::walk::{self, Visitor};
use crate::typed::*;

/// The functions that remove the element at an index which they are given, with the number of that parameter.
type Removers = BTreeSet<(FunctionId, usize)>;

pub(super) fn check(context: &mut Context<'_>) {
    let bodies = context
        .program
        .bodies
        .iter()
        .filter(|body| !body.is_library && body.trial_instances.is_none());
    let removers = removers(context, bodies.clone());
    for body in bodies {
        for note in &body.notes {
            match note {
                Note::For(clause, block) => {
                    check_removals(context, &removers, body, clause, block);
                    check_counters(context, &removers, block);
                }
                Note::While(block) => check_counters(context, &removers, block),
                _ => {}
            }
        }
    }
}

fn removers<'b>(
    context: &Context<'_>,
    bodies: impl Iterator<Item = &'b AnnotatedBody>,
) -> Removers {
    let mut open = Vec::new();
    for body in bodies {
        let (Some(function), Some(block)) = (body.function, body.finished_block()) else {
            continue;
        };
        let instance = &context.instances[function.0];
        let parameters = instance
            .signature
            .as_ref()
            .map_or(&[][..], |it| &it.parameters);
        if instance.acts || parameters.iter().any(|(_, changeable)| *changeable) {
            let indices = (0..parameters.len())
                .filter(|index| parameters[*index].0 == context.names.basic.int);
            open.extend(indices.map(|index| (function, index, block, LocalId(parameters.len()))));
        }
    }
    let mut removers = Removers::new();
    loop {
        let before = open.len();
        open.retain(|&(function, index, block, first_local)| {
            let mut search = Removals::new(&removers, LocalId(index), first_local);
            walk::block(&mut search, block);
            let removes = !search.found.is_empty();
            removers.extend(removes.then_some((function, index)));
            !removes
        });
        if open.len() == before {
            return removers;
        }
    }
}

/// Reports a removal at the variable of a `for` loop, after which the loop goes on.
fn check_removals(
    context: &mut Context<'_>,
    removers: &Removers,
    body: &AnnotatedBody,
    clause: &Clause,
    block: &Block,
) {
    let (source, counts_up) = match &clause.source {
        Source::Values(values) => (
            values,
            !clause.window.reversed && !is_descending(context, body, values),
        ),
        Source::Range(_, end) => (end, true),
    };
    let is_map = matches!(
        context.types().get(source.ty),
        Some(Type::Map { .. } | Type::OrderedMap { .. })
    );
    let first_local = clause.key.into_iter().chain(clause.value).min();
    let element = clause.value.filter(|_| counts_up && !is_map);
    let key = clause
        .key
        .filter(|_| counts_up || clause.value.is_some() && !is_map);
    for (index, first_local) in key
        .into_iter()
        .chain(element)
        .zip(std::iter::repeat(first_local).flatten())
    {
        let mut search = Removals::new(removers, index, first_local);
        search.block(&block.statements);
        if let Some(first) = search.found.first() {
            context.report(moved_elements(*first).label(source.span, "the loop goes over this"));
        }
    }
}

/// Whether a list of indices may be made to run backwards, so that no removal moves the element of a later turn.
fn is_descending(context: &Context<'_>, body: &AnnotatedBody, values: &Expr) -> bool {
    struct Search<'s> {
        context: &'s Context<'s>,
        list: Root,
        is_reversed: bool,
    }
    impl Visitor for Search<'_> {
        fn statement(&mut self, statement: &Statement) {
            let (local, value) = match &statement.kind {
                StatementKind::Let { local, value } => (Root::Local(*local), Some(value)),
                StatementKind::Assign { place, value } => (place.root, Some(value)),
                StatementKind::Change {
                    place,
                    change: ListChange::Insert(..),
                } => (place.root, None),
                _ => return,
            };
            self.is_reversed |=
                local == self.list && value.is_none_or(|it| reverses(self.context, it));
        }
    }
    let (ExprKind::Local(local), Some(block)) = (&values.kind, body.finished_block()) else {
        return reverses(context, values);
    };
    let mut search = Search {
        context,
        list: Root::Local(*local),
        is_reversed: false,
    };
    walk::block(&mut search, block);
    search.is_reversed
}

/// Whether an expression reverses a list, negates a key or subtracts an index.
fn reverses(context: &Context<'_>, value: &Expr) -> bool {
    struct Search<'s>(&'s Context<'s>, bool);
    impl Visitor for Search<'_> {
        fn expr(&mut self, expr: &Expr) {
            self.1 |= match &expr.kind {
                ExprKind::Call(function, _) => {
                    self.0.function_name_of(*function) == ("list_reversed", true)
                }
                ExprKind::Negate(operand) | ExprKind::Arithmetic(Arithmetic::Sub, _, operand) => {
                    matches!(operand.kind, ExprKind::Local(_))
                }
                ExprKind::ListComprehension { clause, .. } => clause.window.reversed,
                _ => false,
            };
        }
    }
    let mut search = Search(context, false);
    walk::expr(&mut search, value);
    search.1
}

/// Reports a loop that adds 1 to a counter in every turn, although an `if` may have removed the element at that counter.
fn check_counters(context: &mut Context<'_>, removers: &Removers, body: &Block) {
    for (at, increment) in body.statements.iter().enumerate() {
        let Some(index) = incremented(increment) else {
            continue;
        };
        let mut search = Corrections {
            index,
            is_found: false,
        };
        let mut removals = Removals::new(removers, index, LocalId(usize::MAX));
        for (_, statement) in body
            .statements
            .iter()
            .enumerate()
            .filter(|(other, _)| *other != at)
        {
            walk::statement(&mut search, statement);
            if matches!(statement.kind, StatementKind::If { .. }) {
                removals.block(std::slice::from_ref(statement));
            }
        }
        if let (Some(removal), false) = (removals.found.first(), search.is_found) {
            context.report(
                moved_elements(*removal).label(increment.span, "this then skips an element"),
            );
        }
    }
}

/// The variable in `i += 1` or `i = i + 1`.
fn incremented(statement: &Statement) -> Option<LocalId> {
    let (place, step) = match &statement.kind {
        StatementKind::Update {
            place,
            operator: Arithmetic::Add,
            value,
        } => (place, value),
        StatementKind::Assign {
            place,
            value:
                Expr {
                    kind: ExprKind::Arithmetic(Arithmetic::Add, old, step),
                    ..
                },
        } if matches!(old.kind, ExprKind::Local(local) if place.root == Root::Local(local)) => {
            (place, &**step)
        }
        _ => return None,
    };
    match (place.root, constant_int(step)) {
        (Root::Local(index), Some(1)) if place.path.is_empty() => Some(index),
        _ => None,
    }
}

fn moved_elements(removal: Span) -> Diagnostic {
    let message = "this moves the later elements, so the loop's next indices name the wrong ones";
    let hint = "use `.retain(x => …)` to keep only some elements, or `break` after the removal";
    Diagnostic::new(&codes::REMOVAL_IN_LOOP, removal, message).hint(hint)
}

/// Looks for code that changes the index, or skips its increment.
struct Corrections {
    index: LocalId,
    is_found: bool,
}

impl Visitor for Corrections {
    fn statement(&mut self, statement: &Statement) {
        self.is_found |= matches!(statement.kind, StatementKind::Continue);
    }

    fn place(&mut self, place: &Place) {
        self.is_found |= place.root == Root::Local(self.index);
    }
}

/// Finds the removals at an index.
struct Removals<'r> {
    removers: &'r Removers,
    /// The variables that hold the index.
    indices: Vec<LocalId>,
    /// This variable and later ones are new in each turn or call, so the next one meets another list.
    first_local: LocalId,
    found: Vec<Span>,
}

impl<'r> Removals<'r> {
    fn new(removers: &'r Removers, index: LocalId, first_local: LocalId) -> Self {
        Removals {
            removers,
            indices: vec![index],
            first_local,
            found: Vec::new(),
        }
    }

    fn is_index(&self, value: &Expr) -> bool {
        match &value.kind {
            ExprKind::Local(local) => self.indices.contains(local),
            ExprKind::Arithmetic(Arithmetic::Add | Arithmetic::Sub, left, right) => {
                constant_int(right).is_some() && self.is_index(left)
            }
            _ => false,
        }
    }

    fn is_same_list(&self, list: &Place) -> bool {
        let is_new = |root: &Root| matches!(root, Root::Local(local) if *local >= self.first_local);
        Term::of(&list.value()).is_none_or(|term| !term.reads.iter().any(is_new))
    }

    fn add_call(&mut self, function: FunctionId, arguments: &[Argument], span: Span) {
        let removes = arguments.iter().enumerate().any(|(number, argument)| {
            self.removers.contains(&(function, number))
                && matches!(argument, Argument::Value(value) if self.is_index(value))
        });
        if removes
            && arguments
                .iter()
                .filter_map(Argument::place)
                .all(|list| self.is_same_list(list))
        {
            self.found.push(span);
        }
    }

    /// Adds the changes of a block, unless it then leaves the loop.
    fn block(&mut self, statements: &[Statement]) {
        let before = self.found.len();
        for statement in statements {
            match &statement.kind {
                StatementKind::If { arms, otherwise } => {
                    walk::head(self, statement);
                    arms.iter()
                        .map(|arm| &arm.block)
                        .chain(otherwise)
                        .for_each(|inner| self.block(&inner.statements));
                }
                StatementKind::Block(inner) => self.block(&inner.statements),
                StatementKind::Attempt(attempt) => [&attempt.body, &attempt.otherwise]
                    .into_iter()
                    .for_each(|inner| self.block(&inner.statements)),
                StatementKind::Break | StatementKind::Return(_) | StatementKind::Undo => {
                    self.found.truncate(before)
                }
                _ => walk::statement(self, statement),
            }
        }
    }
}

impl Visitor for Removals<'_> {
    fn expr(&mut self, expr: &Expr) {
        match &expr.kind {
            ExprKind::Take(list, at) if self.is_index(at) && self.is_same_list(list) => {
                self.found.push(expr.span)
            }
            ExprKind::Call(function, arguments) => self.add_call(*function, arguments, expr.span),
            _ => {}
        }
    }

    fn statement(&mut self, statement: &Statement) {
        match &statement.kind {
            StatementKind::Let { local, value } if self.is_index(value) => {
                self.indices.push(*local)
            }
            StatementKind::Call(function, arguments) => {
                self.add_call(*function, arguments, statement.span)
            }
            _ => {}
        }
    }
}
