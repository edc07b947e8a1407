//! `pasc sim PROGRAM`: a service under faults and a careless operator.

use crate::common::{Ran, content, file, folder, is_full, pasc, root, text};
use serde_json::Value;

const SHOP: &str =
    "sim tests/services/programs/shop.pasc --trace tests/services/programs/calls.jsonl";

const COUNTER: &str = r#"
message Add { by: int }
message Sum { total: int }
state { total: int = 0 }
invariant "not negative" { total >= 0 }
on Add(m) {
    total += m.by
    reply Sum { total }
}
"#;

fn shop(options: &str) -> Ran {
    pasc(&Vec::from_iter(SHOP.split(' ').chain(options.split(' '))))
}

fn add(by: i64) -> String {
    format!("{{\"from\": \"web\", \"type\": \"Add\", \"body\": {{\"by\": {by}}}}}\n")
}

#[track_caller]
fn expect(ran: &Ran, code: i32, wanted: &str) {
    assert!(
        ran.code == code && ran.err.contains(wanted),
        "{wanted}: {}",
        ran.err
    );
}

#[test]
#[ignore = "second tier: slow"]
fn a_service_survives_the_default_faults_and_all_of_them_happen() {
    let ran = shop(if is_full() {
        "--seeds 1000 --report -"
    } else {
        "--seeds 60 --report -"
    });
    expect(&ran, 0, "no violations");
    let report: Value = serde_json::from_str(&ran.out).unwrap();
    let faults = "restarts power_cuts interruptions damaged_disks lost_disks full_disks memory_shortages flips";
    let effects =
        "healed compactions copies switches refused_switches member_changes restores backups dumps";
    for key in faults.split(' ').chain(effects.split(' ')) {
        assert!(report["faults"][key].as_u64() > Some(0), "{key}: {report}");
    }
}

#[test]
#[ignore = "second tier: slow"]
fn commands_tell_the_truth_when_they_are_interrupted_and_combined() {
    let all = pasc_sim::story::count_round();
    let seeds = if is_full() { all } else { 60 };
    let ran = shop(&format!("--pairs --seed 0 --seeds {seeds} --report -"));
    expect(&ran, 0, "no violations");
    let report: Value = serde_json::from_str(&ran.out).unwrap();
    for key in
        "interrupted_commands failed_commands restores dumps member_changes time_resets".split(' ')
    {
        assert!(report["faults"][key].as_u64() > Some(0), "{key}: {report}");
    }
}

#[test]
#[ignore = "second tier: slow"]
fn a_seed_gives_the_same_events_on_any_number_of_threads() {
    let run = |threads| {
        shop(&format!(
            "--faults all --seed 5 --seeds 8 --all --log - --report - --threads {threads}"
        ))
        .out
    };
    let first = run(1);
    assert!(first.lines().count() > 1000 && first == run(3));
}

#[test]
#[ignore = "second tier: slow"]
fn an_answer_before_the_disk_is_found_and_shrinks_to_its_cause() {
    let folder = folder("shrink");
    let mistake = "--set process.shop-paxos.params.holds_answers=true";
    let options =
        format!("{SHOP} --nodes 1 --faults wrong_lists,pauses --seeds 30 {mistake} --shrink");
    let ran = pasc(&Vec::from_iter(options.split(' ').chain([&*text(&folder)])));
    expect(&ran, 1, "still fails with 1 step:");
    expect(&ran, 1, "the operator runs n1 with a list of");
    let mut files = std::fs::read_dir(&folder)
        .unwrap()
        .map(|it| text(&it.unwrap().path()));
    let replay = files.find(|it| it.ends_with(".toml")).unwrap();
    expect(
        &pasc(&["sim", "--replay", &replay]),
        1,
        "answers before a majority of the disks has",
    );
}

#[test]
#[ignore = "second tier: slow"]
fn a_leader_that_counts_its_unsaved_vote_is_found() {
    let mistake = "--set process.shop-paxos.params.counts_unsaved_vote=true";
    let ran = shop(&format!(
        "--nodes 3 --faults power_cuts --seeds 30 {mistake}"
    ));
    expect(&ran, 1, "answers before a majority of the disks has");
}

