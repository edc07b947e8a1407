//! Values of constant expressions.
//!
//! The result of an expression is no larger than the expression, so a limit on what the uses of constants
//! add to the program ([`MAX_USED_BYTES`]) bounds the time and memory that constants take.

use indexmap::{IndexMap, IndexSet};
use pasc_vm::Value;
use pasc_vm::natives::Native;
use pasc_vm::types::{Type, TypeId, TypeTable};

use super::tree::*;
use crate::diagnostics::{Diagnostic, codes};
use crate::source::Span;

/// How large the constants of a program may be. A large prebuilt one counts once, and any other at each use.
pub(crate) const MAX_USED_BYTES: usize = 16 << 20;
/// What a number, and each list, record or other value with parts, counts as. The code for it takes more.
const PART_BYTES: usize = 64;

/// What is known of the value of a constant.
#[derive(Debug)]
pub(crate) enum Constant {
    /// Its declaration was not reached yet.
    Later,
    /// Its declaration has an error, which was reported.
    Wrong,
    Known(Value),
}

/// How much a use of this value counts.
pub(crate) fn size(value: &Value) -> usize {
    let sum = |values: &[Value]| values.iter().map(size).sum();
    PART_BYTES
        + match value {
            Value::Int(_)
            | Value::Bool(_)
            | Value::Duration(_)
            | Value::Float(_)
            | Value::Option(None) => 0,
            Value::Text(text) | Value::Address(text) => text.len(),
            Value::Bytes(bytes) => bytes.len(),
            Value::List(values)
            | Value::Set(values)
            | Value::Record(values)
            | Value::Tuple(values)
            | Value::Variant(_, values) => sum(values),
            Value::Map(entries) => entries
                .iter()
                .map(|(key, value)| size(key) + size(value))
                .sum(),
            Value::Option(Some(value)) => size(value),
        }
}

/// The value of an expression without names, or why it has none.
pub(crate) fn evaluate(expr: &Expr, types: &TypeTable) -> Result<Value, Diagnostic> {
    let fails = |message: &str| Diagnostic::new(&codes::CONSTANT_FAILS, expr.span, message);
    let int = |expr: &Expr| match evaluate(expr, types)? {
        Value::Int(value) | Value::Duration(value) => Ok(value),
        _ => Err(not_constant(expr)),
    };
    let float = |expr: &Expr| match evaluate(expr, types)? {
        Value::Float(value) => Ok(value),
        _ => Err(not_constant(expr)),
    };
    let number = |value: Option<i64>| match (value, types.get(expr.ty)) {
        (Some(micros), Some(Type::Duration)) => Ok(Value::Duration(micros)),
        (Some(value), _) => Ok(Value::Int(value)),
        (None, Some(Type::Duration)) => Err(fails("this constant is out of range for `duration`")),
        (None, _) => Err(fails("this constant is out of range for `int`")),
    };
    let items = |items: &[Expr]| -> Result<Vec<Value>, Diagnostic> {
        items.iter().map(|item| evaluate(item, types)).collect()
    };
    let truth = |expr: &Expr| match evaluate(expr, types)? {
        Value::Bool(value) => Ok(value),
        _ => Err(not_constant(expr)),
    };
    Ok(match &expr.kind {
        ExprKind::Int(value) => number(Some(*value))?,
        ExprKind::Bool(value) => Value::Bool(*value),
        ExprKind::Float(value) => Value::Float(*value),
        ExprKind::Native(Native::FloatNegate, operand) => Value::Float(-float(&operand[0])?),
        ExprKind::Arithmetic(Arithmetic::Float(operation), left, right) => {
            let result = float(left)?.calculate(*operation, float(right)?);
            Value::Float(result.ok_or_else(|| fails("this constant is not a number"))?)
        }
        ExprKind::Blob(bytes) => blob(bytes, expr, types),
        ExprKind::Negate(operand) => {
            let value = int(operand)?.checked_neg();
            number(value)?
        }
        ExprKind::Arithmetic(Arithmetic::Join, left, right) => {
            match (evaluate(left, types)?, evaluate(right, types)?) {
                (Value::Text(left), Value::Text(right)) => Value::Text(left + &right),
                (Value::Bytes(mut left), Value::Bytes(right)) => {
                    left.extend(right);
                    Value::Bytes(left)
                }
                _ => return Err(not_constant(expr)),
            }
        }
        ExprKind::Arithmetic(Arithmetic::JoinLists(_), left, right) => {
            match (evaluate(left, types)?, evaluate(right, types)?) {
                (Value::List(mut left), Value::List(right)) => {
                    left.extend(right);
                    Value::List(left)
                }
                _ => return Err(not_constant(expr)),
            }
        }
        ExprKind::Arithmetic(operator, left, right) => {
            let (left, right) = (int(left)?, int(right)?);
            if right == 0 && matches!(operator, Arithmetic::Div | Arithmetic::Rem) {
                return Err(fails("this constant divides by zero"));
            }
            number(fold(*operator, left, right))?
        }
        ExprKind::Not(operand) => Value::Bool(!truth(operand)?),
        ExprKind::And(left, right) => Value::Bool(truth(left)? && truth(right)?),
        ExprKind::Or(left, right) => Value::Bool(truth(left)? || truth(right)?),
        ExprKind::Compare(comparison, left, right) => {
            let (left, right) = (evaluate(left, types)?, evaluate(right, types)?);
            Value::Bool(match comparison {
                Comparison::Less => left < right,
                Comparison::LessEqual => left <= right,
                Comparison::Greater => left > right,
                Comparison::GreaterEqual => left >= right,
                // Sets and maps are equal whatever their order, which these are not.
                Comparison::Equal | Comparison::NotEqual if is_unordered(&left) => {
                    return Err(not_constant(expr));
                }
                Comparison::Equal => left == right,
                Comparison::NotEqual => left != right,
            })
        }
        ExprKind::Record(fields) => parts(items(fields)?, expr, types),
        ExprKind::Empty => Value::empty(types, expr.ty),
        ExprKind::List(list) => Value::List(items(list)?),
        ExprKind::Set(list) => {
            let once: IndexSet<Value> = items(list)?.into_iter().collect();
            Value::Set(once.into_iter().collect())
        }
        ExprKind::Map(entries) => map(entries, types)?,
        _ => return Err(not_constant(expr)),
    })
}

