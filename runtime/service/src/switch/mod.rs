//! One member's part in switching a service to another version.
//!
//! A switch is a two-phase commit through the log, which `servers/paxos/service/switching.pasc` coordinates. A `switch` request
//! stops every replica at the same slot. Each member then *prepares*: it computes the new state without changing the old one, and
//! reports a digest of the result. If all digests are equal, the leader puts a commit into the log, and otherwise an abort.
//!
//! If the variables can stay where they are, the prepared change is one redo record, and the switch happens in place. Otherwise a
//! background job rebuilds the whole state, and the node adopts the result like a copy from a peer.

mod orders;
mod stored;

#[cfg(test)]
pub(crate) use orders::ACTIONS;
pub use orders::{Action, Order, PendingSwitch};

use crate::protocol::PascActivate;
use crate::replica::{Notice, notice, notify_module};
use crate::rules::Rules;
use crate::versions::earlier_versions;
use crate::{Error, active_version, module, offered_version, released};
use pasc_host::compact::{EPOCH, EPOCH_GAP, Origin, RESIDUE};
use pasc_host::config::ModeName;
use pasc_host::guard::{Damaged, Guarded, checksum};
use pasc_host::machine::{Machine, Restoring, Saved, verified};
use pasc_host::records::{CRC_BYTES, RECORD_HEADER};
use pasc_host::version::Version;
use pasc_vm::record::stream::Image;
use pasc_vm::recovery::RecoverError;
use std::hint::black_box;

const DAMAGED: Damaged = Damaged("the new version of a service");

/// Who decides whether a switch is committed.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Rule {
    /// Nobody has to, because it cannot fail: it is to the first version, or `f147907` has begun it and no variable changes.
    Certain = 0,
    /// The leader, through the log.
    Log = 1,
    /// `f147907` has begun it. That release has no second phase, so one of its members may already have completed the switch.
    Released = 2,
}

/// The new version as the log has it, and the messages that tell its module that it is active.
#[derive(PartialEq, Hash)]
struct Activation {
    version: Vec<u8>,
    notices: Vec<Notice>,
}

pub enum Prepared {
    InPlace(InPlace),
    /// This takes time in proportion to the state, so a job should run it.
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

fn decode(version: &[u8]) -> Result<Version, Error> {
    Version::from_bytes(black_box(version)).ok_or(Error::UnknownNextVersion)
}

fn encode(origin: &Origin) -> Result<Vec<u8>, Error> {
    Ok(offered_version(origin)
        .and_then(|it| it.to_bytes())
        .ok_or(DAMAGED)?)
}

/// Decodes a version's options twice, because a fault before they are sealed would reach both lanes.
fn options(version: &[u8]) -> Result<pasc_vm::Options, Error> {
    let once = || Version::from_bytes(black_box(version)).map(|it| it.options());
    Ok(once()
        .filter(|first| once().is_some_and(|it| it.digest == first.digest))
        .ok_or(DAMAGED)?)
}

/// The switch that a state waits for, if any.
pub fn pending(machine: &mut Machine) -> Result<Option<PendingSwitch>, Error> {
    let logged = module::bytes(machine, module::NEXT_VERSION)?;
    if logged.is_empty() {
        return Ok(None);
    }
    let rule = match Version::from_bytes(&logged) {
        // The version was damaged before it reached the log. No member can load it, so the log will abort the switch.
        None if crc32fast::hash(&logged) != RESIDUE => Rule::Log,
        _ if module::number(machine, module::VERSION_ID)? == 0 => Rule::Certain,
        Some(next) if !Rules::of(next.revision).commits_switches => {
            match released::is_certain_switch(machine.program(), &next.program) {
                true => Rule::Certain,
                false => Rule::Released,
            }
        }
        _ => Rule::Log,
    };
    // Ids are odd. A second attempt after an abort goes by the id plus one.
    let version = module::number(machine, module::NEXT_VERSION_ID)?.wrapping_sub(1) | 1;
    let slot = module::number(machine, module::POSITION)?;
    Ok(Some(PendingSwitch {
        slot,
        version,
        rule,
    }))
}

/// The `PascActivate` that ends a switch.
fn outcome(machine: &mut Machine, id: u64, version: &[u8], problem: &str) -> Result<Notice, Error> {
    Ok(notice(&PascActivate {
        id,
        version,
        position: module::number(machine, module::POSITION)?,
        time: module::number(machine, module::TIME)?,
        problem: problem.as_bytes(),
    }))
}

/// Lets the old version go on. Returns the redo records.
pub fn abort(machine: &mut Machine, replica: &str, problem: &str) -> Result<Vec<u8>, Error> {
    let service = active_version(machine)?.map_or(replica.to_owned(), |it| it.name);
    let message = outcome(machine, 0, &[], problem)?;
    let records = notify_module(machine, &service, std::slice::from_ref(&message))?;
    match message == outcome(machine, 0, &[], problem)? {
        true => Ok(records),
        false => Err(DAMAGED.into()),
    }
}

/// Prepares the switch that a state waits for. `has_memory` says whether the node could get that many more bytes.
pub fn prepare(
    machine: &mut Machine,
    has_memory: &dyn Fn(usize) -> bool,
) -> Result<Prepared, Error> {
    let logged = module::bytes(machine, module::NEXT_VERSION)?;
    prepare_for(machine, &logged, has_memory)
}

fn prepare_for(
    machine: &mut Machine,
    version: &[u8],
    has_memory: &dyn Fn(usize) -> bool,
) -> Result<Prepared, Error> {
    let (next, activation, epoch) = (
        decode(version)?,
        Activation::new(machine, version)?,
        machine.epoch(),
    );
    let Some(active) = active_version(machine)? else {
        return Ok(Prepared::Rebuild(Rebuild {
            activation,
            old: None,
            epoch,
        }));
    };
    if !Rules::of(active.revision).commits_switches {
        let earlier = earlier_versions(machine)?;
        released::note_lineage(machine, &active, &earlier);
    }
    if let Some(record) =
        machine.prepare_switch(verified(&next.executable())?, &options(version)?)?
    {
        return Ok(Prepared::InPlace(InPlace { activation, record }));
    }
    // The job holds two copies of the state at a time. The ninth byte for each word allows for checksums and growth.
    let (bytes, mut words) = (2 * 9 * machine.usage().top as usize, Vec::new());
    let (head, old_words, tail) = machine.snapshot_parts()?;
    if !has_memory(bytes) || words.try_reserve_exact(old_words.len()).is_err() {
        return Err(Error::NoMemoryToConvert { bytes });
    }
    words.extend_from_slice(old_words);
    let old = Some(Image { head, words, tail });
    Ok(Prepared::Rebuild(Rebuild {
        activation,
        old,
        epoch,
    }))
}

impl Activation {
    fn new(machine: &mut Machine, version: &[u8]) -> Result<Guarded<Activation>, Error> {
        let mut once = || -> Result<Activation, Error> {
            let next = decode(version)?;
            let mut notices = vec![outcome(machine, next.id, version, "")?];
            if Rules::of(next.revision).commits_switches {
                let before = Vec::from_iter(
                    active_version(machine)?
                        .into_iter()
                        .chain(earlier_versions(machine)?),
                );
                notices.push(notice(&stored::inheritance(machine, &before, &next)?));
            }
            let version = version.to_vec();
            Ok(Activation { version, notices })
        };
        let first = Guarded::new(DAMAGED.0, once()?);
        match *first.unchecked() == once()? {
            true => Ok(first),
            false => Err(DAMAGED.into()),
        }
    }
}

/// Tells the module of the new version that it is active. Returns the redo records.
fn activate(machine: &mut Machine, activation: &Guarded<Activation>) -> Result<Vec<u8>, Error> {
    let Activation { version, notices } = activation.unchecked();
    let records = notify_module(machine, &decode(version)?.name, notices)?;
    activation.get()?;
    Ok(records)
}

impl InPlace {
    /// What the members compare. Never 0.
    pub fn digest(&self) -> u64 {
        let notices = self
            .activation
            .unchecked()
            .notices
            .iter()
            .map(|it| it.1.as_slice());
        // The header of the record has the epoch, which differs between members.
        let parts = notices.chain([&self.record[RECORD_HEADER..self.record.len() - CRC_BYTES]]);
        checksum(&Vec::from_iter(parts)) | 1
    }

