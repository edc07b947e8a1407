//! A built program, and the settings that it starts with.

use crate::convert::to_value;
use crate::error::Error;
use pasc_host::compact::Origin;
use pasc_host::config::ModeName;
use pasc_host::embedded::PROGRAM_ADDRESS;
use pasc_traces::near::did_you_mean;
use pasc_vm::Options;
use serde::Serialize;
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::hash::{BuildHasher, RandomState};

/// A built program with its settings. Mistakes in either are reported when it starts.
///
/// Its `self` is the address `pasc-embed`.
#[derive(Clone, Hash)]
#[must_use]
pub struct Program {
    bytes: Cow<'static, [u8]>,
    params: BTreeMap<String, Result<serde_value::Value, String>>,
    limits: BTreeMap<String, u64>,
    is_plain: bool,
    forces_rollback: bool,
    pub(crate) repairs: bool,
}

impl Program {
    /// Takes the contents of a file that `pasc build` wrote.
    pub fn from_bytes(bytes: impl Into<Cow<'static, [u8]>>) -> Program {
        Program {
            bytes: bytes.into(),
            params: BTreeMap::new(),
            limits: BTreeMap::new(),
            is_plain: false,
            forces_rollback: false,
            repairs: true,
        }
    }

    /// Compiles a `.pasc` file with the files that it uses. The error shows each mistake with its line.
    #[cfg(feature = "compiler")]
    pub fn from_file(path: impl AsRef<std::path::Path>) -> Result<Program, Error> {
        let path = path.as_ref();
        let built = pasc_embed_source::build_file(&path.to_string_lossy(), path);
        Ok(Program::from_bytes(built.map_err(Error::Start)?.bytes))
    }

    /// Compiles a text, which may use the standard library but no other files. `name` stands for it in errors.
    #[cfg(feature = "compiler")]
    pub fn from_source(name: &str, text: &str) -> Result<Program, Error> {
        let built = pasc_embed_source::build_text(name, text);
        Ok(Program::from_bytes(built.map_err(Error::Start)?))
    }

    /// Sets a `param` of the program.
    pub fn param(mut self, name: &str, value: impl Serialize) -> Program {
        let value = serde_value::to_value(value).map_err(|error| format!("{name}: {error}"));
        self.params.insert(name.to_owned(), value);
        self
    }

    /// Sets a limit, as `pasc run --limit` does. For example, `instructions` bounds the work of one handler.
    pub fn limit(mut self, name: &str, value: u64) -> Program {
        self.limits.insert(name.to_owned(), value);
        self
    }

    /// Takes over the state of a later version of the program, even if that discards data or passes a migration.
    pub fn force_rollback(mut self) -> Program {
        self.forces_rollback = true;
        self
    }

    /// Traps when the state is damaged, instead of repairing it.
    pub fn without_repair(mut self) -> Program {
        self.repairs = false;
        self
    }

    /// Runs each handler once, on one copy of the state. **This turns the protection off.**
    pub fn plain(mut self) -> Program {
        self.is_plain = true;
        self
    }

    /// Decodes a fresh copy from the bytes, which have a checksum.
    pub(crate) fn load(&self) -> Result<pasc_vm::Program, Error> {
        let loaded = pasc_vm::file::read(&self.bytes);
        loaded.map_err(|error| Error::Start(format!("cannot load the program: {error}")))
    }

    pub(crate) fn origin(&self, keeps_records: bool) -> Result<Origin, Error> {
        let mut program = self.load()?;
        if self.forces_rollback {
            pasc_vm::upgrade::force_rollback(&mut program);
        }
        let random = || RandomState::new().hash_one(());
        let mut options = Options::new(PROGRAM_ADDRESS, [random(), random()]);
        (options.random_seed, options.records) = (random(), keeps_records);
        for (name, value) in &self.limits {
            options.limits.set(name, *value).map_err(Error::Start)?;
        }
        for (name, value) in &self.params {
            let Some(param) = program.params.iter().find(|param| param.name == *name) else {
                let hint = did_you_mean(name, program.params.iter().map(|it| it.name.as_str()));
                return Err(Error::Start(format!(
                    "the program has no parameter `{name}`{hint}"
                )));
            };
            let value = to_value(&program, param.ty, value.clone().map_err(Error::Start)?);
            let value = value.map_err(|misfit| Error::start(misfit.within(name)))?;
            options.params.push((name.clone(), value));
        }
        Ok(Origin {
            program,
            mode: if self.is_plain {
                ModeName::Plain
            } else {
                ModeName::Hardened
            },
            options: options.sealed(),
        })
    }
}
