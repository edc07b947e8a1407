//! A job goes on from the state that a release saved. The expected results are those of that release.

use crate::common::{Ran, assert_has, command, copy_folder, file, folder, root};
use std::path::{Path, PathBuf};

const DAY_3: &str = "at,customer,amount\n2024-01-03T09:00:00Z,bob,-1.10\n";

fn released_job(name: &str) -> PathBuf {
    let job = folder(name).join("books");
    copy_folder(&root().join("tests/released/cbc99bf/job"), &job);
    job
}

fn run(job: &Path) -> Ran {
    Ran::of(command(&["run"]).current_dir(job).output().unwrap())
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
fn the_previous_state_takes_back_the_last_run() {
    let job = released_job("job_released_previous");
    let owed = result(&job, "owed.csv");
    std::fs::remove_file(job.join("owed.csv")).unwrap();
    std::fs::copy(job.join("books.state.previous"), job.join("books.state")).unwrap();
    let ran = run(&job);
    assert_eq!(ran.code, 0, "{}", ran.err);
    assert_eq!(result(&job, "owed.csv"), owed);
}
