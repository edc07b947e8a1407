//! What enters a process, with a CRC over its place and time.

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
    let mut record = [0; 20];
    record[..8].copy_from_slice(&ordinal.to_le_bytes());
    record[8..16].copy_from_slice(&time.to_le_bytes());
    match frame.last_chunk::<4>() {
        Some(last) => record[16..].copy_from_slice(last),
        None => return short_record_crc(&record[..16], frame),
    }
    crate::base::crc::crc32(&record)
}

/// The CRC over ordinal, time and less bytes than a CRC has.
#[cold]
fn short_record_crc(start: &[u8], frame: &[u8]) -> u32 {
    crate::base::crc::crc32(&[start, frame].concat())
}
