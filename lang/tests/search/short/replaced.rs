//! `var` names from patterns, beside code that might replace their parts.
//!
//! The compiler wraps both in checks. Those must fail exactly if the part was replaced, removed or moved, and must change neither the
//! results nor the order of evaluation.

use pasc_lang::{SourceFile, codes};

use crate::compare::{Builds, compare};

/// All are 0 or 1.
const CAUSES: &[&str] = &[
    "close(m.other)",
    "close_and_bump(m.other)",
    "reset(rows[m.other], 1)",
    "(if rows.remove(m.other) { 1 } else { 0 })",
];

const STATEMENTS: &[&str] = &[
    "row.n += $",
    "row.n = row.n + $ + row.n",
    "row = Row { ..row, n: $ }",
    "row.items[$] = bump(row.n)",
    "row.items.insert($, row.n)",
    "row.items += [$, row.n]",
    "row.names.insert($ + bump(row.n), \"{row.n}\")",
    "seen = [row.items[$], row.items.remove($), bump(row.items[$])]",
    "seen = [key + $ + row.n for key in row.names]",
    "for i in 0..2 { seen.push(row.items[i]); let _ = $ }",
    "while row.n + $ < 9 { row.n += 3 }",
    "attempt { row.n += $; fail }; seen.push(attempt { row.n += $; fail row.n } else { 0 })",
    "if $ > 0 and let some(var inner) = row.inner { inner += $ }",
];

const DECLARATIONS: &str = r#"
record Row { n: int = 1, items: list<int> = [4, 5, 6], names: ordered_map<int, text> = {2: "b"}, inner: option<int> = some(3) }
state { rows: map<int, option<Row>>, seen: list<int> }

fn bump(var n: int) -> int { n += 1; n }
fn reset(var row: option<Row>, depth: int) -> int { if depth > 0 { reset(row, 0) } else { row = none; 1 } }
proc close(key: int) -> int { rows[key] = none; 1 }
proc close_and_bump(key: int) -> int { if let some(var row) = rows[0] { row.n += 1 }; close(key) }
"#;

#[test]
fn a_part_that_is_not_replaced_works_as_the_evaluator_says() {
    for cause in CAUSES {
        let (mut text, mut inputs) = (DECLARATIONS.to_string(), Vec::new());
        for (number, statement) in STATEMENTS.iter().enumerate() {
            let statement = statement.replace('$', cause);
            text += &format!(
                "message Go{number} {{ own: int, other: int }}
on Go{number}(m) {{
    rows = {{key: some(Row {{}}) for key in 0..2}}
    if let some(var row) = rows[m.own] {{ {statement} }}
}}
"
            );
            inputs.push(format!("send Go{number} {{ own: 0, other: 1 }} from \"a\""));
        }
        let source = SourceFile::new("replaced.pasc", &text);
        let tally =
            compare(&source, &inputs, Builds::All).unwrap_or_else(|it| panic!("{text}\n{it}"));
        assert_eq!((tally.inputs, tally.errors), (inputs.len(), 0), "{cause}");
        let (Ok(warnings) | Err(warnings)) = pasc_lang::check(&source);
        assert!(
            warnings
                .iter()
                .filter(|it| it.code == &codes::PART_MAY_BE_REPLACED)
                .count()
                >= inputs.len()
        );
    }
}

/// Changes of a list of lists whose elements are all equal, so that only their identity tells them apart. `$` is the whole.
const CHANGES: &[&str] = &[
    "$[a][b] = some(0)",
    "$[a] = $[b].copy()",
    "$[a].remove(b)",
    "$[a].insert(b, some(0))",
    "$[a].truncate(b); $[a].extend([some(0), some(0), some(0)])",
    "$[a].pop(); $[a].push(some(0))",
    "$[a].pop_front(); $[a].push(some(0))",
    "$[a].push_front(some(0))",
    "$[a].push(some(0))",
    "$[a] += [some(0)]",
    "$.remove(a); $[a] = [some(0), some(0), some(0)]",
    "$.extend({a: [some(0), some(0), some(0)]})",
    "if a == b { $.clear() }",
    "if let some(var n) = $[a][b] { n += 1 }; if a > 5 { $.clear() }",
    "attempt { $[a][b] = none; assert a == b }",
    "blank($[a][b])",
    "blank_at($[a], b)",
];

/// How the code that holds the `var` name calls the code that makes the change.
const CALLS: &[&str] = &[
    "direct(m.a, m.b)",
    "through(rows, m.a, m.b)",
    "recursive(m.a, m.b, 3)",
    "attempt { direct(m.a, m.b); if m.a == 0 { fail }; 1 } else { 2 }",
];

#[test]
fn a_part_fails_exactly_if_it_was_replaced_or_moved() {
    let mut errors = 0;
    for change in CHANGES {
        let (direct, through) = (change.replace('$', "rows"), change.replace('$', "them"));
        let mut text = format!(
            "state {{ rows: map<int, list<option<int>>> }}
fn blank(var it: option<int>) {{ it = some(0) }}
fn blank_at(var row: list<option<int>>, at: int) {{ blank(row[at]) }}
proc direct(a: int, b: int) -> int {{ {direct}; 1 }}
fn through(var them: map<int, list<option<int>>>, a: int, b: int) -> int {{ {through}; 1 }}
proc recursive(a: int, b: int, depth: int) -> int {{
    if depth == 0 {{ return direct(a, b) }}
    if let some(var n) = rows[2][depth - 1] {{ n += recursive(a, b, depth - 1) }}
    1
}}
"
        );
        let mut inputs = Vec::new();
        for (number, call) in CALLS.iter().enumerate() {
            text += &format!(
                "message Go{number} {{ a: int, b: int }}
on Go{number}(m) {{
    rows = {{key: [some(0), some(0), some(0)] for key in 0..3}}
    if let some(var n) = rows[1][1] {{ n += {call} }}
}}
"
            );
            inputs.extend((0..9).map(|it| {
                format!(
                    "send Go{number} {{ a: {}, b: {} }} from \"a\"",
                    it / 3,
                    it % 3
                )
            }));
        }
        let source = SourceFile::new("replaced.pasc", &text);
        let tally =
            compare(&source, &inputs, Builds::All).unwrap_or_else(|it| panic!("{text}\n{it}"));
        assert_eq!(tally.inputs, inputs.len(), "{change}");
        errors += tally.errors;
    }
    assert!(errors > 100, "{errors}");
}
