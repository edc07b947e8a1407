//! Hover, definitions and completion, in complete code and in code that is being typed.

use super::client::Editor;
use crate::common::{content, root};
use serde_json::Value;

const STORE: &str = r#"//! Keeps the tasks.
use "./main.pasc"

/// Something to do.
record Task {
    /// What people call it.
    name: text
    cost: int // in cents
}
enum Progress { Waiting, Done(int) }
const most: int = 9
param depth: int = 1
timer sweep
state { tasks: map<text, Task> }

/// Doubles the cost.
fn doubled(task: Task) -> Task { Task { ..task, cost: 2 * task.cost } }
on timer sweep { tasks.clear() }
"#;

const MAIN: &str = r#"use std.quorum
use "./store.pasc"
param limit: int = 5 // of the total
record Pair<A> { first: A, second: A }
record Header big_endian { id: i32 }
message Add { task: Task, tags: list<text> }
timer tick
state {
    total: int = 0
    ranks: ordered_map<text, float>
}
fn helper(n: int) -> int { n }
on timer tick { total = helper(1) }
on Add(m) {
    let early = Pair { first: 1, second: 2 }
    CODE
    let late = 1
}
"#;

/// Each is a mistake in another part of the main file: what is there, and what replaces it.
const MISTAKES: [(&str, &str); 8] = [
    ("", ""),
    ("use std.quorum", "use std.quorum\nfn ( {"),
    ("tags: list<text> }", "tags: list<text>, more }"),
    ("    total: int = 0", "    total: int = 0\n    unfinished:"),
    (
        "fn helper(n: int) -> int { n }",
        "fn helper(n: int) -> int { (n + }",
    ),
    ("on Add(m) {", "on Add(m) when total > {"),
    ("    let early", "    total = helper(\n    let early"),
    ("    let late = 1\n}", "    let late = \"open"),
];

