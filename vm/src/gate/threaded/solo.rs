//! One lane by itself: the lane of `plain`, or a hardened lane that has its own core. The latter checks its opcodes and signatures, and
//! sums up its path for a comparison at the end.

use super::cursor::{Cursor, Ip};
use super::operands::E;
use super::quick::case_table;
use super::table::{common_modules, general_modules, inlined, keep_signature};
use crate::base::trap::Trap;
use crate::gate::dispatch::SoloRun;
use crate::lane::Lane;
use crate::memory::state::StateCopy;
use crate::memory::{Paired, Role, Single};
use crate::program::instructions::instruction_table;
use crate::program::natives::Native;
use crate::program::signature;
use std::hint::cold_path;
use std::mem::MaybeUninit;

/// Takes the fields of a [`Solo`], and returns the path. The unused argument keeps `rcx` free for shifts.
type Function = unsafe extern "sysv64" fn(*mut Lane, Ip, Sum, Sum, Sum) -> u64;

/// A sum that only a hardened lane has, so that it takes no register in `plain`.
type Sum = MaybeUninit<u64>;

struct Solo<R> {
    lane: Cursor<R>,
    /// The signature of the block so far.
    sum: u64,
    /// The signature of the blocks so far.
    path: u64,
}

impl<R: Role> Solo<R> {
    /// # Safety
    /// The arguments are those that [`Solo::go`] passed.
    #[inline(always)]
    unsafe fn resume(lane: *mut Lane, ip: Ip, sum: Sum, path: Sum) -> Self {
        // SAFETY: `go` passes the fields of a cursor, and the sums of a hardened lane.
        unsafe {
            let (sum, path) = if R::HARDENED {
                (sum.assume_init(), path.assume_init())
            } else {
                (0, 0)
            };
            Solo {
                lane: Cursor::from_parts(lane, ip),
                sum,
                path,
            }
        }
    }

    #[inline(always)]
    fn go(self, function: Function) -> u64 {
        let pass = |sum| {
            if R::HARDENED {
                Sum::new(sum)
            } else {
                Sum::uninit()
            }
        };
        // SAFETY: each function belongs to this role and to the instruction's opcode, and only resumes with its arguments.
        unsafe {
            function(
                self.lane.lane,
                self.lane.ip,
                pass(self.sum),
                Sum::uninit(),
                pass(self.path),
            )
        }
    }

    #[inline(always)]
    fn dispatch(self) -> u64 {
        let table = if R::HARDENED {
            &paired::TABLE
        } else {
            &single::TABLE
        };
        let function = table[usize::from(self.lane.bytes()[0])];
        self.go(function)
    }

    #[inline(always)]
    fn trap(self, trap: Trap) -> u64 {
        self.lane.trap(trap);
        self.path
    }

    /// Adds the instruction that was executed to the signature, which must be complete if it ends a block.
    #[inline(always)]
    fn check(&mut self, opcode: u8, ends_block: bool) -> Result<(), Trap> {
        if R::HARDENED {
            self.sum = signature::step(self.sum, self.lane.word().0);
            if self.lane.word().opcode() != opcode {
                return Err(Trap::Opcode);
            }
            // SAFETY: at least the guard follows a valid instruction.
            if ends_block && self.sum != unsafe { *self.lane.ip.add(1) } {
                return Err(Trap::Signature);
            }
        }
        Ok(())
    }

    #[inline(always)]
    fn next_instruction(mut self, opcode: u8) -> u64 {
        if let Err(trap) = self.check(opcode, false) {
            return self.trap(trap);
        }
        self.lane.ip = self.lane.ip.wrapping_add(1);
        self.dispatch()
    }

    #[inline(always)]
    fn enter(mut self, block: Option<Cursor<R>>) -> u64 {
        let Some(block) = block else {
            return self.trap(Trap::Code);
        };
        self.lane = block;
        self.sum = signature::start(block.position());
        self.path = signature::step(self.path, self.sum);
        self.dispatch()
    }
}

macro_rules! function {
    ($visibility:vis $name:ident($solo:pat) $body:block) => {
        #[inline(never)]
        $visibility unsafe extern "sysv64" fn $name(lane: *mut Lane, ip: Ip, sum: Sum, _: Sum, path: Sum) -> u64 {
            keep_signature!($name);
            // SAFETY: only `go` calls this.
            let $solo = unsafe { Solo::<LaneRole>::resume(lane, ip, sum, path) };
            $body
        }
    };
}

/// The function of an instruction: for its general meaning by its kind, or for a common case by its shape.
macro_rules! functions {
    (Straight) => {
        function!(pub(in super::super) start(solo) {
            if let Err(stop) = meaning(solo.lane) {
                solo.lane.stop(stop, solo.lane.word());
                return solo.path;
            }
            solo.next_instruction(OPCODE)
        });
    };
    (End) => {
        function!(pub(in super::super) start(mut solo) {
            let lane = solo.lane;
            match (meaning(lane), solo.check(OPCODE, true)) {
                (_, Err(trap)) => solo.trap(trap),
                (None, _) => solo.path,
                (Some(to), _) => solo.enter(lane.jump(to)),
            }
        });
    };
    (straight) => {
        function!(pub(in super::super) start(solo) {
            if solo.lane.quick(inlined!(case)).is_none() {
                cold_path();
                return solo.go(fallback::start);
            }
            solo.next_instruction(OPCODE)
        });
    };
    // Each way ends in a jump of its own, so that the processor learns where each one leads.
    (branch) => {
        functions!(|solo, lane, is_taken| match is_taken {
            true => solo.enter(lane.jump(lane.word().immediate())),
            // SAFETY: the table led here, so the opcode is valid.
            false => solo.enter(Some(unsafe { lane.fall_through() })),
        });
    };
    (transfer) => {
        functions!(|solo, lane, to| solo.enter(lane.jump(to)));
    };
    (|$solo:ident, $lane:ident, $decision:ident| $next:expr) => {
        function!(pub(in super::super) start(mut $solo) {
            let $lane = $solo.lane;
            let Some($decision) = $lane.quick_end(inlined!(case)) else {
                cold_path();
                return $solo.go(fallback::start);
            };
            match $solo.check(OPCODE, true) {
                Err(trap) => $solo.trap(trap),
                Ok(()) => $next,
            }
        });
    };
}

macro_rules! roles {
    ($($module:ident: $role:ty),+) => {$(
        mod $module {
            use super::*;
            type LaneRole = $role;
            instruction_table!(general_modules);
            case_table!(common_modules);
            function!(unknown(solo) { solo.trap(Trap::Code) });
            function!(choose_native(solo) {
                let function = NATIVES[usize::from(solo.lane.bytes()[E])];
                solo.go(function)
            });
        }
    )+};
}
roles!(single: Single, paired: Paired);

/// Runs a lane from `position` to the end of its region.
#[inline]
pub(in crate::gate) fn run<R: Role>(
    lane: &mut Lane,
    copies: [&StateCopy; 2],
    position: u32,
) -> SoloRun {
    // SAFETY: this function borrows the lane and the copies, and uses only the cursor.
    let lane = unsafe { Cursor::<R>::begin(lane, copies) };
    let path = Solo {
        lane,
        sum: 0,
        path: 0,
    }
    .enter(lane.jump(position));
    let (end, addresses) = lane.finish();
    SoloRun {
        end,
        path,
        addresses,
    }
}
