//! The code that runs when a program takes over the state of another version: its migrations, and `on upgrade`.
//!
//! The machine runs one handler for all of them. If the program has migrations, that handler gets a record named [`MIGRATIONS`],
//! with a field for each step. The field has the name of the step's function. It says whether to run the step, and holds what the
//! step takes from the old state. A migration without a body has only a `bool`.

use super::instructions::{Instruction, Kind, OperandValue, Word};
use super::types::{Type, TypeId, TypeTable};
use super::{Handler, HandlerKind, Program, Region, verify};
use std::collections::BTreeSet;

/// No declared record has this name, because it begins in lower case.
pub const MIGRATIONS: &str = "migrations";

/// A migration, or an `on upgrade`.
#[derive(Clone, Debug)]
pub struct Step {
    /// Such as `migration 2 cents`.
    pub name: String,
    /// 0 for `on upgrade`.
    pub number: u32,
    /// The record of the old variables that it takes.
    pub takes: Option<TypeId>,
    pub body: Option<Region>,
    /// Its field in [`MIGRATIONS`].
    pub(crate) field: Option<usize>,
}

/// What the compiler notes about a field of a record, for one step. [`Program`] cannot get further fields, so each note is an entry among
/// its dropped variables; see `released/dropped.rs`.
#[derive(Clone, Copy, Debug)]
pub enum FieldMark {
    /// The step writes a variable that is such a record, or has one outside collections, but never assigns the field.
    Unset,
    /// The step builds such a record without naming the field, and never assigns it.
    Defaulted,
    /// The step takes this record, but never reads the field.
    Unread,
}

impl TypeTable {
    /// The records among these types and their parts.
    pub fn records_within(&self, types: impl IntoIterator<Item = TypeId>) -> BTreeSet<TypeId> {
        let (mut todo, mut seen) = (Vec::from_iter(types), BTreeSet::new());
        while let Some(id) = todo.pop() {
            match self.get(id).filter(|_| seen.insert(id)) {
                Some(Type::List { element }) => todo.push(*element),
                Some(ty) if let Some((key, value)) = ty.entries() => {
                    todo.extend(value.into_iter().chain([key]))
                }
                Some(_) => todo.extend(self.fields(id).iter().map(|it| it.ty)),
                None => {}
            }
        }
        seen.retain(|it| matches!(self.get(*it), Some(Type::Record { .. })));
        seen
    }

    /// The name of the last migration that the program with these types declares.
    pub(crate) fn last_migration(&self) -> Option<&str> {
        let is_list = |id: &TypeId| matches!(self.get(*id), Some(Type::Record { name, .. }) if name == MIGRATIONS);
        let last = self
            .fields((0..self.len() as u32).map(TypeId).find(is_list)?)
            .last()?;
        last.name.starts_with("migration ").then_some(&last.name)
    }
}

impl Program {
    /// In the order in which they run.
    pub fn upgrade_steps(&self) -> Vec<Step> {
        let Some(record) = self.migrations_record() else {
            let handlers = self
                .handlers
                .iter()
                .filter(|it| it.kind == HandlerKind::Upgrade);
            let (name, takes) = ("on upgrade", self.lifetime.old);
            return handlers
                .map(|it| Step {
                    name: name.to_owned(),
                    number: 0,
                    takes,
                    body: Some(it.body),
                    field: None,
                })
                .collect();
        };
        let steps = self
            .types
            .fields(record)
            .iter()
            .enumerate()
            .map(|(index, field)| Step {
                name: field.name.clone(),
                number: field
                    .name
                    .split(' ')
                    .nth(1)
                    .and_then(|it| it.parse().ok())
                    .unwrap_or(0),
                takes: self.types.fields(field.ty).get(1).map(|it| it.ty),
                body: self
                    .functions
                    .iter()
                    .find(|it| it.name == field.name)
                    .map(|it| it.region),
                field: Some(index),
            });
        steps.collect()
    }

    pub(super) fn migrations_record(&self) -> Option<TypeId> {
        self.lifetime
            .old
            .filter(|it| self.types.name(*it) == MIGRATIONS)
    }

    /// The instructions of a region, and of all functions that it can reach.
    pub fn reachable(&self, region: Region) -> Vec<Instruction> {
        let (mut todo, mut called, mut found) = (vec![region], BTreeSet::new(), Vec::new());
        while let Some(Region { start, end }) = todo.pop() {
            let mut words = self
                .code
                .get(start.0 as usize..end.0 as usize)
                .unwrap_or_default()
                .iter();
            while let Some(instruction) = words
                .next()
                .and_then(|word| Instruction::decode(Word(*word)))
            {
                if let Instruction::Call { to, .. } = instruction
                    && called.insert(to.0)
                {
                    todo.extend(self.function_at(to).map(|it| it.region));
                }
                if instruction.opcode().kind() == Kind::End {
                    // A signature follows, which may look like an instruction.
                    words.next();
                }
                found.push(instruction);
            }
        }
        found
    }

    /// The indices of the variables that a region reads or writes, also through functions.
    pub fn variables_used(&self, region: Region) -> BTreeSet<usize> {
        let count = self.types.fields(self.state_record).len();
        let operands = self
            .reachable(region)
            .into_iter()
            .flat_map(Instruction::operands);
        let variables = operands.filter_map(|operand| match operand.value {
            OperandValue::State(offset) => {
                (0..count).rfind(|it| self.state_offset(*it).0 <= offset.0)
            }
            OperandValue::Timer(timer) => {
                Some(self.timers.get(timer.0 as usize)?.variable as usize)
            }
            _ => None,
        });
        variables.collect()
    }

    /// The indices of the variables that a handler may write.
    pub fn variables_written(&self, handler: &Handler) -> BTreeSet<usize> {
        let mut variables = self.variables_used(handler.body);
        variables.retain(|it| verify::is_written_by(self, handler, *it as u32));
        variables
    }
}

impl Step {
    /// The indices of the variables that it reads or writes.
    pub(crate) fn uses(&self, program: &Program) -> BTreeSet<usize> {
        self.body
            .map(|it| program.variables_used(it))
            .unwrap_or_default()
    }

    /// The fields within a type that have a mark, each with the name of its record.
    pub(crate) fn marked_fields<'p>(
        &self,
        program: &'p Program,
        mark: FieldMark,
        within: TypeId,
    ) -> Vec<(String, &'p str)> {
        let (types, marks) = (
            &program.types,
            BTreeSet::from_iter(&program.lifetime.dropped),
        );
        let records = types.records_within([within]).into_iter();
        let fields = records.flat_map(|it| {
            types
                .fields(it)
                .iter()
                .map(move |field| (types.name(it), field.name.as_str()))
        });
        fields
            .filter(|(record, field)| marks.contains(&mark.entry(&self.name, record, field)))
            .collect()
    }

    /// The names of the variables that it may write.
    pub fn writes<'p>(&self, program: &'p Program) -> Vec<&'p str> {
        let function = self.body.and_then(|body| program.function_at(body.start));
        let is_written = |variable: &usize| match function {
            Some(function) => function.effects.writes.contains(&(*variable as u32)),
            None => (program
                .handlers
                .iter()
                .find(|it| it.kind == HandlerKind::Upgrade))
            .is_none_or(|it| verify::is_written_by(program, it, *variable as u32)),
        };
        let variables = program.types.fields(program.state_record);
        self.uses(program)
            .into_iter()
            .filter(is_written)
            .map(|it| variables[it].name.as_str())
            .collect()
    }
}
