//! The client of a run. It gives every write a new key, remembers which writes were acknowledged, and checks every answer.

use super::campaign::PATIENCE;
use super::cluster::{CLIENT_PORT, NODE_PORT, Server};
use super::report::Outcome;
use super::slots::Slot;
use pasc_vm::seeded::mix;
use std::collections::BTreeSet;
use std::io::{self, BufRead, BufReader, ErrorKind, Read, Write};
use std::net::{Ipv4Addr, TcpStream};
use std::time::{Duration, Instant};

/// A run that has waited this long for an answer lets another one start, if its nodes are idle.
pub(super) const SHORT_WAIT: Duration = Duration::from_secs(1);
/// After a fault, the client first gives up on a connection after this long. The time doubles with each silence.
const FIRST_TIMEOUT: Duration = Duration::from_secs(2);
const LONGEST_ANSWER: u64 = 1 << 20;
/// How much of a wrong answer is reported.
const QUOTED_BYTES: usize = 80;

/// A request got no answer.
#[derive(Debug)]
pub(super) struct Interrupted;

impl From<io::Error> for Interrupted {
    fn from(_: io::Error) -> Interrupted {
        Interrupted
    }
}

pub(super) struct Client<'r> {
    pub(super) slot: &'r Slot<'r>,
    connections: Vec<Option<BufReader<TcpStream>>>,
    timeout: Duration,
    sent: u64,
    pub(super) acknowledged: BTreeSet<u64>,
    is_http: bool,
    /// Only a digest protects HTTP in the buffers of a socket, so the member that is about to be hit gets no writes.
    pub(super) spares_first: bool,
    /// The worst that has happened so far.
    pub(super) outcome: Outcome,
    pub(super) detail: String,
}

/// `KEY=VALUE`; values differ in length.
fn entry(key: u64) -> String {
    let word = mix(key);
    format!(
        "{key}={}",
        format!("{word:016x}").repeat(1 + word as usize % 3)
    )
}

fn connect(port: u16) -> io::Result<TcpStream> {
    let stream = TcpStream::connect_timeout(&(Ipv4Addr::LOCALHOST, port).into(), FIRST_TIMEOUT)?;
    stream.set_nodelay(true)?;
    stream.set_read_timeout(Some(SHORT_WAIT))?;
    Ok(stream)
}

fn quote(bytes: &[u8]) -> String {
    format!(
        "`{}`",
        bytes[..bytes.len().min(QUOTED_BYTES)].escape_ascii()
    )
}

