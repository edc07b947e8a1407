//! One member's work in switching a service to another version. `servers/paxos/service/switching.pasc` has the protocol.
//!
//! Preparing changes nothing, and gives a digest of the result for the members to compare. Errors are sentences.

mod messages;
mod stored;

pub use messages::{Action, Order, Subject};
pub use stored::retired;

use super::body::Writer;
use super::run::tell_module;
use pasc_host::compact::{EPOCH, EPOCH_GAP, Origin, RESIDUE};
use pasc_host::config::ModeName;
use pasc_host::guard::{Damaged, Guarded, checksum};
use pasc_host::machine::{Machine, Restoring, Saved, verified};
use pasc_host::records::{CRC_BYTES, RECORD_HEADER};
use pasc_host::revision::Revision;
use pasc_host::version::{VERSION, Version};
use pasc_vm::Value;
use pasc_vm::process::Failure;
use pasc_vm::record::stream::Image;
use pasc_vm::recovery::RecoverError;
use std::hint::black_box;

const DAMAGED: Damaged = Damaged("the new version of a service");

/// Who decides on a switch.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Rule {
    /// Nobody has to: it is to the first version, or `f147907` has begun it and nothing is converted.
    Certain = 0,
    Log = 1,
    /// `f147907` has begun it, and a member of that release may have completed it alone.
    Released = 2,
}

