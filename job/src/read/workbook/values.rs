//! The text of one cell of a workbook.

use crate::read::records::sheet::UNCOMPUTED;
use calamine::{CellErrorType, DataRef, ExcelDateTime};
use jiff::SignedDuration;
use pasc_traces::numbers::append_int;
use std::fmt::Write;

const DAY_MS: f64 = 86_400_000.0;
/// The number of the day after 31 December 9999.
const END_OF_CALENDAR: f64 = 2_958_466.0;
/// A double holds every whole number up to this one.
const EXACT: f64 = (1_u64 << f64::MANTISSA_DIGITS) as f64;
const SHOWN_DIGITS: usize = f64::DIGITS as usize;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// A number or an error.
    Bare,
    Text,
    Date,
    /// A date with a time of day.
    Time,
    /// A time of day, or a length of time.
    Clock,
    /// A date in the first weeks of the calendar, with its milliseconds. In a column of times, it is a duration instead.
    Early(u32),
}

/// The value of a formula whose result was not saved.
pub(super) fn uncomputed() -> DataRef<'static> {
    DataRef::Error(CellErrorType::Other(UNCOMPUTED.to_owned()))
}

pub(super) fn write(value: &DataRef, out: &mut String) -> Kind {
    match value {
        DataRef::Empty => Kind::Text,
        DataRef::Int(int) => {
            append_int(*int, out);
            Kind::Bare
        }
        DataRef::Float(float) => number(*float, out),
        DataRef::String(text) => plain(text, out),
        DataRef::SharedString(text) => plain(text, out),
        DataRef::Bool(truth) => plain(if *truth { "true" } else { "false" }, out),
        DataRef::DateTime(time) => serial(time, out),
        DataRef::DateTimeIso(text) => {
            let (date, clock) = text.split_once('T').unwrap_or((text, ""));
            out.push_str(date);
            if clock.trim_matches(['0', ':', '.']).is_empty() {
                return Kind::Date;
            }
            out.extend([" ", clock]);
            Kind::Time
        }
        DataRef::DurationIso(text) => match text.parse::<SignedDuration>() {
            Ok(length) => clock(length.as_secs_f64() * 1000.0, out),
            Err(_) => plain(text, out),
        },
        DataRef::Error(cause) => error(&cause.to_string(), out),
    }
}

fn plain(text: &str, out: &mut String) -> Kind {
    out.push_str(text);
    Kind::Text
}

fn error(name: &str, out: &mut String) -> Kind {
    let is_usual = |it: &char| it.is_ascii_alphanumeric() || "/!?_-".contains(*it);
    out.push('#');
    out.extend(name.chars().filter(is_usual));
    Kind::Bare
}

/// A spreadsheet shows 15 digits, which hides the error of `0.1 + 0.2`. A longer whole number may be an id, so it keeps its digits.
fn number(float: f64, out: &mut String) -> Kind {
    if !float.is_finite() {
        return error("NUM!", out);
    }
    if float.fract() == 0.0 && float.abs() <= EXACT {
        append_int(float as i64, out);
        return Kind::Bare;
    }
    let _ = write!(out, "{float}");
    if out.len() > SHOWN_DIGITS {
        let rounded = format!("{float:.*e}", SHOWN_DIGITS - 1)
            .parse()
            .unwrap_or(float);
        out.clear();
        let _ = match rounded.abs() {
            1e-18..EXACT => write!(out, "{rounded}"),
            _ => write!(out, "{rounded:e}"),
        };
    }
    Kind::Bare
}

/// A number of days, in the format of a date, a time of day or a length of time.
fn serial(time: &ExcelDateTime, out: &mut String) -> Kind {
    let days = time.as_f64();
    if time.is_duration() && days.abs() < END_OF_CALENDAR || (0.0..1.0).contains(&days) {
        return clock(days * DAY_MS, out);
    }
    if !(1.0..END_OF_CALENDAR).contains(&days) {
        return error("DATE!", out);
    }
    let (year, month, day, hour, minute, second, milli) = time.to_ymd_hms_milli();
    let _ = write!(out, "{year:04}-{month:02}-{day:02}");
    let seconds = (u32::from(hour) * 60 + u32::from(minute)) * 60 + u32::from(second);
    let kind = match 1000 * seconds + u32::from(milli) {
        0 => Kind::Date,
        millis => {
            out.push(' ');
            clock(millis.into(), out);
            Kind::Time
        }
    };
    u32::try_from((days * DAY_MS).round() as i64).map_or(kind, Kind::Early)
}

pub(super) fn clock(millis: f64, out: &mut String) -> Kind {
    let millis = millis.round() as i64;
    if millis < 0 {
        out.push_str(&pasc_traces::literal::duration(millis.saturating_mul(1000)));
        return Kind::Clock;
    }
    let seconds = millis / 1000;
    let (hours, minutes) = (seconds / 3600, seconds / 60 % 60);
    let _ = write!(out, "{hours:02}:{minutes:02}:{:02}", seconds % 60);
    if millis % 1000 != 0 {
        let _ = write!(out, ".{:03}", millis % 1000);
    }
    Kind::Clock
}
