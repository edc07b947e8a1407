//! Recovery under faults: snapshots and redo records that were hit, faults while they are made and
//! applied, and the state after.
//!
//! In: a workload. A process that handled some of its inputs is taken down; its snapshot and the records
//! after it make another process, which handles the rest. Out: what came of each damage, judged by
//! all that the restored process gives from then on, and by its state at the end.

use crate::framework::outcome::Outcome;
use crate::injector::fault::fault_name;
use crate::injector::judge::Subject;
use crate::injector::reference::Reference;
use crate::injector::worker::{in_mode, on_worker};
use crate::report::MessageReport;
use crate::setup::error::CampaignError;
use crate::setup::settings::{ModeName, Progress, Settings};
use crate::setup::workload::Workload;
use pasc_vm::seeded::SplitMix64;
use pasc_vm_probed::probe::session::{self, Plan};
use pasc_vm_probed::probe::{Change, Check, Fault, Group, Judged, Machine, Observer, Place};
use pasc_vm_probed::process::Mode;
use pasc_vm_probed::recovery::{RecoverError, Recovery, Released};
use std::ops::Range;

/// A piece of bytes that is kept while the process is down.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Kept {
    Snapshot,
    Record(usize),
}

/// What happens to a recovery.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Damage {
    /// A bit of what is kept is flipped.
    Flip(Kept, usize),
    /// It is cut to a length.
    Cut(Kept, usize),
    /// A record is missing, or comes twice.
    Missing(usize),
    Twice(usize),
    /// A fault at a step while the snapshot is made.
    Making(u64, Fault),
    /// A fault at a step while the process is restored.
    Restoring(u64, Fault),
    /// A bit of a copy before the snapshot is made, and after the process was restored.
    Before(Place, u8),
    After(Place, u8),
}

impl Damage {
    fn name(self) -> &'static str {
        match self {
            Damage::Flip(Kept::Snapshot, _) => "snapshot flipped",
            Damage::Flip(Kept::Record(_), _) => "record flipped",
            Damage::Cut(Kept::Snapshot, _) => "snapshot cut",
            Damage::Cut(Kept::Record(_), _) => "record cut",
            Damage::Missing(_) => "record missing",
            Damage::Twice(_) => "record twice",
            Damage::Making(..) => "while the snapshot is made",
            Damage::Restoring(..) => "while the process is restored",
            Damage::Before(..) => "state before the snapshot",
            Damage::After(..) => "state after it was restored",
        }
    }

    /// Where it was, for a list of what went wrong.
    fn place(self) -> String {
        match self {
            Damage::Flip(kept, bit) => format!("{kept:?}, bit {bit}"),
            Damage::Cut(kept, length) => format!("{kept:?}, length {length}"),
            Damage::Missing(record) | Damage::Twice(record) => format!("record {record}"),
            Damage::Making(step, fault) | Damage::Restoring(step, fault) => {
                format!("step {step}, {}", fault_name(fault))
            }
            Damage::Before(place, bit) | Damage::After(place, bit) => {
                fault_name(Fault::At(place, Change::Flip(bit)))
            }
        }
    }
}

/// The sites of the points while a snapshot is made.
const MAKING: &[&str] = &["snapshot"];
/// The sites of the points while a process is restored. Those before are the start's, and the snapshot
/// with which a recovery ends is thrown away: it is made for the comparison before.
const RESTORING: &[&str] = &["restore", "replay"];

/// Damages recoveries after each number of inputs.
pub fn run_recovery(
    workload: &Workload,
    settings: &Settings,
    progress: Progress,
) -> Result<MessageReport, CampaignError> {
    let work = || in_mode!(settings.mode, M => run_in::<M>(workload, settings, progress));
    on_worker(settings.without.as_slice(), work)
}

