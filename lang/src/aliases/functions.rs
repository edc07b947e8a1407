//! What the analysis knows of calls: which state variables a function uses, and which it may be given.

use std::collections::BTreeSet;
use std::rc::Rc;

use crate::typed::walk;
use crate::typed::*;

pub(super) type Variables = Rc<BTreeSet<StateId>>;

/// Facts about all functions of a module, by their numbers.
pub(crate) struct Functions {
    /// The state variables that a function reads or changes, itself or through calls.
    used: Vec<Variables>,
    /// The state variables that its `var` parameters may be parts of.
    passed: Vec<Variables>,
}

impl Functions {
    pub(crate) fn new(module: &Module) -> Functions {
        let bodies: Vec<Uses> = module.functions.iter().map(Uses::of_function).collect();
        let used = bodies.iter().map(|it| it.variables.clone()).collect();
        let mut passed = vec![BTreeSet::new(); bodies.len()];
        let mut handlers = Uses::default();
        for handler in &module.handlers {
            walk::block(&mut handlers, &handler.body.block);
        }
        for (callee, state) in bodies.iter().chain([&handlers]).flat_map(|it| &it.passes) {
            passed[callee.0].insert(*state);
        }
        let (mut calls, mut forwards) = (Vec::new(), Vec::new());
        for (caller, uses) in bodies.iter().enumerate() {
            calls.extend(uses.callees.iter().map(|callee| (callee.0, caller)));
            forwards.extend(uses.forwards.iter().map(|callee| (caller, callee.0)));
        }
        Functions {
            used: spread(used, &calls),
            passed: spread(passed, &forwards),
        }
    }

    pub(super) fn used(&self, function: FunctionId) -> Variables {
        self.used[function.0].clone()
    }

    /// Empty for a handler, which has no `var` parameters.
    pub(super) fn passed(&self, function: Option<usize>) -> Variables {
        function.map_or_else(Variables::default, |it| self.passed[it].clone())
    }
}

/// Adds each set to the sets that the edges lead to, until none grows.
fn spread(mut sets: Vec<BTreeSet<StateId>>, edges: &[(usize, usize)]) -> Vec<Variables> {
    let mut grew = true;
    while std::mem::take(&mut grew) {
        for &(from, to) in edges {
            let more: Vec<StateId> = sets[from].difference(&sets[to]).copied().collect();
            grew |= !more.is_empty();
            sets[to].extend(more);
        }
    }
    sets.into_iter().map(Rc::new).collect()
}

/// What one body does itself.
#[derive(Default)]
struct Uses {
    /// The first so many locals are parameters.
    parameters: usize,
    variables: BTreeSet<StateId>,
    callees: BTreeSet<FunctionId>,
    /// The functions that get a part of a state variable as a `var` argument.
    passes: BTreeSet<(FunctionId, StateId)>,
    /// The functions that get a part of a parameter as a `var` argument.
    forwards: BTreeSet<FunctionId>,
}

impl Uses {
    fn of_function(function: &Function) -> Uses {
        let mut uses = Uses {
            parameters: function.parameters.len(),
            ..Uses::default()
        };
        walk::block(&mut uses, &function.body.block);
        uses
    }

    fn pass(&mut self, function: FunctionId, arguments: &[Argument]) {
        for place in arguments.iter().filter_map(Argument::place) {
            match place.root {
                Root::State(state) => self.passes.extend([(function, state)]),
                Root::Local(local) if local.0 < self.parameters => self.forwards.extend([function]),
                Root::Local(_) => {}
            }
        }
    }
}

impl walk::Visitor for Uses {
    fn statement(&mut self, statement: &Statement) {
        if let StatementKind::Call(function, arguments) = &statement.kind {
            self.pass(*function, arguments);
        }
    }

    fn expr(&mut self, expr: &Expr) {
        match &expr.kind {
            ExprKind::State(state) => self.variables.extend([*state]),
            ExprKind::Call(function, arguments) => self.pass(*function, arguments),
            _ => {}
        }
    }

    fn place(&mut self, place: &Place) {
        if let Root::State(state) = place.root {
            self.variables.insert(state);
        }
    }

    fn call(&mut self, function: FunctionId) {
        self.callees.insert(function);
    }
}
