//! Calls the lane's instance of an extension.

use super::{Words, read};
use crate::base::error::{ErrorCode, Stop};
use crate::extension::Error;
use crate::memory::{Memory, Role};
use crate::values::bytes;

pub(super) fn extension<R: Role>(
    memory: &mut Memory<'_, R>,
    [name, input, _]: Words,
) -> Result<u64, Stop> {
    let (name, input) = (read(memory, name)?, read(memory, input)?);
    memory.charge(STEPS_PER_CALL)?;
    let before = memory.work.fuel.left();
    let mut fuel = before;
    let name = str::from_utf8(&name).map_err(|_| ErrorCode::BadArgument)?;
    let instance = memory.work.instances.get(name);
    let result = instance
        .ok_or(ErrorCode::BadArgument)?
        .call(&input, &mut fuel);
    memory.charge(before.saturating_sub(fuel))?;
    let output = result.map_err(|error| match error {
        Error::OutOfFuel => ErrorCode::OutOfFuel,
        Error::OutOfMemory => ErrorCode::OutOfMemory,
        _ => ErrorCode::BadArgument,
    })?;
    memory.charge(output.len() as u64 / 8)?;
    bytes::new(memory, &output)
}

const STEPS_PER_CALL: u64 = 10;
