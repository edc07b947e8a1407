//! Writes the values in a line of an exact file for people: `"19.99"`, `"2030-01-31"` and `"1h30m"`.

use pasc_traces::json::{self, Style};
use pasc_traces::spelling::times::write_for_people;
use pasc_vm::Program;
use pasc_vm::types::{Type, TypeId, TypeTable};

/// Converts the line of an input or an output, as a trace has it.
pub fn readable_line(program: &Program, plain: &str) -> String {
    let line = with_readable_value(program, plain).unwrap_or_else(|| plain.to_owned());
    with_readable_time(&line).unwrap_or(line)
}

/// A line ends with the name of its message and the body, or with the name of its timer and the key. Quotes inside a string are escaped,
/// so no address can look like these keys.
fn with_readable_value(program: &Program, line: &str) -> Option<String> {
    let types = &program.types;
    let keys = ["\", \"body\": ", "\", \"key\": "];
    let (name_end, key) = keys
        .into_iter()
        .filter_map(|key| Some((line.find(key)?, key)))
        .min()?;
    let (_, name) = line[..name_end].rsplit_once('"')?;
    let ty = if key == keys[0] {
        let mut records = program.messages.iter().map(|message| message.record);
        records.find(
            |ty| matches!(types.get(*ty), Some(Type::Record { name: known, .. }) if known == name),
        )?
    } else {
        program.timers.iter().find(|timer| timer.name == name)?.key
    };
    if !has_readable_form(types, ty) {
        return None;
    }
    let is_input = line.starts_with("{\"input\"") || line.starts_with("{\"event\"");
    let end = if is_input { "}}" } else { "}" };
    let (start, rest) = line.split_at(name_end + key.len());
    let value = json::read_text(program, ty, rest.strip_suffix(end)?, "").ok()?;
    let mut out = start.to_owned();
    json::write_as(Style::Snapshot, types, ty, &value, &mut out);
    Some(out + end)
}

fn with_readable_time(line: &str) -> Option<String> {
    const START: &str = "{\"event\": {\"at\": ";
    let (micros, rest) = line.strip_prefix(START)?.split_once(',')?;
    let mut time = String::new();
    write_for_people(micros.parse().ok()?, &mut time);
    Some(format!("{START}\"{time}\",{rest}"))
}

fn has_readable_form(types: &TypeTable, ty: TypeId) -> bool {
    match types.get(ty) {
        Some(Type::Duration) => true,
        Some(Type::List { element } | Type::Set { element } | Type::OrderedSet { element }) => {
            has_readable_form(types, *element)
        }
        Some(Type::Map { key, value } | Type::OrderedMap { key, value }) => {
            has_readable_form(types, *key) || has_readable_form(types, *value)
        }
        _ => {
            pasc_traces::literal::is_one_word(types, ty)
                || types
                    .fields(ty)
                    .iter()
                    .any(|field| has_readable_form(types, field.ty))
        }
    }
}
