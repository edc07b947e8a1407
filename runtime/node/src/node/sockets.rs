//! Carries the core's messages to clients, peers and the front, and supervises its handlers.

use super::Pulse;
use super::capacity::Capacity;
use super::front::Front;
use crate::clients::Clients;
use crate::memory::Policy;
use crate::net::{Network, Route, Routes, header};
use crate::peers::{Link, LinkSettings, Peers};
use crate::recorder::Recorder;
use crate::status::Monitor;
use crate::{copy, watchdog};
use pasc_core::copy::CopyFailure;
use pasc_core::copy::{Connect, Inquiry};
use pasc_core::error::{Failed, Halt};
use pasc_core::instance::Instance;
use pasc_core::logbook::Logbook;
use pasc_core::membership::Membership;
use pasc_core::node::{Audit, BackupRequest, Driver, LinkChange, Occurrence, Output};
use pasc_core::processes::{Input, Processes};
use pasc_core::refusal::Refusal;
use pasc_host::guard::{Damaged, Guarded, checksum};
use pasc_host::machine::{End, Machine};
use pasc_vm::process::Batch;
use pasc_vm::trap::Trap;
use std::sync::atomic::Ordering;

pub(super) struct Sockets {
    pub(super) network: Network,
    pub(super) peers: Peers,
    pub(super) clients: Clients,
    pub(super) front: Option<Front>,
    pub(super) monitor: Monitor,
    pub(super) capacity: Guarded<Capacity>,
    pub(super) recorder: Option<Recorder>,
    /// Covers the settings of `peers` that never change.
    pub(super) audit: Audit,
    /// The settings that the links must have.
    pub(super) links: Guarded<Vec<LinkSettings>>,
    pub(super) pulse: Pulse,
    pub(super) log: Logbook,
}

impl Sockets {
    pub(super) fn check_settings(&self) -> Result<(), Damaged> {
        self.audit.check_settings(checksum(&self.peers))?;
        self.capacity.get()?;
        if *self.links.get()? != self.peers.link_settings() {
            return Err(Damaged("a setting of a link"));
        }
        Ok(())
    }
}

impl Driver for Sockets {
    fn execute(
        &mut self,
        process: usize,
        hosted: &mut Instance,
        input: &[u8],
        now: u64,
        results: &mut Batch,
    ) -> Result<End, Halt> {
        // A client that repeats a request has another address by then.
        let length = input.len() - header::sender(input).map_or(0, <[u8]>::len);
        watchdog::enter_handler(
            process,
            header::fingerprint(input),
            length,
            hosted.machine(),
        );
        // A replicated service must execute every decided call, so it checks for room before proposing one.
        let policy = if hosted.is_replica() {
            Policy::Normal
        } else {
            Policy::Spare
        };
        let end = policy.apply(|| hosted.handle(input, now, results));
        match &end {
            // Copies that differed before the input came say nothing about it.
            End::Stopped(why) if hosted.machine().trap() != Some(Trap::State) => {
                watchdog::suspect_input(input, why);
            }
            _ => watchdog::leave_handler(),
        }
        if let Some(recorder) = &mut self.recorder {
            let added = recorder.add(process, hosted.last_input(), input);
            added.map_err(Failed::Disk)?;
        }
        Ok(end)
    }

    fn routes(&mut self) -> &mut Routes {
        &mut self.network.routes
    }

    fn expect(&mut self, output: &Output) -> bool {
        let &Output {
            number,
            frame,
            is_held,
            ..
        } = output;
        match output.route {
            Some(Route::Client(client)) if self.clients.is_open(client) => {
                self.clients.expect_output(
                    client,
                    number,
                    frame,
                    is_held,
                    &mut self.network.poller,
                );
                true
            }
            _ => false,
        }
    }

    fn is_connected(&self, client: usize) -> bool {
        self.clients.is_open(client)
    }

