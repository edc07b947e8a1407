//! Reads ZooKeeper's `zoo.cfg`, and turns it into a cluster file.
//!
//! No key is dropped silently: it has an effect, or a warning names it, or the file is refused.

mod members;
mod parameters;
mod ports;
mod properties;
mod security;

use members::{ANY_HOST, Member, find_own, take_members};
use pasc_console::exit::Failed;
use ports::{Ports, listen_address};
use properties::Properties;
use std::fmt;
use std::net::ToSocketAddrs;
use std::path::{Path, PathBuf};
use toml::{Table, Value};

/// The name of the file that [`Directories::note`] gives.
pub(crate) const NOTE: &str = "pasc-handover";

/// Where a server keeps its files.
pub struct Directories {
    /// `dataDir`
    pub data: PathBuf,
    /// `dataLogDir`
    pub log: PathBuf,
}

impl Directories {
    /// Reads only the directories from a `zoo.cfg`.
    pub fn read(path: &Path) -> Result<Directories, Failed> {
        Directories::take(&mut Properties::read(path)?)
    }

    fn take(properties: &mut Properties) -> Result<Directories, Failed> {
        let Some(data) = properties.path("dataDir")? else {
            return Err(properties.error("`dataDir` is missing"));
        };
        let log = properties.path("dataLogDir")?.unwrap_or(data.clone());
        Ok(Directories { data, log })
    }

    /// Our own data directory. Every write waits for it, so it belongs on the disk of ZooKeeper's log.
    pub fn own(&self) -> PathBuf {
        self.log.join("pasc")
    }

    /// The file that says whether ZooKeeper or pasc has the current data.
    pub fn note(&self) -> PathBuf {
        self.data.join(NOTE)
    }
}

/// The configuration of one server.
pub struct ZooCfg {
    /// Where it keeps its files.
    pub directories: Directories,
    /// One line for each key that has no effect.
    pub warnings: Vec<String>,
    ensemble: Option<Ensemble>,
    ports: Ports,
    params: Table,
    tls: Option<Table>,
    listens_everywhere: bool,
    expects_to_grow: bool,
}

struct Ensemble {
    members: Vec<Member>,
    own: usize,
}

impl ZooCfg {
    /// Reads the file, its `dynamicConfigFile` and `myid`. With `has_certificates`, the caller supplies those for TLS
    /// between members.
    pub fn read(path: &Path, has_certificates: bool) -> Result<ZooCfg, Failed> {
        ZooCfg::read_with(path, has_certificates, 2)
    }

    /// The same, but a single `server.N` line describes an ensemble of one instead of a standalone server.
    pub fn read_as_member(path: &Path, has_certificates: bool) -> Result<ZooCfg, Failed> {
        ZooCfg::read_with(path, has_certificates, 1)
    }

    fn read_with(
        path: &Path,
        has_certificates: bool,
        fewest_members: usize,
    ) -> Result<ZooCfg, Failed> {
        let mut properties = Properties::read(path)?;
        let directories = Directories::take(&mut properties)?;
        let mut params = parameters::take_parameters(&mut properties)?;
        let members = take_all_members(&mut properties, &mut params)?;
        let may_stand_alone = properties.lenient_flag("standaloneEnabled") != Some(false);
        params.insert("standalone_enabled".to_owned(), may_stand_alone.into());
        let is_ensemble = members.len() >= fewest_members;
        let expects_to_grow = !is_ensemble && !members.is_empty() && !may_stand_alone;
        let ignores_member = !is_ensemble && !members.is_empty() && may_stand_alone;
        let own = match is_ensemble {
            false => 0,
            true => find_own(&members, &directories.data)?,
        };
        let listed = members.get(own).and_then(|own| own.client.as_ref());
        let ports = Ports::take(&mut properties, listed)?;
        if ports.main().is_none() {
            return Err(properties.error("`clientPort` is missing"));
        }
        let ensemble = is_ensemble.then_some(Ensemble { members, own });
        if ensemble.as_ref().is_some_and(|it| it.voters().count() == 0) {
            return Err(properties.error("observers need at least one participant"));
        }
        let (mut tls, mut listens_everywhere) = (None, false);
        if is_ensemble || expects_to_grow {
            listens_everywhere = properties.flag("quorumListenOnAllIPs")? == Some(true);
            tls = security::take_quorum_tls(&mut properties, has_certificates)?;
        }
        security::refuse_unsupported(&mut properties)?;
        let mut warnings = remaining_warnings(properties);
        if ignores_member {
            warnings.push("with a single `server.N` line, this server runs standalone; a member of an ensemble needs the lines of all".to_owned());
        }
        Ok(ZooCfg {
            directories,
            warnings,
            ensemble,
            ports,
            params,
            tls: tls.filter(|_| is_ensemble),
            listens_everywhere,
            expects_to_grow,
        })
    }

    /// Whether the file names a single server, but says that it must not be standalone.
    pub fn expects_to_grow(&self) -> bool {
        self.expects_to_grow
    }

    /// Whether this is the only participant, but there are observers.
    pub fn votes_alone(&self) -> bool {
        self.ensemble.as_ref().is_some_and(|it| {
            it.members.len() > 1 && it.voters().count() == 1 && !it.own().is_observer
        })
    }

