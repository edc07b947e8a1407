//! Totals, balances and remarks among the rows of a file, and payments that only resemble them.

use super::doubts::{TABLE, assert_clean, assert_doubt, files, read, with_footer};
use pasc_job::read::Files;
use pasc_traces::doubt::Cause;
use pasc_traces::random::Random;

#[test]
fn a_line_of_totals_needs_two_signs() {
    for (end, footer) in [
        ("Total,,1,\n", "Total"),
        (",Account total,608.35,\nBalance,,700,\n", "'Account total'"),
        (",,608.35,\n", ",,"),
    ] {
        let text = format!("{TABLE}{end}");
        assert_doubt(
            files(&[&text]),
            Cause::TotalsRow,
            &format!("`--footer {footer}`"),
        );
        assert_clean(with_footer(&text, footer.trim_matches('\'')), 3);
    }
    for end in [
        "2030-01-05,Total,45,d\n",
        "2030-01-05,Total,45,\n",
        "2030-01-05,Savings,608.35,d\n",
        "2030-01-05,Savings,608.35,\n2030-01-06,Shop,1,\n",
        "2030-01-05,Refund,-608.35,d\n2030-01-06,,0,\n",
        &format!(
            "2030-01-05,Total,608.36,d\n{}",
            "2030-01-06,Shop,1,e\n".repeat(5)
        ),
    ] {
        assert_clean(
            files(&[format!("{TABLE}{end}")]),
            3 + end.lines().count() as u64,
        );
    }
}

#[test]
fn totals_are_found_anywhere_and_in_other_forms() {
    let many = "e,1\n".repeat(9);
    for (rows, line) in [
        (format!("a,4\nb,7\nSubtotal,11\n{many}"), 4),
        (format!("a,4\nTotal a,4\n{many}Total e,9\nTotal,13\n"), 13),
        (format!("Total,9\n{many}"), 2),
        ("a,0.17\nb,0.17\nc,0.67\nTotal,1.00\n".to_owned(), 5),
        ("a,4\nb,7\nИТОГО,11\n".to_owned(), 4),
    ] {
        let table = files(&[format!("payee,amount\n{rows}")]);
        assert_doubt(table, Cause::TotalsRow, &format!("stdin:{line}:"));
    }
    assert_clean(files(&[format!("payee,amount\nTotal,8\n{many}")]), 10);
    let shop = "payee,day,note,amount\na,2030-01-02,x,5\nTotal Fuel,2030-01-03,,60\n";
    assert_clean(files(&[shop]), 2);
}

#[test]
fn sums_in_two_columns_need_no_label() {
    let orders = |rows: &str| {
        let mut files = files(&[format!("payee,count,price\n{rows}")]);
        files.options.message = Some("Item".to_owned());
        files
    };
    let summed = orders("a,1,5\nb,2,3\nc,4,9\nEverything,7,17\n");
    assert_doubt(summed, Cause::TotalsRow, "stdin:5:");
    assert_clean(orders("a,1,1\nb,2,2\nc,3,3\nd,6,6\n"), 4);
    assert_clean(orders("a,1,5\nb,2,3\nc,4,9\nd,7,2\n"), 4);
}

fn skipping(text: &str, marker: &str) -> Files {
    let mut files = files(&[text]);
    files.options.table.skipped_rows = vec![marker.to_owned()];
    files
}

