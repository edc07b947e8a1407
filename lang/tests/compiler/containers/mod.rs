//! Lists against `VecDeque`, and ordered maps against `BTreeMap`, on seeded operations.
//!
//! The mix of operations changes with every batch, so that the containers grow large, shrink to nothing and drift to either
//! side. Every seed runs twice on one process, and the second run must not need more memory.

mod growth;

use pasc_lang::SourceFile;
use pasc_vm::frame::{self, Frame, Header};
use pasc_vm::process::{Handled, Hardened, Input, Options, Process};
use pasc_vm::seeded::SplitMix64;
use pasc_vm::{Program, Value, wire};
use std::collections::{BTreeMap, VecDeque};

const SEEDS: u64 = 6;
const BATCHES: usize = 30;

type Step = [i64; 3];

struct Machine {
    program: Program,
    process: Process<Hardened>,
    inputs: u64,
}

impl Machine {
    fn new() -> Machine {
        let source = SourceFile::new("program.pasc", include_str!("program.pasc"));
        let program = pasc_lang::compile(&source).unwrap().program;
        let process = Process::start(&program, &Options::reproducible("p")).unwrap();
        Machine {
            program,
            process,
            inputs: 0,
        }
    }

    fn run(&mut self, message: &str, steps: &[Step], local: bool) -> Vec<i64> {
        let types = &self.program.types;
        let record = |name| {
            self.program
                .message_record(self.program.find_message(name).unwrap())
                .unwrap()
        };
        let steps = steps
            .iter()
            .map(|step| Value::Record(step.map(Value::Int).into()));
        let value = Value::Record(vec![Value::List(steps.collect()), Value::Bool(local)]);
        let mut body = Vec::new();
        wire::encode_value(types, record(message), &value, &mut body).unwrap();
        self.inputs += 1;
        let header = Header {
            fingerprint: types.fingerprint(record(message)),
            incarnation: 0,
            number: self.inputs,
            sender: b"test",
            destination: b"p",
        };
        let frame = frame::build(&header, &body).unwrap();
        let handled = self.process.handle(&Input::new(self.inputs, 0, &frame));
        let Ok(Handled::Done { mut outputs, .. }) = handled else {
            panic!("{handled:?}")
        };
        let body = Frame::parse(outputs.next().unwrap()).unwrap().body;
        let numbers = body[4..].as_chunks::<8>().0.iter();
        numbers.map(|bytes| i64::from_le_bytes(*bytes)).collect()
    }
}

/// A container of the standard library, which draws a step of some kind and applies it.
trait Model: Default {
    /// How often each kind may be drawn at the most.
    const WEIGHTS: &[u64];
    /// The step that empties the container.
    const CLEAR: Step;

    fn step(&mut self, kind: i64, random: &mut SplitMix64, out: &mut Vec<i64>) -> Option<Step>;
    fn content(&self) -> Vec<i64>;
}

impl Model for VecDeque<i64> {
    const WEIGHTS: &[u64] = &[1500, 1500, 900, 900, 30, 30, 100, 100, 1, 4, 1];
    const CLEAR: Step = [10, 0, 0];

    fn step(&mut self, kind: i64, random: &mut SplitMix64, out: &mut Vec<i64>) -> Option<Step> {
        let length = self.len() as u64;
        let (mut a, mut b) = (random.below(1000) as i64, random.below(length + 1) as usize);
        match kind {
            0 => self.push_back(a),
            1 => self.push_front(a),
            2 => out.extend(self.pop_back()),
            3 => out.extend(self.pop_front()),
            4 => self.insert(b, a),
            5 => out.push(self.remove(b)?),
            6 => out.push(*self.get(b)?),
            7 => *self.get_mut(b)? = a,
            8 => self.truncate(b),
            _ => {
                let from = random.below(b as u64 + 1) as usize;
                (a, b) = (from as i64, b.min(from + 700));
                let part: Vec<i64> = self.range(from..b).copied().collect();
                if kind == 10 {
                    self.clear();
                }
                self.extend(part);
            }
        }
        Some([kind, a, b as i64])
    }

    fn content(&self) -> Vec<i64> {
        self.iter().copied().collect()
    }
}

