//! References, rename and symbols. `equivalence.rs` renames every kind of name.

use super::client::{Editor, range};
use serde_json::{Value, json};

const MAIN: &str = "use \"./lib/jobs.pasc\"
message Add { n: int }
message Sub { n: int }
on Add or Sub(m) { jobs.count += jobs.next(m.n) }
";
const JOBS: &str = "state { count: int = 0 }\nfn next(n: int) -> int { n + 1 }\n";
const TEST: &str = "use \"../main.pasc\"\ntest \"t\" { assert jobs.count == jobs.next(-1) }\n";

fn project(name: &str) -> Editor {
    let editor = Editor::start(name);
    editor.save("main.pasc", MAIN);
    editor.save("lib/jobs.pasc", JOBS);
    editor.save("tests/main_test.pasc", TEST);
    editor
}

fn place(editor: &Editor, uri: &str, bytes: &Value) -> String {
    let name = uri.strip_prefix(&editor.uri("")).unwrap();
    format!("{}:{}", name.rsplit('/').next().unwrap(), range(bytes))
}

fn references(
    editor: &mut Editor,
    name: &str,
    marked: &str,
    with_declaration: bool,
) -> Vec<String> {
    let mut params = editor.open(name, marked);
    params["context"] = json!({ "includeDeclaration": with_declaration });
    let response = editor.request("textDocument/references", params);
    let found = response["result"].as_array().unwrap().iter();
    let mut found: Vec<_> = found
        .map(|it| place(editor, it["uri"].as_str().unwrap(), &it["range"]))
        .collect();
    found.sort();
    found
}

/// The edits, or why there are none.
fn rename(editor: &mut Editor, name: &str, marked: &str, new: &str) -> Result<Vec<String>, String> {
    let mut params = editor.open(name, marked);
    params["newName"] = json!(new);
    let response = editor.request("textDocument/rename", params);
    if let Some(message) = response["error"]["message"].as_str() {
        return Err(message.to_owned());
    }
    let mut edits = Vec::new();
    for (uri, list) in response["result"]["changes"].as_object().unwrap() {
        for edit in list.as_array().unwrap() {
            let text = edit["newText"].as_str().unwrap();
            edits.push(format!("{} {text}", place(editor, uri, &edit["range"])));
        }
    }
    edits.sort();
    Ok(edits)
}

#[test]
fn references_come_from_every_program_and_test_that_uses_a_module() {
    let mut editor = project("references");
    editor.save(
        "tools/other.pasc",
        "use \"../lib/jobs.pasc\"\non start { jobs.count = jobs.next(1) }\n",
    );
    editor.save("unrelated.pasc", "fn next() -> int { next() }\n");
    editor.open(
        "unsaved.pasc",
        "use \"./lib/jobs.pasc\"\r\nfn f() -> text { \"😀 {jobs.next(1)}\" }\r\n",
    );
    let marked = JOBS.replace("next", "ne‸xt");
    let uses = [
        "main.pasc:3:38-42",
        "main_test.pasc:1:37-41",
        "other.pasc:1:29-33",
        "unsaved.pasc:1:27-31",
    ];
    assert_eq!(
        references(&mut editor, "lib/jobs.pasc", &marked, false),
        uses
    );
    let all = references(
        &mut editor,
        "tests/main_test.pasc",
        &TEST.replace("next", "‸next"),
        true,
    );
    assert_eq!(all, [&["jobs.pasc:1:3-7"], &uses[..]].concat());
    let edits = rename(&mut editor, "lib/jobs.pasc", &marked, "after").unwrap();
    assert_eq!(
        edits,
        Vec::from_iter(all.iter().map(|it| format!("{it} after")))
    );

    editor.open(
        "main.pasc",
        &MAIN.replace("message Sub { n: int }", "proc unfinished(a: int, {"),
    );
    assert!(references(&mut editor, "lib/jobs.pasc", &marked, false).contains(&uses[0].to_owned()));
    let refusal = rename(&mut editor, "lib/jobs.pasc", &marked, "after").unwrap_err();
    assert!(refusal.contains("fix it first: main.pasc:3"), "{refusal}");
}

#[test]
fn references_lead_into_the_standard_library() {
    let mut editor = Editor::start("references_library");
    let marked = "use std.quorum\nfn f() -> bool { quorum.is_‸majority(1, 2) }\n";
    let found = references(&mut editor, "main.pasc", marked, true);
    assert!(
        found[0] == "main.pasc:1:24-35" && found[1].starts_with("quorum.pasc:"),
        "{found:?}"
    );
}

