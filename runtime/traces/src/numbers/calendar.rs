//! Dates, times and durations by arithmetic alone, to check the libraries, which look up years, months and units in tables.

const SECOND: i64 = 1_000_000;

/// The days from 1970 to a date; `None` if there is no such date.
pub(crate) fn days(year: i64, month: i64, day: i64) -> Option<i64> {
    let days = first_day(year, month) + day - 1;
    ((1..=12).contains(&month) && day >= 1 && days < first_day(year, month + 1)).then_some(days)
}

fn first_day(year: i64, month: i64) -> i64 {
    const DAYS_TO_1970: i64 = 719_468;
    // In a year that starts in March, the leap day comes last, and any five months in a row have 153 days.
    let months = 12 * year + month - 3;
    let years = months.div_euclid(12);
    let leap_days = years.div_euclid(4) - years.div_euclid(100) + years.div_euclid(400);
    365 * years + leap_days + (153 * months.rem_euclid(12) + 2) / 5 - DAYS_TO_1970
}

/// The microseconds from 1970 to a date such as `2030-01-31` and a time of day such as `T08:00:00.5`.
pub(crate) fn micros(date: &str, clock: &str) -> Option<i64> {
    let part =
        |text: &str, start: usize, length: usize| value(text.get(start..start + length)?.bytes());
    let days = days(part(date, 0, 4)?, part(date, 5, 2)?, part(date, 8, 2)?)?;
    let minutes = (days * 24 + part(clock, 1, 2)?) * 60 + part(clock, 4, 2)?;
    // A leap second counts as the second before it.
    let seconds = minutes * 60 + part(clock, 7, 2)?.min(59);
    let fraction = clock.bytes().skip(10).take_while(u8::is_ascii_digit);
    Some(seconds * SECOND + value(fraction.chain(std::iter::repeat(b'0')).take(6))?)
}

/// The microseconds of a term such as `90m`. `None` for a fraction or a unit that is spelt out.
pub(crate) fn term_micros(term: &str) -> Option<i64> {
    let (digits, unit) = term.split_at(term.bytes().take_while(u8::is_ascii_digit).count());
    let mut micros = value(digits.bytes())?;
    for (name, factor) in [
        ("us", 1),
        ("ms", 1000),
        ("s", 1000),
        ("m", 60),
        ("h", 60),
        ("d", 24),
        ("w", 7),
    ] {
        micros = micros.checked_mul(factor)?;
        if name == unit.trim() {
            return Some(micros);
        }
    }
    None
}

fn value(mut digits: impl Iterator<Item = u8>) -> Option<i64> {
    digits.try_fold(0_i64, |value, digit| {
        value
            .checked_mul(10)?
            .checked_add(char::from(digit).to_digit(10)?.into())
    })
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_days_are_those_of_the_library() {
        for year in [
            -401, -1, 0, 1, 1600, 1900, 1969, 1970, 2000, 2027, 2028, 9999,
        ] {
            for (month, day) in (0..14).flat_map(|month| (0..33).map(move |day| (month, day))) {
                let epoch = jiff::civil::date(1970, 1, 1);
                let date = jiff::civil::Date::new(year, month, day).ok();
                let expected = date.map(|date| date.duration_since(epoch).as_hours() / 24);
                assert_eq!(super::days(year.into(), month.into(), day.into()), expected);
            }
        }
    }
}
