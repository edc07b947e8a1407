//! The loop. Each turn reads what has come, lets the processes handle it, and hands what they wrote to the disk as one
//! batch. Outputs leave once the batch is synced; the loop goes on meanwhile, and gathers the next one.

use crate::chores::TICK;
use crate::clock::processor_time;
use crate::node::{Ended, Halt, Node, Role, Socket, WAKER, Waiting};
use crate::routes::Route;
use crate::setup::{Failed, Level};
use crate::words::number;
use crate::writer::Job;
use mio::{Events, Token};
use pasc_host::batch::Entry;
use pasc_host::config::Durability;
use pasc_host::control::Event;
use pasc_host::machine::End;
use pasc_host::timers::Timers;
use pasc_vm::frame::Frame;
use pasc_vm::process::Outputs;
use std::cmp::Reverse;
use std::hint::black_box;
use std::io::ErrorKind;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

/// Events of one turn.
const EVENTS: usize = 1024;
/// Inputs between processes of this node in one turn.
const INPUTS: usize = 10_000;
/// How many timers of a process fire before clients are served again.
const FIRINGS: usize = 500;
/// So much may wait for the disk before nothing more is read.
const MOST_WAITING: usize = 64 << 20;
/// How long a node that stops waits for others to take what it sends.
const GOODBYE: Duration = Duration::from_secs(1);

impl Node {
    /// Serves until the node is stopped, or cannot go on.
    pub fn run(&mut self) -> Result<Ended, Failed> {
        let mut events = Events::with_capacity(EVENTS);
        self.pulse.fetch_or(1, Ordering::Relaxed);
        let ended = self.serve(&mut events);
        match ended {
            Ok(()) => Ok(Ended::Stopped),
            Err(Halt::Corrupted(why)) => Ok(Ended::Corrupted(why)),
            Err(Halt::Failed(failed)) if failed.is_corruption() => {
                Ok(Ended::Corrupted(failed.to_string()))
            }
            Err(Halt::Failed(failed)) => Err(failed),
        }
    }

    fn serve(&mut self, events: &mut Events) -> Result<(), Halt> {
        // The inputs of the start come before all others.
        self.work_off()?;
        while !self.stopper.stops.load(Ordering::Relaxed) {
            self.turn(events)?;
        }
        self.finish(events)
    }

    fn turn(&mut self, events: &mut Events) -> Result<(), Halt> {
        self.wait(events)?;
        self.worked = processor_time();
        self.do_chores()?;
        for event in events.iter() {
            let Token(token) = event.token();
            if event.token() == WAKER {
                continue;
            }
            let token = token - 1;
            if token < self.listeners.len() {
                self.accept(token)?;
            } else if let link = token - self.listeners.len()
                && link < self.links.len()
            {
                self.watch_link(link)?;
            } else {
                let socket = token - self.listeners.len() - self.links.len();
                self.notice(socket, event);
            }
        }
        self.take_written()?;
        self.wake_resting();
        self.reconnect();
        self.accept_again()?;
        if !self.is_full() {
            self.read_sockets()?;
            self.fire_timers()?;
        }
        self.work_off()?;
        if self.web.wants_status() {
            let status = self.status()?;
            self.web.publish(status);
        }
        self.commit()?;
        self.write_sockets()
    }

    /// Waits until something happens or is due.
    fn wait(&mut self, events: &mut Events) -> Result<(), Halt> {
        let is_busy = !self.waiting.is_empty()
            || !self.ready.is_empty() && !self.is_full()
            || !self.group.is_syncing() && (self.is_due() || !self.group.outputs.is_empty());
        let timeout = if is_busy {
            Some(Duration::ZERO)
        } else {
            let now = self.clock.now();
            let may_fire = !self.is_full();
            let timers = self
                .processes
                .iter()
                .filter(|_| may_fire)
                .filter_map(|process| process.hosted.next_timer());
            let resting = self.resting.peek().map(|Reverse((until, _))| *until);
            let timers = timers
                .chain(resting)
                .chain(self.group.deadline().filter(|_| !self.group.is_syncing()))
                .chain([now.min(self.chores.last) + TICK]);
            let timers = timers.map(|due| Duration::from_micros(due.saturating_sub(now)));
            let soon = Instant::now();
            let links = self.links.iter().filter_map(|link| link.retries());
            let leaving = self.leaving.front().map(|(until, _)| *until);
            let stalled = self.stalled.front().map(|(until, ..)| *until);
            let others = links
                .chain(leaving)
                .chain(stalled)
                .chain(self.accepts_again)
                .map(|when| when.saturating_duration_since(soon));
            timers.chain(others).min()
        };
        self.pulse.fetch_add(1, Ordering::Relaxed);
        let polled = self.poll.poll(events, timeout);
        self.pulse.fetch_add(1, Ordering::Relaxed);
        match polled {
            Err(error) if error.kind() != ErrorKind::Interrupted => {
                let what = "the network cannot be watched".to_owned();
                Err(Failed::Network(what, error).into())
            }
            _ => Ok(()),
        }
    }

