//! The processes of one node, without the node: loaded from saved files or newly started, and written to a new directory.
//!
//! Their outputs go nowhere, as if the node had crashed before it sent them.

use crate::header::closed;
use crate::identity::{Holdings, Identity};
use crate::settings::Resident;
use crate::storage::create::create_state;
use crate::storage::files::Files;
use crate::storage::notes::{self, IDENTITY};
use crate::system::System;
use pasc_host::compact::{Origin, load_from, reseed};
use pasc_host::config::Durability;
use pasc_host::control::{Control, Verdict};
use pasc_host::disk::Disk;
use pasc_host::log::{Log, MARK};
use pasc_host::machine::{End, Machine};
use pasc_host::process::Hosted;
use pasc_host::salvage::{Salvage, is_damage};
use pasc_vm::process::Batch;
use pasc_vm::timer::start_input;
use std::fmt::Display;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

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

/// The processes that keep their state. Errors are sentences.
pub struct Offline {
    system: Arc<dyn System>,
    processes: Vec<Process>,
    identity: Option<Identity>,
    /// The number of the last batch, if the processes were loaded.
    last_batch: Option<u64>,
    results: Batch,
}

struct Process {
    origin: Origin,
    hosted: Hosted,
    /// The addresses of the connections that it believes to be open.
    connections: Vec<String>,
}

impl Process {
    fn address(&self) -> String {
        self.origin.options.own_address.clone()
    }
}

/// The name of the node that saved these files. The first release with nodes did not record it.
pub fn saved_node(disk: &impl Disk) -> io::Result<Option<String>> {
    Ok(read_identity(disk)?.map(|identity| identity.node))
}

fn read_identity(disk: &impl Disk) -> io::Result<Option<Identity>> {
    notes::read(disk, IDENTITY).map_err(|error| about(IDENTITY, error))
}

fn about(name: &str, problem: impl Display) -> io::Error {
    io::Error::other(format!("`{name}`: {problem}"))
}

