//! `pasc sim`: right clusters pass, wrong ones are caught, a run depends on its seed alone, and a run that
//! fails can be reduced and repeated.

use crate::common::{Ran, assert_has, file, folder, pasc, text};
use serde_json::Value as Json;
use std::fs::read_to_string;
use std::path::Path;

const CLUSTERS: [&str; 4] = ["register", "write", "votes", "commit"];

fn cluster(name: &str) -> String {
    format!("tests/sim/{name}.toml")
}

fn sim(name: &str, options: &[&str]) -> Ran {
    pasc(&[&["sim", &cluster(name)], options].concat())
}

fn json(name: &str, options: &[&str]) -> Json {
    let ran = sim(name, &[&["--report", "-", "--all"], options].concat());
    serde_json::from_str(&ran.out).unwrap_or_else(|error| panic!("{error}: {}{}", ran.out, ran.err))
}

#[test]
fn right_clusters_hold_whatever_happens() {
    for name in CLUSTERS {
        let ran = sim(name, &["--seeds", "10"]);
        assert_eq!(ran.code, 0, "{name}: {}", ran.err);
        let verdict = ran.summary();
        let passes =
            verdict.starts_with("PASS  10 seeds, ") && verdict.ends_with(": no violations");
        assert!(passes, "{}", ran.err);
    }
}

#[test]
#[ignore = "second tier: slow"]
fn a_run_that_is_cut_is_not_wrong_for_what_is_still_on_its_way() {
    let cluster = "servers/paxos/cluster.toml";
    for time in ["300ms", "1s", "3s"] {
        let ran = pasc(&["sim", cluster, "--for", time, "--seeds", "4", "--all"]);
        assert_eq!(ran.code, 0, "{time}: {}", ran.err);
    }
}

#[test]
fn wrong_clusters_are_caught_by_the_check_that_is_for_them() {
    let lost = "lost or repeated write";
    for (name, change, title) in [
        ("register", "process.server.durability=early", lost),
        ("register", "process.server.durability=none", lost),
        ("register", "process.server.params.caches=false", lost),
        (
            "write",
            "process.server.durability=none",
            "impossible answer",
        ),
        ("votes", "clients.votes=1", lost),
        (
            "commit",
            "process.coordinator.durability=none",
            "processes disagree",
        ),
        ("commit", "checks.progress=1ms", "no progress"),
    ] {
        let ran = sim(name, &["--seeds", "50", "--set", change]);
        assert_eq!(ran.code, 1, "{name} with {change}: {}", ran.err);
        let first = ran.err.lines().next().unwrap();
        assert!(
            first.starts_with("seed ") && first.contains(&format!(": {title}, at ")),
            "{name} with {change}: {first}"
        );
        // The commands that help next are ready to be copied.
        let again = format!("pasc sim tests/sim/{name}.toml --set {change} --seed ");
        let next: Vec<&str> = ran.err.lines().rev().take(3).collect();
        let is_next = next[2].starts_with("FAIL  seed ")
            && next[1].contains(&again)
            && next[1].ends_with(" --log -")
            && next[0].contains(&again)
            && next[0].contains(" --shrink ");
        assert!(is_next, "{name} with {change}: {}", ran.err);
    }
}

#[test]
fn flipped_bits_break_a_server_without_hardening_and_no_other() {
    let faults = ["--seeds", "6", "--set", "faults.asc=30"];
    let hardened = json("register", &faults);
    assert_eq!(hardened["violated"], 0);
    assert!(
        hardened["faults"]["asc_trapped"].as_u64().unwrap() > 50,
        "{hardened:#}"
    );
    assert!(
        hardened["faults"].get("asc_silent").is_none(),
        "{hardened:#}"
    );
    let plain = json(
        "register",
        &[&faults[..], &["--set", "process.server.mode=plain"]].concat(),
    );
    assert!(plain["violated"].as_u64().unwrap() > 0, "{plain:#}");
    assert!(
        plain["faults"]["asc_silent"].as_u64().unwrap() > 0,
        "{plain:#}"
    );
}

#[test]
fn clients_that_vote_name_the_server_that_differs() {
    let report = json("votes", &["--seeds", "20"]);
    assert_eq!(report["violated"], 0);
    assert_eq!(report["corrupted"][0], 20);
    assert!(report["corrupted"][1].as_u64().unwrap() >= 10, "{report:#}");
    assert_eq!(report["named_wrongly"], 0);
}

