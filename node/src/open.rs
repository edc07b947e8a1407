//! From the files of an earlier run to processes that go on, or from nothing to new ones.

use crate::files::Files;
use crate::setup::{Failed, Level, Report, Resident};
use crate::writer::{Needs, Writer};
use mio::Waker;
use pasc_host::compact::{Lost, Origin, restore, snapshot_name, write_snapshot};
use pasc_host::config::Durability;
use pasc_host::disk::Disk;
use pasc_host::log::{Log, Unusable};
use pasc_host::machine::Machine;
use pasc_host::process::Hosted;
use pasc_host::store::Store;
use std::fs::File;
use std::hash::{BuildHasher, RandomState};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// What a node begins with.
pub(crate) struct Opened {
    /// The processes, in the order of the residents.
    pub(crate) processes: Vec<Hosted>,
    /// The log, if any process keeps something.
    pub(crate) disk: Option<OpenDisk>,
    /// Connections of which processes do not know yet that they are closed: process and number.
    pub(crate) connections: Vec<(usize, u64)>,
}

/// The log, and the lock on its directory.
pub(crate) struct OpenDisk {
    pub(crate) writer: Writer,
    _lock: File,
}

pub(crate) fn open(
    residents: &mut [Resident],
    directory: &Path,
    waker: &Arc<Waker>,
    report: &Arc<Report>,
) -> Result<Opened, Failed> {
    match recover(residents, directory, waker, report) {
        Err(Failed::Lost(_, lost))
            if lost.is_final() && residents.iter().all(Resident::may_forget) =>
        {
            let aside = set_aside(directory).map_err(Failed::Disk)?;
            let text = format!(
                "{lost}. The files are now in {}, and the processes start with empty state",
                aside.display()
            );
            report(Level::Warning, &text);
            for resident in residents.iter_mut() {
                let options = &mut resident.origin.options;
                options.incarnation += 1;
                *options = options.clone().sealed();
            }
            recover(residents, directory, waker, report)
        }
        opened => opened,
    }
}

/// Gives a directory another name, under which nobody looks for it.
fn set_aside(directory: &Path) -> io::Result<PathBuf> {
    let mut number = 1;
    loop {
        let aside = directory.with_extension(format!("damaged-{number}"));
        if !aside.exists() {
            std::fs::rename(directory, &aside)?;
            return Ok(aside);
        }
        number += 1;
    }
}

/// Brings the processes back from their files, or starts those that have none.
fn recover(
    residents: &[Resident],
    directory: &Path,
    waker: &Arc<Waker>,
    report: &Arc<Report>,
) -> Result<Opened, Failed> {
    let is_kept = |resident: &&Resident| resident.durability != Durability::None;
    if !residents.iter().any(|resident| is_kept(&resident)) {
        let machines = residents.iter().map(|resident| start(&resident.origin));
        let processes = machines
            .map(|machine| hosted(machine?))
            .collect::<Result<_, _>>()?;
        return Ok(Opened {
            processes,
            disk: None,
            connections: Vec::new(),
        });
    }
    let lost = |lost| Failed::Lost(directory.to_owned(), lost);
    let unusable = |error| lost(Lost::Files(error));
    let opened = Files::open(directory).map_err(|e| unusable(Unusable::Io(".".to_owned(), e)));
    let (files, lock) = opened?;
    let mut log = Log::read(&files).map_err(unusable)?;
    let is_new = log.segments.is_empty();
    if is_new {
        log = Log::new(RandomState::new().hash_one(()));
    }
    // Processes that keep nothing have no name in the log.
    let name = |resident: &Resident| match is_kept(&resident) {
        true => resident.address(),
        false => String::new(),
    };
    let addresses: Vec<String> = residents.iter().map(name).collect();
    check_all_are_wanted(&files, &log, &addresses).map_err(Failed::Setup)?;
    let mut processes = Vec::new();
    for resident in residents.iter() {
        let origin = &resident.origin;
        let machine = if resident.durability == Durability::None {
            start(origin)?
        } else if log.knows(&resident.address()) {
            restore(&files, &log, origin).map_err(lost)?
        } else {
            let mut machine = start(origin)?;
            write_snapshot(&files, &resident.address(), &mut machine).map_err(lost)?;
            machine
        };
        processes.push(hosted(machine)?);
    }
    let known = log.connections();
    let known = known.into_iter().filter_map(|(address, connection)| {
        Some((addresses.iter().position(|own| own == address)?, connection))
    });
    let connections: Vec<(usize, u64)> = known.collect();
    if !is_new {
        report(
            Level::Info,
            &format!("recovered from {}", directory.display()),
        );
    }
    let kept = residents.iter().filter(is_kept);
    let origins = Arc::new(kept.map(|resident| resident.origin.clone()).collect());
    let store =
        Store::begin(files.clone(), &log, addresses, connections.clone()).map_err(unusable)?;
    let needs = Needs {
        files,
        origins,
        waker: waker.clone(),
        report: report.clone(),
        earlier: (log.length(), log.segments.len()),
    };
    let writer = Writer::start(store, needs).map_err(Failed::Disk)?;
    let disk = Some(OpenDisk {
        writer,
        _lock: lock,
    });
    Ok(Opened {
        processes,
        disk,
        connections,
    })
}

/// A process that the cluster file does not name any more would forget what it promised if it came back later.
fn check_all_are_wanted(files: &Files, log: &Log, addresses: &[String]) -> Result<(), String> {
    let known = log
        .segments
        .last()
        .map_or(&[][..], |segment| &segment.header.processes);
    for address in known.iter().filter(|address| !addresses.contains(address)) {
        let name = snapshot_name(address);
        if files.read(&name).is_ok() {
            return Err(format!(
                "this node keeps the state of `{address}`, which the cluster file does not name any more; \
                 delete `{name}` if it will never come back"
            ));
        }
    }
    Ok(())
}

fn start(origin: &Origin) -> Result<Machine, Failed> {
    let machine = Machine::start(origin.mode, &origin.program, &origin.options);
    machine.map_err(|error| Failed::Setup(format!("{}: {error}", origin.options.own_address)))
}

fn hosted(machine: Machine) -> Result<Hosted, Failed> {
    Hosted::new(machine).map_err(|failure| Failed::Setup(failure.to_string()))
}
