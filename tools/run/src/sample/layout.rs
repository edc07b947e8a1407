//! Finds the layout of a sample: plain text, a table with or without a header, XML, or JSON that may wrap its records.

use super::{names, open};
use crate::cli::files::FileArgs;
use pasc_console::exit::Failed;
use pasc_job::describe::options::files::TextLayout;
use pasc_job::describe::options::settings::{Setting, Settings};
use pasc_job::describe::options::values::DELIMITERS;
use pasc_job::read::Layout;
use pasc_traces::options::Text;
use pasc_traces::records::members::{Member, Members, Raw};
use std::path::Path;

/// Options with which the user says that the file is not plain text.
const LAYOUT_OPTIONS: [&str; 6] = [
    "records",
    "short-rows",
    "delimiter",
    "no-header",
    "skip-lines",
    "footer",
];

/// What a run finds by itself, so that the job file need not fix it.
#[derive(Clone, Default)]
pub(super) struct Detected {
    pub(super) title_lines: u64,
    pub(super) lacks_header: bool,
    /// Whether it has taken a line for the header without an option saying so.
    pub(super) has_found_header: bool,
}

/// Adds the layout and the name of the message to the options.
pub(super) fn find(path: &Path, args: &mut FileArgs) -> Result<Detected, Failed> {
    let sets_layout = |setting: &Setting| LAYOUT_OPTIONS.contains(&&*setting.name);
    let may_be_text = args.layout.is_none() && !args.settings().iter().any(sets_layout);
    if may_be_text && is_access_log(path, args)? {
        args.layout = Some(TextLayout::AccessLog);
    }
    let mut records = open(path, &args.options()?)?;
    let mut detected = Detected::default();
    let mut message = "Event";
    let outline = records.outline()?;
    match records.table() {
        _ if args.layout.is_some() => {}
        _ if outline.as_ref().is_some_and(|it| it.is_statement) && args.records.is_none() => {
            message = "Entry"
        }
        _ if let Some(outline) = outline => {
            message = "Record";
            args.records.get_or_insert_with(|| outline.records());
        }
        Some((mut layout, _)) if records.is_sheet() => {
            (message, layout.delimiter) = ("Row", None);
            detected = add_table(layout, args);
        }
        Some((layout, header)) if may_be_text && is_plain_text(path, layout, header) => {
            args.layout = Some(TextLayout::Lines);
        }
        Some((layout, _)) => {
            message = "Row";
            detected = add_table(layout, args);
        }
        None if args.records.is_some() => {}
        None => {
            if let Ok(Some(array)) = records.read(|found| main_array(found.members, 0))
                && matches!(records.read(|_| ()), Ok(None))
            {
                args.records = array;
            }
        }
    }
    let message = match args.layout {
        Some(TextLayout::Lines) => "Line",
        Some(TextLayout::AccessLog) => "Request",
        None => message,
    };
    if args.type_field.is_none() {
        args.message = Some(message_name(args.message.as_deref().unwrap_or(message))?);
    }
    Ok(detected)
}

fn message_name(name: &str) -> Result<String, Failed> {
    if !name.starts_with(|first: char| first.is_ascii_alphabetic()) {
        return Err(Failed::usage(format!(
            "`--as`: expected a name such as `Payment`, found `{name}`"
        )));
    }
    if name.starts_with(char::is_uppercase) && name.bytes().all(|byte| byte.is_ascii_alphanumeric())
    {
        Ok(name.to_owned())
    } else {
        Ok(names::capitalised(name))
    }
}

fn add_table(layout: Layout, args: &mut FileArgs) -> Detected {
    let mut detected = Detected::default();
    if args.skip_lines.is_none() && !args.no_header {
        if layout.starts_with_data {
            detected.lacks_header = true;
            args.no_header = true;
            args.skip_lines = Some(layout.skipped_lines).filter(|count| *count > 0);
        } else {
            detected.title_lines = layout.skipped_lines;
            detected.has_found_header = true;
        }
    }
    let is_used = |(_, byte): &&(&str, u8)| Some(*byte) == layout.delimiter;
    if let Some((name, _)) = DELIMITERS.iter().find(is_used) {
        args.delimiter = Some((*name).to_owned());
    }
    detected
}

/// Whether most of the first lines are requests. A log that was cut out of a longer one may start in the middle of a line.
fn is_access_log(path: &Path, args: &FileArgs) -> Result<bool, Failed> {
    const LINES: usize = 9;
    let mut options = args.options()?;
    options.text = Some(Text::AccessLog);
    let Ok(mut records) = open(path, &options) else {
        return Ok(false);
    };
    let mut balance = 0;
    for _ in 0..LINES {
        match records.read(|_| ()) {
            Ok(Some(())) => balance += 1,
            Err(pasc_traces::Problem::Malformed(_)) => balance -= 1,
            Ok(None) | Err(_) => break,
        }
    }
    Ok(balance > 0)
}

/// Whether the supposed header is more likely a line of a log, or a sentence.
fn is_plain_text(path: &Path, layout: Layout, header: &[String]) -> bool {
    const MAX_WORDS: usize = 4;
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let has_ending = |ending: &str| {
        name.split('.')
            .skip(1)
            .any(|own| own.eq_ignore_ascii_case(ending))
    };
    if has_ending("csv") || has_ending("tsv") {
        return false;
    }
    let is_log = has_ending("log");
    let has_sentence = header
        .iter()
        .any(|name| name.split(' ').count() > MAX_WORDS);
    let has_time = header.iter().any(|name| name.contains(':'));
    let is_data = has_sentence || has_time || layout.starts_with_data;
    match layout.delimiter {
        None => is_log || has_sentence,
        Some(_) => is_log && (is_data || layout.skipped_lines > 0),
    }
}

/// The path to an array of objects that makes up nearly all of an object, or half of it under a usual name.
fn main_array(members: &[Member], depth: usize) -> Option<String> {
    const MAX_DEPTH: usize = 3;
    const USUAL_NAMES: [&str; 6] = ["data", "results", "records", "rows", "events", "features"];
    let texts = members.iter().map(|member| match member.value {
        Raw::Json(text) | Raw::Cell { text, .. } => (&*member.name, text),
    });
    let tenths = |name: &str, text: &str| {
        if USUAL_NAMES.contains(&name) && text.starts_with('[') {
            5
        } else {
            9
        }
    };
    let total: usize = texts.clone().map(|(_, text)| text.len()).sum();
    let (name, text) = texts.into_iter().find(|(name, text)| {
        10 * text.len() >= tenths(name, text) * total && !name.contains('.')
    })?;
    match text.strip_prefix('[') {
        Some(elements) => elements
            .trim_start()
            .starts_with('{')
            .then(|| name.to_owned()),
        None if depth < MAX_DEPTH => Some(format!(
            "{name}.{}",
            main_array(&Members::parse(text).ok()?.0, depth + 1)?
        )),
        None => None,
    }
}
