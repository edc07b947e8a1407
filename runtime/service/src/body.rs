//! Writes and reads the bodies of the few messages that hosts exchange with a replicated service.

use pasc_vm::types::{Field, Type, TypeTable};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

/// A body under construction.
#[derive(Default)]
pub(super) struct Writer(pub(super) Vec<u8>);

impl Writer {
    /// An empty body with room for this field and a few short ones.
    pub(super) fn with_room(longest: &[u8]) -> Writer {
        Writer(Vec::with_capacity(longest.len() + 160))
    }

    pub(super) fn int(mut self, value: u64) -> Writer {
        self.0.extend(value.to_le_bytes());
        self
    }

    pub(super) fn flag(mut self, value: bool) -> Writer {
        self.0.push(value.into());
        self
    }

    /// The length of the list or the bytes that follow.
    pub(super) fn length(mut self, length: usize) -> Writer {
        self.0.extend((length as u32).to_le_bytes());
        self
    }

    pub(super) fn bytes(mut self, value: impl AsRef<[u8]>) -> Writer {
        self = self.length(value.as_ref().len());
        self.0.extend_from_slice(value.as_ref());
        self
    }

    /// A `u8 bytes` of a packed record.
    pub(super) fn short_bytes(mut self, value: &[u8]) -> Writer {
        self.0.push(value.len() as u8);
        self.0.extend_from_slice(value);
        self
    }
}

/// The rest of a body.
pub(super) struct Reader<'b>(pub(super) &'b [u8]);

impl<'b> Reader<'b> {
    fn take<const N: usize>(&mut self) -> Option<[u8; N]> {
        let (first, rest) = self.0.split_first_chunk()?;
        self.0 = rest;
        Some(*first)
    }

    pub(super) fn int(&mut self) -> Option<u64> {
        self.take().map(u64::from_le_bytes)
    }

    pub(super) fn flag(&mut self) -> Option<bool> {
        self.take().map(|[byte]| byte != 0)
    }

    pub(super) fn bytes(&mut self) -> Option<&'b [u8]> {
        let length = u32::from_le_bytes(self.take()?);
        self.0.split_off(..length as usize)
    }

    pub(super) fn short_bytes(&mut self) -> Option<&'b [u8]> {
        let [length] = self.take()?;
        self.0.split_off(..usize::from(length))
    }

    pub(super) fn list<T>(&mut self, read: impl Fn(&mut Self) -> Option<T>) -> Option<Vec<T>> {
        let count = u32::from_le_bytes(self.take()?);
        (0..count).map(|_| read(self)).collect()
    }
}

/// The fingerprint of a message whose fields have no parts.
pub(super) fn fingerprint(name: &str, fields: &[(&str, Type)]) -> u64 {
    let mut types = TypeTable::default();
    let fields = fields.iter().filter_map(|(name, ty)| {
        let (name, ty) = ((*name).to_owned(), types.intern(ty.clone()).ok()?);
        Some(Field { name, ty })
    });
    let (name, fields) = (name.to_owned(), fields.collect());
    let record = types.intern(Type::Record { name, fields });
    record.map_or(0, |record| types.fingerprint(record))
}

/// One that is computed at its first use. It is kept twice, because a flipped bit would silence its message for good.
pub(super) struct Fingerprint {
    compute: fn() -> u64,
    copies: [AtomicU64; 2],
}

impl Fingerprint {
    pub(super) const fn new(compute: fn() -> u64) -> Fingerprint {
        Fingerprint {
            compute,
            copies: [AtomicU64::new(0), AtomicU64::new(u64::MAX)],
        }
    }

    pub(super) fn get(&self) -> u64 {
        loop {
            match self.copies.each_ref().map(|it| it.load(Relaxed)) {
                [first, second] if first == second => return first,
                _ => self
                    .copies
                    .iter()
                    .for_each(|it| it.store((self.compute)(), Relaxed)),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fingerprint_survives_damage_to_either_copy() {
        let fingerprint = Fingerprint::new(|| 7);
        for copy in fingerprint.copies.iter().cycle().take(3) {
            copy.fetch_xor(1, Relaxed);
            assert_eq!(fingerprint.get(), 7);
        }
    }
}
