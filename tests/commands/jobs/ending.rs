//! `on end`, and the limits of a report.

use super::*;

#[test]
fn the_end_runs_once_after_the_timers_and_before_its_own_messages() {
    let program = r#"message Go {}
message Step internal {}
message Said { what: text, at: duration }
timer soon
on Go(_) { set soon in 1s }
on timer soon { send "out", Said { what: "timer", at: now } }
on end { send self, Step; send "out", Said { what: "end", at: now } }
on Step(_) { send "out", Said { what: "step", at: now } }
"#;
    let desk = Desk::new("job_end", program);
    let line = "{\"from\": \"a\", \"type\": \"Go\", \"body\": {}}\n";
    desk.write("t.jsonl", line);
    let run = "run main.pasc --trace t.jsonl --output csv";
    assert_eq!(
        desk.must(&format!("{run} --advance 5s")).out,
        "what,at\ntimer,1s\nend,5s\nstep,5s\n"
    );
    assert_eq!(desk.must(run).out, "what,at\nend,0s\nstep,0s\n");
    assert_eq!(desk.must(&format!("{run} --until 1")).out, "");
    desk.write("t.jsonl", format!("{line}oops\n"));
    assert_eq!(desk.fails(run, 5, &[]).out, "");

    let compiled = pasc_lang::compile(&pasc_lang::SourceFile::new("main.pasc", program)).unwrap();
    let frame = pasc_vm::end::frame(&compiled.program, "main").unwrap();
    let mut forged = pasc_traces::frames::header().to_vec();
    pasc_traces::frames::write_record(&pasc_traces::Record::new(1, 0, frame), &mut forged);
    desk.write("t.frames", forged);
    desk.fails(
        "run main.pasc --trace t.frames",
        5,
        &["cannot send the end"],
    );
}

fn payers(count: usize) -> String {
    format!(
        "who,amount\n{}",
        String::from_iter((0..count).map(|n| format!("p{n},1\n")))
    )
}

#[test]
#[ignore = "second tier: slow"]
fn the_limits_of_a_report_grow_with_the_state() {
    let desk = Desk::sums("large");
    desk.write("pay.csv", payers(100_000));
    desk.must("run");
    assert_eq!(desk.text("totals.csv").lines().count(), 100_001);
    desk.fails(
        "run --limit outputs=65536",
        3,
        &["the limit is 65,536; `limit = { outputs"],
    );

    desk.write(
        "main.pasc",
        SUMS.replace(
            "on end",
            "timer report\non start { set report in 1s }\non timer report",
        ),
    );
    let ran = desk.must("run main.pasc --trace pay.csv --as Pay --advance 1s");
    assert_eq!(ran.out.lines().count(), 100_001);

    desk.write("pay.csv", PAYMENTS);
    desk.write(
        "main.pasc",
        SUMS.replace("on end {", "on end {\nwhile rows > 0 {}"),
    );
    desk.fails(
        "run",
        3,
        &["the end of the input", "`instructions` was reached"],
    );
}

#[test]
fn a_full_state_and_a_timer_at_its_limit_are_reported_once() {
    let desk = Desk::new("job_once", SUMS);
    desk.write("pay.csv", payers(600));
    let ran = desk.fails(
        "run main.pasc --trace pay.csv --as Pay --limit state_words=2000",
        3,
        &["the limit is 2,000"],
    );
    assert_eq!(ran.err.matches("error: ").count(), 1, "{}", ran.err);

    let program = "message Row {}\ntimer report\non start { set report in 1s }\non Row(_) {}\n\
        on timer report { send \"a\", Row; send \"a\", Row }";
    desk.write("main.pasc", program);
    desk.write(
        "days.csv",
        "day,n\n2030-01-01,1\n2030-01-02,1\n2030-01-03,1\n",
    );
    desk.fails(
        "run main.pasc --trace days.csv --as Row --time-field day --limit outputs=1",
        3,
        &["failed 1"],
    );
}

#[test]
fn no_setting_accepts_a_report_that_has_failed() {
    let desk = Desk::sums("failed_report");
    desk.must("run");
    desk.write(
        "main.pasc",
        SUMS.replace("Count { rows }", "Count { rows: 1 / (rows - 3) }"),
    );
    let ran = desk.fails("run --allow failed", 3, &["division by zero"]);
    assert!(!ran.err.contains("allow = "), "{}", ran.err);
    assert_eq!(desk.text("totals.csv"), TOTALS);
}
