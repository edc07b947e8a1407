//! Finds the fields that a migration or `on upgrade` does not carry over. The bytecode cannot show that, because a default looks like
//! any other value there. A deploy compares these [marks](FieldMark) with the stored types.

use std::collections::BTreeSet;

use pasc_vm::program::migrations::{FieldMark, MIGRATIONS};
use pasc_vm::types::{TypeId, TypeTable};

use crate::typed::walk::{self, Visitor};
use crate::typed::*;

/// A record and the index of one of its fields.
type FieldId = (TypeId, usize);

/// What a body does, together with all functions that it calls.
#[derive(Default)]
struct Accesses {
    read: BTreeSet<FieldId>,
    set: BTreeSet<FieldId>,
    /// The types of its record literals and constants.
    built: BTreeSet<TypeId>,
    written: BTreeSet<StateId>,
    called: BTreeSet<FunctionId>,
    to_visit: Vec<FunctionId>,
}

impl Visitor for Accesses {
    fn expr(&mut self, expr: &Expr) {
        if let ExprKind::Record(_) | ExprKind::Prebuilt(..) = expr.kind {
            self.built.insert(expr.ty);
        }
        match &expr.kind {
            ExprKind::Field(base, index) => _ = self.read.insert((base.ty, *index)),
            // A value that the source does not spell out has the position of its literal.
            ExprKind::Record(values) => self.set.extend(
                (values.iter().enumerate())
                    .filter(|(_, value)| value.span.start != expr.span.start)
                    .map(|(index, _)| (expr.ty, index)),
            ),
            _ => {}
        }
    }

    fn call(&mut self, function: FunctionId) {
        if self.called.insert(function) {
            self.to_visit.push(function);
        }
    }

    fn place(&mut self, place: &Place) {
        if let Root::State(variable) = place.root {
            self.written.insert(variable);
        }
        for step in &place.path {
            if let PathStep::Field { record, index } = step {
                self.set.insert((*record, *index));
            }
        }
    }
}

impl Accesses {
    fn of(body: &Body, module: &Module) -> Accesses {
        let mut accesses = Accesses::default();
        walk::block(&mut accesses, &body.block);
        while let Some(function) = accesses.to_visit.pop() {
            walk::block(&mut accesses, &module.functions[function.0].body.block);
        }
        accesses
    }
}

/// The marks of all steps of an upgrade, as entries for the program's dropped variables.
pub(super) fn field_marks(module: &Module, types: &TypeTable) -> Vec<String> {
    let handler = module.handlers.iter().find(|it| it.event == Event::Upgrade);
    let Some((handler, (_, old))) = handler.and_then(|it| Some((it, it.binding?))) else {
        return Vec::new();
    };
    if types.name(old) != MIGRATIONS {
        return marks_of("on upgrade", &handler.body, old, module, types);
    }
    let steps = types.fields(old).iter().filter_map(|step| {
        let function = module.functions.iter().find(|it| it.name == step.name)?;
        let takes = function.parameters.first()?.ty;
        Some(marks_of(&step.name, &function.body, takes, module, types))
    });
    steps.flatten().collect()
}

fn marks_of(
    step: &str,
    body: &Body,
    old: TypeId,
    module: &Module,
    types: &TypeTable,
) -> Vec<String> {
    let (accesses, taken) = (Accesses::of(body, module), types.records_within([old]));
    let written = types.records_within(accesses.written.iter().map(|it| module.state[it.0].ty));
    let stored = types.records_within([module.state_record]);
    let mut marks = Vec::new();
    let mut add = |mark: FieldMark, record: TypeId, handled: &BTreeSet<FieldId>| {
        for (index, field) in types.fields(record).iter().enumerate() {
            if !handled.contains(&(record, index)) {
                marks.push(mark.entry(step, &types.name(record), &field.name));
            }
        }
    };
    // A record that both versions have can be copied whole.
    for record in taken.difference(&stored) {
        add(FieldMark::Unread, *record, &accesses.read);
    }
    // Only a record within the parameter can leave a field out.
    for record in written.difference(&taken).filter(|_| taken.len() > 1) {
        match accesses.built.contains(record) {
            true => add(FieldMark::Defaulted, *record, &accesses.set),
            false => add(FieldMark::Unset, *record, &accesses.set),
        }
    }
    marks
}