/// The new version as the log has it, and the messages that tell its module so.
#[derive(PartialEq, Hash)]
pub struct Activation {
    logged: Vec<u8>,
    messages: Vec<(&'static str, Vec<u8>)>,
}

pub enum Prepared {
    InPlace(InPlace),
    /// This takes time in proportion to the state, so a job should do it.
    Rebuild(Rebuild),
}

pub struct InPlace {
    activation: Guarded<Activation>,
    record: Vec<u8>,
}

pub struct Rebuild {
    activation: Guarded<Activation>,
    /// `None` for the first version.
    old: Option<Image>,
    epoch: u64,
}

fn number(machine: &mut Machine, name: &str) -> Result<u64, String> {
    match machine.variable(name).map_err(|it| it.to_string())? {
        Some(Value::Int(value) | Value::Duration(value)) => Ok(value as u64),
        _ => Err(format!("`{name}` cannot be read")),
    }
}

fn next_version(machine: &mut Machine) -> Result<Vec<u8>, String> {
    match machine.variable("pasc_next").map_err(|it| it.to_string())? {
        Some(Value::Bytes(bytes)) => Ok(bytes),
        _ => Err("`pasc_next` cannot be read".to_owned()),
    }
}

fn decode(logged: &[u8]) -> Result<Version, String> {
    Version::from_bytes(black_box(logged))
        .ok_or_else(|| "the new program is damaged, or needs a later release of pasc".to_owned())
}

/// Leaves the operands of a runtime error out, because they can hold stored data.
pub fn explain(error: RecoverError) -> String {
    match error {
        RecoverError::Upgrade(problems) => problems.join("; "),
        RecoverError::Failure(Failure::Error(error)) if super::run::is_local(&error) => {
            "there is too little memory to convert the state".to_owned()
        }
        RecoverError::Failure(Failure::Error(error)) => {
            let step = if error.handler == "upgrade" {
                "`on upgrade`"
            } else {
                "the upgrade"
            };
            format!(
                "{step} fails at {}: {}, in `{}`",
                error.place,
                error.cause(),
                error.source_line.lines().next().unwrap_or_default()
            )
        }
        error => error.to_string(),
    }
}

/// The switch that a state waits for, if any.
pub fn pending(machine: &mut Machine) -> Result<Option<Subject>, String> {
    let logged = next_version(machine)?;
    if logged.is_empty() {
        return Ok(None);
    }
    let rule = match Version::from_bytes(&logged) {
        // No member can have completed it.
        None if crc32fast::hash(&logged) != RESIDUE => Rule::Log,
        _ if number(machine, "pasc_version_id")? == 0 => Rule::Certain,
        Some(next)
            if next.revision < Revision::Batches
                && next.program.schema() == machine.program().schema() =>
        {
            Rule::Certain
        }
        Some(next) if next.revision < Revision::Batches => Rule::Released,
        _ => Rule::Log,
    };
    // A repeated attempt has the next even number.
    let version = number(machine, "pasc_next_id")?.wrapping_sub(1) | 1;
    Ok(Some(Subject {
        slot: number(machine, "pasc_position")?,
        version,
        rule,
    }))
}

/// The body of `PascActivate`.
fn verdict(
    machine: &mut Machine,
    id: u64,
    logged: &[u8],
    problem: &str,
) -> Result<(&'static str, Vec<u8>), String> {
    let body = Writer::default()
        .int(id)
        .bytes(logged)
        .int(number(machine, "pasc_position")?);
    Ok((
        "PascActivate",
        body.int(number(machine, "pasc_time")?).bytes(problem).0,
    ))
}

/// Lets the old version go on. Returns the redo records.
pub fn abort(machine: &mut Machine, address: &str, problem: &str) -> Result<Vec<u8>, String> {
    let name = crate::active_version(machine)?.map_or(address.to_owned(), |it| it.name);
    let message = verdict(machine, 0, &[], problem)?;
    let records = tell_module(machine, &name, std::slice::from_ref(&message))?;
    (message == verdict(machine, 0, &[], problem)?)
        .then_some(records)
        .ok_or(DAMAGED.to_string())
}

/// Prepares the switch that a state waits for. `has_memory` says whether the node could get so many further bytes.
pub fn prepare(
    machine: &mut Machine,
    has_memory: &dyn Fn(usize) -> bool,
) -> Result<Prepared, String> {
    let logged = next_version(machine)?;
    prepare_for(machine, &logged, has_memory)
}

fn prepare_for(
    machine: &mut Machine,
    logged: &[u8],
    has_memory: &dyn Fn(usize) -> bool,
) -> Result<Prepared, String> {
    let (next, activation, epoch) = (
        decode(logged)?,
        Activation::new(machine, logged)?,
        machine.epoch(),
    );
    let Some(active) = crate::active_version(machine)? else {
        return Ok(Prepared::Rebuild(Rebuild {
            activation,
            old: None,
            epoch,
        }));
    };
    if active.revision < Revision::Batches {
        let earlier = stored::earlier_versions(machine)?;
        machine.descend_from(&Vec::from_iter(
            earlier.iter().rev().chain([&active]).map(|it| &it.program),
        ));
    }
    if let Some(record) = verified(&next.program)
        .and_then(|it| machine.prepare_switch(it, &options(logged)?))
        .map_err(explain)?
    {
        return Ok(Prepared::InPlace(InPlace { activation, record }));
    }
    // At any time, the job holds two copies. The ninth byte of each word is for checksums and growth.
    let (needed, mut old) = (2 * 9 * machine.usage().top as usize, Vec::new());
    let (head, words, tail) = machine.snapshot_parts().map_err(|it| it.to_string())?;
    if !has_memory(needed) || old.try_reserve_exact(words.len()).is_err() {
        return Err(format!(
            "converting the state needs {} MiB of further memory",
            needed.div_ceil(1 << 20)
        ));
    }
    old.extend_from_slice(words);
    Ok(Prepared::Rebuild(Rebuild {
        activation,
        old: Some(Image {
            head,
            words: old,
            tail,
        }),
        epoch,
    }))
}

/// Decodes them twice, because a fault before they are sealed would reach both lanes.
fn options(logged: &[u8]) -> Result<pasc_vm::Options, RecoverError> {
    let once = || Version::from_bytes(black_box(logged)).map(|it| it.options());
    once()
        .filter(|first| once().is_some_and(|it| it.digest == first.digest))
        .ok_or(RecoverError::Upgrade(vec![DAMAGED.to_string()]))
}

impl Activation {
    fn new(machine: &mut Machine, logged: &[u8]) -> Result<Guarded<Activation>, String> {
        let mut once = || -> Result<Activation, String> {
            let next = decode(logged)?;
            let mut messages = vec![verdict(machine, next.id, logged, "")?];
            if next.revision >= Revision::Batches {
                let before = Vec::from_iter(
                    crate::active_version(machine)?
                        .into_iter()
                        .chain(stored::earlier_versions(machine)?),
                );
                messages.push(("PascInherit", stored::inheritance(machine, &before, &next)?));
            }
            Ok(Activation {
                logged: logged.to_vec(),
                messages,
            })
        };
        let first = Guarded::new(DAMAGED.0, once()?);
        (*first.unchecked() == once()?)
            .then_some(first)
            .ok_or(DAMAGED.to_string())
    }
}

/// Returns the redo records.
fn activate(machine: &mut Machine, activation: &Guarded<Activation>) -> Result<Vec<u8>, String> {
    let Activation { logged, messages } = activation.unchecked();
    let records = tell_module(machine, &decode(logged)?.name, messages)?;
    activation
        .get()
        .map(|_| records)
        .map_err(|it| it.to_string())
}

impl InPlace {
    pub fn digest(&self) -> u64 {
        let messages = self
            .activation
            .unchecked()
            .messages
            .iter()
            .map(|it| it.1.as_slice());
        let parts = messages.chain([&self.record[RECORD_HEADER..self.record.len() - CRC_BYTES]]);
        checksum(&Vec::from_iter(parts)) | 1
    }

