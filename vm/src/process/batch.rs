//! Many inputs in one call: what they give is appended to buffers of the host.
//!
//! In: inputs. Out: redo records, which the host writes to its log, and frames, which leave after them.
//! Nothing damaged gets into the buffers: if a fault spoilt a record, a frame or an error, or lost one, the process
//! stops, and the buffers hold what the inputs before gave.

use super::{Failure, Handled, Input, Mode, Outputs, Process};
use crate::base::barrier::black_box;
use crate::base::error::{Refusal, RuntimeError};
use crate::base::fill::drop_bytes;
use crate::base::trap::Trap;
use crate::gate::{Gate, SPOILT, record};
use crate::lane::Lane;
use crate::lane::progress::Reached;
use crate::program::{HandlerId, HandlerKind};

/// What a batch of inputs gave. A host keeps one and uses it again and again.
///
/// Frames leave in their order, each once every record before it that [needs it](record::needs_sync) is
/// synced. Frames of messages that changed nothing have to wait as well: they may tell of changes by the
/// messages before.
#[derive(Clone, Debug, Default)]
pub struct Batch {
    /// The redo records, one after the other; none if [`Options::records`](crate::process::Options) is off.
    pub records: Vec<u8>,
    /// The epoch to which the records lead, 0 without any. Once they are synced, recovery must come this far.
    pub epoch: u64,
    /// Messages and orders about timers, one after the other.
    pub frames: Vec<u8>,
    /// What became of each input.
    pub ends: Vec<End>,
}

/// What became of an input.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum End {
    /// The handler ran, and its writes are committed.
    Handled(HandlerId),
    /// There is no handler of this kind, or no guard held.
    Unhandled(HandlerKind),
    /// The input was not acceptable, no handler ran. A timer whose firing is refused may still be set, if a
    /// fault caused it: the host takes [`Process::armed_timers`] again.
    Refused(Refusal),
    /// The handler failed. The state is as before, nothing was sent.
    Failed(Box<RuntimeError>),
}

impl Batch {
    #[inline]
    fn lengths(&self) -> [usize; 2] {
        [self.records.len(), self.frames.len()]
    }

    /// Whether a record must be synced before the frames leave.
    pub fn needs_sync(&self) -> bool {
        Outputs::new(&self.records).any(record::needs_sync)
    }

    /// Empties the buffers and overwrites what left, so that no fault can make it leave a second time.
    pub fn clear(&mut self) {
        drop_bytes(&mut self.records, SPOILT);
        self.epoch = 0;
        drop_bytes(&mut self.frames, SPOILT);
        self.ends.clear();
    }
}

