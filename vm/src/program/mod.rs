//! A program: what the compiler makes and the machine runs.
//!
//! In: tables from the compiler, or the bytes of a program file. Out: [`Program`]. Nothing in it is
//! trusted before [`crate::program::verify`] has seen it.

pub mod abi;
pub mod assemble;
pub(crate) mod conversion;
pub mod debugging;
pub mod decimal;
pub mod end;
pub mod features;
pub mod file;
pub mod float;
pub(crate) mod host_value;
pub mod instructions;
pub mod marks;
pub mod migrations;
pub mod natives;
pub mod packing;
pub mod pattern;
mod prebuilt;
mod released;
pub mod signature;
pub mod types;
pub mod verify;

use crate::seam::touch;
use host_value::Value;

use instructions::{FixedOffset, NativeId, StateOffset, Target};
use packing::Packing;
pub(crate) use released::Flag;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use types::{Type, TypeId, TypeTable};

/// A message of a program: an index into [`Program::messages`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct MessageId(pub u32);

/// A timer of a program: an index into [`Program::timers`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct TimerId(pub u32);

/// A handler of a program: an index into [`Program::handlers`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct HandlerId(pub u32);

/// A checked program.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Program {
    /// The name, by default that of the source file.
    pub name: String,
    /// All types.
    pub types: TypeTable,
    /// The record type that holds the parameters, in the order of [`Program::params`]. Any further fields are constants
    /// that are built when a process starts, from their values in [`Lifetime::defaults`].
    pub params_record: TypeId,
    /// The parameters.
    pub params: Vec<Param>,
    /// The record type that holds the state; it lies at [`crate::program::abi::ROOT`].
    pub state_record: TypeId,
    /// The messages that the program knows, received or sent.
    pub messages: Vec<MessageSchema>,
    /// The timers.
    pub timers: Vec<TimerSchema>,
    /// The handlers. Several for one message are tried in this order.
    pub handlers: Vec<Handler>,
    /// The functions that handlers and functions call.
    pub functions: Vec<Function>,
    /// The packed layouts of records, each after those that it refers to.
    pub packings: Vec<Packing>,
    /// The constants of the fixed area, after the parameters.
    pub constants: Vec<u64>,
    /// The code, all handlers in one sequence of words.
    pub code: Vec<u64>,
    /// What becomes of the state when the process stops.
    pub lifetime: Lifetime,
    /// What listings and error messages need and the machine does not.
    pub debug: Debug,
    /// The [`Program::identity`] of a second compilation of the same source. Each copy of the program in a
    /// process is compared with it. Nothing vouches for a program without one.
    pub digest: Option<u64>,
}

/// A parameter of the process.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Param {
    /// Its name.
    pub name: String,
    /// Its type.
    pub ty: TypeId,
    /// The value if the host gives none.
    pub default: Option<Value>,
}

/// A message type.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct MessageSchema {
    /// The record type with the message's name and fields. Its fingerprint stands in frames.
    pub record: TypeId,
}

/// A timer. What is set lies in a variable of the state, a map from keys to records of two words:
/// `deadline: duration, generation: int`.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct TimerSchema {
    /// Its name in the source.
    pub name: String,
    /// The type of its keys: a record without fields if it has none.
    pub key: TypeId,
    /// The index of its variable among the fields of [`Program::state_record`].
    pub variable: u32,
}

/// When a handler runs.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum HandlerKind {
    /// Once, when the process is created: it gives the state its initial values.
    Init,
    /// When a message of this type arrives and the guard holds.
    Message(MessageId),
    /// When the timer fires. It has no guard; `Message` gives the key.
    Timer(TimerId),
    /// Once, when the host says that the process begins to work. It has no guard.
    Start,
    /// Once the state of another version was loaded; `Message` gives variables of that version.
    Upgrade,
    /// After each message where invariants are checked; its result is a `bool`.
    Invariant,
    /// On request of a test: sends a message, or results in a `bool`.
    Probe,
    /// None: what a process receives when another one introduces itself ([`crate::codec::versions`]).
    Introduction,
}

/// A handler.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Handler {
    /// The name in listings and errors: the message's, the invariant's.
    pub name: String,
    /// When it runs.
    pub kind: HandlerKind,
    /// The code of the guard; it ends in `Result` of a `bool`.
    pub guard: Option<Region>,
    /// The code of the body; it ends in `Halt`, or in `Result` for invariants and probes.
    pub body: Region,
    /// How many registers guard and body use, counted from register 0.
    pub registers: u16,
}

