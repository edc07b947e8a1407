//! Finds the values in the registers of a guard, a handler's body or a function.
//!
//! The compiler reuses registers, and one new variable shifts the numbers of all later ones. So a listing shows *values* instead. A
//! value consists of writes to one register and the reads that they reach; two writes that reach the same read belong to the same value.

use pasc_vm::Program;
use pasc_vm::instructions::{Instruction, Kind, OperandValue, REGISTERS, Reg, Word};
use pasc_vm::natives::Native;
use pasc_vm::program::{Function, Region};
use std::collections::BTreeMap;
use std::ops::Range;

/// The functions of a program, by the position of their code.
pub(super) type Functions<'p> = BTreeMap<u32, &'p Function>;

/// An instruction, with indices into [`Flow::values`] in place of its registers.
pub(super) struct Line {
    pub(super) position: u32,
    pub(super) instruction: Instruction,
    /// In the order of the operands.
    pub(super) reads: Vec<usize>,
    pub(super) writes: Option<usize>,
    /// The line that it can jump to.
    pub(super) target: Option<usize>,
}

pub(super) struct Value {
    pub(super) register: Reg,
    /// The first and last time at which its register must hold it. Line `n` reads at time `2n` and writes at `2n + 1`.
    pub(super) start: usize,
    pub(super) end: usize,
    pub(super) writers: Vec<usize>,
    pub(super) readers: Vec<usize>,
    pub(super) is_parameter: bool,
    /// Some path reads it without having written it. The verifier rejects such code.
    pub(super) is_unset: bool,
}

pub(super) struct Flow {
    pub(super) lines: Vec<Line>,
    pub(super) values: Vec<Value>,
}

impl Flow {
    pub(super) fn new(
        program: &Program,
        functions: &Functions,
        region: Region,
        parameters: usize,
    ) -> Flow {
        let mut lines = decode(program, functions, region);
        let blocks = blocks(&lines);
        let mut values = Values::default();
        let entries = Vec::from_iter(blocks.iter().map(|block| {
            let live = (0..REGISTERS).filter(|register| block.live.has(*register));
            Vec::from_iter(
                live.map(|register| (register, values.add(register, 2 * block.lines.start))),
            )
        }));
        for (register, value) in entries.first().into_iter().flatten() {
            values.parts[*value].is_parameter = *register < parameters;
            values.parts[*value].is_unset = *register >= parameters;
        }
        for (block, entry) in blocks.iter().zip(&entries) {
            values.held.clear();
            values.held.extend(entry.iter().copied());
            for index in block.lines.clone() {
                values.step(index, &mut lines[index]);
            }
            let time = 2 * block.lines.end - 1;
            for edge in &block.edges {
                for (register, next) in &entries[edge.block] {
                    let value = values.read(*register, time);
                    values.parts[*next].is_unset |= *register >= edge.kept_registers;
                    values.unite(value, *next);
                }
            }
        }
        values.finish(lines)
    }
}

/// The lines of a region, still with the numbers of registers in place of values.
fn decode(program: &Program, functions: &Functions, region: Region) -> Vec<Line> {
    let mut lines = Vec::new();
    let mut position = region.start.0;
    while position < region.end.0
        && let Some(word) = program.code.get(position as usize)
    {
        let instruction = Instruction::decode(Word(*word));
        lines.extend(instruction.map(|instruction| line(functions, position, instruction)));
        // A signature follows the last instruction of a block.
        let ends_block =
            instruction.is_some_and(|instruction| instruction.opcode().kind() == Kind::End);
        position += 1 + u32::from(ends_block);
    }
    let positions = Vec::from_iter(lines.iter().map(|line| line.position as usize));
    for line in &mut lines {
        line.target = line
            .target
            .and_then(|position| positions.binary_search(&position).ok());
    }
    lines
}

fn line(functions: &Functions, position: u32, instruction: Instruction) -> Line {
    let mut line = Line {
        position,
        instruction,
        reads: Vec::new(),
        writes: None,
        target: None,
    };
    if let Instruction::Call {
        base,
        arguments,
        to,
    } = instruction
    {
        let base = usize::from(base.0);
        line.reads
            .extend(base..REGISTERS.min(base + usize::from(arguments.0)));
        line.writes = functions
            .get(&to.0)
            .and_then(|function| function.result)
            .map(|_| base);
        return line;
    }
    for operand in instruction.operands() {
        match operand.value {
            OperandValue::Reg(register) if operand.name == "dst" => {
                line.writes = Some(register.0.into())
            }
            OperandValue::Reg(register) => line.reads.push(register.0.into()),
            OperandValue::Target(target) => line.target = Some(target.0 as usize),
            OperandValue::Native(which) => {
                let native = Native::from_number(which.0);
                line.reads
                    .truncate(native.map_or(usize::MAX, |native| native.arguments().len()));
            }
            _ => {}
        }
    }
    line
}

#[derive(Clone, Copy, PartialEq, Eq, Default)]
struct RegisterSet([u64; REGISTERS / 64]);

impl RegisterSet {
    fn has(self, register: usize) -> bool {
        self.0[register / 64] >> (register % 64) & 1 == 1
    }

    fn set(&mut self, register: usize, is_member: bool) {
        let word = &mut self.0[register / 64];
        *word = *word & !(1 << (register % 64)) | u64::from(is_member) << (register % 64);
    }

