//! The members of one record, whose values are still text: the cells of a row, or the keys of a JSON object.

pub mod block;
pub mod fields;
pub mod members;
pub mod objects;
pub mod scan;
pub mod tokens;

/// If a number of a row is the sum of those above it: how many terms that sum has. Otherwise 0.
#[derive(Clone, Copy, Default)]
pub struct SummedTerms {
    pub exact: u64,
    /// Also counts a sum that is rounded, or that leaves out subtotals.
    pub close: u64,
    /// The last exact sum of several terms, and whether another column has a different one.
    pub sum: f64,
    pub has_two_sums: bool,
}
