//! Picks the records of one process out of a log that is still being written, one batch at a time.

use crate::batch::{Entry, Sealed};
use crate::log::{MARK, Unusable, damaged, read_header, read_item};
use std::io::{BufReader, Read};

const BUFFER_BYTES: usize = 128 << 10;

/// Visits the records of a process in order. The files come as for [`crate::verify::verify`], which also ignores others.
pub fn each_record<E: From<Unusable>>(
    files: impl IntoIterator<Item = (String, impl Read)>,
    address: &str,
    mut visit: impl FnMut(&[u8]) -> Result<(), E>,
) -> Result<(), E> {
    let (mut last_batch, mut segments) = (0, Vec::new());
    for (file, reader) in files {
        let mut reader = BufReader::with_capacity(BUFFER_BYTES, reader);
        if file == MARK {
            let mut bytes = [0; 8];
            let read = reader.read_exact(&mut bytes);
            read.map_err(|error| Unusable::Io(file, error))?;
            last_batch = u64::from_le_bytes(bytes);
        } else if file.starts_with("log-") {
            let (header, offset) = read_header(&mut reader, &file)?;
            let own = header.processes.iter().position(|it| it == address);
            segments.push((file, reader, offset, own, header.after + 1..=last_batch));
            last_batch = header.after;
        }
    }
    let mut bytes = Vec::new();
    for (file, mut reader, mut offset, own, numbers) in segments.into_iter().rev() {
        for number in numbers {
            read_item(&mut reader, &mut bytes).map_err(|e| Unusable::Io(file.clone(), e))?;
            let batch = Sealed::parse(&bytes).filter(|batch| batch.number == number);
            for (of, entry) in batch.ok_or_else(|| damaged(&file, offset))?.entries() {
                if let Entry::Record(record) = entry
                    && Some(of) == own
                {
                    visit(record)?;
                }
            }
            offset += bytes.len();
        }
    }
    Ok(())
}
