//! The connection over which this node sends frames to another one. It comes back when it breaks.
//!
//! Each attempt resolves the peer's name, connects and says `Hello`. Frames follow once the peer has answered. A peer that
//! has never answered may run an earlier release, so it gets them at once.

use crate::backlog::Backlog;
use crate::client::read;
use crate::exchange::{give_up_after, keep_alive};
use crate::guest::Guest;
use crate::outgoing::Flow;
use crate::setup::Peer;
use crate::signal::{LONGEST, Progress, Signal};
use mio::net::TcpStream;
use mio::{Interest, Registry, Token, Waker};
use pasc_host::guard::Damaged;
use std::hash::{Hash, Hasher};
use std::io::{self, Read};
use std::net::{SocketAddr, ToSocketAddrs};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, TryRecvError, channel};
use std::time::{Duration, Instant};

/// How long to wait before the next attempt to connect, at first and at most.
const PATIENCE: [Duration; 2] = [Duration::from_millis(10), Duration::from_secs(1)];

/// How long sent data may stay unacknowledged before the node reconnects. The system would resend lost packets less and
/// less often, and notice late that a broken network works again.
const SILENCE: Duration = Duration::from_secs(1);
/// The same for a peer that has never answered. It may only be pausing, and a reconnect would lose frames.
const LONG_SILENCE: Duration = Duration::from_secs(15);

enum State {
    /// The next attempt is due then.
    Down(Instant),
    Resolving(Receiver<io::Result<Vec<SocketAddr>>>),
    Connecting(TcpStream),
    Up(Connection),
}

struct Connection {
    stream: TcpStream,
    since: Instant,
    /// Signals in both directions.
    signals: Guest,
    is_sending: bool,
    is_welcome: bool,
}

pub(crate) struct Link {
    pub(crate) peer: Peer,
    /// The peer's host name and port, unless it has a fixed address.
    host: Option<String>,
    /// Where the peer was last found.
    addresses: Vec<SocketAddr>,
    /// Frames that tell the peer's processes which messages the processes here know.
    introductions: Vec<u8>,
    state: State,
    patience: Duration,
    pub(crate) attempt: u64,
    pub(crate) backlog: Backlog,
    /// Why the peer and this node refuse each other.
    pub(crate) refusal: Option<String>,
    /// Whether the log says that the connection is lost.
    pub(crate) is_missed: bool,
}

/// Covers what never changes.
impl Hash for Link {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        (
            &self.peer.name,
            self.peer.listen,
            &self.peer.processes,
            &self.host,
        )
            .hash(hasher);
        crc32fast::hash(&self.introductions).hash(hasher);
    }
}

impl Link {
    pub(crate) fn new(peer: Peer, host: Option<String>, introductions: Vec<u8>) -> Link {
        Link {
            peer,
            host,
            addresses: Vec::new(),
            introductions,
            state: State::Down(Instant::now()),
            patience: PATIENCE[0],
            attempt: 0,
            backlog: Backlog::new(),
            refusal: None,
            is_missed: false,
        }
    }

    /// The peer's address as the cluster file has it.
    pub(crate) fn place(&self) -> String {
        self.host
            .clone()
            .unwrap_or_else(|| self.peer.listen.to_string())
    }

    pub(crate) fn is_up(&self) -> bool {
        self.refusal.is_none()
            && matches!(&self.state, State::Up(connection) if connection.is_sending)
    }

    /// When to try to connect, if there is no connection.
    pub(crate) fn retries(&self) -> Option<Instant> {
        match self.state {
            State::Down(when) => Some(when),
            _ => None,
        }
    }

    /// Brings the next attempt forward to this time, at the latest.
    pub(crate) fn hurry(&mut self, latest: Instant) {
        if let State::Down(when) = &mut self.state {
            *when = latest.min(*when);
        }
    }

    /// Takes the next step towards a connection, if one is due. Fails if the peer's name does not resolve.
    pub(crate) fn reconnect(
        &mut self,
        registry: &Registry,
        token: Token,
        waker: &Arc<Waker>,
    ) -> io::Result<()> {
        let found = match (&self.state, &self.host) {
            (State::Down(when), _) if *when > Instant::now() => return Ok(()),
            (State::Down(_), None) => Ok(vec![self.peer.listen]),
            (State::Down(_), Some(host)) => {
                self.state = State::Resolving(resolve(host.clone(), waker.clone()));
                return Ok(());
            }
            (State::Resolving(answer), _) => match answer.try_recv() {
                Err(TryRecvError::Empty) => return Ok(()),
                answer => answer.map_err(io::Error::other).flatten(),
            },
            _ => return Ok(()),
        };
        // While the name service is down, the last addresses are the best guess.
        let resolved = found.map(|addresses| self.addresses = addresses);
        match self.connect(registry, token) {
            Ok(stream) => self.state = State::Connecting(stream),
            Err(_) => self.fail(),
        }
        resolved
    }

