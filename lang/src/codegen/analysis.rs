//! Facts about the checked program that are known before any code is generated: which variables a piece
//! of code changes, which locals need no memory, and which functions are inlined.

use pasc_vm::program::migrations::MIGRATIONS;
use std::collections::BTreeSet;

use super::shapes::appends;
use crate::aliases::has_containers;
use crate::typed::walk;
use crate::typed::*;

/// What is computed without anything around it that waits for it.
#[derive(Clone, Copy)]
pub(super) enum Part<'a> {
    Statement(&'a Statement),
    Value(&'a Expr),
}

/// The roots that a block changes.
pub(super) fn written_in_block(module: &Module, block: &Block) -> BTreeSet<Root> {
    let mut written = Written::new(module);
    walk::block(&mut written, block);
    written.roots
}

/// The roots that an expression changes.
pub(super) fn written_in_expr(module: &Module, expr: &Expr) -> BTreeSet<Root> {
    let mut written = Written::new(module);
    walk::expr(&mut written, expr);
    written.roots
}

/// Whether an expression changes no variable, and does not return from its function.
pub(super) fn only_reads(module: &Module, expr: &Expr) -> bool {
    let mut exits = Exits::default();
    walk::expr(&mut exits, expr);
    !exits.found && written_in_expr(module, expr).is_empty()
}

/// The roots that a part changes before its last step. A register of theirs does not last to its end.
pub(super) fn written_early(module: &Module, part: Part<'_>) -> BTreeSet<Root> {
    let mut changed = EarlyWrites::new(module);
    match part {
        Part::Statement(statement) => {
            changed.leave_out(statement);
            walk::head(&mut changed, statement);
        }
        Part::Value(value) => {
            changed.leave_out_call(value);
            walk::expr(&mut changed, value);
        }
    }
    changed.roots
}

/// The roots that calls in expressions change.
pub(super) fn written_by_calls(module: &Module, block: &Block) -> BTreeSet<Root> {
    let mut calls = Calls {
        module,
        roots: BTreeSet::new(),
    };
    walk::block(&mut calls, block);
    calls.roots
}

/// The roots that a call changes.
pub(super) fn written_by_call(
    module: &Module,
    function: FunctionId,
    arguments: &[Argument],
) -> BTreeSet<Root> {
    let places = arguments.iter().filter_map(Argument::place);
    written_by(module, function)
        .chain(places.map(|place| place.root))
        .collect()
}

fn written_by(module: &Module, function: FunctionId) -> impl Iterator<Item = Root> + '_ {
    let effects = &module.functions[function.0].effects;
    effects.writes.iter().map(|state| Root::State(*state))
}

struct Written<'m> {
    module: &'m Module,
    roots: BTreeSet<Root>,
}

impl<'m> Written<'m> {
    fn new(module: &'m Module) -> Self {
        Written {
            module,
            roots: BTreeSet::new(),
        }
    }
}

impl walk::Visitor for Written<'_> {
    fn place(&mut self, place: &Place) {
        self.roots.insert(place.root);
    }

    fn call(&mut self, function: FunctionId) {
        self.roots.extend(written_by(self.module, function));
    }
}

struct Calls<'m> {
    module: &'m Module,
    roots: BTreeSet<Root>,
}

impl walk::Visitor for Calls<'_> {
    fn expr(&mut self, expr: &Expr) {
        if let ExprKind::Call(function, arguments) = &expr.kind {
            self.roots
                .extend(written_by_call(self.module, *function, arguments));
        }
    }
}

/// The roots that a statement changes before it does what it is there for.
struct EarlyWrites<'m> {
    module: &'m Module,
    roots: BTreeSet<Root>,
    /// What the statement itself changes, in the end.
    last: Vec<*const Place>,
    /// The next call is what the statement does in the end.
    is_last_call: bool,
}

impl<'m> EarlyWrites<'m> {
    fn new(module: &'m Module) -> Self {
        EarlyWrites {
            module,
            roots: BTreeSet::new(),
            last: Vec::new(),
            is_last_call: false,
        }
    }

