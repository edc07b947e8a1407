//! The history of a job: listing, proving, correcting, taking back and forgetting its runs.

mod corrections;
mod damage;
mod interruptions;
mod model;

use super::state::BOOKS;
use super::*;
use crate::common::copy_folder;

/// Each order costs its price times `factor`, plus the fee.
const SHOP: &str = r#"param fee: int = 0
const factor: int = 1
message Price { item: text, cents: int }
message Order { id: int, item: text, count: int }
message Books { rows: int, cents: int }
state { prices: map<text, int>, rows: int = 0, cents: int = 0 }
on Price(m) { prices[m.item] = m.cents }
on Order(m) { rows += 1; cents += m.count * prices[m.item] * factor + fee }
on end { send "report", Books { rows, cents } }
"#;
/// Ends with the keys of the input `orders`.
const SHOP_JOB: &str = "state = 'books.state'\n[output.Books]\nfile = 'totals.csv'\n\
    [input.prices]\nfile = 'prices.csv'\nas = 'Price'\nrepeats = true\n[input.orders]\nfile = 'in/*'\nas = 'Order'\n";

impl Desk {
    /// After three runs. On day N, tea costs N, and `in/N.csv` orders 1, 10 or 100 of it, which makes 321.
    fn shop(name: &str) -> Desk {
        let desk = Desk::job(&format!("history_{name}"), SHOP, SHOP_JOB);
        desk.make_folder("in");
        for (day, count) in [(1, 1), (2, 10), (3, 100)] {
            desk.price("prices.csv", day);
            desk.order(day, count);
            desk.must(if day == 1 { "run --new-state" } else { "run" });
        }
        desk
    }

    fn price(&self, file: &str, cents: u64) {
        self.write(file, format!("item,cents\ntea,{cents}\n"));
    }

    fn order(&self, day: u64, count: u64) {
        self.write(
            &format!("in/{day}.csv"),
            format!("id,item,count\n{day},tea,{count}\n"),
        );
    }

    /// The total in the result.
    fn cents(&self) -> u64 {
        let text = self.text("totals.csv");
        text.trim_end().rsplit(',').next().unwrap().parse().unwrap()
    }

    /// The total in the state, if there is one.
    fn saved_cents(&self) -> Option<u64> {
        let dump = self.pasc("dump books.state").out;
        let lines = dump
            .lines()
            .map(|line| line.parse::<serde_json::Value>().unwrap());
        lines
            .filter(|line| line["variable"] == "cents")
            .find_map(|line| line["value"].as_u64())
    }

    #[track_caller]
    fn assert_books(&self, cents: u64) {
        assert_eq!((self.cents(), self.saved_cents()), (cents, Some(cents)));
        assert_has(
            &self.must("history verify").out,
            "results that match: totals.csv",
        );
    }

    /// Replaces all its files by those of another.
    fn restore(&self, backup: &Desk) {
        std::fs::remove_dir_all(&self.0).unwrap();
        copy_folder(&backup.0, &self.0);
    }

    fn backup(&self) -> Desk {
        let backup = Desk::new(
            &format!("{}_backup", self.0.file_name().unwrap().display()),
            "",
        );
        backup.restore(self);
        backup
    }
}

#[test]
fn the_history_says_what_each_run_has_read_and_written() {
    use sha2::Digest;
    let desk = Desk::shop("list");
    let list = desk.must("history").out;
    assert_has(&list, "run 2: 1 record from in/2.csv");
    assert_has(&list, "books.history keeps runs 1 to 3, and takes ");
    let prices = "item,cents\ntea,2\n";
    let shown = desk.must("history show 2").out;
    assert_has(
        &shown,
        &pasc_traces::json::hex(&sha2::Sha256::digest(prices)),
    );
    desk.fails("history show 4", 2, &["it keeps runs 1 to 3"]);

    for _ in 0..2 {
        desk.must("history show 2 --to run2");
    }
    assert_eq!(desk.text("run2/totals.csv"), "rows,cents\n2,21\n");
    assert_eq!(desk.text("run2/inputs/prices.csv"), prices);
    desk.changes_nothing("history show 1 --to .", 5, &["exists with other content"]);
}

