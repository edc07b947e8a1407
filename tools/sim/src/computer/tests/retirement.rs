//! A process that leaves its node and comes back, with or without the snapshot that the operator has moved away.

use super::*;

const SNAPSHOT: &str = "snapshot-data";

#[derive(Clone, Copy, PartialEq, Debug)]
enum Run {
    Without,
    WithSnapshot,
    WithoutSnapshot,
}

fn without_data(launch: &Launch) -> Launch {
    let mut launch = launch.clone();
    launch.residents.pop();
    launch
}

fn take_snapshot_away(rig: &Rig) -> Option<Vec<u8>> {
    let snapshot = rig.files().read(SNAPSHOT).ok()?;
    rig.files().remove(SNAPSHOT).unwrap();
    Some(snapshot)
}

/// Makes these runs, each of which adds one value if it has the process.
fn follow(rig: &Rig, launch: &Launch, runs: &[Run], mut added: i64) {
    let mut away = None;
    for &run in runs {
        if run == Run::Without {
            away = take_snapshot_away(rig).or(away);
            rig.start(&without_data(launch)).unwrap().stop();
            continue;
        }
        match away.take() {
            Some(snapshot) if run == Run::WithSnapshot => {
                rig.files().replace(SNAPSHOT, &snapshot).unwrap();
            }
            Some(_) => added = 0,
            None => {}
        }
        let started = rig.start(launch);
        let mut node = started.unwrap_or_else(|error| panic!("{runs:?}: {error}"));
        assert_eq!(node.number(1, "added"), added, "{runs:?}");
        assert!(node.send(1, "Add", &[1, 20]));
        added += 1;
        node.stop();
    }
}

#[test]
fn a_process_continues_from_its_snapshot_or_else_starts_empty_and_stays_so() {
    let (disk, launch) = (Rig::filled(3).disk(), Launch::new());
    let choices = [Run::Without, Run::WithSnapshot, Run::WithoutSnapshot];
    for case in 0..27 {
        let [a, b, c] = [case % 3, case / 3 % 3, case / 9].map(|it| choices[it]);
        let runs = [Run::Without, a, b, c, Run::WithSnapshot, Run::WithSnapshot];
        follow(&Rig::new(disk.clone(), 0), &launch, &runs, 6);
    }
}

#[test]
fn a_snapshot_that_returns_after_a_compaction_is_neither_loaded_nor_overwritten() {
    let (rig, launch) = (Rig::filled(3), Launch::new());
    let snapshot = take_snapshot_away(&rig).unwrap();
    let mut compacting = without_data(&launch);
    compacting.settings.log_bytes = 1;
    let mut node = rig.start(&compacting).unwrap();
    assert!(node.run(3_000_000));
    node.stop();

    rig.files().replace(SNAPSHOT, &snapshot).unwrap();
    let before = rig.contents();
    let refusal = rig.start(&launch).err().unwrap();
    assert!(refusal.contains("To start `data` empty"), "{refusal}");
    assert!(rig.contents() == before);
    take_snapshot_away(&rig);
    assert_eq!(rig.start(&launch).unwrap().number(1, "added"), 0);
}
