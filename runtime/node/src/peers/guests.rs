//! The connections to the node port. A guest is another node, a tool that sends frames, or a client of HTTP or TLS that
//! has not been recognised yet. After its handshake, a TLS client becomes a guest again.

use crate::key::{self, Lock, PROOF_BYTES};
use crate::net::framing::{FrameReader, Outgoing};
use crate::net::stream::try_io;
use crate::net::{
    MAX_UNSENT_BYTES, Network, Poller, READ_BYTES, Route, Socket, Source, Wire, due_for_refresh,
    is_damaged,
};
use crate::tls::{self, Certificate, Credentials};
use mio::event::Event;
use mio::net::TcpStream;
use pasc_core::logbook::Logbook;
use pasc_core::system::Level;
use pasc_host::guard::Damaged;
use pasc_vm::frame::MAGIC;
use slab::Slab;
use std::io::Read;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Instant;

/// Who is at the other end.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Standing {
    /// It connected at this time, and has not shown yet which protocol it speaks.
    Silent(Instant),
    /// A tool, or a node before its `Hello`.
    Anonymous,
    /// A node of this cluster, with the index of its inflow.
    Peer(usize),
    /// A node whose frames are ignored.
    Refused,
}

/// A guest that speaks no frames.
pub(crate) enum Visitor {
    /// With whether it has proved the key.
    Http(Wire, bool),
    Tls(TcpStream),
}

/// The result of one read from a guest.
pub(crate) struct Arrivals {
    pub(crate) frames: Vec<Vec<u8>>,
    /// Whether the bytes after these frames are no frame, or one that is too long.
    pub(super) is_garbled: bool,
    filled_buffer: bool,
}

struct Guest {
    socket: Socket,
    standing: Standing,
    certificate: Option<Certificate>,
    has_key: bool,
    /// A connection gets one attempt.
    has_tried_key: bool,
    /// For the log. A socket forgets it when the other side resets the connection.
    ip: Option<IpAddr>,
    reader: FrameReader,
    outgoing: Outgoing,
    /// The addresses whose replies go to this connection.
    addresses: Vec<Vec<u8>>,
}

pub(crate) struct Guests {
    all: Slab<Guest>,
    lock: Option<Arc<Lock>>,
    log: Logbook,
}

impl Guests {
    pub(super) fn new(lock: Option<Arc<Lock>>, log: &Logbook) -> Guests {
        Guests {
            lock,
            all: Slab::new(),
            log: log.clone(),
        }
    }

    pub(crate) fn accept(&mut self, wire: Wire, poller: &Poller) {
        let (certificate, ip) = (wire.certificate(), wire.ip());
        let source = Source::Guest(self.all.vacant_key());
        if let Some(socket) = Socket::new(wire, source, poller, &self.log) {
            self.all.insert(Guest {
                socket,
                certificate,
                has_key: false,
                has_tried_key: false,
                ip,
                standing: Standing::Silent(Instant::now()),
                reader: FrameReader::default(),
                outgoing: Outgoing::default(),
                addresses: Vec::new(),
            });
        }
    }

    pub(crate) fn count(&self) -> usize {
        self.all.len()
    }

    pub(super) fn refresh(&mut self, second: u64, poller: &Poller) -> Result<(), Damaged> {
        due_for_refresh(&mut self.all, second)?
            .try_for_each(|(index, guest)| guest.socket.refresh(Source::Guest(index), poller))
    }

    /// Returns the connection if it turns out to speak no frames.
    pub(crate) fn handle_event(
        &mut self,
        index: usize,
        event: &Event,
        poller: &mut Poller,
    ) -> Option<Visitor> {
        let guest = self.all.get_mut(index)?;
        if let Standing::Silent(_) = guest.standing {
            guest.socket.note_end(event);
            return self.detect_protocol(index, poller);
        }
        guest.socket.handle_event(event, poller);
        None
    }

