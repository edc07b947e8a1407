//! Reads and writes snapshots.
//!
//! | part | content |
//! | --- | --- |
//! | header | `ZKSN`, the version 2, and a long that nobody uses |
//! | sessions | a list of ids with their timeouts |
//! | access lists | a list of them, each with a number |
//! | nodes | path, data, number of the access list, and stat; the root has the empty path, and `/` ends the list |
//! | seal | the Adler-32 of all that as a long, and `/` |

use super::jute::{Decode, Encoder, malformed};
use super::node::{Acl, Node, Stat};
use super::snappy::SnappyReader;
use super::tree::Tree;
use adler2::Adler32;
use flate2::bufread::GzDecoder;
use std::collections::HashMap;
use std::fs::File;
use std::io::{self, BufReader, Read, Write};
use std::path::Path;

const MAGIC: &[u8; 4] = b"ZKSN";
const VERSION: i32 = 2;
const OPEN_ACL: i64 = -1;
const END: &str = "/";

/// Reads a snapshot. ZooKeeper kept working while it wrote the file, so any node may be newer than `zxid`.
pub(super) fn read(path: &Path, zxid: i64) -> io::Result<Tree> {
    let file = BufReader::new(File::open(path)?);
    let plain: Box<dyn Read> = match path.extension().and_then(|ending| ending.to_str()) {
        Some("gz") => Box::new(BufReader::new(GzDecoder::new(file))),
        Some("snappy") => Box::new(SnappyReader::new(file)?),
        _ => Box::new(file),
    };
    let mut input = Summed(plain, Adler32::new());
    let tree = decode(&mut input)?;
    let checksum = input.1.checksum();
    if input.long()? != i64::from(checksum) {
        return Err(malformed("the checksum is wrong"));
    }
    Ok(Tree { zxid, ..tree })
}

fn decode(input: &mut impl Read) -> io::Result<Tree> {
    if input.array()? != *MAGIC || input.int()? != VERSION {
        return Err(malformed("it is not a snapshot of ZooKeeper 3"));
    }
    input.long()?;
    let mut tree = Tree::new();
    let sessions = input.list(|input| Ok((input.long()?, input.int()?)))?;
    tree.sessions.extend(sessions);
    let mut acls = HashMap::from([(OPEN_ACL, Acl::default())]);
    acls.extend(input.list(|input| Ok((input.long()?, Acl::decode(input)?)))?);
    loop {
        let path = match input.text()? {
            path if path == END => return Ok(tree),
            path if path.is_empty() => "/".to_owned(),
            path => path,
        };
        let node = Node {
            data: input.buffer()?,
            acl: acls.get(&input.long()?).cloned(),
            stat: Stat::decode(input)?,
        };
        tree.nodes.insert(path, node);
    }
}

pub(super) fn write(tree: &Tree, file: &mut impl Write) -> io::Result<()> {
    let mut out = Encoder::default();
    out.bytes.extend(MAGIC);
    out.int(VERSION).long(-1).count(tree.sessions.len());
    for (id, timeout) in &tree.sessions {
        out.long(*id).int(*timeout);
    }
    let numbers = encode_acls(tree, &mut out);
    let mut checksum = Adler32::new();
    let mut flush = |out: &mut Encoder| {
        checksum.write_slice(&out.bytes);
        file.write_all(&out.bytes).map(|()| out.bytes.clear())
    };
    for (path, node) in &tree.nodes {
        let number = node.acl.as_ref().and_then(|acl| numbers.get(acl));
        out.text(path.trim_end_matches('/'));
        out.buffer(node.data.as_deref());
        node.stat.encode(out.long(*number.unwrap_or(&OPEN_ACL)));
        flush(&mut out)?;
    }
    flush(out.text(END))?;
    file.write_all(&out.long(checksum.checksum().into()).text(END).bytes)
}

/// Writes each access list once, and returns their numbers.
fn encode_acls<'t>(tree: &'t Tree, out: &mut Encoder) -> HashMap<&'t Acl, i64> {
    let mut numbers = HashMap::new();
    let mut lists = Encoder::default();
    for acl in tree.nodes.values().flat_map(|node| &node.acl) {
        if !acl.is_open() && !numbers.contains_key(acl) {
            let number = numbers.len() as i64 + 1;
            numbers.insert(acl, number);
            acl.encode(lists.long(number));
        }
    }
    out.count(numbers.len()).bytes.extend(lists.bytes);
    numbers
}

/// Keeps the checksum of what has been read.
struct Summed<R>(R, Adler32);

impl<R: Read> Read for Summed<R> {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        let count = self.0.read(out)?;
        self.1.write_slice(&out[..count]);
        Ok(count)
    }
}
