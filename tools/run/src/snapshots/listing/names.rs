//! Names the values and labels of a region.
//!
//! A name depends only on the statement that its value or jump belongs to, so an edit elsewhere leaves it alone. Names repeat, but
//! never where that would be ambiguous: read as variables, the names of values give the same data flow as the registers, and a
//! jump leads to the nearest label with its name.

use super::distinct::{Claim, resolve};
use super::shapes::{Shape, Shapes};
use super::statements::Statements;
use super::tokens::is_word_character;
use super::values::{Flow, Line};
use pasc_vm::Program;
use pasc_vm::instructions::Instruction as I;
use pasc_vm::program::debugging::RegisterNames;
use pasc_vm::types::Type;

/// What makes two values one, as far as their name is concerned.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Identity {
    /// This instruction, whose result never changes while a handler runs, computes both. The word has no registers.
    Invariant(u64),
    /// Both belong to this entry of the program's register names, and so share a register.
    Variable(usize),
    Value(usize),
}

pub(super) struct Naming<'r> {
    pub(super) program: &'r Program,
    pub(super) registers: &'r RegisterNames,
    pub(super) flow: &'r Flow,
    pub(super) shapes: &'r Shapes,
    /// For each line, the index of its statement.
    pub(super) statements: &'r [Option<usize>],
}

impl Naming<'_> {
    /// The name of each value.
    pub(super) fn values(&self) -> Vec<String> {
        let variables =
            Vec::from_iter((0..self.flow.values.len()).map(|value| self.variable(value)));
        let mut claims =
            Vec::from_iter(self.flow.values.iter().enumerate().map(|(index, value)| {
                let (name, key) = self.preferred(index, &variables);
                Claim {
                    name,
                    key,
                    range: value.start..=value.end,
                }
            }));
        // The optimiser may read a variable's value from either register of such a copy, or drop the copy. Any edit can tip it.
        for (source, copy) in self.immediate_copies() {
            if let (Identity::Value(_), Identity::Variable(_)) =
                (&claims[source].key, &claims[copy].key)
            {
                claims[source].name = claims[copy].name.clone();
                claims[copy].key = Identity::Value(source);
            }
        }
        resolve(&claims)
    }

    /// The pairs of values that are always equal, because one line computes the first, the next line copies it to the second, and
    /// nothing else writes either.
    fn immediate_copies(&self) -> impl Iterator<Item = (usize, usize)> {
        self.flow.lines.windows(2).filter_map(|pair| {
            let source = pair[0].writes.filter(|_| pair[0].target.is_none())?;
            let copy = pair[1].writes?;
            let is_copy =
                matches!(pair[1].instruction, I::Move { .. }) && pair[1].reads == [source];
            self.only_writer(source)
                .and(self.only_writer(copy))
                .filter(|_| is_copy)
                .map(|_| (source, copy))
        })
    }

    /// The first entry of the program's register names that covers a write of the value, or else a read.
    fn variable(&self, index: usize) -> Option<usize> {
        let value = &self.flow.values[index];
        let position = |line: &usize| self.flow.lines[*line].position;
        let writes = value.writers.iter().map(|line| position(line) + 1);
        let positions = writes.chain(value.readers.iter().map(position));
        let mut entries =
            positions.filter_map(|position| self.registers.index(value.register, position));
        entries.find(|entry| is_variable(&self.program.debug.names[*entry].name))
    }

    fn only_writer(&self, value: usize) -> Option<usize> {
        let value = &self.flow.values[value];
        match value.writers[..] {
            [line] if !value.is_parameter && !value.is_unset => Some(line),
            _ => None,
        }
    }

    fn preferred(&self, index: usize, variables: &[Option<usize>]) -> (String, Identity) {
        let value = &self.flow.values[index];
        let writer = self.only_writer(index);
        let own = |name: &str| (name.to_owned(), Identity::Value(index));
        if value.is_unset {
            return own("%?");
        }
        if value.readers.is_empty() {
            return own("_");
        }
        // The optimiser shares such values between statements, so a variable's name would spread to other statements.
        if let Some(line) = writer
            && let Some(name) = self.invariant(line, variables)
        {
            let registers = if self.flow.lines[line].reads.is_empty() {
                0xff00
            } else {
                0xff_ff00
            };
            let word = self.flow.lines[line].instruction.encode().0 & !registers;
            return (name, Identity::Invariant(word));
        }
        match (variables[index], writer) {
            (Some(entry), _) => (
                self.program.debug.names[entry].name.clone(),
                Identity::Variable(entry),
            ),
            (None, Some(line)) => own(&format!("%{}", self.temporary(index, line))),
            (None, None) if matches!(self.shapes.shapes[index], Some(Shape::Entry(_))) => {
                own("%entry")
            }
            (None, None) => own("%result"),
        }
    }

    /// The name of a line's result, if that result never changes.
    fn invariant(&self, index: usize, variables: &[Option<usize>]) -> Option<String> {
        let line = &self.flow.lines[index];
        let path = || {
            self.shapes.paths[index]
                .as_ref()
                .map(|path| plain(&path.dotted()))
        };
        Some(match line.instruction {
            I::Const { .. } if matches!(self.shapes.shapes[line.writes?], Some(Shape::Tag(_))) => {
                return None;
            }
            I::Const { value, .. } if value.0 == 0 => "%zero".to_owned(),
            I::Const { value, .. } if value.0 == 1 => "%one".to_owned(),
            I::Sender { .. } => "%sender".to_owned(),
            I::SelfAddress { .. } => "%self".to_owned(),
            I::Now { .. } => "%now".to_owned(),
            I::Fixed { .. } => format!("%{}", path()?),
            I::Place { .. } | I::Address { .. } => format!("&{}", path()?),
            I::Load { .. } => {
                let base = line.reads[0];
                let is_message = matches!(
                    self.flow.lines[self.only_writer(base)?].instruction,
                    I::Message { .. }
                );
                let message = variables[base]
                    .map_or("message", |entry| &self.program.debug.names[entry].name);
                format!("%{message}.{}", path().filter(|_| is_message)?)
            }
            _ => return None,
        })
    }

    /// The name of an intermediate value. It is coarse, so that another operator or constant does not rename the value.
    fn temporary(&self, value: usize, index: usize) -> String {
        let line = &self.flow.lines[index];
        if let Some(path) = &self.shapes.paths[index] {
            // Only the last field counts, because the optimiser splits and merges the steps that lead to it.
            match (line.instruction, path.fields.last()) {
                (I::LoadState { .. }, _) => return plain(&path.dotted()),
                (_, Some(field)) if field.starts_with(char::is_alphabetic) => return plain(field),
                _ => {}
            }
        }
        let readers = &self.flow.values[value].readers;
        let is_local = readers
            .iter()
            .all(|reader| self.statements[*reader] == self.statements[index]);
        let name = match (line.instruction, self.shapes.shapes[value]) {
            (I::Const { .. }, Some(Shape::Tag(_))) => "variant",
            (I::Const { .. } | I::Fixed { .. }, _) => "number",
            (I::Address { .. }, _) => "string",
            (I::Message { .. }, _) => "message",
            (I::New { .. } | I::Seal { .. }, Some(Shape::Address(ty)))
                if is_declared(self.program.types.get(ty)) =>
            {
                return plain(&self.program.types.name(ty));
            }
            (I::New { .. } | I::Seal { .. }, _) => "new",
            (I::MapLen { .. } | I::ListLen { .. } | I::BytesLen { .. }, _) => "length",
            (I::MapFind { .. } | I::MapAt { .. } | I::MapEntry { .. }, _) => "found",
            (I::ListAt { .. } | I::ListLoad { .. } | I::ListLoadIn { .. }, _) => "element",
            _ if is_local => "value",
            _ => "saved",
        };
        name.to_owned()
    }
}

