//! Money, dates, durations and invisible characters look the same wherever people see them.

use super::Project;
use crate::common::{assert_has, folder, text};
use std::collections::BTreeSet;

const SALES: &str = r#"use std.date
use std.decimal
message Order { name: text, amount: Decimal, day: Date, at: duration }
message Sale { gross: Decimal, day: Date, wait: duration }
state { days: map<Date, Decimal>, times: map<duration, Decimal>, names: map<text, Decimal> }
timer due(Date)
on timer due(day) { send "log", Sale { gross: 0, day, wait: 0s } }
on Order(m) {
    let gross = m.amount + 0.09
    days[m.day] = gross
    times[m.at] = gross
    names[m.name] = gross
    set due(m.day) in 90m
    reply Sale { gross, day: m.day, wait: 90m }
}
"#;
const ORDER: &str = r#"{"from": "ann", "type": "Order", "body": {"name": "A\u00a0B", "amount": 24, "day": "2030-01-31", "at": "2030-03-02T08:00:00Z"}}"#;
const SHOWN_ORDER: &str =
    r#"Order { name: "A\u00a0B", amount: 24, day: 2030-01-31, at: 2030-03-02T08:00:00Z }"#;
const RUN: &str = "run sales.pasc --trace trace.jsonl --expect expected.jsonl";

fn sales(name: &str) -> Project {
    let project = Project(folder(name));
    project.write("sales.pasc", SALES);
    project.write("trace.jsonl", ORDER);
    project.expect(&format!("{RUN} --accept --advance 2h"), 0);
    project
}

