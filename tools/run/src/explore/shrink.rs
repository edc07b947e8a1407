//! Makes the inputs that break an invariant fewer and simpler.

use super::trial::{Input, Saved, Stop, Trial};
use crate::trace::smaller::{leaves, replaced, smaller};
use pasc_vm::Value;
use pasc_vm::program::HandlerId;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

/// The most inputs that all attempts run together, and their work; see [`Trial::work`].
const MAX_INPUTS: usize = 300_000;
const MAX_WORK: u64 = 1_000_000_000;

struct Shrinker<'s, 'p> {
    trial: &'s mut Trial<'p>,
    initial: &'s Saved,
    invariant: HandlerId,
    best: Vec<Input>,
    /// For each of those inputs, the fields of its outputs.
    outputs: Vec<Vec<Value>>,
    inputs_left: usize,
    most_work: u64,
}

pub(super) fn shrink(
    trial: &mut Trial,
    initial: &Saved,
    invariant: HandlerId,
    inputs: Vec<Input>,
) -> Vec<Input> {
    let most_work = trial.work + MAX_WORK;
    let mut shrinker = Shrinker {
        trial,
        initial,
        invariant,
        best: inputs.clone(),
        outputs: vec![Vec::new(); inputs.len()],
        inputs_left: MAX_INPUTS,
        most_work,
    };
    let _ = shrinker.attempt(inputs, &[]);
    loop {
        let before = shrinker.best.clone();
        shrinker.leave_out();
        shrinker.join_pauses();
        shrinker.simplify();
        if shrinker.best == before {
            return before;
        }
    }
}

fn fields(value: &Value) -> Vec<Value> {
    match value {
        Value::Record(parts) => parts.iter().flat_map(fields).collect(),
        other => vec![other.clone()],
    }
}

fn replace(inputs: &mut [Input], old: &Value, new: &Value) {
    for input in inputs {
        let Input::Send(message) = input else {
            continue;
        };
        message.value = replaced(&message.value, old, new);
        if let (Value::Address(old), Value::Address(new)) = (old, new)
            && message.from == *old
        {
            message.from.clone_from(new);
        }
    }
}

impl Shrinker<'_, '_> {
    /// Takes these inputs, and breaks, if they break the invariant too. Where an output differs from the `earlier` one of the
    /// same input, later inputs use the new value: leaving out a step changes the ids that follow.
    fn attempt(&mut self, mut inputs: Vec<Input>, earlier: &[Vec<Value>]) -> ControlFlow<()> {
        self.trial.restore(self.initial);
        let (mut outputs, mut renamed) = (Vec::new(), BTreeSet::new());
        for index in 0..inputs.len().min(self.inputs_left) {
            if self.trial.work > self.most_work {
                break;
            }
            self.inputs_left -= 1;
            let effect = self.trial.apply(&inputs[index]);
            outputs.push(Vec::from_iter(
                effect.outputs.iter().flat_map(|it| fields(&it.1)),
            ));
            match effect.stop {
                Some(Stop::Broken(invariant)) if invariant == self.invariant => {
                    inputs.truncate(index + 1);
                    (self.best, self.outputs) = (inputs, outputs);
                    return ControlFlow::Break(());
                }
                Some(_) => break,
                None => {}
            }
            for (old, new) in earlier
                .get(index)
                .into_iter()
                .flatten()
                .zip(&outputs[index])
            {
                if old != new
                    && std::mem::discriminant(old) == std::mem::discriminant(new)
                    && renamed.insert(old)
                {
                    replace(&mut inputs[index + 1..], old, new);
                }
            }
        }
        ControlFlow::Continue(())
    }

    fn leave_out(&mut self) {
        // Every real process runs `on start`.
        let first = usize::from(self.best.first() == Some(&Input::Start));
        for size in [32, 8, 3, 2, 1] {
            for start in (first..self.best.len()).rev().step_by(size / 2 + 1) {
                if start + size >= self.best.len() {
                    continue;
                }
                let (mut inputs, mut outputs) = (self.best.clone(), self.outputs.clone());
                inputs.drain(start..start + size);
                outputs.drain(start..start + size);
                if self.attempt(inputs.clone(), &[]).is_continue() {
                    let _ = self.attempt(inputs, &outputs);
                }
            }
        }
    }

    fn join_pauses(&mut self) {
        let mut inputs = self.best.clone();
        inputs.dedup_by(|later, earlier| match (earlier, later) {
            (Input::Advance(sum), Input::Advance(more)) => {
                *sum += *more;
                true
            }
            _ => false,
        });
        let _ = self.attempt(inputs, &[]);
    }

    fn simplify(&mut self) {
        // A name or an amount often has to change everywhere at once.
        let (mut counts, mut senders) = (BTreeMap::new(), BTreeSet::new());
        for input in &self.best {
            if let Input::Send(it) = input {
                leaves(&it.value, &mut counts);
                senders.insert(it.from.clone());
            }
        }
        for sender in senders {
            let usual = ["p1", "p2", "p3"]
                .into_iter()
                .take_while(|it| *it != sender);
            let _ = usual
                .map(|it| Value::Address(it.to_owned()))
                .try_for_each(|new| self.attempt_replacing(&Value::Address(sender.clone()), &new));
        }
        for (old, _) in counts.into_iter().filter(|it| it.1 > 1) {
            let _ = smaller(&old, &mut |new| self.attempt_replacing(&old, &new));
        }
        for index in 0..self.best.len() {
            let Some(Input::Send(mut message)) = self.best.get(index).cloned() else {
                continue;
            };
            let _ = smaller(&message.value.clone(), &mut |value| {
                let mut inputs = self.best.clone();
                message.value = value;
                inputs[index] = Input::Send(message.clone());
                self.attempt(inputs, &[])
            });
        }
    }

    fn attempt_replacing(&mut self, old: &Value, new: &Value) -> ControlFlow<()> {
        let mut inputs = self.best.clone();
        replace(&mut inputs, old, new);
        self.attempt(inputs, &[])
    }
}
