//! The memory of an interpreter: one region that also holds its allocator, so that a copy of it is a complete image.
//!
//! Lua hashes tables and functions by the low 32 bits of their addresses. Every arena begins at a multiple of 2^32, so
//! the same script iterates in the same order in both lanes.

use super::meter::{self, Limit};
use libc::{MAP_ANONYMOUS, MAP_FAILED, MAP_PRIVATE, PROT_NONE, PROT_READ, PROT_WRITE};
use mlua_sys::lua_State;
use std::ffi::c_void;
use std::ptr;

const ARENA_BYTES: usize = 64 << 20;
const ALIGNMENT: usize = 1 << 32;
/// Memory beyond this goes back to the operating system after a script.
const KEPT_BYTES: usize = 4 << 20;

/// Blocks have sizes in steps of 16 bytes up to here, and four sizes for each power of two above.
const SMALL_BYTES: usize = 512;
const CLASSES: usize = 128;

/// The start of an arena.
#[repr(C, align(16))]
pub(super) struct Header {
    pub(super) state: *mut lua_State,
    /// See `loops.rs`.
    pub(super) rounds_left: Option<f64>,
    /// The offset of the first byte that was never allocated.
    top: usize,
    /// The first free block of each size. A free block begins with the address of the next.
    free: [*mut u8; CLASSES],
}

pub(super) struct Arena(*mut Header);

impl Arena {
    pub(super) fn new() -> Option<Arena> {
        let reserved = ALIGNMENT + ARENA_BYTES;
        let flags = MAP_PRIVATE | MAP_ANONYMOUS;
        // SAFETY: all calls stay within a new mapping.
        unsafe {
            let start = libc::mmap(ptr::null_mut(), reserved, PROT_NONE, flags, -1, 0);
            if start == MAP_FAILED {
                return None;
            }
            let skipped = start.addr().next_multiple_of(ALIGNMENT) - start.addr();
            let base = start.byte_add(skipped);
            if skipped > 0 {
                libc::munmap(start, skipped);
            }
            libc::munmap(base.byte_add(ARENA_BYTES), ALIGNMENT - skipped);
            let arena = Arena(base.cast());
            if libc::mprotect(base, ARENA_BYTES, PROT_READ | PROT_WRITE) != 0 {
                return None;
            }
            (*arena.0).top = size_of::<Header>();
            (&raw mut (*arena.0).rounds_left).write(None);
            Some(arena)
        }
    }

    pub(super) fn header(&self) -> *mut Header {
        self.0
    }

    /// All that is in use.
    pub(super) fn image(&self) -> &[u8] {
        // SAFETY: `top` is within the mapping.
        unsafe { std::slice::from_raw_parts(self.0.cast(), (*self.0).top) }
    }

    /// # Safety
    /// The image is from this arena, and no interrupted task will go on.
    pub(super) unsafe fn restore(&mut self, image: &[u8]) {
        // SAFETY: an image of this arena fits in its mapping, and `&mut self` rules out that it still borrows from it.
        unsafe { ptr::copy_nonoverlapping(image.as_ptr(), self.0.cast(), image.len()) };
    }

    /// # Safety
    /// Nothing reads the arena until it is restored.
    pub(super) unsafe fn shrink(&mut self) {
        // SAFETY: the range lies within the mapping, and the caller does not need what it holds.
        unsafe {
            if (*self.0).top > KEPT_BYTES {
                let rest = self.0.byte_add(KEPT_BYTES).cast();
                libc::madvise(rest, ARENA_BYTES - KEPT_BYTES, libc::MADV_DONTNEED);
                (*self.0).top = KEPT_BYTES;
            }
        }
    }
}

impl Drop for Arena {
    fn drop(&mut self) {
        // SAFETY: the mapping is ours.
        unsafe { libc::munmap(self.0.cast(), ARENA_BYTES) };
    }
}

/// The class of a block that holds `size` bytes, and the size of that block.
fn class_of(size: usize) -> (usize, usize) {
    if size <= SMALL_BYTES {
        return (size.div_ceil(16), size.next_multiple_of(16));
    }
    let power = (size - 1).ilog2();
    let quarter = 1 << (power - 2);
    let quarters = size.div_ceil(quarter);
    (4 * power as usize + quarters, quarters * quarter)
}

/// Lua's `lua_Alloc`. A full arena stops the script, so that `pcall` cannot hide it.
pub(super) unsafe extern "C" fn reallocate(
    header: *mut c_void,
    old: *mut c_void,
    old_size: usize,
    size: usize,
) -> *mut c_void {
    if size > ARENA_BYTES {
        meter::stop(Limit::Memory);
    }
    let (header, old) = (header.cast::<Header>(), old.cast::<u8>());
    let ((old_class, _), (class, block_bytes)) = (class_of(old_size), class_of(size));
    if class == old_class {
        return old.cast();
    }
    meter::charge(4 + old_size.min(size) / 8);
    // SAFETY: Lua passes the header and a block of its arena, with the size that it asked for.
    unsafe {
        let new = match size {
            0 => ptr::null_mut(),
            _ => allocate(header, class, block_bytes),
        };
        if !old.is_null() {
            if size > 0 {
                ptr::copy_nonoverlapping(old, new, old_size.min(size));
            }
            old.cast::<*mut u8>().write((*header).free[old_class]);
            (*header).free[old_class] = old;
        }
        new.cast()
    }
}

/// # Safety
/// `header` begins a live arena, and `block_bytes` is the size of `class`.
unsafe fn allocate(header: *mut Header, class: usize, block_bytes: usize) -> *mut u8 {
    // SAFETY: the header is valid, and each free block begins with the address of the next.
    unsafe {
        let free = (*header).free[class];
        if !free.is_null() {
            (*header).free[class] = free.cast::<*mut u8>().read();
            return free;
        }
        let start = (*header).top;
        if start + block_bytes > ARENA_BYTES {
            meter::stop(Limit::Memory);
        }
        // New memory costs page faults.
        meter::charge(block_bytes / 4);
        (*header).top += block_bytes;
        header.cast::<u8>().add(start)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_class_has_one_size_that_fits_all_its_requests() {
        let mut sizes = [None; CLASSES];
        let edges = (10..=26).flat_map(|power| [(1 << power) - 1, 1 << power]);
        for size in (0..100_000).chain(edges) {
            let (class, block) = class_of(size);
            assert!(block >= size && block % 16 == 0, "{size}");
            assert_eq!(*sizes[class].get_or_insert(block), block, "{size}");
        }
    }
}
