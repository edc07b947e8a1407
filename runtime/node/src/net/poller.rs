//! Waits for events, and queues the sockets that need reading or writing.
//!
//! Events are edge-triggered, so a socket that may have more to read must be queued again. Clients and guests share the
//! queues, so that neither can starve the other.
//!
//! A flipped bit can lose an event, or an entry of a queue, and the socket would then wait for ever. So each second, the
//! system reports the state of some sockets afresh.

use super::Wire;
use super::stream::keep_alive;
use mio::event::{self, Event};
use mio::{Events, Interest, Poll, Token, Waker};
use nix::libc::{EBADF, EEXIST, ENOENT, EPERM};
use pasc_core::logbook::Logbook;
use pasc_core::system::Level;
use pasc_host::guard::Damaged;
use slab::Slab;
use std::cell::Cell;
use std::collections::VecDeque;
use std::io;
use std::mem::{replace, take};
use std::sync::Arc;
use std::time::Duration;

const WAKER: Token = Token(usize::MAX);
/// The time between two keepalive probes. A client that has vanished is closed after four times as long.
const KEEPALIVE: Duration = Duration::from_secs(15);

/// How many sockets of one kind are watched afresh each second.
const REFRESHED: usize = 256;

/// The sockets whose turn it is in this second. Fails if the table has lost some, which would stay open and never be served.
pub(crate) fn due_for_refresh<T>(
    all: &mut Slab<T>,
    second: u64,
) -> Result<impl Iterator<Item = (usize, &mut T)>, Damaged> {
    if (0..all.capacity()).filter(|key| all.contains(*key)).count() != all.len() {
        return Err(Damaged("the table of connections"));
    }
    let rounds = all.len().div_ceil(REFRESHED).max(1) as u64;
    let due = all.iter_mut().skip((second % rounds) as usize * REFRESHED);
    Ok(due.take(REFRESHED))
}

/// Which part owns a socket, and the socket's index there.
#[derive(Clone, Copy)]
pub(crate) enum Source {
    Listener(usize),
    Link(usize),
    Client(usize),
    Guest(usize),
    Handshake(usize),
}

impl Source {
    const KINDS: usize = 5;
    /// Greater indexes do not fit into a token.
    pub(crate) const MAX_INDEXES: usize = usize::MAX / Source::KINDS;

    /// The socket that an event is about. The waker has none.
    pub(crate) fn of(event: &Event) -> Option<Source> {
        let Token(token) = event.token();
        let kind = match token % Source::KINDS {
            0 => Source::Listener,
            1 => Source::Link,
            2 => Source::Client,
            3 => Source::Guest,
            _ => Source::Handshake,
        };
        (event.token() != WAKER).then(|| kind(token / Source::KINDS))
    }

    fn interest(self) -> Interest {
        match self {
            Source::Listener(_) => Interest::READABLE,
            _ => Interest::READABLE | Interest::WRITABLE,
        }
    }

    fn token(self) -> Token {
        let (kind, index) = match self {
            Source::Listener(index) => (0, index),
            Source::Link(index) => (1, index),
            Source::Client(index) => (2, index),
            Source::Guest(index) => (3, index),
            Source::Handshake(index) => (4, index),
        };
        Token(Source::KINDS * index + kind)
    }
}

pub(crate) struct Poller {
    poll: Poll,
    waker: Arc<Waker>,
    reads: VecDeque<Source>,
    writes: Vec<Source>,
    has_lost_socket: Cell<bool>,
}

impl Poller {
    pub(crate) fn new() -> io::Result<Poller> {
        let poll = Poll::new()?;
        Ok(Poller {
            waker: Arc::new(Waker::new(poll.registry(), WAKER)?),
            poll,
            reads: VecDeque::new(),
            writes: Vec::new(),
            has_lost_socket: Cell::new(false),
        })
    }

    /// Lets other threads end a [`Poller::wait`].
    pub(crate) fn waker(&self) -> Arc<Waker> {
        self.waker.clone()
    }

    pub(crate) fn watch(&self, socket: &mut impl event::Source, source: Source) -> io::Result<()> {
        let registry = self.poll.registry();
        let watched = registry.register(socket, source.token(), source.interest());
        let error = watched.as_ref().err().and_then(io::Error::raw_os_error);
        if let Some(EBADF | EEXIST | EPERM) = error {
            self.has_lost_socket.set(true);
        }
        watched
    }

