//! Revisions of the rules by which a host executes the log of a service.
//!
//! Members are equal word for word. So any change to the handlers that a host runs, their cost in fuel or the layout of memory must
//! take effect at one position of the log. Such a change gets a new revision here, and applies only if the active version has it.
//!
//! A member offers its program with the latest revision, which is part of the version's id. The leader puts a switch into the log once
//! all members offer the same id. Until then, and when it replays earlier entries, a member follows the active version's revision. A
//! release refuses a version whose revision it does not know.

/// Its number also names the format of a stored version.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Revision {
    /// The service's module has each call run by itself.
    SingleCalls = 1,
    /// The host runs a batch of calls, and answers them. The log decides on a switch. The budgets of fuel, the order of
    /// timers, how free memory is reclaimed and how a state is converted belong to the revision too. So does the layout
    /// of short lists, which the machine infers from the program.
    Batches = 2,
}

impl Revision {
    pub const LATEST: Revision = Revision::Batches;

    pub(crate) fn from_number(number: u32) -> Option<Revision> {
        let all = [Revision::SingleCalls, Revision::Batches];
        all.into_iter().find(|it| *it as u32 == number)
    }
}
