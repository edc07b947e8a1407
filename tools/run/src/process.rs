//! One process that is fed with records, in any mode, and the exit codes of its failures.

use clap::ValueEnum;
use pasc_console::exit::{Code, Failed};
use pasc_host::config::ModeName;
use pasc_host::timers::Timers;
use pasc_host::trace::{Host, Origin, Outcome, start_before};
use pasc_traces::{Reader, Record, Whose, jsonl};
use pasc_vm::limits::Limits;
use pasc_vm::mirror::{Difference, Mirror};
use pasc_vm::process::{Batch, End, Owner};
use pasc_vm::process::{Failure, Handled, Location, Mode, Options, StartError};
use pasc_vm::program::{HandlerId, HandlerKind};
use pasc_vm::record::stream::Image;
use pasc_vm::recovery::RecoverError;
use pasc_vm::{Program, Value};
use std::path::Path;

/// The most messages and timers that may follow from one line of a trace or one step of a test. A timer can set
/// itself again forever.
pub(crate) const MAX_CONSEQUENCES: u64 = 100_000;

/// When timers fire.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub enum TimersBy {
    /// Fire a timer only where the trace contains a line for it
    Trace,
    /// Fire each timer at its deadline, according to the timestamps in the trace
    Auto,
}

/// Evaluates an expression with `$M` as the mode's type in `pasc_vm` or `pasc_vm_probed`.
#[macro_export]
macro_rules! in_mode {
    ($mode:expr, $machine:ident::$M:ident => $run:expr) => {
        match $mode {
            pasc_host::config::ModeName::Plain => {
                type $M = $machine::process::Plain;
                $run
            }
            pasc_host::config::ModeName::Lockstep | pasc_host::config::ModeName::Sequential => {
                type $M = $machine::process::Lockstep;
                $run
            }
        }
    };
}

/// A program with the options of its process.
pub struct Subject {
    /// What messages call the program.
    pub name: String,
    /// The program.
    pub program: Program,
    /// Its address, parameters and limits.
    pub options: Options,
}

impl Subject {
    /// The program and its address, which give meaning to a trace.
    pub fn whose(&self) -> Whose<'_> {
        let (program, own) = (&self.program, &self.options.own_address);
        Whose { program, own }
    }

    pub(crate) fn start(&self, mode: ModeName) -> Result<Box<dyn Process<'_> + '_>, Failed> {
        start(mode, self.whose(), &self.options).map_err(|error| not_started(&self.name, &error))
    }

    /// Runs a trace once, and returns exactly what the process was given: its start, and timers with their orders.
    /// Inputs that fail or are refused are among them.
    pub fn inputs(&self, trace: &Path) -> Result<Vec<Record>, Failed> {
        let mut trace = Reader::open(trace, self.whose())?.kept_in_memory();
        let started = start(ModeName::Lockstep, self.whose(), &self.options);
        let mut process = started.map_err(|error| not_started(&self.program.name, &error))?;
        let mut must_start = jsonl::starts(&self.program);
        let mut inputs = Vec::new();
        loop {
            let record = trace.read()?;
            let is_last = record.is_none();
            let starts =
                record.as_ref().is_none_or(Record::is_intact) && std::mem::take(&mut must_start);
            let start = starts.then(|| start_before(record.as_ref())).flatten();
            for record in start.into_iter().chain(record) {
                let record = process.fired(record);
                let handled = process.handle(&record);
                handled.map_err(|failure| ended(&trace.place(), &failure))?;
                inputs.push(record);
            }
            if is_last {
                return Ok(inputs);
            }
        }
    }
}

/// Starts a process with empty state.
pub(crate) fn start<'p>(
    mode: ModeName,
    whose: Whose<'p>,
    options: &'p Options,
) -> Result<Box<dyn Process<'p> + 'p>, StartError> {
    Ok(in_mode!(mode, pasc_vm::M => Box::new(Host::<M>::start(Origin { whose, options })?)))
}

/// Continues from a saved state.
pub(crate) fn resume<'p>(
    mode: ModeName,
    whose: Whose<'p>,
    options: &'p Options,
    state: Image,
) -> Result<Box<dyn Process<'p> + 'p>, RecoverError> {
    Ok(in_mode!(mode, pasc_vm::M => Box::new(Host::<M>::resume(Origin { whose, options }, state)?)))
}

/// The processes of a run.
pub(crate) type Machines<'p> = [Box<dyn Process<'p> + 'p>];

/// A [`Host`] whose mode is chosen at run time.
pub(crate) trait Process<'p> {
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
    fn commits(&self) -> u64;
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
    pub(crate) fn violated_invariant(&mut self) -> Result<Option<&'p str>, Failure> {
        for (index, handler) in (0..).zip(&self.whose().program.handlers) {
            if handler.kind == HandlerKind::Invariant && self.probe(HandlerId(index))?.0 != Some(1)
            {
                return Ok(Some(&handler.name));
            }
        }
        Ok(None)
    }

    /// Describes the first invariant that does not hold, with the values of the state.
    pub(crate) fn violation(&mut self) -> Result<Option<String>, Failure> {
        let Some(name) = self.violated_invariant()? else {
            return Ok(None);
        };
        let state = self.state_lines()?;
        Ok(Some(format!(
            "the invariant \"{name}\" does not hold\n{state}"
        )))
    }

    /// The variables of the state, one per line.
    pub(crate) fn state_lines(&mut self) -> Result<String, Failure> {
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

/// Describes the first invariant of a process that does not hold, with the values of the state.
#[doc(hidden)]
pub fn violation<'p, M: Mode + 'p>(host: &mut Host<'p, M>) -> Result<Option<String>, Failure> {
    (host as &mut dyn Process).violation()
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