fn run_in<M: Mode>(
    workload: &Workload,
    settings: &Settings,
    progress: Progress,
) -> Result<MessageReport, CampaignError> {
    let reference = Reference::<M>::new(workload)?;
    let mut subject = Subject::new(&reference)?;
    let mut report = MessageReport::new("recovery", settings.mode);
    let inputs = workload.inputs.len();
    let mut draw = SplitMix64(settings.seed);
    for cut in 0..=inputs {
        let site = Site::new(&reference, cut)?;
        let damages = site.damages()?;
        report.steps += damages.steps;
        report.locations += 8 * site.kept_bytes() as u64;
        let all = match settings.samples {
            None => damages.len() as u64,
            Some(samples) => samples.div_ceil(inputs as u64 + 1),
        };
        for done in 0..all {
            let number = match settings.samples {
                None => done,
                Some(_) => draw.scaled(damages.len() as u64),
            };
            let Some(damage) = damages.get(number as usize) else {
                continue;
            };
            let outcome = site.judge(damage, &mut subject)?;
            report.count(damage.name(), outcome, |name| {
                format!(
                    "{PREFIX}{cut}:{number}: replayed to {}: {name}: {}",
                    site.end,
                    damage.place()
                )
            });
            progress(cut as u64 * all + done, (inputs as u64 + 1) * all);
        }
    }
    Ok(report)
}

/// What the name of a damage to a recovery begins with; after it the number of inputs before the
/// process was taken down, and the number of the damage.
const PREFIX: &str = "recovery:";

/// The number of inputs and the number of the damage that a name is of, if it is of a recovery.
pub fn parse_damage(name: &str) -> Option<Result<(usize, usize), String>> {
    let parts = name.strip_prefix(PREFIX)?.split_once(':');
    let numbers = parts.and_then(|(cut, number)| Some((cut.parse().ok()?, number.parse().ok()?)));
    Some(numbers.ok_or_else(|| {
        format!("`{name}` is not a fault in a recovery; expected `{PREFIX}INPUTS:NUMBER`")
    }))
}

/// Lets one damage happen to the recovery after so many inputs, in a machine without some checks. Gives
/// what it was, and what came of it.
pub fn replay_recovery(
    workload: &Workload,
    mode: ModeName,
    without: &[Check],
    damage: (usize, usize),
) -> Result<(String, Outcome), CampaignError> {
    let work = || in_mode!(mode, M => replay_in::<M>(workload, damage));
    on_worker(without, work)
}

fn replay_in<M: Mode>(
    workload: &Workload,
    (cut, number): (usize, usize),
) -> Result<(String, Outcome), CampaignError> {
    let reference = Reference::<M>::new(workload)?;
    let mut subject = Subject::new(&reference)?;
    let inputs = workload.inputs.len();
    if cut > inputs {
        let why = format!(
            "the trace has {inputs} inputs, so the process can be restarted after 0 to {inputs} of them"
        );
        return Err(CampaignError::NoFaults(why));
    }
    let site = Site::new(&reference, cut)?;
    let damages = site.damages()?;
    let Some(damage) = damages.get(number) else {
        let why = format!(
            "there are only {} faults to inject into the recovery after {cut} inputs",
            damages.len()
        );
        return Err(CampaignError::NoFaults(why));
    };
    let what = format!("{}: {}", damage.name(), damage.place());
    Ok((what, site.judge(damage, &mut subject)?))
}

/// One recovery: where the process was taken down, and how far the records go.
struct Site<'r, M: Mode> {
    reference: &'r Reference<M>,
    cut: usize,
    end: usize,
    snapshot: Vec<u8>,
    /// The records from the cut to the end; inputs that committed nothing have none.
    records: Vec<Vec<u8>>,
}

/// The numbered list of all damages to a recovery. A large state has billions, so each is computed when needed.
#[derive(Default)]
struct Damages {
    /// Each stretch of the list: where it ends, and the damage at an index within it.
    stretches: Vec<(usize, Stretch)>,
    /// The steps of making the snapshot and of restoring the process.
    steps: u64,
}

type Stretch = Box<dyn Fn(usize) -> Damage>;

