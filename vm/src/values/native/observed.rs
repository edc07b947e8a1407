//! The native functions that report to testing tools. Both lanes do the same work, but only the first one reports.

use super::{Words, read};
use crate::base::error::Stop;
use crate::extension::observer::{self, Shown};
use crate::memory::{Memory, Role};

pub(super) fn reach<R: Role>(memory: &mut Memory<'_, R>, [offset, ..]: Words) -> Result<u64, Stop> {
    memory.work.is_observed = true;
    if is_first(memory) {
        observer::reach(offset as u32);
    }
    Ok(0)
}

pub(super) fn show<R: Role>(
    memory: &mut Memory<'_, R>,
    [site, value, process]: Words,
) -> Result<u64, Stop> {
    let shown = Shown {
        site: read(memory, site)?.into_vec(),
        value: read(memory, value)?.into_vec(),
        process: read(memory, process)?.into_vec(),
    };
    memory.work.is_observed = true;
    if is_first(memory) {
        observer::show(shown);
    }
    Ok(0)
}

/// The lanes run the same code, but fill unused memory with different words.
fn is_first<R: Role>(memory: &Memory<'_, R>) -> bool {
    memory.work.delta.poison == 0
}