    /// The id of this member, or `None` for a standalone server.
    pub fn id(&self) -> Option<u32> {
        Some(self.ensemble.as_ref()?.own().id)
    }

    /// The port for clients.
    pub fn client_port(&self) -> u16 {
        self.ports.main().map_or(0, |socket| socket.port)
    }

    /// The address for Prometheus.
    pub fn metrics(&self) -> Option<String> {
        self.ports.metrics.as_ref().map(listen_address)
    }

    /// Whether only this machine can reach the node port.
    pub fn has_private_node_port(&self) -> bool {
        let Some(ensemble) = &self.ensemble else {
            return true;
        };
        let found = ensemble.own().quorum.to_string().to_socket_addrs();
        !self.listens_everywhere && found.is_ok_and(|mut all| all.all(|it| it.ip().is_loopback()))
    }

    /// The tables that go over the built-in cluster file for one server or for an ensemble.
    pub fn tables(&self) -> Table {
        let mut params = self.params.clone();
        let Directories { data, log } = &self.directories;
        for (name, path) in [("data_dir", data), ("data_log_dir", log)] {
            params.insert(name.to_owned(), path.to_string_lossy().as_ref().into());
        }
        let ports = self.ports.tables(&mut params);
        let mut tables = match &self.ensemble {
            Some(ensemble) => ensemble.tables(params, self.listens_everywhere),
            None => toml::toml! {
                [[process]]
                name = "server"
                params = params
            },
        };
        tables.insert("port".to_owned(), ports.into());
        tables.extend(self.tls.clone().map(|tls| ("tls".to_owned(), tls.into())));
        tables
    }
}

/// Says which server this is.
impl fmt::Display for ZooCfg {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.ensemble {
            Some(it) if it.members.len() == 1 => write!(f, "the only member: {}", it.own())?,
            Some(it) => write!(f, "one of {} members: {}", it.members.len(), it.own())?,
            None => write!(f, "standalone")?,
        }
        self.ports
            .main()
            .iter()
            .try_for_each(|socket| write!(f, ", clients on {socket}"))
    }
}

impl Ensemble {
    fn own(&self) -> &Member {
        &self.members[self.own]
    }

    fn voters(&self) -> impl Iterator<Item = &Member> {
        self.members.iter().filter(|member| !member.is_observer)
    }

    fn tables(&self, mut params: Table, listens_everywhere: bool) -> Table {
        let all = || self.members.iter();
        let voters = |kind| {
            Value::Array(
                self.voters()
                    .map(|it| format!("{kind}{}", it.id).into())
                    .collect(),
            )
        };
        let numbers: Vec<u32> = all().map(|member| member.id).collect();
        let lines: Vec<String> = all().map(Member::to_string).collect();
        params.insert("servers".to_owned(), lines.into());
        params.insert("server_id".to_owned(), self.own().id.into());
        params.insert("first_members".to_owned(), voters("server"));
        params.insert("follows_servers".to_owned(), true.into());
        let places = all().map(|it| (format!("n{}", it.id), it.quorum.to_string().into()));
        let mut nodes = Table::from_iter([("listen".to_owned(), Value::Table(places.collect()))]);
        if listens_everywhere {
            let is_ipv6 = self.own().quorum.host.contains(':');
            nodes.insert(
                "bind".to_owned(),
                if is_ipv6 { "::" } else { ANY_HOST }.into(),
            );
        }
        toml::toml! {
            nodes = nodes

            [[process]]
            name = "server"
            numbers = (numbers.clone())
            params = params

            [[process]]
            name = "replica"
            numbers = numbers
            params = { id = (self.own().paxos_id()), members = (voters("replica")), is_steered = true, founds_alone = (self.members.len() == 1) }
        }
    }
}

/// Takes the members from the file itself, or from its `dynamicConfigFile`.
fn take_all_members(
    properties: &mut Properties,
    params: &mut Table,
) -> Result<Vec<Member>, Failed> {
    let members = take_members(properties)?;
    let Some(path) = properties.path("dynamicConfigFile")? else {
        return Ok(members);
    };
    if !members.is_empty() {
        return Err(properties.error("`server.N` must be in the `dynamicConfigFile`"));
    }
    let version = path.extension().map(|ending| ending.to_string_lossy());
    let version = version.and_then(|hex| i64::from_str_radix(&hex, 16).ok());
    params.insert("config_version".to_owned(), version.unwrap_or(0).into());
    let mut dynamic = Properties::read(&path)?;
    let members = take_members(&mut dynamic)?;
    if members.is_empty() {
        return Err(dynamic.error("there is no `server.N`"));
    }
    security::refuse_unsupported(&mut dynamic)?;
    properties.warnings.extend(remaining_warnings(dynamic));
    Ok(members)
}

fn remaining_warnings(mut properties: Properties) -> Vec<String> {
    let unused = properties.take_if(|_| true);
    let unused = unused.iter().map(|it| it.describe("has no effect"));
    properties.warnings.into_iter().chain(unused).collect()
}
