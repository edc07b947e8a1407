//! The loop. Each turn reads what has arrived, lets the processes handle it, and commits their records as one batch.
//! Outputs leave once that batch is synced. Meanwhile the loop goes on and gathers the next one.
//!
//! The parts decide what happens to their own state. This file gives the order, and `dispatch.rs` carries messages from
//! one part to another.

mod arrivals;
mod audit;
mod backups;
mod capacity;
mod copies;
mod disk;
mod dispatch;
mod embedded;
mod front;
mod growth;
mod handshakes;
mod health;
mod listeners;
mod start;

use crate::clients::{BUFFER_BYTES, Clients, Closing};
use crate::clock::Clock;
use crate::copy::Copies;
use crate::cores;
use crate::error::{Failed, Halt};
use crate::hardware::Hardware;
use crate::journal::Journal;
use crate::logbook::Logbook;
use crate::net::{Network, Source};
use crate::peers::Peers;
use crate::processes::Processes;
use crate::setup::Level;
use crate::status::{Monitor, ProcessStatus};
use crate::watchdog::{self, Observer};
use audit::Audit;
use capacity::Capacity;
pub use embedded::CallReceipt;
use front::Front;
pub use front::Inlet;
use handshakes::Handshakes;
use listeners::Listeners;
use mio::event::Event;
use mio::{Events, Waker};
use pasc_host::guard::checksum;
use pasc_vm::process::Batch;
use std::io::{self, ErrorKind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

const EVENTS_PER_TURN: usize = 1024;
const QUEUED_INPUTS_PER_TURN: usize = 10_000;
/// After this many microseconds, inputs that queued inputs have caused wait for the next turn. Otherwise a process that
/// replays a long log would keep the node from its sockets.
const QUEUE_TIME: u64 = 20_000;
/// How many timers of one process fire before clients are served again.
const TIMERS_PER_TURN: usize = 500;
/// Reading ends after this many microseconds, so that answers can leave. Unread sockets come first in the next turn.
const READ_TIME: u64 = 5_000;
/// The time between two rounds of housekeeping, in microseconds.
const TICK: u64 = 1_000_000;
/// How long a node that stops waits for others to read its last outputs.
const DRAIN: Duration = Duration::from_secs(1);
/// How long a node that stops waits for its processes to hand their work over.
const HANDOVER: Duration = Duration::from_secs(1);
/// A node that has handled more inputs has done more than start.
const USEFUL_INPUTS: u64 = 100;

/// How a node ended.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Ended {
    /// It was asked to stop.
    Stopped,
    /// It detected the corruption that the text describes. Its files can be trusted, but nothing in its memory.
    Corrupted(String),
}

/// Stops a node from another thread.
#[derive(Clone)]
pub struct Stopper {
    stops: Arc<AtomicBool>,
    waker: Arc<Waker>,
}

impl Stopper {
    /// Asks the node to finish what it has begun, and to end.
    pub fn stop(&self) {
        self.stops.store(true, Ordering::Relaxed);
        // The loop also wakes up by itself every second.
        let _ = self.waker.wake();
    }
}

/// A counter for watchdogs. It is odd while the node is busy, and changes at least once a second.
pub type Pulse = Arc<AtomicU64>;

/// Serves processes on real sockets and disks.
pub struct Node {
    name: String,
    network: Network,
    processes: Processes,
    listeners: Listeners,
    handshakes: Handshakes,
    peers: Peers,
    /// How many links come from the setup. The others follow them.
    known_peers: usize,
    clients: Clients,
    /// Dropped after `peers`, which shares its notes, so that the last note is saved before the directory is unlocked.
    journal: Journal,
    copies: Copies,
    front: Option<Front>,
    /// Whether the front is an application that makes calls, and gets all messages that have no other route.
    is_embedded: bool,
    monitor: Monitor,
    clock: Clock,
    log: Logbook,
    capacity: Capacity,
    audit: Audit,
    hardware: Hardware,
    observer: Observer,
    last_tick: u64,
    /// What the processes were last told.
    is_disk_full: bool,
    /// The record and the outputs of the latest input.
    results: Batch,
    stops: Arc<AtomicBool>,
    pulse: Pulse,
}

impl Node {
    /// Returns a handle that stops this node.
    pub fn stopper(&self) -> Stopper {
        Stopper {
            stops: self.stops.clone(),
            waker: self.network.poller.waker(),
        }
    }

