//! Reads and writes snapshots in pieces, so that a host needs no memory for a whole one.
//!
//! Nodes save format 4, which leaves out words that are zero. `snapshot.rs` describes format 3.
//!
//! | offset | bytes | content |
//! | --- | --- | --- |
//! | 0 | 56 | as in format 3: the header, and the first four words of the state |
//! | 56 | … | for each 64 pages, a mask of those that are not all zero; for each such page, a mask and the words that are not zero |
//! | … | … | the types of the state |
//! | last 8 | 4 | the state's checksum, which is the CRC that it has in format 3 |
//! | last 4 | 4 | CRC-32 over all bytes before |
//!
//! The state's checksum does not come from the encoder, so reading a snapshot back also reveals a fault while it was encoded.

use super::RecoveryError;
use super::snapshot::{PREVIOUS_VERSION, SNAPSHOT_MAGIC, SNAPSHOT_VERSION};
use crate::memory::state::PAGE_WORDS;
use bytemuck::{cast_slice, cast_slice_mut};
use crc32fast::Hasher;
use std::io::{self, BufReader, ErrorKind, Read, Write};

const SPARSE_VERSION: u32 = 4;
const PAGE: usize = PAGE_WORDS as usize;
const GROUP_WORDS: usize = 64 * PAGE;
const LEADING_WORDS: usize = 4;
/// All pieces of a state have this length, except for the last one.
pub const PIECE_WORDS: usize = 8 * GROUP_WORDS;
/// A snapshot holds this much at most after the words of the state.
pub const MAX_TYPE_BYTES: u64 = 16 << 20;
/// The CRC-32 of any bytes that end with their own CRC-32.
const RESIDUE: u32 = 0x2144_df1c;

/// Whether the bytes begin like a snapshot of format 4.
pub fn is_sparse(bytes: &[u8]) -> bool {
    bytes.starts_with(&[SNAPSHOT_MAGIC, SPARSE_VERSION.to_le_bytes()].concat())
}

/// What is wrong with the content of a snapshot, if that has caused an error of this module.
pub fn flaw(error: &io::Error) -> Option<RecoveryError> {
    match error.kind() {
        ErrorKind::UnexpectedEof => Some(RecoveryError::Damaged),
        _ => error.get_ref()?.downcast_ref().copied(),
    }
}

fn damaged() -> io::Error {
    io::Error::other(RecoveryError::Damaged)
}

/// What comes before the words.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Head {
    /// The version that the state's checksum covers.
    version: u32,
    pub schema: u64,
    pub words: usize,
}

/// What comes after them.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Tail {
    pub types: Vec<u8>,
    /// The state's checksum.
    pub checksum: u32,
}

impl Head {
    pub fn new(schema: u64, words: usize) -> Head {
        Head {
            version: SNAPSHOT_VERSION,
            schema,
            words,
        }
    }

    fn to_words(self, version: u32) -> [u64; 3] {
        [
            u64::from(u32::from_le_bytes(SNAPSHOT_MAGIC)) | u64::from(version) << 32,
            self.schema,
            self.words as u64,
        ]
    }

    pub fn begin_checksum(self) -> Checksum {
        let mut checksum = Checksum(Hasher::new());
        checksum.add(&self.to_words(self.version));
        checksum
    }

    pub(crate) fn checksum(self, words: &[u64], types: &[u8]) -> u32 {
        let mut checksum = self.begin_checksum();
        checksum.add(words);
        checksum.finish(types)
    }
}

/// The checksum of a state, while its words pass.
pub struct Checksum(Hasher);

impl Checksum {
    pub fn add(&mut self, words: &[u64]) {
        self.0.update(cast_slice(words));
    }

    pub fn finish(mut self, types: &[u8]) -> u32 {
        self.0.update(types);
        self.0.finalize()
    }
}

struct Hashing<'r>(&'r mut dyn Read, Hasher);

impl Read for Hashing<'_> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        self.0
            .read(into)
            .inspect(|count| self.1.update(&into[..*count]))
    }
}

/// Reads the formats 2 to 4. Nothing that it returns can be trusted before [`Reader::finish`] has succeeded.
pub struct Reader<'r> {
    input: BufReader<Hashing<'r>>,
    pub head: Head,
    is_sparse: bool,
    /// In format 4, until the first piece has been compared with them.
    leading: Option<[u64; LEADING_WORDS]>,
    left_words: usize,
    checksum: Checksum,
}

fn read_words<const N: usize>(input: &mut impl Read) -> io::Result<[u64; N]> {
    let mut words = [0; N];
    input.read_exact(cast_slice_mut(&mut words)).map(|()| words)
}

/// The numbers of the bits that are set.
fn bits(mut mask: u64) -> impl Iterator<Item = usize> {
    (0..mask.count_ones()).map(move |_| {
        let bit = mask.trailing_zeros() as usize;
        mask &= mask - 1;
        bit
    })
}

