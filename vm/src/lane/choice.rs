//! Which handler a lane tries for its input, and what its guards must have returned on the way there.

use super::Lane;
use super::progress::{UNGUARDED, guard_step};
use crate::base::error::Stop;
use crate::base::trap::Trap;
use crate::program::{Handler, HandlerId, HandlerKind, Program};
use crate::seam::touch;

/// The handler with this id.
pub(crate) fn handler(program: &Program, id: HandlerId) -> Result<&Handler, Stop> {
    let handler = program.handlers.get(id.0 as usize).ok_or(Trap::Handler)?;
    touch(handler);
    Ok(handler)
}

/// The handler that a lane tries in this place for what it received.
#[inline]
pub(crate) fn nth_handler(lane: &Lane, place: usize) -> Option<HandlerId> {
    touch(&lane.kind);
    let kind = lane.kind?;
    let start = lane.constants.first_handler(kind)?;
    let first = lane.constants.program.handlers.get(start)?;
    touch(&first.kind);
    if place == 0 && first.kind == kind {
        Some(HandlerId(start as u32))
    } else {
        later_handler(lane, kind, start, place)
    }
}

#[cold]
#[inline(never)]
fn later_handler(lane: &Lane, kind: HandlerKind, start: usize, place: usize) -> Option<HandlerId> {
    let handlers = lane.constants.program.handlers.get(start..)?;
    let mut alike = (start..).zip(handlers).filter(|(_, h)| {
        touch(&h.kind);
        h.kind == kind
    });
    Some(HandlerId(alike.nth(place)?.0 as u32))
}

/// What a lane's choice says of its way there.
pub(crate) struct Way {
    /// What its guards must have given: 0 for each handler before it, then 1, or [`UNGUARDED`] without one.
    pub(crate) trail: u64,
    /// How often a region must have begun or ended: the guards, and the body.
    pub(crate) borders: u64,
}

/// The way to the handler that the lane chose, if it is one for what the lane received.
pub(crate) fn way_to_choice(lane: &Lane) -> Option<Way> {
    touch(&lane.start);
    let mut way = Way {
        trail: lane.start,
        borders: 2,
    };
    for place in 0.. {
        let id = nth_handler(lane, place)?;
        let is_chosen = lane.choice() == Some(id);
        let handler = lane.constants.program.handlers.get(id.0 as usize)?;
        touch(handler);
        let is_guarded = handler.guard.is_some();
        let holds = if is_guarded { 1 } else { UNGUARDED };
        way.trail = guard_step(way.trail, id, if is_chosen { holds } else { 0 });
        way.borders += 2 * u64::from(is_guarded);
        if is_chosen {
            break;
        }
    }
    Some(way)
}
