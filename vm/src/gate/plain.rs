//! `plain`: one lane, one state copy, no checks. What every cost is measured against.

use super::dispatch::Dispatcher;
use super::{
    Emission, Gate, ON, Outcome, Phase, Prepare, append_with_crc, phases, record, words_needed,
};
use crate::base::error::{ErrorCode, Stop};
use crate::base::trap::Trap;
use crate::codec::input::Input;
use crate::lane::choice::{handler, next_handler};
use crate::lane::exec::Next;
use crate::lane::inspect::{armed_timers, read_state};
use crate::lane::{Lane, LaneParts};
use crate::memory::Single;
use crate::memory::state::StateCopy;
use crate::program::host_value::Value;
use crate::program::instructions::StateOffset;
use crate::program::types::TypeId;
use crate::program::{HandlerId, HandlerKind, Region};
use crate::seam::touch;
use std::marker::PhantomData;

/// The lane and its state.
#[derive(Debug)]
pub struct PlainGate<D> {
    pub(crate) lane: Lane,
    pub(crate) copy: StateCopy,
    dispatcher: PhantomData<D>,
}

impl<D: Dispatcher> PlainGate<D> {
    fn run(&mut self, region: Region) -> Result<Next, Stop> {
        let mut start = region.start.0;
        loop {
            let end = D::plain(&mut self.lane, &mut self.copy, start);
            if !end.is_err_and(Stop::is_error) {
                return end;
            }
            match self.lane.undo_failed_attempt()? {
                Some(to) => start = to,
                None => return end,
            }
        }
    }

    fn run_body(&mut self, id: HandlerId) -> Result<Next, Stop> {
        let handler = handler(&self.lane.constants.program, id)?;
        let (region, registers) = (handler.body, handler.registers);
        self.lane.registers_used = self.lane.registers_used.max(registers);
        self.run(region)
    }

    fn guard_holds(&mut self, id: HandlerId) -> Result<bool, Stop> {
        let handler = handler(&self.lane.constants.program, id)?;
        let (guard, registers) = (handler.guard, handler.registers);
        self.lane.registers_used = self.lane.registers_used.max(registers);
        match guard {
            None => Ok(true),
            Some(guard) => Ok(self.run(guard)? == Next::Result(1)),
        }
    }

    /// The first handler of what was received whose guard holds.
    fn choose(&mut self) -> Result<Option<HandlerId>, Stop> {
        let mut tried = None;
        while let Some(id) = next_handler(&self.lane, tried) {
            if self.guard_holds(id)? {
                return Ok(Some(id));
            }
            tried = Some(id);
        }
        Ok(None)
    }

    fn commit(&mut self) -> Result<(), Stop> {
        if !self.copy.reserve(words_needed(&self.lane, &self.copy)?) {
            return Err(self.lane.note_stop(ErrorCode::OutOfMemory.into()));
        }
        let stamp = self.lane.stamp();
        self.lane.work.delta.apply(stamp, &mut self.copy)
    }

    phases! {
        run_input: enter receive choose_handler run_handler;
        finish: note write_record apply hand_out;
    }

    fn enter(&mut self, input: &Input, _: &mut Emission) -> Phase {
        self.lane.enter(input, &self.copy);
        ON
    }

    fn receive(&mut self, _: &Input, _: &mut Emission) -> Phase {
        self.lane.receive::<Single>(&self.copy, &self.copy)?;
        ON
    }

    fn choose_handler(&mut self, _: &Input, _: &mut Emission) -> Phase {
        touch(&self.lane.chosen);
        self.lane.chosen = self.choose()?;
        if self.lane.chosen.is_some() {
            ON
        } else {
            Ok(Some(Outcome::Unhandled(self.lane.kind)))
        }
    }

    fn run_handler(&mut self, _: &Input, _: &mut Emission) -> Phase {
        self.run_body(self.lane.choice().ok_or(Trap::Handler)?)?;
        ON
    }

    fn note(&mut self, _: &Input, _: &mut Emission) -> Phase {
        self.lane.note_message::<Single>(&self.copy, &self.copy)?;
        ON
    }