#[test]
fn the_advice_leaves_out_exactly_the_odd_row() {
    let (header, rows) = TABLE.split_once('\n').unwrap();
    let long = "2030-01-05,Shop,1.5,x\n".repeat(90);
    for (above, odd, below, cause, marker) in [
        (
            "",
            "Opening balance,,5000,\n",
            rows,
            Cause::TotalsRow,
            "Opening balance",
        ),
        (
            "",
            "Avaava 1.1.2030,,5000,\n",
            rows,
            Cause::UndatedRow,
            "Avaava",
        ),
        (
            "",
            "2030-01-01,Saldo anterior,5000,\n",
            rows,
            Cause::TotalsRow,
            "payee=Saldo anterior",
        ),
        (
            &long,
            ",Moved over,140,x\n",
            rows,
            Cause::UndatedRow,
            "Moved over",
        ),
        (
            rows,
            "2030-01-31,TOTAL,608.35,d\n",
            "",
            Cause::TotalsRow,
            "payee=TOTAL",
        ),
        (
            rows,
            "2030-01-31,Total January,608.35,d\n",
            &long,
            Cause::TotalsRow,
            "payee=Total January",
        ),
    ] {
        let text = format!("{header}\n{above}{odd}{below}");
        assert_doubt(files(&[&text]), cause, marker);
        assert_clean(skipping(&text, marker), text.lines().count() as u64 - 2);
    }
    let shops = "payee,day,amount\nTotal,2030-01-02,5\nTotal Wine,2030-01-03,7\nTotal,,12\n";
    assert_clean(skipping(shops, "Total"), 2);
}

#[test]
fn a_pending_payment_stays_although_it_starts_like_a_marker() {
    let pending = format!("{TABLE},Total Wine,45,x\n");
    assert_doubt(
        skipping(&pending, "Total"),
        Cause::UndatedRow,
        "if it is not one",
    );
    assert_clean(skipping(&pending, ",Total"), 3);
    let (_, doubts) = read(with_footer(&pending, "Total")).unwrap();
    assert!(doubts.iter().any(|doubt| doubt.cause == Cause::CutOff));
}

#[test]
fn balances_with_a_date_are_found_at_both_ends() {
    let payments = "2030-01-14,Shop,-12.50\n2030-01-15,Rent,-800\n2030-01-16,Pay,2000.10\n";
    for (opening, closing) in [
        ("Opening balance", "Closing balance"),
        ("Previous balance", "New balance"),
        ("Brought forward", "Carried forward"),
        ("Balance b/f", "Balance c/f"),
    ] {
        let ends = [(opening, "5000"), (closing, "6187.60")];
        for [(first, above), (last, below)] in [ends, [ends[1], ends[0]]] {
            let text = format!(
                "day,payee,amount\n2030-01-01,{first},{above}\n{payments}2030-01-31,{last},{below}\n"
            );
            for label in [first, last] {
                assert_doubt(files(&[&text]), Cause::TotalsRow, &format!("payee={label}"));
            }
            let mut files = with_footer(&text, &format!("payee={last}"));
            files.options.table.skipped_rows = vec![format!("payee={first}")];
            assert_clean(files, 3);
        }
    }
    let invoice = "day,payee,amount\n2030-01-01,Deposit,50\n2030-01-09,Balance,450\n";
    assert_clean(files(&[invoice]), 2);
}

#[test]
fn a_payment_with_the_label_of_the_footer_is_not_dropped() {
    let text = format!("{TABLE}2030-01-05,Total,45,fuel\n2030-01-31,Total,653.35,d\n");
    assert_doubt(
        with_footer(&text, "payee=Total"),
        Cause::SkippedTable,
        "stdin:6:",
    );
}

#[test]
fn a_row_without_the_id_or_date_of_all_others_is_a_doubt() {
    let numbered = "Order No,payee,amount\n1,a,5\n2,b,7\n3,c,1\n";
    assert_doubt(
        files(&[format!("{numbered},Kaikki,40\n")]),
        Cause::UndatedRow,
        "stdin:5:",
    );
    let invoices = |ends: &[&str]| {
        let rows = ends
            .iter()
            .zip(30..)
            .map(|(end, amount)| format!("a,{amount},{end}\n"));
        files(&[format!("payee,amount,paid\n{}", String::from_iter(rows))])
    };
    let entries = |ids: &[&str]| {
        let rows = ids
            .iter()
            .zip(30..)
            .map(|(id, amount)| format!("2030-01-02,a,{amount},{id}\n"));
        files(&[format!(
            "day,payee,amount,Entry No.\n{}",
            String::from_iter(rows)
        )])
    };
    assert_doubt(
        entries(&["", "7", "8", "9", "", ""]),
        Cause::UndatedRow,
        "stdin:2:",
    );
    assert_clean(entries(&["", "7", "8", "9", "", "10", ""]), 7);
    assert_clean(entries(&["", "7", "8", "9"]), 4);
    let day = "2030-01-02";
    assert_doubt(
        invoices(&[day, day, day, ""]),
        Cause::UndatedRow,
        "stdin:5:",
    );
    assert_clean(invoices(&[day, "", day, day, "", day]), 6);
    assert_clean(
        files(&["id,payee,amount,paid\n1,a,5,2030-01-02\n2,b,7,2030-01-02\n3,c,1,\n"]),
        3,
    );
    assert_clean(
        files(&[format!("{TABLE}2030-01-05 as of 2030-01-04,Bank,1,d\n")]),
        4,
    );
}

