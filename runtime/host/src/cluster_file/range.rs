//! Settings for which each seed draws a value.

use serde::{Deserialize, Serialize};

/// One value, or two of which each seed draws one between them, both included.
#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
#[serde(
    untagged,
    expecting = "expected one value such as 3 or \"20ms\", or two in a list: least and greatest"
)]
pub enum Range<T> {
    /// Always this one.
    One(T),
    /// From the first to the second.
    Between([T; 2]),
}

impl<T: Copy> Range<T> {
    /// Least and greatest.
    pub fn ends(&self) -> [T; 2] {
        match *self {
            Range::One(value) => [value, value],
            Range::Between(ends) => ends,
        }
    }
}
