//! `pasc serve`: runs a built-in server.
//!
//! It turns its options into a cluster file in the data directory, and runs that file as `pasc node` or `pasc up` would.
//! So the other commands, such as `pasc status`, work on the server too.

use super::logging::LogForm;
use super::up::UpArgs;
use super::{NodeArgs, node, up};
use clap::{Args, ValueEnum, value_parser};
use pasc_console::exit::{Code, Failed};
use pasc_host::config::check_socket;
use pasc_host::log::MARK;
use std::fs::{self, File, TryLockError};
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use toml::Value;

/// The distance from the client port to the node port, as in Redis Cluster.
const NODE_PORT_OFFSET: u16 = 10_000;
const MOST_NODES: u16 = 9;
const FILE: &str = "cluster.toml";
/// Starts the first line of the cluster file; the rest of the line names the server and its nodes.
const HEADING: &str = "# `pasc serve` rewrites this file at each start. This directory holds ";

const EXAMPLES: &str = "\
Examples:
  One server for ZooKeeper clients on port 2181:
    pasc serve zookeeper

  Three nodes for Redis clients on this machine, on the ports 6379 to 6381:
    pasc serve simplekv --nodes 3

  The second of three members of an ensemble:
    pasc serve zookeeper --id 2 --members zk1,zk2,zk3 --bind 0.0.0.0 --insecure";

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Server {
    /// A server for ZooKeeper clients
    Zookeeper,
    /// A key-value store for Redis clients
    Simplekv,
}

#[derive(Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct ServeArgs {
    /// The server to run
    server: Server,
    /// Port for clients; further local nodes use the next ones [default: 2181 for zookeeper, 6379 for simplekv]
    #[arg(long, value_parser = value_parser!(u16).range(1..))]
    port: Option<u16>,
    /// Address for clients; `0.0.0.0` accepts them from everywhere
    #[arg(long, value_name = "IP", default_value = "127.0.0.1")]
    bind: IpAddr,
    /// Directory for the saved state [default: SERVER-data]
    #[arg(long, value_name = "DIRECTORY")]
    data: Option<PathBuf>,
    /// Run a cluster of this many nodes on this machine
    #[arg(long, value_name = "COUNT", value_parser = value_parser!(u16).range(1..=MOST_NODES.into()))]
    #[arg(conflicts_with_all = ["members", "metrics", "log"])]
    nodes: Option<u16>,
    /// The members of a cluster on several machines, in the same order on each
    #[arg(
        long,
        value_name = "HOST[:PORT],…",
        value_delimiter = ',',
        requires = "id"
    )]
    members: Vec<String>,
    /// Position of this machine in `--members`, starting at 1
    #[arg(long, value_name = "NUMBER", requires = "members")]
    id: Option<u16>,
    /// Port for other nodes and for `pasc status` [default: the client port plus 10000]
    #[arg(long, value_name = "PORT", value_parser = value_parser!(u16).range(1..))]
    node_port: Option<u16>,
    /// Allow unencrypted and unauthenticated connections from other machines
    #[arg(long)]
    insecure: bool,
    /// Also serve /metrics, /ready, /health and /status at this address, which accepts no messages
    #[arg(long, value_name = "HOST:PORT")]
    metrics: Option<String>,
    /// Format of the log on stderr
    #[arg(long, value_enum, default_value_t = LogForm::Text, value_name = "FORMAT")]
    log: LogForm,
    /// Override a setting of the cluster file, such as `process.store.params.password="secret"`
    #[arg(long, value_name = "KEY=VALUE")]
    set: Vec<String>,
}

