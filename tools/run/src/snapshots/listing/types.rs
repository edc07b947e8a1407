//! The parts of a listing that say what is stored and sent, beyond the names of types in the tables.
//!
//! Each record and enum that the state, a timer's key, a message, a parameter or the code can reach has a part of its own, so a
//! difference names the type that changed.

use pasc_vm::packing::{Form, Length, Number, PackingId, Part};
use pasc_vm::program::migrations::FieldMark;
use pasc_vm::types::{Type, TypeId};
use pasc_vm::{Program, Value};
use std::collections::{BTreeMap, BTreeSet};

/// The default values of fields, by record and index.
type Defaults<'p> = BTreeMap<(TypeId, u32), &'p Value>;

/// Says how a listing refers to a packed layout.
type PackingName = fn(&Program, PackingId) -> String;

pub(super) fn defaults(program: &Program) -> Defaults<'_> {
    let defaults = program.lifetime.defaults.iter();
    defaults
        .map(|default| ((default.record, default.field), &default.value))
        .collect()
}

/// The parts, each followed by a blank line. `mentioned` has the types that the code names.
pub(super) fn sections(
    program: &Program,
    mentioned: &BTreeSet<TypeId>,
    packing_name: PackingName,
) -> String {
    let variables = program.types.fields(program.state_record);
    let volatile = program.lifetime.volatile.iter();
    let volatile = volatile.filter_map(|index| Some(variables.get(*index as usize)?.name.clone()));
    // The marks of fields follow from the code.
    let dropped = program
        .lifetime
        .dropped
        .iter()
        .filter(|name| !FieldMark::is_entry(name));
    let lists = [
        ("volatile", volatile.collect()),
        ("dropped", Vec::from_iter(dropped.cloned())),
    ];
    let lists = lists.into_iter().filter(|(_, names)| !names.is_empty());
    let lists = lists.map(|(title, names)| section(title, names));
    let defaults = defaults(program);
    let declared = declared(program, mentioned).into_iter();
    // Sorted by their titles, so that moving a declaration moves no part.
    let types: BTreeSet<String> = declared
        .filter_map(|ty| declaration(program, &defaults, ty))
        .collect();
    let packings = program.packings.iter().map(|packing| {
        let title = format!("packed {}", program.types.name(packing.ty));
        section(
            &title,
            packing
                .parts
                .iter()
                .map(|packed| part(program, packed, packing_name)),
        )
    });
    let packings: BTreeSet<String> = packings.collect();
    lists.chain(types).chain(packings).collect()
}

pub(super) fn section(title: &str, lines: impl IntoIterator<Item = String>) -> String {
    let lines: String = lines.into_iter().map(|it| format!("  {it}\n")).collect();
    format!("{title}\n{lines}\n")
}

/// The types that are stored, sent or mentioned. The table of messages shows a message completely, unless it has defaults.
fn declared(program: &Program, mentioned: &BTreeSet<TypeId>) -> BTreeSet<TypeId> {
    let types = &program.types;
    let fields = |record: &TypeId| types.fields(*record).iter().map(|field| field.ty);
    let messages = BTreeSet::from_iter(program.messages.iter().map(|message| message.record));
    let mut stored = Vec::from_iter(
        messages
            .iter()
            .chain([&program.state_record])
            .flat_map(fields),
    );
    stored.extend(program.params.iter().map(|param| param.ty));
    let with_defaults = program
        .lifetime
        .defaults
        .iter()
        .map(|default| default.record);
    stored.extend(with_defaults.filter(|record| messages.contains(record)));
    stored.extend(program.lifetime.old);
    let mut declared = reached(program, stored);
    // The compiler's own records, such as the deadline of a timer, are the same in every program.
    declared.retain(|ty| match types.get(*ty) {
        Some(Type::Record { name, .. }) => {
            name.starts_with(char::is_uppercase) || program.lifetime.old == Some(*ty)
        }
        _ => true,
    });
    let in_code = reached(program, mentioned.difference(&messages).copied().collect());
    declared.extend(in_code.into_iter().filter(|ty| types.width(*ty) > 0));
    declared
}

/// These types and their parts.
fn reached(program: &Program, mut wanted: Vec<TypeId>) -> BTreeSet<TypeId> {
    let types = &program.types;
    let mut reached = BTreeSet::new();
    while let Some(id) = wanted.pop() {
        let Some(ty) = types.get(id).filter(|_| reached.insert(id)) else {
            continue;
        };
        match (ty, ty.entries()) {
            (Type::List { element }, _) => wanted.push(*element),
            (_, Some((key, value))) => wanted.extend([Some(key), value].into_iter().flatten()),
            // The fields of a tuple, option or enum are the values that it can hold.
            _ => wanted.extend(types.fields(id).iter().map(|field| field.ty)),
        }
    }
    reached
}

/// A field, variable or parameter, as it is declared.
pub(super) fn field(program: &Program, name: &str, ty: TypeId, value: Option<&Value>) -> String {
    let value = value.map(|value| format!(" = {}", value.display(&program.types, ty)));
    format!(
        "{name}: {}{}",
        program.types.name(ty),
        value.unwrap_or_default()
    )
}

fn declaration(program: &Program, defaults: &Defaults, id: TypeId) -> Option<String> {
    let types = &program.types;
    match types.get(id)? {
        Type::Record { name, fields } => {
            let lines = (0..).zip(fields).map(|(index, declared)| {
                field(
                    program,
                    &declared.name,
                    declared.ty,
                    defaults.get(&(id, index)).copied(),
                )
            });
            Some(section(&format!("record {name}"), lines))
        }
        Type::Enum { name, variants } => {
            let lines = variants.iter().map(|variant| {
                let values: Vec<String> = variant.fields.iter().map(|ty| types.name(*ty)).collect();
                if values.is_empty() {
                    variant.name.clone()
                } else {
                    format!("{}({})", variant.name, values.join(", "))
                }
            });
            Some(section(&format!("enum {name}"), lines))
        }
        _ => None,
    }
}

/// The name of a packed record. Any other type can be packed in several ways, so its layout stands for it.
pub(super) fn packing_name(program: &Program, id: PackingId) -> String {
    let Some(packing) = program.packings.get(id.0 as usize) else {
        return "?".to_owned();
    };
    // A layout refers only to earlier ones, so this recursion ends.
    let is_ordered = |packed: &Part| !matches!(packed.form, Form::List(_, inner) | Form::Record(_, inner) if inner.0 >= id.0);
    match &packing.parts[..] {
        [only]
            if is_ordered(only)
                && !matches!(program.types.get(packing.ty), Some(Type::Record { .. })) =>
        {
            part(program, only, packing_name)
        }
        _ => program.types.name(packing.ty),
    }
}

/// One part of a packed record, much as its declaration writes it.
fn part(program: &Program, part: &Part, packing_name: PackingName) -> String {
    let inner = |id| packing_name(program, id);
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
    let sign = if number.is_float() {
        'f'
    } else if number.signed {
        'i'
    } else {
        'u'
    };
    let order = if number.little_endian { "le" } else { "be" };
    format!("{sign}{}{order}", 8 * u32::from(number.size()))
}

fn length(length: Length) -> String {
    match length {
        Length::Before(it) => format!("{} ", number(it)),
        Length::Fixed(bytes) => format!("{bytes} "),
        Length::Terminated => "null_terminated ".to_owned(),
        Length::Rest => String::new(),
    }
}
