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
    /// Whether a number is within 2% of its sum.
    pub is_near: bool,
    /// Whether an exact sum has a fraction, which makes chance less likely.
    pub has_fraction: bool,
    /// Whether its terms are two equal numbers, as when somebody doubles a regular payment.
    pub is_double: bool,
    /// Whether a matching number is more than a small count, such as the last of 1, 2 and 3.
    pub is_substantial: bool,
    /// The last exact sum of several terms, and whether another column has a different one.
    pub sum: f64,
    pub has_two_sums: bool,
}
