//! A running node. Each turn handles what has arrived, and commits the records as one batch. Outputs leave once that batch
//! is synced. Meanwhile the node goes on and gathers the next one.
//!
//! A driver calls [`Core::begin_turn`], delivers its inputs if [`Core::takes_inputs`], and calls [`Core::run_due`] and
//! [`Core::end_turn`]. The next turn is due after [`Core::idle_time`], when an input arrives, or when a job wakes the loop.
//!
//! These entry points are never inlined, because `pasc sim --host-faults` finds the core's instructions by the names of its functions.

mod addresses;
mod announce;
mod audit;
mod backups;
mod copies;
mod dispatch;
mod driver;
mod growth;
mod mail;
mod memory;
mod placement;
mod start;
mod status;
mod stop;
mod switches;

pub use addresses::former_mark;
pub use audit::Audit;
pub use backups::{BackupAnswer, BackupRequest};
pub use driver::{Driver, LinkChange, Occurrence, Output};
pub use status::{ProcessStatus, Reach};
pub use stop::{Phase, STOP_PAUSE};

use crate::copy::Copies;
use crate::error::{Failed, Halt};
use crate::journal::{FileChecker, Journal};
use crate::logbook::Logbook;
use crate::membership::Membership;
use crate::processes::Processes;
use crate::system::{Level, System};
use crate::time::Clock;
use pasc_host::guard::{Guarded, checksum};
use pasc_vm::process::Batch;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

const QUEUED_INPUTS_PER_TURN: usize = 10_000;

/// After this many microseconds, inputs that queued inputs have caused wait for the next turn. Otherwise a process that
/// replays a long log would keep the node from its sockets.
const QUEUE_TIME: u64 = 20_000;

/// How many timers of one process fire before clients are served again.
const TIMERS_PER_TURN: usize = 500;

/// The time between two rounds of housekeeping, in microseconds.
pub const TICK: u64 = 1_000_000;

pub struct Core {
    pub name: String,
    pub processes: Processes,
    pub membership: Membership,
    /// The name of the node at the end of each link.
    links: Guarded<Vec<String>>,
    /// How many links come from the settings. The others follow them.
    known_peers: usize,
    addresses: addresses::Addresses,
    /// Dropped after `membership`, which shares its notes, so that the last note is saved before the directory is unlocked.
    pub journal: Journal,
    checker: Option<FileChecker>,
    copies: Copies,
    /// By process.
    switches: BTreeMap<usize, switches::Switch>,
    memory: memory::Memory,
    pub is_embedded: bool,
    mail: mail::Mail,
    pub clock: Clock,
    system: Arc<dyn System>,
    log: Logbook,
    audit: Audit,
    phase: Phase,
    last_tick: u64,
    /// What the processes were last told.
    shortage: Option<announce::Shortage>,
    refusal: Option<String>,
    /// The record and the outputs of the latest input.
    pub results: Batch,
}

impl Core {
    /// Follows the clock and the disk. Returns whether a [`TICK`] has passed, so that the driver can do its own housekeeping.
    #[inline(never)]
    pub fn begin_turn(&mut self, driver: &mut impl Driver) -> Result<bool, Halt> {
        self.finish_start(driver)?;
        if let Some(why) = self.membership.dispute()? {
            return Err(Failed::Setup(why).into());
        }
        self.announce_continuation(driver)?;
        self.follow_wall_clock(driver)?;
        let has_ticked = self.tick(driver)?;
        self.release_synced(driver)?;
        self.announce_room(driver)?;
        self.tend_memory(driver)?;
        Ok(has_ticked)
    }

    /// False while the disk must catch up.
    pub fn takes_inputs(&self) -> bool {
        !self.journal.is_full()
    }

    /// Handles the inputs that come from within the node.
    #[inline(never)]
    pub fn run_due(&mut self, driver: &mut impl Driver) -> Result<(), Halt> {
        if self.takes_inputs() {
            self.fire_timers(driver)?;
        }
        self.finish_copies(driver)?;
        self.deliver_queued(driver, self.clock.now() + QUEUE_TIME)
    }

    /// Hands the batch to the disk.
    #[inline(never)]
    pub fn end_turn(&mut self, driver: &mut impl Driver) -> Result<(), Halt> {
        self.answer_backup_requests(driver)?;
        self.answer_copy_inquiries(driver)?;
        self.commit(driver)
    }

