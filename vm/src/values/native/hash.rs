//! Checksums and hashes.

use super::{ByteRange, Words};
use crate::base::error::Stop;
use crate::base::trap::Trap;
use crate::memory::{Memory, Role};
use crate::values::bytes;
use hmac::{Hmac, KeyInit, Mac};
use sha1::Sha1;
use sha2::{Digest, Sha256};

pub(super) fn crc32<R: Role>(memory: &mut Memory<'_, R>, [a, ..]: Words) -> Result<u64, Stop> {
    let part = ByteRange::whole(memory, a)?;
    Ok(u64::from(crate::base::crc::crc32(part.bytes(memory)?)))
}

pub(super) fn sha1<R: Role>(memory: &mut Memory<'_, R>, [a, ..]: Words) -> Result<u64, Stop> {
    digest::<Sha1>(memory, a)
}

pub(super) fn sha256<R: Role>(memory: &mut Memory<'_, R>, [a, ..]: Words) -> Result<u64, Stop> {
    digest::<Sha256>(memory, a)
}

fn digest<D: Digest>(memory: &mut Memory<impl Role>, string: u64) -> Result<u64, Stop> {
    let part = ByteRange::whole(memory, string)?;
    memory.charge(steps(part.length))?;
    let digest = D::digest(part.bytes(memory)?);
    bytes::new(memory, &digest)
}

pub(super) fn hmac_sha256<R: Role>(
    memory: &mut Memory<'_, R>,
    [key, message, _]: Words,
) -> Result<u64, Stop> {
    let (key, message) = (
        ByteRange::whole(memory, key)?,
        ByteRange::whole(memory, message)?,
    );
    memory.charge(steps(key.length) + steps(message.length) + 4 * STEPS_PER_BLOCK)?;
    // HMAC accepts keys of every length.
    let mac = Hmac::<Sha256>::new_from_slice(key.bytes(memory)?).map_err(|_| Trap::Code)?;
    let mac = mac.chain_update(message.bytes(memory)?).finalize();
    bytes::new(memory, &mac.into_bytes())
}

/// The size of the blocks that SHA-1 and SHA-256 work on.
const BLOCK_BYTES: usize = 64;
/// What a block costs: about as much as this many instructions.
const STEPS_PER_BLOCK: u64 = 64;

fn steps(length: usize) -> u64 {
    (length / BLOCK_BYTES + 1) as u64 * STEPS_PER_BLOCK
}
