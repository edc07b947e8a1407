//! Gives the variables of repeated tables their initial values, so that a table does not pile up.

use crate::describe::plan::Plan;
use crate::run::machine::{Process, ended};
use pasc_console::exit::{Code, Failed};
use pasc_console::report::count_grouped;

use pasc_traces::doubt::{Cause, Doubt};
use pasc_vm::Value;
use std::collections::BTreeSet;

/// The entries that each such variable had in a state of format 1, which kept them.
pub(super) struct Earlier(Vec<(String, BTreeSet<Value>)>);

/// The keys of a map, or the elements of another collection.
fn entries(machine: &mut Process, name: &str) -> Result<BTreeSet<Value>, Failed> {
    let value = machine.vm.variable(name);
    Ok(
        match value.map_err(|failure| ended("reading the state", &failure))? {
            Some(Value::Map(entries)) => entries.into_iter().map(|(key, _)| key).collect(),
            Some(Value::List(elements) | Value::Set(elements)) => elements.into_iter().collect(),
            _ => BTreeSet::new(),
        },
    )
}

impl Earlier {
    pub(super) fn read(plan: &Plan, machine: &mut Process) -> Result<Earlier, Failed> {
        let program = &plan.subjects[0].program;
        let state = plan.state.iter().filter(|it| it.old.setup.is_none());
        let variables = state.flat_map(|it| &it.table_variables).map(|index| {
            let name = &program.types.fields(program.state_record)[*index].name;
            Ok((name.clone(), entries(machine, name)?))
        });
        variables.collect::<Result<_, _>>().map(Earlier)
    }

    /// After the run: the entries that the tables have not brought back.
    pub(super) fn doubt(&self, machine: &mut Process) -> Result<Option<Doubt>, Failed> {
        for (name, earlier) in &self.0 {
            let dropped = earlier.difference(&entries(machine, name)?).count();
            if dropped > 0 {
                let rows = count_grouped(dropped as u64, "row");
                let text = format!(
                    "each run now fills `{name}` anew from its table, which lacks {rows} that earlier runs have stored"
                );
                let advice = "if you still need those, add them to the table";
                return Ok(Some(
                    Doubt::new(Cause::DroppedEntries, None, text).with_advice(advice),
                ));
            }
        }
        Ok(None)
    }
}

/// Both sides do this, so that no fault can skip it.
pub(super) fn reset(plan: &Plan, machine: &mut Process) -> Result<(), Failed> {
    match &plan.state {
        Some(state) if !state.table_variables.is_empty() => {
            let reset = machine
                .vm
                .reset(&plan.subjects[0].options, &state.table_variables);
            reset.map_err(|why| Failed::new(Code::Trap, format!("emptying the tables: {why}")))
        }
        _ => Ok(()),
    }
}
