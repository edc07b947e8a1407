//! Diagnostics: every code of the table is triggered by a program, and shown as the
//! user sees it.

use std::collections::BTreeSet;

use pasc_lang::codes::CODES;
use pasc_lang::{Diagnostic, SourceFile};

use crate::support::{diagnostics, example, rendered};

/// Everything that the compiler says about a text.
fn all(text: &str) -> Vec<Diagnostic> {
    diagnostics(&SourceFile::new("case.pasc", text))
}

/// Programs with one mistake each, with the code that it has.
fn cases() -> Vec<(&'static str, String)> {
    // What most cases need around them.
    let body = |text: &str| {
        format!(
            "param limit: int = 9\nrecord Vote {{ ballot: int, value: bytes }}\n\
             message Ask {{ n: int }}\nmessage Answer {{ n: int }}\n\
             state {{ votes: map<int, Vote>; total: int = 0 }}\n{text}\n"
        )
    };
    let on = |text: &str| body(&format!("on Ask(m) {{\n    {text}\n}}"));
    vec![
        ("E0001", body("on Ask(m) { total = 1 § 2 }")),
        ("E0002", body("invariant \"open { true }")),
        ("E0003", on("let _x = \"a\\qb\"")),
        ("E0004", on("total = 12ab")),
        ("E0005", on("total = 9223372036854775808")),
        ("E0006", body("on Ask(m) {\n    total = (1 + 2\n}")),
        ("E0007", on("let _x = \"a } b\"")),
        ("E0008", on("let _x = b\"é\"")),
        ("E0020", on("total = = 3")),
        ("E0021", " ".repeat(pasc_lang::MAX_SOURCE_BYTES + 1)),
        ("E0022", on(&format!("total = {}1", "-".repeat(200)))),
        ("E0100", on("total = totla")),
        ("E0101", body("record Other { n: itn }")),
        ("E0102", on("reply Answr { n: 1 }")),
        ("E0103", on("total = m.m")),
        ("E0104", on("total = votes.length()")),
        ("E0105", on("total = al(1)")),
        ("E0106", body("test \"t\" with limt = 3 { start }")),
        ("E0107", on("votes[1] = Vot { ballot: 1, value: b\"\" }")),
        ("E0108", body("message Ask { n: int }")),
        ("E0109", on("votes[1] = Vote { ballot: 1 }")),
        ("E0110", on("reply Answer { n: 1, n: 2 }")),
        ("E0111", on("let self = 3")),
        ("E0112", on("cancel electoin")),
        (
            "E0113",
            body("enum Role { Leader }\nparam r: Role = Role.Leadr"),
        ),
        ("E0114", body("use std.quorums")),
        ("E0114", body("use \"./missing.pasc\"")),
        ("E0200", on("total = \"x\"")),
        ("E0201", on("total = total + (votes < votes)")),
        ("E0202", "state { on: bool }".into()),
        ("E0203", body("record A { inner: map<int, A> }")),
        ("E0204", on("let _x = {}")),
        ("E0205", on("for _ in total { }")),
        ("E0206", on("total = votes.get_or(1)")),
        ("E0207", body("record A { m: map<map<int, int>, int> }")),
        ("E0208", on("total = if total == 0 { 1 }")),
        ("E0209", on("total + 1")),
        ("E0210", body("record A {}\nparam as: list<A> = []")),
        ("E0211", on("match total { 1 => return }")),
        ("E0212", on("let (a, b) = total")),
        ("E0213", body("record A big_endian { n: int }")),
        ("E0300", on("m.n = 3")),
        ("E0301", on("(total + 1) = 3")),
        ("E0302", body("param other: int = limit")),
        ("E0303", body("param other: int = 1 / 0")),
        ("E0304", body("invariant \"i\" { sender == self }")),
        ("E0305", on("break")),
        ("E0306", body("invariant \"i\" { total = 1; true }")),
        ("E0307", body("test \"t\" { send Ask { n: 1 } from \"\" }")),
        (
            "E0308",
            "state { total: int = 0; other: int = total }".into(),
        ),
        ("E0309", body("timer election")),
        ("E0310", body("on start when total == 0 { }")),
        ("E0311", body("invariant \"i\" { now > 0s }")),
        (
            "E0312",
            on("let some(v) = votes.get(1) else { total = 1 }\n    total = v.ballot"),
        ),
        ("E0313", body("fn f() -> int { total }")),
        (
            "E0314",
            on("swap(total, total)").replace(
                "on Ask",
                "fn swap(var a: int, var b: int) { a = b }\non Ask",
            ),
        ),
        ("E0315", on("fail")),
        ("E0400", on(&many_values())),
        ("E0401", body(&format!("record A {{\n{}}}", fields(201)))),
        ("E0402", body(&deep_records(40))),
        ("E0501", on("return\n    total = 1")),
        ("E0502", body("on Ask { }\non Ask when total == 0 { }")),
        ("W0003", on("let x = 3")),
        ("W0004", on("return").replace("on Ask", "fn f() {}\non Ask")),
        ("W0005", body("on Ask when 1 > 2 { }")),
        (
            "W0006",
            on("let old = votes; votes.remove(m.n); total = old.len()"),
        ),
        ("E0507", on("var vote = votes[m.n]\n    vote.ballot += 1")),
        ("E0009", on("let t = \"{total:5d}\"")),
        ("E0512", on("var vote = votes[m.n]\n    vote.ballot += 1\n    votes[m.n].ballot += 2\n    votes[m.n] = vote")),
        ("E0513", "fn f(var xs: list<int>) { for i, x in xs { if x > 0 { xs.remove(i) } } }\n".to_string()),
        ("E0514", on("total = {1: 2, 1: 3}.len()")),
        ("W0015", on("total = m.n / 0")),
        ("E0516", format!("use std.decimal\n{}", on("total = (m.n / 100).to_decimal().to_int()"))),
        ("E0517", "use std.date\nfn f(d: Date) -> Date { Date { ..d, day: d.day + 1 } }\n".to_string()),
        ("E0518", "timer due\non start { set due at 30d }\non timer due {}\n".to_string()),
        ("E0519", "fn f(n: int) -> bool { n in 10..=1 }\n".to_string()),
        ("E0320", "migration 0 first {}\n".to_string()),
        ("E0321", "message Done status 204 {}\n".to_string()),
        ("E0520", "state { n: int = 0 }\non upgrade { n *= 100 }\n".to_string()),
        ("E0521", "reliable mailbox \"worker\"\nmessage Job\non Job { send \"worker\", Job }\n".to_string()),
        ("E0522", "reliable mailbox \"worker\"\nmessage Job\non start { send \"wroker\", Job }\n".to_string()),
        ("E0316", "fn f(t: text) -> bool { t.matches(\"(\") }\n".to_string()),
        ("E0523", "fn f(var xs: list<int>) -> int { xs.len() + xs.remove(0) }\n".to_string()),
        ("E0524", "use std.decimal\nconst price = 19.99\n".to_string()),
        ("E0525", "fn f(t: text) -> bool { t.matches(\"a{4}\") }\n".to_string()),
        ("E0509", on("match m.n { _ => m.n + 1 }")),
("E0510", "const one: int = 1\nfn f(n: option<int>) -> int { if let some(one) = n { one } else { 0 } }\n".to_string()),
("W0011", "fn f(var xs: list<(int, int)>) { if let (var n, _) = xs[0] { n = xs.remove(1).0 } }\n".to_string()),
    ]
}

