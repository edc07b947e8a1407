//! Names, numbers and times as other systems spell them.
//!
//! A text with one meaning is read. A text with two is refused, and the error names the option that decides.

pub(crate) mod dates;
pub mod formats;
pub mod names;
pub mod numbers;
pub mod short;
pub mod times;
mod zone_data;
pub mod zones;

use crate::phrase;
use crate::phrase::{Phrase, option, setting};
use formats::DateFormat;
use numbers::Mark;
use times::DateOrder;
use zones::{ClockChange, Zone};

/// What the options say about the values of one field.
#[derive(Clone, Default, Debug)]
pub struct Spelling {
    pub decimal_mark: Option<Mark>,
    /// The currencies or units that may stand beside a number, with the longest first.
    pub symbols: Vec<String>,
    /// Whether `19%` is 0.19.
    pub is_percent: bool,
    pub date_order: Option<DateOrder>,
    pub date_format: Option<DateFormat>,
    /// The unit of a bare number that stands for a time.
    pub unit_nanos: Option<i64>,
    /// The offset of a time that names none. Without it, such a time of day is refused.
    pub utc_offset_seconds: Option<i32>,
    /// Takes the place of that offset.
    pub zone: Option<Zone>,
    pub clock_change: Option<ClockChange>,
    /// Texts that stand for a missing value.
    pub nulls: Vec<String>,
    /// Whether a file may lack the key.
    pub is_rare: bool,
}

/// One option for a [`Spelling`].
#[derive(Clone, Debug)]
pub enum Setting {
    DecimalMark(Mark),
    Symbol(String),
    Percent,
    Rare,
    DateOrder(DateOrder),
    DateFormat(DateFormat),
    UnitNanos(i64),
    UtcOffsetSeconds(i32),
    Zone(Zone),
    ClockChange(ClockChange),
    Null(String),
}

impl Spelling {
    /// The spelling of a field in a file. A setting for that field wins over one for all fields.
    pub fn of_field(
        settings: &[(Option<String>, Setting)],
        is_field: impl Fn(&str) -> bool,
    ) -> Spelling {
        let mut spelling = Spelling {
            utc_offset_seconds: Some(0),
            ..Spelling::default()
        };
        let general = settings.iter().filter(|(field, _)| field.is_none());
        let own = settings
            .iter()
            .filter(|(field, _)| field.as_deref().is_some_and(&is_field));
        let has_own_symbol = own.clone().any(|(_, it)| matches!(it, Setting::Symbol(_)));
        for (field, setting) in general.chain(own).cloned() {
            match setting {
                Setting::DecimalMark(mark) => spelling.decimal_mark = Some(mark),
                Setting::Symbol(_) if field.is_none() && has_own_symbol => {}
                Setting::Symbol(symbol) => spelling.add_symbol(symbol),
                Setting::Percent => spelling.is_percent = true,
                Setting::Rare => spelling.is_rare = true,
                Setting::DateOrder(order) => spelling.date_order = Some(order),
                Setting::DateFormat(format) => spelling.date_format = Some(format),
                Setting::UnitNanos(unit) => spelling.unit_nanos = Some(unit),
                Setting::UtcOffsetSeconds(offset) => {
                    spelling.utc_offset_seconds = Some(offset);
                    spelling.zone = None;
                }
                Setting::Zone(zone) => spelling.zone = Some(zone),
                Setting::ClockChange(choice) => spelling.clock_change = Some(choice),
                Setting::Null(text) => spelling.nulls.push(text),
            }
        }
        spelling
    }

    pub fn add_symbol(&mut self, symbol: String) {
        let place = self
            .symbols
            .partition_point(|other| other.len() > symbol.len());
        self.symbols.insert(place, symbol);
    }
}

/// Why a text is not read.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Unreadable {
    NotNumber,
    AmbiguousNumber,
    NoPercentSign,
    /// The number contradicts `--decimal-mark`.
    OtherMark,
    /// The number contradicts an earlier one of its field.
    MixedMarks,
    NotWhole,
    TooLarge,
    TooPrecise,
    NotBool,
    NotTime,
    NotDate,
    TimeInDate,
    AmbiguousDate,
    MixedOrders,
    NoUnit,
    NoZone,
    NamedZone,
    /// The text has the shape of `--date-format`, but does not follow it.
    OtherFormat,
    TimeRange,
    SkippedTime,
    RepeatedTime,
}

