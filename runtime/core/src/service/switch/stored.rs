//! What happens at a switch to the messages that the module has stored in the wire format.
//!
//! Messages to `self` are converted, because the new program must handle them. Kept answers and letters keep their bytes. So that a
//! front can still read those, the state remembers the type of every message that the new version lacks.

use crate::service::check::fingerprint_of;
use crate::service::error::{Error, Obstacle};
use crate::service::module;
use crate::service::protocol::{PascFrame, PascInherit};
use crate::service::released::tells_form;
use crate::service::rules::RECENT_VERSIONS;
use crate::service::versions::{fingerprints, retired_version};
use pasc_host::machine::Machine;
use pasc_host::version::Version;
use pasc_vm::program::marks::Marks;
use pasc_vm::program::{HandlerKind, MessageId};
use pasc_vm::types::TypeId;
use pasc_vm::upgrade::forces_rollback;
use pasc_vm::versions::converter;
use pasc_vm::{Program, Value};
use std::collections::{BTreeMap, BTreeSet};

/// A stored message.
pub(crate) struct Waiting {
    pub(crate) destination: String,
    pub(crate) fingerprint: u64,
    pub(crate) body: Vec<u8>,
}

/// Who is going to take a stored message.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Receiver {
    /// The program itself, which needs a handler for it.
    Program,
    /// The application that embeds the program.
    Application,
}

impl Receiver {
    fn takes(self, program: &Program, message: MessageId) -> bool {
        self == Receiver::Application || handles(program, message)
    }
}

/// What the module of the version `next` takes over. `before` has all versions so far, the latest first.
pub(super) fn inheritance(
    machine: &mut Machine,
    before: &[Version],
    next: &Version,
) -> Result<PascInherit, Error> {
    let mut known = fingerprints(&next.program).collect();
    let retire = |version: &Version| {
        // Such a version keeps all its messages, and so stays in the list, where it tells a front which form the callers expect.
        if tells_form(version, before, next) {
            return retired_version(version, &mut BTreeSet::new());
        }
        retired_version(version, &mut known)
    };
    let retired = before.iter().filter_map(retire).enumerate();
    let needed =
        retired.filter(|(age, it)| *age < RECENT_VERSIONS || !it.program.messages.is_empty());
    let earlier = Vec::from_iter(needed.filter_map(|(_, it)| it.to_bytes()));
    let mut inbox = Vec::new();
    if let Some(active) = before.first() {
        inbox = convert_inbox(machine, &active.program, &next.program, &mut |_| ())?;
        check_mailboxes(machine, &active.program, &next.program)?;
    }
    let inbox = inbox.iter().map(|it| PascFrame {
        destination: it.destination.as_bytes(),
        fingerprint: it.fingerprint,
        body: &it.body,
    });
    let reliable = Marks::of(&next.program).mailboxes;
    Ok(PascInherit {
        earlier: earlier.iter().map(Vec::as_slice).collect(),
        inbox: inbox.collect(),
        limit_bytes: 8 * next.limits.state_words,
        reliable: reliable
            .iter()
            .map(|(owner, size)| (owner.as_bytes(), *size))
            .collect(),
    })
}

/// The messages to `self` that a forced rollback gives up, as lines for the log.
pub(super) fn discarded(
    machine: &mut Machine,
    old: &Program,
    new: &Program,
) -> Result<Vec<String>, Error> {
    let mut counts = BTreeMap::<String, u64>::new();
    if forces_rollback(new) {
        convert_inbox(machine, old, new, &mut |name| {
            *counts.entry(name).or_default() += 1
        })?;
    }
    let line = |(name, count)| format!("discarded waiting messages to `self`: {count} × `{name}`");
    Ok(counts.into_iter().map(line).collect())
}

/// Refuses to turn a reliable mailbox that has letters into an ordinary one, which may drop them.
pub(crate) fn check_mailboxes(
    machine: &mut Machine,
    old: &Program,
    new: &Program,
) -> Result<(), Error> {
    let reliable = Marks::of(new).mailboxes;
    for owner in Marks::of(old).mailboxes.into_keys() {
        if !reliable.contains_key(&owner) && !forces_rollback(new) {
            let in_use = module::map(machine, module::MAILBOX_BYTES)?;
            if in_use
                .iter()
                .any(|it| matches!(&it.0, Value::Text(name) if *name == owner))
            {
                return Err(Error::MailboxInUse { owner });
            }
        }
    }
    Ok(())
}

