//! Values in texts, with or without a format.

use pasc_lang::tree::{Align, Format, Notation};

use super::value::Value;
use super::{Result, decimals};

/// `"{value}"`
pub(super) fn inserted(value: &Value) -> Result<String> {
    match value {
        Value::Text(_) | Value::Duration(_) => Ok(value.to_text()),
        _ => shown(value),
    }
}

/// `"{value:?}"`, which is also the form inside another value.
fn shown(value: &Value) -> Result<String> {
    let joined = |parts: Vec<Result<String>>| {
        Ok::<_, super::Stop>(parts.into_iter().collect::<Result<Vec<_>>>()?.join(", "))
    };
    let all = |values: &[Value]| joined(values.iter().map(shown).collect());
    Ok(match value {
        Value::Text(text) => {
            let escaped = text.chars().map(|it| match it {
                '\\' | '"' | '\n' | '\r' | '\t' => it.escape_default().to_string(),
                _ => it.to_string(),
            });
            format!("\"{}\"", String::from_iter(escaped))
        }
        Value::Bytes(bytes) => {
            let escaped = bytes.iter().map(|byte| match byte {
                b'"' | b'\\' => format!("\\{}", *byte as char),
                b' '..=b'~' => (*byte as char).to_string(),
                _ => format!("\\x{byte:02x}"),
            });
            format!("b\"{}\"", String::from_iter(escaped))
        }
        Value::Duration(micros) => in_units(*micros),
        Value::List(items) => format!("[{}]", all(items)?),
        Value::Map(map) => {
            let entry = |(key, value): &(Value, Value)| match value {
                Value::Nothing => shown(key),
                _ => Ok(format!("{}: {}", shown(key)?, shown(value)?)),
            };
            format!("{{{}}}", joined(map.entries.iter().map(entry).collect())?)
        }
        _ if decimals::is_decimal(value) => decimals::to_text(value, None)?,
        Value::Compound(shape, parts) => match shape.plain_name() {
            "Date" if shape.is_library => format!(
                "{:04}-{:02}-{:02}",
                parts[0].int(),
                parts[1].int(),
                parts[2].int()
            ),
            name if parts.is_empty() => name.to_string(),
            name if shape.fields.is_empty() => format!("{name}({})", all(parts)?),
            name => {
                let fields = shape.fields.iter().zip(&**parts);
                let fields = fields.map(|(field, part)| Ok(format!("{field}: {}", shown(part)?)));
                format!("{name} {{ {} }}", joined(fields.collect())?)
            }
        },
        _ => value.to_text(),
    })
}

fn in_units(micros: i64) -> String {
    let n = micros.unsigned_abs();
    let seconds = n / 1_000_000;
    let counts = [
        seconds / 86_400,
        seconds / 3600 % 24,
        seconds / 60 % 60,
        seconds % 60,
        n / 1000 % 1000,
        n % 1000,
    ];
    let parts = counts
        .iter()
        .zip(["d", "h", "m", "s", "ms", "us"])
        .filter(|it| *it.0 > 0);
    let text = String::from_iter(parts.map(|(count, unit)| format!("{count}{unit}")));
    match micros {
        0 => "0s".into(),
        ..0 => format!("-{text}"),
        _ => text,
    }
}

fn in_notation(value: &Value, format: &Format) -> Result<String> {
    let sign = |n: &i64| if *n < 0 { "-" } else { "" };
    Ok(
        match (value, format.notation, format.places.map(|it| it as usize)) {
            (Value::Int(n), Notation::LowerHex, _) => format!("{}{:x}", sign(n), n.unsigned_abs()),
            (Value::Int(n), Notation::UpperHex, _) => format!("{}{:X}", sign(n), n.unsigned_abs()),
            (Value::Int(n), Notation::Binary, _) => format!("{}{:b}", sign(n), n.unsigned_abs()),
            (Value::Bytes(bytes), Notation::LowerHex, _) => {
                bytes.iter().map(|it| format!("{it:02x}")).collect()
            }
            (Value::Bytes(bytes), Notation::UpperHex, _) => {
                bytes.iter().map(|it| format!("{it:02X}")).collect()
            }
            (Value::Int(n), _, Some(places @ 1..)) => format!("{n}.{}", "0".repeat(places)),
            (Value::Int(n), ..) => n.to_string(),
            (Value::Float(x), _, Some(places)) => fixed(*x, places),
            (_, _, Some(places)) => decimals::to_text(value, Some(places as i64))?,
            (Value::Text(text), Notation::Usual, _) => text.to_string(),
            _ => shown(value)?,
        },
    )
}

/// A number that rounds to zero has no sign.
pub(super) fn fixed(x: f64, places: usize) -> String {
    let text = format!("{x:.places$}");
    let is_zero = text.chars().all(|it| "-0.".contains(it));
    if is_zero { text.replace('-', "") } else { text }
}

pub(super) fn formatted(value: &Value, format: &Format) -> Result<String> {
    let is_number = matches!(value, Value::Int(_) | Value::Float(_)) || decimals::is_decimal(value);
    let mut text = in_notation(value, format)?;
    let mut sign = if format.has_plus { "+" } else { "" };
    if is_number && text.starts_with('-') {
        (sign, text) = ("-", text[1..].to_string());
    }
    if format.is_grouped {
        let digits = text.chars().take_while(char::is_ascii_digit).count();
        for at in (1..digits).rev().filter(|at| (digits - at) % 3 == 0) {
            text.insert(at, ',');
        }
    }
    let missing = (format.width as usize).saturating_sub(sign.len() + text.chars().count());
    if format.has_zeros {
        return Ok(format!("{sign}{}{text}", "0".repeat(missing)));
    }
    let front = match format
        .align
        .unwrap_or(if is_number { Align::Right } else { Align::Left })
    {
        Align::Left => 0,
        Align::Centre => missing / 2,
        Align::Right => missing,
    };
    let fill = |count| format.fill.to_string().repeat(count);
    Ok(format!(
        "{}{sign}{text}{}",
        fill(front),
        fill(missing - front)
    ))
}
