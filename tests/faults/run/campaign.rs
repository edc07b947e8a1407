//! `pasc inject --level run`, and its control. `benches/whole_run.py` runs larger campaigns.

use crate::common::{assert_has, pasc, pasc_with_input};
use serde_json::Value;

const INJECT: &str = "inject tests/faults/run/till.pasc --trace - --level run";

fn campaign(mode: &str, seed: u64) -> (i32, Value) {
    let rows = (0..1000).map(|row| {
        format!(
            "{},a{},{},{row}.25,0.{row}1,note {row}\n",
            600 * row,
            row % 20,
            37 * row - 9000
        )
    });
    let csv = format!(
        "time,account,cents,rate,fee,memo\n{}",
        String::from_iter(rows)
    );
    let line = format!(
        "{INJECT} --mode {mode} --only operands --samples 800 --seed {seed} --report - -- --as Pay --time-field time --time-unit s --skip-malformed --allow pending-timer --state"
    );
    let ran = pasc_with_input(&Vec::from_iter(line.split(' ')), csv.as_bytes());
    (ran.code, serde_json::from_str(&ran.out).expect(&ran.err))
}

#[test]
#[ignore = "second tier: needs ptrace"]
fn faults_change_the_output_of_a_plain_run() {
    // The moments of the faults depend on timing, and on a busy machine a whole campaign can miss the handlers.
    let mut campaigns = (0..3).map(|seed| campaign("plain", seed));
    let found =
        campaigns.find(|(_, report)| report["parts"]["records"]["wrong"].as_u64() > Some(0));
    let (code, report) = found.expect("a wrong output in one of three campaigns");
    assert_eq!(code, 1, "{report:#}");
}

#[test]
#[ignore = "second tier: needs ptrace"]
fn no_fault_changes_the_output_of_a_hardened_run_unnoticed() {
    let (_, report) = campaign("hardened", 0);
    let count = |outcome| report["targets"]["operands"][outcome].as_u64().unwrap();
    assert!(
        count("detected") > 20 && count("wrong") + count("missing") == 0,
        "{report:#}"
    );
    let [start_up, records, end] = ["start-up", "records", "end"].map(|part| {
        let counts = report["parts"][part].as_object().expect(part).values();
        counts.filter_map(Value::as_u64).sum::<u64>()
    });
    assert!(
        start_up + records + end == 800 && records > 400,
        "{report:#}"
    );
    // A fault can fall between a buffer's last check and its system call.
    assert!(count("wrong-then-stopped") <= 1, "{report:#}");
}

#[test]
fn options_that_cannot_work_are_refused() {
    for (options, problem) in [
        ("--replay 1", "does not work with"),
        ("--only jumps", "operands"),
        ("-- --mode plain", "before the `--`"),
    ] {
        let ran = pasc(&Vec::from_iter(INJECT.split(' ').chain(options.split(' '))));
        assert_eq!(ran.code, 2, "{options}");
        assert_has(&ran.err, problem);
    }
}
