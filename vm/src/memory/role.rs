//! Which lane a piece of code runs for.

/// Which lane code runs for; chosen by type, so that no flag in memory can be flipped.
pub(crate) trait Role {
    /// Whether control flow is checked, and reads of the state are compared with the other copy.
    const HARDENED: bool;
    /// Whether it only looks for the block that holds a word; see [`Survey`].
    const SURVEYS: bool = false;
    /// The number of the lane.
    #[cfg(pasc_probe)]
    const SIDE: u8;
}

/// The only lane of `plain`.
#[derive(Debug)]
pub(crate) enum Single {}

/// One of two lanes. Both run the same machine code: what two kinds of lanes would need does not fit
/// in the processor's cache for instructions.
#[cfg(not(pasc_probe))]
#[derive(Debug)]
pub(crate) enum Paired {}
#[cfg(not(pasc_probe))]
pub(crate) use Paired as First;
#[cfg(not(pasc_probe))]
pub(crate) use Paired as Second;

/// The lane that runs first, where fault injection must know which one runs.
#[cfg(pasc_probe)]
#[derive(Debug)]
pub(crate) enum First {}
/// The lane that runs second.
#[cfg(pasc_probe)]
#[derive(Debug)]
pub(crate) enum Second {}

impl Role for Single {
    const HARDENED: bool = false;
    #[cfg(pasc_probe)]
    const SIDE: u8 = 0;
}
#[cfg(not(pasc_probe))]
impl Role for Paired {
    const HARDENED: bool = true;
}
#[cfg(pasc_probe)]
impl Role for First {
    const HARDENED: bool = true;
    const SIDE: u8 = 0;
}
#[cfg(pasc_probe)]
impl Role for Second {
    const HARDENED: bool = true;
    const SIDE: u8 = 1;
}

/// Pretends to free a value, to visit its blocks. It writes nothing. The block that holds the word whose address is in
/// `Work::result` sets that to 0, and ends the visit.
#[derive(Debug)]
pub(crate) enum Survey {}

impl Role for Survey {
    const HARDENED: bool = false;
    const SURVEYS: bool = true;
    #[cfg(pasc_probe)]
    const SIDE: u8 = 0;
}
