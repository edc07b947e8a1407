//! Sweeps one scenario.

use crate::faults::{self, Fault};
use crate::judge::{Judge, Outcome};
use crate::scenarios::{Scenario, Stage, Tools};
use crate::surroundings::{SavedDescriptors, SavedFiles, exchange, read_tree};
use crate::targets::{Instructions, one_sided};
use crate::tracee::{Ending, Event, Tracee, read_memory};
use iced_x86::{Decoder, DecoderOptions, Instruction};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

/// Without `PASC_FULL`, a sweep tries one in this many instructions.
const USUAL_STRIDE: u64 = 100;
/// An instruction in a loop gets its faults this many times.
const USUAL_EXECUTIONS: u64 = 3;
/// This often, a trial without a fault shows that the copies of the process work.
const CONTROL_PERIOD: u64 = 200;

/// The instructions that earlier scenarios have swept, after whether their run must fail.
static SWEPT: Mutex<BTreeSet<(bool, u64)>> = Mutex::new(BTreeSet::new());

fn number(name: &str, default: u64) -> u64 {
    std::env::var(name).map_or(default, |text| text.parse().unwrap())
}

/// Applies the environment variables that narrow a sweep.
fn choose(mut targets: Instructions, scenario: &Scenario) -> Instructions {
    let is_full = std::env::var_os("PASC_FULL").is_some();
    let stride = number("PASC_SWEEP_STRIDE", if is_full { 1 } else { USUAL_STRIDE });
    if let Ok(parts) = std::env::var("PASC_SWEEP_FUNCTIONS") {
        targets.retain(|_, function| parts.split(',').any(|part| function.contains(part)));
    }
    if std::env::var_os("PASC_SWEEP_ONCE").is_some() {
        let mut swept = SWEPT.lock().unwrap();
        targets.retain(|address, _| swept.insert((scenario.refusal.is_some(), *address)));
    }
    let skipped = number("PASC_SWEEP_SEED", 0) % stride;
    targets
        .into_iter()
        .skip(skipped as usize)
        .step_by(stride as usize)
        .collect()
}

fn decode(tracee: &Tracee, address: u64) -> Instruction {
    let mut bytes = [0; 15];
    assert!(read_memory(tracee.process, address, &mut bytes));
    Decoder::with_ip(64, &bytes, address, DecoderOptions::NONE).decode()
}

pub(crate) fn sweep(tools: &Tools, scenario: &Scenario, has_two_cores: bool) -> Result<(), String> {
    let stage = Stage::new(tools, scenario);
    let start = SavedFiles::of(&stage.folder);
    let reset = || start.restore(&read_tree(&stage.folder));
    let judge = Judge::new(&stage);
    reset();
    let all = one_sided(&stage, has_two_cores, reset);
    let all_count = all.len();
    let targets = choose(all, scenario);

    let mut command = stage.command(&tools.pasc);
    let printed = stage.complete(&mut command, has_two_cores);
    let observe = |ending| Outcome {
        ending,
        stdout: exchange(&printed, &[]),
        files: read_tree(&stage.folder),
    };
    let mut tracee = Tracee::start(command);
    let base = tracee.base;
    // Decoding comes first, because a breakpoint hides a byte.
    let instructions = BTreeMap::from_iter(
        targets
            .keys()
            .map(|offset| (base + offset, decode(&tracee, base + offset))),
    );
    targets
        .keys()
        .for_each(|offset| tracee.set_breakpoint(base + offset));
    let executions = number("PASC_SWEEP_EXECUTIONS", USUAL_EXECUTIONS);
    let seed = number("PASC_SWEEP_SEED", 0);
    let mut hits = BTreeMap::<u64, u64>::new();
    let mut counts = BTreeMap::<&str, u64>::new();
    let mut silent = 0;
    for stop in 0.. {
        let threads = match tracee.resume() {
            Event::Hit(threads) => threads,
            Event::Exited(code) => {
                let outcome = observe(Ending::Exited(code));
                assert!(
                    judge.is_usual(&outcome),
                    "the trials have disturbed the reference run"
                );
                assert_eq!(judge.fault_of(&outcome), None);
                break;
            }
        };
        let (thread, processor) = &threads[0];
        let address = processor.registers.rip;
        let instruction = instructions[&address];
        let mut faults = Vec::from_iter(
            faults::of(&instruction, *thread, processor, seed)
                .into_iter()
                .map(Some),
        );
        if stop % CONTROL_PERIOD == 0 {
            faults.push(None);
        }
        let mut saved = None;
        for fault in faults {
            let (files, descriptors) = saved.get_or_insert_with(|| {
                (
                    SavedFiles::of(&stage.folder),
                    SavedDescriptors::of(tracee.process),
                )
            });
            let apply = |copy, processor: &mut _| {
                fault
                    .iter()
                    .for_each(|fault: &Fault| fault.apply(copy, processor))
            };
            let outcome = observe(tracee.try_copy(&threads, apply));
            let wrong = judge.fault_of(&outcome);
            files.restore(&outcome.files);
            descriptors.restore();
            let offset = address - base;
            let function = &targets[&offset];
            let Some(fault) = fault else {
                assert!(
                    judge.is_usual(&outcome) && wrong.is_none(),
                    "a control at {offset:#x} in {function}: {:?}, {wrong:?}",
                    outcome.ending
                );
                continue;
            };
            let verdict = match (wrong, outcome.ending) {
                (Some(wrong), ending) if wrong.is_unavoidable(function, ending) => "exposed",
                (Some(wrong), ending) => {
                    eprintln!(
                        "{}: {offset:#x} {function}: `{instruction}`, {fault}: {ending:?}, {wrong:?}",
                        scenario.name
                    );
                    silent += 1;
                    "silent"
                }
                _ if judge.is_usual(&outcome) => "masked",
                (None, Ending::Exited(_)) => "failed",
                (None, Ending::Crashed) => "crashed",
                (None, Ending::Hung) => "hung",
            };
            *counts.entry(verdict).or_default() += 1;
        }
        let count = hits.entry(address).or_default();
        *count += 1;
        if *count < executions {
            tracee.step(*thread);
            tracee.set_breakpoint(address);
        }
    }
    eprintln!(
        "{}, two cores {has_two_cores}: {all_count} one-sided instructions, {} chosen, {} reached; {counts:?}",
        scenario.name,
        targets.len(),
        hits.len()
    );
    // Under valgrind, libraries choose other kernels for a few functions.
    assert!(
        hits.len() >= targets.len() / 2,
        "the breakpoints have missed"
    );
    if silent > 0 {
        return Err(format!("{silent} silent faults"));
    }
    Ok(())
}
