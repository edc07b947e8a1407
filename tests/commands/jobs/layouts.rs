//! Results in the layout of the system that imports them.

use super::{Desk, INPUT, SUMS};
use crate::common::assert_has;
use pasc_traces::random::Random;
use serde_json::json;

const ECHO: &str = "use std.date
use std.decimal
message Row { name: text, note: text, amount: option<Decimal>, rate: float, day: Date, at: duration, tags: list<text> }
message Pair { name: text, note: text }
on Row(m) { reply m; reply Pair { ..m } }
on Pair(m) { reply m }
";

fn rows(random: &mut Random, letters: &[&str]) -> String {
    let pieces = [
        " ", "\t", "\"", ",", ";", "|", "\n", "\r\n", "\r", "'", "=", "+", "-", "\u{a0}", "name",
        "note", "7", "1.250",
    ];
    let pieces = [&pieces, letters].concat();
    let text =
        |random: &mut Random| String::from_iter((0..random.below(4)).map(|_| random.pick(&pieces)));
    let edges = [
        ["name", "note"],
        ["NOTE", "name"],
        ["", ""],
        [" ", " "],
        ["", "\u{a0}"],
    ];
    let pairs = Vec::from_iter(
        edges
            .map(|pair| pair.map(str::to_owned))
            .into_iter()
            .chain((0..3000).map(|_| [text(random), text(random)])),
    );
    let rows = pairs.into_iter().map(|[name, note]| {
        let day = format!("{}-{:02}-{:02}", 1972 + random.below(90), 1 + random.below(12), 1 + random.below(28));
        let amount = format!("{}.{:03}", random.below(4000) as i64 - 2000, random.below(1000));
        let row = json!({
            "name": name, "note": note, "amount": (random.below(9) > 0).then_some(amount), "rate": random.pick(&[0.125, -1.5e-7, 3.0, 1e300]),
            "at": format!("{day}T{:02}:30:00Z", random.below(24)), "day": day, "tags": [text(random)],
        });
        format!("{row}\n")
    });
    rows.collect()
}

#[test]
fn generated_messages_read_back_under_each_setting() {
    let dates = "date-format = { day = '%d.%m.%y', at = '%Y%m%d %H%M' }";
    let names = "column = { name = 'Name, full', note = 'Größe' }";
    let positions = "no-header = true\ndelimiter = 'comma'\ncolumn = { name = 1, note = 2, amount = 3, rate = 4, day = 5, at = 6, tags = 7 }";
    let western = "delimiter = 'semicolon'\ndecimal-mark = 'comma'\nencoding = 'windows-1252'";
    for (seed, (suffix, writing, reading)) in (0..).zip([
        ("csv", "", ""),
        ("tsv.gz", "", "decimal-mark = 'point'"),
        ("csv", "decimal-mark = 'comma'", "decimal-mark = 'comma'"),
        ("csv", western, western),
        (
            "csv",
            "delimiter = 'bar'\nchecksums = true",
            "decimal-mark = 'point'",
        ),
        ("csv.gz", "encoding = 'utf-16le'", ""),
        ("csv", "encoding = 'utf-8-bom'", ""),
        ("csv", dates, dates),
        ("csv", names, names),
        (
            "csv",
            "columns = ['tags', 'at', 'day', 'rate', 'amount', 'note', 'name']",
            "",
        ),
        ("csv", "no-header = true", positions),
        ("jsonl.gz", "", ""),
    ]) {
        let letters: &[&str] = if writing == western {
            &["é", "€"]
        } else {
            &["é", "ł", "😀", "\u{feff}"]
        };
        let input = |file: &str, message: &str| {
            format!(
                "stdout = 'bodies'\nonly = '{message}'\n[input.rows]\nfile = '{file}'\nas = '{message}'\n"
            )
        };
        let desk = Desk::job("layouts_generated", ECHO, &input("in.jsonl", "Row"));
        desk.write("in.jsonl", rows(&mut Random(seed), letters));
        let expected = ["Row", "Pair"].map(|only| desk.must(&format!("run --only {only}")).out);
        let outputs = format!(
            "[output.Row]\nfile = 'Row.{suffix}'\n{writing}\n[output.Pair]\nfile = 'Pair.csv'\n"
        );
        desk.set(&(input("in.jsonl", "Row") + &outputs));
        // The second run must recognise the results of the first.
        desk.must("run");
        desk.must("run");
        for ((message, suffix, reading), expected) in
            [("Row", suffix, reading), ("Pair", "csv", "")]
                .into_iter()
                .zip(expected)
        {
            let unescape = if message == "Row" && writing.contains("checksums") {
                ""
            } else {
                "unescape = true"
            };
            let input = input(&format!("{message}.{suffix}"), message);
            desk.set(&format!(
                "allow = 'rows-in-cell'\n{input}{unescape}\n{reading}\n"
            ));
            let found = desk.must("run").out;
            let difference = found
                .lines()
                .zip(expected.lines())
                .find(|(found, expected)| found != expected);
            assert!(found == expected, "{writing}: {difference:?}");
        }
    }
}

