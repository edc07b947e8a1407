//! The words of a node that may be in use: the frames of a stack, the small allocations, and the executable's statics.
//!
//! Large allocations are left out. They hold the copies of the state, the lanes' memory and buffers that are mostly empty.

use super::fault::Place;
use nix::errno::Errno;
use nix::sys::uio::{RemoteIoVec, process_vm_readv, process_vm_writev};
use nix::unistd::Pid;
use pasc_inject::native::tracer::server::{Mapping, mappings_of, start_of_stack};
use pasc_inject::native::tracer::tracee::Registers;
use std::io::{IoSlice, IoSliceMut};
use std::ops::Range;

const PAGE: u64 = 4096;
const LARGEST_ALLOCATION: u64 = 1024;
/// glibc aligns the heaps of other threads than the main one to this.
const HEAP_ALIGNMENT: u64 = 64 << 20;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Area {
    Stack,
    Heap,
    Statics,
}

/// Where things are in a process, as one of its threads sees it.
pub(super) struct Layout {
    process: Pid,
    mappings: Vec<Mapping>,
    stack: Range<u64>,
}

impl Layout {
    pub(super) fn read(process: Pid, registers: &Registers) -> Option<Layout> {
        let mappings = mappings_of(process).ok()?;
        let holds = |mapping: &&Mapping| (mapping.start..mapping.end).contains(&registers.rsp);
        let end = mappings.iter().find(holds)?.end;
        // Above the stack lie the C library's record of the thread or, in the main thread, the program's arguments.
        let top = match (registers.rsp..end).contains(&registers.fs_base) {
            true => registers.fs_base,
            false => start_of_stack(process).filter(|top| (registers.rsp..end).contains(top))?,
        };
        let stack = registers.rsp..top;
        Some(Layout {
            process,
            mappings,
            stack,
        })
    }

    fn heaps(&self) -> impl Iterator<Item = Range<u64>> {
        let is_heap = |it: &&Mapping| {
            it.name == "[heap]"
                || it.writes && it.name.is_empty() && it.start.is_multiple_of(HEAP_ALIGNMENT)
        };
        self.mappings
            .iter()
            .filter(is_heap)
            .map(|it| it.start..it.end)
    }

    /// The executable's writable data, and the zeroed data that follows it.
    fn statics(&self) -> Option<Range<u64>> {
        let mut writable = self.mappings.iter().filter(|mapping| mapping.writes);
        let data = writable.next()?;
        let zeroed = writable
            .next()
            .filter(|it| it.start == data.end && it.name.is_empty());
        Some(data.start..zeroed.unwrap_or(data).end)
    }

    pub(super) fn address(&self, place: Place) -> Option<u64> {
        let (range, address) = match place {
            Place::Register(_) => return None,
            Place::Stack(depth) => return self.stack.end.checked_sub(depth),
            Place::Heap(heap, offset) => (self.heaps().nth(heap)?, offset),
            Place::Statics(offset) => (self.statics()?, offset),
        };
        Some(range.start + address).filter(|address| range.contains(address))
    }

    pub(super) fn is_pointer(&self, word: u64) -> bool {
        self.mappings
            .iter()
            .any(|it| (it.start..=it.end).contains(&word))
    }

    /// Flips a bit of a word, and returns what the word was. Only one byte is written, because other threads keep running.
    pub(super) fn flip(&self, address: u64, bit: u32) -> Result<u64, Errno> {
        let word = Region::read(self.process, address..address + 8).word(0);
        let (word, byte) = (word.ok_or(Errno::EFAULT)?, bit as usize / 8);
        let flipped = (word ^ 1 << bit).to_le_bytes();
        let base = address as usize + byte;
        let (local, remote) = (
            IoSlice::new(&flipped[byte..=byte]),
            RemoteIoVec { base, len: 1 },
        );
        process_vm_writev(self.process, &[local], &[remote]).map(|_| word)
    }

    pub(super) fn snapshot(&self, area: Area) -> Snapshot {
        let ranges: Vec<_> = match area {
            Area::Stack => vec![self.stack.clone()],
            Area::Heap => self.heaps().collect(),
            Area::Statics => self.statics().into_iter().collect(),
        };
        let read = |range| {
            let mut region = Region::read(self.process, range);
            if area == Area::Heap {
                region.used =
                    region.allocations(|address| self.heaps().any(|heap| heap.contains(&address)));
            }
            region
        };
        let regions = ranges.into_iter().map(read).collect();
        Snapshot { area, regions }
    }
}

/// A copy of an area.
pub(super) struct Snapshot {
    area: Area,
    regions: Vec<Region>,
}

