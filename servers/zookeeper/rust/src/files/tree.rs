//! The nodes and sessions of a ZooKeeper server.

use super::jute::{Encoder, malformed};
use super::node::{Acl, Lifetime, Node, Stat};
use std::collections::{BTreeMap, BTreeSet};
use std::io;

const CONFIG: &str = "/zookeeper/config";
const QUOTA: &str = "/zookeeper/quota";
const KNOWN_SCHEMES: [&str; 4] = ["world", "digest", "ip", "x509"];

/// The data of a server.
#[derive(PartialEq, Eq, Debug)]
pub struct Tree {
    /// By path, so parents come before their children.
    pub(crate) nodes: BTreeMap<String, Node>,
    /// The timeout of each session, in milliseconds.
    pub(crate) sessions: BTreeMap<i64, i32>,
    /// The last transaction.
    pub(crate) zxid: i64,
}

/// The parent of any path but the root.
pub(crate) fn parent(path: &str) -> &str {
    &path[..path.rfind('/').map_or(0, |slash| slash.max(1))]
}

impl Tree {
    /// The tree of a new server.
    pub(crate) fn new() -> Tree {
        let node = Node {
            data: Some(Vec::new()),
            acl: Some(Acl::default()),
            stat: Stat::default(),
        };
        let mut config = node.clone();
        (config.acl, config.stat.aversion) = (Some(Acl::read_only()), -1);
        let plain = ["/", "/zookeeper", QUOTA].map(|path| (path.to_owned(), node.clone()));
        let mut nodes = BTreeMap::from(plain);
        nodes.insert(CONFIG.to_owned(), config);
        Tree {
            nodes,
            sessions: BTreeMap::new(),
            zxid: 0,
        }
    }

    /// Checks that the log has completed whatever a snapshot caught halfway.
    pub(crate) fn check(&self) -> io::Result<()> {
        for (path, node) in &self.nodes {
            let latest = node.stat.mzxid.max(node.stat.pzxid);
            let problem = if !path.starts_with('/') || !self.nodes.contains_key(parent(path)) {
                "has no parent"
            } else if node.acl.is_none() {
                "has no access list"
            } else if latest > self.zxid && path != CONFIG {
                "has changed after the last transaction in the logs"
            } else {
                continue;
            };
            return Err(malformed(format!("the node {path:?} {problem}")));
        }
        Ok(())
    }

    /// ZooKeeper encodes the paths for its digest in the character set of its locale, and no file says which that was. This tries
    /// UTF-8, ASCII and ISO 8859-1.
    pub(crate) fn has_digest(&self, digest: i64) -> bool {
        let narrow = |last: char| {
            move |path: &str| {
                Vec::from_iter(
                    path.chars()
                        .map(|it| if it <= last { it as u8 } else { b'?' }),
                )
            }
        };
        digest == self.digest(|path| path.into())
            || ['\x7f', '\u{ff}']
                .into_iter()
                .any(|last| digest == self.digest(narrow(last)))
    }

    /// The sum that ZooKeeper 3.6 and later log with each transaction.
    pub(crate) fn digest(&self, encode: impl Fn(&str) -> Vec<u8>) -> i64 {
        let mut fields = Encoder::default();
        let mut sum = 0i64;
        for (path, Node { data, stat, .. }) in &self.nodes {
            if path.starts_with("/zookeeper/") {
                continue;
            }
            fields.bytes.clear();
            fields.long(stat.czxid).long(stat.mzxid).long(stat.pzxid);
            fields.long(stat.ctime).long(stat.mtime).int(stat.version);
            fields.int(stat.created).int(stat.aversion).long(stat.owner);
            let mut crc = crc32fast::Hasher::new();
            crc.update(&encode(path.trim_end_matches('/')));
            crc.update(data.as_deref().unwrap_or_default());
            crc.update(&fields.bytes);
            sum = sum.wrapping_add(crc.finalize().into());
        }
        sum
    }

    pub(crate) fn remove(&mut self, path: &str, zxid: i64) {
        self.nodes.remove(path);
        if let Some(parent) = self.nodes.get_mut(parent(path)) {
            parent.stat.pzxid = parent.stat.pzxid.max(zxid);
        }
    }

    /// The session and path of each ephemeral node.
    pub(crate) fn ephemerals(&self) -> impl Iterator<Item = (i64, &String)> {
        let nodes = self.nodes.iter();
        nodes.filter_map(|(path, node)| match Lifetime::of(node.stat.owner) {
            Lifetime::Session(id) => Some((id, path)),
            _ => None,
        })
    }

    /// Makes the changes that ZooKeeper makes at each start, without logging them.
    pub(crate) fn tidy(&mut self) {
        let ended = self.ephemerals();
        let ended = ended.filter(|(session, _)| !self.sessions.contains_key(session));
        for path in ended.map(|(_, path)| path.clone()).collect::<Vec<_>>() {
            self.remove(&path, self.zxid);
        }
        // Each member writes its own list of servers here.
        if let Some(config) = self.nodes.get_mut(CONFIG) {
            config.data = Some(Vec::new());
            config.stat = Stat {
                aversion: config.stat.aversion,
                ..Stat::default()
            };
        }
        self.count_quotas();
    }

    fn count_quotas(&mut self) {
        let usages = self.below(QUOTA).filter_map(|(path, _)| {
            let counted = path[QUOTA.len()..].strip_suffix("/zookeeper_stats")?;
            let below = self.below(counted).map(|(_, node)| node);
            let (mut count, mut bytes) = (0, 0);
            for node in self.nodes.get(counted).into_iter().chain(below) {
                count += 1;
                bytes += node.data.as_ref().map_or(0, Vec::len);
            }
            Some((path.clone(), format!("count={count},bytes={bytes}")))
        });
        for (path, usage) in usages.collect::<Vec<_>>() {
            let stats = self.nodes.entry(path);
            stats.and_modify(|node| node.data = Some(usage.into()));
        }
    }

    fn below(&self, path: &str) -> impl Iterator<Item = (&String, &Node)> + use<'_> {
        // In ASCII, `0` follows `/`.
        self.nodes.range(format!("{path}/")..format!("{path}0"))
    }

    pub(crate) fn has_ttl_nodes(&self) -> bool {
        let mut owners = self.nodes.values().map(|node| node.stat.owner);
        owners.any(|owner| matches!(Lifetime::of(owner), Lifetime::TtlMs(_)))
    }

    /// A warning for each kind of identity in the access lists that no client of ours can have.
    pub(crate) fn unknown_schemes(&self) -> Vec<String> {
        let mut seen = BTreeSet::from(KNOWN_SCHEMES);
        let mut warnings = Vec::new();
        for (path, node) in &self.nodes {
            let schemes = node.acl.iter().flat_map(Acl::schemes);
            for scheme in schemes.filter(|scheme| seen.insert(scheme)) {
                warnings.push(format!(
                    "access lists use the scheme {scheme:?}, first on {path:?}; these entries are kept, but match no client"
                ));
            }
        }
        warnings
    }
}

impl std::fmt::Display for Tree {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let (nodes, sessions) = (self.nodes.len(), self.sessions.len());
        let (ephemerals, zxid) = (self.ephemerals().count(), self.zxid);
        write!(
            f,
            "zxid {zxid:#x}, nodes: {nodes}, ephemeral: {ephemerals}, sessions: {sessions}"
        )
    }
}
