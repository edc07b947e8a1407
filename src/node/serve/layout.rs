//! Turns the options of `pasc serve`, and ZooKeeper's `zoo.cfg`, into a cluster file that extends a built-in one.

use super::member_list::MemberList;
use super::options::{Builtin, ServeArgs};
use super::owner::{Nodes, Owner, Server};
use pasc_console::exit::Failed;
use pasc_host::cluster_file::merge::merge;
use pasc_zookeeper::ZooCfg;
use std::fmt::Display;
use std::net::SocketAddr;
use std::path::Path;
use toml::{Table, Value, toml};

/// The distance from the client port to the node port, as in Redis Cluster.
const NODE_PORT_OFFSET: u16 = 10_000;

/// What runs on this machine.
pub(super) struct Layout {
    pub(super) owner: Owner,
    pub(super) own_nodes: Vec<String>,
    pub(super) cluster_file: Table,
}

impl Layout {
    pub(super) fn from_options(
        args: &ServeArgs,
        server: Builtin,
        data: &Path,
    ) -> Result<Layout, Failed> {
        let count = args.count();
        let port = args.port.unwrap_or(match server {
            Builtin::Zookeeper => 2181,
            Builtin::Simplekv => 6379,
        });
        let node_port = node_port(args, port)?;
        let members = MemberList::of(args, node_port)?;
        let mut layout = match args.id {
            _ if count == 1 => Layout::single(server, node_port),
            Some(id) => {
                let nodes = Nodes::Member {
                    id: id.into(),
                    count: Some(count),
                };
                Layout::cluster(server, nodes, [id])
            }
            None => Layout::cluster(server, Nodes::All(count), 1..=count),
        };
        if count > 1 {
            layout.set_count(server, count, node_port);
        }
        if let Some(numbers) = members.numbers().filter(|_| count > 1) {
            layout.add(toml! {
                process = [
                    { name = "server", numbers = (numbers.clone()), params = { server_id = "{n}" } },
                    { name = "replica", numbers = numbers },
                ]
            });
        }
        for (number, address) in &members.0 {
            let node = match count {
                1 => server.name().to_owned(),
                _ => format!("n{number}"),
            };
            let listen = Table::from_iter([(node, address.as_str().into())]);
            layout.add(toml! { nodes = { listen = listen } });
        }
        let mut table = layout.client_port(args, port)?;
        table.extend(toml! { process = (server.process()) });
        layout.add(toml! { port = [table] });
        if server == Builtin::Zookeeper {
            let servers = server_lines(args, &members, port, node_port);
            layout.add(toml! {
                [[process]]
                name = "server"
                params = { servers = servers, data_dir = (absolute(data)?), reconfig_enabled = (args.reconfig) }
            });
        }
        if args.reconfig && members.0.len() > 1 {
            layout.name_directory(data)?;
            layout.add(toml! {
                process = [
                    { name = "server", params = { follows_servers = true } },
                    { name = "replica", params = { is_steered = true } },
                ]
            });
        }
        layout.add_security(args, server.process())
    }

    pub(super) fn from_zoo_cfg(
        args: &ServeArgs,
        zoo_cfg: &ZooCfg,
        data: &Path,
    ) -> Result<Layout, Failed> {
        let server = Builtin::Zookeeper;
        let mut layout = match zoo_cfg.id() {
            Some(_) if args.node_port.is_some() => {
                let text = "`--node-port` is not for an ensemble; its nodes use the first port of `server.N`";
                return Err(Failed::usage(text));
            }
            Some(id) => Layout::cluster(
                server,
                Nodes::Member {
                    id: id.into(),
                    count: None,
                },
                [id],
            ),
            None => Layout::single(server, node_port(args, zoo_cfg.client_port())?),
        };
        layout.add(zoo_cfg.tables());
        if zoo_cfg.id().is_some() {
            layout.name_directory(data)?;
        }
        layout.add_security(args, server.process())
    }

    /// A single node is named after its server, so that its directory cannot be mistaken for another's.
    fn single(server: Builtin, node_port: u16) -> Layout {
        let name = server.name();
        let base = match server {
            Builtin::Zookeeper => "single",
            Builtin::Simplekv => "cluster",
        };
        Layout {
            owner: Owner {
                nodes: Nodes::Single,
                server: Server::Builtin(name.to_owned()),
            },
            own_nodes: vec![name.to_owned()],
            cluster_file: toml! {
                extends = (format!("builtin:{name}/{base}.toml"))
                nodes = { directory = ".", port = node_port }
                process = [{ name = (server.process()), count = 1, node = name }]
            },
        }
    }

    fn cluster(server: Builtin, nodes: Nodes, own: impl IntoIterator<Item: Display>) -> Layout {
        let name = server.name();
        Layout {
            owner: Owner {
                nodes,
                server: Server::Builtin(name.to_owned()),
            },
            own_nodes: own.into_iter().map(|number| format!("n{number}")).collect(),
            cluster_file: toml! {
                extends = (format!("builtin:{name}/cluster.toml"))
                nodes = { directory = "." }
            },
        }
    }

