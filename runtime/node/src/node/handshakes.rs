//! The accepted connections whose TLS handshake has not finished. No other part, and no process, knows of them yet.
//!
//! Anybody can start a handshake, so their number, their duration and their share of the loop's time are all bounded.
//! They do not wait for the disk, so that an administrator still gets the status when it hangs.

use crate::net::stream::try_io;
use crate::net::{Poller, Source, Wire};
use crate::tls::{Credentials, HANDSHAKE_TIME, is_refusal};
use mio::net::TcpStream;
use pasc_core::logbook::Logbook;
use std::collections::{BTreeMap, VecDeque};
use std::io::{self, ErrorKind};
use std::time::Instant;

/// Beyond this many, a new handshake replaces the oldest.
const MAX_HANDSHAKES: usize = 4096;

struct Handshake {
    wire: Wire,
    listener: usize,
    /// For the log. A socket forgets the other side's address when that resets it.
    whom: String,
    since: Instant,
    is_queued: bool,
}

pub(super) struct Handshakes {
    /// By a number that counts up, so the first is the oldest.
    all: BTreeMap<usize, Handshake>,
    last_number: usize,
    queue: VecDeque<usize>,
    log: Logbook,
}

impl Handshakes {
    pub(super) fn new(log: &Logbook) -> Handshakes {
        Handshakes {
            all: BTreeMap::new(),
            last_number: 0,
            queue: VecDeque::new(),
            log: log.clone(),
        }
    }

    pub(super) fn count(&self) -> usize {
        self.all.len()
    }

    pub(super) fn begin(
        &mut self,
        tcp: TcpStream,
        listener: usize,
        credentials: &Credentials,
        poller: &Poller,
    ) {
        if self.all.len() >= MAX_HANDSHAKES {
            self.evict_oldest();
        }
        // These fail only if the connection is already broken.
        let (Ok(from), Ok(to), Ok(())) = (tcp.peer_addr(), tcp.local_addr(), tcp.set_nodelay(true))
        else {
            return;
        };
        let whom = format!("{} on port {}", from.ip().to_canonical(), to.port());
        self.last_number = (self.last_number + 1) % Source::MAX_INDEXES;
        let watched = credentials.accept().and_then(|session| {
            let mut wire = Wire::new(tcp, Some(session));
            poller.watch_wire(&mut wire, Source::Handshake(self.last_number))?;
            Ok(wire)
        });
        match watched {
            Err(error) => self.log.refusal(&whom, &error.to_string()),
            Ok(wire) => {
                let handshake = Handshake {
                    wire,
                    listener,
                    whom,
                    since: Instant::now(),
                    is_queued: false,
                };
                self.all.insert(self.last_number, handshake);
            }
        }
    }

    pub(super) fn handle_event(&mut self, number: usize) {
        if let Some(handshake) = self.all.get_mut(&number)
            && !std::mem::replace(&mut handshake.is_queued, true)
        {
            self.queue.push_back(number);
        }
    }

    pub(super) fn has_queued(&self) -> bool {
        !self.queue.is_empty()
    }

    /// Continues the next queued handshake. If that succeeds, returns the connection and its listener.
    pub(super) fn step(&mut self, poller: &Poller) -> Option<(Wire, usize)> {
        let number = self.queue.pop_front()?;
        let handshake = self.all.get_mut(&number)?;
        handshake.is_queued = false;
        let result = try_io(|| handshake.wire.handshake())?;
        let handshake = self.all.remove(&number)?;
        match result {
            Ok(()) => return Some((poller.unwatch(handshake.wire)?, handshake.listener)),
            Err(error) if is_notable(&error) => {
                self.log.refusal(&handshake.whom, &error.to_string())
            }
            Err(_) => {}
        }
        None
    }

    /// Returns whether there was one.
    pub(super) fn evict_oldest(&mut self) -> bool {
        let oldest = self.all.pop_first();
        let why = "its TLS handshake had to make room for newer connections";
        let report = |(_, oldest): (_, Handshake)| self.log.refusal(&oldest.whom, why);
        oldest.map(report).is_some()
    }

    /// Closes the connections that have stalled.
    pub(super) fn tick(&mut self) {
        while let Some(oldest) = self.all.first_entry()
            && oldest.get().since.elapsed() > HANDSHAKE_TIME
        {
            let why = format!("its TLS handshake took more than {HANDSHAKE_TIME:?}");
            self.log.refusal(&oldest.remove().whom, &why);
        }
    }
}

/// A connection that just closes is usually a health check.
fn is_notable(error: &io::Error) -> bool {
    is_refusal(error) || error.kind() == ErrorKind::InvalidData
}
