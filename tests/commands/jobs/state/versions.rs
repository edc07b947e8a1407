//! The program, its parameters and pasc itself change, and the state goes on.

use super::*;
use crate::common::{copy_folder, folder, root};

/// `examples/daily` for five days, with everything that can go wrong on the way.
#[test]
fn five_days_of_books() {
    let desk = Desk(folder("job_state_five_days"));
    copy_folder(&root().join("examples/daily"), &desk.0);
    let day = |name: &str, rows: &str| {
        desk.write(
            &format!("exports/{name}.csv"),
            format!(
                "Account,Amount,Booked\n{}",
                rows.replace('\n', &format!(",{name}\n"))
            ),
        )
    };
    desk.must("run --new-state --trace exports/2030-01-02.csv");
    desk.must("run");
    desk.copy("exports/2030-01-03.csv", "again.csv");
    desk.changes_nothing("run --trace again.csv", 1, &["copied-file"]);

    day("2030-01-04", "shop,-1\nshop,-1\n");
    let mut killed = super::super::commit::waiting_run(&desk, ".books.state.pasc-new");
    killed.kill().unwrap();
    killed.wait().unwrap();
    desk.must("run");
    assert_eq!(
        desk.text("balances.csv"),
        "account,balance\ncafe,100.01\nkiosk,12.00\nshop,-26.00\n"
    );

    let program = desk.text("daily.pasc");
    let (program, _) = program.split_once("test ").unwrap();
    let program = program
        .replace("= 1.50", "= 2.00")
        .replace("balance: Decimal }", "balance: Decimal, fees: int }")
        .replace("state {", "state {\n    fees: map<text, int>")
        .replace(
            "balance -= fee",
            "balance -= fee; fees[m.account] = fees.get_or(m.account, 0) + 1",
        )
        .replace(
            "{ account, balance }",
            "{ account, balance, fees: fees.get_or(account, 0) }",
        );
    desk.write("daily.pasc", program);
    day("2030-01-05", "kiosk,-13\n");
    assert_has(
        &desk.must("run").err,
        "the parameter `fee` is now 2; in the last run, it was 1.5",
    );

    day("2030-01-06", "kiosk,-1\ncafe,twelve\nshop,30\n");
    desk.changes_nothing("run", 5, &["2030-01-06.csv:3"]);
    day("2030-01-06", "kiosk,-1\ncafe,12\nshop,30\n");
    desk.must("run");
    assert_eq!(
        desk.text("balances.csv"),
        "account,balance,fees\ncafe,112.01,0\nkiosk,-6.00,2\nshop,4.00,0\n"
    );
}

#[test]
fn a_changed_program_needs_a_migration_where_a_service_would() {
    let desk = Desk::books("migration");
    desk.pay("in/2.csv", "bob,1");
    let renamed = SUMS
        .replace("rows: int = 0", "lines: int = 0")
        .replace("rows += 1", "lines += 1")
        .replace("{ rows }", "{ rows: lines }");
    desk.write("main.pasc", &renamed);
    desk.changes_nothing(
        "run",
        5,
        &["main.pasc cannot take over books.state", "`rows`"],
    );

    let migrated = |value: &str| {
        format!(
            "{renamed}drop rows\nrecord Old {{ rows: int }}\nmigration 1 rename(old: Old) {{ lines = {value} }}\n"
        )
    };
    desk.write("main.pasc", migrated("1 / (old.rows - 3)"));
    desk.changes_nothing("run", 3, &["division by zero"]);
    desk.write("main.pasc", migrated("old.rows"));
    desk.changes_nothing("run --dry-run", 0, &["ran `migration 1 rename`"]);
    desk.must("run");
    desk.pay("in/3.csv", "bob,4");
    assert!(!desk.must("run").err.contains("migration"));
    assert_eq!(desk.text("out/count.jsonl"), "{\"rows\": 5}\n");

    desk.pay("in/4.csv", "bob,3");
    desk.write("main.pasc", SUMS);
    let ran = desk.changes_nothing("run", 5, &["undo the runs of that version"]);
    assert!(!ran.err.contains("--force-rollback"));
    desk.must("history undo");
    desk.must("history undo");
    desk.must("run");
    assert_eq!(desk.rows(), 6);
}

