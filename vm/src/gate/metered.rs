//! Runs a handler again after it has reached a limit, to find out which code has used that limit up.
//!
//! The failed run has changed nothing, so this one takes the same way. Measuring only here costs other runs no time.

use super::portable::Course;
use crate::base::error::{ErrorCode, Stop};
use crate::codec::input::Input;
use crate::lane::Lane;
use crate::lane::exec::Next;
use crate::memory::Single;
use crate::memory::state::StateCopy;
use crate::program::instructions::Opcode;

/// How much of the limit each position of the code has used. What a function uses outside the positions that are `is_shown` counts
/// for its call. The lane must be cleared afterwards. `None` unless it has reached that limit in the body of an input's handler.
pub(crate) fn measure(
    lane: &mut Lane,
    copy: &StateCopy,
    limit: ErrorCode,
    is_shown: &[bool],
) -> Option<Vec<u64>> {
    let handler = lane
        .constants
        .program
        .handlers
        .get(lane.choice()?.0 as usize)?;
    let (body, registers) = (handler.body, handler.registers);
    let (kind, frame) = (handler.kind, lane.frame.clone());
    lane.enter(&Input::new(lane.ordinal, lane.work.time, &frame), copy);
    lane.receive::<Single>(copy, copy).ok()?;
    if lane.kind != Some(kind) {
        return None;
    }
    lane.registers_used = registers;
    let mut meter = Meter {
        limit,
        is_shown,
        used: vec![0; is_shown.len()],
        calls: Vec::new(),
    };
    let mut start = body.start.0;
    loop {
        let stop = meter.run(lane, copy, start).err()?;
        match lane.undo_failed_attempt().ok()? {
            Some(to) => start = to,
            None => return (stop == Stop::error(limit)).then_some(meter.used),
        }
    }
}

struct Meter<'a> {
    limit: ErrorCode,
    is_shown: &'a [bool],
    used: Vec<u64>,
    /// For each depth of the call stack, the position that the latest call there counts for.
    calls: Vec<usize>,
}

impl Meter<'_> {
    fn run(&mut self, lane: &mut Lane, copy: &StateCopy, start: u32) -> Result<(), Stop> {
        let mut cpu = lane.cpu::<Single>(copy, copy);
        let mut course = Course::new(start);
        loop {
            let work = &cpu.context.memory.work;
            let (fuel, taken) = (work.fuel.left(), work.local.taken());
            let word = cpu.fetch(&course, None)?;
            let payer = self.payer(course.position as usize, work.local.calls.depth as usize);
            if word.opcode() == Opcode::Call as u8 {
                self.calls.push(payer);
            }
            let next = cpu.execute(word.opcode(), word, &course);
            let work = &cpu.context.memory.work;
            let cost = match (self.limit, next) {
                // The last instruction of a block pays for all of them.
                (ErrorCode::OutOfFuel, Ok(Some(_))) => 1,
                (ErrorCode::OutOfFuel, Ok(None)) => 1 + fuel.saturating_sub(work.fuel.left()),
                // The instruction wanted more than all that was left.
                (ErrorCode::OutOfFuel, Err(stop)) if stop == self.limit.into() => fuel,
                (ErrorCode::OutOfFuel, Err(_)) => 1,
                (_, Err(stop)) if stop == self.limit.into() => cpu
                    .context
                    .memory
                    .limits()
                    .temporary_words
                    .saturating_sub(taken),
                _ => work.local.taken().saturating_sub(taken),
            };
            if let Some(used) = self.used.get_mut(payer) {
                *used = used.saturating_add(cost);
            }
            match next? {
                None => course.advance(),
                Some(Next::Block(to)) => course = Course::new(to),
                Some(_) => return Ok(()),
            }
        }
    }

    /// The position that an instruction counts for. Attempts are on the call stack too.
    fn payer(&mut self, position: usize, depth: usize) -> usize {
        if depth != self.calls.len() {
            self.calls
                .resize(depth, self.calls.last().copied().unwrap_or(position));
        }
        match self.calls.last() {
            Some(call) if self.is_shown.get(position) != Some(&true) => *call,
            _ => position,
        }
    }
}
