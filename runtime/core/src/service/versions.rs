//! The version that a member offers, and the versions that its state holds.

use crate::service::check::is_reserved;
use crate::service::{Error, addresses, module};
use pasc_host::compact::Origin;
use pasc_host::machine::Machine;
use pasc_host::revision::Revision;
use pasc_host::version::Version;
use pasc_vm::versions::only_messages;
use pasc_vm::{Program, Value};
use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hasher};

/// The version that a member was started with. It becomes active once all members offer it.
pub fn offered_version(origin: &Origin) -> Option<Version> {
    let options = &origin.options;
    let name = addresses::service_of(&options.own_address);
    // The order of the flags must not keep members apart.
    let mut params = options.params.clone();
    params.sort_by(|a, b| a.0.cmp(&b.0));
    let identity = (
        origin.program.identity(),
        name,
        &params,
        options.limits,
        Revision::LATEST as u32,
    );
    // Members on different builds of pasc may compute different ids. They then keep the active version until all run the same build.
    let mut hasher = DefaultHasher::new();
    hasher.write(&postcard::to_vec(&identity).ok()?);
    Some(Version {
        id: hasher.finish() >> 16 | 1,
        revision: Revision::LATEST,
        name: name.to_owned(),
        program: origin.program.clone(),
        params,
        limits: options.limits,
        hash_key: options.hash_key,
        random_seed: options.random_seed,
    })
}

/// The active version in a state. There is none until the log has named the first one.
pub fn active_version(machine: &mut Machine) -> Result<Option<Version>, Error> {
    match module::bytes(machine, module::VERSION)? {
        bytes if bytes.is_empty() => Ok(None),
        bytes => Version::from_bytes(&bytes)
            .map(Some)
            .ok_or(Error::UnknownActiveVersion),
    }
}

/// The versions before the active one, the latest first.
pub(crate) fn earlier_versions(machine: &mut Machine) -> Result<Vec<Version>, Error> {
    let decode = |it: &Value| match it {
        Value::Bytes(bytes) => Version::from_bytes(bytes),
        _ => None,
    };
    Ok(module::list(machine, module::EARLIER_VERSIONS)?
        .iter()
        .filter_map(decode)
        .collect())
}

/// Strips a version down to the types of its messages, which stored answers and letters still need. It leaves out the messages whose
/// fingerprints are in `known`, and adds the fingerprints of the others.
pub fn retired_version(version: &Version, known: &mut BTreeSet<u64>) -> Option<Version> {
    let types = &version.program.types;
    let program = only_messages(&version.program, |it| {
        !is_reserved(&types.name(it)) && !known.contains(&types.fingerprint(it))
    })?;
    known.extend(fingerprints(&program));
    Some(Version {
        program,
        name: version.name.clone(),
        params: Vec::new(),
        hash_key: [0; 2],
        random_seed: 0,
        ..*version
    })
}

pub(crate) fn fingerprints(program: &Program) -> impl Iterator<Item = u64> {
    program
        .messages
        .iter()
        .map(|it| program.types.fingerprint(it.record))
}