/// A function.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Function {
    /// The name in listings.
    pub name: String,
    /// What registers hold when it is entered, from register 0 on.
    pub params: Vec<FunctionParam>,
    /// The type of its value, if it has one.
    pub result: Option<TypeId>,
    /// Its code; it ends in `Return`, or in `Leave` without a value.
    pub region: Region,
    /// How many registers it and the functions that it calls use, counted from register 0.
    pub registers: u16,
    /// What it, or a function that it calls, may do.
    pub effects: Effects,
}

/// A parameter of a function.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct FunctionParam {
    /// Its type.
    pub ty: TypeId,
    /// The register holds the address of a place, which the function may change.
    pub changeable: bool,
}

/// What a function may do besides computing a value.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Effects {
    /// The variables of the state that it may change, ascending.
    pub writes: Vec<u32>,
    /// It may change the state, draw random numbers or set timers.
    pub acts: bool,
    /// It may send and set timers.
    pub sends: bool,
    /// It asks for the sender, so a message must be there.
    pub has_sender: bool,
}

/// A range of the code that control enters at its start and does not leave but by `Halt` or `Result`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Region {
    /// The position of its first word, which starts a block.
    pub start: Target,
    /// The position after its last word.
    pub end: Target,
}

/// Where code comes from.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Debug {
    /// The name of the source file, without folders.
    pub source_name: String,
    /// The source text, with that of the files that it uses behind.
    pub source_text: String,
    /// The files that it uses, by where they begin, ascending.
    pub modules: Vec<DebugModule>,
    /// The places in the source, by position in the code, ascending; each holds up to the next.
    ///
    /// Where the code enters or leaves an inlined function, a position has several: an empty one, the calls that are open from
    /// there on, and its own.
    pub spans: Vec<CodeSpan>,
    /// Names of registers, for listings.
    pub names: Vec<RegisterName>,
}

/// A file within the source text.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct DebugModule {
    /// The name of the file, as it is used.
    pub name: String,
    /// The byte of the source text at which it begins.
    pub start: u32,
}

/// The source of the code from one position on.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct CodeSpan {
    /// The position in the code.
    pub position: u32,
    /// The first byte of the source text.
    pub start: u32,
    /// The byte after the last.
    pub end: u32,
}

/// A register holds a named value over a range of the code.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct RegisterName {
    /// The register.
    pub register: u8,
    /// The first position in the code where the name holds.
    pub start: u32,
    /// The position after the last.
    pub end: u32,
    /// The name in the source.
    pub name: String,
}

impl Program {
    /// A copy in which all that is not part of the [`Program::identity`] is made anew from what is. None if the
    /// types do not follow on each other, as after damage.
    pub(crate) fn rebuilt(&self) -> Option<Program> {
        let types: Vec<Type> = self.types.types.iter().cloned().collect();
        Some(Program {
            types: TypeTable::try_from(types).ok()?,
            ..self.clone()
        })
    }

    /// A program that has only types, and no code.
    pub(crate) fn of_types(
        name: &str,
        mut types: TypeTable,
        state: Vec<types::Field>,
    ) -> Option<Program> {
        let mut record = |name: &str, fields| {
            types
                .intern(Type::Record {
                    name: name.to_owned(),
                    fields,
                })
                .ok()
        };
        Some(Program {
            name: name.to_owned(),
            params_record: record("params", Vec::new())?,
            params: Vec::new(),
            state_record: record("state", state)?,
            types,
            messages: Vec::new(),
            timers: Vec::new(),
            handlers: Vec::new(),
            functions: Vec::new(),
            packings: Vec::new(),
            constants: Vec::new(),
            code: Vec::new(),
            lifetime: Lifetime::default(),
            debug: Debug::default(),
            digest: None,
        })
    }

    /// The position in the fixed area of the first constant.
    pub fn constants_offset(&self) -> FixedOffset {
        constants_offset(&self.types, self.params_record)
    }

    /// The address of a variable of the state.
    pub fn state_offset(&self, index: usize) -> StateOffset {
        state_offset(&self.types, self.state_record, index)
    }

    /// A hash over everything but [`Program::debug`]: programs with the same identity have the same
    /// state layout and behave alike.
    pub fn identity(&self) -> u64 {
        let Program {
            name,
            types,
            params_record,
            params,
            state_record,
            messages,
            timers,
            handlers,
            functions,
            packings,
            constants,
            code,
            lifetime,
            debug: _,
            digest: _,
        } = self;
        // Encoded like the whole program, fields in their order, with nothing in the place of `debug`.
        let tables = (name, types, params_record, params, state_record);
        let rest = (
            messages, timers, handlers, functions, packings, constants, code, lifetime,
        );
        // Writing to memory cannot fail; the empty encoding is no program's.
        let bytes = postcard::to_vec(&(tables, rest, Debug::default()));
        crate::program::types::hash_bytes(&bytes.unwrap_or_default())
    }

