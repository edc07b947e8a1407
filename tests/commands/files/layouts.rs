//! However a file is saved, it gives the same records, or an error that names the cause.

use super::{Desk, gzip};
use crate::common::{as_powershell_saves, assert_has, content, pasc};
use pasc_job::read::{Records, Stream};
use pasc_traces::options::{Options, Text};
use std::io::{Cursor, Read};

const FIELDS: &str = "payee_name: text, amount: Decimal";
const BODIES: &str = "{\"payee_name\": \"Café, Nord\", \"amount\": 1234.35}\n{\"payee_name\": \"007\", \"amount\": -0.29}";
const CSV: &str = "Id,Payee Name,Amount\n7,\"Café, Nord\",1234.35\n8,007,-0.29\n";
const FIRST: &str =
    r#"{"meta": {"x": [null, "}"]}, "payeeName": "Caf\u00e9, Nord", "amount": 1234.35}"#;
const SECOND: &str = r#"{"AMOUNT": "-0.29", "_payee-name": "007"}"#;

#[test]
fn a_table_is_read_as_spreadsheets_save_it() {
    let desk = Desk::echo("tables", FIELDS);
    let german = "Statement\r\nAmount;in euros\r\n\r\nAMOUNT;PAYEE_NAME\r\n1.234,35;Café, Nord\r\n;\r\n-0,29;007";
    for text in [
        CSV.to_owned(),
        format!("\u{feff}{CSV}\n  \n,,\n"),
        format!("sep=,\n{CSV}"),
        CSV.replace('\n', "\r"),
        CSV.replace('\n', ",\n"),
        CSV.replace("7,", "7, "),
        CSV.replace(
            "\n8",
            "\n\u{feff}Id,Payee Name,Amount\n\"two\n\n\"\"lines\"\"\"",
        ),
        german.replace(';', "|"),
    ] {
        desk.reads(text, "", BODIES);
    }
    desk.reads([gzip(&CSV[..9]), gzip(&CSV[9..])].concat(), "", BODIES);
    desk.reads(
        as_powershell_saves(&german.replace(';', "\t").replace('\r', "")),
        "",
        BODIES,
    );
    let western = Vec::from_iter(german.chars().map(|char| char as u8));
    desk.refuses(&western, &["input:5", "--encoding windows-1252"]);
    let ran = desk.reads(western, "--encoding windows-1252", BODIES);
    let unmarked = &as_powershell_saves(CSV)[2..];
    desk.refuses(unmarked, &["--encoding utf-16le"]);
    desk.reads(unmarked, "--encoding utf-16le", BODIES);
    desk.reads([gzip(CSV), vec![0; 400]].concat(), "", BODIES);
    for said in ["semicolons", "skipped 3 lines above", "skipped 1 empty row"] {
        assert_has(&ran.err, said);
    }
    desk.reads(
        CSV.split_once('\n').unwrap().1,
        "--no-header --column payee_name=2 --column amount=3",
        BODIES,
    );
    desk.reads(format!("{CSV}Total,1234.06\n"), "--footer Total", BODIES);
    assert_has(
        &desk.read(format!("{CSV}Total,,1234.06\n"), "").err,
        "line of totals",
    );
    desk.reads(CSV.replace("Amount", "Amount,Note"), "--short-rows", BODIES);
    let russian = b"payee_name,amount\n\xca\xe0\xf4\xe5,1\n";
    desk.refuses(russian, &["input:2", "--encoding"]);
    desk.reads(
        russian,
        "--encoding windows-1251",
        r#"{"payee_name": "Кафе", "amount": 1}"#,
    );
}

