//! The processes of one node, without the node: loaded from saved files or newly started, and written to a new directory.
//!
//! Their outputs go nowhere, as if the node had crashed before it sent them.

use super::error::{Error, ProcessError};
use crate::header::closed;
use crate::identity::{DiskState, Identity};
use crate::instance::Instance;
use crate::options::SavedOptions;
use crate::service::addresses::server_of;
use crate::service::module;
use crate::service::saved::Advance;
use crate::settings::Resident;
use crate::storage::aside::{self, Reason};
use crate::storage::change::{Change, Pace};
use crate::storage::directory::{self, Lock};
use crate::storage::files::Files;
use crate::storage::notes::{self, CLOCK, IDENTITY, OPTIONS};
use crate::storage::view::View;
use crate::storage::volume::Volume;
use crate::system::System;
use pasc_host::clock::Anchor;
use pasc_host::compact::{Origin, load_contents, load_from, reseed, snapshot_name};
use pasc_host::config::Durability;
use pasc_host::control::{Control, DataQuestion, Verdict, executed};
use pasc_host::disk::Disk;
use pasc_host::guard::{Damaged, twice};
use pasc_host::log::{Log, MARK, Unusable};
use pasc_host::machine::{End, Machine};
use pasc_vm::Value;
use pasc_vm::process::{Batch, Failure};
use pasc_vm::record::contents::Contents;
use pasc_vm::timer::start_input;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Which cluster a new directory belongs to.
#[derive(Clone, Copy)]
pub enum Lineage<'l> {
    /// To none yet, like an empty directory.
    New,
    /// To a new cluster that continues from the backup with this [id](Offline::id).
    Restored(&'l str),
    /// To the cluster that the state was loaded from.
    Same,
}

/// The processes that keep their state.
pub struct Offline {
    pub(super) system: Arc<dyn System>,
    pub(super) processes: Vec<Process>,
    pub(super) identity: Option<Identity>,
    /// The number of the last batch, if the processes were loaded.
    last_batch: Option<u64>,
    results: Batch,
    /// What the new files must hold; see [`Offline::expect`].
    expected: Option<Summary>,
    /// What the new directory gets as its note of options.
    pub options: Option<SavedOptions>,
}

/// Stands for all words of an [`Offline`]'s processes.
#[derive(PartialEq)]
pub struct Summary {
    last_batch: Option<u64>,
    /// For each process: its address, its digest, and the checksum that its snapshot ends with.
    processes: Vec<(String, u64, u32)>,
}

pub(super) struct Process {
    pub(super) origin: Origin,
    pub(super) hosted: Instance,
    /// The addresses of the connections that it believes to be open.
    connections: Vec<String>,
    /// Whether it has started with empty state.
    is_new: bool,
}

impl Process {
    pub(super) fn address(&self) -> String {
        self.origin.options.own_address.clone()
    }
}

/// The name of the node that saved these files. The first release with nodes did not record it.
pub fn saved_node(disk: &impl Disk) -> Result<Option<String>, Error> {
    Ok(read_identity(&View::open(disk)?)?.map(|identity| identity.node))
}

/// The identity in these files, if they have one that can be read.
pub fn saved_identity(disk: &impl Disk) -> Option<Identity> {
    read_identity(&View::open(disk).ok()?).ok()?
}

/// The [id](Offline::id) that these files would have once they are loaded.
pub fn saved_id(disk: &impl Disk) -> Result<String, Error> {
    Ok(id_of(Log::outline(&View::open(disk)?)?.last()))
}

fn id_of(batch: u64) -> String {
    format!("{batch:016x}")
}

/// Whether the node that saved these files knew of other nodes.
pub fn had_peers(disk: &impl Disk) -> Result<bool, Error> {
    Ok(read_identity(&View::open(disk)?)?.is_none_or(|identity| identity.knows_peers()))
}

