//! Writes a new data directory for processes that already have state, as after a restore.

use super::directory::{self, Lock, has_state};
use super::files::{Files, create_directory};
use super::notes::{self, IDENTITY};
use crate::identity::{Identity, random};
use pasc_host::compact::write_snapshot;
use pasc_host::log::Log;
use pasc_host::machine::Machine;
use pasc_host::store::Store;
use std::io;
use std::path::Path;

/// Saves each machine under its address. The log comes last, so no node starts from a directory that is unfinished.
pub(crate) fn create_state(
    directory: &Path,
    identity: &Identity,
    mut machines: Vec<(String, &mut Machine)>,
) -> io::Result<()> {
    create_directory(directory)?;
    let mut lock = Lock::new(directory)?;
    if has_state(directory)? {
        return Err(io::Error::other("it already holds the state of a node"));
    }
    let files = Files::new(directory);
    directory::blank(directory)?;
    lock.claim(directory)?;
    notes::write(&files, IDENTITY, identity)?;
    directory::finish(directory)?;
    for (address, machine) in &mut machines {
        write_snapshot(&files, address, machine).map_err(io::Error::other)?;
    }
    let addresses = machines.into_iter().map(|(address, _)| address).collect();
    let store = Store::begin(files, &Log::new(random()), addresses, Vec::new());
    store.map(drop).map_err(io::Error::other)
}
