//! A process in its mode: on the shipped machine, or on the probed one that is open to faults.

use crate::config::ModeName;
use pasc_host::machine::{self as shipped, Restoring};
use pasc_vm::process::{Input, Options};
use pasc_vm::record::snapshot_of;
use pasc_vm::recovery::RecoverError;
use pasc_vm::verify::Verified;
use pasc_vm_probed as probed;
use pasc_vm_probed::probe::{Judged, Machine};

/// How a message ended.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum End {
    /// A handler ran.
    Done,
    /// No handler took it.
    Unhandled,
    /// It was not acceptable: the code.
    Refused(String),
    /// The handler failed: code and place, for people.
    Error(String),
    /// Corruption was detected, or the machine crashed or hung: which.
    Stopped(String),
}

impl From<shipped::End> for End {
    fn from(end: shipped::End) -> End {
        match end {
            shipped::End::Done => End::Done,
            shipped::End::Unhandled => End::Unhandled,
            shipped::End::Refused(refusal) => End::Refused(refusal.code().to_string()),
            shipped::End::Failed(error) => End::Error(error.to_string()),
            shipped::End::Stopped(why) => End::Stopped(why),
        }
    }
}

/// Rebuilds a process from a snapshot and the records after it.
pub(crate) fn recover(
    mode: ModeName,
    program: Verified,
    options: &Options,
    snapshot: &[u8],
    records: &[Vec<u8>],
) -> Result<shipped::Machine, RecoverError> {
    let mut restoring = Restoring::of_verified(mode, program, options, snapshot)?;
    for record in records {
        restoring.replay(record)?;
    }
    restoring.finish()
}

/// A process of the probed machine.
#[expect(clippy::large_enum_variant, reason = "the larger one is the usual one")]
pub(crate) enum Probed {
    Plain(Machine<probed::process::Plain>),
    Hardened(Machine<probed::process::Hardened>),
}

macro_rules! each {
    ($probed:expr, $machine:ident => $with:expr) => {
        match $probed {
            Probed::Plain($machine) => $with,
            Probed::Hardened($machine) => $with,
        }
    };
}

impl Probed {
    /// Starts a machine. What its state is does not matter: it is loaded.
    pub(crate) fn start(
        mode: ModeName,
        program: &probed::Program,
        options: &probed::process::Options,
    ) -> Option<Probed> {
        Some(match mode {
            ModeName::Plain => Probed::Plain(Machine::start(program, options).ok()?),
            ModeName::Hardened => Probed::Hardened(Machine::start(program, options).ok()?),
        })
    }

    /// Gives each copy its words.
    pub(crate) fn load(&mut self, copies: &[Vec<u64>]) {
        each!(self, machine => machine.load(copies));
    }

    /// Handles an input.
    pub(crate) fn handle(&mut self, input: &Input) -> Judged {
        let input = probed::process::Input {
            ordinal: input.ordinal,
            time: input.time,
            frame: input.frame,
            crc: input.crc,
        };
        each!(self, machine => machine.handle(&input))
    }

    /// Makes this machine what the other one is.
    pub(crate) fn take_back(&mut self, other: &Probed, constants: bool) {
        match (self, other) {
            (Probed::Plain(this), Probed::Plain(other)) => this.take_back(other, constants),
            (Probed::Hardened(this), Probed::Hardened(other)) => this.take_back(other, constants),
            _ => {}
        }
    }

    /// Whether nobody can tell this machine from the other one.
    pub(crate) fn is_same(&self, other: &Probed) -> bool {
        match (self, other) {
            (Probed::Plain(this), Probed::Plain(other)) => this.is_same(other, true),
            (Probed::Hardened(this), Probed::Hardened(other)) => this.is_same(other, true),
            _ => false,
        }
    }

    /// How many phases a message has.
    pub(crate) fn phases(&self) -> u32 {
        let phases = match self {
            Probed::Plain(_) => Machine::<probed::process::Plain>::phases(),
            Probed::Hardened(_) => Machine::<probed::process::Hardened>::phases(),
        };
        phases.len() as u32
    }

    /// The words of each copy.
    pub(crate) fn copies(&self) -> Vec<Vec<u64>> {
        each!(self, machine => machine.copies().into_iter().map(<[u64]>::to_vec).collect())
    }
}

/// The fast process whose copies hold these words.
pub(crate) fn of_copies(
    mode: ModeName,
    program: Verified,
    options: &Options,
    copies: &[Vec<u64>],
) -> Option<shipped::Machine> {
    let first = copies.first()?;
    let snapshot = snapshot_of(program.program(), first);
    let mut fast = recover(mode, program, options, &snapshot, &[]).ok()?;
    overwrite(&mut fast, copies).then_some(fast)
}

/// The words of each copy of a state.
pub(crate) fn copies_of(machine: &mut shipped::Machine) -> Vec<Vec<u64>> {
    machine.copies().into_iter().map(<[u64]>::to_vec).collect()
}

/// Gives each copy of a state these words, unless the sizes differ.
pub(crate) fn overwrite(machine: &mut shipped::Machine, copies: &[Vec<u64>]) -> bool {
    let before = copies_of(machine);
    if !before.iter().map(Vec::len).eq(copies.iter().map(Vec::len)) {
        return false;
    }
    for (copy, (old, new)) in before.iter().zip(copies).enumerate() {
        for (word, (old, new)) in old
            .iter()
            .zip(new)
            .enumerate()
            .filter(|(_, (old, new))| old != new)
        {
            (0..64)
                .filter(|bit| (old ^ new) >> bit & 1 == 1)
                .for_each(|bit| machine.flip(copy, word, bit));
        }
    }
    true
}
