//! Searches a short text eight bytes at a time. It uses no table, which both sides of a run would share.

/// Each search gives 0 unless a byte fits.
#[derive(Clone, Copy)]
pub struct Word(u64);

const fn all(byte: u8) -> u64 {
    u64::from_le_bytes([byte; 8])
}

impl Word {
    /// The limit must be ASCII.
    #[inline]
    pub fn below(self, limit: u8) -> u64 {
        self.0.wrapping_sub(all(limit)) & !self.0 & all(0x80)
    }

    #[inline]
    pub fn equal_to(self, byte: u8) -> u64 {
        Word(self.0 ^ all(byte)).below(1)
    }

    #[inline]
    pub fn beyond_ascii(self) -> u64 {
        self.0 & all(0x80)
    }
}

/// Whether a search finds a byte of the text. The words may overlap.
#[inline(always)]
pub fn any_word(text: &[u8], search: impl Fn(Word) -> u64) -> bool {
    let finds = |bytes: [u8; 8]| search(Word(u64::from_le_bytes(bytes))) != 0;
    if let Some(last) = text.last_chunk() {
        let (others, _) = text[..text.len() - 1].as_chunks();
        return others.iter().any(|word| finds(*word)) || finds(*last);
    }
    let halves = match (text.first_chunk(), text.last_chunk(), text) {
        (Some(first), Some(last), _) => [*first, *last],
        (.., [first, ..]) => [[*first, text[text.len() / 2], text[text.len() - 1], *first]; 2],
        _ => return false,
    };
    let [low, high] = halves.map(|half| u64::from(u32::from_le_bytes(half)));
    search(Word(high << 32 | low)) != 0
}

/// Like `==`, but without a call for up to 16 bytes.
#[inline(always)]
pub(crate) fn are_equal(first: &[u8], second: &[u8]) -> bool {
    fn have_same_ends<const N: usize>(first: &[u8], second: &[u8]) -> bool {
        first.first_chunk::<N>() == second.first_chunk()
            && first.last_chunk::<N>() == second.last_chunk()
    }
    first.len() == second.len()
        && match first.len() {
            2..4 => have_same_ends::<2>(first, second),
            4..8 => have_same_ends::<4>(first, second),
            8..=16 => have_same_ends::<8>(first, second),
            _ => first == second,
        }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_of_any_length_differ_in_any_byte() {
        for length in 0..20 {
            let text = vec![b'a'; length];
            assert!(are_equal(&text, &text) && !are_equal(&text, &vec![b'a'; length + 1]));
            for at in 0..length {
                let mut other = text.clone();
                other[at] = b'b';
                assert!(!are_equal(&text, &other), "{other:?}");
            }
        }
    }
}
