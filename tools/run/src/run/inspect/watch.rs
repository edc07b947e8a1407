//! Follows one path of the state through a run.
//!
//! The machine evaluates the path, in the last invariant of a [special build](crate::load::watching). So a path can be any expression, and
//! each input costs only as much as the value at that path. A program cannot read its timers, so those are read from outside.

use crate::literal::literal;
use crate::load::WATCH;
use crate::process::{Process, ended};
use crate::state::{self, Change, TIMER};
use pasc_console::exit::Failed;
use pasc_traces::brief;
use pasc_vm::extension::observer::{self, Shown};
use pasc_vm::limits::Limits;
use pasc_vm::program::HandlerId;
use pasc_vm::program::debugging::Site;
use pasc_vm::types::{TypeId, TypeTable};
use pasc_vm::{Value, wire};

pub(super) struct Watch<'a> {
    path: &'a str,
    /// Those of the process.
    limits: Limits,
    /// The last value as the machine has encoded it.
    shown: Option<Shown>,
    /// `None` while the path leads nowhere, as with a missing key.
    value: Option<Value>,
    ty: Option<(TypeTable, TypeId)>,
}

impl<'a> Watch<'a> {
    pub(super) fn new(path: &'a str, limits: Limits) -> Watch<'a> {
        Watch {
            path,
            limits,
            shown: None,
            value: None,
            ty: None,
        }
    }

    pub(super) fn begin<'p>(
        &mut self,
        machine: &mut (dyn Process<'p> + 'p),
    ) -> Result<String, Failed> {
        self.changes(machine)?;
        let value = match (&self.ty, &self.value) {
            (Some((types, ty)), Some(value)) => brief(&literal(types, *ty, value)),
            (None, Some(_)) => return Ok(String::new()),
            _ => "absent".to_owned(),
        };
        Ok(format!("at the start: {}: {value}\n", self.path))
    }

    /// What has changed since the last call.
    pub(super) fn changes<'p>(
        &mut self,
        machine: &mut (dyn Process<'p> + 'p),
    ) -> Result<Vec<Change>, Failed> {
        if self.path.starts_with(TIMER) {
            return self.timer_changes(machine);
        }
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

    /// A value that reached a limit would pass for a missing one, so the limits are as high as they can be.
    fn evaluate<'p>(&self, machine: &mut (dyn Process<'p> + 'p)) -> Result<Shown, Failed> {
        let path = self.path;
        let handlers = &machine.whose().program.handlers;
        let index = handlers
            .iter()
            .rposition(|handler| handler.name == WATCH)
            .unwrap_or(handlers.len());
        let mut highest = self.limits;
        for (name, _, most, _) in Limits::TABLE {
            highest.set(name, *most).map_err(Failed::usage)?;
        }
        machine.set_limits(&Limits {
            call_depth: self.limits.call_depth,
            ..highest
        });
        let (probed, mut observed) = observer::collect(|| machine.probe(HandlerId(index as u32)));
        machine.set_limits(&self.limits);
        probed.map_err(|failure| ended(&format!("`--changes {path}`"), &failure))?;
        let no_value = || {
            Failed::usage(format!(
                "`--changes` cannot read `{path}`, because the program has its own function `debug`"
            ))
        };
        observed.values.shown.pop().ok_or_else(no_value)
    }

    /// The path is `timer NAME`, or `timer NAME(KEY)`.
    fn timer_changes<'p>(
        &mut self,
        machine: &mut (dyn Process<'p> + 'p),
    ) -> Result<Vec<Change>, Failed> {
        let path = self.path;
        let name = path.split('(').next().unwrap_or(path);
        let value = machine
            .variable(name)
            .map_err(|failure| ended("reading the state", &failure))?;
        let value = value
            .ok_or_else(|| Failed::usage(format!("`--changes`: the program has no {name}")))?;
        let mut found = Vec::new();
        if let Some(old) = self.value.as_ref().filter(|old| **old != value) {
            found = state::variable_changes(machine.whose().program, name, [old, &value]);
            found.retain(|change| path == name || change.path == path);
        }
        self.value = Some(value);
        Ok(found)
    }
}
