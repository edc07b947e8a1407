//! One process with what its host keeps for it: the timers that wait, ordinals and time.
//!
//! In: frames and the time. Out: frames and redo records.

use crate::compact::Origin;
use crate::guard::Guarded;
use crate::machine::{End, Machine};
use crate::outputs;
use crate::replica::switch::InPlace;
use crate::replica::{Allowance, Replica, Step, is_replicated};
use crate::timers::Timers;
use pasc_vm::process::{Batch, Failure, Input};
use pasc_vm::trap::Trap;

/// How often in a row a timer may be refused that is set. A fault can do it once.
const MOST_REFUSED: u32 = 3;

/// A process and its timers.
pub struct Hosted {
    machine: Machine,
    timers: Timers,
    /// Ordinal and time of the last input.
    last: Guarded<(u64, u64)>,
    refused: u32,
    /// Present if the process is a member of a replicated service, whose time and timers come from the log.
    replica: Option<Box<Replica>>,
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
            replica: None,
        })
    }

    /// Like [`Hosted::new`], but also for a member of a replicated service. The error is a sentence.
    #[doc(hidden)]
    pub fn of(mut machine: Machine, origin: &Origin) -> Result<Hosted, String> {
        if !is_replicated(&origin.program) {
            return Hosted::new(machine).map_err(|failure| failure.to_string());
        }
        Ok(Hosted {
            replica: Some(Box::new(Replica::new(&mut machine, origin)?)),
            machine,
            timers: Timers::default(),
            last: Guarded::new("the time or number of the last input", (0, 0)),
            refused: 0,
        })
    }

    /// Whether it is a member of a replicated service. One input can then give any number of records.
    #[doc(hidden)]
    pub fn is_replica(&self) -> bool {
        self.replica.is_some()
    }

    /// Tells a member of a replicated service how much room it has.
    #[doc(hidden)]
    pub fn allow(&mut self, allowance: Option<Allowance>) {
        if let Some(replica) = &mut self.replica {
            replica.allowance = allowance;
        }
    }

    /// Commits a switch of a replicated service, and returns its redo records. After an error, the process must not go on.
    #[doc(hidden)]
    pub fn switch(&mut self, change: InPlace) -> Result<Vec<u8>, String> {
        let old = self.machine.program().clone();
        let records = change.commit(&mut self.machine)?;
        self.replica
            .as_mut()
            .map_or(Ok(()), |it| it.follow_switch(&mut self.machine, &old))
            .map(|()| records)
    }

    /// Returns the memory that an unusually large record has taken.
    #[doc(hidden)]
    pub fn shrink_buffers(&mut self, most_bytes: usize) {
        self.machine.shrink_buffers(most_bytes);
        if let Some(replica) = &mut self.replica {
            replica.shrink_buffers(most_bytes);
        }
    }

    /// The handlers of a replicated program that have run since the last call. The first call starts to collect them.
    #[doc(hidden)]
    pub fn take_steps(&mut self) -> Vec<Step> {
        self.replica
            .as_mut()
            .map_or_else(Vec::new, |it| it.take_steps())
    }

    /// Handles an input at a time in microseconds since the epoch. Orders about timers stay here; they are still
    /// among what was given.
    pub fn handle(&mut self, bytes: &[u8], now: u64, given: &mut Batch) -> End {
        self.handle_with(bytes, now, given, Machine::handle)
    }

    /// Like [`Hosted::handle`], but `run` calls the machine, unless this is a replica. The simulator injects faults there.
    #[doc(hidden)]
    pub fn handle_with(
        &mut self,
        bytes: &[u8],
        now: u64,
        given: &mut Batch,
        run: impl FnOnce(&mut Machine, Input, &mut Batch) -> End,
    ) -> End {
        let input = self.last.update(|(ordinal, time)| {
            (*ordinal, *time) = (*ordinal + 1, now.max(*time));
            Input::new(*ordinal, *time, bytes)
        });
        let input = match input {
            Ok(input) => input,
            Err(damaged) => return End::Stopped(damaged.to_string()),
        };
        if let Some(replica) = &mut self.replica {
            return replica.handle(&mut self.machine, bytes, given);
        }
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
        if self.refused > MOST_REFUSED {
            return End::Stopped(format!("a timer was refused {MOST_REFUSED} times in a row"));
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

    /// Gives up the timers, and returns the process.
    pub fn into_machine(self) -> Machine {
        self.machine
    }

    /// The process itself.
    pub fn machine(&mut self) -> &mut Machine {
        &mut self.machine
    }
}
