//! The commit, and what leaves after it: lane A's bytes under lane B's CRCs.
//!
//! Lane B computes the CRCs right after it has applied its log, on its own core if it has one. So core A cannot approve itself.

use super::HardenedGate;
use crate::base::barrier::{black_box, opaque};
use crate::base::check::Check;
use crate::base::cores::{has_second_core, on_each};
use crate::base::crc::crc32;
use crate::base::error::{ErrorCode, Stop};
use crate::base::fill::fill_bytes;
use crate::base::trap::Trap;
use crate::codec::frame::CRC_BYTES;
use crate::codec::input::Input;
use crate::gate::dispatch::Dispatcher;
#[cfg(pasc_probe)]
use crate::gate::stepped;
use crate::gate::{Emission, ON, Outcome, Phase, SPOILT, append_with_crc, record, words_needed};
use crate::lane::Lane;
use crate::memory::delta::Stamp;
use crate::memory::state::StateCopy;
#[cfg(pasc_probe)]
use crate::seam::Visitor;
use crate::seam::{keeps, point, touch};

/// The stage in which a lane writes the redo record of a single message, if the host wants records.
#[inline(always)]
pub(super) fn write_record(lane: &mut Lane, copy: &StateCopy) {
    lane.advance();
    if lane.makes_records() && !lane.staged.is_open() {
        touch(&lane.record);
        lane.record.clear();
        record::write_record(&lane.constants, &lane.work.delta, copy, &mut lane.record);
        touch(lane.record.as_slice());
    }
    lane.advance();
}

/// Computes the CRCs of a lane's frames and record.
#[inline(always)]
fn seal_lane(lane: &mut Lane) {
    lane.outbox.seal();
    touch(&lane.record);
    if !lane.record.is_empty() {
        touch(lane.record.as_slice());
        touch(&lane.record_crc);
        lane.record_crc = crc32(&lane.record);
    }
}

impl<D: Dispatcher> HardenedGate<D> {
    #[inline(always)]
    pub(super) fn reserve_room(&mut self, _: &Input, _: &mut Emission) -> Phase {
        self.reserve()?;
        ON
    }

    /// Both copies get room for what the logs write. The last thing that can fail.
    pub(super) fn reserve(&mut self) -> Result<(), Stop> {
        let [a, b] = &self.lanes;
        let [copy_a, copy_b] = &mut self.copies;
        let (room_a, room_b) = (words_needed(a, copy_a)?, words_needed(b, copy_b)?);
        // If the optimiser knew them to be equal, one register would decide the length of both copies.
        if opaque(room_a as u64) != opaque(room_b as u64) {
            return Err(Trap::Delta.into());
        }
        match copy_a.reserve(room_a) && copy_b.reserve(room_b) {
            true => Ok(()),
            false => self.reserve_again(),
        }
    }

    /// Each lane asks for the room once more, so that no single decision makes up an error for both.
    #[cold]
    #[inline(never)]
    fn reserve_again(&mut self) -> Result<(), Stop> {
        let stop = Stop::error(ErrorCode::OutOfMemory);
        for lane in &mut self.lanes {
            let room = words_needed(lane, &self.copies[0])?;
            if self.copies.iter_mut().all(|copy| copy.reserve(room)) {
                return Ok(());
            }
            lane.note_stop(stop);
        }
        Err(stop)
    }

    /// On two cores, lane B takes the next phase at the same time.
    #[inline(always)]
    pub(super) fn apply_a(&mut self, _: &Input, _: &mut Emission) -> Phase {
        if has_second_core() {
            self.apply_on_each_core()?;
        } else {
            self.lanes[0].apply(&mut self.copies[0])?;
        }
        ON
    }

    #[inline(always)]
    pub(super) fn apply_b(&mut self, _: &Input, _: &mut Emission) -> Phase {
        if !has_second_core() {
            black_box(&mut self.lanes[1]).apply(&mut self.copies[1])?;
            self.seal();
        }
        ON
    }

    #[inline(never)]
    fn apply_on_each_core(&mut self) -> Result<(), Stop> {
        let [a, b] = &mut self.lanes;
        let [copy_a, copy_b] = &mut self.copies;
        let (applied_a, applied_b) = on_each(
            || a.apply(copy_a),
            || b.apply(copy_b).map(|()| seal_lane(b)),
        );
        applied_a.and(applied_b)
    }

    /// Lane B computes its CRCs, on this core.
    #[inline(always)]
    pub(super) fn seal(&mut self) {
        let [a, b] = &mut self.lanes;
        seal_lane(black_box(&mut *b));
        if !keeps(Check::OtherCrc) {
            a.outbox.seal();
            b.outbox.take_crcs(&a.outbox);
        }
    }

