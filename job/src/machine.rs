//! One process in any mode, and the exit codes of its failures. Only this file is compiled once for each mode.

use pasc_console::exit::{Code, Failed};
use pasc_host::config::ModeName;
use pasc_host::timers::Timers;
use pasc_host::trace::{Host, Origin, Outcome};
use pasc_traces::{Record, Whose};
use pasc_vm::error::ErrorCode;
use pasc_vm::limits::Limits;
use pasc_vm::mirror::{Difference, Mirror};
use pasc_vm::process::{Batch, End, Owner};
use pasc_vm::process::{Failure, Handled, Location, Mode, Options, StartError};
use pasc_vm::program::{HandlerId, HandlerKind};
use pasc_vm::record::stream::{Head, Image, Tail};
use pasc_vm::recovery::RecoverError;
use pasc_vm::{Hardened, Plain, Program, Value};

/// The most messages and timers that may follow from one line of a trace or one step of a test. A timer can set
/// itself again forever.
pub const MAX_CONSEQUENCES: u64 = 100_000;

/// A program with the options of its process.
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

/// Starts a process with empty state.
pub fn start<'p>(
    mode: ModeName,
    whose: Whose<'p>,
    options: &'p Options,
) -> Result<Box<dyn Process<'p> + 'p>, StartError> {
    let origin = Origin { whose, options };
    Ok(match mode {
        ModeName::Plain => Box::new(Host::<Plain>::start(origin)?),
        ModeName::Hardened => Box::new(Host::<Hardened>::start(origin)?),
    })
}

/// Continues from a saved state.
pub fn resume<'p>(
    mode: ModeName,
    whose: Whose<'p>,
    options: &'p Options,
    state: Image,
) -> Result<Box<dyn Process<'p> + 'p>, RecoverError> {
    let origin = Origin { whose, options };
    Ok(match mode {
        ModeName::Plain => Box::new(Host::<Plain>::resume(origin, state)?),
        ModeName::Hardened => Box::new(Host::<Hardened>::resume(origin, state)?),
    })
}

/// The processes of a run.
pub type Machines<'p> = [Box<dyn Process<'p> + 'p>];

/// A [`Host`] whose mode is chosen at run time.
pub trait Process<'p> {
    fn whose(&self) -> Whose<'p>;
    fn timers(&mut self) -> &mut Timers;
    fn fired(&self, record: Record) -> Record;
    fn numbered(&mut self, record: Record) -> Record;
    fn handle(&mut self, record: &Record) -> Result<Outcome, Failure>;
    /// Runs a handler that changes nothing, and returns its result and its outputs.
    fn probe(&mut self, handler: HandlerId) -> Result<(Option<u64>, Vec<u8>), Failure>;
    /// Handles an input without committing it, and returns its outputs.
    fn query(&mut self, record: &Record) -> Result<(Option<End>, Vec<u8>), Failure>;
    fn state(&mut self) -> Result<Value, Failure>;
    /// The words of the state's first copy.
    fn words(&mut self) -> &[u64];
    fn flip(&mut self, location: Location, bit: u32) -> bool;
    fn enable_repair(&mut self);
    /// A sentence for each repair since the last call.
    fn take_repairs(&mut self) -> Vec<String>;
    /// Like [`Process::handle`], for a caller that keeps the timers itself.
    fn run(&mut self, record: &Record) -> Result<Handled<'_>, Failure>;
    fn armed_timers(&mut self) -> Result<Vec<u8>, Failure>;
    /// The ordinal of the last committed input and the number of outputs, as the state has them.
    fn last_input_and_outputs(&mut self) -> (u64, u64);
    /// Counts the inputs and outputs of a saved state from 1 again.
    fn reset_counts(&mut self);
    /// A sentence for each step that it took to take a saved state over.
    fn take_story(&mut self) -> Vec<String>;
    /// The words come from the first copy, and the checksum from the last.
    fn snapshot_parts(&mut self) -> Result<(Head, &[u64], Tail), Failure>;
    fn commits(&self) -> u64;
    /// The limit that an `attempt` has caught in the last input.
    fn caught_limit(&mut self) -> Option<ErrorCode>;
    /// Compares both copies of the whole state.
    fn scrub(&mut self) -> Result<(), Failure>;
    /// What the last input or probe has used of the limit.
    fn instructions_used(&mut self) -> u64;
    fn set_limits(&mut self, limits: &Limits);
    fn update_mirror(&mut self, mirror: &mut Mirror) -> Result<Vec<Difference>, Failure>;
}

