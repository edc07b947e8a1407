//! The portable dispatcher: a `match` over the instruction table.

use super::dispatch::{Dispatcher, NOWHERE, SoloRun, agree_on_ends, lie_apart};
use super::lockstep::Lockstep;
use crate::base::barrier::black_box;
use crate::base::check::Check;
use crate::base::error::Cause;
use crate::base::error::Stop;
use crate::base::trap::Trap;
use crate::lane::Lane;
use crate::lane::exec::{Bases, Cpu, Next, Step};
use crate::memory::state::StateCopy;
use crate::memory::{First, Role, Second, Single};
use crate::program::instructions::{Kind, Opcode, Word, instruction_table};
use crate::program::signature;
use crate::seam::{keeps, point, touch};

/// Where a lane is in its code.
pub(super) struct Course {
    /// The position at which the block starts.
    pub(super) start: u32,
    /// The position of the current instruction.
    pub(super) position: u32,
}

impl Course {
    /// At the start of the block at this position.
    #[inline]
    pub(super) fn new(start: u32) -> Course {
        Course {
            start,
            position: start,
        }
    }

    #[inline]
    pub(super) fn advance(&mut self) {
        self.position = self.position.wrapping_add(1);
    }

    #[cfg(pasc_probe)]
    pub(super) fn visit(&mut self, v: &mut crate::seam::Visitor) {
        let Course { start, position } = self;
        v.local("block.start", start);
        v.local("position", position);
    }
}

/// Whether an opcode ends a block, if it is valid.
#[inline]
pub(super) fn ends_block(opcode: u8) -> Option<bool> {
    Opcode::from_byte(opcode).map(|opcode| opcode.kind() == Kind::End)
}

macro_rules! run {
    ($cpu:ident, $word:ident, $course:ident, $method:ident, Straight) => {
        $cpu.step().$method($word).map(|()| None)
    };
    ($cpu:ident, $word:ident, $course:ident, $method:ident, End) => {{
        $cpu.leave($course)?;
        $cpu.step()
            .$method($word, $course.position.wrapping_add(2))
            .map(Some)
    }};
}

macro_rules! dispatcher {
    ($($method:ident = $code:literal, $name:ident, $kind:ident, $operands:tt, $effects:tt, $meaning:literal;)+) => {
        impl<R: Role> Cpu<'_, R> {
            /// Executes `word` with the code of the opcode `entered`. Returns where the lane goes if that ends the block.
            #[inline]
            pub(super) fn execute(&mut self, entered: u8, word: Word, course: &Course) -> Result<Option<Next>, Stop> {
                #[cfg(pasc_probe)]
                super::defect::miscalculate(word, self.registers, false);
                let next = match entered {
                    $($code => run!(self, word, course, $method, $kind),)+
                    _ => Err(Trap::Code.into()),
                };
                let next = next.map_err(|stop| self.located(stop, word, course.position));
                #[cfg(pasc_probe)]
                super::defect::miscalculate(word, self.registers, true);
                next
            }
        }
    };
}
instruction_table!(dispatcher);

impl<'m, R: Role> Cpu<'m, R> {
    /// The current instruction. A lane that dispatches also gets its opcode in `entered`.
    #[inline]
    #[cfg_attr(not(pasc_probe), expect(unused_mut, reason = "a fault can change it"))]
    pub(super) fn fetch(
        &self,
        course: &Course,
        mut entered: Option<&mut u8>,
    ) -> Result<Word, Stop> {
        let mut word = self.code.get(course.position).ok_or(Trap::Code)?;
        if let Some(entered) = &mut entered {
            **entered = Word(word).opcode();
        }
        point!("fetched", |v: &mut crate::seam::Visitor| {
            v.side = R::SIDE;
            v.local("word", &mut word);
            if let Some(entered) = &mut entered {
                v.local("entered", *entered);
            }
        });
        Ok(Word(word))
    }