    /// Lets a member of an ensemble name the command that completes a change of its files.
    fn name_directory(&mut self, data: &Path) -> Result<(), Failed> {
        let quoted = pasc_console::report::quoted(absolute(data)?.as_str().unwrap_or_default());
        self.add(toml! { process = [{ name = "server", params = { quoted_directory = quoted } }] });
        Ok(())
    }

    pub(super) fn add(&mut self, tables: Table) {
        merge(&mut self.cluster_file, tables);
    }

    fn set_count(&mut self, server: Builtin, count: usize, node_port: u16) {
        let replica = (server == Builtin::Zookeeper).then_some("replica");
        for name in [server.process()].into_iter().chain(replica) {
            self.add(toml! {
                nodes = { port = node_port }
                process = [{ name = name, count = (count as i64) }]
            });
        }
    }

    /// The keys that `[[port]]` and `[http]` share.
    pub(super) fn client_port(&self, args: &ServeArgs, port: u16) -> Result<Table, Failed> {
        let listen = SocketAddr::new(args.bind(), port);
        if !args.insecure && args.tls.is_none() {
            pasc_cluster::check_is_local(listen)?;
        }
        let mut listen = listen.to_string();
        if self.own_nodes.len() > 1 {
            listen.truncate(listen.len() - port.to_string().len());
            listen += &format!("{{n+{}}}", port - 1);
        }
        let mut table = toml! { listen = listen };
        if args.client_tls {
            table.extend(toml! { tls = true });
        }
        if args.client_certificates {
            table.extend(toml! { client_certificates = "required" });
        }
        if let Some(file) = &args.client_authority {
            table.extend(toml! { authority = (absolute(file)?) });
        }
        Ok(table)
    }

    /// The cluster file names the files with keys and secrets, so that the other commands find them too.
    pub(super) fn add_security(
        mut self,
        args: &ServeArgs,
        process: &str,
    ) -> Result<Layout, Failed> {
        if let Some(directory) = &args.tls {
            self.add(toml! { tls = { directory = (absolute(directory)?) } });
        }
        if args.tls_optional {
            self.add(toml! { tls = { required = false } });
        }
        let files = [
            ("password", &args.password_file),
            ("super_digest", &args.super_digest_file),
        ];
        for (parameter, file) in files {
            if let Some(file) = file {
                let secrets = Table::from_iter([(parameter.to_owned(), absolute(file)?)]);
                self.add(toml! { process = [{ name = process, secrets = secrets }] });
            }
        }
        Ok(self)
    }
}

pub(super) fn absolute(path: &Path) -> Result<Value, Failed> {
    let whole = std::path::absolute(path).map_err(|error| Failed::read(path.display(), &error))?;
    Ok(whole.to_string_lossy().as_ref().into())
}

/// The first node port, given the first client port.
pub(super) fn node_port(args: &ServeArgs, port: u16) -> Result<u16, Failed> {
    let Some(node_port) = args.node_port.or(port.checked_add(NODE_PORT_OFFSET)) else {
        let text = format!("{port} + {NODE_PORT_OFFSET} is not a port; add `--node-port`");
        return Err(Failed::usage(text));
    };
    let nodes = args.nodes.unwrap_or(1);
    if port.abs_diff(node_port) < nodes || port.max(node_port) > u16::MAX - (nodes - 1) {
        let text = "`--port` and `--node-port` must leave each node two ports of its own";
        return Err(Failed::usage(text));
    }
    Ok(node_port)
}

/// The members as ZooKeeper lists them for clients. Curator connects to the client addresses, so these are left out unless
/// they are certain.
fn server_lines(args: &ServeArgs, members: &MemberList, port: u16, node_port: u16) -> Vec<String> {
    let line = |id: u16, node: &str, client: Option<String>| {
        let client = client.map(|it| format!(";{it}")).unwrap_or_default();
        format!("server.{id}={node}:0:participant{client}")
    };
    let have_equal_ports = (members.0.values()).all(|it| it.ends_with(&format!(":{node_port}")));
    // A name that the members resolve, such as one within a namespace of Kubernetes, may mean nothing to a client.
    let are_numeric = members
        .0
        .values()
        .all(|it| it.parse::<SocketAddr>().is_ok());
    let is_certain = have_equal_ports && are_numeric && args.bind().is_unspecified();
    let remote = (members.0.iter())
        .map(|(id, member)| line(*id, member, is_certain.then(|| format!("0.0.0.0:{port}"))));
    let local = (0..args.nodes.unwrap_or(0)).map(|index| {
        let client = SocketAddr::new(args.bind(), port + index).to_string();
        let node = format!("127.0.0.1:{}", node_port + index);
        line(
            index + 1,
            &node,
            (!args.bind().is_unspecified()).then_some(client),
        )
    });
    remote.chain(local).collect()
}

impl ServeArgs {
    /// The number of nodes on all machines.
    pub(super) fn count(&self) -> usize {
        self.members.len().max(self.nodes.unwrap_or(1).into())
    }
}
