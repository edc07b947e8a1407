//! Keeps the states within the node's memory, and reclaims what they have freed.
//!
//! Under a container's limit, each process gets a lower `state_words`, so its program refuses data in its usual way. The members
//! of a replicated service must all have the same limits, so each of them gets an allowance for the calls that it proposes instead.

use super::{Core, Driver, TICK};
use crate::copy::CopyMessages;
use crate::error::Halt;
use crate::service::{Allowance, is_replicated};
use crate::settings::{Resident, Settings};
use crate::system::{Level, System};
use pasc_host::config::ModeName;
use pasc_host::guard::{Damaged, Guarded, both, twice};
use pasc_vm::limits::Limits;
use pasc_vm::memory::reclaim::Reclaim;
use std::hash::{Hash, Hasher};

/// What a node needs besides its states.
const OVERHEAD_BYTES: u64 = 150_000_000;
/// Before a write is on the disk, logs and records hold it up to this many times.
const COPIES_OF_A_WRITE: u64 = 12;
/// A member with room for such a batch, and without a limit, does not try calls out.
const PLENTY_WORDS: u64 = 8 << 20;
const MIN_GROWTH_WORDS: u64 = 8 << 10;
/// What stays free for everything else.
const SPARE_BYTES: u64 = 16 << 20;
/// Buffers for records keep at most this much.
const KEPT_BYTES: usize = 2 << 20;
/// The time between two looks at the states, in microseconds.
const PERIOD: u64 = 100_000;

/// The pause after a state has been defragmented is at least a [`TICK`], and this many times what that took.
const DEFRAGMENTING_RATIO: u64 = 10;

/// What the node keeps about the memory of one process.
#[derive(Clone, Copy)]
struct Share {
    /// Those of the cluster file.
    limits: Limits,
    /// How large the container lets the state become, if that is less.
    max_words: Option<u64>,
    merges_itself: bool,
}

impl Hash for Share {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        Limits::TABLE
            .iter()
            .for_each(|row| self.limits.get(row.0).hash(hasher));
        (self.max_words, self.merges_itself).hash(hasher);
    }
}

pub(super) struct Memory {
    shares: Guarded<Vec<Share>>,
    min_reclaimed_words: u64,
    /// About what snapshots would take.
    pub(super) state_bytes: u64,
    /// How large the container lets the state of a service become, for the other members.
    pub(super) replica_words: Option<u64>,
    /// The time of the next look.
    due: u64,
    /// A process that has found its state full although it merges its free memory.
    crowded: Option<usize>,
    next_defragmenting: u64,
}

/// How many words of state fit under a limit.
fn max_words(limit_bytes: u64, resident: &Resident) -> u64 {
    let origin = &resident.origin;
    let (copies, words) = (
        if origin.mode == ModeName::Plain { 1 } else { 2 },
        (limit_bytes - OVERHEAD_BYTES.min(limit_bytes / 2)) / 8,
    );
    // The three tenths are for merging the log.
    let with = |copies: u64| words * 10 / (10 * copies + 3);
    if is_replicated(&origin.program) {
        // A deploy may rebuild the state beside the old one.
        with(copies + 2)
    } else if CopyMessages::of(&origin.program).can_request() {
        // A copy arrives beside the old state. Such a program stops accepting data at three quarters of its limit.
        with(2 * copies) / 3 * 4
    } else {
        with(copies)
    }
}

impl Memory {
    pub(super) fn new(system: &dyn System, settings: &Settings, residents: &[Resident]) -> Memory {
        let limit_bytes = system.memory_limit();
        let share = |resident: &Resident| {
            let limits = resident.origin.options.limits;
            Share {
                limits,
                max_words: limit_bytes
                    .map(|bytes| max_words(bytes, resident))
                    .filter(|words| *words < limits.state_words),
                merges_itself: resident.origin.program.merges_free_memory(),
            }
        };
        let replicas = residents
            .iter()
            .filter(|it| is_replicated(&it.origin.program));
        Memory {
            replica_words: replicas.filter_map(|it| share(it).max_words).min(),
            shares: Guarded::of_both("a limit", both(|_| residents.iter().map(share).collect())),
            min_reclaimed_words: settings.log_bytes / 512,
            state_bytes: 0,
            due: 0,
            crowded: None,
            next_defragmenting: 0,
        }
    }
}

