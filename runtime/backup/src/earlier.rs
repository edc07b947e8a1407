//! Keeps the backup that a new one is about to replace, unless the new one takes its place in every way.
//!
//! After all disks are lost, a supervisor starts a new, empty cluster. The nightly backup must not then overwrite the only copy of the data.
//! The same goes for a cluster that has started from older snapshots of its disks, although it keeps its identity.

use crate::archive::{Archive, Saved, open_file};
use crate::compare::Log;
use crate::data::is_source_at;
use crate::environment::Place;
use crate::stored::votes;
use pasc_cluster::Plan;
use pasc_core::recovery::saved_identity;
use pasc_core::service::addresses::replica_of_server;
use pasc_core::storage::files::{Files, found, parent};
use std::io;
use std::path::PathBuf;

/// A backup that has got a second name.
pub(crate) struct Kept {
    pub(crate) path: PathBuf,
    pub(crate) reason: &'static str,
}

/// The earlier file keeps its first name too, so nothing is missing if the command dies before the new one is in place.
pub(crate) fn keep_if_needed(
    plan: &Plan,
    loads: bool,
    earlier: &Place,
    new: &Archive,
) -> io::Result<Option<Kept>> {
    let Some(reason) = reason_to_keep(plan, loads, earlier, new) else {
        return Ok(None);
    };
    let system = &earlier.system;
    let mut number = 1;
    let path = loop {
        let path = earlier.path.with_added_extension(format!("kept-{number}"));
        if found(system.metadata(&path))?.is_none() {
            break path;
        }
        number += 1;
    };
    // Some file systems have no links.
    (system.link(&earlier.path, &path)).or_else(|_| system.rename(&earlier.path, &path))?;
    Files::new(system, parent(&path)).sync()?;
    Ok(Some(Kept { path, reason }))
}

fn reason_to_keep(
    plan: &Plan,
    loads: bool,
    earlier: &Place,
    new: &Archive,
) -> Option<&'static str> {
    if !earlier.is_file() || earlier.open().is_ok() && !is_source_at(earlier) {
        return None;
    }
    let Ok(old) = open_file(earlier, false) else {
        return Some("cannot be read, so it may be of another cluster");
    };
    let identity = |archive: &Archive| saved_identity(&archive.parts.first()?.files);
    let identities = identity(&old).zip(identity(new));
    if !identities.is_some_and(|(old, new)| old.shares_founder(&new)) {
        return Some("is of another cluster");
    }
    if old.gaps.is_empty() && !new.gaps.is_empty() {
        return Some("was complete, and the new one may not be");
    }
    let log = |archive: &Archive| {
        archive
            .parts
            .iter()
            .find_map(|saved| log_of(plan, loads, saved))
    };
    (!log(new)?.continues(&log(&old)?)).then_some("may hold writes that the new one lacks")
}

/// The other states can be large, so this reads them only to find an unknown Paxos server, and only if the command `loads` states anyway.
fn log_of(plan: &Plan, loads: bool, saved: &Saved) -> Option<Log> {
    let kinds = &saved.part.kinds;
    let is_server = |address: &str| {
        let mut programs = plan.config.process.iter().zip(&plan.programs);
        replica_of_server(address).is_some()
            || programs
                .any(|(kind, program)| kinds.get(address) == Some(&kind.name) && votes(program))
    };
    // A Paxos server shares its node with its application.
    let must_search = loads && kinds.len() > 1 && !kinds.keys().any(|address| is_server(address));
    Log::read(&saved.files, &|address| must_search || is_server(address)).ok()?
}
