//! From the bytes of an input to the message in a lane's memory.
//!
//! In: the lane's own copy of the input. Out: what kind of handler it is for, and the decoded message
//! or key; or a refusal, if it is no input that this process accepts.

use super::Lane;
use crate::base::check::Check;
use crate::base::error::{Refusal, Stop};
use crate::base::trap::Trap;
use crate::codec::frame::{Frame, Parts, is_text};
use crate::codec::input::record_crc;
use crate::codec::timer::{self, Order};
use crate::codec::versions::INTRODUCTION;
use crate::codec::wire;
use crate::memory::state::{ORDINAL, STARTED, StateCopy, TIME};
use crate::memory::{Memory, Role};
use crate::program::HandlerKind;
#[cfg(pasc_probe)]
use crate::seam::Visit;
use crate::seam::{keeps, point, touch};
use crate::values::bytes;
use crate::values::map::{self, MapType};

impl Lane {
    /// Checks the lane's copy of the input and decodes it; notes what kind of handler it is for.
    pub(crate) fn receive<R: Role>(
        &mut self,
        own: &StateCopy,
        other: &StateCopy,
    ) -> Result<(), Stop> {
        if R::HARDENED {
            self.advance();
        }
        touch(&self.frame);
        touch(&self.kind);
        touch(&self.decoded_words);
        let mut bytes = std::mem::take(&mut self.frame);
        let frame = bytes.get_mut(self.staged.frame_start()..);
        let received = self.receive_bytes::<R>(frame.unwrap_or_default(), own, other);
        self.frame = bytes;
        match received {
            // What would be an error of a handler is here the fault of the sender.
            Err(stop) if stop.is_error() => return Err(Refusal::Fuel.into()),
            received => received?,
        }
        self.decoded_words = self.work.local.arena().len();
        if R::HARDENED {
            self.advance();
        }
        Ok(())
    }

    /// The ordinal and the time of the last input that has had a handler.
    #[inline(always)]
    fn latest_input<R: Role>(
        &mut self,
        own: &StateCopy,
        other: &StateCopy,
    ) -> Result<[u64; 2], Stop> {
        if let Some(latest) = self.staged.latest() {
            return Ok(latest);
        }
        let memory = self.memory::<R>(own, other);
        Ok([memory.read(ORDINAL)?, memory.read(TIME)?])
    }

    /// In a batch, each lane has got its input from another source, so the comparison of their results replaces the input's CRCs.
    #[inline(always)]
    fn receive_bytes<R: Role>(
        &mut self,
        bytes: &mut [u8],
        own: &StateCopy,
        other: &StateCopy,
    ) -> Result<(), Stop> {
        touch(&self.ordinal);
        touch(&self.crc);
        touch(&self.work.time);
        touch(&self.constants.limits.message_bytes);
        touch(&bytes[bytes.len().saturating_sub(4)..]);
        let is_staged = self.staged.is_open();
        let right = is_staged || record_crc(self.ordinal, self.work.time, bytes) == self.crc;
        if !right && keeps(Check::RecordCrc) {
            return Err(Refusal::Record.into());
        }
        if bytes.len() as u64 > self.constants.limits.message_bytes {
            return Err(Refusal::TooLarge.into());
        }
        let [ordinal, time] = self.latest_input::<R>(own, other)?;
        if self.ordinal <= ordinal || self.work.time < time {
            return Err(Refusal::Stale.into());
        }
        match bytes.first_chunk::<4>() {
            Some(magic) if *magic == timer::MAGIC => self.receive_firing::<R>(bytes, own, other),
            Some(magic) if *magic == timer::START_MAGIC => {
                self.receive_start::<R>(bytes, own, other)
            }
            _ => {
                if !is_staged {
                    Frame::check(bytes)?;
                }
                self.receive_frame::<R>(bytes, own, other)
            }
        }
    }

    #[inline(always)]
    fn receive_frame<R: Role>(
        &mut self,
        bytes: &mut [u8],
        own: &StateCopy,
        other: &StateCopy,
    ) -> Result<(), Stop> {
        point!("frame checked", |v: &mut crate::seam::Visitor| {
            v.side = R::SIDE;
            self.constants.visit(v);
            self.work.visit(v);
            v.slice("frame", bytes);
        });
        #[cfg(pasc_threaded)]
        if let Some(received) = self.receive_usual_frame::<R>(bytes, own, other) {
            return received;
        }
        self.receive_any_frame::<R>(bytes, own, other)
    }

