//! Differences between two texts, line by line, for people.
//!
//! In: the lines that were expected and those that came. Out: the lines that differ with a few around
//! them; where a JSON object stands in place of another, also the fields that differ.

use crate::snapshots::align::{Hunk, align};
use pasc_traces::{brief, invisible, json};
use pasc_vm::program::decimal::Decimal;
use serde_json::Value as Json;
use std::fmt::Write;

/// Lines that are shown before and after a difference.
pub(crate) const CONTEXT: usize = 3;
/// The most lines that are shown.
pub(crate) const MAX_SHOWN: usize = 60;
/// The most fields of an object that are shown.
const MAX_FIELDS: usize = 6;

/// The difference between two texts whose first lines have the number `first`; nothing if they are
/// equal.
pub fn between(expected: &[&str], got: &[&str], first: usize, coloured: bool) -> Option<String> {
    between_in(Style::short(coloured), expected, got, first)
}

/// How a difference is shown.
#[derive(Clone, Copy)]
pub struct Style {
    coloured: bool,
    /// `None` cuts a long difference. `Some(false)` also says that the option `--full` shows the rest.
    pub(crate) is_full: Option<bool>,
    /// The equal lines to show around each difference.
    context: usize,
}

impl Style {
    pub fn short(coloured: bool) -> Style {
        Style {
            coloured,
            is_full: None,
            context: CONTEXT,
        }
    }

    /// The style of a command that has the option `--full`.
    pub(crate) fn of_command(coloured: bool, is_full: bool) -> Style {
        Style {
            is_full: Some(is_full),
            ..Style::short(coloured)
        }
    }

    pub(crate) fn without_context(self) -> Style {
        Style { context: 0, ..self }
    }

    pub(crate) fn fit(self, text: &str) -> String {
        match self.is_full {
            Some(true) => invisible::escaped(text),
            _ => invisible::escaped(&brief(text)),
        }
    }

    /// What follows the remark that a difference was cut.
    pub(crate) fn advice(self) -> &'static str {
        self.is_full.map_or("", |_| "; `--full` shows all")
    }
}

/// A line of a difference. The numbers are indexes into the texts.
enum Row {
    Equal(usize),
    Removed(usize),
    Added(usize),
    /// An object in place of another.
    Replaced(usize, usize),
    Gap,
}

pub(crate) fn between_in(
    style: Style,
    expected: &[&str],
    got: &[&str],
    first: usize,
) -> Option<String> {
    if expected == got {
        return None;
    }
    let mut out = String::new();
    let mut shown = 0;
    for row in rows(expected, got, style.context) {
        shown += match row {
            Row::Gap => 0,
            Row::Replaced(..) => 2,
            _ => 1,
        };
        if shown > MAX_SHOWN && style.is_full != Some(true) {
            out.extend(["      … and more", style.advice(), "\n"]);
            break;
        }
        match row {
            Row::Equal(old) => line(' ', first + old, expected[old], style, &mut out),
            Row::Removed(old) => line('-', first + old, expected[old], style, &mut out),
            Row::Added(new) => line('+', first + new, got[new], style, &mut out),
            Row::Replaced(old, new) => {
                line('-', first + old, expected[old], style, &mut out);
                line('+', first + new, got[new], style, &mut out);
                fields(expected[old], got[new], &mut out);
            }
            Row::Gap => out.push_str("      …\n"),
        }
    }
    Some(out)
}

fn rows(expected: &[&str], got: &[&str], context: usize) -> Vec<Row> {
    let is_object = |line: &&str| line.starts_with('{') && line.ends_with('}');
    let mut rows = Vec::new();
    // The first expected line after the last hunk.
    let mut next = 0;
    for Hunk { old, new } in align(expected, got) {
        let mut before = old.start.saturating_sub(context).max(next);
        if !rows.is_empty() {
            let after = (next + context).min(old.start);
            rows.extend((next..after).map(Row::Equal));
            before = before.max(after);
            rows.extend((before > after && context > 0).then_some(Row::Gap));
        }
        rows.extend((before..old.start).map(Row::Equal));
        next = old.end;
        if old.len() == new.len()
            && expected[old.clone()]
                .iter()
                .chain(&got[new.clone()])
                .all(is_object)
        {
            rows.extend(old.zip(new).map(|(old, new)| Row::Replaced(old, new)));
        } else {
            rows.extend(old.map(Row::Removed).chain(new.map(Row::Added)));
        }
    }
    rows.extend((next..expected.len()).take(context).map(Row::Equal));
    rows
}

