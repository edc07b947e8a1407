//! Messages of other versions of a program.
//!
//! A fingerprint tells a message apart from the same one of another version. So a process introduces itself to its peers:
//! the body of an [`introduction`] holds the types of its messages. Each lane of the receiver keeps them, and converts what
//! comes in another version's form, by the rules of `program/conversion.rs`. In: frames. Out: bodies as the own program
//! has them.

use super::frame::{self, Header};
use super::wire;
use crate::program::conversion::{Change, Comparison, Unknown};
use crate::program::marks::Marks;
use crate::program::types::{TypeId, TypeTable};
use crate::program::{MessageId, MessageSchema, Program};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;

/// What stands in place of a fingerprint in a frame that introduces its sender.
pub const INTRODUCTION: u64 = 0;
/// How many messages of other versions a process knows at the most.
const MAX_KNOWN: usize = 4096;

/// What an introduction holds.
#[derive(Serialize, Deserialize)]
struct Introduced {
    types: TypeTable,
    /// The records of the messages.
    messages: Vec<TypeId>,
}

/// The frame by which a process tells another one what its messages look like. A host sends it once for each connection,
/// before all other frames. The error is a phrase for people.
pub fn introduction(program: &Program, sender: &str, destination: &str) -> Result<Vec<u8>, String> {
    // Without the types that only the state uses, which an earlier release may not know.
    let records: Vec<TypeId> = program.declared_messages().collect();
    let subset = program.types.subset(&records);
    let (types, messages) = subset.map_err(|error| format!("{error:?}"))?;
    let introduced = Introduced { types, messages };
    let body = postcard::to_vec(&introduced).map_err(|error| error.to_string())?;
    let header = Header {
        fingerprint: INTRODUCTION,
        incarnation: 0,
        number: 0,
        sender: sender.as_bytes(),
        destination: destination.as_bytes(),
    };
    frame::build(&header, &body)
}

/// A message of another version.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Foreign {
    types: Arc<TypeTable>,
    record: TypeId,
    own: MessageId,
    change: Arc<Change>,
}

/// The messages of other versions, by fingerprint.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct OtherVersions {
    messages: BTreeMap<u64, Foreign>,
}

impl OtherVersions {
    /// Takes in an introduction; false if it is none. What cannot be converted stays unknown.
    pub(crate) fn meet(&mut self, program: &Program, body: &[u8]) -> bool {
        let Ok(Introduced { types, messages }) = postcard::from_bytes(body) else {
            return false;
        };
        let types = Arc::new(types);
        let defaults = &program.lifetime.defaults;
        let mut comparison = Comparison::new(&types, &program.types, defaults, Unknown::LeftOut);
        for record in messages {
            let fingerprint = types.fingerprint(record);
            let own = program.find_message(&types.name(record));
            let is_known = program.find_fingerprint(fingerprint).is_some();
            let (Some(own), false) = (own, is_known || self.messages.len() >= MAX_KNOWN) else {
                continue;
            };
            let to = program.message_record(own);
            if let Some(Ok(change)) = to.map(|to| comparison.change(record, to)) {
                let types = types.clone();
                let foreign = Foreign {
                    types,
                    record,
                    own,
                    change,
                };
                self.messages.insert(fingerprint, foreign);
            }
        }
        true
    }

    /// The own message that one of another version stands for, and its body. Nothing if it is not known, or holds what
    /// the own version has no value for.
    pub(crate) fn convert(
        &self,
        program: &Program,
        fingerprint: u64,
        body: &[u8],
    ) -> Option<(MessageId, Vec<u8>)> {
        let foreign = self.messages.get(&fingerprint)?;
        let value = wire::decode_value(&foreign.types, foreign.record, body)?;
        let value = foreign.change.apply(value)?;
        let record = program.message_record(foreign.own)?;
        let mut own = Vec::new();
        wire::encode_value(&program.types, record, &value, &mut own).ok()?;
        Some((foreign.own, own))
    }
}

/// Why a program cannot read the messages of another one: names and reasons. Messages that only one of them has are no
/// reason.
pub fn unreadable(sender: &Program, receiver: &Program) -> Vec<(String, String)> {
    let defaults = &receiver.lifetime.defaults;
    let (from, to) = (&sender.types, &receiver.types);
    let mut comparison = Comparison::new(from, to, defaults, Unknown::LeftOut);
    let mut problems = Vec::new();
    for message in &sender.messages {
        let name = from.name(message.record);
        let own = receiver.find_message(&name);
        let own = own.and_then(|own| receiver.message_record(own));
        if let Some(Err(problem)) = own.map(|own| comparison.change(message.record, own)) {
            problems.push((name, problem));
        }
    }
    problems
}

/// Gives the new body for an old one, if the new type can hold it.
type Convert<'p> = Box<dyn Fn(&[u8]) -> Option<Vec<u8>> + 'p>;

/// Converts a stored message of one version for another, as a value of the state would be. The error is a phrase.
pub fn converter<'p>(
    from: &'p Program,
    record: TypeId,
    to: &'p Program,
    discards: bool,
) -> Result<(MessageId, Convert<'p>), String> {
    let message = to.find_message(&from.types.name(record));
    let (message, own) = message
        .and_then(|it| Some((it, to.message_record(it)?)))
        .ok_or("the program has no such message")?;
    let unknown = if discards {
        Unknown::Discarded
    } else {
        Unknown::Unused(&from.lifetime.defaults)
    };
    let change = Comparison::new(&from.types, &to.types, &to.lifetime.defaults, unknown)
        .change(record, own)?;
    Ok((
        message,
        Box::new(move |body: &[u8]| {
            let (value, mut converted) = (
                change.apply(wire::decode_value(&from.types, record, body)?)?,
                Vec::new(),
            );
            wire::encode_value(&to.types, own, &value, &mut converted)
                .ok()
                .map(|()| converted)
        }),
    ))
}

/// What it takes to read some of a program's messages: their types, and its marks.
pub fn only_messages(program: &Program, is_wanted: impl Fn(TypeId) -> bool) -> Option<Program> {
    let mut records = Vec::from_iter(
        program
            .messages
            .iter()
            .map(|it| it.record)
            .filter(|it| is_wanted(*it)),
    );
    let count = records.len();
    records.extend(Marks::record(program));
    let (types, records) = program.types.subset(&records).ok()?;
    let messages = records[..count]
        .iter()
        .map(|record| MessageSchema { record: *record })
        .collect();
    Some(Program {
        messages,
        ..Program::of_types(&program.name, types, Vec::new())?
    })
}