/// Runs a server until it is stopped.
pub(crate) fn serve(args: &ServeArgs) -> Result<Code, Failed> {
    let text = args.cluster_file()?;
    let default = || format!("{}-data", args.name()).into();
    let data: PathBuf = args.data.clone().unwrap_or_else(default);
    let (cluster, set) = (data.join(FILE), args.set.clone());
    let _lock = lock(&data)?;
    save(&data, &text, &args.own_nodes())?;
    match args.own_nodes().as_slice() {
        [name] => node(&NodeArgs {
            cluster,
            name: Some(name.clone()),
            set,
            insecure: args.insecure,
            metrics: args.metrics.clone(),
            record: None,
            log: args.log,
            until_stdin_closes: false,
        }),
        _ => up::up(&UpArgs {
            cluster,
            set,
            fresh: false,
            insecure: args.insecure,
        }),
    }
}

impl ServeArgs {
    fn name(&self) -> &'static str {
        match self.server {
            Server::Zookeeper => "zookeeper",
            Server::Simplekv => "simplekv",
        }
    }

    /// The number of nodes in the whole cluster.
    fn count(&self) -> usize {
        self.members.len().max(self.nodes.unwrap_or(1).into())
    }

    /// The names of the nodes that run on this machine. A single node is named after its server, so that its
    /// directory cannot be mistaken for another's.
    fn own_nodes(&self) -> Vec<String> {
        match self.id {
            _ if self.count() == 1 => vec![self.name().to_owned()],
            Some(id) => vec![format!("n{id}")],
            None => (1..=self.count()).map(|n| format!("n{n}")).collect(),
        }
    }

    /// The first client port and the first node port.
    fn ports(&self) -> Result<(u16, u16), Failed> {
        let port = self.port.unwrap_or(match self.server {
            Server::Zookeeper => 2181,
            Server::Simplekv => 6379,
        });
        let Some(node_port) = self.node_port.or(port.checked_add(NODE_PORT_OFFSET)) else {
            let text = format!("{port} + {NODE_PORT_OFFSET} is not a port; add `--node-port`");
            return Err(Failed::usage(text));
        };
        let nodes = self.nodes.unwrap_or(1);
        if port.abs_diff(node_port) < nodes || port.max(node_port) > u16::MAX - (nodes - 1) {
            let text = "`--port` and `--node-port` must leave each node two ports of its own";
            return Err(Failed::usage(text));
        }
        Ok((port, node_port))
    }

    /// The address of each member, with a port.
    fn addresses(&self, node_port: u16) -> Result<Vec<String>, Failed> {
        let count = self.members.len();
        if count > MOST_NODES.into() {
            let text = format!("`--members` can name up to {MOST_NODES} members");
            return Err(Failed::usage(text));
        }
        if let Some(id) = self.id.filter(|id| !(1..=count).contains(&(*id).into())) {
            let text = format!("`--id` is {id}, but must be from 1 to {count}");
            return Err(Failed::usage(text));
        }
        let mut addresses = Vec::new();
        for member in self.members.iter().map(|member| member.trim()) {
            let address = match member.trim_matches(['[', ']']).parse() {
                Ok(ip) => SocketAddr::new(ip, node_port).to_string(),
                Err(_) if member.contains(':') => member.to_owned(),
                Err(_) => format!("{member}:{node_port}"),
            };
            check_socket(&address)
                .map_err(|error| Failed::usage(format!("`--members`: {error}")))?;
            if addresses.contains(&address) {
                return Err(Failed::usage(format!("`--members` names {address} twice")));
            }
            addresses.push(address);
        }
        Ok(addresses)
    }

    fn cluster_file(&self) -> Result<String, Failed> {
        let (name, count) = (self.name(), self.count());
        let (port, node_port) = self.ports()?;
        let addresses = self.addresses(node_port)?;
        let listen = SocketAddr::new(self.bind, port);
        if !self.insecure {
            pasc_cluster::check_is_local(listen)?;
        }
        let mut listen = listen.to_string();
        let role = match self.id {
            _ if count == 1 => "a single node".to_owned(),
            Some(id) => format!("member {id} of {count}"),
            None => {
                listen.truncate(listen.len() - port.to_string().len());
                listen += &format!("{{n+{}}}", port - 1);
                format!("{count} nodes")
            }
        };
        let (base, processes) = match self.server {
            Server::Zookeeper if count == 1 => ("single", &["server"][..]),
            Server::Zookeeper => ("cluster", &["server", "replica"][..]),
            Server::Simplekv => ("cluster", &["store"][..]),
        };
        let mut text = format!(
            "{HEADING}{role} of {name}\nextends = \"builtin:{name}/{base}.toml\"\n\n\
             [nodes]\ndirectory = \".\"\nport = {node_port}\n"
        );
        for (index, address) in addresses.into_iter().enumerate() {
            let node = match count {
                1 => name.to_owned(),
                _ => format!("n{}", index + 1),
            };
            text += &format!("listen.{node} = {}\n", Value::from(address));
        }
        for process in processes {
            text += &format!("\n[[process]]\nname = \"{process}\"\ncount = {count}\n");
            if count == 1 {
                text += &format!("node = \"{name}\"\n");
            }
        }
        let process = processes[0];
        Ok(text + &format!("\n[[port]]\nlisten = \"{listen}\"\nprocess = \"{process}\"\n"))
    }
}

