//! Each common case gives the result, the arena, the fuel and the tally of the general function, or changes nothing.
#![allow(clippy::unwrap_used)]

use super::native::{self, quick};
use super::{bytes, short};
use crate::base::error::Stop;
use crate::base::limits::Limits;
use crate::memory::delta::Delta;
use crate::memory::local::LocalMemory;
use crate::memory::state::StateCopy;
use crate::memory::work::Work;
use crate::memory::{Memory, Paired};
use crate::program::natives::Native;

/// Runs `work` on two strings, with little or much fuel and room. Returns its result and all that it may change.
fn effects<T>(
    strings: [&[u8]; 2],
    (fuel, room): (u64, u64),
    work: impl Fn(&mut Memory<Paired>, [u64; 2]) -> T,
) -> (T, (Vec<u64>, u64, u64)) {
    let (copy, mut limits) = (StateCopy::new(0, [1, 2], 0), Limits::default());
    let mut lane = Work::new(LocalMemory::new(vec![0], !0), Delta::new(!0), 10_000);
    let memory = Memory::<Paired>::new(&mut lane, &limits, &copy, &copy);
    memory.alloc_arena(200).unwrap();
    memory.work.local.reset();
    let strings = strings.map(|string| bytes::new(memory, string).unwrap());
    lane.refuel(fuel);
    limits.temporary_words = lane.local.taken() + room;
    let result = work(Memory::new(&mut lane, &limits, &copy, &copy), strings);
    (result, (lane.local.words, lane.fuel.left(), lane.tally))
}

/// Returns how often the common case applied.
fn compare(
    strings: [&[u8]; 2],
    quick: impl Fn(&mut Memory<Paired>, [u64; 2]) -> Option<u64>,
    general: impl Fn(&mut Memory<Paired>, [u64; 2]) -> Result<u64, Stop>,
) -> usize {
    let budgets = [
        (1000, 100),
        (0, 100),
        (1, 100),
        (2, 100),
        (4, 100),
        (1000, 1),
        (1000, 2),
    ];
    let applies = |budget: &(u64, u64)| {
        let (result, left) = effects(strings, *budget, &quick);
        match result {
            Some(result) => assert_eq!(
                (Ok(result), left),
                effects(strings, *budget, &general),
                "{strings:?}"
            ),
            None => assert_eq!(left, effects(strings, *budget, |_, _| ()).1, "{strings:?}"),
        }
        result.is_some()
    };
    budgets.into_iter().filter(applies).count()
}

fn text(length: usize) -> Vec<u8> {
    (0..length)
        .map(|index| (b'`' as usize + 13 * index) as u8)
        .collect()
}

#[test]
fn counted_strings_and_slices() {
    let mut applied = [0; 3];
    for (at, length) in
        (0..9).flat_map(|at| [0, 1, 7, 8, 9, 10, 16, 99, 100, 255, 256].map(|length| (at, length)))
    {
        let whole = [
            text(at),
            format!("${length}\r\n").into_bytes(),
            text(length),
            b"\r\n$1\r\n".to_vec(),
        ]
        .concat();
        for missing in 0..9 {
            let (strings, at) = ([b"", &whole[..whole.len() - missing]], at as u64);
            for (at, marker) in [(at, 36), (at, 36 + 256), (at + 1, 36), (u64::MAX, 36)] {
                let to = at.wrapping_add(length as u64 + 4);
                let general = |native: Native, last| {
                    move |memory: &mut Memory<Paired>, [_, input]: [u64; 2]| {
                        native::run(memory, native as u32, [input, at, last])
                    }
                };
                applied[0] += compare(
                    strings,
                    |memory, [_, input]| quick::counted_end(memory, input, at, marker),
                    general(Native::CountedEnd, marker),
                );
                applied[1] += compare(
                    strings,
                    |memory, [_, input]| quick::counted_at(memory, input, at),
                    general(Native::CountedAt, 0),
                );
                applied[2] += compare(
                    strings,
                    |memory, [_, input]| quick::slice_bytes(memory, input, at, to),
                    general(Native::SliceBytes, to),
                );
            }
        }
    }
    assert!(applied.iter().all(|count| *count > 500), "{applied:?}");
}

#[test]
fn searches_cases_and_equality() {
    let mut applied = [0; 3];
    for length in 0..70 {
        let whole = text(length);
        let last = &whole[length.saturating_sub(1)..];
        for other in [
            &whole,
            &vec![1; length],
            last,
            b"",
            b"\0",
            b"m",
            b"!",
            b"mz",
        ] {
            let strings = [&whole, other];
            let general = |native: Native| {
                move |memory: &mut Memory<Paired>, [a, b]: [u64; 2]| {
                    native::run(memory, native as u32, [a, b, 0])
                }
            };
            applied[0] += compare(
                strings,
                |memory, [a, b]| quick::find(memory, a, b, 0),
                general(Native::Find),
            );
            applied[1] += compare(
                strings,
                |memory, [a, _]| quick::to_upper(memory, a),
                general(Native::ToUpper),
            );
            applied[2] += compare(
                strings,
                |memory, [a, b]| short::equal(memory, a, b).map(u64::from),
                |memory, [a, b]| bytes::equal(memory, a, b).map(u64::from),
            );
        }
    }
    assert!(applied.iter().all(|count| *count > 100), "{applied:?}");
}

#[test]
fn joins_later_searches_and_slices_of_text() {
    let mut applied = [0; 4];
    for length in (0..20).chain([63, 64, 65, 73, 128, 129]) {
        let whole = text(length);
        for index in 0..=length + 1 {
            applied[0] += compare(
                [&whole, &text(index)],
                |memory, [a, b]| short::concat(memory, a, b),
                |memory, [a, b]| {
                    bytes::concat(memory, a, b).inspect(|joined| memory.tally(*joined))
                },
            );
            let from = index as u64;
            for part in [&whole[length.saturating_sub(1)..], b"m", b"\x01"] {
                applied[1] += compare(
                    [&whole, part],
                    |memory, [a, b]| quick::find(memory, a, b, from),
                    |memory, [a, b]| native::run(memory, Native::Find as u32, [a, b, from]),
                );
            }
            let general = |native: Native| {
                move |memory: &mut Memory<Paired>, [a, _]: [u64; 2]| {
                    native::run(memory, native as u32, [a, from, from + 8])
                }
            };
            applied[2] += compare(
                [&whole, b""],
                |memory, [a, _]| quick::slice_text(memory, a, from, from + 8),
                general(Native::ShareText),
            );
            applied[3] += compare(
                [&whole, b""],
                |memory, [a, _]| quick::whole_word(memory, a, from, from + 8),
                general(Native::UnpackSignedLittle),
            );
        }
    }
    assert!(applied.iter().all(|count| *count > 100), "{applied:?}");
}

#[test]
fn operands_of_decimals() {
    let applied = compare(
        [b"", b""],
        |memory, _| quick::decimal_operand(memory, [1, 2, 3]),
        |memory, _| native::run(memory, Native::DecimalOperand as u32, [1, 2, 3]),
    );
    assert!(applied > 0);
}
