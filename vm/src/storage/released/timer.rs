//! Orders about timers from before they named the setting that they replace. Binary traces hold them as firings.
//!
//! Their key begins 16 bytes earlier. Nothing in an order or a trace says which layout it has, so the type of the key decides.

use super::reframe;
use crate::codec::frame::CRC_BYTES;
use crate::codec::timer::{HEADER_BYTES, MAGIC, Order, Setting};
use crate::codec::wire::decode_value;
use crate::program::Program;
use crate::storage::word_at;
use std::ops::Deref;

const OLD_HEADER_BYTES: usize = 32;

/// Converts an input that fires a timer of the program in the old layout. `None` for every other input, and for a
/// damaged one. If both layouts fit, today's is meant.
pub fn firing(program: &Program, input: &[u8]) -> Option<Vec<u8>> {
    if !input.starts_with(&MAGIC) || word_at(input, 0)? >> 32 != input.len() as u64 {
        return None;
    }
    let timer = usize::try_from(word_at(input, 8)?).ok()?;
    let key_type = program.timers.get(timer)?.key;
    let is_key = |bytes: &[u8]| decode_value(&program.types, key_type, bytes).is_some();
    let is_current = Order::parse(input).is_ok_and(|(order, key)| can_fire(order) && is_key(key));
    if is_current || !is_key(input.get(OLD_HEADER_BYTES..input.len() - CRC_BYTES)?) {
        return None;
    }
    let length = u32::try_from(input.len() + HEADER_BYTES - OLD_HEADER_BYTES).ok()?;
    let mut header = input[..OLD_HEADER_BYTES].to_vec();
    header[4..8].copy_from_slice(&length.to_le_bytes());
    header.resize(HEADER_BYTES, 0);
    reframe(input, OLD_HEADER_BYTES, &header, &[])
}

/// Whether the order replaces nothing, or a setting that was made before its own.
fn can_fire(order: Order) -> bool {
    order.before == Setting::NONE || (1..order.now.generation).contains(&order.before.generation)
}

/// Keeps `order.deadline` and `order.generation` working for hosts from that time.
impl Deref for Order {
    type Target = Setting;

    fn deref(&self) -> &Setting {
        &self.now
    }
}
