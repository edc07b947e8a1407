//! Many connections to nodes, for a tool that plays clients: it sends frames and gets the answers.

use crate::endpoint::Endpoint;
use crate::net::Wire;
use crate::net::framing::{FrameReader, Outgoing};
use crate::net::stream::try_io;
use crate::peers::check_answer;
use crate::tls::{Session, is_refusal};
use mio::net::TcpStream;
use mio::{Events, Interest, Poll, Token};
use std::io::{self, ErrorKind, Read};
use std::time::{Duration, Instant};

/// The longest answer.
const LONGEST: usize = 1 << 30;
const CHUNK: usize = 64 << 10;
/// How long to wait before a connection that broke is made again.
const PATIENCE: Duration = Duration::from_millis(20);

struct Connection {
    to: Endpoint,
    stream: Option<Wire>,
    reader: FrameReader,
    outgoing: Outgoing,
    is_dirty: bool,
    /// No attempt to connect before that.
    retries: Instant,
}

impl Connection {
    /// Gives up the socket. Fails if trying again would not help.
    fn lose(&mut self, error: io::Error) -> io::Result<()> {
        let wire = self.stream.take();
        if is_refusal(&error) {
            let text = format!("{}: {error}", self.to.address());
            return Err(io::Error::new(error.kind(), text));
        }
        if wire.is_some_and(|wire| wire.session().is_some_and(Session::is_handshaking))
            && let Some(plain) = self.to.fall_back(&error)
        {
            self.to = plain;
        }
        Ok(())
    }
}

/// Connections that come back when they break.
pub struct Caller {
    poll: Poll,
    events: Events,
    connections: Vec<Connection>,
    dirty: Vec<usize>,
    buffer: Vec<u8>,
}

impl Caller {
    /// No connections yet.
    pub fn new() -> io::Result<Caller> {
        Ok(Caller {
            poll: Poll::new()?,
            events: Events::with_capacity(1024),
            connections: Vec::new(),
            dirty: Vec::new(),
            buffer: vec![0; CHUNK],
        })
    }

    /// Adds a connection to a node; its number. It is made when something is sent.
    pub fn add(&mut self, to: Endpoint) -> usize {
        self.connections.push(Connection {
            to,
            stream: None,
            reader: FrameReader::default(),
            outgoing: Outgoing::default(),
            is_dirty: false,
            retries: Instant::now(),
        });
        self.connections.len() - 1
    }

    /// Sends a frame. It is lost if nobody answers there.
    pub fn send(&mut self, index: usize, frame: &[u8]) {
        if self.connections[index].stream.is_none() && self.connect(index).is_err() {
            return;
        }
        let connection = &mut self.connections[index];
        connection.outgoing.push(frame);
        if !std::mem::replace(&mut connection.is_dirty, true) {
            self.dirty.push(index);
        }
    }

    fn connect(&mut self, index: usize) -> io::Result<()> {
        let connection = &mut self.connections[index];
        let now = Instant::now();
        if connection.retries > now {
            return Err(ErrorKind::WouldBlock.into());
        }
        connection.retries = now + PATIENCE;
        let stream = std::net::TcpStream::connect(connection.to.address())?;
        stream.set_nodelay(true)?;
        stream.set_nonblocking(true)?;
        let mut stream = TcpStream::from_std(stream);
        let both = Interest::READABLE | Interest::WRITABLE;
        self.poll
            .registry()
            .register(&mut stream, Token(index), both)?;
        connection.stream = Some(Wire::new(stream, connection.to.session()?));
        (connection.reader, connection.outgoing) = Default::default();
        Ok(())
    }

    /// Sends what waits, and hands over the answers that come until then, with the numbers of their connections.
    /// Fails if a node and this tool do not accept each other's certificates.
    pub fn wait(
        &mut self,
        timeout: Duration,
        mut hand: impl FnMut(usize, &[u8]),
    ) -> io::Result<()> {
        for index in std::mem::take(&mut self.dirty) {
            self.connections[index].is_dirty = false;
            self.write(index)?;
        }
        match self.poll.poll(&mut self.events, Some(timeout)) {
            Err(error) if error.kind() != ErrorKind::Interrupted => return Err(error),
            _ => {}
        }
        let happened = self.events.iter().map(|event| event.token().0);
        for index in happened.collect::<Vec<_>>() {
            // Reading comes first: it may finish the handshake, or find the reason for a refusal.
            if let Err(error) = self.read(index, &mut hand) {
                self.connections[index].lose(error)?;
            }
            self.write(index)?;
        }
        Ok(())
    }

    fn write(&mut self, index: usize) -> io::Result<()> {
        let connection = &mut self.connections[index];
        let wire = connection.stream.as_mut();
        match wire.map(|wire| connection.outgoing.write_to(wire)) {
            Some(Err(error)) => connection.lose(error),
            _ => Ok(()),
        }
    }

    fn read(&mut self, index: usize, hand: &mut impl FnMut(usize, &[u8])) -> io::Result<()> {
        let Connection { stream, reader, .. } = &mut self.connections[index];
        while let Some(wire) = stream
            && let Some(count) = try_io(|| wire.read(&mut self.buffer))
        {
            let (bytes, mut checked) = (&self.buffer[..count?], Ok(()));
            let fed = reader.feed(bytes, LONGEST, |frame| match check_answer(frame) {
                Ok(()) => hand(index, frame),
                refused => checked = refused,
            });
            checked?;
            if bytes.is_empty() || fed.is_err() {
                return Err(ErrorKind::ConnectionAborted.into());
            }
        }
        Ok(())
    }
}
