//! Many clients of one server, in one thread.

use super::bench::{BenchArgs, Measured, PATIENCE, histogram, now};
use crate::exit::{Code, Failed};
use mio::net::TcpStream;
use mio::{Events, Interest, Poll, Token};
use pasc_load::{Client, Load, Talk};
use std::io::{self, ErrorKind, Read, Write};
use std::time::{Duration, Instant};

/// How much is read at once.
const PIECE: usize = 64 << 10;
/// How often to look at the time while nothing happens.
const LONGEST_WAIT: Duration = Duration::from_millis(100);

/// A client and its connection.
struct One {
    stream: TcpStream,
    client: Client,
    /// What was not written yet.
    out: Vec<u8>,
    /// What has arrived and was not checked yet.
    received: Vec<u8>,
    /// When its current requests were due.
    since: u64,
}

impl One {
    fn connect(args: &BenchArgs, load: &Load, number: u16) -> io::Result<One> {
        let keys = usize::from(args.keys.max(args.pipeline));
        let (size, writes) = (args.size as usize, u64::from(args.writes));
        let client = Client::new(load, u64::from(number), keys, size, writes);
        let mut talk = Talk::new(load, client);
        talk.fill(PATIENCE)?;
        let (stream, client) = talk.into_parts().ok_or(ErrorKind::NotConnected)?;
        stream.set_nonblocking(true)?;
        let stream = TcpStream::from_std(stream);
        Ok(One {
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

pub(super) fn measure(args: &BenchArgs, load: &Load) -> Result<Measured, Failed> {
    let broken = |error: io::Error| Failed::new(Code::Io, format!("{}: {error}", load.address));
    let crowd: io::Result<Vec<One>> = (0..args.clients)
        .map(|number| One::connect(args, load, number))
        .collect();
    let mut crowd = crowd.map_err(broken)?;
    let mut poll = Poll::new().map_err(broken)?;
    for (index, one) in crowd.iter_mut().enumerate() {
        let both = Interest::READABLE | Interest::WRITABLE;
        poll.registry()
            .register(&mut one.stream, Token(index), both)
            .map_err(broken)?;
    }
    let (mut events, mut piece) = (Events::with_capacity(crowd.len()), vec![0; PIECE]);
    let mut latencies = histogram()?;
    let mut wrong = None;
    let (origin, began) = (now(), Instant::now());
    let time = || origin + began.elapsed().as_micros() as u64;
    let start = origin + args.warmup.0;
    let end = start + args.time.0;
    // When the next requests are due, if there is a rate.
    let mut planned = origin;
    let between = args
        .rate
        .map(|rate| u64::from(args.pipeline) * 1_000_000 / u64::from(rate));
    let mut free: Vec<usize> = (0..crowd.len()).collect();
    while wrong.is_none() {
        let current = time();
        let is_late = current >= end + PATIENCE.as_micros() as u64;
        if current >= end && (free.len() == crowd.len() || is_late) {
            break;
        }
        while current < end
            && (between.is_none() || planned <= current)
            && let Some(index) = free.pop()
        {
            let one = &mut crowd[index];
            one.since = between.map_or(current, |_| planned);
            planned += between.unwrap_or(0);
            (0..args.pipeline).for_each(|_| one.client.ask(&mut one.out));
            one.write().map_err(broken)?;
        }
        let next = if between.is_some() && !free.is_empty() {
            planned
        } else {
            end
        };
        let wait = Duration::from_micros(next.saturating_sub(current)).min(LONGEST_WAIT);
        match poll.poll(&mut events, Some(wait)) {
            Err(error) if error.kind() != ErrorKind::Interrupted => return Err(broken(error)),
            _ => {}
        }
        for event in &events {
            let Token(index) = event.token();
            let one = &mut crowd[index];
            one.write()
                .and_then(|()| one.read(&mut piece))
                .map_err(broken)?;
            let current = time();
            match one.check() {
                Ok(0) => continue,
                Ok(answers) if (start..end).contains(&current) => {
                    latencies.saturating_record_n((current - one.since).max(1), answers);
                }
                Ok(_) => {}
                Err(text) => wrong = Some(text),
            }
            if one.client.waiting() == 0 {
                free.push(index);
            }
        }
    }
    let clients = u64::from(args.clients);
    Ok(Measured {
        clients,
        latencies,
        wrong,
        undecided: None,
    })
}
