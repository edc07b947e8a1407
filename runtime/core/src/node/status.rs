//! What the processes say about themselves, and whether the node is ready to serve.
//!
//! If a program has a message `Observe {}`, the node sends it, and the replies become part of the status.

use super::{Core, Driver};
use crate::error::Halt;
use crate::processes::Process;
use pasc_host::control::HOST;
use pasc_traces::json;
use pasc_vm::frame::Frame;
use pasc_vm::process::{Outputs, Statistics};
use pasc_vm::types::TypeId;
use pasc_vm::{Program, Value, wire};
use serde::Serialize;
use serde_json::{Map, Value as Json};

/// The state of a link.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Reach {
    Down,
    Refused,
    Connected,
}

impl Core {
    /// Sends `Observe` to each process that declares it.
    #[inline(never)]
    pub fn observe(&mut self, driver: &mut impl Driver) -> Result<Vec<ProcessStatus>, Halt> {
        let mut statuses = Vec::new();
        for index in 0..self.processes.count() {
            let process = &self.processes[index];
            let replies = match process.control().observe(process.address()) {
                Some(input) if self.deliver(driver, index, &input)? => {
                    self.results.frames.as_slice()
                }
                _ => &[],
            };
            let statistics = self.processes.statistics(index);
            statuses.push(ProcessStatus::new(
                &self.processes[index],
                statistics,
                replies,
            ));
        }
        self.follow_placement(driver)?;
        Ok(statuses)
    }

    /// Why the node is not ready. `hardware` is a problem that the driver has found.
    pub fn problems(
        &self,
        processes: &[ProcessStatus],
        links: &[Reach],
        hardware: Option<String>,
    ) -> Vec<String> {
        let mut problems = Vec::from_iter(self.journal.problem(self.clock.now()));
        problems.extend(hardware);
        problems.extend(self.membership.problem().map(|it| it.to_string()));
        // A stray caller must not make a node that serves unready.
        if processes
            .iter()
            .any(|process| process.is_ready() == Some(false))
        {
            problems.extend(self.membership.misplaced_members().iter().map(|node| {
                format!(
                    "{node} calls this node, but does not answer at the address that this node has for it. \
                     If {node} has moved, correct this node's `--members` or cluster file, and restart it"
                )
            }));
        }
        problems.extend(processes.iter().flat_map(ProcessStatus::problems));
        let named = self.links.unchecked().iter().zip(links);
        let members = named.filter(|(node, _)| !self.membership.is_outside(node));
        let links = Vec::from_iter(members.map(|(_, reach)| *reach));
        if self.membership.displacement().is_none() {
            problems.extend(cluster_problem(processes, &links));
        }
        problems
    }

    /// The wall time at which the last complete check of the files ended.
    pub fn files_checked(&self) -> Option<u64> {
        self.checker.as_ref()?.last_pass()
    }
}

fn cluster_problem(processes: &[ProcessStatus], links: &[Reach]) -> Option<String> {
    let nodes = 1 + links.len();
    let refusing = links.iter().filter(|link| **link == Reach::Refused).count();
    if 2 * refusing > nodes {
        let problem = "this node and most others disagree about the cluster identity. \
                       If the others have started empty, this node may have the only data, so keep its directory";
        return Some(problem.to_owned());
    }
    let reached = 1 + links
        .iter()
        .filter(|link| **link == Reach::Connected)
        .count();
    // Only the programs know whether they need a quorum.
    (2 * reached <= nodes && !can_serve(processes))
        .then(|| format!("no quorum: {reached} of {nodes} nodes are reachable"))
}

/// Whether the programs say that they are ready.
pub(super) fn can_serve(processes: &[ProcessStatus]) -> bool {
    let verdicts = || processes.iter().filter_map(ProcessStatus::is_ready);
    verdicts().next().is_some() && verdicts().all(|is_ready| is_ready)
}

/// A message from a process to its node.
pub(super) struct HostMessage {
    pub(super) name: String,
    pub(super) json: Json,
    record: TypeId,
    value: Value,
}

/// Decodes an output, if it is a message to the node.
pub(super) fn host_message(program: &Program, output: &[u8]) -> Option<HostMessage> {
    let frame = Frame::parse(output).ok();
    let frame = frame.filter(|frame| frame.destination == HOST)?;
    let record = program.message_record(program.find_fingerprint(frame.fingerprint)?)?;
    let value = wire::decode_value(&program.types, record, frame.body)?;
    let mut text = String::new();
    json::write(&program.types, record, &value, &mut text);
    Some(HostMessage {
        name: program.types.name(record),
        json: serde_json::from_str(&text).unwrap_or(Json::Null),
        record,
        value,
    })
}

#[derive(Clone, Default, Serialize)]
pub struct ProcessStatus {
    pub address: String,
    program: String,
    pub handled: u64,
    pub unhandled: u64,
    pub refused: u64,
    pub failed: u64,
    pub sent: u64,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    offer: Vec<(String, u64)>,
    /// The replies to `Observe`, by the names of their messages.
    #[serde(flatten)]
    replies: Map<String, Json>,
    /// The fields of these replies.
    #[serde(skip)]
    pub fields: Vec<(String, Value)>,
    #[serde(skip)]
    has_stuck_timer: bool,
}

impl ProcessStatus {
    /// Describes a process that has answered `Observe` with these outputs.
    fn new(process: &Process, statistics: Statistics, outputs: &[u8]) -> ProcessStatus {
        let mut status = ProcessStatus {
            address: process.address().to_owned(),
            program: process.program().name.clone(),
            handled: statistics.handled,
            unhandled: statistics.unhandled,
            refused: statistics.refused,
            failed: statistics.failed,
            sent: statistics.sent,
            offer: process.offer.clone(),
            has_stuck_timer: process.hosted().timers().is_some_and(|it| it.is_stuck()),
            ..ProcessStatus::default()
        };
        for output in Outputs::new(outputs) {
            status.add_reply(process.program(), output);
        }
        status
    }

    /// Adds an output, if it is a message to the node.
    fn add_reply(&mut self, program: &Program, output: &[u8]) -> Option<()> {
        let reply = host_message(program, output)?;
        self.replies.insert(reply.name, reply.json);
        if let Value::Record(values) = reply.value {
            let fields = program.types.fields(reply.record).iter();
            let names = fields.map(|field| field.name.clone());
            self.fields.extend(names.zip(values));
        }
        Some(())
    }

    /// The program's own verdict, if it gives one.
    fn is_ready(&self) -> Option<bool> {
        self.fields.iter().find_map(|(name, value)| match value {
            Value::Bool(is_ready) if name == "ready" => Some(*is_ready),
            _ => None,
        })
    }

    fn problems(&self) -> Vec<String> {
        let (address, mut problems) = (&self.address, Vec::new());
        if self.has_stuck_timer {
            problems.push(format!("a timer handler of `{address}` keeps failing"));
        }
        if self.is_ready() == Some(false) {
            let why = self.fields.iter().find_map(|(name, value)| match value {
                Value::Text(why) if name == "problem" && !why.is_empty() => {
                    Some(format!(": {why}"))
                }
                _ => None,
            });
            let why = why.unwrap_or_default();
            problems.push(format!("`{address}` cannot serve{why}"));
        }
        problems
    }
}
