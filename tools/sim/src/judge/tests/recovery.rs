//! A service's recovery, its time, and its deploys.

use super::*;

#[test]
fn all_members_serve_again_in_time() {
    let mut run = Run::service();
    run.serve(ServiceEvent::FaultsEnd);
    run.wait(89);
    run.serve(ServiceEvent::Review);
    run.passes_with(&[]);
    run.wait(2);
    let point = run.write(0, START);
    run.write(1, point);
    run.serve(ServiceEvent::Review);
    run.fails(Wrong::Recovery, "not all members serve");
    let Some(Finding::Violation { evidence, .. }) = run.finding else {
        unreachable!()
    };
    assert!(matches!(evidence, Evidence::Members(0b100)));
}

#[test]
fn a_ready_member_answers() {
    let mut run = Run::service();
    run.wait(14);
    run.member(0, MemberEvent::Ready(true));
    run.passes_with(&[]);
    run.wait(2);
    run.member(0, MemberEvent::Ready(true));
    run.fails(Wrong::Available, "n1 says that it is ready");
}

#[test]
fn the_operator_may_throw_data_away_only_after_a_fault_has_destroyed_it() {
    for (wiped, rescue, excuse) in [
        (&[0][..], Rescue::Erase(0), Some(Excuse::LostMember)),
        (&[0], Rescue::Erase(1), None),
        (&[0], Rescue::Restore, None),
        (&[0, 1], Rescue::Restore, Some(Excuse::LostMajority)),
    ] {
        let mut run = Run::service();
        wiped.iter().for_each(|node| run.fault(*node, Fault::Wipe));
        run.serve(ServiceEvent::Rescue(rescue));
        match excuse {
            Some(excuse) => run.passes_with(&[excuse]),
            None => run.fails(Wrong::Recovery, "needs"),
        }
    }
}

#[test]
fn two_histories_excuse_a_restore_only_if_no_majority_serves() {
    for is_served in [false, true] {
        let mut run = Run::service();
        run.write(1, START);
        run.fault(0, Fault::OldCopy { taken: 0 });
        let second = run.write(2, START);
        run.wait(40);
        if is_served {
            run.write(2, second);
        }
        run.serve(ServiceEvent::Rescue(Rescue::Restore));
        if is_served {
            run.fails(Wrong::Recovery, "needs a restore");
        } else {
            run.passes_with(&[Excuse::OldCopy, Excuse::SplitHistories]);
        }
    }
}

#[test]
fn the_time_may_be_ahead_only_if_half_of_the_clocks_are() {
    for (pause, is_excused) in [(0, true), (5, false)] {
        let mut run = Run::service();
        run.fault(0, Fault::WrongClock { is_on: true });
        run.fault(0, Fault::WrongClock { is_on: false });
        run.wait(pause);
        run.fault(1, Fault::WrongClock { is_on: true });
        run.write_with_lead(0, START, 600 * SECOND);
        if is_excused {
            run.passes_with(&[Excuse::WrongClocks]);
        } else {
            run.fails(Wrong::Linearizability, "ahead of every right clock");
        }
    }
}

#[test]
fn an_aborted_deploy_fails_only_if_the_version_would_break_an_invariant() {
    let mut run = Run::service();
    let point = run.write(0, START);
    for version in [1, 3, 2] {
        run.passes_with(&[]);
        let switch = switch();
        let deploy = Deploy {
            point,
            version,
            switch,
        };
        run.member(0, MemberEvent::Aborted(deploy.into()));
    }
    run.fails(Wrong::Invariant, "would not hold after the upgrade to bad");
}