    /// Runs the basic block at `start` on this lane alone.
    fn block(&mut self, start: u32) -> Result<Next, Stop> {
        let (mut course, mut sum, mut entered) = (Course::new(start), signature::start(start), 0);
        loop {
            let word = self.fetch(&course, Some(&mut entered))?;
            sum = signature::step(sum, word.0);
            if let Some(next) = self.execute(entered, word, &course)? {
                let expected = self.code.get(course.position.wrapping_add(1));
                if R::HARDENED && expected != Some(sum) && keeps(Check::Signature) {
                    return Err(Trap::Signature.into());
                }
                return Ok(next);
            }
            course.advance();
        }
    }

    #[inline(always)]
    pub(super) fn step(&mut self) -> Step<'_, 'm, R> {
        Step {
            registers: self.registers,
            context: &mut self.context,
        }
    }

    /// Before a block is left: takes its instructions from the fuel.
    #[inline]
    fn leave(&mut self, course: &Course) -> Result<(), Stop> {
        let Course { start, position } = *course;
        let expected = self.code.get(position.wrapping_add(1));
        touch(&self.context.memory.work.halt);
        self.context.memory.work.halt = (position, expected.unwrap_or(0));
        let steps = position.wrapping_add(1).wrapping_sub(start);
        let charged = self.context.memory.charge(u64::from(steps));
        charged.map_err(|stop| self.located(stop, Word(0), position))
    }

    #[cold]
    #[inline(never)]
    fn located(&mut self, stop: Stop, word: Word, position: u32) -> Stop {
        // A lane that trapped may hold what is the other's: nothing is written by it any more.
        if let Cause::Error(code) = stop.cause() {
            self.step().note_place(code, word, position);
        }
        stop
    }
}

/// The portable dispatcher.
#[derive(Debug)]
pub enum Portable {}

/// Runs one lane from `position` to the end of its region.
pub(super) fn run_solo<R: Role>(
    lane: &mut Lane,
    [own, other]: [&StateCopy; 2],
    mut position: u32,
) -> SoloRun {
    let mut cpu = lane.cpu::<R>(own, other);
    let mut path = 0;
    let end = loop {
        let from = std::mem::replace(&mut position, black_box(NOWHERE));
        match cpu.block(from) {
            Ok(Next::Block(next)) => {
                if R::HARDENED {
                    path = signature::step(path, u64::from(next) << 32 | u64::from(from));
                }
                position = next;
            }
            end => break end,
        }
    };
    SoloRun {
        end,
        path,
        addresses: cpu.addresses(),
    }
}

#[expect(private_interfaces, reason = "see the trait")]
impl Dispatcher for Portable {
    #[inline]
    fn plain(lane: &mut Lane, copy: &mut StateCopy, position: u32) -> Result<Next, Stop> {
        run_solo::<Single>(lane, [copy, copy], position).end
    }

    #[inline]
    fn lockstep(
        [lane_a, lane_b]: &mut [Lane; 2],
        [copy_a, copy_b]: &mut [StateCopy; 2],
        positions: [u32; 2],
        apart: &Bases,
    ) -> Result<Next, Stop> {
        lane_a.begin_region();
        lane_b.begin_region();
        let mut a = lane_a.cpu::<First>(copy_a, copy_b);
        let mut b = lane_b.cpu::<Second>(black_box(copy_b), black_box(copy_a));
        let mut turns = Lockstep::new(black_box(positions));
        let [end_a, end_b] = loop {
            turns.run_first(&mut a)?;
            black_box(&mut turns).checkpoint([a.code, b.code])?;
            black_box(&mut turns).run_second(&mut b)?;
            if let Some(ends) = turns.advance(b.code)? {
                break ends;
            }
        };
        if !lie_apart(&a.addresses(), &b.addresses(), apart) {
            return Err(Trap::Base.into());
        }
        agree_on_ends(end_a, end_b)
    }
}
