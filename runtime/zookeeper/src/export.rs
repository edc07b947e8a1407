//! Reads the tree out of our server, whether its node is running or stopped, and writes it as ZooKeeper's files.

use crate::directories::{remove_unfinished, rename};
use crate::files::jute::{Decode, Encoder};
use crate::files::node::{Acl, Node, Stat};
use crate::files::tree::Tree;
use crate::files::{self, VERSION};
use crate::program::Server;
use pasc_cluster::Plan;
use pasc_cluster::remote::Session;
use pasc_console::exit::{Code, Failed};
use pasc_node::Offline;
use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::Path;
use std::time::{Duration, Instant};

/// How long a running node may take to answer, and its ensemble to freeze.
const PATIENCE: Duration = Duration::from_secs(60);
const RETRY: Duration = Duration::from_millis(200);
/// How many nodes to ask for at once.
const MOST_PATHS: usize = 500;

/// The server that is being exported.
pub struct Source<'p> {
    server: Server<'p>,
    link: Link,
}

enum Link {
    Running(Box<Session>),
    Stopped(Box<Offline>),
}

/// What to tell the operator after an export.
pub struct Report {
    /// What was written and moved.
    pub text: String,
    /// What ZooKeeper will not keep.
    pub warnings: Vec<String>,
}

/// Everything but the nodes.
pub(crate) struct Summary {
    /// No write can follow, and every member has the same tree.
    pub(crate) is_frozen: bool,
    pub(crate) is_alone: bool,
    /// The tree is neither being copied nor waiting for the other members' bids.
    is_complete: bool,
    zxid: i64,
    sessions: BTreeMap<i64, i32>,
    /// Sessions whose passwords ZooKeeper will not accept.
    random_passwords: i32,
}

