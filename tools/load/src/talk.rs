//! One client that waits for each answer.

use crate::client::{Client, Load};
use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::time::{Duration, Instant};

/// Requests that are sent at once.
const AT_ONCE: usize = 50;
/// A connection counts as lost if the server is silent for this long.
const SILENCE: Duration = Duration::from_secs(2);

/// What the server answered.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Reply {
    /// Exactly what it had to.
    Right,
    /// Something else; the text says what.
    Wrong(String),
    /// Nothing: the connection is lost.
    Lost,
}

impl From<io::Error> for Reply {
    fn from(_: io::Error) -> Reply {
        Reply::Lost
    }
}

pub(crate) fn open(address: &str) -> io::Result<TcpStream> {
    let stream = TcpStream::connect(address)?;
    stream.set_read_timeout(Some(SILENCE))?;
    stream.set_nodelay(true)?;
    Ok(stream)
}

/// A client on a blocking connection.
pub struct Talk {
    address: String,
    stream: Option<TcpStream>,
    client: Client,
}

impl Talk {
    /// Prepares the client for its server, without connecting yet.
    pub fn new(load: &Load, client: Client) -> Talk {
        let address = load.address_of(client.number).to_owned();
        Talk {
            address,
            stream: None,
            client,
        }
    }

    /// Connects; false if nobody answers.
    pub fn connect(&mut self) -> bool {
        self.stream = open(&self.address).ok();
        self.exchange(Client::begin) == Reply::Right
    }

    /// Writes all keys anew, as soon as the server answers.
    pub fn fill(&mut self, patience: Duration) -> io::Result<()> {
        let since = Instant::now();
        while !self.connect() {
            if since.elapsed() > patience {
                return Err(io::Error::other("the server does not answer"));
            }
            std::thread::sleep(Duration::from_millis(5));
        }
        self.client
            .keys
            .iter_mut()
            .for_each(|key| key.is_open = false);
        // A slow disk is no reason to give up yet.
        self.set_timeout(patience)?;
        let filled = self.for_all(|client, key, out| {
            client.create(key, out);
            client.write(key, out);
        });
        match filled {
            Reply::Right => self.set_timeout(SILENCE),
            Reply::Wrong(text) => Err(io::Error::other(text)),
            Reply::Lost => Err(io::Error::other("the connection was lost")),
        }
    }

    fn set_timeout(&self, timeout: Duration) -> io::Result<()> {
        let stream = self.stream.as_ref();
        stream.map_or(Ok(()), |stream| stream.set_read_timeout(Some(timeout)))
    }

    /// Reads and writes some keys.
    pub fn work(&mut self) -> Reply {
        self.exchange(|client, out| {
            client.next = client.random.below(client.keys.len() as u64) as usize;
            (0..AT_ONCE).for_each(|_| client.ask(out));
        })
    }

    /// Reads all keys.
    pub fn check(&mut self) -> Reply {
        self.for_all(Client::read)
    }

    fn for_all(&mut self, ask: impl Fn(&mut Client, usize, &mut Vec<u8>)) -> Reply {
        for first in (0..self.client.keys.len()).step_by(AT_ONCE) {
            let keys = first..self.client.keys.len().min(first + AT_ONCE);
            let reply = self.exchange(|client, out| keys.for_each(|key| ask(client, key, out)));
            if reply != Reply::Right {
                return reply;
            }
        }
        Reply::Right
    }

    /// Sends requests and waits for all answers.
    fn exchange(&mut self, ask: impl FnOnce(&mut Client, &mut Vec<u8>)) -> Reply {
        let Some(stream) = &mut self.stream else {
            return Reply::Lost;
        };
        let mut out = Vec::new();
        ask(&mut self.client, &mut out);
        let reply = converse(stream, &mut self.client, &out);
        if reply == Reply::Lost {
            self.stream = None;
        }
        reply
    }

    /// The connection and its client, for somebody else to go on with.
    pub(crate) fn into_parts(self) -> Option<(TcpStream, Client)> {
        Some((self.stream?, self.client))
    }
}

fn converse(stream: &mut TcpStream, client: &mut Client, out: &[u8]) -> Reply {
    if stream.write_all(out).is_err() {
        return Reply::Lost;
    }
    let (mut received, mut at) = (Vec::new(), 0);
    let mut piece = [0; 16 << 10];
    // Whatever comes after the last answer is wrong.
    while client.waiting() > 0 || at < received.len() {
        match client.hear(&received[at..]) {
            Ok(Some(length)) => at += length,
            Ok(None) => match stream.read(&mut piece) {
                Ok(count) if count > 0 => received.extend_from_slice(&piece[..count]),
                _ => return Reply::Lost,
            },
            Err(text) => return Reply::Wrong(text),
        }
    }
    Reply::Right
}