#[test]
fn a_snapshot_is_readable_and_its_paths_can_be_followed() {
    let project = sales("values_snapshot");
    let saved = project.read("expected.jsonl");
    for part in [
        r#"{"name": "A\u00a0B", "amount": "24", "day": "2030-01-31", "at": "2030-03-02T08:00:00Z"}"#,
        r#"{"gross": "24.09", "day": "2030-01-31", "wait": "1h30m"}"#,
        r#"{"event": {"at": "1h30m", "timer": "due", "key": "2030-01-31"}}"#,
    ] {
        assert_has(&saved, part);
    }
    assert!(!project.expect(RUN, 0).contains("note"));
    for path in [
        "days[2030-01-31]",
        "times[2030-03-02T08:00:00Z]",
        r#"names["A\u00a0B"]"#,
    ] {
        assert_has(
            &saved,
            &format!(r#"{{"state": {path:?}, "value": "24.09"}}"#),
        );
        let changes = project.expect(&format!("{RUN} --changes {path}"), 0);
        assert_has(
            &changes,
            &format!("{path}: absent -> 24.09, by {SHOWN_ORDER}"),
        );
    }
    assert_has(
        &project.expect(&format!("{RUN} --explain input:1"), 0),
        "timer due(2030-01-31): absent -> 1h30m",
    );
}

#[test]
fn a_difference_shows_the_last_digit_and_an_invisible_character() {
    let project = sales("values_difference");
    project.write("sales.pasc", &SALES.replace("0.09", "0.090000000000000001"));
    project.write("trace.jsonl", &ORDER.replace("\\u00a0", " "));
    let said = project.expect(RUN, 1);
    assert_has(
        &said,
        r#"gross: expected "24.09", got "24.090000000000000001""#,
    );
    assert_has(&said, r#"name: expected "A\u00a0B", got "A B""#);
}

#[test]
fn errors_failed_tests_and_debug_show_the_same_values() {
    let project = sales("values_errors");
    project.write(
        "sales.pasc",
        &SALES.replace("days[m.day] =", "debug(m); days[m.day] +="),
    );
    let said = project.expect("run sales.pasc --trace trace.jsonl", 3);
    assert_has(&said, &format!("m = {SHOWN_ORDER}"));
    assert_has(&said, &format!("while handling {SHOWN_ORDER}"));
    assert_has(&said, "the map has no key 2030-01-31");
    project.expect(&format!("{RUN} --accept"), 0);
    assert_has(&project.read("expected.jsonl"), "key 2030-01-31\"}");
    project.expect(RUN, 0);
    let test = r#"test "sale" {
        send Order { name: "", amount: 24, day: Date { year: 2030, month: 1, day: 31 }, at: 0s } from "ann"
        expect Sale { gross: 24.29, day: Date { year: 2030, month: 2, day: 1 }, wait: 1500ms }
    }"#;
    project.write("sales.pasc", &format!("{SALES}{test}"));
    let said = project.expect("test sales.pasc", 1);
    for values in [
        "24.29, got 24.09",
        "2030-02-01, got 2030-01-31",
        "1.5s, got 1h30m",
    ] {
        assert_has(&said, values);
    }
}

/// Each type, with values that are close to each other.
fn neighbours() -> Vec<(&'static str, Vec<String>)> {
    const YEAR: i64 = 366 * 86_400_000_000;
    let around = |centres: &[i64]| {
        let near = centres
            .iter()
            .flat_map(|centre| [centre - 1, *centre, centre + 1]);
        BTreeSet::from_iter(near.flat_map(|number| [number, -number]))
    };
    let micros = around(&[
        0,
        1000,
        1_000_000,
        60_000_000,
        YEAR,
        60 * YEAR,
        9000 * YEAR,
        i64::MAX - 1,
    ]);
    let numbers = Vec::from_iter(micros.iter().chain(&[i64::MIN]).map(i64::to_string));
    let digits = around(&[0, 999_999_999_999_999_999]);
    let decimals = digits.iter().flat_map(|whole| {
        digits
            .iter()
            .map(move |fraction| format!(r#"{{"whole": {whole}, "fraction": {fraction}}}"#))
    });
    let dates = around(&[0, 9999]).into_iter().flat_map(|year| {
        [(1, 11), (11, 1), (2, 30), (3, 2), (0, 111)]
            .map(|(month, day)| format!(r#"{{"year": {year}, "month": {month}, "day": {day}}}"#))
    });
    let words = |words: &str| Vec::from_iter(words.split(' ').map(str::to_owned));
    let texts = words(
        r#""\u0020" "\u00a0" "\\u00a0" "\\\u00a0" "\u200b" "\u007f" "\udb40\udc01" "e" "e\u0301" "90m" "1h30m" "\"90m" "\"1h30m" "{" "{{""#,
    );
    vec![
        ("int", numbers.clone()),
        ("duration", numbers),
        ("Decimal", decimals.collect()),
        ("Date", dates.collect()),
        ("text", texts.clone()),
        ("address", texts.clone()),
        (
            "bytes",
            [texts, words(r#"{"hex":"ff"} "ff" "\\xff""#)].concat(),
        ),
        ("bool", words("true false")),
        (
            "float",
            words(r#"0.0 5e-324 0.3 0.30000000000000004 1e300 "inf" "-inf""#),
        ),
        (
            "option<option<duration>>",
            words(r#"null {"some":null} {"some":0}"#),
        ),
        ("(duration, text)", words(r#"[1,""] [0,"1us"]"#)),
        ("Wait", words(r#""Never" {"For":[0]} {"Until":[0]}"#)),
        (
            "list<set<duration>>",
            words("[] [[]] [[1],[2]] [[1,2]] [[2],[1]]"),
        ),
        (
            "map<duration, float>",
            words("[] [[1,0.0]] [[1,-0.0]] [[2,0.0]]"),
        ),
    ]
}

#[test]
fn two_different_values_never_look_the_same_in_a_snapshot() {
    let project = Project(folder("values_distinct"));
    for (ty, values) in neighbours() {
        let is_key = !["float", "list", "map"]
            .iter()
            .any(|name| ty.starts_with(name));
        let (key_type, key) = if is_key {
            (ty, "m.value")
        } else {
            ("int", "keys.len()")
        };
        let source = format!(
            "use std.date\nuse std.decimal\nenum Wait {{ Never, For(duration), Until(duration) }}\nmessage Is {{ value: {ty} }}\n\
             state {{ keys: map<{key_type}, int>, values: list<{ty}> }}\n\
             on Is(m) {{ let key = {key}; keys[key] = 0; values.push(m.value); reply m }}\n"
        );
        let line = |value| {
            format!("{{\"from\": \"ann\", \"type\": \"Is\", \"body\": {{\"value\": {value}}}}}\n")
        };
        project.write("sales.pasc", &source);
        project.write("trace.jsonl", &String::from_iter(values.iter().map(line)));
        project.expect(&format!("{RUN} --accept --allow invalid-date"), 0);
        let said = project.expect(RUN, 0);
        let mut notes = said.lines().filter(|line| line.contains("note:"));
        assert!(
            notes.all(|note| note.contains("`invalid-date`")),
            "{ty}: {said}"
        );
        let saved = project.read("expected.jsonl");
        assert!(
            saved
                .bytes()
                .all(|byte| matches!(byte, b'\n' | b' '..=b'~')),
            "{saved}"
        );
        // The comparison parses the lines, so they must still differ after that.
        let parsed = saved
            .lines()
            .map(|line| pasc_traces::json::parse(line).unwrap().to_string());
        assert_eq!(
            BTreeSet::from_iter(parsed).len(),
            1 + 4 * values.len(),
            "{saved}"
        );
    }
}

#[test]
fn a_listing_has_the_code_of_the_library_only_if_asked() {
    let project = sales("values_listing");
    let own = "fn halved(n: int) -> int { if n < 2 { n } else { halved(n / 2) } }\nmessage Half { n: int }\non Half(m) { reply Half { n: halved(m.n) } }\n";
    project.write("sales.pasc", &format!("{SALES}{own}"));
    let accept = |options: &str| {
        project.expect(&format!("listing --accept{options}"), 0);
        project.expect("listing", 0);
        project.read("sales.pasc.listing")
    };
    let short = accept("");
    assert_has(&short, "inlined decimal.add(");
    let functions = short.lines().filter(|line| line.starts_with("function "));
    assert_eq!(Vec::from_iter(functions), ["function halved(int) -> int"]);
    project.write(
        "sales.pasc.listing",
        &short.replace("; digest ", "; digest 0"),
    );
    assert_has(&project.expect("listing", 1), "the cause is the library");

    let full = accept(" --library code");
    assert!(full.len() > 2 * short.len() && !full.contains("; digest "));
    assert!(short.ends_with(&pasc_testing::listing_of(&text(&project.0), "sales.pasc").unwrap()));
    assert_eq!(accept(""), full);
    assert_eq!(accept(" --library digests"), short);
}
