//! What a start makes of damaged, foreign and unreadable files.

use super::*;
use crate::computer::{Call, Errors};
use pasc_core::system::FileSystem;
use std::path::Path;

fn failing_reads(files: &str, once: bool) -> Option<Errors> {
    Some(Errors {
        calls: Some(Call::Read),
        files: files.to_owned(),
        readable_percent: 60,
        once,
        ..Errors::default()
    })
}

fn set_aside(rig: &Rig) -> Vec<String> {
    rig.os()
        .list("".as_ref())
        .unwrap()
        .into_iter()
        .filter(|name| name != "n1")
        .collect()
}

#[test]
fn no_single_file_of_metadata_costs_anything() {
    let (disk, launch) = (Rig::filled(3).disk(), Launch::new().healing());
    let look = |rig: &Rig| {
        rig.start(&launch).map(|mut node| {
            (
                node.states(),
                node.core.membership.identity().unwrap().clone(),
            )
        })
    };
    let expected = look(&Rig::new(disk.clone(), 0)).unwrap();
    for name in [
        "manifest",
        "manifest-copy",
        "identity",
        "identity-copy",
        "synced",
        "clock",
    ] {
        for fault in 0..4 {
            let rig = Rig::new(disk.clone(), 0);
            match fault {
                0 => rig.flip(name),
                1 => rig.files().remove(name).unwrap(),
                2 => rig.files().replace(name, &[]).unwrap(),
                _ => {
                    let disk = &mut lock(&rig.0).disk;
                    disk.inode(disk.find(format!("n1/{name}").as_ref()).unwrap())
                        .bad_sector = Some(0);
                }
            }
            assert_eq!(look(&rig).as_ref(), Ok(&expected), "{name} {fault}");
            assert!(!rig.contents()[name].is_empty() && set_aside(&rig).is_empty());
        }
    }
}

#[test]
fn a_file_of_another_history_is_refused_by_name() {
    let (common, mut launch) = (Rig::filled(3).disk(), Launch::new());
    // Both forks have the same epochs and batch numbers.
    let [ours, theirs] = [8, 9].map(|length| {
        let rig = Rig::new(common.clone(), length as u64);
        for log_bytes in [1, LOG_BYTES] {
            launch.settings.log_bytes = log_bytes;
            let mut node = rig.start(&launch).unwrap();
            assert!(node.run(500_000) && node.send(0, "Add", &[50, length]) && node.run(3_000_000));
            node.stop();
        }
        rig
    });
    for name in ["snapshot-votes", "log-4", "log-5"] {
        let rig = Rig::new(ours.disk(), 0);
        rig.files().replace(name, &theirs.contents()[name]).unwrap();
        let before = rig.contents();
        let refusal = rig.start(&launch).err().unwrap();
        assert!(
            refusal.starts_with(&format!("`{name}`: it comes from another node")),
            "{refusal}"
        );
        assert!(rig.contents() == before);
    }
    ours.files()
        .replace("manifest", &theirs.contents()["manifest"])
        .unwrap();
    assert_eq!(ours.start(&launch).unwrap().number(0, "added"), 106);
}

#[test]
fn unreadable_files_are_given_up_only_once_the_peers_are_ready() {
    for (file, losses) in [("log-2", 1), ("snapshot-votes", 1), ("snapshot-data", 0)] {
        let (rig, mut launch) = (Rig::filled(3), Launch::new().healing());
        let before = rig.contents();
        lock(&rig.0).errors = failing_reads(file, false);
        assert!(rig.start(&launch).is_err());
        lock(&rig.0).mend();
        assert!(rig.contents() == before);

        launch.peers = Peers::Ready;
        lock(&rig.0).errors = failing_reads(file, true);
        assert!(rig.start(&launch).is_ok() && set_aside(&rig).is_empty());

        let inode = rig.disk().find(format!("n1/{file}").as_ref()).unwrap();
        lock(&rig.0).disk.inode(inode).bad_sector = Some(before[file].len() / 2);
        assert_eq!(rig.start(&launch).unwrap().number(0, "losses"), losses);
        assert_eq!(set_aside(&rig), ["n1.damaged-1"]);
    }
}

