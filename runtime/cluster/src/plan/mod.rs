//! From a cluster file to what one of its nodes needs.

mod check;
mod http;
mod key;
mod secrets;
mod tls;

pub use check::check_writable;
pub use http::{HttpPort, check_exposed, check_http_is_local};
pub use tls::{check_is_local, check_is_protected};

use crate::obstacles::{persist, try_bind};
use nix::errno::Errno;
use pasc_console::exit::Failed;
use pasc_core::settings::{Resident, Settings};
use pasc_core::system::Level;
use pasc_host::cluster_file::Config;
use pasc_host::compact::Origin;
use pasc_host::config::{Kind, check_socket};
use pasc_host::members::{Member, Members, numbered};
use pasc_node::{Port, Restarts, Setup};
use pasc_traces::near::did_you_mean;
use pasc_vm::Program;
use pasc_vm::process::Options;
use secrets::Secret;
use std::hash::{BuildHasher, RandomState};
use std::io;
use std::net::{SocketAddr, ToSocketAddrs};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// A cluster file with its programs and processes.
pub struct Plan {
    path: PathBuf,
    /// The content of the file.
    pub config: Config,
    /// The program of each kind of process.
    pub programs: Vec<Program>,
    /// The processes and their nodes.
    pub members: Members,
    secrets: Vec<Secret>,
    /// What the command has derived from other files, which a restart must not read again.
    pub derived: Vec<u8>,
    /// Whether to wait until the node's own names lead to this machine.
    waits_for_names: bool,
    /// The kinds of processes whose programs have not been read.
    placeholders: Vec<usize>,
}

impl Plan {
    /// Takes the program of each kind of process. `path` is for messages.
    pub fn new(path: &Path, config: Config, programs: Vec<Program>) -> Result<Plan, Failed> {
        let all: Vec<&Program> = programs.iter().collect();
        let members = Members::new(&config.process, &all);
        let members = members.map_err(|error| Failed::in_file(path, error))?;
        let path = path.to_owned();
        Ok(Plan {
            path,
            config,
            programs,
            members,
            secrets: Vec::new(),
            derived: Vec::new(),
            waits_for_names: true,
            placeholders: Vec::new(),
        })
    }

    /// A plan that only serves to ask running nodes. For the kinds in `placeholders`, `programs` does not hold the real program, so
    /// their parameters are neither checked nor passed on.
    pub fn to_ask(
        path: &Path,
        config: Config,
        programs: Vec<Program>,
        placeholders: Vec<usize>,
    ) -> Result<Plan, Failed> {
        let mut bare = config.clone();
        for &kind in &placeholders {
            bare.process[kind].params.clear();
            bare.process[kind].secrets.clear();
        }
        Ok(Plan {
            config,
            placeholders,
            ..Plan::new(path, bare, programs)?
        })
    }

    /// Whether [`Plan::programs`] holds the real program of this kind of process.
    pub fn has_program(&self, kind: usize) -> bool {
        !self.placeholders.contains(&kind)
    }

    /// Encodes the plan for a restart of the same binary.
    pub(crate) fn to_bytes(&self) -> io::Result<Vec<u8>> {
        let programs = self.programs.iter().map(pasc_vm::file::write);
        let programs = programs
            .collect::<Result<Vec<_>, _>>()
            .map_err(io::Error::other)?;
        let config = toml::to_string(&self.config).map_err(io::Error::other)?;
        let mut bytes = postcard::to_vec(&(
            self.path.as_os_str(),
            config,
            programs,
            &self.secrets,
            &self.derived,
        ))
        .map_err(io::Error::other)?;
        bytes.extend(crc32fast::hash(&bytes).to_le_bytes());
        Ok(bytes)
    }

    /// Decodes a plan; `None` if it is damaged.
    pub(crate) fn from_bytes(bytes: &[u8]) -> Option<Plan> {
        let (bytes, crc) = bytes.split_last_chunk()?;
        if crc32fast::hash(bytes) != u32::from_le_bytes(*crc) {
            return None;
        }
        let (path, config, programs, secrets, derived): (
            std::ffi::OsString,
            &str,
            Vec<&[u8]>,
            _,
            _,
        ) = postcard::from_bytes(bytes).ok()?;
        let programs = programs
            .into_iter()
            .map(|bytes| pasc_vm::file::read(bytes).ok());
        let plan = Plan::new(
            path.as_ref(),
            toml::from_str(config).ok()?,
            programs.collect::<Option<_>>()?,
        );
        Some(Plan {
            secrets,
            derived,
            ..plan.ok()?
        })
    }