    /// A hash over names and types of the state's variables, timers among them: programs with the same schema
    /// can take over each other's state.
    pub fn schema(&self) -> u64 {
        self.types.fingerprint(self.state_record)
    }

    /// The names of the extensions that the program calls.
    pub fn extensions(&self) -> BTreeSet<String> {
        self.native_calls()
            .filter_map(|(_, which)| self.extension_name(which))
            .collect()
    }

    /// Whether it calls `merge_free_memory()`.
    pub fn merges_free_memory(&self) -> bool {
        self.calls(natives::Native::MergeFreeMemory)
    }

    /// Whether [`crate::upgrade::keep_released_layout`] has marked it to use memory exactly as 0.1.0-d did.
    pub(crate) fn keeps_released_layout(&self) -> bool {
        self.lifetime.has_flag(Flag::ReleasedLayout)
    }

    /// The name of the extension that a number stands for.
    pub(crate) fn extension_name(&self, which: NativeId) -> Option<String> {
        let offset = which.0.checked_sub(natives::FIRST_EXTENSION)?;
        let index = offset.checked_sub(self.constants_offset().0)?;
        let (header, words) = self.constants.get(index as usize..)?.split_first()?;
        let name = bytemuck::cast_slice(words).get(..*header as u32 as usize)?;
        String::from_utf8(name.to_vec()).ok()
    }

    /// Whether the program is the one that its digest was made of.
    pub fn is_intact(&self) -> bool {
        self.digest.is_none_or(|digest| digest == self.identity())
    }

    /// The name of a message.
    pub fn message_name(&self, id: MessageId) -> String {
        self.messages
            .get(id.0 as usize)
            .map_or_else(String::new, |m| self.types.name(m.record))
    }

    /// The type of the map that holds what is set of a timer, and the address of its place.
    pub(crate) fn timer_place(&self, timer: TimerId) -> Option<(TypeId, StateOffset)> {
        let schema = self.timers.get(timer.0 as usize)?;
        touch(schema);
        touch(&self.state_record);
        let index = schema.variable as usize;
        let field = self.types.fields(self.state_record).get(index)?;
        Some((field.ty, self.state_offset(index)))
    }

    /// The record type of a message.
    pub fn message_record(&self, id: MessageId) -> Option<TypeId> {
        let message = self.messages.get(id.0 as usize)?;
        touch(message);
        Some(message.record)
    }

    /// The message with this name.
    pub fn find_message(&self, name: &str) -> Option<MessageId> {
        let index = self
            .messages
            .iter()
            .position(|m| self.types.name(m.record) == name && name != end::NAME)?;
        Some(MessageId(index as u32))
    }

    /// The message with this fingerprint.
    #[inline(always)]
    pub fn find_fingerprint(&self, fingerprint: u64) -> Option<MessageId> {
        touch(self.messages.as_slice());
        let matches = |m: &MessageSchema| self.types.fingerprint(m.record) == fingerprint;
        self.messages
            .iter()
            .position(matches)
            .map(|index| MessageId(index as u32))
    }

    /// The function whose code starts there.
    pub fn function_at(&self, start: Target) -> Option<&Function> {
        self.functions
            .iter()
            .find(|function| function.region.start == start)
    }

    /// The handler whose code holds the position.
    pub fn handler_at(&self, position: u32) -> Option<&Handler> {
        let within = |region: Region| (region.start.0..region.end.0).contains(&position);
        self.handlers
            .iter()
            .find(|h| within(h.body) || h.guard.is_some_and(within))
    }
}

impl Debug {
    /// The source of the instruction at a position: bytes, from and to.
    pub fn span_at(&self, position: u32) -> Option<(u32, u32)> {
        let after = self.spans.partition_point(|span| span.position <= position);
        self.spans[..after]
            .last()
            .map(|span| (span.start, span.end))
    }

    /// The name of the file that holds a byte of the source.
    pub fn file_at(&self, byte: u32) -> &str {
        let after = self.modules.partition_point(|module| module.start <= byte);
        match after.checked_sub(1) {
            Some(index) => &self.modules[index].name,
            None => &self.source_name,
        }
    }

    /// Whether a byte of the source belongs to the standard library. Its modules are named like `std.list`, without the ending of a file.
    pub fn is_library_at(&self, byte: u32) -> bool {
        let name = self.file_at(byte);
        name.starts_with("std.") && !name.ends_with(".pasc")
    }