#[test]
fn questions_cover_all_runs_with_their_own_tables() {
    let desk = Desk::shop("questions");
    desk.remove("in/2.csv");
    let changes = desk.changes_nothing("history --changes cents", 0, &[]).out;
    for part in ["in/1.csv:2", "0 -> 1", "run 2", "1 -> 21", "21 -> 321"] {
        assert_has(&changes, part);
    }
    assert_has(
        &desk.must("history --explain in/2.csv:2").out,
        "cents: 1 -> 21",
    );
    desk.fails(
        "history --explain in/9.csv:2",
        2,
        &["no kept run has an answer"],
    );
}

#[test]
fn a_copy_of_the_history_proves_the_books_without_inputs_or_program() {
    let desk = Desk::shop("proof");
    let verdict = desk.must("history verify").out;
    let digest = verdict.trim_end().rsplit(' ').next().unwrap();
    let fork = desk.backup();
    for name in ["in/1.csv", "prices.csv", "main.pasc"] {
        fork.remove(name);
    }
    assert_eq!(fork.must("history verify").out, verdict);
    fork.write("totals.csv", "rows,cents\n3,999\n");
    fork.fails("history verify", 1, &["totals.csv is not what run 3 wrote"]);

    desk.must("history undo");
    assert_has(
        &desk.must(&format!("history verify --digest {digest}")).out,
        "entry 3 has the given digest",
    );
    let other = Desk::books("other_proof");
    other.fails(
        &format!("history verify --digest {digest}"),
        1,
        &["does not continue"],
    );
}

#[test]
fn undo_can_be_repeated_and_the_next_run_needs_the_content_again() {
    let desk = Desk::job(
        "history_undo",
        SUMS,
        &format!("{BOOKS}reuses-name = true\n{OUTPUTS}"),
    );
    desk.make_folder("in");
    for (line, row) in [
        ("run --new-state", "ann,1"),
        ("run", "ann,2"),
        ("run", "ann,4"),
    ] {
        desk.pay("in/export.csv", row);
        desk.must(line);
    }
    desk.changes_nothing("history undo 2", 1, &["that is run 3"]);
    assert_has(
        &desk.must("history undo 3").err,
        "out of date until the next run: totals.csv",
    );
    desk.must("history undo");
    desk.changes_nothing(
        "run",
        1,
        &["run 2 was taken back", "pasc history show 2 --to FOLDER"],
    );
    desk.must("history show 2 --to run2");
    desk.copy("run2/inputs/in/export.csv", "in/earlier.csv");
    desk.must("run");
    assert_has(&desk.text("totals.csv"), "ann,7.00");

    desk.must("history undo");
    desk.must("history undo");
    desk.changes_nothing("history undo", 1, &["no run to take back"]);
    desk.remove("in/earlier.csv");
    desk.must("run --allow missing-file");
    assert_has(&desk.text("totals.csv"), "ann,4.00");
    desk.must("history verify");
}

#[test]
fn forgetting_erases_the_copies_and_keeps_the_books() {
    let desk = Desk::shop("forget");
    let copies = || {
        desk.history_files()
            .iter()
            .filter(|name| name.ends_with(".gz"))
            .count()
    };
    assert_eq!(copies(), 7);
    desk.changes_nothing("history forget 5", 2, &["there is no run 5"]);
    assert_has(&desk.must("history forget 3").err, "now keeps run 3");
    assert_eq!(copies(), 4, "the start, the program, and two files");
    desk.assert_books(321);
    desk.order(2, 20);
    desk.changes_nothing("run --recount", 1, &["put the file back as it was"]);
    desk.order(2, 10);
    desk.changes_nothing("run --recount=all", 1, &["`--recount=kept`"]);
    desk.changes_nothing("history rebuild --entry 2", 2, &["has forgotten"]);

    desk.set(&format!("keep-history = '1d'\n{SHOP_JOB}"));
    desk.order(4, 1000);
    desk.must("run");
    assert_has(&desk.must("history").out, "keeps runs 3 to 4");
    desk.set(&format!("keep-history = '0s'\n{SHOP_JOB}"));
    desk.order(5, 10_000);
    desk.must("run");
    assert_eq!(copies(), 1);
    desk.remove("books.state");
    desk.must("history rebuild");
    assert_eq!(desk.saved_cents(), Some(33_321));
}
