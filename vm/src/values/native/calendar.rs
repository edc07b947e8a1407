//! Native functions for `std.date`. None fails: each has a result for invalid arguments, and the module then says what is wrong.

use super::string::NOWHERE;
use super::{ByteRange, Words};
use crate::base::error::Stop;
use crate::memory::{Memory, Role};
use crate::values::bytes;
use jiff::civil::Date;
use jiff::tz::{AmbiguousOffset, Offset, TimeZone};
use jiff::{SignedDuration, Timestamp};

/// What a conversion costs in instructions, and what it costs to find an offset.
const FUEL: u64 = 8;
const ZONE_FUEL: u64 = 30;

const EPOCH: Date = Date::constant(1970, 1, 1);
/// The days from 0001-01-01 to that date, and to 10000-01-01.
const EPOCH_DAYS: i64 = 719_162;
const END_DAYS: i64 = 3_652_059;
const SECOND_US: i64 = 1_000_000;
const DAY_US: i64 = 86_400 * SECOND_US;
/// No zone has an offset of one microsecond.
const NO_ZONE: u64 = 1;

fn date_of([year, month, day]: [i64; 3]) -> Option<Date> {
    let year = year.try_into().ok().filter(|year| *year >= 1)?;
    Date::new(year, month.try_into().ok()?, day.try_into().ok()?).ok()
}

fn days_to(date: Date) -> i64 {
    EPOCH_DAYS + date.duration_since(EPOCH).as_hours() / 24
}

fn date_after(days: i64) -> Option<Date> {
    if !(0..END_DAYS).contains(&days) {
        return None;
    }
    EPOCH
        .checked_add(SignedDuration::from_hours(24 * (days - EPOCH_DAYS)))
        .ok()
}

fn as_number(date: Date) -> u64 {
    date.year() as u64 * 10_000 + date.month() as u64 * 100 + date.day() as u64
}

pub(super) fn date_to_days<R: Role>(
    memory: &mut Memory<'_, R>,
    fields: Words,
) -> Result<u64, Stop> {
    memory.charge(FUEL)?;
    let date = date_of(fields.map(u64::cast_signed));
    Ok(date.map_or(NOWHERE, |date| days_to(date).cast_unsigned()))
}

pub(super) fn days_to_date<R: Role>(
    memory: &mut Memory<'_, R>,
    [days, ..]: Words,
) -> Result<u64, Stop> {
    memory.charge(FUEL)?;
    Ok(date_after(days.cast_signed()).map_or(NOWHERE, as_number))
}

/// Replaces the zeros of a pattern by the digits of a number.
fn filled<const LENGTH: usize>(pattern: &[u8; LENGTH], mut number: u64) -> [u8; LENGTH] {
    let mut text = *pattern;
    for digit in text.iter_mut().rev().filter(|byte| **byte == b'0') {
        *digit += (number % 10) as u8;
        number /= 10;
    }
    text
}

/// The inverse of [`filled`].
fn number_in<const LENGTH: usize>(pattern: &[u8; LENGTH], text: &[u8; LENGTH]) -> Option<i64> {
    pattern
        .iter()
        .zip(text)
        .try_fold(0, |number, pair| match pair {
            (b'0', digit @ b'0'..=b'9') => Some(10 * number + i64::from(digit - b'0')),
            (sign, byte) => (sign == byte).then_some(number),
        })
}

const DATE: &[u8; 10] = b"0000-00-00";
const CLOCK: &[u8; 8] = b"00:00:00";

pub(super) fn date_to_text<R: Role>(
    memory: &mut Memory<'_, R>,
    fields: Words,
) -> Result<u64, Stop> {
    memory.charge(FUEL)?;
    let fields @ [year, month, day] = fields.map(u64::cast_signed);
    match date_of(fields) {
        Some(date) => bytes::new(memory, &filled(DATE, as_number(date))),
        None => bytes::new(memory, format!("{year:04}-{month:02}-{day:02}").as_bytes()),
    }
}

pub(super) fn time_to_text<R: Role>(
    memory: &mut Memory<'_, R>,
    [time, ..]: Words,
) -> Result<u64, Stop> {
    memory.charge(FUEL)?;
    let time = time.cast_signed();
    let Some(date) = date_after(EPOCH_DAYS + time.div_euclid(DAY_US)) else {
        return Ok(0);
    };
    let seconds = time.rem_euclid(DAY_US) / SECOND_US;
    let clock = seconds / 3600 * 10_000 + seconds / 60 % 60 * 100 + seconds % 60;
    let fraction = time.rem_euclid(SECOND_US).cast_unsigned();
    let parts: [&[u8]; 4] = [
        &filled(DATE, as_number(date)),
        b"T",
        &filled(CLOCK, clock.cast_unsigned()),
        &filled(b".000000", fraction),
    ];
    let used = if fraction == 0 { &parts[..3] } else { &parts };
    bytes::new(memory, &used.concat())
}

