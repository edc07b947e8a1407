//! Collects what programs report while they are tested: the statements that run, and the values of `debug`.
//!
//! Nothing flows back into a program. This is not in the machine's crate because both of its builds must share it.

use std::cell::RefCell;
use std::collections::BTreeMap;

/// The most bytes of values that wait to be printed.
const MAX_WAITING_BYTES: usize = 16 << 20;

/// One value of a `debug` statement.
#[derive(Debug)]
pub struct Shown {
    /// The encoded description of the statement.
    pub site: Vec<u8>,
    pub value: Vec<u8>,
    /// The address of the process.
    pub process: Vec<u8>,
}

#[derive(Default, Debug)]
pub struct Values {
    pub shown: Vec<Shown>,
    /// How many more had no room.
    pub left_out: usize,
    bytes: usize,
}

#[derive(Default, Debug)]
pub struct Observed {
    /// How often each statement ran, by its offset in the source.
    pub reached: BTreeMap<u32, u64>,
    pub values: Values,
}

thread_local! {
    static CURRENT: RefCell<Option<Observed>> = const { RefCell::new(None) };
}

/// Collects what programs report on this thread during `run`. An outer call sees none of it.
pub fn collect<T>(run: impl FnOnce() -> T) -> (T, Observed) {
    let outer = CURRENT.replace(Some(Observed::default()));
    let result = run();
    (result, CURRENT.replace(outer).unwrap_or_default())
}

/// Takes the values so far, during [`collect`].
pub fn take_values() -> Option<Values> {
    with_current(|it| std::mem::take(&mut it.values))
}

pub fn reach(offset: u32) {
    with_current(|it| *it.reached.entry(offset).or_default() += 1);
}

pub fn show(shown: Shown) {
    with_current(|Observed { values, .. }| {
        if values.bytes < MAX_WAITING_BYTES {
            values.bytes += size_of::<Shown>() + shown.site.len() + shown.value.len();
            values.shown.push(shown);
        } else {
            values.left_out += 1;
        }
    });
}

fn with_current<T>(change: impl FnOnce(&mut Observed) -> T) -> Option<T> {
    CURRENT.with_borrow_mut(|it| it.as_mut().map(change))
}
