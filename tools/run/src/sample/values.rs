//! What the values of one field have in common. Each is tried with the code that a run uses, under every option that could apply.
//!
//! Only a field's own values settle how it is read. Another field can at most raise a doubt, which leaves this one as text.

use super::numbers::Numbers;
use super::order::Steps;
use super::times::Times;
use pasc_traces::records::members::Raw;
use pasc_traces::spelling::{Spelling, cited};
use std::collections::BTreeSet;
use std::fmt;

/// What other programs write for a missing number.
const NULLS: [&str; 13] = [
    "NA", "N/A", "n/a", "#N/A", "NULL", "null", "None", "NaN", "nan", "-", "--", "?", "\\N",
];
/// A field whose name ends in one of these words holds codes, even if they look like numbers or dates.
const CODES: [&str; 9] = [
    "id", "zip", "phone", "version", "release", "ip", "account", "iban", "sku",
];
/// A field is plain text once its other values outnumber its numbers and dates by this many.
const MAX_EXCESS: u64 = 1000;

/// One way to read the field, for as long as all values agree with it.
pub(super) struct Reading<T> {
    pub(super) spelling: Spelling,
    /// The value of the option that chooses it.
    pub(super) name: &'static str,
    pub(super) found: T,
}

/// A value that a remark cites.
pub(super) struct Example {
    pub(super) text: String,
    line: u64,
}

/// The value that is being added.
#[derive(Clone, Copy)]
pub(super) struct Value<'t> {
    pub(super) raw: Raw<'t>,
    /// Without the spaces around it.
    pub(super) text: &'t str,
    pub(super) line: u64,
}

pub(super) struct Values {
    nulls_given: Vec<String>,
    /// The values that are not missing.
    count: u64,
    bools: u64,
    /// The first JSON string.
    string: Option<Example>,
    has_cells: bool,
    /// Empty cells and strings.
    has_blanks: bool,
    pub(super) nulls: BTreeSet<&'static str>,
    pub(super) numbers: Numbers,
    times: Times,
    /// Whether `--time-unit` names this field.
    has_own_unit: bool,
}

/// The type of a field, and the options that it needs.
#[derive(Default)]
pub(super) struct Verdict {
    pub(super) ty: &'static str,
    pub(super) is_optional: bool,
    pub(super) decimal_mark: Option<&'static str>,
    pub(super) date_order: Option<&'static str>,
    pub(super) date_format: Option<&'static str>,
    pub(super) symbol: Option<&'static str>,
    pub(super) is_percent: bool,
    /// For a field of times.
    pub(super) steps: Option<Steps>,
    pub(super) why_text: Option<WhyText>,
    /// A conclusion that the user should check. It follows the field's name.
    pub(super) remark: Option<String>,
}

/// Why a field that is mostly numbers or dates stays text. Each text completes "because".
pub(super) enum WhyText {
    /// Its name suggests codes.
    Name,
    /// A value looks like a code.
    Code(String),
    /// Probably not what the user wants.
    Obstacle(String),
}

impl Verdict {
    pub(super) fn of_type(ty: &'static str) -> Verdict {
        Verdict {
            ty,
            ..Verdict::default()
        }
    }

    pub(super) fn text(why: WhyText) -> Verdict {
        Verdict {
            why_text: Some(why),
            ..Verdict::of_type("text")
        }
    }

    /// `option` removes the obstacle.
    pub(super) fn blocked(example: &Example, problem: &str, option: Option<&str>) -> Verdict {
        let advice = option.map(|option| {
            format!("; to convert it, delete the project and create it again with {option}")
        });
        let advice = advice.unwrap_or_default();
        Verdict::text(WhyText::Obstacle(format!("{example} {problem}{advice}")))
    }

    /// For a value that is unlike the others, which are `kind`.
    pub(super) fn misfit(example: &Example, kind: &str) -> Verdict {
        let is_word = !example.text.contains(|char: char| char.is_ascii_digit());
        let problem = format!("does not fit its other {kind}");
        let option = "`--null TEXT`, if that value means that there is none";
        Verdict::blocked(example, &problem, is_word.then_some(option))
    }
}

