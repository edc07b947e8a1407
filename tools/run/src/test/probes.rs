//! Has the machine compute the values of a test.

use super::runner::{Runner, Stepped, broken};
use crate::compare::Step;
use crate::message;
use pasc_console::exit::Code;
use pasc_lang::testing::{Operand, ProbeId};
use pasc_traces::Record;
use pasc_vm::Value;
use pasc_vm::process::{Batch, End, Failure};
use pasc_vm::program::HandlerKind;
use pasc_vm::types::TypeId;

/// The result and the output of a probe.
pub(super) type Probed = (Option<u64>, Vec<u8>);

fn unusable() -> (Code, String) {
    (
        Code::Found,
        "the values of this step do not fit into a message".to_owned(),
    )
}

impl Runner<'_, '_> {
    pub(super) fn probe(&mut self, probe: ProbeId) -> Stepped<Probed> {
        self.try_probe(probe)?.map_err(broken)
    }

    pub(super) fn try_probe(&mut self, probe: ProbeId) -> Stepped<Result<Probed, Failure>> {
        if let Some(name) = self.missing_variable(probe) {
            let text = format!(
                "`{name}` has no value, because the step that declares it had a runtime error"
            );
            return Err((Code::Found, text));
        }
        let (program, handler) = (self.program, self.script.handler(probe));
        let Some(HandlerKind::Message(input)) =
            program.handlers.get(handler.0 as usize).map(|it| it.kind)
        else {
            self.compare(Step::Probe(handler))?;
            let probed = self.process.vm.probe(handler);
            return Ok(probed.map(|(result, outputs)| (result, outputs.bytes().to_vec())));
        };
        let ty = program.messages[input.0 as usize].record;
        let variables = program
            .types
            .fields(ty)
            .iter()
            .map(|it| self.variables.get(it.name.as_str()).cloned());
        let variables = Value::Record(variables.collect::<Option<_>>().ok_or_else(unusable)?);
        let frame =
            message::encode(program, (ty, &variables), [self.own; 2], 1).map_err(|_| unusable())?;
        let record = Record::new(self.ordinal + 1, self.time, frame);
        self.compare(Step::Input(record.input()))?;
        let mut batch = Batch::default();
        match self
            .process
            .vm
            .query(&record.input(), &mut batch)
            .map_err(broken)?
        {
            Some(End::Handled(_)) => Ok(Ok((None, batch.frames))),
            Some(End::Failed(mut error)) => {
                (error.message, error.in_probe) = (String::new(), true);
                Ok(Err(Failure::Error(error)))
            }
            _ => Err(unusable()),
        }
    }

    pub(super) fn holds(&mut self, probe: ProbeId) -> Stepped<bool> {
        let probed = match &self.deferred {
            Some(error) if self.may_fail => Err(Failure::Error(error.clone())),
            _ => self.try_probe(probe)?,
        };
        let Some((result, output)) = self.unless_expected(probed)? else {
            return Ok(true);
        };
        let sent = message::decode(self.program, &output).map(|it| it.1);
        Ok(result == Some(1) || sent == Some(Value::Record(vec![Value::Bool(true)])))
    }

    pub(super) fn values(&mut self, probe: ProbeId) -> Stepped<Vec<(TypeId, Value)>> {
        let (_, output) = self.probe(probe)?;
        self.decode(&output)
    }

    /// The values that a probe gave.
    pub(super) fn decode(&self, output: &[u8]) -> Stepped<Vec<(TypeId, Value)>> {
        let Some((ty, Value::Record(values))) = message::decode(self.program, output) else {
            return Err(unusable());
        };
        Ok(self
            .program
            .types
            .fields(ty)
            .iter()
            .map(|it| it.ty)
            .zip(values)
            .collect())
    }

    pub(super) fn value(&mut self, probe: ProbeId) -> Stepped<(TypeId, Value)> {
        self.values(probe)?.pop().ok_or_else(unusable)
    }

    pub(super) fn text(&mut self, probe: ProbeId) -> Stepped<String> {
        match self.value(probe)?.1 {
            Value::Text(text) | Value::Address(text) => Ok(text),
            _ => Err(unusable()),
        }
    }

    pub(super) fn address(&mut self, address: &Operand<String>) -> Stepped<String> {
        match address {
            Operand::Constant(address) => Ok(address.clone()),
            Operand::Computed(probe) => self.text(*probe),
        }
    }
}
