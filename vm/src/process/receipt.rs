//! What the second lane knows about the last input.
//!
//! A host passes an input and gets its outcome through variables that exist only once. If it acts on that outcome in a way that
//! others rely on, it can check both against a receipt, which comes from the second lane's own notes.

use super::failure::Described;
use super::{Mode, Process};
use crate::base::error::ErrorCode;
use crate::base::limits::Limits;
use crate::codec::timer::start_input;
use crate::gate::record::{is_intact, needs_sync};
use crate::gate::{Gate, would_change};
use crate::lane::choice::has_no_handler;
use crate::lane::progress::Reached;

/// The second lane's account of an input.
#[derive(Clone, Debug)]
pub struct Receipt {
    /// The ordinal, time and CRC of the [`Input`](super::Input).
    pub input: (u64, u64, u32),
    /// The limits that it ran under.
    pub limits: Limits,
    /// The fuel that it has left.
    pub fuel_left: u64,
    /// How it has ended.
    pub ending: Ending,
}

/// How an input has ended.
#[derive(Clone, Debug)]
pub enum Ending {
    /// A handler has run, and its writes are committed.
    Committed {
        /// How many frames it has sent.
        outputs: usize,
        /// If it has made a redo record, whether that needs a sync.
        record: Option<bool>,
    },
    /// A query has run a handler that changes nothing.
    Read {
        /// How many frames it has sent.
        outputs: usize,
    },
    /// A query has run a handler that would change the state.
    WouldChange,
    /// No guard has held.
    Unhandled,
    /// The input was intact, but not acceptable.
    Refused,
    /// A handler has failed.
    Failed(Box<Described>),
}

impl<M: Mode> Process<M> {
    /// Whether it has two lanes, and so gives receipts.
    pub fn is_hardened(&self) -> bool {
        self.gate.parts().0.len() > 1
    }

    /// The last limit that an `attempt` caught in the latest input or probe. One lane's note is enough, so a fault cannot hide it.
    pub fn caught_limit(&self) -> Option<ErrorCode> {
        let (lanes, _) = self.gate.parts();
        lanes
            .iter()
            .filter(|lane| lane.caught_limit != 0)
            .find_map(|lane| {
                let mut codes = ErrorCode::ALL.iter().copied();
                codes.find(|code| code.is_limit() && *code as u8 == lane.caught_limit)
            })
    }

    /// `None` if there is no second lane, or if its notes show that the input did not end properly.
    pub fn receipt(&self) -> Option<Receipt> {
        let ([_, lane], [_, copy]) = self.gate.parts() else {
            return None;
        };
        let outputs = lane.outputs;
        let ending = match lane.reached() {
            None => Ending::Failed(self.last_error(1)?.clone().into()),
            Some(Reached::Entry) if is_intact(&lane.frame) || lane.frame == start_input() => {
                Ending::Refused
            }
            Some(Reached::Guards) if has_no_handler(lane) => Ending::Unhandled,
            Some(Reached::Comparison) if would_change(lane, copy) => Ending::WouldChange,
            Some(Reached::Comparison) => Ending::Read { outputs },
            Some(Reached::Commit) => Ending::Committed {
                outputs,
                record: lane.makes_records().then(|| needs_sync(&lane.record)),
            },
            Some(_) => return None,
        };
        Some(Receipt {
            input: (lane.ordinal, lane.work.time, lane.crc),
            limits: lane.constants.limits,
            fuel_left: lane.work.fuel.left(),
            ending,
        })
    }
}
