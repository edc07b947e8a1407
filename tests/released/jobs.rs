//! A job goes on from the state that a release saved. The expected results are those of that release.

use crate::common::{Ran, assert_has, command, copy_folder, file, folder, root};
use std::path::{Path, PathBuf};

const DAY_3: &str = "at,customer,amount\n2024-01-03T09:00:00Z,bob,-1.10\n";

fn copy_of(fixture: &str, name: &str) -> PathBuf {
    let job = folder(name).join("books");
    copy_folder(&root().join("tests/released").join(fixture), &job);
    job
}

/// A job with a state, but no history.
fn released_job(name: &str) -> PathBuf {
    copy_of("cbc99bf/job", name)
}

fn pasc(job: &Path, line: &str) -> Ran {
    Ran::of(
        command(&Vec::from_iter(line.split(' ')))
            .current_dir(job)
            .output()
            .unwrap(),
    )
}

fn run(job: &Path) -> Ran {
    pasc(job, "run")
}

fn result(job: &Path, name: &str) -> String {
    std::fs::read_to_string(job.join(name)).unwrap()
}

#[test]
fn a_state_keeps_its_balances_timers_and_known_files() {
    let job = released_job("job_released");
    assert_has(&run(&job).err, "nothing-new");

    file(&job, "day3.csv", DAY_3);
    let ran = run(&job);
    assert_eq!(ran.code, 0, "{}", ran.err);
    assert_eq!(
        result(&job, "owed.csv"),
        "customer,amount\nGröße,12.05\nann,3.75\nbob,98.90\n"
    );
    assert_eq!(result(&job, "reminders-0003.csv"), "customer\nGröße\n");
}

#[test]
fn the_previous_state_takes_back_one_run() {
    let job = released_job("job_released_previous");
    let owed = result(&job, "owed.csv");
    assert_has(
        &pasc(&job, "history undo").err,
        "took back run 2, which counted day2.csv",
    );
    assert_has(
        &pasc(&job, "history undo").err,
        "run 1 cannot be taken back",
    );
    std::fs::remove_file(job.join("owed.csv")).unwrap();
    let ran = run(&job);
    assert_eq!(ran.code, 0, "{}", ran.err);
    assert_eq!(result(&job, "owed.csv"), owed);
    assert_has(
        &pasc(&job, "history verify").out,
        "replayed run 2 from the kept state after run 1",
    );
}

#[test]
fn the_previous_state_stands_in_for_a_lost_one() {
    let job = released_job("job_released_lost");
    let owed = result(&job, "owed.csv");
    for name in ["owed.csv", "books.state"] {
        std::fs::remove_file(job.join(name)).unwrap();
    }
    assert_has(&run(&job).err, "cp books.state.previous books.state");
    std::fs::copy(job.join("books.state.previous"), job.join("books.state")).unwrap();
    let ran = run(&job);
    assert_eq!(ran.code, 0, "{}", ran.err);
    assert_eq!(result(&job, "owed.csv"), owed);
}

/// As after going back to the release, and upgrading again.
#[test]
fn a_state_that_went_on_under_the_release_is_no_old_copy() {
    let job = released_job("job_released_twice");
    std::fs::rename(job.join("books.state"), job.join("later")).unwrap();
    std::fs::rename(job.join("books.state.previous"), job.join("books.state")).unwrap();
    assert_eq!(run(&job).code, 0);
    std::fs::rename(job.join("later"), job.join("books.state")).unwrap();
    file(&job, "day3.csv", DAY_3);
    assert_has(&run(&job).err, "to go on from this state, move that folder");
    std::fs::rename(job.join("books.history"), job.join("old.history")).unwrap();
    assert_eq!(run(&job).code, 0);
    assert_has(&result(&job, "owed.csv"), "ann,3.75\nbob,98.90\n");
}

#[test]
fn a_state_is_the_start_of_its_history() {
    let job = released_job("job_released_history");
    file(&job, "day3.csv", DAY_3);
    assert_eq!(run(&job).code, 0);
    file(&job, "day3.csv", DAY_3.replace("-1.10", "-2.20"));
    assert_eq!(pasc(&job, "run --recount").code, 0);
    assert_has(&result(&job, "owed.csv"), "bob,97.80");
    assert_has(
        &pasc(&job, "run --recount=all").err,
        "the history keeps run 3",
    );
    for run in [3, 2] {
        assert_has(
            &pasc(&job, "history undo").err,
            &format!("took back run {run}"),
        );
        assert_eq!(pasc(&job, "history verify").code, 0);
    }
}

#[track_caller]
fn must(job: &Path, line: &str) -> Ran {
    let ran = pasc(job, line);
    assert_eq!(ran.code, 0, "{line}: {}", ran.err);
    ran
}

#[test]
fn a_history_with_a_recount_is_verified_and_goes_on() {
    let job = copy_of("6ff2be6/recounted", "job_recounted");
    let owed = |ann, bob| format!("customer,amount\nGröße,12.05\nann,{ann}\nbob,{bob}\n");
    assert_has(
        &must(&job, "history verify").out,
        "replayed runs 1 to 2 from an empty state",
    );
    assert_has(&run(&job).err, "nothing-new");

    file(&job, "day3.csv", DAY_3);
    must(&job, "run");
    assert_eq!(result(&job, "owed.csv"), owed("5.75", "98.90"));
    assert_eq!(result(&job, "reminders-0003.csv"), "customer\nGröße\n");

    file(
        &job,
        "day1.csv",
        result(&job, "day1.csv").replace("5.50", "7.50"),
    );
    must(&job, "run --recount");
    assert_eq!(result(&job, "owed.csv"), owed("7.75", "98.90"));
    std::fs::remove_file(job.join("books.state")).unwrap();
    must(&job, "history rebuild");
    assert_has(&must(&job, "history verify").out, "replayed runs 1 to 3");
}

#[test]
fn a_released_recount_can_be_reversed() {
    let job = copy_of("6ff2be6/recounted", "job_recount_reversed");
    must(&job, "history rebuild --entry 2");
    must(&job, "history verify");
    assert_has(&must(&job, "dump books.state -").out, "3.75");
}

#[test]
fn a_history_with_an_undo_is_verified_and_needs_the_undone_file_again() {
    let job = copy_of("6ff2be6/undone", "job_undone");
    assert_has(
        &must(&job, "history verify").out,
        "replayed run 1 from an empty state",
    );

    file(&job, "day3.csv", DAY_3);
    std::fs::rename(job.join("day2.csv"), job.join("aside")).unwrap();
    assert_has(&run(&job).err, "missing-file");
    std::fs::rename(job.join("aside"), job.join("day2.csv")).unwrap();
    // A result of the undone run is never replaced.
    std::fs::remove_file(job.join("reminders-0002.csv")).unwrap();
    must(&job, "run");
    assert_eq!(
        result(&job, "owed.csv"),
        "customer,amount\nGröße,12.05\nann,3.75\nbob,98.90\n"
    );
    assert_has(&must(&job, "history verify").out, "replayed runs 1 to 2");
}

#[test]
fn a_run_whose_allowance_has_covered_another_file_still_replays() {
    let job = copy_of("6ff2be6/allowed", "job_allowed");
    must(&job, "history verify");
    file(&job, "may 2", "who,cents\neve,40\njoe,some\n");
    must(&job, "run --recount");
    assert_eq!(result(&job, "sum.csv"), "cents\n41\n");
    must(&job, "history verify");
    file(&job, "may 3", "who,cents\nkim,7\nlee,few\n");
    assert_has(
        &pasc(&job, "run --allow malformed:may").err,
        "error: may 3:3",
    );
}
