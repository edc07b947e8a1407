//! The routine that replaces results and states, while the process dies or a call of the disk fails.

use super::super::{Ending, Errors};
use super::{Disk, Rig, lock};
use pasc_console::draft::Draft;
use pasc_console::exit::{Code, Failed};
use pasc_console::sum::Sum;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::Arc;

const PLACE: &str = "/totals.csv";
const OLD: &[u8] = b"ann,1\n";
const NEW: &[u8] = b"ann,1\nbob,2\n";

fn draft(rig: &Rig) -> Result<Draft, Failed> {
    let places = [PLACE; 2].map(PathBuf::from);
    Draft::create_on(Arc::new(rig.os()), places, PLACE.to_owned(), false)
}

fn replace(rig: &Rig, bytes: &[u8]) -> Result<(), Failed> {
    let (mut draft, mut sum) = (draft(rig)?, Sum::default());
    sum.add(bytes);
    for piece in bytes.chunks(5) {
        draft
            .write_all(piece)
            .map_err(|error| draft.failed(&error))?;
    }
    draft.seal(&sum)?;
    draft.install()
}

fn content(rig: &Rig) -> Vec<u8> {
    lock(&rig.0).disk.file(Path::new(PLACE)).unwrap().to_vec()
}

/// Tries a fault at each step, until the steps run out.
fn survives(add_fault: impl Fn(&Rig, u32), cuts_power: bool) {
    let mut failures = 0;
    for seed in 0..20 {
        for step in 0.. {
            let rig = Rig::new(Disk::default(), seed);
            replace(&rig, OLD).unwrap();
            add_fault(&rig, step);
            let ended = replace(&rig, NEW);
            let is_over = ended.is_ok() && lock(&rig.0).has_trouble();
            lock(&rig.0).mend();
            if cuts_power {
                lock(&rig.0).lose_power();
            }
            match &ended {
                Ok(()) => assert_eq!(content(&rig), NEW, "step {step}"),
                Err(failed) => {
                    assert_eq!(failed.code, Code::Io, "step {step}: {}", failed.text);
                    assert!([OLD, NEW].contains(&&*content(&rig)), "step {step}");
                    failures += 1;
                }
            }
            replace(&rig, b"eve,3\n").unwrap();
            assert_eq!(content(&rig), b"eve,3\n");
            assert_eq!(
                lock(&rig.0).disk.list(Path::new("/")).unwrap(),
                ["totals.csv"]
            );
            if is_over {
                break;
            }
        }
    }
    assert!(failures >= 20 * 8, "{failures}");
}

#[test]
fn a_file_is_old_or_new_after_a_kill_or_a_power_cut_at_any_step() {
    for ending in [Ending::Kill, Ending::PowerCut] {
        let interrupt = |rig: &Rig, step| lock(&rig.0).interruption = Some((step, ending));
        survives(interrupt, ending == Ending::PowerCut);
    }
}

#[test]
fn a_file_is_old_or_new_after_any_call_has_failed() {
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
    let first = draft(&rig).unwrap();
    assert!(replace(&rig, NEW).is_err_and(|failed| failed.text.plain().contains("another run")));
    drop(first);
    assert!(replace(&rig, NEW).is_ok());
}
