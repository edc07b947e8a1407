//! Values of `Date` in `std.date`. A date is the day that is written, so no zone moves it.

use super::times::{self, DateOrder};
use super::{Spelling, Unreadable};
use crate::numbers::{self, append_int, calendar};
use jiff::civil;
use pasc_vm::types::{Type, TypeTable};

/// The year, month and day.
pub(crate) type Date = [i64; 3];

/// Whether this is the record of `std.date`.
pub fn is_date(types: &TypeTable, ty: &Type) -> bool {
    let Type::Record { name, fields } = ty else {
        return false;
    };
    name == "Date"
        && fields
            .iter()
            .map(|field| &field.name)
            .eq(["year", "month", "day"])
        && fields
            .iter()
            .all(|field| matches!(types.get(field.ty), Some(Type::Int)))
}

/// The date, if it exists in the years 1 to 9999.
pub(crate) fn valid(date: Date) -> Option<Date> {
    let [year @ 1..=9999, month @ 1..=12, day @ 1..=31] = date else {
        return None;
    };
    calendar::days(year, month, day).map(|_| date)
}

/// Appends a valid date as `2030-01-31`.
pub(crate) fn write([year, month, day]: Date, out: &mut String) {
    let start = out.len();
    // The leading 1 keeps the zeros after it.
    append_int(((10_000 + year) * 100 + month) * 100 + day, out);
    out.remove(start);
    out.insert(start + 4, '-');
    out.insert(start + 7, '-');
}

/// Reads only the form `2030-01-31`.
pub(crate) fn plain(text: &str) -> Option<Date> {
    if !matches!(text.as_bytes(), [_, _, _, _, b'-', _, _, b'-', _, _]) || text.contains('+') {
        return None;
    }
    let [year, month, day] = [&text[..4], &text[5..7], &text[8..]].map(numbers::int);
    valid([year?, month?, day?])
}

/// Reads a date in any spelling. Also returns the order of day and month, if only their sizes have shown it.
pub(crate) fn read(
    text: &str,
    spelling: &Spelling,
) -> Result<(Date, Option<DateOrder>), Unreadable> {
    if let Some(format) = &spelling.date_format
        && let Some(date) = format.read(text)?.and_then(|parts| parts.date)
    {
        return Ok((fields(date)?, None));
    }
    let written = times::written(text).ok_or(Unreadable::NotDate)?;
    let parts = written.parts(spelling).map_err(|why| match why {
        Unreadable::NotTime => Unreadable::NotDate,
        other => other,
    })?;
    // Spreadsheets and databases add midnight to their dates.
    if parts.clock.is_some_and(|clock| clock != civil::Time::MIN) {
        return Err(Unreadable::TimeInDate);
    }
    Ok((fields(parts.date.ok_or(Unreadable::NotDate)?)?, parts.order))
}

fn fields(date: civil::Date) -> Result<Date, Unreadable> {
    valid([date.year().into(), date.month().into(), date.day().into()]).ok_or(Unreadable::NotDate)
}
