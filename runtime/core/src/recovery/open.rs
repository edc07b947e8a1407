//! Recovers the processes from the files of an earlier run, or starts new ones.
//!
//! Everything is read and checked before anything is written, so a directory that is refused stays as it was. A replica
//! is not refused: it keeps what it can, and gets the rest from its peers.

use super::heal::heal;
use crate::clock::Clock;
use crate::error::Failed;
use crate::identity::{Holdings, Identity};
use crate::journal::{Needs, OpenDisk};
use crate::logbook::Logbook;
use crate::settings::Resident;
use crate::settings::Settings;
use crate::storage::directory::{self, Lock};
use crate::storage::files::Files;
use crate::storage::notes::{self, CLOCK, IDENTITY};
use crate::storage::room::Room;
use crate::system::Level;
use pasc_host::clock::{Anchor, follows_wall};
use pasc_host::compact::{Lost, Origin, load, snapshot_name, write_snapshot};
use pasc_host::config::Durability;
use pasc_host::guard::checksum;
use pasc_host::log::{self, Log, MARK, SPARE, Unusable};
use pasc_host::machine::Machine;
use pasc_host::mark::{Cache, is_end_certain};
use pasc_host::process::Hosted;
use pasc_host::salvage::is_damage;
use pasc_host::store::{Run, Store};
use std::io;
use std::sync::Arc;

/// What a node begins with.
pub(crate) struct Opened {
    /// The processes, in the order of the residents.
    pub(crate) processes: Vec<Hosted>,
    /// The log, if any process keeps something.
    pub(crate) disk: Option<OpenDisk>,
    /// Connections of which processes do not know yet that they are closed: process and number.
    pub(crate) connections: Vec<(usize, u64)>,
    pub(crate) identity: Identity,
    pub(crate) clock: Clock,
    /// If not, the processes may have forgotten their last changes.
    pub(crate) is_end_certain: bool,
}

/// The node that is being opened.
pub(crate) struct Opener<'o> {
    pub(crate) settings: &'o Settings,
    pub(crate) files: Files,
    pub(crate) residents: &'o mut [Resident],
    pub(crate) logbook: &'o Logbook,
}

