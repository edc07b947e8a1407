//! Results that are workbooks. `tests/python/module.py` opens one with another library.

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