impl Damages {
    fn add(&mut self, count: usize, damage: impl Fn(usize) -> Damage + 'static) {
        self.stretches.push((self.len() + count, Box::new(damage)));
    }

    fn len(&self) -> usize {
        self.stretches.last().map_or(0, |(end, _)| *end)
    }

    fn get(&self, number: usize) -> Option<Damage> {
        let index = self.stretches.partition_point(|(end, _)| *end <= number);
        let start = self.stretches[..index].last().map_or(0, |(end, _)| *end);
        Some(self.stretches.get(index)?.1(number - start))
    }
}

/// Consecutive steps at the same site, and the faults that can happen at each of them.
struct Steps {
    site: &'static str,
    range: Range<u64>,
    faults: Vec<Fault>,
}

/// Collects the steps at some sites. A site has the same places each time.
struct StepsAt {
    sites: &'static [&'static str],
    step: u64,
    found: Vec<Steps>,
}

impl Observer for StepsAt {
    fn point(
        &mut self,
        site: &'static str,
        _: Option<(u8, u32)>,
        groups: &mut dyn FnMut() -> Vec<Group>,
    ) {
        match self.found.last_mut() {
            Some(last) if last.range.end == self.step && last.site == site => last.range.end += 1,
            _ if self.sites.contains(&site) => self.found.push(Steps {
                site,
                range: self.step..self.step + 1,
                faults: groups().iter().flat_map(flips).collect(),
            }),
            _ => {}
        }
        self.step += 1;
    }
}

/// A flip of each bit of a group.
fn flips(group: &Group) -> impl Iterator<Item = Fault> {
    (0..group.count as u32).flat_map(move |index| {
        let place = Place {
            side: group.side,
            name: group.name,
            index: group.first + index,
        };
        (0..group.bits).map(move |bit| Fault::At(place, Change::Flip(bit)))
    })
}

