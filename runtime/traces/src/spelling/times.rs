//! Times and durations in their usual spellings, as whole microseconds.
//!
//! This file only splits a text into its parts, and decides whether their order is clear. jiff knows the calendar.

use super::numbers::{split_digits, write_decimal};
use super::{Spelling, Unreadable};
use crate::numbers::{append_int, calendar, confirm};
pub use crate::time::span;
use jiff::SignedDuration;
use jiff::civil::{self, Date, DateTime};
use std::fmt::Write;

const SECOND: i64 = 1_000_000;
/// Unless an option decides, a longer duration is written as a time.
pub const YEAR: u64 = 366 * 86_400 * SECOND as u64;
/// As in POSIX, the years 69 to 99 are in the 20th century.
const FIRST_SHORT_YEAR: i16 = 69;
const EPOCH: DateTime = civil::datetime(1970, 1, 1, 0, 0, 0, 0);
const MONTHS: [&str; 12] = [
    "january",
    "february",
    "march",
    "april",
    "may",
    "june",
    "july",
    "august",
    "september",
    "october",
    "november",
    "december",
];
const WEEKDAYS: [&str; 7] = [
    "monday",
    "tuesday",
    "wednesday",
    "thursday",
    "friday",
    "saturday",
    "sunday",
];

/// The order of the parts of a date such as `03/04/30`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DateOrder {
    Dmy,
    Mdy,
    Ymd,
}

/// A point in time.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Time {
    pub micros: i64,
    /// The order of day and month, if only their sizes have shown it.
    pub order: Option<DateOrder>,
    /// Whether it was written without a time of day.
    pub is_plain_date: bool,
    /// Whether a setting's zone has moved such a date to the day before in UTC.
    pub is_moved: bool,
}

/// What a text says about a time.
pub(super) struct Parts {
    /// `None` for a length of time, such as `08:30`.
    pub(super) date: Option<Date>,
    pub(super) clock: Option<civil::Time>,
    pub(super) offset_seconds: Option<i32>,
    /// As in [`Time`].
    pub(super) order: Option<DateOrder>,
}

/// The parts of a time, as they are written.
#[derive(Default)]
pub(super) struct Written<'t> {
    date: [&'t str; 3],
    /// What stands between the first two parts of the date.
    separator: &'t str,
    clock: Option<civil::Time>,
    offset_seconds: Option<i32>,
    may_be_range: bool,
}

pub(super) fn written(text: &str) -> Option<Written<'_>> {
    Scanner(text).written()
}

/// Reads a date, with or without a time of day.
pub fn time(text: &str, spelling: &Spelling) -> Result<Time, Unreadable> {
    if let Some(format) = &spelling.date_format
        && let Some(parts) = format.read(text)?
    {
        return parts.time(spelling);
    }
    if spelling.date_format.is_none()
        && let Some(parts) = Parts::of_iso(text.as_bytes())
    {
        return parts.time(spelling);
    }
    let written = written(text).ok_or_else(|| {
        let without_name = text.rsplit_once(' ').filter(|(_, last)| {
            last.len() > 2 && last.bytes().all(|byte| byte.is_ascii_uppercase())
        });
        without_name
            .and_then(|(rest, _)| written(rest)?.clock)
            .map_or(Unreadable::NotTime, |_| Unreadable::NamedZone)
    })?;
    written.parts(spelling)?.time(spelling)
}

/// Whether the end of a time such as `2030-01-31 08:00-09:00` could be the end of a range instead of an offset.
pub fn may_be_range(text: &str) -> bool {
    written(text).is_some_and(|written| written.may_be_range)
}

/// Reads an offset from UTC such as `+01:00`, in seconds.
pub fn offset(text: &str) -> Option<i32> {
    let mut scanner = Scanner(text);
    scanner.zone().filter(|_| scanner.0.is_empty())
}

pub(super) fn checked_date(year: i16, month: i8, day: i8) -> Option<Date> {
    let date = Date::new(year, month, day).ok();
    confirm(date.map(days_since_1970) == calendar::days(year.into(), month.into(), day.into()));
    date
}

fn days_since_1970(date: Date) -> i64 {
    date.duration_since(EPOCH.date()).as_hours() / 24
}

/// The date and the time of day in UTC. `None` outside the years 1 to 9999.
pub(super) fn civil(micros: i64) -> Option<DateTime> {
    let time = EPOCH.checked_add(SignedDuration::from_micros(micros)).ok();
    time.filter(|time| time.year() > 0)
}

