//! A heap of its own for each simulated node.
//!
//! Real nodes share no memory. So after a wrong length or pointer, a node must overwrite its own data, and not that of a healthy node
//! or of the simulator. The heaps lie so far apart that no overflow and no single flipped bit leads from one into another.
//!
//! The worker redirects the executable's calls of `malloc` and its relatives at run time, so other commands are not slowed down.

use super::code::Code;
use crate::framework::watch;
use dlmalloc::Dlmalloc;
use libc::c_int;
use std::cell::Cell;
use std::ffi::CStr;
use std::ptr::null_mut;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicPtr, Ordering::Relaxed};

/// Linux puts the executable below this address, and libraries and stacks far above it.
const FIRST_ADDRESS: usize = 0x6800_0000_0000;
/// No heap can grow beyond this, because the sandbox limits the whole process to that much.
const HEAP_BYTES: usize = 1 << 32;
/// The addresses that are set aside for each node. A flipped bit in a pointer or an index moves an address by a power of two, times the
/// size of an element. With this prime factor, no usual size gives the distance between two heaps.
const SHARE_BYTES: usize = 19 * HEAP_BYTES;
/// A heap grows by huge pages, where the system has them. Each fault needs a fork, whose cost depends on the number of pages.
const HUGE_PAGE_BYTES: usize = 2 << 20;
/// Any further nodes use the simulator's heap.
const MAX_NODES: usize = 256;

type Heap = Dlmalloc<Region>;

static HEAPS: [AtomicPtr<Heap>; MAX_NODES] = [const { AtomicPtr::new(null_mut()) }; MAX_NODES];
static LIBRARY: OnceLock<Library> = OnceLock::new();

/// The functions of the C library, whose heap is the simulator's.
struct Library {
    malloc: unsafe extern "C" fn(usize) -> *mut u8,
    calloc: unsafe extern "C" fn(usize, usize) -> *mut u8,
    posix_memalign: unsafe extern "C" fn(*mut *mut u8, usize, usize) -> c_int,
    realloc: unsafe extern "C" fn(*mut u8, usize) -> *mut u8,
    free: unsafe extern "C" fn(*mut u8),
    malloc_usable_size: unsafe extern "C" fn(*mut u8) -> usize,
}

/// The pages of one heap. They are never returned to the system.
struct Region {
    end: Cell<usize>,
}

// SAFETY: `alloc` returns new pages that nothing else uses, and all other changes are refused.
unsafe impl dlmalloc::Allocator for Region {
    fn alloc(&self, size: usize) -> (*mut u8, usize, u32) {
        let start = self.end.get() as *mut libc::c_void;
        let Some(size) = size.checked_next_multiple_of(HUGE_PAGE_BYTES) else {
            return (null_mut(), 0, 0);
        };
        let access = libc::PROT_READ | libc::PROT_WRITE;
        let flags = libc::MAP_PRIVATE | libc::MAP_ANONYMOUS | libc::MAP_FIXED_NOREPLACE;
        // SAFETY: the call fails if the addresses are in use.
        if unsafe { libc::mmap(start, size, access, flags, -1, 0) } != start {
            return (null_mut(), 0, 0);
        }
        // SAFETY: this advice does not change the contents of the pages.
        unsafe { libc::madvise(start, size, libc::MADV_HUGEPAGE) };
        self.end.set(start.addr() + size);
        (start.cast(), size, 0)
    }

    fn remap(&self, _: *mut u8, _: usize, _: usize, _: bool) -> *mut u8 {
        null_mut()
    }

    fn free_part(&self, _: *mut u8, _: usize, _: usize) -> bool {
        false
    }

    fn free(&self, _: *mut u8, _: usize) -> bool {
        false
    }

    fn can_release_part(&self, _: u32) -> bool {
        false
    }

    fn allocates_zeros(&self) -> bool {
        true
    }

    fn page_size(&self) -> usize {
        super::code::PAGE_BYTES as usize
    }
}

fn start_of(node: usize) -> usize {
    FIRST_ADDRESS + node * SHARE_BYTES
}

/// The heap of the node whose code is running. It is made at its first use.
fn current() -> Option<*mut Heap> {
    let node = watch::running_node()?;
    let heap = HEAPS.get(node)?;
    if heap.load(Relaxed).is_null() {
        let _scope = watch::enter_simulator();
        let end = Cell::new(start_of(node));
        let made = Box::new(Heap::new_with_allocator(Region { end }));
        heap.store(Box::into_raw(made), Relaxed);
    }
    Some(heap.load(Relaxed))
}

/// The node's heap that a block came from.
fn owner(block: *mut u8) -> Option<*mut Heap> {
    let node = block.addr().checked_sub(FIRST_ADDRESS)? / SHARE_BYTES;
    Some(HEAPS.get(node)?.load(Relaxed))
}

fn library() -> &'static Library {
    LIBRARY.get().unwrap_or_else(|| std::process::abort())
}

// Callers of these six functions follow the rules of C. A node's heap is never in use twice at once, because only one thread runs
// nodes, and the signal handler uses the simulator's heap.

unsafe extern "C" fn malloc(size: usize) -> *mut u8 {
    // SAFETY: no other call is using the node's heap, and both allocators accept any size.
    match current() {
        Some(heap) => unsafe { (*heap).c_malloc(size) },
        None => unsafe { (library().malloc)(size) },
    }
}

