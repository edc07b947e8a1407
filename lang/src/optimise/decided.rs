//! Where control comes from a constant to a test of it, it goes on behind the test.

use std::collections::BTreeMap;

use pasc_vm::instructions::{Instruction, Reg, Target};

use super::flow::{Flow, target, with_target};
use super::operands::written;

/// Goes over the blocks in their order. A test stays where it is for those who do not know its result.
pub(super) fn skip_tests(flow: &mut Flow) {
    for number in flow.numbers() {
        redirect_branch(flow, number);
        let last = flow.blocks[number].last();
        let (mut at, is_jump) = match last {
            Some(Instruction::Jump { to }) => (to.0 as usize, true),
            _ if flow.blocks[number].ends() => continue,
            _ => match flow.next(number) {
                Some(next) => (next, false),
                None => continue,
            },
        };
        let constants = constants(flow, number);
        let start = at;
        // A chain of tests, such as that of a `match`, has an end; a circle may not.
        for _ in 0..flow.blocks.len() {
            match decided(flow, at, &constants) {
                Some(next) => at = next,
                None => break,
            }
        }
        if at == start {
            continue;
        }
        let Some(mut line) = flow.blocks[number].lines.last().copied() else {
            continue;
        };
        let to = Target(at as u32);
        if is_jump {
            flow.blocks[number].lines.pop();
        }
        line.instruction = Instruction::Jump { to };
        flow.blocks[number].lines.push(line);
    }
}

/// Lets a conditional jump at the end of a block skip the test that it leads to.
fn redirect_branch(flow: &mut Flow, number: usize) {
    use Instruction as I;
    let Some(last) = flow.blocks[number].last() else {
        return;
    };
    if !matches!(last, I::Jump { .. } | I::Call { .. } | I::Attempt { .. })
        && let Some(test) = target(last)
        && flow.blocks[test].lines.len() == 1
        && let Some(next) = decided(flow, test, &constants(flow, number))
        && let Some(line) = flow.blocks[number].lines.last_mut()
    {
        line.instruction = with_target(last, Target(next as u32));
    }
}

/// The constants that registers hold at the end of a block.
fn constants(flow: &Flow, number: usize) -> BTreeMap<Reg, i32> {
    let mut known = BTreeMap::new();
    for line in &flow.blocks[number].lines {
        match line.instruction {
            Instruction::Const { dst, value } => {
                known.insert(dst, value.0);
            }
            other => {
                if let Some(dst) = written(other) {
                    known.remove(&dst);
                }
            }
        }
    }
    known
}

/// Where control goes from a block that does nothing but test a constant.
fn decided(flow: &Flow, block: usize, constants: &BTreeMap<Reg, i32>) -> Option<usize> {
    use Instruction as I;
    let [line] = &flow.blocks[block].lines[..] else {
        return None;
    };
    let value = |register| constants.get(&register).copied();
    let jumps = match line.instruction {
        I::JumpIf { condition, .. } => value(condition)? != 0,
        I::JumpUnless { condition, .. } => value(condition)? == 0,
        I::JumpEqImm {
            left, value: other, ..
        } => value(left)? == i32::from(other.0),
        I::JumpNeImm {
            left, value: other, ..
        } => value(left)? != i32::from(other.0),
        _ => return None,
    };
    match jumps {
        true => target(line.instruction),
        false => flow.next(block),
    }
}
