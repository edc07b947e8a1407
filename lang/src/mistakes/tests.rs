//! Compiles the code that the tables of hints propose.

use super::constructs::CONSTRUCTS;
use super::methods::METHODS;
use super::names::{FUNCTIONS, TYPES};
use super::syntax::STATEMENTS;
use crate::SourceFile;

/// The errors of a program, each with its hint.
fn errors(program: &str) -> Vec<(String, String)> {
    let found = crate::compile(
        &SourceFile::new("hint.pasc", program).with_modules(vec![SourceFile::new("name.pasc", "")]),
    )
    .err()
    .unwrap_or_default();
    let errors = found.into_iter().filter(|it| it.is_error());
    errors
        .map(|it| (it.message, it.hint.unwrap_or_default()))
        .collect()
}

/// The parts between backticks, except single words and signs, which only name something.
fn code_in(hint: &str) -> impl Iterator<Item = &str> {
    let parts = hint.split('`').skip(1).step_by(2);
    let is_name = |code: &str| {
        code.starts_with("pasc ") || ["if let", "x => …", "on timer name"].contains(&code)
    };
    parts.filter(move |code| {
        !is_name(code)
            && code.contains(['(', '[', '{', '"', '<', ' '])
            && code.contains(char::is_alphanumeric)
    })
}

fn with_receiver(receiver: &str, code: &str) -> String {
    let ty = match receiver {
        "list" | "set" | "ordered_set" | "option" => format!("{receiver}<int>"),
        "map" | "ordered_map" => format!("{receiver}<int, int>"),
        _ => receiver.to_owned(),
    };
    let numbers =
        "x: int, i: int, n: int, a: int, b: int, key: int, value: int, default: int, total: int";
    format!(
        "use std.date\nuse std.decimal\nuse std.math\nuse std.list\nuse std.text\nproc run(var xs: {ty}, more: {ty}, {numbers}) {{\n{code}\n}}"
    )
}

#[test]
fn the_hint_for_a_method_compiles_for_its_receiver() {
    for (receivers, names, hint) in METHODS {
        for receiver in *receivers {
            let hints = names
                .split(' ')
                .flat_map(|name| errors(&with_receiver(receiver, &format!("let _ = xs.{name}()"))));
            assert!(
                hints.into_iter().any(|it| it.1 == *hint),
                "`{receiver}` never gets the hint: {hint}"
            );
            for code in code_in(hint) {
                let code = format!(
                    "{}{}",
                    if code.starts_with('.') { "xs" } else { "" },
                    code.replace('…', "")
                );
                let tries = [format!("let _ = {code}"), code]
                    .map(|code| errors(&with_receiver(receiver, &code)));
                assert!(
                    tries.iter().any(Vec::is_empty),
                    "`{receiver}`: {hint}\n{tries:?}"
                );
            }
        }
    }
}

/// Declares the names that hints use in their examples.
const EXAMPLES: &str = "
use std.decimal
use std.list
message Message {}
fn ascending(a: int, b: int) -> bool { a < b }
record Point { x: int, y: int = 0, field: int = 0 }
record Shape { side: int }
fn area(shape: Shape) -> int { shape.side }
record Pair<A, B> { a: A, b: B }
timer name
on timer name {}
proc run(var xs: list<int>, names: map<text, int>, var map: map<int, int>, key: int, found: option<int>, old: Point, shape: Shape, real: float, amount: Decimal, more: list<int>, c: bool, condition: bool, NAMES) {
    BODY
}
";

/// The places where a piece of code may be meant to stand. `@` is the code.
const IN_BODY: &[&str] = &[
    "@",
    "let _ = @",
    "let _ = xs@",
    "let _ = \"7\"@",
    "let _ = real@",
    "let _ = 7@",
    "let _ = \"7\" == @",
    "let _: list<@> = []",
    "for j in @ {}",
    "match 1 {\n@\n_ => {}\n}",
    "match 1 {\n@\n}",
    "match some(1) {\n@\n_ => {}\n}",
    "@ true {}",
    "@ {}",
    "if true {} @",
];
const AT_TOP: &[&str] = &[
    "@",
    "@ {}",
    "@ { 0 }",
    "fn g(@) {}",
    "fn g() @ { (1, \"\") }",
    "enum E { @ }",
];

/// What `…` may stand for.
const FILLINGS: &[&str] = &["", "{}", "[]", "1", "[1], ascending", "x: T"];

fn compiles_somewhere(code: &str) -> bool {
    let code = code.replace("<T>", "<int>").replace("<K, V>", "<int, int>");
    let program = |top: &str, body: &str, declared: &str| {
        let numbers = ["x", "a", "b", "i", "n", "total", "value", "default"].into_iter();
        let numbers = numbers.filter(|name| {
            !declared
                .split(|c: char| !c.is_alphanumeric())
                .any(|word| word == *name)
        });
        let numbers = Vec::from_iter(numbers.map(|name| format!("{name}: int"))).join(", ");
        format!(
            "{}\n{top}\n",
            EXAMPLES.replace("NAMES", &numbers).replace("BODY", body)
        )
    };
    // These words declare the names after them, and a name cannot be declared twice.
    let declared = ["for ", "let ", "("]
        .iter()
        .filter(|word| **word != "(" || code.contains(" => "))
        .find_map(|word| {
            let (_, rest) = code.split_once(word)?;
            rest.split([':', '=']).next()?.split(" in ").next()
        });
    // The examples declare `area` already.
    let code = code.replace("fn area(", "fn other_area(");
    FILLINGS
        .iter()
        .take(if code.contains('…') {
            FILLINGS.len()
        } else {
            1
        })
        .any(|filling| {
            let code = code.replace('…', filling);
            let in_body = IN_BODY
                .iter()
                .map(|frame| program("", &frame.replace('@', &code), declared.unwrap_or("")));
            let at_top = AT_TOP
                .iter()
                .map(|frame| program(&frame.replace('@', &code), "", ""));
            in_body
                .chain(at_top)
                .any(|program| errors(&program).is_empty())
        })
}

#[test]
fn the_code_in_every_other_hint_compiles() {
    let tables = TYPES
        .iter()
        .chain(FUNCTIONS)
        .chain(STATEMENTS)
        .map(|row| row.1);
    let hints = tables.chain(CONSTRUCTS.iter().map(|it| it.hint));
    let wrong = Vec::from_iter(
        hints
            .flat_map(code_in)
            .filter(|code| !compiles_somewhere(code)),
    );
    assert_eq!(wrong, [""; 0]);
}
