//! The program's types say how to read a value. One with two meanings is refused until an option decides.

use super::Desk;
use crate::common::assert_has;

#[test]
fn a_value_with_two_meanings_needs_its_option() {
    for (ty, table, option, value) in [
        ("Decimal", "v;x\n1,250;", "--decimal-mark comma", "1.25"),
        ("Decimal", "v;x\n1.250;", "--decimal-mark v=comma", "1250"),
        ("int", "v,x\n1.000,", "--decimal-mark point", "1"),
        ("Decimal", "v,x\n-$5.10,", "--symbol $", "-5.1"),
        ("option<float>", "v,x\nNA,", "--null NA", "null"),
        (
            "duration",
            "v,x\n03/04/2030,",
            "--date-order dmy --utc-offset -01:00",
            "\"2030-04-03T01:00:00Z\"",
        ),
        ("duration", "v,x\n1500,", "--time-unit ms", "\"1.5s\""),
    ] {
        let desk = Desk::echo("meanings", &format!("v: {ty}"));
        let written = format!("`{}`", &table[4..table.len() - 1]);
        desk.refuses(
            table,
            &[
                "input:2: Row.v",
                &written,
                option.split(' ').next().unwrap(),
            ],
        );
        desk.reads(table, option, &format!("{{\"v\": {value}}}"));
    }
}

#[test]
fn other_rows_never_decide_what_a_value_means() {
    let desk = Desk::echo("other_rows", "n: option<Decimal>, d: option<duration>");
    desk.refuses("n;d\n1,5;\n1,250;\n", &["input:3", "ambiguous"]);
    desk.refuses("n;d\n1,5;\n2.5;\n", &["input:3", "different decimal mark"]);
    desk.refuses("n;d\n;31/01/2030\n;01/02/2030\n", &["input:3", "ambiguous"]);
    desk.refuses(
        "n;d\n;31/01/2030\n;01/31/2030\n",
        &["input:3", "different order"],
    );
}

#[test]
fn a_point_that_turns_out_to_mark_thousands_gets_advice_that_works() {
    let desk = Desk::echo("late_thousands", "n: Decimal");
    let table = "n,x\n127.594,\n1.234.567,\n";
    let option = "--decimal-mark comma";
    desk.refuses(table, &[option]);
    desk.reads(table, option, "{\"n\": 127594}\n{\"n\": 1234567}");
}

#[test]
fn a_field_with_either_mark_takes_only_clear_values() {
    let desk = Desk::echo("either_mark", "n: Decimal");
    let mixed = "n;x\n1.234,5;\n1,234.5;\n";
    let option = "--decimal-mark either";
    desk.refuses(mixed, &[option]);
    desk.reads(mixed, option, "{\"n\": 1234.5}\n{\"n\": 1234.5}");
    for unclear in ["n,x\n1.250,\n", "n;x\n1,250;\n", r#"{"n": "1.250"}"#] {
        let ran = desk.read(unclear, option);
        assert_eq!(ran.code, 5);
        assert_has(&ran.err, "ambiguous");
    }
}

