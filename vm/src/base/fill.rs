//! Filling and copying words and bytes, as every message does many times.
//!
//! The loops here never become calls of `memset` or `memcpy`. For a few words the call costs more than the work, and a fault
//! in the one function that serves both lanes could leave out the same bytes in both.

use super::barrier::{black_box, keep_loop, opaque};

/// Sets the elements in groups of `N`, of which the last may overlap the one before. False if there are fewer than `N`.
#[inline(always)]
fn fill_groups<T: Copy, const N: usize>(places: &mut [T], value: T) -> bool {
    let Some(last) = places.last_chunk_mut::<N>() else {
        return false;
    };
    *last = [value; N];
    let others = places.len() - 1;
    for group in places[..others].as_chunks_mut::<N>().0 {
        keep_loop();
        *group = [value; N];
    }
    true
}

/// The same as [`fill_groups`] for copying. Both slices have the same length.
#[inline(always)]
fn copy_groups<T: Copy, const N: usize>(places: &mut [T], from: &[T]) -> bool {
    let (Some(last), Some(last_from)) = (places.last_chunk_mut::<N>(), from.last_chunk::<N>())
    else {
        return false;
    };
    *last = *last_from;
    let others = places.len() - 1;
    let groups = places[..others].as_chunks_mut::<N>().0;
    for (group, from) in groups.iter_mut().zip(from.as_chunks::<N>().0) {
        keep_loop();
        *group = *from;
    }
    true
}

/// Sets all words.
#[inline(always)]
pub(crate) fn fill_words(words: &mut [u64], value: u64) {
    if !fill_few_words(words, value) {
        fill_many_words(words, value);
    }
}

/// Sets all words without a loop, if there are few enough.
#[inline(always)]
pub(crate) fn fill_few_words(words: &mut [u64], value: u64) -> bool {
    let length = words.len();
    match length {
        17.. => return false,
        8.. => fill_ends::<8>(words, value),
        4.. => fill_ends::<4>(words, value),
        2.. => fill_ends::<2>(words, value),
        _ => fill_ends::<1>(words, value),
    }
    true
}

/// Sets the first and the last `N` words.
#[inline(always)]
fn fill_ends<const N: usize>(words: &mut [u64], value: u64) {
    if let Some(first) = words.first_chunk_mut::<N>() {
        *first = [value; N];
    }
    if let Some(last) = words.last_chunk_mut::<N>() {
        *last = [value; N];
    }
}

#[inline(never)]
fn fill_many_words(words: &mut [u64], value: u64) {
    // Zero and poison repeat one byte, which takes half as many stores.
    if value == u64::from_ne_bytes([value as u8; 8]) {
        fill_some_bytes(bytemuck::cast_slice_mut(words), value as u8);
    } else {
        fill_groups::<_, 1>(words, value);
    }
}

/// Sets all bytes.
#[inline]
pub(crate) fn fill_bytes(bytes: &mut [u8], value: u8) {
    if !bytes.is_empty() {
        fill_some_bytes(bytes, value);
    }
}

#[inline(never)]
fn fill_some_bytes(bytes: &mut [u8], value: u8) {
    if bytes.len() > 256 {
        fill_groups::<_, 256>(bytes, value);
    } else if !fill_groups::<_, 32>(bytes, value) {
        fill_groups::<_, 1>(bytes, value);
    }
}

/// Copies as many words as both slices have.
#[inline(always)]
pub(crate) fn copy_words(places: &mut [u64], words: &[u64]) {
    let count = words.len().min(places.len());
    let (places, words) = (&mut places[..count], &words[..count]);
    let _ = copy_groups::<_, 4>(places, words)
        || copy_groups::<_, 2>(places, words)
        || copy_groups::<_, 1>(places, words);
}

/// Copies as many bytes as both slices have.
#[inline(never)]
pub(crate) fn copy_bytes(places: &mut [u8], bytes: &[u8]) {
    let count = bytes.len().min(places.len());
    let (places, bytes) = (&mut places[..count], &bytes[..count]);
    let _ = match count {
        128.. => copy_groups::<_, 128>(places, bytes),
        16.. => copy_groups::<_, 16>(places, bytes),
        8.. => copy_groups::<_, 8>(places, bytes),
        4.. => copy_groups::<_, 4>(places, bytes),
        _ => copy_groups::<_, 1>(places, bytes),
    };
}

/// Appends many words as little-endian bytes.
#[inline(never)]
pub(crate) fn append_many(words: &[u64], out: &mut Vec<u8>) {
    let (groups, rest) = words.as_chunks::<{ 2 * GROUP }>();
    for group in groups {
        out.extend_from_slice(bytemuck::cast_slice(group));
    }
    for word in rest {
        out.extend_from_slice(&word.to_le_bytes());
    }
}

