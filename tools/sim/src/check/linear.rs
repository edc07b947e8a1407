//! Whether the history of a key is linearizable.
//!
//! The search is that of Wing and Gong, with Lowe's cache of what was tried. Its limit is counted in steps
//! and not in time, so that a run gets the same verdict on every machine. A step takes the same time and
//! memory however long the history and the value are.

use super::history::Done;
use crate::config::Meaning;
use crate::random::mix;
use std::collections::HashSet;

/// What is known of a history.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// Some order of the operations explains all answers.
    Linearizable,
    /// No order does.
    Not,
    /// The search reached its limit.
    Undecided,
}

/// A modulus for polynomial hashes, a prime, and the points at which they are evaluated.
const PRIME: u64 = (1 << 61) - 1;
const POINTS: [u64; 2] = [0x0f3a_51c7_92d4_e86b, 0x1b5e_07f9_4c83_6ad1];

fn times(one: u64, other: u64) -> u64 {
    (u128::from(one) * u128::from(other) % u128::from(PRIME)) as u64
}

/// A text as hashes of 122 bits. The hash of two texts in a row follows from those of both, so that an
/// append costs the same whatever stands there already.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Text {
    hashes: [u64; 2],
    /// What to multiply the hashes of a text by before this one is appended.
    shifts: [u64; 2],
}

impl Text {
    fn new(text: &str) -> Text {
        let mut all = Text {
            hashes: [0; 2],
            shifts: [1; 2],
        };
        for byte in text.bytes() {
            for (index, point) in POINTS.into_iter().enumerate() {
                let hash = times(all.hashes[index], point) + u64::from(byte) + 1;
                all.hashes[index] = hash % PRIME;
                all.shifts[index] = times(all.shifts[index], point);
            }
        }
        all
    }

    fn and(self, next: Text) -> Text {
        let hash = |at: usize| (times(self.hashes[at], next.shifts[at]) + next.hashes[at]) % PRIME;
        Text {
            hashes: [hash(0), hash(1)],
            shifts: [0, 1].map(|at| times(self.shifts[at], next.shifts[at])),
        }
    }
}

/// What a key holds: the text, and the number that it stands for, if any.
#[derive(Clone, Copy, Debug)]
struct Value {
    text: Text,
    number: i64,
}

impl Value {
    fn new(text: &str) -> Value {
        Value {
            text: Text::new(text),
            number: text.parse().unwrap_or(0),
        }
    }
}

/// An operation with its answer.
struct Operation {
    kind: Meaning,
    value: Value,
    old: Text,
    /// Nothing if any result will do.
    result: Option<Text>,
    is_answered: bool,
}

impl Operation {
    fn new(done: &Done) -> Operation {
        let result = match (done.answered, &done.result, done.kind) {
            (None, _, _) | (_, None, Meaning::Add) => None,
            (_, result, _) => Some(Text::new(result.as_deref().unwrap_or(""))),
        };
        Operation {
            kind: done.kind,
            value: Value::new(&done.value),
            old: Text::new(&done.old),
            result,
            is_answered: done.answered.is_some(),
        }
    }

    /// What the key holds afterwards; nothing if the answer would have been another one.
    fn apply(&self, held: Value) -> Option<Value> {
        let fits = |text: Text| self.result.is_none_or(|result| result == text);
        match self.kind {
            Meaning::Read => fits(held.text).then_some(held),
            Meaning::Write => Some(self.value),
            // What is appended is no number, so the whole is none.
            Meaning::Append => Some(Value {
                text: held.text.and(self.value.text),
                number: 0,
            }),
            Meaning::Cas if self.old == held.text => fits(Text::new("true")).then_some(self.value),
            Meaning::Cas => (self.result != Some(Text::new("true"))).then_some(held),
            Meaning::Add => {
                let sum = held.number.wrapping_add(self.value.number);
                let text = Text::new(&sum.to_string());
                fits(text).then_some(Value { text, number: sum })
            }
            Meaning::Other => Some(held),
        }
    }
}

/// Questions and answers in the order of time, as a linked list from which operations can be taken out and
/// put back in. Place 0 is before the first and after the last.
struct Events {
    next: Vec<usize>,
    previous: Vec<usize>,
    /// The operation that is asked there, or nothing if one is answered there.
    asks: Vec<Option<usize>>,
    /// Where each operation is asked and answered; 0 if it is not answered.
    places: Vec<[usize; 2]>,
}

