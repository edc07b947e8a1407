//! The path of a message: from the driver to a process, from there through the journal, and back to the driver.

use super::{Core, Driver};
use super::{Occurrence, Output};
use crate::error::{Failed, Halt};
use crate::header;
use crate::instance::OUTCOME;
use crate::processes::Input;
use crate::routes::Route;
use crate::service::switch::Order;
use crate::system::Level;
use pasc_host::config::Durability;
use pasc_host::control::Event;
use pasc_host::guard::{Damaged, twice};
use pasc_host::timers::Timers;
use pasc_vm::frame::Frame;
use pasc_vm::process::{Batch, Outputs};
use std::hint::black_box;

/// What happens to an output.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Way {
    /// It is for the host.
    Control,
    /// It is for this process of the node.
    Queue(usize),
    /// It leaves at once.
    Send(Route),
    /// It waits for the disk.
    Hold,
    Nowhere,
}

/// Inputs.
impl Core {
    /// Delivers a frame from another node or a tool, if it is for a process. Otherwise returns its route.
    #[inline(never)]
    pub fn receive(
        &mut self,
        driver: &mut impl Driver,
        frame: &[u8],
    ) -> Result<Option<Route>, Halt> {
        match self.route(driver, frame) {
            Some(Route::Process(process)) => {
                // A node's input has no end.
                if pasc_vm::end::is_end(self.processes[process].program(), frame) {
                    return Ok(None);
                }
                self.copies.note_arrival(process, frame);
                self.deliver(driver, process, frame).map(|_| None)
            }
            route => Ok(route),
        }
    }

    pub fn deliver_input(&mut self, driver: &mut impl Driver, input: &Input) -> Result<(), Halt> {
        self.deliver(driver, input.process, &input.frame)?;
        if let Some(number) = input.closes {
            self.journal.note_closed(input.process, number);
        }
        Ok(())
    }

    /// Runs a process on a frame and dispatches the results. Returns whether a handler completed.
    pub fn deliver(
        &mut self,
        driver: &mut impl Driver,
        process: usize,
        frame: &[u8],
    ) -> Result<bool, Halt> {
        if self.deliver_once(driver, process, frame)? {
            return Ok(true);
        }
        // A timer that has failed fires again by itself.
        let has_room =
            self.processes.was_state_full() && self.merge_free_memory(driver, process)?;
        Ok(has_room && !Timers::is_order(frame) && self.deliver_once(driver, process, frame)?)
    }

    #[inline]
    fn deliver_once(
        &mut self,
        driver: &mut impl Driver,
        process: usize,
        frame: &[u8],
    ) -> Result<bool, Halt> {
        let mut results = std::mem::take(&mut self.results);
        let is_handled = self.processes.run(process, &self.clock, |hosted, now| {
            driver.execute(process, hosted, frame, now, &mut results)
        })?;
        let hosted = self.processes[process].hosted();
        hosted.confirm_handled(is_handled)?;
        if is_handled {
            self.dispatch(driver, process, frame, &results)?;
        } else if !black_box(&results).records.is_empty() || !results.frames.is_empty() {
            return Err(OUTCOME.into());
        }
        self.results = results;
        Ok(is_handled)
    }
}

