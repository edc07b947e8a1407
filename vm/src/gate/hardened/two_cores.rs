//! Handles a message with each lane on its own core.
//!
//! The cores meet three times. First each runs its lane from the input to the redo record; the state does not change
//! meanwhile, so both compare their reads as usual. Then each compares the lanes. Last, each applies its own log, if its own
//! comparison succeeded. Only core B computes the checksums of what leaves, so core A cannot approve itself.

use super::HardenedGate;
use crate::base::barrier::black_box;
use crate::base::check::Check;
use crate::base::cores::on_each;
use crate::base::crc::crc32;
use crate::base::error::Stop;
use crate::base::trap::Trap;
use crate::codec::input::Input;
use crate::gate::agree::agree;
use crate::gate::dispatch::{Dispatcher, agree_on_runs, alone};
use crate::gate::{Emission, Outcome, append_with_crc, record};
use crate::lane::Lane;
use crate::lane::choice::{check_way, handler, next_handler};
use crate::lane::exec::{Bases, Next};
use crate::lane::progress::{Stage, UNGUARDED};
use crate::memory::state::StateCopy;
use crate::memory::{First, Second};
use crate::program::{Region, signature};
use crate::seam::keeps;

/// One lane, as its core runs it.
#[repr(align(128))]
pub(crate) struct Solo<'s> {
    pub(crate) lane: &'s mut Lane,
    own: &'s StateCopy,
    other: &'s StateCopy,
    /// Sums up the blocks that the lane has run, and the errors that it has met.
    path: u64,
}

/// Whether a handler ran, and the lane's path.
type Run = (Result<bool, Stop>, u64);

impl<'s> Solo<'s> {
    pub(super) fn new(lane: &'s mut Lane, own: &'s StateCopy, other: &'s StateCopy) -> Solo<'s> {
        Solo {
            lane,
            own,
            other,
            path: 0,
        }
    }

    /// The words of both state copies.
    pub(crate) fn words(&self) -> [&'s [u64]; 2] {
        [self.own.words(), self.other.words()]
    }

    /// The lane has the role `First`, which differs from `Second` only in what fault injection calls it.
    fn run(mut self, input: &Input) -> Run {
        (self.handle(black_box(input)), self.path)
    }

    fn handle(&mut self, input: &Input) -> Result<bool, Stop> {
        self.lane.enter(input, self.own);
        self.lane.receive::<First>(self.own, self.other)?;
        let has_run = self.run_handler()?;
        let lane = &mut *self.lane;
        if has_run && lane.makes_records() {
            record::write_record(
                &lane.constants,
                &lane.work.delta,
                self.own,
                &mut lane.record,
            );
        }
        Ok(has_run)
    }

    /// Runs an input of a batch. The lane notes whether it has stopped.
    pub(crate) fn run_staged(&mut self, input: &Input) {
        let mut run = || {
            self.lane.enter_staged(input, self.own)?;
            self.lane.receive_staged::<First>(self.own, self.other)?;
            self.path = 0;
            self.run_handler()?;
            self.lane.end_staged(self.path)
        };
        if let Err(stop) = run() {
            self.lane.staged.stop = Some(stop);
        }
    }

    /// Returns false if no guard holds.
    #[inline(always)]
    fn run_handler(&mut self) -> Result<bool, Stop> {
        let Some(body) = self.choose()? else {
            return Ok(false);
        };
        self.lane.check_order(Stage::Run)?;
        self.lane.advance();
        self.run_region(body)?;
        let lane = &mut *self.lane;
        lane.token = lane.work.halt;
        lane.advance();
        lane.note_message::<First>(self.own, self.other)?;
        Ok(true)
    }

    /// The body of the first handler whose guard holds.
    fn choose(&mut self) -> Result<Option<Region>, Stop> {
        let mut tried = None;
        while let Some(id) = next_handler(self.lane, tried) {
            tried = Some(id);
            let found = handler(&self.lane.constants.program, id)?;
            let (guard, body) = (found.guard, found.body);
            self.lane.registers_used = self.lane.registers_used.max(found.registers);
            match guard {
                Some(guard) => self.run_region(guard)?,
                None => self.lane.work.result = UNGUARDED,
            }
            if self.lane.note_guard(id) {
                self.lane.chosen = tried;
                return Ok(Some(body));
            }
        }
        Ok(None)
    }

    fn run_region(&mut self, region: Region) -> Result<(), Stop> {
        let mut start = region.start.0;
        loop {
            self.lane.begin_region();
            let run = alone::<First>(self.lane, [self.own, self.other], start);
            self.path = signature::step(self.path, run.path);
            match run.end {
                Err(stop) if stop.is_error() => {
                    let position = self.lane.work.error_place.position;
                    self.path = signature::step(self.path, u64::from(position) << 32 | stop.word());
                    start = self.lane.undo_failed_attempt()?.ok_or(stop)?;
                }
                end => return end.map(drop),
            }
        }
    }
}

/// Applies a lane's log, if its own core has found that the lanes agree.
fn commit(lane: &mut Lane, copy: &mut StateCopy, verdict: Result<bool, Stop>) -> Result<(), Stop> {
    if !verdict? {
        return Err(Trap::Handler.into());
    }
    lane.check_order(Stage::Compare)?;
    // Compare, choice and record are done.
    (0..3).for_each(|_| lane.skip_stage());
    lane.advance();
    let stamp = lane.stamp();
    lane.work.delta.apply(stamp, copy)?;
    lane.advance();
    Ok(())
}

/// The checksums of a lane's record and of each of its frames.
fn checksums(lane: &Lane) -> Vec<u32> {
    let frames = (0..lane.outbox.len()).filter_map(|index| lane.outbox.frame(index));
    let all = [lane.record.as_slice()].into_iter().chain(frames);
    all.map(crc32).collect()
}

/// Runs a region of a handler that no message belongs to, each lane on its own core.
pub(super) fn run_region(
    [lane_a, lane_b]: &mut [Lane; 2],
    [copy_a, copy_b]: &[StateCopy; 2],
    [start_a, start_b]: [u32; 2],
    apart: &Bases,
) -> Result<Next, Stop> {
    lane_a.begin_region();
    lane_b.begin_region();
    let (a, b) = on_each(
        || alone::<First>(lane_a, [copy_a, copy_b], start_a),
        || alone::<Second>(lane_b, [copy_b, copy_a], start_b),
    );
    agree_on_runs(a, b, apart)
}

impl<D: Dispatcher> HardenedGate<D> {
    #[inline(never)]
    pub(super) fn handle_on_two_cores(
        &mut self,
        input: &Input,
        out: &mut Emission,
    ) -> Result<Outcome, Stop> {
        let [a, b] = self.solos();
        let (a, b) = on_each(|| a.run(input), || b.run(input));
        let judge = || black_box(&*self).judge(input, [a, b]);
        let (verdict_a, verdict_b) = on_each(judge, judge);
        if !agree(verdict_a, verdict_b, Trap::Handler)? {
            return Ok(Outcome::Unhandled(self.lanes[0].kind));
        }
        self.reserve()?;
        let ([a, b], [copy_a, copy_b]) = (&mut self.lanes, &mut self.copies);
        let (applied, checksums) = on_each(
            || commit(a, copy_a, verdict_a),
            || commit(b, copy_b, verdict_b).map(|()| checksums(b)),
        );
        applied?;
        self.emit_with(input, &checksums?, out)?;
        Ok(Outcome::Handled(self.lanes[0].choice()))
    }

