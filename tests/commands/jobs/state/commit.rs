//! A run counts completely or not at all.

use super::super::commit::{faults, traced, waiting_run};
use super::*;
use std::io::Write;

#[test]
fn going_back_one_run_lets_a_corrected_file_count() {
    let desk = Desk::books("back");
    desk.set(&format!(
        "{BOOKS}{}",
        OUTPUTS.replace("totals.csv", "totals-{run}.csv")
    ));
    desk.pay("in/2.csv", "bob,100");
    desk.must("run");
    desk.pay("in/2.csv", "bob,1");
    desk.changes_nothing("run", 1, &["first go back to a state from before run 2"]);
    desk.copy("books.state.previous", "books.state");
    desk.changes_nothing(
        "run",
        5,
        &["totals-0002.csv: this result is from a run that the state does not have"],
    );
    assert_has(&desk.text("totals-0002.csv"), "bob,102.00");
    desk.remove("totals-0002.csv");
    assert_has(
        &desk.must("run").err,
        "wrote totals-0002.csv, out/count.jsonl, books.state",
    );
    desk.pay("in/3.csv", "bob,4");
    desk.must("run");
    assert_has(&desk.text("totals-0002.csv"), "bob,3.00");
    assert_has(&desk.text("totals-0003.csv"), "bob,7.00");

    // The same bytes again, as after a kill between the renames.
    desk.copy("books.state.previous", "books.state");
    desk.must("run");
    desk.remove("books.state");
    desk.remove("books.state.previous");
    desk.changes_nothing("run --new-state", 5, &["totals-0002.csv: this result"]);
}

#[test]
fn going_back_forgets_no_file_and_renews_the_results() {
    let desk = Desk::books("taken_back");
    desk.pay("in/2.csv", "bob,100");
    desk.must("run");
    desk.remove("in/2.csv");
    desk.copy("books.state.previous", "books.state");
    desk.changes_nothing(
        "run",
        1,
        &["run 2 was taken back, but its file in/2.csv is missing"],
    );
    desk.must("run --allow missing-file");
    assert_eq!(desk.text("totals.csv"), TOTALS);
    desk.changes_nothing("run", 1, &["nothing new"]);
}

#[test]
fn the_folder_can_move_and_a_private_state_stays_private() {
    use std::os::unix::fs::PermissionsExt;
    let desk = Desk::books("moved");
    std::fs::set_permissions(desk.0.join("books.state"), PermissionsExt::from_mode(0o600)).unwrap();
    let outer = Desk::new("job_state_moved_into", "");
    let moved = Desk(outer.0.join("moved"));
    std::fs::rename(&desk.0, &moved.0).unwrap();
    moved.pay("in/2.csv", "bob,1");
    assert_has(&outer.must("run --job moved").err, "skipped 1 file");
    outer.fails(
        "run --job moved --trace moved/in/2.csv",
        1,
        &["skipped 1 file"],
    );
    assert_eq!(moved.rows(), 4);
    for name in ["books.state", "books.state.previous"] {
        assert_eq!(
            moved.0.join(name).metadata().unwrap().permissions().mode() & 0o777,
            0o600
        );
    }
}

#[test]
fn a_second_run_stays_out_and_a_killed_one_does_not_count() {
    let desk = Desk::books("rivals");
    desk.pay("in/2.csv", "bob,1");
    let mut killed = waiting_run(&desk, ".books.state.pasc-new");
    killed.kill().unwrap();
    killed.wait().unwrap();
    desk.must("run");
    desk.assert_no_draft();

    let mut first = waiting_run(&desk, ".books.state.pasc-new");
    desk.fails("run", 5, &["books.state: another run is writing it"]);
    first
        .stdin
        .take()
        .unwrap()
        .write_all(b"who,amount\neve,1\n")
        .unwrap();
    assert!(first.wait().unwrap().success());
    assert_eq!(desk.rows(), 5);
}

#[test]
#[ignore = "second tier: needs strace"]
fn after_a_kill_or_an_error_at_any_call_a_rerun_counts_each_record_once() {
    let desk = Desk::books("interrupted");
    desk.must("build main.pasc");
    desk.write(
        "pasc.toml",
        desk.text("pasc.toml").replace("main.pasc", "main.pascb"),
    );
    desk.pay("in/2.csv", "bob,1");
    desk.must("run");
    desk.pay("in/3.csv", "bob,4");
    let files = [
        "books.state",
        "books.state.previous",
        "totals.csv",
        "out/count.jsonl",
    ];
    let old = files.map(|name| desk.bytes(name));
    let faults = faults(&desk);
    let new = files.map(|name| desk.bytes(name));
    let mut seen = std::collections::BTreeSet::new();
    for fault in faults {
        files
            .iter()
            .zip(&old)
            .for_each(|(name, bytes)| desk.write(name, bytes));
        let has_succeeded = traced(&desk, &fault);
        let found = files.map(|name| desk.bytes(name));
        for index in 0..files.len() {
            assert!(
                found[index] == new[index] || found[index] == old[index],
                "{fault}: {}",
                files[index]
            );
        }
        let has_counted = found[0] == new[0];
        assert!(found == new || !has_counted && !has_succeeded, "{fault}");
        seen.insert(found);
        assert_eq!(desk.pasc("run").code, i32::from(has_counted), "{fault}");
        assert!(files.map(|name| desk.bytes(name)) == new, "{fault}");
        desk.assert_no_draft();
    }
    assert_eq!(
        seen.len(),
        5,
        "the faults come before, between and after the renames"
    );
}

#[test]
#[ignore = "second tier: needs strace"]
fn all_drafts_are_synced_first_and_the_state_is_renamed_last() {
    let desk = Desk::books("order");
    desk.pay("in/2.csv", "bob,1");
    assert!(traced(&desk, "trace=fsync,fdatasync,/^rename"));
    let log = desk.text("calls.log");
    let steps = log.lines().filter_map(|line| {
        let (call, rest) = line.split_once('(')?;
        let path = rest.split(['>', '"']).find(|part| part.contains('/'))?;
        let name = path.rsplit('/').next()?;
        let name = name.strip_suffix(".pasc-new").unwrap_or("folder");
        Some(format!("{} {name}", &call[..5]))
    });
    assert_eq!(
        Vec::from_iter(steps).join(", "),
        "fsync .totals.csv, fsync .count.jsonl, fsync .books.state, fsync .books.state.previous, \
         renam .totals.csv, fsync folder, renam .count.jsonl, fsync folder, \
         renam .books.state.previous, fsync folder, renam .books.state, fsync folder"
    );
}

#[test]
#[ignore = "second tier: needs ptrace"]
fn a_campaign_starts_from_the_state_and_leaves_it_alone() {
    let desk = Desk::books("campaign");
    desk.pay("in/2.csv", "bob,1");
    desk.changes_nothing(
        "inject --level run --samples 100",
        0,
        &["no line was wrong"],
    );
}
