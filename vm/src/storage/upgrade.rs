//! From the state of one version of a program to that of another.
//!
//! In: the types of the old state, which its snapshot carries, and the new program. Out: a [`Plan`] that says what
//! becomes of each variable, or why the program cannot take the state over. Each lane then converts its own copy, alone;
//! the results are compared as copies always are.

use super::convert::{Converter, field, read, reader};
pub use super::snapshot::Schema;
use crate::base::error::Stop;
use crate::base::limits::Limits;
use crate::base::trap::Trap;
use crate::lane::{Constants, Lane};
use crate::memory::state::{CARRIED, StateCopy};
use crate::memory::{Memory, Single};
use crate::program::Program;
use crate::program::abi::ROOT;
use crate::program::conversion::{Change, Comparison, Origin, Unknown};
use crate::program::host_value::Value;
use crate::values::host;
use std::sync::Arc;

/// What becomes of a variable.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Fate {
    /// It keeps its value.
    Kept,
    /// Its type changed; its value is converted.
    Converted,
    /// `on upgrade` gets its value.
    HandedOver,
    /// It is given up.
    Dropped,
    /// It is new and begins with its initial value.
    New,
}

/// What becomes of a state when another program takes it over.
#[derive(Clone, Debug)]
pub struct Plan {
    /// The variables of the old state and the new ones, by name. That of a timer begins with `timer `.
    pub variables: Vec<(String, Fate)>,
    /// New and old number of each variable that is taken over.
    takes: Vec<(usize, usize, Arc<Change>)>,
    /// How the old state becomes what `on upgrade` gets.
    hands_over: Option<Arc<Change>>,
}

impl Plan {
    /// The errors are sentences, one for each variable that stands in the way.
    pub fn new(old: &Schema, program: &Program) -> Result<Plan, Vec<String>> {
        let (types, lifetime) = (&program.types, &program.lifetime);
        let compare = |unknown| Comparison::new(&old.types, types, &lifetime.defaults, unknown);
        let mut problems = Vec::new();
        let mut plan = Plan {
            variables: Vec::new(),
            takes: Vec::new(),
            hands_over: None,
        };
        if let Some(record) = lifetime.old {
            match compare(Unknown::LeftOut).change(old.state, record) {
                Ok(change) => plan.hands_over = Some(change),
                Err(problem) => problems.push(format!("`on upgrade`: {problem}")),
            }
        }
        let handed_over = lifetime.old.map_or(&[][..], |record| types.fields(record));
        let after = types.fields(program.state_record);
        let before = old.types.fields(old.state);
        let mut comparison = compare(Unknown::Refused);
        for (index, variable) in before.iter().enumerate() {
            let name = &variable.name;
            let is_handed_over = handed_over.iter().any(|field| field.name == *name);
            let place = after.iter().position(|new| new.name == *name);
            let change = place.map(|place| comparison.change(variable.ty, after[place].ty));
            let fate = match (place, change) {
                (Some(place), Some(Ok(change))) => {
                    let is_same = *change == Change::Same;
                    plan.takes.push((place, index, change));
                    if is_same { Fate::Kept } else { Fate::Converted }
                }
                _ if is_handed_over => Fate::HandedOver,
                (_, Some(Err(problem))) => {
                    problems.push(format!("`{name}`: {problem}"));
                    continue;
                }
                _ if lifetime.dropped.contains(name) => Fate::Dropped,
                _ => {
                    problems.push(format!(
                        "`{name}` is gone; write `drop {name}` if its value is not needed any more"
                    ));
                    continue;
                }
            };
            plan.variables.push((name.clone(), fate));
        }
        let is_new = |name: &String| before.iter().all(|old| old.name != *name);
        let new = after.iter().filter(|variable| is_new(&variable.name));
        let new = new.map(|variable| (variable.name.clone(), Fate::New));
        plan.variables.extend(new);
        if problems.is_empty() {
            Ok(plan)
        } else {
            Err(problems)
        }
    }
}

/// Gives a new state what the machine itself remembers. Maps are found by the key of the hashes, so this comes first.
pub(crate) fn carry(old: &StateCopy, new: &mut StateCopy) {
    for word in CARRIED {
        if let (Some(from), Some(to)) = (old.words().get(word), new.words_mut().get_mut(word)) {
            *to = *from;
        }
    }
}

/// Takes over the variables of the old copy, one by one, into a copy that has its initial values.
pub(crate) fn convert_variables(
    lane: &mut Lane,
    copy: &mut StateCopy,
    old: &StateCopy,
    schema: &[u8],
) -> Result<(), Stop> {
    let damaged = Stop::trap(Trap::Constant);
    let schema = Schema::from_bytes(schema).ok_or(damaged)?;
    let plan = Plan::new(&schema, &lane.constants.program).map_err(|_| damaged)?;
    let Constants {
        program, limits, ..
    } = &lane.constants;
    let (types, state, limits) = (program.types.clone(), program.state_record, *limits);
    let mut reader = reader(&schema.types, old);
    let mut converter = Converter {
        old: Memory::new(&mut reader, &limits, old, old),
        old_types: &schema.types,
        lane,
        copy,
        types: &types,
    };
    for (place, index, change) in plan.takes {
        let from = field(&schema.types, (schema.state, ROOT.into()), index)?;
        converter.variable(&change, from, field(&types, (state, ROOT.into()), place)?)?;
    }
    lane.clear();
    Ok(())
}

/// Makes what `on upgrade` gets of the old copy the message of the lane.
pub(crate) fn pass_old_state(
    lane: &mut Lane,
    copy: &StateCopy,
    old: &StateCopy,
    schema: &[u8],
) -> Result<(), Stop> {
    let damaged = Stop::trap(Trap::Constant);
    let schema = Schema::from_bytes(schema).ok_or(damaged)?;
    let plan = Plan::new(&schema, &lane.constants.program).map_err(|_| damaged)?;
    let record = lane.constants.program.lifetime.old;
    if let (Some(change), Some(record)) = (plan.hands_over, record) {
        let fuel = lane.work.fuel;
        let value = read_wanted(old, &schema, &change)?;
        let value = change.apply(value).ok_or(Trap::State)?;
        lane.work.refuel(u64::MAX);
        let Constants {
            program, limits, ..
        } = &lane.constants;
        let memory = Memory::<Single>::new(&mut lane.work, limits, copy, copy);
        let width = u64::from(program.types.width(record)).max(1);
        let place = memory.alloc_arena(width)?;
        host::write(memory, &program.types, record, place, &value)?;
        lane.work.message = place;
        lane.work.fuel = fuel;
    }
    lane.decoded_words = lane.work.local.arena().len();
    Ok(())
}

/// The old state as a record. The variables that the change leaves out are not read.
fn read_wanted(old: &StateCopy, schema: &Schema, change: &Change) -> Result<Value, Stop> {
    let (mut reader, limits) = (reader(&schema.types, old), Limits::default());
    let memory = Memory::new(&mut reader, &limits, old, old);
    let is_wanted = |index| match change {
        Change::Fields { from, .. } => from
            .iter()
            .any(|it| matches!(it, Origin::Old(old, _) if *old == index)),
        _ => true,
    };
    let variable = |index| {
        let place = field(&schema.types, (schema.state, ROOT.into()), index)?;
        match is_wanted(index) {
            true => read(memory, &schema.types, place),
            false => Ok(Value::Bool(false)),
        }
    };
    let variables = (0..schema.types.fields(schema.state).len()).map(variable);
    variables.collect::<Result<_, _>>().map(Value::Record)
}
