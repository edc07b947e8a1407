//! `pasc sim --host-faults` and `--sweep`: faults in the code around the machine, and a control that must find some.

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

use crate::common::{Ran, is_full, pasc};

const SERVICE: &str = "sim tests/faults/simulated/bank.pasc --trace tests/faults/simulated/calls.jsonl \
    --upgrade tests/faults/simulated/in_place.pasc --upgrade tests/faults/simulated/rebuilt.pasc \
    --faults deploys,members,lost_disks,restarts --nodes 3";
const ZOOKEEPER: &str = "sim servers/zookeeper/tests/host-faults.toml";
const GROWTH: &str = "sim --replay tests/faults/simulated/growth.toml";

fn run(scenario: &str, options: &str) -> Ran {
    pasc(&Vec::from_iter(
        scenario.split_whitespace().chain(options.split(' ')),
    ))
}

/// How many faults had the effect with this name.
fn count(ran: &Ran, effect: &str) -> u64 {
    let mut rows = ran.err.lines().filter_map(|it| it.trim().split_once("  "));
    let (number, _) = rows.rfind(|it| it.1.starts_with(effect)).expect(effect);
    number.replace(',', "").parse().expect("a number")
}

fn check_sample(scenario: &str) {
    let faults = if is_full() { 50_000 } else { 400 };
    let ran = run(scenario, &format!("--host-faults {faults} --threads 2"));
    println!("{}", ran.err);
    assert_eq!(ran.code, 0);
    for effect in ["masked", "stopped", "tolerated"] {
        assert!(count(&ran, effect) > faults / 50, "{effect}");
    }
}

#[test]
#[ignore = "second tier: slow"]
fn no_fault_in_the_host_of_a_service_is_silent() {
    check_sample(SERVICE);
}

#[test]
#[ignore = "second tier: slow"]
fn no_fault_in_the_host_of_zookeeper_is_silent() {
    check_sample(ZOOKEEPER);
}

/// Every function must be `#[inline(never)]`.
fn check_sweep(functions: &[&str]) {
    let options = functions.iter().map(|name| format!("--sweep {name}"));
    let ran = run(GROWTH, &Vec::from_iter(options).join(" "));
    println!("{}", ran.err);
    assert_eq!(ran.code, 0);
    assert_eq!(count(&ran, "stalled"), 0);
    assert!(count(&ran, "stopped") > 0);
}

#[test]
#[ignore = "second tier: slow"]
fn no_fault_is_silent_while_a_node_adds_or_moves_a_peer() {
    check_sweep(&["Core::link_peer", "Core::change_link", "Core::confirm_link"]);
}

#[test]
#[ignore = "second tier: slow"]
fn no_fault_is_silent_while_a_replica_reports_the_end_of_an_input() {
    check_sweep(&["Replica::handle", "Instance::handle_with"]);
}

#[test]
fn a_sweep_of_a_function_that_does_not_exist_is_refused() {
    let ran = run(
        "sim tests/sim/register.toml --for 10ms",
        "--sweep Core::nothing",
    );
    let says = "the host has no function with `Core::nothing` in its name";
    assert!(ran.code == 2 && ran.err.contains(says), "{}", ran.err);
}

/// With one lane, a replica takes each turn only once.
#[test]
#[ignore = "second tier: slow"]
fn faults_in_the_host_of_a_plain_service_are_silent_and_can_be_repeated() {
    let service = format!("{SERVICE} --set process.bank.mode=plain");
    let ran = run(&service, "--host-faults 1200 --threads 2");
    assert!(ran.code == 1 && count(&ran, "silent") > 0, "{}", ran.err);
    let found = ran.err.lines().filter(|it| it.starts_with("silent: "));
    let mut options = found.filter_map(|it| it.split('`').nth(1));
    // A wrong pointer or length can have another effect in another layout of the heap.
    assert!(options.any(|it| run(&service, it).code == 1), "{}", ran.err);
}

#[test]
fn a_fault_that_does_not_exist_is_refused() {
    for (name, says) in [
        ("1/2", "is not the name of a fault"),
        ("1/2/3", "there is no fault 1/2/3"),
    ] {
        let ran = run(
            "sim tests/sim/register.toml --for 10ms",
            &format!("--replay-fault {name}"),
        );
        assert!(ran.code == 2 && ran.err.contains(says), "{}", ran.err);
    }
}
