//! Times in a format of `strftime`.
//!
//! A text of another shape is left to the usual spellings, because a format can apply to all fields of a file. But a text that has the
//! format's shape must follow it.

use super::Unreadable;
use super::numbers::split_digits;
use super::times::{Parts, checked_date};
use chrono::format::{self, Item, Numeric, Parsed, StrftimeItems};
use chrono::{Datelike, NaiveDate};
use smallvec::SmallVec;

/// Whether `strftime` knows all parts of a format. `%Z` is refused, because chrono would skip the zone.
pub fn is_valid(format: &str) -> bool {
    format.contains('%') && !format.contains("%Z") && StrftimeItems::new(format).parse().is_ok()
}

/// `None` if the text has another shape.
pub(super) fn read(text: &str, format: &str) -> Result<Option<Parts>, Unreadable> {
    if let Some(parts) = parts(text, format) {
        return Ok(Some(parts));
    }
    // Every part of a time can be 1 or 11.
    let as_one = |byte: u8| if byte.is_ascii_digit() { b'1' } else { byte };
    let ones = SmallVec::<[u8; 64]>::from_iter(text.bytes().map(as_one));
    match str::from_utf8(&ones)
        .ok()
        .and_then(|ones| parts(ones, format))
    {
        Some(_) => Err(Unreadable::OtherFormat),
        None => Ok(None),
    }
}

/// Whether the format has a date of three numbers like the one that is `written`, but with its day or month elsewhere.
pub(super) fn contradicts(
    format: &str,
    written: [&str; 3],
    separator: &str,
    date: NaiveDate,
) -> bool {
    use Item::{Literal, Numeric as Number};
    if written
        .iter()
        .any(|part| part.starts_with(char::is_alphabetic))
    {
        return false;
    }
    let items = SmallVec::<[Item; 16]>::from_iter(StrftimeItems::new(format));
    items.windows(5).any(|items| {
        let [
            Number(first, _),
            Literal(own),
            Number(second, _),
            Literal(_),
            Number(third, _),
        ] = items
        else {
            return false;
        };
        let mut has_shape = *own == separator.trim_end();
        let mut agrees = true;
        for (item, part) in [first, second, third].into_iter().zip(written) {
            match item {
                Numeric::Year | Numeric::YearMod100 => continue,
                Numeric::Day => agrees &= part.parse() == Ok(date.day()),
                Numeric::Month => agrees &= part.parse() == Ok(date.month()),
                _ => return false,
            }
            has_shape &= part.len() <= 2;
        }
        has_shape && !agrees
    })
}

fn parts(text: &str, format: &str) -> Option<Parts> {
    let mut parsed = parsed(text, format)?;
    let has_clock = parsed
        .hour_mod_12()
        .or(parsed.minute())
        .or(parsed.second())
        .is_some();
    let has_year = parsed
        .year()
        .or(parsed.year_mod_100())
        .or(parsed.isoyear())
        .is_some();
    let day = parsed.day().or(parsed.ordinal());
    let has_date = has_year || parsed.month().or(day).is_some() || parsed.timestamp().is_some();
    // Each setter leaves a part alone if the text had it.
    let _ = parsed.set_minute(0);
    if parsed.hour_mod_12().is_none() {
        parsed.set_hour(0).ok()?;
    }
    let clock = parsed.to_naive_time().ok()?;
    Some(Parts {
        date: if has_date {
            Some(day_of(&mut parsed)?)
        } else {
            None
        },
        clock: (has_clock || !has_date).then_some(clock),
        offset_seconds: parsed.offset(),
        order: None,
    })
}

fn parsed(text: &str, mut format: &str) -> Option<Parsed> {
    let mut parsed = Parsed::new();
    let mut rest = text;
    // For chrono, `%f` counts nanoseconds, so that `.5` would be five of them.
    if let Some((start, end)) = format.split_once("%f")
        && start.ends_with(['.', ','])
    {
        let after = format::parse_and_remainder(&mut parsed, text, StrftimeItems::new(start));
        let digits;
        (digits, rest) = split_digits(after.ok()?);
        let kept = &digits[..digits.len().min(9)];
        let nanos = kept.parse::<i64>().ok()? * 10_i64.pow(9 - kept.len() as u32);
        parsed.set_nanosecond(nanos).ok()?;
        format = end;
    }
    format::parse(&mut parsed, rest, StrftimeItems::new(format)).ok()?;
    // `%Y` also takes two digits, but nobody means the year 30.
    let is_short = |year: i32| year < 100 && !text.contains(&format!("{year:04}"));
    (!parsed.year().is_some_and(is_short)).then_some(parsed)
}

/// A month or a year alone stands for its first day.
fn day_of(parsed: &mut Parsed) -> Option<NaiveDate> {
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
