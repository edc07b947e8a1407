//! Converts between the steps of a [mirror](pasc_vm::mirror) and paths such as `accounts["ann"].history[3]`.

use crate::state::{self, Change};
use pasc_traces::literal::{literal, readable};
use pasc_vm::Value;
use pasc_vm::mirror::{Difference, Step};
use pasc_vm::types::{Type, TypeId, TypeTable};

/// The steps to a part of a value, and the type of that part. `None` unless the part exists, and `path` is only fields, indices and
/// literal keys, as in `.accounts["ann"]`.
pub(super) fn resolve(
    types: &TypeTable,
    mut ty: TypeId,
    mut value: &Value,
    path: &str,
) -> Option<(Vec<Step>, TypeId)> {
    let path = readable(path);
    let mut rest = path.as_str();
    let mut steps = Vec::new();
    while !rest.is_empty() {
        let step;
        (step, ty, value, rest) = match (types.get(ty)?, value) {
            (_, Value::Record(parts) | Value::Tuple(parts)) => {
                let rest = rest.strip_prefix('.')?;
                let (name, rest) = rest.split_at(rest.find(['.', '[']).unwrap_or(rest.len()));
                let fields = types.fields(ty);
                let index = fields.iter().position(|field| field.name == name)?;
                (
                    Step::Field(index),
                    fields[index].ty,
                    parts.get(index)?,
                    rest,
                )
            }
            (Type::List { element }, Value::List(items)) => {
                let (index, rest) = rest.strip_prefix('[')?.split_once(']')?;
                let index: usize = index.parse().ok()?;
                (Step::Index(index), *element, items.get(index)?, rest)
            }
            (Type::Map { key, value } | Type::OrderedMap { key, value }, Value::Map(entries)) => {
                entries.iter().find_map(|(known, content)| {
                    let rest = rest.strip_prefix(&format!("[{}]", literal(types, *key, known)))?;
                    Some((Step::Key(known.clone()), *value, content, rest))
                })?
            }
            _ => return None,
        };
        steps.push(step);
    }
    Some((steps, ty))
}

/// Appends the changes for a difference within the value at `path`.
pub(super) fn describe(
    types: &TypeTable,
    mut ty: TypeId,
    mut path: String,
    difference: &Difference,
    found: &mut Vec<Change>,
) {
    let values = difference.values.each_ref().map(Option::as_ref);
    for step in &difference.path {
        (ty, path) = match (types.get(ty), step) {
            (_, Step::Field(index)) => {
                let field = &types.fields(ty)[*index];
                (field.ty, format!("{path}.{}", field.name))
            }
            (Some(Type::Option { value }), _) => (*value, format!("{path}.unwrap()")),
            (Some(Type::Enum { variants, .. }), Step::Payload { variant, index }) => {
                let variant = &variants[*variant];
                (
                    variant.fields[*index],
                    format!("{path}.{}.{index}", variant.name),
                )
            }
            (
                Some(Type::Map { key, value } | Type::OrderedMap { key, value }),
                Step::Key(known),
            ) => (*value, format!("{path}[{}]", literal(types, *key, known))),
            (Some(Type::Set { element } | Type::OrderedSet { element }), Step::Key(item)) => {
                let is_in = values.map(|value| value.is_some());
                return found.push(Change::of_member(
                    &literal(types, *element, item),
                    &path,
                    is_in,
                ));
            }
            (Some(Type::List { element }), Step::Index(index)) => {
                (*element, format!("{path}[{index}]"))
            }
            (Some(Type::List { element }), Step::Slice(start)) => {
                let slices = values.map(|value| value.map_or(&[][..], state::items));
                return state::compare_slices(types, *element, &path, *start, slices, found);
            }
            _ => unreachable!("a mirror's steps follow the type"),
        };
    }
    state::compare(types, ty, path, values, found);
}
