//! Diagnostics and formatting, and how the server reads files.

use super::client::{Editor, range};
use serde_json::{Value, json};

const MAIN: &str =
    "use \"./lib/sums.pasc\"\nmessage Go { n: int }\non Go(m) { reply Go { n: sums.next(m) } }\n";
/// It compiles only as part of the program, which declares `Go`.
const SUMS: &str = "fn next(go: Go) -> int { go.n + 1 }\n";

fn project(name: &str) -> Editor {
    let editor = Editor::start(name);
    editor.save("main.pasc", MAIN);
    editor.save("lib/sums.pasc", SUMS);
    editor
}

/// The text after the edits that the server asks for.
fn formatted(editor: &mut Editor, text: &str) -> String {
    let offset = |position: &Value| {
        let mut lines = text.split_inclusive('\n');
        let start: usize = lines
            .by_ref()
            .take(position["line"].as_u64().unwrap() as usize)
            .map(str::len)
            .sum();
        let units = lines
            .next()
            .unwrap_or("")
            .encode_utf16()
            .take(position["character"].as_u64().unwrap() as usize);
        start
            + String::from_utf16(&units.collect::<Vec<_>>())
                .unwrap()
                .len()
    };
    let mut result = text.to_owned();
    for edit in editor
        .ask("formatting", "main.pasc", text)
        .as_array()
        .unwrap()
        .iter()
        .rev()
    {
        let range = offset(&edit["range"]["start"])..offset(&edit["range"]["end"]);
        result.replace_range(range, edit["newText"].as_str().unwrap());
    }
    result
}

#[test]
fn a_module_is_checked_as_part_of_its_program() {
    let mut editor = project("module");
    editor.open("lib/sums.pasc", SUMS);
    assert_eq!(editor.diagnostics(), [""; 0]);
    editor.open(
        "lib/sums.pasc",
        &format!("{SUMS}fn never_called(go: Go) -> bool {{ go.n }}\n"),
    );
    assert_eq!(editor.diagnostics(), ["lib/sums.pasc:1:34-38 E0200"]);
    let hover = editor.ask(
        "hover",
        "lib/sums.pasc",
        "fn never_called(go: Go) -> int { go.‸n }",
    );
    assert_eq!(hover["contents"]["value"], "```pasc\nn: int\n```");
}

#[test]
fn an_unsaved_change_shows_in_the_other_files_until_it_is_discarded() {
    let mut editor = project("unsaved");
    editor.open("main.pasc", MAIN);
    editor.open("lib/sums.pasc", "fn next(go: Go) -> bool { go.n > 1 }\n");
    assert_eq!(editor.diagnostics(), ["main.pasc:2:25-37 E0200"]);
    editor.notify(
        "textDocument/didClose",
        json!({ "textDocument": { "uri": editor.uri("lib/sums.pasc") } }),
    );
    assert_eq!(editor.diagnostics(), [""; 0]);

    editor.save(
        "lib/sums.pasc",
        "\u{feff}// ü\r\nfn next(_g: Go) -> int { true }\r\n",
    );
    assert_eq!(editor.diagnostics(), ["lib/sums.pasc:1:25-29 E0200"]);
    editor.notify(
        "textDocument/didClose",
        json!({ "textDocument": { "uri": editor.uri("main.pasc") } }),
    );
    assert_eq!(editor.diagnostics(), [""; 0]);
}

#[test]
fn a_program_cannot_use_files_outside_its_project() {
    let mut editor = project("outside");
    editor.save("../secret.pasc", "const secret: int = 1\n");
    editor.open("main.pasc", "use \"../secret.pasc\"\n");
    assert_eq!(editor.diagnostics().len(), 1);
    assert_eq!(
        editor.ask(
            "completion",
            "main.pasc",
            "use \"../secret.pasc\"\nconst a: int = secret.‸"
        ),
        json!([])
    );
}

#[test]
fn positions_count_utf16_units_whatever_the_line_endings() {
    let mut editor = Editor::start("positions");
    for (mark, newline) in [("", "\n"), ("", "\r\n"), ("\u{feff}", "\r\n")] {
        let text = format!(
            "{mark}const a: text = \"😀é\"; const b: int = a{newline}const c: text = \"😀\" + ‸a{newline}"
        );
        let shift = mark.chars().count();
        let location = editor.ask("definition", "main.pasc", &text);
        assert_eq!(
            range(&location["range"]),
            format!("0:{}-{}", 6 + shift, 7 + shift)
        );
        assert_eq!(
            range(&editor.ask("hover", "main.pasc", &text)["range"]),
            "1:23-24"
        );
        assert_eq!(
            editor.diagnostics(),
            [format!("main.pasc:0:{}-{} E0200", 38 + shift, 39 + shift)]
        );
    }
}

#[test]
fn formatting_keeps_the_encoding_and_skips_broken_declarations() {
    let mut editor = Editor::start("format");
    for (before, after) in [
        ("", ""),
        ("const a:text=\"😀\"", "const a: text = \"😀\"\n"),
        (
            "\u{feff}state{\r\nn:int=0\r\n}\r\n",
            "\u{feff}state {\r\n    n: int = 0\r\n}\r\n",
        ),
        (
            "message A{n:int}\n\n/// Broken.\non A(m){\n  if m.n>{\n}\n\n/// Fine.\nfn f(){\nreturn\n}\n",
            "message A { n: int }\n\n/// Broken.\non A(m){\n  if m.n>{\n}\n\n/// Fine.\nfn f() {\n    return\n}\n",
        ),
    ] {
        assert_eq!(formatted(&mut editor, before), after);
    }
}

#[test]
fn huge_and_strange_files_get_diagnostics() {
    let mut editor = Editor::start("huge");
    let lines = |line: &str, count| line.repeat(count) + "‸";
    for text in [
        lines("// a comment\n", 200_000),
        lines("(", 100_000),
        lines("fn f( {\n", 1_000),
        lines("\0é\"", 5_000),
        format!("const a: int = {}", lines("a.", 10_000)),
    ] {
        for method in ["hover", "definition", "completion", "formatting"] {
            editor.ask(method, "main.pasc", &text);
        }
        assert!(!editor.diagnostics().is_empty(), "{text:.20}");
    }
}
