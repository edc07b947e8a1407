//! The gate: runs a message on both lanes, compares what they did, applies it and emits the outputs.
//!
//! `hardened` is the gate with two lanes, whose steps `docs/how-it-works/hardening.md` describes. `plain` has one lane and no checks, and
//! is the baseline for every cost. A dispatcher (`portable`, `threaded` or `stepped`) takes the lanes through a handler's instructions.

pub(crate) mod agree;
#[cfg(pasc_probe)]
pub(crate) mod defect;
mod dispatch;
#[cfg(pasc_probe)]
mod drive;
mod hardened;
mod lockstep;
pub(crate) mod metered;
pub(crate) mod mode;
mod plain;
mod portable;
pub(crate) mod record;
pub(crate) mod repair;
#[cfg(pasc_probe)]
pub(crate) mod stepped;
#[cfg(pasc_threaded)]
mod threaded;

pub(crate) use hardened::Solo;

use crate::base::cores::on_each;
use crate::base::error::{ErrorCode, Stop};
use crate::base::fill::drop_bytes;
use crate::base::trap::Trap;
use crate::codec::input::Input;
use crate::lane::{Lane, LaneParts};
use crate::memory::state::{PAGE_WORDS, StateCopy};
use crate::program::host_value::Value;
use crate::program::instructions::StateOffset;
use crate::program::types::TypeId;
use crate::program::{HandlerId, HandlerKind};
use crate::seam::touch;

/// What became of a message that no lane objected to.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Outcome {
    /// A handler ran and its writes were committed.
    Handled(Option<HandlerId>),
    /// There is no handler of this kind, or no guard held.
    Unhandled(Option<HandlerKind>),
}

/// What bytes hold that left once.
pub(crate) const SPOILT: u8 = 0xff;

/// What a handled message gives to the host.
#[derive(Clone, Debug, Default)]
pub(crate) struct Emission {
    /// The frames that were sent, one after the other.
    pub(crate) frames: Vec<u8>,
    /// The redo record of the commit.
    pub(crate) record: Vec<u8>,
}

impl Emission {
    /// Forgets what the last message gave.
    pub(crate) fn clear(&mut self) {
        touch(&self.frames);
        touch(self.frames.as_slice());
        touch(&self.record);
        touch(self.record.as_slice());
        // What left once must not leave again, even if a fault gives the buffer its length back.
        drop_bytes(&mut self.frames, SPOILT);
        drop_bytes(&mut self.record, SPOILT);
    }
}

/// The phases of a message, in order and in named parts. Each phase gets the input and the buffers for the outputs, and either ends
/// the message with an outcome or goes on. `run_phases` runs them all, and each part becomes a method that runs only its own.
macro_rules! phases {
    ($($part:ident: $($phase:ident)+;)+) => {
        phases!(@method run_phases: $($($phase)+)+);
        $(phases!(@method $part: $($phase)+);)+

        #[cfg(pasc_probe)]
        pub(super) const PHASE_NAMES: &[&str] = &[$($(stringify!($phase)),+),+];

        #[cfg(pasc_probe)]
        const PHASE_METHODS: &[$crate::gate::drive::Method<Self>] = &[$($(Self::$phase),+),+];
    };
    (@method $name:ident: $($phase:ident)+) => {
        #[allow(dead_code, reason = "not every part runs by itself")]
        #[inline(always)]
        pub(super) fn $name(&mut self, input: &Input, out: &mut Emission) -> Phase {
            #[cfg(pasc_probe)]
            return $crate::gate::drive::drive(self, Self::PHASE_METHODS, &[$(stringify!($phase)),+], input, out);
            #[cfg(not(pasc_probe))]
            {
                $(
                    crate::base::barrier::clear_direction();
                    if let Some(outcome) = self.$phase(input, out)? {
                        return Ok(Some(outcome));
                    }
                )+
                ON
            }
        }
    };
}
use phases;

/// How a phase ends.
type Phase = Result<Option<Outcome>, Stop>;

/// A phase goes on.
const ON: Phase = Ok(None);

/// Makes a lane ready for a handler that no message belongs to.
pub(crate) type Prepare<'p> = &'p dyn Fn(&mut Lane, &StateCopy, usize) -> Result<(), Stop>;

/// The lanes and state copies of a process, and the way that one mode runs them.
pub(crate) trait Gate: Sized + Send + Sync {
    /// The names of the phases of a message.
    #[cfg(pasc_probe)]
    const PHASES: &[&str];

    /// Lanes and copies of a new process. The initial values are not there yet.
    fn new(parts: &LaneParts) -> Result<Self, Stop>;

