//! Reads keys of any size in pages, many keys at a time.

use crate::transfer::server::Server;
use pasc_console::exit::Failed;
use redis::{Cmd, Value, cmd};
use std::collections::HashMap;

/// The most elements in one request. A page starts small, and grows as long as it stays below `PAGE_BYTES`.
const PAGE_ELEMENTS: [usize; 2] = [16, 1000];
const PAGE_BYTES: usize = 1 << 20;
/// Strings are fetched together until they have this size.
const ROUND_BYTES: usize = 16 << 20;

/// The arguments that write a string, a field, a member or an entry.
pub(crate) type Element = Vec<Vec<u8>>;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    String,
    Hash,
    Set,
    Sorted,
    List,
    Stream,
}

pub(crate) struct Key {
    pub(crate) name: Vec<u8>,
    /// What TYPE says.
    pub(crate) type_name: String,
    /// In milliseconds since 1970.
    pub(crate) expires: Option<i64>,
}

impl Key {
    /// `None` if the key is gone, or has a type from a module.
    pub(crate) fn kind(&self) -> Option<Kind> {
        Some(match self.type_name.as_str() {
            "string" => Kind::String,
            "hash" => Kind::Hash,
            "set" => Kind::Set,
            "zset" => Kind::Sorted,
            "list" => Kind::List,
            "stream" => Kind::Stream,
            _ => return None,
        })
    }

    pub(crate) fn command(&self, name: &str) -> Cmd {
        let mut command = cmd(name);
        command.arg(&self.name);
        command
    }
}

/// Before version 7, Redis only tells how long a key has left.
pub(crate) fn knows_deadlines(server: &Server) -> bool {
    let major = server.field("redis_version").split('.').next();
    major.and_then(|it| it.parse().ok()) >= Some(7)
}

pub(crate) fn describe(server: &mut Server, names: &[Vec<u8>]) -> Result<Vec<Key>, Failed> {
    let each = |command| names.iter().map(move |name| cmd(command).arg(name).clone());
    let (command, start) = match knows_deadlines(server) {
        true => ("PEXPIRETIME", 0),
        false => ("PTTL", server.date_ms()?),
    };
    let mut times = server.ask_all(each(command).chain(each("TYPE")))?;
    let types = times.split_off(names.len());
    let key = |((name, type_name), time): ((&Vec<u8>, Value), Value)| {
        let time: i64 = server.parse(time)?;
        let expires = (time >= 0).then_some(start.saturating_add(time));
        Ok(Key {
            name: name.clone(),
            type_name: server.parse(type_name)?,
            expires,
        })
    };
    names.iter().zip(types).zip(times).map(key).collect()
}

/// How far a key has been read.
struct Cursor {
    index: usize,
    kind: Kind,
    /// The cursor of a scan, an index in a list, or both halves of a stream's ID.
    next: u128,
    count: usize,
    /// About how long the next reply is.
    bytes: usize,
}

impl Cursor {
    fn request(&self, key: &Key) -> Cmd {
        let (high, low) = ((self.next >> 64) as u64, self.next as u64);
        let scan = |name| key.command(name).arg((low, "COUNT", self.count)).clone();
        match self.kind {
            Kind::String => key.command("GET"),
            Kind::Hash => scan("HSCAN"),
            Kind::Set => scan("SSCAN"),
            Kind::Sorted => scan("ZSCAN"),
            Kind::List => key
                .command("LRANGE")
                .arg((low, low + self.count as u64 - 1))
                .clone(),
            Kind::Stream => key
                .command("XRANGE")
                .arg((format!("{high}-{low}"), "+", "COUNT", self.count))
                .clone(),
        }
    }

    /// The elements in a reply. Afterwards, `next` is 0 if they were the last.
    fn advance(&mut self, server: &Server, reply: Value) -> Result<Vec<Element>, Failed> {
        let elements: Vec<Element> = match self.kind {
            Kind::String => {
                Vec::from_iter(server.parse::<Option<Vec<u8>>>(reply)?.map(|it| vec![it]))
            }
            Kind::Hash | Kind::Set | Kind::Sorted => {
                let (next, items): (u64, Element) = server.parse(reply)?;
                self.next = next.into();
                let element = |items: &[Vec<u8>]| match (self.kind, items) {
                    (Kind::Sorted, [member, score]) => vec![normal_score(score), member.clone()],
                    _ => items.to_vec(),
                };
                items
                    .chunks(if self.kind == Kind::Set { 1 } else { 2 })
                    .map(element)
                    .collect()
            }
            Kind::List => {
                let items: Element = server.parse(reply)?;
                self.next = if items.len() < self.count {
                    0
                } else {
                    self.next + items.len() as u128
                };
                items.into_iter().map(|it| vec![it]).collect()
            }
            Kind::Stream => {
                let entry = |entry| {
                    server
                        .parse(entry)
                        .map(|(id, fields): (Vec<u8>, Element)| [vec![id], fields].concat())
                };
                let entries = server.parse::<Vec<Value>>(reply)?.into_iter().map(entry);
                let entries = entries.collect::<Result<Vec<_>, _>>()?;
                let last = entries.last().filter(|_| entries.len() >= self.count);
                self.next = last
                    .and_then(|it| stream_id(&it[0]))
                    .map_or(0, |id| id.wrapping_add(1));
                entries
            }
        };
        let each = 16 + elements.iter().map(size).sum::<usize>() / elements.len().max(1);
        self.count = (PAGE_BYTES / each).clamp(1, PAGE_ELEMENTS[1]);
        self.bytes = self.count * each;
        Ok(elements)
    }
}