    /// How long the core has nothing to do.
    pub fn idle_time(&self) -> Duration {
        let now = self.clock.now();
        let has_inputs = self.processes.has_queued() || self.mail.has_work && self.takes_inputs();
        if has_inputs || self.is_reclaiming() || self.journal.needs_commit(now) {
            return Duration::ZERO;
        }
        let times = [
            self.processes.next_timer().filter(|_| self.takes_inputs()),
            self.journal.deadline(),
        ];
        let next_tick = now.min(self.last_tick) + TICK;
        let due = times.into_iter().flatten().fold(next_tick, u64::min);
        Duration::from_micros(due.saturating_sub(now))
    }

    /// The inputs of the start come before all others.
    #[inline(never)]
    pub fn finish_start(&mut self, driver: &mut impl Driver) -> Result<(), Halt> {
        if self.phase == Phase::Starting {
            self.phase = Phase::Serving;
            self.limit_states()?;
            self.record_versions(driver)?;
            if self.is_embedded {
                self.open_mail(driver)?;
            }
            self.announce_continuation(driver)?;
            // The processes must know whether to wait before they hear from each other.
            self.deliver_queued(driver, 0)?;
            self.follow_roster(driver)?;
            self.deliver_queued(driver, u64::MAX)?;
        }
        Ok(())
    }

    fn fire_timers(&mut self, driver: &mut impl Driver) -> Result<(), Halt> {
        let now = self.clock.now();
        for process in 0..self.processes.count() {
            for _ in 0..TIMERS_PER_TURN {
                let Some(timer) = self.processes.take_due_timer(process, now) else {
                    break;
                };
                if self.is_embedded {
                    self.fire_embedded_timer(driver, process, &timer)?;
                } else {
                    self.deliver(driver, process, &timer)?;
                }
            }
        }
        Ok(())
    }

    /// Delivers the inputs of the start, and what the processes of this node have sent to each other.
    fn deliver_queued(&mut self, driver: &mut impl Driver, until: u64) -> Result<(), Halt> {
        let waiting = self.processes.count_queued();
        for delivered in 1..=QUEUED_INPUTS_PER_TURN {
            let Some(input) = self.processes.dequeue() else {
                break;
            };
            self.deliver_input(driver, &input)?;
            if delivered >= waiting && self.clock.now() >= until {
                break;
            }
        }
        if self.is_embedded {
            self.deliver_own_messages(driver, until)?;
        }
        Ok(())
    }

    fn release_synced(&mut self, driver: &mut impl Driver) -> Result<(), Halt> {
        let synced = self.journal.poll_sync()?;
        self.release(driver, &synced);
        Ok(())
    }

    fn commit(&mut self, driver: &mut impl Driver) -> Result<(), Halt> {
        self.defragment_if_crowded(driver)?;
        // Snapshots of large states take a while, which a watchdog must not mistake for a hang.
        if self.journal.has_large_batch() {
            self.measure_states();
        }
        let take_snapshots = |volume: &_| self.processes.snapshots(volume, &|| driver.beat());
        let outputs =
            self.journal
                .commit(self.clock.now(), self.memory.state_bytes, take_snapshots)?;
        self.release(driver, &outputs);
        Ok(())
    }

    /// Does the housekeeping if it is due, and returns whether it was.
    fn tick(&mut self, driver: &mut impl Driver) -> Result<bool, Halt> {
        let now = self.clock.now();
        if now.abs_diff(self.last_tick) < TICK {
            return Ok(false);
        }
        self.last_tick = now;
        self.clock.slew()?;
        self.log.tick();
        if let Some(checker) = &mut self.checker {
            checker.tick(&mut self.journal)?;
        }
        if let Some(notes) = self.journal.notes() {
            notes.check_job()?;
        }
        let settings = self.settings_checksum();
        self.audit
            .tick(settings, driver.routes(), &self.processes)?;
        self.links.get()?;
        self.follow_identity(driver)?;
        self.follow_addresses(driver)?;
        self.announce_refusal(driver)?;
        if self.is_disk_full()
            && !self.links.get()?.is_empty()
            && status::can_serve(&self.observe(driver)?)
        {
            self.journal.allow_deleting_aside();
        }
        if let Some(problem) = self.journal.problem(now) {
            self.log.remind(Level::Error, &problem);
        }
        Ok(true)
    }

    fn is_disk_full(&self) -> bool {
        self.shortage == Some(announce::Shortage::Own)
    }

    /// Covers the settings that never change.
    fn settings_checksum(&self) -> u64 {
        checksum(&(
            &self.name,
            &self.processes,
            &self.membership,
            self.known_peers,
            self.is_embedded,
        ))
    }
}
