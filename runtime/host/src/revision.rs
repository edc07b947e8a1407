//! The revisions of the rules by which a host executes the log of a service.
//!
//! Loading a saved state needs only the list. `runtime/core/src/service/rules.rs` has the rules, and says when a change needs a revision.

/// Its number is also the format number of a stored version.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Revision {
    /// That of 0.1.0-d.
    SingleCalls = 1,
    /// That of 0.1.1.
    Batches = 2,
    ErrorCodes = 3,
    GuardedDeploys = 4,
    InheritedForms = 5,
}

impl Revision {
    pub const LATEST: Revision = Revision::InheritedForms;

    pub(crate) fn from_number(number: u32) -> Option<Revision> {
        let all = [
            Revision::SingleCalls,
            Revision::Batches,
            Revision::ErrorCodes,
            Revision::GuardedDeploys,
            Revision::InheritedForms,
        ];
        all.into_iter().find(|it| *it as u32 == number)
    }
}
