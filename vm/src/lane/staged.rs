//! A lane's part in a batch: inputs that run one after the other on the same log, and are compared and committed together.
//!
//! Each input starts as a single message does, with poisoned memory and full fuel, so it has the same result. Only the log stays. The
//! gate compares the last input as it does a single message. Each earlier one has added its results to a sum, which is compared too.

use super::Lane;
use super::choice::{check_token, has_no_handler};
use super::progress::Stage;
use crate::base::check::Check;
use crate::base::error::{Refusal, Stop};
use crate::base::fill::drop_bytes;
use crate::base::trap::Trap;
use crate::codec::input::Input;
use crate::memory::delta::Stamp;
use crate::memory::state::{ORDINAL, StateCopy};
use crate::program::{HandlerKind, signature};
use crate::seam::{keeps, touch};

/// The lane keeps each input after its ordinal, its time and its length, because the batch runs again if a later input stops it.
const HEADER_BYTES: usize = 24;
/// These count as much towards the size of a batch as one input, or one page of the log.
const FUEL_PER_INPUT: u64 = 2048;
const BYTES_PER_INPUT: usize = 512;

/// Ends a batch before an input that has neither failed nor trapped, but needs the host's attention.
const UNUSUAL: Stop = Stop::refused(Refusal::UnknownMessage);

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Staged {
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
        touch(self.sent.as_slice());
    }

    pub(crate) fn is_open(&self) -> bool {
        touch(&self.entered);
        self.entered != 0
    }

    /// Where the present input starts in the lane's `frame`.
    #[inline]
    pub(crate) fn frame_start(&self) -> usize {
        if !self.is_open() {
            return 0;
        }
        touch(&self.last_frame);
        self.last_frame
    }

    /// The ordinal and the time of the last input that has had a handler, unless the state has them.
    #[inline]
    pub(crate) fn latest(&self) -> Option<[u64; 2]> {
        if !self.is_open() {
            return None;
        }
        self.touch();
        (self.handled != 0).then_some(self.latest)
    }

    /// Whether the inputs that have ended had the same results in another lane.
    pub(crate) fn agrees_with(&self, other: &Staged) -> bool {
        other.touch();
        self.repeats(other)
    }

    /// The same for a copy from an earlier run of the batch.
    pub(crate) fn repeats(&self, other: &Staged) -> bool {
        self.touch();
        (self.ended, self.handled, self.sum) == (other.ended, other.handled, other.sum)
            && self.latest == other.latest
            && (self.sent == other.sent || !keeps(Check::Outputs))
    }

    /// The inputs that have ended, from a copy of the lane's `frame`.
    pub(crate) fn ended_inputs<'f>(&self, mut rest: &'f [u8]) -> impl Iterator<Item = Input<'f>> {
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
        self.sent.clear();
        *self = Staged {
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
        self.clear_memory();
        if self.staged.entered == 0 {
            self.open_batch(own);
        }
        self.staged.entered += 1;
        self.start_input(input);
        let header = [input.ordinal, input.time, input.frame.len() as u64];
        self.frame.extend_from_slice(bytemuck::cast_slice(&header));
        self.staged.last_frame = self.frame.len();
        self.frame.extend_from_slice(input.frame);
        Ok(())
    }

    #[inline(never)]
    fn open_batch(&mut self, own: &StateCopy) {
        drop_bytes(&mut self.record, self.poison as u8);
        self.frame.clear();
        self.open_log(Stamp::default(), own);
    }

    /// Ends an input whose handler has run, or whose guards have all failed. The outbox must have its CRCs.
    #[inline(never)]
    pub(crate) fn end_staged(&mut self) -> Result<(), Stop> {
        self.staged.touch();
        touch(&self.kind);
        touch(&self.poison);
        touch(&self.work.tally);
        touch(&self.work.time);
        touch(&self.path);
        if self.staged.entered != self.staged.ended.wrapping_add(1) {
            return Err(Trap::Stage.into());
        }
        let choice = self.choice();
        if choice.is_some() {
            self.check_order(Stage::Compare)?;
            if keeps(Check::Tokens) {
                check_token(self, self)?;
            }
        } else if !matches!(self.kind, Some(HandlerKind::Message(_))) {
            // Receiving any other input has written to the log.
            return Err(UNUSUAL);
        } else if self.check_order(Stage::Run).is_err() || !has_no_handler(self) {
            return Err(Trap::Guard.into());
        } else {
            self.skip_stages(Stage::Compare as u32 - Stage::Run as u32);
        }
        if self.caught_limit != 0 || self.work.is_observed {
            return Err(UNUSUAL);
        }
        if !self.work.fuel.belongs_to(self.poison) && keeps(Check::Fuel) {
            return Err(Trap::Fuel.into());
        }
        let staged = &mut self.staged;
        staged.last_sent = staged.sent.len();
        for index in 0..self.outbox.len() {
            let frame = self.outbox.frame(index).ok_or(Trap::Output)?;
            let crc = self.outbox.crcs().get(index).ok_or(Trap::Output)?;
            touch(frame);
            staged.sent.extend_from_slice(frame);
            staged.sent.extend(crc.to_le_bytes());
        }
        let fuel = self.work.fuel.left();
        let number = choice.map_or(u64::MAX, |id| id.0.into());
        let parts = [self.ordinal, number, fuel, self.work.tally, self.path];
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
        let bytes = (self.frame.len() + staged.sent.len()) / BYTES_PER_INPUT;
        let memory = bytes.max(self.work.delta.used) as u64;
        memory
            .max(staged.ended)
            .max(staged.fuel_used / FUEL_PER_INPUT)
    }

    /// Applies the log of a batch whose inputs have all ended.
    #[inline(never)]
    pub(super) fn apply_batch(&mut self, copy: &mut StateCopy) -> Result<(), Stop> {
        self.staged.touch();
        if self.staged.entered != self.staged.ended {
            return Err(Trap::Stage.into());
        }
        let handled = self.staged.handled;
        if handled != 0 {
            self.work.delta.set_words(ORDINAL, &self.staged.latest);
        }
        self.work.delta.apply_many(Stamp::default(), copy, handled)
    }

    /// Forgets a batch that is committed. Fails unless the lane has completed every stage.
    pub(crate) fn close_batch(&mut self) -> Result<(), Stop> {
        if self.left_undone(self.stamp()) != 0 && keeps(Check::Stages) {
            return Err(Trap::Stage.into());
        }
        self.staged.reset();
        self.clear_memory();
        Ok(())
    }
}
