//! How the formats of an exact file write values.
//!
//! A run makes the lines of its inputs and outputs once, as a trace has them. It can then be compared in one format and saved in another.

use pasc_traces::json::{self, Style};
use pasc_traces::literal::readable;
use pasc_traces::spelling::times::write_for_people;
use pasc_traces::{Whose, invisible};
use pasc_vm::Program;
use pasc_vm::types::{Type, TypeId, TypeTable};

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Format {
    /// Format 2 has decimals and dates as records, and durations as microseconds.
    Plain,
    /// Format 3 has `"19.99"`, `"2030-01-31"` and `"1h30m"`, and escapes invisible characters.
    #[default]
    Readable,
}

impl Format {
    pub fn style(self) -> Style {
        match self {
            Format::Plain => Style::Plain,
            Format::Readable => Style::Snapshot,
        }
    }

    /// A path in the state or a key, given as source code.
    pub fn path(self, source: &str) -> String {
        match self {
            Format::Plain => source.to_owned(),
            Format::Readable => readable(source),
        }
    }

    /// Converts the plain line of an input that a process gets, or of an output that it sends.
    pub fn line(self, whose: Whose, plain: &str) -> String {
        if self == Format::Plain {
            return plain.to_owned();
        }
        let line = with_readable_value(whose.program, plain).unwrap_or_else(|| plain.to_owned());
        with_readable_time(&line).unwrap_or(line)
    }

    /// A line as a file has it.
    pub fn written(self, line: &str) -> String {
        match self {
            Format::Plain => line.to_owned(),
            Format::Readable => invisible::escaped(line),
        }
    }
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
