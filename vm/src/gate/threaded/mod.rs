//! The threaded dispatcher: each instruction is a function that ends in a jump to the next. It gives the same results as
//! [`super::portable`].
//!
//! [`lockstep`] runs two lanes and [`solo`] runs one. Both first try an instruction's common case ([`quick`]), and fall back on its
//! general meaning. Whatever changes from one instruction to the next is an argument, and so stays in a processor register.
//!
//! Nothing guarantees that a call at the end of a function becomes a jump. LLVM makes it one if both have the same signature, all
//! arguments fit in registers, and no local variable's address was given away. `checks/` looks at the code that came out,
//! and `build.rs` leaves this dispatcher out of the kinds of build that it has not looked at.
#![allow(unsafe_code)]
#![expect(private_interfaces, reason = "a dispatcher is public in name only")]

mod cursor;
mod lockstep;
mod operands;
mod quick;
mod rounding;
mod solo;
mod table;

pub(super) use solo::run as run_solo;

use super::dispatch::Dispatcher;
use crate::base::error::Stop;
use crate::lane::Lane;
use crate::lane::exec::{Bases, Next};
use crate::memory::Single;
use crate::memory::state::StateCopy;

/// The threaded dispatcher.
#[derive(Debug)]
pub enum Threaded {}

impl Dispatcher for Threaded {
    #[inline(never)]
    fn plain(lane: &mut Lane, copy: &mut StateCopy, position: u32) -> Result<Next, Stop> {
        solo::run::<Single>(lane, [copy, copy], position).end
    }

    #[inline(never)]
    fn lockstep(
        lanes: &mut [Lane; 2],
        copies: &mut [StateCopy; 2],
        positions: [u32; 2],
        apart: &Bases,
    ) -> Result<Next, Stop> {
        lockstep::run(lanes, copies, positions, apart)
    }
}