/// `format-1.state` is that of [`Desk::books`]. Never write it again.
fn first_format(name: &str) -> Desk {
    let desk = Desk::books(name);
    desk.write("books.state", include_bytes!("format-1.state"));
    desk.remove_history();
    desk
}

#[test]
fn a_state_of_the_first_format_opens() {
    let desk = first_format("first_format");
    desk.pay("in/2.csv", "bob,1");
    assert_has(&desk.must("run").err, "skipped 1 file");
    assert_eq!(desk.text("totals.csv"), "who,amount\nann,1.80\nbob,3.00\n");
}

#[test]
fn a_state_of_the_first_format_learns_its_records() {
    let (grown, saved) = (format!("{PAYMENTS}eve,1\n"), PAYMENTS.replace('\n', "\r\n"));
    let newest_first = PAYMENTS.replace("amount\n", "amount\neve,1\n");
    for (file, text, rows) in [
        ("in/1.csv", PAYMENTS, 4),
        ("in/1.csv", &newest_first, 5),
        ("in/0.csv", &grown, 5),
        ("in/0.csv", &saved, 4),
    ] {
        let desk = first_format("first_format_records");
        desk.set(&format!("{BOOKS}overlap = 'skip'\n{OUTPUTS}"));
        desk.remove("in/1.csv");
        desk.write(file, text);
        desk.pay("in/2.csv", "bob,2\nbob,1");
        desk.must("run");
        assert_eq!(desk.rows(), rows, "{file}: {text}");
        desk.must("history verify");
    }
    let desk = first_format("first_format_gone");
    desk.pay("in/1.csv", "bob,1");
    desk.changes_nothing("run --allow changed-file", 1, &["has changed since run 1"]);
    desk.remove("in/1.csv");
    desk.pay("in/2.csv", "bob,1");
    desk.changes_nothing("run --dry-run --overlap skip", 1, &["unlearned-file"]);
    desk.changes_nothing("run", 1, &["unlearned-file", "in/1.csv of run 1"]);
    desk.must("run --dry-run --overlap count");
    desk.must("run --allow unlearned-file");
    desk.write("in/3.csv", PAYMENTS);
    desk.changes_nothing("run", 1, &["already counted"]);
    desk.remove("in/3.csv");
    desk.write("in/1.csv", PAYMENTS);
    desk.must("run");
    desk.remove("in/1.csv");
    desk.pay("in/4.csv", "bob,2");
    desk.changes_nothing("run", 1, &["already counted"]);
    desk.must("history verify");
}

#[test]
fn an_overlap_with_an_archived_file_of_the_first_format_does_not_count_twice() {
    let desk = first_format("first_format_archived");
    // This run saves nothing, so it learns nothing either.
    desk.must("run --allow nothing-new");
    desk.remove("in/1.csv");
    desk.pay("in/2.csv", "bob,2\nbob,1");
    desk.changes_nothing("run", 1, &["unlearned-file", "put back"]);
    desk.write("in/1.csv", PAYMENTS);
    desk.changes_nothing("run", 1, &["already counted"]);
    desk.set(&format!("{BOOKS}overlap = 'skip'\n{OUTPUTS}"));
    desk.must("run");
    assert_eq!(desk.rows(), 4);
}

#[test]
fn a_table_does_not_silently_drop_what_the_first_format_has_kept() {
    let desk = first_format("first_format_table");
    desk.write(
        "main.pasc",
        format!("{SUMS}message Day {{ who: text }}\non Day {{}}\n"),
    );
    let table = "[input.table]\nfile = 'table.csv'\nas = 'Pay'\nrepeats = true\n";
    desk.set(&format!(
        "{}{table}{OUTPUTS}",
        BOOKS.replace("'Pay'", "'Day'")
    ));
    desk.pay("table.csv", "ann,1");
    desk.pay("in/2.csv", "eve,1");
    desk.changes_nothing("run", 1, &["`totals`", "1 row", "dropped-entries"]);
    desk.pay("table.csv", "ann,1\nbob,1");
    desk.must("run");
    assert_eq!(desk.rows(), 2);
}
