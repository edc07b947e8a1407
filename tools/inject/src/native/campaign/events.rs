//! Turns a target into the events that the child handles: inputs, snapshots and recoveries.

use crate::ModeName;
use crate::native::child::protocol::{Event, Given, GivenInput, MAX_INPUTS};
use crate::native::error::NativeError;
use crate::native::settings::{Settings, Target};
use pasc_vm::limits::Limits;
use pasc_vm::process::Options;

/// How often a process is recovered in a campaign on recoveries, and how many inputs there are between a
/// snapshot and the recovery.
const RECOVERIES: usize = 3;
const RECORDS: usize = 3;

/// The workload as the process takes it.
pub(crate) fn given(target: &Target, settings: &Settings) -> Result<Vec<u8>, NativeError> {
    match target.inputs.len() {
        0 => return Err(NativeError::NoInputs),
        1..=MAX_INPUTS => {}
        more => return Err(NativeError::TooManyInputs(more)),
    }
    // As the process is to have them: it makes records.
    let options = Options {
        records: true,
        ..target.options.clone()
    }
    .sealed();
    let limit = |name: &str| Some((name.to_owned(), options.limits.get(name)?));
    let repair = target.repair.filter(|_| settings.mode != ModeName::Plain);
    let mut events = events(target, settings.recovery);
    for event in &mut events {
        if let Event::Input(input) = event {
            let old = repair.and_then(|workload| workload.old_damage(input.ordinal));
            input.old_damage = old.map(|old| (old.copy, old.word, old.in_checksum, old.bit));
        }
    }
    let given = Given {
        mode: settings.mode,
        program: target.program.clone(),
        upgrade: target.upgrade.clone(),
        own_address: options.own_address,
        params: options.params,
        incarnation: options.incarnation,
        hash_key: options.hash_key,
        random_seed: options.random_seed,
        limits: Limits::TABLE
            .iter()
            .filter_map(|row| limit(row.0))
            .collect(),
        digest: options.digest,
        events,
        repairs: repair.is_some(),
        two_cores: settings.two_cores,
        batches: settings.batches,
    };
    postcard::to_vec(&given).map_err(|error| NativeError::Start(error.to_string()))
}

/// The inputs; with recoveries, between some of them a snapshot, and some inputs later a recovery.
pub(crate) fn events(target: &Target, recovery: bool) -> Vec<Event> {
    let every = (target.inputs.len() / RECOVERIES).max(1);
    let mut events = Vec::new();
    for (number, input) in target.inputs.iter().enumerate() {
        if recovery && number % every == 0 {
            events.push(Event::Snapshot);
        }
        events.push(Event::Input(GivenInput {
            ordinal: input.ordinal,
            time: input.time,
            frame: input.frame.clone(),
            crc: input.crc,
            old_damage: None,
        }));
        if recovery && number % every == RECORDS.min(every) - 1 {
            events.push(Event::Restore);
        }
    }
    events
}
