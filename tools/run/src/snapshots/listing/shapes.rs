//! Infers what the addresses in a region point to, so that a listing can show fields in place of offsets.
//!
//! A listing names the type with each field, and declares that type. So the text determines the offset even if the inference
//! picked another type than the compiler had in mind. Without a type, the offset stays a number.

use super::allocations::{self, TypeIndex};
use super::paths::{self, Path};
use super::values::{Flow, Functions, Line};
use pasc_vm::Program;
use pasc_vm::instructions::Instruction as I;
use pasc_vm::program::FIXED_START;
use pasc_vm::program::abi::ROOT;
use pasc_vm::types::{Type, TypeId};

/// How often the types of allocated memory are inferred from copies. Each round follows one more copy.
const MAX_ROUNDS: usize = 3;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Shape {
    /// The address of a value of this type.
    Address(TypeId),
    /// The address of an entry of this map or set.
    Entry(TypeId),
    /// A value of this type that fits a word.
    Word(TypeId),
    /// The tag of this enum.
    Tag(TypeId),
}

pub(super) struct Shapes {
    /// For each value.
    pub(super) shapes: Vec<Option<Shape>>,
    /// For each line, the part of a value that it reads, writes or takes the address of.
    pub(super) paths: Vec<Option<Path>>,
}

/// What is known about a region from outside.
pub(super) struct Inference<'p> {
    pub(super) program: &'p Program,
    pub(super) functions: &'p Functions<'p>,
    pub(super) index: &'p TypeIndex<'p>,
    /// The type of what `message` yields.
    pub(super) message: Option<TypeId>,
    pub(super) function: Option<&'p pasc_vm::program::Function>,
}

