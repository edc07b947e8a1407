//! Faults between the end of a handler and the dispatch of its results.

use super::{Disk, End, Halt, Launch, Node, Rig};
use pasc_core::service::module;
use std::path::Path;
use std::sync::mpsc::channel;

const SYNCED: usize = 0;
const EARLY: usize = 1;

fn start() -> Node {
    let mut node = Rig::new(Disk::default(), 1).start(&Launch::new()).unwrap();
    assert!(node.run(30_000));
    node
}

/// Why the node stops when the process votes.
fn finding(node: &mut Node, process: usize) -> String {
    match node.deliver(process, "Vote", &[]) {
        Err(Halt::Corrupted(why)) => why,
        _ => panic!("the fault has not been found"),
    }
}

#[test]
fn a_handler_that_has_changed_the_state_cannot_count_as_unhandled() {
    let mut node = start();
    node.wires.fault = Some(Box::new(|end, _| *end = End::Unhandled));
    assert!(finding(&mut node, SYNCED).contains("the outcome of a handler"));
}

#[test]
fn a_handler_that_has_only_sent_messages_cannot_count_as_unhandled() {
    let mut node = start();
    node.wires.fault = Some(Box::new(|end, results| {
        *end = End::Unhandled;
        results.records.clear();
    }));
    assert!(finding(&mut node, SYNCED).contains("the outcome of a handler"));
}

#[test]
fn an_input_that_a_replica_has_ignored_cannot_count_as_handled() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../servers/paxos/service");
    let text = module::with_use("message Vote {}\non Vote {}", module::FILES[0]);
    let source = pasc_lang::SourceFile::new("main.pasc", text)
        .with_used_files(|file| std::fs::read_to_string(folder.join(file)).ok());
    let mut launch = Launch::new();
    launch.residents[SYNCED].origin.program = pasc_lang::compile_once(&source, false).unwrap();
    let mut node = Rig::new(Disk::default(), 1).start(&launch).unwrap();
    assert!(node.run(30_000));
    // The message is not from the replica's gateway.
    assert!(matches!(node.deliver(SYNCED, "Vote", &[]), Ok(false)));

    node.wires.fault = Some(Box::new(|end, _| *end = End::Done));
    assert!(finding(&mut node, SYNCED).contains("the outcome of a handler"));
}

#[test]
fn an_output_cannot_leave_early_under_the_number_of_another_process() {
    let (mut node, (keep, kept)) = (start(), channel());
    node.wires.fault = Some(Box::new(move |_, results| {
        keep.send(results.frames.clone()).unwrap();
    }));
    assert!(node.deliver(SYNCED, "Vote", &[]).is_ok_and(|it| it));

    node.wires.fault = Some(Box::new(move |_, results| {
        results.frames = kept.recv().unwrap();
    }));
    assert!(finding(&mut node, EARLY).contains("the destination of an output"));
    assert_eq!(node.wires.sent, 0);
}

#[test]
fn without_a_fault_only_the_output_of_an_early_process_leaves_before_the_sync() {
    let mut node = start();
    for process in [SYNCED, EARLY] {
        assert!(node.deliver(process, "Vote", &[]).is_ok_and(|it| it));
    }
    assert_eq!(node.wires.sent, 1);
    assert!(node.run(30_000));
    assert_eq!(node.wires.sent, 2);
}
