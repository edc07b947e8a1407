//! `on end` handles a reserved message without fields, so the machine treats it like any other handler.
//!
//! No program can declare or send that message, and no search by name finds it. Only a host makes its frame, with [`crate::end`].

use super::types::{Type, TypeId};
use super::{MessageId, Program};

/// The name of the message. No declared name has a space.
pub(crate) const NAME: &str = "end of input";

/// The type of the message.
pub fn record() -> Type {
    Type::Record {
        name: NAME.to_owned(),
        fields: Vec::new(),
    }
}

impl Program {
    /// The message of `on end`, if the program has that handler.
    pub fn end_message(&self) -> Option<MessageId> {
        let mut messages = self.messages.iter();
        let index = messages.position(|message| self.is_end_record(message.record))?;
        Some(MessageId(index as u32))
    }

    /// The records of all messages except that of `on end`.
    pub fn declared_messages(&self) -> impl Iterator<Item = TypeId> {
        let records = self.messages.iter().map(|message| message.record);
        records.filter(|record| !self.is_end_record(*record))
    }

    pub(crate) fn is_end_record(&self, record: TypeId) -> bool {
        matches!(self.types.get(record), Some(Type::Record { name, .. }) if name == NAME)
    }
}
