//! Two lanes in one dispatch: lane A, a checkpoint, lane B, and the advance to the next instruction. [`crate::gate::lockstep`] has
//! the same steps in plain Rust, and argues why one fault cannot mislead both lanes.
//!
//! That argument needs the steps in their order, and no value that serves both lanes. The optimiser would keep a constant in one register
//! for both, or use one of two words that it has seen to be equal. So lane B's half of a common case is a function of its own, and the
//! checkpoint and the advance are in assembly, across which no access to memory moves. `checks/` verifies the result.

use super::cursor::{Cursor, Ip};
use super::operands::E;
use super::quick::case_table;
use super::table::{common_modules, general_modules, inlined, keep_signature};
use crate::base::barrier::{black_box, opaque};
use crate::base::error::Stop;
use crate::base::trap::Trap;
use crate::gate::dispatch::{agree_on_ends, lie_apart};
use crate::lane::Lane;
use crate::lane::exec::{Bases, Next};
use crate::memory::state::StateCopy;
use crate::memory::{Paired, Role};
use crate::program::instructions::{Word, instruction_table};
use crate::program::natives::Native;
use crate::program::signature;
use std::arch::asm;
use std::hint::cold_path;
use std::mem::MaybeUninit;

/// Takes the fields of a [`Pair`]. The unused argument keeps `rcx` free for shifts.
type Function = unsafe extern "sysv64" fn(*mut Lane, *mut Lane, Ip, MaybeUninit<u64>, Ip, u64);

#[derive(Clone, Copy)]
struct Pair {
    a: Cursor<Paired>,
    b: Cursor<Paired>,
    /// The signature of the block so far.
    sum: u64,
}

/// A trap as a word.
struct Failed(u64);

impl From<Trap> for Failed {
    /// Without the barrier, the word would be loaded before each check, whether or not that fails.
    #[inline(always)]
    fn from(trap: Trap) -> Failed {
        cold_path();
        Failed(opaque(Stop::trap(trap).word()))
    }
}

impl Pair {
    #[inline(always)]
    fn go(self, function: Function) {
        // SAFETY: the function only makes a pair of its arguments again. It belongs to the opcode of lane A's instruction, and
        // lane B moves only after a checkpoint has found the same word there.
        unsafe {
            function(
                self.a.lane,
                self.b.lane,
                self.a.ip,
                MaybeUninit::uninit(),
                self.b.ip,
                self.sum,
            )
        }
    }

    #[inline(always)]
    fn dispatch(self) {
        self.go(TABLE[usize::from(self.a.bytes()[0])]);
    }

    /// Ends the region. The trap travels in place of the sum, so that this is a jump too.
    #[inline(always)]
    fn trap(mut self, trap: impl Into<Failed>) {
        self.sum = trap.into().0;
        self.go(trapped);
    }

    /// Adds lane A's instruction to the signature, as [`signature::step`] does. Lane B must have the same word, with this opcode.
    #[inline(always)]
    fn checkpoint<const OPCODE: u8>(&mut self) -> Result<(), Failed> {
        let word: u64;
        // SAFETY: this only reads the words that the cursors point to.
        unsafe {
            asm!(
                "mov {word}, [{a}]", "rol {sum}, 7", "add {sum}, {word}",
                a = in(reg) self.a.ip, word = out(reg) word, sum = inout(reg) self.sum, options(nostack),
            );
            asm!(
                "cmp {word}, [{b}]", "jne {differs}", "cmp {word:l}, {opcode}", "jne {misled}",
                word = in(reg) word, b = in(reg) self.b.ip, opcode = const OPCODE,
                differs = label { return Err(Trap::Signature.into()) }, misled = label { return Err(Trap::Opcode.into()) }, options(nostack),
            );
        }
        Ok(())
    }

    /// The checkpoint at the end of a block. The signature must be the one in lane A's code, and lane B must not be in that code.
    #[inline(always)]
    fn last_checkpoint<const OPCODE: u8>(&mut self) -> Result<(), Failed> {
        self.checkpoint::<OPCODE>()?;
        // SAFETY: at least the guard follows a valid instruction.
        unsafe {
            asm!(
                "cmp {sum}, [{a} + 8]", "jne {wrong}", "cmp {a}, {b}", "je {shared}",
                sum = in(reg) self.sum, a = in(reg) self.a.ip, b = in(reg) self.b.ip,
                wrong = label { return Err(Trap::Signature.into()) }, shared = label { return Err(Trap::Base.into()) }, options(nostack),
            );
        }
        Ok(())
    }

