//! The dispatcher of fault injection: between two instructions nothing is borrowed, so that a fault
//! can change any part of both lanes and copies. Only in builds with `cfg(pasc_probe)`.
//!
//! It gives what [`super::dispatch`] gives, with the same instructions and the same comparisons.
//! Which lane's parts an instruction works on, a matter of base pointers elsewhere, is a number here.

use super::agree::agree;
use super::dispatch::{Dispatcher, LaneAddresses, NOWHERE, lie_apart};
use super::portable::Course;
use crate::base::barrier::black_box;
use crate::base::check::Check;
use crate::base::error::Stop;
use crate::base::trap::Trap;
use crate::lane::Lane;
use crate::lane::exec::{Bases, Context, Cpu, Next};
use crate::memory::state::StateCopy;
use crate::memory::{First, Memory, Role, Second, Single};
use crate::seam::session::{ANEW, at_instruction, is_jumping, pass, take_turn};
use crate::seam::{Visit, Visitor, keeps, point};

/// The dispatcher of fault injection.
#[derive(Debug)]
pub enum Stepped {}

/// What the machine keeps while a region runs.
struct Held {
    positions: [u32; 2],
    apart: Bases,
    wires: [Wires; 2],
    next: [Result<Next, Stop>; 2],
}

/// For registers, constants, code, work, outbox, own copy and the other: whether they are the other
/// lane's.
type Wires = [bool; 7];

const NO_END: Result<Next, Stop> = Err(Stop::trap(Trap::ControlFlow));

impl Held {
    fn new(positions: [u32; 2], apart: &Bases) -> Held {
        Held {
            positions,
            apart: *apart,
            wires: [[false; 7]; 2],
            next: [NO_END; 2],
        }
    }

    fn visit(&mut self, v: &mut Visitor) {
        let Held {
            positions,
            apart,
            wires,
            next,
        } = self;
        let sides = positions.iter_mut().zip(wires).zip(next);
        for (side, ((position, wires), next)) in sides.enumerate() {
            v.side = side as u8;
            v.local("turn.position", position);
            v.local_slice("wire", wires);
            v.local("turn.next", next);
        }
        v.side = crate::seam::visitor::SHARED;
        v.local_slice("apart", apart);
    }
}

/// Shows both lanes and copies.
pub(crate) fn visit_all(v: &mut Visitor, lanes: &mut [Lane], copies: &mut [StateCopy]) {
    for (side, lane) in (0..).zip(lanes) {
        if v.wants(side) {
            v.side = side;
            lane.visit(v);
        }
    }
    for (side, copy) in (0..).zip(copies) {
        if v.wants(side) {
            v.side = side;
            copy.visit(v);
        }
    }
}

/// The processor of a lane, as its wires go.
fn wired<'m, R: Role>(
    lanes: &'m mut [Lane; 2],
    copies: &'m [StateCopy; 2],
    side: usize,
    held: &Held,
) -> Cpu<'m, R> {
    let [a, b] = lanes;
    let wires = &held.wires[side];
    let second = wires.map(|other| other != (side == 1));
    let constants = if second[1] {
        &b.constants
    } else {
        &a.constants
    };
    let code = if second[2] {
        &b.constants.code
    } else {
        &a.constants.code
    };
    let work = if second[3] { &mut b.work } else { &mut a.work };
    let own = &copies[usize::from(second[5])];
    let other = &copies[usize::from(wires[6] == (side == 1))];
    Cpu {
        registers: if second[0] {
            &mut b.registers
        } else {
            &mut a.registers
        },
        context: Context {
            code: code.guarded(),
            constants,
            memory: Memory::new(work, &constants.limits, own, other),
            outbox: if second[4] {
                &mut b.outbox
            } else {
                &mut a.outbox
            },
        },
    }
}

/// Runs instructions as long as nothing can happen between them; gives how the block ends, if it does
/// within. Most of a campaign's time goes here.
#[inline]
fn unwatched<R: Role>(
    lanes: &mut [Lane; 2],
    copies: &[StateCopy; 2],
    held: &Held,
    side: usize,
    course: &mut Course,
) -> Option<Result<Next, Stop>> {
    if !pass() {
        return None;
    }
    let mut cpu = wired::<R>(lanes, copies, side, held);
    loop {
        match cpu.instruction(course) {
            Ok(None) if pass() => {}
            Ok(None) => return None,
            Ok(Some(next)) => return Some(Ok(next)),
            Err(stop) => return Some(Err(stop)),
        }
    }
}

