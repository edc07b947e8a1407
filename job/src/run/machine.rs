//! One process of a run, and the exit codes of its failures.

use pasc_console::exit::{Code, Failed};
use pasc_host::any_mode::AnyMode;
use pasc_host::config::ModeName;
use pasc_host::machine::{Machine, Restoring, Saved, verified};
use pasc_host::timers::Timers;
use pasc_traces::literal::error_text;
use pasc_traces::{Record, Whose, jsonl};
use pasc_vm::error::{Refusal, RuntimeError};
use pasc_vm::process::{Failure, Handled, Location, Options, Owner, StartError};
use pasc_vm::program::{HandlerId, HandlerKind};
use pasc_vm::record::stream::Image;
use pasc_vm::recovery::RecoverError;
use pasc_vm::{Program, Value, timer};

/// The most messages and timers that may follow from one line of a trace or one step of a test. A timer can set
/// itself again forever.
pub const MAX_CONSEQUENCES: u64 = 1_000_000;

/// A program with the options of its process.
#[derive(Clone)]
pub struct Subject {
    /// What messages call the program.
    pub name: String,
    pub program: Program,
    pub options: Options,
}

impl Subject {
    pub fn whose(&self) -> Whose<'_> {
        Whose {
            program: &self.program,
            own: &self.options.own_address,
        }
    }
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

/// The processes of a run.
pub type Machines<'p> = [Process<'p>];

/// A process with its program and address.
pub struct Process<'p> {
    pub whose: Whose<'p>,
    pub vm: Box<dyn AnyMode>,
}

impl<'p> Process<'p> {
    /// Starts a process with empty state.
    pub fn start(mode: ModeName, whose: Whose<'p>, options: &Options) -> Result<Self, StartError> {
        Ok(Process::of(
            whose,
            Machine::start(mode, whose.program, options)?,
        ))
    }

    /// Continues from a saved state, which may be of another version.
    pub fn resume(
        mode: ModeName,
        whose: Whose<'p>,
        options: &Options,
        state: Image,
    ) -> Result<Self, RecoverError> {
        let program = verified(whose.program)?;
        let restoring = Restoring::exactly(mode, program, options, Saved::Image(state))?;
        Ok(Process::of(whose, restoring.finish()?))
    }

    fn of(whose: Whose<'p>, machine: Machine) -> Self {
        let mut vm = machine.into_inner();
        vm.explain_limits();
        Process { whose, vm }
    }

    /// Counts the inputs and outputs of a saved state from 1 again.
    pub fn reset_counts(&mut self) {
        /// The words of the state that count inputs and outputs.
        const COUNTERS: [usize; 2] = [5, 7];
        let process = &mut self.vm;
        for (word, count) in COUNTERS
            .into_iter()
            .zip([process.last_input().0, process.sent()])
        {
            for bit in (0..u64::BITS).filter(|bit| count >> bit & 1 == 1) {
                (0..2).for_each(|copy| _ = process.flip(Location::State { copy, word }, bit));
            }
        }
    }

    /// Handles an input. The caller keeps the timers.
    pub fn run(&mut self, record: &Record) -> Result<Handled<'_>, Failure> {
        self.vm.handle(&record.input())
    }

    /// Like [`Process::run`], but takes the orders about timers out of the outputs.
    pub fn handle(&mut self, record: &Record, timers: &mut Timers) -> Result<Outcome, Failure> {
        match self.run(record) {
            Ok(Handled::Done { outputs, .. }) => {
                timers.fired(&record.frame);
                let mut sent = Vec::new();
                for output in outputs {
                    if Timers::is_order(output) {
                        timers.take(output);
                    } else {
                        sent.push(output.to_vec());
                    }
                }
                self.vm.spoil();
                Ok(Outcome::Done(sent))
            }
            Ok(Handled::Unhandled(_)) => Ok(Outcome::Unhandled),
            Ok(Handled::Refused(refusal)) => Ok(Outcome::Refused(refusal)),
            Err(Failure::Error(error)) => Ok(Outcome::Failed(error)),
            Err(failure) => Err(failure),
        }
    }

    /// The words of the state's first copy.
    pub fn words(&mut self) -> &[u64] {
        self.vm.copies().first().copied().unwrap_or_default()
    }

    /// A sentence for each repair since the last call.
    pub(crate) fn take_repairs(&mut self) -> Vec<String> {
        let found = self.vm.take_damage().into_iter();
        let repairs = found.filter_map(|damage| {
            let (copy, word, bit) = (['A', 'B'][damage.copy?], damage.word, damage.bit);
            let place = match self.vm.owner(word, u64::MAX) {
                _ if damage.in_checksum => "a checksum".to_owned(),
                Owner::Variable(name) => format!("variable `{name}`"),
                _ => "the state".to_owned(),
            };
            Some(format!(
                "repaired {place}, copy {copy}, word {word}, bit {bit}"
            ))
        });
        repairs.collect()
    }

    /// The name of the first invariant that does not hold.
    pub fn violated_invariant(&mut self) -> Result<Option<&'p str>, Failure> {
        for (index, handler) in (0..).zip(&self.whose.program.handlers) {
            if handler.kind == HandlerKind::Invariant
                && self.vm.probe(HandlerId(index))?.0 != Some(1)
            {
                return Ok(Some(&handler.name));
            }
        }
        Ok(None)
    }

    /// Describes the first invariant that does not hold, with the values of the state.
    pub fn violation(&mut self) -> Result<Option<String>, Failure> {
        let Some(name) = self.violated_invariant()? else {
            return Ok(None);
        };
        let state = self.state_lines()?;
        Ok(Some(format!(
            "the invariant \"{name}\" does not hold\n{state}"
        )))
    }

    /// The variables of the state, one per line.
    pub fn state_lines(&mut self) -> Result<String, Failure> {
        let Value::Record(values) = self.vm.state()? else {
            return Ok(String::new());
        };
        let program = self.whose.program;
        let fields = program.types.fields(program.state_record);
        let lines = fields.iter().zip(values).map(|(field, value)| {
            let value = pasc_traces::literal::literal(&program.types, field.ty, &value);
            format!("   | {} = {value}", field.name)
        });
        Ok(lines.collect::<Vec<_>>().join("\n"))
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

/// A failure that ends the run.
pub fn ended(place: &str, failure: &Failure) -> Failed {
    match failure {
        Failure::Error(error) => {
            Failed::new(Code::Runtime, format!("{place}: {}", error_text(error)))
        }
        Failure::Trap(_) | Failure::Stopped => {
            Failed::new(Code::Trap, format!("{place}: {failure}"))
        }
    }
}

/// Why a process did not start, with the code that this has.
pub fn not_started(name: &str, error: &StartError) -> Failed {
    let code = match error {
        StartError::Program(_) => Code::Io,
        StartError::Address | StartError::Param(_) => Code::Usage,
        StartError::Init(Failure::Error(_)) => Code::Runtime,
        StartError::Init(_) => Code::Trap,
    };
    Failed::new(code, format!("{name}: {error}"))
}