#[test]
fn declarations_that_share_a_use_are_renamed_together() {
    let mut editor = project("rename_shared");
    let edits = rename(
        &mut editor,
        "main.pasc",
        &MAIN.replace("Add { n", "Add { ‸n"),
        "by",
    );
    assert_eq!(
        edits.unwrap(),
        [
            "main.pasc:1:14-15 by",
            "main.pasc:2:14-15 by",
            "main.pasc:3:45-46 by"
        ]
    );

    editor.save("shared.pasc", "fn size(go: Go) -> int { go.n }\n");
    editor.save("b.pasc", "use \"./shared.pasc\"\nrecord Go { n: int }\n");
    let edits = rename(
        &mut editor,
        "a.pasc",
        "use \"./shared.pasc\"\nrecord ‸Go { n: int }\n",
        "Run",
    );
    assert_eq!(
        edits.unwrap(),
        [
            "a.pasc:1:7-9 Run",
            "b.pasc:1:7-9 Run",
            "shared.pasc:0:12-14 Run"
        ]
    );
}

#[test]
fn a_shorthand_is_spelt_out() {
    let mut editor = Editor::start("rename_shorthand");
    let text = "record Task { name: text }
fn f(var task: Task) {
if let Task { var name } = task { name = \"😀{Task { name }.name}\" }
}";
    let field = rename(
        &mut editor,
        "a.pasc",
        &text.replacen("name", "‸name", 1),
        "title",
    );
    assert_eq!(
        field.unwrap(),
        [
            "a.pasc:0:14-18 title",
            "a.pasc:2:14-22 title: var name",
            "a.pasc:2:52-56 title: name",
            "a.pasc:2:59-63 title"
        ]
    );
    let marked = text.replace("var name", "var ‸name");
    assert_eq!(
        range(&editor.ask("prepareRename", "a.pasc", &marked)),
        "2:18-22"
    );
    assert_eq!(
        rename(&mut editor, "a.pasc", &marked, "it").unwrap(),
        [
            "a.pasc:2:14-22 name: var it",
            "a.pasc:2:34-38 it",
            "a.pasc:2:52-56 name: it"
        ]
    );
}

#[test]
fn a_rename_that_would_break_or_change_the_program_is_refused() {
    let mut editor = project("rename_refused");
    editor.save("limits.pasc", "const most: int = 1\n");
    let local = "fn f(‸a: int, b: int) -> int { a + b }";
    for (marked, new, reason) in [
        (local, "1a", "is not a name"),
        (local, "a b", "is not a name"),
        (local, "é", "is not a name"),
        (local, "_", "is not a name"),
        (local, "", "is not a name"),
        (local, "while", "is a keyword"),
        (local, "A", "small letter"),
        (local, "now", "reserved"),
        (local, "b", "a.pasc:1: `b` is declared twice"),
        ("record ‸R {}", "r", "capital letter"),
        ("record R { ‸a: int, b: int }", "b", "declared twice"),
        ("enum E { ‸A, B }", "B", "declared twice"),
        (
            "record ‸R {}\nfn f<T>(_t: T, _r: R) {}",
            "T",
            "a.pasc:2 would then mean something else",
        ),
        (
            "fn ‸f(b: bytes) -> bytes { b }\nfn g() -> bytes { sha1(b\"\") }",
            "sha1",
            "mean something else",
        ),
        (
            "fn g() {}\nfn f(‸h: fn()) { h(); g() }",
            "g",
            "mean something else",
        ),
        (
            "const ‸c: int = 1\nfn f(n: int) -> int { match n { 0 => 0, x if x > 1 => x, _ => 1 } }",
            "x",
            "`x` is a constant",
        ),
        (
            "use \"./limits.pasc\"\nrecord R { most: int }\nfn f(‸r: R) -> int { r.most + limits.most }",
            "limits",
            "mean something else",
        ),
        (
            "use std.port\nmessage ‸Bye { id: int }",
            "Close",
            "std.port",
        ),
        (
            "use std.quorum\nfn f() -> bool { quorum.‸is_majority(1, 2) }",
            "g",
            "`std.quorum` of the standard library",
        ),
        (
            "use std.quorum\nfn f() -> bool { ‸quorum.is_majority(1, 2) }",
            "q",
            "named after its file",
        ),
        ("fn f(t: text) -> int { t.‸len() }", "size", "built in"),
        ("// a ‸comment", "remark", "no name"),
        (
            "record R { ‸a: int }\nfn f() -> int { missing().a }",
            "b",
            "fix it first: a.pasc:2",
        ),
    ] {
        let refusal = rename(&mut editor, "a.pasc", marked, new).expect_err(marked);
        assert!(refusal.contains(reason), "{marked}, to {new}: {refusal}");
    }
    let place = editor.open("a.pasc", "fn f(t: text) -> int { t.‸len() }");
    let refusal = editor.request("textDocument/prepareRename", place);
    assert_eq!(refusal["error"]["code"], -32803);

    // The clash is in another program, which has no use of the old name.
    editor.save(
        "b.pasc",
        "use \"./lib/jobs.pasc\"\nstate { total: int = 0 }\n",
    );
    let refusal = rename(
        &mut editor,
        "lib/jobs.pasc",
        &JOBS.replace("count", "‸count"),
        "total",
    );
    assert!(refusal.unwrap_err().contains("`total` is declared twice"));
    editor.save("b.pasc", "use \"./c.pasc\"\nrecord Outcome {}\n");
    editor.save("d.pasc", "use \"./c.pasc\"\n");
    let refusal = rename(&mut editor, "c.pasc", "record ‸Result {}", "Outcome");
    assert!(refusal.unwrap_err().contains("`Outcome` is declared twice"));
    let elsewhere = format!("{local}\nfn g() -> int {{ true }}");
    assert_eq!(
        rename(&mut editor, "a.pasc", &elsewhere, "c")
            .unwrap()
            .len(),
        2
    );
}

#[test]
fn the_user_is_told_of_names_that_are_known_outside_the_source() {
    let mut editor = Editor::start("rename_warnings");
    let text = "record Box<T> { item: T }
enum Mode { Fast }
record Inner { sent: int }
record Scratch { unseen: int }
message Go { inner: list<Inner> }
param limit: int = 1
const most: int = 1
state { modes: map<int, Box<Mode>> }
timer tick
on timer tick {}";
    for (name, expected) in [
        ("modes", "add `drop modes`"),
        ("tick", "add `drop timer tick`"),
        ("item", "Saved state"),
        ("Fast", "Saved state"),
        ("Go", "on the wire"),
        ("sent", "on the wire"),
        ("Inner", "fingerprint"),
        ("limit", "Cluster files"),
        ("unseen", ""),
        ("most", ""),
        ("Mode", ""),
    ] {
        let marked = text.replacen(name, &format!("‸{name}"), 1);
        rename(&mut editor, "a.pasc", &marked, &format!("{name}2")).unwrap();
        let shown = std::mem::take(&mut editor.shown).concat();
        assert!(
            shown.contains(expected) && shown.is_empty() == expected.is_empty(),
            "{name}: {shown}"
        );
    }
}

#[test]
fn symbols_are_listed_for_a_file_and_searched_in_the_workspace() {
    let mut editor = Editor::spawn("symbols");
    let trees = json!({ "textDocument": { "documentSymbol": { "hierarchicalDocumentSymbolSupport": true } } });
    editor.request(
        "initialize",
        json!({ "capabilities": trees, "rootUri": editor.uri("") }),
    );
    editor.save("lib/jobs.pasc", JOBS);
    let search = |editor: &mut Editor, query: &str| {
        let response = editor.request("workspace/symbol", json!({ "query": query }));
        let found = response["result"].as_array().unwrap().iter();
        let locations = found.map(|it| &it["location"]);
        Vec::from_iter(locations.map(|it| place(editor, it["uri"].as_str().unwrap(), &it["range"])))
    };
    assert_eq!(search(&mut editor, "Cnt"), ["jobs.pasc:0:8-13"]);

    let text = "const a: text = \"😀\"; enum Count { One }\r\nfn broken(x: int, {\r\nmessage Go { n: int }\r\non Go {}\r\ntest \"t\" {}\r\n";
    let symbols = editor.ask("documentSymbol", "a.pasc", text);
    let describe = |it: &Value| {
        format!(
            "{} {}",
            it["name"].as_str().unwrap(),
            range(&it["selectionRange"])
        )
    };
    let all = symbols.as_array().unwrap().iter();
    let all = all.flat_map(|it| [it].into_iter().chain(it["children"].as_array().unwrap()));
    assert_eq!(
        Vec::from_iter(all.map(describe)),
        [
            "a 0:6-7",
            "Count 0:27-32",
            "One 0:35-38",
            "broken 1:3-9",
            "Go 2:8-10",
            "n 2:13-14",
            "on Go 3:0-2",
            "test \"t\" 4:0-4"
        ]
    );
    assert_eq!(
        search(&mut editor, "count"),
        ["a.pasc:0:27-32", "jobs.pasc:0:8-13"]
    );

    let flat = Editor::start("symbols_flat").ask("documentSymbol", "a.pasc", text);
    assert_eq!(flat[2]["containerName"], "Count");
}
