//! Each change of a directory meets a fault at every call of the disk, and another one during the next start. The node must then
//! have the old state or the new one. Without `PASC_FULL`, only some of the first faults are followed by second ones.

use super::*;
use crate::computer::{Ending, Errors};
use pasc_core::recovery::{Lineage, Offline};
use pasc_host::memory::Memory;
use std::collections::BTreeSet;

#[derive(Clone, Copy, Debug)]
enum Fault {
    Crash(Ending),
    Error { once: bool },
}

/// Acts once for each fault and call, and visits the disks that this leaves, except for repetitions. Returns the number of faults.
fn each_fault(disk: &Disk, act: &dyn Fn(&Rig), mut visit: impl FnMut(Disk, String)) -> u32 {
    let (mut seen, mut count) = (BTreeSet::new(), 0);
    let seed = pasc_host::guard::checksum(&disk.shape());
    for fault in [
        Fault::Crash(Ending::Kill),
        Fault::Crash(Ending::PowerCut),
        Fault::Error { once: true },
        Fault::Error { once: false },
    ] {
        for after in 0.. {
            let rig = Rig::new(disk.clone(), seed);
            match fault {
                Fault::Crash(ending) => lock(&rig.0).interruption = Some((after, ending)),
                Fault::Error { once } => {
                    lock(&rig.0).errors = Some(Errors {
                        after,
                        once,
                        ..Errors::default()
                    })
                }
            }
            act(&rig);
            let mut computer = lock(&rig.0);
            match fault {
                Fault::Crash(_) if computer.interruption.is_some() => break,
                Fault::Error { .. } if computer.failed_calls == 0 => break,
                Fault::Crash(Ending::PowerCut) => computer
                    .disk
                    .lose_power(&mut Random::new(seed, after.into())),
                _ => {}
            }
            count += 1;
            if seen.insert(computer.disk.shape()) || matches!(fault, Fault::Crash(_)) {
                visit(
                    computer.disk.clone(),
                    format!("{fault:?} after {after} calls"),
                );
            }
        }
    }
    count
}

/// The states with which each launch would start, unless it is refused.
fn outcome(disk: &Disk, launches: &[Launch]) -> Vec<Option<[Value; 2]>> {
    let start = |launch| {
        Rig::new(disk.clone(), 0)
            .start(launch)
            .ok()
            .map(|mut node| node.states())
    };
    launches.iter().map(start).collect()
}

/// The first launch recovers from the fault. Returns whether the change shows in the states.
fn check(rig: &Rig, launches: &[Launch], change: impl Fn(&Rig)) -> bool {
    let before = rig.disk();
    change(rig);
    let allowed = [&before, &rig.disk()].map(|disk| outcome(disk, launches));
    assert!(allowed[1][0].is_some());
    let (mut reached, mut disks, mut second_faults) = ([false; 2], BTreeSet::new(), 0);
    let stride = if std::env::var_os("PASC_FULL").is_some() {
        1
    } else {
        31
    };
    let first_faults = each_fault(&before, &change, |disk, first| {
        let found = outcome(&disk, launches);
        assert!(allowed.contains(&found), "{first}: {found:?}");
        (0..2).for_each(|side| reached[side] |= allowed[side] == found);
        if disks.insert(disk.shape()) && disks.len() % stride == 0 {
            second_faults += each_fault(
                &disk,
                &|rig| drop(rig.start(&launches[0])),
                |disk, second| {
                    let found = outcome(&disk, launches);
                    assert!(
                        allowed.contains(&found),
                        "{first}, then {second}: {found:?}"
                    );
                },
            );
        }
    });
    println!("{first_faults} faults during the change, and {second_faults} during the recovery");
    assert!(reached == [true; 2] && second_faults > 0);
    allowed[0] != allowed[1]
}

fn heirs(launch: &Launch) -> Vec<(&str, Origin)> {
    launch
        .residents
        .iter()
        .map(|it| (it.origin.options.own_address.as_str(), it.origin.clone()))
        .collect()
}

