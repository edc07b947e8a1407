//! Follows one path of the state through a run.
//!
//! A path can be any expression. The machine evaluates it after each input, in the last invariant of a
//! [special build](crate::load::watching), which costs as much as the whole value. So once the path has a value, and turns out to name a
//! part of the state, a [`Mirror`] takes over, which costs only as much as the changes. Timers always have a mirror.

use super::path;
use crate::load::WATCH;
use crate::state::{self, Change, TIMER};
use pasc_console::exit::Failed;
use pasc_job::run::machine::{Process, ended};
use pasc_traces::brief;
use pasc_traces::literal::{literal, readable};
use pasc_vm::extension::observer::{self, Shown};
use pasc_vm::limits::Limits;
use pasc_vm::mirror::{Difference, Mirror, Step};
use pasc_vm::program::HandlerId;
use pasc_vm::program::debugging::Site;
use pasc_vm::types::{TypeId, TypeTable};
use pasc_vm::{Program, Value, wire};

pub(super) struct Watch<'a> {
    path: &'a str,
    /// Those of the process.
    limits: Limits,
    /// The last value as the machine has encoded it.
    shown: Option<Shown>,
    /// `None` while the path leads nowhere, as with a missing key.
    value: Option<Value>,
    ty: Option<(TypeTable, TypeId)>,
    /// With the type of its part of the state.
    mirror: Option<(Mirror, TypeId)>,
}

impl<'a> Watch<'a> {
    pub(super) fn new(path: &'a str, limits: Limits) -> Watch<'a> {
        Watch {
            path,
            limits,
            shown: None,
            value: None,
            ty: None,
            mirror: None,
        }
    }

    pub(super) fn begin<'p>(&mut self, machine: &mut Process<'p>) -> Result<String, Failed> {
        if self.path.starts_with(TIMER) {
            return self.mirror_timer(machine).map(|()| String::new());
        }
        self.changes(machine)?;
        let value = match (&self.ty, &self.value) {
            (Some((types, ty)), Some(value)) => brief(&literal(types, *ty, value)),
            _ => "absent".to_owned(),
        };
        Ok(format!("at the start: {}: {value}\n", self.path))
    }

    /// What has changed since the last call.
    pub(super) fn changes<'p>(&mut self, machine: &mut Process<'p>) -> Result<Vec<Change>, Failed> {
        let program = machine.whose.program;
        let Some((_, ty)) = self.mirror else {
            let had_value = self.ty.is_some();
            let found = self.evaluated_changes(machine)?;
            if !had_value && self.ty.is_some() {
                self.try_mirror(machine)?;
            }
            return Ok(found);
        };
        let differences = self.update_mirror(machine)?;
        if self.path.starts_with(TIMER) {
            return Ok(self.timer_changes(program, differences));
        }
        let mut found = Vec::new();
        for difference in &differences {
            path::describe(
                &program.types,
                ty,
                self.path.to_owned(),
                difference,
                &mut found,
            );
        }
        Ok(found)
    }

    fn evaluated_changes<'p>(&mut self, machine: &mut Process<'p>) -> Result<Vec<Change>, Failed> {
        let shown = self.evaluate(machine)?;
        let mut found = Vec::new();
        if self
            .shown
            .as_ref()
            .is_some_and(|last| last.value == shown.value && last.site == shown.site)
        {
            return Ok(found);
        }
        let ty = Site::decode(&shown.site).and_then(|site| site.ty);
        let value = ty
            .as_ref()
            .and_then(|(types, ty)| wire::decode_value(types, *ty, &shown.value));
        self.ty = ty.or(self.ty.take());
        if let Some((types, ty)) = &self.ty {
            state::compare(
                types,
                *ty,
                self.path.to_owned(),
                [self.value.as_ref(), value.as_ref()],
                &mut found,
            );
        }
        self.shown = Some(shown);
        self.value = value;
        Ok(found)
    }

    fn evaluate<'p>(&self, machine: &mut Process<'p>) -> Result<Shown, Failed> {
        let path = self.path;
        let handlers = &machine.whose.program.handlers;
        let index = handlers
            .iter()
            .rposition(|handler| handler.name == WATCH)
            .unwrap_or(handlers.len());
        machine.vm.set_limits(&highest(self.limits)?);
        let (probed, mut observed) =
            observer::collect(|| machine.vm.probe(HandlerId(index as u32)).map(drop));
        machine.vm.set_limits(&self.limits);
        probed.map_err(|failure| ended(&format!("`--changes {path}`"), &failure))?;
        let no_value = || {
            Failed::usage(format!(
                "`--changes` cannot read `{path}`, because the program has its own function `debug`"
            ))
        };
        observed.values.shown.pop().ok_or_else(no_value)
    }

    fn try_mirror<'p>(&mut self, machine: &mut Process<'p>) -> Result<(), Failed> {
        let program = machine.whose.program;
        let state = machine
            .vm
            .state()
            .map_err(|failure| ended("reading the state", &failure))?;
        let path = format!(".{}", self.path.trim());
        let part = path::resolve(&program.types, program.state_record, &state, &path);
        self.mirror = part.map(|(steps, ty)| (Mirror::new(steps), ty));
        self.update_mirror(machine).map(drop)
    }

    fn update_mirror<'p>(&mut self, machine: &mut Process<'p>) -> Result<Vec<Difference>, Failed> {
        let Some((mirror, _)) = &mut self.mirror else {
            return Ok(Vec::new());
        };
        machine.vm.set_limits(&highest(self.limits)?);
        let differences = machine.vm.update_mirror(mirror);
        machine.vm.set_limits(&self.limits);
        differences.map_err(|failure| ended("reading the state", &failure))
    }

    /// The path is `timer NAME`, or `timer NAME(KEY)`.
    fn timer_variable(&self) -> &'a str {
        self.path.split('(').next().unwrap_or(self.path)
    }

    fn mirror_timer<'p>(&mut self, machine: &mut Process<'p>) -> Result<(), Failed> {
        let name = self.timer_variable();
        let program = machine.whose.program;
        let variables = program.types.fields(program.state_record);
        let index = variables.iter().position(|variable| variable.name == name);
        let index = index
            .ok_or_else(|| Failed::usage(format!("`--changes`: the program has no {name}")))?;
        self.mirror = Some((Mirror::new(vec![Step::Field(index)]), variables[index].ty));
        self.update_mirror(machine).map(drop)
    }

    fn timer_changes(&self, program: &Program, differences: Vec<Difference>) -> Vec<Change> {
        let mut settings = [Vec::new(), Vec::new()];
        for Difference { path, values } in differences {
            for (settings, value) in settings.iter_mut().zip(values) {
                match (path.first(), value) {
                    (Some(Step::Key(key)), Some(setting)) => settings.push((key.clone(), setting)),
                    (None, Some(Value::Map(all))) => *settings = all,
                    _ => {}
                }
            }
        }
        let name = self.timer_variable();
        let mut found = state::variable_changes(program, name, settings.map(Value::Map).each_ref());
        found.retain(|change| self.path == name || change.path == readable(self.path));
        found
    }
}

/// A value that reached a limit would pass for a missing one, so the limits are as high as they can be while it is read.
fn highest(limits: Limits) -> Result<Limits, Failed> {
    let mut highest = limits;
    for (name, _, most, _) in Limits::TABLE {
        highest.set(name, *most).map_err(Failed::usage)?;
    }
    Ok(Limits {
        call_depth: limits.call_depth,
        ..highest
    })
}
