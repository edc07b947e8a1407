//! How [`Memory`] borrows the state copies and the limits.
//!
//! It keeps them inside the lane's [`Work`], and is that `Work` under another type. Every field is then one load away from one
//! pointer, and the optimiser knows that writing a word of the arena changes none of them.
#![allow(unsafe_code)]

use super::state::StateCopy;
use super::work::Work;
use super::{LANE, Role};
use crate::base::barrier::prefetch;
use crate::base::limits::Limits;
use std::marker::PhantomData;
use std::{ptr, slice};

/// The memory of the lane of role `R`, and what it may still take.
#[repr(transparent)]
pub(crate) struct Memory<'m, R: Role> {
    /// Never assign to this as a whole, or to its view.
    pub(crate) work: Work,
    borrows: PhantomData<(&'m StateCopy, R)>,
}

/// What the last [`Memory::new`] borrowed. Only a `Memory` follows these pointers.
#[derive(Clone, Debug)]
pub(crate) struct View {
    limits: *const Limits,
    own: *const u64,
    other: *const u64,
    /// How many words both copies have.
    words: usize,
    /// The other lane's own memory, or null.
    other_arena: *const Vec<u64>,
}

// SAFETY: the pointers stand for shared references to plain numbers.
unsafe impl Send for View {}
// SAFETY: as for `Send`.
unsafe impl Sync for View {}

impl View {
    pub(super) const NONE: View = View {
        limits: ptr::null(),
        own: ptr::null(),
        other: ptr::null(),
        words: 0,
        other_arena: ptr::null(),
    };
}

impl<'m, R: Role> Memory<'m, R> {
    /// `own` is the lane's copy of the state, `other` the other lane's.
    #[inline]
    pub(crate) fn new(
        work: &'m mut Work,
        limits: &'m Limits,
        own: &'m StateCopy,
        other: &'m StateCopy,
    ) -> &'m mut Memory<'m, R> {
        let (own, other) = (own.words(), other.words());
        work.view = View {
            limits,
            own: own.as_ptr(),
            other: other.as_ptr(),
            words: own.len().min(other.len()),
            other_arena: ptr::null(),
        };
        // SAFETY: the arguments stay borrowed for `'m`.
        unsafe { Memory::resume(work) }
    }

    /// The memory that [`Memory::new`] last made of `work`.
    ///
    /// # Safety
    /// The limits and copies of that call must neither move nor change from then until `'m` ends.
    #[inline(always)]
    pub(crate) unsafe fn resume(work: &'m mut Work) -> &'m mut Memory<'m, R> {
        // SAFETY: the type is transparent.
        unsafe { &mut *ptr::from_mut(work).cast() }
    }

    /// The lane's own copy of the state, and the other lane's. They have the same length.
    #[inline(always)]
    pub(super) fn copies(&self) -> [&'m [u64]; 2] {
        let View {
            own, other, words, ..
        } = self.work.view;
        // SAFETY: both are borrowed for `'m`, and have at least this many words.
        unsafe {
            [
                slice::from_raw_parts(own, words),
                slice::from_raw_parts(other, words),
            ]
        }
    }

    /// # Safety
    /// The arena must be alive, and not borrowed mutably, whenever this memory is used.
    #[cfg(pasc_threaded)]
    pub(crate) unsafe fn set_other_arena(&mut self, arena: *const Vec<u64>) {
        self.work.view.other_arena = arena;
    }

    /// The other lane is about to read the same word of its own arena, so both cache misses can overlap. No value depends on this.
    #[inline(always)]
    pub(crate) fn prefetch_for_other(&self, address: u64) {
        // SAFETY: see `set_other_arena`.
        if R::HARDENED
            && address & LANE != 0
            && let Some(arena) = unsafe { self.work.view.other_arena.as_ref() }
        {
            prefetch(arena, address ^ LANE);
        }
    }

    /// The limits, for a caller that tells fault injection itself which one it reads.
    #[inline(always)]
    pub(super) fn untouched_limits(&self) -> &'m Limits {
        // SAFETY: they are borrowed for `'m`.
        unsafe { &*self.work.view.limits }
    }
}