#[test]
#[ignore = "second tier: slow"]
fn a_run_is_a_function_of_its_seed_alone() {
    let folder = folder("sim_twice");
    for name in CLUSTERS {
        let log = |file: &str, seed: &str| {
            let path = text(&folder.join(file));
            let ran = sim(name, &["--seed", seed, "--log", &path]);
            assert_eq!(ran.code, 0, "{}", ran.err);
            read_to_string(path).unwrap()
        };
        let (first, again, other) = (log("a", "7"), log("b", "7"), log("c", "8"));
        assert!(first.lines().count() > 100, "{first}");
        assert!(first == again, "{name}: the logs of seed 7 differ");
        assert!(
            first != other,
            "{name}: the logs of seeds 7 and 8 are equal"
        );
        // Neither what ran before in the same worker nor the number of workers counts.
        let digest = |options: &[&str]| json(name, options)["digest"].clone();
        let several = digest(&["--seed", "3", "--seeds", "6", "--threads", "1"]);
        assert_eq!(
            several,
            digest(&["--seed", "3", "--seeds", "6", "--threads", "3"]),
            "{name}"
        );
        let messages = |options: &[&str]| json(name, options)["messages"].as_u64().unwrap();
        let alone: u64 = (3..9)
            .map(|seed: u64| messages(&["--seed", &seed.to_string()]))
            .sum();
        assert_eq!(
            messages(&["--seed", "3", "--seeds", "6", "--threads", "1"]),
            alone,
            "{name}"
        );
    }
}

#[test]
#[ignore = "second tier: slow"]
fn the_report_counts_what_happened() {
    let report = json("commit", &["--seeds", "10"]);
    assert_eq!(report["seeds"], 10);
    assert_eq!(report["operations"], 1000);
    assert!(report["messages"].as_u64().unwrap() > 5000);
    assert_eq!(report["leader_changes"], 0);
    assert_eq!(report["violations"], Json::Array(Vec::new()));
    assert_eq!(report["undecided"], Json::Array(Vec::new()));
    for (least, from) in [("crashes", 1), ("partitions", 1), ("asc", 5)] {
        assert!(
            report["least"][least].as_u64().unwrap() >= from,
            "{least}: {report:#}"
        );
    }
    for kind in ["crashes", "partitions", "asc", "lost", "duplicated"] {
        assert!(
            report["faults"][kind].as_u64().unwrap() > 0,
            "{kind}: {report:#}"
        );
    }
    let kinds = ["crashes", "partitions", "asc", "lost", "duplicated", "disk"];
    let counts = kinds.map(|kind| report["faults"][kind].as_u64().unwrap_or(0));
    let total = format!(" {} injected faults", counts.iter().sum::<u64>());
    let ran = sim("commit", &["--seeds", "10"]);
    let printed = (ran.out + &ran.err).replace(',', "");
    assert!(printed.contains(&total), "{total}: {printed}");
    // A coordinator that stops between its commit and its sending loses both requests of a transaction.
    let options = "--seeds 10 --set faults.asc=0 --set faults.crashes=0";
    let report = json("commit", &Vec::from_iter(options.split(' ')));
    assert_eq!(report["sent"]["Prepare"], 2000, "{report:#}");
}

#[test]
fn shrinking_keeps_the_replay_files_of_other_failures() {
    let folder = folder("sim_shrink_again");
    let options = "--seeds 50 --threads 1 --set process.server.durability=early --set faults.asc=0 --shrink-runs 1 --shrink";
    let shrink = || {
        let ran = sim(
            "register",
            &Vec::from_iter(options.split(' ').chain([text(&folder).as_str()])),
        );
        assert_eq!(ran.code, 1, "{}", ran.err);
        Vec::from_iter(
            std::fs::read_dir(&folder)
                .unwrap()
                .map(|it| it.unwrap().path()),
        )
    };
    let replay = shrink()[0].with_extension("toml");
    assert_eq!(shrink().len(), 3, "the same run needs no copy");
    for number in ["1", "2"] {
        std::fs::write(&replay, number).unwrap();
        shrink();
    }
    for number in ["1", "2"] {
        let kept = replay.with_extension(format!("replaced-{number}.toml"));
        assert_eq!(read_to_string(kept).unwrap(), number);
    }
}

