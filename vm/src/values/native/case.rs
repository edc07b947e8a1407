//! Upper and lower case for all letters, by the tables of Unicode 16.0.
//!
//! Programs store such texts as keys, and the members of a service must agree on them, so the tables never change.

use super::{Words, read, string};
use crate::base::error::Stop;
use crate::memory::{Memory, Role};
use crate::values::bytes;
use regex_syntax::hir::{Class, ClassUnicode, HirKind};
use unicode_case_mapping::{UNICODE_VERSION, to_lowercase, to_uppercase};

const _: () = assert!(matches!(UNICODE_VERSION, (16, 0, 0)));

/// What it costs to build the two classes that decide the form of a sigma.
const STEPS_FOR_SIGMA: u64 = 1_000;

fn charged_text<R: Role>(memory: &mut Memory<'_, R>, text: u64) -> Result<String, Stop> {
    let text = read(memory, text)?;
    memory.charge(text.len() as u64)?;
    Ok(String::from_utf8_lossy(&text).into_owned())
}

/// The table has only zeros for a letter that stays as it is.
fn push_mapped(letter: char, mapped: &[u32], out: &mut String) {
    if mapped[0] == 0 {
        return out.push(letter);
    }
    let points = mapped.iter().take_while(|point| **point != 0);
    out.extend(points.filter_map(|point| char::from_u32(*point)));
}

pub(super) fn unicode_upper<R: Role>(
    memory: &mut Memory<'_, R>,
    words: Words,
) -> Result<u64, Stop> {
    if let (ascii, true) = string::with_case::<b'a'>(memory, words[0])? {
        return Ok(ascii);
    }
    any_upper(memory, words)
}

#[inline(never)]
fn any_upper<R: Role>(memory: &mut Memory<'_, R>, words: Words) -> Result<u64, Stop> {
    let text = charged_text(memory, words[0])?;
    let mut upper = String::with_capacity(text.len());
    for letter in text.chars() {
        if letter.is_ascii() {
            upper.push(letter.to_ascii_uppercase());
        } else {
            push_mapped(letter, &to_uppercase(letter), &mut upper);
        }
    }
    bytes::new(memory, upper.as_bytes())
}

pub(super) fn unicode_lower<R: Role>(
    memory: &mut Memory<'_, R>,
    words: Words,
) -> Result<u64, Stop> {
    if let (ascii, true) = string::with_case::<b'A'>(memory, words[0])? {
        return Ok(ascii);
    }
    any_lower(memory, words)
}

#[inline(never)]
fn any_lower<R: Role>(memory: &mut Memory<'_, R>, words: Words) -> Result<u64, Stop> {
    let text = charged_text(memory, words[0])?;
    let mut word_ends = None;
    if text.contains('Σ') {
        memory.charge(STEPS_FOR_SIGMA)?;
        word_ends = WordEnds::new();
    }
    let mut lower = String::with_capacity(text.len());
    for (at, letter) in text.char_indices() {
        match &word_ends {
            _ if letter.is_ascii() => lower.push(letter.to_ascii_lowercase()),
            Some(ends) if letter == 'Σ' && ends.is_final(&text, at) => lower.push('ς'),
            _ => push_mapped(letter, &to_lowercase(letter), &mut lower),
        }
    }
    bytes::new(memory, lower.as_bytes())
}

/// Unicode's condition `Final_Sigma`: a Greek sigma has another lower case at the end of a word.
struct WordEnds {
    cased: ClassUnicode,
    ignorable: ClassUnicode,
}

impl WordEnds {
    fn new() -> Option<WordEnds> {
        let class = |name: &str| match regex_syntax::parse(name).ok()?.into_kind() {
            HirKind::Class(Class::Unicode(class)) => Some(class),
            _ => None,
        };
        Some(WordEnds {
            cased: class(r"\p{Cased}")?,
            ignorable: class(r"\p{Case_Ignorable}")?,
        })
    }

    fn is_final(&self, text: &str, at: usize) -> bool {
        self.meets_letter(text[..at].chars().rev())
            && !self.meets_letter(text[at..].chars().skip(1))
    }

    fn meets_letter(&self, mut characters: impl Iterator<Item = char>) -> bool {
        let next = characters.find(|it| !contains(&self.ignorable, *it));
        next.is_some_and(|it| contains(&self.cased, it))
    }
}

fn contains(class: &ClassUnicode, character: char) -> bool {
    let ranges = class.ranges();
    let at = ranges.partition_point(|range| range.end() < character);
    ranges
        .get(at)
        .is_some_and(|range| range.start() <= character)
}
