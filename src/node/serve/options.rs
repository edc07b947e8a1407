//! The options of `pasc serve`.

use crate::node::logging::LogForm;
use clap::{Args, value_parser};
use pasc_console::exit::Failed;
use pasc_run::cli::assignment;
use pasc_run::cli::optimise::OptimiseArgs;
use std::net::IpAddr;
use std::path::PathBuf;

pub(super) const MAX_NODES: u16 = 9;

const EXAMPLES: &str = "\
Examples:
  Your own program on three nodes, with HTTP on the ports 8080 to 8082:
    pasc serve counter.pasc --nodes 3 --new-state
    curl localhost:8080/Increment --json '{\"by\": 2}'

  Replace its data with a backup; this exits without serving:
    pasc serve counter.pasc --nodes 3 --restore monday.backup --replace

  One server for ZooKeeper clients on port 2181:
    pasc serve zookeeper --new-state

  Three nodes for Redis clients on this machine, on the ports 6379 to 6381:
    pasc serve simplekv --nodes 3 --new-state

  In place of a stopped ZooKeeper server, with its settings and data:
    pasc serve zookeeper --config /etc/zookeeper/conf/zoo.cfg

  The second of three members of an ensemble:
    pasc serve zookeeper --id 2 --members zk1,zk2,zk3 --bind 0.0.0.0 --tls /etc/pasc/tls";

