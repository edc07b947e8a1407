//! `Decimal`, as a whole number of units of 10⁻¹⁸. Every failure is that of an assertion.

use std::cmp::Ordering;
use std::rc::Rc;

use num_bigint::{BigInt, Sign};
use pasc_lang::tree::BinaryOperator::{self, *};
use pasc_vm::error::ErrorCode::Assertion;

use super::Result;
use super::value::{Shape, Value};

fn ten_to(power: i64) -> BigInt {
    BigInt::from(10).pow(power as u32)
}

pub(super) fn is_decimal(value: &Value) -> bool {
    matches!(value, Value::Compound(shape, _) if shape.is_library && shape.plain_name() == "Decimal")
}

/// The units of a `Decimal` or an `int`.
fn units(value: &Value) -> Result<BigInt> {
    match value {
        Value::Int(whole) => of_fields(*whole, 0),
        _ => of_fields(value.parts().1[0].int(), value.parts().1[1].int()),
    }
}

fn of_fields(whole: i64, fraction: i64) -> Result<BigInt> {
    let fits = |field: i64| field.unsigned_abs() < 10u64.pow(18);
    let is_valid = fits(whole) && fits(fraction) && whole.signum() * fraction.signum() >= 0;
    Ok(is_valid
        .then(|| whole * ten_to(18) + fraction)
        .ok_or(Assertion)?)
}

fn of_units(units: BigInt) -> Result {
    if units.magnitude() >= ten_to(36).magnitude() {
        return Err(Assertion.into());
    }
    let fields =
        [&units / ten_to(18), &units % ten_to(18)].map(|it| Value::Int(it.try_into().unwrap()));
    let shape = Shape {
        name: "Decimal".into(),
        fields: vec!["whole".into(), "fraction".into()],
        variant: None,
        is_library: true,
    };
    Ok(Value::Compound(shape.into(), Rc::new(fields.into())))
}

/// A number such as `19.99`, `-2` or `1e-3`, with at most 18 places.
pub(super) fn parse(text: &str) -> Result {
    let text = text.replace('_', "");
    let (digits, exponent) = text.split_once(['e', 'E']).unwrap_or((&text, "0"));
    let (whole, fraction) = digits.split_once('.').unwrap_or((digits, ""));
    let shift = 18 - fraction.len() as i64 + exponent.parse::<i64>().unwrap();
    let number: BigInt = format!("{whole}{fraction}").parse().or(Err(Assertion))?;
    of_units(number * ten_to(shift.max(0)) / ten_to((-shift).max(0)))
}

/// A fraction as a whole number. `rounding` is the number of a variant of `Rounding`.
fn rounded(above: BigInt, below: BigInt, rounding: i64) -> BigInt {
    let (towards_zero, rest) = (&above / &below, &above % &below);
    let is_negative = above.sign() != below.sign();
    let is_away = match (rounding, (rest.magnitude() * 2u8).cmp(below.magnitude())) {
        _ if rest.sign() == Sign::NoSign => false,
        (0..=2, Ordering::Greater) | (1, Ordering::Equal) | (3, _) => true,
        (0, Ordering::Equal) => towards_zero.bit(0),
        (5, _) => !is_negative,
        (6, _) => is_negative,
        _ => false,
    };
    towards_zero + i32::from(is_away) * if is_negative { -1 } else { 1 }
}

fn calculate(operator: BinaryOperator, a: BigInt, b: BigInt, places: i64, rounding: i64) -> Result {
    let unit = ten_to(18 - places);
    of_units(match operator {
        Div | Rem if b.sign() == Sign::NoSign => return Err(Assertion.into()),
        Add => a + b,
        Sub => a - b,
        Mul => rounded(a * b, ten_to(18) * &unit, rounding) * unit,
        Div => rounded(a * ten_to(18), b * &unit, rounding) * unit,
        _ => a % b,
    })
}

pub(super) fn arithmetic(operator: BinaryOperator, left: &Value, right: &Value) -> Result {
    calculate(operator, units(left)?, units(right)?, 18, 0)
}

/// With exactly `places` digits after the point, or else with as few as possible.
pub(super) fn to_text(value: &Value, places: Option<i64>) -> Result<String> {
    let shown = places.unwrap_or(18);
    let number = rounded(units(value)?, ten_to(18 - shown), 0);
    let digits = format!(
        "{:0>1$}",
        number.magnitude().to_string(),
        shown as usize + 1
    );
    let (whole, fraction) = digits.split_at(digits.len() - shown as usize);
    let fraction = if places.is_some() {
        fraction
    } else {
        fraction.trim_end_matches('0')
    };
    let sign = if number.sign() == Sign::Minus {
        "-"
    } else {
        ""
    };
    Ok(format!("{sign}{whole}.{fraction}")
        .trim_end_matches('.')
        .to_string())
}