/// Overwrites all bytes of a buffer and forgets them. A length that was hit must not write over what lies
/// behind the buffer, which may be both copies of the state.
pub(crate) fn drop_bytes(bytes: &mut Vec<u8>, value: u8) {
    bytes.truncate(black_box(bytes.capacity()));
    fill_bytes(bytes, value);
    bytes.clear();
}

/// Gives a lane's buffer room for more bytes.
///
/// What it holds is copied by a loop of its own into poison: the one function of the system that copies for
/// both lanes could leave out the same bytes in both, once its address was hit.
#[inline]
pub(crate) fn make_room(bytes: &mut Vec<u8>, more: usize, poison: u8) {
    if bytes.capacity().wrapping_sub(bytes.len()) < more {
        move_bytes(bytes, more, poison);
    }
}

#[cold]
#[inline(never)]
fn move_bytes(bytes: &mut Vec<u8>, more: usize, poison: u8) {
    let length = bytes.len();
    let mut room = vec![poison; (length + more).next_power_of_two()];
    copy_bytes(&mut room, bytes);
    room.truncate(length);
    *bytes = room;
}

/// As much poison as is asked for, behind words that are copied by a loop of its own; nothing if there is
/// no memory.
pub(crate) fn longer(words: &[u64], length: usize, poison: u64) -> Option<Vec<u64>> {
    let mut room = Vec::new();
    room.try_reserve_exact(length).ok()?;
    room.resize(length, poison);
    for (to, from) in room.iter_mut().zip(words) {
        *to = opaque(*from);
    }
    Some(room)
}

/// The same elements with room for more.
///
/// They are moved one by one: the functions of the system that fill and copy for both lanes could leave in both
/// what the memory held before, once their address was hit.
pub(crate) fn moved<T>(elements: &[T], room: usize, element: impl Fn(&T) -> T) -> Vec<T> {
    let mut moved = Vec::with_capacity(room);
    for from in elements {
        moved.push(element(from));
    }
    moved
}

/// Makes a table longer, by zeros, as [`moved`] moves.
pub(crate) fn lengthen(table: &mut Vec<u32>, length: usize) {
    let number = |of: &u32| opaque(u64::from(*of)) as u32;
    if table.capacity() < length {
        *table = moved(table, length.max(2 * table.len()), number);
    }
    while table.len() < length {
        table.push(number(&0));
    }
}

/// How many words are filled or copied at once.
pub(crate) const GROUP: usize = 8;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_buffer_that_moves_keeps_what_it_holds() {
        let mut bytes = vec![1, 2, 3];
        make_room(&mut bytes, 500, 9);
        assert!(bytes == [1, 2, 3] && bytes.capacity() >= 503);
        let at = bytes.as_ptr();
        make_room(&mut bytes, 400, 9);
        assert_eq!(bytes.as_ptr(), at);
        assert_eq!(longer(&[4, 5], 4, 7), Some(vec![4, 5, 7, 7]));
        drop_bytes(&mut bytes, 8);
        assert!(bytes.is_empty());
        let mut table = vec![6];
        lengthen(&mut table, 3);
        assert_eq!(table, [6, 0, 0]);
        lengthen(&mut table, 2);
        assert_eq!(table, [6, 0, 0]);
    }

    #[test]
    fn everything_is_copied_and_nothing_else() {
        for length in 0..300 {
            let bytes: Vec<u8> = (0..length).map(|index| (index % 255) as u8).collect();
            let words: Vec<u64> = bytes.iter().map(|byte| u64::from(*byte)).collect();
            let (mut byte_places, mut word_places) = (vec![255; length + 1], vec![255; length + 1]);
            copy_bytes(&mut byte_places, &bytes);
            copy_words(&mut word_places, &words);
            assert_eq!(byte_places, [&bytes[..], &[255]].concat());
            assert_eq!(word_places, [&words[..], &[255]].concat());
        }
    }

    #[test]
    fn everything_is_filled_and_nothing_else() {
        for length in (0..70).chain([127, 128, 129, 256, 257, 1025]) {
            let mut words = vec![1; length + 1];
            fill_words(&mut words[..length], 7);
            assert!(words[..length].iter().all(|word| *word == 7) && words[length] == 1);
            let mut bytes = vec![1; length + 1];
            fill_bytes(&mut bytes[..length], 7);
            assert!(bytes[..length].iter().all(|byte| *byte == 7) && bytes[length] == 1);
        }
    }
}