/// Runs the block at which a lane stands. The outer error ends the region at once: control left.
fn block<R: Role>(
    lanes: &mut [Lane; 2],
    copies: &mut [StateCopy; 2],
    held: &mut Held,
    side: usize,
) -> Result<Result<Next, Stop>, Stop> {
    let from = std::mem::replace(&mut held.positions[side], NOWHERE);
    let mut course = Course::new(from);
    loop {
        if let Some(end) = unwatched::<R>(lanes, copies, held, side, &mut course) {
            return if is_jumping() {
                Err(Trap::ControlFlow.into())
            } else {
                Ok(end)
            };
        }
        at_instruction(side as u8, course.position);
        point!("instruction", |v: &mut Visitor| {
            visit_all(v, lanes, copies);
            held.visit(v);
            v.side = side as u8;
            course.visit(v);
        });
        let mut cpu = wired::<R>(lanes, copies, side, held);
        let end = cpu.instruction(&mut course);
        if is_jumping() {
            return Err(Trap::ControlFlow.into());
        }
        match end {
            Ok(None) => {}
            Ok(Some(next)) => return Ok(Ok(next)),
            Err(stop) => return Ok(Err(stop)),
        }
    }
}

/// Whether the lanes' parts lie as far apart as they should, as their wires go.
fn addresses(lanes: &mut [Lane; 2], copies: &[StateCopy; 2], held: &Held) -> [LaneAddresses; 2] {
    let a = wired::<First>(lanes, copies, 0, held).addresses();
    let b = wired::<Second>(lanes, copies, 1, held).addresses();
    [a, b]
}

/// How a turn ends: the next one follows, or the region is over.
type Turn = Result<Option<Result<Next, Stop>>, Stop>;

/// The turn of a lane: it runs one block.
fn take_block<R: Role>(
    lanes: &mut [Lane; 2],
    copies: &mut [StateCopy; 2],
    held: &mut Held,
    side: usize,
) -> Turn {
    held.next[side] = block::<R>(lanes, copies, held, side)?;
    Ok(None)
}

/// Runs a region: goes round its turns, the first lane's, the second's and the comparison, until one is
/// the last. A fault can change which one comes next.
fn region(
    lanes: &mut [Lane; 2],
    copies: &mut [StateCopy; 2],
    positions: [u32; 2],
    apart: &Bases,
) -> Result<Next, Stop> {
    let mut held = Held::new(positions, apart);
    let mut next = ANEW;
    loop {
        let end = match next {
            ANEW => {
                held = Held::new(positions, apart);
                lanes.iter_mut().for_each(Lane::begin_region);
                Ok(None)
            }
            0 => take_block::<First>(lanes, copies, &mut held, 0),
            1 => take_block::<Second>(lanes, copies, &mut held, 1),
            _ => after_block(lanes, copies, &mut held),
        };
        if let Some(to) = take_turn() {
            next = to;
            continue;
        }
        match end? {
            Some(end) => return end,
            None if next == ANEW => next = 0,
            None => next = (next + 1) % ANEW,
        }
    }
}

/// The comparison at the end of a block.
fn after_block(lanes: &mut [Lane; 2], copies: &mut [StateCopy; 2], held: &mut Held) -> Turn {
    point!("block end", |v: &mut Visitor| {
        visit_all(v, lanes, copies);
        held.visit(v);
    });
    match held.next {
        [Ok(Next::Block(to_a)), Ok(Next::Block(to_b))]
            if to_a == to_b || !keeps(Check::Decision) =>
        {
            held.positions = [to_a, black_box(to_b)];
            Ok(None)
        }
        [next_a, next_b] => {
            let [a, b] = addresses(lanes, copies, held);
            if !lie_apart(&a, &b, &held.apart) && keeps(Check::Bases) {
                return Err(Trap::Base.into());
            }
            Ok(Some(agree(next_a, next_b, Trap::ControlFlow)))
        }
    }
}

#[expect(private_interfaces, reason = "see the trait")]
impl Dispatcher for Stepped {
    fn plain(lane: &mut Lane, copy: &mut StateCopy, mut position: u32) -> Result<Next, Stop> {
        loop {
            let mut course = Course::new(position);
            let next = loop {
                at_instruction(0, course.position);
                point!("instruction", |v: &mut Visitor| {
                    visit_all(v, std::slice::from_mut(lane), std::slice::from_mut(copy));
                    v.side = 0;
                    course.visit(v);
                });
                let end = lane.cpu::<Single>(copy, copy).instruction(&mut course)?;
                if let Some(next) = end {
                    break next;
                }
            };
            match next {
                Next::Block(to) => position = to,
                end => return Ok(end),
            }
        }
    }

    fn by_block(
        lanes: &mut [Lane; 2],
        copies: &mut [StateCopy; 2],
        positions: [u32; 2],
        apart: &Bases,
    ) -> Result<Next, Stop> {
        region(lanes, copies, positions, apart)
    }
}
