//! Writes a state as JSON Lines. A first run checks that each line reads back as its value, and the second must give the same bytes.

use super::header::{END, Header, NEEDS_HEADER, OwnLines};
use super::line;
use super::source::{Source, active_version};
use crate::environment::Environment;
use crate::released::uses_std_service;
use pasc_console::exit::{Code, Failed};
use pasc_console::progress::Progress;
use pasc_console::target::Target;
use pasc_core::service::module;
use pasc_traces::json;
use pasc_vm::Value;
use pasc_vm::record::contents::{Contents, Item, Part};
use pasc_vm::upgrade::{Ancestry, Schema, is_own_variable};
use std::io::{BufWriter, Write};
use std::path::Path;

const BUFFER_BYTES: usize = 1 << 16;

/// Takes a line, and returns whether it wants more.
type Visit<'v> = &'v mut dyn FnMut(&str) -> Result<bool, Failed>;

/// Returns the number of lines.
pub(crate) fn dump(
    environment: &dyn Environment,
    source: &Source,
    output: &Path,
) -> Result<u64, Failed> {
    let is_special = environment
        .locate(output)
        .metadata()
        .is_ok_and(|it| !it.is_file);
    if is_special || output == Path::new("-") {
        let mut target = Target::create(output)?;
        let lines = write_verified(source, &mut |line| {
            target.write(line.as_bytes()).map(|()| !target.is_closed())
        })?;
        return target.finish().map(|()| lines);
    }
    let failed = |error| Failed::write(output.display(), &error);
    let mut new = environment.create(output).map_err(failed)?;
    let mut out = BufWriter::with_capacity(BUFFER_BYTES, &mut new.file);
    let lines = write_verified(source, &mut |line| {
        out.write_all(line.as_bytes())
            .map(|()| true)
            .map_err(failed)
    })?;
    out.flush().map_err(failed)?;
    drop(out);
    new.finish().map(|()| lines).map_err(failed)
}

/// The last line comes only if both runs agree.
fn write_verified(source: &Source, write: Visit) -> Result<u64, Failed> {
    let Some(checked) = each_line(source, "checked line", true, &mut |_| Ok(true))? else {
        return Ok(0);
    };
    match each_line(source, "written line", false, write)? {
        Some(written) if written != checked => Err(Failed::new(
            Code::Trap,
            "two runs gave different dumps, so a bit flipped in memory; run it again",
        )),
        Some(written) => write(&written.last_line).map(|_| written.count + 1),
        None => Ok(checked.count + 1),
    }
}

/// All lines but the last, and that one.
#[derive(PartialEq)]
struct Lines {
    count: u64,
    crc: u32,
    last_line: String,
}

/// Returns `None` if `visit` has wanted no more.
fn each_line(
    source: &Source,
    noun: &'static str,
    checks: bool,
    visit: Visit,
) -> Result<Option<Lines>, Failed> {
    let (contents, mut progress) = (source.read()?, Progress::of(noun));
    let (types, (mut text, last_line)) = (
        contents.schema.types(),
        first_and_last_line(source, &contents)?,
    );
    let (mut crc, mut count) = (crc32fast::Hasher::new(), 0);
    let mut emit = |text: &mut String| {
        text.push('\n');
        let goes_on = visit(text);
        crc.update(text.as_bytes());
        text.clear();
        count += 1;
        progress.step();
        goes_on
    };
    emit(&mut text)?;
    for part in parts(&contents.schema) {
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
                return Ok(None);
            }
        }
    }
    let crc = crc.finalize();
    Ok(Some(Lines {
        count,
        crc,
        last_line,
    }))
}

/// Both depend on pasc's own lines.
fn first_and_last_line(source: &Source, contents: &Contents) -> Result<(String, String), Failed> {
    let (schema, ancestry) = (&contents.schema, Ancestry::of(&contents.schema));
    let (mut own_lines, mut needs_header, mut text) =
        (OwnLines::default(), ancestry.has_converted(), String::new());
    let own = parts(schema)
        .into_iter()
        .filter(|it| is_own_variable(schema.variables(), &it.name));
    for part in own {
        for item in items(contents, &part) {
            let item = item.map_err(|error| source.error(error))?;
            // Keys, letters and messages to `self` are in collections.
            needs_header |=
                !matches!(item, Item::Whole(_)) && part.name != module::EARLIER_VERSIONS;
            text.clear();
            line::write(schema.types(), &part, &item, &mut text);
            own_lines.add(&json::parse(&text).map_err(|error| source.error(error))?);
        }
    }
    let header = Header {
        migrations: ancestry.migrations_in_effect(),
        time: (!uses_std_service(schema)).then_some(contents.time()),
        timers_set: contents.timers_set(),
        is_service: is_own_variable(schema.variables(), module::VERSION),
        ancestry: Some(ancestry),
    };
    let last_line = match needs_header {
        true => format!("{{\"{END}\": true, \"{NEEDS_HEADER}\": true}}\n"),
        false => format!("{{\"{END}\": true}}\n"),
    };
    Ok((header.to_line(own_lines), last_line))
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
            pasc_core::service::retired_version(
                &active_version(contents)?,
                &mut Default::default(),
            )?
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