#[test]
fn a_damaged_application_costs_no_vote_and_what_is_set_aside_has_a_bound() {
    let (rig, launch) = (Rig::filled(3), Launch::new().healing());
    for _ in 0..6 {
        rig.flip("snapshot-data");
        let mut node = rig.start(&launch).unwrap();
        assert_eq!(
            [
                node.number(0, "added"),
                node.number(0, "losses"),
                node.number(1, "added")
            ],
            [6, 0, 0]
        );
        assert!(node.send(1, "Add", &[1, 1]));
    }
    assert_eq!(
        set_aside(&rig),
        ["n1.damaged-1", "n1.damaged-5", "n1.damaged-6"]
    );
}

#[test]
fn healing_uses_the_reserve_and_changes_nothing_without_room() {
    let (rig, launch) = (Rig::filled(3), Launch::new().healing());
    let mut node = rig.start(&launch).unwrap();
    assert!((0..20).all(|_| node.send(0, "Add", &[10, 60_000])) && node.run(2_000_000));
    node.stop();
    rig.flip("log-3");
    let cramped = Rig::new(rig.disk(), 0);
    lock(&rig.0).disk.set_free_bytes(Some(0));
    assert!(rig.start(&launch).unwrap().number(0, "added") > 90);

    cramped.files().remove("reserve").unwrap();
    lock(&cramped.0).disk.set_free_bytes(Some(1 << 20));
    let before = cramped.contents();
    assert!(cramped.start(&launch).err().unwrap().contains("no room"));
    assert!(cramped.contents() == before && set_aside(&cramped).is_empty());
}

#[test]
fn a_node_that_stops_saves_what_was_deleted_while_it_ran() {
    for name in ["snapshot-data", "log-1", "log-3"] {
        let (rig, launch) = (Rig::filled(3), Launch::new());
        let mut node = rig.start(&launch).unwrap();
        rig.files().remove(name).unwrap();
        let states = node.states();
        node.stop();
        assert_eq!(rig.start(&launch).unwrap().states(), states);
    }
}

#[test]
fn a_node_does_without_both_manifests() {
    let rig = Rig::filled(3);
    rig.flip("manifest");
    let inode = rig.disk().find("n1/manifest-copy".as_ref()).unwrap();
    lock(&rig.0).disk.inode(inode).bad_sector = Some(0);
    assert_eq!(rig.start(&Launch::new()).unwrap().number(0, "added"), 6);
}

#[test]
fn a_file_that_is_staged_under_a_wrong_name_stops_its_change() {
    let (rig, launch) = (Rig::filled(3), Launch::new());
    let states = rig.start(&launch).unwrap().states();
    lock(&rig.0).before_sync = Some(|disk| {
        let staged = disk.list("n1".as_ref()).unwrap();
        let find = |end: &str| {
            let mut names = staged.iter();
            names.find(|it| it.starts_with("next-") && it.ends_with(end))
        };
        // The mark is the last file of the change.
        if let Some((clock, _)) = find("-clock").zip(find("-synced")) {
            let path = Path::new("n1").join(clock);
            disk.rename(&path, "n1/misnamed".as_ref()).unwrap();
        }
    });
    let refusal = rig.start(&launch).err().unwrap();
    assert!(refusal.contains("the name of a file"), "{refusal}");
    lock(&rig.0).before_sync = None;
    assert_eq!(rig.start(&launch).unwrap().states(), states);
}

#[test]
fn a_start_does_not_overwrite_intact_files_with_another_identity() {
    let (rig, launch) = (Rig::filled(3), Launch::new());
    let other = Rig::filled(2).contents()["identity"].clone();
    assert_ne!(other, rig.contents()["identity"]);
    rig.files().replace("other", &other).unwrap();
    rig.files().remove("lock").unwrap();
    // The node creates `lock` after it has read the files. To the node, this looks as if the identity had then changed in its memory.
    lock(&rig.0).before_sync = Some(|disk| {
        let [own, copy, other] = ["n1/identity", "n1/identity-copy", "n1/other"].map(Path::new);
        if let Ok(inode) = disk.find("n1/lock".as_ref()).and(disk.find(other)) {
            disk.rename(other, own).unwrap();
            disk.remove(copy).unwrap();
            disk.link(inode, copy).unwrap();
        }
    });
    let refusal = rig.start(&launch).err().unwrap();
    assert!(refusal.contains("damaged in memory"), "{refusal}");
    assert_eq!(rig.contents()["identity"], other);
}

#[test]
fn an_empty_name_does_not_remove_the_directory() {
    let rig = Rig::filled(1);
    let before = rig.contents();
    assert!(rig.files().remove("").is_err());
    assert_eq!(rig.contents(), before);
}
