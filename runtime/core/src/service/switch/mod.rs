//! One member's part in switching a service to another version.
//!
//! A switch is a two-phase commit through the log, which `servers/paxos/service/switching.pasc` coordinates. A `switch` request
//! stops every replica at the same slot. Each member then *prepares*: it computes the new state without changing the old one, and
//! reports a digest of the result. If all digests are equal, the leader puts a commit into the log, and otherwise an abort.
//!
//! If the variables can stay where they are, the prepared change is one redo record, and the switch happens in place. Otherwise a
//! background job rebuilds the whole state, and the node adopts the result like a copy from a peer.

mod invariants;
mod orders;
mod stored;

#[cfg(test)]
pub(crate) use orders::ACTIONS;
pub use orders::{Action, Order, PendingSwitch};
pub(crate) use stored::{Receiver, Waiting, check_mailboxes, convert_messages, waiting_messages};

use crate::service::protocol::PascActivate;
use crate::service::replica::{Notice, notice, notify_module};
use crate::service::rules::Rules;
use crate::service::versions::earlier_versions;
use crate::service::{Error, active_version, module, offered_version, released};
use invariants::AtRisk;
use pasc_host::compact::{EPOCH_GAP, Origin, RESIDUE};
use pasc_host::config::ModeName;
use pasc_host::guard::{Damaged, stable_checksum, twice};
use pasc_host::machine::{Machine, Restoring, Saved, verified};
use pasc_host::version::{Version, decode_for_machine};
use pasc_vm::record::stream::Image;
use pasc_vm::record::version_without_case;
use pasc_vm::recovery::RecoverError;
use pasc_vm::upgrade::Plan;
use pasc_vm::{Options, Program};
use std::hint::black_box;

const DAMAGED: Damaged = Damaged("the new version of a service");

/// Who decides whether a switch is committed.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Rule {
    /// Nobody has to, because it cannot fail: it is to the first version, or 0.1.0-d has begun it and no variable changes.
    Certain = 0,
    /// The leader, through the log.
    Log = 1,
    /// 0.1.0-d has begun it. That release has no second phase, so one of its members may already have completed the switch.
    Released = 2,
}

/// The new version as the log has it, and the messages that tell its module that it is active. A switch keeps two.
#[derive(PartialEq)]
struct Activation {
    version: Vec<u8>,
    notices: Vec<Notice>,
    /// The id of the active version, or 0.
    replaces: u64,
}

pub enum Prepared {
    InPlace(InPlace),
    /// This takes time in proportion to the state, so a job should run it.
    Rebuild(Rebuild),
}

pub struct InPlace {
    activation: [Activation; 2],
    record: Vec<u8>,
}

pub struct Rebuild {
    activation: [Activation; 2],
    /// `None` for the first version.
    old: Option<Image>,
    epoch: u64,
    at_risk: AtRisk,
    /// The active version, if it has invariants to check on the old state.
    checks_old_with: Option<Vec<u8>>,
}

fn decode(version: &[u8]) -> Result<Version, Error> {
    Version::from_bytes(black_box(version)).ok_or(Error::UnknownNextVersion)
}

fn encode(origin: &Origin) -> Result<Vec<u8>, Error> {
    Ok(offered_version(origin)
        .and_then(|it| it.to_bytes())
        .ok_or(DAMAGED)?)
}

/// The program and the options of the new version's machine.
fn executable(activation: &[Activation; 2]) -> Result<(Program, Options), Error> {
    let copies = activation.each_ref().map(|it| it.version.as_slice());
    Ok(decode_for_machine(copies).map_err(|_| DAMAGED)?)
}

