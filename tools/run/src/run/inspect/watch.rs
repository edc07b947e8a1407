//! Follows one path of the state through a run.
//!
//! The machine evaluates the path, in the last invariant of a [special build](crate::load::watching). So a path can be any expression, and
//! each input costs only as much as the value at that path.

use crate::literal::literal;
use crate::load::WATCH;
use crate::process::{Process, ended};
use crate::run::side::Side;
use crate::state;
use pasc_console::exit::Failed;
use pasc_traces::brief;
use pasc_vm::extension::observer::{self, Shown};
use pasc_vm::program::HandlerId;
use pasc_vm::program::debugging::Site;
use pasc_vm::types::{TypeId, TypeTable};
use pasc_vm::{Value, wire};

#[derive(Default)]
pub(super) struct Watch {
    /// The last value as the machine has encoded it.
    shown: Option<Shown>,
    /// `None` while the path leads nowhere, as with a missing key.
    value: Option<Value>,
    ty: Option<(TypeTable, TypeId)>,
}

impl Watch {
    pub(super) fn begin<'p>(
        &mut self,
        machine: &mut (dyn Process<'p> + 'p),
        path: &str,
    ) -> Result<String, Failed> {
        self.update(machine, path)?;
        let value = match (&self.ty, &self.value) {
            (Some((types, ty)), Some(value)) => brief(&literal(types, *ty, value)),
            _ => "absent".to_owned(),
        };
        Ok(format!("at the start: {path}: {value}\n"))
    }

    /// A line for each change that the last input has made.
    pub(super) fn changes<'p>(
        &mut self,
        side: &Side,
        machine: &mut (dyn Process<'p> + 'p),
        path: &str,
    ) -> Result<String, Failed> {
        let mut found = Vec::new();
        if let (Some(old), Some((types, ty))) = (self.update(machine, path)?, &self.ty) {
            state::compare(
                types,
                *ty,
                path.to_owned(),
                [old.as_ref(), self.value.as_ref()],
                &mut found,
            );
        }
        Ok(found
            .iter()
            .map(|change| {
                format!(
                    "{}: {change}, by {}\n",
                    side.cause().place,
                    side.input_text()
                )
            })
            .collect())
    }

    /// Evaluates the path, and returns the old value if it has changed.
    fn update<'p>(
        &mut self,
        machine: &mut (dyn Process<'p> + 'p),
        path: &str,
    ) -> Result<Option<Option<Value>>, Failed> {
        let handlers = &machine.whose().program.handlers;
        let index = handlers
            .iter()
            .rposition(|handler| handler.name == WATCH)
            .unwrap_or(handlers.len());
        let (probed, mut observed) = observer::collect(|| machine.probe(HandlerId(index as u32)));
        probed.map_err(|failure| ended(&format!("`--changes {path}`"), &failure))?;
        let no_value = || {
            Failed::usage(format!(
                "`--changes` cannot read `{path}`, because the program has its own function `debug`"
            ))
        };
        let shown = observed.values.shown.pop().ok_or_else(no_value)?;
        if self
            .shown
            .as_ref()
            .is_some_and(|last| last.value == shown.value && last.site == shown.site)
        {
            return Ok(None);
        }
        let ty = Site::decode(&shown.site).and_then(|site| site.ty);
        let value = ty
            .as_ref()
            .and_then(|(types, ty)| wire::decode_value(types, *ty, &shown.value));
        self.ty = ty.or(self.ty.take());
        self.shown = Some(shown);
        Ok(Some(std::mem::replace(&mut self.value, value)))
    }
}