/// More variables than there are registers.
fn many_values() -> String {
    (0..=pasc_lang::MAX_REGISTERS)
        .map(|n| format!("let _v{n} = {n}\n"))
        .collect()
}

fn fields(count: usize) -> String {
    (0..count).map(|n| format!("f{n}: int\n")).collect()
}

fn deep_records(depth: usize) -> String {
    (0..depth)
        .map(|n| {
            format!(
                "record R{n} {{ inner: {} }}\n",
                if n + 1 == depth {
                    "int".into()
                } else {
                    format!("R{}", n + 1)
                }
            )
        })
        .collect()
}

#[test]
fn every_code_of_the_table_has_a_program_that_triggers_it() {
    let cases = cases();
    for (code, text) in &cases {
        let found: Vec<&str> = all(text).iter().map(|d| d.code.number).collect();
        assert!(
            found.contains(code),
            "{code} not among {found:?} for\n{text}"
        );
    }
    let tested: BTreeSet<&str> = cases.iter().map(|case| case.0).collect();
    let known: BTreeSet<&str> = CODES.iter().map(|code| code.number).collect();
    assert_eq!(tested, known);
}

#[test]
fn one_mistake_gives_one_diagnostic() {
    for (code, text) in cases() {
        let found: Vec<&str> = all(&text).iter().map(|d| d.code.number).collect();
        assert_eq!(found, [code], "for\n{text}");
    }
}

