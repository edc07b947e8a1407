//! A version of a service is everything that its members must have in common. It travels through the log, and stays in the state.

use super::VERSION;
use super::run::activate;
use crate::compact::Origin;
use crate::config::ModeName;
use crate::machine::{Machine, Restoring};
use pasc_vm::limits::Limits;
use pasc_vm::process::{Failure, Options};
use pasc_vm::record::bytes_variable;
use pasc_vm::recovery::{RecoverError, RecoveryError};
use pasc_vm::verify::Verified;
use pasc_vm::{Program, Value, file};
use std::hash::{DefaultHasher, Hasher};

const FORMAT: u32 = 1;

/// The format, the id, the name, the built program, the parameters, the limits, the hash key and the seed.
type Stored<'b> = (
    u32,
    u64,
    String,
    &'b [u8],
    Params,
    Vec<(String, u64)>,
    [u64; 2],
    u64,
);
type Params = Vec<(String, Value)>;

/// A program with its settings.
#[derive(Clone, Debug)]
pub struct Version {
    /// A hash of the program, the name, the parameters and the limits. Never 0.
    pub id: u64,
    /// What the program knows as `self`.
    pub name: String,
    /// The program, together with the service's own module.
    pub program: Program,
    params: Params,
    pub(super) limits: Limits,
    /// These two count only in the first version.
    hash_key: [u64; 2],
    random_seed: u64,
}

/// The limits under which the service's own handlers run. They bound their work themselves, and must not fail because the program
/// has used up its share.
pub(super) fn unlimited() -> Limits {
    let mut limits = Limits::default();
    for (name, _, most, _) in Limits::TABLE {
        let _ = limits.set(name, *most);
    }
    limits
}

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
        );
        // Members on different builds of pasc may compute different ids. They then wait for each other.
        let mut hasher = DefaultHasher::new();
        hasher.write(&postcard::to_stdvec(&identity).ok()?);
        Some(Version {
            id: hasher.finish() >> 16 | 1,
            name: name.to_owned(),
            program: origin.program.clone(),
            params: options.params.clone(),
            limits: options.limits,
            hash_key: options.hash_key,
            random_seed: options.random_seed,
        })
    }

    /// Encodes it, with a CRC.
    pub fn to_bytes(&self) -> Option<Vec<u8>> {
        let limit = |name: &str| Some((name.to_owned(), self.limits.get(name)?));
        let stored: Stored = (
            FORMAT,
            self.id,
            self.name.clone(),
            &file::write(&self.program).ok()?,
            self.params.clone(),
            Limits::TABLE
                .iter()
                .filter_map(|row| limit(row.0))
                .collect(),
            self.hash_key,
            self.random_seed,
        );
        let mut bytes = postcard::to_stdvec(&stored).ok()?;
        bytes.extend(crc32fast::hash(&bytes).to_le_bytes());
        Some(bytes)
    }

    /// Decodes a version; `None` if it is damaged, or of a later release.
    pub fn from_bytes(bytes: &[u8]) -> Option<Version> {
        let (bytes, crc) = bytes.split_last_chunk()?;
        let stored: Stored = postcard::from_bytes(bytes).ok()?;
        let (FORMAT, id, name, program, params, named_limits, hash_key, random_seed) = stored
        else {
            return None;
        };
        let mut limits = Limits::default();
        for (name, value) in named_limits {
            limits.set(&name, value).ok()?;
        }
        let program = file::read(program).ok()?;
        (crc32fast::hash(bytes) == u32::from_le_bytes(*crc)).then_some(Version {
            id,
            name,
            program,
            params,
            limits,
            hash_key,
            random_seed,
        })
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

    fn options(&self) -> Options {
        let mut options = Options::new(&self.name, self.hash_key);
        options.params = self.params.clone();
        options.random_seed = self.random_seed;
        (options.limits, options.records) = (unlimited(), true);
        options.sealed()
    }

    fn load(&self, mode: ModeName, snapshot: &[u8]) -> Result<Restoring, RecoverError> {
        let program = Verified::new(&self.program);
        let program = program.map_err(|_| RecoverError::Data(RecoveryError::Damaged))?;
        Restoring::exactly(mode, program, &self.options(), snapshot)
    }
}

/// Begins a recovery with the program that the snapshot holds. The member's own one serves only until the log has named the first.
pub(crate) fn restore(
    mode: ModeName,
    own: Verified,
    options: &Options,
    snapshot: &[u8],
) -> Result<Restoring, RecoverError> {
    match bytes_variable(snapshot, VERSION) {
        Some([]) => {
            let mut options = options.clone();
            options.limits = unlimited();
            Restoring::exactly(mode, own, &options.sealed(), snapshot)
        }
        Some(bytes) => {
            let version = Version::from_bytes(bytes);
            version
                .ok_or(RecoverError::Data(RecoveryError::Version))?
                .load(mode, snapshot)
        }
        None => {
            let problem = "it was saved by a process that is not replicated";
            Err(RecoverError::Upgrade(vec![problem.to_owned()]))
        }
    }
}

/// Carries out the switch to another version, if the state waits for one. If that version cannot take the state over, the old one
/// stays, on all members alike. The error is a sentence about a problem of this member.
pub(crate) fn switch(mut old: Machine, mode: ModeName) -> Result<Machine, String> {
    let Some(next) = Version::in_state(&mut old, "pasc_next")? else {
        return Ok(old);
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
            let snapshot = old.snapshot().map_err(|failure| failure.to_string())?;
            drop(old);
            (convert(&next, mode, &snapshot)?, Some(snapshot))
        }
    };
    let (mut machine, version, problem) = match (new, active.zip(kept)) {
        (Ok(machine), _) => (machine, next, String::new()),
        (Err(problem), None) => return Err(problem),
        (Err(problem), Some((active, snapshot))) => {
            let old = active.load(mode, &snapshot).and_then(Restoring::finish);
            (old.map_err(|error| error.to_string())?, active, problem)
        }
    };
    activate(&mut machine, &version, position, time, &problem)?;
    Ok(machine)
}

/// The inner error is one that every member gets.
fn convert(
    next: &Version,
    mode: ModeName,
    snapshot: &[u8],
) -> Result<Result<Machine, String>, String> {
    match next.load(mode, snapshot).and_then(Restoring::finish) {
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