/// The place from 0 of a name, which can be shortened to three letters.
fn index_among(names: &[&str], word: &str) -> Option<usize> {
    let is_it =
        |name: &&str| name.eq_ignore_ascii_case(word) || name[..3].eq_ignore_ascii_case(word);
    names.iter().position(is_it)
}

impl Parts {
    /// Reads the most common spellings without a scanner: `2030-01-31`, then perhaps `T08:00:00` or ` 08:00:00`, then perhaps `Z`.
    #[inline]
    fn of_iso(text: &[u8]) -> Option<Parts> {
        let two = |at: usize| {
            let [tens, ones] = [text[at], text[at + 1]].map(|byte| byte.wrapping_sub(b'0'));
            (tens < 10 && ones < 10).then(|| (10 * tens + ones).cast_signed())
        };
        let [_, _, _, _, b'-', _, _, b'-', _, _, rest @ ..] = text else {
            return None;
        };
        let clock = match rest {
            [] => None,
            [b'T' | b' ', _, _, b':', _, _, b':', _, _]
            | [b'T' | b' ', _, _, b':', _, _, b':', _, _, b'Z'] => {
                Some(civil::Time::new(two(11)?, two(14)?, two(17)?, 0).ok()?)
            }
            _ => return None,
        };
        let year = 100 * i16::from(two(0)?) + i16::from(two(2)?);
        Some(Parts {
            date: Some(checked_date(year, two(5)?, two(8)?)?),
            clock,
            offset_seconds: text.ends_with(b"Z").then_some(0),
            order: None,
        })
    }

    #[inline]
    pub(super) fn time(&self, spelling: &Spelling) -> Result<Time, Unreadable> {
        let clock = self.clock.unwrap_or_default();
        let local = self.date.map_or(0, days_since_1970) * 86_400 + seconds_of(clock);
        let is_plain_date = self.clock.is_none() && self.offset_seconds.is_none();
        let offset = match (self.offset_seconds, &spelling.zone) {
            _ if self.date.is_none() => 0,
            (Some(offset), _) => offset,
            (None, Some(zone)) if is_plain_date => zone.offset_of_day(local),
            (None, Some(zone)) => zone.offset(local, spelling.clock_change)?,
            (None, None) if is_plain_date => spelling.utc_offset_seconds.unwrap_or(0),
            (None, None) => spelling.utc_offset_seconds.ok_or(Unreadable::NoZone)?,
        };
        Ok(Time {
            micros: (local - i64::from(offset)) * SECOND
                + i64::from(clock.subsec_nanosecond() / 1000),
            order: self.order,
            is_plain_date,
            is_moved: is_plain_date && offset > 0,
        })
    }
}

fn seconds_of(clock: civil::Time) -> i64 {
    clock.duration_since(civil::Time::MIN).as_secs()
}

impl Written<'_> {
    #[inline]
    pub(super) fn parts(&self, spelling: &Spelling) -> Result<Parts, Unreadable> {
        let (date, order) = self.day(spelling.date_order)?;
        if let Some(format) = &spelling.date_format
            && format.contradicts(self.date, self.separator, date)
        {
            return Err(Unreadable::OtherFormat);
        }
        // West of Greenwich, offsets are whole or half hours, and at most twelve.
        let is_offset = |seconds: i32| seconds % 1800 == 0 && seconds >= -12 * 3600;
        if self.may_be_range && !self.offset_seconds.is_none_or(is_offset) {
            return Err(Unreadable::TimeRange);
        }
        Ok(Parts {
            date: Some(date),
            clock: self.clock,
            offset_seconds: self.offset_seconds,
            order,
        })
    }

    fn day(&self, given: Option<DateOrder>) -> Result<(Date, Option<DateOrder>), Unreadable> {
        use DateOrder::{Dmy, Mdy, Ymd};
        let [first, second, third] = self.date;
        let is_name = |part: &str| part.starts_with(char::is_alphabetic);
        let order = match given {
            _ if is_name(first) => Mdy,
            _ if first.len() == 4 => Ymd,
            _ if is_name(second) && third.len() == 4 => Dmy,
            Some(order) => order,
            None if self.separator.starts_with('.') && third.len() == 4 => Dmy,
            None => {
                let orders = [Dmy, Mdy, Ymd].into_iter();
                let mut readings = orders.filter_map(|order| Some((self.in_order(order)?, order)));
                let (date, order) = readings.next().ok_or(Unreadable::NotTime)?;
                return readings.try_fold((date, Some(order)), |_, (other, _)| {
                    (other == date)
                        .then_some((date, None))
                        .ok_or(Unreadable::AmbiguousDate)
                });
            }
        };
        Ok((self.in_order(order).ok_or(Unreadable::NotTime)?, None))
    }

    fn in_order(&self, order: DateOrder) -> Option<Date> {
        let ((DateOrder::Dmy, [day, month, year])
        | (DateOrder::Mdy, [month, day, year])
        | (DateOrder::Ymd, [year, month, day])) = (order, self.date);
        let year = match (year.len(), year.parse().ok()?) {
            (4, year) => year,
            (2, year @ FIRST_SHORT_YEAR..) => 1900 + year,
            (2, year) => 2000 + year,
            _ => return None,
        };
        let month = match month.len() {
            ..=2 => month.parse().ok()?,
            _ => index_among(&MONTHS, month)? as i8 + 1,
        };
        let day = day.parse().ok().filter(|_| day.len() <= 2)?;
        checked_date(year, month, day)
    }
}