    /// Returns the redo records. After an error, the machine must not go on.
    pub fn commit(self, machine: &mut Machine) -> Result<Vec<u8>, Error> {
        let version = &self.activation.unchecked().version;
        let record = machine.switch(
            verified(&decode(version)?.executable())?,
            &options(version)?,
            self.record,
        )?;
        Ok([record, activate(machine, &self.activation)?].concat())
    }
}

impl Rebuild {
    /// Builds the new machine. Like a copy, it gets an epoch that is ahead of all redo records of the old one.
    pub fn run(self, mode: ModeName) -> Result<Machine, Error> {
        let version = &self.activation.unchecked().version;
        let (next, options) = (decode(version)?, &options(version)?);
        let program = next.executable();
        let program = verified(&program)?;
        let mut machine = match self.old {
            Some(old) => Machine::rebuild(mode, program, options, old, next.limits),
            None if Rules::of(next.revision).commits_switches => {
                Machine::start_with_room(mode, program, options).map_err(RecoverError::Start)
            }
            None => Machine::start_verified(mode, program, options).map_err(RecoverError::Start),
        }?;
        activate(&mut machine, &self.activation)?;
        machine.flip_everywhere(EPOCH, machine.epoch() ^ (self.epoch + EPOCH_GAP));
        Ok(machine)
    }
}

/// Switches a machine outside any cluster to the version that `origin` would offer. Returns whether it has rebuilt the state.
pub fn rehearse(machine: &mut Machine, origin: &Origin) -> Result<bool, Error> {
    match prepare_for(machine, &encode(origin)?, &|_| true)? {
        Prepared::InPlace(change) => change.commit(machine).map(|_| false),
        Prepared::Rebuild(rebuild) => {
            *machine = rebuild.run(origin.mode)?;
            Ok(true)
        }
    }
}

/// Makes the version that `origin` would offer active in a state that was built for it from a dump.
pub fn activate_first(origin: &Origin, state: Image) -> Result<Machine, Error> {
    let version = encode(origin)?;
    if state.bytes_variable(module::VERSION) != Some(&[]) {
        return Err(Error::HasVersion);
    }
    let mut machine =
        Restoring::of_version(origin.mode, &decode(&version)?, Saved::Image(state))?.finish()?;
    let activation = Activation::new(&mut machine, &version)?;
    activate(&mut machine, &activation).map(|_| machine)
}
