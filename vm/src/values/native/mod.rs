//! The code of the native functions, which `program/natives.rs` lists.
//!
//! A function takes words as registers hold them, and returns a word or a runtime error. Each lane calls it on its own
//! memory and pays fuel by the size of what it reads and makes. Except in `usage.rs`,
//! `failure.rs` and `extension.rs`, the result depends only on the arguments.

mod calendar;
mod case;
mod counted;
pub(crate) mod decimal;
mod extension;
mod failure;
pub(crate) mod float;
mod hash;
mod math;
mod number;
mod observed;
mod pattern;
#[cfg(pasc_threaded)]
pub(crate) mod quick;
mod range;
mod slices;
mod string;
mod text;
mod usage;

use crate::base::error::Stop;
use crate::base::trap::Trap;
use crate::memory::{Memory, Role};
use crate::program::natives::{FIRST_EXTENSION, MAX_NATIVE_ARGUMENTS, native_table};
pub(crate) use float::check_rounding;
use range::ByteRange;
use smallvec::SmallVec;

type Words = [u64; MAX_NATIVE_ARGUMENTS];
type Function<R> = fn(&mut Memory<'_, R>, Words) -> Result<u64, Stop>;

macro_rules! dispatch {
    ($($code:literal $name:ident($($ty:ident),*) -> $result:ident = $module:ident::$method:ident, $meaning:literal;)+) => {
        /// Runs a function.
        pub(crate) fn run<R: Role>(
            memory: &mut Memory<'_, R>,
            number: u32,
            arguments: [u64; MAX_NATIVE_ARGUMENTS],
        ) -> Result<u64, Stop> {
            // A call by address: were all functions part of this one, each would save registers for all.
            let function: Function<R> = match number {
                $($code => $module::$method,)+
                _ if number > FIRST_EXTENSION => extension::extension,
                _ => return Err(Trap::Code.into()),
            };
            function(memory, arguments)
        }
    };
}
native_table!(dispatch);

/// A copy of the bytes of a string, for work that needs the memory meanwhile. Few bytes need no allocation.
fn read<R: Role>(memory: &mut Memory<'_, R>, reference: u64) -> Result<SmallVec<u8, 128>, Stop> {
    let part = ByteRange::whole(memory, reference)?;
    Ok(SmallVec::from(part.bytes(memory)?))
}
