//! The dispatcher of fault injection: between two instructions nothing is borrowed, so that a fault
//! can change any part of both lanes and copies. Only in builds with `cfg(pasc_probe)`.
//!
//! It takes the turns of [`super::lockstep`], in whichever order a fault chooses.
//! Which lane's parts an instruction works on, a matter of base pointers elsewhere, is a number here.

use super::dispatch::{Dispatcher, LaneAddresses, agree_on_ends, lie_apart};
use super::lockstep::{Ends, Lockstep};
use super::portable::Course;
use crate::base::check::Check;
use crate::base::error::Stop;
use crate::base::trap::Trap;
use crate::lane::Lane;
use crate::lane::exec::{Bases, Context, Cpu, Next};
use crate::memory::state::StateCopy;
use crate::memory::{First, Memory, Role, Second, Single};
use crate::seam::session::{
    ADVANCE, ANEW, CHECKPOINT, LANE_A, LANE_B, at_instruction, is_jumping, pass, take_turn,
};
use crate::seam::{Visit, Visitor, keeps, point};

/// The dispatcher of fault injection.
#[derive(Debug)]
pub enum Stepped {}

/// What the machine keeps while a region runs.
struct Held {
    turns: Lockstep,
    apart: Bases,
    wires: [Wires; 2],
}

/// For registers, constants, code, work, outbox, own copy and the other: whether they are the other
/// lane's.
type Wires = [bool; 7];

impl Held {
    fn new(positions: [u32; 2], apart: &Bases) -> Held {
        Held {
            turns: Lockstep::new(positions),
            apart: *apart,
            wires: [[false; 7]; 2],
        }
    }

    /// Shows it before an instruction of one lane.
    fn visit(&mut self, v: &mut Visitor, running: u8) {
        let Held {
            turns,
            apart,
            wires,
        } = self;
        for (side, wires) in (0..).zip(wires) {
            v.side = side;
            v.local_slice("wire", wires);
        }
        v.side = crate::seam::visitor::SHARED;
        v.local_slice("apart", apart);
        v.side = running;
        turns.courses[usize::from(running)].visit(v);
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
        code: code.guarded(),
        context: Context {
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

/// Whether the lanes' parts lie as far apart as they should, as their wires go.
fn addresses(lanes: &mut [Lane; 2], copies: &[StateCopy; 2], held: &Held) -> [LaneAddresses; 2] {
    let a = wired::<First>(lanes, copies, 0, held).addresses();
    let b = wired::<Second>(lanes, copies, 1, held).addresses();
    [a, b]
}

/// Takes turns for as long as no fault can strike between them, and leaves the next one in `turn`. Most of a campaign's time goes here.
fn take_quiet_turns(
    [a, b]: &mut [Lane; 2],
    [copy_a, copy_b]: &[StateCopy; 2],
    turns: &mut Lockstep,
    turn: &mut u32,
) -> Result<Option<Ends>, Stop> {
    let (mut a, mut b) = (a.cpu(copy_a, copy_b), b.cpu(copy_b, copy_a));
    loop {
        turns.run_first(&mut a)?;
        stay()?;
        turns.checkpoint([a.code, b.code])?;
        if !pass() {
            *turn = LANE_B;
            return Ok(None);
        }
        turns.run_second(&mut b)?;
        stay()?;
        let ends = turns.advance(b.code)?;
        if ends.is_some() || !pass() {
            return Ok(ends);
        }
    }
}

/// Fails if a fault has made control leave.
#[inline]
fn stay() -> Result<(), Stop> {
    if is_jumping() {
        Err(Trap::ControlFlow.into())
    } else {
        Ok(())
    }
}

/// The processor of a lane, after a fault has had its chance.
fn watched<'m, R: Role>(
    lanes: &'m mut [Lane; 2],
    copies: &'m mut [StateCopy; 2],
    held: &mut Held,
) -> Result<Cpu<'m, R>, Stop> {
    at_instruction(R::SIDE, held.turns.courses[usize::from(R::SIDE)].position);
    point!("instruction", |v: &mut Visitor| {
        visit_all(v, lanes, copies);
        held.visit(v, R::SIDE);
    });
    Ok(wired(lanes, copies, R::SIDE.into(), held))
}

/// Takes at least one turn, and leaves the next one in `turn`.
fn take_turns(
    lanes: &mut [Lane; 2],
    copies: &mut [StateCopy; 2],
    held: &mut Held,
    turn: &mut u32,
) -> Result<Option<Ends>, Stop> {
    let code = |side: usize| {
        lanes[side ^ usize::from(held.wires[side][2])]
            .constants
            .code
            .guarded()
    };
    match *turn {
        LANE_A if held.wires == [[false; 7]; 2] && pass() => {
            return take_quiet_turns(lanes, copies, &mut held.turns, turn);
        }
        LANE_A => {
            let mut a = watched(lanes, copies, held)?;
            held.turns.run_first(&mut a)?;
            *turn = CHECKPOINT;
        }
        CHECKPOINT => {
            held.turns.checkpoint([code(0), code(1)])?;
            *turn = LANE_B;
        }
        LANE_B => {
            let mut b = watched(lanes, copies, held)?;
            held.turns.run_second(&mut b)?;
            *turn = ADVANCE;
        }
        _ => {
            *turn = LANE_A;
            return held.turns.advance(code(1));
        }
    }
    stay().map(|()| None)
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
                let (mut cpu, mut entered) = (lane.cpu::<Single>(copy, copy), 0);
                let word = cpu.fetch(&course, Some(&mut entered))?;
                if let Some(next) = cpu.execute(entered, word, &course)? {
                    break next;
                }
                course.advance();
            };
            match next {
                Next::Block(to) => position = to,
                end => return Ok(end),
            }
        }
    }

    fn lockstep(
        lanes: &mut [Lane; 2],
        copies: &mut [StateCopy; 2],
        positions: [u32; 2],
        apart: &Bases,
    ) -> Result<Next, Stop> {
        let (mut held, mut turn) = (Held::new(positions, apart), ANEW);
        let [end_a, end_b] = loop {
            if turn == ANEW {
                (held, turn) = (Held::new(positions, apart), LANE_A);
                lanes.iter_mut().for_each(Lane::begin_region);
            }
            let ends = take_turns(lanes, copies, &mut held, &mut turn);
            if let Some(to) = take_turn() {
                held.turns.forget_jump();
                turn = to;
            } else if let Some(ends) = ends? {
                break ends;
            }
        };
        let [a, b] = addresses(lanes, copies, &held);
        if !lie_apart(&a, &b, &held.apart) && keeps(Check::Bases) {
            return Err(Trap::Base.into());
        }
        agree_on_ends(end_a, end_b)
    }
}
