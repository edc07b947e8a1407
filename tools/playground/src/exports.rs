//! What `web/worker.js` calls. It writes a request into the buffer, and then finds the answer there.

#![allow(
    unsafe_code,
    reason = "exports need fixed names, and no other symbol has their prefix"
)]

use crate::Playground;
use std::cell::RefCell;

thread_local! {
    static BUFFER: RefCell<Vec<u8>> = RefCell::default();
    static PLAYGROUND: RefCell<Playground> = RefCell::default();
}

/// Resizes the buffer, and returns its address.
#[unsafe(no_mangle)]
extern "C" fn playground_buffer(length: usize) -> *mut u8 {
    BUFFER.with_borrow_mut(|buffer| {
        buffer.resize(length, 0);
        buffer.as_mut_ptr()
    })
}

/// Replaces the request with its answer, and returns the new length.
#[unsafe(no_mangle)]
extern "C" fn playground_answer() -> usize {
    BUFFER.with_borrow_mut(|buffer| {
        let answer = PLAYGROUND.with_borrow_mut(|playground| playground.answer(buffer));
        *buffer = answer.to_string().into_bytes();
        buffer.len()
    })
}
