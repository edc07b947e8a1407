//! A call as the log holds it: `PascEntry` in `servers/paxos/service/pasc_calls.pasc`.

use super::body::{Reader, Writer};

#[derive(Clone, Copy)]
pub(super) struct Entry<'b> {
    /// Where the answer goes. The other fields are those of [`super::calls::Call`].
    pub(super) front: &'b [u8],
    pub(super) id: u64,
    pub(super) version: u64,
    pub(super) caller: &'b [u8],
    pub(super) key: &'b [u8],
    pub(super) checksum: u64,
    pub(super) fingerprint: u64,
    pub(super) body: &'b [u8],
}

impl<'b> Entry<'b> {
    pub(super) fn read(packed: &mut Reader<'b>) -> Option<Entry<'b>> {
        Some(Entry {
            front: packed.short_bytes()?,
            id: packed.int()?,
            version: packed.int()?,
            caller: packed.short_bytes()?,
            key: packed.short_bytes()?,
            checksum: packed.int()?,
            fingerprint: packed.int()?,
            body: packed.bytes()?,
        })
    }

    pub(super) fn write(&self, packed: Writer) -> Writer {
        let packed = packed
            .short_bytes(self.front)
            .int(self.id)
            .int(self.version);
        let packed = packed.short_bytes(self.caller).short_bytes(self.key);
        packed
            .int(self.checksum)
            .int(self.fingerprint)
            .bytes(self.body)
    }
}
