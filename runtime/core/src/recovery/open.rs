//! Recovers the processes from the files of an earlier run, or starts new ones.
//!
//! Everything is read and checked before anything is written, so a directory that is refused stays as it was. All that a start
//! writes, converted states included, is one change.

use super::heal::{Peers, may_start_empty, start_after};
use crate::error::{Failed, into_io};
use crate::identity::{DiskState, Identity};
use crate::instance::Instance;
use crate::journal::{Needs, OpenDisk};
use crate::logbook::Logbook;
use crate::processes::saved_bytes;
use crate::service::Error;
use crate::settings::Resident;
use crate::settings::Settings;
use crate::storage::aside::{self, Reason};
use crate::storage::change::{Change, Pace};
use crate::storage::directory::{self, Lock};
use crate::storage::files::Files;
use crate::storage::notes::{self, CLOCK, IDENTITY};
use crate::storage::view::View;
use crate::storage::volume::Volume;
use crate::system::Level;
use crate::time::Clock;
use pasc_host::clock::{Anchor, follows_wall};
use pasc_host::compact::{Lost, Origin, check_snapshot, load, snapshot_name};
use pasc_host::config::Durability;
use pasc_host::guard::{Damaged, Guarded, both, stable_checksum};
use pasc_host::log::{self, Log, MARK, SPARE, Unusable};
use pasc_host::machine::Machine;
use pasc_host::mark::{Cache, is_end_certain};
use pasc_host::salvage::is_damage;
use pasc_host::store::{Run, Store};
use std::hint::black_box;
use std::io;
use std::sync::Arc;

/// Stands for the directory itself, in place of the name of a file.
pub(super) const DIRECTORY: &str = ".";

/// How far two computations of the time at a start may differ, in microseconds. The thread may be paused in one of them.
const MAX_CLOCK_DIFFERENCE: u64 = 10_000_000;

/// What a node begins with.
pub(crate) struct Opened {
    /// The processes, in the order of the residents.
    pub(crate) processes: Vec<Instance>,
    /// The log, if any process keeps something.
    pub(crate) disk: Option<OpenDisk>,
    /// Connections of which processes do not know yet that they are closed: process and number.
    pub(crate) connections: Vec<(usize, u64)>,
    pub(crate) identity: Guarded<Identity>,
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
    pub(crate) ask_peers: &'o dyn Fn() -> Peers,
    /// Fails if the settings or these residents have been damaged in memory.
    pub(crate) check_settings: &'o dyn Fn(&[Resident]) -> Result<(), Failed>,
}

/// What has been read from a directory.
pub(super) struct Loaded {
    pub(super) view: View<Files>,
    log: Log,
    identity: Option<Identity>,
    /// Each with whether it needs a new snapshot.
    processes: Vec<(Instance, bool)>,
    is_new: bool,
    /// The processes that start empty because their snapshots are damaged.
    pub(super) emptied: Vec<String>,
}

