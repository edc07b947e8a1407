//! Which copies `check` warns of. The rows are bodies of handlers over the state of `costs.rs`.

use pasc_lang::{SourceFile, codes};

use crate::costs::DECLARATIONS;
use crate::support::{compiled, rendered};

/// A function that is not inlined, because it calls itself.
const RECURSIVE: &str = "proc deep_log(depth: int) -> list<int> { if depth > 0 { deep_log(depth - 1) } else { store.log } }
proc grow(items: list<int>, depth: int) { if depth > 0 { grow(items, depth - 1) } else { xs.push(items[0]) } }";

/// Each row with what its warning underlines.
const HIDDEN: &[(&str, &str)] = &[
    ("let old = xs; xs.push(1); out = old.len()", "xs"),
    (
        "let old = lists[0]; lists[one].push(1); out = old[0]",
        "lists[0]",
    ),
    (
        "if let some(job) = jobs.last() { jobs.push(Entry {}); out = job.items.len() }",
        "job",
    ),
    (
        "let found = find_entry(\"a\"); entries[\"c\"] = Entry {}; out = found.get_or(Entry {}).version",
        "entries.get(key)",
    ),
    (
        "var entry = entries[\"a\"]; entry.version += 1; if one == 1 { entries[\"a\"] = entry }",
        "entries[\"a\"]",
    ),
    (
        "for k in counts { if k > 2 { break }; counts[k + n] = 0 }",
        "counts",
    ),
    (
        "for k, items in lists { lists[k + 2] = [items.len()] }",
        "lists",
    ),
    ("grow(xs, 1)", "xs"),
    ("out = deep_log(1).len()", "store.log"),
];

const VISIBLE: &[&str] = &[
    "ys = xs",
    "let old = xs.copy(); xs.push(1); out = old.len()",
    "var entry = entries[\"a\"].copy(); entry.version += 1; out = entry.version",
    "for k, items in lists.copy() { lists[k + 2] = [items.len()] }",
    "let found = jobs.last().copy(); jobs.push(Entry {}); out = found.get_or(Entry {}).items.len()",
    "grow(xs.copy(), one.copy())",
    "lists[2] = lists[0]",
    "jobs.push(jobs[0])",
    "done.push(Entry { items: xs })",
    "var items = [1]; out = items.len(); items = xs; out = items.len()",
    "let old = buffer; buffer += \"x\"; out = old.len()",
    "for k in counts { counts[k + n] = 0 }",
    "for x in xs { xs.push(x) }",
    "out = xs.to_set().union(ys.to_set()).len() + xs.sorted().len()",
    "let old = xs; xs = [1]; out = old.len()",
];

fn source(row: &str) -> SourceFile {
    let handler = format!("message Go\non Go {{\nvar out = 0\n{row}\nreply Done {{ out }}\n}}\n");
    SourceFile::new(
        "copies.pasc",
        format!("{DECLARATIONS}\n{RECURSIVE}\n{handler}"),
    )
}

fn assert_warns_of(row: &str, expected: &[&str]) {
    let source = source(row);
    let mut found =
        pasc_lang::check(&source).unwrap_or_else(|it| panic!("{}", rendered(&source, &it)));
    found.retain(|warning| warning.code == &codes::IMPLICIT_COPY);
    let underlined: Vec<&str> = found.iter().map(|it| source.slice(it.span)).collect();
    assert_eq!(underlined, expected, "{row}\n{}", rendered(&source, &found));
}

#[test]
fn a_hidden_copy_of_a_container_gets_one_warning() {
    for (row, underlined) in HIDDEN {
        assert_warns_of(row, &[underlined]);
    }
}

#[test]
fn a_copy_that_the_source_shows_or_that_changes_no_growth_gets_none() {
    for row in VISIBLE {
        assert_warns_of(row, &[]);
    }
}

#[test]
fn compiling_does_not_warn_of_copies() {
    let found = compiled(&source(HIDDEN[0].0)).warnings;
    assert!(found.iter().all(|it| it.code != &codes::IMPLICIT_COPY));
}