fn line(sign: char, number: usize, text: &str, style: Style, out: &mut String) {
    let line = format!("{number:>5} {sign} {}", style.fit(text));
    let line = line.trim_end();
    // Writing to a String cannot fail.
    let _ = match sign {
        '-' if style.coloured => writeln!(out, "\x1b[31m{line}\x1b[0m"),
        '+' if style.coloured => writeln!(out, "\x1b[32m{line}\x1b[0m"),
        _ => writeln!(out, "{line}"),
    };
}

/// The fields in which two lines differ, if both are JSON objects.
fn fields(expected: &str, got: &str, out: &mut String) {
    let (Ok(expected), Ok(got)) = (json::parse(expected), json::parse(got)) else {
        return;
    };
    let mut found = Vec::new();
    compare(&expected, &got, String::new(), &mut found);
    if found.len() > 1 {
        // The checksum of a message follows from the rest of it.
        found.retain(|(place, _)| place != "crc");
    }
    for (index, (_, text)) in found.iter().enumerate() {
        if index == MAX_FIELDS {
            let _ = writeln!(out, "        = and {} more", found.len() - MAX_FIELDS);
            break;
        }
        let _ = writeln!(out, "        = {}", invisible::escaped(&brief(text)));
    }
}

/// Adds the place of each value that differs, with a description.
fn compare(expected: &Json, got: &Json, place: String, found: &mut Vec<(String, String)>) {
    let inner = |key: &str| match place.as_str() {
        "" => key.to_owned(),
        _ => format!("{place}.{key}"),
    };
    match (expected, got) {
        _ if let Some((expected, got)) = decimal(expected).zip(decimal(got)) => {
            let text = format!("{place}: expected {expected}, got {got}");
            found.extend((expected != got).then_some((place, text)));
        }
        (Json::Object(left), Json::Object(right)) => {
            for (key, expected) in left {
                match right.get(key) {
                    Some(got) => compare(expected, got, inner(key), found),
                    None => found.push((place.clone(), format!("{} is missing", inner(key)))),
                }
            }
            let added = right.keys().filter(|key| !left.contains_key(*key));
            found.extend(
                added.map(|key| (place.clone(), format!("{} was not expected", inner(key)))),
            );
        }
        (Json::Array(left), Json::Array(right)) if left.len() == right.len() => {
            for (index, (expected, got)) in left.iter().zip(right).enumerate() {
                compare(expected, got, format!("{place}[{index}]"), found);
            }
        }
        _ if expected != got => {
            let text = format!("{place}: expected {expected}, got {got}");
            found.push((place, text));
        }
        _ => {}
    }
}

/// A `Decimal` as traces and earlier snapshots have it.
fn decimal(value: &Json) -> Option<Decimal> {
    let fields = value.as_object().filter(|fields| fields.len() == 2)?;
    Decimal::from_fields(
        fields.get("whole")?.as_i64()?,
        fields.get("fraction")?.as_i64()?,
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The difference between two texts.
    fn of_texts(expected: &str, got: &str) -> Option<String> {
        let lines = |text| str::lines(text).collect::<Vec<_>>();
        between(&lines(expected), &lines(got), 1, false)
    }

    #[test]
    fn equal_texts_have_no_difference_and_others_show_it_with_its_surroundings() {
        assert_eq!(of_texts("a\nb\n", "a\nb\n"), None);
        let expected: Vec<String> = (0..20).map(|n| n.to_string()).collect();
        let mut got = expected.clone();
        got[9] = "nine".to_owned();
        let shown = of_texts(&expected.join("\n"), &got.join("\n"));
        let text = "    7   6\n    8   7\n    9   8\n   10 - 9\n   10 + nine\n   11   10\n   12   11\n   13   12\n";
        assert_eq!(shown.as_deref(), Some(text));
    }

    #[test]
    fn objects_show_the_fields_that_differ() {
        let shown = of_texts(
            r#"{"a": 1, "b": {"c": [1, 2], "d": 3}, "e": 4}"#,
            r#"{"a": 1, "b": {"c": [1, 5], "x": 3}, "e": "4"}"#,
        );
        let shown = shown.unwrap_or_default();
        for line in [
            "= b.c[1]: expected 2, got 5",
            "= b.d is missing",
            "= b.x was not expected",
            "= e: expected 4, got \"4\"",
        ] {
            assert!(shown.contains(line), "{line}: {shown}");
        }
    }

    #[test]
    fn a_long_difference_is_cut() {
        let expected = "a\n".repeat(1000);
        let got = "b\n".repeat(1000);
        let shown = of_texts(&expected, &got).unwrap_or_default();
        assert_eq!(shown.lines().count(), MAX_SHOWN + 1);
    }
}
