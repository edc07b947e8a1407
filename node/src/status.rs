//! What a node reports about itself, and whether it is ready to serve.
//!
//! If a program has a message `Observe {}`, the node sends it, and the replies become a part of the status. They do not
//! wait for the disk, because the status matters most when the disk hangs.

use crate::node::{Halt, Node, Role};
use crate::setup::Restarts;
use pasc_host::control::HOST;
use pasc_traces::json;
use pasc_vm::frame::Frame;
use pasc_vm::process::Outputs;
use pasc_vm::{Value, wire};
use prometheus::Histogram;
use serde::Serialize;
use serde_json::{Map, Value as Json};
use std::time::Duration;

/// A disk that takes longer for one batch counts as hung.
const HUNG: Duration = Duration::from_secs(5);

/// The body of `/status`, and the source of all metrics.
#[derive(Clone, Default, Serialize)]
pub(crate) struct Status {
    pub(crate) node: String,
    pub(crate) identity: Option<String>,
    pub(crate) ready: bool,
    /// Why the node is not ready.
    pub(crate) problems: Vec<String>,
    pub(crate) uptime_seconds: u64,
    pub(crate) clock_offset_seconds: f64,
    pub(crate) clients: u64,
    #[serde(flatten)]
    pub(crate) counts: Counts,
    pub(crate) refused_links: u64,
    pub(crate) processes: Vec<ProcessStatus>,
    pub(crate) links: Vec<LinkStatus>,
    #[serde(skip)]
    pub(crate) sync_latency: Option<Histogram>,
}

/// What the loop counts.
#[derive(Clone, Copy, Default, Serialize)]
pub(crate) struct Counts {
    pub(crate) syncs: u64,
    pub(crate) restarts: Restarts,
    pub(crate) disk_repairs: u64,
    pub(crate) divergences: u64,
    pub(crate) alarms: u64,
    pub(crate) refused_connections: u64,
}

#[derive(Clone, Default, Serialize)]
pub(crate) struct ProcessStatus {
    pub(crate) address: String,
    program: String,
    pub(crate) handled: u64,
    pub(crate) unhandled: u64,
    pub(crate) refused: u64,
    pub(crate) failed: u64,
    pub(crate) sent: u64,
    /// The replies to `Observe`, by the names of their messages.
    #[serde(flatten)]
    replies: Map<String, Json>,
    /// The fields of these replies.
    #[serde(skip)]
    pub(crate) fields: Vec<(String, Value)>,
}

#[derive(Clone, Serialize)]
pub(crate) struct LinkStatus {
    pub(crate) node: String,
    pub(crate) connected: bool,
    pub(crate) waiting_bytes: u64,
    pub(crate) lost: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    refused: Option<String>,
}

impl ProcessStatus {
    fn problem(&self) -> Option<&str> {
        self.fields.iter().find_map(|(name, value)| match value {
            Value::Text(why) if name == "problem" && !why.is_empty() => Some(why.as_str()),
            _ => None,
        })
    }

    fn is_ready(&self) -> Option<bool> {
        self.fields.iter().find_map(|(name, value)| match value {
            Value::Bool(is_ready) if name == "ready" => Some(*is_ready),
            _ => None,
        })
    }
}

impl Node {
    pub(crate) fn status(&mut self) -> Result<Status, Halt> {
        let processes = (0..self.processes.len()).map(|index| self.observe(index));
        let processes = processes.collect::<Result<Vec<_>, _>>()?;
        let links = self.links.iter().map(|link| LinkStatus {
            node: link.peer.name.clone(),
            connected: link.is_up(),
            waiting_bytes: link.backlog.waiting() as u64,
            lost: link.backlog.lost,
            refused: link.refusal.clone(),
        });
        let clients = self
            .sockets
            .iter()
            .filter(|(_, socket)| matches!(socket.role, Role::Client(_)));
        let problems = self.problems(&processes);
        Ok(Status {
            node: self.name.clone(),
            identity: self.membership.identity.get()?.id().map(str::to_owned),
            ready: problems.is_empty(),
            problems,
            uptime_seconds: self.started.elapsed().as_secs(),
            clock_offset_seconds: self.clock.offset()? as f64 / 1e6,
            clients: clients.count() as u64,
            counts: self.counts,
            refused_links: self.membership.refused,
            processes,
            links: links.collect(),
            sync_latency: self.disk.as_ref().map(|disk| disk.writer.latency()),
        })
    }

    fn observe(&mut self, index: usize) -> Result<ProcessStatus, Halt> {
        let process = &self.processes[index];
        let has_replied = match process.control.observe(&process.address) {
            Some(input) => self.hand(index, &input)?,
            None => false,
        };
        let process = &mut self.processes[index];
        let (did, program) = (process.hosted.machine().statistics(), &process.program);
        let mut status = ProcessStatus {
            address: process.address.clone(),
            program: program.name.clone(),
            handled: did.handled,
            unhandled: did.unhandled,
            refused: did.refused,
            failed: did.failed,
            sent: did.sent,
            ..ProcessStatus::default()
        };
        let decode = |bytes: &[u8]| {
            let frame = Frame::parse(bytes)
                .ok()
                .filter(|frame| has_replied && frame.destination == HOST)?;
            let record = program.message_record(program.find_fingerprint(frame.fingerprint)?)?;
            Some((
                record,
                wire::decode_value(&program.types, record, frame.body)?,
            ))
        };
        for (record, value) in Outputs::new(&self.given.frames).filter_map(decode) {
            let mut text = String::new();
            json::write(&program.types, record, &value, &mut text);
            let reply = serde_json::from_str(&text).unwrap_or(Json::Null);
            status.replies.insert(program.types.name(record), reply);
            if let Value::Record(values) = value {
                let names = program
                    .types
                    .fields(record)
                    .iter()
                    .map(|field| field.name.clone());
                status.fields.extend(names.zip(values));
            }
        }
        Ok(status)
    }

    fn problems(&self, observed: &[ProcessStatus]) -> Vec<String> {
        let mut problems = Vec::from_iter(self.disk_problem());
        for (process, observed) in self.processes.iter().zip(observed) {
            let address = &process.address;
            if process.hosted.timers().is_stuck() {
                problems.push(format!("a timer handler of `{address}` keeps failing"));
            }
            if observed.is_ready() == Some(false) {
                let why = observed
                    .problem()
                    .map(|why| format!(": {why}"))
                    .unwrap_or_default();
                problems.push(format!("`{address}` cannot serve{why}"));
            }
        }
        let nodes = 1 + self.links.len();
        let refusing = self
            .links
            .iter()
            .filter(|link| link.refusal.is_some())
            .count();
        let reached = 1 + self.links.iter().filter(|link| link.is_up()).count();
        // Only the programs know whether they need a quorum.
        let mut verdicts = observed
            .iter()
            .filter_map(ProcessStatus::is_ready)
            .peekable();
        let can_serve = verdicts.peek().is_some() && verdicts.all(|is_ready| is_ready);
        if 2 * refusing > nodes {
            problems
                .push("this node and most others disagree about the cluster identity".to_owned());
        } else if 2 * reached <= nodes && !can_serve {
            problems.push(format!(
                "no quorum: {reached} of {nodes} nodes are reachable"
            ));
        }
        problems
    }

    pub(crate) fn disk_problem(&self) -> Option<String> {
        let is_hung = self.group.is_syncing() && self.committed.elapsed() > HUNG;
        is_hung.then(|| {
            format!(
                "a sync of the disk is taking more than {} s",
                HUNG.as_secs()
            )
        })
    }
}
