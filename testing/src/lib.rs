//! Tests in Rust for programs in pasc.
//!
//! ```no_run
//! #[test]
//! fn the_bytecode_is_the_one_that_was_accepted() {
//!     pasc_testing::assert_listing!("counter.pasc");
//! }
//!
//! #[test]
//! fn the_trace_sends_what_it_should() {
//!     pasc_testing::assert_trace!("counter.pasc", "trace.jsonl", "expected.jsonl");
//! }
//! ```
//!
//! Paths are those of the package that holds the test. The macros run what `pasc test` runs for a listing or a trace. With
//! `PASC_ACCEPT=1` in the environment, they save the changes instead of failing.
//!
//! [`listing!`] and [`outputs!`] return such texts for a snapshot library such as insta.
#![warn(missing_docs)]

mod checks;

pub use checks::{check_listing, check_trace, listing_of, outputs_of};

/// Fails if the bytecode of a program is not the one of its listing.
#[macro_export]
macro_rules! assert_listing {
    ($program:expr $(,)?) => {
        if let Err(difference) = $crate::check_listing(env!("CARGO_MANIFEST_DIR"), $program) {
            panic!("{difference}");
        }
    };
}

/// Fails if the run of a program on a trace differs from a file of expected outputs, in any mode, or from that of its unoptimised build.
#[macro_export]
macro_rules! assert_trace {
    ($program:expr, $trace:expr, $expected:expr $(,)?) => {
        let folder = env!("CARGO_MANIFEST_DIR");
        if let Err(difference) = $crate::check_trace(folder, $program, $trace, $expected) {
            panic!("{difference}");
        }
    };
}

/// The listing of a program, as text. Panics if the program does not compile.
#[macro_export]
macro_rules! listing {
    ($program:expr $(,)?) => {
        $crate::listing_of(env!("CARGO_MANIFEST_DIR"), $program)
            .unwrap_or_else(|problem| panic!("{problem}"))
    };
}

/// The inputs, outputs and final state of a run, as text. Options such as `"--param=fee=3"` can follow the trace. Panics if the run
/// stops early, as at a broken invariant.
#[macro_export]
macro_rules! outputs {
    ($program:expr, $trace:expr $(, $option:expr)* $(,)?) => {
        $crate::outputs_of(env!("CARGO_MANIFEST_DIR"), $program, $trace, &[$($option),*]).unwrap_or_else(|problem| panic!("{problem}"))
    };
}