#[derive(Clone)]
pub(super) enum Server {
    Builtin(Builtin),
    Program(PathBuf),
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Builtin {
    Zookeeper,
    Simplekv,
}

#[derive(Args, Clone)]
#[command(after_help = EXAMPLES)]
pub(crate) struct ServeArgs {
    /// A `.pasc` program to replicate and serve over HTTP, `zookeeper` for ZooKeeper clients, or `simplekv` for Redis clients
    #[arg(value_parser = Server::parse)]
    pub(super) server: Server,
    /// Port for clients; further local nodes use the next ones [default: 8080 for a program, 2181 for zookeeper, 6379 for simplekv]
    #[arg(long, value_parser = value_parser!(u16).range(1..))]
    pub(super) port: Option<u16>,
    /// Address for clients; `0.0.0.0` accepts them from everywhere [default: 127.0.0.1]
    #[arg(long, value_name = "IP")]
    pub(super) bind: Option<IpAddr>,
    /// Directory for the saved state [default: SERVER-data, or with `--config`, `pasc` in `dataLogDir`]
    #[arg(long, value_name = "DIRECTORY")]
    pub(super) data: Option<PathBuf>,
    /// Start with empty state; needed at the first start, and refused later
    #[arg(long, conflicts_with = "restore")]
    pub(super) new_state: bool,
    /// Drop an option that the data directory remembers, such as `password-file` or `param.fee`; can be repeated
    #[arg(long, value_name = "OPTION[.NAME]")]
    pub(super) forget: Vec<String>,
    /// Also serve /metrics, /ready, /health and /status at this address, which accepts no messages
    #[arg(long, value_name = "HOST:PORT")]
    pub(super) metrics: Option<String>,
    /// Format of the log on stderr
    #[arg(long, value_enum, default_value_t = LogForm::Text, value_name = "FORMAT")]
    pub(super) log: LogForm,
    /// Run each lane on its own physical core, to catch a core that miscalculates (Linux)
    #[arg(long, conflicts_with = "nodes")]
    pub(super) two_cores: bool,
    #[command(flatten)]
    pub(super) optimise: OptimiseArgs,
    /// Override a setting of the cluster file, such as `process.server.params.tick=3000000`
    #[arg(long, value_name = "KEY=VALUE")]
    pub(super) set: Vec<String>,
    /// Set a parameter of the program
    #[arg(long, value_name = "NAME=VALUE", value_parser = assignment)]
    #[arg(help_heading = "For a program")]
    pub(super) param: Vec<(String, String)>,
    /// Set a limit of the program's virtual machine, such as `outputs=100`
    #[arg(long, value_name = "NAME=VALUE", value_parser = assignment)]
    #[arg(help_heading = "For a program")]
    pub(super) limit: Vec<(String, String)>,
    /// File with a line `NAME TOKEN` for each caller of the program
    #[arg(long, value_name = "FILE")]
    #[arg(help_heading = "For a program")]
    pub(super) token_file: Option<PathBuf>,
    /// Let callers send only these messages to the program [default: all that have a handler, except those that it sends only to itself]
    #[arg(long, value_name = "MESSAGE,…", value_delimiter = ',')]
    #[arg(help_heading = "For a program")]
    pub(super) expose: Vec<String>,
    /// Serve the program only under these host names, as a proxy passes them on, and on `localhost`
    #[arg(long, value_name = "HOST,…", value_delimiter = ',')]
    #[arg(help_heading = "For a program")]
    pub(super) allow_host: Vec<String>,
    /// Let web pages of these origins call the program, as in `https://shop.example`
    #[arg(long, value_name = "ORIGIN,…", value_delimiter = ',')]
    #[arg(help_heading = "For a program")]
    pub(super) allow_origin: Vec<String>,
    /// Go back to an earlier version of the program even if that discards data or passes a migration; applies to one program
    #[arg(long)]
    #[arg(help_heading = "For a program")]
    pub(super) force_rollback: bool,
    /// ZooKeeper's zoo.cfg; at the first start, the server imports ZooKeeper's data
    #[arg(long, value_name = "FILE")]
    #[arg(conflicts_with_all = ["port", "bind", "nodes", "members", "id", "client_tls"])]
    #[arg(help_heading = "For zookeeper")]
    pub(super) config: Option<PathBuf>,
    /// Let ZooKeeper clients change the members with `reconfig`, and let `--members` change between starts
    #[arg(long, conflicts_with = "config")]
    #[arg(help_heading = "For zookeeper")]
    pub(super) reconfig: bool,
    /// File with the digest of ZooKeeper's super user, as in `super:HASH`
    #[arg(long, value_name = "FILE")]
    #[arg(help_heading = "For zookeeper")]
    pub(super) super_digest_file: Option<PathBuf>,
    /// File with the password for Redis clients
    #[arg(long, value_name = "FILE")]
    #[arg(help_heading = "For simplekv")]
    pub(super) password_file: Option<PathBuf>,
    /// Run a cluster of this many nodes on this machine
    #[arg(long, value_name = "COUNT", value_parser = value_parser!(u16).range(1..=MAX_NODES.into()))]
    #[arg(conflicts_with_all = ["members", "metrics", "log"])]
    #[arg(help_heading = "Clusters")]
    pub(super) nodes: Option<u16>,
    /// The members of a cluster on several machines; without ids, they count from 1 in this order
    #[arg(
        long,
        value_name = "[ID=]HOST[:PORT],…",
        value_delimiter = ',',
        requires = "id"
    )]
    #[arg(help_heading = "Clusters")]
    pub(super) members: Vec<String>,
    /// The id of this machine in `--members`
    #[arg(long, value_name = "NUMBER", requires = "members")]
    #[arg(help_heading = "Clusters")]
    pub(super) id: Option<u16>,
    /// Port for other nodes and for `pasc status` [default: the client port plus 10000]
    #[arg(long, value_name = "PORT", value_parser = value_parser!(u16).range(1..))]
    #[arg(help_heading = "Clusters")]
    pub(super) node_port: Option<u16>,
    /// Let a new cluster start with a majority of its members; use it for the first start only
    #[arg(long)]
    #[arg(help_heading = "Clusters")]
    pub(super) bootstrap: bool,
    /// Use TLS between nodes, with the certificates that `pasc cert` has put into this directory
    #[arg(long, value_name = "DIRECTORY")]
    #[arg(help_heading = "Security")]
    pub(super) tls: Option<PathBuf>,
    /// Also accept nodes without TLS, while a running cluster switches to it
    #[arg(long, requires = "tls")]
    #[arg(help_heading = "Security")]
    pub(super) tls_optional: bool,
    /// Use TLS on the port for clients too
    #[arg(long, requires = "tls")]
    #[arg(help_heading = "Security")]
    pub(super) client_tls: bool,
    /// Accept only clients with a trusted certificate
    #[arg(long, requires = "client_tls")]
    #[arg(help_heading = "Security")]
    pub(super) client_certificates: bool,
    /// File with the trusted authorities and self-signed certificates of clients [default: the nodes' authority]
    #[arg(long, value_name = "FILE", requires = "client_certificates")]
    #[arg(help_heading = "Security")]
    pub(super) client_authority: Option<PathBuf>,
    /// Allow unencrypted and unauthenticated connections from other machines
    #[arg(long)]
    #[arg(help_heading = "Security")]
    pub(super) insecure: bool,
    /// Restore this backup, dump or node directory into the data directory, and exit
    #[arg(long, value_name = "FILE")]
    #[arg(help_heading = "Restoring")]
    pub(super) restore: Option<PathBuf>,
    /// With `--restore`: the other members are still running, and this one rejoins them
    #[arg(long, requires = "restore")]
    #[arg(help_heading = "Restoring")]
    pub(super) rejoin: bool,
    /// With `--restore`: keep everything before the damage in a directory or backup
    #[arg(long, requires = "restore")]
    #[arg(help_heading = "Restoring")]
    pub(super) salvage: bool,
    /// With `--restore`: replace the state that the directory already has
    #[arg(long, requires = "restore")]
    #[arg(help_heading = "Restoring")]
    pub(super) replace: bool,
    /// With `--restore`: keep the program in the backup, instead of converting the state for the given one
    #[arg(long, requires = "restore", conflicts_with = "rejoin")]
    #[arg(help_heading = "Restoring")]
    pub(super) keep_program: bool,
    /// With `--restore`: go ahead even if the old cluster still runs, the members could split, or the source is empty or partial
    #[arg(long, requires = "restore", conflicts_with = "rejoin")]
    #[arg(help_heading = "Restoring")]
    pub(super) force: bool,
}

