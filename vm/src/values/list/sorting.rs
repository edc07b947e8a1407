//! Sorts a list: first by [prefixes](crate::values::prefix), and then each run with the same prefix by whole values.
//!
//! In a program without the mark, all prefixes are 0.

use super::{COMPARE_FUEL, ListType, element, len};
use crate::base::error::Stop;
use crate::base::trap::Trap;
use crate::memory::{Memory, Role};
use crate::program::types::Kind;
use crate::seam::touch;
use crate::values::sort::merge_sort;
use crate::values::{self, prefix};
use smallvec::SmallVec;

/// An element's prefix and address.
type Keyed = ([u64; 3], u64);

/// A list in the arena with the elements in ascending order; equal ones keep theirs. `add` is [`push`](super::push) or
/// [`borrow`](super::borrow).
pub(crate) fn sorted<R: Role>(
    memory: &mut Memory<R>,
    ty: ListType,
    list: u64,
    add: fn(&mut Memory<R>, ListType, u64, u64) -> Result<(), Stop>,
) -> Result<u64, Stop> {
    let keyed = by_prefix(memory, ty, list)?;
    let leading_integer = match (ty.types.kind(ty.element), ty.types.walk(ty.element)) {
        (Some(Kind::Int), _) => Some(0),
        (Some(Kind::InPlace), parts @ [first, ..]) if first.kind == Kind::Int => {
            touch(first);
            Some(parts.len() as u64)
        }
        _ => None,
    };
    let start = memory.scratch().len();
    let mut items = std::mem::take(memory.scratch());
    let sorted = keyed
        .chunk_by(|left, right| left.0 == right.0)
        .try_for_each(|run| {
            let first = items.len();
            items.extend(run.iter().map(|(_, item)| item));
            merge_sort::<Stop>(&mut items, first, |left, right| {
                is_in_order(memory, ty, leading_integer, [left, right])
            })
        });
    drop(keyed);
    *memory.scratch() = items;
    sorted?;
    let place = memory.alloc_arena(1)?;
    for index in start..memory.scratch().len() {
        let item = memory.scratch().get(index).copied().unwrap_or(0);
        let item = values::value_at(memory, ty.types, ty.element, item)?;
        add(memory, ty, place, item)?;
    }
    memory.scratch().truncate(start);
    memory.read(place)
}

/// `leading_integer` is the number of an element's parts, if it starts with an integer. That mostly decides, for the same fuel.
#[inline(always)]
fn is_in_order(
    memory: &mut Memory<impl Role>,
    ty: ListType,
    leading_integer: Option<u64>,
    [left, right]: [u64; 2],
) -> Result<bool, Stop> {
    if let Some(parts) = leading_integer {
        let order = memory
            .read(left)?
            .cast_signed()
            .cmp(&memory.read(right)?.cast_signed());
        if order.is_ne() {
            memory.charge(COMPARE_FUEL)?;
            memory.charge(parts)?;
            return Ok(order.is_lt());
        }
    }
    let left = values::value_at(memory, ty.types, ty.element, left)?;
    let right = values::value_at(memory, ty.types, ty.element, right)?;
    memory.charge(COMPARE_FUEL)?;
    Ok(values::compare(memory, ty.types, ty.element, left, right)?.is_le())
}

fn by_prefix(
    memory: &mut Memory<impl Role>,
    ty: ListType,
    list: u64,
) -> Result<SmallVec<Keyed, 16>, Stop> {
    let kind = ty.types.kind(ty.element).ok_or(Trap::Code)?;
    let count = len(memory, list)?;
    let mut keyed = SmallVec::<Keyed, 16>::new();
    for index in 0..count {
        memory.charge(1)?;
        let item = element(memory, ty, list, index)?;
        let mut key = [0; _];
        if memory.work.compares_prefixes {
            let value = values::value_at(memory, ty.types, ty.element, item)?;
            key = prefix::of(memory, ty.types, (ty.element, kind), value)?;
        }
        keyed.push((key, item));
    }
    if !keyed.is_sorted_by_key(|(key, _)| key) {
        memory.charge(count * u64::from(count.ilog2()))?;
        keyed.sort_by_key(|(key, _)| *key);
    }
    Ok(keyed)
}
