//! What a plan discards, and whether a migration seems to have forgotten a field.

use super::lineage::{follows_released_rules, is_own_variable};
use super::upgrade::{Carried, Fate, Plan, Planner, Run, find};
use crate::program::conversion::{Change, Origin};
use crate::program::migrations::{FieldMark, Step};
use crate::program::types::{Type, TypeId, TypeTable};
use std::collections::BTreeSet;
use std::fmt;

/// Values that a plan discards.
#[derive(Clone, Debug)]
pub enum Loss {
    /// The variable with this name is dropped.
    Variable(String),
    /// A conversion or a step leaves out what this phrase describes.
    LeftOut(String),
}

impl fmt::Display for Loss {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        match self {
            Loss::Variable(name) => write!(f, "all of `{name}`"),
            Loss::LeftOut(phrase) => f.write_str(phrase),
        }
    }
}

/// A field of a stored record whose values a conversion discards.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct LostField {
    record: String,
    name: String,
}

impl LostField {
    fn describe(&self, variable: &str) -> String {
        let LostField { record, name } = self;
        format!("the field `{name}` of `{record}` in `{variable}`")
    }
}

/// What a change discards of a value of the type `stored`. Fields that may go only with their defaults are no loss.
fn lost_fields(types: &TypeTable, stored: TypeId, change: &Change) -> BTreeSet<LostField> {
    let (mut todo, mut seen, mut lost) = (vec![(stored, change)], BTreeSet::new(), BTreeSet::new());
    while let Some((ty, change)) = todo.pop() {
        // Types share parts, so there can be far more paths than types.
        if !seen.insert((ty, std::ptr::from_ref(change))) {
            continue;
        }
        match (change, types.get(ty)) {
            (Change::Wrap(inner), _) => todo.push((ty, inner)),
            (
                Change::Each(inner) | Change::Unwrap(inner),
                Some(Type::List { element: part } | Type::Option { value: part }),
            ) => todo.push((*part, inner)),
            (Change::Entries(keys, values), Some(map))
                if let Some((key, value)) = map.entries() =>
            {
                todo.push((key, keys));
                todo.extend(value.map(|it| (it, &**values)));
            }
            (Change::Variants(changes), _) => {
                for (variant, change) in types.variants(ty).iter().zip(changes) {
                    let values = change.iter().flat_map(|it| &it.1).map(|it| &**it);
                    todo.extend(variant.fields.iter().copied().zip(values));
                }
            }
            (Change::Fields { from, unused, .. }, _) => {
                for (index, field) in types.fields(ty).iter().enumerate() {
                    let kept = from.iter().find_map(|origin| match origin {
                        Origin::Old(old, change) if *old == index => Some(&**change),
                        _ => None,
                    });
                    todo.extend(kept.map(|it| (field.ty, it)));
                    if kept.is_none() && unused.iter().all(|it| it.0 != index) {
                        lost.insert(LostField {
                            record: types.name(ty),
                            name: field.name.clone(),
                        });
                    }
                }
            }
            _ => {}
        }
    }
    lost
}

impl Planner<'_> {
    /// Returns [`Plan::losses`], and the problems with fields that seem to have been forgotten.
    pub(super) fn count_losses(&self, plan: &Plan) -> (Vec<Loss>, Vec<String>) {
        let (old, types) = (self.old.variables(), &self.old.types);
        let (mut losses, mut problems) = (Vec::new(), Vec::new());
        for (index, (name, fate)) in plan.variables.iter().enumerate() {
            if *fate == Fate::Dropped
                && !plan.unused.contains(&index)
                && !is_own_variable(old, name)
            {
                losses.push(Loss::Variable(name.clone()));
            }
        }
        for Carried { from, change, .. } in &plan.carried {
            let lost = lost_fields(types, old[*from].ty, change);
            losses.extend(
                lost.iter()
                    .map(|field| Loss::LeftOut(field.describe(&old[*from].name))),
            );
        }
        for Run { step, arguments } in &plan.runs {
            let unread = step
                .takes
                .map(|it| step.marked_fields(self.program, FieldMark::Unread, it));
            let record = step.takes.map(|it| self.program.types.name(it));
            let parameter = step
                .takes
                .iter()
                .flat_map(|it| self.program.types.fields(*it));
            for (origin, taken) in arguments.iter().zip(parameter) {
                let Origin::Old(from, change) = origin else {
                    continue;
                };
                let (name, title) = (&old[*from].name, &step.name);
                if plan.variables[*from].1 != Fate::HandedOver {
                    continue;
                }
                let is_unread =
                    |it: &(String, &str)| Some(&it.0) == record.as_ref() && it.1 == taken.name;
                if unread.iter().flatten().any(is_unread) {
                    let phrase = format!("all of `{name}`, which `{title}` does not read");
                    losses.push(Loss::LeftOut(phrase));
                    continue;
                }
                let left_out = lost_fields(types, old[*from].ty, change)
                    .into_iter()
                    .map(|it| (it, "leaves out"));
                let unread = step
                    .marked_fields(self.program, FieldMark::Unread, taken.ty)
                    .into_iter();
                let unread = unread.map(|(record, name)| {
                    (
                        LostField {
                            record,
                            name: name.to_owned(),
                        },
                        "does not read",
                    )
                });
                for (field, how) in left_out.chain(unread) {
                    let lost = field.describe(name);
                    problems.extend(self.unset_heir(plan, step, &field.record, &field.name).map(|heir| format!(
                        "`{title}` would erase {lost}: it {how} that field, and does not set `{0}` in `{heir}`. \
                         Add the field to the old record and copy it. To discard its values, set `{0}` explicitly",
                        field.name
                    )));
                    losses.push(Loss::LeftOut(format!("{lost}, which `{title}` {how}")));
                }
            }
        }
        problems.retain(|_| !follows_released_rules(self.program));
        (losses, problems)
    }

    /// The new record that has a field of this name, although the step does not set it. It counts if the step builds it, if it has the
    /// old record's name, or if it lies in a variable that the step has to fill.
    fn unset_heir(&self, plan: &Plan, step: &Step, record: &str, field: &str) -> Option<String> {
        let written = step.writes(self.program).into_iter();
        let mut written = written.filter_map(|name| find(self.new_variables(), name));
        written.find_map(|(index, ty)| {
            let starts_anew = plan.carried.iter().all(|it| it.to != index);
            let marked = |mark| step.marked_fields(self.program, mark, ty).into_iter();
            let unset = marked(FieldMark::Unset).filter(|it| starts_anew || it.0 == record);
            let mut candidates = marked(FieldMark::Defaulted).chain(unset);
            candidates.find(|it| it.1 == field).map(|it| it.0)
        })
    }
}