/// The methods of `Decimal`, and those that make one.
pub(super) fn method(base: &Value, name: &str, arguments: &[Value]) -> Result {
    match (name, base, arguments) {
        ("to_decimal", Value::Int(_), []) => of_units(units(base)?),
        ("to_decimal", Value::Float(x), [Value::Int(places @ 0..=18)]) => {
            parse(&format!("{x:.*}", *places as usize))
        }
        ("round", _, [Value::Int(places @ 0..=18)]) => {
            calculate(Mul, units(base)?, ten_to(18), *places, 0)
        }
        ("round", _, [Value::Int(places @ 0..=18), rounding]) => calculate(
            Mul,
            units(base)?,
            ten_to(18),
            *places,
            rounding.parts().0.variant.unwrap().into(),
        ),
        ("to_decimal" | "round", ..) => Err(Assertion.into()),
        ("floor", ..) => calculate(Mul, units(base)?, ten_to(18), 0, 6),
        ("ceil", ..) => calculate(Mul, units(base)?, ten_to(18), 0, 5),
        ("abs", ..) => of_units(units(base)?.magnitude().clone().into()),
        ("to_int", ..) => Ok(Value::Int((units(base)? / ten_to(18)).try_into().unwrap())),
        ("to_float", ..) => Ok(Value::Float(to_text(base, None)?.parse().unwrap())),
        _ => panic!("`Decimal` has no method `{name}`"),
    }
}

/// What `decimal.parse` accepts: a sign, and 1 to 18 digits on each side of the point, if there is one.
fn parse_strictly(text: &str) -> Option<Value> {
    let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
    let are_digits =
        |part: &str| (1..=18).contains(&part.len()) && part.bytes().all(|it| it.is_ascii_digit());
    unsigned
        .splitn(2, '.')
        .all(are_digits)
        .then(|| parse(text).ok())?
}

/// With at least `places` digits after the point.
fn padded(whole: i64, fraction: i64, places: i64) -> Result<String> {
    let number = of_units(of_fields(whole, fraction)?)?;
    if !(0..=18).contains(&places) {
        return Err(Assertion.into());
    }
    let needed = to_text(&number, None)?
        .split_once('.')
        .map_or(0, |(_, after)| after.len());
    to_text(&number, Some(places.max(needed as i64)))
}

/// The native functions of `std.decimal`, which fail with an empty or marked result. Here, the left operand is a list.
pub(super) fn native(name: &str, arguments: &[Value]) -> Value {
    let marked = |result: Result| {
        result.unwrap_or_else(|_| {
            let Value::Compound(shape, _) = &arguments[0] else {
                panic!("`{name}` takes a decimal");
            };
            let fields = [10i64.pow(18), 0].map(Value::Int);
            Value::Compound(shape.clone(), Rc::new(fields.into()))
        })
    };
    let combined = |operator| marked(arithmetic(operator, &arguments[0], &arguments[1]));
    let operator = match name {
        "is_small" => {
            let number = of_fields(arguments[0].int(), arguments[1].int());
            let limit = ten_to(36) / 4u8;
            return Value::Bool(number.is_ok_and(|it| it.magnitude() < limit.magnitude()));
        }
        "carry" => {
            let whole = arguments[0].int();
            let sum = whole * ten_to(18) + arguments[1].int();
            return Value::Int((sum / ten_to(18) - whole).try_into().unwrap());
        }
        "product" => return combined(Mul),
        "quotient" => return combined(Div),
        "rounded" => {
            let (places, rounding) = (arguments[1].int() / 8, arguments[1].int() % 8);
            let round = |number| calculate(Mul, number, ten_to(18), places, rounding);
            return marked(units(&arguments[0]).and_then(round));
        }
        "parse" => {
            let number = parse_strictly(str::from_utf8(arguments[0].bytes()).unwrap());
            return Value::Bytes(number.map_or(Vec::new(), |it| it.encode()).into());
        }
        "to_text" => {
            let text = padded(arguments[0].int(), arguments[1].int(), arguments[2].int());
            return Value::Text(text.unwrap_or_default().into());
        }
        "operand" => return Value::list(arguments.to_vec()),
        "mul" => Mul,
        "div" => Div,
        _ => Rem,
    };
    let left = arguments[0].elements();
    let result = of_fields(left[0].int(), left[1].int()).and_then(|a| {
        let b = of_fields(arguments[1].int(), arguments[2].int())?;
        calculate(operator, a, b, left[2].int() / 8, left[2].int() % 8)
    });
    Value::Bytes(result.map_or(Vec::new(), |it| it.encode()).into())
}
