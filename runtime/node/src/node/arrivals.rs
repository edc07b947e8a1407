//! The path of a new connection: from a port, through its TLS handshake, to the part that serves it.

use super::Node;
use super::listeners::{NODE_PORT, Purpose};
use crate::clients::{Arrival, Protocol};
use crate::net::Wire;
use crate::peers::Visitor;
use pasc_core::error::Halt;
use pasc_core::system::Level;

/// Handshakes end after this many microseconds of a turn, so that open connections are served meanwhile.
const HANDSHAKE_SHARE: u64 = 3_000;

impl Node {
    /// Accepts all connections that wait at a port.
    pub(super) fn accept(&mut self, listener: usize) -> Result<(), Halt> {
        while let Some(tcp) = self.listeners.accept(listener, &self.log) {
            if !self.make_room(self.listeners.purpose(listener)?) {
                self.sockets.monitor.count_refused_connection();
                let text = "refusing connections, because the node may open no more files; raise `ulimit -n`";
                self.log.remind(Level::Warning, text);
            } else if let Some(credentials) = self.listeners.credentials(listener) {
                let poller = &self.sockets.network.poller;
                self.handshakes.begin(tcp, listener, &credentials, poller);
            } else {
                self.open(Wire::new(tcp, None), listener)?;
            }
        }
        Ok(())
    }

    /// Returns whether another connection fits. Silent ones on the node port give way, and then unfinished handshakes.
    fn make_room(&mut self, purpose: Purpose) -> bool {
        let capacity = match purpose {
            Purpose::Guests => self.sockets.capacity.unchecked().guests,
            Purpose::Clients { .. } => self.sockets.capacity.unchecked().clients,
        };
        while self.sockets.clients.count_sockets()
            + self.handshakes.count()
            + self.sockets.peers.guests().count()
            >= capacity
        {
            if let Some(oldest) = self.sockets.peers.guests().oldest_silent() {
                let visitor = self
                    .sockets
                    .peers
                    .guests()
                    .evict(oldest, &mut self.sockets.network);
                self.hand_over(visitor);
            } else if !self.handshakes.evict_oldest() {
                return false;
            }
        }
        true
    }

    /// Passes on a connection to the node port that speaks no frames.
    pub(super) fn hand_over(&mut self, visitor: Option<Visitor>) {
        match visitor {
            None => {}
            Some(Visitor::Http(wire, has_key)) => self.sockets.monitor.serve(wire, has_key),
            Some(Visitor::Tls(tcp)) => match self.sockets.peers.credentials() {
                Some(credentials) => {
                    let poller = &self.sockets.network.poller;
                    self.handshakes.begin(tcp, NODE_PORT, &credentials, poller);
                }
                None => {
                    let text =
                        "a connection has tried TLS, but this node's cluster file has no `[tls]`";
                    self.log.remind(Level::Warning, text);
                }
            },
        }
    }

    pub(super) fn continue_handshakes(&mut self) -> Result<(), Halt> {
        let mut until = None;
        while self.handshakes.has_queued() {
            let now = self.core.clock.now();
            if now > *until.get_or_insert(now + HANDSHAKE_SHARE) {
                break;
            }
            if let Some((wire, listener)) = self.handshakes.step(&self.sockets.network.poller) {
                self.open(wire, listener)?;
            }
        }
        Ok(())
    }

    fn open(&mut self, wire: Wire, listener: usize) -> Result<(), Halt> {
        match self.listeners.purpose(listener)? {
            Purpose::Guests => self
                .sockets
                .peers
                .guests()
                .accept(wire, &self.sockets.network.poller),
            Purpose::Clients { process, protocol } => {
                self.open_client(wire, listener, process, protocol)?;
            }
        }
        Ok(())
    }

    fn open_client(
        &mut self,
        wire: Wire,
        listener: usize,
        process: usize,
        protocol: Protocol,
    ) -> Result<(), Halt> {
        if let Some(session) = wire.session()
            && let Some(text) = self
                .sockets
                .peers
                .credentials()
                .and_then(|it| it.warn_of_issuer(session))
        {
            self.log.remind(Level::Warning, &text);
        }
        let arrival = Arrival {
            client: wire.tcp().peer_addr().ok(),
            local: wire.tcp().local_addr().ok(),
            listener: self.listeners.name(listener)?,
            is_encrypted: wire.session().is_some(),
            subject: wire.certificate().and_then(|it| it.rfc2253_subject()),
        };
        let (port, now) = ((process, protocol), self.core.clock.now());
        let accepted = self.sockets.clients.accept(
            wire,
            port,
            &self.core.name,
            now,
            &mut self.sockets.network,
        )?;
        let Some((number, address)) = accepted else {
            return Ok(());
        };
        if protocol.has_closed() {
            self.core.journal.note_opened(process, number);
        }
        let to = self.core.processes[process].address();
        if let Some(opened) = protocol.opened(&arrival, &address, to) {
            self.core.deliver(&mut self.sockets, process, &opened)?;
        }
        Ok(())
    }
}