    fn leave_out(&mut self, statement: &Statement) {
        match &statement.kind {
            StatementKind::Let { value, .. }
            | StatementKind::Expr(value)
            | StatementKind::Return(Some(value)) => self.leave_out_call(value),
            StatementKind::Assign { place, value } => {
                self.last.push(place);
                // Indices are met before the call.
                if !place
                    .path
                    .iter()
                    .any(|step| matches!(step, PathStep::Index { .. }))
                {
                    self.leave_out_call(value);
                }
            }
            StatementKind::Put { place, .. }
            | StatementKind::Update { place, .. }
            | StatementKind::Change { place, .. } => self.last.push(place),
            StatementKind::Call(_, arguments) => self.leave_out_places(arguments),
            _ => {}
        }
    }

    fn leave_out_call(&mut self, value: &Expr) {
        match &value.kind {
            ExprKind::Call(_, arguments) => self.leave_out_places(arguments),
            ExprKind::Remove(place, _) | ExprKind::Insert(place, _) | ExprKind::Take(place, _) => {
                self.last.push(&**place);
            }
            _ => {}
        }
    }

    fn leave_out_places(&mut self, arguments: &[Argument]) {
        self.is_last_call = true;
        let places = arguments.iter().filter_map(Argument::place);
        self.last.extend(places.map(std::ptr::from_ref));
    }
}

impl walk::Visitor for EarlyWrites<'_> {
    fn call(&mut self, function: FunctionId) {
        if !std::mem::take(&mut self.is_last_call) {
            self.roots.extend(written_by(self.module, function));
        }
    }

    fn place(&mut self, place: &Place) {
        if !self.last.contains(&std::ptr::from_ref(place)) {
            self.roots.insert(place.root);
        }
    }
}

/// Which locals of a body are immutable and used by their parts alone.
pub(super) fn used_by_parts(body: &Body) -> Vec<bool> {
    let mut wholes = Wholes(vec![0; body.locals.len()]);
    walk::block(&mut wholes, &body.block);
    let locals = body.locals.iter().zip(wholes.0);
    locals
        .map(|(local, wholes)| wholes == 0 && !local.changeable)
        .collect()
}

/// How often each local is used as a whole.
struct Wholes(Vec<isize>);

impl walk::Visitor for Wholes {
    fn expr(&mut self, expr: &Expr) {
        match &expr.kind {
            ExprKind::Local(local) => self.0[local.0] += 1,
            // The local is going to be met, too.
            ExprKind::Field(base, _) if let ExprKind::Local(local) = base.kind => {
                self.0[local.0] -= 1;
            }
            _ => {}
        }
    }
}

/// Which locals of a body change other than by getting a new value as a whole.
pub(super) fn changed_in_place(body: &Body) -> Vec<bool> {
    let mut changes = Changes(vec![0; body.locals.len()]);
    walk::block(&mut changes, &body.block);
    changes.0.into_iter().map(|count| count > 0).collect()
}

/// How often each local changes in place.
struct Changes(Vec<isize>);

impl walk::Visitor for Changes {
    fn statement(&mut self, statement: &Statement) {
        // The place is going to be met, too.
        if let StatementKind::Assign { place, value } = &statement.kind
            && let (Root::Local(local), []) = (place.root, &place.path[..])
            && !appends(place, value)
        {
            self.0[local.0] -= 1;
        }
    }

    fn place(&mut self, place: &Place) {
        if let Root::Local(local) = place.root {
            self.0[local.0] += 1;
        }
    }
}

/// Which locals of a body are read.
pub(super) fn read_locals(body: &Body) -> Vec<bool> {
    let mut read = Read(vec![false; body.locals.len()]);
    walk::block(&mut read, &body.block);
    read.0
}

struct Read(Vec<bool>);

impl walk::Visitor for Read {
    fn expr(&mut self, expr: &Expr) {
        if let ExprKind::Local(local) = expr.kind {
            self.0[local.0] = true;
        }
    }
}

/// Whether the body of a loop has a `return`, or a `break` of its own.
pub(super) fn leaves_early(body: &Block) -> bool {
    let mut exits = Exits::default();
    walk::block(&mut exits, body);
    exits.found
}

