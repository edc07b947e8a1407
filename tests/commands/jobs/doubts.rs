//! Each cause of doubt, and a near miss. `files/doubts.rs` has those that the readers raise.

use super::*;

const ROW: &str = "message Row { n: int }\nstate { total: int = 0 }\n";
const ADD: &str = "on Row(m) { total += m.n }\n";
const RISING: &str = "at,n\n2030-01-01,1\n2030-01-02,2\n";
const FALLING: &str = "at,n\n2030-01-02,2\n2030-01-01,1\n";
const LINE: &str = "{\"from\": \"a\", \"type\": \"Row\", \"body\": {\"n\": 1}}\n";

/// Handlers, a file, and options.
type Case<'a> = [&'a str; 3];

/// The verdict is the same for a named program, a job file and a test. `advice` is part of the message.
#[track_caller]
fn raises(cause: &str, advice: &str, case: Case, near_miss: Case) {
    let desk = Desk::job(
        &format!("doubt_{cause}"),
        "",
        "[input.rows]\nfile = 'input'\n",
    );
    let run = |command: &str, [handlers, file, options]: Case, more: &str| {
        desk.write("main.pasc", format!("{ROW}{handlers}"));
        desk.write("input", file);
        desk.pasc(&format!("{command} {options} {more}"))
    };
    let named = "run main.pasc --trace input --stats=json";
    let failed = run(named, case, "--allow wrong-checksum");
    assert!(matches!(failed.code, 1 | 3 | 5), "{}", failed.err);
    assert_has(&failed.err, &format!("`--allow {cause}`"));
    assert_has(&failed.err, advice);
    assert_has(&failed.out, &format!("\"doubts\":{{\"{cause}\":1}}"));

    // A test saves a runtime error or a refusal as expected, and has its own form of output.
    let test = "run main.pasc --trace input --expect saved.jsonl --accept";
    let is_testable = !["failed", "refused"].contains(&cause) && !case[2].contains("--output");
    for command in [named, "run"]
        .into_iter()
        .chain(is_testable.then_some(test))
    {
        desk.write("saved.jsonl", "");
        let ran = run(command, case, "");
        assert_eq!(ran.code, failed.code, "{command}: {}", ran.err);
        let allowed = run(command, case, &format!("--allow {cause}"));
        assert_eq!(allowed.code, 0, "{command}: {}", allowed.err);
        assert_has(&allowed.err, "warning: ");
        desk.write("saved.jsonl", "");
        let fine = run(command, near_miss, "");
        assert!(
            fine.code == 0 && !fine.out.contains("doubts") && !fine.err.contains("warning"),
            "{command}: {}",
            fine.err
        );
    }
}

#[test]
fn a_failed_record() {
    let caught = "on Row(m) { attempt { total += 1 / (m.n - 1) } else { total = 0 } }";
    let failing = "on Row(m) { total += 1 / (m.n - 1) }";
    raises(
        "failed",
        "division by zero",
        [failing, RISING, "--as Row"],
        [caught, RISING, "--as Row"],
    );
}

#[test]
fn a_refused_record() {
    let late = LINE.replace("{\"from", "{\"at\": 9, \"from")
        + &LINE.replace("{\"from", "{\"at\": 1, \"from");
    raises(
        "refused",
        "out of order",
        [ADD, &late, "--timers trace"],
        [ADD, &late, ""],
    );
}

#[test]
fn a_malformed_record() {
    let rows = "a,n\nx,1\ny,one\n";
    let passing = format!("{ADD}message Bad {{ line: int }}\non Bad(m) {{ reply m }}");
    raises(
        "malformed",
        "--malformed-as",
        [ADD, rows, "--as Row"],
        [&passing, rows, "--as Row --malformed-as Bad"],
    );
}

#[test]
fn a_record_without_a_handler() {
    let guarded = "on Row(m) when m.n > 5 { total += 1 }";
    raises(
        "no-handler",
        "add `on Row`",
        ["", RISING, "--as Row"],
        [guarded, RISING, "--as Row"],
    );
}

#[test]
fn an_undelivered_message() {
    let program = "on Row(m) { if m.n > 0 { send self, Row { n: 0 } } }";
    raises(
        "undelivered",
        "no line for 1 message",
        [program, LINE, "--timers trace"],
        [program, LINE, ""],
    );
}

#[test]
fn a_file_without_bytes() {
    raises(
        "empty-file",
        "input",
        [ADD, "", "--as Row"],
        [ADD, "at,n\n", "--as Row"],
    );
}

