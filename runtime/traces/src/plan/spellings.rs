//! Notices when loose matching gives one name to two things.
//!
//! `payeeName` and `Payee Name` differ only in case and in the separators between their words. `A+` and `A-` differ in more, and so do
//! `pm1_0` and `pm10`. A file that has both probably means different things by them.

use crate::doubt::{Cause, Doubt, Place};
use crate::phrase;
use crate::phrase::setting;
use crate::spelling::cited;
use std::cell::RefCell;
use std::hash::{BuildHasher, Hasher};

/// A hash of what counts in a spelling.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(super) struct Signature(u64);

impl Signature {
    pub(super) fn of(name: &str) -> Signature {
        let mut hasher = foldhash::quality::FixedState::default().build_hasher();
        let mut push = |char: char| hasher.write_u32(char.into());
        let mut before = None;
        let mut gap_start = 0;
        for (at, char) in name
            .char_indices()
            .filter(|(_, char)| char.is_alphanumeric())
        {
            signs(before, &name[gap_start..at], Some(char)).for_each(&mut push);
            char.to_lowercase().for_each(&mut push);
            before = Some(char);
            gap_start = at + char.len_utf8();
        }
        signs(before, &name[gap_start..], None).for_each(push);
        Signature(hasher.finish())
    }
}

/// The characters that count in a gap between letters or digits, or at an end of the name.
fn signs(before: Option<char>, gap: &str, after: Option<char>) -> impl Iterator<Item = char> {
    let precedes_digit = after.is_some_and(char::is_numeric);
    let is_in_number = precedes_digit && before.is_some_and(char::is_numeric);
    let is_between_words = before.is_some() && after.is_some();
    let has_minus = precedes_digit && (gap.ends_with(" -") || gap.ends_with("_-"));
    gap.chars().filter(move |char| match char {
        _ if is_in_number => true,
        '-' if has_minus => true,
        '-' | '–' | '—' | '.' | ',' | ':' | '/' | '\'' | '’' => !is_between_words,
        '_' | '\u{feff}' => false,
        other => !other.is_whitespace(),
    })
}

/// How the present file has first spelt a name.
#[derive(Default)]
pub(super) struct FirstSpelling {
    signature: Option<Signature>,
    text: String,
}

impl FirstSpelling {
    #[inline]
    pub(super) fn agrees(&self, signature: Signature) -> bool {
        self.signature == Some(signature)
    }

    /// Notes that `text` was read as `name`.
    pub(super) fn note(&mut self, text: &str, signature: Signature, name: &str, clash: &Clash) {
        if self.signature.is_none() {
            self.signature = Some(signature);
            text.clone_into(&mut self.text);
        } else if !self.agrees(signature) {
            clash.0.borrow_mut().get_or_insert_with(|| {
                let first = cited(&self.text);
                format!("both {first} and {} were read as `{name}`", cited(text))
            });
        }
    }
}

/// The first two spellings of the present file that may have been confused.
#[derive(Default)]
pub struct Clash(RefCell<Option<String>>);

impl Clash {
    pub(super) fn take_doubt(&self, file: &str) -> Option<Doubt> {
        let problem = self.0.take()?;
        let advice = phrase!(
            "if they mean different things, read such a value as `text`, or name the exact key with {}",
            setting("column", "FIELD=COLUMN")
        );
        Some(Doubt::at(Cause::AmbiguousName, Place::file(file), problem).with_advice(advice))
    }
}

#[cfg(test)]
mod tests {
    use super::Signature;

    #[test]
    fn only_case_and_the_separators_between_words_do_not_count() {
        let is_same = |[left, right]: [&str; 2]| Signature::of(left) == Signature::of(right);
        for pair in [
            ["payeeName", "Payee Name"],
            ["PAYEE_NAME", "_payee-name"],
            ["order.placed", "Order - Placed"],
            ["line_2", "Line-2"],
            ["Größe", "GRÖßE"],
        ] {
            assert!(is_same(pair), "{pair:?}");
        }
        for pair in [
            ["A+", "A-"],
            ["A", "A-"],
            ["C", "C#"],
            ["pm1_0", "pm10"],
            ["UTC+5", "UTC-5"],
            ["zone -5", "zone 5"],
            ["-x", "x"],
        ] {
            assert!(!is_same(pair), "{pair:?}");
        }
    }
}