    /// The index of the node with this name, or of the only node.
    pub fn choose(&self, name: Option<&str>) -> Result<usize, Failed> {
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

    /// A mistake in the cluster file.
    pub fn error(&self, text: impl Into<String>) -> Failed {
        Failed::in_file(&self.path, text.into())
    }

    /// Where a node listens.
    pub fn address(&self, node: usize) -> Result<SocketAddr, Failed> {
        self.look_up(node).map_err(|error| self.error(error))
    }

    /// The same, but the error does not name the cluster file.
    pub fn look_up(&self, node: usize) -> Result<SocketAddr, String> {
        resolve(&self.config.nodes.place(node, &self.members.nodes[node])?)
    }

    /// The same as `host:port`, without resolving it.
    pub fn place(&self, node: usize) -> Result<String, Failed> {
        let place = self.config.nodes.place(node, &self.members.nodes[node]);
        place.map_err(|error| self.error(error))
    }

    fn listen_address(&self, node: usize) -> Result<SocketAddr, Failed> {
        let place = self.place(node)?;
        let port = place.rsplit(':').next().and_then(|port| port.parse().ok());
        match self.config.nodes.bind.zip(port) {
            Some(address) => Ok(address.into()),
            None => self.resolve_own(&place),
        }
    }

    /// Resolves an address to listen on. The name service may be down, learn the name only after the node has started, or still
    /// give the address that the node had before.
    fn resolve_own(&self, address: &str) -> Result<SocketAddr, Failed> {
        check_socket(address).map_err(Failed::usage)?;
        Ok(persist(|| {
            let found = resolve(address)?;
            let is_name = address.parse::<SocketAddr>().is_err();
            if self.waits_for_names && is_name && try_bind(found) == Err(Errno::EADDRNOTAVAIL) {
                return Err(format!(
                    "cannot listen on `{address}`, which resolves to {found}: this machine does not have that address"
                ));
            }
            Ok(found)
        }))
    }

    /// The processes of a node, each with its kind.
    pub fn on(&self, node: usize) -> impl Iterator<Item = (&Member, &Kind)> {
        let members = self.members.all.iter().filter(move |it| it.node == node);
        members.map(|member| (member, &self.config.process[member.kind]))
    }

    /// The directory with the files of all nodes.
    pub fn directory(&self) -> PathBuf {
        let directory = self.config.nodes.directory.as_deref().unwrap_or_default();
        Path::new(directory).components().collect()
    }

    fn ports(&self, node: usize) -> Result<Vec<Port>, Failed> {
        let mut ports = Vec::new();
        for port in &self.config.port {
            for (process, (member, kind)) in self.on(node).enumerate() {
                if kind.name == port.process {
                    ports.push(Port {
                        listen: self.resolve_own(&numbered(&port.listen, member.number))?,
                        process,
                        name: port.name.clone(),
                        tls: self.port_tls(node, port),
                    });
                }
            }
        }
        Ok(ports)
    }

    /// The processes of a node, each with a new hash key and random seed.
    pub fn residents(&self, node: usize) -> Vec<Resident> {
        debug_assert!(self.placeholders.is_empty(), "a placeholder cannot run");
        let resident = |(member, kind): (&Member, &Kind)| {
            let options = Options {
                hash_key: secret(),
                // Traces hold no greater numbers.
                random_seed: secret()[0] >> 1,
                params: self.params(member),
                ..member.options.clone()
            };
            Resident {
                origin: Origin {
                    program: self.programs[member.kind].clone(),
                    mode: kind.mode,
                    options: options.sealed(),
                },
                durability: kind.durability,
                anew: kind.anew,
            }
        };
        self.on(node).map(resident).collect()
    }

    /// Everything that a node needs to start. `metrics` is an extra address for its metrics.
    pub fn setup(
        self,
        node: usize,
        residents: Vec<Resident>,
        metrics: Option<&str>,
    ) -> Result<Setup, Failed> {
        let metrics = metrics.map(|at| self.resolve_own(at)).transpose()?;
        let tls = self.node_tls(node)?;
        let others = (0..self.members.nodes.len()).filter(|other| *other != node);
        let peer_places = others
            .map(|other| self.place(other))
            .collect::<Result<_, _>>()?;
        let listen = self.listen_address(node)?;
        let programs = Vec::from_iter(&self.programs);
        Ok(Setup {
            settings: Settings {
                place: listen.to_string(),
                ..Settings::of(&self.config, &self.members, &programs, node)
            },
            residents,
            listen,
            peer_places,
            tls,
            key: None,
            ports: self.ports(node)?,
            metrics,
            scrub_memory: Duration::from_micros(self.config.nodes.scrub.0),
            max_faults: self.config.nodes.max_faults as usize,
            restarts: Restarts::default(),
            commit: None,
            record: None,
            report: Box::new(|level, text| match level {
                Level::Info => log::info!("{text}"),
                Level::Warning => log::warn!("{text}"),
                Level::Error => log::error!("{text}"),
            }),
        })
    }
}

fn resolve(address: &str) -> Result<SocketAddr, String> {
    match address.to_socket_addrs() {
        Ok(mut found) => found.next().ok_or(format!("`{address}` is no address")),
        Err(error) => Err(format!("cannot resolve `{address}`: {error}")),
    }
}

/// Numbers that nobody else knows. The standard library seeds its hashers from the system's source of them.
fn secret() -> [u64; 2] {
    [0, 1].map(|half| RandomState::new().hash_one(half))
}
