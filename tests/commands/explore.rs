//! Generated inputs: how much they reach, and which mistakes they find.

use crate::common::{content, file, folder, pasc, text};

const BILLING: &str = "tests/commands/billing.pasc";
const LEDGER: &str = "examples/ledger/ledger.pasc";
const LEASE: &str = "examples/lease/lease.pasc";

/// The program, the right code, and a mistake that takes at least three steps to show.
const MISTAKES: [(&str, &str, &str); 13] = [
    (
        BILLING,
        "min(m.cents, it.cents - it.paid)",
        "min(m.cents, it.cents)",
    ),
    (BILLING, "m.cents >= it.cents", "m.cents > it.cents"),
    (BILLING, ">= most_open", "> most_open"),
    (BILLING, "cancel due(number)", ""),
    (BILLING, "is_blocked = is_late(id)", "is_blocked = false"),
    (BILLING, "invoices[m.invoice].paid = 0", ""),
    (BILLING, "debt -= it.cents - it.paid", "debt -= it.cents"),
    (BILLING, " and m.into != m.other", ""),
    (BILLING, "credit += customers", "credit = customers"),
    (
        BILLING,
        "customers[m.into].is_blocked = is_late(m.into)",
        "",
    ),
    (LEDGER, "holds.remove(id)", ""),
    (LEDGER, "last_hold += 1", "last_hold = holds.len() + 1"),
    (
        LEASE,
        "if queues[lock].is_empty() { queues.remove(lock) }",
        "",
    ),
];

/// The values in tests would make the search easier.
fn without_tests(path: &str) -> String {
    content(path).split("\ntest \"").next().unwrap().to_owned()
}

#[test]
#[ignore = "second tier: slow"]
fn a_planted_mistake_becomes_a_short_test_that_passes_after_the_fix() {
    let folder = folder("explore_mistakes");
    for (path, right, wrong) in MISTAKES {
        let source = without_tests(path);
        let broken = source.replacen(right, wrong, 1);
        let found = pasc(&["explore", &file(&folder, "p.pasc", &broken)]);
        assert_eq!(found.code, 1, "{right}: {}", found.err);
        assert!(
            (3..=12).contains(&(found.out.lines().count() - 2)),
            "{}",
            found.out
        );
        let test = |source: String| pasc(&["test", &file(&folder, "p.pasc", source + &found.out)]);
        let (failed, fixed) = (test(broken), test(source));
        assert!(
            failed.code == 1 && failed.err.contains("the invariant"),
            "{}",
            failed.err
        );
        assert_eq!(fixed.code, 0, "{}", fixed.err);
    }
}

#[test]
#[ignore = "second tier: slow"]
fn the_search_and_a_generated_trace_reach_every_line() {
    let folder = folder("explore_lines");
    for path in [BILLING, LEDGER, LEASE] {
        let (program, trace) = (
            file(&folder, "p.pasc", without_tests(path)),
            text(&folder.join("t.jsonl")),
        );
        assert_eq!(
            pasc(&[
                "trace",
                "generate",
                &program,
                &trace,
                "--count",
                "500",
                "--replace"
            ])
            .code,
            0
        );
        let replayed = pasc(&[
            "run",
            &program,
            "--trace",
            &trace,
            "--invariants",
            "--coverage",
        ]);
        assert!(replayed.err.contains("refused 0"), "{}", replayed.err);
        for ran in [replayed, pasc(&["explore", &program, "--count", "50000"])] {
            assert!(
                ran.code == 0 && ran.err.contains("(100 %)"),
                "{path}: {}",
                ran.err
            );
        }
    }
}

#[test]
fn a_printed_test_can_hold_any_value_and_parameter() {
    let source = r#"
param limits: map<text, duration>
record Box<T> { it: T }
enum Kind { Plain, Marked(text, bytes) }
message Put { kind: Kind, sizes: Box<(float, option<duration>)>, tags: set<int> }
state { is_fine: bool = true }
on Put(m) {
    if m.kind != Kind.Marked("{{é'\"\x01", b"'\xff{") { return }
    if m.sizes.it.0.is_finite() { return }
    is_fine = m.sizes.it.1 != limits.get("a") or m.tags.is_empty()
}
invariant "it is \"fine\"" { is_fine }
"#;
    let folder = folder("explore_values");
    let found = pasc(&[
        "explore",
        &file(&folder, "p.pasc", source),
        "--param",
        r#"limits={"a": "3d"}"#,
        "--self",
        "me",
    ]);
    let ran = pasc(&[
        "test",
        &file(&folder, "p.pasc", source.to_owned() + &found.out),
    ]);
    assert!(
        ran.err.contains("is_fine = false"),
        "{}{}",
        found.err,
        ran.err
    );
}

#[test]
#[ignore = "second tier: slow"]
fn internal_messages_come_only_from_the_program_itself() {
    let folder = folder("explore_internal");
    let program = |step: u32, test: &str| {
        let source = format!(
            "message Pay\nmessage Settle internal\nstate {{ paid: int = 0, settled: int = 0 }}\non Pay {{ paid += 1; send self, Settle }}
            on Settle {{ settled += if sender == self {{ {step} }} else {{ 9 }} }}\ninvariant \"paid first\" {{ settled <= paid }}\n{test}"
        );
        file(&folder, "pay.pasc", &source)
    };
    assert_eq!(pasc(&["explore", &program(1, "")]).code, 0);
    let test = pasc(&["explore", &program(2, "")]).out;
    assert_eq!(
        [1, 2].map(|step| pasc(&["test", &program(step, &test)]).code),
        [0, 1],
        "{test}"
    );
}
