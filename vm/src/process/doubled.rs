//! For fault campaigns: makes a batch of one input, so that they can judge it as one message.

use super::{Failure, Handled, Input, Mode, Outputs, Process};
use crate::base::barrier::black_box;
use crate::base::trap::Trap;
use crate::codec::input::record_crc;
use crate::gate::record::is_intact;
use std::collections::VecDeque;

const TIMES: u64 = 2;

/// What one side of a run would keep.
struct Side {
    ordinal: u64,
    time: u64,
    frame: Vec<u8>,
    /// How often the input has run.
    runs: u64,
    first: Option<Handled<'static>>,
    outputs: Vec<u8>,
}

impl Side {
    fn of(input: &Input) -> Option<Side> {
        let side = black_box(Side {
            ordinal: input.ordinal,
            time: input.time,
            frame: input.frame.to_vec(),
            runs: 0,
            first: None,
            outputs: Vec::new(),
        });
        let is_sound = record_crc(side.ordinal, side.time, &side.frame) == input.crc;
        (is_sound && is_whole(&side.frame)).then_some(side)
    }

    /// After the last time, the ordinal is 0, which the machine refuses.
    fn input(&self) -> Input<'_> {
        let ordinal = if self.runs < TIMES {
            TIMES * self.ordinal + self.runs
        } else {
            0
        };
        Input::new(ordinal, self.time, &self.frame)
    }

    fn take(&mut self, handled: Handled) {
        self.runs += 1;
        self.first.get_or_insert(match handled {
            Handled::Done { handler, .. } => Handled::Done {
                handler,
                outputs: Outputs::new(&[]),
            },
            Handled::Unhandled(kind) => Handled::Unhandled(kind),
            Handled::Refused(refusal) => Handled::Refused(refusal),
        });
        if let Handled::Done { outputs, .. } = handled {
            self.outputs.extend_from_slice(outputs.bytes());
        }
    }
}

fn is_whole(frame: &[u8]) -> bool {
    is_intact(frame) || frame == crate::codec::timer::start_input()
}

impl<M: Mode> Process<M> {
    /// Runs an input twice in one batch, with twice its ordinal and the one after that. For an odd ordinal, a refused input then stops the
    /// batch. Returns the first result, with all outputs.
    pub fn handle_doubled(&mut self, input: &Input) -> Result<Handled<'_>, Failure> {
        let mut sides = match [Side::of(input), Side::of(black_box(input))] {
            [Some(first), Some(second)] => [first, second],
            [None, None]
                if !is_whole(input.frame)
                    || *input != Input::new(input.ordinal, input.time, input.frame) =>
            {
                return self.handle(input);
            }
            _ => return Err(self.fail(Trap::Input.into())),
        };
        // A run would find that the state has an input which no side has counted.
        if self.last_input().0 == TIMES * input.ordinal && input.ordinal != 0 {
            return Err(self.fail(Trap::Input.into()));
        }
        let sent = self.sent();
        self.stage_doubled(&mut sides);
        self.commit_staged(sides.each_ref().map(|side| side.runs))?;
        while sides[0].runs < TIMES {
            match self.handle(&sides[0].input()) {
                Ok(handled) => sides.iter_mut().for_each(|side| side.take(handled)),
                Err(Failure::Error(_)) if sides[1].runs > 0 => {
                    sides.iter_mut().for_each(|side| side.runs += 1)
                }
                Err(failure) => return Err(failure),
            }
        }
        self.out.clear();
        let [first, second] = &sides;
        self.out.frames.extend_from_slice(&first.outputs);
        let has_all =
            Outputs::new(&second.outputs).count() as u64 == self.sent().wrapping_sub(sent);
        let agree = (first.first, [first.runs, second.runs], &self.out.frames)
            == (second.first, [TIMES; 2], &second.outputs);
        match first.first.filter(|_| has_all && agree) {
            Some(Handled::Done { handler, .. }) => Ok(Handled::Done {
                handler,
                outputs: Outputs::new(&self.out.frames),
            }),
            Some(handled) => Ok(handled),
            None => Err(self.fail(Trap::Output.into())),
        }
    }

    fn stage_doubled(&mut self, [first, second]: &mut [Side; 2]) {
        if let Some(halves) = self.halves() {
            let mut relay = VecDeque::new();
            for (mut half, side) in halves.into_iter().zip([first, second]).rev() {
                while side.runs < TIMES + side.ordinal % 2
                    && let Some(staged) = half.stage(&side.input(), &mut relay)
                {
                    side.take(staged.handled);
                }
            }
            return;
        }
        while first.runs < TIMES + first.ordinal % 2
            && let [Some(left), Some(right)] = self.stage([&first.input(), &second.input()])
        {
            first.take(left.handled);
            black_box(&mut *second).take(right.handled);
        }
    }
}
