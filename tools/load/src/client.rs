//! A client with its own keys, which knows what every answer must be.

use crate::protocol::{Answer, Protocol, Request, redis, zookeeper};
use pasc_traces::random::Random;
use std::collections::VecDeque;
use std::str::FromStr;

/// Where servers listen, and their protocol.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Load {
    pub(crate) kind: Kind,
    /// One address, or several with commas between them.
    pub address: String,
}

impl Load {
    /// The server of a client: they take turns.
    pub(crate) fn address_of(&self, client: u64) -> &str {
        let count = self.address.split(',').count() as u64;
        let mut all = self.address.split(',');
        all.nth((client % count) as usize).unwrap_or_default()
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Kind {
    Redis,
    /// Redis, with a script for each request.
    Lua,
    ZooKeeper,
}

impl FromStr for Load {
    type Err = String;

    fn from_str(text: &str) -> Result<Load, String> {
        let (name, address) = text.split_once('=').unwrap_or((text, ""));
        let kind = match name {
            "redis" => Kind::Redis,
            "lua" => Kind::Lua,
            "zookeeper" => Kind::ZooKeeper,
            _ => return Err("the protocol must be `redis`, `lua` or `zookeeper`".to_owned()),
        };
        if !address.split(',').all(|address| address.contains(':')) {
            return Err(format!("write `{name}=ADDRESS:PORT`"));
        }
        let address = address.to_owned();
        Ok(Load { kind, address })
    }
}

/// What a client knows of a key.
#[derive(Clone, Copy, Default)]
pub(crate) struct Key {
    version: u64,
    /// Whether the next version was sent and not acknowledged, so that either may be stored.
    pub(crate) is_open: bool,
}

/// One client with its own keys.
pub struct Client {
    protocol: Box<dyn Protocol>,
    pub(crate) number: u64,
    /// How long values are.
    size: usize,
    pub(crate) keys: Vec<Key>,
    /// The key of the next request.
    pub(crate) next: usize,
    /// The percentage of requests that write.
    writes: u64,
    pub(crate) random: Random,
    /// What was sent and not answered yet, with its key.
    asked: VecDeque<(Request, usize)>,
}

impl Client {
    /// A client with `keys` keys and values of `size` bytes; `writes` is the percentage of requests that write.
    pub fn new(load: &Load, number: u64, keys: usize, size: usize, writes: u64) -> Client {
        Client {
            protocol: match load.kind {
                Kind::Redis | Kind::Lua => Box::new(redis::Redis {
                    size,
                    uses_scripts: load.kind == Kind::Lua,
                }),
                Kind::ZooKeeper => Box::new(zookeeper::ZooKeeper::new(size)),
            },
            number,
            size,
            keys: vec![Key::default(); keys],
            next: 0,
            writes,
            random: Random(number),
            asked: VecDeque::new(),
        }
    }

    /// How many answers have to come.
    pub(crate) fn waiting(&self) -> usize {
        self.asked.len()
    }

    /// Begins a new connection.
    pub(crate) fn begin(&mut self, out: &mut Vec<u8>) {
        self.asked.clear();
        self.protocol.hello(out);
        self.asked.push_back((Request::Hello, 0));
    }

    /// Reads or writes the next key.
    pub fn ask(&mut self, out: &mut Vec<u8>) {
        self.next = (self.next + 1) % self.keys.len();
        if self.random.below(100) < self.writes {
            self.write(self.next, out);
        } else {
            self.read(self.next, out);
        }
    }

    pub(crate) fn create(&mut self, key: usize, out: &mut Vec<u8>) {
        if self.protocol.create(&self.name(key), out) {
            self.asked.push_back((Request::Create, key));
        }
    }

    pub(crate) fn write(&mut self, key: usize, out: &mut Vec<u8>) {
        if self.keys[key].is_open {
            // First find out which version is stored.
            return self.read(key, out);
        }
        self.keys[key].is_open = true;
        let value = self.value(key, self.keys[key].version + 1);
        self.protocol.write(&self.name(key), &value, out);
        self.asked.push_back((Request::Write, key));
    }

    pub(crate) fn read(&mut self, key: usize, out: &mut Vec<u8>) {
        self.protocol.read(&self.name(key), out);
        self.asked.push_back((Request::Read, key));
    }

    fn name(&self, key: usize) -> String {
        format!("key-{}-{key}", self.number)
    }

    /// The value of a key: different for each key and version.
    fn value(&self, key: usize, version: u64) -> String {
        let key = self.number * self.keys.len() as u64 + key as u64 + 1;
        let text = format!("{key}.{version}.");
        let mut value = text.repeat(self.size.div_ceil(text.len()));
        value.truncate(self.size);
        value
    }

    /// Checks the answer that some bytes begin with. Returns its length, or `None` if more has to come. The error says
    /// what is wrong with it.
    pub(crate) fn hear(&mut self, bytes: &[u8]) -> Result<Option<usize>, String> {
        let Some((request, key)) = self.asked.front().copied() else {
            return Err(format!("nobody asked for {}", shown(bytes)));
        };
        let Some((answer, length)) = self.protocol.answer(request, bytes) else {
            return Ok(None);
        };
        let known = self.keys[key];
        let version = match (request, answer) {
            (Request::Hello | Request::Create, Answer::Done) => known.version,
            (Request::Write, Answer::Done) => known.version + 1,
            (Request::Read, Answer::Value(value)) => {
                let mut versions = known.version..=known.version + u64::from(known.is_open);
                let found = versions.find(|version| value == self.value(key, *version).as_bytes());
                found.ok_or_else(|| {
                    let right = self.value(key, known.version);
                    let (value, right) = (shown(value), shown(right.as_bytes()));
                    format!("{} is {value}, not {right}", self.name(key))
                })?
            }
            _ => {
                let name = self.name(key);
                return Err(format!(
                    "{request:?} {name} was answered by {}",
                    shown(bytes)
                ));
            }
        };
        if matches!(request, Request::Write | Request::Read) {
            self.keys[key] = Key {
                version,
                is_open: false,
            };
        }
        self.asked.pop_front();
        Ok(Some(length))
    }
}

/// The beginning of some bytes, for people.
pub(crate) fn shown(bytes: &[u8]) -> String {
    format!("\"{}\"", bytes[..bytes.len().min(80)].escape_ascii())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clients_spread_over_all_servers() {
        let load: Load = "redis=a:1,b:2".parse().expect("a load");
        assert_eq!(
            [0, 1, 2].map(|client| load.address_of(client)),
            ["a:1", "b:2", "a:1"]
        );
        assert!("redis=a:1,b".parse::<Load>().is_err());
    }

    #[test]
    fn a_client_notices_wrong_answers() {
        let load = "redis=127.0.0.1:1".parse().expect("a load");
        let mut client = Client::new(&load, 0, 2, 8, 50);
        let mut out = Vec::new();
        client.write(0, &mut out);
        assert_eq!(
            out,
            b"*3\r\n$3\r\nSET\r\n$7\r\nkey-0-0\r\n$8\r\n1.1.1.1.\r\n"
        );
        assert_eq!(client.hear(b"+O"), Ok(None));
        assert_eq!(client.hear(b"+OK\r\n$8"), Ok(Some(5)));
        client.read(0, &mut out);
        assert_eq!(client.hear(b"$8\r\n1.1.1.1.\r\n"), Ok(Some(14)));
        for wrong in [
            "$8\r\n1.0.1.0.\r\n",
            "$-1\r\n",
            "$9\r\n",
            "-ERR\r\n",
            "+OK\r\n",
        ] {
            client.read(0, &mut out);
            assert!(client.hear(wrong.as_bytes()).is_err(), "{wrong}");
        }
    }

    #[test]
    fn an_unanswered_write_may_have_happened_or_not() {
        let load = "redis=127.0.0.1:1".parse().expect("a load");
        for (stored, version) in [("1.0.", 0), ("1.1.", 1)] {
            let mut client = Client::new(&load, 0, 1, 4, 50);
            client.write(0, &mut Vec::new());
            client.begin(&mut Vec::new());
            assert_eq!(client.hear(b"+PONG\r\n"), Ok(Some(7)));
            let mut out = Vec::new();
            client.write(0, &mut out);
            assert!(out.starts_with(b"*2\r\n$3\r\nGET"));
            assert_eq!(
                client.hear(format!("$4\r\n{stored}\r\n").as_bytes()),
                Ok(Some(10))
            );
            assert_eq!(client.keys[0].version, version);
        }
    }
}