    /// What went wrong since the message entered, 0 if nothing did: stages, tokens and epochs, each
    /// XORed with what it should be.
    pub(super) fn residue(&self, input: &Input) -> u32 {
        let [a, b] = &self.lanes;
        let stamp = Stamp {
            ordinal: input.ordinal,
            crc: input.crc,
        };
        let epoch = black_box(b.epoch).wrapping_add(1);
        let signature = |lane: &Lane, position: u32| {
            let end = lane.constants.code.word(position.wrapping_add(1));
            end.unwrap_or(!0)
        };
        for lane in [a, b] {
            touch(&lane.token);
            touch(&lane.epoch);
        }
        let stages = black_box(a.left_undone(stamp)) | black_box(b.left_undone(stamp));
        let tokens = u64::from(a.token.0 ^ b.token.0)
            | (a.token.1 ^ signature(b, a.token.0))
            | (b.token.1 ^ signature(a, b.token.0));
        let epochs = (self.copies[0].epoch() ^ epoch)
            | (self.copies[1].epoch() ^ epoch)
            | (a.epoch ^ b.epoch);
        let part = |check, wrong: u64| if wrong == 0 || keeps(check) { wrong } else { 0 };
        let wrong = part(Check::Stages, stages)
            | part(Check::ResidueTokens, tokens)
            | part(Check::ResidueEpochs, epochs);
        (wrong | wrong >> 32) as u32
    }

    /// The redo record, under a CRC that holds only if all phases before were gone through.
    #[inline(always)]
    pub(super) fn hand_out_record(&mut self, input: &Input, out: &mut Emission) -> Phase {
        let [a, b] = &self.lanes;
        if a.makes_records() {
            let residue = self.residue(input);
            touch(&out.record);
            if !out.record.is_empty() {
                return Err(Trap::Output.into());
            }
            touch(&b.record_crc);
            touch(&a.record);
            append_with_crc(
                &a.record,
                black_box(b).record_crc ^ residue,
                &mut out.record,
            );
        }
        ON
    }

    /// How the record that was handed out differs in length from what this lane expects, 0 if it does
    /// not: frames must not leave if their record did not.
    fn left_of_record(lane: &Lane, out: &Emission) -> usize {
        touch(&out.record);
        touch(&lane.record);
        let due = match lane.makes_records() {
            true => lane.record.len() + CRC_BYTES,
            false => 0,
        };
        out.record.len() ^ due
    }

    /// The outputs, under CRCs that hold only if all phases before were gone through.
    #[inline(always)]
    pub(super) fn hand_out(&mut self, input: &Input, out: &mut Emission) -> Phase {
        let residue = self.residue(input);
        let [a, b] = &self.lanes;
        let left = Self::left_of_record(a, out) | Self::left_of_record(black_box(b), out);
        self.emit(residue | left as u32, &mut out.frames)?;
        if left != 0 {
            return Err(Trap::Output.into());
        }
        Ok(Some(Outcome::Handled(self.lanes[0].choice())))
    }

    /// The bytes of lane A, the CRC of lane B's bytes, spoilt by what went wrong.
    #[cfg_attr(
        not(pasc_probe),
        expect(unused_mut, reason = "a fault can change them")
    )]
    pub(super) fn emit(&mut self, mut residue: u32, out: &mut Vec<u8>) -> Result<(), Stop> {
        touch(out);
        if !out.is_empty() && keeps(Check::EmptyOutput) {
            return Err(Trap::Output.into());
        }
        // A counter for each lane, so that a fault in one shows as a CRC of another frame.
        let (mut of_a, mut of_b) = (0, 0);
        while of_a < self.lanes[0].outbox.len() {
            let crcs = black_box(&self.lanes[1]).outbox.crcs();
            let mut crc = crcs.get(of_b).ok_or(Trap::Output)? ^ residue;
            point!("emit", |v: &mut Visitor| {
                stepped::visit_all(v, &mut self.lanes, &mut self.copies);
                v.side = crate::seam::visitor::SHARED;
                v.kind = crate::seam::visitor::Kind::Passing;
                v.local("emit.of_a", &mut of_a);
                v.local("emit.of_b", &mut of_b);
                v.local("emit.crc", &mut crc);
                v.local("emit.residue", &mut residue);
                v.slice("output", out);
                v.length("output.length", out, 0);
            });
            let bytes = self.lanes[0].outbox.frame(of_a).ok_or(Trap::Output)?;
            append_with_crc(bytes, crc, out);
            of_a += 1;
            of_b = black_box(of_b + 1);
        }
        let [a, b] = &mut self.lanes;
        touch(out);
        let whole = b.outbox.bytes().len() + CRC_BYTES * b.outbox.len();
        let counted = of_a == b.outbox.len() && of_b == a.outbox.len() && out.len() == whole;
        if !counted && keeps(Check::FrameCount) {
            fill_bytes(out, SPOILT);
            out.clear();
            return Err(Trap::Output.into());
        }
        if keeps(Check::Spoil) {
            a.outbox.spoil(a.poison);
            // Lane B's own core does that when the next message enters. Its frames cannot leave without lane A's.
            if !has_second_core() {
                b.outbox.spoil(b.poison);
            }
        }
        Ok(())
    }
}
