//! Each cause of doubt, and a near miss. `files/doubts.rs` has those that the readers raise.

use super::*;

const ROW: &str = "message Row { n: int }\nstate { total: int = 0 }\n";
const ADD: &str = "on Row(m) { total += m.n }\n";
const RISING: &str = "at,n\n2030-01-01,1\n2030-01-02,2\n";
const FALLING: &str = "at,n\n2030-01-02,2\n2030-01-01,1\n";
const LINE: &str = "{\"from\": \"a\", \"type\": \"Row\", \"body\": {\"n\": 1}}\n";

/// Handlers, a file, and options.
type Case<'a> = [&'a str; 3];

/// `advice` is part of the message. `lenient_code` is the exit code without `--strict`.
#[track_caller]
fn raises(cause: &str, advice: &str, lenient_code: i32, case: Case, near_miss: Case) {
    let desk = Desk::new(&format!("job_doubt_{cause}"), "");
    let run = |[handlers, file, options]: Case, more: &str| {
        desk.write("main.pasc", format!("{ROW}{handlers}"));
        desk.write("input", file);
        desk.pasc(&format!(
            "run main.pasc --trace input --stats=json {options} {more}"
        ))
    };
    let strict = run(case, "--strict --allow wrong-checksum");
    assert!(matches!(strict.code, 1 | 3 | 5), "{}", strict.err);
    assert_has(&strict.err, &format!("`--allow {cause}`"));
    assert_has(&strict.err, advice);
    assert_has(&strict.out, &format!("\"doubts\":{{\"{cause}\":1}}"));

    let allowed = run(case, &format!("--strict --allow {cause}"));
    assert_eq!(allowed.code, 0, "{}", allowed.err);
    assert_has(&allowed.err, "warning: ");
    assert_eq!(run(case, "").code, lenient_code);

    let fine = run(near_miss, "--strict");
    assert!(
        fine.code == 0 && !fine.out.contains("doubts"),
        "{}",
        fine.err
    );
}

#[test]
fn a_failed_record() {
    let caught = "on Row(m) { attempt { total += 1 / (m.n - 1) } else { total = 0 } }";
    let failing = "on Row(m) { total += 1 / (m.n - 1) }";
    raises(
        "failed",
        "division by zero",
        3,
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
        0,
        [ADD, &late, ""],
        [ADD, &late, "--as-service"],
    );
}

#[test]
fn a_malformed_record() {
    let rows = "a,n\nx,1\ny,one\n";
    let passing = format!("{ADD}message Bad {{ line: int }}\non Bad(m) {{ reply m }}");
    raises(
        "malformed",
        "--malformed-as",
        5,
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
        0,
        ["", RISING, "--as Row"],
        [guarded, RISING, "--as Row"],
    );
}

#[test]
fn an_undelivered_message() {
    let program = "on Row(m) { if m.n > 0 { send self, Row { n: 0 } } }";
    raises(
        "undelivered",
        "--as-service",
        0,
        [program, LINE, ""],
        [program, LINE, "--as-service"],
    );
}

#[test]
fn a_file_without_bytes() {
    raises(
        "empty-file",
        "input",
        0,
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
        0,
        [program, FALLING, options],
        [ADD, FALLING, options],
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
        0,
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
        0,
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
        0,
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
        0,
        tight,
        [program, RISING, "--as Row"],
    );
}

#[test]
fn a_date_that_does_not_exist() {
    let program = |day| {
        format!(
            "use std.date\nmessage Due {{ days: map<int, Date> }}\n\
            on Row(m) {{ reply Due {{ days: {{1: Date {{ year: 2030, month: m.n, day: {day} }}}} }} }}"
        )
    };
    for options in ["--as Row", "--as Row --output bodies"] {
        let [wrong, right] = [31, 28].map(program);
        raises(
            "invalid-date",
            "`date.add_months`",
            0,
            [&wrong, RISING, options],
            [&right, RISING, options],
        );
    }
}

#[test]
fn an_invariant_that_is_false_at_the_end() {
    let [broken, mended] =
        [3, 1].map(|total| format!("{ADD}invariant \"it\" {{ total != {total} }}"));
    raises(
        "broken-invariant",
        "does not hold",
        0,
        [&broken, RISING, "--as Row"],
        [&mended, RISING, "--as Row"],
    );
}

#[test]
fn an_invariant_that_reaches_a_limit() {
    let program = format!("{ADD}invariant \"it\" {{ all(n >= 0 for n in 0..total * 1000) }}");
    let tight = [&program, RISING, "--as Row --limit instructions=1000"];
    raises(
        "unchecked-invariant",
        "the limit is 1,000",
        0,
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
        "run main.pasc --trace pay.csv --as Pay",
        3,
        &["15 more doubts with the cause `failed`"],
    );
    assert_eq!(ran.err.matches("error: ").count(), 10);
    desk.fails("run", 3, &["failed 1", "`allow = [\"failed\"]`"]);
}

#[test]
fn accepting_a_trace_shows_its_doubts() {
    let desk = Desk::new(
        "job_accept_doubts",
        &format!("{ROW}on Row(m) {{ send self, m }}"),
    );
    desk.write("trace.jsonl", LINE);
    assert_has(
        &desk.must("test --accept").err,
        "warning: this run left out 1 message to `self`",
    );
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
        0,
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
            0,
            [ADD, &lost, options],
            [ADD, &quoted, options],
        );
    }
}
