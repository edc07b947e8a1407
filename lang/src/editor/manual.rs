//! Finds the descriptions of built-in functions and methods in the tables of the language reference.
//!
//! A row describes the names that its first cell shows as code, such as `get(i)`. Many types share a method name, so the
//! headings above a table decide which type it is about.

use super::symbol::{Kind, Symbol};

/// A row of a table.
struct Row<'a> {
    /// The heading, the bold line and the table's header above it, in lower case.
    titles: [String; 3],
    /// The code in its first cell.
    usages: Vec<&'a str>,
    /// Its other cells, each with the title of its column.
    cells: Vec<(&'a str, &'a str)>,
}

/// All rows of the reference.
pub(super) struct Manual<'a>(Vec<Row<'a>>);

impl<'a> Manual<'a> {
    pub(super) fn new(markdown: &'a str) -> Self {
        let mut rows = Vec::new();
        let mut titles = [const { String::new() }; 3];
        let mut header: Option<Vec<&str>> = None;
        for line in markdown.lines() {
            let Some(row) = line.strip_prefix('|').and_then(|row| row.strip_suffix('|')) else {
                header = None;
                if line.starts_with('#') {
                    titles = [line.to_lowercase(), String::new(), String::new()];
                } else if let Some(bold) = line.strip_prefix("**") {
                    titles[1] = bold.split("**").next().unwrap_or(bold).to_lowercase();
                }
                continue;
            };
            let cells: Vec<&str> = row.split('|').map(str::trim).collect();
            match &header {
                None => (titles[2], header) = (cells[0].to_lowercase(), Some(cells)),
                Some(header) => rows.push(Row {
                    titles: titles.clone(),
                    usages: cells[0].split('`').skip(1).step_by(2).collect(),
                    cells: header.iter().copied().zip(cells).skip(1).collect(),
                }),
            }
        }
        Manual(rows)
    }

    /// A method of the type that is written as `receiver`.
    pub(super) fn method(&self, receiver: &str, name: &str) -> Symbol {
        let words: Vec<&str> = receiver
            .split('<')
            .next()
            .unwrap_or("")
            .split('_')
            .collect();
        let rows = self
            .rows(name)
            .filter(|row| row.is_about_methods() || name.ends_with("pack"));
        // The most specific title counts first: the table for `int` is in a section that mentions bytes.
        let fit = |row: &&Row| {
            let matches =
                |title: &String| words.iter().filter(|word| title.contains(**word)).count();
            let [heading, bold, header] = row.titles.each_ref().map(matches);
            std::cmp::Reverse((header, bold, heading))
        };
        describe(
            name,
            Kind::Method,
            &format!("{receiver}."),
            rows.min_by_key(fit),
        )
    }

    /// A built-in function, value or type.
    pub(super) fn built_in(&self, name: &str, kind: Kind) -> Symbol {
        let rows = self.rows(name).filter(|row| !row.is_about_methods());
        let title = if kind == Kind::Type {
            "type"
        } else {
            "function"
        };
        let mut symbol = describe(
            name,
            kind,
            "",
            rows.min_by_key(|row| row.titles[2] != title),
        );
        if kind == Kind::Function && !symbol.signature.contains('(') {
            symbol = Symbol::built_in(name, kind, format!("{name}(…)"));
        }
        symbol
    }

    fn rows(&self, name: &str) -> impl Iterator<Item = &Row<'a>> {
        self.0
            .iter()
            .filter(move |row| row.usages_of(name).next().is_some())
    }
}

impl Row<'_> {
    fn is_about_methods(&self) -> bool {
        self.titles[2].starts_with("method")
    }

    /// The ways to use `name` that the row shows, without a receiver.
    fn usages_of(&self, name: &str) -> impl Iterator<Item = &str> {
        self.usages.iter().filter_map(move |usage| {
            let head = usage.split(['(', '<']).next()?;
            let start = head.rfind('.').map_or(0, |dot| dot + 1);
            (&head[start..] == name).then(|| &usage[start..])
        })
    }
}

fn describe(name: &str, kind: Kind, prefix: &str, row: Option<&Row>) -> Symbol {
    let Some(row) = row else {
        return Symbol::built_in(name, kind, format!("{prefix}{name}"));
    };
    let usages: Vec<String> = row
        .usages_of(name)
        .map(|usage| format!("{prefix}{usage}"))
        .collect();
    let cells = row.cells.iter().filter(|(_, cell)| !cell.is_empty());
    let cells = cells.map(|(title, cell)| match row.cells.len() {
        1 => without_links(cell),
        _ => format!("*{title}:* {}", without_links(cell)),
    });
    Symbol {
        docs: cells.collect::<Vec<_>>().join("\n\n"),
        ..Symbol::built_in(name, kind, usages.join("\n"))
    }
}

/// Replaces links with their text, because they lead nowhere outside the reference.
fn without_links(mut markdown: &str) -> String {
    let mut plain = String::new();
    while let Some((before, after)) = markdown.split_once("](")
        && let Some((start, text)) = before.rsplit_once('[')
        && let Some((_, rest)) = after.split_once(')')
    {
        plain.extend([start, text]);
        markdown = rest;
    }
    plain + markdown
}