/// The compiler also names its own registers, such as `m.amount` for a field that it loads early.
fn is_variable(name: &str) -> bool {
    !name.is_empty() && name != "_" && name.chars().all(is_word_character)
}

/// The text without the characters that could be mistaken for the end of an operand or for a suffix.
fn plain(text: &str) -> String {
    let words = text.split(|character| !is_word_character(character) && character != '.');
    Vec::from_iter(words.filter(|word| !word.is_empty())).join("_")
}

fn is_declared(ty: Option<&Type>) -> bool {
    matches!(ty, Some(Type::Record { name, .. } | Type::Enum { name, .. }) if name.starts_with(char::is_uppercase))
}

/// For each line that jumps, its label. Each statement has its own labels, even if another one jumps to the same place.
pub(super) fn labels(
    flow: &Flow,
    source: &Statements,
    statements: &[Option<usize>],
) -> Vec<Option<String>> {
    let claims = flow.lines.iter().enumerate().filter_map(|(index, line)| {
        let target = labelled(index, line)?;
        let (kind, range) = match line.instruction {
            _ if target <= index => ("loop", 2 * target..=2 * index + 1),
            I::Jump { .. } => ("end", 2 * index + 1..=2 * target),
            I::Attempt { .. } => ("undone", 2 * index + 1..=2 * target),
            _ => ("skip", 2 * index + 1..=2 * target),
        };
        let name = match statements[index].map_or("", |statement| &source.get(statement).subject) {
            "" => kind.to_owned(),
            subject => format!("{kind}_{subject}"),
        };
        Some(Claim {
            name,
            key: target,
            range,
        })
    });
    let mut names = resolve(&Vec::from_iter(claims)).into_iter();
    let lines = flow.lines.iter().enumerate();
    lines
        .map(|(index, line)| labelled(index, line).and_then(|_| names.next()))
        .collect()
}

/// The target of a jump, unless it is the next line. The compiler adds such jumps to end a block, and they belong to no statement.
fn labelled(index: usize, line: &Line) -> Option<usize> {
    line.target.filter(|target| *target != index + 1)
}
