//! What the values of one field have in common. Each is tried with the code that a run uses, under every option that could apply.

use crate::cli::files::{MARKS, ORDERS};
use pasc_traces::foreign::Raw;
use pasc_traces::spelling::numbers::{Mark, Number};
use pasc_traces::spelling::times::{self, DateOrder};
use pasc_traces::spelling::{Spelling, Unreadable};
use std::collections::BTreeSet;

/// What other programs write for a missing number.
const NULLS: [&str; 12] = [
    "NA", "N/A", "n/a", "#N/A", "NULL", "null", "None", "NaN", "nan", "-", "--", "\\N",
];
const SYMBOLS: [&str; 5] = ["$", "€", "£", "¥", "₹"];
/// A field whose name ends in one of these words holds labels, even if they look like numbers.
const LABELS: [&str; 10] = [
    "id", "code", "zip", "postcode", "phone", "version", "ip", "account", "iban", "sku",
];

/// The numeric types, from the narrowest.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Fits {
    int: bool,
    decimal: bool,
    float: bool,
}

/// One way to read the field, for as long as all values agree with it.
struct Reading<T> {
    spelling: Spelling,
    /// The value of the option that chooses it.
    name: &'static str,
    found: T,
}

pub(super) struct Values {
    given: Spelling,
    /// The values that are not missing.
    count: u64,
    bools: u64,
    has_strings: bool,
    has_cells: bool,
    /// Empty cells and strings.
    has_blanks: bool,
    pub(super) nulls: BTreeSet<&'static str>,
    numbers: Vec<Reading<Fits>>,
    /// The first value that needs `--decimal-mark`.
    unclear_number: Option<String>,
    shows_mark: bool,
    symbol: Option<&'static str>,
    times: Vec<Reading<()>>,
    /// The first value that needs `--date-order`, or whose order only its sizes show.
    unclear_date: Option<String>,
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
    pub(super) symbol: Option<&'static str>,
    /// A value that stays text because it has two meanings, and the option that decides.
    pub(super) doubt: Option<(String, &'static str)>,
}

/// What the clear fields of a file show. It settles the others, if it is unanimous.
#[derive(Default)]
pub(super) struct Evidence {
    pub(super) marks: BTreeSet<&'static str>,
    pub(super) orders: BTreeSet<&'static str>,
}

impl Values {
    pub(super) fn new(given: Spelling, has_own_unit: bool) -> Values {
        let marks = MARKS[..2]
            .iter()
            .filter(|(_, mark)| given.decimal_mark.is_none_or(|own| own == *mark));
        let numbers = marks.map(|&(name, mark)| Reading {
            spelling: Spelling {
                decimal_mark: Some(mark),
                ..given.clone()
            },
            name,
            found: Fits {
                int: true,
                decimal: true,
                float: true,
            },
        });
        let orders = ORDERS
            .iter()
            .filter(|(_, order)| given.date_order.is_none_or(|own| own == *order));
        let times = orders.map(|&(name, order)| Reading {
            spelling: Spelling {
                date_order: Some(order),
                ..given.clone()
            },
            name,
            found: (),
        });
        Values {
            numbers: numbers.collect(),
            times: times.collect(),
            given,
            count: 0,
            bools: 0,
            has_strings: false,
            has_cells: false,
            has_blanks: false,
            nulls: BTreeSet::new(),
            unclear_number: None,
            shows_mark: false,
            symbol: None,
            unclear_date: None,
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

    pub(super) fn add(&mut self, raw: Raw, text: &str) {
        let text = text.trim();
        if text.is_empty() || self.given.nulls.iter().any(|null| null == text) {
            self.has_blanks = true;
        } else if let Some(null) = NULLS.iter().find(|null| **null == text) {
            self.nulls.insert(null);
        } else {
            self.count += 1;
            self.bools += u64::from(
                ["true", "false"]
                    .iter()
                    .any(|word| word.eq_ignore_ascii_case(text)),
            );
            self.has_cells |= matches!(raw, Raw::Cell { .. });
            self.has_strings |= raw.is_text() && !self.has_cells;
            self.add_number(raw, text);
            self.add_time(text);
        }
    }

    fn add_number(&mut self, raw: Raw, text: &str) {
        if self.numbers.is_empty() {
            return;
        }
        if self.given.symbol.is_none()
            && let Some(symbol) = SYMBOLS.into_iter().find(|symbol| text.contains(symbol))
        {
            self.symbol = Some(symbol);
            let spellings = self.numbers.iter_mut().map(|reading| &mut reading.spelling);
            spellings
                .chain([&mut self.given])
                .for_each(|spelling| spelling.symbol = Some(symbol.to_owned()));
        }
        let parse = |spelling: &Spelling| {
            if raw.is_text() {
                Number::parse(text, spelling, raw.trusts_point(false))
            } else {
                Number::plain(text)
            }
        };
        match parse(&self.given) {
            Ok(number) => self.shows_mark |= raw.is_text() && number.mark.is_some(),
            Err(_) => _ = self.unclear_number.get_or_insert_with(|| text.to_owned()),
        }
        self.numbers.retain_mut(|reading| {
            let Some(number) = parse(&reading.spelling)
                .ok()
                .filter(|number| !is_label(text, number))
            else {
                return false;
            };
            let Fits {
                int,
                decimal,
                float,
            } = &mut reading.found;
            *int &= number.is_written_whole() && number.int().is_ok();
            *decimal &= number.decimal().is_ok();
            *float &= !number.is_written_whole() && number.float().is_ok()
                || number.int().is_ok_and(|int| int.unsigned_abs() < 1 << 53);
            *int || *decimal || *float
        });
    }

    fn add_time(&mut self, text: &str) {
        if self.times.is_empty() {
            return;
        }
        match times::time(text, &self.given) {
            Ok(time) if time.order.is_none() => return,
            Ok(_) | Err(Unreadable::AmbiguousDate) => {
                _ = self.unclear_date.get_or_insert_with(|| text.to_owned())
            }
            Err(_) => return self.times.clear(),
        }
        // Where dates have dots or the month's name, the day comes first. With short parts, `1.2.30` is more likely a version.
        let has_dots = text.bytes().take(3).any(|byte| byte == b'.');
        let is_day_first = has_dots || text.bytes().take(4).any(|byte| byte.is_ascii_alphabetic());
        let is_version = has_dots && text.len() < "31.01.30".len();
        self.times.retain(|reading| {
            !is_version
                && (!is_day_first || reading.spelling.date_order == Some(DateOrder::Dmy))
                && times::time(text, &reading.spelling).is_ok()
        });
    }

    /// `name` is that of the field.
    pub(super) fn verdict(&self, name: &str, evidence: &Evidence) -> Verdict {
        let mut verdict = Verdict {
            ty: "text",
            ..Verdict::default()
        };
        if self.count == 0 {
            return verdict;
        } else if self.bools == self.count {
            verdict.ty = "bool";
        } else if !self.times.is_empty() {
            match (&self.unclear_date, choose(&self.times, &evidence.orders)) {
                (None, _) => verdict.ty = "duration",
                (Some(_), Some(reading)) => {
                    verdict.ty = "duration";
                    verdict.date_order = Some(reading.name);
                }
                (Some(date), None) => {
                    verdict.doubt = Some((date.clone(), "`--date-order dmy`, `mdy` or `ymd`"))
                }
            }
        } else if !self.numbers.is_empty() {
            self.judge_numbers(name, evidence, &mut verdict);
        }
        verdict.is_optional = verdict.ty != "text" && (self.has_blanks || !self.nulls.is_empty());
        verdict
    }

    fn judge_numbers(&self, name: &str, evidence: &Evidence, verdict: &mut Verdict) {
        let reading = match (&self.unclear_number, choose(&self.numbers, &evidence.marks)) {
            (None, _) => &self.numbers[0],
            (Some(_), Some(reading)) => reading,
            (Some(number), None) => {
                return verdict.doubt = Some((number.clone(), "`--decimal-mark point` or `comma`"));
            }
        };
        let is_label = name
            .trim_end_matches('_')
            .rsplit('_')
            .next()
            .is_some_and(|word| LABELS.contains(&word) || word.contains("referen"));
        verdict.ty = match reading.found {
            _ if self.has_own_unit => "duration",
            _ if is_label && (self.has_cells || self.has_strings) => return,
            // A system that puts whole numbers in quotes mostly means them as ids.
            Fits { int: true, .. } if self.has_strings && self.symbol.is_none() => return,
            Fits { int: true, .. } if self.symbol.is_none() || !reading.found.decimal => "int",
            Fits { decimal: true, .. } => "Decimal",
            _ => "float",
        };
        verdict.symbol = self.symbol;
        verdict.decimal_mark = (self.given.decimal_mark.is_none()
            && (self.shows_mark || self.unclear_number.is_some()))
        .then_some(reading.name);
    }

    /// Whether a run needs `--decimal-mark` for this field, or may need it for the next file of this kind.
    pub(super) fn needs_mark(&self) -> bool {
        self.unclear_number.is_some()
            || self
                .numbers
                .iter()
                .all(|reading| reading.spelling.decimal_mark == Some(Mark::Comma))
    }
}

/// The only reading that is left, or else the one that the rest of the file agrees on.
fn choose<'r, T>(readings: &'r [Reading<T>], shown: &BTreeSet<&str>) -> Option<&'r Reading<T>> {
    readings
        .iter()
        .find(|reading| readings.len() == 1 || shown.len() == 1 && shown.contains(reading.name))
}

/// Whether reading a text as a number would drop something, as from `007`, `+4930123456`, `555 123 456` or `12e45`.
fn is_label(text: &str, number: &Number) -> bool {
    let is_padded = matches!(text.as_bytes(), [b'0', b'0'..=b'9', ..]);
    let is_phone =
        text.len() > 7 && (text.starts_with('+') || text.contains(' ') && number.has_groups());
    let is_hexadecimal =
        text.contains(['e', 'E']) && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    let is_address = text.matches('.').count() == 3 && !text.contains(',');
    (is_padded || is_phone) && number.mark.is_none() || is_hexadecimal || is_address
}