    /// Returns the counter that a watchdog looks at.
    pub fn pulse(&self) -> Pulse {
        self.pulse.clone()
    }

    /// Whether it has served anybody since it started.
    pub fn was_useful(&self) -> bool {
        let processes = self.processes.iter();
        let handled = processes.map(|process| process.hosted().handled());
        handled.sum::<u64>() > USEFUL_INPUTS
    }

    /// Whether its machine code has changed in memory. A restart would map the same pages again.
    pub fn has_damaged_code(&self) -> bool {
        self.hardware.has_damaged_code()
    }

    /// Serves until the node is stopped, or cannot go on.
    pub fn run(&mut self) -> Result<Ended, Failed> {
        self.pulse.fetch_or(1, Ordering::Relaxed);
        let herald = self.peers.herald();
        watchdog::begin_loop(move || herald.announce());
        let served = self.serve();
        self.hardware.report_damage(&mut self.processes);
        match served {
            Ok(()) => Ok(Ended::Stopped),
            Err(Halt::Corrupted(why)) => Ok(Ended::Corrupted(why + &cores::describe())),
            Err(Halt::Failed(failed)) if failed.is_corruption() => {
                Ok(Ended::Corrupted(failed.to_string()))
            }
            Err(Halt::Failed(failed)) => Err(failed),
        }
    }

    fn serve(&mut self) -> Result<(), Halt> {
        let mut events = Events::with_capacity(EVENTS_PER_TURN);
        let mut buffer = vec![0; BUFFER_BYTES];
        // The inputs of the start come before all others.
        self.deliver_queued(u64::MAX)?;
        while !self.stops.load(Ordering::Relaxed) {
            self.wait(&mut events)?;
            self.turn(&events, &mut buffer)?;
        }
        let until = Instant::now() + HANDOVER;
        while !self.can_stop()? && Instant::now() < until {
            let pause = self.idle_time().min(HANDOVER / 200);
            let _ = self.network.poller.wait(&mut events, pause);
            self.turn(&events, &mut buffer)?;
        }
        self.shut_down(&mut events)
    }

    /// Sends `Stopping` to the processes that have something to hand over, and returns whether all are done.
    fn can_stop(&mut self) -> Result<bool, Halt> {
        let mut are_done = true;
        for index in 0..self.processes.count() {
            let control = *self.processes[index].control();
            if let Some(input) = control.stopping(self.processes[index].address()) {
                are_done &= !self.deliver(index, &input)? || control.can_stop(&self.results.frames);
            }
        }
        Ok(are_done)
    }

    fn turn(&mut self, events: &Events, buffer: &mut [u8]) -> Result<(), Halt> {
        self.network.poller.check()?;
        self.clients.begin_turn();
        self.follow_wall_clock()?;
        self.tick()?;
        for event in events {
            self.handle_event(event)?;
        }
        let synced = self.journal.poll_sync()?;
        self.release(&synced);
        self.announce_room()?;
        self.clients
            .wake_rested(self.clock.now(), &mut self.network.poller);
        self.peers.reconnect(&self.network.poller);
        for listener in self.listeners.take_retries() {
            self.accept(listener)?;
        }
        self.continue_handshakes()?;
        if !self.journal.is_full() {
            self.read_sockets(buffer)?;
            self.read_front()?;
            self.fire_timers()?;
        }
        self.finish_copies()?;
        self.announce_busy_peers()?;
        self.deliver_queued(self.clock.now() + QUEUE_TIME)?;
        if self.monitor.wants_report() {
            self.publish_status()?;
        }
        self.answer_backup_requests()?;
        self.answer_copy_inquiries()?;
        self.commit()?;
        self.write_sockets()?;
        self.hardware.step(&mut self.processes)
    }

    /// Waits until something happens or is due.
    fn wait(&mut self, events: &mut Events) -> Result<(), Failed> {
        let timeout = self.idle_time();
        self.pulse.fetch_add(1, Ordering::Relaxed);
        let waited = watchdog::rest(|| self.network.poller.wait(events, timeout));
        self.pulse.fetch_add(1, Ordering::Relaxed);
        match waited {
            Err(error) if error.kind() != ErrorKind::Interrupted => Err(cannot_watch(error)),
            _ => Ok(()),
        }
    }

