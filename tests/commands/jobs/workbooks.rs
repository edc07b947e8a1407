//! Workbooks in a state, and as results. `tests/python/module.py` opens one with another library.

use super::{Desk, INPUT, PAYMENTS, SUMS};
use crate::common::assert_has;

const OUTPUT: &str = "[output.Total]\nfile = 'totals.xlsx'\n";

#[test]
fn a_workbook_reads_back_as_it_was_written() {
    let fields = "name: text, count: int, amount: Decimal, day: Date, at: duration, is_paid: bool, rate: option<float>, tags: list<int>";
    let program = format!(
        "use std.decimal\nuse std.date\nmessage Row {{ {fields} }}\non Row(m) {{ reply m }}\n"
    );
    let job = |input: &str, output: &str| {
        format!(
            "[input.rows]\nfile = '{input}'\nas = 'Row'\nkeep-spaces = true\n[output.Row]\nfile = '{output}'\n"
        )
    };
    let desk = Desk::job("workbook_values", &program, &job("in.jsonl", "rows.xlsx"));
    let rows = r#"{"name": "=1+1", "count": 9007199254740993, "amount": 1234567890123456.789, "day": "1899-12-31", "at": "2030-01-31T08:00:00.000001Z", "is_paid": true, "rate": null, "tags": []}
{"name": " 007;\r\n\"x\"\\n_x000D_", "count": -5, "amount": 1.234, "day": "2030-01-31", "at": "2030-01-31T23:59:59.999Z", "is_paid": false, "rate": 0.1, "tags": [1, 2]}
{"name": "1.50", "count": 0, "amount": -0.000000000000000001, "day": "9999-12-31", "at": "2030-02-01T00:00:00Z", "is_paid": true, "rate": 1e300, "tags": [3]}
"#;
    desk.write("in.jsonl", rows);
    desk.must("run");
    desk.set(&job("rows.xlsx", "out.jsonl"));
    desk.must("run");
    assert_eq!(desk.text("out.jsonl"), rows);
}

#[test]
fn a_workbook_replaces_only_an_earlier_result_and_is_proved_by_the_history() {
    let desk = Desk::job(
        "workbook_history",
        SUMS,
        &format!("state = 'a.state'\n{INPUT}{OUTPUT}"),
    );
    desk.write("pay.csv", PAYMENTS);
    desk.must("run --new-state");
    desk.write("pay.csv", format!("{PAYMENTS}eve,4\n"));
    desk.must("run");
    desk.must("history verify");
    desk.write("pay.csv", "who,amount\nann,9\n");
    desk.must("run --recount");
    desk.must("history verify");
    assert_has(
        &desk
            .must("run main.pasc --trace totals.xlsx --as Pay --output bodies")
            .out,
        r#"{"who": "ann", "amount": 9}"#,
    );
    desk.set(&format!("{INPUT}{OUTPUT}columns = ['amount']"));
    desk.fails("run", 2, &["would be overwritten"]);
    desk.must("run --replace");
}

#[test]
fn a_text_that_no_cell_can_hold_fails_the_run() {
    let desk = Desk::job("workbook_long", SUMS, &format!("{INPUT}{OUTPUT}"));
    desk.write("pay.csv", format!("who,amount\n{},1\n", "x".repeat(32_768)));
    for line in ["run", "run --dry-run"] {
        desk.fails(line, 5, &["totals.xlsx cannot be written", "`who`"]);
    }
    assert!(!desk.has("totals.xlsx"));
}

/// The sheets May and June, whose rows are amounts that Ann has paid.
fn months(desk: &Desk, amounts: [&[i32]; 2]) {
    let mut book = rust_xlsxwriter::Workbook::new();
    for (name, amounts) in ["May", "June"].into_iter().zip(amounts) {
        let sheet = book.add_worksheet().set_name(name).unwrap();
        sheet.write_row(0, 0, ["who", "amount"]).unwrap();
        sheet
            .write_column(1, 0, amounts.iter().map(|_| "ann"))
            .unwrap();
        sheet.write_column(1, 1, amounts.iter().copied()).unwrap();
    }
    desk.write("book.xlsx", book.save_to_buffer().unwrap());
}

/// Each input has a name and a sheet.
fn with_sheets(inputs: &[(&str, &str)]) -> String {
    let inputs = inputs.iter().map(|(name, sheet)| {
        format!("[input.{name}]\nfile = 'book.xlsx'\nsheet = '{sheet}'\nas = 'Pay'\n")
    });
    format!(
        "state = 'a.state'\n{}[output.Total]\nfile = 'totals.csv'\n",
        String::from_iter(inputs)
    )
}

fn assert_total(desk: &Desk, total: i32) {
    assert_eq!(
        desk.text("totals.csv"),
        format!("who,amount\nann,{total}\n")
    );
    desk.must("history verify");
}

#[test]
fn each_sheet_counts_once_when_another_is_added_or_corrected() {
    let desk = Desk::job("workbook_two_sheets", SUMS, &with_sheets(&[("may", "May")]));
    months(&desk, [&[1, 2], &[10]]);
    desk.must("run --new-state");
    desk.set(&with_sheets(&[("may", "May"), ("june", "June")]));
    desk.must("run");
    assert_total(&desk, 13);
    desk.fails("run", 1, &["nothing new"]);
    months(&desk, [&[1, 2, 1000], &[110]]);
    desk.must("run --recount");
    assert_total(&desk, 1113);
}

#[test]
fn an_input_can_move_on_to_the_next_sheet() {
    let desk = Desk::job("workbook_next_sheet", SUMS, &with_sheets(&[("pay", "May")]));
    months(&desk, [&[1, 2], &[]]);
    desk.must("run --new-state");
    desk.set(&with_sheets(&[("pay", "June")]));
    months(&desk, [&[1, 2], &[10, 2]]);
    desk.fails("run", 1, &["was already counted"]);
    months(&desk, [&[1, 2], &[10]]);
    desk.must("run");
    assert_total(&desk, 13);
    desk.set(&with_sheets(&[("pay", "may")]));
    desk.fails("run", 1, &["nothing new"]);
}

#[test]
fn two_arrays_of_one_file_count_like_two_sheets() {
    let job = |inputs: &[(&str, &str)]| {
        with_sheets(inputs)
            .replace("sheet", "records")
            .replace("xlsx", "json")
    };
    let desk = Desk::job("two_arrays", SUMS, &job(&[("may", "may")]));
    desk.write(
        "book.json",
        r#"{"may": [{"who": "ann", "amount": 1}], "june": [{"who": "ann", "amount": 10}]}"#,
    );
    desk.must("run --new-state");
    desk.set(&job(&[("may", "may"), ("june", "june")]));
    desk.must("run");
    assert_total(&desk, 11);
    desk.fails("run", 1, &["nothing new"]);
}