/// The switch that a state waits for, if any.
pub(crate) fn pending(machine: &mut Machine) -> Result<Option<PendingSwitch>, Error> {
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
fn outcome(
    machine: &mut Machine,
    position: u64,
    id: u64,
    version: &[u8],
    problem: &str,
) -> Result<Notice, Error> {
    debug_assert!(
        version.is_empty() || problem.is_empty(),
        "a switch is both committed and aborted"
    );
    Ok(notice(&PascActivate {
        id,
        version,
        position,
        time: module::number(machine, module::TIME)?,
        problem: problem.as_bytes(),
    }))
}

/// Lets the old version go on. `orders` are two readings of the order to abort. Returns the redo records.
pub(crate) fn abort(machine: &mut Machine, orders: [Option<Order>; 2]) -> Result<Vec<u8>, Error> {
    let notices = twice("the program", |side| {
        match orders[side].map(|it| it.action) {
            Some(Action::Abort(problem)) => {
                let position = module::number(machine, module::POSITION)?;
                Ok([outcome(machine, position, 0, &[], problem)?])
            }
            _ => Err(Error::from(DAMAGED)),
        }
    })?;
    let replica = orders[0].ok_or(DAMAGED)?.replica;
    let service = active_version(machine)?.map_or(replica.to_owned(), |it| it.name);
    notify_module(machine, &service, [&notices[0], &notices[1]])
}

/// Prepares the switch that a state waits for. `has_memory` says whether the node could get that many more bytes.
pub(crate) fn prepare(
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
        twice("the program", |_| Activation::new(machine, version))?,
        machine.epoch(),
    );
    let Some(active) = active_version(machine)? else {
        return Ok(Prepared::Rebuild(Rebuild {
            activation,
            old: None,
            epoch,
            at_risk: AtRisk::default(),
            checks_old_with: None,
        }));
    };
    if !Rules::of(active.revision).commits_switches {
        let earlier = earlier_versions(machine)?;
        released::note_lineage(machine, &active, &earlier);
    }
    let (program, options) = executable(&activation)?;
    let at_risk = AtRisk::of(machine, &next);
    if let Some(record) = machine.prepare_switch(verified(&program)?, &options)?
        && at_risk.check_in_place(machine, &program, &options, &record)?
    {
        return Ok(Prepared::InPlace(InPlace { activation, record }));
    }
    let checks_old_with = match at_risk.namesakes(&active.program).is_empty() {
        true => None,
        false => Some(module::bytes(machine, module::VERSION)?),
    };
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
        at_risk,
        checks_old_with,
    }))
}

/// What the switch that a state waits for does to its data, as lines for the log after the commit.
pub(crate) fn story(machine: &mut Machine) -> Result<Vec<String>, Error> {
    let next = decode(&module::bytes(machine, module::NEXT_VERSION)?)?;
    let (Some(active), Some(schema)) = (active_version(machine)?, machine.schema()) else {
        return Ok(Vec::new());
    };
    let plan = Plan::new(&schema, &next.clone().into_executable());
    let mut lines = plan.map(|it| it.story(&next.program)).unwrap_or_default();
    if Rules::of(next.revision).commits_switches {
        lines.extend(stored::discarded(machine, &active.program, &next.program)?);
    }
    Ok(lines)
}

impl Activation {
    fn new(machine: &mut Machine, version: &[u8]) -> Result<Activation, Error> {
        let position = module::number(machine, module::POSITION)?;
        Activation::at(machine, version, position)
    }

    fn at(machine: &mut Machine, version: &[u8], position: u64) -> Result<Activation, Error> {
        let next = decode(version)?;
        let mut notices = vec![outcome(machine, position, next.id, version, "")?];
        if Rules::of(next.revision).commits_switches {
            let before = Vec::from_iter(
                active_version(machine)?
                    .into_iter()
                    .chain(earlier_versions(machine)?),
            );
            notices.push(notice(&stored::inheritance(machine, &before, &next)?));
        }
        Ok(Activation {
            version: version.to_vec(),
            notices,
            replaces: module::number(machine, module::VERSION_ID)?,
        })
    }
}

/// Tells the module of the new version that it is active. Returns the redo records.
fn activate(machine: &mut Machine, [first, second]: &[Activation; 2]) -> Result<Vec<u8>, Error> {
    let name = decode(&first.version)?.name;
    notify_module(machine, &name, [&first.notices, &second.notices])
}

impl InPlace {
    /// What the members compare. Never 0.
    pub fn digest(&self) -> u64 {
        let notices = self.activation[0].notices.iter().map(|it| it.1.as_slice());
        // The header of the record has the epoch, which differs between members.
        // A damaged record gives a digest that no other member has.
        let record = version_without_case(&self.record).unwrap_or_else(|| self.record.clone());
        let parts = notices.chain([record.as_slice()]);
        stable_checksum(&Vec::from_iter(parts)) | 1
    }