#[test]
fn a_value_is_taken_if_nothing_is_lost() {
    let desk = Desk::echo(
        "lossless",
        "a: list<int>, b: bool, t: text, d: Decimal, k: Kind, u: User",
    );
    let record = r#"{"a": ["42", 42.0], "b": "TRUE", "t": 1.50, "d": 123456789012345678.91, "k": "card payment", "u": "{\"UserID\": 7, \"x\": 1}"}"#;
    desk.reads(record, "--allow absent-key", r#"{"a": [42, 42], "b": true, "t": "1.50", "d": 123456789012345678.91, "k": "CardPayment", "u": {"user_id": 7, "tags": []}}"#);
    desk.refuses(
        record.replace("42.0", "42.5"),
        &["Row.a[1]: `42.5` is not a whole number"],
    );
    desk.refuses(
        record.replace("card payment", "\\u001b[2J"),
        &["no variant `\\u{1b}[2J`"],
    );
}

#[test]
fn absent_and_empty_values_follow_the_declaration() {
    let desk = Desk::echo(
        "absent",
        "t: text, n: int = 5, o: option<int> = some(1), typo: option<text>",
    );
    let ran = desk.reads(
        "x,t,n,o\n1,,,\n",
        "--allow missing-field",
        r#"{"t": "", "n": 5, "o": null, "typo": null}"#,
    );
    assert_has(&ran.err, "warning: input has no column for `Row.typo`");
    assert_has(ran.summary(), "defaulted 1");
    let ran = desk.reads(
        r#"{"t": "a"}"#,
        "--allow absent-key",
        r#"{"t": "a", "n": 5, "o": 1, "typo": null}"#,
    );
    assert_has(
        &ran.err,
        "warning: input: no record had `Row.n`, `Row.o`, `Row.typo`",
    );
    desk.refuses(r#"{"t": null}"#, &["Row.t", "`option<text>`"]);
    desk.refuses(r#"{"n": 1}"#, &["the field `t` is missing"]);
}

#[test]
fn an_exact_name_wins_and_two_close_ones_are_an_error() {
    let desk = Desk::echo("names", "id: int");
    desk.reads(r#"{"ID": "x", "_id": 1, "id": 2}"#, "", r#"{"id": 2}"#);
    desk.refuses(
        r#"{"ID": 1, "_id": 2}"#,
        &["both `ID` and `_id`", "--column"],
    );
    desk.refuses("id,id\n1,2\n", &["`id` occurs twice"]);
    desk.reads("id,id\n1,2\n", "--column id=2", r#"{"id": 2}"#);
    desk.reads(
        r#"{"a": {"-1": 1, "+1": 2}}"#,
        "--column id=a.+1",
        r#"{"id": 2}"#,
    );
    assert_eq!(desk.read("id\n1\n", "--column di=1").code, 2);
}

#[test]
fn a_trace_stays_strict_about_names_unless_the_message_is_open() {
    let program = "use std.decimal\nmessage Paid { sum: Decimal, n: int, at: duration, note: option<text> }\non Paid(m) { reply m }\n";
    let desk = Desk::new("own", program);
    let line = r#"{"from": "ann", "type": "Paid", "body": {"sum": 123456789012345678.91, "n": "42", "at": "2030-01-31T08:00:00+0100"}}"#.to_owned() + "\n";
    let bodies = "{\"sum\": 123456789012345678.91, \"n\": 42, \"at\": \"2030-01-31T07:00:00Z\", \"note\": null}\n".repeat(3);
    let trace = line.repeat(2) + &line.replace(", ", ",\n  ");
    let run = "run main.pasc --trace trace.jsonl --output bodies";
    desk.write("trace.jsonl", &trace);
    assert_eq!(desk.must(run).out, bodies);

    desk.write("trace.jsonl", trace.replace("\"n\"", "\"meta\": {}, \"N\""));
    assert_has(&desk.pasc(run).err, "`message Paid open`");
    desk.write("main.pasc", program.replace("Paid {", "Paid open {"));
    assert_eq!(desk.must(run).out, bodies);
    assert_has(
        &desk
            .must("trace convert main.pasc trace.jsonl copy.jsonl")
            .err,
        "3 records",
    );
    assert_has(&desk.text("copy.jsonl"), "\"at\": \"2030-01-31T07:00:00Z\"");
    desk.must("listing --accept main.pasc");
    assert_has(&desk.text("main.pasc.listing"), "open Paid");
    desk.must("build main.pasc");
    assert_eq!(
        std::fs::read(desk.0.join("main.pascb")).unwrap()[4],
        8,
        "earlier releases must refuse the mark"
    );
    assert_eq!(
        desk.must(&run.replace("main.pasc", "main.pascb")).out,
        bodies
    );
}

#[test]
fn a_date_is_the_day_that_is_written() {
    let program = "use std.date
param paid: option<Date> = none
message Row { due: Date }
message Seen { day: text }
on Row(m) { reply Seen { day: \"{paid.get_or(m.due)}\" } }
";
    let desk = Desk::new("dates", program);
    desk.must("build main.pasc");
    let seen = r#"{"day": "2030-02-01"}"#;
    for (cell, options) in [
        ("2030-02-01", "--utc-offset +01:00"),
        ("2030-02-01T00:00:00+09:00", ""),
        ("1 Feb 2030", ""),
        ("02/01/30", "--date-order mdy"),
        ("20300201", "--date-format due=%Y%m%d --utc-offset +01:00"),
        ("2030-02-01T23:30:00-0500", "--date-format %FT%T%z"),
        ("1970-01-01", "--param paid=2030-02-01"),
    ] {
        desk.reads(format!("due\n{cell}\n"), options, seen);
    }
    desk.refuses("due\n02/01/2030\n", &["ambiguous", "--date-order"]);
    desk.refuses("due\n31/01/2030\n01/31/2030\n", &["different order"]);
    desk.refuses("due\n2030-02-29\n", &["Row.due", "not a valid date"]);
    desk.refuses("due\n2030-02-01 08:00\n", &["time of day", "--date-format"]);
    assert_eq!(
        desk.read("due\n01/13/2030\n", "--date-format %d/%m/%Y")
            .code,
        5
    );
    for due in [r#""2030-02-01""#, r#"{"year": 2030, "month": 2, "day": 1}"#] {
        let body = format!("{{\"due\": {due}}}");
        desk.reads(&body, "", seen);
        let line = format!("{{\"from\": \"ann\", \"type\": \"Row\", \"body\": {body}}}\n");
        desk.write("trace.jsonl", line.repeat(2));
        let ran = desk.must("run main.pascb --trace trace.jsonl --output bodies");
        assert_eq!(ran.out, format!("{seen}\n{seen}\n"));
    }
}

#[test]
fn points_beside_a_decimal_comma_are_a_doubt() {
    let desk = Desk::echo("unclear_points", "close: float");
    let table = |closes: [&str; 2], change: &str| {
        let rows = closes.map(|close| format!("\"{close}\",\"{change}\"\n"));
        format!("close,change\n{}", rows.concat())
    };
    for (closes, change, options, is_doubt) in [
        (["127.594", "98"], "1,73%", "", true),
        (["-1.250", "2.500"], "R$ -0,5", "", true),
        (["$1.250", "$2.500"], "1,5", "--symbol $", true),
        (["127.594", "98"], "1,73%", "--decimal-mark comma", false),
        (["127.594", "98"], "1,73%", "--decimal-mark point", false),
        (["127.594", "0.125"], "1,73%", "", false),
        (["127.594", "1.5"], "1,73%", "", false),
        (["127.594", "98"], "1,730", "", false),
        (["127.594", "98"], "Main Street 1,5", "", false),
    ] {
        let ran = desk.read(table(closes, change), options);
        let found = (ran.code, ran.err.contains("ambiguous-number"));
        assert_eq!(
            found,
            (is_doubt.into(), is_doubt),
            "{closes:?} {change}: {}",
            ran.err
        );
    }
}

#[test]
fn a_field_can_have_several_symbols_or_be_a_percentage() {
    let desk = Desk::echo("percentages", "a: Decimal");
    let bodies = |values: &[&str]| {
        Vec::from_iter(values.iter().map(|it| format!("{{\"a\": {it}}}"))).join("\n")
    };
    let amounts = "a\n$5\n-€2.50\n7 US$\n";
    desk.reads(
        amounts,
        "--symbol $ --symbol € --symbol US$",
        &bodies(&["5", "-2.5", "7"]),
    );
    assert_has(
        &desk.read(amounts, "--symbol $").err,
        "`--symbol 'FIELD=€'`",
    );
    let rates = "a;b\n19%;\n-7,5 %;\n0;\n";
    desk.reads(rates, "--percent a", &bodies(&["0.19", "-0.075", "0"]));
    assert_has(
        &desk.read("a\n19\n", "--percent a").err,
        "ambiguous without a `%`",
    );
    for (value, advice) in [
        ("19%", "--percent"),
        ("3.10 CR", "sign"),
        ("3.10DR", "sign"),
    ] {
        let said = desk.read(format!("a\n{value}\n"), "").err;
        assert!(
            said.contains(advice) && !said.contains("--symbol") && !said.contains("--null"),
            "{said}"
        );
    }
}