/// The addresses of the processes whose state these files hold.
pub fn saved_processes(disk: &impl Disk) -> Result<Vec<String>, Error> {
    let log = View::open(disk).and_then(|disk| Log::outline(&disk))?;
    Ok(log
        .segments
        .last()
        .iter()
        .flat_map(|it| &it.header.processes)
        .filter(|it| !it.is_empty())
        .cloned()
        .collect())
}

/// The state of one of them, without its program.
pub fn saved_contents(disk: &impl Disk, address: &str) -> Result<Contents, Error> {
    let disk = &View::open(disk)?;
    disk.read(MARK)
        .map_err(|error| Unusable::Io(MARK.to_owned(), error))?;
    Ok(load_contents(disk, &Log::outline(disk)?, address)?)
}

pub(super) fn read_identity(disk: &impl Disk) -> Result<Option<Identity>, Error> {
    Ok(notes::read(disk, IDENTITY).map_err(|error| Unusable::Io(IDENTITY.to_owned(), error))?)
}

impl Offline {
    /// Without any process.
    pub fn empty(system: &Arc<dyn System>) -> Offline {
        Offline {
            system: system.clone(),
            processes: Vec::new(),
            identity: None,
            last_batch: None,
            results: Batch::default(),
            expected: None,
            options: None,
        }
    }

    /// Starts the processes with empty state.
    pub fn start(system: &Arc<dyn System>, residents: &[Resident]) -> Result<Offline, Error> {
        let mut offline = Offline::empty(system);
        for resident in residents
            .iter()
            .filter(|it| it.durability != Durability::None)
        {
            offline.start_process(&resident.origin)?;
        }
        Ok(offline)
    }

    pub(super) fn start_process(&mut self, origin: &Origin) -> Result<(), Error> {
        let address = &origin.options.own_address;
        let machine = Machine::start(origin.mode, &origin.program, &origin.options);
        self.add(
            origin.clone(),
            machine.map_err(|error| ProcessError::Start(error).of(address))?,
            Vec::new(),
        )?;
        if let Some(added) = self.processes.last_mut() {
            added.is_new = true;
        }
        if pasc_traces::jsonl::starts(&origin.program) {
            self.deliver(address, &start_input())?;
        }
        if let Some(input) = Control::of(&origin.program).wall_clock(address, 0) {
            self.deliver(address, &input)?;
        }
        Ok(())
    }

    /// Recovers processes from the files of `node`. Each takes over the state that was saved under the given address.
    pub fn load(
        system: &Arc<dyn System>,
        disk: &impl Disk,
        node: &str,
        heirs: &[(&str, Origin)],
    ) -> Result<Offline, Error> {
        let disk = &View::open(disk)?;
        let log = Log::outline(disk)?;
        // Without a manifest or the mark, nothing would show that the end of the log is missing.
        disk.read(MARK)
            .map_err(|error| Unusable::Io(MARK.to_owned(), error))?;
        let load = |(address, origin): &(&str, Origin)| load_from(disk, &log, address, origin);
        let machines = heirs.iter().map(|heir| load(heir).map(|loaded| loaded.0));
        let machines = machines.collect::<Result<_, _>>();
        let mut offline = Offline::of(system, &log, node, heirs, machines?)?;
        offline.identity = read_identity(disk)?;
        Ok(offline)
    }

    pub(super) fn of(
        system: &Arc<dyn System>,
        log: &Log,
        node: &str,
        heirs: &[(&str, Origin)],
        machines: Vec<Machine>,
    ) -> Result<Offline, Error> {
        let mut offline = Offline {
            last_batch: Some(log.last()),
            ..Offline::empty(system)
        };
        let open = log.connections();
        for ((address, origin), mut machine) in heirs.iter().zip(machines) {
            system.note_loaded(address, &mut machine);
            let own = open.iter().filter(|(owner, _)| owner == address);
            let connections = own.map(|(_, number)| system.connection_address(node, *number));
            offline.add(origin.clone(), machine, connections.collect())?;
        }
        Ok(offline)
    }