    /// Whether the disk has to catch up before more is read.
    fn is_full(&self) -> bool {
        self.group.is_syncing() && self.batch.length() + self.group.outputs.len() > MOST_WAITING
    }

    /// Fires timers that are due. If there are many, clients are served in between.
    fn fire_timers(&mut self) -> Result<(), Halt> {
        let now = self.clock.now();
        for process in 0..self.processes.len() {
            for _ in 0..FIRINGS {
                let Some(order) = self.processes[process].hosted.due(now) else {
                    break;
                };
                self.hand(process, &order)?;
            }
        }
        Ok(())
    }

    /// Hands over what processes of this node sent to each other.
    fn work_off(&mut self) -> Result<(), Halt> {
        for _ in 0..INPUTS {
            let Some(Waiting {
                process,
                frame,
                closes,
            }) = self.waiting.pop_front()
            else {
                break;
            };
            self.hand(process, &frame)?;
            if let Some(number) = closes {
                self.closed(process, number);
            }
        }
        Ok(())
    }

    /// A process has been told that a connection is closed.
    pub(crate) fn closed(&mut self, process: usize, number: u64) {
        if self.known.remove(&(process, number)) {
            self.batch.push(process, Entry::Closed(number));
        }
    }

    /// Hands an input to a process. False if no handler took it to its end.
    pub(crate) fn hand(&mut self, process: usize, input: &[u8]) -> Result<bool, Halt> {
        let now = self.clock.now();
        let mut given = std::mem::take(&mut self.given);
        let end = self.processes[process]
            .hosted
            .handle(input, now, &mut given);
        if let Some(recorder) = &mut self.recorder {
            let place = self.processes[process].hosted.last_input();
            recorder.add(process, place, input).map_err(Failed::Disk)?;
        }
        let is_handled = end == End::Done;
        if is_handled {
            self.clock
                .confirm(self.processes[process].hosted.machine().last_input().1)?;
            self.take(process, &given.records, &given.frames)?;
        }
        self.given = given;
        let address = &self.processes[process].address;
        let text = match end {
            End::Done | End::Unhandled => return Ok(is_handled),
            End::Refused(refusal) => format!("{address} refused an input: {refusal}"),
            End::Failed(error) => format!("{address}: {error}"),
            End::Stopped(why) => return Err(Halt::Corrupted(format!("{address}: {why}"))),
        };
        self.warn(&text);
        Ok(false)
    }

    /// Takes what a process gave: the record goes to the disk, and outputs to those that they are for. Outputs are
    /// numbered, so that none gets lost.
    fn take(&mut self, process: usize, record: &[u8], outputs: &[u8]) -> Result<(), Halt> {
        let durability = *self.processes[process].durability.get()?;
        if durability != Durability::None {
            self.batch.push(process, Entry::Record(record));
            let (_, now) = self.processes[process].hosted.last_input();
            let earlier = self.group.add_record(record, durability, now);
            self.release(&earlier);
        }
        for frame in Outputs::new(outputs) {
            let sender = &mut self.processes[process];
            sender.outputs += 1;
            let expected = sender.outputs;
            if Timers::is_order(frame) {
                continue;
            }
            if number(frame) != Some(expected) {
                let why = format!("an output of {} got lost in memory", sender.address);
                return Err(Halt::Corrupted(why));
            }
            let route = self.route(frame);
            if let Some(Route::Socket(index)) = route
                && let Some(Socket {
                    role: Role::Client(client),
                    ..
                }) = self.sockets.get_mut(index)
            {
                client.promised.push_back(expected);
                if let Some(pauses) = client.words.pauses(frame) {
                    client.is_paused = pauses;
                    self.ready(index);
                }
            } else {
                self.check_route(frame, route)?;
            }
            match route {
                Some(Route::Host) => self.handle_event(process, frame)?,
                Some(Route::Process(process)) => {
                    let frame = frame.to_vec();
                    self.waiting.push_back(Waiting {
                        process,
                        frame,
                        closes: None,
                    });
                }
                Some(route) if durability != Durability::Synced => self.send(route, frame),
                Some(_) => self.group.outputs.extend_from_slice(frame),
                None => {}
            }
        }
        Ok(())
    }

    /// Acts on what a process tells its host.
    fn handle_event(&mut self, process: usize, frame: &[u8]) -> Result<(), Halt> {
        let process = &self.processes[process];
        let Some((event, line)) = process.control.event(frame) else {
            return Ok(());
        };
        let text = format!("{}: {line}", process.address);
        match event {
            Event::Misconfigured => return Err(Failed::Setup(text).into()),
            Event::Notice => self.log.frequent(Level::Info, &text),
            Event::Alarm | Event::Diverged => {
                self.counts.alarms += 1;
                self.log.frequent(Level::Error, &text);
            }
        }
        if event == Event::Diverged {
            self.counts.divergences += 1;
            self.sets_aside = self.disk.is_some();
        }
        Ok(())
    }

