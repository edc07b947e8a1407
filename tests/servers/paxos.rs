//! Multi-Paxos and PBFT as whole clusters: what must hold does, and what is wrong on purpose is noticed.

use crate::common::{MODES, content, folder, pasc, text};
use serde_json::Value;

/// Runs all these clusters; the exit code, and the report.
fn sim(args: &str) -> (i32, Value) {
    runs(&format!("{args} --all"))
}

/// Runs clusters up to the first that breaks something; the exit code, and the report.
fn runs(args: &str) -> (i32, Value) {
    let args = format!("sim servers/paxos/{args} --report -");
    let ran = pasc(&args.split(' ').collect::<Vec<_>>());
    let report = serde_json::from_str(&ran.out);
    (
        ran.code,
        report.unwrap_or_else(|_| panic!("{args}: {}", ran.err)),
    )
}

/// What was found first.
fn kind(report: &Value) -> &str {
    report["violations"][0]["kind"]
        .as_str()
        .unwrap_or("nothing")
}

#[test]
#[ignore = "second tier: slow"]
fn five_servers_keep_what_they_promise_whatever_happens() {
    let (code, report) = sim("cluster.toml --seed 1 --seeds 2 --set clients.operations=300");
    assert_eq!((code, kind(&report)), (0, "nothing"), "{report}");
    let least = |what: &str| report["least"][what].as_u64().unwrap_or(0);
    assert!(
        least("crashes") >= 3 && least("partitions") >= 3,
        "{report}"
    );
    assert!(
        least("leader_changes") >= 2 && least("asc") >= 50,
        "{report}"
    );
    assert_eq!(report["lost"], 0);
}

#[test]
#[ignore = "second tier: slow"]
fn leases_and_changes_of_members_keep_it_too() {
    for file in ["tests/leases.toml", "tests/members.toml"] {
        let (code, report) = sim(&format!("{file} --seed 1 --set clients.operations=800"));
        assert_eq!((code, kind(&report)), (0, "nothing"), "{file}: {report}");
    }
}

#[test]
#[ignore = "second tier: slow"]
fn a_leader_may_crash_between_its_proposal_and_its_vote() {
    let (code, report) = sim("tests/power.toml --seed 1 --seeds 4");
    assert_eq!((code, kind(&report)), (0, "nothing"), "{report}");
    assert!(
        report["faults"]["power_cuts"].as_u64() > Some(0),
        "{report}"
    );
}

#[test]
#[ignore = "second tier: slow"]
fn servers_that_lose_their_disks_come_back() {
    let (code, report) = sim("tests/rejoin.toml --seed 1 --seeds 4 --set clients.operations=500");
    assert_eq!((code, kind(&report)), (0, "nothing"), "{report}");
    assert!(report["sent"]["Hello"].as_u64() > Some(100), "{report}");
}

/// The disks stay slow, so the timeout only shrinks again if heartbeats cause no syncs.
#[test]
fn the_timeout_grows_on_slow_disks_and_an_idle_cluster_does_not_sync() {
    let log = text(&folder("paxos_idle").join("log"));
    let args = "sim servers/paxos/three.toml --seed 1 --set disk.sync=400ms \
        --set disk.group_commit=true --set checks.settle=30s --set clients.operations=5 \
        --set faults.crashes=0 --set faults.partitions=0 --set faults.leader=0 --set faults.asc=0 --log";
    let args: Vec<&str> = args.split(' ').chain([log.as_str()]).collect();
    let ran = pasc(&args);
    assert_eq!(ran.code, 0, "{}", ran.err);
    let timeouts_us: Vec<u64> = content(&log)
        .split("\"patience\": ")
        .filter_map(|rest| rest.split_once(',')?.0.parse().ok())
        .collect();
    assert!(timeouts_us.iter().any(|&timeout| timeout >= 800_000));
    assert_eq!(timeouts_us.last(), Some(&150_000));
}

