//! `Date`: its literal, and the difference of two dates.

use std::rc::Rc;

use pasc_vm::error::ErrorCode::Assertion;

use super::Result;
use super::value::{Shape, Value};

const DAY_MICROS: i64 = 86_400_000_000;

pub(super) fn is_date(value: &Value) -> bool {
    matches!(value, Value::Compound(shape, _) if shape.is_library && shape.plain_name() == "Date")
}

/// A literal such as `2030-01-31`.
pub(super) fn parse(text: &str) -> Value {
    let shape = Shape {
        name: "Date".into(),
        fields: vec!["year".into(), "month".into(), "day".into()],
        variant: None,
        is_library: true,
    };
    let fields = text.split('-').map(|it| Value::Int(it.parse().unwrap()));
    Value::Compound(shape.into(), Rc::new(fields.collect()))
}

pub(super) fn difference(left: &Value, right: &Value) -> Result {
    Ok(Value::Duration((days(left)? - days(right)?) * DAY_MICROS))
}

pub(super) fn exists(date: &Value) -> bool {
    days(date).is_ok()
}

/// The number of a day, by adding up the years and months before it.
fn days(date: &Value) -> Result<i64> {
    let [year, month, day] = [0, 1, 2].map(|at| date.parts().1[at].int());
    let leap_days = |year: i64| i64::from(year % 400 == 0 || year % 4 == 0 && year % 100 != 0);
    let months = [
        31,
        28 + leap_days(year),
        31,
        30,
        31,
        30,
        31,
        31,
        30,
        31,
        30,
        31,
    ];
    if !(1..=9999).contains(&year)
        || !(1..=12).contains(&month)
        || !(1..=months[month as usize - 1]).contains(&day)
    {
        return Err(Assertion.into());
    }
    let before_year: i64 = (1..year).map(|year| 365 + leap_days(year)).sum();
    Ok(before_year + months[..month as usize - 1].iter().sum::<i64>() + day)
}
