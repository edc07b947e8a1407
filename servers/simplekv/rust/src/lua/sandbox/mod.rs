//! A Lua interpreter that is deterministic, bounded, and can wait for input anywhere.
//!
//! A *task* is a Rust function that drives Lua. It runs on a stack of its own, so it can pause inside `pcall`, a
//! comparison or a metamethod, where Lua 5.1 cannot yield. Each task starts from a saved image of the memory, so it sees
//! nothing of earlier ones.
//!
//! Lua's errors and the limits leave a task's functions without running destructors. So these functions own no memory;
//! they build their bytes in [`Lua::write`].
#![expect(unsafe_code, reason = "Lua is a C library")]

mod arena;
mod loops;
mod meter;
mod state;

use crate::lua::settings::Settings;
use arena::Arena;
use corosensei::stack::{DefaultStack, Stack};
use corosensei::{Coroutine, CoroutineResult};
pub(crate) use meter::Limit;
pub(crate) use state::{Function, Lua, Type};
use std::cell::Cell;

const STACK_BYTES: usize = 8 << 20;
/// Room for the largest frame, and for the C library below it.
const STACK_RESERVE: usize = 256 << 10;
/// Buffers keep this much memory between scripts.
const KEPT_BYTES: usize = 1 << 20;

/// What a task shares with its caller.
struct Shared {
    header: *mut arena::Header,
    input: Vec<u8>,
    output: Vec<u8>,
    settings: Cell<Settings>,
}

/// The memory of a sandbox between two tasks. It holds addresses, so it fits no other sandbox.
pub(crate) struct Image {
    owner: usize,
    bytes: Vec<u8>,
}

impl Image {
    pub(crate) fn size(&self) -> usize {
        self.bytes.len()
    }
}

/// How far a task has come.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Progress {
    Paused,
    Done,
}

pub(crate) struct Sandbox {
    arena: Arena,
    shared: *mut Shared,
    /// The stack, while no task has it.
    stack: Option<DefaultStack>,
    stack_end: usize,
    task: Option<Coroutine<(), Option<Limit>, ()>>,
}

// SAFETY: a sandbox owns all that it points to, and a paused task holds nothing that belongs to a thread.
unsafe impl Send for Sandbox {}

impl Sandbox {
    /// Returns the sandbox, and an image without an interpreter. Fails if there is no memory.
    pub(crate) fn new() -> Option<(Sandbox, Image)> {
        let (arena, stack) = (Arena::new()?, DefaultStack::new(STACK_BYTES).ok()?);
        let shared = Shared {
            header: arena.header(),
            input: Vec::new(),
            output: Vec::new(),
            settings: Cell::default(),
        };
        let sandbox = Sandbox {
            arena,
            shared: Box::into_raw(Box::new(shared)),
            stack_end: stack.base().get() - STACK_BYTES + STACK_RESERVE,
            stack: Some(stack),
            task: None,
        };
        let empty = sandbox.save();
        Some((sandbox, empty))
    }

    /// Only after a task is done.
    pub(crate) fn save(&self) -> Image {
        assert!(self.task.as_ref().is_none_or(|task| task.done()));
        Image {
            owner: self.arena.header().addr(),
            bytes: self.arena.image().to_vec(),
        }
    }

    /// Prepares a task, which begins at the next [`Sandbox::resume`].
    pub(crate) fn start(&mut self, image: &Image, task: fn(&mut Lua)) {
        assert_eq!(image.owner, self.arena.header().addr());
        self.end_task();
        let shared = self.shared;
        // SAFETY: no task is left, and the image is ours.
        unsafe {
            self.arena.restore(&image.bytes);
            (*shared).output.clear();
            (*shared).settings.take();
        }
        self.task = self.stack.take().map(|stack| {
            Coroutine::with_stack(stack, move |exit: &meter::Exit, ()| {
                meter::enter(exit);
                // SAFETY: this is a task, and the sandbox outlives it.
                task(&mut unsafe { Lua::main(shared) });
            })
        });
    }

    /// Runs the task until it pauses or ends, and takes its work from `blocks`.
    pub(crate) fn resume(&mut self, input: &[u8], blocks: &mut u64) -> Result<Progress, Limit> {
        // SAFETY: the task is not running, and cannot borrow its input across a pause.
        unsafe { input.clone_into(&mut (*self.shared).input) };
        self.run(blocks)
    }

    /// Continues a script right after it has run out of time, and looks at its loops.
    pub(crate) fn prolong(&mut self, blocks: &mut u64) -> Result<Progress, Limit> {
        let (header, mut unlimited) = (self.arena.header(), u64::MAX);
        // SAFETY: Lua allows setting a hook at any moment. Without limits, the meter does not try to leave the task.
        meter::measure(&mut unlimited, 0, || unsafe {
            (*header).rounds_left = None;
            mlua_sys::lua_sethook(
                (*header).state,
                Some(loops::hook),
                mlua_sys::LUA_MASKCOUNT,
                1,
            );
        });
        self.run(blocks)
    }

    /// How many rounds the outermost `for` loop had left at the last [`Sandbox::prolong`].
    pub(crate) fn rounds_left(&self) -> Option<f64> {
        // SAFETY: the task is not running.
        unsafe { (*self.arena.header()).rounds_left }
    }

    fn run(&mut self, blocks: &mut u64) -> Result<Progress, Limit> {
        let Some(task) = self.task.as_mut().filter(|task| !task.done()) else {
            return Ok(Progress::Done);
        };
        match meter::measure(blocks, self.stack_end, || task.resume(())) {
            CoroutineResult::Return(()) => Ok(Progress::Done),
            CoroutineResult::Yield(None) => Ok(Progress::Paused),
            CoroutineResult::Yield(Some(limit)) => Err(limit),
        }
    }

    /// What the task has written.
    pub(crate) fn output(&self) -> &[u8] {
        // SAFETY: the task is not running.
        unsafe { &(*self.shared).output }
    }

    /// Abandons the task, and frees the memory that a large one has taken.
    pub(crate) fn clear(&mut self) {
        self.end_task();
        // SAFETY: the next task restores the arena.
        unsafe {
            self.arena.shrink();
            for buffer in [&mut (*self.shared).input, &mut (*self.shared).output] {
                buffer.clear();
                buffer.shrink_to(KEPT_BYTES);
            }
        }
    }

    fn end_task(&mut self) {
        if let Some(mut task) = self.task.take() {
            // SAFETY: nothing on the stack of a task has a destructor.
            unsafe { task.force_reset() };
            self.stack = Some(task.into_stack());
        }
    }
}

impl Drop for Sandbox {
    fn drop(&mut self) {
        self.end_task();
        // SAFETY: it came from `Box::into_raw`, and no task is left to use it.
        drop(unsafe { Box::from_raw(self.shared) });
    }
}
