//! The leases of Redis: one key with a long TTL, and one with a short TTL.

use super::Leases;
use crate::client::shown;
use crate::protocol::redis::command;
use crate::talk::{Reply, open};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::time::{Duration, Instant};

const LONG_KEY: &str = "key-long-ttl";
const LONG_TTL: Duration = Duration::from_secs(120);
const SHORT_KEY: &str = "key-short-ttl";
const SHORT_TTL: Duration = Duration::from_millis(100);
/// Allows for small corrections of the server's clock.
const GRACE: Duration = Duration::from_secs(1);
/// No valid answer is longer.
const LONGEST_ANSWER: u64 = 1_000;

pub(crate) struct TtlKeys {
    address: String,
    stream: Option<BufReader<TcpStream>>,
    /// When the last acknowledged write of the long key was sent.
    renewed: Option<Instant>,
}

impl TtlKeys {
    pub(crate) fn new(address: &str) -> TtlKeys {
        TtlKeys {
            address: address.to_owned(),
            stream: None,
            renewed: None,
        }
    }

    /// Sends a command whose answer is one line, and returns the index of that line in `valid`.
    fn call(&mut self, words: &[&str], valid: &[&str]) -> Result<usize, Reply> {
        let mut stream = match self.stream.take() {
            Some(stream) => stream,
            None => BufReader::new(open(&self.address)?),
        };
        let (mut request, mut line) = (Vec::new(), Vec::new());
        command(words, &mut request);
        stream.get_mut().write_all(&request)?;
        (&mut stream)
            .take(LONGEST_ANSWER)
            .read_until(b'\n', &mut line)?;
        if !line.ends_with(b"\n") {
            return Err(Reply::Lost);
        }
        self.stream = Some(stream);
        let found = valid.iter().position(|answer| line == answer.as_bytes());
        found.ok_or_else(|| {
            Reply::Wrong(format!(
                "{} was answered by {}",
                words.join(" "),
                shown(&line)
            ))
        })
    }

    fn set(&mut self, key: &str, ttl: Duration) -> Result<(), Reply> {
        let ttl_ms = ttl.as_millis().to_string();
        self.call(&["SET", key, "1", "PX", &ttl_ms], &["+OK\r\n"])?;
        Ok(())
    }

    fn exists(&mut self, key: &str) -> Result<bool, Reply> {
        Ok(self.call(&["EXISTS", key], &[":0\r\n", ":1\r\n"])? == 1)
    }
}

impl Leases for TtlKeys {
    fn are_supported(&mut self) -> Result<bool, Reply> {
        match self
            .set(SHORT_KEY, SHORT_TTL)
            .and_then(|()| self.exists(SHORT_KEY))
        {
            Err(Reply::Lost) => Err(Reply::Lost),
            result => Ok(result.is_ok()),
        }
    }

    fn renew(&mut self) -> Result<(), Reply> {
        if let Some(renewed) = self.renewed
            && !self.exists(LONG_KEY)?
            && renewed.elapsed() + GRACE < LONG_TTL
        {
            let age = renewed.elapsed();
            return Err(Reply::Wrong(format!(
                "a key with a TTL of {LONG_TTL:?} is gone after {age:.1?}"
            )));
        }
        let sent = Instant::now();
        self.set(LONG_KEY, LONG_TTL)?;
        self.renewed = Some(sent);
        Ok(())
    }

    fn abandon(&mut self) -> Result<Duration, Reply> {
        self.set(SHORT_KEY, SHORT_TTL)?;
        Ok(SHORT_TTL + GRACE)
    }

    fn leftover(&mut self) -> Result<Option<String>, Reply> {
        let exists = self.exists(SHORT_KEY)?;
        Ok(exists.then(|| format!("a key with a TTL of {SHORT_TTL:?}")))
    }
}
