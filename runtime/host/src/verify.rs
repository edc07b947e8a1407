//! Checks the files of a running host without loading them, one batch at a time.

use crate::batch::{Sealed, word};
use crate::compact::{EPOCH_AT, RESIDUE, crc_of, snapshot_name};
use crate::log::{Header, MARK, Unusable, damaged, name, read_header, read_item};
use std::io::{self, BufReader, Read};

/// Checks that a restart could recover from these files. They come in this order: [`MARK`], the log from its newest file to its
/// oldest, then the snapshots. Other files are ignored.
pub fn verify(files: impl IntoIterator<Item = (String, impl Read)>) -> Result<(), Unusable> {
    let mut last_batch = 0;
    let mut oldest: Option<Header> = None;
    for (file, reader) in files {
        let mut reader = BufReader::with_capacity(128 << 10, reader);
        let failed = |error: io::Error| Unusable::Io(file.clone(), error);
        if file == MARK {
            let mut bytes = [0; 8];
            reader.read_exact(&mut bytes).map_err(failed)?;
            last_batch = u64::from_le_bytes(bytes);
        } else if file.starts_with("log-") {
            let header = verify_log(&file, &mut reader, last_batch)?;
            last_batch = header.after;
            oldest = Some(header);
        } else if let Some(header) = &oldest
            && let Some(process) = header
                .processes
                .iter()
                .position(|it| snapshot_name(it) == file)
        {
            let mut start = [0; EPOCH_AT + 8];
            reader.read_exact(&mut start).map_err(failed)?;
            if crc_of(start.chain(reader)).map_err(failed)? != RESIDUE {
                return Err(failed(io::Error::other("its checksum does not match")));
            }
            if word(&start, EPOCH_AT) < header.epochs.get(process).copied() {
                return Err(Unusable::Missing(name(header.file.saturating_sub(1))));
            }
        }
    }
    Ok(())
}

fn verify_log(file: &str, reader: &mut impl Read, last_batch: u64) -> Result<Header, Unusable> {
    let (header, mut offset) = read_header(reader, file)?;
    let mut bytes = Vec::new();
    for number in header.after + 1..=last_batch {
        read_item(reader, &mut bytes).map_err(|error| Unusable::Io(file.to_owned(), error))?;
        if Sealed::parse(&bytes).is_none_or(|batch| batch.number != number) {
            return Err(damaged(file, offset));
        }
        offset += bytes.len();
    }
    Ok(header)
}