    /// Runs the handler of a kind for which no message comes, if there is one, and commits what it writes. What it
    /// sends does not leave. Each lane is made ready by `prepare`, which is told its number.
    fn run_alone(&mut self, kind: HandlerKind, prepare: Prepare) -> Result<(), Stop>;

    /// Like [`Gate::run_alone`], but the writes stay in the logs. Returns whether a handler has run.
    fn rehearse(&mut self, kind: HandlerKind, prepare: Prepare) -> Result<bool, Stop>;

    /// Handles a message; what it gives is appended to `out`.
    fn handle(&mut self, input: &Input, out: &mut Emission) -> Result<Outcome, Stop>;

    /// Runs each lane's copy of an input as part of a batch. With one lane, there are no batches.
    fn stage(&mut self, _inputs: [&Input; 2], _unused: &mut Emission) {}

    /// The lanes, to run a batch on two cores.
    fn halves(&mut self) -> Option<[Solo<'_>; 2]> {
        None
    }

    /// Commits a batch that has this many inputs, by the count of each lane's source.
    fn commit_staged(&mut self, _counts: [u64; 2], _unused: &mut Emission) -> Result<(), Stop> {
        Ok(())
    }

    /// Handles a message without committing anything, and appends its frames to `out`. Returns `None` instead if the handler
    /// would change the state.
    fn query(&mut self, input: &Input, out: &mut Vec<u8>) -> Result<Option<Outcome>, Stop>;

    /// Runs a probe or invariant on the state without committing anything. Gives its result, if it
    /// has one; frames that it sent are appended to `out`.
    fn probe(&mut self, handler: HandlerId, out: &mut Vec<u8>) -> Result<Option<u64>, Stop>;

    /// Checks that each lane has met this error in an input or a probe, and that they agree in all that led to it.
    fn confirm_error(&self, code: ErrorCode) -> Result<(), Stop>;

    /// Drops what the lanes hold of a message that was not committed.
    fn abandon(&mut self) {
        self.parts_mut().0.iter_mut().for_each(Lane::clear);
    }

    /// Does the same with each lane, its copy and its number, on that lane's core.
    fn on_each_lane<E: Send>(
        &mut self,
        work: impl Fn(&mut Lane, &mut StateCopy, usize) -> Result<(), E> + Sync,
    ) -> Result<(), E> {
        match self.parts_mut() {
            ([a, b], [copy_a, copy_b]) => {
                let (a, b) = on_each(|| work(a, copy_a, 0), || work(b, copy_b, 1));
                a.and(b)
            }
            (lanes, copies) => work(&mut lanes[0], &mut copies[0], 0),
        }
    }

    /// Reads the value at a place of the state, compared with its replica.
    fn read(&mut self, ty: TypeId, place: StateOffset) -> Result<Value, Stop>;

    /// The orders of all timers that are set, one after another.
    fn armed(&mut self) -> Result<Vec<u8>, Stop>;

    /// Compares the copies, and what the lanes hold of the program.
    fn compare_copies(&self) -> Result<(), Stop>;

    /// The first lane and its state copy, to look at.
    fn first(&mut self) -> (&mut Lane, &StateCopy);

    /// All lanes and copies.
    fn parts(&self) -> (&[Lane], &[StateCopy]);

    /// All lanes and copies, to change them.
    fn parts_mut(&mut self) -> (&mut [Lane], &mut [StateCopy]);
}

/// Appends a finished frame or record: the bytes of one lane and the CRC of the other's.
fn append_with_crc(bytes: &[u8], crc: u32, out: &mut Vec<u8>) {
    touch(bytes);
    touch(out);
    out.extend_from_slice(bytes);
    out.extend_from_slice(&crc.to_le_bytes());
}

/// Whether applying a lane's log would change its copy of the state.
pub(crate) fn would_change(lane: &Lane, copy: &StateCopy) -> bool {
    lane.work.delta.pages().any(|page| {
        let (start, mut differs) = (page.number as usize * PAGE_WORDS as usize, false);
        page.each_word(|place, word| differs |= copy.words().get(start + place) != Some(&word));
        differs
    })
}

/// How many words a state copy needs to take what a lane logged. A log that reaches beyond the limit
/// was not written by a handler.
pub(crate) fn words_needed(lane: &Lane, copy: &StateCopy) -> Result<usize, Stop> {
    let length = copy.words().len();
    if lane.work.delta.pages_end() <= length as u64 {
        return Ok(length);
    }
    let end = lane.work.delta.end();
    if end > lane.constants.limits.state_words {
        return Err(Trap::Address.into());
    }
    Ok((end as usize).max(length))
}