impl Server {
    fn parse(text: &str) -> Result<Server, String> {
        let all = [Builtin::Zookeeper, Builtin::Simplekv];
        match all.into_iter().find(|builtin| builtin.name() == text) {
            Some(builtin) => Ok(Server::Builtin(builtin)),
            None if text.ends_with(".pasc") || text.ends_with(".pascb") => {
                Ok(Server::Program(text.into()))
            }
            None => Err(format!(
                "expected `zookeeper`, `simplekv` or a `.pasc` file{}",
                pasc_traces::near::did_you_mean(text, all.map(Builtin::name))
            )),
        }
    }

    pub(super) fn default_directory(&self) -> PathBuf {
        let name = match self {
            Server::Builtin(builtin) => builtin.name().into(),
            Server::Program(path) => path.file_stem().unwrap_or_default().to_string_lossy(),
        };
        format!("{name}-data").into()
    }
}

impl Builtin {
    pub(super) fn name(self) -> &'static str {
        match self {
            Builtin::Zookeeper => "zookeeper",
            Builtin::Simplekv => "simplekv",
        }
    }

    /// The process that serves the clients.
    pub(super) fn process(self) -> &'static str {
        match self {
            Builtin::Zookeeper => "server",
            Builtin::Simplekv => "store",
        }
    }
}

impl ServeArgs {
    pub(super) fn bind(&self) -> IpAddr {
        self.bind.unwrap_or(std::net::Ipv4Addr::LOCALHOST.into())
    }

    /// Refuses the options of other servers.
    pub(super) fn check(&self) -> Result<(), Failed> {
        const PROGRAM: &str = "a `.pasc` program";
        let (zookeeper, simplekv) = (Builtin::Zookeeper.name(), Builtin::Simplekv.name());
        let own = match self.server {
            Server::Builtin(builtin) => builtin.name(),
            Server::Program(_) => PROGRAM,
        };
        let options = [
            ("--config", self.config.is_some(), zookeeper),
            ("--reconfig", self.reconfig, zookeeper),
            (
                "--super-digest-file",
                self.super_digest_file.is_some(),
                zookeeper,
            ),
            ("--password-file", self.password_file.is_some(), simplekv),
            ("--force-rollback", self.force_rollback, PROGRAM),
            ("--keep-program", self.keep_program, PROGRAM),
            ("--param", !self.param.is_empty(), PROGRAM),
            ("--limit", !self.limit.is_empty(), PROGRAM),
            ("--token-file", self.token_file.is_some(), PROGRAM),
            ("--expose", !self.expose.is_empty(), PROGRAM),
            ("--allow-host", !self.allow_host.is_empty(), PROGRAM),
            ("--allow-origin", !self.allow_origin.is_empty(), PROGRAM),
        ];
        match options
            .iter()
            .find(|(_, is_given, server)| *is_given && *server != own)
        {
            Some((option, _, server)) => {
                Err(Failed::usage(format!("`{option}` is only for {server}")))
            }
            None => Ok(()),
        }
    }
}
