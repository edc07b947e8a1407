//! What enters a process, with a CRC over its place and time.

use crate::base::crc::{crc32, crc32_of_words};

/// What enters a process: a frame with its place and time, and a CRC over these.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Input<'f> {
    /// The place among the inputs of the process; each is greater than the last.
    pub ordinal: u64,
    /// Microseconds since the epoch; never goes back.
    pub time: u64,
    /// The bytes of the frame.
    pub frame: &'f [u8],
    /// CRC-32 over ordinal, time and the frame's last four bytes, its CRC.
    pub crc: u32,
}

impl<'f> Input<'f> {
    /// The record of a frame, a timer's firing or the start that enters now.
    #[inline]
    pub fn new(ordinal: u64, time: u64, frame: &'f [u8]) -> Input<'f> {
        Input {
            ordinal,
            time,
            frame,
            crc: record_crc(ordinal, time, frame),
        }
    }
}

#[inline]
pub(crate) fn record_crc(ordinal: u64, time: u64, frame: &[u8]) -> u32 {
    match frame.last_chunk() {
        Some(last) => crc32_of_words(ordinal, time, u32::from_le_bytes(*last)),
        None => short_record_crc(ordinal, time, frame),
    }
}

/// The CRC over ordinal, time and fewer bytes than a CRC has.
#[cold]
fn short_record_crc(ordinal: u64, time: u64, frame: &[u8]) -> u32 {
    crc32(&[&ordinal.to_le_bytes(), &time.to_le_bytes(), frame].concat())
}