#[derive(Default)]
struct Exits {
    loops: usize,
    found: bool,
}

impl walk::Visitor for Exits {
    fn statement(&mut self, statement: &Statement) {
        self.found |= match statement.kind {
            StatementKind::Break => self.loops == 0,
            StatementKind::Return(_) => true,
            _ => false,
        };
    }

    fn enter_loop(&mut self) {
        self.loops += 1;
    }

    fn leave_loop(&mut self) {
        self.loops -= 1;
    }
}

/// A function up to this size is inlined wherever it is called.
const SMALL: usize = 100;

/// A function up to this size is inlined if it is called in one place alone.
const CALLED_ONCE: usize = 1000;

/// A function up to this size, without what it calls, counts as called once if it returns a container. Its call would copy that.
const ACCESSOR: usize = 25;

/// How deeply functions are inlined in one another.
const MAX_DEPTH: usize = 8;

/// How a function counts where it is called.
#[derive(Clone, Copy, Debug)]
pub(super) struct Inlined {
    /// Expressions and places, those of the functions inlined in it included.
    size: usize,
    depth: usize,
}

/// The functions that are inlined: small ones, and those that are called once. A function that calls
/// itself is not, nor is one that calls such a function.
pub(super) fn choose_inlined(module: &Module) -> Vec<Option<Inlined>> {
    let sizes: Vec<Size> = module.functions.iter().map(|it| size(&it.body)).collect();
    let mut sites = vec![0; module.functions.len()];
    let handlers = module.handlers.iter();
    let bodies = handlers.flat_map(|handler| handler.guard.iter().chain([&handler.body]));
    let bodies = bodies.chain(module.invariants.iter().map(|invariant| &invariant.body));
    let calls = bodies.flat_map(|body| size(body).calls);
    for callee in calls.chain(sizes.iter().flat_map(|size| size.calls.iter().copied())) {
        sites[callee.0] += 1;
    }
    // The machine looks the code of each migration up.
    let migrations = module
        .handlers
        .iter()
        .find(|it| it.event == Event::Upgrade && it.name == MIGRATIONS);
    let steps = migrations
        .map(|it| size(&it.body).calls)
        .unwrap_or_default();
    let mut chosen: Vec<Option<Option<Inlined>>> = vec![None; sizes.len()];
    // A function is decided on after all that it calls. What calls itself never is.
    let mut open: Vec<usize> = (0..sizes.len()).collect();
    loop {
        let before = open.len();
        open.retain(|&index| {
            let callees = sizes[index].calls.iter().map(|callee| chosen[callee.0]);
            let Some(callees) = callees.collect::<Option<Vec<_>>>() else {
                return true;
            };
            let inner = || callees.iter().flatten();
            let size = sizes[index].own + inner().map(|callee| callee.size).sum::<usize>();
            let depth = 1 + inner().map(|callee| callee.depth).max().unwrap_or(0);
            let result = module.functions[index].result;
            let is_accessor = sizes[index].own <= ACCESSOR
                && result.is_some_and(|ty| has_containers(&module.types, ty));
            let limit = if sites[index] == 1 || is_accessor {
                CALLED_ONCE
            } else {
                SMALL
            };
            let fits = size <= limit && depth <= MAX_DEPTH && !steps.contains(&FunctionId(index));
            chosen[index] = Some(fits.then_some(Inlined { size, depth }));
            false
        });
        if open.len() == before {
            return chosen.into_iter().map(Option::flatten).collect();
        }
    }
}

/// What a body holds itself, and what it calls.
#[derive(Default)]
struct Size {
    own: usize,
    calls: Vec<FunctionId>,
}

impl walk::Visitor for Size {
    fn expr(&mut self, _: &Expr) {
        self.own += 1;
    }

    fn place(&mut self, _: &Place) {
        self.own += 1;
    }

    fn call(&mut self, function: FunctionId) {
        self.calls.push(function);
    }
}

fn size(body: &Body) -> Size {
    let mut size = Size::default();
    walk::block(&mut size, &body.block);
    size
}