/// The text that is left to read.
#[derive(Clone, Copy)]
struct Scanner<'t>(&'t str);

impl<'t> Scanner<'t> {
    fn written(mut self) -> Option<Written<'t>> {
        let mut written = Written::default();
        if self
            .attempt(|rest| index_among(&WEEKDAYS, rest.word()))
            .is_some()
        {
            self.gap();
        }
        let first = self.part();
        if first.len() == 8 && self.0.starts_with('T') {
            written.date = [&first[..4], &first[4..6], &first[6..]];
        } else {
            let gap = self.gap();
            let second = self.part();
            let has_name = [first, second]
                .iter()
                .any(|part| part.starts_with(char::is_alphabetic));
            if (self.gap() != gap || gap.starts_with([' ', ','])) && !has_name {
                return None;
            }
            // C's `ctime` and the `date` command put the year last.
            if has_name
                && self
                    .attempt(|rest| rest.clock_and_zone(&mut written))
                    .is_some()
            {
                self.spaces();
            }
            written.date = [first, second, self.digits()];
            written.separator = gap;
            // Several languages end a date with a dot.
            if gap.starts_with('.') {
                self.one_of(b".");
            }
        }
        if !self.0.is_empty() && written.clock.is_none() {
            self.one_of(b"Tt :,_")?;
            self.spaces();
            self.clock_and_zone(&mut written)?;
        }
        self.0.is_empty().then_some(written)
    }

    fn clock_and_zone(&mut self, written: &mut Written) -> Option<()> {
        let start = self.0;
        let clock = self.clock()?;
        let has_no_seconds = start.len() - self.0.len() <= "08:00".len();
        let rest = self.0;
        written.clock = Some(clock);
        written.offset_seconds = self.attempt(Scanner::zone);
        written.may_be_range = has_no_seconds
            && rest.trim_start().starts_with('-')
            && rest.contains(':')
            && written.offset_seconds.is_some_and(|seconds| {
                seconds == 0 || i64::from(seconds.abs()) > seconds_of(clock)
            });
        Some(())
    }

    fn clock(&mut self) -> Option<civil::Time> {
        let first = self.digits();
        let (hour, minute, second) = if first.len() == 6 {
            (&first[..2], &first[2..4], Some(&first[4..]))
        } else {
            self.one_of(b":")?;
            (
                first,
                self.digits(),
                self.one_of(b":").map(|_| self.digits()),
            )
        };
        let mut micros = 0;
        if second.is_some() && self.one_of(b".,").is_some() {
            let digits = self.digits();
            let kept = &digits[..digits.len().min(6)];
            micros = kept.parse::<i32>().ok()? * 10_i32.pow(6 - kept.len() as u32);
        }
        let mut hour: i8 = hour.parse().ok()?;
        let half = self.attempt(|rest| {
            rest.spaces();
            let word = rest.word();
            ["am", "pm"]
                .iter()
                .position(|half| half.eq_ignore_ascii_case(word))
        });
        if let Some(half) = half {
            hour = (1..=12)
                .contains(&hour)
                .then_some(hour % 12 + 12 * half as i8)?;
        }
        // A leap second counts as the second before it.
        let second = second.map_or("0", |second| if second == "60" { "59" } else { second });
        civil::Time::new(
            hour,
            minute.parse().ok()?,
            second.parse().ok()?,
            1000 * micros,
        )
        .ok()
    }

    /// The offset in seconds. Names such as `CST` are not read, because they stand for several zones.
    fn zone(&mut self) -> Option<i32> {
        self.spaces();
        let sign = match (self.word(), self.one_of(b"+-")) {
            ("Z" | "z" | "UTC" | "GMT", None) => return Some(0),
            ("" | "UTC" | "GMT", Some(b'+')) => 1,
            ("" | "UTC" | "GMT", Some(_)) => -1,
            _ => return None,
        };
        let digits = self.digits();
        let (hours, minutes) = match digits.len() {
            4 => digits.split_at(2),
            1 | 2 => (digits, self.one_of(b":").map_or("00", |_| self.digits())),
            _ => return None,
        };
        let hours = hours.parse::<i32>().ok().filter(|hours| *hours < 24)?;
        let minutes = minutes
            .parse::<i32>()
            .ok()
            .filter(|count| *count < 60 && minutes.len() == 2)?;
        // Go repeats the zone by its name.
        self.attempt(|rest| {
            rest.one_of(b" ")
                .filter(|_| matches!(rest.word().as_bytes(), [_, _, .., b'T' | b'C']))
        });
        Some(sign * (hours * 60 + minutes) * 60)
    }

    /// Moves on only if `read` succeeds.
    fn attempt<T>(&mut self, read: impl FnOnce(&mut Scanner<'t>) -> Option<T>) -> Option<T> {
        let mut rest = *self;
        read(&mut rest).inspect(|_| *self = rest)
    }

    fn one_of(&mut self, allowed: &[u8]) -> Option<u8> {
        let byte = self
            .0
            .bytes()
            .next()
            .filter(|byte| allowed.contains(byte))?;
        self.0 = &self.0[1..];
        Some(byte)
    }

    fn ascii_while(&mut self, fits: impl Fn(&u8) -> bool) -> &'t str {
        let taken;
        (taken, self.0) = self.0.split_at(self.0.bytes().take_while(fits).count());
        taken
    }

    fn digits(&mut self) -> &'t str {
        let digits;
        (digits, self.0) = split_digits(self.0);
        digits
    }

    fn word(&mut self) -> &'t str {
        self.ascii_while(u8::is_ascii_alphabetic)
    }

    fn part(&mut self) -> &'t str {
        match self.digits() {
            "" => self.word(),
            digits => digits,
        }
    }

    fn gap(&mut self) -> &'t str {
        self.ascii_while(|byte| matches!(byte, b'-' | b'/' | b'.' | b',' | b' '))
    }

    fn spaces(&mut self) {
        self.0 = self.0.trim_start();
    }
}

