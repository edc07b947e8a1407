//! The code of a region with its notes as one list of steps, and the ways between them.

use std::collections::BTreeMap;

use pasc_vm::instructions::{Instruction, Reg};

use super::notes::{Note, Value};
use crate::optimise::{Item, RegisterSet, each_read, target, written};
use crate::source::Span;

#[derive(Clone, Copy, Debug)]
pub(super) enum Step {
    Label,
    Note(Note),
    Code(Instruction, Span),
}

pub(super) struct Steps {
    pub(super) all: Vec<Step>,
    facts: Vec<Facts>,
}

/// What is asked about a step again and again.
#[derive(Default)]
struct Facts {
    read: RegisterSet,
    written: Option<Reg>,
    target: Option<usize>,
}

impl Facts {
    /// `labels` has the step of each label.
    fn of(step: &Step, labels: &BTreeMap<usize, usize>) -> Facts {
        let mut facts = Facts::default();
        match *step {
            Step::Note(Note::Reread(register) | Note::Owned(register, _)) => {
                facts.read.insert(register)
            }
            Step::Note(Note::Resume {
                collection, key, ..
            }) => {
                facts.read.insert(collection);
                facts.read.insert(key);
            }
            Step::Label | Step::Note(_) => {}
            Step::Code(instruction, _) => {
                each_read(instruction, |register| facts.read.insert(register));
                facts.written = written(instruction);
                facts.target = target(instruction).and_then(|label| labels.get(&label).copied());
            }
        }
        facts
    }
}

impl Steps {
    pub(super) fn new(items: &[Item], notes: &[(usize, Note)]) -> Steps {
        let (mut all, mut labels) = (Vec::new(), BTreeMap::new());
        let mut notes = notes.iter().peekable();
        for (position, item) in items.iter().enumerate() {
            while let Some((_, note)) = notes.next_if(|note| note.0 == position) {
                all.push(Step::Note(*note));
            }
            all.push(match *item {
                Item::Label(label) => {
                    labels.insert(label.0 as usize, all.len());
                    Step::Label
                }
                Item::Code(instruction, (start, end)) => {
                    Step::Code(instruction, Span { start, end })
                }
            });
        }
        let facts = all.iter().map(|step| Facts::of(step, &labels)).collect();
        Steps { all, facts }
    }

    /// The note of a step that is known to have a value.
    pub(super) fn value(&self, step: usize) -> &Value {
        match &self.all[step] {
            Step::Note(Note::Value(value)) => value,
            _ => unreachable!("a loan names the step of its value"),
        }
    }

    /// Where a step may jump to. An attempt jumps to where it fails, because a failure undoes all that came after it.
    pub(super) fn target(&self, step: usize) -> Option<usize> {
        self.facts[step].target
    }

    /// Whether control may go on with the next step.
    pub(super) fn goes_on(&self, step: usize) -> bool {
        use Instruction as I;
        let jumps = matches!(self.all[step], Step::Code(I::Jump { .. } | I::Undo {}, _));
        !jumps && !self.is_exit(step) && step + 1 < self.all.len()
    }

    /// Whether the region ends here, and keeps its changes.
    pub(super) fn is_exit(&self, step: usize) -> bool {
        use Instruction as I;
        matches!(
            self.all[step],
            Step::Code(
                I::Halt {} | I::Result { .. } | I::Leave {} | I::Return { .. },
                _
            )
        )
    }

    /// The registers that are live at each label.
    pub(super) fn live(&self) -> BTreeMap<usize, RegisterSet> {
        let mut at_labels = BTreeMap::new();
        loop {
            let (mut live, mut grew) = (RegisterSet::default(), false);
            for (index, facts) in self.facts.iter().enumerate().rev() {
                if !self.goes_on(index) {
                    live = RegisterSet::default();
                }
                if let Some(there) = facts.target.and_then(|to| at_labels.get(&to)) {
                    live.add(*there);
                }
                facts.written.into_iter().for_each(|dst| live.remove(dst));
                live.add(facts.read);
                if let Step::Label = self.all[index] {
                    grew |= at_labels.insert(index, live) != Some(live);
                }
            }
            if !grew {
                return at_labels;
            }
        }
    }

    /// The registers that each loop writes, by the label at its top.
    pub(super) fn loops(&self) -> BTreeMap<usize, RegisterSet> {
        let jumps = (0..self.all.len()).filter_map(|step| Some((self.target(step)?, step)));
        let ends: BTreeMap<usize, usize> = jumps.filter(|(top, end)| top < end).collect();
        let written_in = |(top, end): (usize, usize)| {
            let mut registers = RegisterSet::default();
            let written = self.facts[top..=end].iter().filter_map(|it| it.written);
            written.for_each(|dst| registers.insert(dst));
            (top, registers)
        };
        ends.into_iter().map(written_in).collect()
    }
}
