//! The machine under a simulated node: its disk, clocks, memory and background jobs, and what is wrong with them.

mod disk;
mod errors;
mod files;
mod jobs;
mod states;
#[cfg(test)]
mod tests;

pub(crate) use disk::Disk;
pub use errors::{Call, Errors};
pub(crate) use jobs::Jobs;
pub(crate) use states::States;

pub(crate) use crate::locks::lock;
use crate::random::Random;
use crate::service::sample::Sample;
use jobs::Spawned;
use pasc_core::service::saved::Advance;
use pasc_core::system::{Bell, Level, System, Task, Work};
use pasc_host::machine::Machine;
use pasc_inject::framework::watch;
use std::io::{self, ErrorKind};
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

/// What a job needs to start.
const JOB_BYTES: usize = 16 << 10;

/// How a node dies.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Ending {
    Kill,
    PowerCut,
    OutOfMemory,
    Panic,
}

/// What outlasts the runs of a node. Times are virtual, in microseconds.
pub(crate) struct Computer {
    pub(crate) disk: Disk,
    pub(crate) errors: Option<Errors>,
    /// The node dies after this many further changes of the disk.
    pub(crate) interruption: Option<(u32, Ending)>,
    /// The largest piece of memory that the node can get.
    pub(crate) memory: Option<usize>,
    /// The extra time that each sync takes.
    pub(crate) slow_by: u64,
    /// No sync finishes before this time.
    pub(crate) hung_until: u64,
    pub(crate) failed_calls: u64,
    pub(crate) compactions: u64,
    /// The node's log, until the world takes it.
    pub(crate) lines: Vec<(Level, String)>,
    /// How the latest run has died.
    pub(crate) ending: Ending,
    /// Lets a test change the disk in the middle of a start.
    #[cfg(test)]
    before_sync: Option<fn(&mut Disk)>,
    sync_time: [u64; 2],
    time: u64,
    boot: u32,
    random: Random,
    spawned: Vec<Spawned>,
    busy_jobs: usize,
}

/// What all computers of a run share.
pub(crate) struct Site {
    /// The address of each process and client. A connection has the number of its client.
    pub(crate) addresses: Vec<String>,
    /// Present if loaded states are checked.
    pub(crate) states: Option<Mutex<States>>,
    /// The states that a replica has gone through in the operator's latest command.
    pub(crate) trail: Mutex<Vec<Sample>>,
}

/// The computer as one run of its node sees it.
#[derive(Clone)]
pub(crate) struct Os(Arc<Run>);

struct Run {
    computer: Arc<Mutex<Computer>>,
    site: Arc<Site>,
    life: Arc<Life>,
    is_woken: AtomicBool,
    uptime: AtomicU64,
    wall_time: AtomicU64,
    refusals: AtomicU64,
}

/// That of a process. An operator's command can reach the disks of several computers, and dies on all of them at once.
struct Life {
    is_alive: AtomicBool,
    has_lost_power: AtomicBool,
    /// How many changes it has made to any disk, and before which one it is killed.
    changes: AtomicU32,
    last_change: AtomicU32,
}

impl Computer {
    pub(crate) fn new(sync_time: [u64; 2], random: Random) -> Computer {
        Computer {
            disk: Disk::default(),
            errors: None,
            interruption: None,
            memory: None,
            slow_by: 0,
            hung_until: 0,
            failed_calls: 0,
            compactions: 0,
            lines: Vec::new(),
            ending: Ending::Kill,
            #[cfg(test)]
            before_sync: None,
            sync_time,
            time: 0,
            boot: 0,
            random,
            spawned: Vec::new(),
            busy_jobs: 0,
        }
    }

    pub(crate) fn lose_power(&mut self) {
        self.disk.lose_power(&mut self.random);
        self.boot += 1;
    }

    /// An orderly reboot, which writes the cache first.
    pub(crate) fn reboot(&mut self) {
        self.disk = self.disk.image();
        self.boot += 1;
    }

    /// Whether any fault could make a call fail.
    pub(crate) fn has_trouble(&self) -> bool {
        self.errors.is_some()
            || self.interruption.is_some()
            || self.memory.is_some()
            || self.disk.is_limited()
    }

    /// Another computer with a copy of this one's files, and none of its faults.
    pub(crate) fn copy(&mut self) -> Computer {
        Computer {
            disk: self.disk.image(),
            ..Computer::new(self.sync_time, Random::new(self.random.word(), 0))
        }
    }

    /// Ends all faults that make calls fail.
    pub(crate) fn mend(&mut self) {
        (self.errors, self.interruption, self.memory) = (None, None, None);
        self.disk.set_free_bytes(None);
    }

    fn sync_takes(&mut self) -> u64 {
        let [least, most] = self.sync_time;
        self.hung_until.saturating_sub(self.time) + self.slow_by + self.random.between(least, most)
    }
}

impl Os {
    pub(crate) fn new(computer: &Arc<Mutex<Computer>>, site: &Arc<Site>) -> Os {
        let life = Life {
            is_alive: true.into(),
            has_lost_power: false.into(),
            changes: 0.into(),
            last_change: u32::MAX.into(),
        };
        Os::of_life(computer, site, Arc::new(life))
    }

    /// The same process, as it reaches another computer.
    pub(crate) fn on(&self, computer: &Arc<Mutex<Computer>>) -> Os {
        Os::of_life(computer, &self.0.site, self.0.life.clone())
    }

    /// Kills the process once it has made this many changes to disks, and is about to make another.
    pub(crate) fn interrupt_after(&self, changes: u32) {
        self.0.life.last_change.store(changes, Relaxed);
    }