    /// How long no part has anything to do.
    fn idle_time(&self) -> Duration {
        let takes_inputs = !self.journal.is_full();
        if self.processes.has_queued()
            || self.handshakes.has_queued()
            || self.network.poller.has_queued_writes()
            || takes_inputs && self.network.poller.queued_reads() > 0
            || takes_inputs && self.front.as_ref().is_some_and(Front::has_inputs)
            || self.journal.needs_commit(&self.clock)
        {
            return Duration::ZERO;
        }
        let (now, instant) = (self.clock.now(), Instant::now());
        let times = [
            self.processes.next_timer().filter(|_| takes_inputs),
            self.clients.next_wake(),
            self.journal.deadline(),
        ];
        let instants = [
            self.peers.next_reconnect(),
            self.clients.next_deadline(),
            self.listeners.retry_at(),
            self.hardware.deadline(),
        ];
        let next_tick = now.min(self.last_tick) + TICK;
        let due = times.into_iter().flatten().fold(next_tick, u64::min);
        let waits = instants.into_iter().flatten();
        waits
            .map(|when| when.saturating_duration_since(instant))
            .fold(Duration::from_micros(due.saturating_sub(now)), Ord::min)
    }

    fn handle_event(&mut self, event: &Event) -> Result<(), Halt> {
        let poller = &mut self.network.poller;
        match Source::of(event) {
            Some(Source::Listener(listener)) => self.accept(listener)?,
            Some(Source::Link(link)) => self.peers.handle_link_event(link, poller)?,
            Some(Source::Client(client)) => self.clients.handle_event(client, event, poller),
            Some(Source::Guest(guest)) => {
                let visitor = self.peers.guests().handle_event(guest, event, poller);
                self.hand_over(visitor);
            }
            Some(Source::Handshake(handshake)) => self.handshakes.handle_event(handshake),
            None => {}
        }
        Ok(())
    }

    /// Reads once from each socket that has something.
    fn read_sockets(&mut self, buffer: &mut [u8]) -> Result<(), Halt> {
        let until = self.clock.now() + READ_TIME;
        let pause_bytes = self.clients.pause_bytes();
        for _ in 0..self.network.poller.queued_reads() {
            if self.clock.now() > until {
                break;
            }
            match self.network.poller.next_read() {
                Some(Source::Client(client)) => self.read_client(client, buffer, pause_bytes)?,
                Some(Source::Guest(guest)) => self.read_guest(guest, buffer)?,
                _ => {}
            }
        }
        Ok(())
    }

    fn fire_timers(&mut self) -> Result<(), Halt> {
        let now = self.clock.now();
        for process in 0..self.processes.count() {
            for _ in 0..TIMERS_PER_TURN {
                let Some(timer) = self.processes.take_due_timer(process, now) else {
                    break;
                };
                self.deliver(process, &timer)?;
            }
        }
        Ok(())
    }

    /// Delivers the inputs of the start, and what the processes of this node have sent to each other.
    fn deliver_queued(&mut self, until: u64) -> Result<(), Halt> {
        let waiting = self.processes.count_queued();
        for delivered in 1..=QUEUED_INPUTS_PER_TURN {
            let Some(input) = self.processes.dequeue() else {
                break;
            };
            self.deliver_input(&input)?;
            if delivered >= waiting && self.clock.now() > until {
                break;
            }
        }
        Ok(())
    }

    fn commit(&mut self) -> Result<(), Halt> {
        // Snapshots of large states take a while, which the watchdog must not mistake for a hang.
        let beat = || _ = self.pulse.fetch_add(2, Ordering::Relaxed);
        let take_snapshots = || self.processes.snapshots(beat);
        let outputs = self.journal.commit(&self.clock, take_snapshots)?;
        self.release(&outputs);
        Ok(())
    }

    /// Writes as much as the sockets take, and closes the connections that are finished or stuck.
    fn write_sockets(&mut self) -> Result<(), Halt> {
        for source in self.network.poller.take_writes() {
            match source {
                Source::Client(client) => self.write_client(client)?,
                Source::Guest(guest) => self.peers.guests().write(guest, &mut self.network),
                Source::Listener(_) | Source::Link(_) | Source::Handshake(_) => {}
            }
        }
        self.peers.write_links();
        self.front.iter_mut().for_each(Front::flush);
        let now = Instant::now();
        self.clients.expire_lingering(now, &self.network.poller);
        while let Some(client) = self.clients.find_stalled(now) {
            self.close_client(client, Closing::CutOff)?;
        }
        Ok(())
    }

