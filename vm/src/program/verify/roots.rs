//! Which writes can free what a register refers to.
//!
//! In: the offsets and containers through which the code reached a value. Out: whether a write to another such place can
//! affect it. All elements of a container count as one, and fields are told apart as long as all ways to an instruction
//! agree on them.

use crate::program::abi::{HELD_SLOTS, TRACKED_DEPTH};

/// The last bit that stands for variables; all later variables of a region share it.
const LAST_VARIABLE: usize = 61;

/// Words of a variable, or of an element of one of its containers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Path {
    variable: u16,
    /// The offsets of the containers that lead there, each in the element of the one before.
    steps: [u16; TRACKED_DEPTH],
    depth: u8,
    offset: u16,
    width: u16,
}

impl Path {
    fn steps(&self) -> &[u16] {
        &self.steps[..usize::from(self.depth)]
    }

    fn covers(&self, offset: u16) -> bool {
        offset >= self.offset && offset - self.offset < self.width
    }

    /// Whether the other words lie in a container that these words refer to.
    fn leads_to(&self, other: &Path) -> bool {
        let rest = other.steps().strip_prefix(self.steps());
        let next = rest.and_then(<[u16]>::first);
        self.variable == other.variable && next.is_some_and(|next| self.covers(*next))
    }

    fn shares_words(&self, other: &Path) -> bool {
        (self.variable, self.steps()) == (other.variable, other.steps())
            && (self.covers(other.offset) || other.covers(self.offset))
    }
}

/// Where a value is in its variables.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Way {
    /// At an address, or in the word that holds a reference.
    At(Path),
    Anywhere,
    /// Its words may be a copy, whose references do not change when the originals do.
    Shared,
}

/// The variables that a value depends on.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Roots {
    /// A bit for each of a region's first variables. The others share one, which can only make the verifier stricter.
    variables: u64,
    /// A bit for each slot of the `detach` instructions whose results the value may refer to.
    held: u32,
    way: Way,
}

impl Roots {
    pub(super) const NONE: Roots = Roots::bits(0);
    /// The values that a function was given.
    pub(super) const GIVEN: Roots = Roots::bits(1 << 62);
    /// Something that an attempt wrote, which is gone once the attempt is undone.
    pub(super) const ATTEMPTED: Roots = Roots::bits(1 << 63);

    const fn bits(variables: u64) -> Roots {
        Roots {
            variables,
            held: 0,
            way: Way::Anywhere,
        }
    }

    /// The whole of the region's variable number `index`.
    pub(super) fn of(index: usize) -> Roots {
        let path = |variable| Path {
            variable,
            steps: [0; TRACKED_DEPTH],
            depth: 0,
            offset: 0,
            width: u16::MAX,
        };
        Roots {
            way: u16::try_from(index).map_or(Way::Anywhere, |index| Way::At(path(index))),
            ..Roots::bits(1 << index.min(LAST_VARIABLE))
        }
    }

    /// What a `detach` with this slot gives.
    pub(super) fn held(slot: u8) -> Roots {
        Roots {
            variables: 0,
            held: 1 << (slot % HELD_SLOTS),
            way: Way::Shared,
        }
    }

    pub(super) fn is_held(self) -> bool {
        self.held != 0
    }

    pub(super) fn is_shared(self) -> bool {
        self.way == Way::Shared
    }

    /// The roots of a value that may be either one.
    pub(super) fn with(self, other: Roots) -> Roots {
        let way = match (self.way, other.way) {
            (_, way) if self == Roots::NONE => way,
            (way, same) if way == same || other == Roots::NONE => way,
            (Way::Shared, _) | (_, Way::Shared) => Way::Shared,
            _ => Way::Anywhere,
        };
        Roots {
            variables: self.variables | other.variables,
            held: self.held | other.held,
            way,
        }
    }

    /// The roots of new words into which such a reference was stored.
    pub(super) fn shared(self) -> Roots {
        let way = Way::Shared;
        match self {
            Roots::NONE => self,
            _ => Roots { way, ..self },
        }
    }

    /// The roots after a place has adopted a value, which may be this one.
    pub(super) fn after_adoption(self, value: Roots, place: Roots) -> Roots {
        match self.held & value.held {
            0 => self,
            _ => self.with(place),
        }
    }

    fn along(self, go: impl FnOnce(Path) -> Option<Path>) -> Roots {
        let Way::At(path) = self.way else {
            return self;
        };
        let way = go(path).map_or(Way::Anywhere, Way::At);
        Roots { way, ..self }
    }

    /// So many words further on.
    pub(super) fn plus(self, words: u32) -> Roots {
        self.along(|path| {
            let offset = path.offset.checked_add(u16::try_from(words).ok()?)?;
            Some(Path { offset, ..path })
        })
    }

    /// At the start of an element of the container that is here.
    pub(super) fn inside(self) -> Roots {
        self.along(|mut path| {
            *path.steps.get_mut(usize::from(path.depth))? = path.offset;
            (path.depth, path.offset) = (path.depth + 1, 0);
            Some(path)
        })
    }

    /// The value of so many words that starts here.
    pub(super) fn spanning(self, words: u32) -> Roots {
        self.along(|path| {
            let width = u16::try_from(words).ok()?;
            Some(Path { width, ..path })
        })
    }

    /// Whether both have a variable in common, and `test` holds of their paths if those are known.
    fn may(self, other: Roots, test: impl FnOnce(&Path, &Path) -> bool) -> bool {
        match (self.way, other.way) {
            (Way::At(own), Way::At(other)) => test(&own, &other),
            _ => self.variables & other.variables != 0,
        }
    }

    /// Whether two values may have a part in common.
    pub(super) fn meets(self, other: Roots) -> bool {
        self.may(other, |own, other| {
            own.shares_words(other) || own.leads_to(other) || other.leads_to(own)
        })
    }

    /// Whether a write to this value may free the memory at an address.
    pub(super) fn frees_address(self, address: Roots) -> bool {
        self.may(address, Path::leads_to)
    }

    /// Whether a write to this value may free a string or container.
    pub(super) fn frees_reference(self, reference: Roots) -> bool {
        self.may(reference.spanning(1), |own, word| {
            own.leads_to(word) || own.shares_words(word)
        })
    }
}