    pub(super) fn add(
        &mut self,
        origin: Origin,
        machine: Machine,
        connections: Vec<String>,
    ) -> Result<(), Error> {
        let hosted = Instance::new(machine, &origin);
        self.processes.push(Process {
            hosted: hosted
                .map_err(|error| ProcessError::Service(error).of(&origin.options.own_address))?,
            origin,
            connections,
            is_new: false,
        });
        Ok(())
    }

    /// Gives a process the state from a dump. `id` tells dumps apart.
    pub fn replace(&mut self, origin: Origin, mut machine: Machine, id: u64) -> Result<(), Error> {
        self.system.note_advance(Advance::Built, &mut machine);
        self.processes
            .retain(|it| it.address() != origin.options.own_address);
        self.last_batch = Some(id);
        self.add(origin, machine, Vec::new())
    }

    /// Tells loaded states apart. Batches are numbered from a random start, and each backup ends with a new one.
    pub fn id(&self) -> Option<String> {
        self.last_batch.map(id_of)
    }

    /// The machine of a process.
    pub(crate) fn machine(&mut self, address: &str) -> Option<&mut Machine> {
        let process = self.processes.iter_mut().find(|it| it.address() == address);
        process.map(|process| process.hosted.machine())
    }

    /// Runs a process on a frame, and returns its outputs.
    pub fn deliver(&mut self, address: &str, frame: &[u8]) -> Result<&[u8], Error> {
        let process = self.processes.iter_mut().find(|it| it.address() == address);
        let process = process.ok_or_else(|| ProcessError::Unknown.of(address))?;
        match process
            .hosted
            .handle(frame, self.system.wall_time(), &mut self.results)
        {
            End::Done | End::Unhandled => Ok(&self.results.frames),
            End::Refused(refusal) => Err(ProcessError::Refused(refusal).of(address)),
            End::Failed(error) => Err(ProcessError::Failed(error).of(address)),
            End::Stopped(why) => Err(ProcessError::Trapped(why).of(address)),
        }
    }

    fn controls(&self) -> Vec<(String, Control)> {
        let control = |it: &Process| (it.address(), Control::of(&it.origin.program));
        self.processes.iter().map(control).collect()
    }

    /// Asks the processes whether they hold all data of their cluster.
    pub fn is_replica(&mut self) -> Result<bool, Error> {
        let mut verdicts = Vec::new();
        for (address, control) in self.controls() {
            if let Some(input) = control.backup_wanted(&address, 0) {
                verdicts.extend(control.backup_verdict(self.deliver(&address, &input)?));
            }
        }
        Ok(Verdict::of_all(verdicts).is_replica)
    }

    /// Asks the processes that were loaded whether they have ever had data. One that has is enough. `None` if none of them says.
    pub fn has_had_data(&mut self) -> Result<Option<bool>, Error> {
        let loaded = self.processes.iter().filter(|process| !process.is_new);
        let questions = loaded.filter_map(|process| {
            let question = DataQuestion::of(&process.origin.program)?;
            Some((process.address(), question))
        });
        let mut answer = None;
        for (address, question) in Vec::from_iter(questions) {
            if let Some(input) = question.input(&address) {
                answer = answer.max(question.answer(self.deliver(&address, &input)?));
            }
        }
        Ok(answer)
    }

    /// Gives each process new random numbers, closes its connections, and sends it `Restored`.
    pub fn restore(&mut self, is_new_cluster: bool) -> Result<(), Error> {
        if is_new_cluster {
            self.align_logs()?;
        }
        for process in std::mem::take(&mut self.processes) {
            let (address, origin) = (process.address(), process.origin);
            let machine = reseed(process.hosted.into_machine(), &origin);
            let machine = machine.map_err(|error| ProcessError::Recover(error).of(&address))?;
            let closings = process
                .connections
                .iter()
                .filter_map(|from| closed(&origin.program, from, &address));
            let (closings, control) = (Vec::from_iter(closings), Control::of(&origin.program));
            self.add(origin, machine, Vec::new())?;
            for input in closings
                .into_iter()
                .chain(control.restored(&address, is_new_cluster))
            {
                self.deliver(&address, &input)?;
            }
        }
        Ok(())
    }

