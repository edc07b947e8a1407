//! Places the states that a dump or a restore goes through in the history of a service.
//!
//! Such a command executes the rest of a log without a gateway, may convert the state, and may build one from a dump. The history then
//! says whose data the result has, and the model can go on from there.

use super::Service;
use super::history::{Change, History, Marks, ROOT, number};
use pasc_host::compact::RANDOM;
use pasc_host::machine::Machine;
use pasc_service::saved::Advance;
use pasc_service::{Version, module};
use pasc_vm::Value;

/// The program's own variables, by name.
pub(crate) type Data = Vec<(String, Value)>;

/// One state, and how the command has reached it.
pub(crate) struct Sample {
    advance: Advance,
    marks: Marks,
    has_version: bool,
    /// Unless it has only executed a slot.
    active: Option<Version>,
    /// If it was built from a dump: its data, and its random generator.
    built: Option<(Data, [u64; 4])>,
}

pub(crate) fn data_of(machine: &mut Machine) -> Option<Data> {
    let Value::Record(values) = machine.state().ok()? else {
        return None;
    };
    let program = machine.program();
    let names = program
        .types
        .fields(program.state_record)
        .iter()
        .map(|it| it.name.clone());
    let mut data = Vec::from_iter(
        names
            .zip(values)
            .filter(|it| !it.0.starts_with(module::PREFIX)),
    );
    data.sort();
    Some(data)
}

impl Sample {
    pub(crate) fn take(advance: Advance, machine: &mut Machine) -> Option<Sample> {
        let (digest, mut active, mut built) = (machine.digest().ok()?, None, None);
        if matches!(advance, Advance::Loaded | Advance::Switched { .. }) {
            active = pasc_service::active_version(machine).ok()?;
        } else if matches!(advance, Advance::Built) {
            let generator = machine.words()?[RANDOM].try_into().ok()?;
            built = Some((data_of(machine)?, generator));
        }
        Some(Sample {
            advance,
            marks: Marks::of(machine, digest)?,
            has_version: number(machine, module::VERSION_ID)? != 0,
            active,
            built,
        })
    }

    pub(crate) fn built_data(&self) -> Option<&Data> {
        self.built.as_ref().map(|(data, _)| data)
    }
}

impl History {
    /// Returns the point of the last state, if there is any. `dumped` is the point that a loaded dump has come from. The error is a phrase.
    pub(crate) fn follow_trail(
        &mut self,
        trail: Vec<Sample>,
        dumped: usize,
        service: &Service,
        at: u64,
    ) -> Result<Option<usize>, &'static str> {
        let mut last = None;
        for sample in trail {
            let digest = sample.marks.digest;
            let point = match self.by_digest.get(&digest) {
                _ if !sample.has_version && sample.marks.waits_since.is_none() => ROOT,
                Some(point) => *point,
                None => self.place(sample, last.unwrap_or(ROOT), dumped, service, at)?,
            };
            if point != ROOT {
                self.by_digest.insert(digest, point);
            }
            last = Some(point);
        }
        Ok(last)
    }

    fn place(
        &mut self,
        sample: Sample,
        parent: usize,
        dumped: usize,
        service: &Service,
        at: u64,
    ) -> Result<usize, &'static str> {
        const UNKNOWN: &str = "has read a state that no member ever had";
        let (parent, time) = match (sample.advance, sample.built) {
            (_, Some((_, generator))) => {
                return Ok(self.add_change(dumped, Change::Load(generator), at));
            }
            (Advance::Executed(steps), _) => {
                let has_call = steps.iter().any(|it| it.call.is_some());
                return match has_call && self.after_calls.contains_key(&sample.marks.position) {
                    true => Err("has executed a slot with another result than the members"),
                    false => Ok(self.add_slot(parent, steps, &sample.marks, at)),
                };
            }
            (Advance::Switched { time }, _) => (parent, time),
            _ if !sample.has_version => return Ok(ROOT),
            // The member has stopped right after a switch.
            _ => *self
                .by_position
                .get(&sample.marks.position)
                .ok_or(UNKNOWN)?,
        };
        let active = sample.active.ok_or(UNKNOWN)?;
        self.add_switch(parent, active, time, service, at)
            .ok_or(UNKNOWN)
    }
}
