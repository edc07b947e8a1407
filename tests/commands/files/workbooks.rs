//! Sheets of workbooks as inputs.

use super::Desk;
use crate::common::assert_has;
use rust_xlsxwriter::{Format, Formula, Workbook, Worksheet};
use std::io::{Cursor, Write};
use zip::write::{SimpleFileOptions, ZipWriter};

/// A cell that is a number here is one in the sheet, unless it starts with `'`. `@` is followed by its format.
fn sheet(name: &str, rows: &[&[&str]]) -> Worksheet {
    let mut sheet = Worksheet::new();
    sheet.set_name(name).unwrap();
    for (row, cells) in (0..).zip(rows) {
        for (column, cell) in (0..).zip(*cells) {
            let (value, code) = cell.split_once('@').unwrap_or((cell, "General"));
            match value.parse::<f64>() {
                Ok(number) => sheet.write_number_with_format(
                    row,
                    column,
                    number,
                    &Format::new().set_num_format(code),
                ),
                _ if value.starts_with('#') => {
                    sheet.write_formula(row, column, Formula::new("=1/0").set_result(value))
                }
                _ => sheet.write_string(row, column, value.trim_start_matches('\'')),
            }
            .unwrap();
        }
    }
    sheet
}

fn book(sheets: impl IntoIterator<Item = Worksheet>) -> Vec<u8> {
    let mut book = Workbook::new();
    sheets.into_iter().for_each(|it| book.push_worksheet(it));
    book.save_to_buffer().unwrap()
}

fn table(rows: &[&[&str]]) -> Vec<u8> {
    book([sheet("Data", rows)])
}

/// The same workbook, with another text for the part of its first sheet.
fn rewritten(bytes: &[u8], change: impl Fn(String) -> String) -> Vec<u8> {
    let mut old = zip::ZipArchive::new(Cursor::new(bytes)).unwrap();
    let mut new = ZipWriter::new(Cursor::new(Vec::new()));
    for index in 0..old.len() {
        let part = old.by_index(index).unwrap();
        let name = part.enclosed_name().unwrap().to_string_lossy().into_owned();
        let text = std::io::read_to_string(part).unwrap();
        let text = if name.ends_with("sheet1.xml") {
            change(text)
        } else {
            text
        };
        let options =
            SimpleFileOptions::default().compression_method(zip::CompressionMethod::Deflated);
        new.start_file(name, options).unwrap();
        new.write_all(text.as_bytes()).unwrap();
    }
    new.finish().unwrap().into_inner()
}

#[test]
fn a_number_is_what_a_spreadsheet_shows_whatever_the_decimal_mark_of_texts() {
    let desk = Desk::echo("sheet_numbers", "amount: Decimal, id: text");
    let rows: &[&[&str]] = &[
        &["Amount", "Id"],
        &["0.30000000000000004", "'007"],
        &["1.234@0.0", "1234567890123456"],
        &["'1.234", "2.5"],
        &["0.19@0%", "'#1"],
    ];
    let expected = r##"{"amount": 0.3, "id": "007"}
{"amount": 1.234, "id": "1234567890123456"}
{"amount": 1234, "id": "2.5"}
{"amount": 0.19, "id": "#1"}
"##;
    desk.reads(table(rows), "--decimal-mark comma", expected);
    desk.refuses(table(rows), &[":4:", "--decimal-mark"]);
}

#[test]
fn dates_and_times_follow_their_formats() {
    let desk = Desk::echo("sheet_times", "day: Date, at: text, length: duration");
    let rows: &[&[&str]] = &[
        &["day", "at", "length"],
        &[
            "47514@dd/mm/yy",
            "47514.9999999999@m/d/yy h:mm",
            "1.5@[h]:mm",
        ],
        &["47514@mmm-yy", "47514.354166666664@m/d/yy", "0.0625@h:mm"],
    ];
    let expected = r#"{"day": "2030-01-31", "at": "2030-02-01 00:00:00", "length": "1d12h"}
{"day": "2030-01-31", "at": "2030-01-31 08:30:00", "length": "1h30m"}
"#;
    desk.reads(table(rows), "", expected);
}

#[test]
fn a_sheet_has_the_rules_of_a_table_and_its_rows_as_lines() {
    let desk = Desk::echo("sheet_rules", "name: text, amount: int, row: int");
    let mut rows: Vec<&[&str]> = vec![
        &["Sales\n2030"],
        &[],
        &["Name", "Amount", "Note"],
        &["a\nb;\\n", "30", "x"],
        &[],
        &[" c ", "40"],
    ];
    let expected = "{\"name\": \"a\\nb;\\\\n\", \"amount\": 30, \"row\": 4}\n{\"name\": \"c\", \"amount\": 40, \"row\": 6}\n";
    desk.reads(table(&rows), "--column row=@line", expected);
    rows.push(&["Total", "70"]);
    assert_has(
        &desk.read(table(&rows), "--column row=@line").err,
        ":7: this row looks like a line of totals",
    );
    desk.reads(table(&rows), "--column row=@line --footer Total", expected);
}