    /// Confirms that an output is not for a connected client. If a fault had misled the first lookup, the client would
    /// miss this answer, and mistake the next one for it.
    fn check_route(&self, frame: &[u8], route: Option<Route>) -> Result<(), Halt> {
        let again = self.route(black_box(frame));
        let is_for_client = matches!(again, Some(Route::Socket(index))
            if matches!(self.sockets.get(index), Some(Socket { role: Role::Client(_), .. })));
        if again != route || is_for_client || again.is_none() && Frame::parse(frame).is_err() {
            let why = "the destination of an output was damaged in memory";
            return Err(Halt::Corrupted(why.to_owned()));
        }
        Ok(())
    }

    fn is_due(&self) -> bool {
        self.sets_aside || self.group.is_due(self.batch.length(), self.clock.now())
    }

    /// Hands the batch to the disk, unless it is still busy with the one before.
    fn commit(&mut self) -> Result<(), Halt> {
        if self.group.is_syncing() {
            return Ok(());
        }
        let is_damaged = self
            .disk
            .as_ref()
            .is_some_and(|disk| disk.writer.is_damaged());
        let snapshots = is_damaged.then(|| self.snapshots()).transpose()?;
        if let Some(disk) = &self.disk
            && (self.is_due() || is_damaged)
        {
            disk.writer.commit(Job {
                batch: std::mem::replace(&mut self.batch, std::mem::take(&mut self.spare)),
                sets_aside: std::mem::take(&mut self.sets_aside),
                snapshots,
            });
            self.group.start_sync();
            self.committed = Instant::now();
            self.counts.disk_repairs += u64::from(is_damaged);
            return Ok(());
        }
        let outputs = std::mem::take(&mut self.group.outputs);
        self.release(&outputs);
        Ok(())
    }

    /// Takes a snapshot of each process that keeps its state.
    fn snapshots(&mut self) -> Result<Vec<(String, Vec<u8>)>, Halt> {
        let mut snapshots = Vec::new();
        for process in &mut self.processes {
            if *process.durability.get()? != Durability::None {
                let address = process.address.clone();
                let snapshot = process.hosted.machine().snapshot();
                let snapshot =
                    snapshot.map_err(|why| Halt::Corrupted(format!("{address}: {why}")))?;
                snapshots.push((address, snapshot));
                // Large states take a while, which the watchdog must not take for a hang.
                self.pulse.fetch_add(2, Ordering::Relaxed);
            }
        }
        Ok(snapshots)
    }

    /// Releases what has waited for the disk, if it is done.
    fn take_written(&mut self) -> Result<(), Halt> {
        let written = match (&self.disk, self.group.is_syncing()) {
            (Some(disk), true) => disk.writer.written(),
            _ => None,
        };
        if let Some(written) = written {
            self.spare = written.map_err(Failed::Disk)?;
            let outputs = self.group.finish_sync();
            self.counts.syncs += 1;
            self.release(&outputs);
        }
        Ok(())
    }

    fn release(&mut self, outputs: &[u8]) {
        for frame in Outputs::new(outputs) {
            if let Some(route) = self.route(frame) {
                self.send(route, frame);
            }
        }
    }

    /// Ends what has begun: all that was handled gets to the disk, and all outputs to the sockets.
    fn finish(&mut self, events: &mut Events) -> Result<(), Halt> {
        self.work_off()?;
        if !self.batch.is_empty() {
            self.group.force();
        }
        self.acknowledge_all()?;
        loop {
            if let (Some(disk), true) = (&self.disk, self.group.is_syncing()) {
                disk.writer.wait().map_err(Failed::Disk)?;
                let outputs = self.group.finish_sync();
                self.release(&outputs);
            }
            self.commit()?;
            if !self.group.is_syncing() {
                break;
            }
        }
        if let Some(recorder) = &mut self.recorder {
            recorder.flush().map_err(Failed::Disk)?;
        }
        let until = Instant::now() + GOODBYE;
        self.write_sockets()?;
        while self.is_writing() && Instant::now() < until {
            let polled = self.poll.poll(events, Some(GOODBYE / 20));
            if polled.is_err() {
                break;
            }
            for event in events.iter().filter(|event| event.is_writable()) {
                let Token(token) = event.token();
                let first = 1 + self.listeners.len() + self.links.len();
                token
                    .checked_sub(first)
                    .into_iter()
                    .for_each(|socket| self.notice(socket, event));
            }
            self.write_sockets()?;
        }
        Ok(())
    }

    /// Tells about something that may happen very often.
    pub(crate) fn warn(&mut self, text: &str) {
        self.log.frequent(Level::Warning, text);
    }
}