/// The result of integer arithmetic, if it fits into an `int`.
fn fold(operator: Arithmetic, left: i64, right: i64) -> Option<i64> {
    match operator {
        Arithmetic::Add => left.checked_add(right),
        Arithmetic::Sub => left.checked_sub(right),
        Arithmetic::Mul => left.checked_mul(right),
        Arithmetic::Div => left.checked_div(right),
        Arithmetic::Rem => left.checked_rem(right),
        Arithmetic::Float(_)
        | Arithmetic::Decimal(..)
        | Arithmetic::Join
        | Arithmetic::JoinLists(_)
        | Arithmetic::JoinItems(_) => None,
    }
}

fn blob(bytes: &[u8], expr: &Expr, types: &TypeTable) -> Value {
    let text = || String::from_utf8_lossy(bytes).into_owned();
    match types.get(expr.ty) {
        Some(Type::Text) => Value::Text(text()),
        Some(Type::Address) => Value::Address(text()),
        _ => Value::Bytes(bytes.to_vec()),
    }
}

/// A value from those of its slots.
fn parts(mut values: Vec<Value>, expr: &Expr, types: &TypeTable) -> Value {
    match (types.get(expr.ty), values.first()) {
        (Some(Type::Tuple { .. }), _) => Value::Tuple(values),
        (Some(Type::Option { .. }), Some(Value::Bool(is_some))) => {
            let content = is_some.then(|| values.pop()).flatten();
            Value::Option(content.map(Box::new))
        }
        (Some(Type::Enum { .. }), Some(&Value::Int(variant))) => {
            let slots = types.variant_slots(expr.ty, variant as usize).iter();
            let take = |slot: &usize| std::mem::replace(&mut values[*slot], Value::Bool(false));
            Value::Variant(variant as u32, slots.map(take).collect())
        }
        _ => Value::Record(values),
    }
}

/// A map; of entries with one key the last stays, at the place of the first.
fn map(entries: &[(Expr, Expr)], types: &TypeTable) -> Result<Value, Diagnostic> {
    let mut values: IndexMap<Value, Value> = IndexMap::new();
    for (key, value) in entries {
        values.insert(evaluate(key, types)?, evaluate(value, types)?);
    }
    Ok(Value::Map(values.into_iter().collect()))
}

