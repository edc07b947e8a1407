//! The rules of a cluster file: deadlines, failures and durability.

use super::*;
use crate::check::history::Done;
use crate::config::Meaning;

const CLIENTS: &str = "
    checks = { available = '3s' }
    faults = { crashes = 1 }
    [clients]
    count = 1
    operations = 2
    to = ['@n']
    operation = [{ kind = 'other', send = 'Tick', body = {} }]
    reply = { receive = 'Count' }
";

fn cluster() -> Run {
    Run::new(counters(3, CLIENTS), None)
}

impl Run {
    /// The client is still waiting for a request that it has sent at the start. `has_begun` says whether an earlier one was answered.
    fn poll(&mut self, has_begun: bool) {
        let request = |answered| Done {
            client: 0,
            seq: 1,
            kind: Meaning::Other,
            key: 1,
            value: String::new(),
            old: String::new(),
            asked: SECOND,
            answered,
            result: None,
        };
        let history = [request(has_begun.then_some(SECOND)), request(None)];
        self.tell(Event::Cluster(ClusterEvent::Poll(&history, vec![1])));
    }

    /// Polls once a second until there is a violation, and returns how many seconds that took.
    fn seconds_until_late(&mut self, has_begun: bool) -> Option<u64> {
        (1..60).find(|_| {
            self.wait(1);
            self.poll(has_begun);
            self.finding.is_some()
        })
    }

    fn restart(&mut self, node: usize) {
        self.tell(Event::Node(node, NodeEvent::Down));
        self.tell(Event::Node(node, NodeEvent::Up { is_marked: false }));
    }
}

#[test]
fn a_deadline_counts_from_the_last_fault() {
    let mut run = cluster();
    run.wait(2);
    run.fault(0, Fault::Crash);
    assert_eq!(run.seconds_until_late(true), Some(3));
    run.fails(Wrong::Available, "a majority (n2, n3) has been healthy");
}

#[test]
fn a_minority_has_no_deadline() {
    let mut run = cluster();
    run.fault(0, Fault::Crash);
    run.fault(1, Fault::Outage { is_on: true });
    assert_eq!(run.seconds_until_late(true), None);
    run.passes_with(&[Excuse::Disturbance]);
}

#[test]
fn a_node_that_stops_by_itself_gains_no_time() {
    let mut run = cluster();
    run.fault(0, Fault::Crash);
    run.wait(2);
    run.restart(1);
    assert_eq!(run.seconds_until_late(true), Some(1));
}

#[test]
fn a_power_cut_gives_an_election_more_time_but_not_for_ever() {
    let mut run = cluster();
    run.fault(0, Fault::Crash);
    run.fault(0, Fault::PowerCut);
    run.restart(0);
    assert_eq!(run.seconds_until_late(true), Some(17));
}

#[test]
fn a_new_cluster_may_wait_for_a_member_only_while_that_is_down() {
    let mut run = cluster();
    run.fault(0, Fault::Crash);
    assert_eq!(run.seconds_until_late(false), None);
    run.restart(0);
    assert_eq!(run.seconds_until_late(false), Some(3));
}

#[test]
fn a_node_may_panic_only_with_a_flipped_bit() {
    for (is_injected, is_here) in [(true, true), (true, false), (false, true)] {
        let mut run = cluster();
        if is_injected {
            run.fault(0, Fault::Flip);
        }
        let victim = None;
        let failed = NodeEvent::Failed(Failure::Panic, Flips { is_here, victim });
        run.tell(Event::Node(0, failed));
        if is_injected && is_here {
            run.passes_with(&[Excuse::FlippedBit]);
        } else {
            run.fails(Wrong::Errors, "n1 has panicked");
        }
    }
}

#[test]
fn a_node_may_refuse_to_start_only_on_a_failing_disk() {
    let mut run = cluster();
    run.fault(0, Fault::FailingCalls);
    for has_failed_calls in [true, false] {
        assert!(run.finding.is_none());
        let refused = NodeEvent::Refused {
            has_failed_calls,
            waits_since: None,
            is_victim: false,
        };
        run.tell(Event::Node(0, refused));
    }
    run.fails(Wrong::Recovery, "n1 cannot restart");
}

/// The first process commits a change, and sends a message that depends on it.
fn commit_and_send(run: &mut Run) {
    let record = Record {
        epoch: 5,
        end: [0; 12],
    };
    run.tell(Event::Process(
        0,
        ProcessEvent::Committed(Some(record), Some(1)),
    ));
    run.tell(Event::Process(0, ProcessEvent::Sends(Some(1))));
}

#[test]
fn a_message_waits_for_the_disk() {
    let mut run = cluster();
    run.is_on_disk = false;
    commit_and_send(&mut run);
    run.fails(Wrong::Kept, "a power cut would undo a change before it");
}

#[test]
fn a_process_is_told_of_lost_changes_before_it_sends() {
    for is_told in [true, false] {
        let mut run = cluster();
        commit_and_send(&mut run);
        let started = ProcessEvent::Started {
            epoch: 4,
            is_aware: false,
            data_lost: Some(77),
        };
        run.tell(Event::Process(0, started));
        run.tell(Event::Process(
            0,
            ProcessEvent::Receives(if is_told { 77 } else { 78 }),
        ));
        run.tell(Event::Process(0, ProcessEvent::Sends(Some(2))));
        if is_told {
            run.passes_with(&[]);
        } else {
            run.fails(Wrong::Kept, "its node has not told it");
        }
    }
}