impl<'p> Source<'p> {
    /// Connects to a running node.
    pub fn running(plan: &'p Plan, node: usize) -> Result<Source<'p>, Failed> {
        let session = Session::open(&plan.endpoint(node)?, PATIENCE);
        let name = &plan.members.nodes[node];
        let session = session.map_err(|error| Failed::io(format!("{name}: {error}")))?;
        let (server, link) = (Server::of(plan, node)?, Link::Running(Box::new(session)));
        Ok(Source { server, link })
    }

    /// Takes the processes of a stopped node.
    pub fn stopped(plan: &'p Plan, node: usize, offline: Offline) -> Result<Source<'p>, Failed> {
        let server = Server::of(plan, node)?;
        let link = Link::Stopped(Box::new(offline));
        Ok(Source { server, link })
    }

    fn ask(&mut self, request: &str, packed: &Encoder, answer: &str) -> Result<Vec<u8>, Failed> {
        let (address, frame) = (self.server.address, self.server.frame(request, packed)?);
        let failed = |error: &dyn std::fmt::Display| Failed::io(format!("`{address}`: {error}"));
        match &mut self.link {
            Link::Running(session) => {
                let sent = session.send(&frame);
                let received = sent.and_then(|()| session.receive(Instant::now() + PATIENCE));
                self.server
                    .answer(answer, &received.map_err(|it| failed(&it))?)
            }
            Link::Stopped(offline) => {
                let outputs = offline.deliver(address, &frame).map_err(|it| failed(&it))?;
                self.server.answer(answer, outputs)
            }
        }
    }

    fn summary(&mut self, freezes: bool) -> Result<Summary, Failed> {
        let packed = self.ask("GetSummary", Encoder::default().flag(freezes), "Summary")?;
        decode_summary(&mut packed.as_slice()).map_err(Failed::io)
    }

    /// The summary of a tree that no longer changes. If the node is running, this freezes its ensemble.
    pub(crate) fn settle(&mut self) -> Result<Summary, Failed> {
        let (start, is_running) = (Instant::now(), matches!(self.link, Link::Running(_)));
        loop {
            let summary = self.summary(is_running)?;
            if summary.is_frozen || !is_running && summary.is_complete {
                return Ok(summary);
            }
            let is_late = start.elapsed() > PATIENCE;
            if !summary.is_complete && (is_late || !is_running) {
                let text = "this member is still waiting for the others, or copying their tree";
                return Err(Failed::io(text));
            }
            if is_late {
                let text = "the ensemble has not frozen yet, but will if it regains a quorum. \
                            To export without one, stop all members and use `--to`";
                return Err(Failed::new(Code::Undecided, text));
            }
            std::thread::sleep(RETRY);
        }
    }

    /// Reads all nodes, and returns the tree with warnings for the operator.
    pub(crate) fn read(&mut self, summary: Summary) -> Result<(Tree, Report), Failed> {
        let mut tree = Tree {
            nodes: BTreeMap::new(),
            sessions: summary.sessions,
            zxid: summary.zxid,
        };
        let mut paths = vec!["/".to_owned()];
        while !paths.is_empty() {
            let mut request = Encoder::default();
            let next = paths.iter().rev().take(MOST_PATHS);
            next.for_each(|path| _ = request.text(path));
            let packed = self.ask("ExportNodes", &request, "Exported")?;
            add_nodes(&mut packed.as_slice(), &mut tree, &mut paths).map_err(Failed::io)?;
        }
        tree.check().map_err(Failed::io)?;
        let mut warnings = Vec::new();
        if summary.random_passwords > 0 {
            warnings.push(format!(
                "ZooKeeper will end {} sessions, because they were opened without `--config`",
                summary.random_passwords
            ));
        }
        if tree.has_ttl_nodes() {
            let text = "ZooKeeper deletes the nodes with a time to live unless `extendedTypesEnabled` is true";
            warnings.push(text.to_owned());
        }
        let text = String::new();
        Ok((tree, Report { text, warnings }))
    }
}

/// Writes the tree of a stopped server to a new `version-2` in this directory.
pub fn export_to(source: &mut Source, directory: &Path) -> Result<Report, Failed> {
    let version = directory.join(VERSION);
    if version.exists() {
        return Err(Failed::file(version.display(), "it exists already"));
    }
    let summary = source.settle()?;
    let (tree, mut report) = source.read(summary)?;
    install(&tree, directory, &mut report, || Ok(())).map(|()| report)
}

/// Writes `version-2` under another name, calls `make_room`, and renames it.
pub(crate) fn install(
    tree: &Tree,
    data_dir: &Path,
    report: &mut Report,
    make_room: impl FnOnce() -> io::Result<()>,
) -> Result<(), Failed> {
    let version = data_dir.join(VERSION);
    let unfinished = version.with_added_extension("exporting");
    let installed = remove_unfinished(&unfinished)
        .and_then(|()| fs::create_dir_all(&unfinished))
        .and_then(|()| files::write(tree, &unfinished))
        .and_then(|()| make_room())
        .and_then(|()| rename(&unfinished, &version));
    report.text = format!("exported to {}: {tree}\n", version.display());
    installed.map_err(|error| Failed::write(version.display(), &error))
}

fn decode_summary(input: &mut &[u8]) -> io::Result<Summary> {
    Ok(Summary {
        is_frozen: input.flag()?,
        is_alone: input.flag()?,
        is_complete: input.flag()?,
        zxid: input.long()?,
        random_passwords: input.int()?,
        sessions: BTreeMap::from_iter(input.list(|it| Ok((it.long()?, it.int()?)))?),
    })
}

/// Adds the nodes for the last few paths, and replaces those paths with the nodes' children.
fn add_nodes(input: &mut &[u8], tree: &mut Tree, paths: &mut Vec<String>) -> io::Result<()> {
    let mut children = Vec::new();
    while !input.is_empty() {
        let path = input.text()?;
        if paths.pop().as_ref() != Some(&path) {
            return Err(io::Error::other("the server sent the wrong node"));
        }
        let node = Node {
            data: input.buffer()?,
            acl: Some(Acl::decode(input)?),
            stat: Stat::decode(input)?,
        };
        let parent = path.trim_end_matches('/');
        children.extend(input.list(|input| Ok(format!("{parent}/{}", input.text()?)))?);
        tree.nodes.insert(path, node);
    }
    paths.append(&mut children);
    Ok(())
}