    fn send(&mut self, route: Route, frame: &[u8], was_held: bool) {
        let poller = &mut self.network.poller;
        match route {
            Route::Client(client) => {
                if was_held {
                    self.clients.note_released(client, frame);
                }
                self.clients.send(client, frame, poller);
            }
            Route::Guest(guest) => self.peers.guests().send(guest, frame, poller),
            Route::Link(link) => self.peers.send(link, frame),
            Route::Front => self.front.iter_mut().for_each(|front| front.push(frame)),
            Route::Process(_) | Route::Host => {}
        }
    }

    fn clients_of(&self, process: usize) -> Vec<usize> {
        self.clients.served_by(process)
    }

    fn hang_up(&mut self, client: usize, processes: &Processes) -> (Option<Input>, Vec<u8>) {
        let marker = self.clients.end_marker(client, processes);
        (self.clients.stop_reading(client, processes), marker)
    }

    fn place(&self, link: usize) -> Option<String> {
        Some(self.peers.place(link))
    }

    fn set_link(
        &mut self,
        change: &Guarded<LinkChange>,
        processes: &Processes,
    ) -> Result<(), Damaged> {
        // The expected settings and the link each come from their own checked reading of `change`.
        let wanted = change.get()?;
        self.links
            .change(|links| match links.get_mut(wanted.link) {
                Some(settings) => settings.place.clone_from(&wanted.place),
                None => links.push(LinkSettings::new(&wanted.peer, &wanted.place, processes)),
            })?;
        let change = change.get()?;
        if change.is_new {
            let link = Link::new(
                change.peer.clone(),
                change.place.clone(),
                processes,
                &self.log,
            );
            self.peers.add_link(link, &mut self.network);
            self.capacity.change(Capacity::reserve_link)?;
        } else {
            self.peers
                .redirect(change.link, &change.place, &mut self.network);
        }
        self.check_settings()
    }

    fn is_linked(&self, link: usize) -> bool {
        self.peers.is_up(link)
    }

    fn may_reclaim(&self, _: usize) -> bool {
        self.recorder.is_none()
    }

    fn connector(&mut self, link: usize) -> Result<Connect, CopyFailure> {
        if self.recorder.is_some() {
            return Err(CopyFailure::unsupported("a recording cannot hold a copy"));
        }
        let endpoint = self
            .peers
            .endpoint(link)
            .ok_or("its node is not connected")?;
        Ok(Box::new(move |ask| copy::ask(&endpoint, &ask)))
    }

    fn announce_identity(&mut self, membership: &Membership) -> Result<(), Damaged> {
        self.peers
            .announce_identity(membership, &mut self.network.poller)
    }

    fn take_inquiries(&mut self) -> Vec<Inquiry> {
        let requests = self.monitor.copies().take_inquiries().into_iter();
        let inquiries = requests.map(|request| {
            let (ask, certificate) = (request.ask, request.certificate.as_ref());
            let route = self.network.routes.get(ask.receiver.as_bytes());
            Inquiry {
                trust: self
                    .peers
                    .check_spokesman(certificate, &ask.identity.node, route)
                    .map_err(Refusal::Untrusted),
                ask,
                // A thread that has given up needs no answer.
                decide: Box::new(move |decision| _ = request.decision.send(decision)),
            }
        });
        inquiries.collect()
    }

    fn take_backup_requests(&mut self) -> Vec<BackupRequest> {
        self.monitor.backups().take_requests()
    }

    fn note(&mut self, _process: usize, occurrence: Occurrence) {
        if let (Occurrence::Failed(text), Some(front)) = (occurrence, &mut self.front) {
            front.note_failure(text);
        }
        self.monitor.count(occurrence);
    }

    fn supervise<T>(
        &mut self,
        process: usize,
        machine: &mut Machine,
        work: impl FnOnce(&mut Machine) -> T,
    ) -> T {
        /// No message or timer has this kind, so a crash blames no handler.
        const UPKEEP: u64 = u64::MAX - 1;
        watchdog::enter_handler(process, Some(UPKEEP), 0, machine);
        let result = work(machine);
        watchdog::leave_handler();
        result
    }

    fn beat(&self) {
        self.pulse.fetch_add(2, Ordering::Relaxed);
    }
}
