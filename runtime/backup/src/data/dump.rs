//! Writes a state as JSON Lines. A first run checks that each line reads back as its value, and the second must give the same bytes.

use super::line::{self, END, FORMAT, HEADER};
use super::source::{Source, active_version, has_variables};
use pasc_console::exit::{Code, Failed};
use pasc_console::output::Target;
use pasc_console::progress::Progress;
use pasc_service::module;
use pasc_traces::json;
use pasc_vm::Value;
use pasc_vm::record::contents::{Contents, Item, Part};
use pasc_vm::upgrade::{Schema, is_own_variable};
use serde_json::json;
use std::path::Path;

/// `std.service` replicates only `data`.
pub(super) fn uses_std_service(schema: &Schema) -> bool {
    has_variables(schema, &["data", "last_calls", "call_digest", "next_slot"])
}

/// Returns the number of lines.
pub fn dump(source: &Source, output: &Path) -> Result<u64, Failed> {
    let mut target = Target::create(output)?;
    let (lines, checked) = each_line(source, "checked line", true, |_| Ok(true))?;
    let (_, written) = each_line(source, "written line", false, |line| {
        target.write(line.as_bytes()).map(|()| !target.is_closed())
    })?;
    if checked != written && !target.is_closed() {
        return Err(Failed::new(
            Code::Trap,
            "two runs gave different dumps, so a bit flipped in memory; run it again",
        ));
    }
    target.write(format!("{{\"{END}\": true}}\n").as_bytes())?;
    target.finish().map(|()| lines + 1)
}

/// Goes on while `visit` returns true. Returns the number of lines and their CRC.
fn each_line(
    source: &Source,
    noun: &'static str,
    checks: bool,
    mut visit: impl FnMut(&str) -> Result<bool, Failed>,
) -> Result<(u64, u32), Failed> {
    let (contents, mut progress, mut crc, mut count) = (
        source.read()?,
        Progress::of(noun),
        crc32fast::Hasher::new(),
        0,
    );
    let types = contents.schema.types();
    let mut emit = |text: &mut String| {
        text.push('\n');
        let goes_on = visit(text);
        crc.update(text.as_bytes());
        text.clear();
        count += 1;
        progress.step();
        goes_on
    };
    let mut text = header(&contents);
    emit(&mut text)?;
    'parts: for part in parts(&contents.schema) {
        for item in items(&contents, &part) {
            let item = item.map_err(|error| source.error(error))?;
            line::write(types, &part, &item, &mut text);
            let read_back = || line::read(types, &part, &json::parse(&text).ok()?, &[]).ok();
            if checks && read_back().as_ref() != Some(&item) {
                return Err(source.error(format!(
                    "a value of `{}` does not read back from JSON as it was",
                    part.name
                )));
            }
            if !emit(&mut text)? {
                break 'parts;
            }
        }
    }
    Ok((count, crc.finalize()))
}

fn header(contents: &Contents) -> String {
    let migrations = Vec::from_iter(contents.schema.migrations().into_values());
    let mut header = json!({ HEADER: FORMAT, "migrations": migrations });
    // Without a time, `on start` runs after loading.
    if !uses_std_service(&contents.schema) {
        header["time"] = contents.time().into();
    }
    header.to_string()
}

/// The program's own come first.
fn parts(schema: &Schema) -> Vec<Part> {
    let (mut parts, is_own) = (schema.parts(), |part: &Part| {
        is_own_variable(schema.variables(), &part.name)
    });
    parts.retain(|it| !is_own(it) || module::is_data(&it.name));
    parts.retain(|it| !uses_std_service(schema) || it.name.split('.').next() == Some("data"));
    parts.sort_by_key(is_own);
    parts
}

/// The dump may be loaded with another program, so the active version counts among the earlier ones.
fn items<'c>(
    contents: &'c Contents,
    part: &'c Part,
) -> impl Iterator<Item = Result<Item, pasc_vm::recovery::RecoveryError>> {
    let active = (part.name == module::EARLIER_VERSIONS)
        .then(|| {
            pasc_service::retired_version(&active_version(contents)?, &mut Default::default())?
                .to_bytes()
        })
        .flatten();
    let omits_empty = active.is_some() || part.name.starts_with("timer ");
    let stored = contents
        .items(part)
        .filter(move |it| !(omits_empty && matches!(it, Ok(Item::Whole(_)))));
    active
        .map(|it| Ok(Item::Element(Value::Bytes(it))))
        .into_iter()
        .chain(stored)
}
