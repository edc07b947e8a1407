//! Durations and times as people write them.

use std::time::UNIX_EPOCH;

/// Reads a duration such as `3d` or `1h30m`, or a date or RFC 3339 time from 1970 on, as microseconds.
pub(crate) fn micros(text: &str) -> Result<i64, String> {
    duration(text).or_else(|| time(text)).ok_or_else(|| {
        format!(
            "expected a duration such as `3d` or `1h30m`, or a time such as `2030-01-31T08:00:00Z`, found `{}`",
            crate::brief(text)
        )
    })
}

fn duration(text: &str) -> Option<i64> {
    let (sign, size) = text.strip_prefix('-').map_or((1, text), |size| (-1, size));
    // Months and years have no fixed length, and `5M` is more likely a mistake for `5m`.
    let mut units = size.split(|it: char| !it.is_alphabetic());
    if units.any(|unit| unit.starts_with(['M', 'y']) || unit.starts_with("mo")) {
        return None;
    }
    let size = humantime::parse_duration(size).ok()?;
    let micros = i64::try_from(size.as_micros()).ok()?;
    size.subsec_nanos()
        .is_multiple_of(1000)
        .then_some(sign * micros)
}

fn time(text: &str) -> Option<i64> {
    let utc = |text: &str| {
        let time = humantime::parse_rfc3339_weak(text).ok()?;
        i64::try_from(time.duration_since(UNIX_EPOCH).ok()?.as_micros()).ok()
    };
    let (date, clock) = text.split_at_checked(10).filter(|_| text.is_ascii())?;
    match clock.split_once(['+', '-']) {
        None if clock.is_empty() => utc(&format!("{date}T00:00:00Z")),
        None => utc(text),
        Some((local, offset)) => {
            let offset = utc(&format!("1970-01-01T{offset}:00Z"))?;
            let sign = if clock.contains('+') { -1 } else { 1 };
            Some(utc(&format!("{date}{local}Z"))? + sign * offset)
        }
    }
}