#[test]
fn diagnostics_as_the_user_sees_them() {
    let mut out = String::new();
    for (code, text) in cases() {
        // Long texts are made by rule and say nothing more.
        if text.len() < 1000 {
            let source = SourceFile::new("case.pasc", text.clone());
            out.push_str(&format!("== {code}\n{}\n", rendered(&source, &all(&text))));
        }
    }
    insta::assert_snapshot!(out);
}

/// The acceptor with one place changed.
fn acceptor_with(old: &str, new: &str) -> (SourceFile, Vec<Diagnostic>) {
    let source = example("acceptor");
    assert!(source.text.contains(old));
    let source = SourceFile::new("acceptor.pasc", source.text.replacen(old, new, 1));
    let diagnostics = pasc_lang::compile(&source).unwrap_err();
    (source, diagnostics)
}

#[test]
fn a_misspelt_field_is_refused_with_the_near_name() {
    let (source, diagnostics) = acceptor_with("m.ballot < promised", "m.balot < promised");
    insta::assert_snapshot!(rendered(&source, &diagnostics));
}

#[test]
fn a_misspelt_type_is_refused_with_the_near_name() {
    let (source, diagnostics) = acceptor_with("param id: int = 1", "param id: itn = 1");
    insta::assert_snapshot!(rendered(&source, &diagnostics));
}

#[test]
fn a_default_of_another_type_is_refused() {
    let (source, diagnostics) = acceptor_with("param id: int = 1", "param id: int = \"x\"");
    insta::assert_snapshot!(rendered(&source, &diagnostics));
}

#[test]
fn a_misspelt_message_is_refused_with_the_near_name() {
    let (source, diagnostics) = acceptor_with("reply Nack {", "reply Nak {");
    insta::assert_snapshot!(rendered(&source, &diagnostics));
}

#[test]
fn several_errors_are_reported_in_one_go() {
    let text = "\
param limit int = 3
message Ask { n: int }
message answer { n: int }
state { total: int = 0 }
on Ask(m) {
    let = 3
    total = m.n +
    total = (m.n * 2
    if total = 3 { return }
}
on Ask(m) when m.n == Ask { n: 1 } { }
test \"t\" {
    snd Ask { n: 1 } from \"p\"
    expect Ask from \"p\"
}
";
    let source = SourceFile::new("several.pasc", text);
    insta::assert_snapshot!(rendered(&source, &all(text)));
}

