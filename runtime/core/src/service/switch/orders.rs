//! The gateway's orders to its node during a switch, and the node's reports.

use super::Rule;
use crate::service::addresses;
use crate::service::protocol::{self, PascSwitchOrder, PascSwitchReport};
use pasc_host::control::HOST;
use pasc_vm::frame::Frame;

/// A problem goes into the log and the state, so a longer one is cut.
const MAX_PROBLEM_BYTES: usize = 2_000;

/// The names of the actions in `switching.pasc`, in the order of their numbers.
#[cfg(test)]
pub(crate) const ACTIONS: [&str; 4] = ["describe", "prepare", "commit", "abort"];

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Action<'f> {
    /// Report which switch the replica waits for.
    Describe,
    /// Compute the new state, and report its digest.
    Prepare,
    /// With the digest that the members have agreed on, or 0 if the switch needs no decision.
    Commit(u64),
    /// With the reason.
    Abort(&'f str),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Order<'f> {
    /// The address of the member's replica.
    pub replica: &'f str,
    pub slot: u64,
    pub action: Action<'f>,
}

impl Order<'_> {
    pub fn parse(frame: &[u8]) -> Option<Order<'_>> {
        let frame = Frame::parse(frame).ok()?;
        let order: PascSwitchOrder = protocol::read_gateway_frame(&frame)?;
        let action = match order.action {
            0 => Action::Describe,
            1 => Action::Prepare,
            2 => Action::Commit(order.digest),
            3 => Action::Abort(str::from_utf8(order.problem).ok()?),
            _ => return None,
        };
        Some(Order {
            replica: addresses::replica_of_gateway(frame.sender)?,
            slot: order.slot,
            action,
        })
    }
}

/// The switch that a replica waits for.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct PendingSwitch {
    pub slot: u64,
    /// The id of the new version.
    pub version: u64,
    pub(crate) rule: Rule,
}

impl PendingSwitch {
    /// The frame that tells a replica's gateway the digest of the new state, or why there is none. Until there is either, the digest is 0.
    pub fn report(self, replica: &str, result: &Result<u64, impl ToString>) -> Vec<u8> {
        let problem = result
            .as_ref()
            .err()
            .map(ToString::to_string)
            .unwrap_or_default();
        debug_assert!(
            result.is_ok() || !problem.is_empty(),
            "the gateway would not notice a problem without a text"
        );
        let report = PascSwitchReport {
            slot: self.slot,
            version: self.version,
            rule: self.rule as u64,
            digest: *result.as_ref().unwrap_or(&0),
            problem: &problem.as_bytes()[..problem.floor_char_boundary(MAX_PROBLEM_BYTES)],
        };
        protocol::gateway_frame(&report, HOST, &addresses::gateway_of(replica)).unwrap_or_default()
    }
}
