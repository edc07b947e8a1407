//! Arithmetic and comparisons.

use pasc_vm::instructions::{Immediate, Instruction, NativeId, Reg};

use super::code::{Code, Operand};
use crate::source::Span;
use crate::typed::constant::constant_int;
use crate::typed::*;

impl Code<'_, '_> {
    /// `left operator right`; the left operand is used up.
    pub(super) fn arithmetic(
        &mut self,
        operator: Arithmetic,
        a: Operand,
        right: &Expr,
        wanted: Option<Reg>,
        span: Span,
    ) -> Operand {
        let left = a.register;
        let step = constant_int(right).and_then(|value| match operator {
            Arithmetic::Add => i32::try_from(value).ok(),
            Arithmetic::Sub => i32::try_from(value.checked_neg()?).ok(),
            _ => None,
        });
        if let Some(step) = step {
            self.release(a);
            let value = Immediate(step);
            return self.produce(wanted, span, |dst| Instruction::AddImm { dst, left, value });
        }
        let b = self.value(right);
        self.combine(operator, a, b, wanted, span)
    }

    /// `a operator b` on two registers, which are used up.
    pub(super) fn combine(
        &mut self,
        operator: Arithmetic,
        a: Operand,
        b: Operand,
        wanted: Option<Reg>,
        span: Span,
    ) -> Operand {
        self.release(a);
        self.release(b);
        let (left, right) = (a.register, b.register);
        self.produce(wanted, span, |dst| {
            arithmetic_instruction(operator, dst, left, right)
        })
    }

    /// A comparison as a `bool`.
    pub(super) fn compare_values(
        &mut self,
        comparison: Comparison,
        left: &Expr,
        right: &Expr,
        wanted: Option<Reg>,
        span: Span,
    ) -> Operand {
        let (ty, scalar) = (left.ty, self.compares_as_word(left.ty));
        let (a, b) = (self.value(left), self.value(right));
        self.release(a);
        self.release(b);
        let (comparison, turned) = comparison.turned();
        let (left, right) = if turned {
            (b.register, a.register)
        } else {
            (a.register, b.register)
        };
        let result = self.destination(wanted);
        let dst = result.register;
        let instruction = match (comparison, scalar) {
            (Comparison::Equal, true) => Instruction::Eq { dst, left, right },
            (Comparison::NotEqual, true) => Instruction::Ne { dst, left, right },
            (Comparison::Less | Comparison::Greater, true) => Instruction::Lt { dst, left, right },
            (Comparison::LessEqual | Comparison::GreaterEqual, true) => {
                Instruction::Le { dst, left, right }
            }
            (Comparison::Equal | Comparison::NotEqual, false) => Instruction::Equal {
                dst,
                left,
                right,
                ty,
            },
            (Comparison::Less | Comparison::Greater, false) => Instruction::Less {
                dst,
                left,
                right,
                ty,
            },
            (Comparison::LessEqual | Comparison::GreaterEqual, false) => Instruction::LessEq {
                dst,
                left,
                right,
                ty,
            },
        };
        self.emit(instruction, span);
        if comparison == Comparison::NotEqual && !scalar {
            self.emit(Instruction::Not { dst, src: dst }, span);
        }
        result
    }
}

/// The instruction for an operator.
pub(super) fn arithmetic_instruction(
    operator: Arithmetic,
    dst: Reg,
    left: Reg,
    right: Reg,
) -> Instruction {
    match operator {
        Arithmetic::Add => Instruction::Add { dst, left, right },
        Arithmetic::Sub => Instruction::Sub { dst, left, right },
        Arithmetic::Mul => Instruction::Mul { dst, left, right },
        Arithmetic::Div => Instruction::Div { dst, left, right },
        Arithmetic::Rem => Instruction::Rem { dst, left, right },
        Arithmetic::Float(native) => Instruction::Native {
            dst,
            first: left,
            second: right,
            third: right,
            which: NativeId(native as u32),
        },
        Arithmetic::Decimal(operation, ty) => match operation {
            OnDecimals::Mul => Instruction::MulDecimal {
                dst,
                left,
                right,
                ty,
            },
            OnDecimals::Div => Instruction::DivDecimal {
                dst,
                left,
                right,
                ty,
            },
            OnDecimals::Round => Instruction::RoundDecimal {
                dst,
                left,
                precision: right,
                ty,
            },
        },
        Arithmetic::Join => Instruction::Concat { dst, left, right },
        Arithmetic::JoinLists(ty) => Instruction::ListConcat {
            dst,
            left,
            right,
            ty,
        },
        Arithmetic::JoinItems(ty) => Instruction::ListJoin {
            dst,
            list: left,
            separator: right,
            ty,
        },
    }
}
