//! Listings of formats 1 to 3, which show registers, offsets and numbered labels.
//!
//! Such a listing passes for as long as its tables and instructions are the same. Its source lines, the names of its registers and the
//! order of its parts do not count, except for the order among the handlers for one message.

mod stable;
mod text;

use super::{INSTRUCTION_INDENT, SOURCE_MARK};
use pasc_vm::Program;
use std::collections::{BTreeMap, VecDeque};
use text::before;

/// The words of the header before the version, in the first release.
pub(super) const SNAP_DESCRIPTION: &str = "description: pasc snapshot, format ";

/// No part of a listing has this title.
const APPENDIX: &str = "\n---- for comparison with earlier formats ----\n";

/// How the titles begin of the parts that format 2 added.
const ADDED_IN_FORMAT_2: [&str; 5] = ["volatile", "dropped", "record ", "enum ", "packed "];

/// A comparison gets the text of a program and not the program, so that text must carry what the earlier formats show.
pub(super) fn appendix(program: &Program) -> String {
    APPENDIX.to_owned() + &text::text(program)
}

/// The text in the present format, and its appendix.
pub(super) fn split_appendix(text: &str) -> (&str, &str) {
    text.split_once(APPENDIX).unwrap_or((text, ""))
}

/// The title of a part, without the count of registers and the number of a handler that earlier formats add.
pub(super) fn title(part: &str) -> &str {
    let line = part.lines().next().unwrap_or("");
    let title = before(line, " ; ").trim();
    if title.starts_with("on ") {
        before(title, ", number ")
    } else {
        title
    }
}

/// The program's listing in an earlier format, as close to the kept one as possible: the parts are in the kept order, and a part
/// that has not changed is the kept part itself.
pub(super) fn like(kept: &str, format: u32, appendix: &str) -> String {
    let now = if format == 3 {
        stable::text(appendix)
    } else {
        appendix.to_owned()
    };
    let mut parts = Vec::from_iter(now.trim_end().split("\n\n").map(Some));
    let mut by_title: BTreeMap<_, VecDeque<usize>> = BTreeMap::new();
    for (index, slot) in parts.iter_mut().enumerate() {
        *slot = slot.filter(|part| is_in_format(title(part), format));
        if let Some(part) = slot {
            by_title.entry(title(part)).or_default().push_back(index);
        }
    }
    let mut out = Vec::new();
    for old in kept.split("\n\n") {
        let index = by_title.get_mut(title(old)).and_then(|namesakes| {
            // Functions of different modules can have the same title, and their order means nothing.
            let is_same = |index: &usize| {
                parts[*index].is_some_and(|new| essence(old, format) == essence(new, format))
            };
            let same = old
                .starts_with("function ")
                .then(|| namesakes.iter().position(is_same));
            namesakes.remove(same.flatten().unwrap_or(0))
        });
        if let Some(new) = index.and_then(|index| parts[index].take()) {
            out.push(if essence(old, format) == essence(new, format) {
                old
            } else {
                new
            });
        }
    }
    out.extend(parts.into_iter().flatten());
    out.join("\n\n")
}

fn is_in_format(title: &str, format: u32) -> bool {
    let is_added_in_2 = ADDED_IN_FORMAT_2
        .iter()
        .any(|start| title.starts_with(start));
    (format >= 2 || !is_added_in_2) && (format >= 3 || title != "interface")
}

/// The lines of a part that count.
fn essence(part: &str, format: u32) -> Vec<String> {
    let lines = part.lines().skip(1);
    let lines = lines
        .filter(|line| !line.starts_with(SOURCE_MARK.trim_end()) && !line.starts_with("identity "));
    let title = title(part);
    let mut lines = Vec::from_iter(
        lines.map(|line| match line.strip_prefix(INSTRUCTION_INDENT) {
            Some(instruction) => bare(instruction),
            None if title == "prebuilt constants" && format < 3 => {
                stable::without_position(line).to_owned()
            }
            None => line.to_owned(),
        }),
    );
    // Constants are in the order of their first use.
    if matches!(title, "prebuilt constants" | "messages") {
        lines.sort();
    }
    lines
}

/// An instruction without its padding, its excerpt of the source and the names of its registers.
fn bare(instruction: &str) -> String {
    let code = before(instruction, " ; ");
    let (code, literal) = code.split_at(code.find('"').unwrap_or(code.len()));
    let operands = code
        .split(',')
        .map(|operand| match operand.split_once(':') {
            Some((register, name)) => format!(
                "{register}{}",
                name.find(" + ").map_or("", |at| &name[at..])
            ),
            None => operand.to_owned(),
        });
    let code = Vec::from_iter(operands).join(",");
    let literal = &literal[..literal.rfind('"').unwrap_or(0)];
    // These formats took a ` ; ` in a literal for the start of an excerpt. They padded it, and kept the literal's place.
    let literal = match literal.split_once(" ; ") {
        Some((start, end)) => format!("{} ; {end}", start.trim_end()),
        None => literal.to_owned(),
    };
    Vec::from_iter(code.split_whitespace()).join(" ") + &literal
}
