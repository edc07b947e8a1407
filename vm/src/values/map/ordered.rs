//! The index of an `ordered_map` or `ordered_set`: a B-tree that counts its entries.
//!
//! The entries are linked in the order of their keys, so the tree only has to lead near one. It consists of *spans*: ranges
//! of entries, two words each. A span either has a node, which divides it into smaller spans, or is a *run* of at most
//! [`RUN`] entries, which a search walks. The map's header is the span of all entries, so a small map has no node at all.
//!
//! | word | content |
//! | --- | --- |
//! | span 0 | entries:32, node:32 |
//! | span 1, lower half | the first entry |
//! | node 0 | the number of its spans |
//! | node 1 … | its spans, in order |
//! | entry 0 | a number that decides most comparisons: the first eight bytes of a string key, or the prefix of a key with parts; else 0 |
//!
//! All runs lie at the same depth, and none is empty. A change writes one word on each level, which keeps the log short.

use super::entry::{MapType, first_entry, len, link_after, next_entry, nth_by_walking};
use crate::base::error::Stop;
use crate::base::trap::Trap;
use crate::memory::{LINE_WORDS, Memory, Role, at, heap};
use crate::program::types::Kind;
use crate::seam::touch;
use crate::values::halves::{high, low, pair, set_high, set_low, space, whole};
use crate::values::{bytes, prefix};
use std::cmp::Ordering;

/// The most entries of a run.
const RUN: u64 = 8;
/// The spans for which a node has room. A node that reaches them splits.
const FAN: u64 = 15;
/// Neighbours merge if they have no more entries or spans together. The gap to a split keeps one key from causing both.
const MERGED_RUN: u64 = 6;
const MERGED_FAN: u64 = 10;
const SPAN_WORDS: u64 = 2;
const NODE_WORDS: u64 = 1 + FAN * SPAN_WORDS;
/// A node gains at least five spans before it splits, so a deeper tree would take more than 2^64 insertions.
const MAX_DEPTH: usize = 30;
/// What it costs in instructions to compare with a key. Large maps are not in the processor's cache.
const STEP_FUEL: u64 = 4;
/// The nodes of spans with less than this share of all entries are seldom in the cache.
const COLD_SHARE: u64 = 256;

/// The address of a node's span.
fn span_at(node: u64, index: u64) -> u64 {
    at(node, 1 + index * SPAN_WORDS)
}

/// The node of a span; 0 for a run.
fn node_of(memory: &Memory<impl Role>, span: u64) -> Result<u64, Stop> {
    Ok(whole(high(memory.read(span)?), space(span)))
}

/// The number of a node's spans.
fn spans_in(memory: &Memory<impl Role>, node: u64) -> Result<u64, Stop> {
    match memory.read(node)? {
        count @ 0..=FAN => Ok(count),
        _ => Err(Trap::Heap.into()),
    }
}

/// The entries of a node's spans before the one at `end`.
fn entries_before(memory: &Memory<impl Role>, node: u64, end: u64) -> Result<u64, Stop> {
    let count = (end.wrapping_sub(node) / SPAN_WORDS).min(FAN);
    (0..count).try_fold(0, |sum, index| Ok(sum + len(memory, span_at(node, index))?))
}

/// A number that sorts like the key, or 0. A program without the mark leaves 0 in the entries of keys with parts.
#[inline(always)]
fn prefix(memory: &Memory<impl Role>, ty: MapType, key: u64) -> Result<u64, Stop> {
    if ty.key_kind == Kind::InPlace && memory.work.compares_prefixes {
        let [word] = prefix::of(memory, ty.types, (ty.key, ty.key_kind), key)?;
        return Ok(word);
    }
    let is_string = matches!(ty.key_kind, Kind::Bytes | Kind::Text | Kind::Address);
    let string = bytes::WordReader::new(memory, if is_string { key } else { 0 })?;
    if string.len() == 0 {
        return Ok(0);
    }
    Ok(string.word(memory, 0)?.swap_bytes())
}

/// Notes the prefix of a new entry's key.
fn label(memory: &mut Memory<impl Role>, ty: MapType, entry: u64) -> Result<(), Stop> {
    let prefix = prefix(memory, ty, ty.key_at(memory, entry)?)?;
    memory.write(entry, prefix)
}

/// How the key of an entry compares with a key that has this prefix.
#[inline(always)]
fn compare(
    memory: &mut Memory<impl Role>,
    ty: MapType,
    entry: u64,
    (key, prefix): (u64, u64),
) -> Result<Ordering, Stop> {
    memory.charge(STEP_FUEL)?;
    if prefix != 0 {
        let known = memory.read(entry)?;
        if known != prefix && known != 0 {
            return Ok(known.cmp(&prefix));
        }
    }
    let known = ty.key_at(memory, entry)?;
    ty.compare_keys(memory, known, key)
}

