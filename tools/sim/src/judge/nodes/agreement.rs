//! The checks `agree` and `agree_messages`: processes have the same value, or send the same message, for the same key.

use crate::check::history::Wrong;
use crate::cluster::{AgreeOf, Cluster};
use crate::config::When;
use crate::judge::{Context, Evidence, Excuse, Finding, Ruling, violation};
use pasc_vm::Value;
use pasc_vm::frame::Frame;
use pasc_vm::types::Type;
use std::collections::{BTreeMap, HashMap};

pub(super) fn compare_states(cluster: &Cluster, now: When, states: &[(usize, Value)]) -> Ruling {
    for rule in cluster.agree.iter().filter(|rule| rule.applies(now)) {
        let mut known: BTreeMap<&Value, (String, usize)> = BTreeMap::new();
        for (process, state) in states {
            if cluster.members[*process].kind != rule.kind {
                continue;
            }
            for (key, value) in cluster.agreeing(rule, state) {
                let (first, owner) = known
                    .entry(key)
                    .or_insert_with(|| (value.clone(), *process));
                if *first != value {
                    let text = format!(
                        "`{}[{}]` has different values\n   | {}: {first}\n   | {}: {value}\n",
                        rule.variable,
                        key_text(cluster, rule, key),
                        cluster.address(*owner),
                        cluster.address(*process)
                    );
                    return Err(violation(Wrong::Agreement, text));
                }
            }
        }
    }
    Ok(())
}

fn key_text(cluster: &Cluster, rule: &AgreeOf, key: &Value) -> String {
    let program = &cluster.kinds[rule.kind].program;
    let field = program.types.fields(program.state_record).get(rule.place);
    match field.and_then(|field| program.types.get(field.ty)) {
        Some(Type::Map { key: ty, .. } | Type::OrderedMap { key: ty, .. }) => {
            pasc_traces::literal::literal(&program.types, *ty, key)
        }
        _ => String::new(),
    }
}

/// The first message for each rule and key.
#[derive(Default)]
pub(super) struct Messages(HashMap<(usize, String), Message>);

struct Message {
    sender: usize,
    body: Vec<u8>,
    /// Whether the cluster has been restored since.
    is_undone: bool,
}

impl Messages {
    pub(super) fn note_restore(&mut self) {
        for message in self.0.values_mut() {
            message.is_undone = true;
        }
    }

    pub(super) fn compare(&mut self, context: &mut Context, from: usize, frame: &Frame) -> Ruling {
        let cluster = context.cluster;
        for (rule, (message, path)) in cluster.agree_messages.iter().enumerate() {
            let Some(key) = cluster.field(message, path, frame) else {
                continue;
            };
            let this = || Message {
                sender: from,
                body: frame.body.to_vec(),
                is_undone: false,
            };
            let first = self.0.entry((rule, key.clone())).or_insert_with(this);
            if first.is_undone
                && (first.body == frame.body || context.excuses.claim(Excuse::Restore))
            {
                *first = this();
            }
            if first.body != frame.body {
                let field = &cluster.config.checks.agree_messages[rule].key;
                let subject = format!("{field} {key}");
                return Err(contradiction(cluster, first, from, &subject, frame));
            }
        }
        Ok(())
    }
}

fn contradiction(
    cluster: &Cluster,
    first: &Message,
    from: usize,
    subject: &str,
    frame: &Frame,
) -> Finding {
    let sender = cluster.address(from);
    let senders = if first.sender == from {
        format!("{sender} sent two")
    } else {
        format!("{} and {sender} sent", cluster.address(first.sender))
    };
    let second = cluster.label_of(frame);
    Finding::Violation {
        wrong: Wrong::Agreement,
        text: format!("{senders} different messages for {subject}; the second is {second}"),
        evidence: Evidence::Message {
            sender: first.sender,
            body: first.body.clone(),
        },
    }
}
