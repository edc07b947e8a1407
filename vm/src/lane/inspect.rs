//! Reads the state from outside any handler: for hosts, and for error messages.

use super::{Constants, Lane};
use crate::base::crc::crc32;
use crate::base::error::Stop;
use crate::base::trap::Trap;
use crate::codec::timer::{self, Order, Setting};
use crate::codec::{frame, wire};
use crate::memory::state::StateCopy;
use crate::memory::{Memory, Role, Single, Survey, heap};
use crate::program::abi::ROOT;
use crate::program::host_value::Value;
use crate::program::instructions::StateOffset;
use crate::program::types::TypeId;
use crate::program::{Program, TimerId};
use crate::values;
use crate::values::host::{self, reading_fuel};
use crate::values::map::{self, MapType};

/// What is needed to read the state outside handlers, with enough fuel.
pub(crate) fn reader<'a, R: Role>(
    lane: &'a mut Lane,
    [own, other]: [&'a StateCopy; 2],
) -> (&'a Program, &'a mut Memory<'a, R>) {
    lane.clear();
    let Constants {
        program, limits, ..
    } = &lane.constants;
    lane.work.refuel(reading_fuel(&program.types, own));
    (program, Memory::new(&mut lane.work, limits, own, other))
}

/// Reads a value of the state.
pub(crate) fn read_state<R: Role>(
    lane: &mut Lane,
    copies: [&StateCopy; 2],
    ty: TypeId,
    place: StateOffset,
) -> Result<Value, Stop> {
    let (program, memory) = reader::<R>(lane, copies);
    let value = values::value_at(memory, &program.types, ty, u64::from(place.0))?;
    host::read(memory, &program.types, ty, value)
}

/// The orders of all timers that are set, one after another.
pub(crate) fn armed_timers<R: Role>(
    lane: &mut Lane,
    copies: [&StateCopy; 2],
) -> Result<Vec<u8>, Stop> {
    let (program, memory) = reader::<R>(lane, copies);
    let types = &program.types;
    let mut orders = Vec::new();
    for timer in (0..program.timers.len() as u32).map(TimerId) {
        let (map, place) = program.timer_place(timer).ok_or(Trap::Code)?;
        let ty = MapType::of(types, map)?;
        let map = values::value_at(memory, types, map, u64::from(place.0))?;
        let mut entry = map::first_entry(memory, map)?;
        while entry != 0 {
            let order = Order {
                timer,
                now: timer::read_setting(memory, ty.value_of(entry))?,
                before: Setting::NONE,
            };
            let start = orders.len();
            timer::write_order(order, &mut orders);
            let key = values::value_at(memory, types, ty.key, ty.key_of(entry))?;
            wire::encode_body(memory, types, ty.key, key, &mut orders, u64::MAX)?;
            frame::write_length(&mut orders, start);
            orders.extend(crc32(&orders[start..]).to_le_bytes());
            entry = map::next_entry(memory, entry)?;
        }
    }
    Ok(orders)
}

/// The addresses of the deadlines of all timers that are set.
pub(crate) fn deadlines(lane: &mut Lane, copy: &StateCopy) -> Result<Vec<u64>, Stop> {
    let (program, memory) = reader::<Single>(lane, [copy, copy]);
    let mut addresses = Vec::new();
    for timer in (0..program.timers.len() as u32).map(TimerId) {
        let (map, place) = program.timer_place(timer).ok_or(Trap::Code)?;
        let ty = MapType::of(&program.types, map)?;
        let map = values::value_at(memory, &program.types, map, u64::from(place.0))?;
        let mut entry = map::first_entry(memory, map)?;
        while entry != 0 {
            memory.charge(1)?;
            addresses.push(ty.value_of(entry));
            entry = map::next_entry(memory, entry)?;
        }
    }
    Ok(addresses)
}

/// Renders an operand for an error message, with as much fuel as it takes.
pub(crate) fn render(lane: &mut Lane, copy: &StateCopy, ty: TypeId, value: u64) -> Option<Value> {
    let left = lane.work.fuel.left();
    lane.work.refuel(lane.constants.limits.instructions);
    let memory = Memory::<Single>::new(&mut lane.work, &lane.constants.limits, copy, copy);
    let rendered = host::read(memory, &lane.constants.program.types, ty, value).ok();
    lane.work.refuel(left);
    rendered
}

/// How many words of the heap would still be in use after freeing all variables. Nothing is committed.
pub(crate) fn unowned_words(lane: &mut Lane, copy: &StateCopy) -> Result<i64, Stop> {
    let (program, memory) = reader::<Single>(lane, [copy, copy]);
    let (types, state) = (&program.types, program.state_record);
    // Freeing costs more than reading.
    memory.work.refuel(64 * reading_fuel(types, copy));
    values::release(memory, types, state, u64::from(ROOT))?;
    let fixed = u64::from(ROOT + types.width(state));
    Ok(heap::used_words(memory)?.wrapping_sub(fixed) as i64)
}

/// The name of the variable that holds a word, or else those that take more than `steps` to search. `None` for a word of the
/// machine.
pub(crate) fn owners(
    lane: &mut Lane,
    copy: &StateCopy,
    word: u64,
    steps: u64,
) -> Option<Result<String, Vec<String>>> {
    word.checked_sub(u64::from(ROOT))?;
    let (program, memory) = reader::<Survey>(lane, [copy, copy]);
    let mut unsearched = Vec::new();
    for (index, field) in program
        .types
        .fields(program.state_record)
        .iter()
        .enumerate()
    {
        let place = u64::from(program.state_offset(index).0);
        memory.work.result = word;
        memory.work.refuel(steps);
        let searched = values::release(memory, &program.types, field.ty, place);
        let width = u64::from(program.types.width(field.ty));
        if memory.work.result == 0 || word.wrapping_sub(place) < width {
            return Some(Ok(field.name.clone()));
        }
        if searched.is_err() {
            unsearched.push(field.name.clone());
        }
    }
    Some(Err(unsearched))
}
