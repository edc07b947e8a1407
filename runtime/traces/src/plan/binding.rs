//! Finds the members of a record that have some wanted names.
//!
//! A table's header is matched once, and all its rows use the result. JSON learns what each new key matches, in a table of bounded
//! size. Records mostly have the same keys as the one before, so that is tried first.

use super::spellings::{Clash, FirstSpelling, Signature};
use crate::records::fields::{Fields, Key, Parts};
use crate::spelling::{cited, names};
use std::collections::{HashMap, HashSet};
use std::num::NonZeroUsize;

/// A full table is emptied, and learns again.
pub(super) const MAX_LEARNED_NAMES: usize = 4096;
/// A longer name is matched each time.
pub(super) const MAX_LEARNED_BYTES: usize = 256;
const MAX_UNUSED_NAMES: usize = 1000;
const MAX_UNUSED_BYTES: usize = 100;

/// What may differ if no member has the exact name.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Tolerance {
    Nothing,
    Case,
    CaseAndPunctuation,
}

pub(super) struct Wanted {
    name: String,
    tolerance: Tolerance,
    /// The index of the column that a number from 1 stands for. In a table, this wins over a column that has the number as its name.
    position: Option<usize>,
    spelling: FirstSpelling,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
enum Fit {
    #[default]
    None,
    Loose,
    Exact,
}

/// The wanted names that a member's name matches.
#[derive(Default)]
struct Matches {
    wanted: Vec<(usize, Fit)>,
    signature: Signature,
}

/// The best member so far for a wanted name.
#[derive(Clone, Copy, Default)]
struct Slot {
    fit: Fit,
    member: usize,
    /// A later member that fits equally well.
    rival: Option<NonZeroUsize>,
    signature: Signature,
}

struct Learned {
    key: Key,
    matches: Matches,
}

#[derive(Default)]
pub(super) struct Binding {
    wanted: Vec<Wanted>,
    /// One for each wanted name, as of the last record.
    slots: Vec<Slot>,
    /// Whether the slots are those of the present file's header.
    has_header: bool,
    /// Whether a slot may have a rival, or share its member with another.
    is_contested: bool,
    /// Learning does not pay for a single record.
    learns: bool,
    learned: Vec<Learned>,
    /// These and the next hold indexes of `learned`.
    by_key: HashMap<Box<[u8]>, usize, foldhash::fast::RandomState>,
    /// The key that was last seen at each place in an object.
    recent: Vec<usize>,
    /// For each place, its key and the slot that its member has filled. It is empty unless the last two records had the same keys.
    shape: Vec<(Key, Option<usize>)>,
    /// Some names of the present file that match nothing.
    pub(super) unused: HashSet<String, foldhash::fast::RandomState>,
}

impl Wanted {
    pub(super) fn named(name: &str, tolerance: Tolerance) -> Wanted {
        Wanted {
            name: name.to_owned(),
            tolerance,
            position: None,
            spelling: FirstSpelling::default(),
        }
    }

    pub(super) fn named_or_numbered(name: &str, tolerance: Tolerance) -> Wanted {
        Wanted {
            position: position(name),
            ..Wanted::named(name, tolerance)
        }
    }
}

/// The index of the column that a number from 1 stands for.
pub fn position(number: &str) -> Option<usize> {
    if number.starts_with('+') {
        return None;
    }
    number.parse::<usize>().ok()?.checked_sub(1)
}

impl Binding {
    pub(crate) fn new(wanted: Vec<Wanted>, learns: bool) -> Binding {
        Binding {
            slots: vec![Slot::default(); wanted.len()],
            wanted,
            learns,
            ..Binding::default()
        }
    }

    pub(crate) fn start_file(&mut self) {
        let mut wanted = std::mem::take(&mut self.wanted);
        for wanted in &mut wanted {
            wanted.spelling = FirstSpelling::default();
        }
        *self = Binding::new(wanted, self.learns);
    }

    /// Takes the next record. Returns false if it certainly has only wanted names that an earlier one had.
    #[inline(always)]
    pub(super) fn bind(&mut self, fields: &Fields, clash: &Clash) -> bool {
        match fields {
            Fields::Object(parts) if !self.shape.is_empty() && self.bind_shape(*parts) => false,
            _ if self.has_header && fields.has_header() => false,
            _ => self.bind_anew(fields, clash),
        }
    }

    /// Returns false if the object does not have the keys of the last one.
    #[inline(never)]
    fn bind_shape(&mut self, parts: Parts) -> bool {
        let mut member = 0;
        for (key, slot) in &self.shape {
            let Some(next) = parts.skip_key(member, key) else {
                return false;
            };
            if let Some(slot) = slot {
                self.slots[*slot].member = member;
            }
            member = next;
        }
        member == parts.nodes.len()
    }

