//! How faults are drawn.
//!
//! In: the run without a fault, and what is asked for. Out: for each number a fault, the same for the
//! same seed, whatever others are drawn.

use super::fault::{DIRECTION, FLAGS, Fault, Place};
use super::reference::{Constant, Read, Steps};
use crate::native::error::NativeError;
use crate::native::settings::{INTERPRETER, NEARBY, Only, Part};
use crate::native::tracer::code::Code;
use crate::native::tracer::tracee::GENERAL;
use crate::native::tracer::vector::Vector;
use pasc_vm::seeded::SplitMix64;
use std::collections::BTreeSet;

/// Where the functions of the interpreter are.
const INTERPRETED: &[&str] = &[
    "lane::exec::",
    "gate::threaded::",
    "gate::portable::",
    "gate::lockstep::",
];
/// How many instructions a jump within [`NEARBY`] skips or repeats at most. That spans both lanes of a few bytecodes.
const REACH: u64 = 128;

/// The instructions, reads and flags from which the faults of one part are drawn.
pub(crate) struct Candidates<'r> {
    part: &'r Part,
    reference: &'r [Steps],
    /// Inputs and steps.
    steps: Vec<(u32, u32)>,
    /// Inputs and reads of memory.
    reads: Vec<(u32, Read)>,
    /// The same of what nothing can write; none unless it is drawn.
    constants: Vec<(u32, Constant)>,
    /// The addresses that jumps go to, in order.
    targets: Vec<u64>,
    flags: Vec<(u32, (u32, u16))>,
    bases: Vec<(u32, (u32, Place))>,
    /// For each address of an instruction how many bytes it takes.
    lengths: std::collections::HashMap<u64, u16>,
}

