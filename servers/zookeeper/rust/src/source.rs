//! Reads the tree out of our server, whether its node is running or stopped.

use crate::files::jute::{Decode, Encoder};
use crate::files::node::{Acl, Node, Stat};
use crate::files::tree::Tree;
use crate::program::Server;
use pasc_cluster::Plan;
use pasc_cluster::remote::Session;
use pasc_console::exit::{Code, Failed};
use pasc_core::recovery::Offline;
use std::collections::BTreeMap;
use std::io;
use std::time::{Duration, Instant};

/// How long a running node may take to answer, and its ensemble to stand still.
const PATIENCE: Duration = Duration::from_secs(60);
const RETRY: Duration = Duration::from_millis(100);
/// How many nodes to ask for at once.
const MAX_PATHS: usize = 500;
/// In place of a number of children: there are too many for one answer.
const MANY_CHILDREN: [u8; 4] = (-1i32).to_be_bytes();

/// The server that is being exported.
pub struct Source<'p> {
    server: Server<'p>,
    link: Link,
}

enum Link {
    Running(Box<Session>),
    Stopped(Box<Offline>),
}

/// What to ask of the ensemble, besides a summary.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Wish {
    Nothing = 0,
    /// Stop for good, all after the same write.
    Freeze = 1,
    /// Stop serving for as long as we keep asking for data.
    Pause = 2,
    Resume = 3,
}

/// Everything but the nodes.
pub(crate) struct Summary {
    /// No write can follow, and every member has the same tree.
    pub(crate) is_frozen: bool,
    pub(crate) is_alone: bool,
    /// The tree is neither being copied nor waiting for the other members' bids.
    is_complete: bool,
    pub(crate) zxid: i64,
    pub(crate) sessions: BTreeMap<i64, i32>,
    /// Sessions whose passwords ZooKeeper will not accept.
    pub(crate) random_passwords: i32,
    has_more_sessions: bool,
    is_paused: bool,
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

    pub(crate) fn is_running(&self) -> bool {
        matches!(self.link, Link::Running(_))
    }

    /// A summary with some of the sessions after the first `skipped`.
    pub(crate) fn summary(&mut self, wish: Wish, skipped: usize) -> Result<Summary, Failed> {
        let mut request = Encoder::default();
        request.bytes.push(wish as u8);
        if skipped > 0 {
            request.count(skipped);
        }
        let packed = self.ask("GetSummary", &request, "Summary")?;
        decode_summary(&mut packed.as_slice()).map_err(Failed::io)
    }

    /// Pauses or freezes the ensemble of a running node, and returns the whole summary once the tree no longer changes.
    pub(crate) fn settle(&mut self, wish: Wish) -> Result<Summary, Failed> {
        let mut summary = self.wait_for(if self.is_running() {
            wish
        } else {
            Wish::Nothing
        })?;
        while summary.has_more_sessions {
            let next = self.summary(Wish::Nothing, summary.sessions.len())?;
            summary.sessions.extend(next.sessions);
            summary.random_passwords += next.random_passwords;
            summary.has_more_sessions = next.has_more_sessions;
        }
        Ok(summary)
    }

    fn wait_for(&mut self, wish: Wish) -> Result<Summary, Failed> {
        let start = Instant::now();
        loop {
            let summary = self.summary(wish, 0)?;
            let is_still = !self.is_running() || wish == Wish::Pause && summary.is_paused;
            if summary.is_frozen || is_still && summary.is_complete {
                return Ok(summary);
            }
            let is_late = start.elapsed() > PATIENCE;
            if !summary.is_complete && (is_late || !self.is_running()) {
                let text = "this member is still waiting for the others, or copying their tree";
                return Err(Failed::io(text));
            }
            if is_late {
                let problem = match wish {
                    Wish::Freeze => {
                        "the ensemble has not frozen yet, but will if it regains a quorum"
                    }
                    _ => "this member has no quorum",
                };
                let text =
                    format!("{problem}. To export without one, stop all members and use `--to`");
                return Err(Failed::new(Code::Undecided, text));
            }
            std::thread::sleep(RETRY);
        }
    }

    /// Reads all nodes.
    pub(crate) fn read(&mut self, summary: &Summary) -> Result<Tree, Failed> {
        let mut tree = Tree {
            nodes: BTreeMap::new(),
            sessions: summary.sessions.clone(),
            zxid: summary.zxid,
        };
        let mut paths = vec!["/".to_owned()];
        while !paths.is_empty() {
            let mut request = Encoder::default();
            let next = paths.iter().rev().take(MAX_PATHS);
            next.for_each(|path| _ = request.text(path));
            let packed = self.ask("ExportNodes", &request, "Exported")?;
            let crowded = add_nodes(&mut packed.as_slice(), &mut tree, &mut paths);
            for parent in crowded.map_err(Failed::io)? {
                paths.extend(self.many_children(&parent)?);
            }
        }
        tree.check().map(|()| tree).map_err(Failed::io)
    }

    fn many_children(&mut self, parent: &str) -> Result<Vec<String>, Failed> {
        let mut paths = Vec::new();
        loop {
            let mut request = Encoder::default();
            request.text(parent).count(paths.len());
            let packed = self.ask("ExportChildren", &request, "Exported")?;
            match decode_children(&mut packed.as_slice(), parent).map_err(Failed::io)? {
                more if more.is_empty() => return Ok(paths),
                more => paths.extend(more),
            }
        }
    }
}

fn decode_summary(input: &mut &[u8]) -> io::Result<Summary> {
    Ok(Summary {
        is_frozen: input.flag()?,
        is_alone: input.flag()?,
        is_complete: input.flag()?,
        zxid: input.long()?,
        random_passwords: input.int()?,
        sessions: BTreeMap::from_iter(input.list(|it| Ok((it.long()?, it.int()?)))?),
        has_more_sessions: input.flag()?,
        is_paused: input.flag()?,
    })
}

fn decode_children(input: &mut &[u8], parent: &str) -> io::Result<Vec<String>> {
    let parent = parent.trim_end_matches('/');
    input.list(|input| Ok(format!("{parent}/{}", input.text()?)))
}

/// Adds the nodes for the last few paths, and replaces those paths with the nodes' children. Returns the nodes whose children
/// were left out.
fn add_nodes(
    input: &mut &[u8],
    tree: &mut Tree,
    paths: &mut Vec<String>,
) -> io::Result<Vec<String>> {
    if input.is_empty() {
        return Err(io::Error::other(
            "the server does not have the node that was asked for",
        ));
    }
    let (mut children, mut crowded) = (Vec::new(), Vec::new());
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
        if let Some(rest) = input.strip_prefix(&MANY_CHILDREN) {
            *input = rest;
            crowded.push(path.clone());
        } else {
            children.extend(decode_children(input, &path)?);
        }
        tree.nodes.insert(path, node);
    }
    paths.append(&mut children);
    Ok(crowded)
}
