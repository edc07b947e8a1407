//! A node as ZooKeeper stores it. Its stat differs from the one that clients see in `created` and `owner`.

use super::jute::{Decode, Encoder};
use std::io::{self, Read};
use std::rc::Rc;

const CONTAINER: i64 = i64::MIN;
/// An owner with these upper bits holds a time to live in the others.
const TTL: i64 = -1 << 56;
const LONGEST_TTL_MS: i64 = (1 << 40) - 1;

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Node {
    pub(crate) data: Option<Vec<u8>>,
    /// `None` if a snapshot was taken before its access list existed. The log then sets it.
    pub(crate) acl: Option<Acl>,
    pub(crate) stat: Stat,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct Stat {
    pub(crate) czxid: i64,
    pub(crate) mzxid: i64,
    pub(crate) ctime: i64,
    pub(crate) mtime: i64,
    pub(crate) version: i32,
    /// How many children the node has ever had. ZooKeeper calls this `cversion` in its files.
    pub(crate) created: i32,
    pub(crate) aversion: i32,
    /// An encoded [`Lifetime`].
    pub(crate) owner: i64,
    pub(crate) pzxid: i64,
}

impl Stat {
    pub(crate) fn decode(input: &mut impl Read) -> io::Result<Stat> {
        Ok(Stat {
            czxid: input.long()?,
            mzxid: input.long()?,
            ctime: input.long()?,
            mtime: input.long()?,
            version: input.int()?,
            created: input.int()?,
            aversion: input.int()?,
            owner: input.long()?,
            pzxid: input.long()?,
        })
    }

    pub(crate) fn encode(&self, out: &mut Encoder) {
        out.long(self.czxid).long(self.mzxid);
        out.long(self.ctime).long(self.mtime);
        out.int(self.version).int(self.created).int(self.aversion);
        out.long(self.owner).long(self.pzxid);
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Lifetime {
    Persistent,
    Session(i64),
    Container,
    TtlMs(i64),
}

impl Lifetime {
    pub(crate) fn of(owner: i64) -> Lifetime {
        match owner {
            0 => Lifetime::Persistent,
            CONTAINER => Lifetime::Container,
            _ if owner & !LONGEST_TTL_MS == TTL => Lifetime::TtlMs(owner & LONGEST_TTL_MS),
            _ => Lifetime::Session(owner),
        }
    }

    pub(crate) fn owner(self) -> i64 {
        match self {
            Lifetime::Persistent => 0,
            Lifetime::Session(id) => id,
            Lifetime::Container => CONTAINER,
            Lifetime::TtlMs(ttl) => TTL | ttl,
        }
    }
}

/// An access list. The empty one allows everything, and stands for `world:anyone:cdrwa` too.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Acl(Rc<[Entry]>);

#[derive(PartialEq, Eq, Hash, Debug)]
struct Entry {
    permissions: i32,
    scheme: String,
    id: String,
}

impl Entry {
    const READ: i32 = 1;
    const ALL: i32 = 31;

    fn anyone(permissions: i32) -> Entry {
        Entry {
            permissions,
            scheme: "world".to_owned(),
            id: "anyone".to_owned(),
        }
    }
}

impl Acl {
    pub(crate) fn read_only() -> Acl {
        Acl([Entry::anyone(Entry::READ)].into())
    }

    pub(crate) fn is_open(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn schemes(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(|entry| entry.scheme.as_str())
    }

    pub(crate) fn decode(input: &mut impl Read) -> io::Result<Acl> {
        let entries = input.list(|input| {
            Ok(Entry {
                permissions: input.int()?,
                scheme: input.text()?,
                id: input.text()?,
            })
        })?;
        match entries == [Entry::anyone(Entry::ALL)] {
            true => Ok(Acl::default()),
            false => Ok(Acl(entries.into())),
        }
    }

    pub(crate) fn encode(&self, out: &mut Encoder) {
        out.count(self.0.len());
        for entry in self.0.iter() {
            out.int(entry.permissions);
            out.text(&entry.scheme).text(&entry.id);
        }
    }
}