    #[inline(never)]
    fn bind_anew(&mut self, fields: &Fields, clash: &Clash) -> bool {
        self.shape.clear();
        self.slots.fill(Slot::default());
        self.is_contested = false;
        self.has_header = fields.has_header();
        match fields {
            Fields::Object(parts) if self.learns => self.bind_keys(*parts),
            _ => self.bind_names(fields),
        }
        let mut has_news = false;
        for (wanted, slot) in self.wanted.iter_mut().zip(&self.slots) {
            if slot.fit != Fit::None && !wanted.spelling.agrees(slot.signature) {
                let text = fields.name(slot.member);
                wanted
                    .spelling
                    .note(&text, slot.signature, &wanted.name, clash);
                has_news = true;
            }
        }
        has_news
    }

    #[inline(never)]
    fn bind_names(&mut self, fields: &Fields) {
        for member in fields.indexes() {
            let matches = self.matches(&fields.name(member));
            self.is_contested |= matches.offer(member, &mut self.slots);
        }
        let columns = fields.columns().unwrap_or(0);
        for (wanted, slot) in self.wanted.iter().zip(&mut self.slots) {
            if let Some(member) = wanted.position.filter(|position| *position < columns) {
                *slot = Slot {
                    fit: Fit::Exact,
                    member,
                    ..Slot::default()
                };
            }
        }
    }

    fn bind_keys(&mut self, parts: Parts) {
        let mut has_same_keys = true;
        for (place, member) in parts.indexes().enumerate() {
            let recent = self.recent.get(place).map(|index| &self.learned[*index]);
            self.is_contested |= match recent {
                Some(recent) if parts.skip_key(member, &recent.key).is_some() => {
                    recent.matches.offer(member, &mut self.slots)
                }
                _ => {
                    has_same_keys = false;
                    self.bind_key(parts, member, place)
                }
            };
        }
        if has_same_keys && !self.is_contested {
            for (member, recent) in parts.indexes().zip(&self.recent) {
                let Learned { key, matches } = &self.learned[*recent];
                let slot = matches.wanted.first().map(|(slot, _)| *slot);
                let filled = slot.filter(|slot| self.slots[*slot].member == member);
                self.shape.push((key.clone(), filled));
            }
        }
    }

    /// Returns whether the member is in a contest.
    #[inline(never)]
    fn bind_key(&mut self, parts: Parts, member: usize, place: usize) -> bool {
        let key = parts.written_key(member);
        let index = match self.by_key.get(key) {
            Some(index) => *index,
            None => {
                let matches = self.matches(&Fields::Object(parts).name(member));
                if key.len() > MAX_LEARNED_BYTES {
                    return matches.offer(member, &mut self.slots);
                }
                self.learn(key, matches)
            }
        };
        if self.recent.len() <= place {
            self.recent.resize(place + 1, index);
        }
        self.recent[place] = index;
        self.learned[index].matches.offer(member, &mut self.slots)
    }

    fn learn(&mut self, key: &[u8], matches: Matches) -> usize {
        if self.learned.len() == MAX_LEARNED_NAMES {
            self.learned.clear();
            self.by_key.clear();
            self.recent.clear();
        }
        let index = self.learned.len();
        self.by_key.insert(key.into(), index);
        self.learned.push(Learned {
            key: Key::new(key),
            matches,
        });
        index
    }

    fn matches(&mut self, name: &str) -> Matches {
        // A name that one field has exactly matches no other loosely, unless an option gave it to that field.
        let mut owners = self.wanted.iter().filter(|wanted| wanted.name == name);
        let is_taken = owners.clone().next().is_some();
        let is_own_name = owners.any(|wanted| wanted.tolerance == Tolerance::CaseAndPunctuation);
        let mut matches = Matches::default();
        for (index, wanted) in self.wanted.iter().enumerate() {
            let is_close = match wanted.tolerance {
                Tolerance::Nothing => false,
                Tolerance::Case => !is_taken && name.eq_ignore_ascii_case(&wanted.name),
                Tolerance::CaseAndPunctuation => !is_own_name && names::alike(name, &wanted.name),
            };
            if wanted.name == name {
                matches.wanted.push((index, Fit::Exact));
            } else if is_close {
                matches.wanted.push((index, Fit::Loose));
            }
        }
        if !matches.wanted.is_empty() {
            matches.signature = Signature::of(name);
        } else if self.learns
            && self.unused.len() < MAX_UNUSED_NAMES
            && name.len() <= MAX_UNUSED_BYTES
        {
            self.unused.insert(name.to_owned());
        }
        matches
    }

