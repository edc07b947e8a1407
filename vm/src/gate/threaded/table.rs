//! Builds a dispatcher's table from the instructions and their common cases.

use super::cursor::Cursor;
use crate::base::error::Stop;
use crate::memory::Role;
use crate::program::instructions::instruction_table;

/// Takes the address of a function, so that the optimiser leaves its arguments where they are, and assumes nothing about them.
macro_rules! keep_signature {
    ($function:ident) => {
        // SAFETY: this is only a comment.
        unsafe { std::arch::asm!("/* {} */", sym $function, options(nomem, nostack, preserves_flags)) }
    };
}
pub(super) use keep_signature;

/// A function as an argument. Passed by name, it would be called through a shim that the optimiser may not inline.
macro_rules! inlined {
    ($function:path) => {
        #[inline(always)]
        |lane| $function(lane)
    };
}
pub(super) use inlined;

macro_rules! meaning {
    ($method:ident, Straight) => {
        #[inline(never)]
        pub(in super::super) fn $method<R: Role>(lane: Cursor<R>) -> Result<(), Stop> {
            lane.general(|step, word| step.$method(word))
        }
    };
    ($method:ident, End) => {
        #[inline(never)]
        pub(in super::super) fn $method<R: Role>(lane: Cursor<R>) -> Option<u32> {
            lane.general_end(|step, word, after| step.$method(word, after))
        }
    };
}

macro_rules! meanings {
    ($($method:ident = $code:literal, $name:ident, $kind:ident, $operands:tt, $effects:tt, $meaning:literal;)+) => {
        $(meaning!($method, $kind);)+
    };
}

/// The general meaning of each instruction for one lane. These are never inlined, so two lanes share no part of their work.
pub(super) mod meanings {
    use super::*;
    instruction_table!(meanings);
}

/// Makes the module `general`, with a module for each instruction. The dispatcher's macro `functions` fills them.
macro_rules! general_modules {
    ($($method:ident = $code:literal, $name:ident, $kind:ident, $operands:tt, $effects:tt, $meaning:literal;)+) => {
        mod general {
            $(pub(super) mod $method {
                use super::super::*;
                use $crate::gate::threaded::table::meanings::$method as meaning;
                pub(in super::super) const OPCODE: u8 = $code;
                functions!($kind);
            })+
        }

        const GENERAL: [Function; 256] = {
            let mut table: [Function; 256] = [unknown; 256];
            $(table[$code] = general::$method::start;)+
            table
        };
    };
}
pub(super) use general_modules;

/// Makes the module `common`, with a module for each common case, and the tables by opcode and by native function.
macro_rules! common_modules {
    ($($shape:ident { $($case:ident else $group:ident::$fallback:ident,)+ })+ ; $($function:ident = $native:ident,)+) => {
        mod common {
            $($(pub(super) mod $case {
                use super::super::{*, $group::$fallback as fallback};
                use $crate::gate::threaded::quick::$case as case;
                pub(in super::super) use fallback::OPCODE;
                functions!($shape);
            })+)+

            $(pub(super) mod $function {
                use super::super::{*, general::native::{self as fallback, OPCODE}};
                use $crate::gate::threaded::quick::{self, Quick};

                #[inline(always)]
                fn case(lane: Quick<impl Role>) -> Option<()> {
                    lane.native(Native::$native, inlined!(quick::$function))
                }
                functions!(straight);
            })+
        }

        pub(super) static TABLE: [Function; 256] = {
            let mut table = GENERAL;
            $($(table[common::$case::OPCODE as usize] = common::$case::start;)+)+
            table[general::native::OPCODE as usize] = choose_native;
            table
        };

        /// Indexed by the lowest byte of the function's number.
        static NATIVES: [Function; 256] = {
            let mut table: [Function; 256] = [general::native::start; 256];
            $(table[Native::$native as usize] = common::$function::start;)+
            table
        };
    };
}
pub(super) use common_modules;
