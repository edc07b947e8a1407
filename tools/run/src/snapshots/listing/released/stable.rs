//! Turns the text of format 2 into that of format 3.
//!
//! Format 3 leaves out the positions of variables and blocks, the order of functions, the count of a message's handlers, and the
//! constants that only tests use.

use super::text::before;
use crate::snapshots::listing::{INSTRUCTION_INDENT, SOURCE_MARK, printable};
use std::collections::{BTreeMap, BTreeSet};

/// A source line stands above each group of its instructions, so a very long one is cut.
const MAX_SOURCE_CHARS: usize = 240;

pub(super) fn text(text: &str) -> String {
    let parts = Vec::from_iter(text.trim_end().split("\n\n"));
    let used = BTreeSet::from_iter(
        text.lines()
            .flat_map(operands)
            .map(|operand| before(operand, ".")),
    );
    let mut out = Vec::new();
    let mut functions = Vec::new();
    for part in &parts {
        let (title, lines) = part.split_once('\n').unwrap_or((part, ""));
        match title {
            "parameters" | "state" => out.push(table(title, lines.lines().map(without_position))),
            "prebuilt constants" => {
                let is_used = |line: &&str| used.contains(before(line, ":"));
                let constants =
                    BTreeSet::from_iter(lines.lines().map(without_position).filter(is_used));
                out.extend((!constants.is_empty()).then(|| table(title, constants.into_iter())));
            }
            _ if title.starts_with("function ") => functions.push(code(title, lines)),
            _ if lines.starts_with("guard:") || lines.starts_with("body:") => {
                out.push(code(title, lines))
            }
            _ => out.push((*part).to_owned()),
        }
    }
    functions.sort();
    out.extend(functions);
    out.join("\n\n")
        .split('\n')
        .map(|line| printable(line) + "\n")
        .collect()
}

fn table<'t>(title: &str, lines: impl Iterator<Item = &'t str>) -> String {
    lines.fold(title.to_owned(), |table, line| table + "\n  " + line)
}

pub(super) fn without_position(line: &str) -> &str {
    let line = line.trim_start();
    line.split_once(' ').map_or(line, |it| it.1.trim_start())
}

/// The words after the name of an instruction. Any other line has none.
fn operands(line: &str) -> impl Iterator<Item = &str> {
    let code = before(
        line.strip_prefix(INSTRUCTION_INDENT).unwrap_or_default(),
        " ; ",
    );
    let words = code
        .split_whitespace()
        .skip(1)
        .take_while(|it| !it.starts_with('"'));
    words.map(|it| it.trim_end_matches(','))
}

/// A handler or function in which only the targets of jumps have labels, numbered from 1.
fn code(title: &str, lines: &str) -> String {
    let targets = BTreeSet::from_iter(lines.lines().flat_map(operands));
    let labels = lines
        .lines()
        .filter_map(|it| it.strip_suffix(':'))
        .filter(|it| targets.contains(it) && is_label(it));
    let labels = BTreeMap::from_iter(
        labels
            .zip(1..)
            .map(|(label, number)| (label, format!("b{number}"))),
    );
    let (name, registers) = title.rsplit_once(" ; ").unwrap_or((title, ""));
    let name = match name.starts_with("on ") {
        true => before(name, ", number "),
        false => name,
    };
    let mut out = vec![format!("{:<48} ; {registers}", name.trim_end())];
    for line in lines.lines() {
        match line.strip_suffix(':').filter(|it| is_label(it)) {
            Some(label) => out.extend(labels.get(label).map(|it| format!("{it}:"))),
            None if line.starts_with(SOURCE_MARK) => {
                out.push(match line.char_indices().nth(MAX_SOURCE_CHARS) {
                    Some((end, _)) => format!("{}…", &line[..end]),
                    None => line.to_owned(),
                })
            }
            None => out.push(relabelled(line, &labels)),
        }
    }
    out.join("\n")
}

fn is_label(word: &str) -> bool {
    word.strip_prefix('b')
        .is_some_and(|it| it.parse::<u32>().is_ok())
}

fn relabelled(line: &str, labels: &BTreeMap<&str, String>) -> String {
    if !operands(line).any(|it| labels.contains_key(it)) {
        return line.to_owned();
    }
    let code = before(line, " ; ");
    let words = code.trim_end().split(' ').map(|word| {
        let bare = word.trim_end_matches(',');
        labels.get(bare).map_or_else(
            || word.to_owned(),
            |label| format!("{label}{}", &word[bare.len()..]),
        )
    });
    let text = Vec::from_iter(words).join(" ");
    match &line[code.len()..] {
        "" => text,
        comment => format!("{text:<48}{comment}"),
    }
}