/// Creates the data directory, and keeps other servers out of it.
fn lock(data: &Path) -> Result<File, Failed> {
    let failed = |error| Failed::write(data.display(), &error);
    if data.exists() && !data.is_dir() {
        return Err(Failed::file(data.display(), "not a directory"));
    }
    pasc_node::create_directory(data).map_err(failed)?;
    let directory = File::open(data).map_err(failed)?;
    match directory.try_lock() {
        Ok(()) => Ok(directory),
        Err(TryLockError::Error(error)) => Err(failed(error)),
        Err(TryLockError::WouldBlock) => Err(Failed::file(
            data.display(),
            "another server uses this directory; choose a different one with `--data`",
        )),
    }
}

/// Writes the cluster file, unless the directory belongs to a different server, which would seem to have lost its data.
fn save(data: &Path, text: &str, own_nodes: &[String]) -> Result<(), Failed> {
    let cluster = &data.join(FILE);
    let refuse = |why: String| {
        let advice =
            "Nothing was changed. Check the options, or choose a different directory with `--data`";
        Err(Failed::usage(format!(
            "{}: {why}. {advice}",
            data.display()
        )))
    };
    let before = match fs::exists(cluster) {
        Ok(false) => String::new(),
        _ => crate::load::cluster::read_text(cluster)?,
    };
    if before == text {
        return Ok(());
    }
    let stored = stored_nodes(data).map_err(|error| Failed::read(data.display(), &error))?;
    match (role(&before), role(text).unwrap_or_default()) {
        (None, _) if !before.is_empty() => {
            return refuse("it has a cluster.toml that `pasc serve` did not write".to_owned());
        }
        (Some(old), new) if old != new && !stored.is_empty() => {
            return refuse(format!("it holds {old}, but the options describe {new}"));
        }
        _ => {}
    }
    match stored.iter().find(|node| !own_nodes.contains(node)) {
        Some(node) => refuse(format!("it holds the state of another node, `{node}`")),
        None if before.is_empty() && (1..own_nodes.len()).contains(&stored.len()) => refuse(
            format!("it has no {FILE}, and only the nodes {}", stored.join(", ")),
        ),
        None if data.join(MARK).exists() => {
            refuse("it is the directory of one node; name the directory above it".to_owned())
        }
        None => pasc_node::replace_file(data, FILE, text.as_bytes())
            .map_err(|error| Failed::write(cluster.display(), &error)),
    }
}

fn role(cluster_file: &str) -> Option<&str> {
    cluster_file.lines().next()?.strip_prefix(HEADING)
}

/// The nodes that have saved state in a directory. Copies that were set aside have a dot in their names.
fn stored_nodes(data: &Path) -> std::io::Result<Vec<String>> {
    let mut nodes = Vec::new();
    for entry in fs::read_dir(data)? {
        let name = entry?.file_name().to_string_lossy().into_owned();
        if !name.contains('.') && data.join(&name).join(MARK).exists() {
            nodes.push(name);
        }
    }
    Ok(nodes)
}
