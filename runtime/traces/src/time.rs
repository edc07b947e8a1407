//! Durations and times as people write them.

use crate::numbers::{calendar, confirm};
use jiff::civil::{DateTime, Time, datetime};
use std::time::Duration;

/// Whether a time of day may leave out its zone, and is then UTC.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Zone {
    Optional,
    Required,
}

/// Reads a duration such as `3d` or `1h30m`, a date or an RFC 3339 time, as microseconds.
pub(crate) fn micros(text: &str, zone: Zone) -> Result<i64, String> {
    let shown = || crate::brief(text);
    match span(text).or_else(|| time(text, zone)) {
        Some(micros) => Ok(micros),
        None if time(text, Zone::Optional).is_some() => Err(format!(
            "the time `{}` has no zone; add `Z` for UTC, or an offset such as `+02:00`",
            shown()
        )),
        None => Err(format!(
            "expected a duration such as `3d` or `1h30m`, or a time such as `2030-01-31T08:00:00Z`, found `{}`",
            shown()
        )),
    }
}

/// Reads a length of time such as `1h30m` or `26:00:05`. Options, parameters, settings and records all go through this function.
pub fn span(text: &str) -> Option<i64> {
    let Some((hours, rest)) = text.split_once(':') else {
        return duration(text);
    };
    let hours: u16 = hours.parse().ok()?;
    let rest = Time::strptime("%H:%M:%S%.f", format!("0:{rest}")).ok()?;
    Some(i64::from(hours) * 3_600_000_000 + rest.duration_since(Time::MIN).as_micros() as i64)
}

pub(crate) fn duration(text: &str) -> Option<i64> {
    let (sign, size) = text.strip_prefix('-').map_or((1, text), |size| (-1, size));
    // Months and years have no fixed length, and `5M` is more likely a mistake for `5m`.
    let mut units = size.split(|it: char| !it.is_alphabetic());
    if units.any(|unit| unit.starts_with(['M', 'y']) || unit.starts_with("mo")) {
        return None;
    }
    // humantime can panic if the sum of the terms overflows, so it gets one at a time.
    let (mut sum, mut rest) = (Duration::ZERO, size);
    loop {
        let unit = rest.find(char::is_alphabetic).unwrap_or(rest.len());
        let next = rest[unit..].find(|it: char| it.is_ascii_digit());
        let (term, later) = rest.split_at(next.map_or(rest.len(), |it| unit + it));
        // Only a lone `0` needs no unit.
        if unit == rest.len() && rest.len() < size.len() {
            return None;
        }
        let length = match humantime::parse_duration(term) {
            // humantime counts small units in nanoseconds, which end after 584 years.
            Err(humantime::DurationError::NumberOverflow) => {
                Duration::from_micros(calendar::term_micros(term)?.try_into().ok()?)
            }
            length => length.ok()?,
        };
        confirm(
            calendar::term_micros(term)
                .is_none_or(|micros| length == Duration::from_micros(micros.cast_unsigned())),
        );
        sum = sum.checked_add(length)?;
        rest = later;
        if rest.is_empty() {
            break;
        }
    }
    let micros = i64::try_from(sign * sum.as_micros().cast_signed()).ok()?;
    sum.subsec_nanos().is_multiple_of(1000).then_some(micros)
}

fn time(text: &str, zone: Zone) -> Option<i64> {
    let (date, clock) = text.split_at_checked(10).filter(|_| text.is_ascii())?;
    if clock.is_empty() {
        return utc(date, "T00:00:00");
    }
    let (local, suffix) = clock.split_at(clock.find(['Z', '+', '-']).unwrap_or(clock.len()));
    let offset = |text: &str| {
        let (hours, minutes) = text.split_at_checked(2)?;
        let minutes = minutes.strip_prefix(':').unwrap_or(minutes);
        utc("1970-01-01", &format!("T{hours}:{minutes}:00")).filter(|_| minutes.len() == 2)
    };
    let offset = match suffix.split_at_checked(1) {
        None if zone == Zone::Optional => 0,
        Some(("Z", "")) => 0,
        Some(("+", text)) => offset(text)?,
        Some(("-", text)) => -offset(text)?,
        _ => return None,
    };
    Some(utc(date, local)? - offset)
}

/// `clock` has no zone. Digits beyond microseconds are dropped.
fn utc(date: &str, clock: &str) -> Option<i64> {
    let text = format!("{date} {}", clock.strip_prefix(['T', ' '])?);
    let time = DateTime::strptime("%F %T%.f", text).ok()?;
    let nanos = time
        .duration_since(datetime(1970, 1, 1, 0, 0, 0, 0))
        .as_nanos();
    let micros = nanos.div_euclid(1000) as i64;
    // The library also takes fields without their leading zeros, which the arithmetic refuses.
    confirm(calendar::micros(date, clock)? == micros);
    Some(micros)
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: i64 = 1_000_000;

    #[test]
    fn dates_and_times_with_a_zone_are_read_everywhere() {
        for (text, seconds) in [
            ("2030-01-31", 1_896_048_000),
            ("2030-01-31T08:00:00+02:00", 1_896_069_600),
            ("2030-01-31 08:00:00.000-00:30", 1_896_078_600),
            ("2030-01-31T08:00:00+0200", 1_896_069_600),
            ("1969-12-31T23:59:59Z", -1),
            ("1970-01-01T00:00:00+01:00", -3600),
            ("1900-03-01", -2_203_891_200),
            ("0001-01-01", -62_135_596_800),
            ("1h 30m1.5s 500ms", 5402),
            ("-0", 0),
        ] {
            assert_eq!(micros(text, Zone::Required), Ok(seconds * SECOND), "{text}");
        }
    }

    #[test]
    fn only_a_request_needs_the_zone() {
        let text = "1970-01-01T08:00:00";
        assert_eq!(micros(text, Zone::Optional), Ok(8 * 3600 * SECOND));
        assert!(micros(text, Zone::Required).is_err_and(|it| it.contains("has no zone")));
    }

    #[test]
    fn overflows_and_text_after_a_time_are_refused() {
        for text in [
            "18446744073709551615s 1000ms",
            "18446744073709551614s 1s 500ms 500ms",
            "1s 0",
            "",
            "1900-02-29",
            "+970-01-01",
            "2030-01-31T08:00:00Zjunk",
            "2030-01-31T08:00:00Z02:00",
            "2030-01-31T08:00:00Z+02:00",
            "2030-01-31T08:00:00+02:00:00.5",
            "2030-01-31T08:00:00+02:00Z",
            "2030-01-31T08:00:00 ",
        ] {
            assert!(micros(text, Zone::Optional).is_err(), "{text}");
        }
    }
}
