//! Reads a transaction log. After a header of 16 bytes, each record has an Adler-32 as a long, the transaction with its
//! length, and the byte `B`. ZooKeeper extends the file with zeros before it writes.

use super::jute::{Decode, LONGEST, malformed};
use std::fs::File;
use std::io::{self, BufReader, ErrorKind, Read, Seek, SeekFrom};
use std::path::Path;

const MAGIC: &[u8] = b"ZKLG";
const HEADER_BYTES: u64 = 16;
/// The bytes of a record before its transaction.
const PREFIX_BYTES: usize = 12;
const END: u8 = b'B';
/// Where a transaction has its zxid.
const ZXID_AT: usize = 12;

/// Calls `visit` with the zxid and the bytes of each transaction. The last record may be incomplete, because ZooKeeper was
/// killed while writing it. No client has been told of that one.
pub(super) fn read(
    path: &Path,
    mut visit: impl FnMut(i64, &[u8]) -> io::Result<()>,
) -> io::Result<()> {
    let mut file = BufReader::new(File::open(path)?);
    let mut header = Vec::new();
    (&mut file).take(HEADER_BYTES).read_to_end(&mut header)?;
    if !header.starts_with(MAGIC) && header.iter().any(|byte| *byte != 0) {
        return Err(malformed("it is not a transaction log"));
    }
    let mut at = HEADER_BYTES;
    let damaged = |at| malformed(format!("the record at byte {at} is damaged"));
    while let Some((checksum, transaction)) = read_record(&mut file)? {
        let zxid = zxid_if_intact(checksum, &transaction).ok_or_else(|| damaged(at))?;
        visit(zxid, &transaction)?;
        at += (PREFIX_BYTES + transaction.len() + 1) as u64;
    }
    let mut rest = Vec::new();
    file.seek(SeekFrom::Start(at))?;
    file.take(2 * LONGEST as u64).read_to_end(&mut rest)?;
    match has_record(&rest) {
        true => Err(damaged(at)),
        false => Ok(()),
    }
}

/// The checksum and transaction of the next record, if it is complete.
fn read_record(input: &mut impl Read) -> io::Result<Option<(i64, Vec<u8>)>> {
    let mut read = || io::Result::Ok((input.long()?, input.buffer()?, input.array()?));
    let ends = [ErrorKind::UnexpectedEof, ErrorKind::InvalidData];
    match read() {
        Ok((checksum, Some(transaction), [END])) => Ok(Some((checksum, transaction))),
        Err(error) if !ends.contains(&error.kind()) => Err(error),
        _ => Ok(None),
    }
}

fn zxid_if_intact(checksum: i64, transaction: &[u8]) -> Option<i64> {
    let zxid = transaction.get(ZXID_AT..)?.long().ok()?;
    (checksum == i64::from(adler2::adler32_slice(transaction))).then_some(zxid)
}

/// Whether an intact record begins anywhere in these bytes. If so, what comes before it is damage, and not the end.
fn has_record(bytes: &[u8]) -> bool {
    let is_record = |mut rest: &[u8]| {
        let checksum = rest.long().ok().filter(|sum| sum >> 32 == 0)?;
        let length = usize::try_from(rest.int().ok()?).ok()?;
        (rest.get(length) == Some(&END)).then(|| zxid_if_intact(checksum, &rest[..length]))?
    };
    let used = bytes.iter().rposition(|byte| *byte != 0).unwrap_or(0);
    (0..used).any(|at| is_record(&bytes[at..]).is_some())
}
