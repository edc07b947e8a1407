//! Quick fixes. Each must leave a program that compiles.

use super::client::Editor;
use crate::common::root;
use serde_json::{Value, json};

/// The text after each of the fixes that the server offers anywhere in it. The text must be ASCII.
fn fixed(editor: &mut Editor, text: &str) -> Vec<String> {
    let document = editor.open("main.pasc", text)["textDocument"].take();
    let whole =
        json!({ "start": { "line": 0, "character": 0 }, "end": { "line": 1000, "character": 0 } });
    let params =
        json!({ "textDocument": document, "range": whole, "context": { "diagnostics": [] } });
    let actions = editor.request("textDocument/codeAction", params)["result"].take();
    let offset = |position: &Value| {
        let lines = text
            .split_inclusive('\n')
            .take(position["line"].as_u64().unwrap() as usize);
        lines.map(str::len).sum::<usize>() + position["character"].as_u64().unwrap() as usize
    };
    let apply = |action: &Value| {
        let edit = &action["edit"]["changes"][editor.uri("main.pasc")][0];
        let (start, end) = (
            offset(&edit["range"]["start"]),
            offset(&edit["range"]["end"]),
        );
        [
            &text[..start],
            edit["newText"].as_str().unwrap(),
            &text[end..],
        ]
        .concat()
    };
    actions.as_array().unwrap().iter().map(apply).collect()
}

#[test]
fn a_fix_makes_the_edit_that_the_hint_means() {
    let cases = [
        ("total++", "total += 1"),
        ("total =+ n", "total += n"),
        ("if n > 0 && total > 0 {}", "if n > 0 and total > 0 {}"),
        ("if !(n in xs) {}", "if not (n in xs) {}"),
        ("if n === 1 {}", "if n == 1 {}"),
        ("if n {}", "if n != 0 {}"),
        ("xs.push_back(n)", "xs.push(n)"),
        ("seen.append(n)", "seen.insert(n)"),
        ("total = xs.length", "total = xs.len()"),
        ("total = totl", "total = total"),
        ("self.total = 1", "total = 1"),
        ("let k = 1; k += 1", "var k = 1; k += 1"),
        ("let k: string = \"\"", "let k: text = \"\""),
        (
            "let _k: float = n + 1",
            "let _k: float = (n + 1).to_float()",
        ),
        ("xs = xs + n", "xs = xs + [n]"),
        ("print(n)", "debug(n)"),
        ("total = n ** 2", ""),
        ("total = len(xs)", "total = xs.len()"),
    ];
    let program = |code: &str| {
        format!(
            "state {{ total: int = 0, xs: list<int>, seen: set<int> }}\nproc run(n: int) {{\n    total = n\n    {code}\n}}\n"
        )
    };
    let mut editor = Editor::start("fixes");
    let mut failures = Vec::new();
    for (wrong, right) in cases {
        let found = fixed(&mut editor, &program(wrong));
        if found != Vec::from_iter((!right.is_empty()).then(|| program(right))) {
            failures.push(format!("{wrong}: {found:?}"));
        }
    }
    assert_eq!(failures, [""; 0]);
}

#[test]
fn a_fix_adds_a_missing_module() {
    let text = "//! Rates.\n\nfn half(n: int) -> int { quorum.majority(n) }\n";
    assert_eq!(
        fixed(&mut Editor::start("fixes_use"), text),
        [text.replace(".\n\n", ".\nuse std.quorum\n\n")]
    );
}

#[test]
fn the_fixes_for_typical_mistakes_compile() {
    let mut editor = Editor::start("fixes_of_mistakes");
    let mut count = 0;
    for entry in std::fs::read_dir(root().join("tests/language/mistakes")).unwrap() {
        let all = fixed(
            &mut editor,
            &std::fs::read_to_string(entry.unwrap().path()).unwrap(),
        );
        count += usize::from(!all.is_empty());
        for text in all {
            assert!(
                pasc_lang::check(&pasc_lang::SourceFile::new("main.pasc", &text)).is_ok(),
                "{text}"
            );
        }
    }
    assert!(count >= 40, "only {count} mistakes have a fix");
}