fn sums(name: &str, output: &str) -> Desk {
    let desk = Desk::job(name, &format!("param month: text = \"\"\n{SUMS}"), "");
    desk.write("pay.csv", "who,amount\nZoë,1200.5\n名前,-2\n");
    desk.set(&format!(
        "delimiter = 'comma'\n{INPUT}[output.Total]\n{output}\n"
    ));
    desk
}

#[test]
fn a_result_has_the_columns_that_its_settings_name() {
    let output = "file = 'a.tsv'\ncolumns = ['amount', 'who']\ncolumn = { amount = 'Betrag' }\ndecimal-mark = 'comma'\nplaces = 2";
    let desk = sums("layouts_columns", output);
    desk.must("run");
    assert_eq!(
        desk.text("a.tsv"),
        "Betrag\twho\n1200,50\tZoë\n-2,00\t名前\n"
    );
    desk.write("a.tsv", "Betrag\twho\tmy note\n");
    desk.fails("run", 2, &["--replace"]);
    let desk = sums("layouts_notes", "file = 'a.csv'\nno-header = true");
    desk.write("a.csv", "call,the bank\n");
    desk.fails("run", 2, &["--replace"]);
}

#[test]
fn a_setting_that_cannot_hold_is_refused() {
    for (output, code, said) in [
        (
            "file = 'a.csv'\nencoding = 'windows-1252'",
            5,
            "`名前` has a character that windows-1252 lacks",
        ),
        (
            "file = 'a.csv'\ncolumns = ['amuont']",
            2,
            "no field `amuont`",
        ),
        (
            "file = 'a.csv'\nchecksums = true\nno-header = true",
            2,
            "cannot be used with",
        ),
        ("file = 'a.tsv'\ndelimiter = 'comma'", 2, "has tabs"),
        (
            "file = 'a.jsonl'\ndecimal-mark = 'comma'",
            2,
            "in CSV or TSV",
        ),
        (
            "file = 'a.xlsx.gz'\nformat = 'csv'",
            2,
            "does not write `.xlsx`",
        ),
        (
            "file = 'a.csv'\ncolumn = { who = 'amount' }",
            2,
            "two columns",
        ),
        ("file = 'a.txt'", 2, "one field"),
        ("file = 'a-{mnth}.csv'", 2, "`month`"),
    ] {
        let desk = sums("layouts_refused", output);
        desk.fails("run", code, &[said]);
        desk.fails("run --dry-run", code, &[said]);
        desk.assert_no_draft();
    }
    let desk = Desk::job(
        "layouts_lossy",
        ECHO,
        "[input.rows]\nfile = 'in.jsonl'\nas = 'Row'\n[output.Row]\nfile = 'a.csv'\ndate-format = '%d.%m.%Y'\n",
    );
    desk.write("in.jsonl", rows(&mut Random(1), &[]));
    desk.fails("run", 5, &["would lose a part of", "`at`"]);
    assert!(!desk.has("a.csv"));
}

#[test]
fn a_parameter_can_be_part_of_a_name() {
    let desk = sums("layouts_names", "file = 'out/totals-{month}.csv'");
    desk.must("check");
    desk.fails("run", 2, &["month=VALUE"]);
    desk.fails(
        "run --param month=../x",
        2,
        &["cannot be part of a file's name"],
    );
    for month in ["jan", "feb"] {
        desk.must(&format!("run --param month={month}"));
    }
    assert!(desk.has("out/totals-jan.csv") && desk.has("out/totals-feb.csv"));
}

#[test]
fn a_message_with_one_field_can_be_a_plain_line() {
    let program = "message Line { text: text }\non Line(m) { reply m }\n";
    let settings = "[input.lines]\nfile = 'in.csv'\nas = 'Line'\n[output.Line]\nfile = 'out.txt'\n";
    let desk = Desk::job("layouts_lines", program, settings);
    desk.write("in.csv", "text\n\"=a, \"\"b\"\" \"\n\"\"\nc\n");
    for _ in 0..2 {
        desk.must("run");
        assert_eq!(desk.text("out.txt"), "=a, \"b\" \n\nc\n");
    }
    desk.write("in.csv", "text\n\"a\nb\"\n");
    desk.fails("run", 5, &["has a line break"]);
}

#[test]
#[ignore = "second tier: needs `script`"]
fn a_terminal_gets_each_result_of_a_dry_run_as_a_table() {
    let desk = sums("layouts_terminal", "file = 'a.csv'");
    let args = format!("run --dry-run --job {}", desk.0.join("pasc.toml").display());
    let shown = crate::commands::terminal::on_terminal("", &args, &[]).replace('\r', "");
    assert_has(
        &shown,
        "who   amount\n────  ──────\nZoë   1200.5\n名前    -2\n",
    );
    assert_has(&desk.must("run --dry-run").out, "who,amount\nZoë,1200.5\n");
}
