//! When an acknowledged write may be lost, and when not.

use super::*;

const LOST: &str = "answers without the write that n1 acknowledged";

#[test]
fn every_answer_builds_on_the_acknowledged_writes() {
    let mut run = Run::service();
    let point = run.write(0, START);
    run.read(2, point);
    run.passes_with(&[]);
    run.read(2, START);
    run.fails(Wrong::Kept, LOST);
}

#[test]
fn an_answer_is_what_the_program_alone_gives() {
    let mut run = Run::service();
    let point = run.write(0, START);
    run.totals[point] = 7;
    run.read(1, point);
    run.fails(Wrong::Linearizability, "the program alone gives Count");
}

#[test]
fn an_answer_waits_for_a_majority_of_the_disks() {
    let mut run = Run::service();
    run.holders = 0b001;
    run.write(0, START);
    run.fails(Wrong::Kept, "before a majority of the disks has call 1");
}

#[test]
fn a_write_may_be_lost_only_with_all_its_disks() {
    for (wiped, is_excused) in [(&[0][..], false), (&[0, 2], false), (&[0, 1], true)] {
        let mut run = Run::service();
        run.write(0, START);
        wiped.iter().for_each(|node| run.fault(*node, Fault::Wipe));
        run.passes_with(&[]);
        run.read(2, START);
        if is_excused {
            run.passes_with(&[Excuse::DestroyedDisks]);
        } else {
            run.fails(Wrong::Kept, LOST);
        }
    }
}

#[test]
fn other_directories_excuse_no_loss() {
    let mut run = Run::service();
    run.write(0, START);
    for is_empty in [true, false] {
        for node in 0..3 {
            run.tell(Event::Choice(Choice::OtherDirectory { node, is_empty }));
        }
    }
    run.read(2, START);
    run.fails(Wrong::Kept, LOST);
}

#[test]
fn crashes_and_power_cuts_excuse_no_loss() {
    let mut run = Run::service();
    run.write(0, START);
    for node in 0..3 {
        run.fault(node, Fault::Crash);
        run.fault(node, Fault::PowerCut);
        run.fault(node, Fault::Flip);
    }
    run.read(2, START);
    run.fails(Wrong::Kept, LOST);
}

#[test]
fn replacing_the_members_that_first_saved_a_write_excuses_no_loss() {
    let mut run = Run::service();
    run.write(0, START);
    for (new, old) in [(3, 0), (4, 1)] {
        run.tell(Event::Choice(Choice::Admit(new)));
        run.member(new, MemberEvent::Ready(true));
        run.succeed(Order::Add(new), 0b111 << old | 1 << new);
        run.tell(Event::Choice(Choice::Remove(old)));
        run.succeed(Order::Remove(old), 0b1110 << old);
    }
    run.fault(3, Fault::Wipe);
    run.read(4, START);
    run.fails(Wrong::Kept, LOST);
}

#[test]
fn a_story_can_forbid_an_excuse() {
    let mut run = Run::service_with(Some(&[Excuse::Restore]));
    run.write(0, START);
    run.fault(0, Fault::Wipe);
    run.fault(1, Fault::Wipe);
    run.read(2, START);
    run.fails(Wrong::Kept, "does not permit `destroyed_disks`");
}

/// Two writes, and a restore of the first member from between them. Returns both points.
fn restored() -> (Run, [usize; 2]) {
    let mut run = Run::service();
    let saved = run.write(0, START);
    let later = run.write(0, saved);
    let source = Some(saved);
    run.tell(Event::Choice(Choice::ReplaceCluster { source, first: 0 }));
    run.member(0, MemberEvent::Restored);
    (run, [saved, later])
}

#[test]
fn a_restore_loses_exactly_what_its_source_lacks() {
    let (mut run, [saved, _]) = restored();
    run.read(0, saved);
    run.passes_with(&[Excuse::Restore]);

    let (mut run, _) = restored();
    run.read(0, START);
    run.fails(Wrong::Kept, LOST);

    let (mut run, [_, later]) = restored();
    run.read(0, later);
    run.fails(Wrong::Kept, "from after the source and before the restore");
}

#[test]
fn the_old_cluster_may_answer_until_it_joins_the_new_one() {
    let (mut run, [saved, later]) = restored();
    run.write(0, saved);
    run.write(1, later);
    run.passes_with(&[Excuse::Restore, Excuse::ReplacedCluster]);
    run.serve(ServiceEvent::Contact {
        ends: [0, 1],
        is_accepted: true,
    });
    run.read(1, later);
    run.fails(Wrong::Kept, LOST);
}

/// The first member is rebuilt with a list of itself alone, and founds a service. Returns its point.
fn second_cluster(is_wiped: bool) -> (Run, usize) {
    let mut run = Run::service();
    let point = run.write(0, START);
    run.read(1, point);
    run.read(2, point);
    if is_wiped {
        run.fault(0, Fault::Wipe);
    }
    run.tell(Event::Choice(Choice::WrongList));
    run.member(0, MemberEvent::Started(1));
    let start = run.reach(ROOT, Change::Switch(switch().into()), 0);
    let point = run.write(0, start);
    (run, point)
}

