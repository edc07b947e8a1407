//! A version of a service is everything that its members must have in common. It travels through the log, and stays in the state.
//!
//! The rest of a service is in `pasc_core::service`. This format is here because loading any snapshot has to find the program that it belongs to.

use crate::guard::both;
use crate::revision::Revision;
use pasc_vm::limits::Limits;
use pasc_vm::process::Failure;
use pasc_vm::process::Options;
use pasc_vm::recovery::{RecoverError, RecoveryError};
use pasc_vm::trap::Trap;
use pasc_vm::{Program, Value, file};

/// The variable that holds the active [`Version`].
pub const VERSION: &str = "pasc_version";

/// The revision, the id, the name, the built program, the parameters, the limits, the hash key and the seed.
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
    /// A hash of the program, the name, the parameters, the limits and the revision. Never 0.
    pub id: u64,
    pub revision: Revision,
    /// What the program knows as `self`.
    pub name: String,
    /// The program, together with the service's own module.
    pub program: Program,
    pub params: Params,
    /// Those of the program's own handlers.
    pub limits: Limits,
    /// These two count only in the first version.
    pub hash_key: [u64; 2],
    pub random_seed: u64,
}

/// The limits under which the service's own handlers run. They bound their work themselves, and must not fail because the program
/// has used up its share.
pub fn unlimited() -> Limits {
    let mut limits = Limits::default();
    for (name, _, most, _) in Limits::TABLE {
        let _ = limits.set(name, *most);
    }
    limits
}

impl Version {
    /// Encodes it, with a CRC.
    pub fn to_bytes(&self) -> Option<Vec<u8>> {
        let limit = |name: &str| Some((name.to_owned(), self.limits.get(name)?));
        let stored: Stored = (
            self.revision as u32,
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
        let mut bytes = postcard::to_vec(&stored).ok()?;
        bytes.extend(crc32fast::hash(&bytes).to_le_bytes());
        Some(bytes)
    }

    /// Decodes a version; `None` if it is damaged, or of a later release.
    pub fn from_bytes(bytes: &[u8]) -> Option<Version> {
        let (bytes, crc) = bytes.split_last_chunk()?;
        let stored: Stored = postcard::from_bytes(bytes).ok()?;
        let (revision, id, name, program, params, named_limits, hash_key, random_seed) = stored;
        let revision = Revision::from_number(revision)?;
        let mut limits = Limits::default();
        for (name, value) in named_limits {
            limits.set(&name, value).ok()?;
        }
        let program = file::read(program).ok()?;
        (crc32fast::hash(bytes) == u32::from_le_bytes(*crc)).then_some(Version {
            id,
            revision,
            name,
            program,
            params,
            limits,
            hash_key,
            random_seed,
        })
    }

    /// Gives the options of another program the parameters and limits of this version, unless they have their own.
    pub fn complete(&self, program: &Program, options: &mut Options) {
        for (name, value) in &self.params {
            let fits = program
                .params
                .iter()
                .any(|it| it.name == *name && value.has_type(&program.types, it.ty));
            if fits && options.params.iter().all(|it| it.0 != *name) {
                options.params.push((name.clone(), value.clone()));
            }
        }
        for (name, default, ..) in Limits::TABLE {
            if options.limits.get(name) == Some(*default) {
                let _ = options
                    .limits
                    .set(name, self.limits.get(name).unwrap_or(*default));
            }
        }
    }

    /// The program as a machine must run it. The machine lays memory out and takes a state over before any handler runs, so the
    /// program has to say how its revision does that.
    pub fn into_executable(self) -> Program {
        let mut program = self.program;
        if self.revision == Revision::SingleCalls {
            pasc_vm::upgrade::keep_released_layout(&mut program);
        }
        if (self.revision as u32) < Revision::GuardedDeploys as u32 {
            pasc_vm::upgrade::keep_released_rules(&mut program);
        }
        program
    }

    /// What its machine is started with.
    pub fn options(&self) -> Options {
        let mut options = Options::new(&self.name, self.hash_key);
        options.params = self.params.clone();
        options.random_seed = self.random_seed;
        (options.limits, options.records) = (unlimited(), true);
        options.sealed()
    }
}

/// Whether a program was built to be replicated.
pub fn is_replicated(program: &Program) -> bool {
    let variables = program.types.fields(program.state_record);
    variables.iter().any(|variable| variable.name == VERSION)
}

/// How large the saved state of a process can be. The limits of a service are in its state, not in its options.
pub fn max_state_words(program: &Program, options: &Options) -> u64 {
    match is_replicated(program) {
        true => unlimited().state_words,
        false => options.limits.state_words,
    }
}

/// Decodes the program and the options of a version's machine from each of two copies, which may be the same bytes. A fault before
/// they have their digests would reach both lanes, so the two results must agree.
pub fn decode_for_machine(copies: [&[u8]; 2]) -> Result<(Program, Options), RecoverError> {
    let once = |side: usize| {
        let version = Version::from_bytes(copies[side]);
        let version = version.ok_or(RecoverError::Data(RecoveryError::Version))?;
        let options = version.options();
        Ok::<_, RecoverError>((version.into_executable(), options))
    };
    let [first, second] = both(once);
    let (first, second) = (first?, second?);
    match (first.0.digest, first.1.digest) == (second.0.digest, second.1.digest) {
        true => Ok(first),
        false => Err(RecoverError::Failure(Failure::Trap(Trap::Constant))),
    }
}

/// The program and options in the variable [`VERSION`] of a saved state; `None` until the log has named the first version.
pub(crate) fn active_in(
    variable: Option<&[u8]>,
) -> Result<Option<(Program, Options)>, RecoverError> {
    match variable {
        Some([]) => Ok(None),
        Some(bytes) => decode_for_machine([bytes; 2]).map(Some),
        None => {
            let problem = "it was saved by a process that is not replicated";
            Err(RecoverError::Upgrade(vec![problem.to_owned()]))
        }
    }
}