    /// Tells a program that divides its data among nodes not to wait for the shares of the others.
    pub fn announce_force(&mut self) -> Result<(), Error> {
        let notices = self.processes.iter().filter_map(|process| {
            let (address, program) = (process.address(), &process.origin.program);
            let message = pasc_host::control::find_message(program, "PascForced", &[]);
            Some((pasc_host::control::input(message, &address, &[])?, address))
        });
        for (input, address) in Vec::from_iter(notices) {
            self.deliver(&address, &input)?;
        }
        Ok(())
    }

    /// A replicated program can be ahead of its Paxos server, which may even be empty. The new log must continue after both.
    fn align_logs(&mut self) -> Result<(), Error> {
        let mut positions = Vec::new();
        for process in self
            .processes
            .iter_mut()
            .filter(|it| it.hosted.is_replica())
        {
            let address = process.address();
            if let Some(Value::Int(slot)) = process
                .hosted
                .machine()
                .variable(module::POSITION)
                .map_err(|it| ProcessError::Service(it.into()).of(&address))?
            {
                positions.push((server_of(&address), slot));
            }
        }
        for (address, slot) in positions {
            let server = self.processes.iter().find(|it| it.address() == address);
            if let Some(input) = server.and_then(|it| executed(&it.origin.program, &address, slot))
            {
                self.deliver(&address, &input)?;
            }
        }
        Ok(())
    }

    /// Sends `DataLost` to each process that declares it.
    pub(crate) fn announce_loss(&mut self) -> Result<(), Error> {
        for (address, control) in self.controls() {
            if let Some(input) = control.data_lost(&address, true) {
                self.deliver(&address, &input)?;
            }
        }
        Ok(())
    }

    pub fn summary(&mut self) -> Result<Summary, Error> {
        let summarise = |process: &mut Process| {
            let (address, machine) = (process.address(), process.hosted.machine());
            let trapped = |why: Failure| ProcessError::Trapped(why.to_string()).of(&address);
            let digest = machine.digest().map_err(trapped)?;
            let checksum = machine.snapshot_parts().map_err(trapped)?.2.checksum;
            Ok((address, digest, checksum))
        };
        let processes = self.processes.iter_mut().map(summarise);
        Ok(Summary {
            processes: processes.collect::<Result<_, Error>>()?,
            last_batch: self.last_batch,
        })
    }

    /// Checks that the processes equal those of an independent run. [`Offline::save`] then checks its files against that run too.
    pub fn expect(&mut self, other: Summary) -> Result<(), Error> {
        let is_same = self.summary()? == other;
        self.expected = Some(other);
        is_same.then_some(()).ok_or(Error::Differs)
    }

    /// Checks that [`Lineage::Same`] is possible.
    pub fn check_rejoin(&self, cluster: &str, node: &str) -> Result<(), Error> {
        self.identity_for(cluster, node, Lineage::Same).map(drop)
    }

    fn identity_for(&self, cluster: &str, node: &str, lineage: Lineage) -> Result<Identity, Error> {
        let random = self.system.random();
        match lineage {
            Lineage::New => Ok(Identity::new(
                cluster,
                node,
                DiskState::EmptyDirectory,
                random,
            )),
            Lineage::Restored(backup) => {
                let has_state = self.last_batch.is_some();
                Ok(Identity::restored(cluster, node, backup, has_state, random))
            }
            Lineage::Same => {
                let saved = self.identity.as_ref().filter(|it| it.cluster == cluster);
                saved
                    .and_then(|it| it.rejoining(node, random))
                    .ok_or_else(|| Error::NoIdentity(cluster.to_owned()))
            }
        }
    }