#[test]
#[ignore = "second tier: slow"]
fn a_bad_upgrade_fails_or_gets_a_warning() {
    let folder = folder("upgrades");
    let (old, trace) = (
        file(&folder, "old.pasc", COUNTER),
        file(&folder, "calls.jsonl", add(1)),
    );
    let converting = |body| COUNTER.replace("= 0 }\ninv", "= 0, more: int = 0 }\ninv") + body;
    for (source, code, wanted) in [
        (
            converting("on upgrade { total += now / 1us % 1000 + random(9) } // intended: E0520"),
            0,
            "switches to another version",
        ),
        (
            converting("on upgrade { total = -1 } // intended: E0520"),
            1,
            "the invariant \"not negative\" would not hold after the upgrade",
        ),
        (COUNTER.replace("+= m.by", "= -m.by"), 1, "total = -1\n"),
        (
            converting("on upgrade { total /= more } // intended: E0520"),
            1,
            "`on upgrade` fails at new.pasc:10",
        ),
        (
            COUNTER.replace("Add", "Plus"),
            0,
            "new.pasc refuses calls of the trace",
        ),
        (
            COUNTER.replace("+= m.by", "/= m.by - 1"),
            0,
            "a handler fails at new.pasc:7",
        ),
    ] {
        let new = file(&folder, "new.pasc", source);
        expect(
            &pasc(&[
                "sim",
                &old,
                "--trace",
                &trace,
                "--upgrade",
                &new,
                "--faults",
                "none",
            ]),
            code,
            wanted,
        );
    }
}

/// With this seed, a member runs out of memory during the deploy of a correct program.
#[test]
#[ignore = "second tier: slow"]
fn a_deploy_that_a_fault_aborts_is_not_blamed_on_the_program() {
    let [old, new, trace] = ["bank.pasc", "in_place.pasc", "calls.jsonl"]
        .map(|name| format!("tests/faults/simulated/{name}"));
    let command = format!("sim {old} --trace {trace} --upgrade {new} --nodes 3 --seed 9310023");
    let warning = format!(
        "a deploy of {new} was aborted, and {old} stayed active: bank2: it stopped answering"
    );
    let ran = pasc(&Vec::from_iter(command.split(' ')));
    expect(&ran, 1, &warning);
    expect(&ran, 1, "did not take over in any run");
}

#[test]
#[ignore = "second tier: slow"]
fn the_end_of_a_long_trace_is_reached() {
    let folder = folder("long");
    let (program, trace) = (
        file(&folder, "a.pasc", COUNTER),
        file(&folder, "a.jsonl", add(1).repeat(1500) + &add(-9999)),
    );
    expect(
        &pasc(&["sim", &program, "--trace", &trace, "--faults", "none"]),
        1,
        "after call 1501, Add",
    );
}

#[test]
fn a_run_that_would_check_nothing_does_not_pass() {
    expect(&shop("--for 10ms"), 6, "before any call was answered");
    expect(&shop("--set faults.crashes=3"), 2, "use `--faults`");

    expect(
        &pasc(&["sim", "tests/sim/write.toml", "--nodes", "3"]),
        2,
        "needs a program",
    );
}

#[test]
fn acknowledged_volatile_data_is_lost_in_a_crash() {
    let folder = folder("volatile");
    let cluster = file(&folder, "register.toml", content("tests/sim/register.toml"));
    let source = content("tests/sim/register.pasc");
    let (before, rest) = source.split_once("state {").unwrap();
    let (variables, after) = rest.split_once("\n}").unwrap();
    for (prefix, code, wanted) in [("", 0, "PASS"), ("volatile ", 1, "FAIL")] {
        let variables = variables.replace("\n    ", &format!("\n    {prefix}"));
        file(
            &folder,
            "register.pasc",
            format!("{before}state {{{variables}\n}}{after}"),
        );
        expect(
            &pasc(&[
                "sim",
                &cluster,
                "--seeds",
                "20",
                "--set",
                "faults.crashes=3",
            ]),
            code,
            wanted,
        );
    }
}

#[test]
#[ignore = "second tier: slow"]
fn a_cluster_file_can_ask_for_faults_below_the_core() {
    let kinds = [
        "restarts",
        "power_cuts",
        "full_disks",
        "memory_shortages",
        "interruptions",
    ];
    let settings = kinds.map(|kind| format!("--set=faults.{kind}=2"));
    let command = "sim tests/sim/register.toml --seeds 50 --report - --set faults.asc=0".split(' ');
    let ran = pasc(&Vec::from_iter(
        command.chain(settings.iter().map(String::as_str)),
    ));
    expect(&ran, 0, "no violations");
    let report: Value = serde_json::from_str(&ran.out).unwrap();
    assert!(
        kinds
            .iter()
            .all(|kind| report["faults"][kind].as_u64() >= Some(100)),
        "{report}"
    );
}