/// Formats microseconds since 1970. The formatter ends with the year 9999.
fn date(time: u64) -> String {
    let time = UNIX_EPOCH + Duration::from_micros(time.min(253_402_300_799_000_000));
    humantime::format_rfc3339_millis(time).to_string()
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
        }
    }

    /// Starts the processes with empty state.
    pub fn start(system: &Arc<dyn System>, residents: &[Resident]) -> io::Result<Offline> {
        let mut offline = Offline::empty(system);
        for resident in residents
            .iter()
            .filter(|it| it.durability != Durability::None)
        {
            let (origin, address) = (&resident.origin, resident.address());
            let machine = Machine::start(origin.mode, &origin.program, &origin.options);
            let machine = machine.map_err(|error| about(&address, error))?;
            offline.add(origin.clone(), machine, Vec::new())?;
            if pasc_traces::jsonl::starts(&origin.program) {
                offline.deliver(&address, &start_input())?;
            }
            if let Some(input) = Control::of(&origin.program).wall_clock(&address, 0) {
                offline.deliver(&address, &input)?;
            }
        }
        Ok(offline)
    }

    /// Recovers processes from the files of `node`. Each takes over the state that was saved under the given address.
    pub fn load(
        system: &Arc<dyn System>,
        disk: &impl Disk,
        node: &str,
        heirs: &[(&str, Origin)],
    ) -> io::Result<Offline> {
        let log = Log::read(disk).map_err(io::Error::other)?;
        // Without the mark, nothing would show that the end of the log is missing.
        disk.read(MARK).map_err(|error| about(MARK, error))?;
        let load = |(address, origin): &(&str, Origin)| load_from(disk, &log, address, origin);
        let machines = heirs.iter().map(|heir| load(heir).map(|loaded| loaded.0));
        let machines = machines.collect::<Result<_, _>>();
        let mut offline = Offline::of(
            system,
            &log,
            node,
            heirs,
            machines.map_err(io::Error::other)?,
        )?;
        offline.identity = read_identity(disk)?;
        Ok(offline)
    }

    /// Like [`Offline::load`], but stops at the first damage. Also returns sentences that say what is lost. If nothing is left,
    /// the error has the kind `InvalidData`.
    pub fn salvage(
        system: &Arc<dyn System>,
        disk: &impl Disk,
        node: &str,
        heirs: &[(&str, Origin)],
    ) -> io::Result<(Offline, String)> {
        let mut salvage = Salvage::read(disk).map_err(io::Error::other)?;
        let machines = salvage.load(disk, heirs).map_err(|lost| {
            let text =
                format!("{lost}. The log is of no use without it, so nothing can be salvaged");
            match is_damage(&lost) {
                true => io::Error::new(io::ErrorKind::InvalidData, text),
                false => io::Error::other(lost),
            }
        })?;
        let mut offline = Offline::of(system, &salvage.log, node, heirs, machines)?;
        offline.identity = read_identity(disk).ok().flatten();
        let times = offline.processes.iter().map(|it| it.hosted.last_input().1);
        let end = match times.max().unwrap_or(0) {
            0 => "the first start".to_owned(),
            time => date(time),
        };
        let loss = match salvage.lost_batches() {
            Some(0) => format!("The state is as of {end}, and no later write is known."),
            Some(1) => {
                format!("The state is as of {end}; at least 1 later batch of writes is lost.")
            }
            Some(count) => format!(
                "The state is as of {end}; at least {count} later batches of writes are lost."
            ),
            None => format!("The state is as of {end}; all later writes are lost."),
        };
        Ok((offline, loss))
    }

    fn of(
        system: &Arc<dyn System>,
        log: &Log,
        node: &str,
        heirs: &[(&str, Origin)],
        machines: Vec<Machine>,
    ) -> io::Result<Offline> {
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

    fn add(
        &mut self,
        origin: Origin,
        machine: Machine,
        connections: Vec<String>,
    ) -> io::Result<()> {
        let hosted = Hosted::of(machine, &origin);
        self.processes.push(Process {
            hosted: hosted.map_err(|error| about(&origin.options.own_address, error))?,
            origin,
            connections,
        });
        Ok(())
    }

    /// Tells loaded states apart. Batches are numbered from a random start, and each backup ends with a new one.
    pub fn id(&self) -> Option<String> {
        self.last_batch.map(|batch| format!("{batch:016x}"))
    }

    /// The identity of the cluster that the state was loaded from, as `pasc status` shows it.
    pub fn cluster_identity(&self) -> Option<&str> {
        self.identity.as_ref()?.id()
    }

    /// The machine of a process.
    pub fn machine(&mut self, address: &str) -> Option<&mut Machine> {
        let process = self.processes.iter_mut().find(|it| it.address() == address);
        process.map(|process| process.hosted.machine())
    }

    /// Runs a process on a frame, and returns its outputs.
    pub fn deliver(&mut self, address: &str, frame: &[u8]) -> io::Result<&[u8]> {
        let process = self.processes.iter_mut().find(|it| it.address() == address);
        let process = process.ok_or_else(|| about(address, "there is no such process"))?;
        match process
            .hosted
            .handle(frame, self.system.wall_time(), &mut self.results)
        {
            End::Done | End::Unhandled => Ok(&self.results.frames),
            End::Refused(refusal) => Err(about(address, refusal)),
            End::Failed(error) => Err(about(address, error)),
            End::Stopped(why) => Err(about(address, why)),
        }
    }

    fn controls(&self) -> Vec<(String, Control)> {
        let control = |it: &Process| (it.address(), Control::of(&it.origin.program));
        self.processes.iter().map(control).collect()
    }

    /// Asks the processes whether they hold all data of their cluster.
    pub fn is_replica(&mut self) -> io::Result<bool> {
        let mut verdicts = Vec::new();
        for (address, control) in self.controls() {
            if let Some(input) = control.backup_wanted(&address, 0) {
                verdicts.extend(control.backup_verdict(self.deliver(&address, &input)?));
            }
        }
        Ok(Verdict::of_all(verdicts).is_replica)
    }

    /// Gives each process new random numbers, closes its connections, and sends it `Restored`.
    pub fn restore(&mut self, is_new_cluster: bool) -> io::Result<()> {
        for process in std::mem::take(&mut self.processes) {
            let (address, origin) = (process.address(), process.origin);
            let machine = reseed(process.hosted.into_machine(), &origin);
            let machine = machine.map_err(|error| about(&address, error))?;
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

    /// Sends `DataLost` to each process that declares it.
    pub fn announce_loss(&mut self) -> io::Result<()> {
        for (address, control) in self.controls() {
            if let Some(input) = control.data_lost(&address, true) {
                self.deliver(&address, &input)?;
            }
        }
        Ok(())
    }

    /// Each machine with its address, to be saved.
    pub fn machines(&mut self) -> Vec<(String, &mut Machine)> {
        for process in &mut self.processes {
            self.system.note_made(process.hosted.machine());
        }
        let processes = self.processes.iter_mut();
        let machines = processes.map(|process| (process.address(), process.hosted.machine()));
        machines.collect()
    }

    /// Checks that [`Lineage::Same`] is possible.
    pub fn check_rejoin(&self, cluster: &str, node: &str) -> io::Result<()> {
        self.identity_for(cluster, node, Lineage::Same).map(drop)
    }

    fn identity_for(&self, cluster: &str, node: &str, lineage: Lineage) -> io::Result<Identity> {
        let random = self.system.random();
        match lineage {
            Lineage::New => Ok(Identity::new(
                cluster,
                node,
                Holdings::EmptyDirectory,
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
                    .ok_or_else(|| {
                        let text = format!("it lacks the identity of the cluster `{cluster}`");
                        io::Error::other(text)
                    })
            }
        }
    }

    /// Writes the data directory of a node. It must hold no state yet.
    pub fn save(
        mut self,
        directory: &Path,
        cluster: &str,
        node: &str,
        lineage: Lineage,
    ) -> io::Result<()> {
        let identity = self.identity_for(cluster, node, lineage)?;
        create_state(
            &Files::new(&self.system, directory),
            &identity,
            self.machines(),
        )
    }
}
