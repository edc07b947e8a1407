//! Draws faults, lets each happen, and judges what was written.

use crate::tracing::{Ended, Point, Subject};
use libtest_mimic::{Arguments, Failed, Trial};
use pasc_lang::SourceFile;
use pasc_vm::seeded::SplitMix64;
use pasc_vm::{Program, file};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};

/// The first argument of the process that compiles once.
const COMPILE_ONCE: &str = "compile-once";
const SOURCE: &str = "acceptor.pasc";
const BUILT: &str = "acceptor.pascb";
/// How many faults each subject takes if nothing is said.
const FAULTS: u64 = 300;
/// How many times more faults the control takes at the most, until one gives a wrong program.
const MAX_TIMES: u64 = 50;
/// How many processes run side by side.
const THREADS: u64 = 4;

/// What a fault led to.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Outcome {
    /// The program is right.
    Masked,
    /// The program is right, but its source text and names, for messages, are not.
    Debug,
    /// The command found that two compilations differ.
    Detected,
    /// The command failed otherwise, with an error or a panic.
    Failed,
    Crashed,
    Hung,
    /// No process starts from the file that was written.
    Unusable,
    /// A process starts from it, and it is another program.
    Wrong,
}

pub(crate) fn main() {
    if std::env::args().nth(1).as_deref() == Some(COMPILE_ONCE) {
        return compile_once();
    }
    let trials = [
        Trial::test("no_fault_in_the_compiler_gives_a_wrong_program", || {
            let outcomes = campaign(
                "hardened",
                env!("CARGO_BIN_EXE_pasc").as_ref(),
                &["build", SOURCE],
                false,
            )?;
            match outcomes.get(&Outcome::Wrong) {
                None => Ok(()),
                Some(wrong) => Err(format!("{wrong} wrong programs").into()),
            }
        }),
        Trial::test("without_a_comparison_faults_give_wrong_programs", || {
            let outcomes = campaign("control", &std::env::current_exe()?, &[COMPILE_ONCE], true)?;
            match outcomes.is_empty() || outcomes.contains_key(&Outcome::Wrong) {
                true => Ok(()),
                false => Err("no fault gave a wrong program, so the campaign shows nothing".into()),
            }
        }),
    ];
    // These belong to the second tier, because they need ptrace.
    let trials = trials.into_iter().map(|it| it.with_ignored_flag(true));
    libtest_mimic::run(&Arguments::from_args(), trials.collect()).exit();
}

/// The control: `pasc build` as if there were no second compilation.
fn compile_once() {
    let text = std::fs::read_to_string(SOURCE).unwrap();
    let compiled = pasc_lang::compile(&SourceFile::new(SOURCE, text));
    let mut program = compiled.unwrap().program;
    program.digest = None;
    std::fs::write(BUILT, file::write(&program).unwrap()).unwrap();
}

fn number(name: &str, default: u64) -> Result<u64, Failed> {
    Ok(std::env::var(name).map_or(Ok(default), |number| number.parse())?)
}

/// Counts what the faults led to. Nothing if this system does not let a process be traced.
fn campaign(
    name: &str,
    executable: &Path,
    arguments: &[&str],
    wants_wrong: bool,
) -> Result<BTreeMap<Outcome, u64>, Failed> {
    let faults = number("PASC_FAULTS", FAULTS)?;
    let seed = number("PASC_SEED", 0)?;
    let first = number("PASC_FIRST", 0)?;
    let text = std::fs::read_to_string("examples/acceptor/acceptor.pasc")?;
    let right = pasc_lang::compile(&SourceFile::new(SOURCE, text.as_str()))
        .unwrap()
        .program;
    let subject = |folder: PathBuf| {
        // A fault may change the names of files, so each process works in a folder of its own.
        let _ = std::fs::remove_dir_all(&folder);
        std::fs::create_dir_all(&folder).unwrap();
        std::fs::write(folder.join(SOURCE), &text).unwrap();
        Subject {
            executable,
            arguments,
            folder,
        }
    };
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("compiler_{name}"));
    let Some(points) = subject(folder.clone()).points() else {
        eprintln!("{name}: this system does not let a process be traced");
        return Ok(BTreeMap::new());
    };
    let outcomes = Mutex::new(BTreeMap::new());
    let next = AtomicU64::new(0);
    let work = |thread: u64| {
        loop {
            let fault = next.fetch_add(1, Ordering::Relaxed);
            let wanted =
                match wants_wrong && !outcomes.lock().unwrap().contains_key(&Outcome::Wrong) {
                    true => faults * MAX_TIMES,
                    false => faults,
                };
            if fault >= wanted {
                return;
            }
            let subject = subject(folder.join(thread.to_string()));
            let outcome = strike(
                &subject,
                &points,
                SplitMix64(seed << 32 ^ (first + fault) << 8),
                &right,
            );
            if outcome == Outcome::Wrong {
                let kept = folder.join(format!("wrong-{seed}-{}.pascb", first + fault));
                std::fs::copy(subject.folder.join(BUILT), &kept).unwrap();
                let kept = kept.display();
                eprintln!(
                    "{name}: seed {seed}, fault {}: wrong program, see {kept}",
                    first + fault
                );
            }
            *outcomes.lock().unwrap().entry(outcome).or_insert(0) += 1;
        }
    };
    std::thread::scope(|scope| {
        for thread in 0..THREADS {
            let work = &work;
            scope.spawn(move || work(thread));
        }
    });
    let outcomes: BTreeMap<Outcome, u64> = outcomes.into_inner().unwrap();
    let (faults, places) = (outcomes.values().sum::<u64>(), points.len());
    eprintln!("{name}: {faults} faults at {places} places: {outcomes:?}");
    Ok(outcomes)
}

/// Lets one fault happen, and judges what was written.
fn strike(subject: &Subject, points: &[Point], mut dice: SplitMix64, right: &Program) -> Outcome {
    let ended = loop {
        // A process that does not get there, because the point is passed less often, is started again.
        if let Some(ended) = subject.strike(points, &mut dice) {
            break ended;
        }
    };
    match ended {
        Ended::Signal => return Outcome::Crashed,
        Ended::Hung => return Outcome::Hung,
        Ended::Code(4) => return Outcome::Detected,
        Ended::Code(0) => {}
        Ended::Code(_) => return Outcome::Failed,
    }
    let read = std::fs::read(subject.folder.join(BUILT)).ok();
    match read.map(|bytes| file::read(&bytes)) {
        Some(Ok(program)) if program.is_intact() => match program.identity() == right.identity() {
            true if program.debug == right.debug => Outcome::Masked,
            true => Outcome::Debug,
            false => Outcome::Wrong,
        },
        _ => Outcome::Unusable,
    }
}