    fn connect(&mut self, registry: &Registry, token: Token) -> io::Result<TcpStream> {
        self.attempt += 1;
        let turn = (self.attempt as usize).checked_rem(self.addresses.len());
        let mut stream = TcpStream::connect(self.addresses[turn.ok_or(io::ErrorKind::NotFound)?])?;
        give_up_after(&stream, SILENCE)?;
        registry.register(&mut stream, token, Interest::READABLE | Interest::WRITABLE)?;
        Ok(stream)
    }

    /// Gives up the connection or the attempt.
    pub(crate) fn fail(&mut self) {
        if matches!(&self.state, State::Up(connection) if connection.since.elapsed() > PATIENCE[1])
        {
            self.patience = PATIENCE[0];
        }
        self.state = State::Down(Instant::now() + self.patience);
        self.patience = (2 * self.patience).min(PATIENCE[1]);
    }

    /// Returns true if the connection has just been made.
    pub(crate) fn settle(&mut self) -> io::Result<bool> {
        let State::Connecting(stream) = &self.state else {
            return Ok(false);
        };
        if let Some(error) = stream.take_error()? {
            return Err(error);
        }
        if stream.peer_addr().is_err() {
            return Ok(false);
        }
        stream.set_nodelay(true)?;
        keep_alive(stream, SILENCE)?;
        let since = Instant::now();
        if let State::Connecting(stream) = std::mem::replace(&mut self.state, State::Down(since)) {
            let signals = Guest::default();
            self.state = State::Up(Connection {
                stream,
                since,
                signals,
                is_sending: false,
                is_welcome: false,
            });
        }
        Ok(true)
    }

    pub(crate) fn greet(&mut self, hello: &Signal) {
        if let State::Up(connection) = &mut self.state {
            connection.signals.outgoing.push(&hello.to_frame());
        }
    }

    /// Starts to send frames, with or without a `Welcome`.
    pub(crate) fn start(
        &mut self,
        is_welcome: bool,
        progress: Option<Progress>,
    ) -> Result<(), Damaged> {
        let State::Up(connection) = &mut self.state else {
            return Ok(());
        };
        connection.is_welcome = is_welcome;
        // If the socket is broken, the next write says so.
        let _ = give_up_after(
            &connection.stream,
            if is_welcome { SILENCE } else { LONG_SILENCE },
        );
        if !std::mem::replace(&mut connection.is_sending, true) {
            let resume = Signal::Resume(self.backlog.resume(progress)?);
            connection.signals.outgoing.push(&self.introductions);
            connection.signals.outgoing.push(&resume.to_frame());
        }
        Ok(())
    }

    /// Appends the signals that have arrived. Fails if the connection has ended.
    pub(crate) fn receive(&mut self, arrived: &mut Vec<Signal>) -> io::Result<()> {
        let mut buffer = [0; 1024];
        while let State::Up(Connection {
            stream, signals, ..
        }) = &mut self.state
            && let Some(count) = read(|| stream.read(&mut buffer))
        {
            let bytes = &buffer[..count?];
            let mut is_intact = !bytes.is_empty();
            let taken = signals.take(bytes, LONGEST, |frame| match Signal::parse(frame) {
                Some(signal) => arrived.push(signal),
                // Answers to a sender that the peer has no link to also come this way.
                None => is_intact &= pasc_vm::frame::Frame::parse(frame).is_ok(),
            });
            if taken.is_err() || !is_intact {
                return Err(io::ErrorKind::ConnectionAborted.into());
            }
        }
        Ok(())
    }

    /// Sends what waits as far as the connection takes it.
    pub(crate) fn write(&mut self) -> io::Result<()> {
        if let State::Up(connection) = &mut self.state
            && connection
                .signals
                .outgoing
                .write_to(&mut connection.stream)?
                == Flow::Done
            && connection.is_sending
        {
            self.backlog.write_to(&mut connection.stream)?;
        }
        Ok(())
    }

    /// Does the chores of each second.
    pub(crate) fn tick(&mut self) -> Result<(), Damaged> {
        // A flipped bit must not postpone the next attempt for ever.
        self.hurry(Instant::now() + PATIENCE[1]);
        if let State::Up(Connection {
            is_sending: true,
            is_welcome: false,
            since,
            ..
        }) = self.state
            && since.elapsed() > SILENCE
        {
            // Earlier releases neither acknowledge nor refuse.
            self.backlog.acknowledge(u64::MAX)?;
            self.refusal = None;
        }
        self.backlog.audit()
    }
}

/// Looks a name up on a thread of its own, because that can take seconds.
fn resolve(host: String, waker: Arc<Waker>) -> Receiver<io::Result<Vec<SocketAddr>>> {
    let (sender, answer) = channel();
    // If the thread cannot start, the channel closes, and the attempt fails.
    let _ = std::thread::Builder::new().spawn(move || {
        let _ = sender.send(host.to_socket_addrs().map(Iterator::collect));
        let _ = waker.wake();
    });
    answer
}
