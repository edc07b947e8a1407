//! Marks a program for a quicker way of the machine, which has another cost or layout. A built program without the mark keeps its own.
//!
//! [`Program`] cannot get further fields, so a mark is a record type that nothing uses.

use super::Program;
use super::types::{Type, TypeId};

#[derive(Clone, Copy)]
pub enum Feature {
    /// Attempts append to shared slices in place, instead of copying them; see `values/windows.rs`.
    AppendsInAttempts,
    /// Sorting and ordered maps look at the prefixes of `values/prefix.rs` first.
    ComparesPrefixes,
    /// A large hash table of the state gets four times its buckets at once; see `values/map/index.rs`.
    GrowsInBulk,
}

impl Feature {
    /// The name of the record. No declared name has a space.
    fn name(self) -> &'static str {
        match self {
            Feature::AppendsInAttempts => "appends in attempts",
            Feature::ComparesPrefixes => "compares prefixes",
            Feature::GrowsInBulk => "grows in bulk",
        }
    }
}

impl Program {
    /// If the table of types is full, the program stays correct without the mark.
    pub fn enable(&mut self, feature: Feature) {
        let _ = self.types.intern(Type::Record {
            name: feature.name().to_owned(),
            fields: Vec::new(),
        });
    }

    pub(crate) fn has(&self, feature: Feature) -> bool {
        let mut types = (0..self.types.len() as u32).filter_map(|id| self.types.get(TypeId(id)));
        types.any(|ty| matches!(ty, Type::Record { name, .. } if name == feature.name()))
    }
}