impl Events {
    fn new(history: &[&Done]) -> Events {
        // At the same moment answers come first: an operation that is asked then can only see more.
        let mut events: Vec<(u64, bool, usize)> = Vec::new();
        for (index, done) in history.iter().enumerate() {
            events.push((done.asked, true, index));
            events.extend(done.answered.map(|answered| (answered, false, index)));
        }
        events.sort_unstable();
        let length = events.len() + 1;
        let mut places = vec![[0; 2]; history.len()];
        let mut asks = vec![None];
        for (place, (_, is_asked, index)) in (1..).zip(events) {
            places[index][usize::from(!is_asked)] = place;
            asks.push(is_asked.then_some(index));
        }
        Events {
            next: (1..length).chain([0]).collect(),
            previous: [length - 1].into_iter().chain(0..length - 1).collect(),
            asks,
            places,
        }
    }

    fn take_out(&mut self, operation: usize) {
        for place in self.places[operation]
            .into_iter()
            .filter(|place| *place > 0)
        {
            let (previous, next) = (self.previous[place], self.next[place]);
            (self.next[previous], self.previous[next]) = (next, previous);
        }
    }

    /// Puts the operation that was taken out last back in.
    fn put_back(&mut self, operation: usize) {
        let places = self.places[operation].into_iter().rev();
        for place in places.filter(|place| *place > 0) {
            let (previous, next) = (self.previous[place], self.next[place]);
            (self.next[previous], self.previous[next]) = (place, place);
        }
    }
}

/// Whether an order of the operations on one key explains what clients were told. An operation without an
/// answer may have happened at any time after it was asked, or not at all.
pub fn judge(history: &[&Done], steps: u64) -> Verdict {
    judge_within(history, &mut steps.clone())
}

/// The same with the steps that are left, of which it takes what it needs.
pub(crate) fn judge_within(history: &[&Done], left: &mut u64) -> Verdict {
    let counts = |done: &&&Done| match done.kind {
        Meaning::Other => false,
        Meaning::Read => done.answered.is_some(),
        _ => true,
    };
    let history: Vec<&Done> = history.iter().filter(counts).copied().collect();
    let operations: Vec<Operation> = history.iter().map(|done| Operation::new(done)).collect();
    let mut events = Events::new(&history);
    let mut unexplained = operations.iter().filter(|of| of.is_answered).count();
    // A counter may start at 0 instead of without a value.
    let is_counter = history
        .iter()
        .all(|done| matches!(done.kind, Meaning::Read | Meaning::Add));
    let shows_zero = history
        .iter()
        .any(|done| done.result.as_deref() == Some("0"));
    let shows_nothing = history
        .iter()
        .any(|done| done.kind == Meaning::Read && done.result.is_none());
    let mut held = Value::new(if is_counter && shows_zero && !shows_nothing {
        "0"
    } else {
        ""
    });
    // Which operations are in the order so far: the sum of a random number for each.
    let mut chosen = 0_u128;
    let number = |index: usize| {
        let index = 2 * index as u64 + 1;
        u128::from(mix(index)) << 64 | u128::from(mix(index + 1))
    };
    let mut tried: HashSet<(u128, [u64; 2])> = HashSet::new();
    let mut order: Vec<(usize, Value)> = Vec::new();
    let mut place = events.next[0];
    while unexplained > 0 {
        let Some(index) = events.asks[place] else {
            // This was answered before anything that is left was asked: the last choice was wrong.
            let Some((last, before)) = order.pop() else {
                return Verdict::Not;
            };
            events.put_back(last);
            unexplained += usize::from(operations[last].is_answered);
            chosen = chosen.wrapping_sub(number(last));
            held = before;
            place = events.next[events.places[last][0]];
            continue;
        };
        let Some(fewer) = left.checked_sub(1) else {
            return Verdict::Undecided;
        };
        *left = fewer;
        let with = chosen.wrapping_add(number(index));
        match operations[index].apply(held) {
            Some(next) if tried.insert((with, next.text.hashes)) => {
                order.push((index, held));
                events.take_out(index);
                unexplained -= usize::from(operations[index].is_answered);
                (chosen, held) = (with, next);
                place = events.next[0];
            }
            _ => place = events.next[place],
        }
    }
    Verdict::Linearizable
}
