//! A process in its mode: on the shipped machine, or on the probed one that is open to faults.
//!
//! For a message with a fault its state goes over to the
//! probed machine, which is the same source with places where faults can happen; once nothing of the
//! fault can be left but words of the state, the state goes back.

use crate::config::ModeName;
use pasc_host::machine::{self as shipped, Restoring};
use pasc_vm::process::{Input, Options};
use pasc_vm::record::snapshot_of;
use pasc_vm::recovery::RecoverError;
use pasc_vm::verify::Verified;
use pasc_vm_probed as probed;
use pasc_vm_probed::probe::{Change, Judged, Machine, Place};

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
    Lockstep(Machine<probed::process::Lockstep>),
}

macro_rules! each {
    ($probed:expr, $machine:ident => $with:expr) => {
        match $probed {
            Probed::Plain($machine) => $with,
            Probed::Lockstep($machine) => $with,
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
            ModeName::Lockstep | ModeName::Sequential => {
                Probed::Lockstep(Machine::start(program, options).ok()?)
            }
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
            (Probed::Lockstep(this), Probed::Lockstep(other)) => this.take_back(other, constants),
            _ => {}
        }
    }

    /// Whether nobody can tell this machine from the other one.
    pub(crate) fn is_same(&self, other: &Probed) -> bool {
        match (self, other) {
            (Probed::Plain(this), Probed::Plain(other)) => this.is_same(other, true),
            (Probed::Lockstep(this), Probed::Lockstep(other)) => this.is_same(other, true),
            _ => false,
        }
    }

    /// How many phases a message has.
    pub(crate) fn phases(&self) -> u32 {
        let phases = match self {
            Probed::Plain(_) => Machine::<probed::process::Plain>::phases(),
            Probed::Lockstep(_) => Machine::<probed::process::Lockstep>::phases(),
        };
        phases.len() as u32
    }

    /// The words of each copy.
    pub(crate) fn copies(&self) -> Vec<Vec<u64>> {
        each!(self, machine => machine.copies().into_iter().map(<[u64]>::to_vec).collect())
    }

    /// The state as bytes; nothing if its copies differ.
    pub(crate) fn snapshot(&mut self) -> Option<Vec<u8>> {
        each!(self, machine => machine.snapshot())
    }

    /// Flips a bit of a word in every copy of the state, where there is one.
    pub(crate) fn corrupt(&mut self, word: usize, bit: u32) {
        for side in 0..2 {
            let place = Place {
                side,
                name: "state",
                index: word as u32,
            };
            each!(self, machine => machine.change(place, Change::Flip(bit as u8)));
        }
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
    if let Some(second) = copies.get(1)
        && first != second
    {
        if first.len() != second.len() {
            return None;
        }
        for (word, (from, to)) in first.iter().zip(second).enumerate() {
            for bit in (0..64).filter(|bit| (from ^ to) >> bit & 1 == 1) {
                fast.flip(1, word, bit);
            }
        }
    }
    Some(fast)
}
