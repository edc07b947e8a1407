//! Every expression that declares variables of its own, in every place that a constant condition keeps control from.

use pasc_lang::SourceFile;

use crate::compare::{Builds, compare};

const DECLARATIONS: &str = r#"
const checks: bool = false
record Row { a: int = 1, b: text = "b" }
message Note { a: int = 0, b: int = 0 }
state { pairs: list<(int, text)> = [(1, "a")], seen: int = 0 }

fn made(n: int) -> list<int> { [n, n] }
proc next() -> int { seen += 1; seen }
proc noted() -> bool { send "a", Note { b: next(), a: next() }; true }
"#;

const CONDITIONS: &[&str] = &[
    "all(n > 0 for (n, _) in pairs)",
    "any(t == \"a\" for (n, t) in pairs if n > 0)",
    "sum(n for (n, _) in pairs) > 0",
    "[t for (_, t) in pairs].len() > 0",
    "{n: t for (n, t) in pairs}.len() > 0",
    "made(m.n)[1..].len() > 0",
    "all(n > 0 for n in made(m.n)[1..])",
    "Row { b: \"{next()}\", a: next() }.a > 0",
    "Row { ..Row {}, a: next() }.a > 0",
    "encode(Note { b: next(), a: next() }).len() > 0",
    "noted()",
    "if let some((n, _)) = pairs.first() { n > 0 } else { false }",
    "attempt { let n = next(); n > 0 } else { false }",
];

const STATEMENTS: &[&str] = &[
    "if checks and ($) { seen += 1 }",
    "if m.n > 0 or true or ($) { seen += 1 }",
    "if m.n > 0 and false and ($) { seen += 1 }",
    "let holds = m.n > 0 or true or ($); if holds { seen += 1 }",
    "seen = if true { 1 } else if ($) { 2 } else { 3 }",
    "while m.n > 0 and false and ($) { seen += 1 }",
];

#[test]
fn an_expression_that_is_never_reached_compiles() {
    for condition in CONDITIONS {
        let (mut text, mut inputs) = (DECLARATIONS.to_string(), Vec::new());
        for (number, statement) in STATEMENTS.iter().enumerate() {
            let statement = statement.replace('$', condition);
            text +=
                &format!("message Go{number} {{ n: int }}\non Go{number}(m) {{ {statement} }}\n");
            inputs.push(format!("send Go{number} {{ n: 1 }} from \"a\""));
        }
        let tally = compare(
            &SourceFile::new("unreached.pasc", &text),
            &inputs,
            Builds::All,
        )
        .unwrap_or_else(|it| panic!("{text}\n{it}"));
        assert_eq!(
            (tally.inputs, tally.errors),
            (inputs.len(), 0),
            "{condition}"
        );
    }
}
