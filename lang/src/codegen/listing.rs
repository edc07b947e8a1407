//! Instructions and labels in the order in which they were made.
//!
//! In: what the code generator emits, region by region. Out: the assembled code, optimised, and the
//! word of the code for each position. A position counts labels and instructions until then.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use pasc_vm::assemble::{self, Assembler};
use pasc_vm::instructions::{Instruction, Kind, Target};
use pasc_vm::program::{CodeSpan, Region};
use pasc_vm::types::TypeTable;

use crate::optimise::{self, Flow, Item, Label, Source};

/// All code of a program.
#[derive(Debug, Default)]
pub(super) struct Listing {
    items: Vec<Item>,
    /// For each item, the inlined calls around it, the innermost first.
    calls: Vec<Rc<[Source]>>,
    /// The same for the next item.
    pub(super) open_calls: Rc<[Source]>,
    labels: u32,
    /// Where the regions start that are assembled as they were generated.
    unoptimised: BTreeSet<Target>,
}

impl Listing {
    /// A label that is not bound yet.
    pub(super) fn label(&mut self) -> Label {
        self.labels += 1;
        Label(self.labels - 1)
    }

    /// Binds the label here.
    pub(super) fn bind(&mut self, label: Label) {
        self.items.push(Item::Label(label));
        self.calls.push(self.open_calls.clone());
    }

    pub(super) fn emit(&mut self, instruction: Instruction, source: Source) {
        self.items.push(Item::Code(instruction, source));
        self.calls.push(self.open_calls.clone());
    }

    /// Takes out what was emitted from a position on.
    pub(super) fn truncate(&mut self, position: Target) {
        self.items.truncate(position.0 as usize);
        self.calls.truncate(position.0 as usize);
    }

    /// Keeps the optimiser away from the region that starts at a position.
    pub(super) fn leave_unoptimised(&mut self, start: Target) {
        self.unoptimised.insert(start);
    }

    /// What was emitted from a position on.
    pub(super) fn since(&self, position: Target) -> &[Item] {
        &self.items[position.0 as usize..]
    }

    /// The position of what comes next.
    pub(super) fn position(&self) -> Target {
        Target(self.items.len() as u32)
    }

    /// The region from `start` up to here.
    pub(super) fn region(&self, start: Target) -> Region {
        Region {
            start,
            end: self.position(),
        }
    }

    /// The code of the regions, which hold all that was emitted, in their order; `entries` are the
    /// labels of functions.
    pub(super) fn assemble(
        mut self,
        types: &TypeTable,
        regions: &[Region],
        entries: &[Label],
    ) -> Assembled {
        // Instructions are moved and merged, so each carries the number of its item in place of its source.
        let sources = (0..).zip(&mut self.items).map(|(number, item)| match item {
            Item::Code(_, source) => std::mem::replace(source, (number, number)),
            Item::Label(_) => (0, 0),
        });
        let sources: Vec<Source> = sources.collect();
        let mut assembler = Assembler::new();
        let calls: BTreeMap<Label, assemble::Label> = entries
            .iter()
            .map(|label| (*label, assembler.label()))
            .collect();
        let mut positions = vec![0; self.items.len() + 1];
        for region in regions {
            let items = &self.items[region.start.0 as usize..region.end.0 as usize];
            for item in items {
                if let Item::Label(label) = item
                    && let Some(label) = calls.get(label)
                {
                    assembler.bind(*label);
                }
            }
            let mut flow = Flow::new(items);
            if !self.unoptimised.contains(&region.start) {
                optimise::optimise(&mut flow, types);
            }
            emit(
                &mut assembler,
                &flow,
                &calls,
                region.start.0,
                &mut positions,
            );
            positions[region.end.0 as usize] = assembler.position().0;
        }
        let mut code = assembler.finish();
        code.spans = self.spans(&code.spans, &sources);
        Assembled { code, positions }
    }

    /// Turns the numbers of items into their sources and calls, as [`pasc_vm::program::Debug::spans`] has them.
    fn spans(&self, numbered: &[CodeSpan], sources: &[Source]) -> Vec<CodeSpan> {
        let (mut spans, mut last_source, mut last_calls) = (Vec::new(), None, &[][..]);
        for &CodeSpan {
            position,
            start: item,
            ..
        } in numbered
        {
            let (source, calls) = (&sources[item as usize], &*self.calls[item as usize]);
            let here = |&(start, end): &Source| CodeSpan {
                position,
                start,
                end,
            };
            if calls != last_calls {
                spans.extend([(0, 0)].iter().chain(calls).map(here));
            }
            if calls != last_calls || Some(source) != last_source {
                spans.push(here(source));
            }
            (last_source, last_calls) = (Some(source), calls);
        }
        spans
    }
}

/// Code with its positions.
#[derive(Debug)]
pub(super) struct Assembled {
    pub(super) code: assemble::Code,
    positions: Vec<u32>,
}

impl Assembled {
    /// The word at which stands what stood at a position, or what is left of what followed.
    pub(super) fn word(&self, position: u32) -> u32 {
        self.positions[position as usize]
    }

    pub(super) fn region(&self, region: Region) -> Region {
        Region {
            start: Target(self.word(region.start.0)),
            end: Target(self.word(region.end.0)),
        }
    }
}

/// Emits a region that begins at the position `start`.
fn emit(
    assembler: &mut Assembler,
    flow: &Flow,
    calls: &BTreeMap<Label, assemble::Label>,
    start: u32,
    positions: &mut [u32],
) {
    let labels: BTreeMap<usize, assemble::Label> = flow
        .targets()
        .into_iter()
        .map(|block| (block, assembler.label()))
        .collect();
    let mut next = start as usize;
    for (number, block) in flow.blocks() {
        if let Some(label) = labels.get(&number) {
            assembler.bind(*label);
        }
        for line in &block.lines {
            let word = assembler.position().0;
            let item = start as usize + line.item as usize;
            while next <= item {
                positions[next] = word;
                next += 1;
            }
            let label = match line.instruction {
                Instruction::Call { to, .. } => calls.get(&Label(to.0)),
                _ => optimise::target(line.instruction).and_then(|to| labels.get(&to)),
            };
            let instruction = match label {
                Some(label) => optimise::with_target(line.instruction, label.target()),
                None => line.instruction,
            };
            debug_assert!(
                instruction.opcode().kind() == Kind::Straight
                    || optimise::target(instruction).is_none()
                    || label.is_some()
            );
            assembler.emit(instruction, line.source);
        }
    }
    while next < positions.len() && next < start as usize + flow.items() {
        positions[next] = assembler.position().0;
        next += 1;
    }
}
