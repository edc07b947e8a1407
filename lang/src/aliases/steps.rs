//! The code of a region with its notes as one list of steps, and the ways between them.

use std::collections::BTreeMap;

use pasc_vm::isa::Instruction;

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
    /// The step of each label.
    labels: BTreeMap<usize, usize>,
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
        Steps { all, labels }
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
        let Step::Code(instruction, _) = self.all[step] else {
            return None;
        };
        self.labels.get(&target(instruction)?).copied()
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
            for (index, step) in self.all.iter().enumerate().rev() {
                if !self.goes_on(index) {
                    live = RegisterSet::default();
                }
                if let Some(there) = self.target(index).and_then(|to| at_labels.get(&to)) {
                    live.add(*there);
                }
                match *step {
                    Step::Label => grew |= at_labels.insert(index, live) != Some(live),
                    Step::Note(Note::Reread(register) | Note::Owned(register, _)) => {
                        live.insert(register);
                    }
                    Step::Note(Note::Resume {
                        collection, key, ..
                    }) => {
                        live.insert(collection);
                        live.insert(key);
                    }
                    Step::Note(_) => {}
                    Step::Code(instruction, _) => {
                        written(instruction)
                            .into_iter()
                            .for_each(|dst| live.remove(dst));
                        each_read(instruction, |register| live.insert(register));
                    }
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
            for step in &self.all[top..=end] {
                if let Step::Code(instruction, _) = step {
                    written(*instruction)
                        .into_iter()
                        .for_each(|dst| registers.insert(dst));
                }
            }
            (top, registers)
        };
        ends.into_iter().map(written_in).collect()
    }
}
