//! The routine that commits the results, the history and the state of a job, while the process dies or a call of the disk fails.

use super::super::{Ending, Errors};
use super::{Disk, Rig, lock};
use pasc_console::draft::{self, Destination, Draft};
use pasc_console::duties::Duty;
use pasc_console::exit::{Code, Failed};
use pasc_job::run::apply_on;
use pasc_job::run::effects::{Commit, Effect, NewFile};
use std::path::Path;
use std::sync::Arc;

const RESULTS: [&str; 2] = ["/totals.csv", "/letters.csv"];
const STATE: &str = "/books.state";

fn disk(rig: &Rig) -> draft::Disk {
    Arc::new(rig.os())
}

/// Commits a run whose files all hold its number.
fn commit(rig: &Rig, run: u8) -> Result<(), Failed> {
    let disk = disk(rig);
    let file = |path: &str| NewFile::new(Destination::new(path), vec![run; 12]);
    apply_on(&|| Ok(disk.clone()), Vec::new(), |_| {
        let unfinished = format!("/history/{run}.unfinished");
        let finished = format!("/history/{run}.json");
        let commit = Commit {
            results: RESULTS.map(file).into(),
            devices: Vec::new(),
            additions: vec![file(&format!("/history/copies/{run}")), file(&unfinished)],
            state: Some(file(STATE)),
            sequel: vec![
                Effect::Rename {
                    from: unfinished.into(),
                    to: finished.clone().into(),
                },
                Effect::SyncFolderOf(finished.into()),
            ],
        };
        Ok(commit.effects(Duty::Results))
    })
}

/// The run that has written a file, which must be whole.
fn run_of(rig: &Rig, path: &str) -> Option<u8> {
    let bytes = lock(&rig.0).disk.file(Path::new(path))?.to_vec();
    assert_eq!(bytes, [bytes[0]; 12], "{path}");
    Some(bytes[0])
}

/// Tries a fault at each step, until the steps run out.
fn survives(add_fault: impl Fn(&Rig, u32), cuts_power: bool) {
    let mut failures = 0;
    for seed in 0..20 {
        for step in 0.. {
            let rig = Rig::new(Disk::default(), seed);
            commit(&rig, 1).unwrap();
            add_fault(&rig, step);
            let ended = commit(&rig, 2);
            let is_over = ended.is_ok() && lock(&rig.0).has_trouble();
            lock(&rig.0).mend();
            if cuts_power {
                lock(&rig.0).lose_power();
            }
            let results = RESULTS.map(|path| run_of(&rig, path).unwrap());
            let state = run_of(&rig, STATE).unwrap();
            let finished = run_of(&rig, "/history/2.json");
            if state == 2 {
                assert_eq!(results, [2, 2], "step {step}");
                assert_eq!(run_of(&rig, "/history/copies/2"), Some(2), "step {step}");
                assert_eq!(
                    finished.or(run_of(&rig, "/history/2.unfinished")),
                    Some(2),
                    "step {step}"
                );
            } else {
                assert_eq!(finished, None, "step {step}");
            }
            match &ended {
                Ok(()) => assert_eq!((state, finished), (2, Some(2)), "step {step}"),
                Err(failed) => {
                    assert_eq!(failed.code, Code::Io, "step {step}: {}", failed.text);
                    failures += 1;
                }
            }
            commit(&rig, 3).unwrap();
            assert_eq!(RESULTS.map(|path| run_of(&rig, path)), [Some(3); 2]);
            let mut names = lock(&rig.0).disk.list(Path::new("/")).unwrap();
            names.sort();
            assert_eq!(
                names,
                ["books.state", "history", "letters.csv", "totals.csv"]
            );
            if is_over {
                break;
            }
        }
    }
    assert!(failures >= 20 * 20, "{failures}");
}

#[test]
fn a_state_never_runs_ahead_of_its_files_after_a_kill_or_a_power_cut_at_any_step() {
    for ending in [Ending::Kill, Ending::PowerCut] {
        let interrupt = |rig: &Rig, step| lock(&rig.0).interruption = Some((step, ending));
        survives(interrupt, ending == Ending::PowerCut);
    }
}

#[test]
fn a_state_never_runs_ahead_of_its_files_after_any_call_has_failed() {
    let fail = |rig: &Rig, after| {
        let errors = Errors {
            after,
            once: true,
            one_in: 1,
            ..Errors::default()
        };
        lock(&rig.0).errors = Some(errors);
    };
    survives(fail, false);
    survives(fail, true);
}

#[test]
fn a_second_run_stays_out() {
    let rig = Rig::new(Disk::default(), 0);
    let first = Draft::create(&disk(&rig), [&Destination::new(STATE); 2]).unwrap();
    assert!(commit(&rig, 1).is_err_and(|failed| failed.text.plain().contains("another run")));
    drop(first);
    assert!(commit(&rig, 1).is_ok());
}
