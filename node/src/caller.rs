//! Many connections to nodes, for a tool that plays clients: it sends frames and gets the answers.

use crate::net::framing::{FrameReader, Outgoing};
use crate::net::stream::try_io;
use mio::net::TcpStream;
use mio::{Events, Interest, Poll, Token};
use std::io::{self, ErrorKind, Read};
use std::net::SocketAddr;
use std::time::{Duration, Instant};

/// The longest answer.
const LONGEST: usize = 1 << 30;
const CHUNK: usize = 64 << 10;
/// How long to wait before a connection that broke is made again.
const PATIENCE: Duration = Duration::from_millis(20);

struct Connection {
    to: SocketAddr,
    stream: Option<TcpStream>,
    reader: FrameReader,
    outgoing: Outgoing,
    is_dirty: bool,
    /// No attempt to connect before that.
    retries: Instant,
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
    pub fn add(&mut self, to: SocketAddr) -> usize {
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
        let stream = std::net::TcpStream::connect(connection.to)?;
        stream.set_nodelay(true)?;
        stream.set_nonblocking(true)?;
        let mut stream = TcpStream::from_std(stream);
        let both = Interest::READABLE | Interest::WRITABLE;
        self.poll
            .registry()
            .register(&mut stream, Token(index), both)?;
        connection.stream = Some(stream);
        (connection.reader, connection.outgoing) = Default::default();
        Ok(())
    }

    /// Sends what waits, and hands over the answers that come until then, with the numbers of their connections.
    pub fn wait(
        &mut self,
        timeout: Duration,
        mut hand: impl FnMut(usize, &[u8]),
    ) -> io::Result<()> {
        for index in std::mem::take(&mut self.dirty) {
            self.connections[index].is_dirty = false;
            self.write(index);
        }
        match self.poll.poll(&mut self.events, Some(timeout)) {
            Err(error) if error.kind() != ErrorKind::Interrupted => return Err(error),
            _ => {}
        }
        let happened = self
            .events
            .iter()
            .map(|event| (event.token().0, event.is_writable()));
        for (index, is_writable) in happened.collect::<Vec<_>>() {
            if is_writable {
                self.write(index);
            }
            self.read(index, &mut hand);
        }
        Ok(())
    }

    fn write(&mut self, index: usize) {
        let connection = &mut self.connections[index];
        if let Some(socket) = &mut connection.stream
            && connection.outgoing.write_to(socket).is_err()
        {
            connection.stream = None;
        }
    }

    fn read(&mut self, index: usize, hand: &mut impl FnMut(usize, &[u8])) {
        let Connection { stream, reader, .. } = &mut self.connections[index];
        while let Some(socket) = stream {
            let is_broken = match try_io(|| socket.read(&mut self.buffer)) {
                None => return,
                Some(Ok(count)) if count > 0 => {
                    let bytes = &self.buffer[..count];
                    reader
                        .feed(bytes, LONGEST, |frame| hand(index, frame))
                        .is_err()
                }
                Some(_) => true,
            };
            if is_broken {
                *stream = None;
            }
        }
    }
}
