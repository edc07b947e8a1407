//! What the instructions of a lane work on, besides registers and outbox.

use super::delta::Delta;
use super::instances::Instances;
use super::local::LocalMemory;
use crate::base::error::ErrorPlace;

/// The work of a lane on one message.
#[cfg_attr(pasc_probe, derive(Clone))]
#[derive(Debug)]
pub(crate) struct Work {
    pub(crate) local: LocalMemory,
    pub(crate) delta: Delta,
    /// Steps left for this message.
    pub(crate) fuel: u64,
    /// The input's time in microseconds.
    pub(crate) time: u64,
    /// Reference to the sender's address.
    pub(crate) sender: u64,
    /// Address of the decoded message.
    pub(crate) message: u64,
    /// Where the region that ran last ended, and the signature that stands there in the lane's code.
    pub(crate) halt: (u32, u64),
    /// What the region that ran last gave.
    pub(crate) result: u64,
    /// How often a region of the message's handlers was begun or ended.
    pub(crate) borders: u64,
    /// A savepoint for each attempt that is open.
    pub(crate) attempts: Vec<u64>,
    /// Where the handler met an error, if it did.
    pub(crate) error_place: ErrorPlace,
    pub(crate) instances: Instances,
}

impl Work {
    /// Work on no message, with an empty arena and an empty log.
    pub(crate) fn new(local: LocalMemory, delta: Delta, fuel: u64) -> Work {
        Work {
            local,
            delta,
            fuel,
            time: 0,
            sender: 0,
            message: 0,
            halt: (0, 0),
            result: 0,
            borders: 0,
            attempts: Vec::new(),
            error_place: ErrorPlace::default(),
            instances: Instances::default(),
        }
    }
}