impl<'r> Client<'r> {
    pub(super) fn new(server: &Server, slot: &'r Slot) -> Client<'r> {
        Client {
            slot,
            connections: (0..server.settings.nodes()).map(|_| None).collect(),
            timeout: FIRST_TIMEOUT,
            sent: server.writes.last().copied().unwrap_or(0),
            acknowledged: server.writes.clone(),
            is_http: server.settings.is_service,
            spares_first: server.settings.is_service,
            outcome: Outcome::NoEffect,
            detail: String::new(),
        }
    }

    pub(super) fn note(&mut self, outcome: Outcome, detail: impl Into<String>) {
        if outcome > self.outcome {
            (self.outcome, self.detail) = (outcome, detail.into());
        }
    }

    pub(super) fn disconnect(&mut self, node: usize) {
        self.connections[node] = None;
    }

    /// Whether a node has closed the connection, or does so within a moment.
    pub(super) fn is_closed(&self, node: usize) -> bool {
        self.connections[node].as_ref().is_none_or(|connection| {
            let peeked = connection.get_ref().peek(&mut [0]);
            !peeked.is_err_and(|error| error.kind() == ErrorKind::WouldBlock)
        })
    }

    /// Sends a line, and returns the line that answers it. A connection that fails is closed.
    pub(super) fn ask(&mut self, node: usize, request: &str) -> Result<Vec<u8>, Interrupted> {
        if self.is_http {
            let body = self.fetch(
                CLIENT_PORT + node as u16,
                "POST /Line",
                &format!("{{\"line\": \"{request}\"}}"),
            )?;
            return Ok(body
                .split_once("\"line\": \"")
                .map_or(body.as_str(), |it| it.1.trim_end_matches("\"}}\n"))
                .into());
        }
        let mut connection = match self.connections[node].take() {
            Some(connection) => connection,
            None => BufReader::new(connect(CLIENT_PORT + node as u16)?),
        };
        connection
            .get_mut()
            .write_all(format!("{request}\n").as_bytes())?;
        let (since, mut answer) = (Instant::now(), Vec::new());
        while let Err(error) = (&mut connection)
            .take(LONGEST_ANSWER)
            .read_until(b'\n', &mut answer)
        {
            if error.kind() != ErrorKind::WouldBlock {
                return Err(Interrupted);
            }
            self.keep_waiting(since.elapsed())?;
        }
        answer.pop_if(|last| *last == b'\n').ok_or(Interrupted)?;
        self.connections[node] = Some(connection);
        Ok(answer)
    }

    /// Gives up on a request that has gone unanswered for too long.
    fn keep_waiting(&mut self, silence: Duration) -> Result<(), Interrupted> {
        self.slot.release_if_idle();
        if silence <= self.timeout {
            return Ok(());
        }
        self.timeout = (2 * self.timeout).min(PATIENCE / 3);
        Err(Interrupted)
    }

    /// The body of a response with the status 200.
    fn fetch(&mut self, port: u16, request: &str, body: &str) -> Result<String, Interrupted> {
        let (mut stream, since, mut response) = (connect(port)?, Instant::now(), Vec::new());
        let headers = format!(
            "Host: localhost\r\nConnection: close\r\nContent-Length: {}",
            body.len()
        );
        stream.write_all(format!("{request} HTTP/1.1\r\n{headers}\r\n\r\n{body}").as_bytes())?;
        while let Err(error) = (&stream).take(LONGEST_ANSWER).read_to_end(&mut response) {
            if error.kind() != ErrorKind::WouldBlock {
                return Err(Interrupted);
            }
            // A service may first have to elect a leader.
            self.keep_waiting(since.elapsed().saturating_sub(FIRST_TIMEOUT))?;
        }
        let response = String::from_utf8_lossy(&response);
        Ok(response
            .strip_prefix("HTTP/1.1 200")
            .and_then(|it| it.split_once("\r\n\r\n"))
            .ok_or(Interrupted)?
            .1
            .to_owned())
    }

    /// Whether the first node says so.
    pub(super) fn is_ready(&mut self) -> bool {
        self.fetch(NODE_PORT, "GET /ready", "").is_ok()
    }

    fn note_garbled(&mut self, node: usize, request: &str, answer: &[u8]) {
        self.disconnect(node);
        self.note(
            Outcome::Garbled,
            format!("{request} was answered with {}", quote(answer)),
        );
    }

    /// Writes a new key. In a cluster, the first node and one of its peers take turns.
    pub(super) fn write(&mut self) -> Result<(), Interrupted> {
        self.sent += 1;
        let (key, writers) = (self.sent, self.connections.len().min(2));
        let node = if self.spares_first {
            1
        } else {
            self.acknowledged.len() % writers
        };
        let answer = self.ask(node, &entry(key))?;
        if answer == format!("stored {key}").as_bytes() {
            self.acknowledged.insert(key);
        } else {
            self.note_garbled(node, &format!("write {key}"), &answer);
        }
        Ok(())
    }

    /// Checks that a node has every acknowledged write, and nothing that was never written.
    pub(super) fn check(&mut self, node: usize) -> Result<(), Interrupted> {
        let answer = self.ask(node, "?")?;
        let mut words = answer.split(|byte| *byte == b' ');
        if words.next() != Some(b"entries") {
            self.note_garbled(node, "a read", &answer);
            return Ok(());
        }
        let mut missing = self.acknowledged.clone();
        for word in words {
            let key = String::from_utf8_lossy(word)
                .split('=')
                .next()
                .and_then(|key| key.parse().ok());
            match key.filter(|key| *key <= self.sent && entry(*key).as_bytes() == word) {
                Some(key) => _ = missing.remove(&key),
                None => {
                    self.note(Outcome::Wrong, format!("a read returned {}", quote(word)));
                    return Ok(());
                }
            }
        }
        if let Some(first) = missing.first() {
            let (count, all) = (missing.len(), self.acknowledged.len());
            let text =
                format!("{count} of {all} acknowledged writes are missing, first write {first}");
            self.note(Outcome::Lost, text);
        }
        Ok(())
    }

    /// Asks the first node for its metrics, and ignores them.
    pub(super) fn fetch_metrics(&mut self) -> Result<(), Interrupted> {
        let mut stream = connect(NODE_PORT)?;
        stream.write_all(b"GET /metrics HTTP/1.1\r\nHost: node\r\n\r\n")?;
        // A slow answer does not matter.
        let _ = io::copy(&mut stream.take(LONGEST_ANSWER), &mut io::sink());
        Ok(())
    }
}