    /// The whole line of a byte of the source.
    pub fn line_at(&self, byte: u32) -> &str {
        let byte = byte as usize;
        let before = self.source_text.get(..byte).unwrap_or("");
        let start = before.rfind('\n').map_or(0, |newline| newline + 1);
        let line = self.source_text.get(start..).unwrap_or("");
        line.lines().next().unwrap_or("")
    }

    /// Line and column in its file, both from 1 (columns count characters), of a byte of the source.
    pub fn line_and_column(&self, byte: u32) -> (u32, u32) {
        let mut end = (byte as usize).min(self.source_text.len());
        while !self.source_text.is_char_boundary(end) {
            end -= 1;
        }
        let after = self
            .modules
            .partition_point(|module| module.start as usize <= end);
        let start = after
            .checked_sub(1)
            .map_or(0, |index| self.modules[index].start as usize);
        let before = self.source_text.get(start..end).unwrap_or("");
        let line = before.matches('\n').count() as u32 + 1;
        let start = before.rfind('\n').map_or(0, |newline| newline + 1);
        (line, before[start..].chars().count() as u32 + 1)
    }
}

/// The first position of the fixed area that a parameter can have.
pub const FIXED_START: u32 = 1;

/// The position in the fixed area of the first constant, for parameters of this record type.
pub fn constants_offset(types: &TypeTable, params_record: TypeId) -> FixedOffset {
    FixedOffset(FIXED_START + types.width(params_record))
}

/// The address of a variable of the state.
pub fn state_offset(types: &TypeTable, state_record: TypeId, index: usize) -> StateOffset {
    StateOffset(crate::program::abi::ROOT + types.field_offset(state_record, index))
}

/// What becomes of the state when the process stops, or goes on with another program.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Lifetime {
    /// The indices of variables whose last changes a power failure may take, timers among them. If there are any,
    /// handlers write the word [`MUST_SYNC`](crate::program::abi::MUST_SYNC) before they change another variable.
    pub volatile: Vec<u32>,
    /// Variables that only earlier versions have, and that are given up.
    pub dropped: Vec<String>,
    /// What fields hold that an earlier version does not know.
    pub defaults: Vec<FieldDefault>,
    /// The record in which [`HandlerKind::Upgrade`] gets variables of the earlier version.
    pub old: Option<TypeId>,
}

/// The value of a field where none is given.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct FieldDefault {
    /// The record.
    pub record: TypeId,
    /// The number of the field.
    pub field: u32,
    /// The value.
    pub value: Value,
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use crate::program::types::{Type, TypeTable};

    /// A program without code.
    pub(crate) fn program(types: TypeTable, record: TypeId) -> Program {
        Program {
            name: "p".to_owned(),
            types,
            params_record: record,
            params: Vec::new(),
            state_record: record,
            messages: vec![MessageSchema { record }],
            timers: Vec::new(),
            handlers: Vec::new(),
            functions: Vec::new(),
            packings: Vec::new(),
            constants: Vec::new(),
            code: Vec::new(),
            lifetime: Lifetime::default(),
            debug: Debug::default(),
            digest: None,
        }
    }

    #[test]
    fn the_identity_is_the_hash_of_the_program_without_what_listings_need() {
        let mut types = TypeTable::default();
        let record = types
            .intern(Type::Record {
                name: "State".to_owned(),
                fields: Vec::new(),
            })
            .expect("a record without fields");
        let mut program = program(types, record);
        (program.constants, program.code) = (vec![1, 2], vec![3, u64::MAX]);
        let encoded = postcard::to_vec(&program).expect("memory");
        let (_, without_digest) = encoded.split_last().expect("it is not empty");
        let identity = crate::program::types::hash_bytes(without_digest);
        assert_eq!(program.identity(), identity);
        program.debug.source_name = "p.pasc".to_owned();
        assert_eq!(program.identity(), identity);
        program.code[0] = 4;
        assert_ne!(program.identity(), identity);
    }

    /// A lane takes over nothing that the identity, for which a snapshot vouches, does not cover.
    #[test]
    fn what_follows_from_the_types_is_made_anew() {
        let mut types = TypeTable::default();
        let field = types.intern(Type::Int).expect("a word");
        let fields = vec![crate::program::types::Field {
            name: "n".to_owned(),
            ty: field,
        }];
        let name = "State".to_owned();
        let record = types
            .intern(Type::Record { name, fields })
            .expect("a record of one field");
        let program = program(types, record);
        let mut damaged = program.clone();
        damaged.types.layouts[1].fingerprint ^= 1 << 40;
        assert_eq!(damaged.identity(), program.identity());
        assert_ne!(damaged, program);
        assert_eq!(damaged.rebuilt(), Some(program.clone()));
        damaged.types.types.shift_remove_index(0);
        assert_eq!(damaged.rebuilt(), None);
    }
}
