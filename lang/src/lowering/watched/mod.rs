//! Checks at run time that a `var` name from a pattern is not used after its part was replaced, removed or moved.
//!
//! Each such name gets a *watch*: a flag, together with the keys on the way to its part. A change that may hit the part compares its own keys
//! with those, and clears the flag if they agree. Every use of the name asserts the flag.
//!
//! If the change is in another function, the call goes to a copy of that function, which takes a list of watches as a further `var` parameter.
//! It is a list because a recursive function adds a watch at each level. Only code with the warning W0011 pays for any of this.

mod build;
mod rewriter;

use std::collections::VecDeque;

use crate::diagnostics::{Diagnostic, codes};
use crate::flow::changes::WatchedParts;
use crate::resolve::Names;
use crate::typed::*;
use build::Shape;
use rewriter::Watcher;

/// The copies of functions that take watches. They are numbered after the program's own functions.
struct Copies {
    first: usize,
    /// The function that each one is a copy of, which may itself be a copy, and the shape of its further parameter.
    all: Vec<(FunctionId, Shape)>,
}

impl Copies {
    fn of(&mut self, base: FunctionId, shape: &Shape) -> FunctionId {
        let known = self
            .all
            .iter()
            .position(|it| it.0 == base && it.1 == *shape);
        let index = known.unwrap_or_else(|| {
            self.all.push((base, shape.clone()));
            self.all.len() - 1
        });
        FunctionId(self.first + index)
    }

    /// The program's own function behind this one, and the shapes of the added parameters, from the last to the first.
    fn origin(&self, mut function: FunctionId) -> (FunctionId, Vec<&Shape>) {
        let mut shapes = Vec::new();
        while let Some(index) = function.0.checked_sub(self.first) {
            function = self.all[index].0;
            shapes.push(&self.all[index].1);
        }
        (function, shapes)
    }
}

pub(super) fn watch_parts(
    names: &mut Names<'_>,
    module: &mut Module,
    mut findings: WatchedParts,
) -> Option<()> {
    let mut copies = Copies {
        first: module.functions.len(),
        all: Vec::new(),
    };
    for body in bodies(module) {
        let parts = findings
            .parts
            .get_mut(&body.span)
            .and_then(VecDeque::pop_front);
        if let Some(parts) = parts.filter(|it| !it.is_empty()) {
            Watcher::new(names, &findings, &mut copies, body).watch_own(&parts)?;
        }
    }
    // A copy can ask for further ones.
    while let Some((base, shape)) = copies
        .all
        .get(module.functions.len() - copies.first)
        .cloned()
    {
        let mut function = module.functions[base.0].clone();
        if module.functions.len() >= 2 * MAX_FUNCTIONS {
            let message = "too many `var` names in patterns need a check at run time";
            let error = Diagnostic::new(&codes::TOO_MANY_DECLARATIONS, function.body.span, message);
            return names.reject(error.hint("fix some of the warnings W0011"));
        }
        let watches = Watcher::new(names, &findings, &mut copies, &mut function.body)
            .watch_for_caller(shape)?;
        function.parameters.push(watches);
        module.functions.push(function);
    }
    Some(())
}

pub(super) fn bodies(module: &mut Module) -> impl Iterator<Item = &mut Body> {
    let handlers = module.handlers.iter_mut();
    let handlers = handlers.flat_map(|it| it.guard.iter_mut().chain([&mut it.body]));
    let initial = module.state.iter_mut().flat_map(|it| &mut it.initial);
    let probes = initial.chain(&mut module.invariants).map(|it| &mut it.body);
    let functions = module.functions.iter_mut().map(|it| &mut it.body);
    let tests = module.probes.iter_mut().map(|it| match it {
        TestProbe::Plain(probe) => &mut probe.body,
        TestProbe::WithVariables(handler) => &mut handler.body,
    });
    functions.chain(handlers).chain(probes).chain(tests)
}
