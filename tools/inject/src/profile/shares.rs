//! Steps and times as shares of handlers, functions, lines and opcodes.

use crate::profile::count::{At, Step};
use pasc_vm::Program;
use pasc_vm::instructions::{Instruction, Word};
use pasc_vm::natives::Native;
use pasc_vm::program::Region;
use std::collections::{BTreeMap, HashMap};

/// Where something is executed.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Place {
    /// An instruction.
    Code {
        /// The index of the handler that it is executed for.
        handler: usize,
        /// The index of the function that it stands in, if it stands in one.
        function: Option<usize>,
        /// The first byte of its source, nothing if there is no source.
        source: Option<u32>,
        /// The name of the file and the number of the line.
        line: Option<(String, u32)>,
        opcode: &'static str,
        /// The native function that it calls.
        native: Option<Native>,
    },
    /// The machine around the instructions.
    Machine(&'static str),
}

/// What a place takes.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub(crate) struct Share {
    /// Executed instructions, of all lanes.
    pub(crate) instructions: u64,
    pub(crate) nanos: u64,
}

impl std::ops::AddAssign for Share {
    fn add_assign(&mut self, other: Share) {
        self.instructions += other.instructions;
        self.nanos += other.nanos;
    }
}

/// All shares, and what they come to.
pub(crate) struct Shares {
    pub(crate) places: BTreeMap<Place, Share>,
    pub(crate) total: Share,
}

/// Adds up what each input takes. Places are looked up at the end, once for each instruction.
pub(crate) struct Adding<'p> {
    program: &'p Program,
    /// By the handler for which something runs, and where.
    steps: HashMap<(usize, At), Share>,
    total: Share,
}

impl<'p> Adding<'p> {
    pub(crate) fn new(program: &'p Program) -> Adding<'p> {
        Adding {
            program,
            steps: HashMap::new(),
            total: Share::default(),
        }
    }

    /// Shares out the time of an input among its steps. No nanosecond is lost.
    pub(crate) fn add(&mut self, steps: &[Step], nanos: u64) {
        let all: u64 = steps.iter().map(|step| step.weight).sum();
        let (mut weight, mut given) = (0, 0);
        for step in steps {
            weight += step.weight;
            let due = u128::from(nanos) * u128::from(weight) / u128::from(all.max(1));
            // It is at most the time of the input.
            let due = due as u64;
            let share = Share {
                instructions: match step.at {
                    At::Instruction(_) => step.visits,
                    At::Phase(_) => 0,
                },
                nanos: due - given,
            };
            given = due;
            *self.steps.entry((step.handler, step.at)).or_default() += share;
            self.total += share;
        }
    }

    pub(crate) fn finish(self) -> Shares {
        let mut places = BTreeMap::new();
        for ((handler, at), share) in self.steps {
            *places.entry(place(self.program, handler, at)).or_default() += share;
        }
        Shares {
            places,
            total: self.total,
        }
    }
}

impl Shares {
    /// The shares by something that places have, the greatest time first.
    pub(crate) fn by<K: Ord + Clone>(&self, key: impl Fn(&Place) -> K) -> Vec<(K, Share)> {
        let mut sums: BTreeMap<K, Share> = BTreeMap::new();
        for (place, share) in &self.places {
            *sums.entry(key(place)).or_default() += *share;
        }
        let mut sums: Vec<(K, Share)> = sums.into_iter().collect();
        sums.sort_by_key(|(_, share)| std::cmp::Reverse((share.nanos, share.instructions)));
        sums
    }
}

fn within(region: Region, position: u32) -> bool {
    (region.start.0..region.end.0).contains(&position)
}

/// The place of a step that runs for a handler.
fn place(program: &Program, handler: usize, at: At) -> Place {
    let position = match at {
        At::Phase(name) => return Place::Machine(name),
        At::Instruction(position) => position,
    };
    let mut functions = program.functions.iter();
    let source = program.debug.span_at(position).map(|span| span.0);
    let word = program.code.get(position as usize).copied().unwrap_or(0);
    let instruction = Instruction::decode(Word(word));
    Place::Code {
        handler,
        function: functions.position(|function| within(function.region, position)),
        source,
        line: source.map(|byte| {
            let line = program.debug.line_and_column(byte).0;
            (program.debug.file_at(byte).to_owned(), line)
        }),
        opcode: instruction.map_or("?", |found| found.mnemonic()),
        native: match instruction {
            Some(Instruction::Native { which, .. }) => Native::from_number(which.0),
            _ => None,
        },
    }
}
