//! Nothing that a user can see depends on where a batch ends, or on the number of cores.

use super::*;
use crate::common::{command, is_full};
use pasc_traces::random::Random;
use std::io::Write;
use std::process::Stdio;

const DECLARATIONS: &str = r#"use std.date
message Row { key: text, value: int }
message Echo internal { key: text, left: int }
message Line { key: text, value: int }
message Day { day: Date }
state { totals: map<text, int>, sorted: ordered_map<int, text>, log: list<text>, count: int = 0 }
timer later(text)
timer report
on start { set report in 1m }
on Echo(m) { count += 1; if m.left > 0 { send self, Echo { key: m.key, left: m.left - 1 } } }
on timer later(key) { assert count % 11 != 3; totals.remove(key); send "out", Line { key, value: count } }
on timer report { for key, value in totals { send "out", Line { key, value } }; set report in 7m }
on end { for value, key in sorted { send self, Echo { key, left: value % 2 } }; send "out", Line { key: "end", value: count } }
"#;

const GUARDS: [&str; 4] = [
    "",
    "",
    "when m.value % 3 != 0",
    "when not (m.key in totals)",
];

const STATEMENTS: [&str; 17] = [
    "if m.value > 90 { debug(count) }",
    "totals.entry(m.key, 0) += m.value",
    "totals.remove(m.key)",
    "sorted[m.value] = m.key",
    "log.push(\"{m.key} at {now}\")",
    "count += 1",
    "count += random(5)",
    "reply Line { key: m.key, value: count }",
    "set later(m.key) in 1s * m.value",
    "cancel later(m.key)",
    "send self, Echo { key: m.key, left: m.value % 3 }",
    "assert m.value % 13 != 0",
    "count += 100 / (m.value % 29)",
    "for i in 0..m.value * 4 { count += 1 }",
    "for value in 0..m.value / 12 { reply Line { key: m.key, value } }",
    "attempt { log.push(m.key); for value in 0..m.value / 10 { reply Line { key: \"try\", value } } } else { count += 7 }",
    "reply Day { day: Date { year: 2030, month: 2, day: 1 + m.value % 30 } }",
];

const OPTIONS: [&str; 7] = [
    "--allow failed --allow caught-limit --allow late --allow invalid-date --skip-malformed",
    "--allow failed --allow caught-limit --allow late --allow invalid-date --skip-malformed --checksums",
    "--limit instructions=1500",
    "--limit outputs=6",
    "--limit state_words=1500",
    "--advance 1h",
    "--until 150",
];

fn program(random: &mut Random) -> String {
    let mut text = DECLARATIONS.to_owned();
    let guard = random.pick(&GUARDS);
    text += &format!("on Row(m) {guard} {{\n");
    for _ in 0..=random.below(5) {
        let (remainder, statement) = (1 + random.below(3), random.pick(&STATEMENTS));
        text += &format!("    if m.value % {remainder} == 0 {{ {statement} }}\n");
    }
    text + "}\n"
}

/// A few rows are late or malformed.
fn rows(random: &mut Random) -> String {
    let mut text = "at,key,value\n".to_owned();
    for row in 1..=random.below(400) {
        let second = 4 * row - 4 * u64::from(random.below(300) == 0) * row.min(3);
        let (key, value) = (random.below(30), random.below(100));
        let flaw = if random.below(300) == 0 { "x" } else { "" };
        text += &format!(
            "2030-01-01T00:{:02}:{:02}Z,k{key}z,{value}{flaw}\n",
            second / 60,
            second % 60
        );
    }
    text
}

/// Stdin has the rows too.
fn run(desk: &Desk, line: &str, size: u64) -> (i32, String, String) {
    let mut run = command(&Vec::from_iter(line.split_whitespace()));
    run.current_dir(&desk.0)
        .env("PASC_BATCH_SIZE", size.to_string());
    let mut child = run
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    // The rows fit into the pipe, and the run may not need them.
    let _ = child
        .stdin
        .take()
        .unwrap()
        .write_all(desk.text("rows.csv").as_bytes());
    let ran = Ran::of(child.wait_with_output().unwrap());
    (ran.code, ran.out, ran.err)
}

fn compare(seeds: std::ops::Range<u64>) {
    let desk = Desk::new(&format!("batches_{}", seeds.start), "");
    let mut codes = std::collections::BTreeSet::new();
    for seed in seeds {
        let random = &mut Random(pasc_vm::seeded::mix(seed));
        desk.write("main.pasc", program(random));
        desk.write("rows.csv", rows(random));
        desk.must("build main.pasc");
        let file = random.pick(&["rows.csv", "-"]);
        // Rows without a time take a quicker way through the schedule.
        let times = match seed % 4 {
            3 => "--allow no-time --allow pending-timer",
            _ => "--time-field at",
        };
        let mut line =
            format!("run main.pascb --trace {file} --as Row {times} --seed 1 --state --stats=json");
        let allowances = ["", OPTIONS[0], OPTIONS[0], OPTIONS[1]];
        line += &format!(" {}", random.pick(&allowances));
        for option in OPTIONS[2..].iter().filter(|_| random.below(3) == 0) {
            line += &format!(" {option}");
        }
        let single = run(&desk, &format!("{line} --two-cores=false"), 0);
        assert_ne!(single.0, 2, "seed {seed}: {}", single.2);
        codes.insert(single.0);
        for size in [1, 2, 7, 64] {
            for cores in ["--two-cores=false", ""] {
                let batched = run(&desk, &format!("{line} {cores}"), size);
                assert_eq!(batched, single, "seed {seed}, size {size}: {line} {cores}");
            }
        }
    }
    assert!(codes.contains(&0) && codes.contains(&3), "{codes:?}");
}

#[test]
fn a_few_programs_give_the_same_in_batches_of_any_size() {
    compare(0..8);
}

#[test]
#[ignore = "second tier: slow"]
fn many_programs_give_the_same_in_batches_of_any_size() {
    compare(8..if is_full() { 2000 } else { 150 });
}

/// A program that is compiled for a run grows its large maps in bulk, and a built one does not.
#[test]
fn large_maps_give_the_same_from_source_and_from_a_built_program() {
    const PROGRAM: &str = r#"message Row { key: text, value: int }
state { keys: set<text>, values: set<int> }
on Row(m) { if not keys.insert(m.key) or not values.insert(m.value) { reply m } }
"#;
    let desk = Desk::new("batches_large", PROGRAM);
    let rows = (0..36_000).map(|row| format!("{},key {}\n", row % 35_000, row % 35_500));
    desk.write(
        "large.csv",
        "value,key\n".to_owned() + &String::from_iter(rows),
    );
    desk.write("rows.csv", "");
    desk.must("build main.pasc");
    let repeated = (35_000..36_000).map(|row| format!("key {},{}\n", row % 35_500, row % 35_000));
    let expected = "key,value\n".to_owned() + &String::from_iter(repeated);
    for (program, size) in [("main.pasc", 0), ("main.pasc", 64), ("main.pascb", 64)] {
        let line = format!("run {program} --trace large.csv --as Row --output csv");
        let (code, out, err) = run(&desk, &line, size);
        assert!(code == 0 && out == expected, "{line}, size {size}: {err}");
    }
}