    /// Whether a handler ran, if the lanes agree in everything.
    fn judge(
        &self,
        input: &Input,
        [(end_a, way_a), (end_b, way_b)]: [Run; 2],
    ) -> Result<bool, Stop> {
        self.check_entered(input)?;
        self.apart()?;
        let [a, b] = &self.lanes;
        let end = agree(end_a, end_b, Trap::Handler);
        let is_same =
            way_a == way_b && a.kind == b.kind && a.work.error_place == b.work.error_place;
        if !is_same && !end.is_err_and(Stop::is_trap) && keeps(Check::Decision) {
            return Err(Trap::ControlFlow.into());
        }
        if end? {
            self.check_agreement()?;
            self.lanes.iter().try_for_each(check_way)?;
            self.check_records()?;
        }
        end
    }

    /// The bytes of lane A under core B's checksums.
    fn emit_with(
        &mut self,
        input: &Input,
        checksums: &[u32],
        out: &mut Emission,
    ) -> Result<(), Stop> {
        let residue = self.residue(input);
        let [a, b] = &mut self.lanes;
        let (of_record, of_frames) = checksums.split_first().ok_or(Trap::Output)?;
        if of_frames.len() != a.outbox.len() || !out.frames.is_empty() || !out.record.is_empty() {
            return Err(Trap::Output.into());
        }
        if a.makes_records() {
            append_with_crc(&a.record, of_record ^ residue, &mut out.record);
        }
        let has_record = out.record.is_empty() != b.makes_records();
        for (index, crc) in of_frames.iter().enumerate() {
            let frame = a.outbox.frame(index).filter(|_| has_record);
            append_with_crc(frame.ok_or(Trap::Output)?, crc ^ residue, &mut out.frames);
        }
        // Lane B spoils its outbox when the next message enters. It cannot leave without lane A's.
        a.outbox.spoil(a.poison);
        Ok(())
    }
}
