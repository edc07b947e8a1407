//! The path of a message: from a socket to a process, from there through the journal, and out to a socket.

use super::Node;
use crate::clients::{Closing, Received};
use crate::error::{Failed, Halt};
use crate::net::{Route, header};
use crate::processes::Input;
use crate::setup::Level;
use pasc_host::config::Durability;
use pasc_host::control::Event;
use pasc_vm::frame::Frame;
use pasc_vm::process::{Batch, Outputs};
use std::hint::black_box;

/// From sockets to processes.
impl Node {
    pub(super) fn read_client(
        &mut self,
        client: usize,
        buffer: &mut [u8],
        pause_bytes: usize,
    ) -> Result<(), Halt> {
        let poller = &mut self.network.poller;
        match self
            .clients
            .read(client, buffer, pause_bytes, &self.processes, poller)?
        {
            Received::Nothing => {}
            Received::End => self.hang_up(client)?,
            Received::Damaged => {
                self.hardware.report_damaged_request();
                self.hang_up(client)?;
            }
            Received::Request(request) => {
                let began = self.clock.now();
                let is_handled = self.deliver(request.process, request.frame)?;
                self.clients.charge(client, began, self.clock.now());
                match is_handled {
                    true => self
                        .clients
                        .finish_read(client, &request, &mut self.network.poller),
                    false => self.hang_up(client)?,
                }
            }
        }
        Ok(())
    }

    pub(super) fn read_guest(&mut self, guest: usize, buffer: &mut [u8]) -> Result<(), Halt> {
        let Some(arrivals) = self.peers.read(guest, buffer, &mut self.network) else {
            return Ok(());
        };
        for frame in &arrivals.frames {
            if self.peers.admit(guest, frame, &mut self.network)? {
                match self.route(frame) {
                    Some(Route::Process(process)) => {
                        self.copies.note_arrival(process, frame);
                        self.deliver(process, frame)?;
                    }
                    Some(Route::Client(client)) => {
                        self.clients.relay(client, frame, &mut self.network.poller)
                    }
                    Some(route @ Route::Guest(_)) => self.send(route, frame),
                    Some(Route::Host | Route::Link(_) | Route::Front) | None => {}
                }
            }
        }
        Ok(self
            .peers
            .finish_read(guest, &arrivals, &mut self.network)?)
    }

    pub(super) fn deliver_input(&mut self, input: &Input) -> Result<(), Halt> {
        self.deliver(input.process, &input.frame)?;
        if let Some(number) = input.closes {
            self.journal.note_closed(input.process, number);
        }
        Ok(())
    }

    /// Runs a process on a frame and dispatches the results. Returns whether a handler completed.
    pub(super) fn deliver(&mut self, process: usize, frame: &[u8]) -> Result<bool, Halt> {
        let mut results = std::mem::take(&mut self.results);
        let is_handled = self
            .processes
            .run(process, frame, &self.clock, &mut results)?;
        if is_handled {
            self.dispatch(process, &results)?;
        }
        self.results = results;
        Ok(is_handled)
    }
}

/// From processes to sockets.
impl Node {
    /// Appends the record of an input to the journal, and then routes its outputs.
    fn dispatch(&mut self, process: usize, results: &Batch) -> Result<(), Halt> {
        let durability = self.processes[process].durability()?;
        if durability != Durability::None {
            let (_, now) = self.processes[process].hosted().last_input();
            let mut records = Outputs::new(&results.records);
            for record in &mut records {
                let earlier = self.journal.append(process, record, durability, now);
                self.release(&earlier);
            }
            let may_have_none = self.processes[process].hosted().is_replica();
            if !records.bytes().is_empty() || results.records.is_empty() && !may_have_none {
                return Err(Halt::Corrupted("a record was damaged in memory".to_owned()));
            }
        }
        for frame in Outputs::new(&results.frames) {
            let Some(number) = self.processes.count_output(process, frame)? else {
                continue;
            };
            let route = self.route(frame);
            match route {
                Some(Route::Client(client)) if self.clients.is_open(client) => {
                    let (is_held, poller) =
                        (durability == Durability::Synced, &mut self.network.poller);
                    self.clients
                        .expect_output(client, number, frame, is_held, poller);
                }
                _ => self.confirm_route(frame, route)?,
            }
            match route {
                Some(Route::Host) => self.handle_control(process, frame)?,
                Some(Route::Process(to))
                    if to == process && self.processes[to].control().waits_for_disk(frame) =>
                {
                    self.journal.hold(frame)
                }
                Some(Route::Process(to)) => self.processes.enqueue(to, frame.to_vec(), None),
                Some(route) if durability != Durability::Synced => self.send(route, frame),
                Some(_) => self.journal.hold(frame),
                None => {}
            }
        }
        Ok(())
    }

