//! Tells the VM which keys the next rows of a table will look up in a large map, so that it can prefetch their entries.
//!
//! The column is the one whose cell equals a key that the last row of a batch has looked up. No result depends on this guess.

use super::side::Side;
use crate::run::machine::Machines;
use pasc_vm::process::Prefetcher;

#[derive(Clone, Copy)]
pub(super) struct Foresight {
    pub(super) prefetcher: Prefetcher,
    column: usize,
}

impl Foresight {
    /// Call this before the batch commits. Only the first process gets the rows of tables.
    pub(super) fn after_batch(side: &Side, machines: &Machines) -> Option<Foresight> {
        let (prefetcher, key) = machines.first()?.vm.prefetcher()?;
        let column = side.schedule.feed.parser()?.table()?.column_with(&key)?;
        Some(Foresight { prefetcher, column })
    }

    #[inline(never)]
    pub(super) fn later_key<'s>(&self, side: &'s Side) -> Option<&'s [u8]> {
        side.schedule
            .feed
            .parser()?
            .table()?
            .later_cell(self.column)
    }
}