    /// Fails once the system has refused a descriptor as not that of a new socket. The real one is then still open, and its
    /// other side would wait forever.
    pub(crate) fn check(&self) -> Result<(), Damaged> {
        match self.has_lost_socket.get() {
            true => Err(Damaged("the descriptor of a socket")),
            false => Ok(()),
        }
    }

    /// Makes the next wait report whether a watched socket is ready, even if an earlier one has.
    pub(crate) fn refresh(
        &self,
        socket: &mut impl event::Source,
        source: Source,
    ) -> Result<(), Damaged> {
        let registry = self.poll.registry();
        let refreshed = registry.reregister(socket, source.token(), source.interest());
        match refreshed.map_err(|error| error.raw_os_error()) {
            Err(Some(EBADF | ENOENT | EPERM)) => Err(Damaged("the descriptor of a socket")),
            _ => Ok(()),
        }
    }

    pub(crate) fn refresh_wire(&self, wire: &mut Wire, source: Source) -> Result<(), Damaged> {
        self.refresh(wire.tcp_mut(), source)
    }

    pub(crate) fn watch_wire(&self, wire: &mut Wire, source: Source) -> io::Result<()> {
        if !wire.owns_descriptor() {
            self.has_lost_socket.set(true);
            return Err(io::Error::from_raw_os_error(EEXIST));
        }
        self.watch(wire.tcp_mut(), source)
    }

    /// Stops watching a connection. Dropping the result closes it, which ends the watch even after an error.
    pub(crate) fn unwatch(&self, mut wire: Wire) -> Option<Wire> {
        self.poll.registry().deregister(wire.tcp_mut()).ok()?;
        Some(wire)
    }

    pub(crate) fn wait(&mut self, events: &mut Events, timeout: Duration) -> io::Result<()> {
        self.poll.poll(events, Some(timeout))
    }

    pub(crate) fn queued_reads(&self) -> usize {
        self.reads.len()
    }

    pub(crate) fn next_read(&mut self) -> Option<Source> {
        self.reads.pop_front()
    }

    pub(crate) fn has_queued_writes(&self) -> bool {
        !self.writes.is_empty()
    }

    pub(crate) fn take_writes(&mut self) -> Vec<Source> {
        take(&mut self.writes)
    }
}

/// A connection that the node has accepted. It is in each queue of the poller at most once for each refresh.
pub(crate) struct Socket {
    wire: Wire,
    source: Source,
    is_read_queued: bool,
    is_write_queued: bool,
    /// Whether the other side has sent everything.
    is_ending: bool,
}

impl Socket {
    /// Starts to watch a connection, or logs why that is impossible.
    pub(crate) fn new(
        mut wire: Wire,
        source: Source,
        poller: &Poller,
        log: &Logbook,
    ) -> Option<Socket> {
        // These fail only if the connection is already broken, which the first read shows.
        let _ = wire.tcp().set_nodelay(true);
        let _ = keep_alive(wire.tcp(), KEEPALIVE);
        if let Err(error) = poller.watch_wire(&mut wire, source) {
            let text = format!("a connection cannot be watched: {error}");
            log.frequent(Level::Warning, &text);
            return None;
        }
        Some(Socket {
            wire,
            source,
            is_read_queued: false,
            is_write_queued: false,
            is_ending: false,
        })
    }

    pub(crate) fn wire(&self) -> &Wire {
        &self.wire
    }

    pub(crate) fn wire_mut(&mut self) -> &mut Wire {
        &mut self.wire
    }

    pub(crate) fn is_ending(&self) -> bool {
        self.is_ending
    }

    /// Remembers if an event says that the other side has sent everything.
    pub(crate) fn note_end(&mut self, event: &Event) {
        self.is_ending |= event.is_read_closed() || event.is_error();
    }

    /// Queues the read and the write that an event allows.
    pub(crate) fn handle_event(&mut self, event: &Event, poller: &mut Poller) {
        self.note_end(event);
        if event.is_readable() || self.is_ending {
            self.queue_read(poller);
        }
        if event.is_writable() {
            self.queue_write(poller);
        }
    }