#[test]
#[ignore = "second tier: slow"]
fn compaction() {
    let (rig, mut launch) = (Rig::filled(3), Launch::new());
    launch.settings.log_bytes = 1;
    // The start merges the old files, and the message makes it begin and merge another one.
    assert!(!check(&rig, &[Launch::new()], |rig| {
        _ = rig.start(&launch).map(|mut node| {
            node.run(200_000)
                && (0..9).all(|_| {
                    node.send(0, "Add", &[0, 0]) && {
                        node.core.journal.force_sync();
                        true
                    }
                })
                && node.run(200_000)
        });
    }));
    assert!(
        ["log-1", "log-3"]
            .iter()
            .all(|name| !rig.contents().contains_key(*name))
    );
}

#[test]
#[ignore = "second tier: slow"]
fn healing() {
    for damaged in ["log-2", "snapshot-votes", "snapshot-data"] {
        let (rig, launches) = (Rig::filled(3), [Launch::new().healing(), Launch::new()]);
        rig.flip(damaged);
        assert!(check(&rig, &launches, |rig| drop(rig.start(&launches[0]))));
    }
}

#[test]
#[ignore = "second tier: slow"]
fn rewriting_from_memory() {
    let (rig, mut launch) = (Rig::filled(3), Launch::new());
    launch.settings.scrub_files = Duration::from_millis(500);
    rig.flip("manifest");
    assert!(!check(&rig, &[Launch::new()], |rig| {
        _ = rig.start(&launch).map(|mut node| {
            node.core
                .journal
                .adopter()
                .unwrap()
                .report_damage("a test", false);
            node.run(1_200_000)
        });
    }));
    assert!(!rig.contents().contains_key("log-3"));
}

#[test]
#[ignore = "second tier: slow"]
fn salvage() {
    let (rig, launch) = (Rig::filled(3), Launch::new());
    rig.flip("log-2");
    let damaged = Memory::of(rig.contents());
    assert!(check(&rig, &[Launch::new()], |rig| {
        let (offline, _) =
            Offline::salvage(&rig.os().system(), &damaged, "n1", &heirs(&launch)).unwrap();
        _ = offline.save("n1".as_ref(), "test", "n1", Lineage::Restored("1"), true);
    }));
}

#[test]
#[ignore = "second tier: slow"]
fn restore() {
    let (backup, launch) = (Memory::of(Rig::filled(2).contents()), Launch::new());
    assert!(check(&Rig::filled(3), &[Launch::new()], |rig| {
        let offline = Offline::load(&rig.os().system(), &backup, "n1", &heirs(&launch)).unwrap();
        _ = offline.save("n1".as_ref(), "test", "n1", Lineage::Restored("1"), true);
    }));
}

#[test]
#[ignore = "second tier: slow"]
fn adopting_a_copy() {
    let launch = Launch::new();
    let offer = Rig::filled(5).start(&launch).unwrap().offer();
    assert!(check(&Rig::filled(3), &[Launch::new()], |rig| {
        _ = rig.start(&launch).map(|mut node| {
            node.wires.offer = offer.clone();
            node.send(1, "Pull", &[]) && node.run(200_000)
        });
    }));
}

#[test]
#[ignore = "second tier: slow"]
fn upgrade() {
    // The old program refuses a new state, so these tell if only one process has been converted.
    let launches = [[NEW, NEW], [OLD, NEW], [NEW, OLD]].map(Launch::with);
    for lacking in [&[][..], &["manifest", "manifest-copy", "identity-copy"]] {
        let rig = Rig::filled(3);
        lacking
            .iter()
            .for_each(|name| rig.files().remove(name).unwrap());
        rig.files().sync().unwrap();
        assert!(check(&rig, &launches, |rig| drop(rig.start(&launches[0]))));
    }
}