    /// The member of the last record that has a wanted name.
    #[inline]
    pub(super) fn member(&self, wanted: usize) -> Option<usize> {
        let slot = &self.slots[wanted];
        (slot.fit != Fit::None).then_some(slot.member)
    }

    pub(super) fn is_exact(&self, wanted: usize) -> bool {
        self.slots[wanted].fit == Fit::Exact
    }

    /// Like [`Binding::member`], but fails if two members fit equally well. `label` stands for the wanted name in the error.
    #[inline]
    pub(super) fn only_member(
        &self,
        wanted: usize,
        fields: &Fields,
        label: &str,
    ) -> Result<Option<usize>, String> {
        let slot = &self.slots[wanted];
        let Some(rival) = slot.rival else {
            return Ok(self.member(wanted));
        };
        Err(both_match(fields, [slot.member, rival.get()], label))
    }

    /// Runs `check` if members compete in the last record, and it has not approved them yet.
    #[inline]
    pub(super) fn settle(
        &mut self,
        check: impl FnOnce(&Binding) -> Result<(), String>,
    ) -> Result<(), String> {
        if self.is_contested {
            check(self)?;
            self.is_contested = false;
        }
        Ok(())
    }
}

impl Matches {
    /// Returns whether the member is in a contest.
    #[inline]
    fn offer(&self, member: usize, slots: &mut [Slot]) -> bool {
        let mut is_contested = self.wanted.len() > 1;
        for &(wanted, fit) in &self.wanted {
            let slot = &mut slots[wanted];
            if fit > slot.fit {
                *slot = Slot {
                    fit,
                    member,
                    rival: None,
                    signature: self.signature,
                };
            } else if fit == slot.fit {
                slot.rival = slot.rival.or(NonZeroUsize::new(member));
                is_contested = true;
            }
        }
        is_contested
    }
}

#[cold]
fn both_match(fields: &Fields, pair: [usize; 2], wanted: &str) -> String {
    match pair.map(|index| cited(&fields.name(index))) {
        [first, second] if first == second => format!("{first} occurs twice"),
        [first, second] => format!("both {first} and {second} match `{wanted}`"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn payee() -> Binding {
        let wanted = Wanted::named("payee_name", Tolerance::CaseAndPunctuation);
        Binding::new(vec![wanted], true)
    }

    fn bind(binding: &mut Binding, object: &str) -> Result<Option<usize>, String> {
        let mut nodes = Vec::new();
        let fields = Fields::Object(Parts::of_object(object, &mut nodes)?);
        binding.bind(&fields, &Clash::default());
        binding.only_member(0, &fields, "payee_name")
    }

    #[test]
    fn a_key_is_learned_once_wherever_it_stands() {
        let mut binding = payee();
        for (object, member) in [
            (r#"{"a":1,"payeeName":2}"#, Some(1)),
            (r#"{"payeeName":2}"#, Some(0)),
            (r#"{"a":1}"#, None),
            (r#"{"payeeName":2,"a":1}"#, Some(0)),
        ] {
            assert_eq!(bind(&mut binding, object), Ok(member));
            assert_eq!(binding.learned.len(), 2);
        }
    }

    #[test]
    fn the_same_keys_are_found_after_values_of_any_size() {
        let mut binding = payee();
        for (object, member) in [
            (r#"{"a":[],"payeeName":2,"payee_name":3}"#, Some(2)),
            (r#"{"a":[1],"payeeName":2,"payee_name":3}"#, Some(3)),
            (r#"{"a":[1,2],"payeeName":2,"payee_name":3}"#, Some(4)),
            (r#"{"a":[],"payeeName":2}"#, Some(1)),
            (r#"{"a":[1],"payeeName":2}"#, Some(2)),
            (r#"{"a":[]}"#, None),
            (r#"{"a":[]}"#, None),
            (r#"{"a":[],"payeeName":2}"#, Some(1)),
        ] {
            assert_eq!(bind(&mut binding, object), Ok(member), "{object}");
        }
    }

    #[test]
    fn endless_new_keys_take_bounded_memory() {
        let mut binding = payee();
        for number in 0..3 * MAX_LEARNED_NAMES {
            let padding = "_".repeat(number % 7 / 6 * MAX_LEARNED_BYTES);
            let object = format!(r#"{{"key{number}":1,"payee{padding}Name":2}}"#);
            assert_eq!(bind(&mut binding, &object), Ok(Some(1)));
        }
        assert!(binding.by_key.len().max(binding.learned.len()) <= MAX_LEARNED_NAMES);
        assert!(
            binding
                .by_key
                .keys()
                .all(|key| key.len() <= MAX_LEARNED_BYTES)
        );
        assert!(binding.unused.len() <= MAX_UNUSED_NAMES);
    }
}
