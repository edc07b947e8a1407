//! A lane's part in a batch: inputs that run one after the other on the same log, and are compared and committed together.
//!
//! Each input starts as a single message does, with poisoned memory and full fuel, so it has the same result. Only the log stays. The
//! lane checks its own way through each input, and adds what a single message would compare to a sum.

use super::Lane;
use super::choice::{check_token, check_way, has_no_handler};
use super::progress::Stage;
use crate::base::check::Check;
use crate::base::crc::crc32;
use crate::base::error::{Refusal, Stop};
use crate::base::trap::Trap;
use crate::codec::input::Input;
use crate::memory::Role;
use crate::memory::delta::Stamp;
use crate::memory::state::{ORDINAL, StateCopy};
use crate::program::{HandlerKind, signature};
use crate::seam::{keeps, touch};

/// An input is kept after its ordinal, its time and its length.
const HEADER_BYTES: usize = 24;
/// These count as much towards the size of a batch as one input, or one page of the log.
const FUEL_PER_INPUT: u64 = 2048;
const BYTES_PER_INPUT: usize = 512;

/// Ends a batch before an input that has neither failed nor trapped, but needs the host's attention.
const UNUSUAL: Stop = Stop::refused(Refusal::UnknownMessage);

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Staged {
    /// If an input stops, the log has some of its writes, so the earlier inputs run again.
    pub(crate) inputs: Vec<u8>,
    /// The frames that the inputs have sent.
    pub(crate) sent: Vec<u8>,
    /// Where the frame of the last input starts, and where its outputs do.
    pub(crate) last_frame: usize,
    pub(crate) last_sent: usize,
    /// How many inputs have entered, have ended, and have had a handler.
    pub(crate) entered: u64,
    pub(crate) ended: u64,
    pub(crate) handled: u64,
    pub(crate) fuel_used: u64,
    /// The ordinal and the time of the last input that has had a handler. They reach the state with the commit.
    pub(crate) latest: [u64; 2],
    /// Of each ended input's handler, fuel, tally and path.
    pub(crate) sum: u64,
    /// Why the last input has not ended.
    pub(crate) stop: Option<Stop>,
}

impl Staged {
    #[inline(always)]
    fn touch(&self) {
        touch(self);
        touch(self.inputs.as_slice());
        touch(self.sent.as_slice());
    }

    pub(crate) fn is_open(&self) -> bool {
        touch(&self.entered);
        self.entered != 0
    }

    /// Whether the inputs that have ended had the same results in another lane.
    pub(crate) fn agrees_with(&self, other: &Staged) -> bool {
        self.touch();
        other.touch();
        (self.ended, self.handled, self.sum) == (other.ended, other.handled, other.sum)
            && self.latest == other.latest
            && (self.sent == other.sent || !keeps(Check::Outputs))
    }

    /// The inputs that have ended.
    pub(crate) fn ended_inputs(&self) -> impl Iterator<Item = Input<'_>> {
        self.touch();
        let mut rest = self.inputs.as_slice();
        (0..self.ended).map_while(move |_| {
            let (header, after) = rest.split_first_chunk::<HEADER_BYTES>()?;
            let [ordinal, time, length]: [u64; 3] = bytemuck::cast(*header);
            let frame = after.get(..length as usize)?;
            rest = &after[frame.len()..];
            Some(Input::new(ordinal, time, frame))
        })
    }

    pub(crate) fn reset(&mut self) {
        self.touch();
        self.inputs.clear();
        self.sent.clear();
        *self = Staged {
            inputs: std::mem::take(&mut self.inputs),
            sent: std::mem::take(&mut self.sent),
            last_frame: self.last_frame,
            ..Staged::default()
        };
    }
}

impl Lane {
    /// Like [`Lane::enter`], but the log keeps the writes of the batch's earlier inputs.
    #[inline(never)]
    pub(crate) fn enter_staged(&mut self, input: &Input, own: &StateCopy) -> Result<(), Stop> {
        self.staged.touch();
        if self.staged.entered != self.staged.ended {
            return Err(Trap::Stage.into());
        }
        if self.staged.entered == 0 {
            self.open_log(own);
        }
        self.staged.entered += 1;
        self.clear_memory();
        self.start_input(input);
        let header = [input.ordinal, input.time, input.frame.len() as u64];
        let inputs = &mut self.staged.inputs;
        inputs.extend_from_slice(bytemuck::cast_slice(&header));
        self.staged.last_frame = inputs.len();
        inputs.extend_from_slice(input.frame);
        Ok(())
    }