    fn write_record(&mut self, _: &Input, out: &mut Emission) -> Phase {
        if self.lane.makes_records() {
            touch(&out.record);
            let Lane {
                constants, work, ..
            } = &self.lane;
            record::write_record(constants, &work.delta, &self.copy, &mut out.record);
            let crc = crate::base::crc::crc32(&out.record);
            out.record.extend(crc.to_le_bytes());
        }
        ON
    }

    fn apply(&mut self, _: &Input, _: &mut Emission) -> Phase {
        self.commit()?;
        ON
    }

    fn hand_out(&mut self, _: &Input, out: &mut Emission) -> Phase {
        self.emit(&mut out.frames)?;
        Ok(Some(Outcome::Handled(self.lane.choice())))
    }

    fn emit(&mut self, out: &mut Vec<u8>) -> Result<(), Stop> {
        for index in 0..self.lane.outbox.len() {
            let bytes = self.lane.outbox.frame(index).ok_or(Trap::Output)?;
            append_with_crc(bytes, crate::base::crc::crc32(bytes), out);
        }
        self.lane.outbox.spoil(self.lane.poison);
        Ok(())
    }
}

impl<D: Dispatcher> Gate for PlainGate<D> {
    #[cfg(pasc_probe)]
    const PHASES: &[&str] = Self::PHASE_NAMES;

    fn new(parts: &LaneParts) -> Result<PlainGate<D>, Stop> {
        let (lane, copy) = Lane::new(parts, 0)?;
        Ok(PlainGate {
            lane,
            copy,
            dispatcher: PhantomData,
        })
    }

    fn run_alone(&mut self, kind: HandlerKind, prepare: Prepare) -> Result<(), Stop> {
        self.rehearse(kind, prepare)?;
        self.commit()
    }

    fn rehearse(&mut self, kind: HandlerKind, prepare: Prepare) -> Result<bool, Stop> {
        self.lane.enter(&Input::new(0, 0, &[]), &self.copy);
        self.lane.kind = Some(kind);
        prepare(&mut self.lane, &self.copy, 0)?;
        self.lane.chosen = self.choose()?;
        if let Some(handler) = self.lane.choice() {
            self.run_body(handler)?;
        }
        Ok(self.lane.chosen.is_some())
    }

    fn handle(&mut self, input: &Input, out: &mut Emission) -> Result<Outcome, Stop> {
        self.run_phases(input, out)?.ok_or(Trap::ControlFlow.into())
    }

    fn query(&mut self, input: &Input, out: &mut Vec<u8>) -> Result<Option<Outcome>, Stop> {
        if let Some(unhandled) = self.run_input(input, &mut Emission::default())? {
            return Ok(Some(unhandled));
        }
        if super::would_change(&self.lane, &self.copy) {
            return Ok(None);
        }
        self.emit(out)?;
        Ok(Some(Outcome::Handled(self.lane.choice())))
    }

    fn probe(&mut self, handler: HandlerId, out: &mut Vec<u8>) -> Result<Option<u64>, Stop> {
        self.lane.enter(&Input::new(0, 0, &[]), &self.copy);
        self.lane.chosen = Some(handler);
        let end = self.run_body(handler)?;
        self.emit(out)?;
        self.lane.clear();
        Ok(if let Next::Result(value) = end {
            Some(value)
        } else {
            None
        })
    }

    fn confirm_error(&self, _: ErrorCode) -> Result<(), Stop> {
        Ok(())
    }

    fn read(&mut self, ty: TypeId, place: StateOffset) -> Result<Value, Stop> {
        read_state::<Single>(&mut self.lane, [&self.copy, &self.copy], ty, place)
    }

    fn armed(&mut self) -> Result<Vec<u8>, Stop> {
        armed_timers::<Single>(&mut self.lane, [&self.copy, &self.copy])
    }

    fn compare_copies(&self) -> Result<(), Stop> {
        Ok(())
    }

    fn first(&mut self) -> (&mut Lane, &StateCopy) {
        (&mut self.lane, &self.copy)
    }

    fn parts(&self) -> (&[Lane], &[StateCopy]) {
        (
            std::slice::from_ref(&self.lane),
            std::slice::from_ref(&self.copy),
        )
    }

    fn parts_mut(&mut self) -> (&mut [Lane], &mut [StateCopy]) {
        (
            std::slice::from_mut(&mut self.lane),
            std::slice::from_mut(&mut self.copy),
        )
    }
}