/// How to write a `duration`, which can be a point in time or a length of time.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Durations {
    /// A time if it is longer than a year, and otherwise a length.
    #[default]
    Auto,
    /// `2030-01-31T08:00:00Z`
    Time,
    /// `1h30m`
    Length,
    /// `5400s`
    Seconds,
    Micros,
}

impl Durations {
    pub(crate) fn suggested_by(micros: i64) -> Durations {
        if micros.unsigned_abs() > YEAR {
            Durations::Time
        } else {
            Durations::Length
        }
    }
}

pub fn write(micros: i64, form: Durations, out: &mut String) {
    match form {
        Durations::Auto => write(micros, Durations::suggested_by(micros), out),
        Durations::Time if write_time(micros, out).is_some() => {}
        Durations::Time | Durations::Length => write_length(micros, out),
        Durations::Seconds => write_seconds(micros, out),
        Durations::Micros => append_int(micros, out),
    }
}

pub fn write_for_people(micros: i64, out: &mut String) {
    write(micros, Durations::Auto, out);
}

/// Returns `None`, and appends nothing, outside the years 1 to 9999.
fn write_time(micros: i64, out: &mut String) -> Option<()> {
    let digits = match micros % SECOND {
        0 => 0,
        fraction if fraction % 1000 == 0 => 3,
        _ => 6,
    };
    let (time, start) = (civil(micros)?, out.len());
    write!(out, "{time:.digits$}Z").ok()?;
    let text = &out[start..];
    confirm(
        text.split_at_checked(10)
            .and_then(|(date, clock)| calendar::micros(date, clock))
            == Some(micros),
    );
    Some(())
}

fn write_seconds(micros: i64, out: &mut String) {
    write_decimal(micros / SECOND, micros % SECOND * SECOND * SECOND, 0, out);
    out.push('s');
}

