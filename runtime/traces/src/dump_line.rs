//! Writes one line of a dump: the value of a variable, one entry of a collection, or one timer that is set.

use crate::json::{self, Style};
use pasc_vm::Value;
use pasc_vm::record::contents::{Item, Part};
use pasc_vm::types::{Type, TypeId, TypeTable};

/// The types of the elements or keys of a collection, and of its values.
pub fn inner_types(types: &TypeTable, ty: TypeId) -> Option<(TypeId, Option<TypeId>)> {
    match types.get(ty)? {
        Type::List { element } => Some((*element, None)),
        other => other.entries(),
    }
}

/// Appends a line without its end.
pub fn write(style: Style, types: &TypeTable, part: &Part, item: &Item, out: &mut String) {
    let timer = part.name.strip_prefix("timer ");
    out.push_str(if timer.is_some() {
        "{\"timer\": "
    } else {
        "{\"variable\": "
    });
    json::quote(timer.unwrap_or(&part.name), out);
    let (first, second) = inner_types(types, part.ty).unwrap_or((part.ty, None));
    let second = second.unwrap_or(first);
    let mut field = |name, ty, value| {
        out.extend([", \"", name, "\": "]);
        json::write_as(style, types, ty, value, out);
    };
    match item {
        Item::Whole(value) => field("value", part.ty, value),
        Item::Element(value) => field("element", first, value),
        Item::Entry(key, Value::Record(setting)) if timer.is_some() => {
            field("key", first, key);
            let names = ["deadline", "order"].into_iter();
            for ((name, declared), value) in names.zip(types.fields(second)).zip(setting) {
                field(name, declared.ty, value);
            }
        }
        Item::Entry(key, value) => {
            field("key", first, key);
            field("value", second, value);
        }
    }
    out.push('}');
}