#[test]
fn several_sheets_need_a_setting() {
    let desk = Desk::echo("sheet_choice", "n: int");
    let own = |name, n| sheet(name, &[&["n"], &[n]]);
    desk.reads(
        book([sheet("Empty", &[]), own("May", "5")]),
        "",
        "{\"n\": 5}\n",
    );
    let both = book([own("May", "5"), own("June", "6")]);
    desk.refuses(&both, &["the sheets `May`, `June`", "--sheet May"]);
    desk.reads(&both, "--sheet june", "{\"n\": 6}\n");
    assert_has(
        &desk.read(&both, "--sheet July").err,
        "no sheet is named `July`",
    );
}

#[test]
fn an_error_or_a_formula_without_a_result_is_an_error() {
    let desk = Desk::echo("sheet_errors", "name: option<text>, n: int");
    let bytes = table(&[&["name", "n"], &["#N/A", "1"]]);
    desk.refuses(
        &bytes,
        &[":2: the cell in `name` has the error `#N/A`", "--null"],
    );
    desk.reads(&bytes, "--null #N/A", "{\"name\": null, \"n\": 1}\n");
    let uncomputed = rewritten(&bytes, |text| {
        text.replace(" t=\"e\"", "").replace("#N/A", "")
    });
    desk.refuses(
        uncomputed,
        &[":2: the formula in `name` has no saved result"],
    );
}

#[test]
fn a_length_of_time_can_be_negative_or_longer_than_its_format_shows() {
    let desk = Desk::echo("sheet_lengths", "took: duration");
    let rows: &[&[&str]] = &[
        &["took"],
        &["0.5@h:mm"],
        &["1@h:mm"],
        &["1.5@h:mm"],
        &["-0.25@[h]:mm"],
    ];
    let lengths = ["12h", "1d", "1d12h", "-6h"].map(|it| format!("{{\"took\": \"{it}\"}}\n"));
    desk.reads(table(rows), "", &lengths.concat());
}

#[test]
fn a_damaged_or_inflated_workbook_is_refused() {
    let desk = Desk::echo("sheet_damage", "n: int");
    let bytes = table(&[&["n"], &["12345"]]);
    desk.refuses(&bytes[..bytes.len() - 30], &["damaged or cut off"]);
    for at in (100..bytes.len()).step_by(211) {
        let mut changed = bytes.clone();
        changed[at] ^= 4;
        let ran = desk.read(changed, "");
        assert!(
            ran.code == 5 || ran.code == 0 && ran.out == "{\"n\": 12345}\n",
            "byte {at}: {}",
            ran.err
        );
    }
    desk.refuses(
        rewritten(&bytes, |text| text + &" ".repeat(65 << 20)),
        &["too large"],
    );
    let far = |text: String| text.replace("r=\"A2\"", "r=\"A4000000\"");
    desk.refuses(rewritten(&bytes, far), &["damaged"]);
}

#[test]
fn repeated_cells_of_open_document_count_towards_the_limit() {
    let with_rows = |count: u32| {
        let cell = r#"<table:table-cell table:number-columns-repeated="90" office:value-type="float" office:value="7"/>"#;
        let row = format!(
            r#"<table:table-row table:number-rows-repeated="{count}">{cell}</table:table-row>"#
        );
        let filler = r#"<table:table-row table:number-rows-repeated="9999"><table:table-cell table:number-columns-repeated="9999"/></table:table-row>"#;
        let mut zip = ZipWriter::new(Cursor::new(Vec::new()));
        for (name, text) in [
            ("mimetype", "application/vnd.oasis.opendocument.spreadsheet"),
            ("META-INF/manifest.xml", "<manifest/>"),
            (
                "content.xml",
                &format!(r#"<all><table:table table:name="a">{row}{filler}</table:table></all>"#),
            ),
        ] {
            zip.start_file(name, SimpleFileOptions::default()).unwrap();
            zip.write_all(text.as_bytes()).unwrap();
        }
        zip.finish().unwrap().into_inner()
    };
    let desk = Desk::echo("sheet_repeats", "column_90: int");
    desk.reads(with_rows(1), "--no-header", "{\"column_90\": 7}");
    desk.refuses(with_rows(1_000_000), &["too large"]);
}

#[test]
fn a_sample_can_be_a_workbook() {
    let desk = Desk::new("sheet_sample", "");
    desk.write(
        "a.xlsx",
        table(&[
            &["Day", "Rate", "Name"],
            &["47514@d.m.yy", "1.234", "x"],
            &["47515@d.m.yy", "2", ""],
        ]),
    );
    desk.must("new rates --sample a.xlsx --copy-records");
    for field in ["day: Date", "rate: Decimal", "name: text"] {
        assert_has(&desk.text("rates/rates.pasc"), field);
    }
    desk.must("test rates");
    desk.must("run --job rates");
}

#[test]
fn a_sample_can_repeat_the_name_of_a_column() {
    let desk = Desk::new("sheet_sample_repeats", "");
    desk.write(
        "a.xlsx",
        table(&[
            &["Name", "Sum", "Sum", "'2"],
            &["x", "1", "2", "3"],
            &["y", "4", "5", "6"],
        ]),
    );
    desk.must("new sums --sample a.xlsx --copy-records");
    desk.must("test sums");
    assert_has(
        &desk.must("run --job sums").out,
        r#"{"name": "y", "sum": 4, "sum_2": 5, "field_2": 6}"#,
    );
}