#[test]
fn a_run_that_fails_is_made_smaller_drawn_and_fails_again() {
    let folder = folder("sim_shrink");
    let change = "process.server.durability=early";
    let ran = sim(
        "register",
        &[
            &["--seeds", "50", "--set", change][..],
            // Which faults inside a run needs to come to its crash is a matter of chance.
            &["--set", "faults.asc=0", "--shrink", &text(&folder)],
        ]
        .concat(),
    );
    assert_eq!(ran.code, 1);
    let found = std::fs::read_dir(&folder)
        .unwrap()
        .map(|entry| entry.unwrap().path());
    let mut found: Vec<_> = found.collect();
    found.sort();
    let [html, toml, chart] = &found[..] else {
        panic!("{found:?}");
    };
    let page = read_to_string(html).unwrap();
    assert!(
        page.contains("<svg") && page.contains("VIOLATION") && !page.contains("http"),
        "{page}"
    );
    let first_view = page.split("<section").nth(1).unwrap();
    assert!(page.contains("checked> Direct causes"), "{page}");
    assert!(first_view.contains("explains this answer"), "{first_view}");
    assert!(read_to_string(chart).unwrap().contains("its node crashes"));
    let replay = read_to_string(toml).unwrap();
    let kept = replay.matches("[[schedule.planned]]").count();
    assert_eq!(kept, 1, "one crash is enough: {replay}");
    let replays = |file: &Path| pasc(&["sim", "--replay", &text(file)]);
    let ran = replays(toml);
    assert_eq!(ran.code, 1, "{}", ran.err);
    assert!(
        ran.err.contains("expected nothing, found kept"),
        "{}",
        ran.err
    );
    // As a test of what is wrong, and as one of what was mended.
    let expects = |from: &str, to: &str, file: &str| {
        let path = folder.join(file);
        assert!(replay.contains(from), "{replay}");
        std::fs::write(&path, replay.replace(from, to)).unwrap();
        replays(&path).code
    };
    assert_eq!(
        expects("expect = \"nothing\"", "expect = \"kept\"", "wrong.toml"),
        0
    );
    assert_eq!(
        expects("durability=early", "durability=synced", "mended.toml"),
        0
    );
}

#[test]
fn regressions_stay_mended() {
    crate::common::replay_stories("tests/sim/regressions");
}

#[test]
fn a_history_that_fails_is_drawn_and_one_that_takes_too_long_is_undecided() {
    let ran = sim(
        "write",
        &["--seeds", "50", "--set", "process.server.durability=none"],
    );
    assert!(
        ran.err.contains("is not linearizable") && ran.err.contains("No order of these operations"),
        "{}",
        ran.err
    );
    let ran = sim("write", &["--set", "checks.steps=3"]);
    assert_eq!(ran.code, 6, "{}", ran.err);
    assert!(
        ran.summary().starts_with("UNDECIDED  1 of 1 seed"),
        "{}",
        ran.err
    );
}

/// A recorded process, run alone by the command that `pasc sim` names, sends the same bytes.
fn replays(cluster: &str, name: &str, options: &[&str]) {
    let folder = folder(&format!("sim_record_{name}"));
    let (trace, sent) = (
        text(&folder.join("trace.jsonl")),
        text(&folder.join("sent.jsonl")),
    );
    for seed in 1..=6 {
        let seed = seed.to_string();
        let record = format!("server={trace}");
        let recording = [
            "--seed",
            &seed,
            "--record",
            &record,
            "--record-outputs",
            &sent,
            "--replace",
        ];
        let ran = sim(cluster, &[&recording[..], options].concat());
        assert_eq!(ran.code, 0, "{}", ran.err);
        let command = ran.err.lines().next().unwrap().split_once(":  pasc ");
        let args: Vec<&str> = command.unwrap().1.split(' ').collect();
        let expected = read_to_string(&sent).unwrap();
        assert!(expected.lines().count() > 20, "{expected}");
        let inputs = read_to_string(&trace).unwrap();
        assert!(inputs.lines().all(|line| line.starts_with('{')), "{inputs}");
        let ran = pasc(&args);
        assert_eq!(ran.code, 0, "seed {seed}: {}", ran.err);
        let ran = pasc(&args[..args.len() - 2]);
        assert_eq!(
            (ran.code, &ran.out),
            (0, &expected),
            "seed {seed}: {}",
            ran.err
        );
    }
}

#[test]
#[ignore = "second tier: slow"]
fn a_recorded_process_sends_the_same_when_it_runs_alone() {
    // Random numbers decide when timers fire; there is a timer for each lock; the server crashes.
    replays("lease", "lease", &[]);
    replays("register", "register", &[]);
    replays(
        "lease",
        "anew",
        &["--set", "process.server.durability=none"],
    );
}