impl<'r> Reader<'r> {
    pub fn new(input: &'r mut dyn Read) -> io::Result<Reader<'r>> {
        let mut input = BufReader::with_capacity(64 << 10, Hashing(input, Hasher::new()));
        let [first, schema, words] = read_words(&mut input)?;
        let version = (first >> 32) as u32;
        if (first as u32).to_le_bytes() != SNAPSHOT_MAGIC {
            return Err(damaged());
        }
        if !(PREVIOUS_VERSION..=SPARSE_VERSION).contains(&version) {
            io::copy(&mut input, &mut io::sink())?;
            let is_intact = input.into_inner().1.finalize() == RESIDUE;
            return Err(if is_intact {
                io::Error::other(RecoveryError::Version)
            } else {
                damaged()
            });
        }
        let words = u32::try_from(words)
            .ok()
            .filter(|words| *words as usize >= PAGE)
            .ok_or_else(damaged)? as usize;
        let (head, is_sparse) = (
            Head {
                version: version.min(SNAPSHOT_VERSION),
                schema,
                words,
            },
            version == SPARSE_VERSION,
        );
        Ok(Reader {
            leading: is_sparse.then(|| read_words(&mut input)).transpose()?,
            input,
            head,
            is_sparse,
            left_words: words,
            checksum: head.begin_checksum(),
        })
    }

    /// Appends the next piece of the state, and returns whether there was one.
    pub fn read(&mut self, words: &mut Vec<u64>) -> io::Result<bool> {
        let (start, count) = (words.len(), self.left_words.min(PIECE_WORDS));
        // The length in the header may be damaged, so memory is taken only as the words arrive.
        if words.capacity() < start + count {
            words.try_reserve_exact(start.clamp(count, self.left_words))?;
        }
        words.resize(start + count, 0);
        let piece = &mut words[start..];
        match self.is_sparse {
            true => piece
                .chunks_mut(GROUP_WORDS)
                .try_for_each(|group| self.read_group(group))?,
            false => self.input.read_exact(cast_slice_mut(piece))?,
        }
        if self
            .leading
            .take()
            .is_some_and(|leading| !piece.starts_with(&leading))
        {
            return Err(damaged());
        }
        self.checksum.add(piece);
        self.left_words -= count;
        Ok(count > 0)
    }

    fn read_group(&mut self, group: &mut [u64]) -> io::Result<()> {
        let ([pages], mut packed) = (read_words(&mut self.input)?, [0; PAGE]);
        for number in bits(pages) {
            let page = group.chunks_mut(PAGE).nth(number).ok_or_else(damaged)?;
            let [mask] = read_words(&mut self.input)?;
            if mask == u64::MAX {
                self.input.read_exact(cast_slice_mut(page))?;
                continue;
            }
            self.input
                .read_exact(cast_slice_mut(&mut packed[..mask.count_ones() as usize]))?;
            for (place, word) in bits(mask).zip(&packed) {
                *page.get_mut(place).ok_or_else(damaged)? = *word;
            }
        }
        Ok(())
    }

    /// Reads to the end, and checks the file and the state.
    pub fn finish(mut self) -> io::Result<Tail> {
        let (mut skipped, mut types) = (Vec::new(), Vec::new());
        while self.read(&mut skipped)? {
            skipped.clear();
        }
        self.input
            .by_ref()
            .take(MAX_TYPE_BYTES)
            .read_to_end(&mut types)?;
        let length = types.len().checked_sub(if self.is_sparse { 8 } else { 4 });
        let stored = types.split_off(length.ok_or_else(damaged)?);
        let checksum = self.checksum.finish(&types);
        match stored.starts_with(&checksum.to_le_bytes())
            && self.input.into_inner().1.finalize() == RESIDUE
        {
            true => Ok(Tail { types, checksum }),
            false => Err(damaged()),
        }
    }

    /// Writes the snapshot in the format of earlier releases.
    pub fn expand(mut self, out: &mut dyn Write) -> io::Result<()> {
        out.write_all(cast_slice(&self.head.to_words(self.head.version)))?;
        let mut piece = Vec::new();
        while self.read(&mut piece)? {
            out.write_all(cast_slice(&piece))?;
            piece.clear();
        }
        let Tail { types, checksum } = self.finish()?;
        out.write_all(&types)?;
        out.write_all(&checksum.to_le_bytes())
    }
}

/// Writes format 4.
pub struct Writer<'w> {
    out: &'w mut dyn Write,
    /// Until the first piece.
    head: Option<Head>,
    packed: Vec<u64>,
    hasher: Hasher,
    bytes: u64,
}

