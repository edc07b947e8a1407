//! Gives orders to the servers of `836a23e` and earlier releases, which answer with a text.
//!
//! The constants are what those releases send, so they never change. `servers/paxos/released_orders.pasc` is the other direction.

use super::Order;
use super::answer::{Protocol, Status};
use pasc_vm::Value;
use serde_json::json;

const DONE: &str = "ok";
/// Any other text is a refusal.
const PENDING_PREFIX: &str = "waiting";
/// How gateways up to `7fa589d` answer the probe.
const PROBE_ANSWER_WITHOUT_RUNS: &str = "members have the numbers 1 to 9";

/// The text in the answer of a gateway, or of a ZooKeeper server.
pub(super) fn text_of<'a>(message: &str, fields: &'a [Value]) -> Option<&'a str> {
    match (message, fields) {
        ("Outcome" | "Confirmation", [Value::Text(text)]) => Some(text),
        _ => None,
    }
}

pub(super) fn status(text: &str) -> Status {
    match text {
        DONE => Status::Done,
        _ if text.starts_with(PENDING_PREFIX) => Status::Pending(text.to_owned()),
        _ => Status::Refused(text.to_owned()),
    }
}

pub(super) fn protocol(probe_answer: &str) -> Protocol {
    if probe_answer == PROBE_ANSWER_WITHOUT_RUNS {
        Protocol::Texts
    } else {
        Protocol::TextsWithRuns
    }
}

/// `run` is `None` for [`Protocol::Texts`].
pub(super) fn message(order: &Order, run: Option<u64>) -> String {
    let (name, body) = match (order, run) {
        (Order::Add { number, address }, None) => {
            ("Join", json!({"member": number, "place": address}))
        }
        (Order::Add { number, address }, Some(run)) => (
            "JoinInRun",
            json!({"member": number, "place": address, "order": run}),
        ),
        (Order::Remove { number }, None) => ("Leave", json!({"member": number})),
        (Order::Remove { number }, Some(run)) => {
            ("LeaveInRun", json!({"member": number, "order": run}))
        }
        (Order::ResetTime, _) => ("ResetTime", json!({})),
    };
    super::to_json(name, &body)
}

pub(super) fn confirmation(ids: &[u32]) -> String {
    super::to_json("ConfirmVoters", &json!({"ids": ids}))
}
