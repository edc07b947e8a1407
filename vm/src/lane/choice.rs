//! Which handler a lane tries for its input, and what its guards must have returned on the way there.

use super::Lane;
use super::progress::{Reached, UNGUARDED, guard_step};
use crate::base::barrier::black_box;
use crate::base::check::Check;
use crate::base::error::Stop;
use crate::base::trap::Trap;
use crate::program::instructions::{Opcode, Word};
use crate::program::{Handler, HandlerId, Program};
use crate::seam::{keeps, touch};

/// The handler with this id.
pub(crate) fn handler(program: &Program, id: HandlerId) -> Result<&Handler, Stop> {
    let handler = program.handlers.get(id.0 as usize).ok_or(Trap::Handler)?;
    touch(handler);
    Ok(handler)
}

/// The handler that a lane tries first for what it received, or after the one that it has tried.
#[inline(always)]
pub(crate) fn next_handler(lane: &Lane, tried: Option<HandlerId>) -> Option<HandlerId> {
    touch(&lane.kind);
    let kind = lane.kind?;
    let mut place = match tried {
        None => lane.constants.first_handler(kind)?,
        Some(id) => id.0 as usize + 1,
    };
    loop {
        let handler = lane.constants.program.handlers.get(place)?;
        touch(&handler.kind);
        if handler.kind == kind {
            return Some(HandlerId(place as u32));
        }
        place += 1;
    }
}

/// What a lane's choice says of its way there.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Way {
    /// What its guards must have given: 0 for each handler before it, then 1, or [`UNGUARDED`] without one.
    trail: u64,
    /// How often a region must have begun or ended: the guards, and the body.
    borders: u64,
}

/// The way to the handler that the lane chose, if it is one for what the lane received.
#[inline(always)]
fn way_to_choice(lane: &Lane) -> Option<Way> {
    touch(&lane.start);
    let mut way = Way {
        trail: lane.start,
        borders: 2,
    };
    let mut tried = None;
    loop {
        let id = next_handler(lane, tried)?;
        tried = Some(id);
        let is_chosen = lane.choice() == Some(id);
        let handler = lane.constants.program.handlers.get(id.0 as usize)?;
        touch(handler);
        let is_guarded = handler.guard.is_some();
        let holds = if is_guarded { 1 } else { UNGUARDED };
        way.trail = guard_step(way.trail, id, if is_chosen { holds } else { 0 });
        way.borders += 2 * u64::from(is_guarded);
        if is_chosen {
            return Some(way);
        }
    }
}

/// The stage in which a lane checks that it has chosen the first handler whose guard holds. Control that went back, and ran a region
/// again in both lanes, has come to more ends than the choice accounts for.
#[inline(always)]
pub(crate) fn check_choice(lane: &mut Lane) -> Result<(), Stop> {
    lane.advance();
    let way = way_to_choice(black_box(&*lane));
    touch(&lane.trail);
    touch(&lane.work.borders);
    let is_other = |way: &Way| way.trail != lane.trail;
    if way.as_ref().is_none_or(is_other) && keeps(Check::Trail) {
        return Err(Trap::Guard.into());
    }
    let is_other = |way: &Way| way.borders != lane.work.borders;
    if way.as_ref().is_none_or(is_other) && keeps(Check::Borders) {
        return Err(Trap::Stage.into());
    }
    lane.advance();
    Ok(())
}

/// The lane has halted at an end of its handler's body, with the signature that stands there in the code of `witness`.
#[inline(always)]
pub(crate) fn check_token(lane: &Lane, witness: &Lane) -> Result<(), Stop> {
    touch(&lane.token);
    let (position, signature) = lane.token;
    let chosen = lane.choice().ok_or(Trap::Handler)?;
    let body = handler(&witness.constants.program, chosen)?.body;
    let inside = (body.start.0..body.end.0).contains(&position);
    let code = &witness.constants.code;
    let words = (code.word(position), code.word(position.wrapping_add(1)));
    let (Some(end), Some(expected)) = words else {
        return Err(Trap::Token.into());
    };
    let opcode = Word(end).opcode();
    let halts = opcode == Opcode::Halt as u8 || opcode == Opcode::Result as u8;
    if !inside || !halts || expected != signature {
        return Err(Trap::Token.into());
    }
    Ok(())
}

/// The lane's way before each handler that it could try, and after the last, as long as no guard holds.
fn ways_past_guards(lane: &Lane) -> impl Iterator<Item = Way> {
    touch(&lane.start);
    let start = Way {
        trail: lane.start,
        borders: 0,
    };
    let ways = std::iter::successors(Some((start, None)), |(way, tried)| {
        let id = next_handler(lane, *tried)?;
        let way = Way {
            trail: guard_step(way.trail, id, 0),
            borders: way.borders + 2,
        };
        Some((way, Some(id)))
    });
    ways.map(|(way, _)| way)
}

/// The way that the lane has noted, without the beginnings of `open` regions that have not ended.
fn noted_way(lane: &Lane, open: u64) -> Way {
    touch(&lane.trail);
    touch(&lane.work.borders);
    Way {
        trail: lane.trail,
        borders: lane.work.borders.wrapping_sub(open),
    }
}

/// Whether the lane has tried every handler for its input, and no guard held.
pub(crate) fn has_no_handler(lane: &Lane) -> bool {
    lane.choice().is_none() && ways_past_guards(lane).last() == Some(noted_way(lane, 0))
}

/// Whether the lane has come to its error by the right guards, and has run each of them once.
pub(crate) fn has_right_way_to_error(lane: &Lane) -> bool {
    touch(&lane.kind);
    match lane.reached() {
        Some(Reached::Guards) => ways_past_guards(lane).any(|it| it == noted_way(lane, 1)),
        // A probe is not chosen by guards.
        Some(Reached::Body) if lane.kind.is_none() => noted_way(lane, 1).borders == 0,
        Some(Reached::Body) => way_to_choice(lane).is_some_and(|way| {
            let borders = way.borders - 2;
            Way { borders, ..way } == noted_way(lane, 1)
        }),
        Some(Reached::Notes | Reached::Comparison) => {
            way_to_choice(lane) == Some(noted_way(lane, 0))
        }
        _ => false,
    }
}
