//! Warns of a loop that builds a list, set or string again from its old value in each turn, as in `xs = xs[1..]`. That takes quadratic time.

use std::collections::{BTreeMap, BTreeSet};

use super::analysis::Inlined;
use super::shapes::{builtin_name, is_old_value, key_reads};
use super::views::is_part_of_variable;
use crate::diagnostics::{Diagnostic, codes};
use crate::typed::*;

/// Through how many calls the search follows a value.
const MAX_CALLS: usize = 3;

/// How a new value copies the old one.
#[derive(Clone, Copy, PartialEq)]
enum Rebuild {
    Slice,
    PrependToList,
    PrependToString,
    AppendToString,
    AppendToCopy,
    AppendInFunction,
    Difference,
}

impl Rebuild {
    fn cheap_form(self) -> &'static str {
        match self {
            Rebuild::Slice => {
                "shorten it in place with `pop_front()`, `pop()` or `truncate(length)`"
            }
            Rebuild::PrependToList => "add to its front in place with `push_front(x)`",
            Rebuild::PrependToString => {
                "collect the pieces in a list with `push_front(piece)`, and `join` them after the loop"
            }
            Rebuild::AppendToString => "append in place with `+=`",
            Rebuild::AppendToCopy => {
                "append to the original with `+=`, without a variable in between"
            }
            Rebuild::AppendInFunction => {
                "pass it as a `var` parameter, and let the function append with `+=`"
            }
            Rebuild::Difference => "take the elements out in place with `remove(x)`",
        }
    }
}

pub(super) fn warnings(module: &Module, inlined: &[Option<Inlined>]) -> Vec<Diagnostic> {
    let functions = module
        .functions
        .iter()
        .filter(|function| !function.hidden)
        .map(|function| &function.body);
    let bodies = module
        .handlers
        .iter()
        .map(|handler| &handler.body)
        .chain(functions);
    let mut search = Search {
        module,
        inlined,
        loops: Vec::new(),
        next_loop: BTreeSet::new(),
        first_values: BTreeMap::new(),
        extended: BTreeSet::new(),
        is_in_fold: false,
        warnings: Vec::new(),
    };
    for body in bodies {
        search.first_values.clear();
        search.extended.clear();
        walk::block(&mut search, &body.block);
    }
    search.warnings
}

struct Search<'m> {
    module: &'m Module,
    inlined: &'m [Option<Inlined>],
    /// For each open loop, the variables that stand for something else in each turn.
    loops: Vec<BTreeSet<LocalId>>,
    /// The variables of the `for` loop that is about to begin.
    next_loop: BTreeSet<LocalId>,
    /// Where the variables inside loops were read from.
    first_values: BTreeMap<LocalId, Expr>,
    /// The strings that `+=` has extended.
    extended: BTreeSet<LocalId>,
    is_in_fold: bool,
    warnings: Vec<Diagnostic>,
}

impl walk::Visitor for Search<'_> {
    fn statement(&mut self, statement: &Statement) {
        match (&statement.kind, self.loops.last_mut()) {
            (StatementKind::For { clause, .. }, _) => {
                self.next_loop = clause.key.into_iter().chain(clause.value).collect()
            }
            (StatementKind::While { .. }, _) => self.next_loop.clear(),
            (StatementKind::Let { local, value }, Some(fresh)) => {
                fresh.insert(*local);
                if is_part_of_variable(value) || matches!(value.kind, ExprKind::GetOr(..)) {
                    self.first_values.insert(*local, value.clone());
                }
            }
            (
                StatementKind::Assign { place, value } | StatementKind::Put { place, value },
                Some(fresh),
            ) if !fresh.iter().any(|local| depends_on(place, *local)) => self.check(place, value),
            (
                StatementKind::Update {
                    place:
                        Place {
                            root: Root::Local(local),
                            path,
                            ..
                        },
                    operator: Arithmetic::Join,
                    ..
                },
                _,
            ) if path.is_empty() => {
                self.extended.insert(*local);
            }
            _ => {}
        }
    }

    /// The loop of `list.fold` is in the library, whose warnings nobody sees.
    fn expr(&mut self, expr: &Expr) {
        if let ExprKind::Call(function, _) = expr.kind
            && let callee = &self.module.functions[function.0]
            && callee.name.starts_with("fold<")
            && !self.is_in_fold
        {
            let known = self.warnings.len();
            self.is_in_fold = true;
            walk::block(self, &callee.body.block);
            self.is_in_fold = false;
            for warning in &mut self.warnings[known..] {
                warning.span = expr.span;
                warning.hint = Some(
                    "write a `for` loop that changes a variable in place, as with `+=`".to_owned(),
                );
            }
        }
    }

    fn enter_loop(&mut self) {
        self.loops.push(self.next_loop.clone());
    }

    fn leave_loop(&mut self) {
        self.loops.pop();
    }
}