fn date_in(text: &[u8; 10]) -> Option<Date> {
    let number = number_in(DATE, text)?;
    date_of([number / 10_000, number / 100 % 100, number % 100])
}

pub(super) fn parse_date<R: Role>(
    memory: &mut Memory<'_, R>,
    [text, ..]: Words,
) -> Result<u64, Stop> {
    memory.charge(FUEL)?;
    if bytes::len(memory, text)? != DATE.len() as u64 {
        return Ok(NOWHERE);
    }
    let text = ByteRange::whole(memory, text)?;
    let date = text.bytes(memory)?.first_chunk().and_then(date_in);
    Ok(date.map_or(NOWHERE, as_number))
}

/// The microseconds of a time of day that is given as a number such as 235959.
fn since_midnight(clock: i64) -> Option<i64> {
    let [hours, minutes, seconds] = [clock / 10_000, clock / 100 % 100, clock % 100];
    (hours < 24 && minutes < 60 && seconds < 60)
        .then_some((3600 * hours + 60 * minutes + seconds) * SECOND_US)
}

/// The library would also accept the other forms of ISO 8601, and leap seconds.
fn time_in(text: &[u8]) -> Option<i64> {
    let (date, [b'T' | b't' | b' ', rest @ ..]) = text.split_first_chunk()? else {
        return None;
    };
    let (clock, mut rest) = rest.split_first_chunk()?;
    let mut time = days_to(date_in(date)?) * DAY_US + since_midnight(number_in(CLOCK, clock)?)?;
    if let [b'.', b'0'..=b'9', ..] = rest {
        rest = &rest[1..];
        let mut unit = SECOND_US;
        while let [digit @ b'0'..=b'9', others @ ..] = rest {
            unit /= 10;
            time += unit * i64::from(digit - b'0');
            rest = others;
        }
    }
    let offset = |text: &[u8]| since_midnight(100 * number_in(b"00:00", text.try_into().ok()?)?);
    time += match rest {
        [b'Z' | b'z'] => 0,
        [b'+', ahead @ ..] => -offset(ahead)?,
        [b'-', behind @ ..] => offset(behind)?,
        _ => return None,
    };
    (0..END_DAYS * DAY_US).contains(&time).then_some(time)
}

pub(super) fn parse_time<R: Role>(
    memory: &mut Memory<'_, R>,
    [text, ..]: Words,
) -> Result<u64, Stop> {
    memory.charge(FUEL)?;
    let text = ByteRange::whole(memory, text)?;
    Ok(time_in(text.bytes(memory)?).map_or(NOWHERE, i64::cast_unsigned))
}

/// A local time that occurs twice or never has the offset from before the clocks change.
fn offset_in(zone: &TimeZone, time: i64, is_local: bool) -> Option<Offset> {
    // The library's times end before the year 9999 does. But the calendar repeats after 400 years.
    const CYCLE_SECONDS: i64 = 146_097 * 86_400;
    const LATE_SECONDS: i64 = 15 * CYCLE_SECONDS;
    let mut seconds = time.div_euclid(SECOND_US).max(-LATE_SECONDS);
    if seconds > LATE_SECONDS {
        seconds = LATE_SECONDS + seconds % CYCLE_SECONDS;
    }
    let time = Timestamp::from_second(seconds).ok()?;
    if !is_local {
        return Some(zone.to_offset(time));
    }
    Some(
        match zone
            .to_ambiguous_timestamp(Offset::UTC.to_datetime(time))
            .offset()
        {
            AmbiguousOffset::Unambiguous { offset } => offset,
            AmbiguousOffset::Gap { before, .. } | AmbiguousOffset::Fold { before, .. } => before,
        },
    )
}

pub(super) fn zone_offset<R: Role>(
    memory: &mut Memory<'_, R>,
    [time, rules, is_local]: Words,
) -> Result<u64, Stop> {
    memory.charge(ZONE_FUEL)?;
    let rules = ByteRange::whole(memory, rules)?;
    let mut zones = std::mem::take(&mut memory.work.zones);
    let offset = rules
        .bytes(memory)
        .map(|rules| offset_in(zones.get(rules)?, time.cast_signed(), is_local != 0));
    memory.work.zones = zones;
    Ok(offset?.map_or(NO_ZONE, |offset| {
        (i64::from(offset.seconds()) * SECOND_US).cast_unsigned()
    }))
}
