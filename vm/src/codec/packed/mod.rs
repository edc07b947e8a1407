//! Packed records: values in the bytes of protocols that are not pasc's own.
//!
//! A [`Packing`], which the program declares, turns a record into bytes, and bytes into the record that they hold, if
//! any. Each lane packs and unpacks on its own memory, like every instruction.

mod floats;
mod pack;
mod unpack;

pub(crate) use pack::pack;
pub(crate) use unpack::unpack;

use crate::base::error::Stop;
use crate::base::trap::Trap;
use crate::program::Program;
use crate::program::packing::{Packing, PackingId};
use crate::seam::touch;

/// The packing with this id. What a packing refers to comes `before` it, so that every walk over packings ends.
#[inline]
fn find(program: &Program, id: PackingId, before: Option<PackingId>) -> Result<&Packing, Stop> {
    let packing = program.packings.get(id.0 as usize).ok_or(Trap::Code)?;
    if before.is_some_and(|before| id >= before) {
        return Err(Trap::Code.into());
    }
    touch(&packing.ty);
    touch(packing.parts.as_slice());
    Ok(packing)
}