    /// Passes the last checkpoint of a block, moves lane A to its next block, and goes on with lane B's half.
    #[inline(always)]
    fn hand_over<const OPCODE: u8>(mut self, block: Option<Cursor<Paired>>, second: Function) {
        let Some(a) = block else {
            let trap = self.last_checkpoint::<OPCODE>().err();
            return self.trap(trap.unwrap_or(Trap::Code.into()));
        };
        match self.last_checkpoint::<OPCODE>() {
            Ok(()) => Pair { a, ..self }.go(second),
            Err(trap) => self.trap(trap),
        }
    }

    #[inline(always)]
    fn next_instruction(mut self) {
        // SAFETY: both lanes are at a valid instruction, which at least the guard follows.
        unsafe {
            asm!("add rdx, 8", "add r8, 8", inout("rdx") self.a.ip, inout("r8") self.b.ip, options(nostack))
        };
        self.dispatch();
    }

    /// Moves lane B to its next block, from whose position the signature starts. The old signature is subtracted instead of dropped, so
    /// that a skipped checkpoint still shows in the next block.
    #[inline(always)]
    fn next_block(mut self, block: Option<Cursor<Paired>>) {
        let Some(b) = block else {
            return self.trap(Trap::Code);
        };
        // SAFETY: at least the guard follows a valid instruction.
        unsafe {
            asm!(
                "sub {sum}, [{b} + 8]", "add {sum}, {start}",
                sum = inout(reg) self.sum, b = in(reg) self.b.ip, start = in(reg) signature::start(b.position()), options(nostack),
            );
        }
        Pair { b, ..self }.dispatch();
    }

    /// Goes on after the general meaning of an instruction in lane B.
    #[inline(always)]
    fn after_straight(self, end: Result<(), Stop>) {
        match end {
            Ok(()) => self.next_instruction(),
            Err(stop) => self.b.stop(stop, self.b.word()),
        }
    }
}

type Meaning = fn(Cursor<Paired>) -> Result<(), Stop>;

/// Lane A has stopped inside a block. Lane B must come to the same end by itself, and the signature so far must be right.
#[cold]
#[inline(never)]
fn fail(a: Cursor<Paired>, b: Cursor<Paired>, sum: u64, meaning: Meaning) {
    if a.signature_so_far() != Some(sum) {
        return a.trap(Trap::Signature);
    }
    if let Err(stop) = meaning(b) {
        b.stop(stop, b.word());
    }
}

