//! Differences between two texts, line by line, for people.

use pasc_run::snapshots::{difference, sides};

/// Two texts that are compared line by line as they come.
#[derive(Default)]
pub struct Sides(sides::Sides);

impl Sides {
    /// Whether a difference was found.
    pub fn differ(&self) -> bool {
        self.0.differ()
    }

    /// Whether there is no need for further lines.
    pub fn is_full(&self) -> bool {
        self.0.is_full()
    }

    /// A line in which the sides are equal.
    pub fn agree(&mut self, line: String) {
        self.0.agree(line);
    }

    /// A line that was expected, and differs.
    pub fn expect(&mut self, line: String) {
        self.0.expect(line);
    }

    /// A line that came, and differs.
    pub fn get(&mut self, line: String) {
        self.0.get(line);
    }

    /// The difference, if there is one; `same` tells which lines say the same in other words.
    pub fn shown(self, same: impl Fn(&str, &str) -> bool, coloured: bool) -> Option<String> {
        self.0.shown(same, coloured)
    }
}

/// The difference between two texts whose first lines have the number `first`; nothing if they are equal.
pub fn between(expected: &[&str], got: &[&str], first: usize, coloured: bool) -> Option<String> {
    difference::between(expected, got, first, coloured)
}