impl Unreadable {
    /// What to say after the value.
    pub fn problem(self) -> &'static str {
        match self {
            Unreadable::NotNumber => "is not a number",
            Unreadable::AmbiguousNumber => {
                "is ambiguous: its separator could mark decimals or thousands"
            }
            Unreadable::NoPercentSign => {
                "is ambiguous without a `%`: it could be a percentage or a fraction"
            }
            Unreadable::OtherMark => "does not fit the given decimal mark",
            Unreadable::MixedMarks => {
                "has a different decimal mark from earlier values of this field"
            }
            Unreadable::NotWhole => "is not a whole number",
            Unreadable::TooLarge => "is too large for the field's type",
            Unreadable::TooPrecise => "has more digits than the field's type can hold",
            Unreadable::NotBool => "is not `true`, `false`, `yes`, `no`, `1` or `0`",
            Unreadable::NotTime => "is not a valid time or duration",
            Unreadable::NotDate => "is not a valid date such as `2030-01-31`",
            Unreadable::TimeInDate => "has a time of day, which a `Date` cannot hold",
            Unreadable::AmbiguousDate => {
                "is ambiguous: the order of day, month and year is unclear"
            }
            Unreadable::MixedOrders => {
                "has day and month in a different order from earlier values of this field"
            }
            Unreadable::NamedZone => {
                "has the name of a zone instead of an offset, and such names are ambiguous"
            }
            Unreadable::OtherFormat => "does not fit the given date format",
            Unreadable::TimeRange => "is a range of times",
            Unreadable::SkippedTime => "does not exist in the given zone, whose clocks skip it",
            Unreadable::RepeatedTime => {
                "is ambiguous: the clocks of the given zone go back, and show it twice"
            }
            Unreadable::NoUnit => "has no unit, so it cannot be read as a time or duration",
            Unreadable::NoZone => "has no zone; add `Z` for UTC, or an offset such as `+02:00`",
        }
    }

    /// What the person who runs the file can do about this text. No advice may lose a number, its sign or its scale.
    pub(crate) fn advice(self, text: &str) -> Option<Phrase> {
        let has_digits = text.contains(|char: char| char.is_ascii_digit());
        Some(match self {
            Unreadable::NotNumber | Unreadable::NotBool if !has_digits => {
                phrase!("if it means that there is no value, add {}", setting("null", "TEXT"))
            }
            Unreadable::NotNumber if text.contains('%') => {
                phrase!("{} reads `19%` as 0.19", setting("percent", "FIELD"))
            }
            Unreadable::NotNumber => match numbers::unit_of(text) {
                Some(unit) if numbers::is_side(unit) => {
                    "if it has a mark of debit or credit, declare the field as `text`, and let the handler choose the sign".into()
                }
                Some(unit) => phrase!(
                    "{} allows that currency or unit, and converts nothing; a field can have several",
                    setting("symbol", format!("FIELD={unit}"))
                ),
                None => phrase!(
                    "{} gives a field its currency or unit",
                    setting("symbol", "FIELD=TEXT")
                ),
            },
            Unreadable::AmbiguousNumber => {
                phrase!(
                    "choose with {} or {}",
                    setting("decimal-mark", "point"),
                    setting("decimal-mark", "comma")
                )
            }
            Unreadable::MixedMarks => {
                phrase!(
                    "choose with {} or {}, or add {} if both are right",
                    setting("decimal-mark", "point"),
                    setting("decimal-mark", "comma"),
                    setting("decimal-mark", "either")
                )
            }
            Unreadable::OtherMark => phrase!(
                "{} sets the mark for one field",
                setting("decimal-mark", "FIELD=MARK")
            ),
            Unreadable::NotWhole => "declare the field as `Decimal` or `float`".into(),
            Unreadable::TooLarge | Unreadable::TooPrecise => "a `text` keeps every digit".into(),
            Unreadable::NotTime => {
                phrase!(
                    "check {}, or give the format, as in {}",
                    option("date-order"),
                    setting("date-format", "%Y%m%d %H%M")
                )
            }
            Unreadable::NotDate => {
                phrase!(
                    "check {}, or give the format, as in {}",
                    option("date-order"),
                    setting("date-format", "%Y%m%d")
                )
            }
            Unreadable::TimeInDate => {
                phrase!(
                    "declare the field as `duration`, or drop the time by giving the format, as in {}",
                    setting("date-format", "%F %T")
                )
            }
            Unreadable::AmbiguousDate | Unreadable::MixedOrders => {
                phrase!(
                    "choose with {}, `mdy` or `ymd`",
                    setting("date-order", "dmy")
                )
            }
            Unreadable::NoUnit => {
                phrase!(
                    "choose with {}, `ms`, `us` or `ns`, or give a date's format, as in {}",
                    setting("time-unit", "s"),
                    setting("date-format", "%Y%m%d")
                )
            }
            Unreadable::NamedZone => {
                phrase!(
                    "give the format with that name, and its offset, as in {} with {}",
                    setting("date-format", "%F %T EST"),
                    setting("utc-offset", "-05:00")
                )
            }
            Unreadable::OtherFormat => {
                phrase!(
                    "check {}; {} sets the format for one field",
                    option("date-format"),
                    setting("date-format", "FIELD=FORMAT")
                )
            }
            Unreadable::TimeRange => "declare the field as `text`".into(),
            Unreadable::SkippedTime => {
                phrase!(
                    "choose with {} or {}",
                    setting("clock-change", "earlier"),
                    setting("clock-change", "later")
                )
            }
            Unreadable::RepeatedTime => {
                phrase!(
                    "choose with {} or {}; neither tells the two passes of that hour apart, so a file with both needs offsets",
                    setting("clock-change", "earlier"),
                    setting("clock-change", "later")
                )
            }
            Unreadable::NoZone | Unreadable::NoPercentSign | Unreadable::NotBool => return None,
        })
    }
}

pub(crate) fn boolean(text: &str) -> Result<bool, Unreadable> {
    let is_among = |words: [&str; 5]| words.iter().any(|word| word.eq_ignore_ascii_case(text));
    if is_among(["true", "1", "yes", "t", "y"]) {
        Ok(true)
    } else if is_among(["false", "0", "no", "f", "n"]) {
        Ok(false)
    } else {
        Err(Unreadable::NotBool)
    }
}

/// The start of a text from a file, in backticks, and without characters that a terminal would act on.
pub fn cited(text: &str) -> String {
    const MAX_CHARS: usize = 60;
    let mut shown = String::from("`");
    for char in text.chars().take(MAX_CHARS) {
        match char {
            '"' | '\'' | '\\' => shown.push(char),
            _ => shown.extend(char.escape_debug()),
        }
    }
    shown.extend(text.chars().nth(MAX_CHARS).map(|_| '…'));
    shown + "`"
}

/// The start of a text from a file, as the value of a setting.
pub fn brief_start(text: &str) -> String {
    const MAX_CHARS: usize = 100;
    let printable = text
        .chars()
        .take_while(|char| *char == '\t' || !char.is_control());
    printable.take(MAX_CHARS).collect()
}