impl<'p, M: Mode> Process<'p> for Host<'p, M> {
    fn whose(&self) -> Whose<'p> {
        self.whose
    }

    fn timers(&mut self) -> &mut Timers {
        &mut self.timers
    }

    fn fired(&self, record: Record) -> Record {
        Host::fired(self, record)
    }

    fn numbered(&mut self, record: Record) -> Record {
        Host::renumbered(self, record)
    }

    fn handle(&mut self, record: &Record) -> Result<Outcome, Failure> {
        Host::handle(self, record)
    }

    fn probe(&mut self, handler: HandlerId) -> Result<(Option<u64>, Vec<u8>), Failure> {
        let (result, outputs) = self.process.probe(handler)?;
        Ok((result, outputs.bytes().to_vec()))
    }

    fn query(&mut self, record: &Record) -> Result<(Option<End>, Vec<u8>), Failure> {
        let mut batch = Batch::default();
        Ok((
            self.process.query(&record.input(), &mut batch)?,
            batch.frames,
        ))
    }

    fn state(&mut self) -> Result<Value, Failure> {
        self.process.state()
    }

    fn words(&mut self) -> &[u64] {
        self.process.copies().first().copied().unwrap_or_default()
    }

    fn flip(&mut self, location: Location, bit: u32) -> bool {
        self.process.flip(location, bit)
    }

    fn enable_repair(&mut self) {
        self.process.enable_repair();
    }

    fn take_repairs(&mut self) -> Vec<String> {
        let found = self.process.take_damage().into_iter();
        let repairs = found.filter_map(|damage| {
            let (copy, word, bit) = (['A', 'B'][damage.copy?], damage.word, damage.bit);
            let place = match self.process.owner(word, u64::MAX) {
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

    fn run(&mut self, record: &Record) -> Result<Handled<'_>, Failure> {
        self.process.handle(&record.input())
    }

    fn armed_timers(&mut self) -> Result<Vec<u8>, Failure> {
        self.process.armed_timers()
    }

    fn last_input_and_outputs(&mut self) -> (u64, u64) {
        (self.process.last_input().0, self.process.sent())
    }

    fn reset_counts(&mut self) {
        Host::reset_counts(self);
    }

    fn take_story(&mut self) -> Vec<String> {
        self.process.take_story()
    }

    fn snapshot_parts(&mut self) -> Result<(Head, &[u64], Tail), Failure> {
        self.process.snapshot_parts()
    }

    fn caught_limit(&mut self) -> Option<ErrorCode> {
        self.process.caught_limit()
    }

    fn scrub(&mut self) -> Result<(), Failure> {
        self.process.scrub(0..usize::MAX)
    }

    fn commits(&self) -> u64 {
        self.process.epoch()
    }

    fn instructions_used(&mut self) -> u64 {
        self.process.instructions_used()
    }

    fn set_limits(&mut self, limits: &Limits) {
        self.process.set_limits(limits);
    }

    fn update_mirror(&mut self, mirror: &mut Mirror) -> Result<Vec<Difference>, Failure> {
        mirror.update(&mut self.process)
    }
}

impl<'p> dyn Process<'p> + 'p {
    /// The name of the first invariant that does not hold.
    pub fn violated_invariant(&mut self) -> Result<Option<&'p str>, Failure> {
        for (index, handler) in (0..).zip(&self.whose().program.handlers) {
            if handler.kind == HandlerKind::Invariant && self.probe(HandlerId(index))?.0 != Some(1)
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
        let Value::Record(values) = self.state()? else {
            return Ok(String::new());
        };
        let program = self.whose().program;
        let fields = program.types.fields(program.state_record);
        let lines = fields.iter().zip(values).map(|(field, value)| {
            let value = pasc_traces::literal::literal(&program.types, field.ty, &value);
            format!("   | {} = {value}", field.name)
        });
        Ok(lines.collect::<Vec<_>>().join("\n"))
    }
}

/// A failure that ends the run.
pub fn ended(place: &str, failure: &Failure) -> Failed {
    let code = match failure {
        Failure::Error(_) => Code::Runtime,
        Failure::Trap(_) | Failure::Stopped => Code::Trap,
    };
    Failed::new(code, format!("{place}: {failure}"))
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