/// Fetches a node and the first entries of its spans at once. A binary search would wait for one after the other.
#[inline(never)]
fn prefetch_keys(memory: &Memory<impl Role>, node: u64) -> Result<(), Stop> {
    for line in 1..=NODE_WORDS / LINE_WORDS {
        memory.prefetch(at(node, line * LINE_WORDS));
    }
    for index in 0..spans_in(memory, node)? {
        memory.prefetch(low(memory.read(at(span_at(node, index), 1))?) | space(node));
    }
    Ok(())
}

/// The way from the header to the run where a key is or belongs.
struct Search {
    spans: [u64; MAX_DEPTH],
    depth: usize,
    /// The entry with the key; 0 if there is none.
    found: u64,
    /// If the key is missing, the last entry of the run with a smaller key; 0 if there is none.
    before: u64,
    /// How many entries of the run have a smaller key.
    smaller: u64,
}

impl Search {
    fn new() -> Search {
        Search {
            spans: [0; MAX_DEPTH],
            depth: 0,
            found: 0,
            before: 0,
            smaller: 0,
        }
    }

    fn path(&self) -> &[u64] {
        self.spans.get(..self.depth).unwrap_or(&[])
    }

    /// Queues, logs and timers are used at their ends, where the path takes no further comparison. Returns whether the key is at
    /// or beyond an end. Looking in vain costs no fuel.
    #[inline(always)]
    fn try_ends(
        &mut self,
        memory: &mut Memory<impl Role>,
        ty: MapType,
        map: u64,
        key: (u64, u64),
    ) -> Result<bool, Stop> {
        let ends = memory.read(at(map, 1))?;
        let (first, last) = (low(ends) | space(map), high(ends) | space(map));
        touch(&memory.work.fuel);
        let fuel = memory.work.fuel;
        let (entry, order) = match compare(memory, ty, last, key)? {
            Ordering::Greater => {
                memory.work.fuel = fuel;
                (first, compare(memory, ty, first, key)?)
            }
            order => (last, order),
        };
        if entry != last && order.is_lt() {
            memory.work.fuel = fuel;
            return Ok(false);
        }
        let mut span = map;
        loop {
            *self.spans.get_mut(self.depth).ok_or(Trap::Heap)? = span;
            self.depth += 1;
            span = match node_of(memory, span)? {
                0 => break,
                node if entry == last => span_at(node, spans_in(memory, node)?.saturating_sub(1)),
                node => span_at(node, 0),
            };
        }
        match order {
            Ordering::Less => (self.before, self.smaller) = (last, len(memory, span)?),
            Ordering::Equal if entry == last => {
                (self.found, self.smaller) = (last, len(memory, span)?.wrapping_sub(1));
            }
            Ordering::Equal => self.found = first,
            Ordering::Greater => {}
        }
        Ok(true)
    }

    /// Looks for a key. On each level it takes the last span that does not begin with a greater key, or else the first.
    fn run<R: Role>(
        &mut self,
        memory: &mut Memory<R>,
        ty: MapType,
        map: u64,
        key: u64,
    ) -> Result<(), Stop> {
        let wanted = prefix(memory, ty, key)?;
        if node_of(memory, map)? != 0 && self.try_ends(memory, ty, map, (key, wanted))? {
            return Ok(());
        }
        let cold_below = len(memory, map)? / COLD_SHARE;
        let mut span = map;
        loop {
            *self.spans.get_mut(self.depth).ok_or(Trap::Heap)? = span;
            self.depth += 1;
            let node = node_of(memory, span)?;
            if node == 0 {
                break;
            }
            if len(memory, span)? < cold_below {
                prefetch_keys(memory, node)?;
            }
            let (mut from, mut to) = (0, spans_in(memory, node)?);
            while from + 1 < to {
                let middle = from.midpoint(to);
                let first = low(memory.read(at(span_at(node, middle), 1))?) | space(map);
                match compare(memory, ty, first, (key, wanted))? {
                    Ordering::Greater => to = middle,
                    _ => from = middle,
                }
            }
            span = span_at(node, from);
        }
        let mut entry = first_entry(memory, span)?;
        for _ in 0..len(memory, span)? {
            match compare(memory, ty, entry, (key, wanted))? {
                Ordering::Less => (self.before, self.smaller) = (entry, self.smaller + 1),
                Ordering::Equal => {
                    self.found = entry;
                    break;
                }
                Ordering::Greater => break,
            }
            entry = high(memory.read(at(entry, 1))?) | space(map);
        }
        Ok(())
    }
}

/// The entry with this key; 0 if there is none.
#[inline(never)]
pub(super) fn find(
    memory: &mut Memory<impl Role>,
    ty: MapType,
    map: u64,
    key: u64,
) -> Result<u64, Stop> {
    let mut search = Search::new();
    search.run(memory, ty, map, key)?;
    Ok(search.found)
}

