//! Attempts begin and end in pairs.
//!
//! In: the blocks of a region. Out: how many attempts are open where each block begins, the same on every way there.
//! None is open where the region ends, so that calls and attempts close in the order opposite to that in which they were
//! opened.

use super::region::Blocks;
use super::{Fault, fault};
use crate::program::instructions::Instruction;

/// How many attempts are open at the start of each block; 0 where control never comes.
pub(super) fn open(blocks: &Blocks) -> Result<Vec<u32>, Fault> {
    let mut open: Vec<Option<u32>> = vec![None; blocks.count()];
    let mut queue = vec![(0, 0)];
    while let Some((block, count)) = queue.pop() {
        match open[block] {
            Some(known) if known == count => continue,
            Some(_) => {
                let start = blocks
                    .instructions(block)
                    .next()
                    .map(|(position, _)| position);
                return fault(
                    start,
                    "on some way here an attempt is open, on another it is not",
                );
            }
            None => open[block] = Some(count),
        }
        let after = at_end(blocks, block, count)?;
        let [target, next] = blocks.successors(block);
        queue.extend(target.map(|target| (target, after[0])));
        queue.extend(next.map(|next| (next, after[1])));
    }
    Ok(open.into_iter().map(Option::unwrap_or_default).collect())
}

/// How many attempts are open after a block, at the beginning of which there were `count`: where it jumps, and where it
/// goes on.
fn at_end(blocks: &Blocks, block: usize, mut count: u32) -> Result<[u32; 2], Fault> {
    use Instruction as I;
    for (position, instruction) in blocks.instructions(block) {
        let is_open = count > 0;
        match instruction {
            I::Keep {} | I::Undo {} if !is_open => {
                return fault(Some(position), "no attempt is open");
            }
            I::Keep {} => count -= 1,
            I::Halt {} | I::Result { .. } | I::Leave {} | I::Return { .. } if is_open => {
                return fault(Some(position), "an attempt is still open");
            }
            I::Attempt { .. } => return Ok([count, count + 1]),
            _ => {}
        }
    }
    Ok([count, count])
}
