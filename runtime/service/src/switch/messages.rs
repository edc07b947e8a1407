//! The messages between a gateway and its node during a switch. `servers/paxos/service/switching.pasc` declares them.

use super::Rule;
use crate::body::{Fingerprint, Reader, Writer, fingerprint};
use pasc_host::control::HOST;
use pasc_vm::frame::{self, Frame, Header};
use pasc_vm::types::Type::{Int, Text};

static ORDER: Fingerprint = Fingerprint::new(|| {
    fingerprint(
        "PascSwitchOrder",
        &[
            ("slot", Int),
            ("action", Int),
            ("digest", Int),
            ("problem", Text),
        ],
    )
});
static REPORT: Fingerprint = Fingerprint::new(|| {
    fingerprint(
        "PascSwitchReport",
        &[
            ("slot", Int),
            ("version", Int),
            ("rule", Int),
            ("digest", Int),
            ("problem", Text),
        ],
    )
});

/// A problem goes into the log and the state.
const MOST_PROBLEM_BYTES: usize = 2_000;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Action<'f> {
    Describe,
    Prepare,
    /// With the digest that the members have agreed on, or 0 if the switch needs no decision.
    Commit(u64),
    Abort(&'f str),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Order<'f> {
    /// The address of the member's service.
    pub service: &'f str,
    pub slot: u64,
    pub action: Action<'f>,
}

impl Order<'_> {
    pub fn parse(frame: &[u8]) -> Option<Order<'_>> {
        let frame = Frame::parse(frame)
            .ok()
            .filter(|it| it.fingerprint == ORDER.get())?;
        let mut body = Reader(frame.body);
        let (slot, action, digest, problem) = (
            body.int()?,
            body.int()?,
            body.int()?,
            str::from_utf8(body.bytes()?).ok()?,
        );
        let action = *[
            Action::Describe,
            Action::Prepare,
            Action::Commit(digest),
            Action::Abort(problem),
        ]
        .get(action as usize)?;
        Some(Order {
            service: frame.sender.strip_suffix("-gateway")?,
            slot,
            action,
        })
    }
}

/// Which switch a service waits for.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Subject {
    pub slot: u64,
    /// The id of the new version.
    pub version: u64,
    pub rule: Rule,
}

impl Subject {
    /// The frame that tells the gateway of a service the digest of the new state, which is 0 until there is one, or a problem.
    pub fn report(self, service: &str, result: &Result<u64, String>) -> Vec<u8> {
        let (gateway, problem) = (
            format!("{service}-gateway"),
            result.as_ref().err().map_or("", String::as_str),
        );
        let body = Writer::default()
            .int(self.slot)
            .int(self.version)
            .int(self.rule as u64)
            .int(*result.as_ref().unwrap_or(&0));
        let header = Header {
            fingerprint: REPORT.get(),
            incarnation: 0,
            number: 0,
            sender: HOST.as_bytes(),
            destination: gateway.as_bytes(),
        };
        frame::build(
            &header,
            &body
                .bytes(&problem[..problem.floor_char_boundary(MOST_PROBLEM_BYTES)])
                .0,
        )
        .unwrap_or_default()
    }
}