/// Asks at the cursor in each piece of code, with each of the mistakes around it.
fn ask_all<T>(method: &str, cases: &[(&str, T)], check: impl Fn(&Value, &T) -> bool) {
    let mut editor = Editor::start(method);
    editor.save("store.pasc", STORE);
    let mut failures = Vec::new();
    for (code, expected) in cases {
        for (right, wrong) in MISTAKES {
            let text = MAIN.replacen(right, wrong, 1);
            let text = match code.strip_prefix("top: ") {
                Some(code) => text
                    .replace("CODE", "")
                    .replace("timer tick\n", &format!("timer tick\n{code}\n")),
                None => text.replace("CODE", code),
            };
            let mut result = editor.ask(method, "main.pasc", &text);
            if method == "definition" && !result.is_null() {
                result = marked_line(&editor, &result, &text).into();
            }
            if !check(&result, expected) {
                failures.push(format!(
                    "{code:?} with {wrong:?}: {:.300}",
                    result.to_string()
                ));
            }
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

/// The line of a location, with its range in angle quotes.
fn marked_line(editor: &Editor, location: &Value, main: &str) -> String {
    let uri = location["uri"].as_str().unwrap();
    let text = match uri == editor.uri("main.pasc") {
        true => main.replace('‸', ""),
        false => std::fs::read_to_string(
            editor
                .folder
                .join(uri.strip_prefix(&editor.uri("")).unwrap()),
        )
        .unwrap(),
    };
    let number = |end: &str, what: &str| location["range"][end][what].as_u64().unwrap() as usize;
    let mut line = text
        .lines()
        .nth(number("start", "line"))
        .unwrap()
        .to_owned();
    line.insert(number("end", "character"), '»');
    line.insert(number("start", "character"), '«');
    line
}

#[test]
#[ignore = "second tier: slow"]
fn hover_shows_types_declarations_and_comments() {
    let cases = [
        ("let ‸a = m.tags", "let a: list<text>"),
        ("var a = [1.5]; a‸.push(2.0)", "var a: list<float>"),
        ("let a = [‸t.len() for t in m.tags]", "let t: text"),
        (
            "if let some(t) = m.tags.first() { total = ‸t.len() }",
            "let t: text",
        ),
        ("total = early.‸first", "first: int"),
        (
            "total = m.task.‸name.len()",
            "name: text\n```\n\nWhat people call it.",
        ),
        (
            "total = store.doubled(m.task).‸cost",
            "cost: int\n```\n\nin cents",
        ),
        (
            "let a = store.‸doubled(m.task)",
            "fn doubled(task: Task) -> Task\n```\n\nDoubles the cost.",
        ),
        ("let a = ‸store.tasks", "Keeps the tasks."),
        ("let a = store.‸tasks", "state { tasks: map<text, Task> }"),
        (
            "total = ‸limit",
            "param limit: int = 5\n```\n\nof the total",
        ),
        (
            "let a = m.tags.‸get(0)",
            "list<text>.get(i) -> option<text>",
        ),
        (
            "let a = store.tasks.‸get(\"a\")",
            "map<text, Task>.get(k) -> option<Task>",
        ),
        ("let a = m.tags.‸pop()", "removes the last element"),
        ("let a = ‸crc32(b\"\")", "CRC-32"),
        ("let a = ‸sender", "the address that the message came from"),
        ("let a = total ‸> 1", "bool"),
        ("let a = \"{‸total}\"", "state { total: int }"),
        ("let a = ‸1.5e-3", "float"),
        ("let a = Progress.‸Done(1)", "Progress.Done(int)"),
        ("let a: ‸Task = m.task", "Something to do."),
        (
            "let helper = 1; total = ‸helper(helper)",
            "fn helper(n: int) -> int",
        ),
        ("if m.task.‸cost > {", "cost: int"),
        ("let a = helper(1, m.‸tags,", "tags: list<text>"),
        (
            "let a = m.tags.len() +\n    let b = ‸early",
            "let early: Pair<int>",
        ),
        (
            "top: fn pick<T>(xs: list<T>) -> T { ‸xs[0] }",
            "let xs: list<T>",
        ),
        ("top: enum Colour { ‸Red }", "Colour.Red"),
        (
            "top: test \"a\" { let n = 1s; assert ‸n > 0s }",
            "let n: duration",
        ),
    ];
    ask_all("hover", &cases, |result, expected| {
        result["contents"]["value"]
            .as_str()
            .is_some_and(|text| text.contains(expected))
    });
}

#[test]
fn definitions_are_found_in_every_file() {
    let cases = [
        ("total = ‸early.first", "let «early» ="),
        ("total = ‸m.tags.len()", "on Add(«m»)"),
        ("for tag in m.tags { total += ‸tag.len() }", "for «tag» in"),
        ("‸total = 1", "«total»: int"),
        ("total = early.‸second", "«second»: A"),
        ("let a = Task { ‸cost: 1, name: \"\" }", "«cost»: int"),
        ("let a = { ..m.task, ‸cost: 1 }", "«cost»: int"),
        (
            "match m.task { Task { ‸cost: 1 } => {}, _ => {} }",
            "«cost»: int",
        ),
        ("let a = Progress.‸Waiting", "{ «Waiting»,"),
        ("let a = ‸Progress.Waiting", "enum «Progress»"),
        ("total = ‸helper(1)", "fn «helper»("),
        ("total = store.‸most", "const «most»"),
        ("store.‸tasks.clear()", "«tasks»: map"),
        ("set ‸tick in 1s", "timer «tick»"),
        ("cancel store.‸sweep", "timer «sweep»"),
        ("reply ‸Add { task: m.task, tags: [] }", "message «Add»"),
        ("total = quorum.‸majority(3)", "fn «majority»("),
        ("total = ‸store.most", "«»//! Keeps"),
        ("top: use \"./st‸ore.pasc\"", "«»//! Keeps"),
        (
            "top: test \"a\" with limit = 1, ‸depth = 2 {}",
            "param «depth»",
        ),
        ("top: on ‸Add when false {}", "message «Add»"),
        ("top: fn apply(f: fn(int)) { ‸f(1) }", "(«f»: fn"),
    ];
    ask_all("definition", &cases, |result, expected| {
        result.as_str().is_some_and(|line| line.contains(expected))
    });
}

#[test]
#[ignore = "second tier: slow"]
fn completion_offers_what_fits_the_place() {
    // A name after `-` must not be offered; `!` means that no others are.
    let cases = [
        (
            "‸",
            "early m total limit helper store quorum sender sha1 Task while reply -late -tasks -tick -record",
        ),
        ("let a = ea‸", "early -late"),
        ("if true { let inner = 1 }\n    ‸", "early -inner"),
        ("m.‸", "task tags to_text copy !"),
        ("let a = m.task.‸", "name cost to_text copy !"),
        ("let a = m.task.co‸", "name cost to_text copy !"),
        ("if m.tags[0].‸", "starts_with trim -push"),
        ("helper(store.doubled(m.task).‸", "name cost to_text copy !"),
        ("for tag in m.tags { tag.‸ }", "trim"),
        (
            "if let some(t) = store.tasks.get(\"\") and t.‸",
            "name cost to_text copy !",
        ),
        (
            "let a = [t.‸ for t in store.tasks.values()]",
            "name cost to_text copy !",
        ),
        ("let a = \"{m.‸}\"", "task tags to_text copy !"),
        ("ranks.‸", "get rank first_key -push"),
        ("ranks[\"\"].‸", "sqrt -len"),
        ("(1, m.task).‸", "0 1 to_text copy !"),
        ("store.‸", "most depth tasks doubled !"),
        ("quorum.‸", "majority"),
        ("let a = Progress.‸", "Waiting Done !"),
        ("Header.‸", "unpack !"),
        ("Header { id: 1 }.‸", "id pack to_text copy !"),
        ("reply Add { ‸", "task tags !"),
        ("let a = Task { name: \"\", ‸ }", "name cost !"),
        ("let a = Task { name: ‸ }", "early -cost"),
        ("set ‸", "tick store !"),
        ("cancel store.‸", "sweep !"),
        ("let a: map<int, ‸", "float ordered_set Task -early"),
        ("// m.‸", "!"),
        ("let a = \"m.‸\"", "!"),
        ("top: ‸", "record on -total"),
        ("top: on ‸", "Add start end timer upgrade !"),
        ("top: on Add(a) when a.‸", "task tags to_text copy !"),
        ("top: use std.‸", "clock quorum"),
        ("top: record New { a: ‸", "int Task -total"),
        ("top: fn pure(n: int) -> int { ‸ }", "n helper -total"),
    ];
    ask_all("completion", &cases, |result, expected| {
        let labels: Vec<&str> = result
            .as_array()
            .unwrap()
            .iter()
            .map(|it| it["label"].as_str().unwrap())
            .collect();
        expected
            .split(' ')
            .all(|word| match word.strip_prefix('-') {
                Some(name) => !labels.contains(&name),
                None if word == "!" => labels.len() + 1 == expected.split(' ').count(),
                None => labels.contains(&word),
            })
    });
}

#[test]
fn the_language_reference_describes_everything_that_is_built_in() {
    let mut editor = Editor::start("manual");
    let types = pasc_lang::editor::type_names().map(|name| match name {
        "map" | "ordered_map" => format!("{name}<int, int>"),
        "list" | "set" | "ordered_set" | "option" => format!("{name}<int>"),
        _ => name.to_owned(),
    });
    let methods = types.map(|ty| format!("fn f(x: {ty}) {{ x.‸ }}"));
    let mut undescribed = Vec::new();
    for text in methods.chain(["on start { ‸ }".to_owned()]) {
        let items = editor.ask("completion", "main.pasc", &text);
        let is_keyword = |item: &Value| item["kind"] == 14;
        let items = items.as_array().unwrap().iter();
        let bare = items.filter(|item| !is_keyword(item) && item.get("documentation").is_none());
        undescribed.extend(bare.map(|item| format!("{} in {text}", item["label"])));
    }
    assert_eq!(undescribed, [""; 0]);
}

#[test]
fn the_textmate_grammar_has_every_keyword_and_type() {
    let grammar = content("editors/vscode/pasc.tmLanguage.json").replace("\\\\b", " ");
    let patterns = grammar
        .lines()
        .filter(|line| line.contains("\"match\"") || line.contains("\"begin\""));
    let words: Vec<&str> = patterns
        .flat_map(|line| line.split(|c: char| !c.is_ascii_lowercase() && c != '_'))
        .collect();
    let all = pasc_lang::editor::keywords().chain(pasc_lang::editor::type_names());
    assert!(pasc_lang::editor::keywords().count() >= 50);
    assert_eq!(
        all.filter(|word| !words.contains(word)).collect::<Vec<_>>(),
        [""; 0]
    );
}

#[test]
#[ignore = "second tier: slow"]
fn no_query_fails_while_a_program_is_typed() {
    let mut editor = Editor::start("typed");
    let text = std::fs::read_to_string(root().join("examples/lease/lease.pasc")).unwrap();
    for (offset, _) in text
        .char_indices()
        .step_by(if crate::common::is_full() { 1 } else { 61 })
    {
        let (before, after) = text.split_at(offset);
        let rest = after.find('\n').map_or("", |newline| &after[newline..]);
        for method in ["hover", "completion", "formatting"] {
            editor.ask(method, "main.pasc", &format!("{before}‸{rest}"));
        }
    }
}