    /// Returns the redo records. After an error, the machine must not go on.
    pub(crate) fn commit(self, machine: &mut Machine) -> Result<Vec<u8>, Error> {
        let (program, options) = executable(&self.activation)?;
        let record = machine.switch(verified(&program)?, &options, self.record)?;
        Ok([record, activate(machine, &self.activation)?].concat())
    }
}

impl Rebuild {
    /// Builds the new machine. Like a copy, it gets an epoch that is ahead of all redo records of the old one.
    pub fn run(mut self, mode: ModeName) -> Result<Machine, Error> {
        debug_assert!(
            self.old.is_some() || self.checks_old_with.is_none(),
            "the first version has no old state to check"
        );
        let mut machine = match self.old.take() {
            Some(old) => self.convert(mode, old)?,
            // The members do not compare the first version's state by a vote, so each builds it twice.
            None => {
                let digest = self.build(mode, None)?.digest()?;
                let mut machine = black_box(&self).build(mode, None)?;
                (machine.digest()? == digest)
                    .then_some(machine)
                    .ok_or(DAMAGED)?
            }
        };
        machine.set_epoch(self.epoch + EPOCH_GAP)?;
        Ok(machine)
    }

    fn convert(&self, mode: ModeName, mut old: Image) -> Result<Machine, Error> {
        let mut before = Vec::new();
        if let Some(active) = &self.checks_old_with {
            let mut machine = Restoring::of_version(mode, active, Saved::Image(old))?.finish()?;
            before = self.at_risk.check_old(&mut machine)?;
            old = machine.into_image()?;
        }
        let mut machine = self.build(mode, Some(old))?;
        self.at_risk.check_rebuilt(&mut machine, &before)?;
        Ok(machine)
    }

    fn build(&self, mode: ModeName, old: Option<Image>) -> Result<Machine, Error> {
        let next = decode(&self.activation[0].version)?;
        let (program, options) = &executable(&self.activation)?;
        let program = verified(program)?;
        let mut machine = match old {
            Some(old) => Machine::rebuild(mode, program, options, old, next.limits),
            None if Rules::of(next.revision).commits_switches => {
                Machine::start_with_room(mode, program, options).map_err(RecoverError::Start)
            }
            None => Machine::start_verified(mode, program, options).map_err(RecoverError::Start),
        }?;
        // A fault that hid the old state would make the service begin again without its data.
        if module::number(&mut machine, module::VERSION_ID)? != self.activation[1].replaces {
            return Err(DAMAGED.into());
        }
        activate(&mut machine, &self.activation)?;
        Ok(machine)
    }
}

/// Switches a machine outside any cluster to the version that `origin` would offer. Returns whether it has rebuilt the state.
pub fn rehearse(machine: &mut Machine, origin: &Origin) -> Result<bool, Error> {
    switch_alone(machine, &encode(origin)?, origin.mode)
}

/// Prepares and commits a switch without other members. Returns whether it has rebuilt the state.
pub(crate) fn switch_alone(
    machine: &mut Machine,
    version: &[u8],
    mode: ModeName,
) -> Result<bool, Error> {
    match prepare_for(machine, version, &|_| true)? {
        Prepared::InPlace(change) => change.commit(machine).map(|_| false),
        Prepared::Rebuild(rebuild) => {
            *machine = rebuild.run(mode)?;
            Ok(true)
        }
    }
}

/// Makes the version that `origin` would offer active in a state that was built for it from a dump.
///
/// The state then counts as the result of the log's first slot. No log has that slot, so an empty member has to copy the state.
pub fn activate_first(origin: &Origin, state: Image) -> Result<Machine, Error> {
    let version = encode(origin)?;
    if state.bytes_variable(module::VERSION) != Some(&[]) {
        return Err(Error::HasVersion);
    }
    let mut machine =
        Restoring::of_version(origin.mode, &version, Saved::Image(state))?.finish()?;
    let activation = twice("the program", |_| Activation::at(&mut machine, &version, 1))?;
    activate(&mut machine, &activation).map(|_| machine)
}
