//! Which lines of the user's handlers, migrations and functions have run.
//!
//! A line counts if a statement or a handler begins on it. The standard library and test files do not count.

use pasc_lang::SourceFile;
use pasc_lang::tree::{Block, ItemKind, StatementKind, parse};
use pasc_vm::Program;
use pasc_vm::natives::Native;
use std::collections::{BTreeMap, BTreeSet};

/// How often each statement has run: by file, line and column.
#[derive(Default)]
pub struct Coverage(BTreeMap<String, BTreeMap<u32, BTreeMap<u32, u64>>>);

impl Coverage {
    /// Adds the counts of a program that was compiled for coverage.
    pub fn add(&mut self, program: &Program, reached: &BTreeMap<u32, u64>) {
        let debug = &program.debug;
        let marks = program
            .native_calls()
            .filter(|it| it.1.0 == Native::Reach as u32);
        let mut offsets = BTreeSet::from_iter(marks.filter_map(|it| Some(debug.span_at(it.0)?.0)));
        for (name, start, text) in
            own_files(program).filter(|it| !it.0.ends_with(SourceFile::TEST_ENDING))
        {
            // A function that nothing calls has no code.
            for item in parse(&SourceFile::new("", text)).program.items {
                if let ItemKind::Function(function) = &item.kind {
                    add_statements(&function.body, start, &mut offsets);
                }
            }
            for offset in offsets.range(start..start + text.len() as u32) {
                let (line, column) = debug.line_and_column(*offset);
                let file = self
                    .0
                    .entry(name.trim_start_matches("./").to_owned())
                    .or_default();
                *file.entry(line).or_default().entry(column).or_default() +=
                    reached.get(offset).unwrap_or(&0);
            }
        }
    }

    /// The report for people, in lines.
    pub fn text(&self) -> String {
        let mut out = String::new();
        for (name, lines) in &self.0 {
            let lines = Vec::from_iter(lines.iter().map(|(line, counts)| (*line, Ran::of(counts))));
            let ran = lines.iter().filter(|it| it.1 != Ran::Never).count();
            out += &format!(
                "{name}: {ran} of {} lines ran ({} %)\n",
                lines.len(),
                100 * ran / lines.len()
            );
            for (kind, label) in [(Ran::Never, "never ran"), (Ran::Partly, "ran in part")] {
                let runs = lines
                    .chunk_by(|a, b| a.1 == b.1)
                    .filter(|run| run[0].1 == kind);
                let runs = Vec::from_iter(runs.map(|run| match run {
                    [first, .., last] => format!("{}-{}", first.0, last.0),
                    _ => run[0].0.to_string(),
                }));
                if !runs.is_empty() {
                    out += &format!("  {label}: {}\n", runs.join(", "));
                }
            }
        }
        out
    }

    /// The report as a tracefile of lcov.
    pub(crate) fn lcov(&self) -> String {
        let mut out = String::new();
        for (name, lines) in &self.0 {
            out += &format!("SF:{name}\n");
            for (line, counts) in lines {
                out += &format!("DA:{line},{}\n", counts.values().max().unwrap_or(&0));
            }
            let ran = lines
                .values()
                .filter(|it| Ran::of(it) != Ran::Never)
                .count();
            out += &format!("LF:{}\nLH:{ran}\nend_of_record\n", lines.len());
        }
        out
    }
}

#[derive(Clone, Copy, PartialEq)]
enum Ran {
    Never,
    Partly,
    Fully,
}

impl Ran {
    fn of(line: &BTreeMap<u32, u64>) -> Ran {
        match line.values().filter(|it| **it > 0).count() {
            0 => Ran::Never,
            ran if ran < line.len() => Ran::Partly,
            _ => Ran::Fully,
        }
    }
}

/// The name, offset and text of each file outside the standard library.
pub(crate) fn own_files(program: &Program) -> impl Iterator<Item = (&str, u32, &str)> {
    let debug = &program.debug;
    let starts = debug.modules.iter().map(|it| it.start);
    let ranges = [0]
        .into_iter()
        .chain(starts.clone())
        .zip(starts.chain([debug.source_text.len() as u32]));
    let files = ranges.filter_map(|(start, end)| {
        Some((
            debug.file_at(start),
            start,
            debug.source_text.get(start as usize..end as usize)?,
        ))
    });
    files.filter(|it| it.1 == 0 || it.0.ends_with(".pasc"))
}

fn add_statements(block: &Block, start: u32, offsets: &mut BTreeSet<u32>) {
    for statement in &block.statements {
        offsets.insert(start + statement.span.start);
        let inner: Vec<&Block> = match &statement.kind {
            StatementKind::If(it) => it
                .arms
                .iter()
                .map(|arm| &arm.1)
                .chain(&it.otherwise)
                .collect(),
            StatementKind::Match(it) => it.arms.iter().map(|arm| &arm.body).collect(),
            StatementKind::Attempt(it) => it.otherwise.iter().chain([&it.body]).collect(),
            StatementKind::For { body, .. } | StatementKind::While { body, .. } => vec![body],
            _ => Vec::new(),
        };
        inner
            .into_iter()
            .for_each(|it| add_statements(it, start, offsets));
    }
}
