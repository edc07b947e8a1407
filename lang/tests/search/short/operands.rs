//! Every operand in every position of a statement that changes what those operands read.
//!
//! Numbers stay in registers, so code can read one too late. The sequences have too few numbers to show that.

use pasc_lang::SourceFile;

use crate::compare::{Builds, compare};

/// All are 0, 1 or 2, so they are valid indices.
const OPERANDS: &[&str] = &[
    "1",
    "a",
    "b",
    "held.n",
    "shelf.top.n",
    "numbers[0]",
    "bump(a)",
    "bump(numbers[0])",
];

const STATEMENTS: &[&str] = &[
    "a = $0 + 3 * $1",
    "a += $0 * $1",
    "numbers[$0] += $1",
    "if $0 < $1 { a = 7 }",
    "seen = [$0, $1]",
    "let pair = ($0, $1); a = 7; seen = [pair.0, pair.1]",
    "seen = numbers[$0..1 + $1]",
    "seen.push(add(a, $0) + $1)",
    "seen.push($0 + add_deeply(a, $1, 1))",
    "add(numbers[$0], $1)",
    "add(a, $0); add_deeply(a, $1, 1)",
    "var flag = false; if $0 < 2 { flag = true; flag = flag == ($1 < 1) }; if flag { a = 7 }",
    "for i in $0..$1 { a = 0; numbers[0] = 0; seen.push(i) }",
    "while seen.len() < 2 + $0 { seen.push($1); a = 0 }",
    "rows[b] = rows[$0]; rows[$1] = held",
    "let old = rows[$0]; rows[$0] = rows[$1]; rows[$1] = old",
    "let old = shelf.top; shelf.top = shelf.rows[$0]; shelf.rows[$1] = old",
];

const DECLARATIONS: &str = "
record Row { n: int, items: list<int> }
record Shelf { top: Row, rows: list<Row> }
message Seen { a: int, seen: list<int>, numbers: list<int>, rows: list<Row>, shelf: Shelf }

fn row(n: int) -> Row { Row { n: (n + 1) % 3, items: [n] } }
fn bump(var n: int) -> int { n = (n + 1) % 3; n }
fn add(var to: int, n: int) -> int { to += 1; to += n; to }
fn add_deeply(var to: int, n: int, depth: int) -> int { if depth > 0 { add_deeply(to, n, 0) } else { add(to, n) } }
";

fn handler(number: usize, statement: &str) -> String {
    format!(
        "message Go{number} {{ a: int, b: int }}
on Go{number}(m) {{
    var a = m.a
    var seen: list<int> = []
    var numbers = [m.a, 1, 2]
    var rows = [row(n) for n in 0..3]
    var shelf = Shelf {{ top: row(4), rows }}
    let b = m.b
    let held = rows[b]
    {statement}
    reply Seen {{ a, seen, numbers, rows, shelf }}
}}
"
    )
}

#[test]
#[ignore = "second tier: slow"]
fn every_operand_in_every_position_does_what_the_evaluator_does() {
    for statement in STATEMENTS {
        let (mut text, mut inputs) = (DECLARATIONS.to_string(), Vec::new());
        for number in 0..OPERANDS.len().pow(2) {
            let (first, second) = (number / OPERANDS.len(), number % OPERANDS.len());
            let filled = statement.replace("$0", OPERANDS[first]);
            text += &handler(number, &filled.replace("$1", OPERANDS[second]));
            let fields = ["a: 0, b: 2", "a: 1, b: 1", "a: 2, b: 0"];
            inputs.extend(fields.map(|it| format!("send Go{number} {{ {it} }} from \"a\"")));
        }
        match compare(
            &SourceFile::new("operands.pasc", &text),
            &inputs,
            Builds::All,
        ) {
            Ok(tally) => assert!(tally.inputs == inputs.len() && tally.errors < inputs.len() / 3),
            Err(difference) => panic!("{text}\n{difference}"),
        }
    }
}