impl Inference<'_> {
    pub(super) fn run(&self, flow: &Flow) -> Shapes {
        let mut hints = vec![None; flow.values.len()];
        let mut shapes = self.infer(flow, &hints);
        for _ in 0..MAX_ROUNDS {
            if !allocations::add_hints(&self.program.types, self.index, flow, &shapes, &mut hints) {
                break;
            }
            shapes = self.infer(flow, &hints);
        }
        shapes
    }

    fn infer(&self, flow: &Flow, hints: &[Option<TypeId>]) -> Shapes {
        let expected = self.expected_types(flow, hints);
        let parameters = self.function.map_or(&[][..], |function| &function.params);
        let shapes = flow.values.iter().map(|value| {
            let parameter = parameters
                .get(usize::from(value.register.0))
                .filter(|_| value.is_parameter)?;
            Some(if parameter.changeable {
                Shape::Address(parameter.ty)
            } else {
                self.value(parameter.ty)
            })
        });
        let mut shapes = Vec::from_iter(shapes);
        let mut paths = Vec::new();
        for line in &flow.lines {
            let first = line.reads.first().and_then(|value| shapes[*value]);
            let expected = line.writes.and_then(|value| expected[value]);
            let path = self.path(line, first, expected);
            if let Some(value) = line.writes {
                shapes[value] =
                    shapes[value].or_else(|| self.result(line, first, path.as_ref(), expected));
            }
            paths.push(path);
        }
        mark_tags(flow, &mut shapes, &paths);
        Shapes { shapes, paths }
    }

    fn value(&self, ty: TypeId) -> Shape {
        if self.program.types.is_in_place(ty) {
            Shape::Address(ty)
        } else {
            Shape::Word(ty)
        }
    }

    fn element(&self, list: TypeId) -> Option<TypeId> {
        match self.program.types.get(list)? {
            Type::List { element } => Some(*element),
            _ => None,
        }
    }

    fn entries(&self, map: TypeId) -> (Option<TypeId>, Option<TypeId>) {
        let entries = self.program.types.get(map).and_then(Type::entries);
        entries.map_or((None, None), |(key, value)| (Some(key), value))
    }

    /// For each value, the widest type that an instruction expects it to have or to point to, unless the code reads beyond that type.
    fn expected_types(&self, flow: &Flow, hints: &[Option<TypeId>]) -> Vec<Option<TypeId>> {
        let mut expected = hints.to_vec();
        let mut last_offsets = vec![0; flow.values.len()];
        for line in flow.lines.iter().rev() {
            let offset = match line.instruction {
                I::Load { offset, .. } | I::Store { offset, .. } | I::Field { offset, .. } => {
                    offset.0
                }
                I::Move { .. } => line.writes.map_or(0, |value| last_offsets[value]),
                _ => 0,
            };
            if let Some(base) = line.reads.first() {
                last_offsets[*base] = offset.max(last_offsets[*base]);
            }
            let types = match line.instruction {
                I::Move { .. } => vec![line.writes.and_then(|value| expected[value])],
                instruction => self.operand_types(instruction),
            };
            for (value, ty) in line.reads.iter().zip(types) {
                let candidates = expected[*value].into_iter().chain(ty);
                expected[*value] = candidates.max_by_key(|ty| self.program.types.width(*ty));
            }
        }
        let fitting = |(ty, last): (Option<TypeId>, u32)| {
            ty.filter(|ty| last < self.program.types.width(*ty).max(1))
        };
        expected
            .into_iter()
            .zip(last_offsets)
            .map(fitting)
            .collect()
    }

    /// The types of the registers that an instruction reads, as far as they can be addresses.
    fn operand_types(&self, instruction: I) -> Vec<Option<TypeId>> {
        let program = self.program;
        match instruction {
            I::Equal { ty, .. }
            | I::Less { ty, .. }
            | I::LessEq { ty, .. }
            | I::Assign { ty, .. }
            | I::AssignKept { ty, .. }
            | I::Adopt { ty, .. } => vec![Some(ty); 2],
            I::Own { ty, .. }
            | I::Seal { ty, .. }
            | I::Detach { ty, .. }
            | I::Hold { ty, .. }
            | I::Encode { ty, .. }
            | I::Append { ty, .. }
            | I::DropFront { ty, .. }
            | I::ListExtend { ty, .. }
            | I::ListRemove { ty, .. }
            | I::ListTruncate { ty, .. }
            | I::ListLoadIn { ty, .. }
            | I::ListStoreIn { ty, .. } => vec![Some(ty)],
            I::MapFind { ty, .. }
            | I::MapAt { ty, .. }
            | I::MapEntry { ty, .. }
            | I::MapRank { ty, .. }
            | I::MapRemove { ty, .. }
            | I::MapPut { ty, .. }
            | I::MapAdopt { ty, .. } => {
                let (key, value) = self.entries(ty);
                vec![Some(ty), key, value]
            }
            I::ListPush { ty, .. } | I::ListBorrow { ty, .. } => vec![Some(ty), self.element(ty)],
            I::ListInsert { ty, .. } => vec![Some(ty), None, self.element(ty)],
            I::Pack { packing, .. } => vec![
                program
                    .packings
                    .get(packing.0 as usize)
                    .map(|packing| packing.ty),
            ],
            I::Send { message, .. } => vec![None, program.message_record(message)],
            I::TimerSet { timer, .. } | I::TimerCancel { timer, .. } => {
                vec![program.timers.get(timer.0 as usize).map(|timer| timer.key)]
            }
            I::Call { to, .. } => {
                let parameters = self
                    .functions
                    .get(&to.0)
                    .into_iter()
                    .flat_map(|function| &function.params);
                parameters.map(|parameter| Some(parameter.ty)).collect()
            }
            I::Return { .. } => vec![self.function.and_then(|function| function.result)],
            _ => Vec::new(),
        }
    }

    fn path(&self, line: &Line, base: Option<Shape>, expected: Option<TypeId>) -> Option<Path> {
        let program = self.program;
        let types = &program.types;
        let variables = |record, offset: Option<u32>| {
            let mut paths = paths::in_value(types, record, offset?);
            paths.retain(|path| !path.fields.is_empty());
            Some(paths)
        };
        let mut paths = match line.instruction {
            I::LoadState { from: at, .. }
            | I::StoreState { to: at, .. }
            | I::Place { of: at, .. } => variables(program.state_record, at.0.checked_sub(ROOT))?,
            I::Fixed { from: at, .. } | I::Address { of: at, .. } => {
                variables(program.params_record, at.0.checked_sub(FIXED_START))?
            }
            I::Load { offset, .. } | I::Store { offset, .. } | I::Field { offset, .. } => {
                match base? {
                    Shape::Address(ty) => paths::in_value(types, ty, offset.0),
                    Shape::Entry(map) => paths::in_entry(types, map, offset.0),
                    Shape::Word(_) | Shape::Tag(_) => return None,
                }
            }
            I::ListLoad { ty, offset, .. }
            | I::ListLoadIn { ty, offset, .. }
            | I::ListStoreIn { ty, offset, .. } => {
                paths::in_value(types, self.element(ty)?, offset.0.into())
            }
            _ => return None,
        };
        if !takes_address(line.instruction) {
            return paths.pop();
        }
        // A record and its first field have the same address.
        let index = paths.iter().position(|path| Some(path.ty) == expected);
        paths.into_iter().nth(index.unwrap_or(0))
    }

    fn result(
        &self,
        line: &Line,
        first: Option<Shape>,
        path: Option<&Path>,
        expected: Option<TypeId>,
    ) -> Option<Shape> {
        if let Some(path) = path {
            let word = path.tag_of.map_or(Shape::Word(path.ty), Shape::Tag);
            return Some(if takes_address(line.instruction) {
                Shape::Address(path.ty)
            } else {
                word
            });
        }
        Some(match line.instruction {
            I::Move { .. } | I::MapNext { .. } | I::MapPrevious { .. } => first?,
            I::Message { .. } => self.value(self.message?),
            I::New { size, .. } => {
                let mut candidates = expected
                    .into_iter()
                    .chain(self.index.in_source(self.program, line.position));
                Shape::Address(
                    candidates.find(|ty| self.program.types.width(*ty).max(1) == size.0)?,
                )
            }
            I::Seal { ty, .. } => Shape::Address(ty),
            I::Own { ty, .. } | I::Detach { ty, .. } => self.value(ty),
            I::Hold { ty, .. } => Shape::Address(ty),
            I::MapFind { ty, .. } | I::MapAt { ty, .. } => Shape::Address(self.entries(ty).1?),
            I::MapEntry { ty, .. } | I::MapNth { ty, .. } | I::MapSample { ty, .. } => {
                Shape::Entry(ty)
            }
            I::MapFirst { .. } => match first? {
                Shape::Word(map) => Shape::Entry(map),
                _ => return None,
            },
            I::ListAt { ty, .. } => Shape::Address(self.element(ty)?),
            I::Unpack { packing, .. } => Shape::Address(
                *self
                    .index
                    .unpacked
                    .get(&self.program.packings.get(packing.0 as usize)?.ty)?,
            ),
            I::Call { to, .. } => self.value(self.functions.get(&to.0)?.result?),
            _ => return None,
        })
    }
}

fn takes_address(instruction: I) -> bool {
    matches!(
        instruction,
        I::Place { .. } | I::Address { .. } | I::Field { .. }
    )
}

/// Marks the constants that are only ever stored in the tags of one enum, or compared with such tags.
fn mark_tags(flow: &Flow, shapes: &mut [Option<Shape>], paths: &[Option<Path>]) {
    for (index, value) in flow.values.iter().enumerate() {
        let is_constant =
            |writer: &usize| matches!(flow.lines[*writer].instruction, I::Const { .. });
        let mut tags = value.readers.iter().map(|reader| {
            let line = &flow.lines[*reader];
            let is_stored = line.writes.is_none() && line.reads.last() == Some(&index);
            match &paths[*reader] {
                Some(path) => path.tag_of.filter(|_| is_stored).map(Shape::Tag),
                None => line.reads.iter().find_map(|other| shapes[*other]),
            }
        });
        if let Some(first @ Some(Shape::Tag(_))) = tags.next()
            && tags.all(|tag| tag == first)
            && value.writers.iter().all(is_constant)
        {
            shapes[index] = first;
        }
    }
}
