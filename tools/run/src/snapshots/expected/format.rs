//! Writes the values in a line of an exact file for people: `"19.99"`, `"2030-01-31"` and `"1h30m"`.

use pasc_traces::json::{self, Style};
use pasc_vm::Program;
use pasc_vm::types::Type;

/// Converts the line of an input, as a trace has it.
pub(super) fn readable_line(program: &Program, plain: &str) -> String {
    with_readable_value(program, plain).unwrap_or_else(|| plain.to_owned())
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
    let end = "}}";
    let (start, rest) = line.split_at(name_end + key.len());
    let value = json::read_text(program, ty, rest.strip_suffix(end)?, "").ok()?;
    let mut out = start.to_owned();
    json::write_as(Style::Snapshot, types, ty, &value, &mut out);
    Some(out + end)
}
