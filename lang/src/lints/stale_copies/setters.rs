//! Finds the calls that store an argument, such as `save(name, account)`, so that they can be treated like assignments.

use std::collections::BTreeMap;

use crate::flow::{Event, Flow, Store};
use crate::source::Span;
use crate::typed::*;

/// The stores of each function that put a parameter into the state.
pub(super) struct Setters<'f>(BTreeMap<FunctionId, Vec<(&'f Place, usize)>>);

/// Such a call, with the place in the caller's terms.
pub(super) struct SetterCall<'f> {
    node: usize,
    span: Span,
    place: Place,
    value: &'f Expr,
}

impl SetterCall<'_> {
    pub(super) fn as_store(&self) -> Store<'_> {
        Store {
            first_node: self.node,
            node: self.node,
            span: self.span,
            place: &self.place,
            value: self.value,
            is_insert: false,
        }
    }
}

impl<'f> Setters<'f> {
    pub(super) fn of(flows: &[Flow<'f>]) -> Self {
        let mut setters: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for flow in flows {
            for store in &flow.stores {
                if let (Some(function), Root::State(_), ExprKind::Local(local)) =
                    (flow.function, store.place.root, &store.value.kind)
                {
                    setters
                        .entry(function)
                        .or_default()
                        .push((store.place, local.0));
                }
            }
        }
        Setters(setters)
    }

    pub(super) fn calls(&self, flow: &Flow<'f>) -> Vec<SetterCall<'f>> {
        let mut calls = Vec::new();
        for (node, event) in flow.graph.nodes.iter().map(|it| &it.event).enumerate() {
            let Event::Call(function, _, span) = event else {
                continue;
            };
            let Some((stores, arguments)) =
                self.0.get(function).zip(flow.arguments.get(span).copied())
            else {
                continue;
            };
            calls.extend(stores.iter().find_map(|(place, parameter)| {
                let value = arguments.get(*parameter)?.value()?;
                Some(SetterCall {
                    node,
                    span: *span,
                    place: with_arguments(place, arguments)?,
                    value,
                })
            }));
        }
        calls
    }
}

/// `None` unless all keys are parameters.
fn with_arguments(place: &Place, arguments: &[Argument]) -> Option<Place> {
    let mut place = place.clone();
    for step in &mut place.path {
        if let PathStep::Index { key, .. } = step {
            let ExprKind::Local(parameter) = key.kind else {
                return None;
            };
            *key = arguments.get(parameter.0)?.value()?.clone();
        }
    }
    Some(place)
}