pub(crate) fn size(element: &Element) -> usize {
    element.iter().map(Vec::len).sum()
}

/// Versions of Redis print the same score differently, and SimpleKV has no negative zero.
fn normal_score(score: &[u8]) -> Vec<u8> {
    let number = str::from_utf8(score)
        .ok()
        .and_then(|it| it.parse::<f64>().ok());
    let text = number.map(|it| format!("{:?}", it + 0.0));
    text.map_or(score.to_vec(), |it| it.trim_end_matches(".0").into())
}

fn stream_id(text: &[u8]) -> Option<u128> {
    let (time, sequence) = str::from_utf8(text).ok()?.split_once('-')?;
    Some(u128::from(time.parse::<u64>().ok()?) << 64 | u128::from(sequence.parse::<u64>().ok()?))
}

/// Reads all elements of the keys. `visit` gets some pages at a time, each with the index of its key. A scan can repeat a member.
pub(crate) fn pages(
    server: &mut Server,
    keys: &[Key],
    mut visit: impl FnMut(Vec<(usize, Vec<Element>)>) -> Result<(), Failed>,
) -> Result<(), Failed> {
    let start = |(index, key): (usize, &Key)| {
        Some(Cursor {
            index,
            kind: key.kind()?,
            next: 0,
            count: PAGE_ELEMENTS[0],
            bytes: 0,
        })
    };
    let mut open = Vec::from_iter(keys.iter().enumerate().filter_map(start));
    let strings = Vec::from_iter(open.iter_mut().filter(|it| it.kind == Kind::String));
    let lengths = server.ask_all(strings.iter().map(|it| keys[it.index].command("STRLEN")))?;
    for (cursor, length) in strings.into_iter().zip(lengths) {
        cursor.bytes = server.parse(length).unwrap_or(0);
    }
    while !open.is_empty() {
        let (mut round, mut bytes) = (Vec::new(), 0);
        while let Some(cursor) = open.pop_if(|_| bytes < ROUND_BYTES) {
            bytes += cursor.bytes;
            round.push(cursor);
        }
        let replies = server.ask_all(round.iter().map(|it| it.request(&keys[it.index])))?;
        let mut pages = Vec::new();
        for (mut cursor, reply) in round.into_iter().zip(replies) {
            // A client has replaced the key, which the comparison will show.
            if matches!(&reply, Value::ServerError(error) if error.code() == "WRONGTYPE") {
                continue;
            }
            pages.push((cursor.index, cursor.advance(server, reply)?));
            open.extend((cursor.next != 0).then_some(cursor));
        }
        visit(pages)?;
    }
    Ok(())
}

/// What a stream has besides its entries.
pub(crate) struct Stream {
    /// `None` if it never had an entry, or the server does not tell.
    pub(crate) last_id: Option<Vec<u8>>,
    pub(crate) has_groups: bool,
}

/// The streams among the keys, each with its index.
pub(crate) fn streams(server: &mut Server, keys: &[Key]) -> Result<Vec<(usize, Stream)>, Failed> {
    let indices =
        Vec::from_iter((0..keys.len()).filter(|&it| keys[it].kind() == Some(Kind::Stream)));
    let (name, topic) = match server.is_simplekv() {
        true => ("INFO", "last-id"),
        false => ("XINFO", "STREAM"),
    };
    let replies = server.ask_all(
        indices
            .iter()
            .map(|&it| cmd(name).arg(topic).arg(&keys[it].name).clone()),
    )?;
    let describe = |(index, reply)| {
        let (last_id, has_groups) = match reply {
            Value::Array(_) => {
                let mut info: HashMap<String, Value> = server.parse(reply)?;
                let id = info.remove("last-generated-id").unwrap_or(Value::Nil);
                (
                    server.parse(id)?,
                    info.get("groups") != Some(&Value::Int(0)),
                )
            }
            Value::BulkString(id) => (Some(id), false),
            _ => (None, false),
        };
        let last_id = last_id.filter(|id| stream_id(id) > Some(0));
        Ok((
            index,
            Stream {
                last_id,
                has_groups,
            },
        ))
    };
    indices.into_iter().zip(replies).map(describe).collect()
}