impl<'r> Candidates<'r> {
    /// `phases` are the names of the phases of a message.
    pub(crate) fn new(
        part: &'r Part,
        reference: &'r [Steps],
        code: &mut Code,
        phases: &[&str],
    ) -> Result<Candidates<'r>, NativeError> {
        let scope = Scope::new(part.within.as_deref(), reference, code, phases)?;
        let inputs = || reference.iter().zip(0..);
        let in_scope = |steps: &Steps, step: u32| scope.holds(steps, step);
        let steps: Vec<(u32, u32)> = inputs()
            .flat_map(|(steps, input)| {
                let all =
                    (0..steps.addresses.len() as u32).filter(move |step| in_scope(steps, *step));
                all.map(move |step| (input, step))
            })
            .collect();
        let address =
            |(input, step): &(u32, u32)| reference[*input as usize].addresses[*step as usize];
        let executed: BTreeSet<u64> = steps.iter().map(address).collect();
        let lengths = executed.iter().map(|at| (*at, code.length(*at)));
        let lengths = lengths.collect();
        let draws_direction = part.only == Some(Only::Direction);
        let is_wanted = |flag: u16| !draws_direction || flag == DIRECTION;
        let candidates = Candidates {
            part,
            reference,
            steps,
            reads: gather(
                inputs(),
                |steps| &steps.reads,
                |steps, read| in_scope(steps, read.step),
            ),
            constants: gather(
                inputs(),
                |steps| &steps.constants,
                |steps, constant| {
                    let is_wanted = match part.only {
                        Some(Only::Constants) => true,
                        Some(Only::Functions) => code.holds(constant.word),
                        _ => false,
                    };
                    is_wanted && in_scope(steps, constant.read.step)
                },
            ),
            targets: executed.into_iter().filter(|at| code.is_own(*at)).collect(),
            flags: gather(
                inputs(),
                |steps| &steps.flags,
                |steps, flag| in_scope(steps, flag.0) && is_wanted(flag.1),
            ),
            bases: gather(
                inputs(),
                |steps| &steps.bases,
                |steps, base| in_scope(steps, base.0),
            ),
            lengths,
        };
        match candidates.fewest() {
            0 => Err(NativeError::NoFault(format!(
                "the reference run has no {} to inject faults into{}",
                part.only.map_or("instructions", Only::label),
                part.within
                    .iter()
                    .map(|name| format!(" in `{name}`"))
                    .collect::<String>()
            ))),
            _ => Ok(candidates),
        }
    }

    /// The length of the shortest list that the part draws from.
    fn fewest(&self) -> usize {
        match self.part.only {
            None => self
                .reads
                .len()
                .min(self.steps.len())
                .min(self.targets.len()),
            Some(Only::Registers | Only::Code) => self.steps.len(),
            Some(Only::Memory) => self.reads.len(),
            Some(Only::Constants | Only::Functions) => self.constants.len(),
            Some(Only::Jumps) => self.targets.len().min(self.steps.len()),
            Some(Only::Bases) => self.bases.len(),
            Some(Only::Flags | Only::Direction) => self.flags.len(),
        }
    }

    /// The instructions from which is drawn.
    pub(crate) fn steps(&self) -> u64 {
        self.steps.len() as u64
    }

    /// The reads of memory, or of constants, from which is drawn.
    pub(crate) fn reads(&self) -> u64 {
        match self.part.only {
            Some(Only::Constants | Only::Functions) => self.constants.len() as u64,
            _ => self.reads.len() as u64,
        }
    }

    /// All faults of the part, in the order of the run. There are no more flags than are read: each is
    /// then taken once.
    pub(crate) fn faults(&self) -> Vec<Fault> {
        let flags = self.flags.len() as u64;
        let mut faults: Vec<Fault> =
            if matches!(self.part.only, Some(Only::Flags | Only::Direction))
                && self.part.samples >= flags
            {
                self.flags.iter().map(|flag| of_flag(*flag)).collect()
            } else {
                (0..self.part.samples)
                    .map(|number| self.fault(number))
                    .collect()
            };
        faults.sort();
        faults
    }

    fn fault(&self, number: u64) -> Fault {
        let start = SplitMix64(self.part.seed).word();
        let draw = &mut SplitMix64(start ^ number.wrapping_mul(0xd6e8_feb8_6659_fd93));
        let only = self.part.only.unwrap_or_else(|| draw.pick(&Only::MIXED));
        // The order of the draws is part of what a seed means.
        let ((place, bit), (input, step)) = match only {
            Only::Registers => (register(draw), draw.pick(&self.steps)),
            Only::Memory => {
                let (input, read) = draw.pick(&self.reads);
                return in_word(input, read, Place::Memory(read.address), draw);
            }
            Only::Constants | Only::Functions => {
                let (input, Constant { read, .. }) = draw.pick(&self.constants);
                return in_word(input, read, Place::Constant(read.address), draw);
            }
            Only::Jumps if self.part.within.as_deref() == Some(NEARBY) => {
                let (input, step) = draw.pick(&self.steps);
                let run = &self.reference[input as usize].addresses;
                let to = (u64::from(step) + draw.scaled(2 * REACH + 1)).saturating_sub(REACH);
                (
                    (Place::Jump(run[(to as usize).min(run.len() - 1)]), 0),
                    (input, step),
                )
            }
            Only::Jumps => {
                let place = Place::Jump(draw.pick(&self.targets));
                ((place, 0), draw.pick(&self.steps))
            }
            Only::Bases => {
                let (input, (step, place)) = draw.pick(&self.bases);
                ((place, 0), (input, step))
            }
            Only::Flags | Only::Direction => return of_flag(draw.pick(&self.flags)),
            Only::Code => {
                let (input, step) = draw.pick(&self.steps);
                let address = self.reference[input as usize].addresses[step as usize];
                let bytes = self.lengths.get(&address).map_or(1, |bytes| *bytes).max(1);
                let bit = draw.scaled(8 * u64::from(bytes)) as u16;
                ((Place::Code(address), bit), (input, step))
            }
        };
        Fault {
            input,
            step,
            place,
            bit,
        }
    }
}