impl Opener<'_> {
    pub(crate) fn open(mut self) -> Result<Opened, Failed> {
        if !self.residents.iter().any(is_kept) {
            let processes = self
                .residents
                .iter()
                .map(|resident| hosted(start(&resident.origin)?, resident));
            return Ok(Opened {
                processes: processes.collect::<Result<_, _>>()?,
                disk: None,
                connections: Vec::new(),
                identity: guarded(self.new_identity(DiskState::NoDisk)),
                clock: self.clock(None, &mut [])?,
                is_end_certain: true,
            });
        }
        let lock = self.retrying(|| self.lock())?;
        let loaded = self.load_or_heal();
        // A damaged setting can make intact files look wrong, and must not decide what is written.
        (self.check_settings)(self.residents)?;
        if self.files.path() != black_box(self.settings).directory {
            return Err(Failed::Disk(
                Damaged("the path of the data directory").into(),
            ));
        }
        let (mut loaded, is_healed) = loaded?;
        if self.settings.is_embedded {
            check_stored_messages(&mut loaded)?;
        }
        let mut opened = self.begin(loaded, lock)?;
        opened
            .disk
            .iter_mut()
            .for_each(|disk| disk.is_healed = is_healed);
        Ok(opened)
    }

    fn lock(&self) -> Result<Lock, Failed> {
        let (files, failed) = (&self.files, |error| self.failed(error));
        files.create_directory().map_err(failed)?;
        let lock = Lock::new(files).map_err(failed)?;
        match directory::unfinished_restore(files).map_err(failed)? {
            Some(why) => Err(Failed::Setup(why)),
            None => Ok(lock),
        }
    }

    /// Brings the processes back from their files, or starts those that have none. With `empties`, an `early` process whose
    /// snapshot is damaged starts too.
    pub(super) fn load(&self, empties: bool) -> Result<Loaded, Failed> {
        let (files, failed) = (&self.files, |error| self.failed(error));
        let is_new = directory::own_files(files).map_err(failed)?.is_empty()
            || directory::is_blank(files).map_err(failed)?;
        if is_new {
            directory::blank_unused(files).map_err(failed)?;
        }
        let view = View::open(files).map_err(|unusable| self.lost(unusable))?;
        let mut loaded = Loaded {
            identity: self.read_identity(&view)?,
            log: if is_new {
                Log::new(files.system().random())
            } else {
                self.read_log(&view)?
            },
            view,
            processes: Vec::new(),
            is_new,
            emptied: Vec::new(),
        };
        for resident in self.residents.iter() {
            self.load_process(resident, empties, &mut loaded)?;
        }
        self.check_epochs(&mut loaded)?;
        // Log format 1 has no epochs. But if nothing was ever compacted, its first file must be there.
        if let Some(oldest) = loaded.log.segments.first().map(|segment| &segment.header)
            && oldest.version == 1
            && oldest.file > 1
            && !self.has(&loaded.view, SPARE)?
            && loaded
                .processes
                .iter()
                .all(|(process, _)| process.last_input().0 == 0)
        {
            return Err(self.lost(Unusable::Missing(log::name(oldest.file - 1))));
        }
        Ok(loaded)
    }

    /// Checks that each process has come as far as the log says. A fault could have skipped its records, or started it empty.
    fn check_epochs(&self, loaded: &mut Loaded) -> Result<(), Failed> {
        let reached = loaded.log.epochs(&self.addresses(), loaded.log.last());
        let mut processes = loaded.processes.iter_mut();
        for (resident, epoch) in self.residents.iter().zip(reached) {
            let own = processes.next().map(|it| it.0.machine().epoch());
            if own.is_none_or(|own| is_kept(resident) && own < epoch) {
                return Err(self.lost(Unusable::Memory(snapshot_name(&resident.address()))));
            }
        }
        Ok(())
    }

    fn load_process(
        &self,
        resident: &Resident,
        empties: bool,
        loaded: &mut Loaded,
    ) -> Result<(), Failed> {
        let (address, Loaded { view, log, .. }) = (resident.address(), &*loaded);
        let (mut machine, is_unsaved) = if !is_kept(resident) {
            (start(&resident.origin)?, false)
        } else if !log.knows(&address) {
            (self.load_newcomer(resident, view, log)?, true)
        } else if empties
            && may_start_empty(resident)
            && check_snapshot(view, &address).is_err_and(|lost| is_damage(&lost))
        {
            let machine = start_after(log, &resident.origin)?;
            loaded.emptied.push(address.clone());
            (machine, true)
        } else {
            load(view, log, &resident.origin).map_err(|lost| self.lost(lost))?
        };
        match is_kept(resident) && !is_unsaved {
            true => self.files.system().note_loaded(&address, &mut machine),
            false => self.files.system().note_made(&mut machine),
        }
        loaded
            .processes
            .push((hosted(machine, resident)?, is_unsaved));
        Ok(())
    }

    /// Loads or starts a process that the previous run did not keep. An earlier run may have kept it, until the operator moved its
    /// snapshot away. If that snapshot is back, the process continues from it.
    fn load_newcomer(
        &self,
        resident: &Resident,
        view: &View<Files>,
        log: &Log,
    ) -> Result<Machine, Failed> {
        let (address, origin) = (resident.address(), &resident.origin);
        let (name, mut earlier) = (snapshot_name(&address), log.clone());
        while !earlier.knows(&address) && earlier.segments.pop().is_some() {}
        match (earlier.knows(&address), self.has(view, &name)?) {
            (true, true) => load(view, &earlier, origin)
                .map(|(machine, _)| machine)
                .map_err(|lost| self.lost(lost)),
            // Its old records must not be replayed into its new state.
            (true, false) => start_after(&earlier, origin),
            (false, true) => Err(Failed::Setup(format!(
                "{} holds `{name}`, but the log has none of the changes that `{address}` made after that snapshot. \
                 Nothing was changed. If you need the data of `{address}`, restore a backup. \
                 To start `{address}` empty, move `{name}` out of that directory",
                self.settings.directory.display()
            ))),
            (false, false) => start(origin),
        }
    }

    /// Begins a new file of the log, and starts the jobs that write to the directory.
    fn begin(&self, mut loaded: Loaded, mut lock: Lock) -> Result<Opened, Failed> {
        let failed = |error| self.failed(error);
        let cache = self
            .files
            .system()
            .boot()
            .and_then(|boot| Cache::new(stable_checksum(&boot)));
        let is_end_certain = loaded.is_new || is_end_certain(&loaded.view, &loaded.log, cache);
        let holdings = if loaded.is_new {
            DiskState::EmptyDirectory
        } else {
            DiskState::Data
        };
        let saved = loaded.identity.clone();
        let identity = guarded(saved.unwrap_or_else(|| self.new_identity(holdings)));
        // Without an anchor, time continues from the wall clock or from the last saved input.
        let resume = |loaded: &mut Loaded| {
            let anchor = notes::read(&loaded.view, CLOCK).ok().flatten();
            self.clock(anchor, &mut loaded.processes)
        };
        let [clock, again] = both(|_| resume(&mut loaded));
        let (mut clock, again) = (clock?, again?);
        // Time never goes back, so a flipped bit here would stay in every state.
        if clock.now().abs_diff(again.now()) > MAX_CLOCK_DIFFERENCE {
            return Err(Failed::Disk(Damaged("the clock").into()));
        }

        lock.claim(&self.files).map_err(failed)?;
        let volume = Volume::open(&self.files, &loaded.view).map_err(failed)?;
        let store = self
            .save(
                &volume,
                &mut loaded,
                &identity,
                &mut clock,
                Run {
                    cache,
                    is_end_certain,
                },
            )
            .map_err(failed)?;
        match loaded.is_new {
            // The names of new directories are synced a second time, in case a fault has skipped the first.
            true => (self
                .files
                .sync_ancestors()
                .and_then(|()| directory::finish(&self.files)))
            .map_err(failed)?,
            false => self.logbook.write(
                Level::Info,
                &format!("recovered from {}", self.settings.directory.display()),
            ),
        }
        let mut processes =
            Vec::from_iter(loaded.processes.into_iter().map(|(process, _)| process));
        let (connections, state_bytes) = (
            store.connections(),
            processes.iter_mut().map(saved_bytes).sum(),
        );
        let disk = OpenDisk::start(store, &loaded.log, state_bytes, self.needs(volume), lock)
            .map_err(Failed::Disk)?;
        Ok(Opened {
            processes,
            disk: Some(disk),
            connections,
            identity,
            clock,
            is_end_certain,
        })
    }

    fn save(
        &self,
        volume: &Arc<Volume>,
        loaded: &mut Loaded,
        identity: &Guarded<Identity>,
        clock: &mut Clock,
        run: Run,
    ) -> io::Result<Store<Files>> {
        let (mut change, addresses) = (Change::new(volume), self.addresses());
        for ((process, _), address) in loaded
            .processes
            .iter_mut()
            .zip(&addresses)
            .filter(|((_, is_unsaved), _)| *is_unsaved)
        {
            change.put_machine(address, process.machine(), Pace::Sync)?;
        }
        if !notes::has_copies(&self.files, IDENTITY, identity.get()?) {
            // The damage may be in memory, and must then not replace intact files.
            if loaded.identity.is_some() {
                notes::confirm(&self.files, IDENTITY, identity.get()?)?;
            }
            change.put_note(IDENTITY, identity.get()?)?;
        }
        change.put_note(CLOCK, &clock.anchor()?)?;
        let numbered = |(address, connection)| {
            Some((addresses.iter().position(|own| own == address)?, connection))
        };
        let connections = loaded
            .log
            .connections()
            .into_iter()
            .filter_map(numbered)
            .collect();
        let beginning = change.put_log(&loaded.log, addresses, connections, Some(run))?;
        self.confirm_log(volume, loaded)?;
        if !loaded.emptied.is_empty() {
            let aside = aside::keep(&self.files, Reason::Damaged)?;
            self.logbook.write(
                Level::Warning,
                &format!("the damaged files are now in {}", aside.display()),
            );
        }
        change.commit()?;
        beginning.open(volume.files.clone()).map_err(into_io)
    }

    /// Reads the log again before a new file continues it. A fault in the first reading could have cut it short for good.
    fn confirm_log(&self, volume: &Volume, loaded: &mut Loaded) -> io::Result<()> {
        let (again, addresses) = (
            Log::outline(&volume.view()?).map_err(into_io)?,
            self.addresses(),
        );
        let extent = |log: &Log| {
            let ends = log.segments.last().map(|_| (log.newest(), log.last()));
            (ends, log.length(), log.epochs(&addresses, log.last()))
        };
        match extent(&again) == extent(black_box(&loaded.log)) && self.check_epochs(loaded).is_ok()
        {
            true => Ok(()),
            false => Err(Damaged("the outline of the log").into()),
        }
    }

    fn has(&self, view: &View<Files>, name: &str) -> Result<bool, Failed> {
        view.has(name).map_err(|unusable| self.lost(unusable))
    }

    fn read_identity(&self, files: &View<Files>) -> Result<Option<Identity>, Failed> {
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
                // Only the copy is left, so the operator has followed the advice below.
                if !self.has(files, IDENTITY)? {
                    return Ok(None);
                }
                Err(Failed::Setup(format!(
                    "{} belongs to node `{node}` of the cluster `{cluster}`, but this is node `{}` of `{}`. \
                     Nothing was changed. Check the node's name or id, its data directory, and which disk is mounted there. \
                     If you renamed the node or the cluster on purpose, stop all nodes and rename the file `{IDENTITY}` on each",
                    self.settings.directory.display(),
                    self.settings.node,
                    self.settings.cluster
                )))
            }
            _ => Ok(saved),
        }
    }

    pub(super) fn new_identity(&self, holdings: DiskState) -> Identity {
        let Settings { cluster, node, .. } = self.settings;
        Identity::new(cluster, node, holdings, self.files.system().random())
    }

    fn read_log(&self, files: &View<Files>) -> Result<Log, Failed> {
        let log = Log::outline(files).map_err(|unusable| self.lost(unusable))?;
        let Some(newest) = log.segments.last() else {
            return Err(self.lost(Unusable::Missing("log-*".to_owned())));
        };
        // Without a manifest or the mark, nothing would show that the newest file of the log is missing too.
        if !self.has(files, MARK)? {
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
            if self.has(files, &name)? {
                return Err(Failed::Setup(format!(
                    "{} holds the state of `{address}`, which the cluster file does not keep on this node. \
                     Nothing was changed. Check the node's name or id, and its data directory. \
                     If `{address}` will never come back, move `{name}` out of that directory. \
                     That gives up its data, because the file lacks the latest changes, so take a backup first",
                    self.settings.directory.display()
                )));
            }
        }
        Ok(log)
    }

    fn clock(
        &self,
        anchor: Option<Anchor>,
        processes: &mut [(Instance, bool)],
    ) -> Result<Clock, Failed> {
        let mut saved = 0;
        for (process, _) in processes {
            let time = process.saved_time();
            saved = saved.max(time.map_err(|damaged| Failed::Disk(damaged.into()))?);
        }
        let mut programs = self
            .residents
            .iter()
            .map(|resident| &resident.origin.program);
        Ok(Clock::new(
            self.files.system(),
            anchor.as_ref(),
            saved,
            programs.any(follows_wall),
        ))
    }

    fn needs(&self, volume: Arc<Volume>) -> Needs {
        let kept = self.residents.iter().filter(|resident| is_kept(resident));
        Needs {
            volume,
            origins: kept.map(|resident| resident.origin.clone()).collect(),
            log_bytes: self.settings.log_bytes,
            logbook: self.logbook.clone(),
        }
    }

    /// The names of the processes in the log. Those that keep nothing have none.
    fn addresses(&self) -> Vec<String> {
        let name = |resident: &Resident| match is_kept(resident) {
            true => resident.address(),
            false => String::new(),
        };
        self.residents.iter().map(name).collect()
    }

    /// For errors that no single file is to blame for.
    pub(super) fn failed(&self, error: io::Error) -> Failed {
        self.lost(Unusable::Io(DIRECTORY.to_owned(), error))
    }

    pub(super) fn lost(&self, lost: impl Into<Lost>) -> Failed {
        Failed::Lost(self.settings.directory.to_owned(), lost.into())
    }
}

