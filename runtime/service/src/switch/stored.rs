//! The messages that a service has stored in the wire format, when another version takes over.
//!
//! Those to `self` are converted, because the new program must handle them. Replies and letters keep their bytes, so the state keeps the
//! type of every message that the active version lacks.

use crate::body::Writer;
use crate::check::{fingerprint_of, is_reserved};
use pasc_host::machine::Machine;
use pasc_host::version::Version;
use pasc_vm::program::marks::Marks;
use pasc_vm::program::{HandlerKind, MessageId};
use pasc_vm::upgrade::forces_rollback;
use pasc_vm::versions::{converter, only_messages};
use pasc_vm::{Program, Value};
use std::collections::BTreeSet;

/// A front may still get answers from these, so their ids stay even without any message.
const RECENT_VERSIONS: usize = 3;

fn list(machine: &mut Machine, name: &str) -> Result<Vec<Value>, String> {
    match machine.variable(name).map_err(|it| it.to_string())? {
        Some(Value::List(items)) => Ok(items),
        _ => Err(format!("`{name}` cannot be read")),
    }
}

/// The messages to `self` that wait for room.
fn waiting(machine: &mut Machine) -> Result<Vec<Value>, String> {
    let Some(Value::Map(queues)) = machine
        .variable("pasc_waiting")
        .map_err(|it| it.to_string())?
    else {
        return Ok(Vec::new());
    };
    Ok(queues
        .into_iter()
        .flat_map(|(_, queue)| {
            if let Value::List(frames) = queue {
                frames
            } else {
                Vec::new()
            }
        })
        .collect())
}

fn has_letters(machine: &mut Machine, owner: &str) -> Result<bool, String> {
    let (sizes, owner) = (
        machine
            .variable("pasc_mailbox_bytes")
            .map_err(|it| it.to_string())?,
        Value::Text(owner.to_owned()),
    );
    Ok(matches!(sizes, Some(Value::Map(sizes)) if sizes.iter().any(|it| it.0 == owner)))
}

/// The versions before the active one, the latest first.
pub(super) fn earlier_versions(machine: &mut Machine) -> Result<Vec<Version>, String> {
    let all = list(machine, "pasc_earlier")?.into_iter();
    Ok(all
        .filter_map(|it| {
            if let Value::Bytes(bytes) = it {
                Version::from_bytes(&bytes)
            } else {
                None
            }
        })
        .collect())
}

/// Only what it takes to read the messages whose fingerprints are not `known` yet. Adds those.
pub fn retired(version: &Version, known: &mut BTreeSet<u64>) -> Option<Version> {
    let types = &version.program.types;
    let program = only_messages(&version.program, |it| {
        !is_reserved(&types.name(it)) && !known.contains(&types.fingerprint(it))
    })?;
    known.extend(fingerprints(&program));
    Some(Version {
        program,
        name: version.name.clone(),
        params: Vec::new(),
        hash_key: [0; 2],
        random_seed: 0,
        ..*version
    })
}

fn fingerprints(program: &Program) -> impl Iterator<Item = u64> {
    program
        .messages
        .iter()
        .map(|it| program.types.fingerprint(it.record))
}

/// The body of `PascInherit`. `before` has all versions so far, the latest first.
pub(super) fn inheritance(
    machine: &mut Machine,
    before: &[Version],
    version: &Version,
) -> Result<Vec<u8>, String> {
    let next = &version.program;
    let mut known = fingerprints(next).collect();
    let retired = before
        .iter()
        .filter_map(|it| retired(it, &mut known))
        .enumerate();
    let kept = Vec::from_iter(
        retired
            .filter(|(age, it)| *age < RECENT_VERSIONS || !it.program.messages.is_empty())
            .filter_map(|it| it.1.to_bytes()),
    );
    let body = kept
        .iter()
        .fold(Writer::default().length(kept.len()), Writer::bytes);
    let inbox = match before.first() {
        Some(active) => convert_inbox(machine, &active.program, next)?,
        None => Vec::new(),
    };
    let body = inbox
        .iter()
        .fold(body.length(inbox.len()), |out, (to, fingerprint, body)| {
            out.bytes(to).int(*fingerprint).bytes(body)
        });
    let reliable = Marks::of(next).mailboxes;
    for owner in before
        .iter()
        .take(1)
        .flat_map(|it| Marks::of(&it.program).mailboxes.into_keys())
    {
        if !reliable.contains_key(&owner) && !forces_rollback(next) && has_letters(machine, &owner)?
        {
            return Err(format!(
                "the mailbox of `{owner}` has letters, but would no longer be reliable; acknowledge them first with a token of that name, or accept that with `--force-rollback`"
            ));
        }
    }
    let body = body
        .int(8 * version.limits.state_words)
        .length(reliable.len());
    Ok(reliable
        .iter()
        .fold(body, |out, (owner, most)| out.bytes(owner).int(*most))
        .0)
}

/// A program without code stands for the one that has written a dump.
fn handles(program: &Program, message: MessageId) -> bool {
    program.handlers.is_empty()
        || program
            .handlers
            .iter()
            .any(|it| it.kind == HandlerKind::Message(message))
}

/// Returns nothing if the new program handles all messages of the old one as they are.
fn convert_inbox(
    machine: &mut Machine,
    old: &Program,
    new: &Program,
) -> Result<Vec<(String, u64, Vec<u8>)>, String> {
    let handled = (0..)
        .map(MessageId)
        .zip(&old.messages)
        .filter(|it| handles(old, it.0))
        .map(|it| it.1.record);
    let changed = Vec::from_iter(handled.filter(|it| {
        !new.find_fingerprint(old.types.fingerprint(*it))
            .is_some_and(|it| handles(new, it))
    }));
    let frames = if changed.is_empty() {
        Vec::new()
    } else {
        [waiting(machine)?, list(machine, "pasc_inbox")?].concat()
    };
    let mut inbox = Vec::from_iter(frames.iter().filter_map(|frame| match frame {
        Value::Record(fields)
            if let [Value::Text(to), Value::Int(fingerprint), Value::Bytes(body)] = &fields[..] =>
        {
            Some((to.clone(), *fingerprint as u64, body.clone()))
        }
        _ => None,
    }));
    for record in changed {
        let converter = converter(old, record, new, forces_rollback(new));
        for (_, fingerprint, body) in inbox
            .iter_mut()
            .filter(|it| it.1 == old.types.fingerprint(record))
        {
            let converted =
                converter
                    .as_ref()
                    .map_err(String::as_str)
                    .and_then(|(message, convert)| {
                        let fingerprint = fingerprint_of(new, *message)
                            .filter(|_| handles(new, *message))
                            .ok_or("the program has no handler for it")?;
                        Ok((
                            fingerprint,
                            convert(body).ok_or("its new type cannot hold its values")?,
                        ))
                    });
            match converted {
                Ok(converted) => (*fingerprint, *body) = converted,
                // No handler takes it when its turn comes.
                Err(_) if forces_rollback(new) => {}
                Err(why) => {
                    return Err(format!(
                        "a message `{}` to `self` is waiting, but {why}; keep handling it until none is left, or discard them with `--force-rollback`",
                        old.types.name(record)
                    ));
                }
            }
        }
    }
    Ok(inbox)
}