#[test]
fn a_last_row_that_starts_with_a_label_needs_no_sum() {
    for label in ["Total", "Total (incl. VAT)", "Grand total:", "Summe"] {
        let table = format!("payee,amount\na,100\nb,200\n{label},357\n");
        assert_doubt(files(&[table]), Cause::TotalsRow, "stdin:4:");
    }
    assert_clean(files(&["payee,amount\na,100\nb,200\nTotal Wine,357\n"]), 3);
}

#[test]
fn json_has_lines_of_totals_too() {
    let events = |last: &str, amount: u64| {
        let rows = [("a", 100), ("b", 250), (last, amount), ("c", 1)];
        files(&[rows
            .map(|(payee, amount)| format!("{{\"payee\": \"{payee}\", \"amount\": {amount}}}\n"))
            .concat()])
    };
    assert_doubt(events("Subtotal", 350), Cause::TotalsRow, "stdin:3:");
    assert_clean(events("Total Wine", 351), 4);
}

/// Short tables with round amounts and small counts have many sums by chance.
fn export(random: &mut Random) -> (String, &'static str) {
    let payees = [
        "Total Wine",
        "Dim Sum",
        "New Balance",
        "Acme Total Bond Index",
        "Grocer",
        "Rent",
        "Cafe",
        "Baker",
        "Employer",
        "Kiosk",
        "Railway",
        "Library",
        "Garage",
        "Dentist",
        "Cinema",
    ];
    let (header, message) = random.pick(&[
        ("day,payee,amount,note", "Row"),
        ("payee,note,day,amount", "Row"),
        ("id,payee,amount", "Row"),
        ("day,payee,count,price", "Item"),
    ]);
    let mut text = format!("{header}\n");
    let most = random.pick(&[8, 60]);
    let has_round_amounts = random.below(4) == 0;
    for row in 0..=random.below(most) {
        let cells = header.split(',').map(|column| match column {
            "day" => format!("2030-01-{:02}", 1 + row / 3),
            "id" => (row + 1).to_string(),
            "payee" => random.pick(&payees).to_owned(),
            "note" => random.pick(&["card", "card", "cash", ""]).to_owned(),
            "count" => (1 + random.below(4)).to_string(),
            _ if has_round_amounts => (10 * (1 + random.below(20))).to_string(),
            _ => format!(
                "{}.{:02}",
                random.below(300) as i64 - 100,
                random.below(100)
            ),
        });
        text += &(Vec::from_iter(cells).join(",") + "\n");
    }
    (text, message)
}

#[test]
fn right_exports_hardly_ever_raise_a_doubt() {
    let alarms = Vec::from_iter((0..10_000).filter_map(|seed| {
        let (text, message) = export(&mut Random(seed));
        let mut files = files(&[&text]);
        files.options.message = Some(message.to_owned());
        let (_, doubts) = read(files).unwrap();
        Some(format!("{text}{}\n", doubts.first()?.text()))
    }));
    assert!(
        alarms.len() <= 2,
        "{} false alarms:\n{}",
        alarms.len(),
        alarms[..alarms.len().min(8)].concat()
    );
}
