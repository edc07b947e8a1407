//! Guesses the type of allocated memory that no instruction gives a type, such as a local copy of a record.

use super::shapes::Shapes;
use super::tokens::{is_word_character, tokens};
use super::values::Flow;
use pasc_vm::Program;
use pasc_vm::instructions::Instruction as I;
use pasc_vm::types::{Type, TypeId, TypeTable};
use std::collections::BTreeMap;

/// Finds types by their name or their parts.
#[derive(Default)]
pub(super) struct TypeIndex<'t> {
    /// The records and enums by their own names, and by the names of constants.
    declared: BTreeMap<&'t str, TypeId>,
    options: BTreeMap<TypeId, TypeId>,
    /// The result of `unpack_record` for each packed type: a pair of an option and an index.
    pub(super) unpacked: BTreeMap<TypeId, TypeId>,
}

impl<'t> TypeIndex<'t> {
    pub(super) fn new(program: &'t Program) -> Self {
        let types = &program.types;
        let mut index = TypeIndex::default();
        for id in (0..types.len() as u32).map(TypeId) {
            match types.get(id) {
                Some(Type::Record { name, .. } | Type::Enum { name, .. }) => {
                    _ = index.declared.insert(name, id)
                }
                Some(Type::Option { value }) => _ = index.options.insert(*value, id),
                Some(Type::Tuple { elements }) => {
                    if let [first, second] = elements[..]
                        && let (Some(Type::Option { value }), Some(Type::Int)) =
                            (types.get(first), types.get(second))
                    {
                        index.unpacked.insert(*value, id);
                    }
                }
                _ => {}
            }
        }
        let tokens = tokens(&program.debug.source_text);
        for window in tokens.windows(4) {
            if window[0].text == "const"
                && let Some(&ty) = index.declared.get(window[3].text)
            {
                index.declared.insert(window[1].text, ty);
            }
        }
        index
    }

    /// The type that the source of an instruction starts with, as in `shapes.Point { x: 1 }`, or the type of the constant that it names.
    pub(super) fn in_source(&self, program: &Program, position: u32) -> Option<TypeId> {
        let (start, end) = program.debug.span_at(position)?;
        let source = program
            .debug
            .source_text
            .get(start as usize..end as usize)?;
        let path = source
            .split(|character| !is_word_character(character) && character != '.')
            .next()?;
        path.split('.')
            .find_map(|name| self.declared.get(name).copied())
    }
}

/// Gives allocated memory the type of the value that it is copied from or to, word by word. Returns whether any hint is new.
pub(super) fn add_hints(
    types: &TypeTable,
    index: &TypeIndex,
    flow: &Flow,
    shapes: &Shapes,
    hints: &mut [Option<TypeId>],
) -> bool {
    let mut sizes = vec![None; flow.values.len()];
    let mut is_some = vec![false; flow.values.len()];
    let mut has_changed = false;
    for line in &flow.lines {
        // The line at the other end of a copy.
        let (other, offset) = match (line.instruction, line.writes) {
            (I::New { size, .. }, Some(value)) => {
                sizes[value] = Some(size.0);
                continue;
            }
            (I::Move { .. }, Some(value)) => {
                sizes[value] = sizes[line.reads[0]];
                continue;
            }
            (I::Store { offset, .. }, _) => (flow.values[line.reads[1]].writers.first(), offset.0),
            (I::Load { offset, .. }, Some(value)) => {
                let reader = flow.values[value].readers.first();
                (
                    reader.filter(|reader| flow.lines[**reader].writes.is_none()),
                    offset.0,
                )
            }
            _ => continue,
        };
        let base = line.reads[0];
        let (Some(size), Some(&other), None, None) =
            (sizes[base], other, shapes.shapes[base], hints[base])
        else {
            continue;
        };
        is_some[base] |= offset == 0
            && matches!(flow.lines[other].instruction, I::Const { value, .. } if value.0 == 1);
        let mut containers = shapes.paths[other].iter().flat_map(|path| &path.containers);
        hints[base] = containers.find_map(|&(ty, within)| {
            if (types.width(ty), within) == (size, offset) {
                return Some(ty);
            }
            let is_option = is_some[base] && (types.width(ty) + 1, within + 1) == (size, offset);
            index.options.get(&ty).copied().filter(|_| is_option)
        });
        has_changed |= hints[base].is_some();
    }
    has_changed
}
