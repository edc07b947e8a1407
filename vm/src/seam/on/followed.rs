//! A run that is followed: the points that it passes and how much memory it touches, but not what could be
//! changed there. A profile needs no more, and this costs a hundredth of a recording.

use std::cell::RefCell;

/// A point that was passed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Followed {
    /// The name of the site.
    pub site: &'static str,
    /// The lane and position of the instruction that comes next, if one does.
    pub position: Option<(u8, u32)>,
    /// The words touched before the next point.
    pub words: u64,
}

thread_local! {
    static POINTS: RefCell<Vec<Followed>> = const { RefCell::new(Vec::new()) };
}

pub(super) fn point(site: &'static str, position: Option<(u8, u32)>) {
    let words = 0;
    POINTS.with_borrow_mut(|points| {
        points.push(Followed {
            site,
            position,
            words,
        });
    });
}

pub(super) fn touch(bytes: usize) {
    POINTS.with_borrow_mut(|points| {
        if let Some(last) = points.last_mut() {
            last.words += bytes.div_ceil(8) as u64;
        }
    });
}

pub(super) fn take() -> Vec<Followed> {
    POINTS.take()
}