    /// Tells the processes if the wall clock has stepped.
    fn follow_wall_clock(&mut self) -> Result<(), Halt> {
        let Some(step) = self.clock.step()? else {
            return Ok(());
        };
        if step.unsigned_abs() >= TICK {
            let seconds = step as f64 / 1e6;
            let text =
                format!("the wall clock stepped by {seconds:+.1} s; timers are not affected");
            self.log.frequent(Level::Warning, &text);
        }
        if let Some(anchor) = self.clock.anchor()? {
            self.journal.save_anchor(&anchor);
        }
        for index in 0..self.processes.count() {
            let (process, offset) = (&self.processes[index], self.clock.offset()?);
            if let Some(input) = process.control().wall_clock(process.address(), offset) {
                self.deliver(index, &input)?;
            }
        }
        Ok(())
    }

    /// Does the housekeeping, if a second has passed.
    fn tick(&mut self) -> Result<(), Halt> {
        let now = self.clock.now();
        if now.abs_diff(self.last_tick) < TICK {
            return Ok(());
        }
        self.last_tick = now;
        self.clock.slew()?;
        self.log.tick();
        self.hardware.tick(&mut self.journal)?;
        self.check_health()?;
        let settings = self.settings_checksum();
        self.audit
            .tick(settings, &self.network.routes, &self.processes)?;
        self.handshakes.tick();
        self.peers.tick(&mut self.network)?;
        let (second, poller) = (now / TICK, &self.network.poller);
        self.listeners.refresh(poller)?;
        self.peers.refresh(second, poller)?;
        self.clients.refresh(second, poller)?;
        self.announce_founding()?;
        if let Some(problem) = self.journal.problem() {
            self.log.remind(Level::Error, &problem);
        }
        Ok(())
    }

    /// Covers everything that the cluster file has decided.
    fn settings_checksum(&self) -> u64 {
        checksum(&(
            &self.name,
            &self.processes,
            &self.peers,
            self.known_peers,
            self.is_embedded,
            self.capacity,
        ))
    }

    /// Sends `Observe` to each process that declares it, and reports the replies along with the state of the parts.
    fn publish_status(&mut self) -> Result<(), Halt> {
        let mut statuses = Vec::new();
        for index in 0..self.processes.count() {
            let process = &self.processes[index];
            let replies = match process.control().observe(process.address()) {
                Some(input) if self.deliver(index, &input)? => self.results.frames.as_slice(),
                _ => &[],
            };
            let statistics = self.processes.statistics(index);
            let process = &self.processes[index];
            statuses.push(ProcessStatus::new(process, statistics, replies));
        }
        let credentials = self
            .listeners
            .all_credentials()
            .chain(self.peers.credentials());
        self.monitor.note_certificates(credentials);
        let (clients, peers, journal) = (&self.clients, &self.peers, &self.journal);
        Ok(self.monitor.publish(
            statuses,
            clients,
            peers,
            journal,
            &self.clock,
            &self.hardware,
        )?)
    }

    /// Gets all records to the disk, and then all outputs to the sockets.
    fn shut_down(&mut self, events: &mut Events) -> Result<(), Halt> {
        self.deliver_queued(u64::MAX)?;
        self.journal.force_sync();
        self.peers.acknowledge_all(&mut self.network.poller)?;
        loop {
            let synced = self.journal.wait_for_sync()?;
            self.release(&synced);
            self.commit()?;
            if !self.journal.is_syncing() {
                break;
            }
        }
        self.journal.stop();
        self.processes.flush_recording()?;
        let until = Instant::now() + DRAIN;
        self.write_sockets()?;
        while (self.clients.has_unsent() || self.peers.guests().has_unsent())
            && Instant::now() < until
            && self.network.poller.wait(events, DRAIN / 20).is_ok()
        {
            for event in events.iter().filter(|event| event.is_writable()) {
                if let Some(Source::Client(_) | Source::Guest(_)) = Source::of(event) {
                    self.handle_event(event)?;
                }
            }
            self.write_sockets()?;
        }
        Ok(())
    }
}

fn cannot_watch(error: io::Error) -> Failed {
    Failed::Network("the network cannot be watched".to_owned(), error)
}