impl<'r, M: Mode> Site<'r, M> {
    /// Half of what is left after the cut is replayed, the other half handled.
    fn new(reference: &'r Reference<M>, cut: usize) -> Result<Site<'r, M>, CampaignError> {
        let end = cut + (reference.ends.len() - cut).div_ceil(2);
        let mut machine = reference.workload.copy(&reference.checkpoints[cut])?;
        let refused = || CampaignError::NotRight(cut, "the machine gives no snapshot".to_owned());
        let records = reference.ends[cut..end].iter().filter_map(|end| match end {
            Judged::Done { record, .. } => Some(record.clone()),
            _ => None,
        });
        Ok(Site {
            reference,
            cut,
            end,
            snapshot: machine.snapshot().ok_or_else(refused)?,
            records: records.collect(),
        })
    }

    fn kept_bytes(&self) -> usize {
        self.snapshot.len() + self.records.iter().map(Vec::len).sum::<usize>()
    }

    /// The steps of making the snapshot, or else of restoring the process.
    fn steps(&self, making: bool) -> Result<Vec<Steps>, CampaignError> {
        let workload = &self.reference.workload;
        let mut machine = workload.copy(&self.reference.checkpoints[self.cut])?;
        let observer = StepsAt {
            sites: if making { MAKING } else { RESTORING },
            step: 0,
            found: Vec::new(),
        };
        let (observer, right) = session::observe(observer, || match making {
            true => machine.snapshot().is_some(),
            false => self.restore(&self.snapshot, &self.records).is_some(),
        });
        if !right {
            let what = "the process is not restored without a fault".to_owned();
            return Err(CampaignError::NotRight(self.cut, what));
        }
        Ok(observer.found)
    }

    fn damages(&self) -> Result<Damages, CampaignError> {
        let mut damages = Damages::default();
        let records = self.records.iter().enumerate();
        let records = records.map(|(index, record)| (Kept::Record(index), record.len()));
        for (kept, length) in std::iter::once((Kept::Snapshot, self.snapshot.len())).chain(records)
        {
            damages.add(8 * length, move |bit| Damage::Flip(kept, bit));
            damages.add(length, move |length| Damage::Cut(kept, length));
        }
        damages.add(2 * self.records.len(), |index| {
            [Damage::Missing, Damage::Twice][index % 2](index / 2)
        });
        for making in [true, false] {
            let damage = if making {
                Damage::Making
            } else {
                Damage::Restoring
            };
            for Steps { range, faults, .. } in self.steps(making)? {
                let steps = range.end - range.start;
                damages.steps += steps;
                damages.add(steps as usize * faults.len(), move |index| {
                    let step = range.start + (index / faults.len()) as u64;
                    damage(step, faults[index % faults.len()])
                });
            }
        }
        for (checkpoint, is_before) in [(self.cut, true), (self.end, false)] {
            let damage = if is_before {
                Damage::Before
            } else {
                Damage::After
            };
            for (side, copy) in (0..).zip(self.reference.checkpoints[checkpoint].copies()) {
                damages.add(64 * copy.len(), move |bit| {
                    let place = Place {
                        side,
                        name: "state",
                        index: (bit / 64) as u32,
                    };
                    damage(place, (bit % 64) as u8)
                });
            }
        }
        Ok(damages)
    }

    /// Restores a process, which must get as far as its released outputs. Returns `None` if the recovery is
    /// refused or traps.
    fn restore(&self, snapshot: &[u8], records: &[Vec<u8>]) -> Option<Machine<M>> {
        let workload = &self.reference.workload;
        let mut options = workload.options.clone();
        options.records = true;
        let released = self.reference.checkpoints[self.end].copies()[0]
            .get(1)
            .copied();
        let restored = || -> Result<Machine<M>, RecoverError> {
            let mut recovery = Recovery::<M>::new(&workload.program, &options, snapshot)?;
            for record in records {
                recovery.replay(record)?;
            }
            let released = Released::UpTo(released.unwrap_or(0));
            Ok(Machine::of(recovery.finish(released)?))
        };
        restored().ok()
    }

    /// Lets a damage happen and judges what follows.
    fn judge(&self, damage: Damage, subject: &mut Subject<M>) -> Result<Outcome, CampaignError> {
        let (mut snapshot, mut records) = (self.snapshot.clone(), self.records.clone());
        match damage {
            Damage::Flip(Kept::Snapshot, bit) => snapshot[bit / 8] ^= 1 << (bit % 8),
            Damage::Flip(Kept::Record(index), bit) => records[index][bit / 8] ^= 1 << (bit % 8),
            Damage::Cut(Kept::Snapshot, length) => snapshot.truncate(length),
            Damage::Cut(Kept::Record(index), length) => records[index].truncate(length),
            Damage::Missing(record) => drop(records.remove(record)),
            Damage::Twice(record) => records.insert(record, self.records[record].clone()),
            Damage::Before(..) | Damage::Making(..) => match self.snapshot_with(damage)? {
                Some(made) => snapshot = made,
                None => return Ok(Outcome::Trapped),
            },
            Damage::Restoring(step, fault) => session::inject(Plan::once(step, fault, u64::MAX)),
            Damage::After(..) => {}
        }
        let restored = self.restore(&snapshot, &records);
        session::injected();
        let Some(mut machine) = restored else {
            return Ok(Outcome::Trapped);
        };
        if let Damage::After(place, bit) = damage {
            machine.change(place, Change::Flip(bit));
        }
        Ok(subject.go_on(machine, self.end))
    }

    /// The snapshot of a process that is hit before or while it is made.
    fn snapshot_with(&self, damage: Damage) -> Result<Option<Vec<u8>>, CampaignError> {
        let workload = &self.reference.workload;
        let mut machine = workload.copy(&self.reference.checkpoints[self.cut])?;
        match damage {
            Damage::Before(place, bit) => drop(machine.change(place, Change::Flip(bit))),
            Damage::Making(step, fault) => session::inject(Plan::once(step, fault, u64::MAX)),
            _ => {}
        }
        let made = machine.snapshot();
        session::injected();
        Ok(made)
    }
}
