//! Timers: committed state, and orders to the host.

use super::{Context, Step};
use crate::base::error::{ErrorCode, Stop};
use crate::base::trap::Trap;
use crate::codec::timer::{self, Order, Setting};
use crate::codec::wire;
use crate::memory::state::TIMERS_SET;
use crate::memory::{Role, at};
use crate::program::TimerId;
use crate::program::instructions::Word;
use crate::seam::touch;
use crate::values::map::{self, MapType};

impl<R: Role> Step<'_, '_, R> {
    pub(crate) fn timer_set(mut self, word: Word) -> Result<(), Stop> {
        let delay = self.int(word.b());
        if delay < 0 {
            return Err(Stop::error(ErrorCode::BadDelay));
        }
        let time = &self.context.memory.work.time;
        touch(time);
        let deadline = time.checked_add(delay.cast_unsigned());
        let deadline = deadline.filter(|deadline| i64::try_from(*deadline).is_ok());
        let deadline = deadline.ok_or(Stop::error(ErrorCode::Overflow))?;
        let timer = TimerId(word.immediate());
        let (map, place) = self.program().timer_place(timer).ok_or(Trap::Code)?;
        let ty = MapType::of(self.types(), map)?;
        let generation = self.context.memory.read(TIMERS_SET)?.wrapping_add(1);
        self.context.memory.write(TIMERS_SET, generation)?;
        let key = self.get(word.a());
        let (entry, is_new) =
            map::find_or_insert(self.context.memory, ty, u64::from(place.0), key)?;
        let value = ty.value_of(entry);
        let before = match is_new {
            true => Setting::NONE,
            false => timer::read_setting(self.context.memory, value)?,
        };
        self.context.memory.write(value, deadline)?;
        self.context.memory.write(at(value, 1), generation)?;
        let now = Setting {
            deadline,
            generation,
        };
        self.order(Order { timer, now, before }, key)
    }

    pub(crate) fn timer_cancel(mut self, word: Word) -> Result<(), Stop> {
        let timer = TimerId(word.immediate());
        let (map, place) = self.program().timer_place(timer).ok_or(Trap::Code)?;
        let ty = MapType::of(self.types(), map)?;
        let key = self.get(word.a());
        let place = u64::from(place.0);
        let map = self.context.memory.read(place)?;
        let entry = map::find(self.context.memory, ty, map, key)?;
        if entry == 0 {
            return Ok(());
        }
        let before = timer::read_setting(self.context.memory, ty.value_of(entry))?;
        map::remove(self.context.memory, ty, place, key)?;
        let now = Setting::NONE;
        self.order(Order { timer, now, before }, key)
    }

    /// Puts an order to the host into the outbox.
    fn order(&mut self, order: Order, key: u64) -> Result<(), Stop> {
        if self.context.outbox.len() as u64 >= self.context.memory.limits().outputs {
            return Err(Stop::error(ErrorCode::TooManyOutputs));
        }
        let schema = self
            .program()
            .timers
            .get(order.timer.0 as usize)
            .ok_or(Trap::Code)?;
        touch(schema);
        let types = self.types();
        let Context { memory, outbox, .. } = &mut *self.context;
        let start = outbox.bytes_mut().len();
        timer::write_order(order, outbox.bytes_mut());
        let end = start as u64 + memory.limits().message_bytes - 4;
        wire::encode_body(memory, types, schema.key, key, outbox.bytes_mut(), end)?;
        outbox.close(start);
        Ok(())
    }
}
