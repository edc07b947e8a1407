//! The version that a member offers, and those that its state holds.

use pasc_host::compact::Origin;
use pasc_host::machine::Machine;
use pasc_host::revision::Revision;
use pasc_host::version::{VERSION, Version};
use pasc_vm::Value;
use std::hash::{DefaultHasher, Hasher};

/// The version that a member has been started with. Its name is the member's address without the number.
pub fn offered_version(origin: &Origin) -> Option<Version> {
    let options = &origin.options;
    let name = options
        .own_address
        .trim_end_matches(|c: char| c.is_ascii_digit());
    let identity = (
        origin.program.identity(),
        name,
        &options.params,
        options.limits,
        Revision::LATEST as u32,
    );
    // Members on different builds of pasc may compute different ids. They then wait for each other.
    let mut hasher = DefaultHasher::new();
    hasher.write(&postcard::to_stdvec(&identity).ok()?);
    Some(Version {
        id: hasher.finish() >> 16 | 1,
        revision: Revision::LATEST,
        name: name.to_owned(),
        program: origin.program.clone(),
        params: options.params.clone(),
        limits: options.limits,
        hash_key: options.hash_key,
        random_seed: options.random_seed,
    })
}

/// The active version in a state, once there is one. The error is a sentence.
pub fn active_version(machine: &mut Machine) -> Result<Option<Version>, String> {
    match machine.variable(VERSION).map_err(|it| it.to_string())? {
        Some(Value::Bytes(bytes)) if !bytes.is_empty() => {
            let version = Version::from_bytes(&bytes).map(Some);
            version.ok_or_else(|| "the service's program needs a later release of pasc".to_owned())
        }
        _ => Ok(None),
    }
}
