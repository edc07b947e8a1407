//! Merges the log into the snapshots. It reads only files, so a background job can do it while the processes keep running.
//!
//! The changes are gathered by piece of the state, and applied while the old snapshot streams into the new one. If they exceed their
//! share of memory, the later pieces wait for another pass over the log.
//!
//! A merge runs twice. A snapshot gets the words of the second run and the checksum of the first, so reading it back reveals a
//! fault in either.

use crate::batch::word;
use crate::compact::{EPOCH, EPOCH_AT, Lost, Origin, bad_snapshot, snapshot_name};
use crate::disk::Disk;
use crate::log::{Unusable, header_of, name, scan};
use crate::version::max_state_words;
use pasc_vm::record::stream::{Head, PIECE_WORDS, Reader, Tail, Writer};
use pasc_vm::record::{each_run, epoch_after, following, version_of};
use pasc_vm::recovery::{RecoverError, RecoveryError};
use std::io::{self, Read, Write};
use std::ops::Range;

const PAGE_WORDS: usize = 64;
/// The changes of a process may take this many words, and a tenth of its state.
const MIN_BUDGET_WORDS: usize = 3 << 20;

/// What the first run has found out about a snapshot.
#[derive(Clone, Copy)]
pub struct Planned {
    pub bytes: u64,
    checksum: u32,
}

/// The first run, for the log's files before `before`.
pub fn plan(disk: &impl Disk, processes: &[Origin], before: u64) -> Result<Vec<Planned>, Lost> {
    let merges = Merge::of_all(disk, processes, before)?.into_iter();
    merges
        .map(|merge| merge.run(&mut io::sink(), None))
        .collect()
}

/// The changes to one piece.
enum Patch {
    /// Each run has a word with its start, its length and how many words follow. None follow if all are zero.
    Runs(Vec<u64>),
    /// The words, and for each page a mask of those that have been written.
    Pages(Vec<u64>, Vec<u64>),
}

impl Patch {
    fn size(&self) -> usize {
        let (Patch::Runs(words) | Patch::Pages(words, _)) = self;
        words.capacity()
    }

    /// A run lies within one page.
    fn add(&mut self, start: usize, run: impl ExactSizeIterator<Item = u64> + Clone) {
        match self {
            Patch::Pages(words, masks) => {
                masks[start / PAGE_WORDS] |=
                    u64::MAX >> (PAGE_WORDS - run.len()) << (start % PAGE_WORDS);
                words[start..]
                    .iter_mut()
                    .zip(run)
                    .for_each(|(old, new)| *old = new);
            }
            Patch::Runs(runs) if runs.len() < PIECE_WORDS / 2 => {
                let stored = if run.clone().any(|word| word != 0) {
                    run.len()
                } else {
                    0
                };
                runs.push((start << 16 | run.len() << 8 | stored) as u64);
                runs.extend(run.take(stored));
            }
            Patch::Runs(runs) => {
                let mut pages =
                    Patch::Pages(vec![0; PIECE_WORDS], vec![0; PIECE_WORDS / PAGE_WORDS]);
                each_of(runs, |start, run| pages.add(start, run.iter().copied()));
                pages.add(start, run);
                *self = pages;
            }
        }
    }

    fn apply(&self, piece: &mut [u64]) {
        match self {
            Patch::Runs(runs) => each_of(runs, |start, run| {
                piece[start..][..run.len()].copy_from_slice(run)
            }),
            Patch::Pages(words, masks) => {
                for (place, (old, new)) in piece.iter_mut().zip(words).enumerate() {
                    let is_written = masks[place / PAGE_WORDS] >> (place % PAGE_WORDS) & 1 == 1;
                    *old = if is_written { *new } else { *old };
                }
            }
        }
    }
}