    /// Writes the data directory of a node. With `replaces`, any state that it holds is set aside, and this returns where.
    pub fn save(
        self,
        directory: &Path,
        cluster: &str,
        node: &str,
        lineage: Lineage,
        replaces: bool,
    ) -> Result<Option<PathBuf>, Error> {
        let (mut identity, files) = (
            self.identity_for(cluster, node, lineage)?,
            &Files::new(&self.system, directory),
        );
        files.create_directory()?;
        let mut lock = Lock::new(files)?;
        let is_taken = directory::has_state(files)?;
        if !is_taken {
            directory::blank_unused(files)?;
        } else if !replaces {
            return Err(Error::HasState);
        }
        lock.claim(files)?;
        // From here on, no node may start from the directory as if it were new. The mark of a restore already sees to that.
        if !is_taken && directory::unfinished_restore(files)?.is_none() {
            directory::finish(files)?;
        }
        let is_blank = directory::is_blank(files)?;
        let view = View::open_anyway(files)?;
        // The old identity may be damaged. The other nodes then still know this one by its old token.
        if let (Lineage::Restored(_), Ok(Some(old))) = (lineage, read_identity(&view)) {
            identity.replace(&old);
        }
        let reason = is_taken.then_some(Reason::Replaced);
        let aside = self.write(files, &view, &identity, reason)?;
        if aside.is_some() {
            remove_replaced_snapshots(files);
        }
        if is_blank {
            directory::finish(files).map_err(Error::Commit)?;
        }
        Ok(aside)
    }

    /// Begins a new history in a locked directory. Given a reason, it keeps the old files, and returns where.
    pub(super) fn write(
        mut self,
        files: &Files,
        view: &View<Files>,
        identity: &Identity,
        reason: Option<Reason>,
    ) -> Result<Option<PathBuf>, Error> {
        let mut change = Change::new(&Volume::open(files, view)?);
        for process in &mut self.processes {
            self.system.note_made(process.hosted.machine());
            change.put_machine(&process.address(), process.hosted.machine(), Pace::Sync)?;
        }
        change.put_note(IDENTITY, identity)?;
        change.put_note(CLOCK, &None::<Anchor>)?;
        if let Some(options) = &self.options {
            change.put_note(OPTIONS, options)?;
        }
        let addresses = || Vec::from_iter(self.processes.iter().map(Process::address));
        change.put_log(
            &Log::new(self.system.random()),
            addresses(),
            Vec::new(),
            None,
        )?;
        change.verify()?;
        for (address, _, checksum) in self.expected.iter().flat_map(|it| &it.processes) {
            if !addresses().contains(address) || change.state_checksum(address)? != *checksum {
                return Err(Error::Differs);
            }
        }
        let aside = reason
            .map(|reason| aside::keep(files, reason))
            .transpose()?;
        change.commit().map_err(Error::Commit)?;
        Ok(aside)
    }
}

/// Removes the snapshots of processes that only the replaced state had. They have been set aside with the rest of it.
///
/// Errors are ignored, because the restore is complete. If such a snapshot stays, the node refuses it when its process returns.
fn remove_replaced_snapshots(files: &Files) {
    let list_unused = || {
        let log = Log::outline(&View::open(files).ok()?).ok()?;
        let addresses = log.segments.last()?.header.processes.iter();
        let used = Vec::from_iter(addresses.map(|address| snapshot_name(address)));
        let mut names = directory::own_files(files).ok()?;
        names.retain(|name| name.starts_with("snapshot-") && !used.contains(name));
        Some(names)
    };
    let Ok([Some(unused), _]) = twice("the list of old snapshots", |_| {
        Ok::<_, Damaged>(list_unused())
    }) else {
        return;
    };
    for name in unused {
        let _ = files.remove(&name);
    }
}
