//! Times in a format of `strftime`.
//!
//! A text of another shape is left to the usual spellings, because a format can apply to all fields of a file. But a text that has the
//! format's shape must follow it.

use super::times::{self, Parts, checked_date};
use super::{Spelling, Unreadable};
use jiff::Timestamp;
use jiff::civil::{Date, Time};
use jiff::fmt::strtime::BrokenDownTime;
use jiff::tz::Offset;
use smallvec::SmallVec;

/// The specifiers that stand for several others.
const SHORTHANDS: [(&str, &str); 9] = [
    ("%F", "%Y-%m-%d"),
    ("%D", "%m/%d/%y"),
    ("%x", "%m/%d/%y"),
    ("%T", "%H:%M:%S"),
    ("%X", "%H:%M:%S"),
    ("%r", "%I:%M:%S %p"),
    ("%v", "%e-%b-%Y"),
    ("%c", "%a %b %e %H:%M:%S %Y"),
    ("%+", "%Y-%m-%dT%H:%M:%S%.f%:z"),
];
const OFFSETS: [&str; 4] = ["%z", "%:z", "%:::z", "Z"];
const UTC_NAMES: [&str; 3] = ["Z", "UTC", "GMT"];

#[derive(Clone, Debug)]
pub struct DateFormat {
    /// Each is a specifier, or the text between two.
    items: Vec<String>,
    /// The format in each spelling of its offset and its names.
    spellings: Vec<String>,
    /// The digits of each run of fields that touch, and whether a fraction may lengthen it.
    widths: Vec<(usize, bool)>,
    /// Whether it has a literal `Z` or `UTC`.
    is_utc: bool,
}

impl DateFormat {
    /// `None` if a specifier is unknown. `%Z` is refused, because the names of zones are ambiguous.
    pub fn new(format: &str) -> Option<DateFormat> {
        let long = |item| {
            let shorthand = SHORTHANDS.iter().find(|(short, _)| *short == item);
            items(shorthand.map_or(item, |(_, long)| long))
        };
        let items = Vec::from_iter(
            items(format)
                .flat_map(long)
                .map(|item| item.replace("%#", "%")),
        );
        let mut spellings = Vec::new();
        for (offset, is_short) in OFFSETS.iter().flat_map(|it| [(*it, false), (*it, true)]) {
            let spelling = String::from_iter(items.iter().map(|item| match letter(item) {
                Some('z') => offset,
                Some('B') if is_short => "%b",
                Some('A') if is_short => "%a",
                Some('f') if item.contains('.') => "%.f",
                Some('f') => "%f",
                _ => item,
            }));
            if !spellings.contains(&spelling) {
                spellings.push(spelling);
            }
        }
        let runs = items.chunk_by(|left, right| width(left).is_some() && width(right).is_some());
        let widths = runs.filter(|run| run.len() > 1).map(|run| {
            let has_fraction = run.iter().any(|item| letter(item) == Some('f'));
            (
                run.iter().filter_map(|item| width(item)).sum(),
                has_fraction,
            )
        });
        let has_letter = |wanted| items.iter().any(|item| letter(item) == Some(wanted));
        let is_known = BrokenDownTime::from(Timestamp::UNIX_EPOCH)
            .to_string(items.concat())
            .is_ok();
        if !format.contains('%') || !is_known || has_letter('Z') || has_letter('Q') {
            return None;
        }
        let literals = items.iter().filter(|item| letter(item).is_none());
        let mut words = literals.flat_map(|text| text.split(|char: char| !char.is_alphabetic()));
        Some(DateFormat {
            is_utc: has_letter('z') || words.any(|word| UTC_NAMES.contains(&word)),
            widths: widths.collect(),
            spellings,
            items,
        })
    }

    /// `None` if the text has another shape.
    pub(super) fn read(&self, text: &str) -> Result<Option<Parts>, Unreadable> {
        if let Some(parts) = self.parts(text) {
            return Ok(Some(parts));
        }
        // Every part of a time can be 1 or 11.
        let as_one = |byte: u8| if byte.is_ascii_digit() { b'1' } else { byte };
        let ones = SmallVec::<u8, 64>::from_iter(text.bytes().map(as_one));
        match str::from_utf8(&ones).ok().and_then(|ones| self.parts(ones)) {
            Some(_) => Err(Unreadable::OtherFormat),
            None => Ok(None),
        }
    }

