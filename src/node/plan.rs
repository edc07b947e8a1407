//! From a cluster file to what one of its nodes needs.

use super::{NodeArgs, logging};
use crate::cluster::{self, in_file};
use crate::exit::Failed;
use crate::report::quoted;
use crate::run::alone;
use pasc_host::compact::Origin;
use pasc_host::config::{Durability, check_socket};
use pasc_host::members::{Members, numbered};
use pasc_node::{Extras, Peer, Port, Resident, Setup, trace_file};
use pasc_sim::config::Config;
use pasc_traces::near::did_you_mean;
use pasc_vm::Program;
use pasc_vm::process::Options;
use std::hash::{BuildHasher, RandomState};
use std::io;
use std::net::{SocketAddr, ToSocketAddrs};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// How long a node waits for its own name to resolve. In Kubernetes, the name appears some time after the pod starts.
const RESOLVE_SECONDS: u32 = 60;

/// A cluster file with its programs and processes.
pub(super) struct Plan {
    path: PathBuf,
    pub(super) config: Config,
    pub(super) programs: Vec<Program>,
    pub(super) members: Members,
}

impl Plan {
    pub(super) fn read(path: &Path, settings: &[String]) -> Result<Plan, Failed> {
        let (config, programs) = cluster::load(path, settings)?;
        cluster::warn(path, &config, &programs);
        Plan::new(path, config, programs)
    }

    pub(super) fn new(path: &Path, config: Config, programs: Vec<Program>) -> Result<Plan, Failed> {
        let all: Vec<&Program> = programs.iter().collect();
        let members = Members::new(&config.process, &all);
        let members = members.map_err(|error| in_file(path, error))?;
        let path = path.to_owned();
        Ok(Plan {
            path,
            config,
            programs,
            members,
        })
    }

    /// Encodes the plan for a restart of the same binary.
    pub(super) fn to_bytes(&self) -> io::Result<Vec<u8>> {
        let programs = self.programs.iter().map(pasc_vm::file::write);
        let programs = programs
            .collect::<Result<Vec<_>, _>>()
            .map_err(io::Error::other)?;
        let config = toml::to_string(&self.config).map_err(io::Error::other)?;
        let mut bytes = postcard::to_stdvec(&(self.path.as_os_str(), config, programs))
            .map_err(io::Error::other)?;
        bytes.extend(crc32fast::hash(&bytes).to_le_bytes());
        Ok(bytes)
    }

    pub(super) fn from_bytes(bytes: &[u8]) -> Option<Plan> {
        let (bytes, crc) = bytes.split_last_chunk()?;
        if crc32fast::hash(bytes) != u32::from_le_bytes(*crc) {
            return None;
        }
        let (path, config, programs): (std::ffi::OsString, &str, Vec<&[u8]>) =
            postcard::from_bytes(bytes).ok()?;
        let programs = programs
            .into_iter()
            .map(|bytes| pasc_vm::file::read(bytes).ok());
        Plan::new(
            path.as_ref(),
            toml::from_str(config).ok()?,
            programs.collect::<Option<_>>()?,
        )
        .ok()
    }

    /// The index of the node with this name, or of the only node.
    pub(super) fn choose(&self, name: Option<&str>) -> Result<usize, Failed> {
        let nodes = &self.members.nodes;
        match (name, nodes.as_slice()) {
            (Some(name), _) => nodes.iter().position(|node| node == name).ok_or_else(|| {
                let hint = did_you_mean(name, nodes.iter().map(String::as_str));
                let all = nodes.join(", ");
                self.error(format!("there is no node `{name}` among {all}{hint}"))
            }),
            (None, [_]) => Ok(0),
            (None, _) => {
                let text = format!("choose a node with `--name`: {}", nodes.join(", "));
                Err(Failed::usage(text))
            }
        }
    }

    pub(super) fn error(&self, text: impl Into<String>) -> Failed {
        in_file(&self.path, text.into())
    }

    /// Where a node listens.
    pub(super) fn address(&self, node: usize) -> Result<SocketAddr, Failed> {
        self.resolve(&self.place(node)?)
    }

    /// The same as `host:port`, without resolving it.
    pub(super) fn place(&self, node: usize) -> Result<String, Failed> {
        let place = self.config.nodes.place(node, &self.members.nodes[node]);
        place.map_err(|error| self.error(error))
    }

    /// Resolves an address to listen on.
    fn resolve_own(&self, address: &str) -> Result<SocketAddr, Failed> {
        check_socket(address).map_err(Failed::usage)?;
        for second in 0..RESOLVE_SECONDS {
            match self.resolve(address) {
                Ok(found) => return Ok(found),
                Err(failed) if second == 0 => {
                    log::warn!("{}; trying for {RESOLVE_SECONDS} s", failed.text)
                }
                Err(_) => {}
            }
            std::thread::sleep(Duration::from_secs(1));
        }
        self.resolve(address)
    }