/// The expression that a value of this type is.
pub(crate) fn literal_of(value: &Value, ty: TypeId, types: &TypeTable, span: Span) -> Option<Expr> {
    let each = |values: &[Value], of: &mut dyn Iterator<Item = TypeId>| {
        let pairs = values.iter().zip(of);
        pairs
            .map(|(value, ty)| literal_of(value, ty, types, span))
            .collect::<Option<Vec<Expr>>>()
    };
    let slots = || types.fields(ty).iter().map(|slot| slot.ty);
    let empty = |ty| Expr::new(ExprKind::Empty, ty, span);
    let kind = match (value, types.get(ty)?) {
        (Value::Int(number) | Value::Duration(number), _) => ExprKind::Int(*number),
        (Value::Float(number), _) => ExprKind::Float(*number),
        (Value::Bool(truth), _) => ExprKind::Bool(*truth),
        (Value::Text(text) | Value::Address(text), _) => ExprKind::Blob(text.clone().into_bytes()),
        (Value::Bytes(bytes), _) => ExprKind::Blob(bytes.clone()),
        (Value::List(items), Type::List { element }) => {
            ExprKind::List(each(items, &mut std::iter::repeat(*element))?)
        }
        (Value::Set(items), Type::Set { element } | Type::OrderedSet { element }) => {
            ExprKind::Set(each(items, &mut std::iter::repeat(*element))?)
        }
        (Value::Map(entries), Type::Map { key, value } | Type::OrderedMap { key, value }) => {
            let entry = |entry: &(Value, Value)| {
                let key = literal_of(&entry.0, *key, types, span)?;
                Some((key, literal_of(&entry.1, *value, types, span)?))
            };
            ExprKind::Map(entries.iter().map(entry).collect::<Option<_>>()?)
        }
        (Value::Record(values) | Value::Tuple(values), _) => {
            ExprKind::Record(each(values, &mut slots())?)
        }
        (Value::Option(content), Type::Option { value: inner }) => {
            let mut parts: Vec<Expr> = slots().map(empty).collect();
            parts[0].kind = ExprKind::Bool(content.is_some());
            if let Some(content) = content {
                parts[1] = literal_of(content, *inner, types, span)?;
            }
            ExprKind::Record(parts)
        }
        (Value::Variant(index, values), Type::Enum { variants, .. }) => {
            let mut parts: Vec<Expr> = slots().map(empty).collect();
            parts[0].kind = ExprKind::Int(i64::from(*index));
            let variant = variants.get(*index as usize)?;
            let of = types.variant_slots(ty, *index as usize);
            let mut kinds = variant.fields.iter().copied();
            for (slot, value) in of.iter().zip(each(values, &mut kinds)?) {
                parts[*slot] = value;
            }
            ExprKind::Record(parts)
        }
        _ => return None,
    };
    Some(Expr::new(kind, ty, span))
}

/// Whether the value is none of the simple ones, whose equality is that of their parts.
fn is_unordered(value: &Value) -> bool {
    !matches!(
        value,
        Value::Int(_)
            | Value::Duration(_)
            | Value::Float(_)
            | Value::Bool(_)
            | Value::Text(_)
            | Value::Bytes(_)
            | Value::Address(_)
    )
}

fn not_constant(expr: &Expr) -> Diagnostic {
    let message = "expected a constant, but this is known only at run time";
    let hint = if matches!(expr.kind, ExprKind::Native(Native::IntToText, _)) {
        r#"braces in a text insert a value; write a regular expression as a raw text: `r"\d{4}"`"#
    } else {
        "a constant has only literals, operators and other constants; compute anything else in a `fn`"
    };
    Diagnostic::new(&codes::NOT_CONSTANT, expr.span, message).hint(hint)
}

/// The value of arithmetic on literals, unless it overflows: that is an error of the
/// run, and only if it comes to it.
pub(crate) fn constant_int(expr: &Expr) -> Option<i64> {
    match &expr.kind {
        ExprKind::Int(value) => Some(*value),
        ExprKind::Negate(operand) => constant_int(operand)?.checked_neg(),
        ExprKind::Arithmetic(operator, left, right) => {
            fold(*operator, constant_int(left)?, constant_int(right)?)
        }
        _ => None,
    }
}

/// The value of a condition of literals. What stands beside a literal that decides is not asked
/// for: it stands behind it.
pub(crate) fn constant_bool(expr: &Expr) -> Option<bool> {
    match &expr.kind {
        ExprKind::Bool(value) => Some(*value),
        ExprKind::Not(operand) => Some(!constant_bool(operand)?),
        ExprKind::And(left, right) => match constant_bool(left)? {
            true => constant_bool(right),
            false => Some(false),
        },
        ExprKind::Or(left, right) => match constant_bool(left)? {
            true => Some(true),
            false => constant_bool(right),
        },
        ExprKind::Compare(comparison, left, right) => {
            let (left, right) = (constant_int(left)?, constant_int(right)?);
            Some(match comparison {
                Comparison::Equal => left == right,
                Comparison::NotEqual => left != right,
                Comparison::Less => left < right,
                Comparison::LessEqual => left <= right,
                Comparison::Greater => left > right,
                Comparison::GreaterEqual => left >= right,
            })
        }
        _ => None,
    }
}

/// Whether all words of the value are zero.
pub(crate) fn is_zero(value: &Expr) -> bool {
    match &value.kind {
        ExprKind::Bool(false) | ExprKind::Empty => true,
        ExprKind::Float(number) => number.to_bits() == 0,
        ExprKind::Blob(bytes) => bytes.is_empty(),
        ExprKind::List(items) | ExprKind::Set(items) => items.is_empty(),
        ExprKind::Map(entries) => entries.is_empty(),
        ExprKind::Record(fields) => fields.iter().all(is_zero),
        _ => constant_int(value) == Some(0),
    }
}

pub(crate) fn date_exists([year, month, day]: [i64; 3]) -> bool {
    let is_leap = year % 4 == 0 && (year % 100 != 0 || year % 400 == 0);
    let days = match month {
        2 => 28 + i64::from(is_leap),
        4 | 6 | 9 | 11 => 30,
        _ => 31,
    };
    (1..=9999).contains(&year) && (1..=12).contains(&month) && (1..=days).contains(&day)
}
