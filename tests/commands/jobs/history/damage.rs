//! A history that is damaged, lost, or does not belong to the state.

use super::*;
use sha2::{Digest, Sha256};

/// Flips a bit in, or cuts off at, every `step`th byte of each file.
fn damage_each_file(name: &str, step: usize) {
    let desk = Desk::shop(name);
    desk.must("history forget 2");
    desk.order(2, 20);
    desk.must("run --recount");
    desk.order(4, 1000);
    let backup = desk.backup();
    for name in desk.history_files() {
        let sound = desk.bytes(&name);
        let noticed = |how: &str| {
            let ran = desk.pasc("history verify");
            assert!(
                ran.code == 5 && ran.err.contains(&name),
                "{name}, {how}: {}",
                ran.err
            );
        };
        for index in (0..sound.len()).rev().step_by(step) {
            let mut flipped = sound.clone();
            flipped[index] ^= 1 << (index % 8);
            desk.write(&name, flipped);
            noticed(&format!("flipped at {index}"));
            desk.write(&name, &sound[..index]);
            noticed(&format!("cut at {index}"));
        }
        desk.remove(&name);
        noticed("deleted");
        if desk.pasc("run").code == 0 {
            assert_eq!(desk.cents(), 3341, "{name}");
        }
        let saved = desk.saved_cents();
        desk.pasc("history rebuild");
        assert_eq!(desk.saved_cents(), saved, "{name}");
        desk.restore(&backup);
    }
}

#[test]
fn each_damaged_file_is_named() {
    damage_each_file("damage", 1500);
}

#[test]
#[ignore = "second tier: slow"]
fn damage_anywhere_in_a_file_is_noticed() {
    damage_each_file("damage_long", 7);
}

#[test]
fn each_way_out_of_a_lost_copy_keeps_the_books() {
    let desk = Desk::shop("lost_copy");
    let backup = desk.backup();
    let digest = pasc_traces::json::hex(&Sha256::digest(desk.bytes("in/2.csv")));
    let copy = format!("books.history/copies/{digest}.gz");
    for way_out in ["history rebuild", "history forget 4", "backup"] {
        desk.restore(&backup);
        desk.remove(&copy);
        desk.fails(
            "history verify",
            5,
            &["this copy of in/2.csv is missing", way_out],
        );
        if way_out == "backup" {
            desk.write(&copy, backup.bytes(&copy));
        } else {
            desk.must(way_out);
        }
        desk.order(4, 1000);
        desk.must("run");
        desk.assert_books(3321);
    }
}

#[test]
fn each_way_out_of_a_lost_history_keeps_the_books() {
    let desk = Desk::shop("lost");
    desk.order(4, 1000);
    let backup = desk.backup();
    let entry = "books.history/000003.json";
    desk.write(entry, "");
    desk.changes_nothing("run", 5, &["restore it from a backup", "--new-history"]);
    desk.write(entry, backup.bytes(entry));
    desk.changes_nothing("run --new-history", 5, &["leave out `--new-history`"]);

    desk.remove_history();
    desk.changes_nothing(
        "run",
        5,
        &["the history of books.state is missing", "--new-history"],
    );
    copy_folder(
        &backup.0.join("books.history"),
        &desk.0.join("books.history"),
    );
    desk.assert_books(321);

    desk.remove_history();
    desk.must("run --new-history");
    desk.assert_books(3321);
    assert_has(&desk.must("history").out, "keeps run 4");
}

#[test]
fn a_state_and_a_history_from_different_backups_are_refused() {
    let desk = Desk::shop("forks");
    let fork = desk.backup();
    fork.order(4, 1000);
    fork.must("run");
    desk.write("books.state", fork.bytes("books.state"));
    desk.changes_nothing("run", 5, &["000004.json"]);
    desk.changes_nothing(
        "history rebuild",
        5,
        &["could lose runs", "move the state away"],
    );
    desk.remove("books.state");
    desk.must("history rebuild");
    desk.order(4, 2000);
    desk.must("run");
    desk.assert_books(6321);

    desk.write("books.state", fork.bytes("books.state"));
    desk.changes_nothing(
        "run",
        5,
        &["does not come from books.history", "move the history away"],
    );
    desk.remove_history();
    desk.order(4, 1000);
    desk.order(5, 10_000);
    desk.must("run --new-history");
    desk.assert_books(33_321);
}

#[test]
fn a_run_that_does_not_reproduce_fails_each_replay() {
    let desk = Desk::shop("forged");
    let entry = "books.history/000003.json";
    let text = desk.text(entry);
    let (body, _) = text.rsplit_once("  \"sha256\"").unwrap();
    let sealed = |body: String| {
        let digest = pasc_traces::json::hex(&Sha256::digest(&body));
        format!("{body}  \"sha256\": \"{digest}\"\n}}\n")
    };
    desk.remove("books.state");
    desk.write(
        entry,
        sealed(body.replace("\"variables_sha256\": \"", "\"variables_sha256\": \"0")),
    );
    desk.changes_nothing(
        "history rebuild",
        1,
        &[
            "run 3 does not reproduce",
            "has recorded it, and this is pasc",
        ],
    );
    desk.write(
        entry,
        sealed(body.replace("\"pasc_history\": 1", "\"pasc_history\": 2")),
    );
    desk.changes_nothing("history rebuild", 5, &["a newer version of pasc"]);
}