unsafe extern "C" fn calloc(count: usize, size: usize) -> *mut u8 {
    // SAFETY: no other call is using the node's heap, and both allocators accept any size.
    match current() {
        Some(heap) => unsafe { (*heap).calloc(count.saturating_mul(size), 1) },
        None => unsafe { (library().calloc)(count, size) },
    }
}

unsafe extern "C" fn posix_memalign(result: *mut *mut u8, align: usize, size: usize) -> c_int {
    let Some(heap) = current() else {
        // SAFETY: the arguments are passed on unchanged.
        return unsafe { (library().posix_memalign)(result, align, size) };
    };
    // SAFETY: no other call is using the heap, and the caller gives a valid alignment.
    let block = unsafe { (*heap).c_memalign(align, size) };
    if block.is_null() {
        return libc::ENOMEM;
    }
    // SAFETY: the caller gives a place for the result.
    unsafe { result.write(block) };
    0
}

unsafe extern "C" fn realloc(block: *mut u8, size: usize) -> *mut u8 {
    // SAFETY: the block goes to the allocator that made it, which no other call is using.
    match owner(block) {
        Some(heap) => unsafe { (*heap).c_realloc(block, size) },
        None => unsafe { (library().realloc)(block, size) },
    }
}

unsafe extern "C" fn free(block: *mut u8) {
    // SAFETY: the block goes to the allocator that made it, which no other call is using.
    match owner(block) {
        Some(heap) => unsafe { (*heap).c_free(block) },
        None => unsafe { (library().free)(block) },
    }
}

/// pasc needs the answer only to ask for huge pages, which a node's heap has already.
unsafe extern "C" fn malloc_usable_size(block: *mut u8) -> usize {
    // SAFETY: the block goes to the allocator that made it, which no other call is using.
    match owner(block) {
        Some(_) => 0,
        None => unsafe { (library().malloc_usable_size)(block) },
    }
}

/// # Safety
/// `F` is a pointer to a function with the right signature.
unsafe fn find<F>(name: &CStr) -> Option<F> {
    // SAFETY: the name ends with a zero, and the caller vouches for the type.
    unsafe {
        let function = libc::dlsym(libc::RTLD_NEXT, name.as_ptr());
        (!function.is_null()).then(|| std::mem::transmute_copy(&function))
    }
}

/// From now on, each node allocates from its own heap. Fails if the executable is linked statically.
///
/// A running function may have loaded the address of the old `free` already, so it must never get a node's block.
pub(super) fn separate(code: &Code) -> Option<()> {
    // SAFETY: the fields have the signatures of these functions.
    let library = unsafe {
        Library {
            malloc: find(c"malloc")?,
            calloc: find(c"calloc")?,
            posix_memalign: find(c"posix_memalign")?,
            realloc: find(c"realloc")?,
            free: find(c"free")?,
            malloc_usable_size: find(c"malloc_usable_size")?,
        }
    };
    LIBRARY.get_or_init(|| library);
    for (name, function) in [
        ("free", free as *const ()),
        ("realloc", realloc as _),
        ("malloc_usable_size", malloc_usable_size as _),
        ("malloc", malloc as _),
        ("calloc", calloc as _),
        ("posix_memalign", posix_memalign as _),
    ] {
        // SAFETY: each function has the signature of the one that it replaces, and accepts that one's blocks.
        unsafe { code.redirect(name, function) }.ok()?;
    }
    Some(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::hint::black_box;

    #[test]
    fn no_flipped_bit_leads_into_another_heap() {
        let heaps =
            Vec::from_iter((0..MAX_NODES).map(|it| start_of(it)..start_of(it) + HEAP_BYTES));
        for own in &heaps {
            for bit in 0..usize::BITS {
                let moved = |address: usize| {
                    [
                        address.wrapping_add(1 << bit),
                        address.wrapping_sub(1 << bit),
                    ]
                };
                for address in [own.start, own.end - 1].into_iter().flat_map(moved) {
                    assert!(heaps.iter().all(|it| it == own || !it.contains(&address)));
                }
            }
        }
    }

    #[test]
    fn each_kind_of_block_stays_in_the_heap_of_the_node_that_made_it() {
        #[repr(align(256))]
        struct Aligned(#[allow(dead_code)] u8);
        fn is_in<T>(node: usize, block: *const T) -> bool {
            (start_of(node)..start_of(node) + HEAP_BYTES).contains(&black_box(block).addr())
        }
        #[inline(never)]
        fn check(node: usize) {
            let scope = watch::enter_node(node);
            drop(black_box(vec![7u8; 5000]));
            let (zeros, mut list) = (black_box(vec![0u8; 5000]), black_box(vec![1u8, 2]));
            let aligned = black_box(Box::new(Aligned(0)));
            drop(scope);
            list.resize(1 << 24, 3);
            let simulators = Box::new(0);
            assert!(zeros.iter().all(|it| *it == 0) && list[..3] == [1, 2, 3]);
            assert!(is_in(node, zeros.as_ptr()) && is_in(node, list.as_ptr()));
            assert!(is_in(node, &*aligned));
            assert!(black_box(&raw const *aligned).is_aligned());
            assert!(owner(black_box(&raw const *simulators).cast_mut().cast()).is_none());
        }
        // Loading fails unless the linker keeps some code of the host.
        black_box(pasc_host::timers::Timers::new(&[]));
        let code = super::super::code::load().expect("the test has symbols");
        assert!(separate(code).is_some());
        (0..3).for_each(check);
    }
}