/// Outputs.
impl Core {
    /// Appends the record of an input to the journal, and then routes its outputs.
    fn dispatch(
        &mut self,
        driver: &mut impl Driver,
        process: usize,
        input: &[u8],
        results: &Batch,
    ) -> Result<(), Halt> {
        let durability = self.processes[process].durability()?;
        if durability != Durability::None {
            let (_, now) = self.processes[process].hosted().last_input();
            let mut records = Outputs::new(&results.records);
            for record in &mut records {
                let earlier = self.journal.append(process, record, durability, now);
                self.release(driver, &earlier);
            }
            let may_have_none = self.processes[process].hosted().is_replica();
            if !records.bytes().is_empty() || results.records.is_empty() && !may_have_none {
                return Err(Halt::Corrupted("a record was damaged in memory".to_owned()));
            }
        }
        self.confirm_saved(process, &results.records)?;
        let stored = if self.is_embedded && process == super::mail::PROGRAM {
            self.store_outputs(driver, input, &results.frames)?
        } else {
            Vec::new()
        };
        for frame in Outputs::new(&results.frames) {
            let Some(number) = self.processes.count_output(process, frame)? else {
                // The output has been counted, so nothing else would notice that it is skipped.
                if !Timers::is_order(black_box(frame)) {
                    return Err(Damaged("the destination of an output").into());
                }
                continue;
            };
            if stored.binary_search(&number).is_ok() {
                self.announce_stored(frame)?;
                continue;
            }
            let route = self.route(driver, frame);
            let is_held = durability == Durability::Synced;
            let is_expected = driver.expect(&Output {
                process,
                number,
                frame,
                route,
                is_held,
            });
            let confirm = |core: &Core, driver: &mut _, way| {
                core.confirm_way(driver, process, frame, route.filter(|_| is_expected), way)
            };
            // Each arm confirms its own way, so that a fault cannot lead into another one.
            match self.way_of(process, frame, route)? {
                Way::Control => {
                    confirm(self, driver, Way::Control)?;
                    self.handle_control(driver, process, frame)?;
                }
                Way::Queue(to) => {
                    self.processes.enqueue(to, frame.to_vec(), None);
                    confirm(self, driver, Way::Queue(to))?;
                }
                Way::Send(route) => {
                    confirm(self, driver, Way::Send(route))?;
                    driver.send(route, frame, false);
                }
                Way::Hold => {
                    self.journal.hold(frame);
                    confirm(self, driver, Way::Hold)?;
                }
                Way::Nowhere => confirm(self, driver, Way::Nowhere)?,
            }
        }
        Ok(())
    }

    /// Checks by their effect that the records of a process have reached the journal, because outputs and later records rely on them.
    #[inline]
    fn confirm_saved(&self, process: usize, records: &[u8]) -> Result<(), Damaged> {
        let (core, records) = black_box((self, records));
        match core.processes[process].durability()? {
            Durability::None => Ok(()),
            durability => core.journal.confirm_appended(process, records, durability),
        }
    }

    /// Appends records that belong to no input.
    pub(super) fn save_records(
        &mut self,
        driver: &mut impl Driver,
        process: usize,
        records: &[u8],
    ) -> Result<(), Halt> {
        let durability = self.processes[process].durability()?;
        for record in Outputs::new(records).filter(|_| durability != Durability::None) {
            let earlier = self
                .journal
                .append(process, record, durability, self.clock.now());
            self.release(driver, &earlier);
        }
        Ok(self.confirm_saved(process, records)?)
    }

    pub fn route(&self, driver: &mut impl Driver, frame: &[u8]) -> Option<Route> {
        let destination = header::destination(frame)?;
        driver.routes().get(destination).or_else(|| {
            if self.is_embedded {
                return Some(Route::Front);
            }
            // The address of a connection begins with the name of its node.
            let end = destination.iter().position(|byte| *byte == b'#')?;
            self.find_link(&destination[..end]).map(Route::Link)
        })
    }

    #[inline]
    fn way_of(&self, process: usize, frame: &[u8], route: Option<Route>) -> Result<Way, Damaged> {
        let sender = &self.processes[process];
        Ok(match route {
            Some(Route::Host) => Way::Control,
            Some(Route::Process(to)) if to == process && sender.control().waits_for_disk(frame) => {
                Way::Hold
            }
            Some(Route::Process(to)) => Way::Queue(to),
            Some(route) if sender.durability()? != Durability::Synced => Way::Send(route),
            Some(_) => Way::Hold,
            None => Way::Nowhere,
        })
    }

