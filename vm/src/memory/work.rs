//! What the instructions of a lane work on, besides registers and outbox.

use super::delta::Delta;
use super::fuel::Fuel;
use super::instances::Instances;
use super::local::LocalMemory;
use super::patterns::Patterns;
use super::view::View;
use super::zones::Zones;
use crate::base::error::ErrorPlace;
use crate::seam::touch;

/// The work of a lane on one message.
#[cfg_attr(pasc_probe, derive(Clone))]
#[derive(Debug)]
pub(crate) struct Work {
    pub(crate) view: View,
    pub(crate) local: LocalMemory,
    pub(crate) delta: Delta,
    /// Steps left for this message.
    pub(crate) fuel: Fuel,
    /// A running sum of the single words that the lane has written, its allocations, and the results of its instructions.
    /// Common cases can leave out their results, which they store through the verified pointer to the lane.
    ///
    /// A store that goes to the wrong lane is missing in one lane and overwrites a word of the other, so both can end up with the same
    /// wrong value. But the lane that is ahead has already summed the right values. The other lane either computes those too, and is
    /// right, or comes to another sum.
    ///
    /// The sum must not depend on buffer capacities or log filters, which can differ between the lanes.
    pub(crate) tally: u64,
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
    /// Why the last attempt of this message failed.
    pub(crate) reason: Vec<u8>,
    /// Whether memory must be used exactly as in 0.1.0-d; see `Program::keeps_released_layout`.
    pub(crate) keeps_released_layout: bool,
    /// Whether the program has each mark of `program/features.rs`.
    pub(crate) appends_in_attempts: bool,
    pub(crate) compares_prefixes: bool,
    pub(crate) grows_in_bulk: bool,
    /// Whether the input has reported to a testing tool. Only a batch reads it.
    pub(crate) is_observed: bool,
    pub(crate) instances: Instances,
    pub(crate) patterns: Patterns,
    pub(crate) zones: Zones,
    /// Whether a float has been calculated in this region without a check of the rounding mode.
    #[cfg(pasc_threaded)]
    pub(crate) has_rounded: bool,
}

impl Work {
    /// Work on no message, with an empty arena and an empty log.
    pub(crate) fn new(local: LocalMemory, delta: Delta, fuel: u64) -> Work {
        Work {
            view: View::NONE,
            fuel: Fuel::new(fuel, local.poison),
            tally: 0,
            local,
            delta,
            time: 0,
            sender: 0,
            message: 0,
            halt: (0, 0),
            result: 0,
            borders: 0,
            attempts: Vec::new(),
            error_place: ErrorPlace::default(),
            reason: Vec::new(),
            keeps_released_layout: false,
            appends_in_attempts: false,
            compares_prefixes: false,
            grows_in_bulk: false,
            is_observed: false,
            instances: Instances::default(),
            patterns: Patterns::default(),
            zones: Zones::default(),
            #[cfg(pasc_threaded)]
            has_rounded: false,
        }
    }

    pub(crate) fn note_reason(&mut self, reason: &[u8]) {
        touch(&self.reason);
        self.reason.clear();
        self.reason.extend_from_slice(reason);
        touch(self.reason.as_slice());
    }

    /// Gives the lane this many steps, whatever it had left.
    pub(crate) fn refuel(&mut self, steps: u64) {
        touch(&self.fuel);
        touch(&self.local.poison);
        self.fuel = Fuel::new(steps, self.local.poison);
    }
}
