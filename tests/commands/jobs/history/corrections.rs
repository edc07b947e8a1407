//! `pasc run --recount`, and the doubt that leads to it.

use super::*;

#[test]
fn a_corrected_file_counts_with_the_table_of_its_day() {
    let desk = Desk::shop("correct");
    desk.changes_nothing("run --recount", 1, &["nothing to recount"]);
    desk.order(2, 20);
    desk.order(4, 1000);
    desk.changes_nothing("run", 1, &["add `--recount`"]);
    desk.changes_nothing("run --recount --dry-run", 0, &["3,321", "3,341"]);
    assert_has(
        &desk.must("run --recount").err,
        "run 2 gets the corrected in/2.csv",
    );
    desk.assert_books(3341);
    assert_has(&desk.must("history show 2").out, "before a correction");
    desk.must("history show 3 --entry 3 --to before");
    assert_has(&desk.text("before/totals.csv"), "3,321");
}

#[test]
fn a_recount_and_an_undo_can_be_taken_back() {
    let desk = Desk::shop("back");
    desk.order(2, 20);
    assert_has(
        &desk.must("run --recount").err,
        "`pasc history rebuild --entry 3`",
    );
    desk.must("history undo");
    for (entry, cents) in [(4, 341), (3, 321)] {
        desk.must(&format!("history rebuild --entry {entry}"));
        desk.assert_books(cents);
    }
    desk.changes_nothing("run", 1, &["in/2.csv has changed"]);
}

#[test]
fn a_result_is_never_silently_out_of_date() {
    let desk = Desk::shop("outdated");
    desk.set(&format!("allow = ['nothing-new']\n{SHOP_JOB}"));
    let follow = |line: &str, cause: &str, cents: u64| {
        let error = desk
            .changes_nothing(line, 1, &[cause, "outdated-result"])
            .err;
        let (_, advice) = error.split_once("use `pasc ").unwrap();
        desk.must(advice.split('`').next().unwrap());
        desk.assert_books(cents);
        desk.changes_nothing(line, 0, &[]);
    };
    desk.write("main.pasc", format!("// Only a comment is new.\n{SHOP}"));
    desk.changes_nothing("run", 0, &[]);
    desk.price("prices.csv", 4);
    follow("run", "the table prices.csv", 421);
    follow("run --param fee=1000", "the parameter `fee`", 1421);
    desk.write(
        "main.pasc",
        SHOP.replace("factor: int = 1", "factor: int = 2"),
    );
    follow("run --param fee=1000", "the program", 1842);
}

#[test]
fn a_recount_raises_the_doubts_that_its_run_did_not_allow() {
    let desk = Desk::shop("doubts");
    desk.write("in/2.csv", "id,item,count\n2,tea,20\n5,tea,many\n");
    desk.changes_nothing(
        "run --recount",
        5,
        &["run 2: ", "the recount has changed nothing"],
    );
    desk.must("run --recount --allow malformed");
    desk.assert_books(341);
    desk.order(1, 2);
    desk.must("run --recount");
    desk.assert_books(342);
}

#[test]
fn a_removed_record_stays_known() {
    let desk = Desk::job(
        "history_removed",
        SUMS,
        &format!("{BOOKS}overlap = 'skip'\n{OUTPUTS}"),
    );
    desk.make_folder("in");
    desk.pay("in/1.csv", "ann,1\nann,200\nann,400");
    desk.must("run --new-state");
    desk.pay("in/1.csv", "ann,1\nann,2");
    desk.must("run --recount");
    desk.pay("in/2.csv", "ann,200\nann,400\nann,8");
    desk.must("run");
    assert_has(&desk.text("totals.csv"), "ann,11.00");
    desk.must("history verify");
}

#[test]
fn an_export_that_was_saved_under_a_wrong_name_can_count_under_its_own() {
    let desk = Desk::job("history_misnamed", SUMS, &format!("{BOOKS}{OUTPUTS}"));
    desk.make_folder("in");
    desk.pay("in/1.csv", "ann,200\nann,400");
    desk.must("run --new-state");
    desk.pay("in/1.csv", "ann,1");
    desk.must("run --recount");
    desk.pay("in/2.csv", "ann,200\nann,400\nann,8");
    desk.changes_nothing("run", 1, &["by mistake, add `--count in/2.csv` once"]);
    desk.must("run --count in/2.csv");
    assert_has(&desk.text("totals.csv"), "ann,609.00");
    desk.must("history verify");
}

