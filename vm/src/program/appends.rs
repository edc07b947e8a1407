//! Marks a program whose attempts append to shared slices in place; see `values/windows.rs`.
//!
//! A program without the mark copies the slice for each such append, and so costs what it did in 0.1.3. [`Program`] cannot get
//! further fields, so the mark is a record type that nothing uses.

use super::Program;
use super::types::{Type, TypeId};

/// The name of the record. No declared name has a space.
const NAME: &str = "appends in attempts";

/// The type that marks a program.
pub fn mark() -> Type {
    Type::Record {
        name: NAME.to_owned(),
        fields: Vec::new(),
    }
}

impl Program {
    pub(crate) fn appends_in_attempts(&self) -> bool {
        let mut types = (0..self.types.len() as u32).filter_map(|id| self.types.get(TypeId(id)));
        types.any(|ty| matches!(ty, Type::Record { name, .. } if name == NAME))
    }
}
