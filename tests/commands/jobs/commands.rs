//! Inputs that come from a command.
#![cfg(unix)]

use super::{Desk, OUTPUTS, PAYMENTS, SUMS, TOTALS};
use crate::common::assert_has;

fn with_script(desk: &Desk, top: &str, script: &str, further: &str) {
    let input = format!("[input.pay]\ncommand = ['sh', '-c', '{script}']\nas = 'Pay'\n{further}");
    desk.set(&format!("{top}\n{input}\n{OUTPUTS}"));
}

#[test]
fn only_a_command_that_succeeds_replaces_the_results() {
    let desk = Desk::sums("command_exit");
    with_script(&desk, "", "cat pay.csv", "");
    desk.must("run");
    assert_eq!(desk.text("totals.csv"), TOTALS);
    for (script, problem) in [
        (
            "head -n 2 pay.csv; exit 3",
            "`sh` has failed (exit status: 3)",
        ),
        (
            "head -n 2 pay.csv; kill -9 $$",
            "`sh` has failed (signal: 9",
        ),
        (
            "head -n 2 pay.csv; exec >&-; sleep 0.2; exit 1",
            "has failed",
        ),
        ("exit 1", "has failed"),
    ] {
        for (top, options) in [
            ("", ""),
            ("", "--mode plain"),
            ("", "--two-cores=false"),
            ("state = 'a.state'", "--new-state"),
        ] {
            with_script(&desk, top, script, "");
            desk.fails(&format!("run {options}"), 5, &["<pay>", problem]);
            assert_eq!(desk.text("totals.csv"), TOTALS);
        }
    }
    desk.set(&format!(
        "[input.pay]\ncommand = ['no-such-program']\nas = 'Pay'\n{OUTPUTS}"
    ));
    desk.fails("run", 5, &["`no-such-program` cannot be started"]);
    desk.assert_no_draft();
}

#[test]
fn a_timeout_ends_a_command_that_hangs_or_never_stops_printing() {
    let desk = Desk::sums("command_timeout");
    for script in [
        "cat pay.csv; exec sleep 600",
        "cat pay.csv; exec sleep 600 >&-",
        "cat pay.csv; exec yes ann,1",
    ] {
        with_script(&desk, "", script, "timeout = '300ms'");
        desk.fails(
            "run",
            5,
            &["has not finished within its `timeout` of 300ms"],
        );
        assert!(!desk.has("totals.csv"));
    }
}

#[test]
fn no_other_command_of_pasc_starts_it() {
    let desk = Desk::sums("command_others");
    with_script(
        &desk,
        "",
        "touch started; cat pay.csv",
        "[test.own]\ninput = 'pay.csv'",
    );
    for line in ["check", "test --accept", "run --input pay=pay.csv"] {
        desk.must(line);
    }
    desk.fails("profile", 5, &["only `pasc run` starts a command"]);
    with_script(&desk, "", "touch started; cat pay.csv", "[test.own]");
    assert_has(&desk.pasc("test").err, "give it a file for this input");
    assert!(!desk.has("started"));
}

#[test]
fn no_shell_reads_its_words() {
    let desk = Desk::job(
        "command_words",
        SUMS,
        &format!("[input.pay]\ncommand = ['cat', '$x; *.csv']\nas = 'Pay'\n{OUTPUTS}"),
    );
    desk.write("$x; *.csv", PAYMENTS);
    desk.must("run");
    assert_eq!(desk.text("totals.csv"), TOTALS);
    for (keys, problem) in [
        ("command = 'cat pay.csv'", "write a list of words"),
        ("command = []", "write a list of words"),
        ("command = ['cat']\nfile = 'a.csv'", "but not both"),
        ("file = 'a.csv'\ntimeout = '1s'", "needs a `command`"),
    ] {
        desk.set(&format!("[input.pay]\n{keys}\nas = 'Pay'"));
        desk.fails("check", 2, &[problem]);
    }
}

#[test]
fn a_history_keeps_its_output_and_never_starts_it_again() {
    let desk = Desk::sums("command_history");
    with_script(
        &desk,
        "state = 'a.state'",
        "echo >>starts; cat pay.csv",
        "overlap = 'skip'",
    );
    desk.must("run --new-state");
    desk.write("pay.csv", format!("{PAYMENTS}eve,4\n"));
    desk.must("run --recount=all");
    assert_eq!(desk.text("totals.csv"), format!("{TOTALS}eve,4.00\n"));
    desk.must("history verify");
    assert_eq!(desk.text("starts"), "\n\n");
}

#[test]
fn a_history_writes_out_what_each_of_two_commands_has_printed() {
    let desk = Desk::sums("command_two");
    desk.write("more.csv", "who,amount\neve,4\n");
    with_script(
        &desk,
        "state = 'a.state'",
        "cat pay.csv",
        "[input.more]\ncommand = ['cat', 'more.csv']\nas = 'Pay'",
    );
    desk.must("run --new-state");
    desk.must("history show 1 --to old");
    assert_eq!(desk.text("old/inputs/stdin-1"), PAYMENTS);
    assert_eq!(desk.text("old/inputs/more/stdin-1"), desk.text("more.csv"));
}