macro_rules! function {
    ($(#[$attribute:meta])* $visibility:vis $name:ident($pair:pat) $body:block) => {
        $(#[$attribute])*
        #[inline(never)]
        $visibility unsafe extern "sysv64" fn $name(a: *mut Lane, b: *mut Lane, ip_a: Ip, _: MaybeUninit<u64>, ip_b: Ip, sum: u64) {
            keep_signature!($name);
            // SAFETY: only `go` calls this, with the fields of two cursors.
            let $pair = unsafe { Pair { a: Cursor::from_parts(a, ip_a), b: Cursor::from_parts(b, ip_b), sum } };
            $body
        }
    };
}

/// The result of a common case. If it gives up, control goes to the fallback.
macro_rules! or_fall_back {
    ($result:expr, $pair:ident, $fallback:expr) => {
        match $result {
            Some(result) => result,
            None => {
                cold_path();
                return $pair.go($fallback);
            }
        }
    };
}

/// The functions of an instruction: for its general meaning by its kind, or for a common case by its shape. `start` begins with
/// lane A, and `second` with lane B. The lanes can take different cases, because their buffers may differ in capacity.
macro_rules! functions {
    (Straight) => {
        function!(pub(in super::super) start(mut pair) {
            if let Err(stop) = meaning(pair.a) {
                pair.a.stop(stop, pair.a.word());
                return match pair.checkpoint::<OPCODE>() {
                    Ok(()) => fail(pair.a, pair.b, pair.sum, meaning),
                    Err(trap) => pair.trap(trap),
                };
            }
            match pair.checkpoint::<OPCODE>() {
                Ok(()) => pair.after_straight(meaning(pair.b)),
                Err(trap) => pair.trap(trap),
            }
        });
        function!(#[cold] #[allow(dead_code, reason = "only common cases lead here")] pub(in super::super) second(pair) { pair.after_straight(meaning(pair.b)) });
    };
    (End) => {
        function!(pub(in super::super) start(mut pair) {
            if let Some(to) = meaning(pair.a) {
                return pair.hand_over::<OPCODE>(pair.a.jump(to), second);
            }
            // A lane that does not end here too is left without an end, which is a trap.
            match pair.last_checkpoint::<OPCODE>() {
                Ok(()) => _ = meaning(pair.b),
                Err(trap) => pair.trap(trap),
            }
        });
        function!(pub(in super::super) second(pair) {
            if let Some(to) = meaning(pair.b) {
                pair.next_block(pair.b.jump(to));
            }
        });
    };
    (straight) => {
        function!(pub(in super::super) start(mut pair) {
            or_fall_back!(pair.a.quick(inlined!(case)), pair, fallback::start);
            match pair.checkpoint::<OPCODE>() {
                Ok(()) => pair.go(second),
                Err(trap) => pair.trap(trap),
            }
        });
        function!(pub(in super::super) second(pair) {
            or_fall_back!(pair.b.quick(inlined!(case)), pair, fallback::second);
            pair.next_instruction()
        });
    };
    // Each way ends in a jump of its own, so that the processor learns where each one leads.
    (branch) => {
        function!(pub(in super::super) start(pair) {
            match or_fall_back!(pair.a.quick_end(inlined!(case)), pair, fallback::start) {
                true => pair.hand_over::<OPCODE>(pair.a.jump(pair.a.word().immediate()), second_taken),
                // SAFETY: the table led here, so the opcode is valid.
                false => pair.hand_over::<OPCODE>(Some(unsafe { pair.a.fall_through() }), second_not_taken),
            }
        });
        function!(second_taken(pair) {
            match pair.b.quick_end(inlined!(case)) {
                Some(true) => pair.next_block(pair.b.jump(pair.b.word().immediate())),
                _ => pair.trap(Trap::ControlFlow),
            }
        });
        function!(second_not_taken(pair) {
            match pair.b.quick_end(inlined!(case)) {
                // SAFETY: the checkpoint has found the opcode valid.
                Some(false) => pair.next_block(Some(unsafe { pair.b.fall_through() })),
                _ => pair.trap(Trap::ControlFlow),
            }
        });
    };
    (transfer) => {
        function!(pub(in super::super) start(pair) {
            let to = or_fall_back!(pair.a.quick_end(inlined!(case)), pair, fallback::start);
            pair.hand_over::<OPCODE>(pair.a.jump(to), second)
        });
        function!(second(pair) {
            let to = or_fall_back!(pair.b.quick_end(inlined!(case)), pair, fallback::second);
            pair.next_block(pair.b.jump(to))
        });
    };
}

instruction_table!(general_modules);
case_table!(common_modules);

function!(unknown(pair) { pair.trap(Trap::Code) });
function!(choose_native(pair) { pair.go(NATIVES[usize::from(pair.a.bytes()[E])]) });
function!(#[cold] trapped(pair) {
    // A fault that leads here must not make up an error for both lanes.
    let stop = Some(Stop::from_word(pair.sum)).filter(|stop| stop.is_trap());
    pair.a.stop(stop.unwrap_or(Trap::ControlFlow.into()), Word(0));
});

/// Runs a region on both lanes.
#[inline(always)]
pub(super) fn run(
    [a, b]: &mut [Lane; 2],
    [copy_a, copy_b]: &[StateCopy; 2],
    positions: [u32; 2],
    apart: &Bases,
) -> Result<Next, Stop> {
    a.begin_region();
    // SAFETY: this function borrows the lane and the copies, and uses only the cursor from here on.
    let a = unsafe { Cursor::begin(a, [copy_a, copy_b]) }
        .jump(positions[0])
        .ok_or(Trap::Code)?;
    let (b, start) = (black_box(b), black_box(positions[1]));
    b.begin_region();
    // SAFETY: as for lane A.
    let b = unsafe { Cursor::begin(b, black_box([copy_b, copy_a])) }
        .jump(start)
        .ok_or(Trap::Code)?;
    // SAFETY: both lanes run on this thread, and the next region makes a new memory.
    unsafe { a.prefetch_for(b) };
    Pair {
        a,
        b,
        sum: signature::start(start),
    }
    .dispatch();
    let ((end_a, parts_a), (end_b, parts_b)) = (a.finish(), b.finish());
    if !lie_apart(&parts_a, &parts_b, apart) {
        return Err(Trap::Base.into());
    }
    agree_on_ends(end_a, end_b)
}
