//! The main campaign: faults in the memory and control flow of the virtual machine, all or a sample.
//!
//! The totals depend only on the workload, the settings and the seed.

use crate::framework::outcome::{Accumulate, Counts, Outcome, Sparse};
use crate::framework::resume::ResumeFile;
use crate::framework::workers::BLOCK_SIZE;
use crate::injector::classes::{Class, Faults};
use crate::injector::fault::OneFault;
use crate::injector::judge::Subject;
use crate::injector::reference::{Reference, handle_without_fault};
use crate::injector::selection::{SecondFaults, select};
use crate::injector::worker::{in_mode, on_worker, workers};
use crate::report::{FORMAT, Report, Shown, stranger};
use crate::setup::error::CampaignError;
use crate::setup::settings::{Happening, ModeName, Progress, Settings};
use crate::setup::workload::Workload;
use pasc_vm_probed::probe::{Change, Check, Fault, session};
use pasc_vm_probed::process::Mode;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU64, Ordering};

/// How many silent corruptions a report lists.
const MAX_LISTED: usize = 200;

/// Runs a campaign.
pub fn run(
    workload: &Workload,
    settings: &Settings,
    progress: Progress,
) -> Result<Report, CampaignError> {
    let work = || in_mode!(settings.mode, M => run_in::<M>(workload, settings, progress));
    on_worker(settings.without.as_slice(), work)
}

fn run_in<M: Mode>(
    workload: &Workload,
    settings: &Settings,
    progress: Progress,
) -> Result<Report, CampaignError> {
    let reference = &Reference::<M>::new(workload)?;
    let faults = select(reference, &mut workload.start()?, settings)?;
    let seconds = &SecondFaults::new(&faults.classes, workload, settings);
    let blocks: &Vec<&[Class]> = &faults.classes.chunks(BLOCK_SIZE).collect();
    let (resume, mut tallies) = open_resume_file(workload, settings, blocks.len())?;
    let resume = &resume;

    let all = faults.runs(workload);
    let done = &AtomicU64::new(tallies.iter().flatten().map(|tally| tally.performed).sum());
    let is_enough = |tally: &Tally| settings.until_sdc && tally.counts.sdc > 0;
    workers(settings.threads).run_blocks(&mut tallies, is_enough, |_| {
        session::remove(settings.without);
        let mut subject = Subject::new(reference)?;
        Ok(move |block: usize| {
            let tally = run_block(&mut subject, blocks[block], seconds, settings);
            let saved = resume.append(&(block, &tally));
            saved.map_err(CampaignError::Resume)?;
            let before = done.fetch_add(tally.performed, Ordering::Relaxed);
            progress(before + tally.performed, all);
            Ok::<_, CampaignError>(tally)
        })
    })?;

    let mut total = Tally::default();
    for tally in tallies.iter().flatten() {
        total.merge(tally);
    }
    let steps = reference.points();
    Ok(report(workload, settings, steps, faults, total))
}

/// Opens the resume file, and returns the tally of each block that it has. A line is `[block, tally]`.
fn open_resume_file(
    workload: &Workload,
    settings: &Settings,
    blocks: usize,
) -> Result<(ResumeFile, Vec<Option<Tally>>), CampaignError> {
    let name = || {
        format!(
            "pasc-inject {} {FORMAT} {} {:?} {} {:?} {:?} {} {:?} {:08x} {blocks}",
            env!("CARGO_PKG_VERSION"),
            settings.mode.label(),
            settings.samples,
            settings.seed,
            settings.without,
            settings.only,
            settings.growing,
            settings.happening,
            workload.checksum(),
        )
    };
    let opened = ResumeFile::open::<(usize, Tally)>(settings.resume.as_deref(), name);
    let (file, lines) = opened.map_err(CampaignError::Resume)?;
    let mut saved = BTreeMap::from_iter(lines);
    Ok((
        file,
        (0..blocks).map(|block| saved.remove(&block)).collect(),
    ))
}

/// Injects every fault of some classes.
fn run_block<M: Mode>(
    subject: &mut Subject<M>,
    classes: &[Class],
    seconds: &SecondFaults,
    settings: &Settings,
) -> Tally {
    let reference = subject.reference;
    let mut tally = Tally::default();
    for class in classes {
        let line = class
            .position
            .map_or(0, |position| reference.workload.listed_line(position));
        let mut counts = Counts::default();
        let mut by_bit: BTreeMap<u8, Sparse> = BTreeMap::new();
        for run in 0..class.runs(&reference.workload) {
            let fault = OneFault {
                second: seconds.of(class, run),
                ..class.placed(run)
            };
            // A second fault can hit anything.
            let changes_constants = fault.second.is_some() || class.changes_constants();
            let outcome = subject.run(&fault, settings.happening, changes_constants);
            tally.performed += 1;
            counts.add(outcome, class.weight);
            if let Fault::At(_, Change::Flip(bit)) = fault.fault {
                by_bit.entry(bit).or_default().0.add(outcome, class.weight);
            }
            if outcome == Outcome::Sdc && tally.sdc.len() < MAX_LISTED {
                tally.sdc.push(Shown {
                    input: class.input + 1,
                    step: class.point,
                    site: class.site.to_owned(),
                    line,
                    fault: fault.to_string(),
                    weight: class.weight,
                    without: settings.without.map(|check| check.label().to_owned()),
                });
            }
        }
        tally.add_class(line, class.site, class.place.name, &counts, &by_bit);
    }
    tally.missed = std::mem::take(&mut subject.missed);
    tally
}