#[test]
fn an_unclosed_brace_does_not_hide_errors_of_later_declarations() {
    let text = "\
message Ask { n: int }
state { total: int = 0 }
on Ask(m) {
    if m.n > 3 {
        total = 4
}
on Ask(m) {
    total = = 3
}
";
    let source = SourceFile::new("unclosed.pasc", text);
    insta::assert_snapshot!(rendered(&source, &all(text)));
}

#[test]
fn there_is_a_greatest_number_of_diagnostics() {
    let lines = |count: usize| {
        let body: String = (0..count).map(|_| "    total = x\n".to_string()).collect();
        format!("message Ask {{}}\nstate {{ total: int = 0 }}\non Ask {{\n{body}}}\n")
    };
    assert_eq!(
        all(&lines(pasc_lang::MAX_DIAGNOSTICS)).len(),
        pasc_lang::MAX_DIAGNOSTICS
    );
    assert_eq!(
        all(&lines(pasc_lang::MAX_DIAGNOSTICS + 1)).len(),
        pasc_lang::MAX_DIAGNOSTICS
    );
}

#[test]
fn a_byte_order_mark_is_named_for_what_it_is() {
    let found =
        all("\u{feff}message Ask { n: int }\nstate { n: int = 0 }\non Ask(m) { n = m.n }\n");
    assert_eq!(found.len(), 1, "{found:?}");
    assert_eq!((found[0].code.number, found[0].span.start), ("E0001", 0));
    let hint = found[0].hint.as_deref();
    assert!(
        hint.is_some_and(|hint| hint.contains("byte order mark")),
        "{hint:?}"
    );
    // Inside a file it is a character like any other.
    let found = all("state { n: int = \u{feff}0 }\n");
    assert_eq!(found[0].hint, None);
}

/// Asserts that the program has this one diagnostic, whose sentence or hint holds the
/// words.
fn says(code: &str, words: &str, text: &str) {
    let source = SourceFile::new("case.pasc", text);
    let found = diagnostics(&source);
    let shown = rendered(&source, &found);
    let codes: Vec<&str> = found.iter().map(|d| d.code.number).collect();
    assert_eq!(codes, [code], "{text}\n{shown}");
    assert!(shown.contains(words), "`{words}` is not in\n{shown}");
}

/// A handler with this body in a program with one variable of each kind.
fn on(body: &str) -> String {
    format!(
        "record Empty {{}}\nmessage Ask {{ n: int }}\ntimer plain\ntimer keyed(int)\n\
         state {{ xs: list<int>; s: set<text>; m: map<int, int>; d: duration = 0s; n: int = 0; \
         a: address = self }}\non timer plain {{ }}\non timer keyed {{ }}\n\
         on Ask(m_) {{\n    n = m_.n\n    {body}\n}}\n"
    )
}

#[test]
fn durations_and_numbers_are_not_mixed() {
    says("E0200", "expected `duration`, found `int`", &on("d = 3"));
    says(
        "E0200",
        "expected `duration`, found `int`",
        &on("d = d + 3"),
    );
    says(
        "E0201",
        "multiplied and divided by an `int`",
        &on("d = d * d"),
    );
    says(
        "E0200",
        "expected `int`, found `duration`",
        &on("n = 3 / d"),
    );
    says("E0200", "expected `int`, found `duration`", &on("d *= 2s"));
    says(
        "E0005",
        "too large for `duration`",
        &on("d = 9_000_000_000h"),
    );
    says("E0005", "for `duration`", &on("d = 9223372036854775808us"));
    says("E0004", "`5min` is not a valid number", &on("d = 5min"));
    says(
        "E0303",
        "`duration`",
        "param d: duration = 106751991d + 106751991d",
    );
}

#[test]
fn what_is_no_collection_is_not_gone_through_or_indexed() {
    says("E0205", "cannot index into", &on("n = s[1]"));
    says("E0205", "cannot index into", &on("d[1] = 2s"));
    says("E0205", "needs a collection", &on("if 1 in n { }"));
    says("E0205", "`0..n`", &on("for _ in 3 { }"));
    says("E0205", "list or set", &on("n = sum(m)"));
    says(
        "E0205",
        "`send` for a single receiver",
        &on("broadcast a, Ask { n }"),
    );
    says("E0206", "takes one name", &on("for a_, b_ in s { n = 1 }"));
    says(
        "E0200",
        "a number or a `duration`",
        &on("n = sum(x for x in s)"),
    );
    says("E0200", "expected `bool`", &on("if all(xs) { }"));
}

#[test]
fn elements_have_the_type_of_their_collection() {
    says(
        "E0200",
        "expected `int`, found `text`",
        &on("xs.push(\"a\")"),
    );
    says(
        "E0200",
        "expected `int`, found `bool`",
        &on("xs = [1, true]"),
    );
    says("E0200", "expected `text`, found `int`", &on("s.insert(1)"));
    says(
        "E0200",
        "expected `int`, found `text`",
        &on("xs.remove(\"a\")"),
    );
    says("E0207", "cannot be a key", "record A { s: set<set<int>> }");
    says("E0207", "cannot be a key", &on("let _t = {{1}}"));
    says(
        "E0210",
        "records without fields",
        &on("let _l = [Empty {}]"),
    );
    says("E0204", "empty list", &on("let _l = []"));
    says("E0206", "`list<T>`", "record A { l: list<int, int> }");
    says("E0101", "did you mean `list`", "record A { l: lst<int> }");
}

#[test]
fn methods_that_only_change_give_no_value() {
    says(
        "E0208",
        "does not return a value",
        &on("let _x = xs.push(1)"),
    );
    says(
        "E0208",
        "does not return a value",
        &on("if n == xs.clear() { }"),
    );
    says("E0104", "has no method `push`", &on("s.push(\"a\")"));
    says("E0104", "did you mean `push`", &on("xs.puhs(1)"));
    says("E0209", "not used", &on("xs.contains(1)"));
    says(
        "E0300",
        "cannot be changed",
        &on("let l = [1]\n    l.push(2)"),
    );
    says("E0301", "call it on a variable", &on("[1].push(2)"));
}

#[test]
fn timers_are_named_with_the_keys_that_they_have() {
    says("E0206", "needs a key", &on("set keyed in 1s"));
    says("E0206", "has no key", &on("set plain(1) in 1s"));
    says("E0206", "has no key", &on("cancel plain(1)"));
    says(
        "E0200",
        "expected `int`, found `text`",
        &on("cancel keyed(\"a\")"),
    );
    says(
        "E0200",
        "expected `duration`, found `int`",
        &on("set plain in 5"),
    );
    says("E0112", "did you mean `plain`", &on("set plan in 5s"));
    says("E0112", "`timer other`", &(on("") + "on timer other { }"));
    says("E0108", "declared twice", &(on("") + "on timer plain { }"));
    says("E0108", "declared twice", &(on("") + "timer plain"));
    says(
        "E0310",
        "a timer handler cannot have a guard",
        "timer t\non timer t when 1 == 1 { }",
    );
    says("E0206", "has no key", "timer t\non timer t(k) { }");
    says(
        "E0207",
        "cannot be a key",
        "timer t(map<int, int>)\non timer t { }",
    );
}

#[test]
fn effects_stand_where_something_is_handled() {
    let ask = "message Ask {}\n";
    let with = |text: &str| format!("{ask}{text}");
    says("E0304", "no sender", &with("on start { reply Ask }"));
    says("E0304", "no sender", &with("on start { send sender, Ask }"));
    says(
        "E0304",
        "no sender",
        &with("timer t\non timer t { reply Ask }"),
    );
    says(
        "E0306",
        "draw random",
        &with("on Ask when random(2) == 1 { }"),
    );
    says("E0306", "draw random", "state { n: int = random(3) }");
    says(
        "E0311",
        "only while a message",
        "state { d: duration = now }",
    );
    says(
        "E0311",
        "only while a message",
        "test \"t\" { assert now == 0s }",
    );
    says("E0302", "the current time", "param d: duration = now");
    says(
        "E0111",
        "`now` is a reserved name",
        "state { now: int = 0 }",
    );
    says("E0108", "declared twice", "on start { }\non start { }");
    says("E0206", "takes no parameter", "on start(m) { }");
    says("E0303", "not negative", "test \"t\" { advance -1s }");
    says(
        "E0306",
        "change the state",
        &with("state { s: set<int> }\non Ask when s.insert(1) { }"),
    );
}