    fn resolve(&self, address: &str) -> Result<SocketAddr, Failed> {
        let found = address.to_socket_addrs().map(|mut found| found.next());
        match found {
            Ok(Some(found)) => Ok(found),
            Ok(None) => Err(self.error(format!("`{address}` is no address"))),
            Err(error) => Err(self.error(format!("cannot resolve `{address}`: {error}"))),
        }
    }

    /// The processes of a node, by index.
    fn on(&self, node: usize) -> impl Iterator<Item = usize> {
        let members = self.members.all.iter().enumerate();
        members
            .filter(move |(_, member)| member.node == node)
            .map(|(index, _)| index)
    }

    /// The directory with the files of all nodes.
    pub(super) fn directory(&self) -> PathBuf {
        let directory = self.config.nodes.directory.as_deref().unwrap_or_default();
        Path::new(directory).components().collect()
    }

    fn ports(&self, node: usize) -> Result<Vec<Port>, Failed> {
        let mut ports = Vec::new();
        for port in &self.config.port {
            for (process, member) in self.on(node).enumerate() {
                let member = &self.members.all[member];
                if self.config.process[member.kind].name == port.process {
                    let listen = self.resolve_own(&numbered(&port.listen, member.number))?;
                    ports.push(Port { listen, process });
                }
            }
        }
        Ok(ports)
    }
}

/// What a node needs.
pub(super) fn setup(plan: Plan, node: usize, args: &NodeArgs) -> Result<(Setup, Extras), Failed> {
    let nodes = &plan.members.nodes;
    let residents = plan.on(node).map(|index| {
        let member = &plan.members.all[index];
        let kind = &plan.config.process[member.kind];
        let options = Options {
            hash_key: secret(),
            // Traces hold no greater numbers.
            random_seed: secret()[0] >> 1,
            ..member.options.clone()
        };
        Resident {
            origin: Origin {
                program: plan.programs[member.kind].clone(),
                mode: kind.mode,
                options: options.sealed(),
            },
            durability: kind.durability,
            anew: kind.anew,
        }
    });
    let residents: Vec<Resident> = residents.collect();
    if let Some(directory) = &args.record {
        for (index, resident) in plan.on(node).zip(&residents) {
            let file = &plan.config.process[plan.members.all[index].kind].program;
            let Origin {
                program, options, ..
            } = &resident.origin;
            let trace = trace_file(directory, &options.own_address);
            let trace = quoted(&trace.display().to_string());
            let command = alone(file, program, options);
            log::info!("to repeat it:  {command} --trace {trace}");
        }
    }
    let mut extras = Extras::default();
    extras.cluster = plan.config.name.clone();
    extras.metrics = args
        .metrics
        .as_ref()
        .map(|address| plan.resolve_own(address))
        .transpose()?;
    let mut peers = Vec::new();
    for (other, name) in nodes.iter().enumerate().filter(|(other, _)| *other != node) {
        let processes = plan
            .on(other)
            .map(|index| plan.members.all[index].address.clone());
        let place = plan.place(other)?;
        let listen = place.parse().unwrap_or_else(|_| {
            extras.hosts.insert(name.clone(), place);
            SocketAddr::from(([0; 4], 0))
        });
        let mut kinds = plan
            .on(other)
            .map(|index| &plan.config.process[plan.members.all[index].kind]);
        if kinds.all(|kind| kind.durability == Durability::None) {
            extras.diskless.push(name.clone());
        }
        peers.push(Peer {
            name: name.clone(),
            listen,
            processes: processes.collect(),
        });
    }
    let setup = Setup {
        name: nodes[node].clone(),
        listen: plan.resolve_own(&plan.place(node)?)?,
        directory: plan.directory().join(&nodes[node]),
        residents,
        ports: plan.ports(node)?,
        peers,
        record: args.record.clone(),
        report: Box::new(logging::report),
    };
    check_is_local(&setup, args.insecure)?;
    Ok((setup, extras))
}

/// Numbers that nobody else knows. The standard library seeds its hashers from the system's source of them.
fn secret() -> [u64; 2] {
    [0, 1].map(|half| RandomState::new().hash_one(half))
}

fn check_is_local(setup: &Setup, insecure: bool) -> Result<(), Failed> {
    let mut addresses = setup
        .ports
        .iter()
        .map(|port| port.listen)
        .chain([setup.listen]);
    match addresses.find(|address| !insecure && !address.ip().is_loopback()) {
        None => Ok(()),
        Some(address) => Err(not_local(&address.to_string())),
    }
}

/// Refuses to listen on an address without `--insecure`.
pub(super) fn not_local(address: &str) -> Failed {
    Failed::usage(format!(
        "{address} can be reached from other machines, but connections are neither encrypted nor \
         authenticated; allow it with `--insecure`"
    ))
}
