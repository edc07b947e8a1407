//! Operators, applied to values.

use pasc_lang::tree::BinaryOperator::{self, *};
use pasc_vm::error::ErrorCode;

use super::value::Value::{self, *};
use super::{Result, dates, decimals};

/// Any operator except `and` and `or`, which may skip their right side.
pub(super) fn binary(operator: BinaryOperator, left: Value, right: Value) -> Result {
    Ok(match (operator, &left, &right) {
        (Equal, ..) => Bool(left == right),
        (NotEqual, ..) => Bool(left != right),
        (Less, ..) => Bool(left < right),
        (LessEqual, ..) => Bool(left <= right),
        (Greater, ..) => Bool(left > right),
        (GreaterEqual, ..) => Bool(left >= right),
        (In | NotIn, _, Text(_) | Bytes(_)) => {
            let whole = right.bytes();
            let occurs = (0..=whole.len()).any(|at| whole[at..].starts_with(left.bytes()));
            Bool(occurs == (operator == In))
        }
        (In, ..) => Bool(right.elements().contains(&left)),
        (NotIn, ..) => Bool(!right.elements().contains(&left)),
        (Add, List(a), List(b)) => Value::list(a.iter().chain(&**b).cloned()),
        (Add, Text(_) | Bytes(_), _) => left.like(&[left.bytes(), right.bytes()].concat())?,
        (Sub, ..) if dates::is_date(&left) => dates::difference(&left, &right)?,
        (_, Compound(..), _) | (_, _, Compound(..)) => {
            decimals::arithmetic(operator, &left, &right)?
        }
        (Add, Float(a), Float(b)) => Value::float(a + b)?,
        (Sub, Float(a), Float(b)) => Value::float(a - b)?,
        (Mul, Float(a), Float(b)) => Value::float(a * b)?,
        (Div, Float(a), Float(b)) => Value::float(a / b)?,
        (Rem, Float(a), Float(b)) => Value::float(a % b)?,
        (_, Int(a), Int(b)) | (Div | WholeDiv, Duration(a), Duration(b)) => {
            Int(integer(operator, *a, *b)?)
        }
        _ => Duration(integer(operator, left.int(), right.int())?),
    })
}

fn integer(operator: BinaryOperator, a: i64, b: i64) -> Result<i64> {
    let result = match operator {
        Div | WholeDiv | Rem if b == 0 => return Err(ErrorCode::DivisionByZero.into()),
        Add => a.checked_add(b),
        Sub => a.checked_sub(b),
        Mul => a.checked_mul(b),
        Div | WholeDiv => a.checked_div(b),
        Rem => a.checked_rem(b),
        _ => panic!("`{}` is not arithmetic", operator.sign()),
    };
    Ok(result.ok_or(ErrorCode::Overflow)?)
}

pub(super) fn negate(value: Value) -> Result {
    match value {
        Float(number) => Ok(Float(-number)),
        Duration(_) => binary(Sub, Duration(0), value),
        _ => binary(Sub, Int(0), value),
    }
}

/// `base[from..to]`
pub(super) fn slice(base: &Value, from: Option<Value>, to: Option<Value>) -> Result {
    let to = to.map_or(Ok(base.len()), |to| to.index(base.len() + 1))?;
    let from = from.map_or(Ok(0), |from| from.index(to + 1))?;
    match base {
        List(items) => Ok(Value::list(items[from..to].to_vec())),
        Text(text) => Ok(Value::text(text.get(from..to).ok_or(ErrorCode::NotText)?)),
        _ => base.like(&base.bytes()[from..to]),
    }
}