impl<M: Mode> Process<M> {
    /// Handles inputs one after the other and appends what they give to `batch`. Stops at the first trap.
    pub fn handle_batch<'i>(
        &mut self,
        inputs: impl IntoIterator<Item = Input<'i>>,
        batch: &mut Batch,
    ) -> Result<(), Failure> {
        for input in inputs {
            let (sent, lengths) = (self.sent(), batch.lengths());
            let end = match self.handle(&input) {
                Ok(Handled::Done { handler, .. }) => End::Handled(handler),
                Ok(Handled::Unhandled(kind)) => End::Unhandled(kind),
                Ok(Handled::Refused(refusal)) => End::Refused(refusal),
                Err(Failure::Error(error)) => End::Failed(error),
                Err(failure) => return Err(failure),
            };
            match &end {
                End::Handled(_) => self.append(sent, lengths, batch)?,
                End::Failed(error) if !self.vouches_for(error, input.ordinal) => {
                    return Err(self.fail(Trap::Error.into()));
                }
                _ => {}
            }
            batch.ends.push(end);
            self.confirm_commit(lengths, batch)?;
        }
        Ok(())
    }

    /// The outcome of an input exists only once, so a fault can make a committed input look unhandled, or skip its outputs. The
    /// last lane knows whether it has committed. `lengths` are those before the input.
    #[inline(never)]
    fn confirm_commit(&mut self, lengths: [usize; 2], batch: &mut Batch) -> Result<(), Failure> {
        let reached = self.gate.parts().0.last().and_then(Lane::reached);
        let is_handled = matches!(black_box(&*batch).ends.last(), Some(End::Handled(_)));
        if reached != Some(Reached::Commit) || is_handled && batch.epoch == self.epoch() {
            return Ok(());
        }
        batch.ends.pop();
        Err(self.take_back(lengths, batch))
    }

    /// Stops the process, and leaves only what the earlier inputs gave.
    #[cold]
    fn take_back(&mut self, [records, frames]: [usize; 2], batch: &mut Batch) -> Failure {
        batch.records.truncate(records);
        batch.frames.truncate(frames);
        self.fail(Trap::Output.into())
    }

    /// Hands over what a handled message gave, if all of it is there and intact.
    fn append(
        &mut self,
        sent_before: u64,
        lengths: [usize; 2],
        batch: &mut Batch,
    ) -> Result<(), Failure> {
        let sent = self.sent().wrapping_sub(sent_before);
        let makes_records = self.gate.first().0.makes_records();
        let (frames, record) = (&self.out.frames, &self.out.record);
        let intact = Outputs::new(frames).filter(|frame| record::is_intact(frame));
        let has_record = if makes_records {
            record::is_intact(record)
        } else {
            record.is_empty()
        };
        if intact.count() as u64 != sent || !has_record {
            return Err(self.fail(Trap::Output.into()));
        }
        let expected = [lengths[0] + record.len(), lengths[1] + frames.len()];
        batch.records.extend_from_slice(record);
        batch.frames.extend_from_slice(frames);
        batch.epoch = self.epoch();
        self.spoil();
        // A jump back can append the same bytes twice.
        if black_box(&*batch).lengths() != expected {
            return Err(self.take_back(lengths, batch));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::codec::timer::{Order, Setting};
    use crate::process::Hardened;
    use crate::process::tests::{options, program};

    /// What a message that sent one frame left to be handed over.
    fn append(frames: &[u8], record: &[u8]) -> (Result<(), Failure>, Batch) {
        append_to(Batch::default(), frames, record)
    }

    fn append_to(mut batch: Batch, frames: &[u8], record: &[u8]) -> (Result<(), Failure>, Batch) {
        let mut options = options();
        options.records = true;
        let mut process = Process::<Hardened>::start(&program(), &options).expect("it starts");
        let before = process.sent().wrapping_sub(1);
        process.out.frames.extend(frames);
        process.out.record.extend(record);
        (process.append(before, [0; 2], &mut batch), batch)
    }

    #[test]
    fn a_commit_that_the_host_would_not_hear_of_stops_the_process() {
        let confirm = |end: End, epoch: u64| {
            // The start is a commit too.
            let mut process =
                Process::<Hardened>::start(&program(), &options()).expect("it starts");
            let mut batch = Batch {
                epoch,
                ends: vec![end],
                ..Batch::default()
            };
            process.confirm_commit([0; 2], &mut batch)
        };
        let lost = Err(Failure::Trap(Trap::Output));
        assert_eq!(confirm(End::Handled(HandlerId(0)), 1), Ok(()));
        assert_eq!(confirm(End::Handled(HandlerId(0)), 0), lost);
        assert_eq!(confirm(End::Unhandled(HandlerKind::Start), 1), lost);
        assert_eq!(confirm(End::Refused(Refusal::Stale), 1), lost);
    }

    #[test]
    fn what_is_damaged_or_missing_does_not_reach_the_host() {
        let order = Order {
            timer: crate::program::TimerId(0),
            now: Setting {
                deadline: 1,
                generation: 1,
            },
            before: Setting::NONE,
        };
        let frame = order.to_bytes(&[]);
        let (end, batch) = append(&frame, &frame);
        assert_eq!(
            (end, &batch.frames, &batch.records),
            (Ok(()), &frame, &frame)
        );
        let (end, repeated) = append_to(batch, &frame, &frame);
        assert_eq!(
            (end, repeated.lengths()),
            (Err(Failure::Trap(Trap::Output)), [0; 2])
        );
        let mut damaged = frame.clone();
        damaged[9] ^= 1;
        let twice = [frame.as_slice(), &frame].concat();
        for (frames, record) in [
            (&damaged, &frame),
            (&frame, &damaged),
            (&twice, &frame),
            (&frame, &Vec::new()),
        ] {
            let (end, batch) = append(frames, record);
            assert_eq!(end, Err(Failure::Trap(Trap::Output)));
            assert!(batch.frames.is_empty() && batch.records.is_empty());
        }
        assert!(append(&[], &frame).0.is_err(), "the frame is lost");
    }
}
