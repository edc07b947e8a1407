//! The text of a listing of format 2, with the interface of format 3: the disassembly without comments, positions, line numbers and
//! places of constants.

use crate::snapshots::listing::{INSTRUCTION_INDENT, SOURCE_MARK, interface, types};
use pasc_vm::Program;
use pasc_vm::disassemble::disassemble;
use pasc_vm::packing::PackingId;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;

/// A source line appears above each group of its instructions, so a very long one is cut.
const MAX_SOURCE_BYTES: usize = 1024;

pub(super) fn text(program: &Program) -> String {
    let listing = disassemble(&without_comments(program));
    let mut out = String::new();
    let mut times: BTreeMap<String, u32> = BTreeMap::new();
    for (index, part) in listing.trim_end().split("\n\n").enumerate() {
        if part.starts_with("constants\n") {
            // They stand beside the instructions that use them.
            continue;
        }
        if index > 0 {
            out.push('\n');
        }
        if matches!(part.lines().nth(1), Some("guard:" | "body:")) {
            if times.is_empty() {
                out.push_str(&types::sections(program, &BTreeSet::new(), packing_name));
            }
            let title = part.split(" ; ").next().unwrap_or("").trim().to_owned();
            let time = times.entry(title.clone()).or_default();
            *time += 1;
            handler(part, &title, *time, &mut out);
        } else {
            out.push_str(part);
            out.push('\n');
        }
        if index == 0 {
            let lines = interface::lines(program);
            if !lines.is_empty() {
                let _ = writeln!(out, "\n{}", types::section("interface", lines).trim_end());
            }
        }
    }
    out
}

fn packing_name(program: &Program, id: PackingId) -> String {
    let packing = program.packings.get(id.0 as usize);
    packing.map_or("?".to_owned(), |packing| program.types.name(packing.ty))
}

/// The program with spaces in place of the comments in its source, so that all spans stay valid.
fn without_comments(program: &Program) -> Program {
    let mut source = String::new();
    for line in program.debug.source_text.split('\n') {
        let code = before(line, "//");
        let cut = code.char_indices().find(|(at, _)| *at >= MAX_SOURCE_BYTES);
        let code = cut.map_or(code, |(end, _)| &code[..end]);
        let _ = writeln!(source, "{code}{}", " ".repeat(line.len() - code.len()));
    }
    let mut program = program.clone();
    // Code that no source stands for has an empty span at the start of the main file, where a comment can come or go.
    let blank_line = source.len() as u32;
    for span in program.debug.spans.iter_mut().filter(|span| span.end == 0) {
        (span.start, span.end) = (blank_line, blank_line);
    }
    program.debug.source_text = source;
    program
}

/// A line up to the first `mark` outside literals, which never continue on the next line.
pub(super) fn before<'a>(line: &'a str, mark: &str) -> &'a str {
    let mut quote = None;
    let mut characters = line.char_indices();
    while let Some((at, character)) = characters.next() {
        match (quote, character) {
            (None, _) if line[at..].starts_with(mark) => return &line[..at],
            (None, '"' | '\'') => quote = Some(character),
            (Some(_), '\\') => _ = characters.next(),
            (Some(open), _) if open == character => quote = None,
            _ => {}
        }
    }
    line
}

/// A handler with positions that count from its own first word.
fn handler(part: &str, title: &str, time: u32, out: &mut String) {
    let first = part.lines().find_map(block).unwrap_or(0);
    for (index, line) in part.lines().enumerate() {
        if index == 0 && time > 1 {
            let rest = line.trim_start_matches(title).trim_start();
            let _ = writeln!(out, "{:<48} {rest}", format!("{title}, number {time}"));
        } else if let Some(at) = block(line) {
            let _ = writeln!(out, "b{}:", at - first);
        } else if line.starts_with("      in ") {
            // The name of a source file. Moving code to another file does not change the program.
        } else if let Some((_, source)) = source(line) {
            if !source.is_empty() {
                let _ = writeln!(out, "{SOURCE_MARK}{source}");
            }
        } else {
            let line = instruction(line, first);
            let _ = writeln!(out, "{}", line.trim_end());
        }
    }
}

/// The position of a block, if the line begins one.
fn block(line: &str) -> Option<u32> {
    let rest = line.strip_prefix('b')?;
    rest.split(':').next()?.parse().ok()
}

/// Number and text of a source line, if the line shows one.
fn source(line: &str) -> Option<(u32, &str)> {
    let (number, text) = line.split_once(" |")?;
    Some((number.trim().parse().ok()?, text.trim()))
}

/// An instruction without its position, its targets counted from `first`, its constants without their
/// places. What follows `;` is source text and stays.
fn instruction(line: &str, first: u32) -> String {
    let (code, comment) = match line.split_once(" ; ") {
        Some((code, comment)) => (code, Some(comment)),
        None => (line, None),
    };
    if code.contains('"') && code.starts_with(' ') {
        return with_text(code, comment);
    }
    let mut words: Vec<String> = Vec::new();
    for (index, word) in code.split_whitespace().enumerate() {
        let (bare, comma) = match word.strip_suffix(',') {
            Some(bare) => (bare, ","),
            None => (word, ""),
        };
        let is_position = index == 0 && bare.parse::<u32>().is_ok();
        let is_place = bare
            .strip_prefix('@')
            .is_some_and(|place| place.parse::<u32>().is_ok());
        let target = bare
            .strip_prefix('b')
            .and_then(|target| target.parse::<u32>().ok());
        match target {
            _ if is_position => {}
            _ if is_place && !words.is_empty() => {
                // The comma belongs to the constant before it.
                if let Some(last) = words.last_mut() {
                    last.push_str(comma);
                }
            }
            Some(target) => words.push(format!("b{}{comma}", target.saturating_sub(first))),
            None => words.push(word.to_owned()),
        }
    }
    let is_title = !code.starts_with(' ');
    let indent = if is_title { "" } else { INSTRUCTION_INDENT };
    let text = match words.split_first() {
        Some((mnemonic, operands)) if !is_title && !operands.is_empty() => {
            format!("{indent}{mnemonic:<16} {}", operands.join(" "))
        }
        _ => format!("{indent}{}", words.join(" ")),
    };
    commented(text, comment)
}

/// An instruction with a literal, in which nothing looks like anything else.
fn with_text(code: &str, comment: Option<&str>) -> String {
    let code = code
        .trim_start()
        .trim_start_matches(|c: char| c.is_ascii_digit());
    let (mnemonic, operands) = code.trim_start().split_once(' ').unwrap_or((code, ""));
    let operands = operands.trim();
    let bare = match operands.rsplit_once(" @") {
        Some((bare, place)) if place.parse::<u32>().is_ok() => bare,
        _ => operands,
    };
    commented(
        format!("{INSTRUCTION_INDENT}{mnemonic:<16} {bare}"),
        comment,
    )
}

fn commented(text: String, comment: Option<&str>) -> String {
    match comment {
        Some(comment) => format!("{text:<48} ; {comment}"),
        None => text,
    }
}