/// The number of keys below this one, or up to it if `inclusive`.
#[inline(never)]
pub(crate) fn rank(
    memory: &mut Memory<impl Role>,
    ty: MapType,
    map: u64,
    key: u64,
    inclusive: bool,
) -> Result<u64, Stop> {
    if map == 0 {
        return Ok(0);
    }
    let mut search = Search::new();
    search.run(memory, ty, map, key)?;
    let mut rank = search.smaller + u64::from(inclusive && search.found != 0);
    for level in search.path().windows(2) {
        rank += entries_before(memory, node_of(memory, level[0])?, level[1])?;
    }
    Ok(rank)
}

/// The entry with a rank below the number of entries.
#[inline(never)]
pub(super) fn nth(memory: &mut Memory<impl Role>, map: u64, mut rank: u64) -> Result<u64, Stop> {
    if rank == 0 {
        return first_entry(memory, map);
    }
    if rank + 1 == len(memory, map)? {
        return Ok(whole(high(memory.read(at(map, 1))?), space(map)));
    }
    let mut span = map;
    loop {
        let node = node_of(memory, span)?;
        if node == 0 {
            return nth_by_walking(memory, first_entry(memory, span)?, rank);
        }
        span = span_at(node, 0);
        loop {
            memory.charge(1)?;
            let Some(rest) = rank.checked_sub(len(memory, span)?) else {
                break;
            };
            (rank, span) = (rest, at(span, SPAN_WORDS));
        }
    }
}

/// The entry with this key, and whether `make` had to make it.
#[inline(never)]
pub(super) fn find_or_insert<R: Role>(
    memory: &mut Memory<R>,
    ty: MapType,
    map: u64,
    key: u64,
    make: impl FnOnce(&mut Memory<R>) -> Result<u64, Stop>,
) -> Result<(u64, bool), Stop> {
    let mut search = Search::new();
    search.run(memory, ty, map, key)?;
    if search.found != 0 {
        return Ok((search.found, false));
    }
    let entry = make(memory)?;
    label(memory, ty, entry)?;
    insert(memory, map, search.path(), search.before, entry)?;
    Ok((entry, true))
}

/// Adds an entry whose key is greater than all others.
#[inline(never)]
pub(super) fn append(
    memory: &mut Memory<impl Role>,
    ty: MapType,
    map: u64,
    entry: u64,
) -> Result<(), Stop> {
    label(memory, ty, entry)?;
    let mut path = [map; MAX_DEPTH];
    let mut depth = 1;
    while let node @ 1.. = node_of(memory, path[depth - 1])? {
        *path.get_mut(depth).ok_or(Trap::Heap)? =
            span_at(node, spans_in(memory, node)?.saturating_sub(1));
        depth += 1;
    }
    let last = whole(high(memory.read(at(map, 1))?), space(map));
    insert(memory, map, &path[..depth], last, entry)
}

/// Links an entry after another, or first if that is 0, and counts it in the spans of the path.
fn insert(
    memory: &mut Memory<impl Role>,
    map: u64,
    path: &[u64],
    before: u64,
    entry: u64,
) -> Result<(), Stop> {
    link_after(memory, map, before, entry)?;
    for &span in path {
        memory.write(span, memory.read(span)?.wrapping_add(1))?;
        if before == 0 {
            set_low(memory, at(span, 1), entry)?;
        }
    }
    for (level, &span) in path.iter().enumerate().rev() {
        let Some(right) = split(memory, span)? else {
            break;
        };
        let (parent, left) = match level.checked_sub(1) {
            Some(above) => (node_of(memory, path[above])?, span),
            None => add_level(memory, map, low(right[0]))?,
        };
        let count = spans_in(memory, parent)?;
        let place = at(left, SPAN_WORDS);
        let words = span_at(parent, count)
            .checked_sub(place)
            .ok_or(Trap::Heap)?;
        memory.move_words(place, at(place, SPAN_WORDS), words)?;
        memory.write(place, right[0])?;
        memory.write(at(place, 1), right[1])?;
        memory.write(parent, count + 1)?;
    }
    Ok(())
}

