//! The ports of a server: for clients, for the AdminServer's commands, and for metrics.

use super::members::{ANY_HOST, Socket};
use super::properties::Properties;
use super::security::take_client_tls;
use pasc_console::exit::Failed;
use std::net::{Ipv4Addr, Ipv6Addr, TcpListener, TcpStream};
use toml::Table;

const ADMIN_PORT: u16 = 8080;
const METRICS_PORT: u16 = 7000;

pub(super) struct Ports {
    pub(super) client: Option<Socket>,
    /// With the TLS keys of its `[[port]]`.
    pub(super) secure: Option<(Socket, Table)>,
    /// With the path of its commands.
    pub(super) admin: Option<(Socket, String)>,
    pub(super) metrics: Option<Socket>,
}

impl Ports {
    /// `listed` is the client address in this server's own `server.N` line.
    pub(super) fn take(
        properties: &mut Properties,
        listed: Option<&Socket>,
    ) -> Result<Ports, Failed> {
        let client = take_socket(properties, "clientPort")?;
        if let (Some(client), Some(listed)) = (&client, listed)
            && (client.port != listed.port || client.host != ANY_HOST && client != listed)
        {
            let text = format!("clients have the address {client}, but {listed} in `server.N`");
            return Err(properties.error(text));
        }
        let secure = match take_socket(properties, "secureClientPort")? {
            Some(socket) => Some((socket, take_client_tls(properties)?)),
            None => None,
        };
        Ok(Ports {
            client: listed.cloned().or(client),
            secure,
            admin: take_admin(properties)?,
            metrics: take_metrics(properties)?,
        })
    }

    /// The port for clients, preferably the one without TLS.
    pub(super) fn main(&self) -> Option<&Socket> {
        let secure = self.secure.as_ref().map(|(socket, _)| socket);
        self.client.as_ref().or(secure)
    }

    /// The `[[port]]` tables. Adds what the server must know about them to its parameters.
    pub(super) fn tables(&self, params: &mut Table) -> Vec<Table> {
        let mut tables = Vec::new();
        let mut add = |parameter: &str, socket: &Socket, mut table: Table| {
            params.insert(parameter.to_owned(), i64::from(socket.port).into());
            table.insert("listen".to_owned(), listen_address(socket).into());
            table.insert("process".to_owned(), "server".into());
            tables.push(table);
        };
        if let Some(socket) = &self.client {
            add("client_port", socket, Table::new());
        }
        if let Some((socket, tls)) = &self.secure {
            add("secure_client_port", socket, tls.clone());
        }
        if let Some((socket, url)) = &self.admin {
            add("admin_port", socket, Table::new());
            params.insert("admin_url".to_owned(), url.as_str().into());
        }
        tables
    }
}

fn take_socket(properties: &mut Properties, key: &str) -> Result<Option<Socket>, Failed> {
    let address = format!("{key}Address");
    match properties.port(key)? {
        Some(port) => Ok(Some(Socket::new(
            properties.host(&address).as_deref(),
            port,
        ))),
        None => match properties.take(&address) {
            Some(address) => Err(address.error(format!("needs `{key}`"))),
            None => Ok(None),
        },
    }
}

/// ZooKeeper opens this port only if Jetty is installed, so a file that does not mention it may not expect it.
fn take_admin(properties: &mut Properties) -> Result<Option<(Socket, String)>, Failed> {
    let is_enabled = properties.lenient_flag("admin.enableServer");
    if is_enabled == Some(false) {
        return Ok(None);
    }
    let port = properties.lenient_number("admin.serverPort", 0..=u16::MAX.into())?;
    let port = port.map(|port| port as u16);
    let host = properties.host("admin.serverAddress");
    let url = properties.text("admin.commandURL");
    let is_wanted = is_enabled.is_some() || port.is_some() || host.is_some() || url.is_some();
    let socket = Socket::new(host.as_deref(), port.unwrap_or(ADMIN_PORT));
    let url = url.unwrap_or_else(|| "/commands".to_owned());
    Ok((is_wanted && socket.port != 0).then_some((socket, url)))
}

fn take_metrics(properties: &mut Properties) -> Result<Option<Socket>, Failed> {
    let provider = properties.take_if(|it| {
        it.key == "metricsProvider.className" && it.value.ends_with("PrometheusMetricsProvider")
    });
    let default = (!provider.is_empty()).then_some(METRICS_PORT);
    let port = properties.port("metricsProvider.httpPort")?.or(default);
    Ok(port.map(|port| Socket::new(properties.host("metricsProvider.httpHost").as_deref(), port)))
}

/// For Java, `0.0.0.0` includes all IPv6 addresses.
pub(super) fn listen_address(socket: &Socket) -> String {
    match socket.host == ANY_HOST && has_dual_stack() {
        true => format!("[::]:{}", socket.port),
        false => socket.to_string(),
    }
}

/// Whether IPv6 is available, and its sockets accept IPv4 too.
fn has_dual_stack() -> bool {
    let probe = TcpListener::bind((Ipv6Addr::UNSPECIFIED, 0)).and_then(|listener| {
        TcpStream::connect((Ipv4Addr::LOCALHOST, listener.local_addr()?.port()))
    });
    probe.is_ok()
}
