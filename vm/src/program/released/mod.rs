//! Reads program files of format 2, which the first release wrote. `dropped.rs` has the flags that releases keep among dropped variables.

mod dropped;
mod formats;

pub(crate) use dropped::Flag;
pub(crate) use formats::earliest_format;

use super::instructions::{Instruction, Kind, NativeId, Opcode, Word};
use super::natives::Native;
use super::types::{TypeId, TypeTable};
use super::{
    Debug, Function, Handler, HandlerKind, Lifetime, MessageId, MessageSchema, Param, Program,
    Region, TimerId, TimerSchema, signature,
};
use crate::base::barrier::black_box;
use serde::Deserialize;

/// The version in the file.
pub(crate) const VERSION: u32 = 2;

#[derive(Deserialize)]
struct OldProgram {
    name: String,
    types: TypeTable,
    params_record: TypeId,
    params: Vec<Param>,
    state_record: TypeId,
    messages: Vec<MessageSchema>,
    timers: Vec<TimerSchema>,
    handlers: Vec<OldHandler>,
    functions: Vec<Function>,
    constants: Vec<u64>,
    code: Vec<u64>,
    debug: Debug,
}

#[derive(Deserialize)]
struct OldHandler {
    name: String,
    kind: OldHandlerKind,
    guard: Option<Region>,
    body: Region,
    registers: u16,
}

#[derive(Deserialize)]
enum OldHandlerKind {
    Init,
    Message(MessageId),
    Timer(TimerId),
    Start,
    Invariant,
    Probe,
}

/// The program in the tables of a file. A second reading gives the digest, as a second compilation does today.
pub(crate) fn read(tables: &[u8]) -> Option<Program> {
    let mut program = convert(tables)?;
    program.digest = Some(convert(black_box(tables))?.identity());
    Some(program)
}

fn convert(tables: &[u8]) -> Option<Program> {
    let (old, []) = postcard::take_from_bytes::<OldProgram>(tables).ok()? else {
        return None;
    };
    Some(Program {
        name: old.name,
        types: old.types,
        params_record: old.params_record,
        params: old.params,
        state_record: old.state_record,
        messages: old.messages,
        timers: old.timers,
        handlers: old.handlers.into_iter().map(handler).collect(),
        functions: old.functions,
        packings: Vec::new(),
        constants: old.constants,
        code: code(&old.code),
        lifetime: Lifetime::default(),
        debug: old.debug,
        digest: None,
    })
}

fn handler(old: OldHandler) -> Handler {
    Handler {
        name: old.name,
        kind: match old.kind {
            OldHandlerKind::Init => HandlerKind::Init,
            OldHandlerKind::Message(message) => HandlerKind::Message(message),
            OldHandlerKind::Timer(timer) => HandlerKind::Timer(timer),
            OldHandlerKind::Start => HandlerKind::Start,
            OldHandlerKind::Invariant => HandlerKind::Invariant,
            OldHandlerKind::Probe => HandlerKind::Probe,
        },
        guard: old.guard,
        body: old.body,
        registers: old.registers,
    }
}

/// Converts each instruction and updates the signatures. A wrong signature stays wrong, for the verifier to find.
fn code(old: &[u64]) -> Vec<u64> {
    let mut new = Vec::with_capacity(old.len());
    let mut start = 0;
    while let Some(&word) = old.get(new.len()) {
        new.push(instruction(word));
        let end = new.len();
        let opcode = Opcode::from_byte(Word(word).opcode());
        if opcode.is_some_and(|opcode| opcode.kind() == Kind::End)
            && let Some(stored) = old.get(end)
        {
            let of = |code: &[u64]| signature::of_block(start as u32, &code[start..end]);
            new.push(stored ^ of(old) ^ of(&new));
            start = new.len();
        }
    }
    new
}

fn instruction(word: u64) -> u64 {
    let Some(mut instruction) = Instruction::decode(Word(word)) else {
        return word;
    };
    if let Instruction::Native { which, .. } = &mut instruction {
        let native = match Native::from_number(which.0) {
            Some(Native::IsInt) => Native::IsWholeInt,
            Some(Native::ParseInt) => Native::ParseWholeInt,
            Some(Native::StartsWith) => Native::HasPrefix,
            _ => return word,
        };
        *which = NativeId(native as u32);
    }
    instruction.encode().0
}