impl Value<'_> {
    /// Keeps this value, unless there is an earlier one.
    pub(super) fn keep(self, first: &mut Option<Example>) {
        first.get_or_insert_with(|| Example {
            text: self.text.to_owned(),
            line: self.line,
        });
    }
}

impl fmt::Display for Example {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        write!(f, "{} in line {}", cited(&self.text), self.line)
    }
}

impl Values {
    pub(super) fn new(field: &str, given: Spelling, has_own_unit: bool, has_cells: bool) -> Values {
        Values {
            nulls_given: given.nulls.clone(),
            count: 0,
            bools: 0,
            string: None,
            has_cells,
            has_blanks: false,
            nulls: BTreeSet::new(),
            numbers: Numbers::new(given.clone()),
            times: Times::new(field, given),
            has_own_unit,
        }
    }

    /// Whether it has seen nothing but empty strings.
    pub(super) fn is_blank(&self) -> bool {
        self.count == 0 && self.nulls.is_empty()
    }

    pub(super) fn has_blanks(&self) -> bool {
        self.has_blanks
    }

    pub(super) fn add(&mut self, value: Value) {
        let text = value.text;
        if text.is_empty() || self.nulls_given.iter().any(|null| null == text) {
            self.has_blanks = true;
        } else if let Some(null) = NULLS.iter().find(|null| **null == text) {
            self.nulls.insert(null);
        } else {
            self.count += 1;
            if text.eq_ignore_ascii_case("true") || text.eq_ignore_ascii_case("false") {
                self.bools += 1;
            }
            self.has_cells |= matches!(value.raw, Raw::Cell { .. });
            if value.raw.is_text() && !self.has_cells {
                value.keep(&mut self.string);
            }
            if self.count < 2 * self.numbers.similar + MAX_EXCESS {
                self.numbers.add(value);
            }
            if self.count < 2 * self.times.similar + MAX_EXCESS {
                self.times.add(value);
            }
        }
    }

    /// `has_decimal_commas` says whether another field of the file has such numbers.
    pub(super) fn verdict(&self, field: &str, has_decimal_commas: bool) -> Verdict {
        if self.count == 0 {
            return Verdict::of_type("text");
        }
        let mut verdict = if self.bools == self.count {
            Verdict::of_type("bool")
        } else {
            self.judge(field, has_decimal_commas)
        };
        verdict.is_optional = verdict.ty != "text" && (self.has_blanks || !self.nulls.is_empty());
        verdict
    }

    fn judge(&self, field: &str, has_decimal_commas: bool) -> Verdict {
        let is_most = |similar: u64| 2 * similar >= self.count;
        let has_times = is_most(self.times.similar);
        let has_numbers = is_most(self.numbers.similar);
        if !has_times && !has_numbers {
            return Verdict::of_type("text");
        }
        if !self.has_own_unit && names_codes(field) && (self.has_cells || self.string.is_some()) {
            return Verdict::text(WhyText::Name);
        }
        if has_times && (self.times.all_fit() || !has_numbers) {
            return self.times.verdict();
        }
        let verdict = self.numbers.verdict(has_decimal_commas);
        match (verdict.ty, &self.string) {
            ("text", _) => verdict,
            _ if self.has_own_unit => Verdict {
                ty: "duration",
                ..verdict
            },
            // A system that puts whole numbers in quotes mostly means them as ids.
            ("int", Some(string)) => Verdict::text(WhyText::Code(format!("{string} is in quotes"))),
            _ => verdict,
        }
    }
}

fn names_codes(field: &str) -> bool {
    let last_word = field.trim_end_matches('_').rsplit('_').next();
    last_word.is_some_and(|word| {
        CODES.contains(&word) || word.ends_with("code") || word.contains("referen")
    })
}
