//! Times and durations in their usual spellings, as whole microseconds.
//!
//! This file only splits a text into its parts, and decides whether their order is clear. chrono knows the calendar.

use super::numbers::{split_digits, write_decimal};
use super::{Spelling, Unreadable};
use crate::numbers::{calendar, confirm, push_int};
pub use crate::time::span;
use chrono::format::{self, Parsed, StrftimeItems};
use chrono::{DateTime, Datelike, Month, NaiveDate, NaiveTime, SecondsFormat, Weekday};

const SECOND: i64 = 1_000_000;
/// Unless an option decides, a longer duration is written as a time.
const YEAR: u64 = 366 * 86_400 * SECOND as u64;
/// As in POSIX, the years 69 to 99 are in the 20th century.
const FIRST_SHORT_YEAR: u32 = 69;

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
}

/// The parts of a time, as they are written.
#[derive(Default)]
pub(super) struct Written<'t> {
    date: [&'t str; 3],
    has_dots: bool,
    pub(super) clock: Option<NaiveTime>,
    offset_seconds: Option<i32>,
}

pub(super) fn written(text: &str) -> Option<Written<'_>> {
    Scanner(text).written()
}

/// Reads a date, with or without a time of day.
pub fn time(text: &str, spelling: &Spelling) -> Result<Time, Unreadable> {
    let format = spelling.date_format.as_deref();
    if let Some(micros) = format.and_then(|format| formatted(text, format, spelling)) {
        return Ok(Time {
            micros,
            order: None,
        });
    }
    let written = Scanner(text).written().ok_or_else(|| {
        let without_name = text.rsplit_once(' ').filter(|(_, last)| {
            last.len() > 2 && last.bytes().all(|byte| byte.is_ascii_uppercase())
        });
        without_name
            .and_then(|(rest, _)| Scanner(rest).written()?.clock)
            .map_or(Unreadable::NotTime, |_| Unreadable::NamedZone)
    })?;
    let (date, order) = written.day(spelling.date_order)?;
    let offset = match written.offset_seconds.or(spelling.utc_offset_seconds) {
        None if written.clock.is_some() => return Err(Unreadable::NoZone),
        offset => offset.unwrap_or(0),
    };
    let micros = instant(date, written.clock.unwrap_or_default(), offset);
    Ok(Time { micros, order })
}

/// Reads an offset from UTC such as `+01:00`, in seconds.
pub fn offset(text: &str) -> Option<i32> {
    let mut scanner = Scanner(text);
    scanner.zone().filter(|_| scanner.0.is_empty())
}

/// Whether `strftime` knows all parts of a format. `%Z` is refused, because chrono would skip the zone.
pub fn is_format(format: &str) -> bool {
    format.contains('%') && !format.contains("%Z") && StrftimeItems::new(format).parse().is_ok()
}

fn checked_date(year: i32, month: u32, day: u32) -> Option<NaiveDate> {
    let date = NaiveDate::from_ymd_opt(year, month, day);
    confirm(
        date.map(|date| date.to_epoch_days().into())
            == calendar::days(year.into(), month.into(), day.into()),
    );
    date
}

fn instant(date: NaiveDate, clock: NaiveTime, offset_seconds: i32) -> i64 {
    date.and_time(clock).and_utc().timestamp_micros() - i64::from(offset_seconds) * SECOND
}

#[inline]
pub(super) fn parsed(text: &str, format: &str) -> Option<Parsed> {
    let mut parsed = Parsed::new();
    format::parse(&mut parsed, text, StrftimeItems::new(format)).ok()?;
    // `%Y` also takes two digits, but nobody means the year 30.
    if parsed
        .year()
        .is_some_and(|year| year < 100 && !text.contains(&format!("{year:04}")))
    {
        return None;
    }
    Some(parsed)
}

fn formatted(text: &str, format: &str, spelling: &Spelling) -> Option<i64> {
    let mut parsed = parsed(text, format)?;
    // Each setter leaves a part alone if the text had it.
    let _ = parsed.set_minute(0);
    let clock = match parsed.hour_mod_12() {
        Some(_) => parsed.to_naive_time(),
        None => parsed.set_hour(0).and_then(|()| parsed.to_naive_time()),
    };
    let has_year = parsed
        .year()
        .or(parsed.year_mod_100())
        .or(parsed.isoyear())
        .is_some();
    let day = parsed.day().or(parsed.ordinal());
    if !has_year && parsed.month().or(day).is_none() && parsed.timestamp().is_none() {
        return Some(instant(NaiveDate::default(), clock.ok()?, 0));
    }
    let offset = parsed.offset().or(spelling.utc_offset_seconds)?;
    Some(instant(day_of(&mut parsed)?, clock.ok()?, offset))
}

/// A month or a year alone stands for its first day.
pub(super) fn day_of(parsed: &mut Parsed) -> Option<NaiveDate> {
    if parsed.day().or(parsed.ordinal()).is_none() && parsed.weekday().is_none() {
        let _ = (parsed.set_month(1), parsed.set_day(1));
    }
    let date = parsed.to_naive_date().ok()?;
    checked_date(
        date.year(),
        parsed.month().unwrap_or(date.month()),
        parsed.day().unwrap_or(date.day()),
    )
}