    /// Decides by the first bytes, once and for all, which protocol a guest speaks.
    fn detect_protocol(&mut self, index: usize, poller: &mut Poller) -> Option<Visitor> {
        let guest = &mut self.all[index];
        let mut first = [0; PROOF_BYTES];
        let is_plain = guest.socket.wire().session().is_none();
        match try_io(|| guest.socket.wire_mut().peek(&mut first))? {
            Ok(0) | Err(_) => _ = self.all.remove(index).socket.unwatch(poller),
            Ok(_) if is_plain && first[0] == tls::FIRST_BYTE => {
                let (tcp, _) = self.all.remove(index).socket.unwatch(poller)?.into_parts();
                return Some(Visitor::Tls(tcp));
            }
            Ok(PROOF_BYTES) if is_plain && first[0] == key::FIRST_BYTE && !guest.has_tried_key => {
                let is_read = guest.socket.wire_mut().read_exact(&mut first).is_ok();
                guest.has_key = is_read
                    && self
                        .lock
                        .as_ref()
                        .is_some_and(|lock| lock.opens_for(&first));
                guest.has_tried_key = true;
                return self.detect_protocol(index, poller);
            }
            Ok(..PROOF_BYTES)
                if is_plain && first[0] == key::FIRST_BYTE && !guest.socket.is_ending() => {}
            Ok(count)
                if first[0].is_ascii_uppercase()
                    && !first[..count]
                        .iter()
                        .zip(MAGIC)
                        .all(|(own, magic)| *own == magic) =>
            {
                let guest = self.all.remove(index);
                return Some(Visitor::Http(guest.socket.unwatch(poller)?, guest.has_key));
            }
            // A lone `P` may still become `POST`.
            Ok(1) if is_plain && first[0] == MAGIC[0] && !guest.socket.is_ending() => {}
            _ => {
                guest.standing = Standing::Anonymous;
                guest.socket.queue_read(poller);
            }
        }
        None
    }

    pub(crate) fn oldest_silent(&self) -> Option<usize> {
        let silent = self
            .all
            .iter()
            .filter_map(|(index, guest)| match guest.standing {
                Standing::Silent(since) => Some((since, index)),
                _ => None,
            });
        silent.min().map(|(_, index)| index)
    }

    /// Closes a silent connection, unless its first bytes have just arrived. Returns it if they are no frame.
    pub(crate) fn evict(&mut self, index: usize, network: &mut Network) -> Option<Visitor> {
        let visitor = self.detect_protocol(index, &mut network.poller);
        if let Some(Standing::Silent(_)) = self.standing(index) {
            self.remove(index, network);
        }
        visitor
    }

    /// Closes the connections that have had the time for a handshake, and have not begun one.
    pub(super) fn close_silent(&mut self, network: &mut Network) {
        let is_late = |guest: &Guest| matches!(guest.standing, Standing::Silent(since) if since.elapsed() > tls::HANDSHAKE_TIME);
        let late = self
            .all
            .iter()
            .filter(|(_, guest)| guest.certificate.is_none() && is_late(guest));
        for index in late.map(|(index, _)| index).collect::<Vec<_>>() {
            self.remove(index, network);
        }
    }

    /// The guests whose certificates new credentials do not accept, each with the reason.
    pub(super) fn find_untrusted(&self, credentials: &Credentials) -> Vec<(usize, String)> {
        let untrusted = self.all.iter().filter_map(|(index, guest)| {
            let error = credentials
                .check_client(guest.socket.wire().session()?)
                .err()?;
            Some((index, error.to_string()))
        });
        untrusted.collect()
    }

    /// Reads once. [`Guests::finish_read`] must follow when the frames have been delivered.
    pub(super) fn read(
        &mut self,
        index: usize,
        buffer: &mut [u8],
        longest: usize,
        network: &mut Network,
    ) -> Option<Arrivals> {
        let guest = self.all.get_mut(index)?;
        guest.socket.begin_read();
        if let Standing::Silent(_) = guest.standing {
            return None;
        }
        let read = try_io(|| guest.socket.wire_mut().read(&mut buffer[..READ_BYTES]))?;
        let Ok(count @ 1..) = read else {
            if read.as_ref().is_err_and(is_damaged) {
                let text = "a message to this node was damaged in memory; its connection is closed";
                self.log.frequent(Level::Error, text);
            }
            self.remove(index, network);
            return None;
        };
        let mut frames = Vec::new();
        let keep = |frame: &[u8]| frames.push(frame.to_vec());
        Some(Arrivals {
            is_garbled: guest.reader.feed(&buffer[..count], longest, keep).is_err(),
            frames,
            filled_buffer: count == READ_BYTES,
        })
    }