#[test]
fn a_record_with_a_known_key_is_corrected_in_its_first_file() {
    for corrected in ["ann,1\nbob,4", "ann,1"] {
        let desk = Desk::job(
            "history_key",
            SUMS,
            &format!("{BOOKS}key = 'who'\n{OUTPUTS}"),
        );
        desk.make_folder("in");
        desk.pay("in/1.csv", "ann,1\nbob,2");
        desk.must("run --new-state");
        desk.pay("in/2.csv", "bob,4\neve,8");
        desk.changes_nothing("run", 1, &["correct or remove it in the earlier file"]);
        desk.pay("in/1.csv", corrected);
        desk.must("run --recount");
        assert_eq!(
            desk.text("totals.csv"),
            "who,amount\nann,1.00\nbob,4.00\neve,8.00\n"
        );
    }
}

#[test]
fn a_record_can_move_to_an_earlier_or_a_later_file() {
    for key in ["", "key = 'id'\n"] {
        for (first, second, cents) in [
            ("1,tea,1\n2,tea,10\n", "", 311),
            ("", "2,tea,10\n1,tea,1\n", 322),
        ] {
            let desk = Desk::shop("moved");
            desk.set(&format!("{SHOP_JOB}{key}"));
            desk.write("in/1.csv", format!("id,item,count\n{first}"));
            desk.write("in/2.csv", format!("id,item,count\n{second}"));
            desk.must("run --recount");
            desk.assert_books(cents);
            desk.changes_nothing("run", 1, &["nothing new"]);
        }
    }
}

#[test]
fn a_new_program_also_gets_the_corrected_and_the_new_files() {
    let desk = Desk::shop("all");
    desk.write(
        "main.pasc",
        SHOP.replace("factor: int = 1", "factor: int = 2"),
    );
    desk.order(2, 20);
    desk.order(4, 1000);
    desk.must("run --recount=all");
    desk.assert_books(6682);

    desk.set(&format!("{SHOP_JOB}[param]\nfee = 1\n"));
    assert_has(
        &desk.must("run --recount=all").err,
        "--in-run 4 --param fee=1",
    );
}

#[test]
fn a_recount_writes_a_result_under_its_present_name() {
    let desk = Desk::shop("renamed");
    desk.set(&SHOP_JOB.replace("totals.csv", "sums.csv"));
    desk.order(2, 20);
    desk.must("run --recount");
    assert_has(&desk.text("sums.csv"), "3,341");
    desk.remove("sums.csv");
    assert_has(
        &desk.must("history verify").out,
        "missing, and so were not checked: sums.csv",
    );
}

#[test]
fn a_numbered_result_is_listed_but_never_replaced() {
    let desk = Desk::books("numbered_recount");
    desk.set(&format!(
        "{BOOKS}{}",
        OUTPUTS.replace("totals.csv", "totals-{run}.csv")
    ));
    desk.pay("in/2.csv", "bob,100");
    desk.must("run");
    desk.pay("in/2.csv", "bob,1");
    assert_has(
        &desk.must("run --recount").err,
        "totals-0002.csv would now differ",
    );
    assert_has(&desk.text("totals-0002.csv"), "bob,102.00");
    assert_has(&desk.must("history verify").out, "out of date");
    desk.must("history show 2 --to new");
    assert_has(&desk.text("new/totals-0002.csv"), "bob,3.00");
}

#[test]
fn tables_and_files_that_are_gone_are_corrected_only_by_name() {
    let desk = Desk::shop("named");
    desk.price("fixed.csv", 5);
    desk.changes_nothing(
        "run --recount --in-run 2",
        2,
        &["say what `--in-run` is to correct"],
    );
    desk.must("run --recount --in-run 1-2 --input prices=fixed.csv");
    desk.assert_books(355);
    desk.remove("in/1.csv");
    desk.write("fixed.csv", "id,item,count\n1,tea,2\n");
    desk.changes_nothing(
        "run --recount --in-run 1-2 --input orders=fixed.csv",
        2,
        &["must name one run"],
    );
    desk.must("run --recount --in-run 1 --input orders=fixed.csv");
    desk.assert_books(360);
    desk.changes_nothing(
        "run --recount --in-run 1 --input orders=fixed.csv",
        0,
        &["already"],
    );
}

#[test]
#[ignore = "second tier: needs ptrace"]
fn faults_give_no_wrong_recount_or_verdict() {
    let desk = Desk::shop("campaign");
    desk.order(2, 20);
    for command in ["--recount", "history verify"] {
        let line = format!("inject --level run --samples 100 -- {command}");
        desk.changes_nothing(&line, 0, &["no line was wrong"]);
    }
}
