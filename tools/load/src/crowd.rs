//! Many clients of one server, in one thread.

use crate::client::{Client, Load};
use crate::pace::{Measured, PATIENCE, Pace, Stopwatch};
use crate::talk::Talk;
use mio::net::TcpStream;
use mio::{Events, Interest, Poll, Token};
use std::io::{self, ErrorKind, Read, Write};

/// How much is read at once.
const PIECE: usize = 64 << 10;

/// A client and its connection.
struct Connection {
    stream: TcpStream,
    client: Client,
    /// What was not written yet.
    out: Vec<u8>,
    /// What has arrived and was not checked yet.
    received: Vec<u8>,
    /// When its current requests were due.
    since: u64,
}

impl Connection {
    fn open(crowd: &Crowd, load: &Load, number: u16) -> io::Result<Connection> {
        let keys = usize::from(crowd.keys.max(crowd.pipeline));
        let client = Client::new(load, number.into(), keys, crowd.size, crowd.writes.into());
        let mut talk = Talk::new(load, client);
        talk.fill(PATIENCE)?;
        let (stream, client) = talk.into_parts().ok_or(ErrorKind::NotConnected)?;
        stream.set_nonblocking(true)?;
        let stream = TcpStream::from_std(stream);
        Ok(Connection {
            stream,
            client,
            out: Vec::new(),
            received: Vec::new(),
            since: 0,
        })
    }

    /// Writes as much as the server takes.
    fn write(&mut self) -> io::Result<()> {
        while !self.out.is_empty() {
            match self.stream.write(&self.out) {
                Ok(count) => drop(self.out.drain(..count)),
                Err(error) if error.kind() == ErrorKind::WouldBlock => break,
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    /// Reads whatever has arrived.
    fn read(&mut self, piece: &mut [u8]) -> io::Result<()> {
        loop {
            match self.stream.read(piece) {
                Ok(0) => return Err(ErrorKind::UnexpectedEof.into()),
                Ok(count) => self.received.extend_from_slice(&piece[..count]),
                Err(error) if error.kind() == ErrorKind::WouldBlock => return Ok(()),
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
    }

    /// Checks whatever has arrived. Returns the number of answers.
    fn check(&mut self) -> Result<u64, String> {
        let (mut at, mut answers) = (0, 0);
        while at < self.received.len()
            && let Some(length) = self.client.hear(&self.received[at..])?
        {
            at += length;
            answers += 1;
        }
        self.received.drain(..at);
        Ok(answers)
    }
}

/// Clients of one protocol, each with its own connection and keys.
pub struct Crowd {
    /// The number of clients.
    pub clients: u16,
    /// The number of requests that a client sends at once.
    pub pipeline: u16,
    /// The number of keys of each client.
    pub keys: u16,
    /// The percentage of requests that write.
    pub writes: u8,
    /// The length of values.
    pub size: usize,
}

impl Crowd {
    /// Writes all keys, then measures until the time is up or an answer is wrong.
    pub fn measure(&self, load: &Load, pace: Pace) -> io::Result<Measured> {
        let connections = (0..self.clients).map(|number| Connection::open(self, load, number));
        let mut connections = connections.collect::<io::Result<Vec<_>>>()?;
        let mut poll = Poll::new()?;
        for (index, Connection { stream, .. }) in connections.iter_mut().enumerate() {
            let both = Interest::READABLE | Interest::WRITABLE;
            poll.registry().register(stream, Token(index), both)?;
        }
        let (mut events, mut piece) = (Events::with_capacity(connections.len()), vec![0; PIECE]);
        let mut free: Vec<usize> = (0..connections.len()).collect();
        let mut watch = Stopwatch::start(pace, self.pipeline.into())?;
        let mut wrong = None;
        while wrong.is_none() {
            let now = watch.now();
            if watch.is_over(now, free.len() == connections.len()) {
                break;
            }
            while let Some(&index) = free.last()
                && let Some(due) = watch.take_due(now)
            {
                free.pop();
                let connection = &mut connections[index];
                connection.since = due;
                (0..self.pipeline).for_each(|_| connection.client.ask(&mut connection.out));
                connection.write()?;
            }
            let timeout = watch.timeout(now, watch.end, !free.is_empty());
            match poll.poll(&mut events, Some(timeout)) {
                Err(error) if error.kind() != ErrorKind::Interrupted => return Err(error),
                _ => {}
            }
            for Token(index) in events.iter().map(|event| event.token()) {
                let connection = &mut connections[index];
                connection.write()?;
                connection.read(&mut piece)?;
                let now = watch.now();
                match connection.check() {
                    Ok(0) => continue,
                    Ok(answers) => watch.record(now, now - connection.since, answers),
                    Err(text) => wrong = Some(text),
                }
                if connection.client.waiting() == 0 {
                    free.push(index);
                }
            }
        }
        Ok(Measured {
            clients: self.clients.into(),
            latencies: watch.latencies,
            wrong,
            undecided: None,
        })
    }
}
