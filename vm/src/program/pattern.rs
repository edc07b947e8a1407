//! Regular expressions: which of them are valid, and what they cost.
//!
//! Both follow from the text of a pattern alone, so they are the same on every computer.

use regex_syntax::hir::{Class, Hir, HirKind};

pub const MAX_PATTERN_BYTES: usize = 10_000;
/// A search copies the bounds of all groups at each step.
const MAX_GROUPS: usize = 100;
const MAX_POSITIONS: u64 = 10_000;
/// `\w` has about 800 ranges, and `[a-z]` has one.
const MAX_RANGES: u64 = 250_000;
/// How many positions a step of fuel pays for, at each byte of the text.
const POSITIONS_PER_STEP: u64 = 4;

/// The size of a pattern whose repetitions are written out.
#[derive(Clone, Copy, Default, Debug)]
pub struct Size {
    /// The places at which a search can be. In the worst case, it is at all of them for each byte.
    positions: u64,
    /// The bytes and ranges of characters from which the automaton is built.
    ranges: u64,
}

impl Size {
    fn of(tree: &Hir) -> Size {
        let leaf = |positions: usize, ranges: usize| Size {
            positions: positions as u64,
            ranges: ranges as u64,
        };
        match tree.kind() {
            HirKind::Empty | HirKind::Look(_) => leaf(1, 1),
            HirKind::Literal(literal) => leaf(literal.0.len(), literal.0.len()),
            HirKind::Class(Class::Unicode(class)) => leaf(1, class.ranges().len()),
            HirKind::Class(Class::Bytes(class)) => leaf(1, class.ranges().len()),
            HirKind::Capture(group) => Size::of(&group.sub).plus(leaf(2, 2)),
            HirKind::Repetition(repeated) => {
                let times = u64::from(repeated.max.unwrap_or(repeated.min).max(1));
                let once = Size::of(&repeated.sub).plus(leaf(0, 1));
                Size {
                    positions: once.positions.saturating_mul(times),
                    ranges: once.ranges.saturating_mul(times),
                }
            }
            HirKind::Concat(parts) | HirKind::Alternation(parts) => {
                parts.iter().map(Size::of).fold(Size::default(), Size::plus)
            }
        }
    }

    fn plus(self, other: Size) -> Size {
        Size {
            positions: self.positions.saturating_add(other.positions),
            ranges: self.ranges.saturating_add(other.ranges),
        }
    }

    /// The fuel for searching a text of this length. It includes building the automaton, because a cost must not depend on what
    /// a lane has cached.
    pub(crate) fn steps(self, length: usize) -> u64 {
        self.ranges + self.positions * (length as u64 + 1) / POSITIONS_PER_STEP
    }
}

/// The tree of a pattern and its size, or why the pattern is invalid.
pub fn parse(pattern: &str) -> Result<(Hir, Size), String> {
    if pattern.len() > MAX_PATTERN_BYTES {
        return Err(format!("it is longer than {MAX_PATTERN_BYTES} bytes"));
    }
    let tree = regex_syntax::parse(pattern).map_err(|error| match error {
        regex_syntax::Error::Parse(error) => error.kind().to_string(),
        regex_syntax::Error::Translate(error) => error.kind().to_string(),
        other => other.to_string(),
    })?;
    if tree.properties().explicit_captures_len() > MAX_GROUPS {
        return Err(format!("it has more than {MAX_GROUPS} groups"));
    }
    let size = Size::of(&tree);
    if size.positions > MAX_POSITIONS || size.ranges > MAX_RANGES {
        return Err("it is too large once its repetitions are written out".to_owned());
    }
    Ok((tree, size))
}