fn depends_on(place: &Place, local: LocalId) -> bool {
    let root = Root::Local(local);
    let is_key =
        |step: &PathStep| matches!(step, PathStep::Index { key, .. } if key_reads(key, root));
    place.root == root || place.path.iter().any(is_key)
}

/// Where the search is in a value.
#[derive(Clone, Copy)]
struct Context<'a> {
    /// Whether an expression is the old value.
    is_old: &'a dyn Fn(&Expr) -> bool,
    calls: usize,
    /// Whether all those calls are inlined.
    is_inlined: bool,
    /// Whether the value is only a field of what is assigned.
    is_field: bool,
}

impl Search<'_> {
    fn check(&mut self, place: &Place, value: &Expr) {
        let is_old = &|expr: &Expr| is_old_value(expr, place);
        let context = Context {
            is_old,
            calls: 0,
            is_inlined: true,
            is_field: false,
        };
        if let Some(rebuild) = self.rebuild(value, context) {
            let message = format!(
                "each turn of the loop copies this whole `{}`",
                self.module.types.name(value.ty)
            );
            let hint = format!(
                "{}; if the copy is intended, write `.copy()`",
                rebuild.cheap_form()
            );
            self.warnings
                .push(Diagnostic::new(&codes::IMPLICIT_COPY, value.span, message).hint(hint));
        }
    }

    fn rebuild(&self, value: &Expr, context: Context) -> Option<Rebuild> {
        let is_old = context.is_old;
        match &value.kind {
            ExprKind::Local(local) if context.calls == 0 && self.extended.contains(local) => {
                is_old(self.first_values.get(local)?).then_some(Rebuild::AppendToCopy)
            }
            ExprKind::ListSlice(list, ..) if is_old(list) => Some(Rebuild::Slice),
            ExprKind::Arithmetic(operator @ (Arithmetic::Join | Arithmetic::JoinLists(_)), left, right) => {
                let is_string = *operator == Arithmetic::Join;
                if is_old(left) {
                    let is_in_function = !context.is_inlined || is_string && context.calls > 0;
                    is_in_function.then_some(Rebuild::AppendInFunction).or((is_string && context.is_field).then_some(Rebuild::AppendToString))
                } else if is_old(right) {
                    Some(if is_string { Rebuild::PrependToString } else { Rebuild::PrependToList })
                } else {
                    self.rebuild(left, context).or_else(|| self.rebuild(right, context))
                }
            }
            ExprKind::Record(fields) => fields.iter().enumerate().find_map(|(index, field)| {
                let is_old = &|expr: &Expr| matches!(&expr.kind, ExprKind::Field(base, read) if *read == index && is_old(base));
                self.rebuild(field, Context { is_old, is_field: true, ..context })
            }),
            ExprKind::Block(block) => self.in_block(block, context),
            ExprKind::If { arms, otherwise } => {
                let mut blocks = arms.iter().map(|arm| &arm.block).chain([otherwise]);
                blocks.find_map(|block| self.in_block(block, context))
            }
            ExprKind::Call(function, arguments) if context.calls < MAX_CALLS => self.in_call(*function, arguments, context),
            _ => None,
        }
    }

    fn in_block(&self, block: &Block, context: Context) -> Option<Rebuild> {
        let names_old = |name: LocalId| {
            let mut statements = block.statements.iter().map(|statement| &statement.kind);
            statements.any(|kind| matches!(kind, StatementKind::Let { local, value } if *local == name && (context.is_old)(value)))
        };
        let is_old = &|expr: &Expr| {
            (context.is_old)(expr) || matches!(expr.kind, ExprKind::Local(name) if names_old(name))
        };
        self.rebuild(block.value.as_ref()?, Context { is_old, ..context })
    }

    fn in_call(
        &self,
        function: FunctionId,
        arguments: &[Argument],
        context: Context,
    ) -> Option<Rebuild> {
        let index = arguments.iter().position(
            |argument| matches!(argument, Argument::Value(value) if (context.is_old)(value)),
        )?;
        if index == 0
            && builtin_name(self.module, function)
                .is_some_and(|name| name.ends_with("set_difference"))
        {
            return Some(Rebuild::Difference);
        }
        let callee = &self.module.functions[function.0];
        let inside = Context {
            is_old: &|expr| matches!(expr.kind, ExprKind::Local(local) if local == callee.parameters[index].local),
            calls: context.calls + 1,
            is_inlined: context.is_inlined && self.inlined[function.0].is_some(),
            ..context
        };
        self.in_block(&callee.body.block, inside)
    }
}
