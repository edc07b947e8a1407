//! A running process: an ordinary one with its timers, or a member of a replicated service, whose time and timers come from the log.

use crate::service::switch::InPlace;
use crate::service::{Allowance, Error, Replica, Step, is_replicated};
use pasc_host::compact::Origin;
use pasc_host::guard::{Damaged, Guarded};
use pasc_host::machine::{End, Machine};
use pasc_host::process::Hosted;
use pasc_host::timers::Timers;
use pasc_vm::process::{Batch, Input};

pub(crate) const OUTCOME: Damaged = Damaged("the outcome of a handler");

pub enum Instance {
    Ordinary(Hosted),
    Replica {
        machine: Machine,
        replica: Box<Replica>,
        /// The number of the last input, and the node's time at it.
        last: Guarded<(u64, u64)>,
    },
}

impl Instance {
    /// For a machine that has just started or recovered.
    pub(crate) fn new(mut machine: Machine, origin: &Origin) -> Result<Instance, Error> {
        if !is_replicated(&origin.program) {
            return Ok(Instance::Ordinary(Hosted::new(machine)?));
        }
        Ok(Instance::Replica {
            replica: Box::new(Replica::new(&mut machine, origin)?),
            machine,
            last: Guarded::new("the time or number of the last input", (0, 0)),
        })
    }

    /// Whether it is a member of a replicated service. One input can then give any number of records.
    pub fn is_replica(&self) -> bool {
        matches!(self, Instance::Replica { .. })
    }

    /// Handles an input at a time in microseconds.
    pub fn handle(&mut self, input: &[u8], now: u64, results: &mut Batch) -> End {
        self.handle_with(input, now, results, Machine::handle)
    }

    /// Like [`Instance::handle`], but `run` calls the machine of an ordinary process. The simulator injects faults there.
    #[inline(never)]
    pub fn handle_with(
        &mut self,
        input: &[u8],
        now: u64,
        results: &mut Batch,
        run: impl FnOnce(&mut Machine, Input, &mut Batch) -> End,
    ) -> End {
        match self {
            Instance::Ordinary(hosted) => hosted.handle_with(input, now, results, run),
            Instance::Replica {
                machine,
                replica,
                last,
            } => {
                match last.change(|(number, time)| (*number, *time) = (*number + 1, now.max(*time)))
                {
                    Ok(_) => replica.handle(machine, input, results),
                    Err(damaged) => End::Stopped(damaged.to_string()),
                }
            }
        }
    }

    /// Checks the caller's idea of whether the last input was handled. A replica's [`End`] exists only once, but its second pass knows too.
    pub(crate) fn confirm_handled(&self, is_handled: bool) -> Result<(), Damaged> {
        match self {
            Instance::Replica {
                machine, replica, ..
            } if replica.has_accepted(machine) != is_handled => Err(OUTCOME),
            _ => Ok(()),
        }
    }

    /// The number and time of the last input.
    pub fn last_input(&self) -> (u64, u64) {
        match self {
            Instance::Ordinary(hosted) => hosted.last_input(),
            Instance::Replica { last, .. } => *last.unchecked(),
        }
    }

    /// The node's time at the last input of a process that has just been loaded. It is checked, because the clock continues from it.
    pub(crate) fn saved_time(&mut self) -> Result<u64, Damaged> {
        match self {
            Instance::Ordinary(hosted) => {
                let time = hosted.last_input().1;
                let is_intact = time == hosted.machine().last_input().1;
                is_intact
                    .then_some(time)
                    .ok_or(Damaged("the time of the last input"))
            }
            Instance::Replica { last, .. } => Ok(last.get()?.1),
        }
    }

    /// How many inputs its handlers have completed since it started.
    pub fn handled(&self) -> u64 {
        match self {
            Instance::Ordinary(hosted) => hosted.handled(),
            Instance::Replica { machine, .. } => machine.statistics().handled,
        }
    }

    pub fn machine(&mut self) -> &mut Machine {
        match self {
            Instance::Ordinary(hosted) => hosted.machine(),
            Instance::Replica { machine, .. } => machine,
        }
    }

    pub(crate) fn into_machine(self) -> Machine {
        match self {
            Instance::Ordinary(hosted) => hosted.into_machine(),
            Instance::Replica { machine, .. } => machine,
        }
    }

    /// Returns the memory that an unusually large record has taken.
    pub(crate) fn shrink_buffers(&mut self, max_bytes: usize) {
        self.machine().shrink_buffers(max_bytes);
        if let Instance::Replica { replica, .. } = self {
            replica.shrink_buffers(max_bytes);
        }
    }
}

/// The timers that the node fires. A replica has none.
impl Instance {
    pub(crate) fn timers(&self) -> Option<&Timers> {
        match self {
            Instance::Ordinary(hosted) => Some(hosted.timers()),
            Instance::Replica { .. } => None,
        }
    }

    pub(crate) fn next_timer(&self) -> Option<u64> {
        self.timers()?.due(u64::MAX).map(|(deadline, _)| deadline)
    }

    /// Removes a timer that is due, and returns the input that fires it.
    pub(crate) fn take_due_timer(&mut self, now: u64) -> Option<Vec<u8>> {
        match self {
            Instance::Ordinary(hosted) => hosted.due(now),
            Instance::Replica { .. } => None,
        }
    }
}

/// These do nothing for an ordinary process.
impl Instance {
    /// Tells a replica how much room it has, by two estimates.
    pub(crate) fn allow(&mut self, estimates: [Option<Allowance>; 2]) {
        if let Instance::Replica { replica, .. } = self {
            replica.allow(estimates);
        }
    }

    /// Commits a switch, and returns its redo records. After an error, the process must not go on.
    pub fn switch(&mut self, change: InPlace) -> Result<Vec<u8>, Error> {
        let Instance::Replica {
            machine, replica, ..
        } = self
        else {
            return Ok(Vec::new());
        };
        let old = machine.program().clone();
        let records = change.commit(machine)?;
        replica.follow_switch(machine, &old).map(|()| records)
    }

    /// The program's handlers that have run since the last call. The first call starts to collect them.
    pub fn take_steps(&mut self) -> Vec<Step> {
        match self {
            Instance::Ordinary(_) => Vec::new(),
            Instance::Replica { replica, .. } => replica.take_steps(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use pasc_host::config::ModeName;
    use pasc_vm::process::Options;

    #[test]
    fn the_clock_does_not_continue_from_a_time_whose_copies_differ() {
        let source = pasc_lang::SourceFile::new(
            "start.pasc",
            "state { starts: int = 0 }\non start { starts += 1 }",
        );
        let program = pasc_lang::compile(&source).expect("it compiles").program;
        let machine = Machine::start(ModeName::Hardened, &program, &Options::reproducible("a"));
        let host = |machine| Instance::Ordinary(Hosted::new(machine).expect("it is intact"));
        let mut instance = host(machine.expect("it starts"));
        // This changes the machine's copy, but not the host's.
        let start = pasc_vm::timer::start_input();
        instance
            .machine()
            .handle(Input::new(1, 7, &start), &mut Batch::default());
        assert!(instance.saved_time().is_err());
        assert_eq!(host(instance.into_machine()).saved_time(), Ok(7));
    }
}