impl Core {
    pub(super) fn limit_states(&mut self) -> Result<(), Halt> {
        self.memory.state_bytes = self.processes.saved_bytes();
        let least = self
            .memory
            .shares
            .get()?
            .iter()
            .filter_map(|share| share.max_words)
            .min();
        if let Some((words, limit)) = least.zip(self.system.memory_limit()) {
            let text = format!(
                "the memory limit of {} MiB allows a state of {} MiB",
                limit >> 20,
                words >> 17
            );
            self.log.write(Level::Info, &text);
        }
        (0..self.processes.count()).try_for_each(|process| self.limit_state(process))
    }

    /// Call this for a process that has just been loaded. One that is already too large gets room to finish what was decided.
    pub(super) fn limit_state(&mut self, process: usize) -> Result<(), Halt> {
        if self.processes[process].hosted().is_replica() {
            return self.renew_allowance(process);
        }
        let [limits, _] = twice("a limit", |_| self.lowered_limits(process))?;
        limits.inspect(|it| self.processes.machine(process).set_limits(it));
        Ok(())
    }

    /// `None` if the container allows all that the cluster file does.
    fn lowered_limits(&mut self, process: usize) -> Result<Option<Limits>, Damaged> {
        let Share {
            limits, max_words, ..
        } = self.memory.shares.get()?[process];
        let used = self.processes.machine(process).usage().used;
        Ok(max_words.map(|words| Limits {
            state_words: words.max(used / 3 * 4).min(limits.state_words),
            ..limits
        }))
    }

    fn renew_allowance(&mut self, process: usize) -> Result<(), Halt> {
        let [first, second] = both(|_| self.estimate_room(process));
        self.processes.hosted(process).allow([first?, second?]);
        Ok(())
    }

    fn estimate_room(&mut self, process: usize) -> Result<Option<Allowance>, Damaged> {
        let own = self.memory.shares.get()?[process].max_words;
        let max_words = own.into_iter().chain(self.membership.max_words()).min();
        // Both copies grow by an eighth at a time.
        let beside = self.processes.machine(process).pages() as u64 * 512 / 4 + SPARE_BYTES;
        let fits = |words: &u64| {
            self.system
                .has_memory((8 * COPIES_OF_A_WRITE * words + beside) as usize)
        };
        let mut sizes = std::iter::successors(Some(PLENTY_WORDS), |words| {
            Some(words / 2).filter(|it| *it >= MIN_GROWTH_WORDS)
        });
        let growth = if self.shortage.is_some() {
            0
        } else {
            sizes.find(fits).unwrap_or(0)
        };
        let is_limited = max_words.is_some() || growth < PLENTY_WORDS;
        let allowance = Allowance {
            top: max_words.unwrap_or(u32::MAX.into()),
            growth,
        };
        Ok(is_limited.then_some(allowance))
    }

    /// Makes [`Core::tend_memory`] due.
    pub(super) fn review_memory(&mut self) {
        self.memory.due = 0;
    }

    pub(super) fn is_reclaiming(&self) -> bool {
        self.memory.due == 0 && self.takes_inputs()
    }

    /// Takes at most one step for each process, so that clients are served in between.
    pub(super) fn tend_memory(&mut self, driver: &mut impl Driver) -> Result<(), Halt> {
        let now = self.clock.now();
        if (now + 1..=now + PERIOD).contains(&self.memory.due) || !self.takes_inputs() {
            return Ok(());
        }
        self.memory.due = now + PERIOD;
        self.results.clear();
        self.results.records.shrink_to(KEPT_BYTES);
        for process in 0..self.processes.count() {
            self.processes.hosted(process).shrink_buffers(KEPT_BYTES);
            if self.processes[process].hosted().is_replica() {
                self.renew_allowance(process)?;
            } else if self.reclaim(driver, process, self.memory.min_reclaimed_words)? {
                self.review_memory();
            }
        }
        self.measure_states();
        self.journal.note_state_bytes(self.memory.state_bytes);
        Ok(())
    }

