//! The types and values that the generator and the evaluator share.

pub(super) mod schema;
pub(super) mod values;
