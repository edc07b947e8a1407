//! Applies transactions to the tree of a snapshot.
//!
//! The snapshot may already contain later changes, so a node can be missing or present unexpectedly. Every transaction states
//! the resulting values, and all later ones follow, so the tree is exact once the log has passed the end of the snapshot.

use super::jute::{Decode, malformed};
use super::node::{Acl, Lifetime, Node, Stat};
use super::tree::{Tree, parent};
use std::collections::{BTreeSet, HashMap};
use std::io;

// The kinds of transactions
const CREATE: i32 = 1;
const DELETE: i32 = 2;
const SET_DATA: i32 = 5;
const SET_ACL: i32 = 7;
const CHECK: i32 = 13;
const MULTI: i32 = 14;
const CREATE2: i32 = 15;
const RECONFIG: i32 = 16;
const CREATE_CONTAINER: i32 = 19;
const DELETE_CONTAINER: i32 = 20;
const CREATE_TTL: i32 = 21;
const CREATE_SESSION: i32 = -10;
const CLOSE_SESSION: i32 = -11;
const ERROR: i32 = -1;

/// The version of the formula in [`Tree::digest`].
const DIGEST_VERSION: i32 = 2;

pub(super) struct Replay {
    pub(super) tree: Tree,
    /// What ZooKeeper logged as the digest of its tree after the last transaction.
    pub(super) digest: Option<i64>,
    /// The nodes of each session. Before 3.6, the end of a session does not list them.
    ephemerals: HashMap<i64, BTreeSet<String>>,
}

struct Header {
    session: i64,
    zxid: i64,
    time: i64,
}

impl Replay {
    pub(super) fn new(tree: Tree) -> Replay {
        let mut ephemerals: HashMap<_, BTreeSet<_>> = HashMap::new();
        for (session, path) in tree.ephemerals() {
            ephemerals.entry(session).or_default().insert(path.clone());
        }
        Replay {
            tree,
            digest: None,
            ephemerals,
        }
    }

    pub(super) fn apply(&mut self, mut input: &[u8]) -> io::Result<()> {
        let (session, _client_xid) = (input.long()?, input.int()?);
        let (zxid, time, kind) = (input.long()?, input.long()?, input.int()?);
        let header = Header {
            session,
            zxid,
            time,
        };
        match kind {
            MULTI => self.multi(&header, &mut input)?,
            _ => self.execute(&header, kind, &mut input)?,
        }
        self.tree.zxid = zxid;
        let has_digest = input.int().is_ok_and(|version| version == DIGEST_VERSION);
        self.digest = input.long().ok().filter(|_| has_digest);
        Ok(())
    }

    fn multi(&mut self, header: &Header, input: &mut &[u8]) -> io::Result<()> {
        let parts = input.list(|input| Ok((input.int()?, input.buffer()?.unwrap_or_default())))?;
        if parts.iter().any(|(kind, _)| *kind == ERROR) {
            return Ok(());
        }
        let mut parts = parts.iter();
        parts.try_for_each(|(kind, body)| self.execute(header, *kind, &mut body.as_slice()))
    }

    fn execute(&mut self, header: &Header, kind: i32, input: &mut &[u8]) -> io::Result<()> {
        match kind {
            CREATE | CREATE2 | CREATE_CONTAINER | CREATE_TTL => self.create(header, kind, input)?,
            DELETE | DELETE_CONTAINER => self.tree.remove(&input.text()?, header.zxid),
            SET_DATA | RECONFIG => {
                let (path, data, version) = (input.text()?, input.buffer()?, input.int()?);
                if let Some(node) = self.tree.nodes.get_mut(&path) {
                    (node.data, node.stat.version) = (data, version);
                    (node.stat.mzxid, node.stat.mtime) = (header.zxid, header.time);
                }
            }
            SET_ACL => {
                let (path, acl, version) = (input.text()?, Acl::decode(input)?, input.int()?);
                if let Some(node) = self.tree.nodes.get_mut(&path) {
                    (node.acl, node.stat.aversion) = (Some(acl), version);
                }
            }
            CREATE_SESSION => _ = self.tree.sessions.insert(header.session, input.int()?),
            CLOSE_SESSION => self.close_session(header, input)?,
            ERROR => _ = input.int()?,
            CHECK => _ = (input.text()?, input.int()?),
            _ => {
                let zxid = header.zxid;
                let text = format!("the transaction {zxid:#x} has the unknown type {kind}");
                return Err(malformed(text));
            }
        }
        Ok(())
    }

    fn create(&mut self, header: &Header, kind: i32, input: &mut &[u8]) -> io::Result<()> {
        let (path, data, acl) = (input.text()?, input.buffer()?, Acl::decode(input)?);
        let is_ephemeral = matches!(kind, CREATE | CREATE2) && input.flag()?;
        let created = input.int()?;
        let lifetime = match kind {
            CREATE_CONTAINER => Lifetime::Container,
            CREATE_TTL => Lifetime::TtlMs(input.long()?),
            _ if is_ephemeral => Lifetime::Session(header.session),
            _ => Lifetime::Persistent,
        };
        if let Some(parent) = self.tree.nodes.get_mut(parent(&path)) {
            parent.stat.created = parent.stat.created.max(created);
            parent.stat.pzxid = parent.stat.pzxid.max(header.zxid);
        }
        if is_ephemeral {
            let owned = self.ephemerals.entry(header.session).or_default();
            owned.insert(path.clone());
        }
        let stat = Stat {
            czxid: header.zxid,
            mzxid: header.zxid,
            pzxid: header.zxid,
            ctime: header.time,
            mtime: header.time,
            owner: lifetime.owner(),
            ..Stat::default()
        };
        let acl = Some(acl);
        self.tree.nodes.insert(path, Node { data, acl, stat });
        Ok(())
    }

    fn close_session(&mut self, header: &Header, input: &mut &[u8]) -> io::Result<()> {
        // With `closeSessionTxn.enabled=false`, a digest takes the place of the list.
        let mut rest = *input;
        let listed = rest.list(Decode::text).ok();
        let listed = listed.filter(|paths| paths.iter().all(|path| path.starts_with('/')));
        if listed.is_some() {
            *input = rest;
        }
        let mut paths = self.ephemerals.remove(&header.session).unwrap_or_default();
        let owner = |path: &String| self.tree.nodes.get(path).map(|node| node.stat.owner);
        paths.retain(|path| owner(path) == Some(header.session));
        for path in paths.into_iter().chain(listed.unwrap_or_default()) {
            self.tree.remove(&path, header.zxid);
        }
        self.tree.sessions.remove(&header.session);
        Ok(())
    }
}