/// The version that has written a dump is stored without its code. It counts as handling all its messages.
fn handles(program: &Program, message: MessageId) -> bool {
    let is_handler = |it: &pasc_vm::program::Handler| it.kind == HandlerKind::Message(message);
    program.handlers.is_empty() || program.handlers.iter().any(is_handler)
}

/// All messages to `self`: first those that wait for room, and then the inbox.
pub(crate) fn waiting_messages(machine: &mut Machine) -> Result<Vec<Waiting>, Error> {
    let mut frames = Vec::new();
    for (_, queue) in module::map(machine, module::WAITING)? {
        if let Value::List(queue) = queue {
            frames.extend(queue);
        }
    }
    frames.extend(module::list(machine, module::INBOX)?);
    let read = |frame: &Value| match frame {
        Value::Record(fields)
            if let [Value::Text(to), Value::Int(fingerprint), Value::Bytes(body)] = &fields[..] =>
        {
            Some(Waiting {
                destination: to.clone(),
                fingerprint: *fingerprint as u64,
                body: body.clone(),
            })
        }
        _ => None,
    };
    Ok(frames.iter().filter_map(read).collect())
}

/// The messages to `self` in the types of the new program. Returns none if the new program handles all messages of the old one as they are.
fn convert_inbox(
    machine: &mut Machine,
    old: &Program,
    new: &Program,
    note_discarded: &mut dyn FnMut(String),
) -> Result<Vec<Waiting>, Error> {
    if changed_types(Receiver::Program, old, new).is_empty() {
        return Ok(Vec::new());
    }
    let mut inbox = waiting_messages(machine)?;
    convert_messages(&mut inbox, Receiver::Program, old, new, note_discarded)?;
    Ok(inbox)
}

/// The messages that a receiver has taken under the old program, but cannot take as they are under the new one.
fn changed_types(receiver: Receiver, old: &Program, new: &Program) -> Vec<TypeId> {
    let is_kept = |record| {
        new.find_fingerprint(old.types.fingerprint(record))
            .is_some_and(|message| receiver.takes(new, message))
    };
    (0..)
        .map(MessageId)
        .zip(&old.messages)
        .filter(|(id, message)| receiver.takes(old, *id) && !is_kept(message.record))
        .map(|(_, message)| message.record)
        .collect()
}

/// Gives messages the types of the new program.
pub(crate) fn convert_messages(
    messages: &mut [Waiting],
    receiver: Receiver,
    old: &Program,
    new: &Program,
    note_discarded: &mut dyn FnMut(String),
) -> Result<(), Error> {
    for record in changed_types(receiver, old, new) {
        let converter = converter(old, record, new, forces_rollback(new));
        let convert = |body: &[u8]| {
            let (message, convert) = converter
                .as_ref()
                .map_err(|why| Obstacle::Type(why.clone()))?;
            let fingerprint =
                fingerprint_of(new, *message).filter(|_| receiver.takes(new, *message));
            Ok((
                fingerprint.ok_or(Obstacle::NoHandler)?,
                convert(body).ok_or(Obstacle::Values)?,
            ))
        };
        for waiting in messages
            .iter_mut()
            .filter(|it| it.fingerprint == old.types.fingerprint(record))
        {
            match convert(&waiting.body) {
                Ok(converted) => (waiting.fingerprint, waiting.body) = converted,
                // The message stays as it is. When its turn comes, no handler takes it, which discards it.
                Err(_) if forces_rollback(new) => note_discarded(old.types.name(record)),
                Err(obstacle) => {
                    let message = old.types.name(record);
                    return Err(match receiver {
                        Receiver::Program => Error::MessageWaiting { message, obstacle },
                        Receiver::Application => Error::LetterWaiting { message, obstacle },
                    });
                }
            }
        }
    }
    Ok(())
}