    /// How many changes it has begun.
    pub(crate) fn changes(&self) -> u32 {
        self.0.life.changes.load(Relaxed)
    }

    pub(crate) fn has_lost_power(&self) -> bool {
        self.0.life.has_lost_power.load(Relaxed)
    }

    /// Counts a change, and returns how the process ends if it is interrupted before it.
    fn count_change(&self) -> Option<Ending> {
        let life = &self.0.life;
        (life.changes.fetch_add(1, Relaxed) == life.last_change.load(Relaxed))
            .then_some(Ending::Kill)
    }

    fn of_life(computer: &Arc<Mutex<Computer>>, site: &Arc<Site>, life: Arc<Life>) -> Os {
        Os(Arc::new(Run {
            computer: computer.clone(),
            site: site.clone(),
            life,
            is_woken: true.into(),
            uptime: 0.into(),
            wall_time: 0.into(),
            refusals: 0.into(),
        }))
    }

    pub(crate) fn system(&self) -> Arc<dyn System> {
        Arc::new(self.clone())
    }

    pub(crate) fn computer(&self) -> MutexGuard<'_, Computer> {
        lock(&self.0.computer)
    }

    /// The clocks stand still until the next call.
    pub(crate) fn set_clocks(&self, time: u64, uptime: u64, wall_time: u64) {
        self.computer().time = time;
        self.0.uptime.store(uptime, Relaxed);
        self.0.wall_time.store(wall_time, Relaxed);
    }

    pub(crate) fn is_alive(&self) -> bool {
        self.0.life.is_alive.load(Relaxed)
    }

    /// Ends the run without unwinding it, as the system does with a process that is killed.
    pub(crate) fn kill(&self) {
        let computer = &mut self.computer();
        self.end(computer, Ending::Kill);
        computer.spawned.drain(..).for_each(std::mem::forget);
        computer.disk.close_all();
    }

    /// Whether the loop has been woken since the last call.
    pub(crate) fn take_wake(&self) -> bool {
        self.0.is_woken.swap(false, Relaxed)
    }

    fn end(&self, computer: &mut Computer, ending: Ending) {
        if self.0.life.is_alive.swap(false, Relaxed) {
            computer.ending = ending;
            self.0
                .life
                .has_lost_power
                .store(ending == Ending::PowerCut, Relaxed);
        }
    }

    /// Counts a refusal unless this much memory is left.
    pub(crate) fn grants(&self, bytes: usize) -> bool {
        let fits = self.has_memory(bytes);
        self.0.refusals.fetch_add(u64::from(!fits), Relaxed);
        fits
    }

    /// A job gets an error. A start dies, as under the real allocator.
    fn allocate(&self, bytes: usize) -> io::Result<()> {
        if self.grants(bytes) {
            return Ok(());
        }
        if !jobs::is_in_job() {
            self.end(&mut self.computer(), Ending::OutOfMemory);
        }
        Err(ErrorKind::OutOfMemory.into())
    }
}

impl System for Os {
    fn uptime(&self) -> u64 {
        self.0.uptime.load(Relaxed)
    }

    fn wall_time(&self) -> u64 {
        self.0.wall_time.load(Relaxed)
    }

    fn boot(&self) -> Option<String> {
        Some(self.computer().boot.to_string())
    }

    fn random(&self) -> u64 {
        self.computer().random.word()
    }

    fn spawn(&self, task: Task, work: Work) -> io::Result<Bell> {
        if !self.is_alive() || !self.grants(JOB_BYTES) {
            return Err(ErrorKind::OutOfMemory.into());
        }
        let (bell, mut computer) = (Arc::new(AtomicBool::new(false)), self.computer());
        computer.compactions += u64::from(task == Task::Compaction);
        computer.spawned.push(Spawned {
            task,
            work,
            bell: bell.clone(),
        });
        Ok(Box::new(move || bell.store(true, Relaxed)))
    }

    fn sleep(&self, time: Duration) {
        jobs::pause(time.as_micros() as u64);
    }

    fn wake(&self) {
        self.0.is_woken.store(true, Relaxed);
    }

    fn has_memory(&self, bytes: usize) -> bool {
        self.computer().memory.is_none_or(|most| bytes <= most)
    }

    fn memory_refusals(&self) -> u64 {
        self.0.refusals.load(Relaxed)
    }

    fn catch_panic(&self, work: &mut dyn FnMut()) {
        pasc_inject::catch_quietly(work);
    }

    fn report(&self, level: Level, text: &str) {
        if self.is_alive() {
            self.computer().lines.push((level, text.to_owned()));
        }
    }

    fn connection_address(&self, _node: &str, number: u64) -> String {
        self.0
            .site
            .addresses
            .get(number as usize)
            .cloned()
            .unwrap_or_default()
    }

    fn note_loaded(&self, address: &str, machine: &mut Machine) {
        let _scope = watch::enter_simulator();
        if let Some(states) = &self.0.site.states {
            lock(states).check(address, machine);
        }
    }

    fn note_advance(&self, advance: Advance, machine: &mut Machine) {
        lock(&self.0.site.trail).extend(Sample::take(advance, machine));
    }

    fn note_reclaimed(&self, machine: &mut Machine) {
        let _scope = watch::enter_simulator();
        if let Some(states) = &self.0.site.states {
            lock(states).add(machine, true);
        }
    }

    fn note_made(&self, machine: &mut Machine) {
        let _scope = watch::enter_simulator();
        if let Some(states) = &self.0.site.states {
            lock(states).add(machine, false);
        }
    }
}
