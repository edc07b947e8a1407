//! The letters that the application has been given, and the acknowledgements that are due for them.
//!
//! Each clone of the handle may belong to another task. So asking for the next event acknowledges only the letter of that clone,
//! and those of clones that are gone.

use std::collections::BTreeMap;

/// Tells the clones of a handle apart.
pub(super) type Reader = u64;

struct Taken {
    /// `None` once that clone has been dropped.
    reader: Option<Reader>,
    /// It has been built in advance, so that its CRC protects the id.
    acknowledgement: Vec<u8>,
}

/// By the id of the letter.
#[derive(Default)]
pub(super) struct TakenLetters(BTreeMap<u64, Taken>);

impl TakenLetters {
    pub(super) fn add(&mut self, id: u64, reader: Reader, acknowledgement: Vec<u8>) {
        let reader = Some(reader);
        self.0.insert(
            id,
            Taken {
                reader,
                acknowledgement,
            },
        );
    }

    /// Leaves the letter to the application.
    pub(super) fn forget(&mut self, id: u64) {
        self.0.remove(&id);
    }

    /// A task that panics has not finished its letter, which therefore stays in the mailbox.
    pub(super) fn drop_reader(&mut self, reader: Reader, has_panicked: bool) {
        self.0.retain(|_, taken| {
            taken.reader.take_if(|own| *own == reader).is_none() || !has_panicked
        });
    }

    /// Removes and returns the acknowledgements that are due when this reader asks for its next event, or closes the handle.
    pub(super) fn finish(&mut self, reader: Option<Reader>) -> Vec<u8> {
        self.0
            .extract_if(.., |_, taken| {
                taken.reader.is_none() || taken.reader == reader
            })
            .flat_map(|(_, taken)| taken.acknowledgement)
            .collect()
    }
}