impl Written<'_> {
    /// Whether the date starts with its year, or has the name of its month.
    pub(super) fn shows_order(&self) -> bool {
        self.date[0].len() == 4
            || self
                .date
                .iter()
                .any(|part| part.starts_with(char::is_alphabetic))
    }

    pub(super) fn day(
        &self,
        given: Option<DateOrder>,
    ) -> Result<(NaiveDate, Option<DateOrder>), Unreadable> {
        use DateOrder::{Dmy, Mdy, Ymd};
        let [first, second, third] = self.date;
        let is_name = |part: &str| part.starts_with(char::is_alphabetic);
        let order = match given {
            _ if is_name(first) => Mdy,
            _ if first.len() == 4 => Ymd,
            _ if is_name(second) && third.len() == 4 => Dmy,
            Some(order) => order,
            None if self.has_dots && third.len() == 4 => Dmy,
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

    fn in_order(&self, order: DateOrder) -> Option<NaiveDate> {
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
            _ => month.parse::<Month>().ok()?.number_from_month(),
        };
        let day = day.parse().ok().filter(|_| day.len() <= 2)?;
        checked_date(year.cast_signed(), month, day)
    }
}

/// The text that is left to read.
#[derive(Clone, Copy)]
struct Scanner<'t>(&'t str);

impl<'t> Scanner<'t> {
    fn written(mut self) -> Option<Written<'t>> {
        let mut written = Written::default();
        if self
            .attempt(|rest| rest.word().parse::<Weekday>().ok())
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
            written.has_dots = gap.starts_with('.');
        }
        if !self.0.is_empty() && written.clock.is_none() {
            self.one_of(b"Tt :,_")?;
            self.spaces();
            self.clock_and_zone(&mut written)?;
        }
        self.0.is_empty().then_some(written)
    }

    fn clock_and_zone(&mut self, written: &mut Written) -> Option<()> {
        written.clock = Some(self.clock()?);
        written.offset_seconds = self.attempt(Scanner::zone);
        Some(())
    }

    fn clock(&mut self) -> Option<NaiveTime> {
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
            micros = kept.parse::<u32>().ok()? * 10_u32.pow(6 - kept.len() as u32);
        }
        let mut hour: u32 = hour.parse().ok()?;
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
                .then_some(hour % 12 + 12 * half as u32)?;
        }
        // A leap second counts as the second before it.
        let second = second.map_or("0", |second| if second == "60" { "59" } else { second });
        NaiveTime::from_hms_micro_opt(hour, minute.parse().ok()?, second.parse().ok()?, micros)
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
    /// A time if it is longer than a year, and otherwise seconds.
    #[default]
    Auto,
    Time,
    Seconds,
    Micros,
}

/// Appends a duration as `2030-01-31T08:00:00Z`, as `1.5s` or as a number.
pub fn write(micros: i64, form: Durations, out: &mut String) {
    let is_time = match form {
        Durations::Auto => micros.unsigned_abs() > YEAR,
        Durations::Time => true,
        Durations::Seconds => false,
        Durations::Micros => return push_int(micros, out),
    };
    if !is_time || write_time(micros, out).is_none() {
        write_seconds(micros, out);
    }
}

/// Like [`write()`] with [`Durations::Auto`], but a length of time is written as `1h30m`.
pub fn write_for_people(micros: i64, out: &mut String) {
    if micros.unsigned_abs() <= YEAR || write_time(micros, out).is_none() {
        write_length(micros, out);
    }
}

/// Returns `None`, and appends nothing, outside the years 1 to 9999.
fn write_time(micros: i64, out: &mut String) -> Option<()> {
    let time =
        DateTime::from_timestamp_micros(micros).filter(|time| (1..=9999).contains(&time.year()))?;
    let text = time.to_rfc3339_opts(SecondsFormat::AutoSi, true);
    confirm(
        text.split_at_checked(10)
            .and_then(|(date, clock)| calendar::micros(date, clock))
            == Some(micros),
    );
    out.push_str(&text);
    Some(())
}

fn write_seconds(micros: i64, out: &mut String) {
    write_decimal(micros / SECOND, micros % SECOND * SECOND * SECOND, out);
    out.push('s');
}

fn write_length(micros: i64, out: &mut String) {
    if micros != 0 && micros / SECOND == 0 {
        let (count, unit) = if micros % 1000 == 0 {
            (micros / 1000, "ms")
        } else {
            (micros, "us")
        };
        push_int(count, out);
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
            push_int((rest / size).abs(), out);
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

/// A length of time for a message, such as `1h 30m`.
pub fn length(micros: u64) -> String {
    const DAY: u64 = 86_400 * SECOND as u64;
    let rest = humantime::format_duration(std::time::Duration::from_micros(micros % DAY));
    match (micros / DAY, micros % DAY) {
        (0, _) => rest.to_string(),
        (days, 0) => format!("{days}d"),
        (days, _) => format!("{days}d {rest}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::spelling::Setting;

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
        let format = |format: &str| Setting::DateFormat(format.to_owned());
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
            ("08:30", format("%M:%S"), "510s"),
        ] {
            assert!(read(text, None).is_err(), "{text}");
            assert_eq!(read(text, Some(setting)).as_deref(), Ok(meant), "{text}");
        }
    }

    #[test]
    fn other_texts_are_not_times() {
        assert_eq!(
            read("2030-01-31 08:00 CST", None),
            Err(Unreadable::NamedZone)
        );
        assert!(!is_format("%F %T %Z"));
        assert!(read("01/02/30", Some(Setting::DateFormat("%d/%m/%Y".to_owned()))).is_err());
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
