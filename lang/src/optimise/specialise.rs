//! Replaces general instructions and native functions with cheaper ones that give the same results.
//!
//! An unoptimised build keeps the general ones, so comparing the two builds also checks the cheaper ones.

use pasc_vm::instructions::{Instruction, NativeId};
use pasc_vm::natives::Native;
use pasc_vm::types::{Type, TypeTable};

use super::flow::Flow;

pub(super) fn specialise(flow: &mut Flow, types: &TypeTable) {
    for line in flow.blocks.iter_mut().flat_map(|block| &mut block.lines) {
        line.instruction = cheaper(line.instruction, types).unwrap_or(line.instruction);
    }
}

fn cheaper(instruction: Instruction, types: &TypeTable) -> Option<Instruction> {
    use Instruction as I;
    let is_float = |ty| types.get(ty) == Some(&Type::Float);
    Some(match instruction {
        I::Less {
            dst,
            left,
            right,
            ty,
        } if is_float(ty) => I::LtFloat { dst, left, right },
        I::LessEq {
            dst,
            left,
            right,
            ty,
        } if is_float(ty) => I::LeFloat { dst, left, right },
        I::Native {
            dst,
            first: left,
            second: right,
            third,
            which,
        } => {
            let call = |native: Native| I::Native {
                dst,
                first: left,
                second: right,
                third,
                which: NativeId(native as u32),
            };
            match Native::from_number(which.0)? {
                Native::ByteAt => I::ByteAt {
                    dst,
                    src: left,
                    index: right,
                },
                Native::FloatAdd => I::AddFloat { dst, left, right },
                Native::FloatSub => I::SubFloat { dst, left, right },
                Native::FloatMul => I::MulFloat { dst, left, right },
                Native::FloatDiv => I::DivFloat { dst, left, right },
                Native::IntToFloat => I::ConvertInt { dst, src: left },
                Native::SliceBytes => call(Native::ShareBytes),
                Native::SliceText => call(Native::ShareText),
                Native::ToBytes => call(Native::ShareAsBytes),
                Native::Trim => call(Native::ShareTrimmed),
                Native::FindLast => call(Native::FindFromEnd),
                _ => return None,
            }
        }
        _ => return None,
    })
}