fn each_of(mut runs: &[u64], mut visit: impl FnMut(usize, &[u64])) {
    while let [first, rest @ ..] = runs {
        let (start, length, stored) = (
            *first as usize >> 16,
            *first as usize >> 8 & 0xff,
            *first as usize & 0xff,
        );
        visit(
            start,
            if stored == 0 {
                &[0; PAGE_WORDS][..length]
            } else {
                &rest[..stored]
            },
        );
        runs = &rest[stored..];
    }
}

/// The changes to a range of pieces. The range shrinks as needed.
struct Patches {
    pieces: Range<usize>,
    all: Vec<Patch>,
    size: usize,
    budget: usize,
}

impl Patches {
    fn new(first: usize, budget: usize) -> Patches {
        Patches {
            pieces: first..usize::MAX,
            all: Vec::new(),
            size: 0,
            budget,
        }
    }

    fn add(&mut self, address: usize, run: &[u8]) {
        if !self.pieces.contains(&(address / PIECE_WORDS)) {
            return;
        }
        let index = address / PIECE_WORDS - self.pieces.start;
        if index >= self.all.len() {
            self.all.resize_with(index + 1, || Patch::Runs(Vec::new()));
        }
        let patch = &mut self.all[index];
        self.size -= patch.size();
        patch.add(
            address % PIECE_WORDS,
            run.as_chunks()
                .0
                .iter()
                .map(|word| u64::from_le_bytes(*word)),
        );
        self.size += patch.size();
        while self.size > self.budget && self.all.len() > 1 {
            self.size -= self.all.pop().map_or(0, |last| last.size());
            self.pieces.end = self.pieces.start + self.all.len();
        }
    }

    fn apply(&self, number: usize, piece: &mut [u64]) {
        if let Some(patch) = self.all.get(number - self.pieces.start) {
            patch.apply(piece);
        }
    }
}

/// One run for one process.
pub struct Merge<'m, D> {
    pub address: &'m str,
    disk: &'m D,
    before: u64,
    limit_words: u64,
    /// That of the new snapshot.
    head: Head,
    /// Those of the last version record.
    types: Option<Vec<u8>>,
    first_schema: u64,
    first_epoch: u64,
    epoch: u64,
    patches: Patches,
}

impl<'m, D: Disk> Merge<'m, D> {
    /// Begins a run for each process. They share the first pass over the log's files before `before`.
    pub fn of_all(disk: &'m D, processes: &'m [Origin], before: u64) -> Result<Vec<Self>, Lost> {
        let merges = processes
            .iter()
            .map(|origin| Merge::new(disk, origin, before));
        let mut merges = merges.collect::<Result<Vec<_>, _>>()?;
        let files = scan(disk, before, |address, record| {
            merges
                .iter_mut()
                .try_for_each(|merge| merge.add(address, record))
        })?;
        let next = header_of(disk, before)?;
        match merges
            .iter()
            .any(|merge| Some(merge.epoch) < next.epoch_of(merge.address))
        {
            true => Err(Unusable::Missing(name(files.first().unwrap_or(&before) - 1)).into()),
            false => Ok(merges),
        }
    }

    fn new(disk: &'m D, origin: &'m Origin, before: u64) -> Result<Self, Lost> {
        let (address, mut start) = (origin.options.own_address.as_str(), [0; EPOCH_AT + 8]);
        let read = disk
            .reader(&snapshot_name(address))
            .and_then(|mut file| file.read_exact(&mut start));
        read.map_err(|error| bad_snapshot(address, error))?;
        let [schema, words, epoch] = [8, 16, EPOCH_AT].map(|at| word(&start, at).unwrap_or(0));
        Ok(Merge {
            address,
            disk,
            before,
            limit_words: max_state_words(&origin.program, &origin.options),
            head: Head::new(schema, words as usize),
            types: None,
            first_schema: schema,
            first_epoch: epoch,
            epoch,
            patches: Patches::new(0, MIN_BUDGET_WORDS + words as usize / 10),
        })
    }

