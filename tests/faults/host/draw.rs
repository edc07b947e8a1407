//! Draws faults. Most of a node's memory is dead, and most flips of a pointer just crash it, so the draw is not uniform:
//! it prefers words that are in use, numbers, and bits that leave a value plausible.
//!
//! No two runs of a real process are quite the same. The draws are made so that a small difference changes few of them.

use super::fault::{Activity, Ending, Flip, Moment, Place, Schedule};
use super::memory::{Area, Layout, Snapshot};
use super::report::Target;
use pasc_inject::native::sandbox::Call;
use pasc_inject::native::tracer::tracee::{GENERAL, Registers, general};
use pasc_traces::random::Random;
use pasc_vm::seeded::mix;
use std::collections::{BTreeMap, BTreeSet};

const ARGUMENTS: [&str; 6] = ["rdi", "rsi", "rdx", "r10", "r8", "r9"];
/// The registers in which callers keep their variables across a call.
const PRESERVED: [&str; 7] = ["rbx", "rbp", "rsp", "r12", "r13", "r14", "r15"];
/// Attempts to draw a word that may be in use.
const MAX_ATTEMPTS: u32 = 1_000_000;
/// A number is this many times as likely as a pointer or a zero.
const NUMBER_WEIGHT: u64 = 4;
/// Flipping one of this many low bits of a pointer keeps it in its page.
const PAGE_BITS: u32 = 12;

/// The moments that runs without a fault went through.
pub(super) type Survey = BTreeMap<Activity, BTreeSet<Moment>>;

fn weighted<T: Copy>(choices: &[(T, &str, u64)], random: &mut Random) -> T {
    let mut left = random.below(choices.iter().map(|choice| choice.2).sum());
    for (choice, _, weight) in choices {
        match left.checked_sub(*weight) {
            Some(rest) => left = rest,
            None => return *choice,
        }
    }
    choices[0].0
}

/// Hot words are found during ordinary writes, which the campaign with a service does not hit.
pub(super) fn target(is_service: bool, random: &mut Random) -> Target {
    weighted(
        &Vec::from_iter(
            Target::ALL
                .into_iter()
                .filter(|it| !(is_service && it.0.is_hot())),
        ),
        random,
    )
}

/// The area of a target, unless it is the registers.
pub(super) fn area(target: Target) -> Option<Area> {
    match target {
        Target::Registers => None,
        Target::HotStack | Target::Stack => Some(Area::Stack),
        Target::HotHeap | Target::Heap => Some(Area::Heap),
        Target::Statics => Some(Area::Statics),
    }
}

pub(super) fn schedule(survey: &Survey, target: Target, random: &mut Random) -> Option<Schedule> {
    let activity = match target.is_hot() {
        true => Activity::Write,
        false => weighted(
            &Vec::from_iter(
                Activity::ALL
                    .into_iter()
                    .filter(|it| survey.contains_key(&it.0)),
            ),
            random,
        ),
    };
    // Words that no write uses are mostly read by periodic work, if at all.
    let (kill, compact, scrub) = (Ending::Kill, Ending::Compact, Ending::Scrub);
    let ending = match target {
        _ if activity.is_of_service() => random.pick(&[Ending::Crash, kill, kill, kill]),
        Target::Heap | Target::Statics => random.pick(&[kill, compact, scrub, scrub, scrub]),
        _ => random.pick(&[Ending::Crash, kill, kill, kill, compact, scrub]),
    };
    // Each kind of call of each thread is equally likely, however often it is made.
    let (kinds, counts) = (random.word(), random.word());
    let is_before = random.below(3) > 0;
    let rank = |moment: &&Moment| {
        let name = moment.thread.bytes().chain(moment.call.bytes());
        let kind = name.fold(kinds, |hash, byte| mix(hash ^ u64::from(byte)));
        (
            kind,
            moment.is_before != is_before,
            mix(counts ^ u64::from(moment.count)),
        )
    };
    let moments = survey.get(&activity)?;
    // A thread that only sleeps has no hot words.
    let works = |thread: &str| moments.iter().any(|it| it.thread == thread && it.count > 1);
    let candidates = moments
        .iter()
        .filter(|it| !target.is_hot() || works(&it.thread));
    Some(Schedule {
        writes: 4 + random.below(8) as u32,
        activity,
        moment: candidates.min_by_key(rank)?.clone(),
        ending,
    })
}

/// A register at a system call. Before the call, `rax` stands for its number.
pub(super) fn register_at<'r>(
    moment: &Moment,
    registers: &'r mut Registers,
    register: u8,
) -> &'r mut u64 {
    match moment.is_before && GENERAL[usize::from(register)] == "rax" {
        true => &mut registers.orig_rax,
        false => general(registers, register),
    }
}

/// Mostly an argument before a call, and its result afterwards.
pub(super) fn register(
    moment: &Moment,
    mut registers: Registers,
    layout: &Layout,
    random: &mut Random,
) -> Option<Flip> {
    let arguments = &ARGUMENTS[..Call::named(moment.call)?.arguments];
    let name = match (moment.is_before, random.below(10)) {
        (true, 0..7) if !arguments.is_empty() => random.pick(arguments),
        (true, 7) | (false, 0..5) => "rax",
        _ => random.pick(&PRESERVED),
    };
    let register = GENERAL.iter().position(|known| *known == name)? as u8;
    let value = *register_at(moment, &mut registers, register);
    Some(Flip {
        place: Place::Register(register),
        bit: bit(value, layout, random),
    })
}

/// A word of a snapshot. Most zeros are unused, so they count only for words that will be `watched`.
pub(super) fn word(
    snapshot: &Snapshot,
    layout: &Layout,
    watched: bool,
    random: &mut Random,
) -> Option<Flip> {
    let (regions, words) = snapshot.bounds();
    (0..MAX_ATTEMPTS).find_map(|_| {
        let (region, index) = (random.below(regions), random.below(words));
        let mut own = Random(random.word());
        let (place, value) = snapshot.word(region as usize, index)?;
        let is_number = value != 0 && !layout.is_pointer(value);
        let is_taken = is_number || (watched || value != 0) && own.below(NUMBER_WEIGHT) == 0;
        is_taken.then(|| Flip {
            place,
            bit: bit(value, layout, &mut own),
        })
    })
}

/// One time in five any bit. Otherwise one that keeps a pointer in its page, or a number near its magnitude.
fn bit(value: u64, layout: &Layout, random: &mut Random) -> u32 {
    let mut below = |bound: u32| random.below(bound.into()) as u32;
    if below(5) == 0 {
        return below(u64::BITS);
    }
    if layout.is_pointer(value) {
        return below(PAGE_BITS);
    }
    // A word may hold two numbers.
    let shift = if value >> 32 == 0 { 0 } else { 32 * below(2) };
    let length = u32::BITS - ((value >> shift) as u32).leading_zeros();
    shift + below((length + 1).min(u32::BITS))
}