#[test]
fn files_that_make_no_sense_are_refused_with_a_sentence() {
    for (change, says) in [
        (
            "clients.to=[\"@sever\"]",
            "there is no process named `sever`; did you mean `server`?",
        ),
        (
            "process.server.params.cache=true",
            "has no parameter `cache`; did you mean `caches`?",
        ),
        ("process.server.mode=soft", "unknown variant `soft`"),
        ("network.los=1", "unknown field `los`"),
        ("faults.down=5", "expected one value such as 3"),
        (
            "clients.reply.receive=Valve",
            "the programs have no message `Valve`; did you mean `Value`?",
        ),
        (
            "faults.shapes=[]",
            "`faults.shapes` needs at least one shape",
        ),
        (
            "network.loss=2",
            "`network.loss` is a probability, from 0 to 1",
        ),
        (
            "network.duplicate=nan",
            "`network.duplicate` is a probability",
        ),
        (
            "network.delay=[\"9ms\",\"1ms\"]",
            "`network.delay` is a list of two values, the smaller one first",
        ),
        (
            "faults.crashes=[5,1]",
            "`faults.crashes` is a list of two values",
        ),
        ("clocks.drift_ppm=1000000", "must be from 0 to 999999"),
        (
            "clients.operation=[]",
            "[clients] needs a [[clients.operation]]",
        ),
        (
            "clients.votes=2",
            "`clients.votes` is 2, but must be from 1 to 1",
        ),
        (
            "model.states=0",
            "`model.states` is 0, but must be at least 1",
        ),
        (
            "model.within=[{ process = 'sever', variable = 'x', most = 1 }]",
            "there is no process named `sever`",
        ),
        (
            "model.within=[{ process = 'server', variable = 'x', most = 1 }]",
            "`server` has no variable `x`",
        ),
        ("faults.shapes=[\"splt\"]", "unknown variant `splt`"),
        (
            "clients.reply.seq=numbr",
            "`Value` has no `numbr`; did you mean `number`?",
        ),
        (
            "checks.agree=[{ process = 'server', variable = 'registers', part = 'x' }]",
            "`text` has no `x`",
        ),
        (
            "model.stale=[{ process = 'server', message = 'Value', field = 'sec', below = 'x' }]",
            "`server` has no variable `x`",
        ),
        (
            "process.client.count=2",
            "there is no process named `client`",
        ),
    ] {
        let ran = sim("register", &["--set", change]);
        assert_eq!(ran.code, 2, "{change}: {}", ran.err);
        assert!(ran.err.contains(says), "{change}: {}", ran.err);
    }
    for key in [
        "clients.keys",
        "clients.count",
        "process.server.count",
        "checks.steps",
    ] {
        let ran = sim("register", &["--set", &format!("{key}=0")]);
        assert_eq!(ran.code, 2, "{key}: {}", ran.err);
        let says = format!("`{key}` is 0, but must be from 1 to ");
        assert!(ran.err.contains(&says), "{key}: {}", ran.err);
    }
    assert_eq!(sim("paxos", &[]).code, 2, "no clients and no time");
    assert_eq!(sim("none", &[]).code, 5);
    let empty = folder("sim_empty").join("cluster.toml");
    std::fs::write(&empty, "").unwrap();
    let ran = pasc(&["sim", &text(&empty)]);
    assert_eq!(ran.code, 2, "{}", ran.err);
    let says = "it is empty; a cluster has at least a `name` and a `[[process]]`";
    assert!(ran.err.contains(says), "{}", ran.err);
}

#[test]
fn a_linked_cluster_file_prefers_a_program_beside_the_link() {
    let folder = folder("linked_cluster");
    let (near, far) = (folder.join("near"), folder.join("far"));
    for (folder, program) in [(&near, "near_mistake"), (&far, "far_mistake")] {
        std::fs::create_dir(folder).unwrap();
        file(folder, "p.pasc", format!("on start {{ {program}() }}\n"));
    }
    let cluster = "name = \"c\"\n[[process]]\nname = \"p\"\nprogram = \"p.pasc\"\n";
    let link = near.join("cluster.toml");
    std::os::unix::fs::symlink(file(&far, "cluster.toml", cluster), &link).unwrap();
    assert_has(&pasc(&["sim", &text(&link)]).err, "near_mistake");
    std::fs::remove_file(near.join("p.pasc")).unwrap();
    assert_has(&pasc(&["sim", &text(&link)]).err, "far_mistake");
}
