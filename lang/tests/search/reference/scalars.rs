//! The methods of numbers, text and bytes.

use pasc_vm::error::ErrorCode::*;

use super::operators::negate;
use super::value::Value::{self, *};
use super::{Result, Stop};

pub(super) fn method(base: &Value, name: &str, arguments: &[Value]) -> Result {
    match base {
        Int(number) => of_int(*number, name, arguments),
        Float(number) => of_float(*number, name, arguments),
        _ => of_string(base, name, arguments),
    }
}

fn of_int(n: i64, name: &str, arguments: &[Value]) -> Result {
    Ok(match (name, arguments) {
        ("abs", []) if n < 0 => negate(Int(n))?,
        ("abs", []) => Int(n),
        ("wrapping_add", [Int(m)]) => Int(n.wrapping_add(*m)),
        ("wrapping_sub", [Int(m)]) => Int(n.wrapping_sub(*m)),
        ("wrapping_mul", [Int(m)]) => Int(n.wrapping_mul(*m)),
        ("bit_and", [Int(m)]) => Int(n & m),
        ("bit_or", [Int(m)]) => Int(n | m),
        ("bit_xor", [Int(m)]) => Int(n ^ m),
        ("shift_left", [Int(by @ 0..64)]) => Int(n << by),
        ("shift_right", [Int(by @ 0..64)]) => Int((n as u64 >> by) as i64),
        ("to_be" | "to_le", [Int(width @ 1..=8)]) => {
            // The number may fit with a sign or without.
            let range = 1i128 << (8 * width);
            if !(-range / 2..range).contains(&n.into()) {
                return Err(DoesNotFit.into());
            }
            let mut bytes = n.to_le_bytes()[..*width as usize].to_vec();
            if name == "to_be" {
                bytes.reverse();
            }
            Bytes(bytes.into())
        }
        ("shift_left" | "shift_right" | "to_be" | "to_le", _) => return Err(BadArgument.into()),
        ("to_float", []) => Float(n as f64),
        ("bits_to_float", []) => Value::float(f64::from_bits(n as u64))?,
        _ => panic!("`int` has no method `{name}`"),
    })
}

fn of_float(x: f64, name: &str, arguments: &[Value]) -> Result {
    Ok(match (name, arguments) {
        ("abs", []) => Float(x.abs()),
        ("sqrt", []) => Value::float(x.sqrt())?,
        ("exp", []) => Value::float(libm::exp(x))?,
        ("ln", []) => Value::float(libm::log(x))?,
        ("log2", []) => Value::float(libm::log2(x))?,
        ("log10", []) => Value::float(libm::log10(x))?,
        ("sin", []) => Value::float(libm::sin(x))?,
        ("cos", []) => Value::float(libm::cos(x))?,
        ("tan", []) => Value::float(libm::tan(x))?,
        ("asin", []) => Value::float(libm::asin(x))?,
        ("acos", []) => Value::float(libm::acos(x))?,
        ("atan", []) => Value::float(libm::atan(x))?,
        ("pow", [Float(y)]) => Value::float(libm::pow(x, *y))?,
        ("atan2", [Float(other)]) => Value::float(libm::atan2(x, *other))?,
        ("floor", []) => Float(x.floor()),
        ("ceil", []) => Float(x.ceil()),
        ("round", []) => Float(x.round()),
        ("is_finite", []) => Bool(x.is_finite()),
        ("to_int", []) => Int((x as i128).try_into().or(Err(Overflow))?),
        ("to_bits", []) => Int(x.to_bits() as i64),
        ("to_scientific", [Int(digits @ 1..=40)]) => {
            Value::text(format!("{x:.*e}", *digits as usize - 1))
        }
        ("to_scientific", _) => return Err(BadArgument.into()),
        _ => panic!("`float` has no method `{name}`"),
    })
}

/// The number in 1 to 8 bytes, if it fits into an `int`.
pub(super) fn number_in(bytes: &[u8], is_big_endian: bool, is_signed: bool) -> Option<i64> {
    let mut bytes = bytes.to_vec();
    if !is_big_endian {
        bytes.reverse();
    }
    let sign = -i128::from(is_signed && bytes[0] >= 0x80);
    let number = bytes.iter().fold(sign, |n, byte| n << 8 | *byte as i128);
    number.try_into().ok()
}

