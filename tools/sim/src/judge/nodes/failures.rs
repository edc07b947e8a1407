//! When a node or a process may fail: only after a fault that explains it, and without harming another.

use super::health::Health;
use crate::check::history::Wrong;
use crate::config::ModeName;
use crate::judge::{Context, Excuse, Failure, Flips, NodeEvent, ProcessEvent, Ruling, violation};

/// A node whose starts wait longer for its peers counts as stuck.
const LONGEST_WAIT: u64 = 300_000_000;

pub(super) fn judge_node(
    context: &mut Context,
    health: &Health,
    node: usize,
    event: NodeEvent,
) -> Ruling {
    let name = context.name(node);
    match event {
        NodeEvent::Up { is_marked: true } => {
            let text = format!("{name} has started, although its restore is unfinished");
            Err(violation(Wrong::Kept, text))
        }
        // The members of a service have a deadline for their recovery instead.
        NodeEvent::Refused {
            has_failed_calls,
            waits_since,
            is_victim,
        } if context.cluster.service.is_none() => {
            let may_wait = waits_since.is_some_and(|since| context.now < since + LONGEST_WAIT);
            let is_failing = has_failed_calls || may_wait || is_victim || health.has_outage(node);
            if is_failing && context.excuses.claim(Excuse::FailingNode) {
                return Ok(());
            }
            Err(violation(Wrong::Recovery, format!("{name} cannot restart")))
        }
        NodeEvent::Failed(failure, flips) => judge_failure(context, name, failure, flips),
        _ => Ok(()),
    }
}

fn judge_failure(context: &mut Context, name: &str, failure: Failure, flips: Flips) -> Ruling {
    let (wrong, text) = match (failure, flips.victim) {
        (Failure::Panic, _) => (
            Wrong::Errors,
            format!("{name} has panicked; this is a bug in pasc"),
        ),
        (Failure::Corruption, _) if context.cluster.service.is_some() => (
            Wrong::Errors,
            format!("{name} reports corruption, but no bit has flipped"),
        ),
        (_, Some(victim)) => (
            Wrong::Confinement,
            format!("after a fault in {}, {name} reports", context.name(victim)),
        ),
        // The other checks show whether this has done any harm.
        (_, None) => return Ok(()),
    };
    if flips.is_here && context.excuses.claim(Excuse::FlippedBit) {
        return Ok(());
    }
    Err(violation(wrong, text))
}

pub(super) fn judge_process(context: &mut Context, process: usize, event: &ProcessEvent) -> Ruling {
    let cluster = context.cluster;
    let (wrong, what) = match *event {
        ProcessEvent::HandlerFailed { has_flip } if cluster.config.checks.errors => {
            if has_flip && context.excuses.claim(Excuse::FlippedBit) {
                return Ok(());
            }
            (Wrong::Errors, String::new())
        }
        ProcessEvent::BrokenInvariant(name) => (
            Wrong::Invariant,
            format!(": the invariant \"{name}\" does not hold"),
        ),
        // Without an operator, the run cannot recover.
        ProcessEvent::Misconfigured if cluster.service.is_none() => {
            (Wrong::Errors, " is misconfigured".to_owned())
        }
        ProcessEvent::Escaped if cluster.kind_of(process).mode != ModeName::Plain => (
            Wrong::Confinement,
            ": a wrong message or record left with a valid CRC".to_owned(),
        ),
        ProcessEvent::Miscompiled => (Wrong::Miscompile, String::new()),
        _ => return Ok(()),
    };
    let address = cluster.address(process);
    Err(violation(wrong, format!("{address}{what}")))
}