impl Opener<'_> {
    pub(crate) fn open(self) -> Result<Opened, Failed> {
        if !self.residents.iter().any(is_kept) {
            let processes = self
                .residents
                .iter()
                .map(|resident| hosted(start(&resident.origin)?, resident));
            return Ok(Opened {
                processes: processes.collect::<Result<_, _>>()?,
                disk: None,
                connections: Vec::new(),
                identity: self.new_identity(Holdings::NoDisk),
                clock: self.clock(None, &[]),
                is_end_certain: true,
            });
        }
        let opened = match self.recover() {
            // A bit may have flipped while the files were being read.
            Err(Failed::Lost(_, lost)) if is_damage(&lost) => self.recover(),
            opened => opened,
        };
        match opened {
            Err(Failed::Lost(_, lost)) if is_damage(&lost) && self.settings.heals => {
                let outcome = heal(&self);
                let outcome = outcome.map_err(|error| {
                    let text = format!("{lost}, and the files cannot be replaced: {error}");
                    self.lost(Unusable::Io(
                        ".".to_owned(),
                        io::Error::new(error.kind(), text),
                    ))
                })?;
                let text = format!("found damaged files: {lost}. {outcome}");
                self.logbook.write(Level::Error, &text);
                let mut opened = self.recover()?;
                opened
                    .disk
                    .iter_mut()
                    .for_each(|disk| disk.is_healed = true);
                Ok(opened)
            }
            Err(Failed::Lost(_, lost))
                if lost.is_final() && self.residents.iter().all(Resident::may_forget) =>
            {
                let aside = directory::move_aside(&self.files).map_err(Failed::Disk)?;
                let text = format!(
                    "{lost}. The files are now in {}, and the processes start with empty state",
                    aside.display()
                );
                self.logbook.write(Level::Warning, &text);
                for resident in self.residents.iter_mut() {
                    let options = &mut resident.origin.options;
                    options.incarnation += 1;
                    *options = options.clone().sealed();
                }
                self.recover()
            }
            opened => opened,
        }
    }

    /// Brings the processes back from their files, or starts those that have none.
    fn recover(&self) -> Result<Opened, Failed> {
        let failed = |error| self.lost(Unusable::Io(".".to_owned(), error));
        self.files.create_directory().map_err(failed)?;
        let mut lock = Lock::new(&self.files).map_err(failed)?;
        let room = Arc::new(Room::new(&self.files));
        let files = self.files.with_room(&room);
        let names = directory::own_files(&self.files).map_err(failed)?;
        let is_new = names.is_empty() || directory::is_blank(&self.files);
        if is_new {
            directory::blank(&self.files).map_err(failed)?;
        }
        let saved = self.read_identity(&files)?;
        let log = if is_new {
            Log::new(files.system().random())
        } else {
            self.read_log(&files)?
        };
        let mut processes = self.load(&files, &log)?;
        let cache = files
            .system()
            .boot()
            .and_then(|boot| Cache::new(checksum(&boot)));
        let is_end_certain = is_new || is_end_certain(&files, &log, cache);

        lock.claim(&self.files).map_err(failed)?;
        directory::remove_unfinished(&self.files).map_err(failed)?;
        for ((process, is_unsaved), resident) in processes.iter_mut().zip(&*self.residents) {
            if *is_unsaved {
                write_snapshot(&files, &resident.address(), process.machine())
                    .map_err(|lost| self.lost(lost))?;
            }
        }
        let processes: Vec<Hosted> = processes.into_iter().map(|(process, _)| process).collect();
        let identity = saved
            .map_or_else(|| self.create_identity(&files, is_new), Ok)
            .map_err(failed)?;
        // Without an anchor, time continues from the wall clock or from the last saved input.
        let mut clock = self.clock(notes::read(&files, CLOCK).ok().flatten(), &processes);
        let anchor = clock
            .anchor()
            .map_err(|damaged| Failed::Disk(damaged.into()))?;
        notes::write(&files, CLOCK, &anchor).map_err(failed)?;
        let run = Run {
            cache,
            is_end_certain,
        };
        let store = self.continue_log(&files, &log, run)?;
        match is_new {
            true => directory::finish(&self.files).map_err(failed)?,
            false => self.logbook.write(
                Level::Info,
                &format!("recovered from {}", self.settings.directory.display()),
            ),
        }
        let connections = store.connections();
        let disk = Some(
            self.start_jobs(room, store, &log, lock)
                .map_err(Failed::Disk)?,
        );
        Ok(Opened {
            processes,
            disk,
            connections,
            identity,
            clock,
            is_end_certain,
        })
    }

    fn read_identity(&self, files: &Files) -> Result<Option<Identity>, Failed> {
        let saved = notes::read::<Identity>(files, IDENTITY).map_err(|error| {
            let file = IDENTITY.to_owned();
            self.lost(match error.kind() {
                io::ErrorKind::InvalidData => Unusable::Damaged { file, offset: 0 },
                _ => Unusable::Io(file, error),
            })
        })?;
        match &saved {
            Some(Identity { cluster, node, .. })
                if *node != self.settings.node
                    || *cluster != self.settings.cluster
                        && !cluster.is_empty()
                        && !self.settings.cluster.is_empty() =>
            {
                Err(Failed::Setup(format!(
                    "{} belongs to node `{node}` of the cluster `{cluster}`, but this is node `{}` of `{}`. \
                     Nothing was changed. Check `--name` and `nodes.directory`, and which disk is mounted there. \
                     If you renamed the node or the cluster on purpose, stop all nodes and rename the file `{IDENTITY}` on each",
                    self.settings.directory.display(),
                    self.settings.node,
                    self.settings.cluster
                )))
            }
            _ => Ok(saved),
        }
    }

    pub(super) fn new_identity(&self, holdings: Holdings) -> Identity {
        let Settings { cluster, node, .. } = self.settings;
        Identity::new(cluster, node, holdings, self.files.system().random())
    }

    fn create_identity(&self, files: &Files, is_new: bool) -> io::Result<Identity> {
        let holdings = if is_new {
            Holdings::EmptyDirectory
        } else {
            Holdings::Data
        };
        let identity = self.new_identity(holdings);
        notes::write(files, IDENTITY, &identity).map(|()| identity)
    }

    fn read_log(&self, files: &Files) -> Result<Log, Failed> {
        let log = Log::read(files).map_err(|unusable| self.lost(unusable))?;
        let Some(newest) = log.segments.last() else {
            return Err(self.lost(Unusable::Missing("log-*".to_owned())));
        };
        // Without the mark, nothing would show that the newest file of the log is missing too.
        if !files.has(MARK) {
            return Err(self.lost(Unusable::Missing(MARK.to_owned())));
        }
        // A process that is left out would forget what it promised if it came back later.
        let wanted = self.addresses();
        for address in newest
            .header
            .processes
            .iter()
            .filter(|address| !wanted.contains(address))
        {
            let name = snapshot_name(address);
            if files.has(&name) {
                return Err(Failed::Setup(format!(
                    "{} holds the state of `{address}`, which the cluster file does not keep on this node. \
                     Nothing was changed. Check `--name` and `nodes.directory`. \
                     If `{address}` will never come back, move `{name}` out of that directory",
                    self.settings.directory.display()
                )));
            }
        }
        Ok(log)
    }

    /// Returns each process, and whether it needs a new snapshot.
    fn load(&self, files: &Files, log: &Log) -> Result<Vec<(Hosted, bool)>, Failed> {
        let mut processes = Vec::new();
        for resident in self.residents.iter() {
            let (mut machine, is_unsaved) =
                match is_kept(resident) && log.knows(&resident.address()) {
                    true => load(files, log, &resident.origin).map_err(|lost| self.lost(lost))?,
                    false => (start(&resident.origin)?, is_kept(resident)),
                };
            match is_kept(resident) && !is_unsaved {
                true => files
                    .system()
                    .note_loaded(&resident.address(), &mut machine),
                false => files.system().note_made(&mut machine),
            }
            processes.push((hosted(machine, resident)?, is_unsaved));
        }
        // Log format 1 has no epochs. But if nothing was ever compacted, its first file must be there.
        if let Some(oldest) = log.segments.first().map(|segment| &segment.header)
            && oldest.version == 1
            && oldest.file > 1
            && !files.has(SPARE)
            && processes
                .iter()
                .all(|(process, _)| process.last_input().0 == 0)
        {
            return Err(self.lost(Unusable::Missing(log::name(oldest.file - 1))));
        }
        Ok(processes)
    }

    fn clock(&self, anchor: Option<Anchor>, processes: &[Hosted]) -> Clock {
        let saved = processes.iter().map(|process| process.last_input().1).max();
        let mut programs = self
            .residents
            .iter()
            .map(|resident| &resident.origin.program);
        Clock::new(
            self.files.system(),
            anchor.as_ref(),
            saved.unwrap_or(0),
            programs.any(follows_wall),
        )
    }

    fn continue_log(&self, files: &Files, log: &Log, run: Run) -> Result<Store<Files>, Failed> {
        let addresses = self.addresses();
        let known = log
            .connections()
            .into_iter()
            .filter_map(|(address, connection)| {
                Some((addresses.iter().position(|own| own == address)?, connection))
            });
        let connections = known.collect();
        Store::begin_run(files.clone(), log, addresses, connections, Some(run))
            .map_err(|unusable| self.lost(unusable))
    }

    fn start_jobs(
        &self,
        room: Arc<Room>,
        store: Store<Files>,
        log: &Log,
        lock: Lock,
    ) -> io::Result<OpenDisk> {
        let kept = self.residents.iter().filter(|resident| is_kept(resident));
        let needs = Needs {
            files: self.files.clone(),
            room,
            origins: kept.map(|resident| resident.origin.clone()).collect(),
            log_bytes: self.settings.log_bytes,
            logbook: self.logbook.clone(),
        };
        OpenDisk::start(store, log, needs, lock)
    }

    /// The names of the processes in the log. Those that keep nothing have none.
    fn addresses(&self) -> Vec<String> {
        let name = |resident: &Resident| match is_kept(resident) {
            true => resident.address(),
            false => String::new(),
        };
        self.residents.iter().map(name).collect()
    }

    fn lost(&self, lost: impl Into<Lost>) -> Failed {
        Failed::Lost(self.settings.directory.to_owned(), lost.into())
    }
}

fn is_kept(resident: &Resident) -> bool {
    resident.durability != Durability::None
}

fn start(origin: &Origin) -> Result<Machine, Failed> {
    let machine = Machine::start(origin.mode, &origin.program, &origin.options);
    machine.map_err(|error| Failed::Setup(format!("{}: {error}", origin.options.own_address)))
}

fn hosted(machine: Machine, resident: &Resident) -> Result<Hosted, Failed> {
    Hosted::of(machine, &resident.origin).map_err(Failed::Setup)
}