    /// Decides the way of an output again. A wrong way could let a vote leave before it is saved, or make a client miss an answer and
    /// mistake the next one for it. `client` is the route of an output that the driver expects, and therefore checks itself.
    #[inline]
    fn confirm_way(
        &self,
        driver: &mut impl Driver,
        process: usize,
        frame: &[u8],
        client: Option<Route>,
        way: Way,
    ) -> Result<(), Damaged> {
        let frame = black_box(frame);
        let route = client.or_else(|| self.route(driver, frame));
        let is_unexpected = client.is_none()
            && matches!(route, Some(Route::Client(client)) if driver.is_connected(client));
        let is_right = black_box(self).way_of(process, frame, route)? == way
            && !is_unexpected
            && !(matches!(way, Way::Send(_)) && self.is_from_another(driver, process, frame))
            && (route.is_some() || Frame::parse(frame).is_ok());
        is_right
            .then_some(())
            .ok_or(Damaged("the destination of an output"))
    }

    /// Whether the frame's sender is another process of this node. If a fault changes `process`, an output could leave before its sync.
    #[inline]
    fn is_from_another(&self, driver: &mut impl Driver, process: usize, frame: &[u8]) -> bool {
        let own = self.processes[process].address().as_bytes();
        let sender = header::sender(frame).filter(|it| *it != own);
        let route = sender.and_then(|it| driver.routes().get(it));
        matches!(route, Some(Route::Process(other)) if other != process)
    }

    /// Acts on a message from a process to its host.
    fn handle_control(
        &mut self,
        driver: &mut impl Driver,
        process: usize,
        frame: &[u8],
    ) -> Result<(), Halt> {
        if let Some(line) = self.processes[process].control().peer(frame) {
            return Ok(self.add_peer(driver, line)?);
        }
        if let Some(line) = self.processes[process].control().keep_files(frame) {
            let text = format!("{}: {line}", self.processes[process].address());
            self.log.frequent(Level::Warning, &text);
            self.journal.set_files_aside();
            return Ok(());
        }
        if let Some(request) = self.processes[process].control().seeking().request(frame) {
            return Ok(self.handle_address_request(driver, process, &request)?);
        }
        if let Some(request) = self.copies.messages(process).request(frame) {
            return self.request_copy(driver, process, request);
        }
        if let Some(order) = Order::parse(frame) {
            return self.handle_switch_order(driver, order, frame);
        }
        // A notice must not pass for an event that stops the node for good.
        let [reported, _] = twice("a report to the node", |_| {
            Ok::<_, Damaged>(self.processes[process].control().event(frame))
        })?;
        let Some((event, line)) = reported else {
            return Ok(());
        };
        driver.note(process, Occurrence::Reported(event, line));
        let text = format!("{}: {line}", self.processes[process].address());
        match event {
            Event::Misconfigured => return Err(Failed::Setup(text).into()),
            Event::Notice => self.log.frequent(Level::Info, &text),
            Event::Alarm | Event::Diverged => self.log.frequent(Level::Error, &text),
        }
        if event == Event::Diverged {
            self.journal.set_files_aside();
        }
        Ok(())
    }

    /// Sends the outputs that the journal no longer holds back.
    pub(super) fn release(&mut self, driver: &mut impl Driver, outputs: &[u8]) {
        let mut frames = Outputs::new(outputs);
        for frame in &mut frames {
            match self.route(driver, frame) {
                Some(Route::Process(to)) => self.processes.enqueue(to, frame.to_vec(), None),
                Some(route) => driver.send(route, frame, true),
                None if self.is_embedded => driver.send(Route::Front, frame, true),
                None => {}
            }
        }
        // Calls have no timeout, so the application must see damaged outputs too.
        if self.is_embedded {
            driver.send(Route::Front, frames.bytes(), true);
        }
    }

    /// Ends a connection after the outputs that its process has produced so far.
    #[inline(never)]
    pub fn hang_up(&mut self, driver: &mut impl Driver, client: usize) -> Result<(), Halt> {
        let (closed, marker) = driver.hang_up(client, &self.processes);
        if let Some(closed) = closed {
            self.deliver_input(driver, &closed)?;
        }
        self.journal.hold(&marker);
        Ok(())
    }
}
