//! What the three dispatchers share: their interface, and the check that each lane worked on its own memory.

use super::agree::agree;
use crate::base::check::Check;
use crate::base::error::Stop;
use crate::base::trap::Trap;
use crate::lane::Lane;
use crate::lane::exec::{Bases, Cpu, NO_END, Next};
use crate::lane::outbox::Outbox;
use crate::memory::Role;
use crate::memory::state::StateCopy;
use crate::program::instructions::REGISTERS;
use crate::seam::keeps;

/// Goes from instruction to instruction through a region, on one lane or two. `positions` are where
/// the lanes start, `apart` is how far their parts lie apart, compared where a region ends.
/// Control flow that differs between the lanes is a trap; errors of the first
/// lane wait for the second.
#[expect(
    private_interfaces,
    reason = "hosts choose among modes and cannot add a dispatcher"
)]
pub trait Dispatcher: Send + Sync + 'static {
    /// One lane, no checks.
    fn plain(lane: &mut Lane, copy: &mut StateCopy, position: u32) -> Result<Next, Stop>;

    /// Each instruction on the first lane, then on the second.
    fn lockstep(
        lanes: &mut [Lane; 2],
        copies: &mut [StateCopy; 2],
        positions: [u32; 2],
        apart: &Bases,
    ) -> Result<Next, Stop>;
}

/// The dispatcher of this build.
#[cfg(pasc_threaded)]
pub(crate) type Fastest = super::threaded::Threaded;

/// The dispatcher of this build.
#[cfg(not(any(pasc_threaded, pasc_probe)))]
pub(crate) type Fastest = super::portable::Portable;

/// The dispatcher of this build.
#[cfg(pasc_probe)]
pub(crate) type Fastest = super::stepped::Stepped;

/// Runs one of two lanes from a position to the end of its region, without waiting for the other.
#[cfg(not(pasc_threaded))]
pub(super) use super::portable::run_solo as alone;
#[cfg(pasc_threaded)]
pub(super) use super::threaded::run_solo as alone;

/// In place of a position that was gone on from: no code is that long. A position is used up when a lane
/// goes on from it, so that control that jumps back finds nowhere to run the same block once more.
pub(super) const NOWHERE: u32 = u32::MAX;

/// The end of both lanes in lockstep. A lane that has not ended says less than the trap of one that has.
pub(super) fn agree_on_ends(a: Result<Next, Stop>, b: Result<Next, Stop>) -> Result<Next, Stop> {
    if a == NO_END && b.is_err_and(Stop::is_trap) {
        return b;
    }
    agree(a, b, Trap::ControlFlow)
}

/// How one lane ended that ran for itself.
pub(super) struct SoloRun {
    pub(super) end: Result<Next, Stop>,
    /// The signature of the blocks that it ran.
    pub(super) path: u64,
    pub(super) addresses: LaneAddresses,
}

/// The end of both lanes, if it, their paths and their distances are as they should be.
pub(super) fn agree_on_runs(a: SoloRun, b: SoloRun, apart: &Bases) -> Result<Next, Stop> {
    if !lie_apart(&a.addresses, &b.addresses, apart) && keeps(Check::Bases) {
        return Err(Trap::Base.into());
    }
    let end = agree(a.end, b.end, Trap::ControlFlow);
    if a.path != b.path && !end.is_err_and(Stop::is_trap) && keeps(Check::Decision) {
        return Err(Trap::ControlFlow.into());
    }
    end
}

/// The addresses of a lane's parts.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct LaneAddresses {
    bases: Bases,
    /// Where the memory lies that grows: arena, log, outbox. It moves when it grows, so there is no
    /// distance that must be kept; but the lanes never share it.
    buffers: [usize; 3],
}

/// Where a vector's elements lie. Those of a lane have room from the start; only a copy that fault
/// injection made of one can be without, and lies nowhere then.
#[inline]
fn buffer<T>(vector: &Vec<T>) -> usize {
    if cfg!(pasc_probe) && vector.capacity() == 0 {
        std::ptr::from_ref(vector).addr()
    } else {
        vector.as_ptr().addr()
    }
}

impl<R: Role> Cpu<'_, R> {
    /// Where the lane's parts lie. In a right run each lies at a fixed distance from the other
    /// lane's; a base that was taken from the other lane, or anything else, does not.
    #[inline]
    pub(crate) fn addresses(&self) -> LaneAddresses {
        let [work, own] = self.context.memory.bases();
        let lane = &self.context.memory.work;
        LaneAddresses {
            bases: [
                std::ptr::from_ref::<[u64; REGISTERS]>(self.registers).addr(),
                self.code.start().addr(),
                work,
                std::ptr::from_ref::<Outbox>(self.context.outbox).addr(),
                own,
            ],
            buffers: [
                buffer(&lane.local.words),
                buffer(&lane.delta.pages),
                buffer(&self.context.outbox.bytes),
            ],
        }
    }
}

/// How far apart the parts of two lanes lie.
#[inline]
pub(crate) fn distances(a: &Bases, b: &Bases) -> Bases {
    std::array::from_fn(|part| a[part].wrapping_sub(b[part]))
}

/// Whether two lanes lie as far apart as they should and share no memory that grows, without a branch
/// for each part.
#[inline]
pub(super) fn lie_apart(a: &LaneAddresses, b: &LaneAddresses, apart: &Bases) -> bool {
    let distances = distances(&a.bases, &b.bases).into_iter().zip(apart);
    let wrong = distances.fold(0, |wrong, (distance, apart)| wrong | distance ^ apart);
    let buffers = a.buffers.iter().zip(&b.buffers);
    let shares = buffers.fold(false, |shares, (a, b)| shares | (a == b));
    (wrong == 0) & !shares
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lanes_that_lie_elsewhere_or_share_what_grows_are_noticed() {
        let a = LaneAddresses {
            bases: [100, 200, 300, 400, 500],
            buffers: [1, 2, 3],
        };
        let b = LaneAddresses {
            bases: [110, 220, 330, 440, 550],
            buffers: [4, 5, 6],
        };
        let apart = distances(&a.bases, &b.bases);
        assert!(lie_apart(&a, &b, &apart));
        for part in 0..a.bases.len() {
            let mut moved = b;
            moved.bases[part] = a.bases[part];
            assert!(!lie_apart(&a, &moved, &apart), "part {part}");
        }
        for buffer in 0..a.buffers.len() {
            let mut shared = b;
            shared.buffers[buffer] = a.buffers[buffer];
            assert!(!lie_apart(&a, &shared, &apart), "buffer {buffer}");
        }
    }
}