#[test]
fn a_late_record() {
    let options = "--as Row --time-field at";
    let program = "on Row(_) { total = now / 1d }";
    raises(
        "late",
        "`--order newest-first`",
        [program, FALLING, options],
        [ADD, FALLING, "--as Row"],
    );
}

#[test]
fn a_clock_without_times() {
    let helper = "proc stamp() { total = now / 1d }\n";
    let reading = format!("{helper}on Row(_) {{ stamp() }}");
    let elsewhere = format!("{helper}{ADD}message Other {{}}\non Other(_) {{ stamp() }}");
    raises(
        "no-time",
        "--time-field",
        [&reading, RISING, "--as Row"],
        [&elsewhere, RISING, "--as Row"],
    );
}

#[test]
fn a_pending_timer() {
    let options = "--as Row --time-field at --advance 1d";
    let program = "timer week\non Row(_) { set week in 7d }\non timer week { total = 1 }\n";
    let cancelling = format!("{program}on end {{ cancel week }}");
    raises(
        "pending-timer",
        "`week` was due in 6d",
        [program, RISING, options],
        [&cancelling, RISING, options],
    );
}

#[test]
fn equal_times_against_the_order() {
    let options = "--as Row --time-field at --order time";
    let tied = format!("{FALLING}2030-01-01,0\n");
    raises(
        "wrong-order",
        "`--order newest-first`",
        [ADD, &tied, options],
        [ADD, FALLING, options],
    );
}

#[test]
fn a_caught_limit() {
    let program = "on Row(m) { attempt { reply m; reply m } else { total += 1 } }";
    let tight = [program, RISING, "--as Row --limit outputs=1"];
    raises(
        "caught-limit",
        "the limit is 1; `--limit outputs=",
        tight,
        [program, RISING, "--as Row"],
    );
}

#[test]
fn a_date_that_does_not_exist() {
    let program = |day| {
        format!(
            "use std.date\nmessage Due {{ days: map<int, Date> }}\n\
            on Row(m) {{ reply Due {{ days: {{1: Date {{ year: 2030, month: m.n, day: {day} }}.unchecked()}} }} }}"
        )
    };
    for options in ["--as Row", "--as Row --output bodies"] {
        let [wrong, right] = [31, 28].map(program);
        raises(
            "invalid-date",
            "`date.add_months`",
            [&wrong, RISING, options],
            [&right, RISING, options],
        );
    }
}

#[test]
fn an_invariant_that_is_false_at_the_end() {
    let [broken, mended] =
        [3, 2].map(|total| format!("{ADD}invariant \"it\" {{ total != {total} }}"));
    raises(
        "broken-invariant",
        "does not hold",
        [&broken, RISING, "--as Row"],
        [&mended, RISING, "--as Row"],
    );
    // Unlike a test, a run checks only at the end.
    let program = format!("{ROW}{ADD}invariant \"it\" {{ total != 1 }}");
    let desk = Desk::new("job_invariant_midway", &program);
    desk.write("rows.csv", RISING);
    desk.must("run main.pasc --trace rows.csv --as Row");
}

#[test]
fn an_invariant_that_reaches_a_limit() {
    let program = format!("{ADD}invariant \"it\" {{ all(n >= 0 for n in 0..total * 1000) }}");
    let tight = [&program, RISING, "--as Row --limit instructions=1000"];
    raises(
        "unchecked-invariant",
        "the limit is 1,000",
        tight,
        [&program, RISING, "--as Row"],
    );
}

#[test]
fn ten_doubts_of_a_cause_are_shown_and_the_rest_counted() {
    let desk = Desk::sums("many_doubts");
    desk.write(
        "pay.csv",
        format!("who,amount\n{}", "nobody,1\n".repeat(25)),
    );
    let ran = desk.fails(
        "run main.pasc --trace pay.csv --as Pay --allow failed",
        0,
        &["15 more doubts with the cause `failed`"],
    );
    assert_eq!(ran.err.matches("warning: ").count(), 10);
    desk.fails("run", 3, &["failed 1", "`allow = [\"failed\"]`"]);
}