#[test]
#[ignore = "second tier: slow"]
fn an_application_that_errs_is_outvoted_named_and_healed() {
    let (code, report) = sim("tests/heal.toml --seed 1 --seeds 3 --set clients.operations=500");
    assert_eq!((code, kind(&report)), (0, "nothing"), "{report}");
    assert_eq!(report["named_wrongly"], 0, "{report}");
    assert!(report["sent"]["Rebuild"].as_u64() > Some(0), "{report}");
}

#[test]
#[ignore = "second tier: slow"]
fn stores_copy_each_other_despite_faults_during_the_copies() {
    let (code, report) = sim("tests/copies.toml --seed 1 --seeds 6");
    assert_eq!((code, kind(&report)), (0, "nothing"), "{report}");
    assert!(report["faults"]["copies"].as_u64() > Some(10), "{report}");
    assert!(
        report["faults"]["failed_copies"].as_u64() > Some(0),
        "{report}"
    );
}

#[test]
#[ignore = "second tier: slow"]
fn what_is_wrong_on_purpose_is_noticed() {
    // In plain mode some seeds set a timer that waits for hours of virtual time. With one thread, none of
    // them runs beside the first seed, which fails.
    for name in ["forget", "quorum", "phase1", "order", "plain", "ballot"] {
        let (code, report) = runs(&format!("tests/bad/{name}.toml --seeds 60 --threads 1"));
        assert_eq!(code, 1, "{name}: {report}");
        assert_ne!(kind(&report), "nothing", "{name}");
    }
    let (code, report) = runs("tests/bad/clock.toml --seed 33");
    assert_eq!((code, kind(&report)), (1, "linearizability"), "{report}");
}

/// Each was wrong once: a client that lost its timer with a spoilt output, tables that were compared
/// while the last server was still coming back, and applications that never came back to work.
#[test]
#[ignore = "second tier: slow"]
fn what_was_wrong_in_these_runs_is_right() {
    for seed in [132, 558] {
        let (code, report) = sim(&format!("cluster.toml --seed {seed}"));
        assert_eq!((code, kind(&report)), (0, "nothing"), "{seed}: {report}");
    }
    // An application saved the state that had made it stop, so it stopped again after each restart; others deleted a checkpoint
    // that was still needed; an election waited for a member that could not hear; an empty node founded a cluster with a peer
    // that had since joined a restored one; the simulator let an answer of a replaced cluster through.
    for run in [
        "tests/heal.toml --seed 44",
        "tests/heal.toml --seed 527",
        "tests/heal.toml --seed 9110799",
        "tests/rejoin.toml --seed 509",
        "tests/copies.toml --seed 99001360",
        "tests/bad-day.toml --seed 99000818",
        "tests/restore.toml --seed 111000812",
        "tests/restore.toml --seed 111001777",
    ] {
        let (code, report) = sim(run);
        assert_eq!((code, kind(&report)), (0, "nothing"), "{run}: {report}");
    }
}

#[test]
#[ignore = "second tier: slow"]
fn a_run_ends_although_a_node_stops_after_every_start() {
    // About one seed in fifteen damages a saved state in this way.
    let scenario = "tests/heal.toml --set process.store.anew=false --set faults.corrupt=200";
    let mut reports = (1..=200).map(|seed| sim(&format!("{scenario} --seed {seed}")).1.to_string());
    assert!(reports.any(|it| it.contains("stops after every start")));
}

