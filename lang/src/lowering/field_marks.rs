//! Finds the fields that a migration or `on upgrade` does not carry over. The bytecode cannot show that, because a default looks like
//! any other value there. A deploy compares these [marks](FieldMark) with the stored types.

use std::collections::BTreeSet;

use pasc_vm::program::migrations::{FieldMark, MIGRATIONS};
use pasc_vm::types::{Type, TypeId, TypeTable};

use crate::typed::walk::{self, Visitor};
use crate::typed::*;

/// A record and the index of one of its fields.
type FieldId = (TypeId, usize);

/// What a body does, together with all functions that it calls.
#[derive(Default)]
struct Accesses {
    read: BTreeSet<FieldId>,
    assigned: BTreeSet<FieldId>,
    /// The fields that some literal does not name.
    omitted: BTreeSet<FieldId>,
    /// The types of its record literals.
    built: BTreeSet<TypeId>,
    /// The types of the constants that it uses.
    constants: BTreeSet<TypeId>,
    written: BTreeSet<StateId>,
    called: BTreeSet<FunctionId>,
    to_visit: Vec<FunctionId>,
}

impl Visitor for Accesses {
    fn expr(&mut self, expr: &Expr) {
        match &expr.kind {
            ExprKind::Field(base, index) => _ = self.read.insert((base.ty, *index)),
            ExprKind::Prebuilt(..) => _ = self.constants.insert(expr.ty),
            ExprKind::Record(values) => {
                // A value that the source does not spell out has the position of its literal.
                let omitted = values
                    .iter()
                    .enumerate()
                    .filter(|(_, it)| it.span.start == expr.span.start);
                self.omitted
                    .extend(omitted.map(|(index, _)| (expr.ty, index)));
                self.built.insert(expr.ty);
            }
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
                self.assigned.insert((*record, *index));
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
    let variables = Vec::from_iter(accesses.written.iter().map(|it| module.state[it.0].ty));
    let mut marks = Vec::new();
    let mut add = |mark: FieldMark, record: TypeId, is_marked: &dyn Fn(&FieldId) -> bool| {
        for (index, field) in types.fields(record).iter().enumerate() {
            if is_marked(&(record, index)) {
                marks.push(mark.entry(step, &types.name(record), &field.name));
            }
        }
    };
    // A record that both versions have can be copied whole.
    for record in taken.difference(&types.records_within([module.state_record])) {
        add(FieldMark::Unread, *record, &|it| {
            !accesses.read.contains(it)
        });
    }
    // Only a record within the parameter can leave a field out.
    if taken.len() > 1 {
        let constants = types.records_within(accesses.constants.iter().copied());
        let is_unassigned = |it: &FieldId| !accesses.assigned.contains(it);
        let is_defaulted = |it: &FieldId| {
            is_unassigned(it) && (accesses.omitted.contains(it) || constants.contains(&it.0))
        };
        for record in types.records_within(variables.iter().copied()) {
            add(FieldMark::Defaulted, record, &is_defaulted);
        }
        for record in single_records(variables, types) {
            if !taken.contains(&record) && !accesses.built.contains(&record) {
                add(FieldMark::Unset, record, &is_unassigned);
            }
        }
    }
    marks
}

/// The records that values of these types always have, so that no code needs to build them.
fn single_records(mut todo: Vec<TypeId>, types: &TypeTable) -> BTreeSet<TypeId> {
    let mut records = BTreeSet::new();
    while let Some(ty) = todo.pop() {
        let has_fields = match types.get(ty) {
            Some(Type::Record { .. }) => records.insert(ty),
            other => matches!(other, Some(Type::Tuple { .. })),
        };
        if has_fields {
            todo.extend(types.fields(ty).iter().map(|it| it.ty));
        }
    }
    records
}
