//! A process with what its host keeps for it: the timers that wait, the ordinals.
//!
//! In: records. Out: frames; orders about timers stay here.

use crate::machine::verified;
use crate::timers::Timers;
use pasc_traces::{Record, Whose, jsonl};
use pasc_vm::Value;
use pasc_vm::error::{Refusal, RuntimeError};
use pasc_vm::process::{Failure, Handled, Location, Mode, Options, Process, StartError};
use pasc_vm::record::stream::Image;
use pasc_vm::recovery::{RecoverError, Recovery, Released};
use pasc_vm::timer;

/// What a process is made from.
#[derive(Clone, Copy)]
pub struct Origin<'p> {
    /// The program and the address.
    pub whose: Whose<'p>,
    /// Everything else.
    pub options: &'p Options,
}

/// A process, its timers, and counts.
pub struct Host<'p, M: Mode> {
    /// The program and the address.
    pub whose: Whose<'p>,
    /// The process itself.
    pub process: Process<M>,
    /// The orders that wait.
    pub timers: Timers,
    /// Whether the process still has to be started.
    pub starts: bool,
    /// How often each handler ran.
    pub ran: Vec<u64>,
    /// How many outputs were orders about timers.
    pub orders: u64,
    /// The state that was written last.
    pub shown: Option<Value>,
    /// The last ordinal, where the run counts them itself.
    ordinal: u64,
}

/// What became of an input.
pub enum Outcome {
    /// These bytes were sent; orders about timers are not among them.
    Done(Vec<Vec<u8>>),
    /// No handler was for it.
    Unhandled,
    /// It was not acceptable.
    Refused(Refusal),
    /// Its handler failed; the state is as before.
    Failed(Box<RuntimeError>),
}

impl<'p, M: Mode> Host<'p, M> {
    /// Starts the process.
    pub fn start(origin: Origin<'p>) -> Result<Host<'p, M>, StartError> {
        let Origin { whose, options } = origin;
        let program = crate::known::verify(whose.program).map_err(StartError::Program)?;
        Ok(Host::of(whose, Process::start_verified(program, options)?))
    }

    /// Continues from a saved state, which may be of another version.
    pub fn resume(
        Origin { whose, options }: Origin<'p>,
        state: Image,
    ) -> Result<Host<'p, M>, RecoverError> {
        let mut process =
            Recovery::of_image(verified(whose.program)?, options, state)?.finish(Released::Lost)?;
        let (timers, has_started) = (
            Timers::new(&process.armed_timers().map_err(RecoverError::Failure)?),
            process.has_started(),
        );
        let host = Host::of(whose, process);
        Ok(Host {
            timers,
            starts: host.starts && !has_started,
            ..host
        })
    }

    /// Counts the inputs and outputs of a saved state from 1 again.
    pub fn reset_counts(&mut self) {
        /// The words of the state that count inputs and outputs.
        const COUNTERS: [usize; 2] = [5, 7];
        let process = &mut self.process;
        for (word, count) in COUNTERS
            .into_iter()
            .zip([process.last_input().0, process.sent()])
        {
            for bit in (0..u64::BITS).filter(|bit| count >> bit & 1 == 1) {
                (0..2).for_each(|copy| _ = process.flip(Location::State { copy, word }, bit));
            }
        }
    }

    fn of(whose: Whose<'p>, mut process: Process<M>) -> Host<'p, M> {
        process.explain_limits();
        Host {
            whose,
            process,
            timers: Timers::default(),
            starts: jsonl::starts(whose.program),
            ran: vec![0; whose.program.handlers.len()],
            orders: 0,
            shown: None,
            ordinal: 0,
        }
    }

    /// Hands an input over and keeps the orders about timers.
    pub fn handle(&mut self, record: &Record) -> Result<Outcome, Failure> {
        match self.process.handle(&record.input()) {
            Ok(Handled::Done { handler, outputs }) => {
                self.timers.fired(&record.frame);
                if let Some(ran) = self.ran.get_mut(handler.0 as usize) {
                    *ran += 1;
                }
                let mut sent = Vec::new();
                for output in outputs {
                    if Timers::is_order(output) {
                        self.timers.take(output);
                        self.orders += 1;
                    } else {
                        sent.push(output.to_vec());
                    }
                }
                self.process.spoil();
                Ok(Outcome::Done(sent))
            }
            Ok(Handled::Unhandled(_)) => Ok(Outcome::Unhandled),
            Ok(Handled::Refused(refusal)) => Ok(Outcome::Refused(refusal)),
            Err(Failure::Error(error)) => Ok(Outcome::Failed(error)),
            Err(failure) => Err(failure),
        }
    }

    /// The record under the process's next ordinal; what was damaged stays so.
    pub fn numbered(&mut self, record: &Record) -> Record {
        self.renumbered(record.clone())
    }

    /// Like [`Host::numbered`], without a copy.
    pub fn renumbered(&mut self, record: Record) -> Record {
        self.ordinal += 1;
        record.renumbered(self.ordinal)
    }

    /// A trace says which timer fires; what fires is the order that waits for it. The machine refuses
    /// what is not set.
    pub fn fired(&self, record: Record) -> Record {
        self.timers.firing(record)
    }
}

/// The input that starts a program before its first intact one, at the same time; nothing if the first is
/// a start or leaves no ordinal for one.
pub fn start_before(first: Option<&Record>) -> Option<Record> {
    let (ordinal, time) = first.map_or((jsonl::START_ORDINAL + 1, 0), |r| (r.ordinal, r.time));
    let is_start = first.is_some_and(|record| record.frame == timer::start_input());
    let record = || Record::new(jsonl::START_ORDINAL, time, timer::start_input().to_vec());
    (!is_start && ordinal > jsonl::START_ORDINAL).then(record)
}