    #[cfg_attr(pasc_threaded, inline(never))]
    pub(super) fn receive_any_frame<R: Role>(
        &mut self,
        bytes: &[u8],
        own: &StateCopy,
        other: &StateCopy,
    ) -> Result<(), Stop> {
        let frame = Parts::take_apart(bytes)?;
        if !is_text(frame.sender) {
            return Err(Refusal::Header.into());
        }
        let constants = &self.constants;
        touch(&constants.own_address);
        let program = &constants.program;
        let memory = Memory::<R>::new(&mut self.work, &self.constants.limits, own, other);
        if !bytes::equals_slice(memory, constants.own_address, frame.destination)? {
            return Err(Refusal::Destination.into());
        }
        let Some(message) = program.find_fingerprint(frame.fingerprint) else {
            return self.receive_foreign::<R>(&frame, own, other);
        };
        let record = program.message_record(message).ok_or(Trap::Code)?;
        let sender = bytes::new_inline(memory, frame.sender)?;
        let decoded = wire::decode_body(memory, &program.types, record, frame.body)?;
        touch(&self.work.sender);
        touch(&self.work.message);
        (self.work.sender, self.work.message) = (sender, decoded);
        self.kind = Some(HandlerKind::Message(message));
        Ok(())
    }

    /// A message of another version of the program, or the introduction that comes before all of them.
    #[cold]
    #[inline(never)]
    fn receive_foreign<R: Role>(
        &mut self,
        frame: &Parts,
        own: &StateCopy,
        other: &StateCopy,
    ) -> Result<(), Stop> {
        let program = &self.constants.program;
        if frame.fingerprint == INTRODUCTION {
            if !self.versions.meet(program, frame.body) {
                return Err(Refusal::Body.into());
            }
            self.kind = Some(HandlerKind::Introduction);
            return Ok(());
        }
        let converted = self
            .versions
            .convert(program, frame.fingerprint, frame.body);
        let (message, body) = converted.ok_or(Refusal::UnknownMessage)?;
        let record = program.message_record(message).ok_or(Trap::Code)?;
        let memory = Memory::<R>::new(&mut self.work, &self.constants.limits, own, other);
        let sender = bytes::new_inline(memory, frame.sender)?;
        let decoded = wire::decode_body(memory, &program.types, record, &body)?;
        (self.work.sender, self.work.message) = (sender, decoded);
        self.kind = Some(HandlerKind::Message(message));
        Ok(())
    }

    /// A timer fires if it is set with the same generation and its deadline has come; the commit of
    /// its handler takes it away.
    #[inline(never)]
    fn receive_firing<R: Role>(
        &mut self,
        bytes: &[u8],
        own: &StateCopy,
        other: &StateCopy,
    ) -> Result<(), Stop> {
        touch(bytes);
        let (order, key) = Order::parse(bytes)?;
        let (program, time) = (&self.constants.program, self.work.time);
        let schema = program
            .timers
            .get(order.timer.0 as usize)
            .ok_or(Refusal::Timer)?;
        touch(schema);
        let (map, place) = program.timer_place(order.timer).ok_or(Trap::Code)?;
        let ty = MapType::of(&program.types, map)?;
        let place = u64::from(place.0);
        let memory = Memory::<R>::new(&mut self.work, &self.constants.limits, own, other);
        let decoded = wire::decode_body(memory, &program.types, schema.key, key)?;
        let entry = memory
            .read(place)
            .and_then(|map| map::find(memory, ty, map, decoded))?;
        if entry == 0 {
            return Err(Refusal::Timer.into());
        }
        let setting = timer::read_setting(memory, ty.value_of(entry))?;
        if setting != order.now || time < setting.deadline {
            return Err(Refusal::Timer.into());
        }
        map::remove(memory, ty, place, decoded)?;
        touch(&self.work.message);
        self.work.message = decoded;
        self.kind = Some(HandlerKind::Timer(order.timer));
        Ok(())
    }

    #[inline(never)]
    fn receive_start<R: Role>(
        &mut self,
        bytes: &[u8],
        own: &StateCopy,
        other: &StateCopy,
    ) -> Result<(), Stop> {
        touch(bytes);
        if bytes != timer::start_input() {
            return Err(Refusal::Crc.into());
        }
        let memory = self.memory::<R>(own, other);
        if memory.read(STARTED)? != 0 {
            return Err(Refusal::Started.into());
        }
        memory.write(STARTED, 1)?;
        self.kind = Some(HandlerKind::Start);
        Ok(())
    }
}