#[test]
#[ignore = "second tier: slow"]
fn no_reliable_letter_is_lost_to_slow_workers_and_failing_handlers() {
    let command = "sim tests/services/programs/refunds.pasc --trace tests/services/programs/refunds.jsonl --seed 1 --seeds";
    let ran = pasc(&Vec::from_iter(command.split(' ').chain([if is_full() {
        "500"
    } else {
        "8"
    }])));
    expect(&ran, 0, "letters read from reliable mailboxes");
    expect(&ran, 0, "calls refused for a full mailbox");
}

#[test]
#[ignore = "second tier: slow"]
fn letters_do_not_count_as_injected_faults() {
    let command = "sim tests/services/programs/refunds.pasc --trace tests/services/programs/refunds.jsonl --seed 1 --faults none --report -";
    let ran = pasc(&Vec::from_iter(command.split(' ')));
    let report: Value = serde_json::from_str(&ran.out).unwrap();
    let count = |key: &str| report["faults"][key].as_u64().unwrap_or(0);
    assert!(count("letters") > 0, "{report}");
    let injected = count("lost") + count("duplicated");
    expect(&ran, 0, &format!(" {injected} injected fault"));
}

#[test]
#[ignore = "second tier: slow"]
fn a_member_can_die_while_its_rebuilt_state_waits_for_the_decision() {
    let command = "sim tests/services/programs/refunds.pasc --trace tests/services/programs/refunds.jsonl --seed 650788";
    expect(&pasc(&Vec::from_iter(command.split(' '))), 0, "PASS");
}

#[test]
fn every_story_says_what_it_must_reach_and_what_it_permits() {
    for entry in std::fs::read_dir(root().join("tests/services/regressions")).unwrap() {
        let path = entry.unwrap().path();
        let file: toml::Table = std::fs::read_to_string(&path).unwrap().parse().unwrap();
        let reach = file["story"].get("reach").and_then(toml::Value::as_table);
        assert!(reach.is_some_and(|reach| !reach.is_empty()), "{path:?}");
        assert!(file["story"].get("permit").is_some(), "{path:?}");
    }
}

#[test]
#[ignore = "second tier: slow"]
fn a_story_fails_if_it_misses_its_subject_or_needs_another_excuse() {
    let folder = folder("stories");
    let programs = text(&root().join("tests/services/programs"));
    let story = content("tests/services/regressions/outvoted-member.toml")
        .replace("../programs", &programs);
    for (old, new, code, wanted) in [
        (
            "old_copies = 1",
            "old_copies = 2",
            1,
            "must reach `old_copies = 2`, but the run counted 1",
        ),
        ("old_copies = 1", "old_copys = 1", 2, "`old_copies`"),
        ("[\"old_copy\"]", "[]", 1, "does not permit `old_copy`"),
        ("[\"old_copy\"]", "[\"bad_luck\"]", 2, "`destroyed_disks`"),
        ("\"nothing\"", "\"lost\"", 2, "must be one of: invariant"),
        (
            "[schedule]",
            "[schedule]\npermit = []",
            2,
            "belongs in the table `[story]`",
        ),
        ("seed = 5", "sead = 5", 2, "| sead = 5"),
    ] {
        let changed = file(&folder, "story.toml", story.replace(old, new));
        expect(&pasc(&["sim", "--replay", &changed]), code, wanted);
    }
}

#[test]
#[ignore = "second tier: slow"]
fn a_chart_shows_the_internal_messages_only_if_asked() {
    let chart = |more: &str| shop(&format!("--faults none --nodes 3 --for 4s --chart -{more}")).out;
    let plain = chart("");
    assert!(
        plain.contains("shop2 has its answer: call") && !plain.contains("Accept"),
        "{plain}"
    );
    assert!(chart(" --chart-internals").contains("Accept"));
}

#[test]
#[ignore = "second tier: slow"]
fn regressions_stay_mended() {
    crate::common::replay_stories("tests/services/regressions");
}