#[test]
fn a_key_that_no_record_has() {
    let program = "message Pay { n: int, fee: int = 0 }\non Pay(m) { total += m.n + m.fee }";
    raises(
        "absent-key",
        "no record had `Pay.fee`",
        [program, r#"{"n": 1, "charge": 2}"#, "--as Pay"],
        [program, r#"{"n": 1} {"n": 1, "fee": 2}"#, "--as Pay"],
    );
}

#[test]
fn a_quote_in_front_of_a_formula() {
    let program = "message Place { name: text }\non Place(m) { total += m.name.len() }";
    raises(
        "escaped-formula",
        "`--unescape`",
        [program, "name,other\n'+north,a\n", "--as Place"],
        [program, "name,other\n'tis,'+north\n", "--as Place"],
    );
}

#[test]
fn a_doubt_can_be_allowed_for_one_file_or_line() {
    let program = format!("{ROW}on Row(m) {{ total += 6 / m.n + now / 1d }}");
    let desk = Desk::job(
        "narrow_doubts",
        &program,
        "[input.rows]\nfile = '*.csv'\nas = 'Row'\ntime-field = 'at'\noverlap = 'count'\n",
    );
    for (cause, row, code) in [
        ("malformed", "2030-01-05,x", 5),
        ("failed", "2030-01-05,0", 3),
        ("late", "2030-01-01,1", 1),
    ] {
        desk.write("a.csv", format!("at,n\n2030-01-05,1\n{row}\n{row}\n"));
        desk.write("b.csv", format!("at,n\n2030-01-05,2\n{row}\n"));
        for (allowed, next) in [
            ("a.csv:3", "a.csv:4"),
            ("a.csv", "b.csv:3"),
            ("a", "a.csv:3"),
        ] {
            desk.fails(
                &format!("run --allow {cause}:{allowed}"),
                code,
                &[&format!("error: {next}")],
            );
        }
        desk.must(&format!("run --allow {cause}:a.csv,{cause}:b.csv:3"));
        let folder = desk.0.display();
        desk.must(&format!(
            "run --allow {cause}:./a.csv,{cause}:{folder}/b.csv:3"
        ));
    }
    desk.fails("run --allow totals-row:a.csv:3", 2, &["not for one line"]);
    desk.fails("run --allow no-time:a.csv", 2, &["the whole run"]);
}

#[test]
fn converting_and_verifying_fail_on_a_doubt_too() {
    let desk = Desk::new("job_doubt_of_tools", &format!("{ROW}{ADD}"));
    desk.write("rows.csv", "who,n\nann,5\nbob,7\nTotal,12\n");
    for tool in [
        "verify main.pasc rows.csv",
        "convert main.pasc rows.csv rows.jsonl",
    ] {
        desk.fails(&format!("trace {tool} --as Row"), 1, &["rows.csv:4"]);
        assert!(!desk.has("rows.jsonl"));
        desk.must(&format!("trace {tool} --as Row --allow totals-row"));
    }
}

#[test]
fn the_manual_has_every_cause() {
    let manual = crate::common::content("docs/reference/jobs.md");
    for cause in pasc_traces::doubt::Cause::ALL {
        assert_has(&manual, &format!("| `{}` |", cause.name()));
    }
}

#[test]
fn a_table_that_is_cut_off_before_its_footer() {
    let options = "--as Row --footer Total";
    raises(
        "cut-off",
        "export it again",
        [ADD, RISING.trim_end(), options],
        [ADD, &format!("{RISING}Total,3"), options],
    );
}

#[test]
fn rows_below_the_footer_unlike_the_first_or_without_any_above() {
    let options = "--as Row --footer Total,";
    let rows = "2030-01-01,1,a,b\n2030-01-02,2,,\n";
    for lost in [
        format!("at,n,x,y\nTotal,3,,\n{rows}"),
        format!("at,n,x,y\n{rows}Total,3,,\n2030-01-03,4,,\n"),
    ] {
        let quoted = format!("at,n,x,y\n{rows}\"Total\",\"3\",,\nAverage,2,,\n");
        raises(
            "skipped-table",
            "goes on here",
            [ADD, &lost, options],
            [ADD, &quoted, options],
        );
    }
}

#[test]
fn an_allowance_covers_only_the_file_or_line_that_it_names() {
    let desk = Desk::sums("exact_allowance");
    desk.set(&format!("{}{OUTPUTS}", INPUT.replace("pay.csv", "may*")));
    desk.write("may", "who,amount\nann,1\nbob,many\n");
    for other in ["may 2", "may:3", "may.csv"] {
        desk.write(other, "who,amount\neve,4\njoe,some\n");
        let refusal = format!("error: {other}:3: ");
        desk.fails("run --allow malformed:may", 5, &[&refusal]);
        desk.remove(other);
    }
    desk.fails("run --allow malformed:may:2", 5, &["error: may:3: "]);
    for allowance in ["may", "may:3", "./may"] {
        desk.must(&format!("run --allow malformed:{allowance}"));
        assert_eq!(desk.text("totals.csv"), "who,amount\nann,1.00\n");
    }
}
