//! The loop. Each turn reads what has arrived, lets the core handle it, and writes what the core has released.
//!
//! The core makes all decisions about processes and files. This file gives the order, and `sockets.rs` carries the core's messages.

mod arrivals;
mod capacity;
mod embedded;
mod front;
mod handshakes;
mod health;
mod listeners;
mod sockets;
mod start;
mod traffic;

use crate::clients::{BUFFER_BYTES, Closing};
use crate::cores;
use crate::hardware::Hardware;
use crate::net::Source;
use crate::recorder::Recorder;
use crate::watchdog::{self, Observer};
pub use embedded::CallReceipt;
use front::Front;
pub use front::{FrontHealth, Inlet};
use handshakes::Handshakes;
use listeners::Listeners;
use mio::event::Event;
use mio::{Events, Waker};
use pasc_core::error::{Failed, Halt};
use pasc_core::logbook::Logbook;
use pasc_core::node::{Core, Phase, STOP_PAUSE, TICK};
use sockets::Sockets;
use std::io::{self, ErrorKind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

const EVENTS_PER_TURN: usize = 1024;
/// Reading ends after this many microseconds, so that answers can leave. Unread sockets come first in the next turn.
const READ_TIME: u64 = 5_000;
/// How long a node that stops waits for the answers to its HTTP calls.
const LAST_CALLS: Duration = Duration::from_secs(5);
/// How long a node that stops waits for others to read its last outputs.
const DRAIN: Duration = Duration::from_secs(1);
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
    sockets: Sockets,
    listeners: Listeners,
    handshakes: Handshakes,
    core: Core,
    log: Logbook,
    hardware: Hardware,
    observer: Observer,
    stops: Arc<AtomicBool>,
}

impl Node {
    /// Returns a handle that stops this node.
    pub fn stopper(&self) -> Stopper {
        Stopper {
            stops: self.stops.clone(),
            waker: self.sockets.network.poller.waker(),
        }
    }

    /// Returns the counter that a watchdog looks at.
    pub fn pulse(&self) -> Pulse {
        self.sockets.pulse.clone()
    }

    /// Whether it has served anybody since it started.
    pub fn was_useful(&self) -> bool {
        let processes = self.core.processes.iter();
        let handled = processes.map(|process| process.hosted().handled());
        handled.sum::<u64>() > USEFUL_INPUTS
    }

    /// Whether its machine code has changed in memory. A restart would map the same pages again.
    pub fn has_damaged_code(&self) -> bool {
        self.hardware.has_damaged_code()
    }

    /// Serves until the node is stopped, or cannot go on.
    pub fn run(&mut self) -> Result<Ended, Failed> {
        self.sockets.pulse.fetch_or(1, Ordering::Relaxed);
        let notifier = self.sockets.peers.notifier();
        watchdog::begin_loop(move || notifier.announce());
        let served = self.serve();
        self.hardware.report_damage(&mut self.core.processes);
        self.sockets.monitor.keep_counts(&mut self.core);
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

        while !self.stops.load(Ordering::Relaxed) {
            self.wait(&mut events)?;
            self.turn(&events, &mut buffer)?;
        }
        if self.core.is_embedded {
            // The application acknowledges its last letters just before it stops the node.
            self.core.finish_start(&mut self.sockets)?;
            self.read_front()?;
        }
        let until = Instant::now() + LAST_CALLS;
        while self.health().is_some_and(|it| !it.finish()) && Instant::now() < until
            || matches!(self.core.stop(&mut self.sockets)?, Phase::HandingOver(_))
        {
            let pause = self.idle_time().min(STOP_PAUSE);
            let _ = self.sockets.network.poller.wait(&mut events, pause);
            self.turn(&events, &mut buffer)?;
        }
        self.shut_down(&mut events)
    }

    fn turn(&mut self, events: &Events, buffer: &mut [u8]) -> Result<(), Halt> {
        self.hardware.check_code()?;
        self.sockets.network.poller.check()?;
        self.sockets.clients.begin_turn();
        if self.core.begin_turn(&mut self.sockets)? {
            self.tick()?;
        }
        for event in events {
            self.handle_event(event)?;
        }

        self.sockets
            .clients
            .wake_rested(self.core.clock.now(), &mut self.sockets.network.poller);
        self.sockets.peers.reconnect(&self.sockets.network.poller);
        for listener in self.listeners.take_retries() {
            self.accept(listener)?;
        }
        self.continue_handshakes()?;
        if self.core.takes_inputs() {
            self.read_sockets(buffer)?;
            self.read_front()?;
        }

        self.announce_busy_peers()?;
        self.core.run_due(&mut self.sockets)?;
        if self.sockets.monitor.wants_report() {
            self.publish_status()?;
        }
        self.core.end_turn(&mut self.sockets)?;
        self.write_sockets()?;
        self.hardware.step(&mut self.core.processes)
    }

    /// Waits until something happens or is due.
    fn wait(&mut self, events: &mut Events) -> Result<(), Failed> {
        let timeout = self.idle_time();
        self.sockets.pulse.fetch_add(1, Ordering::Relaxed);
        let waited = watchdog::rest(|| self.sockets.network.poller.wait(events, timeout));
        self.sockets.pulse.fetch_add(1, Ordering::Relaxed);
        match waited {
            Err(error) if error.kind() != ErrorKind::Interrupted => Err(cannot_watch(error)),
            _ => Ok(()),
        }
    }

