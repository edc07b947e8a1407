//! The state as bytes: snapshots, the replay of redo records, upgrades, and the formats of earlier releases.
//!
//! Hosts own the files. Each lane restores its own copy, and the copies are compared before the process runs.

mod ancestry;
pub mod contents;
pub(crate) mod convert;
pub(crate) mod defragment;
pub(crate) mod letter_case;
mod lineage;
mod losses;
pub(crate) mod merge;
pub(crate) mod redo;
pub mod released;
pub(crate) mod schema;
pub(crate) mod snapshot;
pub mod stream;
pub(crate) mod takeover;
pub mod upgrade;

use crate::codec::frame::CRC_BYTES;

/// Why a snapshot or record was refused.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum RecoveryError {
    /// It is cut, or its CRC does not match.
    #[error("the snapshot or record is damaged")]
    Damaged,
    /// It is of another version of the format.
    #[error("the snapshot has another version of the format")]
    Version,
    /// The record is of a program with another state than the snapshot, or a snapshot of format 1 is of another program.
    #[error("the snapshot or record is of a program with another state")]
    Program,
    /// The record does not follow on what was restored so far: records are missing, or come twice.
    #[error("the record follows on epoch {record}, but the state is at epoch {state}")]
    Gap {
        /// The epoch of the state so far.
        state: u64,
        /// The epoch that the record follows on.
        record: u64,
    },
    /// It does not fit into the limits.
    #[error("the state exceeds the limit `state_words`")]
    TooLarge,
    /// Snapshot and records end before the last commit whose outputs were released: the process
    /// would forget what it promised.
    #[error(
        "snapshot and records reach epoch {reached}, but outputs of epoch {released} were \
         released: the process would forget what it promised"
    )]
    Forgetful {
        /// The epoch that was reached.
        reached: u64,
        /// The epoch of the last commit whose outputs were released.
        released: u64,
    },
}

/// The record's content, if its CRC matches.
fn checked(bytes: &[u8], magic: [u8; 4], header: usize) -> Result<&[u8], RecoveryError> {
    let damaged = RecoveryError::Damaged;
    let (content, crc) = bytes.split_last_chunk::<CRC_BYTES>().ok_or(damaged)?;
    let whole = content.len() >= header && content[..4] == magic;
    if !whole || crc32fast::hash(content) != u32::from_le_bytes(*crc) {
        return Err(damaged);
    }
    Ok(content)
}

fn word_at(bytes: &[u8], at: usize) -> Option<u64> {
    Some(u64::from_le_bytes(bytes.get(at..at + 8)?.try_into().ok()?))
}