impl Snapshot {
    /// Bounds for the arguments of [`Snapshot::word`]. They are powers of two, so that they seldom differ between runs.
    pub(super) fn bounds(&self) -> (u64, u64) {
        let longest = self.regions.iter().map(|it| it.bytes.len()).max();
        let words = longest.unwrap_or(0) as u64 / 8;
        (
            (self.regions.len() as u64).next_power_of_two(),
            words.next_power_of_two(),
        )
    }

    /// The place and value of a word, if it may be in use. The words of a stack count from its top.
    pub(super) fn word(&self, number: usize, index: u64) -> Option<(Place, u64)> {
        let region = self.regions.get(number)?;
        let (place, offset) = match self.area {
            Area::Stack => {
                let depth = 8 * (index + 1);
                (
                    Place::Stack(depth),
                    (region.bytes.len() as u64).checked_sub(depth)?,
                )
            }
            Area::Heap => (Place::Heap(number, 8 * index), 8 * index),
            Area::Statics => (Place::Statics(8 * index), 8 * index),
        };
        let next = region.used.partition_point(|range| range.end <= offset);
        region
            .used
            .get(next)
            .filter(|range| range.contains(&offset))?;
        Some((place, region.word(offset)?))
    }
}

struct Region {
    start: u64,
    bytes: Vec<u8>,
    /// Offsets, in ascending order.
    used: Vec<Range<u64>>,
}

impl Region {
    fn read(process: Pid, range: Range<u64>) -> Region {
        let (base, len) = (range.start as usize, (range.end - range.start) as usize);
        let mut bytes = vec![0; len];
        let local = &mut [IoSliceMut::new(&mut bytes)];
        let count = process_vm_readv(process, local, &[RemoteIoVec { base, len }]).unwrap_or(0);
        bytes.truncate(count);
        Region {
            start: range.start,
            bytes,
            used: std::iter::once(0..count as u64).collect(),
        }
    }

    fn word(&self, offset: u64) -> Option<u64> {
        let bytes = self.bytes.get(offset as usize..)?.first_chunk()?;
        Some(u64::from_le_bytes(*bytes))
    }

    /// The small allocations in a heap of glibc. The first chunk follows a header whose size depends on the version.
    fn allocations(&self, is_in_heap: impl Fn(u64) -> bool) -> Vec<Range<u64>> {
        let chunks = (0..PAGE).step_by(16).find_map(|first| self.chunks(first));
        let is_used = |chunk: &Range<u64>| {
            // The next chunk knows whether this one is in use, but not whether it waits in a cache. If so, it starts with
            // a link to the next one there, scrambled with its own address.
            let link =
                self.word(chunk.start + 16).unwrap_or(0) ^ (self.start + chunk.start + 16) >> 12;
            let is_cached = link == 0 || link.is_multiple_of(16) && is_in_heap(link);
            self.word(chunk.end + 8).is_some_and(|size| size & 1 == 1) && !is_cached
        };
        let small = chunks
            .into_iter()
            .flatten()
            .filter(|chunk| chunk.end - chunk.start <= LARGEST_ALLOCATION);
        small
            .filter(is_used)
            .map(|chunk| chunk.start + 16..chunk.end + 8)
            .collect()
    }

    /// The chunks from an offset on, if their sizes lead to the end of the heap.
    fn chunks(&self, first: u64) -> Option<Vec<Range<u64>>> {
        let (mut chunks, mut at) = (Vec::new(), first);
        while let Some(size) = self
            .word(at + 8)
            .map(|size| size & !15)
            .filter(|size| *size > 0)
        {
            let end = at
                .checked_add(size)
                .filter(|end| *end <= self.bytes.len() as u64)?;
            chunks.push(at..end);
            at = end;
        }
        (chunks.len() > 1 && at.is_multiple_of(PAGE)).then_some(chunks)
    }
}

#[cfg(all(test, target_env = "gnu"))]
mod tests {
    use super::*;
    use std::hint::black_box;

    #[test]
    #[ignore = "second tier: needs ptrace"]
    fn only_small_allocations_in_use_are_sampled() {
        let filled = |word: u64, count| black_box(vec![word; count]);
        let (small, large, freed) = (
            filled(0x5a11, 75),
            filled(0x1a26e, 750),
            filled(0xf2eed, 85),
        );
        let (process, stack) = (Pid::this(), 0..0);
        let mappings = mappings_of(process).expect("the mappings are readable");
        drop(freed);
        let snapshot = Layout {
            process,
            mappings,
            stack,
        }
        .snapshot(Area::Heap);
        let (regions, words) = snapshot.bounds();
        let all =
            (0..regions as usize).flat_map(|region| (0..words).map(move |word| (region, word)));
        let sampled: Vec<_> = all
            .filter_map(|(region, word)| snapshot.word(region, word))
            .collect();
        let count = |value| sampled.iter().filter(|(_, word)| *word == value).count();
        assert_eq!([small[0], large[0], 0xf2eed].map(count), [75, 0, 0]);
    }
}
