//! Every use of a `var` name from a pattern, beside code that might replace its part but does not.
//!
//! The compiler wraps both in checks, which must change neither the results nor the order of evaluation.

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
        let warnings = pasc_lang::check(&source).unwrap();
        assert!(
            warnings
                .iter()
                .filter(|it| it.code == &codes::PART_MAY_BE_REPLACED)
                .count()
                >= inputs.len()
        );
    }
}
