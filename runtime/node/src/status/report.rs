//! The body of `/status`, which is also the source of all metrics.
//!
//! If a program has a message `Observe {}`, the node sends it, and the replies become part of the report.

use crate::hardware::HardwareStatus;
use crate::peers::LinkStatus;
use crate::processes::Process;
use crate::setup::Restarts;
use pasc_host::control::HOST;
use pasc_traces::json;
use pasc_vm::frame::Frame;
use pasc_vm::process::{Outputs, Statistics};
use pasc_vm::{Program, Value, wire};
use prometheus::Histogram;
use serde::Serialize;
use serde_json::{Map, Value as Json};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Clone, Default, Serialize)]
pub(super) struct Status {
    pub(super) node: String,
    pub(super) identity: Option<String>,
    pub(super) ready: bool,
    /// Why the node is not ready.
    pub(super) problems: Vec<String>,
    /// Whether the loop is working, but too busy to answer.
    pub(super) busy: bool,
    pub(super) busy_seconds: f64,
    pub(super) memory_refusals: u64,
    pub(super) environment_errors: u64,
    pub(super) disk_stalled: bool,
    pub(super) disk_full: bool,
    pub(super) uptime_seconds: u64,
    pub(super) clock_offset_seconds: f64,
    pub(super) clients: u64,
    pub(super) syncs: u64,
    pub(super) restarts: Restarts,
    pub(super) disk_repairs: u64,
    pub(super) divergences: u64,
    pub(super) copies: u64,
    pub(super) failed_copies: u64,
    pub(super) alarms: u64,
    pub(super) refused_connections: u64,
    pub(super) refused_links: u64,
    pub(super) tls_refusals: u64,
    /// When the first certificate in use from each file expires, in seconds since 1970.
    pub(super) certificates_expire: BTreeMap<String, u64>,
    pub(super) certificate_warnings: BTreeSet<String>,
    pub(super) hardware: HardwareStatus,
    pub(super) processes: Vec<ProcessStatus>,
    pub(super) links: Vec<LinkStatus>,
    #[serde(skip)]
    pub(super) sync_latency: Option<Histogram>,
}

#[derive(Clone, Default, Serialize)]
pub(crate) struct ProcessStatus {
    pub(super) address: String,
    program: String,
    pub(super) handled: u64,
    pub(super) unhandled: u64,
    pub(super) refused: u64,
    pub(super) failed: u64,
    pub(super) sent: u64,
    /// The replies to `Observe`, by the names of their messages.
    #[serde(flatten)]
    replies: Map<String, Json>,
    /// The fields of these replies.
    #[serde(skip)]
    pub(super) fields: Vec<(String, Value)>,
    #[serde(skip)]
    has_stuck_timer: bool,
}

impl ProcessStatus {
    /// Describes a process that has answered `Observe` with these outputs.
    pub(crate) fn new(process: &Process, statistics: Statistics, outputs: &[u8]) -> ProcessStatus {
        let mut status = ProcessStatus {
            address: process.address().to_owned(),
            program: process.program().name.clone(),
            handled: statistics.handled,
            unhandled: statistics.unhandled,
            refused: statistics.refused,
            failed: statistics.failed,
            sent: statistics.sent,
            has_stuck_timer: process.hosted().timers().is_stuck(),
            ..ProcessStatus::default()
        };
        for output in Outputs::new(outputs) {
            status.add_reply(process.program(), output);
        }
        status
    }

    /// Adds an output, if it is a message to the node.
    fn add_reply(&mut self, program: &Program, output: &[u8]) -> Option<()> {
        let frame = Frame::parse(output).ok();
        let frame = frame.filter(|frame| frame.destination == HOST)?;
        let record = program.message_record(program.find_fingerprint(frame.fingerprint)?)?;
        let value = wire::decode_value(&program.types, record, frame.body)?;
        let mut text = String::new();
        json::write(&program.types, record, &value, &mut text);
        let reply = serde_json::from_str(&text).unwrap_or(Json::Null);
        self.replies.insert(program.types.name(record), reply);
        if let Value::Record(values) = value {
            let fields = program.types.fields(record).iter();
            let names = fields.map(|field| field.name.clone());
            self.fields.extend(names.zip(values));
        }
        Some(())
    }

    /// The program's own verdict, if it gives one.
    pub(super) fn is_ready(&self) -> Option<bool> {
        self.fields.iter().find_map(|(name, value)| match value {
            Value::Bool(is_ready) if name == "ready" => Some(*is_ready),
            _ => None,
        })
    }

    pub(super) fn problems(&self) -> Vec<String> {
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