    /// Between two steps of clearing, a state does not know how much is clear.
    pub(super) fn measure_states(&mut self) {
        if self.memory.due != 0 {
            self.memory.state_bytes = self.processes.saved_bytes();
        }
    }

    /// After a handler has found its state full. Returns whether it may succeed now.
    pub(super) fn merge_free_memory(
        &mut self,
        driver: &mut impl Driver,
        process: usize,
    ) -> Result<bool, Halt> {
        if self.memory.shares.get()?[process].merges_itself {
            // The members of a service have the same gaps, and refuse the same calls.
            if !self.processes[process].hosted().is_replica()
                && self.clock.now() >= self.memory.next_defragmenting
            {
                self.memory.crowded = Some(process);
            }
            return Ok(false);
        }
        let mut has_changed = false;
        while self.reclaim(driver, process, 0)? {
            has_changed = true;
        }
        Ok(has_changed)
    }

    /// Gaps differ between replicas, so they must not keep one from executing what all have decided. Call this right before a commit.
    pub(super) fn defragment_if_crowded(&mut self, driver: &mut impl Driver) -> Result<(), Halt> {
        let Some(process) = self.memory.crowded.take_if(|it| {
            !self.copies.is_fetching(*it)
                && self.journal.can_take_snapshots(self.memory.state_bytes)
        }) else {
            return Ok(());
        };
        let (began, address) = (
            self.clock.now(),
            self.processes[process].address().to_owned(),
        );
        let machine = self.processes.machine(process);
        let before = machine.usage();
        // Two old copies and two new ones exist at once.
        let fits = self
            .system
            .memory_limit()
            .is_none_or(|limit| 16 * (before.top + before.used) < limit);
        if !driver.may_reclaim(process)
            || !fits
            || !self.system.has_memory(18 * before.used as usize)
        {
            return Ok(());
        }
        let defragmented = driver.supervise(process, machine, |it| it.defragment(before.top / 64));
        let took = self.clock.now() - began;
        self.memory.next_defragmenting = self.clock.now() + (DEFRAGMENTING_RATIO * took).max(TICK);
        if defragmented.map_err(|why| Halt::Corrupted(format!("{address}: {why}")))? {
            self.processes.check_ordinary(process)?;
            let machine = self.processes.machine(process);
            self.journal.require_snapshots();
            self.system.note_reclaimed(machine);
            let (megabytes, seconds) = (
                (before.top - machine.usage().top) as f64 * 8e-6,
                took as f64 / 1e6,
            );
            self.log.write(Level::Warning, &format!("{address}: the state was full; moving its values together freed {megabytes:.1} MB in {seconds:.1} s"));
        }
        Ok(())
    }

    /// Takes a step if at least this much has been freed, and returns whether it has.
    fn reclaim(
        &mut self,
        driver: &mut impl Driver,
        process: usize,
        least_words: u64,
    ) -> Result<bool, Halt> {
        if !driver.may_reclaim(process) {
            return Ok(false);
        }
        // A program's own merge logs far more.
        let merges = self.is_disk_full() || !self.memory.shares.get()?[process].merges_itself;
        let is_urgent = self.is_disk_full() || least_words == 0;
        let reclaim = Reclaim {
            least_words,
            is_urgent,
            merges,
        };
        let record = self.processes.machine(process).reclaim([&reclaim; 2]);
        let Some(record) = record.map_err(|why| {
            Halt::Corrupted(format!("{}: {why}", self.processes[process].address()))
        })?
        else {
            return Ok(false);
        };
        self.processes.check_ordinary(process)?;
        self.system.note_reclaimed(self.processes.machine(process));
        self.save_records(driver, process, &record).map(|()| true)
    }
}
