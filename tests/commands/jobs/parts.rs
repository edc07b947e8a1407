//! A job that adds up the parts of another one trusts nothing that has happened in between.

use super::{Desk, SUMS};
use crate::common::{Ran, command};
use serde_json::Value;

const PART: &str = "program = 'main.pasc'\n[input.extra]\nfile = 'extra.csv'\nas = 'Pay'\n[input.pay]\nfile = 'in/*.csv'\nas = 'Pay'\n\
                    [output.Total]\nfile = 'part.jsonl'\n";
const TOTAL: &str = "message Total { who: text, amount: Decimal }\nparam fee: Decimal = 0\nuse std.decimal\n\
                     state { sum: Decimal = 0 }\non Total(m) { sum += m.amount }\non end { send \"out\", Total { who: \"all\", amount: sum } }\n";
const JOB: &str = "program = 'total.pasc'\n[input.parts]\nparts-of = 'part.pasc.toml'\nfile = 'parts/*/outcome.json'\nas = 'Total'\n\
                   [output.Total]\nfile = 'total.csv'\n";

/// Two of its files give the same result, and two have no records.
fn computed(name: &str, options: &str) -> Desk {
    let desk = Desk::new(&format!("job_parts_{name}"), SUMS);
    desk.make_folder("in");
    for (file, text) in [
        ("part.pasc.toml", PART),
        ("total.pasc", TOTAL),
        ("pasc.toml", JOB),
        ("extra.csv", "who,amount\n"),
        ("in/1.csv", "who,amount\nann,1\nann,4\n"),
        ("in/2.csv", "who,amount\nann,2\nann,3\n"),
        ("in/7.csv", "who,amount\n"),
        ("in/8.csv", "who,amount\n"),
        ("in/[3].csv", "who,amount\nbob,20\n"),
    ] {
        desk.write(file, text);
    }
    desk.must("check");
    for (number, line) in desk
        .must(&format!("run --list-parts {options}"))
        .out
        .lines()
        .enumerate()
    {
        let part: Value = serde_json::from_str(line).unwrap();
        let words = part["arguments"].as_array().unwrap().iter();
        let outcome = format!("--outcome=parts/{number}/outcome.json");
        let mut run = command(&Vec::from_iter(
            words.map(|it| it.as_str().unwrap()).chain([&*outcome]),
        ));
        let ran = Ran::of(
            run.current_dir(part["folder"].as_str().unwrap())
                .output()
                .unwrap(),
        );
        assert_eq!(ran.code, 0, "{}", ran.err);
        std::fs::rename(
            desk.0.join("part.jsonl"),
            desk.0.join(format!("parts/{number}/part.jsonl")),
        )
        .unwrap();
    }
    desk
}

#[test]
fn equal_parts_both_count_and_get_the_parameters() {
    let desk = computed("equal", "--param fee=1");
    desk.must("run --param fee=1");
    assert_eq!(desk.text("total.csv"), "who,amount\nall,25\n");
    desk.fails("run", 5, &["another program, other settings"]);
}

#[test]
fn any_loss_repetition_or_change_fails_the_total() {
    let desk = computed("faults", "");
    desk.must("run");
    let with = |name: &str, text: &str, code, problem| {
        let old = desk.has(name).then(|| desk.text(name));
        desk.write(name, text);
        desk.fails("run", code, &[problem]);
        old.map_or_else(|| desk.remove(name), |old| desk.write(name, old));
        assert_eq!(desk.text("total.csv"), "who,amount\nall,30\n");
    };
    let outcome = desk.text("parts/0/outcome.json");
    desk.make_folder("parts/9");
    with("parts/9/outcome.json", &outcome, 5, "is there twice");
    with(
        "in/4.csv",
        "who,amount\neve,1\n",
        5,
        "in/4.csv: its part is missing",
    );
    with(
        "in/4.csv",
        &desk.text("in/1.csv"),
        5,
        "the same content as in/1.csv",
    );
    with(
        "in/1.csv",
        "who,amount\nann,1\n",
        5,
        "another content of in/1.csv",
    );
    with(
        "extra.csv",
        "who,amount\nann,1\n",
        5,
        "the job's other inputs",
    );
    with(
        "main.pasc",
        &SUMS.replace("- fee", "+ fee"),
        5,
        "another program",
    );
    with(
        "part.pasc.toml",
        &PART.replace("in/*", "in/?"),
        5,
        "does not read",
    );
    with(
        "parts/0/part.jsonl",
        &desk.text("parts/2/part.jsonl"),
        1,
        "is not the result",
    );
    let keyed = PART.replace("[output", "key = 'who'\n[output");
    with("part.pasc.toml", &keyed, 2, "sees only its own file");
    with(
        "part.pasc.toml",
        &PART.replace("jsonl", "csv"),
        2,
        "ends in `.jsonl`",
    );
    with("parts/0/part.jsonl", "", 1, "is not the result");
    with(
        "parts/0/outcome.json",
        &outcome.replace("\"exit_code\": 0", "\"exit_code\": 4"),
        5,
        "has failed",
    );
    with("parts/0/outcome.json", &outcome[..99], 5, "it is damaged");
    with(
        "pasc.toml",
        &format!("state = 'a.state'\n{JOB}"),
        2,
        "cannot have `parts-of`",
    );
    desk.must("run");
}
