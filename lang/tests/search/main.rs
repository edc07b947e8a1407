//! The search for miscompiles: compiled programs must do exactly what the reference evaluator does.
//!
//! `docs/how-it-works/testing-pasc.md` describes how to run a long search, and how to replay a finding.

#![allow(clippy::unwrap_used, reason = "a test may fail where it stands")]
#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    clippy::disallowed_macros,
    reason = "the search reads files, uses threads and prints its results"
)]

mod batches;
mod compare;
mod large;
mod machine;
mod reference;
mod short;
mod written;