    /// How long no part has anything to do.
    fn idle_time(&self) -> Duration {
        let takes_inputs = self.core.takes_inputs();
        if self.handshakes.has_queued()
            || self.sockets.network.poller.has_queued_writes()
            || takes_inputs && self.sockets.network.poller.queued_reads() > 0
            || takes_inputs && self.sockets.front.as_ref().is_some_and(Front::has_inputs)
        {
            return Duration::ZERO;
        }
        let (now, instant) = (self.core.clock.now(), Instant::now());

        let instants = [
            self.sockets.peers.next_reconnect(),
            self.sockets.clients.next_deadline(),
            self.listeners.retry_at(),
            self.hardware.deadline(),
        ];
        let rest = self
            .sockets
            .clients
            .next_wake()
            .map(|due| Duration::from_micros(due.saturating_sub(now)));
        let waits = instants.into_iter().flatten();
        waits
            .map(|when| when.saturating_duration_since(instant))
            .chain(rest)
            .fold(self.core.idle_time(), Ord::min)
    }

    fn handle_event(&mut self, event: &Event) -> Result<(), Halt> {
        let poller = &mut self.sockets.network.poller;
        match Source::of(event) {
            Some(Source::Listener(listener)) => self.accept(listener)?,
            Some(Source::Link(link)) => {
                self.sockets
                    .peers
                    .handle_link_event(&mut self.core.membership, link, poller)?
            }
            Some(Source::Client(client)) => {
                self.sockets.clients.handle_event(client, event, poller)
            }
            Some(Source::Guest(guest)) => {
                let visitor = self
                    .sockets
                    .peers
                    .guests()
                    .handle_event(guest, event, poller);
                self.hand_over(visitor);
            }
            Some(Source::Handshake(handshake)) => self.handshakes.handle_event(handshake),
            None => {}
        }
        Ok(())
    }

    /// Reads once from each socket that has something.
    fn read_sockets(&mut self, buffer: &mut [u8]) -> Result<(), Halt> {
        let until = self.core.clock.now() + READ_TIME;
        let pause_bytes = self.sockets.clients.pause_bytes();
        for _ in 0..self.sockets.network.poller.queued_reads() {
            if self.core.clock.now() > until {
                break;
            }
            match self.sockets.network.poller.next_read() {
                Some(Source::Client(client)) => self.read_client(client, buffer, pause_bytes)?,
                Some(Source::Guest(guest)) => self.read_guest(guest, buffer)?,
                _ => {}
            }
        }
        Ok(())
    }

    /// Writes as much as the sockets take, and closes the connections that are finished or stuck.
    fn write_sockets(&mut self) -> Result<(), Halt> {
        for source in self.sockets.network.poller.take_writes() {
            match source {
                Source::Client(client) => self.write_client(client)?,
                Source::Guest(guest) => self
                    .sockets
                    .peers
                    .guests()
                    .write(guest, &mut self.sockets.network),
                Source::Listener(_) | Source::Link(_) | Source::Handshake(_) => {}
            }
        }
        self.sockets.peers.write_links();
        self.sockets.front.iter_mut().for_each(Front::flush);
        let now = Instant::now();
        self.sockets
            .clients
            .expire_lingering(now, &self.sockets.network.poller);
        while let Some(client) = self.sockets.clients.find_stalled(now) {
            self.close_client(client, Closing::CutOff)?;
        }
        Ok(())
    }

    /// Does the housekeeping of each second.
    fn tick(&mut self) -> Result<(), Halt> {
        self.sockets.monitor.keep_counts(&mut self.core);
        for _ in 0..self.health().map_or(0, FrontHealth::take_damaged_requests) {
            self.hardware.report_damaged_request();
        }
        self.hardware.tick();
        self.check_health()?;
        self.sockets.check_settings()?;
        self.sockets.monitor.check_port()?;
        self.handshakes.tick();
        self.sockets
            .peers
            .tick(&self.core.membership, &mut self.sockets.network)?;
        let (second, poller) = (self.core.clock.now() / TICK, &self.sockets.network.poller);
        self.listeners.refresh(poller)?;
        self.sockets.peers.refresh(second, poller)?;
        self.sockets.clients.refresh(second, poller)?;

        Ok(())
    }

    /// Sends `Observe` to each process that declares it, and reports the replies along with the state of the parts.
    fn publish_status(&mut self) -> Result<(), Halt> {
        self.core.follow_roster(&mut self.sockets)?;
        let statuses = self.core.observe(&mut self.sockets)?;
        self.sockets.monitor.keep_counts(&mut self.core);
        let credentials = self
            .listeners
            .all_credentials()
            .chain(self.sockets.peers.credentials());
        self.sockets.monitor.note_certificates(credentials);
        let Sockets {
            monitor,
            clients,
            peers,
            ..
        } = &self.sockets;
        Ok(monitor.publish(
            statuses,
            clients,
            peers,
            &self.core,
            &self.hardware,
            self.health().and_then(FrontHealth::problem),
        )?)
    }

    /// Gets all records to the disk, and then all outputs to the sockets.
    fn shut_down(&mut self, events: &mut Events) -> Result<(), Halt> {
        self.sockets
            .peers
            .acknowledge_all(&mut self.sockets.network.poller)?;
        while self.core.stop(&mut self.sockets)? != Phase::Stopped {
            watchdog::sleep(STOP_PAUSE / 10);
        }
        let flushed = self
            .sockets
            .recorder
            .as_mut()
            .map_or(Ok(()), Recorder::flush);
        flushed.map_err(Failed::Disk)?;
        let until = Instant::now() + DRAIN;
        self.write_sockets()?;
        while (self.sockets.clients.has_unsent() || self.sockets.peers.guests().has_unsent())
            && Instant::now() < until
            && self.sockets.network.poller.wait(events, DRAIN / 20).is_ok()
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
