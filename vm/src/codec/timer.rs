//! Orders to the host about timers, and the inputs that are no messages.
//!
//! A process that sets a timer sends an **order** among its outputs. The host keeps it, and when the
//! deadline has come gives the same bytes back as an input: the **firing**. The machine fires only what
//! is set, with the same generation, and not before its deadline.
//!
//! | offset | bytes | content |
//! | --- | --- | --- |
//! | 0 | 4 | `PSCT` |
//! | 4 | 4 | length of the whole order in bytes |
//! | 8 | 4 | the timer's number in the program |
//! | 12 | 4 | 0 |
//! | 16 | 16 | the new [`Setting`]: deadline and generation; 0 if the order only cancels |
//! | 32 | 16 | the setting that no longer counts; 0 if the timer was not set |
//! | 48 | … | the key, see [`crate::codec::wire`] |
//! | last 4 | 4 | CRC-32 (IEEE) over all bytes before |
//!
//! Integers are little-endian. A host that keeps orders by their settings finds the one to forget without looking at
//! timers and keys.
//!
//! The input that **begins** the process's work is `PSCI`, the length 12, and the CRC.

use super::frame::CRC_BYTES;
use crate::base::error::{Refusal, Stop};
use crate::memory::{Memory, Role, at};
use crate::program::TimerId;

/// The first bytes of an order.
pub const MAGIC: [u8; 4] = *b"PSCT";
/// The size in bytes of an order without its key and CRC.
pub(crate) const HEADER_BYTES: usize = 48;
/// The first bytes of the input that begins the process's work.
pub const START_MAGIC: [u8; 4] = *b"PSCI";

/// One time that a timer was set. Settings are ordered as they are due; those that are due together, as they were made.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Setting {
    /// Microseconds since the epoch.
    pub deadline: u64,
    /// No two settings of a process have the same one.
    pub generation: u64,
}

impl Setting {
    /// Says that a timer is not set.
    pub const NONE: Setting = Setting {
        deadline: 0,
        generation: 0,
    };
}

/// What an order says, but for its key.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Order {
    /// The timer.
    pub timer: TimerId,
    /// How it is set now.
    pub now: Setting,
    /// How it was set before.
    pub before: Setting,
}

impl Order {
    /// Takes an order apart: what it says, and its encoded key.
    pub fn parse(bytes: &[u8]) -> Result<(Order, &[u8]), Refusal> {
        let (content, crc) = bytes
            .split_last_chunk::<CRC_BYTES>()
            .ok_or(Refusal::Length)?;
        let Some((header, key)) = content.split_first_chunk::<HEADER_BYTES>() else {
            return Err(Refusal::Length);
        };
        let field = |at: usize| {
            let mut word = [0; 8];
            word.copy_from_slice(&header[at..at + 8]);
            u64::from_le_bytes(word)
        };
        if field(0) >> 32 != bytes.len() as u64 {
            return Err(Refusal::Length);
        }
        if header[..4] != MAGIC {
            return Err(Refusal::Magic);
        }
        if crate::base::crc::crc32(content) != u32::from_le_bytes(*crc) {
            return Err(Refusal::Crc);
        }
        let Ok(timer) = u32::try_from(field(8)) else {
            return Err(Refusal::Header);
        };
        Ok((
            Order {
                timer: TimerId(timer),
                now: Setting {
                    deadline: field(16),
                    generation: field(24),
                },
                before: Setting {
                    deadline: field(32),
                    generation: field(40),
                },
            },
            key,
        ))
    }

    /// The bytes of the order with this encoded key.
    pub fn to_bytes(self, key: &[u8]) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(HEADER_BYTES + key.len() + CRC_BYTES);
        write_order(self, &mut bytes);
        bytes.extend(key);
        let length = (bytes.len() + CRC_BYTES) as u32;
        bytes[4..8].copy_from_slice(&length.to_le_bytes());
        bytes.extend(crc32fast::hash(&bytes).to_le_bytes());
        bytes
    }

    /// Whether the order cancels.
    pub fn cancels(&self) -> bool {
        self.now == Setting::NONE
    }
}

/// Appends an order up to its key; the length is still 0.
pub(crate) fn write_order(order: Order, out: &mut Vec<u8>) {
    out.extend(MAGIC);
    out.extend([0; 4]);
    out.extend(u64::from(order.timer.0).to_le_bytes());
    for setting in [order.now, order.before] {
        out.extend(setting.deadline.to_le_bytes());
        out.extend(setting.generation.to_le_bytes());
    }
}

/// The bytes of the input that begins the process's work.
pub fn start_input() -> [u8; 12] {
    let mut bytes = [0; 12];
    bytes[..4].copy_from_slice(&START_MAGIC);
    bytes[4..8].copy_from_slice(&12u32.to_le_bytes());
    let crc = crc32fast::hash(&bytes[..8]);
    bytes[8..].copy_from_slice(&crc.to_le_bytes());
    bytes
}

/// Reads the setting at this address of a timer's map.
pub(crate) fn read_setting(memory: &Memory<impl Role>, value: u64) -> Result<Setting, Stop> {
    Ok(Setting {
        deadline: memory.read(value)?,
        generation: memory.read(at(value, 1))?,
    })
}
