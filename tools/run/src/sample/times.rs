//! Finds out whether a field holds dates or times, and in which order their parts come.

use super::order::Steps;
use super::values::{Example, Reading, Value, Verdict};
use pasc_job::describe::options::values::ORDERS;
use pasc_traces::spelling::formats::DateFormat;
use pasc_traces::spelling::times::{self, DateOrder};
use pasc_traces::spelling::{Spelling, Unreadable};

/// Parts of names, in several languages.
const DATE_WORDS: [&str; 13] = [
    "date", "datum", "dato", "data", "day", "tag", "dag", "time", "fecha", "valuta", "buchung",
    "posted", "ri_qi",
];
const COMPACT_FORMAT: &str = "%Y%m%d";
const ORDER_OPTION: &str = "`--date-order dmy`, `mdy` or `ymd`";

pub(super) struct Times {
    given: Spelling,
    readings: Vec<Reading<Steps>>,
    is_named_as_date: bool,
    is_unnamed: bool,
    /// The values that look like a time in some spelling.
    pub(super) similar: u64,
    /// The value that has ruled out the last reading.
    misfit: Option<Example>,
    /// The first value that needs `--date-order`, or whose order only its sizes show.
    unclear: Option<Example>,
    /// The first value such as `11-15-22` or `10.11.12`, which could also be a code or a version.
    short: Option<Example>,
    range: Option<Example>,
    has_clock: bool,
    format: Option<&'static str>,
}

impl Times {
    pub(super) fn new(field: &str, given: Spelling) -> Times {
        let orders = ORDERS
            .iter()
            .filter(|(_, order)| given.date_order.is_none_or(|own| own == *order));
        let readings = orders.map(|&(name, order)| Reading {
            spelling: Spelling {
                date_order: Some(order),
                ..given.clone()
            },
            name,
            found: Steps::default(),
        });
        Times {
            readings: readings.collect(),
            given,
            is_named_as_date: DATE_WORDS.iter().any(|word| field.contains(word)),
            is_unnamed: field.starts_with("column_"),
            similar: 0,
            misfit: None,
            unclear: None,
            short: None,
            range: None,
            has_clock: false,
            format: None,
        }
    }

    pub(super) fn all_fit(&self) -> bool {
        !self.readings.is_empty()
    }

    pub(super) fn add(&mut self, value: Value) {
        let text = value.text;
        if self.similar == 0 && self.all_fit() {
            self.find_format(text);
        }
        match times::time(text, &self.given) {
            Err(Unreadable::NotTime | Unreadable::OtherFormat) => self.readings.clear(),
            read => {
                self.similar += 1;
                if read.is_ok_and(|time| time.order.is_none()) {
                    self.try_readings(text, true);
                } else {
                    value.keep(&mut self.unclear);
                    self.try_readings(text, false);
                }
                self.note_other_meanings(value);
            }
        }
        if !self.all_fit() {
            value.keep(&mut self.misfit);
        }
    }

    /// Only the field's name tells `20300131` from a number.
    fn find_format(&mut self, text: &str) {
        let is_compact = matches!(text.parse(), Ok(19_000_101..21_000_101_u32));
        if is_compact && self.is_named_as_date && self.given.date_format.is_none() {
            self.format = Some(COMPACT_FORMAT);
            let spellings = self
                .readings
                .iter_mut()
                .map(|reading| &mut reading.spelling);
            for spelling in spellings.chain([&mut self.given]) {
                spelling.date_format = DateFormat::new(COMPACT_FORMAT);
            }
        }
    }

    fn try_readings(&mut self, text: &str, is_clear: bool) {
        // Where dates have dots or the month's name, the day comes first.
        let has_dots = text.bytes().take(3).any(|byte| byte == b'.');
        let has_name = text.bytes().take(4).any(|byte| byte.is_ascii_alphabetic());
        let is_day_first = self.given.date_order.is_none() && (has_dots || has_name && !is_clear);
        self.readings.retain_mut(|reading| {
            let Ok(time) = times::time(text, &reading.spelling) else {
                return false;
            };
            self.has_clock |= !time.is_plain_date;
            reading.found.add(time.micros);
            !is_day_first || reading.spelling.date_order == Some(DateOrder::Dmy)
        });
    }

    fn note_other_meanings(&mut self, value: Value) {
        if self.given.date_format.is_some() {
            return;
        }
        let is_short = |part: &str| part.len() <= 2;
        if self.given.date_order.is_none() && value.text.split(['-', '.']).all(is_short) {
            value.keep(&mut self.short);
        }
        if !value.text.contains('T') && times::may_be_range(value.text) {
            value.keep(&mut self.range);
        }
    }

    pub(super) fn verdict(&self) -> Verdict {
        if let Some(range) = &self.range {
            return Verdict::blocked(range, "looks like a range of times", None);
        }
        let Some(reading) = self.readings.first() else {
            return self.explain_misfit();
        };
        let is_date = self.is_named_as_date || self.is_unnamed && reading.found.count() > 0;
        match (&self.short, &self.unclear) {
            (Some(short), _) if !is_date => {
                let problem = "could be a date, a code or a version";
                return Verdict::blocked(short, problem, Some(ORDER_OPTION));
            }
            (_, Some(date)) if self.readings.len() > 1 => {
                return Verdict::blocked(date, "can be read in two ways", Some(ORDER_OPTION));
            }
            _ => {}
        }
        Verdict {
            date_order: self.unclear.is_some().then_some(reading.name),
            date_format: self.format,
            steps: Some(reading.found),
            ..Verdict::of_type(if self.has_clock { "duration" } else { "Date" })
        }
    }

    fn explain_misfit(&self) -> Verdict {
        let Some(misfit) = &self.misfit else {
            return Verdict::of_type("text");
        };
        let (problem, option) = match times::time(&misfit.text, &self.given) {
            Err(Unreadable::NamedZone) => (
                "has the name of a zone instead of an offset",
                "options such as `--date-format '%F %T EST' --utc-offset -05:00`",
            ),
            Err(Unreadable::RepeatedTime) => (
                "falls into an hour that the clocks repeat",
                "`--clock-change earlier` or `later`, unless the file has both passes of that hour",
            ),
            Err(Unreadable::SkippedTime) => (
                "falls into a change of the clocks",
                "`--clock-change earlier` or `later`",
            ),
            _ => return Verdict::misfit(misfit, "dates"),
        };
        Verdict::blocked(misfit, problem, Some(option))
    }
}
