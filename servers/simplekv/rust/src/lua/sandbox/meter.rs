//! Counts the work of a task, and takes control away from it.
//!
//! Lua's own hooks run only between its instructions, and one instruction can match a pattern for hours. So the C
//! compiler inserts a call into every basic block of Lua instead. That also covers sorting, parsing, collisions in
//! tables and the garbage collector, and it gives the same count in both lanes.

use corosensei::Yielder;
use std::cell::Cell;
use std::ptr;

/// Why a task cannot go on.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Limit {
    Time,
    Memory,
    Stack,
}

/// A task either waits for input, or has hit a limit.
pub(super) type Exit = Yielder<(), Option<Limit>>;

/// What the task on this thread has left.
struct Meter {
    blocks: Cell<u64>,
    /// The lowest address that its stack may reach.
    stack_end: Cell<usize>,
    exit: Cell<*const Exit>,
}

thread_local! {
    static METER: Meter = const {
        Meter { blocks: Cell::new(0), stack_end: Cell::new(0), exit: Cell::new(ptr::null()) }
    };
}

/// Lets `resume` use up `blocks`.
pub(super) fn measure<T>(blocks: &mut u64, stack_end: usize, resume: impl FnOnce() -> T) -> T {
    METER.with(|meter| {
        meter.blocks.set(*blocks);
        meter.stack_end.set(stack_end);
        let result = resume();
        *blocks = meter.blocks.get();
        result
    })
}

/// A task calls this when it starts, and after each pause. It may be on another thread by then, so the address of the
/// meter must not be kept from before.
#[inline(never)]
pub(super) fn enter(exit: &Exit) {
    METER.with(|meter| meter.exit.set(exit));
}

/// Leaves the task until there is new input.
#[inline(never)]
pub(super) fn pause() {
    let exit = current_exit();
    exit.suspend(None);
    enter(exit);
}

/// Leaves the task for good. Nothing on its stack is dropped.
#[cold]
#[inline(never)]
pub(super) fn stop(limit: Limit) -> ! {
    loop {
        current_exit().suspend(Some(limit));
    }
}

/// Leaves the task until it has been given the blocks that it owes, which may never happen. It stays on its thread meanwhile.
#[cold]
#[inline(never)]
fn run_out(mut owed: u64) {
    while owed > 0 {
        current_exit().suspend(Some(Limit::Time));
        METER.with(|meter| {
            let paid = owed.min(meter.blocks.get());
            meter.blocks.set(meter.blocks.get() - paid);
            owed -= paid;
        });
    }
}

#[inline(never)]
fn current_exit<'t>() -> &'t Exit {
    // SAFETY: Lua runs only within a task, which has called `enter`.
    unsafe { &*METER.with(|meter| meter.exit.get()) }
}

#[inline(always)]
fn take(blocks: u64) {
    let here = 0u8;
    METER.with(|meter| {
        if ptr::from_ref(&here).addr() < meter.stack_end.get() {
            stop(Limit::Stack);
        }
        match meter.blocks.get().checked_sub(blocks) {
            Some(rest) => meter.blocks.set(rest),
            None => run_out(blocks - meter.blocks.replace(0)),
        }
    });
}

/// Counts work outside Lua's own code.
#[unsafe(export_name = "pasc_lua_charge")]
#[inline(never)]
pub(super) extern "C" fn charge(blocks: usize) {
    take(blocks as u64);
}

#[unsafe(export_name = "__sanitizer_cov_trace_pc")]
extern "C" fn count_block() {
    take(1);
}
