//! Turns a stop into a [`Failure`].
//!
//! A runtime error is an output: a service sends it to its caller, skips the call, and keeps the error for the idempotency key. So the
//! lanes must agree in everything that they compare after a success, and each describes the error by itself. The host gets the first
//! lane's description, and the checksum of the last lane's.

use super::describe::{costliest_line, describe};
use super::{Failure, Mode, Process};
use crate::base::barrier::black_box;
use crate::base::check::Check;
use crate::base::error::{Cause, ErrorCode, RuntimeError, Stop};
use crate::base::trap::Trap;
use crate::gate::Gate;
use crate::memory::delta::Stamp;
use crate::seam::keeps;

/// A runtime error as one lane describes it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Described {
    /// What people read.
    pub error: RuntimeError,
    /// The offsets in the source of the failed instruction and of each call that led to it, innermost first.
    pub offsets: Vec<u32>,
    /// The input at which the lane has met the error. `None` if it did not meet it itself, as when the host lacks memory for a record.
    pub(super) stamp: Option<Stamp>,
}

impl RuntimeError {
    /// A CRC of its text, and of the ordinal of the input that has failed. See [`Process::error_checksum`].
    pub fn checksum_of(text: &[u8], ordinal: u64) -> u32 {
        // The label keeps a record or frame, which has a CRC of its own, from passing as an error.
        crate::base::crc::crc32(&[b"error".as_slice(), &ordinal.to_le_bytes(), text].concat())
    }

    fn checksum(&self, ordinal: u64) -> u32 {
        RuntimeError::checksum_of(self.to_string().as_bytes(), ordinal)
    }
}

impl<M: Mode> Process<M> {
    /// From now on, the error for a limit names the line that has used most of it. To find that line, the handler runs again, slowly.
    pub fn explain_limits(&mut self) {
        self.explains_limits = [true; 2];
    }

    /// If the last input has failed, its error as one lane describes it.
    pub fn last_error(&self, side: usize) -> Option<&Described> {
        let lanes = self.gate.parts().0;
        let side = side % lanes.len();
        let is_current = |it: &&Described| it.stamp == Some(lanes[side].stamp());
        let described = self.errors.get(side).filter(is_current);
        described.filter(|_| lanes[side].is_clear())
    }

    /// If the last input has failed, the checksum of its error by the last lane. A host compares it with
    /// [`RuntimeError::checksum_of`] the text that it sends.
    pub fn error_checksum(&self) -> Option<u32> {
        let described = self.last_error(self.gate.parts().0.len() - 1)?;
        Some(described.error.checksum(described.stamp?.ordinal))
    }
}

impl<M: Mode> Process<M> {
    /// Whether an error is the one that the input with this ordinal has just met.
    pub(super) fn vouches_for(&self, error: &RuntimeError, ordinal: u64) -> bool {
        self.error_checksum() == Some(black_box(error).checksum(ordinal))
    }

    /// Like [`Process::fail`], for a stop while an input or a probe is handled.
    #[cold]
    pub(super) fn fail_input(&mut self, stop: Stop) -> Failure {
        match stop.cause() {
            Cause::Error(code) => match self.gate.confirm_error(code) {
                Ok(()) => self.fail(stop),
                Err(trap) => self.fail(trap),
            },
            _ => self.fail(stop),
        }
    }

    /// Notes a failure: a trap stops the process.
    #[cold]
    pub(crate) fn fail(&mut self, stop: Stop) -> Failure {
        match stop.cause() {
            Cause::Trap(kind) => {
                self.trap = Some(kind);
                Failure::Trap(kind)
            }
            Cause::Error(code) => match self.describe_error(code) {
                Some(error) => {
                    self.statistics.failed += 1;
                    self.gate.abandon();
                    Failure::Error(Box::new(error))
                }
                None => self.fail(Trap::Error.into()),
            },
            // Only messages can be refused.
            Cause::Refused(_) => self.fail(Trap::Input.into()),
        }
    }

    /// `None` if the lanes describe it differently.
    fn describe_error(&mut self, code: ErrorCode) -> Option<RuntimeError> {
        self.errors.clear();
        let (lanes, copies) = self.gate.parts_mut();
        for ((lane, copy), explains) in lanes.iter_mut().zip(&*copies).zip(self.explains_limits) {
            let (mut error, offsets) = describe(black_box(code), lane, copy);
            let is_own = lane.work.error_place.code == error.code as u8;
            if is_own && explains {
                error
                    .source_line
                    .extend(costliest_line(error.code, lane, copy));
            }
            self.errors.push(Described {
                stamp: is_own.then(|| lane.stamp()),
                error,
                offsets,
            });
        }
        let first = self.errors.first()?;
        let agrees = self.errors.last() == Some(first) || !keeps(Check::Ends);
        agrees.then(|| first.error.clone())
    }
}
