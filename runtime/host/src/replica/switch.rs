//! Switches a service from one version to the next.

use super::run::activate;
use crate::compact::{Origin, RESIDUE};
use crate::config::ModeName;
use crate::guard::Damaged;
use crate::machine::{Machine, Restoring, Saved};
use crate::revision::Revision;
use crate::version::{VERSION, Version};
use pasc_vm::Value;
use pasc_vm::process::Failure;
use pasc_vm::record::stream::Image;
use pasc_vm::recovery::RecoverError;
use std::hash::{DefaultHasher, Hasher};
use std::hint::black_box;

impl Version {
    /// The version that a member has been started with. Its name is the member's address without the number.
    pub fn of(origin: &Origin) -> Option<Version> {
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
    pub fn active(machine: &mut Machine) -> Result<Option<Version>, String> {
        Version::in_state(machine, VERSION)
    }

    /// The version in a variable of the state, unless that is empty. The error is a sentence.
    pub(super) fn in_state(
        machine: &mut Machine,
        variable: &str,
    ) -> Result<Option<Version>, String> {
        match machine.variable(variable).map_err(|it| it.to_string())? {
            Some(Value::Bytes(bytes)) if !bytes.is_empty() => {
                let version = Version::from_bytes(&bytes).map(Some);
                version
                    .ok_or_else(|| "the service's program needs a later release of pasc".to_owned())
            }
            _ => Ok(None),
        }
    }
}

/// Carries out the switch to another version, if the state waits for one. If that version cannot take the state over, the old one
/// stays, on all members alike. The error is a sentence about a problem of this member.
pub(crate) fn switch(mut old: Machine, mode: ModeName) -> Result<Machine, String> {
    let Some(next) = Version::in_state(&mut old, "pasc_next")? else {
        return Ok(old);
    };
    let Ok(Some(Value::Bytes(logged))) = old.variable("pasc_next") else {
        return Err("`pasc_next` cannot be read".to_owned());
    };
    let active = Version::in_state(&mut old, VERSION)?;
    let mut number = |name| match old.variable(name) {
        Ok(Some(Value::Int(value) | Value::Duration(value))) => Ok(value as u64),
        _ => Err(format!("`{name}` cannot be read")),
    };
    let (position, time) = (number("pasc_position")?, number("pasc_time")?);
    let (new, kept) = match &active {
        None => {
            let started = Machine::start(mode, &next.program, &next.options());
            (started.map_err(|error| error.to_string()), None)
        }
        Some(_) => {
            let image = old.into_image().map_err(|failure| failure.to_string())?;
            // Only a conversion can fail on all members alike.
            let kept = (image.head.schema != next.program.schema()).then(|| image.clone());
            (convert(&next, mode, image)?, kept)
        }
    };
    let (mut machine, version, problem) = match (new, active.zip(kept)) {
        (Ok(machine), _) => (machine, next, String::new()),
        (Err(problem), None) => return Err(problem),
        (Err(problem), Some((active, image))) => {
            let old = Restoring::of_version(mode, &active, Saved::Image(image))
                .and_then(Restoring::finish);
            (old.map_err(|error| error.to_string())?, active, problem)
        }
    };
    activate(&mut machine, &version, &logged, position, time, &problem)?;
    match crc32fast::hash(black_box(&logged)) {
        RESIDUE => Ok(machine),
        _ => Err(Damaged("the program").to_string()),
    }
}

/// The inner error is one that every member gets.
fn convert(
    next: &Version,
    mode: ModeName,
    image: Image,
) -> Result<Result<Machine, String>, String> {
    match Restoring::of_version(mode, next, Saved::Image(image)).and_then(Restoring::finish) {
        Ok(machine) => Ok(Ok(machine)),
        Err(RecoverError::Upgrade(problems)) => Ok(Err(problems.join("; "))),
        Err(RecoverError::Failure(Failure::Error(error))) if !super::run::is_local(&error) => {
            Ok(Err(format!(
                "`on upgrade` fails at {}: {}",
                error.place, error.code
            )))
        }
        Err(error) => Err(error.to_string()),
    }
}