    #[inline(never)]
    fn open_log(&mut self, own: &StateCopy) {
        touch(&self.epoch);
        self.epoch = own.epoch();
        self.work.delta.open(Stamp::default(), self.epoch);
        self.work.delta.end_notes(self.constants.limits.state_words);
    }

    /// Each lane has got its input from another source, so the comparison of their results takes the place of the input's CRCs.
    #[inline(never)]
    pub(crate) fn receive_staged<R: Role>(
        &mut self,
        own: &StateCopy,
        other: &StateCopy,
    ) -> Result<(), Stop> {
        self.advance();
        self.staged.touch();
        touch(&self.kind);
        if self.staged.entered == 1 {
            self.staged.latest = self.latest_input::<R>(own, other)?;
        }
        let mut inputs = std::mem::take(&mut self.staged.inputs);
        let frame = inputs.get_mut(self.staged.last_frame..).unwrap_or_default();
        let received = self.receive_bytes::<R, true>(frame, own, other);
        self.staged.inputs = inputs;
        self.advance();
        received
    }

    /// Ends an input whose handler has run, or whose guards have all failed. `path` sums up its blocks, if the lane has run alone.
    #[inline(never)]
    pub(crate) fn end_staged(&mut self, path: u64) -> Result<(), Stop> {
        self.staged.touch();
        touch(&self.kind);
        touch(&self.poison);
        touch(&self.work.tally);
        touch(&self.work.time);
        let choice = self.choice();
        if choice.is_some() {
            self.check_order(Stage::Compare)?;
            check_way(self)?;
            if keeps(Check::Tokens) {
                check_token(self, self)?;
            }
        } else if !matches!(self.kind, Some(HandlerKind::Message(_))) {
            // Receiving any other input has written to the log.
            return Err(UNUSUAL);
        } else if self.check_order(Stage::Run).is_err() || !has_no_handler(self) {
            return Err(Trap::Guard.into());
        }
        if self.caught_limit != 0 || self.work.is_observed {
            return Err(UNUSUAL);
        }
        if !self.work.fuel.belongs_to(self.poison) && keeps(Check::Fuel) {
            return Err(Trap::Fuel.into());
        }
        self.progress = self.poison;
        let (staged, fuel) = (&mut self.staged, self.work.fuel.left());
        staged.last_sent = staged.sent.len();
        for index in 0..self.outbox.len() {
            let frame = self.outbox.frame(index).ok_or(Trap::Output)?;
            staged.sent.extend_from_slice(frame);
            staged.sent.extend(crc32(frame).to_le_bytes());
        }
        let number = choice.map_or(u64::MAX, |id| id.0.into());
        let parts = [self.ordinal, number, fuel, self.work.tally, path];
        staged.sum = parts.into_iter().fold(staged.sum, signature::step);
        let used = self.constants.limits.instructions.wrapping_sub(fuel);
        staged.fuel_used = staged.fuel_used.saturating_add(used);
        if choice.is_some() {
            staged.handled += 1;
            staged.latest = [self.ordinal, self.work.time];
        }
        staged.ended += 1;
        Ok(())
    }

    /// The size of the batch, in inputs. An input that takes long, or much memory, counts as several.
    #[inline]
    pub(crate) fn staged_size(&self) -> u64 {
        let staged = &self.staged;
        let bytes = (staged.inputs.len() + staged.sent.len()) / BYTES_PER_INPUT;
        let memory = bytes.max(self.work.delta.used) as u64;
        memory
            .max(staged.ended)
            .max(staged.fuel_used / FUEL_PER_INPUT)
    }

    /// Applies the log of a batch whose inputs have all ended.
    pub(crate) fn commit_staged(&mut self, copy: &mut StateCopy) -> Result<(), Stop> {
        self.staged.touch();
        let Staged { entered, ended, .. } = self.staged;
        if entered == 0 || entered != ended {
            return Err(Trap::Stage.into());
        }
        let handled = self.staged.handled;
        if handled != 0 {
            self.work.delta.set_words(ORDINAL, &self.staged.latest);
        }
        self.work
            .delta
            .apply_many(Stamp::default(), copy, handled)?;
        self.staged.reset();
        self.clear_memory();
        Ok(())
    }
}
