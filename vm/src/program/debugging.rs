//! What a program carries for debugging: the calls that were inlined, the sites of `debug` statements, and indexes of source
//! lines and register names.

use super::instructions::{Instruction, Kind, NativeId, Reg, Word};
use super::natives::Native;
use super::types::{TypeId, TypeTable};
use super::{CodeSpan, Debug, Program};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// Describes one value of a `debug` statement, so that it can be printed without the program.
#[derive(Debug, Serialize, Deserialize)]
pub struct Site {
    /// What is printed before the value.
    pub label: String,
    /// `None` if there is only the label.
    pub ty: Option<(TypeTable, TypeId)>,
}

impl Site {
    pub fn encode(label: String, types: &TypeTable, ty: Option<TypeId>) -> Vec<u8> {
        let subset = ty.and_then(|ty| types.subset(&[ty]).ok());
        let ty = subset.map(|(types, ids)| (types, ids[0]));
        postcard::to_vec(&Site { label, ty }).unwrap_or_default()
    }

    pub fn decode(bytes: &[u8]) -> Option<Site> {
        postcard::from_bytes(bytes).ok()
    }
}

impl Debug {
    /// The inlined calls around a position, the innermost first; see [`Debug::spans`].
    pub fn inlined_calls(&self, position: u32) -> &[CodeSpan] {
        let after = self.spans.partition_point(|span| span.position <= position);
        let groups = self.spans[..after].chunk_by(|a, b| a.position == b.position);
        let calls = groups.rev().find_map(|group| group.get(1..group.len() - 1));
        calls.unwrap_or_default()
    }
}

/// Finds the name of a register at a position of the code in logarithmic time.
pub struct RegisterNames {
    /// The name that a register has from a position on.
    changes: BTreeMap<(u8, u32), Option<usize>>,
}

impl RegisterNames {
    pub fn new(debug: &Debug) -> Self {
        let mut borders = Vec::new();
        for (index, name) in debug.names.iter().enumerate() {
            if name.start < name.end {
                borders.push((name.register, name.start, index));
                borders.push((name.register, name.end, index));
            }
        }
        borders.sort_unstable();
        let mut open = BTreeSet::new();
        let mut changes = BTreeMap::new();
        for (register, position, index) in borders {
            if !open.remove(&index) {
                open.insert(index);
            }
            changes.insert((register, position), open.first().copied());
        }
        RegisterNames { changes }
    }

    /// The first of [`Debug::names`] that applies.
    pub fn index(&self, register: Reg, position: u32) -> Option<usize> {
        let mut changes = self.changes.range((register.0, 0)..=(register.0, position));
        *changes.next_back()?.1
    }
}

impl Program {
    /// All instructions, with their positions.
    pub fn instructions(&self) -> impl Iterator<Item = (u32, Instruction)> {
        let mut words = (0..).zip(&self.code);
        std::iter::from_fn(move || {
            let found =
                words.find_map(|(at, word)| Some((at, Instruction::decode(Word(*word))?)))?;
            // A signature follows, which may look like an instruction.
            if found.1.opcode().kind() == Kind::End {
                words.next();
            }
            Some(found)
        })
    }

    /// Whether it calls a native function.
    pub fn calls(&self, native: Native) -> bool {
        self.native_calls().any(|it| it.1 == NativeId(native as _))
    }

    /// The calls of native functions, with their positions.
    pub fn native_calls(&self) -> impl Iterator<Item = (u32, NativeId)> {
        self.instructions()
            .filter_map(|(position, instruction)| match instruction {
                Instruction::Native { which, .. } => Some((position, which)),
                _ => None,
            })
    }
}