impl Model for BTreeMap<i64, i64> {
    const WEIGHTS: &[u64] = &[2000, 1200, 100, 100, 100, 20, 20, 20, 20, 6, 10, 1];
    const CLEAR: Step = [11, i64::MAX, 0];

    fn step(&mut self, kind: i64, random: &mut SplitMix64, out: &mut Vec<i64>) -> Option<Step> {
        let mut a = random.below(6000) as i64 - 10;
        let b = (a + random.below(200) as i64 - 20).max(0);
        let keys = |from: i64, to: i64| self.range(from..to.max(from)).map(|(key, _)| *key);
        match kind {
            0 => drop(self.insert(a, b)),
            1 => {
                // Mostly a key that is there, often the first.
                let near = if random.below(3) == 0 { i64::MIN } else { a };
                a = keys(near, i64::MAX)
                    .next()
                    .filter(|_| random.below(8) != 0)
                    .unwrap_or(a);
                out.push(self.remove(&a).is_some().into());
            }
            2 => out.push(*self.get(&a).unwrap_or(&-1)),
            3 => out.push(keys(i64::MIN, a).count() as i64),
            4 => {
                a = random.below(self.len() as u64 + 2) as i64 - 1;
                out.push(*self.keys().nth(a as usize).unwrap_or(&-1));
            }
            5 => {
                let ends = [self.keys().next(), self.keys().next_back()];
                out.extend(ends.map(|key| *key.unwrap_or(&-1)));
                out.push(self.len() as i64);
            }
            6 | 10 => out.extend(keys(a, b)),
            7 => out.extend(keys(a + 1, b + 1).rev()),
            8 => out.extend(keys(a, i64::MAX).skip(b as usize % 7).take(5)),
            9 => self.retain(|key, _| *key <= a || *key >= b),
            _ => *self = self.split_off(&a),
        }
        Some([kind, a, b])
    }

    fn content(&self) -> Vec<i64> {
        self.iter()
            .flat_map(|(key, value)| [*key, *value])
            .collect()
    }
}

/// Runs the batches of a seed, and empties the container. Gives the greatest number of words that it held.
fn compare<M: Model>(machine: &mut Machine, message: &str, seed: u64) -> usize {
    let (mut model, mut random, mut most) = (M::default(), SplitMix64(seed), 0);
    for batch in 0..BATCHES {
        let weight = |most: &u64| random.below(most + 1) * random.below(2);
        let weights: Vec<u64> = M::WEIGHTS.iter().map(weight).collect();
        let kinds = (0..)
            .zip(weights)
            .flat_map(|(kind, weight)| vec![kind; weight as usize]);
        let kinds: Vec<i64> = kinds.chain([0, 1, 2, 3]).collect();
        let (mut steps, mut expected) = (Vec::new(), Vec::new());
        for _ in 0..random.below(kinds.len() as u64) {
            steps.extend(model.step(random.pick(&kinds), &mut random, &mut expected));
        }
        most = most.max(model.content().len());
        expected.extend(model.content());
        let found = machine.run(message, &steps, random.below(4) == 0);
        assert!(found == expected, "{message}, seed {seed}, batch {batch}");
    }
    assert!(machine.run(message, &[M::CLEAR], false).is_empty());
    most
}

fn compare_seeds<M: Model>(message: &str) {
    let mut most = 0;
    for seed in 0..SEEDS {
        let mut machine = Machine::new();
        let sizes = [(); 2].map(|()| {
            most = most.max(compare::<M>(&mut machine, message, seed));
            machine.process.snapshot().unwrap().len()
        });
        // A block that was allocated and never written counts only once it is reused.
        assert!(
            sizes[1] <= sizes[0] + 4096,
            "{message}, seed {seed} leaks: {sizes:?}"
        );
    }
    assert!(most > 2000, "{message} stayed small: {most}");
}

#[test]
fn lists_of_numbers_do_what_a_deque_does() {
    compare_seeds::<VecDeque<i64>>("OnNumbers");
}

#[test]
#[ignore = "second tier: slow"]
fn lists_of_records_with_text_do_what_a_deque_does() {
    compare_seeds::<VecDeque<i64>>("OnItems");
}

#[test]
fn ordered_maps_do_what_a_b_tree_does() {
    compare_seeds::<BTreeMap<i64, i64>>("OnMap");
}