    fn union(self, other: RegisterSet) -> RegisterSet {
        RegisterSet(std::array::from_fn(|index| self.0[index] | other.0[index]))
    }
}

struct Block {
    lines: Range<usize>,
    edges: Vec<Edge>,
    /// The registers whose contents at its start can still be read.
    live: RegisterSet,
}

struct Edge {
    block: usize,
    /// How many registers keep their contents on the way.
    kept_registers: usize,
}

fn blocks(lines: &[Line]) -> Vec<Block> {
    let ends = lines
        .iter()
        .zip(1..)
        .filter(|(line, _)| line.instruction.opcode().kind() == Kind::End);
    let targets = lines.iter().filter_map(|line| line.target);
    let mut borders = Vec::from_iter(
        ends.map(|(_, next)| next)
            .chain(targets)
            .chain([0, lines.len()]),
    );
    borders.sort_unstable();
    borders.dedup();
    let edge = |line: usize, kept_registers| {
        let block = borders
            .binary_search(&line)
            .ok()
            .filter(|_| line < lines.len())?;
        Some(Edge {
            block,
            kept_registers,
        })
    };
    let mut blocks = Vec::from_iter(borders.windows(2).map(|pair| {
        use Instruction as I;
        let last = &lines[pair[1] - 1];
        let jump = last.target.and_then(|target| match last.instruction {
            I::Attempt { registers, .. } => edge(target, registers.0.into()),
            _ => edge(target, REGISTERS),
        });
        let next = match last.instruction {
            I::Jump { .. }
            | I::Undo {}
            | I::Halt {}
            | I::Result { .. }
            | I::Leave {}
            | I::Return { .. } => None,
            I::Call { base, .. } => edge(
                pair[1],
                usize::from(base.0) + usize::from(last.writes.is_some()),
            ),
            _ => edge(pair[1], REGISTERS),
        };
        Block {
            lines: pair[0]..pair[1],
            edges: jump.into_iter().chain(next).collect(),
            live: RegisterSet::default(),
        }
    }));
    // The sets only grow. Each pass carries them across one more level of nested loops.
    while update_live_registers(&mut blocks, lines) {}
    blocks
}

/// Returns whether any set changed.
fn update_live_registers(blocks: &mut [Block], lines: &[Line]) -> bool {
    let mut has_changed = false;
    for index in (0..blocks.len()).rev() {
        let after = blocks[index]
            .edges
            .iter()
            .map(|edge| blocks[edge.block].live);
        let mut live = after.fold(RegisterSet::default(), RegisterSet::union);
        for line in lines[blocks[index].lines.clone()].iter().rev() {
            if let Some(register) = line.writes {
                live.set(register, false);
            }
            for register in &line.reads {
                live.set(*register, true);
            }
        }
        has_changed |= live != blocks[index].live;
        blocks[index].live = live;
    }
    has_changed
}

/// The parts of values, one for each write and for each live register of a block, in a union-find structure.
#[derive(Default)]
struct Values {
    parts: Vec<Value>,
    /// For each part, itself or an earlier part of the same value.
    parents: Vec<usize>,
    /// The part in each register, at the current line.
    held: BTreeMap<usize, usize>,
}

impl Values {
    fn add(&mut self, register: usize, time: usize) -> usize {
        self.parents.push(self.parts.len());
        self.parts.push(Value {
            register: Reg(register as u8),
            start: time,
            end: time,
            writers: Vec::new(),
            readers: Vec::new(),
            is_parameter: false,
            is_unset: false,
        });
        self.parts.len() - 1
    }

    /// A register that is read is live at the start of its block, or has been written since.
    fn read(&mut self, register: usize, time: usize) -> usize {
        let part = self.held[&register];
        self.parts[part].end = time;
        part
    }

    fn step(&mut self, index: usize, line: &mut Line) {
        for read in &mut line.reads {
            *read = self.read(*read, 2 * index);
        }
        if let Some(written) = &mut line.writes {
            let part = self.add(*written, 2 * index + 1);
            self.held.insert(*written, part);
            *written = part;
        }
    }

    fn root(&mut self, mut part: usize) -> usize {
        while self.parents[part] != part {
            self.parents[part] = self.parents[self.parents[part]];
            part = self.parents[part];
        }
        part
    }

    fn unite(&mut self, left: usize, right: usize) {
        let left = self.root(left);
        let right = self.root(right);
        self.parents[left.max(right)] = left.min(right);
    }

    fn finish(self, mut lines: Vec<Line>) -> Flow {
        let mut values: Vec<Value> = Vec::new();
        let mut indices: Vec<usize> = Vec::new();
        for (part, parent) in self.parts.into_iter().zip(self.parents) {
            let Some(&index) = indices.get(parent) else {
                indices.push(values.len());
                values.push(part);
                continue;
            };
            indices.push(index);
            let value = &mut values[index];
            value.start = value.start.min(part.start);
            value.end = value.end.max(part.end);
            value.is_parameter |= part.is_parameter;
            value.is_unset |= part.is_unset;
        }
        for (index, line) in lines.iter_mut().enumerate() {
            for read in &mut line.reads {
                *read = indices[*read];
                values[*read].readers.push(index);
            }
            if let Some(written) = &mut line.writes {
                *written = indices[*written];
                values[*written].writers.push(index);
            }
        }
        Flow { lines, values }
    }
}