fn write_length(micros: i64, out: &mut String) {
    if micros != 0 && micros / SECOND == 0 {
        let (count, unit) = if micros % 1000 == 0 {
            (micros / 1000, "ms")
        } else {
            (micros, "us")
        };
        append_int(count, out);
        return out.push_str(unit);
    }
    let start = out.len();
    if micros < 0 {
        out.push('-');
    }
    let mut rest = micros;
    for (unit, size) in [
        ('d', 86_400 * SECOND),
        ('h', 3600 * SECOND),
        ('m', 60 * SECOND),
    ] {
        if rest / size != 0 {
            append_int((rest / size).abs(), out);
            out.push(unit);
        }
        rest %= size;
    }
    if rest != 0 || micros == 0 {
        write_seconds(rest.abs(), out);
    }
    // Both sides of a run read the same table of units.
    confirm(crate::time::duration(&out[start..]) == Some(micros));
}

/// A length of time for a message, such as `1h30m`.
pub fn length(micros: u64) -> String {
    let mut text = String::new();
    write_length(i64::try_from(micros).unwrap_or(i64::MAX), &mut text);
    text
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may fail where it stands")]
    use super::*;
    use crate::spelling::Setting;
    use crate::spelling::formats::DateFormat;

    fn format(format: &str) -> Setting {
        Setting::DateFormat(DateFormat::new(format).unwrap())
    }

    fn read(text: &str, setting: Option<Setting>) -> Result<String, Unreadable> {
        let settings = Vec::from_iter(setting.map(|setting| (None, setting)));
        let mut written = String::new();
        write(
            time(text, &Spelling::of_field(&settings, |_| false))?.micros,
            Durations::Auto,
            &mut written,
        );
        Ok(written)
    }

    #[test]
    fn the_usual_spellings_give_the_same_time() {
        for text in [
            "2030-01-31t20:05:00z",
            "2030-01-31 20:05",
            "2030-01-31T21:05:00+0100",
            "2030-01-31 21:05:00,000 +01",
            "2030-01-31 21:05:00 +0100 CET",
            "2030-01-31 20:05:00.000000999 UTC",
            "2030-01-31T19:35:00-00:30",
            "20300131T200500Z",
            "2030/1/31 20:05",
            "31.01.2030, 20:05",
            "31. 01. 2030. 20:05",
            "2030-01-31 15:05-05:00",
            "1/31/2030 8:05 PM",
            "31/Jan/2030:20:05:00 +0000",
            "January 31, 2030 8:05pm",
            "Thu, 31 Jan 2030 20:05:00 GMT",
            "Thu Jan 31 20:05:00 +0000 2030",
            "Thu Jan 31 20:05:00 2030",
        ] {
            assert_eq!(
                read(text, None).as_deref(),
                Ok("2030-01-31T20:05:00Z"),
                "{text}"
            );
        }
    }

    #[test]
    fn an_option_settles_what_has_two_meanings() {
        for (text, setting, meant) in [
            (
                "03/04/2030",
                Setting::DateOrder(DateOrder::Dmy),
                "2030-04-03T00:00:00Z",
            ),
            (
                "03/04/2030",
                Setting::DateOrder(DateOrder::Mdy),
                "2030-03-04T00:00:00Z",
            ),
            (
                "31.01.30",
                Setting::DateOrder(DateOrder::Ymd),
                "2031-01-30T00:00:00Z",
            ),
            ("20300131", format("%Y%m%d"), "2030-01-31T00:00:00Z"),
            ("2030-02", format("%Y-%m"), "2030-02-01T00:00:00Z"),
            ("08:30", format("%M:%S"), "8m30s"),
        ] {
            assert!(read(text, None).is_err(), "{text}");
            assert_eq!(read(text, Some(setting)).as_deref(), Ok(meant), "{text}");
        }
    }

    #[test]
    fn a_value_in_the_shape_of_the_format_must_follow_it() {
        let read = |text: &str, pattern: &str| read(text, Some(format(pattern)));
        for (text, format) in [
            ("01/13/2030", "%d/%m/%Y"),
            ("01/13/2030 08:00", "%d/%m/%Y"),
            ("01/13/2030", "%d/%m/%Y %H:%M"),
            ("1/13/99", "%d/%m/%Y"),
            ("13.01.2030", "%m.%d.%Y"),
            ("13/01/99 08:00", "%D"),
            ("2030-01-13", "%Y-%d-%m"),
            ("20301340", "%Y%m%d"),
        ] {
            assert_eq!(read(text, format), Err(Unreadable::OtherFormat), "{text}");
        }
        for text in [
            "2030-01-13",
            "13.01.2030",
            "13/01/2030 00:00",
            "13 Jan 2030",
        ] {
            assert_eq!(read(text, "%d/%m/%Y").unwrap(), "2030-01-13T00:00:00Z");
        }
        for (text, format) in [("01.5", "%S.%f"), ("01,500 s", "%S,%f s")] {
            let read = read(&format!("0:0:{text}"), &format!("%H:%M:{format}"));
            assert_eq!(read.unwrap(), "1.5s");
        }
    }

    #[test]
    fn a_format_means_what_people_expect() {
        for (text, pattern, meant) in [
            ("011230", "%m%d%y", "2030-01-12T00:00:00Z"),
            ("31.12.69", "%d.%m.%y", "-1d"),
            (
                "20300131 080000:5",
                "%Y%m%d %H%M%S:%f",
                "2030-01-31T08:00:00.500Z",
            ),
            (
                "20300131080000250",
                "%Y%m%d%H%M%S%3f",
                "2030-01-31T08:00:00.250Z",
            ),
            (
                "31 01 2030 9:00 +01:00",
                "%d %m %Y %k:%M %z",
                "2030-01-31T08:00:00Z",
            ),
            (
                "31 01 2030 8:00 Z",
                "%d %m %Y %k:%M %#z",
                "2030-01-31T08:00:00Z",
            ),
            (
                "2030 Jan 31 08:00:00 PM",
                "%Y %B %-d %r",
                "2030-01-31T20:00:00Z",
            ),
            (
                "2030 031 12:05 am",
                "%Y %j %I:%M %p",
                "2030-01-31T00:05:00Z",
            ),
            ("@1896076800", "@%s", "2030-01-31T08:00:00Z"),
            ("2030-W05-4", "%G-W%V-%u", "2030-01-31T00:00:00Z"),
            ("99991231", "%Y%m%d", "9999-12-31T00:00:00Z"),
        ] {
            assert_eq!(
                read(text, Some(format(pattern))).as_deref(),
                Ok(meant),
                "{text}"
            );
        }
        for (text, pattern) in [
            ("11230", "%m%d%y"),
            ("20300131 80000", "%Y%m%d %H%M%S"),
            ("2030131", "%Y%m%d"),
        ] {
            assert!(read(text, Some(format(pattern))).is_err(), "{text}");
        }
    }

    #[test]
    fn a_literal_z_is_a_zone() {
        for (end, hour) in [("Z", 8), (" UTC", 8), (" MEZ", 7)] {
            let settings = [
                format(&format!("%FT%T{end}")),
                Setting::UtcOffsetSeconds(3600),
            ];
            let spelling = Spelling::of_field(&settings.map(|it| (None, it)), |_| false);
            let read = time(&format!("1970-01-01T08:00:00{end}"), &spelling);
            assert_eq!(read.unwrap().micros, hour * 3600 * SECOND, "{end}");
        }
    }

    #[test]
    fn a_range_of_times_has_no_offset() {
        for text in ["2030-01-31 18:00-18:15", "31.01.2030 08:00-08:15"] {
            assert_eq!(read(text, None), Err(Unreadable::TimeRange), "{text}");
        }
    }

    #[test]
    fn other_texts_are_not_times() {
        assert_eq!(
            read("2030-01-31 08:00 CST", None),
            Err(Unreadable::NamedZone)
        );
        for pattern in ["%F %T %Z", "%F %", "%J", "today"] {
            assert!(DateFormat::new(pattern).is_none(), "{pattern}");
        }
        assert!(read("01/02/30", Some(format("%d/%m/%Y"))).is_err());
        for text in [
            "",
            "30.02.2030",
            "2030-01-31 25:00",
            "2030-01-31x",
            "1.2.3",
            "10 11 2030",
            "2030-01/31",
            "2030-01-31 13:00 PM",
        ] {
            assert_eq!(read(text, None), Err(Unreadable::NotTime), "{text}");
        }
    }

    #[test]
    fn every_duration_reads_back() {
        for micros in [
            0,
            1,
            -1,
            90_500_000,
            1_896_048_000_000_001,
            -2_203_891_200_000_000,
            i64::MAX,
            i64::MIN,
        ] {
            let mut text = String::new();
            write(micros, Durations::Auto, &mut text);
            let as_time = time(&text, &Spelling::default()).map(|time| time.micros);
            assert_eq!(as_time.ok().or(span(&text)), Some(micros), "{text}");
        }
    }
}