    pub(super) fn route(&self, frame: &[u8]) -> Option<Route> {
        let destination = header::destination(frame)?;
        self.network.routes.get(destination).or_else(|| {
            if self.is_embedded {
                return Some(Route::Front);
            }
            // The address of a connection begins with the name of its node.
            let end = destination.iter().position(|byte| *byte == b'#')?;
            self.peers.find_link(&destination[..end]).map(Route::Link)
        })
    }

    /// Confirms that an output is not for a connected client. If a fault had misled the first lookup, the client would
    /// miss this answer, and mistake the next one for it.
    fn confirm_route(&self, frame: &[u8], route: Option<Route>) -> Result<(), Halt> {
        let again = self.route(black_box(frame));
        let is_for_client =
            matches!(again, Some(Route::Client(client)) if self.clients.is_open(client));
        if again != route || is_for_client || again.is_none() && Frame::parse(frame).is_err() {
            let why = "the destination of an output was damaged in memory";
            return Err(Halt::Corrupted(why.to_owned()));
        }
        Ok(())
    }

    /// Acts on a message from a process to its host.
    fn handle_control(&mut self, process: usize, frame: &[u8]) -> Result<(), Halt> {
        if let Some(line) = self.processes[process].control().peer(frame) {
            return Ok(self.add_peer(line)?);
        }
        if let Some(request) = self.copies.messages(process).request(frame) {
            return self.request_copy(process, request);
        }
        let process = &self.processes[process];
        let Some((event, line)) = process.control().event(frame) else {
            return Ok(());
        };
        let text = format!("{}: {line}", process.address());
        match event {
            Event::Misconfigured => return Err(Failed::Setup(text).into()),
            Event::Notice => self.log.frequent(Level::Info, &text),
            Event::Alarm | Event::Diverged => {
                self.monitor.count_alarm();
                self.log.frequent(Level::Error, &text);
            }
        }
        if event == Event::Diverged {
            self.monitor.count_divergence();
            self.journal.set_files_aside();
        }
        Ok(())
    }

    /// Sends the outputs that the journal no longer holds back.
    pub(super) fn release(&mut self, outputs: &[u8]) {
        let mut frames = Outputs::new(outputs);
        for frame in &mut frames {
            if let Some(route) = self.route(frame) {
                if let Route::Client(client) = route {
                    self.clients.note_released(client, frame);
                }
                self.send(route, frame);
            } else if self.is_embedded {
                self.send(Route::Front, frame);
            }
        }
        // Calls have no timeout, so the application must see damaged outputs too.
        if self.is_embedded {
            self.send(Route::Front, frames.bytes());
        }
    }

    /// Queues a frame for a socket or a process.
    fn send(&mut self, route: Route, frame: &[u8]) {
        let poller = &mut self.network.poller;
        match route {
            Route::Client(client) => self.clients.send(client, frame, poller),
            Route::Guest(guest) => self.peers.guests().send(guest, frame, poller),
            Route::Link(link) => self.peers.send(link, frame),
            Route::Front => self.front.iter_mut().for_each(|front| front.push(frame)),
            Route::Process(to) => self.processes.enqueue(to, frame.to_vec(), None),
            Route::Host => {}
        }
    }

    pub(super) fn write_client(&mut self, client: usize) -> Result<(), Halt> {
        match self.clients.write(client, &mut self.network.poller)? {
            Some(closing) => self.close_client(client, closing),
            None => Ok(()),
        }
    }

    /// Ends a connection after the outputs that its process has produced so far.
    pub(super) fn hang_up(&mut self, client: usize) -> Result<(), Halt> {
        let marker = self.clients.end_marker(client, &self.processes);
        self.stop_reading(client)?;
        self.journal.hold(&marker);
        Ok(())
    }

    pub(super) fn close_client(&mut self, client: usize, closing: Closing) -> Result<(), Halt> {
        if closing == Closing::CutOff {
            self.clients.report_cut_off(client);
        }
        self.stop_reading(client)?;
        self.clients.close(client, closing, &mut self.network);
        Ok(())
    }

    /// Stops reading from a client, and tells its process.
    fn stop_reading(&mut self, client: usize) -> Result<(), Halt> {
        let closed = self.clients.stop_reading(client, &self.processes);
        closed.map_or(Ok(()), |closed| self.deliver_input(&closed))
    }
}