const CLUSTER: &str = "run servers/paxos/paxos.pasc \
    --process paxos2=servers/paxos/paxos.pasc --process paxos3=servers/paxos/paxos.pasc \
    --process paxos4=servers/paxos/paxos.pasc --process store=servers/paxos/store.pasc \
    --process store2=servers/paxos/store.pasc --process store3=servers/paxos/store.pasc \
    --process store4=servers/paxos/store.pasc --process gateway=servers/paxos/gateway.pasc \
    --param paxos2/id=1 --param paxos3/id=2 --param paxos4/id=3 --param paxos2/store=store2 \
    --param paxos3/store=store3 --param paxos4/store=store4 --param store2/replica=paxos2 \
    --param store3/replica=paxos3 --param store4/replica=paxos4 \
    --param gateway/replicas=[\"paxos\",\"paxos2\",\"paxos3\",\"paxos4\"] \
    --param gateway/stores=[\"store\",\"store2\",\"store3\",\"store4\"] \
    --trace servers/paxos/cluster.jsonl --timers auto --invariants";

#[test]
#[ignore = "second tier: slow"]
fn a_server_joins_three_others() {
    let expected = content("servers/paxos/cluster_outputs.jsonl");
    for mode in MODES {
        let args = format!("{CLUSTER} --mode {mode}");
        let ran = pasc(&args.split_whitespace().collect::<Vec<_>>());
        assert_eq!((ran.code, &ran.out), (0, &expected), "{mode}: {}", ran.err);
    }
    let told = |text: &str| expected.lines().filter(|line| line.contains(text)).count();
    assert_eq!(told("\"type\": \"Answer\""), 12);
    // The application of the server that joined is given a checkpoint, and then answers as the others do.
    assert_eq!(told("\"to\": \"store4\", \"type\": \"Copy\""), 1);
    assert_eq!(
        told("\"from\": \"store4\", \"to\": \"gateway\", \"type\": \"Reply\""),
        3
    );
}

#[test]
fn applications_and_gateways_pass_their_tests() {
    for file in ["store", "gateway", "membership", "tests/operator_test"] {
        let ran = pasc(&["test", &format!("servers/paxos/{file}.pasc")]);
        assert_eq!(ran.code, 0, "{}", ran.err);
    }
}

#[test]
#[ignore = "second tier: slow"]
fn a_restored_cluster_has_every_acknowledged_command() {
    for seed in 1..=3 {
        let (code, report) = sim(&format!("tests/restore.toml --seed {seed} --seeds 1"));
        assert_eq!((code, kind(&report)), (0, "nothing"), "{report}");
        assert!(report["faults"]["restores"].as_u64() > Some(0), "{report}");
    }
}

#[test]
#[ignore = "second tier: slow"]
fn stores_keep_their_data_if_all_nodes_crash_together() {
    let args = "three.toml --set disk.group_commit=true --set faults.asc=0 \
        --set faults.partitions=0 --set faults.crashes=30 --set faults.at_most_down=3";
    // Their state is all volatile, so nothing would make the node save it. About one seed in five shows that.
    let (code, report) = runs(&format!(
        "{args} --seeds 40 --set process.store.defer_volatile=true"
    ));
    assert_eq!((code, kind(&report)), (1, "progress"), "{report}");
    let seed = report["violations"][0]["seed"].as_u64().unwrap();
    let (code, report) = sim(&format!("{args} --seed {seed} --seeds 2"));
    assert_eq!((code, kind(&report)), (0, "nothing"), "{report}");
}

/// The tests above name their files. This one also finds new files.
#[test]
#[ignore = "second tier: slow"]
fn the_tests_in_all_files_of_paxos_pass() {
    let ran = pasc(&["test", "servers/paxos"]);
    assert_eq!(ran.code, 0, "{}", ran.err);
}

/// Those messages belong to the node, so a program cannot choose other names for them.
#[test]
fn a_program_that_uses_the_store_can_still_declare_messages_of_the_node() {
    let uses = "use \"./paxos/store.pasc\"\nuse \"./paxos/node.pasc\"\non Booted {}\n";
    let folder = crate::common::folder("store_and_node");
    crate::common::copy_server("paxos", &folder);
    let ran = pasc(&["check", &crate::common::file(&folder, "own.pasc", uses)]);
    assert_eq!(ran.code, 0, "{}", ran.err);
}