    pub(crate) fn queue_read(&mut self, poller: &mut Poller) {
        if !replace(&mut self.is_read_queued, true) {
            poller.reads.push_back(self.source);
        }
    }

    pub(crate) fn queue_write(&mut self, poller: &mut Poller) {
        if !replace(&mut self.is_write_queued, true) {
            poller.writes.push(self.source);
        }
    }

    /// Must follow when [`Poller::next_read`] has returned this socket.
    pub(crate) fn begin_read(&mut self) {
        self.is_read_queued = false;
    }

    /// Queues another read if the last one filled its buffer, or if the end of the stream is still to be read.
    pub(crate) fn finish_read(&mut self, filled_buffer: bool, poller: &mut Poller) {
        if filled_buffer || self.is_ending || self.wire.has_ended() {
            self.queue_read(poller);
        }
    }

    /// Must follow when [`Poller::take_writes`] has returned this socket.
    pub(crate) fn begin_write(&mut self) {
        self.is_write_queued = false;
    }

    /// Forgets what is queued, and has the system report what there is to do. `source` is where its owner really keeps the socket;
    /// if a fault has changed the saved one, no event has arrived since.
    pub(crate) fn refresh(&mut self, source: Source, poller: &Poller) -> Result<(), Damaged> {
        self.source = source;
        (self.is_read_queued, self.is_write_queued) = (false, false);
        poller.refresh_wire(&mut self.wire, self.source)
    }

    /// See [`Poller::unwatch`].
    pub(crate) fn unwatch(self, poller: &Poller) -> Option<Wire> {
        poller.unwatch(self.wire)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::Write;
    use std::net::{TcpListener, TcpStream};

    #[test]
    fn a_connection_with_the_descriptor_of_a_socket_in_use_is_damage() -> io::Result<()> {
        let listener = TcpListener::bind("127.0.0.1:0")?;
        let tcp = mio::net::TcpStream::connect(listener.local_addr()?)?;
        let (poller, claim) = (Poller::new()?, crate::Claim::of_socket(&tcp)?);
        let mut wire = Wire::new(tcp, None);
        assert!(poller.watch_wire(&mut wire, Source::Client(0)).is_err());
        assert!(poller.check().is_err());
        drop(claim);
        let mut wire = Wire::new(wire.into_parts().0, None);
        poller.watch_wire(&mut wire, Source::Client(0))
    }

    #[test]
    fn a_refresh_brings_back_a_read_that_was_lost() -> io::Result<()> {
        let listener = TcpListener::bind("127.0.0.1:0")?;
        let mut client = TcpStream::connect(listener.local_addr()?)?;
        client.write_all(b"request")?;
        let (accepted, _) = listener.accept()?;
        accepted.peek(&mut [0])?;
        let wire = Wire::new(mio::net::TcpStream::from_std(accepted), None);
        let (mut poller, log) = (Poller::new()?, Logbook::new(crate::system::offline()));
        let mut socket =
            Socket::new(wire, Source::Client(0), &poller, &log).expect("it is watched");
        let mut events = Events::with_capacity(8);
        let mut reads_after_turn = |socket: &mut Socket, poller: &mut Poller| {
            poller.wait(&mut events, Duration::ZERO)?;
            events
                .iter()
                .for_each(|event| socket.handle_event(event, poller));
            io::Result::Ok(take(&mut poller.reads).len())
        };
        assert_eq!(reads_after_turn(&mut socket, &mut poller)?, 1);
        assert_eq!(reads_after_turn(&mut socket, &mut poller)?, 0);
        socket.source = Source::Link(0);
        socket.refresh(Source::Client(0), &poller)?;
        assert_eq!(reads_after_turn(&mut socket, &mut poller)?, 1);
        assert!(
            events
                .iter()
                .all(|it| it.token() == Source::Client(0).token())
        );
        Ok(())
    }

    #[test]
    fn every_socket_gets_its_refresh() {
        let mut all: Slab<usize> = (0..1000).enumerate().collect();
        let due = |second| {
            Vec::from_iter(
                due_for_refresh(&mut all, second)
                    .expect("it is intact")
                    .map(|(_, it)| *it),
            )
        };
        let refreshed = (7..11).flat_map(due);
        let mut refreshed = Vec::from_iter(refreshed);
        refreshed.sort_unstable();
        assert!(refreshed.into_iter().eq(0..1000));
    }
}
