//! Notices when the system refuses memory, so that the node does not take the consequences for corruption.
//!
//! With the feature `allocator`, this is the global allocator. It also stops a state from growing into the memory that
//! the rest of the node needs: the handler fails instead, and the node keeps serving.

#![allow(unsafe_code, reason = "allocators have no safe interface")]
#![cfg_attr(not(feature = "allocator"), allow(dead_code))]

use nix::libc;
use std::alloc::{GlobalAlloc, Layout, System};
use std::cell::Cell;
use std::io;
use std::sync::atomic::{AtomicU8, AtomicU64, Ordering::Relaxed};

/// What to do about it.
pub const ADVICE: &str = pasc_core::error::MEMORY_ADVICE;

/// A state may grow only if this much memory stays free, plus an eighth of the state's size for merging the log.
const SPARE_BYTES: usize = 32 << 20;
/// Smaller states fit in the spare room of any machine.
const LARGE_BYTES: usize = 8 << 20;
/// No limit allows a block of this size, so asking for one shows a damaged length, not a lack of memory.
const ABSURD_BYTES: u64 = 1 << 36;
/// A refusal explains failures for this many ticks.
const RECENT_TICKS: u8 = 2;

static REFUSALS: AtomicU64 = AtomicU64::new(0);
static RECENCY: AtomicU8 = AtomicU8::new(0);

thread_local! {
    static POLICY: Cell<Policy> = const { Cell::new(Policy::Normal) };
    /// The size to which one copy of a state has been allowed to grow, until the other follows.
    static GRANTED: Cell<usize> = const { Cell::new(0) };
}

/// How a thread allocates.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Policy {
    /// As the system allows.
    Normal,
    /// A refusal aborts the process. Recovery would take it for a damaged file.
    Abort,
    /// A state grows only if that leaves room to spare.
    Spare,
}

impl Policy {
    /// Applies to the calling thread while it does this work.
    pub fn apply<T>(self, work: impl FnOnce() -> T) -> T {
        let before = POLICY.replace(self);
        let result = work();
        POLICY.set(before);
        result
    }
}

/// How many allocations and threads the system has refused.
pub fn refusals() -> u64 {
    REFUSALS.load(Relaxed)
}

/// Whether memory has just run out. A signal handler may call this.
pub fn is_exhausted() -> bool {
    // Stacks, and the memory of libraries, do not come from the allocator.
    RECENCY.load(Relaxed) > 0 || !has_room(LARGE_BYTES / 2)
}

/// Called every second. Returns whether anything was refused since the last call.
pub(crate) fn tick() -> bool {
    RECENCY.try_update(Relaxed, Relaxed, |ticks| ticks.checked_sub(1)) == Ok(RECENT_TICKS)
}

/// Counts a thread that could not start, and explains that.
pub(crate) fn thread_refused(name: &str, error: &io::Error) -> io::Error {
    REFUSALS.fetch_add(1, Relaxed);
    let text = format!(
        "cannot start the thread `{name}`: {error}. The node is out of memory or threads; raise its limits on both"
    );
    io::Error::new(io::ErrorKind::OutOfMemory, text)
}

/// Whether the system would grant this much more memory, and let the node use it.
pub(crate) fn has_room(bytes: usize) -> bool {
    crate::cgroup::has_room(bytes) && can_map(bytes)
}

fn can_map(bytes: usize) -> bool {
    let access = libc::PROT_READ | libc::PROT_WRITE;
    let flags = libc::MAP_PRIVATE | libc::MAP_ANONYMOUS;
    // SAFETY: nothing else knows of the new mapping, and it is removed whole.
    unsafe {
        let start = libc::mmap(std::ptr::null_mut(), bytes, access, flags, -1, 0);
        start != libc::MAP_FAILED && libc::munmap(start, bytes) == 0
    }
}

struct Allocator;

#[cfg(feature = "allocator")]
#[global_allocator]
static ALLOCATOR: Allocator = Allocator;

// SAFETY: every call goes to the system's allocator unchanged, or fails without touching the block.
unsafe impl GlobalAlloc for Allocator {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        // SAFETY: the caller has the same duties.
        unsafe {
            with_huge_pages(
                checked(System.alloc(layout), layout.size()),
                layout.align(),
                layout.size(),
            )
        }
    }

    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        // SAFETY: the caller has the same duties.
        checked(unsafe { System.alloc_zeroed(layout) }, layout.size())
    }

    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        // SAFETY: the caller has the same duties.
        unsafe { System.dealloc(block, layout) }
    }

    unsafe fn realloc(&self, block: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        if size >= LARGE_BYTES && takes_spare_room(layout, size) {
            return checked(std::ptr::null_mut(), size);
        }
        // SAFETY: the caller has the same duties.
        unsafe {
            with_huge_pages(
                checked(System.realloc(block, layout, size), size),
                layout.align(),
                size,
            )
        }
    }
}

/// Asks for huge pages for a large array of words, such as a state. It is read at random, so most reads would miss the TLB.
///
/// # Safety
/// The block is null, or a new one from the system's allocator.
#[inline(always)]
#[cfg_attr(not(target_os = "linux"), allow(unused_variables))]
unsafe fn with_huge_pages(block: *mut u8, align: usize, size: usize) -> *mut u8 {
    #[cfg(target_os = "linux")]
    if size >= LARGE_BYTES && align == align_of::<u64>() && !block.is_null() {
        // The advice must cover the block's whole mapping. Otherwise that splits, and `realloc` has to copy instead of remapping.
        // SAFETY: `malloc` made the block. The advice changes no content, and may fail.
        unsafe {
            let before = block.addr() % libc::sysconf(libc::_SC_PAGESIZE) as usize;
            let length = before + libc::malloc_usable_size(block.cast());
            libc::madvise(
                block.wrapping_sub(before).cast(),
                length,
                libc::MADV_HUGEPAGE,
            );
        }
    }
    block
}

/// Only a state is an array of words that grows by less than doubling, and it can do without. Both of its copies get the
/// same answer.
#[cold]
fn takes_spare_room(old: Layout, size: usize) -> bool {
    let is_state = old.align() == align_of::<u64>() && (old.size()..2 * old.size()).contains(&size);
    if !is_state || POLICY.get() != Policy::Spare || GRANTED.take() == size {
        return false;
    }
    let fits = has_room(2 * (size - old.size()) + size / 8 + SPARE_BYTES);
    GRANTED.set(if fits { size } else { 0 });
    !fits
}

#[inline(always)]
fn checked(block: *mut u8, size: usize) -> *mut u8 {
    if block.is_null() {
        note_refusal(size);
    }
    block
}

#[cold]
fn note_refusal(size: usize) {
    if (size as u64) < ABSURD_BYTES {
        REFUSALS.fetch_add(1, Relaxed);
        RECENCY.store(RECENT_TICKS, Relaxed);
        if POLICY.get() == Policy::Abort {
            std::process::abort();
        }
    }
}