#[test]
fn json_is_read_in_every_layout() {
    let desk = Desk::echo("json", FIELDS);
    let array = format!(
        "[\n  {},\n  {SECOND}\n]",
        FIRST.replace(", \"", ",\n    \"")
    );
    for text in [
        format!("{FIRST}\r\n\r\n{SECOND}"),
        format!("{FIRST}{SECOND}"),
        format!("[{FIRST}][][{SECOND}]"),
        array.clone(),
    ] {
        desk.reads(gzip(text), "", BODIES);
    }
    let pages = format!(
        r#"{{"n": 1, "data": {{"items": [{FIRST}], "more": true}}}} {{"data": {{"items": [{SECOND}]}}, "n": 2}}"#
    );
    desk.reads(pages, "--records data.items", BODIES);
    desk.reads(
        format!("{{\"after\": {FIRST}}}{{\"after\": {SECOND}}}"),
        "--body-field after",
        BODIES,
    );
    desk.refuses(format!("{{\"items\": {array}}}"), &["`items`", "--records"]);
    desk.refuses(
        format!(r#"{{"data": {{"count": 2, "items": {array}}}}}"#),
        &["`data.items`", "--records"],
    );
    let ran = desk.reads(
        format!("{FIRST}\n{{\"amount\":\n{SECOND}\n"),
        "--skip-malformed",
        BODIES,
    );
    assert_has(&ran.err, "input:2: malformed JSON");
}

#[test]
fn a_broken_file_never_ends_silently() {
    let desk = Desk::echo("broken", FIELDS);
    desk.refuses(
        format!("{CSV}9,short\n"),
        &["input:4", "expected 3 cells, found 2", "--footer"],
    );
    desk.refuses(format!("{CSV}9,long,1,\n"), &["input:4", "found 4"]);
    desk.refuses(format!("{CSV}9,\"open,1\n10,b,2\n"), &["input:4", "quote"]);
    desk.refuses(
        format!("{CSV}9,\"open,1\n10,\"b\",2\n"),
        &["input:4", "quote"],
    );
    desk.refuses(
        [CSV.as_bytes(), b"9,Caf\xe9,1\n"].concat(),
        &["input:4", "--encoding"],
    );
    desk.refuses(
        CSV.replace("Amount", "Betrag"),
        &["input:1", "`Betrag`", "--column amount="],
    );
    desk.refuses(format!("[{FIRST},{SECOND}"), &["no closing `]`"]);
    desk.refuses(b"PK\x03\x04\x14", &["damaged or cut off"]);
    let mut packed = gzip(CSV);
    desk.refuses(&packed[..packed.len() - 3], &["cut off"]);
    let checksum = packed.len() - 8;
    packed[checksum] ^= 1;
    desk.refuses(packed, &["damaged"]);
}

#[test]
fn no_row_is_left_out_or_misread_without_a_word() {
    let desk = Desk::echo("doubts", "name: text, amount: option<int>");
    let body = r#"{"name": "a", "amount": 1}"#;
    desk.reads("Name,Savings\n\nname,amount\na,1\nNAME,AMOUNT\n", "", body);
    desk.reads(
        "2,1\na,1\n",
        "--skip-lines 0 --column name=1 --column amount=2",
        body,
    );
    desk.refuses(
        "name,amount\na,1\namount,name\n2,3\n",
        &["input:3", "different order"],
    );
    desk.write("other.csv", "name,amt\nb,2\n");
    for (table, options, code, said) in [
        (
            "a,5\nb,6\n",
            "--column name=1 --column amount=2",
            5,
            "--no-header",
        ),
        (
            "name,amount\nTotal,1\nb,2\nTotal,3\n",
            "--footer Total",
            1,
            "the table goes on here",
        ),
        (
            "name,amount\na,1\nTotal,1\nb,x\nc,y\n",
            "--footer Total",
            1,
            "2 further lines that could be data",
        ),
        (
            "name,amount\na,1\n",
            "--trace other.csv",
            1,
            "other.csv has no column for `Row.amount`",
        ),
        (
            "name,amount\na,1\n",
            "--time-field typo --skip-malformed",
            5,
            "no record could be read",
        ),
        (
            &format!("name\n{}\n", "a".repeat(9000)),
            "--limit message_bytes=8192",
            5,
            "refused F10",
        ),
        ("", "", 1, "error: input: the file is empty"),
        ("name,amount\n", "", 0, "has no records"),
    ] {
        let ran = desk.read(table, options);
        assert!(
            ran.code == code && ran.err.contains(said),
            "{options}: {}",
            ran.err
        );
    }
}

#[test]
fn quotes_are_read_as_exports_write_them() {
    let desk = Desk::echo("quotes", "item: text, n: int");
    let body = r#"{"item": "a \"big\", C:\\d\\", "n": 1}"#;
    desk.reads("item,n\n\t \"a \"\"big\"\", C:\\d\\\" \t,1\n", "", body);
    let escaped = r#""a \"big\", C:\d\\",1"#;
    let escaped = format!("item,n\n{escaped}\n");
    desk.reads(&escaped, "--backslash-escapes", body);
    desk.refuses(&escaped, &["input:2", "--backslash-escapes"]);
}

#[test]
fn short_rows_admit_no_long_row() {
    let desk = Desk::echo("long_rows", "amount: Decimal");
    let ran = desk.read("payee,amount,note\na,5\nb,1,250.00,\n", "--short-rows");
    assert_eq!((ran.code, &*ran.out), (5, "{\"amount\": 5}\n"));
    assert_has(&ran.err, "input:3: expected 3 cells, found 4");
}

#[test]
fn a_split_amount_in_the_first_row_fails_the_run() {
    let desk = Desk::echo("split_amount", "amount: Decimal");
    let table = "payee,amount,note\nBob,1,250.00,\n";
    let ran = desk.read(table, "");
    assert_eq!(ran.code, 1);
    assert_has(&ran.err, "input:2: this row has more cells");
    desk.refuses(
        format!("{table}Ann,5.00,\n"),
        &["input:3", "line 2 has too many cells"],
    );
    desk.reads(table, "--allow long-row", r#"{"amount": 1}"#);
}

#[test]
fn an_int_in_a_json_string_is_as_ambiguous_as_in_a_cell() {
    let desk = Desk::echo("quoted_ints", "n: int");
    desk.refuses(r#"{"n": "12.000"}"#, &["ambiguous", "--decimal-mark"]);
    desk.reads(
        r#"{"n": "12.000"}"#,
        "--decimal-mark comma",
        r#"{"n": 12000}"#,
    );
    desk.reads(r#"{"n": 12.000}"#, "", r#"{"n": 12}"#);
    desk.reads(r#"{"n": "12.00"}"#, "", r#"{"n": 12}"#);
}

#[test]
fn several_files_run_in_a_row_and_convert_to_one_trace() {
    let desk = Desk::echo("several", FIELDS);
    desk.write("a.csv", CSV);
    desk.write("b.csv", "amount;payee name\n1,5;b\n");
    desk.write("c.json", SECOND.replace("007", "008"));
    let direct = desk.must("run main.pascb --as Row --trace a.csv b.csv c.json");
    assert_has(direct.summary(), "handled 4,");
    for trace in ["all.jsonl", "all.frames"] {
        desk.must(&format!(
            "trace convert main.pascb a.csv {trace} --trace b.csv --trace c.json --as Row"
        ));
        assert_eq!(
            desk.must(&format!("run main.pascb --trace {trace}")).out,
            direct.out
        );
    }
    desk.write("all.jsonl.gz", gzip(desk.text("all.jsonl")));
    assert_has(
        desk.must("run main.pascb --trace all.frames --trace all.jsonl.gz --count all.jsonl.gz")
            .summary(),
        "handled 8,",
    );
    let mistyped = desk.pasc("run main.pascb --as Row --trace a.csv none.csv");
    assert_eq!((mistyped.code, &*mistyped.out), (5, ""));
    for output in ["a.csv", "b.csv"] {
        assert_eq!(
            desk.pasc(&format!("trace convert main.pascb a.csv {output} --as Row"))
                .code,
            2
        );
    }
    for input in ["a.csv", "c.json"] {
        assert_has(
            &desk.pasc(&format!("run main.pascb --trace {input}")).err,
            "`--as MESSAGE`",
        );
    }
}

#[test]
fn the_example_prints_the_totals_that_it_shows() {
    let readme = content("examples/spending/README.md");
    let arguments = readme
        .lines()
        .find_map(|line| line.strip_prefix("cargo run -p pasc-run -- "))
        .unwrap();
    let ran = pasc(&Vec::from_iter(
        ["run"].into_iter().chain(arguments.split(' ')),
    ));
    assert_has(&readme, &format!("```csv\n{}```", ran.out));
}

#[test]
fn another_format_or_delimiter_is_named() {
    let desk = Desk::echo("other_formats", FIELDS);
    for (start, name) in [
        ("\u{feff}<?xml version=\"1.0\"?>\n<a>1,2</a>\n", "XML"),
        ("\n<Document xmlns=\"a,b\">\n", "cut off"),
        ("<!DOCTYPE html>\n", "HTML"),
        ("OFXHEADER:100\n", "no bank statement"),
        ("!Type:Bank\nT1,2\n", "QIF"),
        (":20:1\n", "MT940"),
        ("SQLite format 3\0", "SQLite"),
    ] {
        desk.refuses(start, &[name]);
    }
    desk.refuses(as_powershell_saves("<?xml?>\n"), &["XML"]);
    desk.reads(
        CSV.replace("Id,Payee Name,Amount", "<ID>,<PAYEE_NAME>,<AMOUNT>"),
        "",
        BODIES,
    );
    let changed = desk.read(format!("Statement\n{CSV}"), "--delimiter semicolon");
    assert_has(
        &changed.err,
        "it has `,` between its columns, but `--delimiter`",
    );
}

#[test]
fn a_refusal_does_not_depend_on_where_a_read_stops() {
    let failure = pasc_traces::FAILURE_LINE;
    for (text, is_read) in [
        ("\n\0a\n".to_owned(), false),
        (format!("{failure}a\n"), true),
    ] {
        let (first, rest) = text.split_at(text.find('\n').unwrap() + 1);
        for pieces in [[first, rest], [&text, ""]] {
            let [first, rest] = pieces.map(|piece| Cursor::new(piece.to_owned()));
            let stream = Stream::new(Box::new(first.chain(rest))).unwrap();
            let options = Options {
                text: Some(Text::Lines),
                ..Options::default()
            };
            let read_all = |mut records: Records| loop {
                match records.read(|_| ()) {
                    Ok(Some(())) => {}
                    end => break end.is_ok(),
                }
            };
            let records = Records::open("input", stream, &options, None);
            assert_eq!(records.is_ok_and(read_all), is_read, "{pieces:?}");
        }
    }
}