#[test]
fn an_empty_member_with_a_short_list_may_serve_until_it_is_told() {
    let (mut run, point) = second_cluster(true);
    for peer in [1, 2] {
        run.wait(60);
        run.read(0, point);
        for refuser in 1..=peer {
            run.serve(ServiceEvent::Contact {
                ends: [0, refuser],
                is_accepted: false,
            });
        }
    }
    run.wait(14);
    run.read(0, point);
    run.passes_with(&[Excuse::SecondCluster]);
    run.wait(1);
    run.read(0, point);
    run.fails(
        Wrong::Agreement,
        "serves a second history with a wrong list",
    );
}

#[test]
fn a_short_list_does_not_excuse_a_member_that_has_its_data() {
    second_cluster(false)
        .0
        .fails(Wrong::Agreement, "second history");
}

/// The first two members take a write that the third misses. The first gets an old copy, and takes another with the third. Returns
/// the points of both writes.
fn two_histories() -> (Run, [usize; 2]) {
    let mut run = Run::service();
    let shared = run.write(0, START);
    let taken = run.now;
    let first = run.write(0, shared);
    run.member(1, MemberEvent::Executed(first));
    run.fault(0, Fault::OldCopy { taken: taken + 1 });
    run.wait(3);
    run.holders = 0b101;
    let second = run.write(0, shared);
    run.member(2, MemberEvent::Executed(second));
    run.passes_with(&[Excuse::OldCopy]);
    (run, [first, second])
}

#[test]
fn after_an_old_copy_the_history_that_loses_must_be_set_aside() {
    for (losers, winner) in [(&[1][..], 1), (&[0, 2], 0)] {
        for is_set_aside in [true, false] {
            let (mut run, points) = two_histories();
            for &node in losers {
                run.member(node, MemberEvent::Loaded(Some(ROOT)));
                run.member(node, MemberEvent::Loaded(Some(points[winner])));
            }
            run.is_on_disk = is_set_aside;
            run.recover(points[winner]);
            if is_set_aside {
                run.passes_with(&[Excuse::OldCopy]);
            } else {
                run.fails(Wrong::Kept, "no files that were set aside hold them");
            }
        }
    }
}

#[test]
fn an_outvoted_member_must_not_answer() {
    let (mut run, [first, _]) = two_histories();
    run.read(1, first);
    run.fails(Wrong::Kept, LOST);
}

#[test]
fn an_old_copy_excuses_no_write_from_before_it_was_taken_or_after_its_return() {
    let mut run = Run::service();
    run.write(0, START);
    run.fault(0, Fault::OldCopy { taken: run.now });
    run.read(0, START);
    run.fails(Wrong::Kept, LOST);

    let mut run = Run::service();
    run.fault(0, Fault::OldCopy { taken: 0 });
    run.wait(3);
    run.write(0, START);
    run.read(2, START);
    run.fails(Wrong::Kept, LOST);
}

#[test]
fn a_refused_removal_changes_no_majority() {
    let mut run = Run::service();
    for node in [1, 2] {
        run.tell(Event::Choice(Choice::Remove(node)));
        run.order(Order::Remove(node), 0b111, OrderEnd::Refused);
    }
    run.fault(2, Fault::Wipe);
    assert!(!run.judge.service().unwrap().roster().has_lost_majority);
    run.holders = 0b100;
    run.write(0, START);
    run.fails(Wrong::Kept, "before a majority of the disks");
}

#[test]
fn a_new_member_raises_the_majority() {
    let mut run = Run::service();
    run.tell(Event::Choice(Choice::Admit(3)));
    let point = run.write(0, START);
    run.succeed(Order::Add(3), 0b1111);
    run.passes_with(&[]);
    run.write(0, point);
    run.fails(Wrong::Kept, "before a majority of the disks");
}

#[test]
fn damage_excuses_no_write_from_after_the_next_start() {
    let mut run = Run::service();
    for node in [0, 1] {
        run.fault(node, Fault::Damage);
        run.member(node, MemberEvent::Started(3));
    }
    run.write(0, START);
    run.read(2, START);
    run.fails(Wrong::Kept, LOST);
}

#[test]
fn going_back_to_the_shared_history_does_not_hide_what_a_member_gives_up() {
    let (mut run, [first, second]) = two_histories();
    run.member(1, MemberEvent::Loaded(Some(first - 1)));
    run.is_on_disk = false;
    run.recover(second);
    run.fails(Wrong::Kept, "n2 has given up acknowledged writes");
}

#[test]
fn a_member_that_has_lost_its_votes_first_learns_what_was_acknowledged() {
    for (has_voted, missing) in [(false, 1), (true, 0), (true, 1)] {
        let mut run = Run::service();
        if has_voted {
            run.member(0, MemberEvent::Votes(0));
        }
        let slots = run.write(0, START) as u64;
        run.fault(0, Fault::Wipe);
        run.member(0, MemberEvent::Votes(slots - missing));
        if has_voted && missing > 0 {
            run.fails(Wrong::Agreement, "knows only 1 of the 2 slots");
        } else {
            run.passes_with(&[]);
        }
    }
}