    fn add(&mut self, address: &str, record: &[u8]) -> Result<(), Lost> {
        let lost = |error| Lost::Process(address.to_owned(), RecoverError::Data(error));
        if address != self.address {
            return Ok(());
        }
        let content = match following(record, self.head.schema, self.epoch) {
            Err(RecoveryError::Gap { state, record }) if record < state => return Ok(()),
            content => content.map_err(lost)?,
        };
        let end = each_run(content, |address, run| {
            self.patches.add(address as usize, run)
        })
        .map_err(lost)?;
        if let Some((schema, types)) = version_of(content) {
            (self.head.schema, self.types) = (schema, Some(types.to_vec()));
        }
        if end > self.limit_words {
            return Err(lost(RecoveryError::TooLarge));
        }
        self.head.words = self
            .head
            .words
            .max((end as usize).next_multiple_of(PAGE_WORDS));
        self.epoch = epoch_after(record).ok_or_else(|| lost(RecoveryError::Damaged))?;
        Ok(())
    }

    /// The second run.
    pub fn write(self, out: &mut dyn Write, planned: Planned) -> Result<(), Lost> {
        self.run(out, Some(planned.checksum)).map(drop)
    }

    fn run(mut self, out: &mut dyn Write, planned_checksum: Option<u32>) -> Result<Planned, Lost> {
        let (address, head, name) = (self.address, self.head, snapshot_name(self.address));
        let failed = |error| bad_snapshot(address, error);
        let mut file = self.disk.reader(&name).map_err(failed)?;
        let mut reader = Reader::new(&mut file).map_err(failed)?;
        let (mut writer, mut checksum, mut piece) =
            (Writer::new(out, head), head.begin_checksum(), Vec::new());
        for (number, start) in (0..head.words).step_by(PIECE_WORDS).enumerate() {
            if !self.patches.pieces.contains(&number) {
                (self.patches, self.epoch) =
                    (Patches::new(number, self.patches.budget), self.first_epoch);
                self.head.schema = self.first_schema;
                scan(self.disk, self.before, |address, record| {
                    self.add(address, record)
                })?;
            }
            piece.clear();
            reader.read(&mut piece).map_err(failed)?;
            piece.resize(PIECE_WORDS.min(head.words - start), 0);
            self.patches.apply(number, &mut piece);
            if number == 0 {
                piece[EPOCH] = self.epoch;
            }
            checksum.add(&piece);
            writer.write(&piece).map_err(failed)?;
        }
        let types = self.types.unwrap_or(reader.finish().map_err(failed)?.types);
        let checksum = planned_checksum.unwrap_or_else(|| checksum.finish(&types));
        let bytes = writer.finish(&Tail { types, checksum }).map_err(failed)?;
        Ok(Planned { bytes, checksum })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use pasc_vm::seeded::SplitMix64;

    #[test]
    fn changes_beyond_the_budget_wait_for_another_pass() {
        let (mut random, mut expected) = (SplitMix64(1), vec![7; 6 * PIECE_WORDS]);
        let (mut found, mut runs) = (expected.clone(), Vec::new());
        for _ in 0..6_000 {
            let reach = 1 + random.below(expected.len() as u64);
            let (start, word) = (
                random.below(reach) as usize,
                random.word() * random.below(2),
            );
            let length = PAGE_WORDS - start % PAGE_WORDS;
            expected[start..][..length].fill(word);
            runs.push((start, word.to_le_bytes().repeat(length)));
        }
        let (mut next, mut passes) = (0, 0);
        while next < 6 {
            let mut patches = Patches::new(next, 2 * PIECE_WORDS);
            runs.iter()
                .for_each(|(start, run)| patches.add(*start, run));
            assert!(patches.size <= patches.budget);
            for number in next..patches.pieces.end.min(6) {
                patches.apply(number, &mut found[number * PIECE_WORDS..][..PIECE_WORDS]);
            }
            (next, passes) = (patches.pieces.end, passes + 1);
        }
        assert!(found == expected && passes > 1);
    }
}