/// The outcomes of one block, or of several. The fields are those of [`Report`], and resume files store
/// them under these names.
#[derive(Default, Serialize, Deserialize)]
struct Tally {
    counts: Counts,
    performed: u64,
    missed: u64,
    by_line: BTreeMap<u32, Counts>,
    by_place: BTreeMap<String, Counts>,
    by_bit: BTreeMap<u8, Counts>,
    by_site: BTreeMap<String, Counts>,
    by_place_bit: BTreeMap<String, BTreeMap<u8, Sparse>>,
    sdc: Vec<Shown>,
}

impl Tally {
    fn add_class(
        &mut self,
        line: u32,
        site: &str,
        place: &str,
        counts: &Counts,
        by_bit: &BTreeMap<u8, Sparse>,
    ) {
        self.counts.merge(counts);
        self.by_line.entry(line).or_default().merge(counts);
        for (table, key) in [(&mut self.by_site, site), (&mut self.by_place, place)] {
            table.entry(key.to_owned()).or_default().merge(counts);
        }
        for (bit, Sparse(counts)) in by_bit {
            self.by_bit.entry(*bit).or_default().merge(counts);
        }
        if !by_bit.is_empty() {
            let bits = self.by_place_bit.entry(place.to_owned()).or_default();
            bits.accumulate(by_bit);
        }
    }

    fn merge(&mut self, other: &Tally) {
        self.counts.merge(&other.counts);
        self.performed += other.performed;
        self.missed += other.missed;
        self.by_line.accumulate(&other.by_line);
        self.by_place.accumulate(&other.by_place);
        self.by_bit.accumulate(&other.by_bit);
        self.by_site.accumulate(&other.by_site);
        self.by_place_bit.accumulate(&other.by_place_bit);
        self.sdc.extend_from_slice(&other.sdc);
    }
}

fn report(
    workload: &Workload,
    settings: &Settings,
    steps: u64,
    faults: Faults,
    mut tally: Tally,
) -> Report {
    tally.counts.masked += faults.untouched_passing;
    tally.counts.latent += faults.untouched_lasting;
    tally.sdc.sort();
    tally.sdc.truncate(MAX_LISTED);
    let strangers = faults.strangers.iter().map(|(site, ty)| stranger(ty, site));
    Report {
        format: FORMAT,
        level: "machine".to_owned(),
        mode: settings.mode.label().to_owned(),
        program: workload.source().0.to_owned(),
        inputs: workload.inputs.len() as u64,
        exhaustive: settings.samples.is_none() && settings.takes_all_places(),
        without: settings.without.map(|check| check.label().to_owned()),
        samples: settings.samples,
        stratified: faults.is_stratified,
        skipped_inputs: Vec::new(),
        only: settings.only.clone(),
        growing: settings.growing,
        happening: settings.happening,
        part: String::new(),
        weighted: None,
        seed: settings.seed,
        steps,
        locations: faults.locations,
        injected: tally.counts.total(),
        performed: tally.performed,
        unreachable: faults.unreachable,
        unreachable_by_place: faults.unreachable_by_place,
        missed: tally.missed,
        counts: tally.counts.including_parts(),
        by_line: tally.by_line,
        by_place: tally.by_place,
        by_site: tally.by_site,
        by_bit: tally.by_bit,
        by_place_bit: tally.by_place_bit,
        sdc_list: tally.sdc,
        strangers: BTreeSet::from_iter(strangers).into_iter().collect(),
    }
}

/// How many steps of the virtual machine each input takes without a fault.
pub fn count_steps(workload: &Workload, mode: ModeName) -> Result<Vec<u64>, CampaignError> {
    in_mode!(mode, M => {
        let mut machine = workload.start::<M>()?;
        let steps = |input| Ok(handle_without_fault(&mut machine, workload, input)?.1);
        (0..workload.inputs()).map(steps).collect()
    })
}

/// Injects one fault into a machine that lacks the checks in `without`.
pub fn replay(
    workload: &Workload,
    mode: ModeName,
    without: &[Check],
    fault: &OneFault,
    happening: Happening,
) -> Result<Outcome, CampaignError> {
    let work = || in_mode!(mode, M => replay_in::<M>(workload, fault, happening));
    on_worker(without, work)
}

fn replay_in<M: Mode>(
    workload: &Workload,
    fault: &OneFault,
    happening: Happening,
) -> Result<Outcome, CampaignError> {
    let reference = Reference::<M>::new(workload)?;
    let points = reference.steps.get(fault.input).copied().unwrap_or(0);
    let (input, step) = (fault.input + 1, fault.step);
    if fault.last_step() >= points {
        let why = format!("input {input} has only {points} steps");
        return Err(CampaignError::NoFaults(why));
    }
    let mut subject = Subject::new(&reference)?;
    let outcome = subject.run(fault, happening, true);
    if subject.missed > 0 {
        let why = format!("input {input} does not use this place at step {step}");
        return Err(CampaignError::NoFaults(why));
    }
    Ok(outcome)
}