impl<'w> Writer<'w> {
    pub fn new(out: &'w mut dyn Write, head: Head) -> Writer<'w> {
        Writer {
            out,
            head: Some(head),
            packed: Vec::new(),
            hasher: Hasher::new(),
            bytes: 0,
        }
    }

    /// Writes any number of pieces.
    pub fn write(&mut self, words: &[u64]) -> io::Result<()> {
        let mut packed = std::mem::take(&mut self.packed);
        if let Some(head) = self.head.take() {
            packed.extend(head.to_words(SPARSE_VERSION));
            packed.extend(words.iter().take(LEADING_WORDS));
        }
        for piece in words.chunks(PIECE_WORDS) {
            piece
                .chunks(GROUP_WORDS)
                .for_each(|group| pack(group, &mut packed));
            self.put(cast_slice(&packed))?;
            packed.clear();
        }
        self.packed = packed;
        Ok(())
    }

    /// Returns the length of the snapshot.
    pub fn finish(mut self, tail: &Tail) -> io::Result<u64> {
        self.put(&tail.types)?;
        self.put(&tail.checksum.to_le_bytes())?;
        self.put(&self.hasher.clone().finalize().to_le_bytes())?;
        Ok(self.bytes)
    }

    fn put(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.hasher.update(bytes);
        self.bytes += bytes.len() as u64;
        self.out.write_all(bytes)
    }
}

fn pack(group: &[u64], packed: &mut Vec<u64>) {
    let start = packed.len();
    packed.push(0);
    for (number, page) in group.chunks(PAGE).enumerate() {
        let mask = page
            .iter()
            .rev()
            .fold(0, |mask, word| mask << 1 | u64::from(*word != 0));
        if mask != 0 {
            packed[start] |= 1 << number;
            packed.push(mask);
            match mask {
                u64::MAX => packed.extend_from_slice(page),
                _ => packed.extend(bits(mask).map(|place| page[place])),
            }
        }
    }
}

/// One copy of a state, with its checksum.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Image {
    pub head: Head,
    pub words: Vec<u64>,
    pub tail: Tail,
}

impl Image {
    pub fn read(input: &mut dyn Read) -> io::Result<Image> {
        let (mut reader, mut words) = (Reader::new(input)?, Vec::new());
        while reader.read(&mut words)? {}
        Ok(Image {
            head: reader.head,
            words,
            tail: reader.finish()?,
        })
    }

    /// The value of a variable of the type `bytes`, if the state has one with this name.
    pub fn bytes_variable(&self, name: &str) -> Option<&[u8]> {
        super::snapshot::find_bytes(cast_slice(&self.words), &self.tail.types, name)
    }
}

/// Runs a reader on a snapshot in memory.
pub(crate) fn in_memory<T>(
    mut snapshot: &[u8],
    read: impl FnOnce(&mut dyn Read) -> io::Result<T>,
) -> Result<T, RecoveryError> {
    read(&mut snapshot).map_err(|error| flaw(&error).unwrap_or(RecoveryError::TooLarge))
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use super::*;

    fn image(words: Vec<u64>) -> Image {
        let (head, types) = (Head::new(7, words.len()), b"types".to_vec());
        let checksum = head.checksum(&words, &types);
        Image {
            head,
            words,
            tail: Tail { types, checksum },
        }
    }

    fn written(image: &Image) -> Vec<u8> {
        let mut bytes = Vec::new();
        let mut writer = Writer::new(&mut bytes, image.head);
        writer.write(&image.words).unwrap();
        assert_eq!(writer.finish(&image.tail).unwrap(), bytes.len() as u64);
        bytes
    }

    #[test]
    fn both_formats_hold_the_same_state_and_zeros_take_no_room() {
        for length in [200, GROUP_WORDS, PIECE_WORDS, 2 * PIECE_WORDS + 64] {
            let image = image(
                (0..length as u64)
                    .map(|at| if at < 130 || at % 999 == 0 { at } else { 0 })
                    .collect(),
            );
            let (sparse, mut dense) = (written(&image), Vec::new());
            in_memory(&sparse, |input| Reader::new(input)?.expand(&mut dense)).unwrap();
            assert!(sparse.len() < 2_500 && dense.len() > 8 * length);
            for bytes in [sparse, dense] {
                assert_eq!(in_memory(&bytes, Image::read).unwrap(), image);
            }
        }
    }

    #[test]
    fn every_flipped_bit_and_every_cut_is_damage() {
        let bytes = written(&image((0..256).map(|at| at % 50 / 49).collect()));
        for bit in 0..8 * bytes.len() {
            let mut flipped = bytes.clone();
            flipped[bit / 8] ^= 1 << (bit % 8);
            for bad in [&flipped, &bytes[..bit / 8]] {
                assert_eq!(
                    in_memory(bad, Image::read),
                    Err(RecoveryError::Damaged),
                    "{bit}"
                );
            }
        }
    }

    #[test]
    fn a_word_that_changes_on_its_way_to_the_file_is_damage() {
        let mut image = image(vec![1; 256]);
        image.words[100] = 0;
        assert_eq!(
            in_memory(&written(&image), Image::read),
            Err(RecoveryError::Damaged)
        );
    }
}
