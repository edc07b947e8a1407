//! A run counts completely or not at all.

use super::super::commit::{traced, waiting_run};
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
    desk.changes_nothing("run", 1, &["if it corrects that file, add `--recount`"]);
    assert_has(
        &desk.must("history undo").err,
        "writes the same: totals-0002.csv",
    );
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
    desk.must("history undo");
    desk.must("run");
    desk.remove("books.state");
    desk.remove_history();
    desk.changes_nothing("run --new-state", 5, &["totals-0002.csv: this result"]);
}

#[test]
fn going_back_forgets_no_file_and_renews_the_results() {
    let desk = Desk::books("taken_back");
    desk.pay("in/2.csv", "bob,100");
    desk.must("run");
    desk.remove("in/2.csv");
    desk.must("history undo");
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
    moved.must("history verify");
    for name in moved
        .history_files()
        .into_iter()
        .chain(["books.state".to_owned()])
    {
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
fn all_drafts_are_synced_first_and_the_state_is_renamed_last() {
    let desk = Desk::books("order");
    desk.pay("in/2.csv", "bob,1");
    assert!(traced(&desk, "run", "trace=fsync,fdatasync,/^rename"));
    let log = desk.text("calls.log");
    let steps = log.lines().filter_map(|line| {
        let (call, rest) = line.split_once('(')?;
        let path = rest.split(['>', '"']).find(|part| part.contains('/'))?;
        let name = path.rsplit('/').next()?;
        let name = match name.strip_suffix(".pasc-new") {
            Some(name) if name.ends_with(".gz") => "copy",
            Some(name) => name,
            None if name.ends_with(".unfinished") => name,
            None => "folder",
        };
        Some(format!("{} {name}", &call[..5]))
    });
    assert_eq!(
        Vec::from_iter(steps).join(", "),
        "fsync .totals.csv, fsync .count.jsonl, fsync copy, renam copy, fsync folder, \
         fsync .000002.unfinished, renam .000002.unfinished, fsync folder, fsync .books.state, \
         renam .totals.csv, fsync folder, renam .count.jsonl, fsync folder, \
         renam .books.state, fsync folder, renam 000002.unfinished, fsync folder"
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
