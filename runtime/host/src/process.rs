//! One process with what its host keeps for it: the timers that wait, ordinals and time.
//!
//! In: frames and the time. Out: frames and redo records.

use crate::guard::Guarded;
use crate::machine::{End, Machine};
use crate::outputs;
use crate::timers::Timers;
use pasc_vm::process::{Batch, Failure, Input};
use pasc_vm::trap::Trap;

/// How often in a row a timer may be refused that is set. A fault can do it once.
const MAX_REFUSED: u32 = 3;

/// A process and its timers.
pub struct Hosted {
    machine: Machine,
    timers: Timers,
    /// Ordinal and time of the last input.
    last: Guarded<(u64, u64)>,
    refused: u32,
}

fn armed_timers(machine: &mut Machine) -> Result<Timers, Failure> {
    let orders = machine.armed_timers()?;
    let timers = Timers::new(&orders);
    outputs::verify(&orders).map_err(|_| Failure::Trap(Trap::Output))?;
    Ok(timers)
}

impl Hosted {
    /// A process that has just started, or that came back.
    pub fn new(mut machine: Machine) -> Result<Hosted, Failure> {
        let last = Guarded::new("the time or number of the last input", machine.last_input());
        let timers = armed_timers(&mut machine)?;
        Ok(Hosted {
            machine,
            timers,
            last,
            refused: 0,
        })
    }

    /// Handles an input at a time in microseconds since the epoch. Orders about timers stay here; they are still
    /// among what was given.
    pub fn handle(&mut self, bytes: &[u8], now: u64, given: &mut Batch) -> End {
        self.handle_with(bytes, now, given, Machine::handle)
    }

    /// Like [`Hosted::handle`], but `run` calls the machine. The simulator injects faults there.
    pub fn handle_with(
        &mut self,
        bytes: &[u8],
        now: u64,
        given: &mut Batch,
        run: impl FnOnce(&mut Machine, Input, &mut Batch) -> End,
    ) -> End {
        let advance =
            |(ordinal, time): &mut (u64, u64)| (*ordinal, *time) = (*ordinal + 1, now.max(*time));
        let input = match self.last.change(advance) {
            Ok(&(ordinal, time)) => Input::new(ordinal, time, bytes),
            Err(damaged) => return End::Stopped(damaged.to_string()),
        };
        let end = run(&mut self.machine, input, given);
        if end == End::Done {
            self.refused = 0;
            if let Err(damaged) = outputs::set_timers(&mut self.timers, &given.frames) {
                return End::Stopped(damaged.to_string());
            }
        }
        match end {
            _ if !Timers::is_order(bytes) => {}
            End::Refused(_) => return self.set_again(end),
            End::Failed(_) => _ = self.timers.failed(bytes, input.time),
            _ => self.timers.succeeded(bytes),
        }
        end
    }

    /// Nobody but the host fires a timer: one that was refused and is still set fires again.
    fn set_again(&mut self, end: End) -> End {
        self.refused += 1;
        if self.refused > MAX_REFUSED {
            return End::Stopped(format!("a timer was refused {MAX_REFUSED} times in a row"));
        }
        match armed_timers(&mut self.machine) {
            Ok(timers) => self.timers = timers,
            Err(failure) => return End::Stopped(failure.to_string()),
        }
        end
    }

    /// Ordinal and time of the last input.
    pub fn last_input(&self) -> (u64, u64) {
        *self.last.unchecked()
    }

    /// The timers that are set.
    pub fn timers(&self) -> &Timers {
        &self.timers
    }

    /// How many inputs handlers have handled since it started.
    pub fn handled(&self) -> u64 {
        self.machine.statistics().handled
    }

    /// When the next timer is due.
    pub fn next_timer(&self) -> Option<u64> {
        self.timers.due(u64::MAX).map(|(deadline, _)| deadline)
    }

    /// A timer that is due, to be handed to the process. It fires again only if its handler fails.
    pub fn due(&mut self, now: u64) -> Option<Vec<u8>> {
        let order = self.timers.due(now)?.1.to_vec();
        self.timers.fired(&order);
        Some(order)
    }

    /// Puts back a timer from [`Hosted::due`], as if its handler had failed.
    pub fn retry_later(&mut self, order: &[u8], now: u64) {
        self.timers.failed(order, now);
    }

    /// Gives up the timers, and returns the process.
    pub fn into_machine(self) -> Machine {
        self.machine
    }

    /// The process itself.
    pub fn machine(&mut self) -> &mut Machine {
        &mut self.machine
    }
}
