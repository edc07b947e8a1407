//! Copies keys with ordinary commands. A key that the target refuses is removed there, so no half of it stays.

use crate::transfer::read::{self, Element, Key, Kind, Stream};
use crate::transfer::server::Server;
use pasc_console::exit::Failed;
use redis::{Cmd, Value, cmd};
use std::collections::{BTreeMap, HashMap};

/// The longest string that SimpleKV takes.
const MAX_BYTES: usize = 8 << 20;
const TRANSACTION_BYTES: usize = 64 << 10;

/// What could not be carried, by the index of each key.
#[derive(Default)]
pub(crate) struct Losses {
    pub(crate) whole: BTreeMap<usize, String>,
    pub(crate) partial: Vec<(usize, &'static str)>,
}

struct Writer<'w> {
    target: &'w mut Server,
    losses: Losses,
    commands: Vec<(usize, Cmd)>,
}

pub(crate) fn copy(
    source: &mut Server,
    target: &mut Server,
    keys: &[Key],
) -> Result<Losses, Failed> {
    let most_bytes = if target.is_simplekv() {
        MAX_BYTES
    } else {
        usize::MAX
    };
    let mut writer = Writer {
        target,
        losses: Losses::default(),
        commands: Vec::new(),
    };
    for (index, key) in keys.iter().enumerate() {
        if key.name.len() > most_bytes {
            writer.give_up(index, "its name is longer than 8 MiB");
        } else if key.kind().is_none() && key.type_name != "none" {
            writer.give_up(
                index,
                &format!("SimpleKV lacks its type `{}`", key.type_name.escape_debug()),
            );
        }
    }
    let mut last_ids = HashMap::new();
    read::pages(source, keys, |pages| {
        for (index, page) in pages {
            if page.iter().flatten().any(|it| it.len() > most_bytes) {
                writer.give_up(index, "it has a string of more than 8 MiB");
            }
            match (keys[index].kind(), page.last()) {
                (Some(Kind::Stream), Some(entry)) => drop(last_ids.insert(index, entry[0].clone())),
                (Some(Kind::String), Some(data))
                    if data[0].starts_with(b"HYLL") && writer.target.is_simplekv() =>
                {
                    writer.losses.partial.push((
                        index,
                        "it is copied, but SimpleKV has no commands for a HyperLogLog",
                    ));
                }
                _ => {}
            }
            writer.add_page(index, &keys[index], &page);
        }
        writer.flush()
    })?;
    for (index, stream) in read::streams(source, keys)? {
        writer.finish_stream(index, &keys[index], stream, last_ids.remove(&index));
    }
    for (index, key) in keys.iter().enumerate() {
        if let Some(date) = key.expires {
            writer.add(index, key.command("PEXPIREAT").arg(date));
        }
    }
    writer.flush()?;
    let lost = writer.losses.whole.keys().map(|index| &keys[*index]);
    let lost = lost.filter(|key| key.name.len() <= most_bytes);
    writer.target.ask_all(lost.map(|key| key.command("DEL")))?;
    Ok(writer.losses)
}

impl Writer<'_> {
    fn give_up(&mut self, index: usize, reason: &str) {
        self.losses.whole.entry(index).or_insert(reason.into());
    }

    fn add(&mut self, index: usize, command: &Cmd) {
        if !self.losses.whole.contains_key(&index) {
            self.commands.push((index, command.clone()));
        }
    }

    fn add_page(&mut self, index: usize, key: &Key, page: &[Element]) {
        let name = match key.kind() {
            Some(Kind::Hash) => "HSET",
            Some(Kind::Set) => "SADD",
            Some(Kind::Sorted) => "ZADD",
            Some(Kind::List) => "RPUSH",
            Some(Kind::Stream) => "XADD",
            _ => "SET",
        };
        let is_short = page.iter().map(read::size).sum::<usize>() < MAX_BYTES;
        for elements in page.chunks(if is_short && name != "XADD" {
            usize::MAX
        } else {
            1
        }) {
            self.add(index, key.command(name).arg(elements));
        }
    }

    /// A stream remembers its last ID even without that entry. Adding an entry and removing it again carries that over.
    fn finish_stream(
        &mut self,
        index: usize,
        key: &Key,
        stream: Stream,
        last_entry: Option<Vec<u8>>,
    ) {
        if stream.has_groups {
            self.losses
                .partial
                .push((index, "its entries are copied, but not its consumer groups"));
        }
        let last = stream
            .last_id
            .or(last_entry.clone())
            .unwrap_or(b"0-1".into());
        if Some(&last) != last_entry.as_ref() {
            self.add(index, key.command("XADD").arg((&last, "", "")));
            self.add(index, key.command("XDEL").arg(&last));
        }
    }

    fn flush(&mut self) -> Result<(), Failed> {
        let (indices, commands): (Vec<_>, Vec<_>) = self.commands.drain(..).unzip();
        for (index, reply) in indices.into_iter().zip(run(self.target, commands)?) {
            let Value::ServerError(error) = reply else {
                continue;
            };
            let details = error
                .details()
                .unwrap_or_default()
                .replace(char::is_control, " ");
            // Other errors, such as a full memory, would hit all further keys too.
            match error.code() {
                "ERR" | "WRONGTYPE" => self.give_up(index, &format!("the target says: {details}")),
                code => {
                    return Err(self
                        .target
                        .failure(format!("{code} {details} The copy is incomplete.")));
                }
            }
        }
        Ok(())
    }
}

/// Runs commands in order. A node of SimpleKV passes each atomic one to another node and waits, but a transaction goes as a whole.
fn run(target: &mut Server, commands: Vec<Cmd>) -> Result<Vec<Value>, Failed> {
    // If nodes have different keys, a transaction cannot span them.
    if target.field("nodes_to_scan") != "1" {
        return target.ask_all(commands);
    }
    let mut replies = Vec::new();
    let mut rest = &commands[..];
    while !rest.is_empty() {
        let mut bytes = 0;
        let fitting = rest.iter().take_while(|it| {
            bytes += it.get_packed_command().len();
            bytes < TRANSACTION_BYTES
        });
        let group;
        (group, rest) = rest.split_at(fitting.count().max(1));
        let transaction = [&[cmd("MULTI")], group, &[cmd("EXEC")]].concat();
        match target.ask_all(transaction)?.pop() {
            Some(Value::Array(results)) => replies.extend(results),
            // Nothing has run. One by one, each command gets its own error.
            Some(Value::ServerError(error)) if error.code() == "EXECABORT" => {
                replies.extend(target.ask_all(group.to_vec())?)
            }
            Some(error @ Value::ServerError(_)) => replies.extend(vec![error; group.len()]),
            _ => return Err(target.failure("EXEC gave no results. The copy is incomplete.")),
        }
    }
    Ok(replies)
}