    /// Writes a date or a time in this format, in UTC. `None` if the result would read back as another time.
    pub fn rewrite(&self, text: &str) -> Option<String> {
        let spelling = Spelling {
            utc_offset_seconds: Some(0),
            ..Spelling::default()
        };
        let micros = times::time(text, &spelling).ok()?.micros;
        let mut time = BrokenDownTime::from(times::civil(micros)?);
        time.set_offset(Some(Offset::UTC));
        let written = time.to_string(self.items.concat()).ok()?;
        let read = self.parts(&written)?.time(&spelling).ok()?;
        (read.micros == micros).then_some(written)
    }

    /// Whether the format has a date of three numbers like the one that is `written`, but with its day or month elsewhere.
    pub(super) fn contradicts(&self, written: [&str; 3], separator: &str, date: Date) -> bool {
        if written
            .iter()
            .any(|part| part.starts_with(char::is_alphabetic))
        {
            return false;
        }
        self.items.windows(5).any(|items| {
            let mut has_shape = items[1] == separator.trim_end();
            let mut agrees = true;
            for (item, part) in items.iter().step_by(2).zip(written) {
                match letter(item) {
                    Some('Y' | 'y') => continue,
                    Some('d' | 'e') => agrees &= part.parse() == Ok(date.day()),
                    Some('m') => agrees &= part.parse() == Ok(date.month()),
                    _ => return false,
                }
                has_shape &= part.len() <= 2;
            }
            has_shape && !agrees
        })
    }

    fn parts(&self, text: &str) -> Option<Parts> {
        let mut runs = text.split(|char: char| !char.is_ascii_digit());
        let has_widths = self.widths.iter().all(|&(width, may_be_longer)| {
            runs.any(|run| run.len() == width || may_be_longer && run.len() > width)
        });
        let mut spellings = self.spellings.iter().filter(|_| has_widths);
        let mut parsed = spellings.find_map(|format| BrokenDownTime::parse(format, text).ok())?;
        if let Some(timestamp) = parsed.timestamp() {
            parsed = Offset::UTC.to_datetime(timestamp).into();
            parsed.set_offset(Some(Offset::UTC));
        }
        // `%Y` also takes two digits, but nobody means the year 30.
        if parsed
            .year()
            .is_some_and(|year| year < 100 && !text.contains(&format!("{year:04}")))
        {
            return None;
        }
        let [hour, minute, second] = [parsed.hour(), parsed.minute(), parsed.second()];
        let has_clock = hour.or(minute).or(second).is_some();
        let has_date = parsed
            .year()
            .or(parsed.iso_week_year())
            .or(parsed.day_of_year())
            .is_some()
            || parsed.month().or(parsed.day()).is_some();
        let nanos = parsed.subsec_nanosecond().unwrap_or(0);
        let clock = Time::new(
            hour.unwrap_or(0),
            minute.unwrap_or(0),
            second.unwrap_or(0),
            nanos,
        )
        .ok()?;
        Some(Parts {
            offset_seconds: parsed
                .offset()
                .map(Offset::seconds)
                .or(self.is_utc.then_some(0)),
            date: if has_date {
                Some(day_of(parsed)?)
            } else {
                None
            },
            clock: (has_clock || !has_date).then_some(clock),
            order: None,
        })
    }
}

fn items(mut format: &str) -> impl Iterator<Item = &str> {
    std::iter::from_fn(move || {
        let end = match format.strip_prefix('%') {
            Some(rest) => {
                let is_flag = |char: char| char.is_ascii_digit() || "-_^#.:".contains(char);
                let mut after = rest.trim_start_matches(is_flag).chars();
                after.next();
                format.len() - after.as_str().len()
            }
            None => format.find('%').unwrap_or(format.len()),
        };
        let item;
        (item, format) = format.split_at(end);
        (end > 0).then_some(item)
    })
}

/// The letter of a specifier.
fn letter(item: &str) -> Option<char> {
    item.strip_prefix('%')?.chars().next_back()
}

/// The digits of a numeric field with its leading zeros.
fn width(item: &str) -> Option<usize> {
    match letter(item)? {
        'Y' | 'G' => Some(4),
        'j' => Some(3),
        'y' | 'm' | 'd' | 'H' | 'I' | 'M' | 'S' | 'V' | 'U' | 'W' => Some(2),
        'f' if !item.contains('.') => Some(1),
        _ => None,
    }
}

/// A month or a year alone stands for its first day.
fn day_of(mut parsed: BrokenDownTime) -> Option<Date> {
    if parsed.day().is_none() && parsed.day_of_year().is_none() && parsed.weekday().is_none() {
        parsed.set_month(parsed.month().or(Some(1))).ok()?;
        parsed.set_day(Some(1)).ok()?;
    }
    let date = parsed.to_date().ok()?;
    checked_date(
        date.year(),
        parsed.month().unwrap_or(date.month()),
        parsed.day().unwrap_or(date.day()),
    )
}
