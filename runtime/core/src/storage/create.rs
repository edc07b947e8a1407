//! Writes a data directory for processes that already have state: a new one after a restore, or one that replaces damaged files.

use super::directory::{self, Lock, has_state, own_files};
use super::files::Files;
use super::notes::{self, CLOCK, IDENTITY};
use crate::identity::Identity;
use pasc_host::compact::write_snapshot;
use pasc_host::log::{Log, MARK};
use pasc_host::machine::Machine;
use pasc_host::store::Store;
use std::io;
use std::path::PathBuf;

/// Each machine with its address.
type Machines<'m> = Vec<(String, &'m mut Machine)>;

/// Saves each machine under its address. The log comes last, so no node starts from a directory that is unfinished.
pub(crate) fn create_state(
    files: &Files,
    identity: &Identity,
    mut machines: Machines,
) -> io::Result<()> {
    files.create_directory()?;
    let mut lock = Lock::new(files)?;
    if has_state(files)? {
        return Err(io::Error::other("it already holds the state of a node"));
    }

    directory::blank(files)?;
    lock.claim(files)?;
    notes::write(files, IDENTITY, identity)?;
    directory::finish(files)?;
    write_snapshots(files, &mut machines)?;
    begin_log(files, machines)
}

/// Keeps the damaged files in another directory, and returns its path. `is_salvaged` says that the machines come from them.
///
/// The mark goes first and returns last, so a start after a crash finds damage again. It can then salvage the same state:
/// old records are dropped only once the new snapshots cover them, and never meet a snapshot of another history.
pub(crate) fn replace_damaged_state(
    files: &Files,
    identity: &Identity,
    mut machines: Machines,
    is_salvaged: bool,
) -> io::Result<PathBuf> {
    let mut lock = Lock::new(files)?;
    lock.claim(files)?;
    let aside = directory::keep_damaged(files)?;
    directory::remove_unfinished(files)?;
    let names = own_files(files)?;
    let remove = |prefix: &str| {
        let mut names = names.iter().filter(|name| name.starts_with(prefix));
        names.try_for_each(|name| files.remove(name))?;
        files.sync()
    };
    remove(MARK)?;
    notes::write(files, IDENTITY, identity)?;
    if is_salvaged {
        write_snapshots(files, &mut machines)?;
        remove("log-")?;
    } else {
        remove("snapshot-")?;
        remove("log-")?;
        write_snapshots(files, &mut machines)?;
    }
    remove(CLOCK)?;
    begin_log(files, machines).map(|()| aside)
}

fn write_snapshots(files: &Files, machines: &mut Machines) -> io::Result<()> {
    let mut each = machines.iter_mut();
    each.try_for_each(|(address, machine)| write_snapshot(files, address, machine))
        .map_err(io::Error::other)
}

fn begin_log(files: &Files, machines: Machines) -> io::Result<()> {
    let addresses = machines.into_iter().map(|(address, _)| address).collect();
    let store = Store::begin(
        files.clone(),
        &Log::new(files.system().random()),
        addresses,
        Vec::new(),
    );
    store.map(drop).map_err(io::Error::other)
}
