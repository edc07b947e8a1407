//! The parts of a listing that say what is stored and sent, beyond the names of types in the tables.
//!
//! Each record and enum that the state, a timer's key, a message or a parameter can reach has a part of its own, so a
//! difference names the type that changed.

use pasc_vm::Program;
use pasc_vm::packing::{Form, Length, Number, Part};
use pasc_vm::types::{Type, TypeId};
use std::collections::BTreeSet;

/// How the titles of these parts begin.
const TITLES: [&str; 5] = ["volatile", "dropped", "record ", "enum ", "packed "];

/// Whether a part of a listing is one of those that [`sections`] writes.
pub(super) fn is_section(part: &str) -> bool {
    TITLES.iter().any(|title| part.starts_with(title))
}

/// The parts, each followed by a blank line.
pub(super) fn sections(program: &Program) -> String {
    let variables = program.types.fields(program.state_record);
    let volatile = program.lifetime.volatile.iter();
    let volatile = volatile.filter_map(|index| Some(variables.get(*index as usize)?.name.clone()));
    let lists = [
        ("volatile", volatile.collect()),
        ("dropped", program.lifetime.dropped.clone()),
    ];
    let lists = lists.into_iter().filter(|(_, names)| !names.is_empty());
    let lists = lists.map(|(title, names)| section(title, names));
    let reached = reached(program).into_iter();
    // Sorted by their titles, so that moving a declaration moves no part.
    let types: BTreeSet<String> = reached.filter_map(|ty| declaration(program, ty)).collect();
    let packings = program.packings.iter().map(|packing| {
        let title = format!("packed {}", program.types.name(packing.ty));
        section(&title, packing.parts.iter().map(|it| part(program, it)))
    });
    let packings: BTreeSet<String> = packings.collect();
    lists.chain(types).chain(packings).collect()
}

pub(super) fn section(title: &str, lines: impl IntoIterator<Item = String>) -> String {
    let lines: String = lines.into_iter().map(|it| format!("  {it}\n")).collect();
    format!("{title}\n{lines}\n")
}

/// The types that are stored or sent. The table of messages shows a message completely, unless it has defaults.
fn reached(program: &Program) -> BTreeSet<TypeId> {
    let types = &program.types;
    let fields = |record| types.fields(record).iter().map(|field| field.ty);
    let messages = program.messages.iter().map(|message| message.record);
    let tables = messages.clone().chain([program.state_record]);
    let defaults = &program.lifetime.defaults;
    let mut wanted: Vec<TypeId> = tables.flat_map(fields).collect();
    wanted.extend(program.params.iter().map(|param| param.ty));
    wanted.extend(messages.filter(|record| defaults.iter().any(|it| it.record == *record)));
    wanted.extend(program.lifetime.old);
    let mut reached = BTreeSet::new();
    while let Some(id) = wanted.pop() {
        let Some(ty) = types.get(id).filter(|_| reached.insert(id)) else {
            continue;
        };
        match (ty, ty.entries()) {
            (Type::List { element }, _) => wanted.push(*element),
            (_, Some((key, value))) => wanted.extend([Some(key), value].into_iter().flatten()),
            // The fields of a tuple, option or enum are the values that it can hold.
            _ => wanted.extend(fields(id)),
        }
    }
    reached
}

fn declaration(program: &Program, id: TypeId) -> Option<String> {
    let types = &program.types;
    match types.get(id)? {
        // The compiler's own records, such as the deadline of a timer, are the same in every program.
        Type::Record { name, .. }
            if !name.starts_with(char::is_uppercase) && program.lifetime.old != Some(id) =>
        {
            None
        }
        Type::Record { name, fields } => {
            let lines = (0..).zip(fields).map(|(index, field)| {
                let mut defaults = program.lifetime.defaults.iter();
                let default = defaults.find(|it| (it.record, it.field) == (id, index));
                let default = default.map(|it| format!(" = {}", it.value.display(types, field.ty)));
                let (ty, default) = (types.name(field.ty), default.unwrap_or_default());
                format!("{}: {ty}{default}", field.name)
            });
            Some(section(&format!("record {name}"), lines))
        }
        Type::Enum { name, variants } => {
            let lines = variants.iter().map(|variant| {
                let values: Vec<String> = variant.fields.iter().map(|ty| types.name(*ty)).collect();
                match values.is_empty() {
                    true => variant.name.clone(),
                    false => format!("{}({})", variant.name, values.join(", ")),
                }
            });
            Some(section(&format!("enum {name}"), lines))
        }
        _ => None,
    }
}

/// One part of a packed record, much as its declaration writes it.
fn part(program: &Program, part: &Part) -> String {
    let inner = |id: pasc_vm::packing::PackingId| {
        let packing = program.packings.get(id.0 as usize);
        packing.map_or("?".to_owned(), |it| program.types.name(it.ty))
    };
    let form = match part.form {
        Form::Int(it) => number(it),
        Form::Bool => "bool".to_owned(),
        Form::Bytes(it) => format!("{}bytes", length(it)),
        Form::Text(it) => format!("{}text", length(it)),
        Form::List(it, element) => format!("{}list<{}>", length(it), inner(element)),
        Form::Record(it, record) => format!("{} {}", number(it), inner(record)),
    };
    let optional = if part.optional { ", or none" } else { "" };
    format!("{form}{optional}")
}

fn number(number: Number) -> String {
    let sign = if number.signed { 'i' } else { 'u' };
    let order = if number.little_endian { "le" } else { "be" };
    format!("{sign}{}{order}", 8 * u32::from(number.bytes))
}

fn length(length: Length) -> String {
    match length {
        Length::Before(it) => format!("{} ", number(it)),
        Length::Fixed(bytes) => format!("{bytes} "),
        Length::Terminated => "null_terminated ".to_owned(),
        Length::Rest => String::new(),
    }
}