/// Takes the upper half from a span that is too full: the words of a span for that half.
fn split(memory: &mut Memory<impl Role>, span: u64) -> Result<Option<[u64; 2]>, Stop> {
    let (entries, node) = (len(memory, span)?, node_of(memory, span)?);
    let (kept, right, first) = if node == 0 {
        if entries <= RUN {
            return Ok(None);
        }
        let kept = entries.div_ceil(2);
        (
            kept,
            0,
            nth_by_walking(memory, first_entry(memory, span)?, kept)?,
        )
    } else {
        if spans_in(memory, node)? < FAN {
            return Ok(None);
        }
        let (right, _) = heap::alloc(memory, span, NODE_WORDS)?;
        let (stay, go) = (FAN.div_ceil(2), FAN / 2);
        let middle = span_at(node, stay);
        memory.copy_words(middle, span_at(right, 0), go * SPAN_WORDS)?;
        memory.write(right, go)?;
        memory.write(node, stay)?;
        (
            entries_before(memory, node, middle)?,
            right,
            first_entry(memory, middle)?,
        )
    };
    set_low(memory, span, kept)?;
    Ok(Some([
        pair(entries.wrapping_sub(kept), low(right)),
        low(first),
    ]))
}

/// After the header has split off so many entries: moves the rest into a new root. Gives the root and its only span.
fn add_level(memory: &mut Memory<impl Role>, map: u64, split_off: u64) -> Result<(u64, u64), Stop> {
    let (root, _) = heap::alloc(memory, map, NODE_WORDS)?;
    let (span, rest) = (span_at(root, 0), memory.read(map)?);
    memory.write(root, 1)?;
    memory.write(span, rest)?;
    memory.write(at(span, 1), low(first_entry(memory, map)?))?;
    memory.write(map, pair(low(rest) + split_off, low(root)))?;
    Ok((root, span))
}

/// Takes the entry with this key out of the tree; 0 if there is none. The caller unlinks it.
#[inline(never)]
pub(super) fn remove(
    memory: &mut Memory<impl Role>,
    ty: MapType,
    map: u64,
    key: u64,
) -> Result<u64, Stop> {
    let mut search = Search::new();
    search.run(memory, ty, map, key)?;
    let entry = search.found;
    if entry == 0 {
        return Ok(0);
    }
    for &span in search.path() {
        memory.write(span, memory.read(span)?.wrapping_sub(1))?;
        if first_entry(memory, span)? == entry {
            set_low(memory, at(span, 1), next_entry(memory, entry)?)?;
        }
    }
    for level in search.path().windows(2).rev() {
        let parent = node_of(memory, level[0])?;
        let Some(unused) = vacate(memory, parent, level[1])? else {
            break;
        };
        if let node @ 1.. = node_of(memory, unused)? {
            heap::free(memory, node, NODE_WORDS)?;
        }
        let count = spans_in(memory, parent)?;
        let rest = at(unused, SPAN_WORDS);
        let words = span_at(parent, count).checked_sub(rest).ok_or(Trap::Heap)?;
        memory.move_words(rest, unused, words)?;
        memory.write(parent, count.wrapping_sub(1))?;
    }
    while let root @ 1.. = node_of(memory, map)?
        && let count @ 0..=1 = spans_in(memory, root)?
    {
        let only = if count == 0 {
            0
        } else {
            node_of(memory, span_at(root, 0))?
        };
        set_high(memory, map, low(only))?;
        heap::free(memory, root, NODE_WORDS)?;
    }
    Ok(entry)
}

/// After a span has shrunk: the span that its parent can drop, because it is empty or went into its left neighbour.
fn vacate(memory: &mut Memory<impl Role>, parent: u64, span: u64) -> Result<Option<u64>, Stop> {
    if len(memory, span)? == 0 {
        return Ok(Some(span));
    }
    let left = match (span == span_at(parent, 0), spans_in(memory, parent)?) {
        (true, 1) => return Ok(None),
        (true, _) => span,
        (false, _) => span.wrapping_sub(SPAN_WORDS),
    };
    let right = at(left, SPAN_WORDS);
    let entries = len(memory, left)? + len(memory, right)?;
    let (into, from) = (node_of(memory, left)?, node_of(memory, right)?);
    if into == 0 {
        if entries > MERGED_RUN {
            return Ok(None);
        }
    } else {
        let (stay, come) = (spans_in(memory, into)?, spans_in(memory, from)?);
        if stay + come > MERGED_FAN {
            return Ok(None);
        }
        memory.copy_words(span_at(from, 0), span_at(into, stay), come * SPAN_WORDS)?;
        memory.write(into, stay + come)?;
    }
    set_low(memory, left, entries)?;
    Ok(Some(right))
}

/// Frees the nodes of a map of the state.
pub(super) fn free(memory: &mut Memory<impl Role>, map: u64) -> Result<(), Stop> {
    free_below(memory, map, MAX_DEPTH)
}

fn free_below(memory: &mut Memory<impl Role>, span: u64, levels: usize) -> Result<(), Stop> {
    let node = node_of(memory, span)?;
    if node == 0 {
        return Ok(());
    }
    let levels = levels.checked_sub(1).ok_or(Trap::Heap)?;
    for index in 0..spans_in(memory, node)? {
        free_below(memory, span_at(node, index), levels)?;
    }
    heap::free(memory, node, NODE_WORDS)
}