    pub(super) fn finish_read(&mut self, index: usize, read: &Arrivals, network: &mut Network) {
        if read.is_garbled {
            let text = "a connection was closed: it sent something that is no message, or too long";
            self.log.frequent(Level::Warning, text);
            self.remove(index, network);
        } else if let Some(Guest { socket, .. }) = self.all.get_mut(index) {
            socket.finish_read(read.filled_buffer, &mut network.poller);
        }
    }

    /// Routes replies to an address to this guest. It can take the address from another guest, but never from a process
    /// or a client.
    pub(super) fn claim_address(&mut self, index: usize, address: &[u8], network: &mut Network) {
        let is_free = match network.routes.get(address) {
            None => true,
            Some(Route::Guest(owner)) => owner != index && self.all.contains(owner),
            Some(_) => false,
        };
        if is_free && let Some(guest) = self.all.get_mut(index) {
            guest.addresses.push(address.to_vec());
            network.routes.insert(address, Route::Guest(index));
        }
    }

    pub(crate) fn send(&mut self, index: usize, frame: &[u8], poller: &mut Poller) {
        if let Some(guest) = self.all.get_mut(index)
            && !matches!(guest.standing, Standing::Silent(_))
        {
            guest.outgoing.push(frame);
            guest.socket.queue_write(poller);
        }
    }

    /// Writes as much as a guest's socket takes, and closes it if too much remains.
    pub(crate) fn write(&mut self, index: usize, network: &mut Network) {
        if let Some(guest) = self.all.get_mut(index) {
            guest.socket.begin_write();
            let written = guest.outgoing.write_to(guest.socket.wire_mut());
            if written.is_err() || guest.outgoing.unsent_bytes() > MAX_UNSENT_BYTES {
                self.remove(index, network);
            }
        }
    }

    pub(crate) fn has_unsent(&self) -> bool {
        let mut guests = self.all.iter();
        guests
            .any(|(_, guest)| guest.outgoing.unsent_bytes() > 0 || guest.socket.wire().has_unsent())
    }

    pub(super) fn standing(&self, index: usize) -> Option<Standing> {
        self.all.get(index).map(|guest| guest.standing)
    }

    pub(super) fn set_standing(&mut self, index: usize, standing: Standing) {
        if let Some(guest) = self.all.get_mut(index) {
            guest.standing = standing;
        }
    }

    pub(super) fn certificate(&self, index: usize) -> Option<&Certificate> {
        self.all.get(index)?.certificate.as_ref()
    }

    /// Whether it has neither the key nor a certificate, although the node has a key.
    pub(super) fn lacks_key(&self, index: usize) -> bool {
        self.lock.is_some()
            && self
                .all
                .get(index)
                .is_none_or(|it| !it.has_key && it.certificate.is_none())
    }

    pub(super) fn all_speaking(&self) -> Vec<usize> {
        let speaking = self
            .all
            .iter()
            .filter(|(_, it)| !matches!(it.standing, Standing::Silent(_)));
        speaking.map(|(index, _)| index).collect()
    }

    /// What the log calls a guest.
    pub(super) fn describe(&self, index: usize, name: &str) -> String {
        let ip = self.all.get(index).and_then(|guest| guest.ip);
        ip.map_or_else(|| name.to_owned(), |ip| format!("{name} at {ip}"))
    }

    pub(super) fn remove(&mut self, index: usize, network: &mut Network) {
        let Some(mut guest) = self.all.try_remove(index) else {
            return;
        };
        // The connection may be broken already.
        let _ = guest.socket.wire_mut().finish();
        guest.socket.unwatch(&network.poller);
        for address in &guest.addresses {
            if network.routes.get(address) == Some(Route::Guest(index)) {
                network.routes.remove(address);
            }
        }
    }
}
