//! Deleted data gives its room back, on the disk and in memory.

use super::*;

fn stored_bytes(rig: &Rig) -> usize {
    rig.contents().values().map(Vec::len).sum()
}

#[test]
#[ignore = "second tier: slow"]
fn a_full_disk_recovers_when_data_is_deleted() {
    for (count, length) in [(5, 60_000), (3_000, 50)] {
        let (rig, mut launch) = (Rig::filled(1), Launch::new());
        // A sixteenth of this is too little to be worth a merge.
        launch.settings.log_bytes = 8 << 20;
        lock(&rig.0).disk.set_free_bytes(Some(24 << 20));
        let mut node = rig.start(&launch).unwrap();
        for _ in 0..2 {
            let batches = (0..200)
                .take_while(|_| {
                    node.send(0, "Add", &[count, length])
                        && node.run(500_000)
                        && !node.core.journal.lacks_room()
                })
                .count();
            assert!((20..50).contains(&batches), "{batches}");
            assert!(
                [7, 5, 3, 2, 1]
                    .into_iter()
                    .all(|one_in| node.send(0, "Drop", &[one_in]) && node.run(500_000))
                    && node.run(10_000_000)
            );
            assert!(
                !node.core.journal.lacks_room() && stored_bytes(&rig) < 2 << 20,
                "{}",
                stored_bytes(&rig)
            );
        }
    }
}

#[test]
#[ignore = "second tier: slow"]
fn the_log_is_merged_although_another_program_has_taken_all_free_space() {
    let (rig, launch) = (Rig::filled(1), Launch::new());
    let mut node = rig.start(&launch).unwrap();
    assert!(node.send(1, "Add", &[150, 60_000]) && node.run(3_000_000));
    lock(&rig.0).disk.set_free_bytes(Some(0));
    for _ in 0..100 {
        assert!(
            node.send(0, "Add", &[5, 60_000]) && node.send(0, "Drop", &[1]) && node.run(200_000)
        );
    }
    drop(node);
    assert_eq!(rig.start(&launch).unwrap().number(0, "added"), 502);
}

#[test]
fn a_copy_that_lacks_room_deletes_damaged_files_but_no_other_history() {
    let (rig, launch) = (Rig::filled(1), Launch::new());
    let aside = |name: &str| rig.files().at(name.as_ref());
    for name in ["n1.damaged-1", "n1.diverged-1"] {
        aside(name).create_directory().unwrap();
        let snapshot = &rig.contents()["snapshot-data"];
        aside(name).replace("snapshot-data", snapshot).unwrap();
    }
    let mut source = Rig::filled(1).start(&launch).unwrap();
    assert!(source.send(1, "Add", &[200, 60_000]));
    let mut node = rig.start(&launch).unwrap();
    node.wires.offer = source.offer();
    lock(&rig.0).disk.set_free_bytes(Some(0));
    assert!(node.send(1, "Pull", &[]) && node.run(500_000));
    assert!(aside("n1.damaged-1").read("snapshot-data").is_err());
    assert!(aside("n1.diverged-1").read("snapshot-data").is_ok());
}

#[test]
fn the_memory_of_small_values_serves_large_ones_at_once() {
    let (rig, mut launch) = (Rig::filled(1), Launch::new());
    let options = &mut launch.residents[0].origin.options;
    options.limits.state_words = 100_000;
    *options = options.clone().sealed();
    let mut node = rig.start(&launch).unwrap();
    while node.send(0, "Add", &[100, 50]) {}
    assert!(!node.send(0, "Add", &[1, 20_000]) && node.send(0, "Drop", &[1]));
    let large = (0..50)
        .take_while(|_| node.send(0, "Add", &[1, 20_000]))
        .count();
    assert!(large > 25, "{large}");
}

#[test]
#[ignore = "second tier: slow"]
fn reclaiming_changes_no_value_and_survives_restarts_and_copies() {
    let (rig, mut launch, mut random) = (
        Rig::new(Disk::default(), 1),
        Launch::new(),
        Random::new(1, 0),
    );
    launch.settings.log_bytes = 300_000;
    // This one's memory is never reclaimed.
    let mut lavish = Launch::new();
    lavish.settings.log_bytes = 1 << 50;
    let (mut node, mut reference) = (
        rig.start(&launch).unwrap(),
        Rig::new(Disk::default(), 2).start(&lavish).unwrap(),
    );
    for round in 0..200 {
        let longest = [30, 300, 9_000][round / 10 % 3];
        let [count, length, one_in] =
            [40_000 / longest, longest, 4].map(|most| random.between(1, most) as i64);
        for node in [&mut node, &mut reference] {
            assert!(
                node.send(1, "Add", &[count, length])
                    && node.send(1, "Drop", &[one_in])
                    && node.run(150_000)
            );
        }
        assert!(
            node.states() == reference.states()
                && node.core.processes.machine(1).scrub(0..usize::MAX).is_ok()
        );
        if round % 9 == 0 {
            let mut receiver = Rig::filled(1).start(&launch).unwrap();
            receiver.wires.offer = node.offer();
            assert!(
                receiver.send(1, "Pull", &[])
                    && receiver.run(500_000)
                    && receiver.states()[1] == node.states()[1]
            );
            let words = node.core.processes.machine(1).copies().concat();
            node.stop();
            node = rig.start(&launch).unwrap();
            assert!(node.core.processes.machine(1).copies().concat() == words);
        }
    }
    let [ours, theirs] = [node, reference].map(|mut it| it.core.processes.machine(1).usage());
    assert!(
        ours.used == theirs.used && ours.top < theirs.top / 2,
        "{ours:?} {theirs:?}"
    );
}

#[test]
fn an_idle_process_adds_next_to_nothing_to_the_log() {
    let (rig, launch) = (Rig::filled(1), Launch::new());
    let mut node = rig.start(&launch).unwrap();
    assert!((0..20_000).all(|_| node.send(0, "Tick", &[])));
    node.stop();
    assert!(rig.contents()["log-3"].len() < 3_000);
    assert_eq!(rig.start(&launch).unwrap().number(0, "ticks"), 20_000);
}
