//! A write that goes astray is never acknowledged, a full disk only delays it, and damaged files give up what they still have.

use super::ask;
use crate::common::{Cluster, pasc, text, until};
use std::fs;
use std::io::{BufRead, BufReader, Write};

#[test]
fn a_batch_that_goes_astray_is_not_acknowledged_and_damages_nothing() {
    for fault in 1..=4 {
        let cluster = Cluster::of_probes("astray", 1);
        let mut node = cluster.connect(1, &[]);
        assert_eq!(node.ask("add"), 1);
        cluster.fault("stray-write", fault);
        let mut acknowledged = 1;
        while node.client.write_all(b"add").is_ok()
            && let Some(Ok(_)) = BufReader::new(&node.client).lines().next()
        {
            acknowledged += 1;
            assert!(acknowledged < 4, "fault {fault} was not noticed");
        }
        node.await_restart("trap");
        assert!(node.ask("count") >= acknowledged, "fault {fault}");
    }
}

#[test]
fn an_answer_waits_until_a_deleted_or_moved_log_is_replaced() {
    let cluster = Cluster::of_probes("moved_log", 1);
    let node = cluster.connect(1, &[]);
    fs::rename(cluster.data("p1/log-1"), cluster.folder.join("moved")).unwrap();
    assert_eq!(node.ask("add"), 1);
    drop(node);
    assert_eq!(cluster.connect(1, &[]).ask("count"), 1);
}

#[test]
fn a_write_waits_for_room_on_the_disk() {
    let cluster = Cluster::of_probes("no_room", 1);
    let node = cluster.connect(1, &[]);
    let reserve_bytes = || fs::metadata(cluster.data("p1/reserve")).unwrap().len();
    cluster.fault("full-disk", 1);
    std::thread::scope(|scope| {
        let answer = scope.spawn(|| ask(&node.client, "add"));
        until("the reserve is used up", || reserve_bytes() == 0);
        assert!(!answer.is_finished());
        cluster.fault("full-disk", 0);
        assert_eq!(answer.join().unwrap(), 1);
    });
    node.running.wait_for("the disk has room again");
    assert_eq!(reserve_bytes(), 4 << 20);
    drop(node);
    assert_eq!(cluster.connect(1, &[]).ask("count"), 1);
}

#[test]
fn a_deleted_reserve_comes_back() {
    let cluster = Cluster::of_probes("deleted_reserve", 1);
    let node = cluster.connect(1, &[]);
    let reserve = cluster.data("p1/reserve");
    fs::remove_file(&reserve).unwrap();
    node.ask("add");
    until("a whole reserve", || {
        fs::metadata(&reserve).is_ok_and(|file| file.len() == 4 << 20)
    });
}

#[test]
fn a_start_removes_half_written_files() {
    let cluster = Cluster::of_probes("half_written", 1);
    cluster.connect(1, &[]).stop();
    let names = ["p1/snapshot-p1.new", "p1/log-9.new"];
    for name in names {
        fs::write(cluster.data(name), "x").unwrap();
    }
    cluster.connect(1, &[]).stop();
    assert!(names.iter().all(|name| !cluster.data(name).exists()));
}

#[test]
fn a_node_warns_if_the_end_of_its_log_is_in_doubt() {
    let cluster = Cluster::of_probes("doubt", 1);
    let node = cluster.connect(1, &[]);
    node.ask("count");
    node.stop();
    assert_eq!(fs::read(cluster.data("p1/synced")).unwrap().len(), 12);
    fs::write(cluster.data("p1/synced"), "").unwrap();
    let running = cluster.spawn(1, &[]);
    running.wait_for("the end of the log is in doubt");
}

#[test]
fn salvage_keeps_everything_before_the_damage() {
    let cluster = Cluster::of_probes("salvage", 1);
    let node = cluster.connect(1, &[]);
    (0..5).for_each(|_| _ = node.ask("add"));
    let (directory, log) = (text(&cluster.data("p1")), cluster.data("p1/log-1"));
    let intact = fs::read(&log).unwrap().len();
    (0..3).for_each(|_| _ = node.ask("add"));
    node.stop();
    let mut bytes = fs::read(&log).unwrap();
    bytes[intact + 20] ^= 1;
    fs::write(&log, bytes).unwrap();

    let refused = pasc(&["node", &cluster.file]);
    assert!(
        refused.code == 5 && refused.err.contains("--salvage"),
        "{refused:?}"
    );
    let restore = [
        "restore",
        &cluster.file,
        &directory,
        "--replace",
        "--salvage",
    ];
    assert_eq!(pasc(&restore[..4]).code, 5);
    let salvaged = pasc(&restore);
    assert!(
        salvaged.err.contains("later batches of writes are lost"),
        "{salvaged:?}"
    );
    assert_eq!(cluster.connect(1, &[]).ask("count"), 5);
}

#[test]
fn a_backup_of_damaged_files_fails_even_if_it_is_not_loaded() {
    for name in ["p1/log-1", "p1/snapshot-p1"] {
        let cluster = Cluster::of_probes("rotten_backup", 1);
        let node = cluster.connect(1, &[]);
        node.ask("add");
        let file = fs::OpenOptions::new().write(true).open(cluster.data(name));
        std::os::unix::fs::FileExt::write_all_at(&file.unwrap(), b"rot", 200).unwrap();
        let backup = cluster.folder.join("backup");
        let ran = pasc(&["backup", &cluster.file, &text(&backup), "--no-load"]);
        assert!(ran.code == 5 && ran.err.contains("are damaged"), "{ran:?}");
        assert!(!backup.exists());
    }
}

#[test]
fn a_restore_keeps_a_linked_directory_on_its_disk() {
    let cluster = Cluster::of_probes("linked_restore", 1);
    let node = cluster.connect(1, &[]);
    node.ask("add");
    node.stop();
    let (link, disk) = (cluster.data("p1"), cluster.folder.join("disk"));
    fs::rename(&link, &disk).unwrap();
    std::os::unix::fs::symlink(&disk, &link).unwrap();
    let ran = pasc(&["restore", &cluster.file, &text(&link), "--replace"]);
    assert_eq!(ran.code, 0, "{ran:?}");
    assert!(link.is_symlink() && disk.join("files.replaced-1/log-1").exists());
    assert_eq!(cluster.connect(1, &[]).ask("count"), 1);
}
