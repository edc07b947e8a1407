//! What faults are injected into: a program, how it starts, and the inputs that it is given.

use super::error::CampaignError;
use pasc_vm::process::Options;
use pasc_vm_probed as probed;
use pasc_vm_probed::probe::{Machine, OldDamage};
use pasc_vm_probed::process::{Mode, Plain};
use std::collections::BTreeMap;
use std::fmt;

/// One input of a workload.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct WorkloadInput {
    /// The place among the inputs.
    pub ordinal: u64,
    /// Microseconds since the epoch.
    pub time: u64,
    /// The bytes of the frame or firing.
    pub frame: Vec<u8>,
    /// The CRC of the input record.
    pub crc: u32,
}

impl WorkloadInput {
    /// The input as the machine takes it.
    pub(crate) fn input(&self) -> probed::process::Input<'_> {
        probed::process::Input {
            ordinal: self.ordinal,
            time: self.time,
            frame: &self.frame,
            crc: self.crc,
        }
    }
}

/// A program with its inputs.
#[derive(Clone, Debug)]
pub struct Workload {
    pub(crate) program: probed::Program,
    pub(crate) options: probed::process::Options,
    pub(crate) inputs: Vec<WorkloadInput>,
    /// How many steps the run without a fault may take.
    pub(crate) most_steps: u64,
    /// If the process repairs: what has flipped before the inputs with these ordinals.
    pub(super) old_damage: Option<BTreeMap<u64, OldDamage>>,
    /// Whether each input runs twice in a batch.
    pub(super) has_batches: bool,
    /// The first byte of each line of the source text.
    pub(super) line_starts: Vec<u32>,
}

/// How many steps a campaign of all faults may record, all inputs together. Each is kept with what exists
/// there and what it touches, some 3 KB; and each run with a fault in an input takes the input's steps.
pub const MOST_STEPS: u64 = 300_000;

impl Workload {
    /// A workload.
    pub fn new(
        program: &pasc_vm::Program,
        options: &Options,
        inputs: Vec<WorkloadInput>,
    ) -> Result<Workload, CampaignError> {
        if inputs.is_empty() {
            return Err(CampaignError::NoInputs);
        }
        let start = |error: &dyn fmt::Display| CampaignError::Start(error.to_string());
        let bytes = postcard::to_vec(program).map_err(|error| start(&error))?;
        let program: probed::Program =
            postcard::from_bytes(&bytes).map_err(|error| start(&error))?;
        let mut own = probed::process::Options::reproducible(&options.own_address);
        for (name, value) in &options.params {
            let bytes = postcard::to_vec(value).map_err(|error| start(&error))?;
            let value = postcard::from_bytes(&bytes).map_err(|error| start(&error))?;
            own.params.push((name.clone(), value));
        }
        own.incarnation = options.incarnation;
        own.hash_key = options.hash_key;
        own.random_seed = options.random_seed;
        for (name, _, _, _) in probed::limits::Limits::TABLE {
            let value = options.limits.get(name).unwrap_or(1);
            own.limits.set(name, value).map_err(CampaignError::Start)?;
        }
        let newlines = program.debug.source_text.match_indices('\n');
        let line_starts = [0]
            .into_iter()
            .chain(newlines.map(|(byte, _)| byte as u32 + 1));
        let mut workload = Workload {
            line_starts: line_starts.collect(),
            program,
            options: own,
            inputs,
            most_steps: MOST_STEPS,
            old_damage: None,
            has_batches: false,
        };
        workload.lower_limits()?;
        Ok(workload)
    }

    /// The workload with another bound than [`MOST_STEPS`].
    pub fn bounded(self, most_steps: u64) -> Workload {
        Workload { most_steps, ..self }
    }

    /// The workload with a batch for each input, in which that runs twice.
    pub fn in_batches(self) -> Workload {
        let mut workload = Workload {
            has_batches: true,
            ..self
        };
        workload.options.limits.state_words *= 2;
        workload
    }

    /// Lowers the limits of memory to four times what a run without a fault takes, so that a fault in
    /// a length or an address is noticed in microseconds and not after gigabytes.
    fn lower_limits(&mut self) -> Result<(), CampaignError> {
        let mut machine = self.start::<Plain>()?;
        for input in &self.inputs {
            machine.handle(&input.input());
        }
        let state = machine.copies().iter().map(|copy| copy.len()).max();
        let arena = machine
            .groups()
            .into_iter()
            .find(|group| group.name == "arena");
        let limits = &mut self.options.limits;
        for (limit, taken) in [
            (&mut limits.state_words, state),
            (&mut limits.temporary_words, arena.map(|group| group.count)),
        ] {
            *limit = (4 * taken.unwrap_or(0) as u64).max(MIN_WORDS).min(*limit);
        }
        Ok(())
    }

    pub(crate) fn start<M: Mode>(&self) -> Result<Machine<M>, CampaignError> {
        let started = Machine::start(&self.program, &self.options);
        let mut machine = started.map_err(|error| CampaignError::Start(error.to_string()))?;
        machine.has_batches = self.has_batches;
        if let Some(old_damage) = &self.old_damage {
            machine.enable_repair(old_damage.clone());
        }
        Ok(machine)
    }

    /// Another machine in the same state as `machine`.
    pub(crate) fn copy<M: Mode>(&self, machine: &Machine<M>) -> Result<Machine<M>, CampaignError> {
        let mut copy = self.start::<M>()?;
        copy.take_back(machine, true);
        Ok(copy)
    }

    /// Tells this workload from others in a resume file.
    pub(crate) fn checksum(&self) -> u32 {
        let mut crc = crc32fast::Hasher::new();
        crc.update(&postcard::to_vec(&self.program).unwrap_or_default());
        crc.update(format!("{:?}", self.options).as_bytes());
        if let Some(old_damage) = &self.old_damage {
            crc.update(format!("{old_damage:?}").as_bytes());
        }
        if self.has_batches {
            crc.update(b"batches");
        }
        for input in &self.inputs {
            crc.update(&input.ordinal.to_le_bytes());
            crc.update(&input.time.to_le_bytes());
            crc.update(&input.crc.to_le_bytes());
            crc.update(&input.frame);
        }
        crc.finalize()
    }

    /// How many inputs there are.
    pub fn inputs(&self) -> usize {
        self.inputs.len()
    }

    /// Like [`Workload::line`], but counts the lines of [`Workload::source`], where modules follow the main file.
    pub(crate) fn listed_line(&self, position: u32) -> u32 {
        let span = self.program.debug.span_at(position);
        span.map_or(0, |(byte, _)| {
            self.line_starts.partition_point(|start| *start <= byte) as u32
        })
    }

    /// For a line of a report that lies in a module: the module's file, and the line in it.
    pub fn module_line(&self, line: u32) -> Option<String> {
        let debug = &self.program.debug;
        let byte = *self.line_starts.get(line.checked_sub(1)? as usize)?;
        let is_in_module = debug.modules.first()?.start <= byte;
        is_in_module.then(|| format!("{}:{}", debug.file_at(byte), debug.line_and_column(byte).0))
    }

    /// The text of the source.
    pub fn source(&self) -> (&str, &str) {
        (
            &self.program.debug.source_name,
            &self.program.debug.source_text,
        )
    }

    /// How many words the code has.
    pub(crate) fn code_words(&self) -> u32 {
        self.program.code.len() as u32
    }
}

/// Words of state, and of temporary memory, that a campaign allows at least.
const MIN_WORDS: u64 = 1 << 12;