fn of_string(base: &Value, name: &str, arguments: &[Value]) -> Result {
    let (bytes, text) = (base.bytes(), str::from_utf8(base.bytes()).ok());
    let occurs = |part: &Value, at: i64| {
        let rest = usize::try_from(at).ok().and_then(|at| bytes.get(at..));
        rest.is_some_and(|rest| rest.starts_with(part.bytes()))
    };
    let end = bytes.len() as i64;
    let find = |part, from| (from..=end).find(|at| from >= 0 && occurs(part, *at));
    let address = || (1..=63).contains(&end).then(|| base.clone());
    Ok(match (name, arguments) {
        ("starts_with", [part]) => Bool(occurs(part, 0)),
        ("starts_with", [part, at]) => Bool(occurs(part, at.int())),
        ("ends_with", [part]) => Bool(bytes.ends_with(part.bytes())),
        ("contains", [part]) => Bool(find(part, 0).is_some()),
        ("find", [part]) => Value::option(find(part, 0).map(Int)),
        ("find", [part, Int(from @ 0..)]) => Value::option(find(part, *from).map(Int)),
        ("find", [_, _]) => Value::option(None),
        ("find_last", [part]) => Value::option((0..=end).rfind(|at| occurs(part, *at)).map(Int)),
        ("get", [at]) => Value::option(at.index(bytes.len()).ok().map(|at| Int(bytes[at].into()))),
        ("repeat", [times]) => base.like(&bytes.repeat(times.int().max(0) as usize))?,
        ("to_upper", []) => Value::text(text.unwrap().to_uppercase()),
        ("to_lower", []) => Value::text(text.unwrap().to_lowercase()),
        ("matches" | "first_match" | "captures", [Text(pattern)]) => {
            search(text.unwrap(), name, pattern)?
        }
        ("to_ascii_upper", []) => base.like(&bytes.to_ascii_uppercase())?,
        ("to_ascii_lower", []) => base.like(&bytes.to_ascii_lowercase())?,
        ("trim", []) => Value::text(text.unwrap().trim()),
        ("replace", [Text(old), _]) if old.is_empty() => base.clone(),
        ("replace", [Text(old), Text(new)]) => Value::text(text.unwrap().replace(&**old, new)),
        ("split", [Text(separator)]) if separator.is_empty() => Value::list([base.clone()]),
        ("split", [Text(at)]) => Value::list(text.unwrap().split(&**at).map(Value::text)),
        ("parse_int", []) => {
            let digits = text.filter(|text| !text.starts_with('+') && end <= 64);
            Value::option(digits.and_then(|digits| digits.parse().ok()).map(Int))
        }
        ("parse_float", []) => {
            let has_digits = bytes.iter().any(u8::is_ascii_digit);
            let number = text.and_then(|text| text.parse::<f64>().ok());
            let number = number.filter(|x| x.is_finite() || x.is_infinite() && !has_digits);
            Value::option(number.map(Float))
        }
        ("parse_hex", []) => {
            let digit = |byte: &u8| char::from(*byte).to_digit(16);
            let byte = |pair: &[u8]| Some((digit(&pair[0])? * 16 + digit(pair.get(1)?)?) as u8);
            Value::option(bytes.chunks(2).map(byte).collect::<Option<_>>().map(Bytes))
        }
        ("counted", [marker]) => {
            let marker = u8::try_from(marker.int()).or(Err(DoesNotFit))?;
            let length = format!("{}\r\n", bytes.len());
            Value::Bytes(
                [&[marker], length.as_bytes(), bytes, b"\r\n"]
                    .concat()
                    .into(),
            )
        }
        ("counted_end", [at, marker]) => match counted(bytes, at.int()) {
            Some(data) if i64::from(bytes[at.int() as usize]) == marker.int() => {
                Value::count(data.end + 2)
            }
            _ => Value::Int(-1),
        },
        ("counted_at", [at]) => {
            Value::Bytes(bytes[counted(bytes, at.int()).ok_or(BadArgument)?].into())
        }
        ("to_hex", []) => Value::text(String::from_iter(bytes.iter().map(|b| format!("{b:02x}")))),
        ("to_bytes", []) => Bytes(bytes.into()),
        ("try_text", []) => Value::option(text.map(Value::text)),
        ("to_address", []) => address().ok_or(BadAddress)?,
        ("try_address", []) => Value::option(address()),
        ("be" | "le" | "signed_be" | "signed_le", []) => {
            if !(1..=8).contains(&end) {
                return Err(BadArgument.into());
            }
            let number = number_in(bytes, name.ends_with("be"), name.starts_with("signed"));
            Int(number.ok_or(DoesNotFit)?)
        }
        _ => panic!("{base} has no method `{name}`"),
    })
}

fn search(text: &str, name: &str, pattern: &str) -> Result {
    let regex = regex::Regex::new(pattern).or(Err(Stop::Unspecified(
        "the reason why a pattern is invalid",
    )))?;
    let group = |found: Option<regex::Match>| Value::text(found.map_or("", |it| it.as_str()));
    let groups = regex.captures(text);
    Ok(match name {
        "matches" => Bool(groups.is_some()),
        "first_match" => Value::option(groups.map(|it| group(it.get(0)))),
        _ => Value::option(groups.map(|it| Value::list(it.iter().map(group)))),
    })
}

/// Where the data of the counted string at an index lies.
fn counted(bytes: &[u8], at: i64) -> Option<std::ops::Range<usize>> {
    let start = usize::try_from(at).ok()? + 1;
    let digits = bytes
        .get(start..)?
        .iter()
        .take_while(|it| it.is_ascii_digit())
        .count();
    let size: u32 = str::from_utf8(&bytes[start..start + digits])
        .ok()?
        .parse()
        .ok()?;
    let data = start + digits + 2..start + digits + 2 + size as usize;
    (digits <= 9 && data.end + 2 <= bytes.len() && bytes[..data.start].ends_with(b"\r\n"))
        .then_some(data)
}