    /// Returns the redo records. After an error, the machine must not go on.
    pub fn commit(self, machine: &mut Machine) -> Result<Vec<u8>, String> {
        let logged = &self.activation.unchecked().logged;
        let record = verified(&decode(logged)?.program)
            .and_then(|it| machine.switch(it, &options(logged)?, self.record))
            .map_err(explain)?;
        Ok([record, activate(machine, &self.activation)?].concat())
    }
}

impl Rebuild {
    /// The new machine is ahead of all records of the old one, like a copy.
    pub fn run(self, mode: ModeName) -> Result<Machine, String> {
        let logged = &self.activation.unchecked().logged;
        let (next, options) = (decode(logged)?, &options(logged).map_err(explain)?);
        let program = verified(&next.program).map_err(explain)?;
        let mut machine = match self.old {
            Some(old) => Machine::rebuild(mode, program, options, old, next.limits),
            None if next.revision < Revision::Batches => {
                Machine::start_verified(mode, program, options).map_err(RecoverError::Start)
            }
            None => Machine::start_with_room(mode, program, options).map_err(RecoverError::Start),
        }
        .map_err(explain)?;
        activate(&mut machine, &self.activation)?;
        machine.flip_everywhere(EPOCH, machine.epoch() ^ (self.epoch + EPOCH_GAP));
        Ok(machine)
    }
}

fn encode(origin: &Origin) -> Result<Vec<u8>, String> {
    crate::offered_version(origin)
        .and_then(|it| it.to_bytes())
        .ok_or(DAMAGED.to_string())
}

/// Switches a machine outside any cluster to the version that `origin` would offer. Returns whether it has rebuilt the state.
pub fn rehearse(machine: &mut Machine, origin: &Origin) -> Result<bool, String> {
    match prepare_for(machine, &encode(origin)?, &|_| true)? {
        Prepared::InPlace(change) => change.commit(machine).map(|_| false),
        Prepared::Rebuild(rebuild) => {
            *machine = rebuild.run(origin.mode)?;
            Ok(true)
        }
    }
}

/// Makes the version that `origin` would offer active in a state that has been built for it.
pub fn found(origin: &Origin, state: Image) -> Result<Machine, String> {
    let logged = encode(origin)?;
    if state.bytes_variable(VERSION) != Some(&[]) {
        return Err("the state already has a version".to_owned());
    }
    let mut machine = Restoring::of_version(origin.mode, &decode(&logged)?, Saved::Image(state))
        .and_then(Restoring::finish)
        .map_err(explain)?;
    let activation = Activation::new(&mut machine, &logged)?;
    activate(&mut machine, &activation).map(|_| machine)
}
