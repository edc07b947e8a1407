//! The body of `/status`, which is also the source of all metrics.

use crate::hardware::HardwareStatus;
use crate::peers::LinkStatus;
use crate::setup::Restarts;
use crate::system::Histogram;
use pasc_core::identity::Identity;
use pasc_core::node::ProcessStatus;
use pasc_core::roles::{Placement, Role};
use pasc_core::storage::aside::SetAside;
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};

#[derive(Clone, Default, Serialize)]
pub(super) struct Status {
    pub(super) node: String,
    pub(super) version: &'static str,
    pub(super) commit: Option<&'static str>,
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
    pub(super) set_aside: Vec<SetAside>,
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
    /// The stored list of members, if a process of this node keeps one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) members: Option<Vec<MemberStatus>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) has_data: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) placement: Option<Placement>,
    /// What the node tells its peers about itself.
    #[serde(skip)]
    pub(super) introduction: Option<Identity>,
    #[serde(skip)]
    pub(super) sync_latency: Option<Histogram>,
}

#[derive(Clone, Serialize)]
pub(super) struct MemberStatus {
    pub(super) node: String,
    pub(super) role: Role,
    /// The address of the link to it, if there is one.
    pub(super) place: Option<String>,
}