/// Flips one of the bits that are read, at any time between the last write and the read.
fn in_word(input: u32, read: Read, place: Place, draw: &mut SplitMix64) -> Fault {
    let step = read.since + draw.scaled(u64::from(read.step - read.since) + 1) as u32;
    let bytes: Vec<u16> = (0..8).filter(|byte| read.mask >> byte & 1 == 1).collect();
    let bit = 8 * draw.pick(&bytes) + draw.scaled(8) as u16;
    Fault {
        input,
        step,
        place,
        bit,
    }
}

/// What of each input is in the scope.
fn gather<'r, T: Copy + 'r>(
    inputs: impl Iterator<Item = (&'r Steps, u32)>,
    list: impl Fn(&'r Steps) -> &'r Vec<T>,
    holds: impl Fn(&Steps, &T) -> bool,
) -> Vec<(u32, T)> {
    let mut found = Vec::new();
    for (steps, input) in inputs {
        let inside = list(steps).iter().filter(|item| holds(steps, item));
        found.extend(inside.map(|item| (input, *item)));
    }
    found
}

fn of_flag((input, (step, flag)): (u32, (u32, u16))) -> Fault {
    Fault {
        input,
        step,
        place: Place::Flags,
        bit: flag,
    }
}

/// Seven of ten in a general register, one each in the flags, the instruction pointer and a vector
/// register.
fn register(draw: &mut SplitMix64) -> (Place, u16) {
    match draw.scaled(10) {
        0..7 => {
            let register = draw.scaled(GENERAL.len() as u64) as u8;
            (Place::General(register), draw.scaled(64) as u16)
        }
        7 => (Place::Flags, draw.pick(&FLAGS)),
        8 => (Place::Pointer, draw.scaled(64) as u16),
        _ => {
            let vector = Vector(draw.scaled(u64::from(Vector::ALL)) as u8);
            let bit = draw.scaled(u64::from(vector.bits())) as u16;
            (Place::Vector(vector), bit)
        }
    }
}

/// Which steps are drawn from.
enum Scope {
    All,
    /// The steps of one phase, by its number, 1 for the first.
    Phase(u8),
    /// The steps at these addresses.
    At(BTreeSet<u64>),
}

impl Scope {
    fn new(
        name: Option<&str>,
        reference: &[Steps],
        code: &Code,
        phases: &[&str],
    ) -> Result<Scope, NativeError> {
        let Some(name) = name.filter(|name| *name != NEARBY) else {
            return Ok(Scope::All);
        };
        let inside = |parts: &[&str]| -> BTreeSet<u64> {
            let executed = reference.iter().flat_map(|steps| &steps.addresses).copied();
            let executed: BTreeSet<u64> = executed.collect();
            let of_part = |at: &u64| parts.iter().any(|part| code.function(*at).contains(part));
            executed.into_iter().filter(of_part).collect()
        };
        if name == INTERPRETER {
            return Ok(Scope::At(inside(INTERPRETED)));
        }
        let Some(place) = phases.iter().position(|phase| *phase == name) else {
            let found = match name.contains("::") {
                true => inside(&[name]),
                false => BTreeSet::new(),
            };
            if !found.is_empty() {
                return Ok(Scope::At(found));
            }
            return Err(NativeError::NoFault(format!(
                "no phase or executed function is called `{name}`; `--within` takes {INTERPRETER}, {NEARBY}, a function such \
                 as `map::insert`, or one of {}",
                phases.join(", ")
            )));
        };
        let begun = reference
            .iter()
            .filter_map(|steps| steps.phases.last())
            .max();
        if usize::from(*begun.unwrap_or(&0)) != phases.len() {
            return Err(NativeError::NoFault(
                "the phases of this binary cannot be found; use a release build, and a trace with a message \
                 that the program handles"
                    .to_owned(),
            ));
        }
        Ok(Scope::Phase(place as u8 + 1))
    }

    fn holds(&self, steps: &Steps, step: u32) -> bool {
        match self {
            Scope::All => true,
            Scope::Phase(phase) => steps.phases[step as usize] == *phase,
            Scope::At(addresses) => addresses.contains(&steps.addresses[step as usize]),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::native::campaign::fault::parse;

    fn reference() -> Vec<Steps> {
        let steps = |count: u64| Steps {
            addresses: (0..count).map(|step| 0x1000 + step).collect(),
            phases: (0..count).map(|step| step as u8).collect(),
            reads: vec![Read {
                address: 0x40,
                mask: 0b0000_1100,
                since: 1,
                step: 2,
            }],
            constants: vec![Constant {
                read: Read {
                    address: 0x80,
                    mask: 1,
                    since: 0,
                    step: 3,
                },
                word: 0x1002,
            }],
            flags: vec![(3, 6)],
            bases: vec![(1, Place::Base(2)), (4, Place::BaseWord(0x48))],
            ..Steps::default()
        };
        vec![steps(5), steps(7)]
    }

    fn draw<'r>(part: &'r Part, reference: &'r [Steps]) -> Candidates<'r> {
        Candidates {
            part,
            reference,
            steps: (0..5)
                .map(|step| (0, step))
                .chain((0..7).map(|step| (1, step)))
                .collect(),
            reads: vec![(0, reference[0].reads[0]), (1, reference[1].reads[0])],
            constants: vec![
                (0, reference[0].constants[0]),
                (1, reference[1].constants[0]),
            ],
            targets: vec![0x1001, 0x1002],
            flags: vec![(0, (3, 6)), (1, (3, 6))],
            bases: vec![(0, (1, Place::Base(2))), (1, (4, Place::BaseWord(0x48)))],
            lengths: (0x1000..0x1007).map(|address| (address, 3)).collect(),
        }
    }

    #[test]
    fn a_fault_that_is_drawn_is_read_again_from_its_name() {
        let reference = reference();
        let mut kinds = BTreeSet::new();
        for only in std::iter::once(None).chain(Only::ALL.map(Some)) {
            let part = Part {
                only,
                within: None,
                samples: 500,
                seed: 3,
            };
            let faults = draw(&part, &reference).faults();
            assert_eq!(draw(&part, &reference).faults(), faults);
            for fault in faults {
                assert_eq!(parse(&fault.to_string()), Ok(fault));
                assert!((fault.step as usize) < reference[fault.input as usize].addresses.len());
                let beyond = matches!(fault.place, Place::Code(_) | Place::Constant(_));
                assert!(!beyond || only.is_some(), "{fault}");
                match fault.place {
                    Place::Memory(address) => {
                        assert!(address == 0x40 && (16..32).contains(&fault.bit));
                        assert!((1..3).contains(&fault.step));
                    }
                    Place::Jump(target) => assert!([0x1001, 0x1002].contains(&target)),
                    Place::Code(_) => assert!(fault.bit < 24),
                    Place::Constant(address) => {
                        assert!(address == 0x80 && fault.bit < 8 && fault.step < 4);
                    }
                    _ => {}
                }
                kinds.insert(fault.place.kind());
            }
        }
        assert_eq!(kinds.len(), 9);
    }

    #[test]
    fn each_flag_is_hit_once_if_there_are_no_more_than_asked_for() {
        let reference = reference();
        let part = |samples| Part {
            only: Some(Only::Flags),
            within: None,
            samples,
            seed: 0,
        };
        assert_eq!(draw(&part(1 << 40), &reference).faults().len(), 2);
        assert_eq!(draw(&part(1), &reference).faults().len(), 1);
    }

    #[test]
    fn a_phase_holds_its_own_steps_alone() {
        let reference = reference();
        let scope = Scope::Phase(3);
        let held: Vec<u32> = (0..7)
            .filter(|step| scope.holds(&reference[1], *step))
            .collect();
        assert_eq!(held, [3]);
        assert!(Scope::At([0x1002].into()).holds(&reference[0], 2));
        assert!(!Scope::At([0x1002].into()).holds(&reference[0], 3));
    }
}