/// Refuses an embedded program that cannot take the messages which an earlier version has left.
fn check_stored_messages(loaded: &mut Loaded) -> Result<(), Failed> {
    let [(program, _), (mail, _)] = &mut loaded.processes[..] else {
        return Err(Failed::Disk(Damaged("the number of processes").into()));
    };
    // A service's errors give advice for the command line.
    let problem = match crate::service::mail::takeover(mail.machine(), program.machine().program())
    {
        Ok(_) => return Ok(()),
        Err(Error::MailboxInUse { owner }) => {
            format!("the mailbox of `{owner}` has letters, but would no longer be reliable")
        }
        Err(Error::MessageWaiting { message, obstacle }) => {
            format!("a message `{message}` to `self` is waiting, but {obstacle}")
        }
        Err(error @ Error::LetterWaiting { .. }) => error.to_string(),
        Err(error) => return Err(Failed::Setup(error.to_string())),
    };
    Err(Failed::Setup(format!(
        "{problem}. Nothing was changed. Run the earlier program until nothing is waiting, or accept the loss with `Program::force_rollback`"
    )))
}

pub(super) fn is_kept(resident: &Resident) -> bool {
    resident.durability != Durability::None
}

pub(super) fn start(origin: &Origin) -> Result<Machine, Failed> {
    let machine = Machine::start(origin.mode, &origin.program, &origin.options);
    machine.map_err(|error| Failed::Setup(format!("{}: {error}", origin.options.own_address)))
}

fn guarded(identity: Identity) -> Guarded<Identity> {
    Guarded::new("the identity of the cluster", identity)
}

fn hosted(machine: Machine, resident: &Resident) -> Result<Instance, Failed> {
    Instance::new(machine, &resident.origin).map_err(|error| Failed::Setup(error.to_string()))
}
