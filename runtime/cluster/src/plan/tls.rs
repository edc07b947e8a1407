//! The TLS settings of a node, of its ports and of the tools that connect to it.

use super::{Plan, resolve};
use crate::names::{ADMIN, AUTHORITY, certificate_file, key_file, node_stem};
use pasc_console::exit::Failed;
use pasc_host::cluster_file::Tls;
use pasc_host::config::{ClientCertificates, Port};
use pasc_node::{Endpoint, NodeTls, PortTls, Setup, TlsFiles};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

impl Plan {
    /// How a tool reaches a node.
    pub fn endpoint(&self, node: usize) -> Result<Endpoint, Failed> {
        self.endpoint_at(node, self.address(node)?)
    }

    /// The same for a node whose address is known.
    pub fn endpoint_at(&self, node: usize, address: SocketAddr) -> Result<Endpoint, Failed> {
        let place = self.place(node)?;
        self.endpoint_of(node, &self.members.nodes[node], place, address)
    }

    /// The same for a member that has joined since the cluster file was written.
    pub fn endpoint_of_unlisted(&self, name: &str, place: &str) -> Result<Endpoint, String> {
        self.endpoint_of(0, name, place.to_owned(), resolve(place)?)
            .map_err(|failed| failed.text.to_string())
    }

    /// It uses the administrator's files that the cluster file has for `node`.
    fn endpoint_of(
        &self,
        node: usize,
        name: &str,
        place: String,
        address: SocketAddr,
    ) -> Result<Endpoint, Failed> {
        let Some(tls) = &self.config.tls else {
            return Ok(Endpoint::from(address).with_key(self.find_key(), name));
        };
        let files = self.files(node, ADMIN, [&tls.admin_certificate, &tls.admin_key]);
        if !tls.is_required() && !files.certificate.exists() {
            return Ok(Endpoint::from(address).with_key(self.find_key(), name));
        }
        let tls = NodeTls {
            files,
            place,
            is_required: tls.is_required(),
        };
        let endpoint = Endpoint::with_tls(address, name, &tls);
        endpoint
            .map(|it| it.with_key(self.find_key(), name))
            .map_err(|why| {
                Failed::io(format!(
                    "{why}. This cluster uses TLS, so tools need an administrator's certificate"
                ))
            })
    }

    /// The directory of the TLS files that the cluster file does not name.
    pub fn tls_directory(&self) -> Option<&Path> {
        let directory = self.config.tls.as_ref()?.directory.as_deref();
        Some(directory.unwrap_or(Tls::DIRECTORY).as_ref())
    }

    pub(super) fn node_tls(&self, node: usize) -> Result<Option<NodeTls>, Failed> {
        let place = self.place(node)?;
        Ok(self.config.tls.as_ref().map(|tls| NodeTls {
            files: self.node_files(node, [&tls.certificate, &tls.key]),
            place,
            is_required: tls.is_required(),
        }))
    }

    pub(super) fn port_tls(&self, node: usize, port: &Port) -> Option<PortTls> {
        let own = match (&self.config.tls, &port.certificate) {
            (Some(tls), None) => [&tls.certificate, &tls.key],
            _ => [&port.certificate, &port.key],
        };
        let mut files = self.node_files(node, own);
        let authority = port.authority.as_ref().map(|path| self.expand(node, path));
        let checks_clients = port.client_certificates != ClientCertificates::None;
        files.authority = authority.or(files.authority).filter(|_| checks_clients);
        port.tls.then_some(PortTls {
            files,
            client_certificates: port.client_certificates,
        })
    }

    fn node_files(&self, node: usize, given: [&Option<String>; 2]) -> TlsFiles {
        self.files(node, &node_stem(&self.members.nodes[node]), given)
    }

    /// The given certificate and key, or else those that `pasc cert` writes for this stem.
    fn files(&self, node: usize, stem: &str, [certificate, key]: [&Option<String>; 2]) -> TlsFiles {
        let directory = self.tls_directory().unwrap_or(Path::new(""));
        let choose = |given: &Option<String>, name: String| {
            let default = || directory.join(name).to_string_lossy().into_owned();
            self.expand(node, &given.clone().unwrap_or_else(default))
        };
        let tls = self.config.tls.as_ref();
        TlsFiles {
            certificate: choose(certificate, certificate_file(stem)),
            key: choose(key, key_file(stem)),
            authority: tls.map(|tls| choose(&tls.authority, certificate_file(AUTHORITY))),
        }
    }

    pub(super) fn expand(&self, node: usize, path: &str) -> PathBuf {
        path.replace("{node}", &self.members.nodes[node]).into()
    }
}

/// Refuses a node that other machines could reach without TLS, or whose clients there would need no credential. Once its node port
/// requires TLS, a plain port for clients is taken as a choice, and only logged.
pub fn check_is_protected(setup: &Setup, has_credentials: bool) -> Result<(), Failed> {
    let requires_tls = setup.tls.as_ref().is_some_and(|tls| tls.is_required);
    for port in &setup.ports {
        let Err(failed) = check_is_local(port.listen) else {
            continue;
        };
        let is_certified = |tls: &PortTls| tls.client_certificates == ClientCertificates::Required;
        if port.tls.is_none() && !requires_tls {
            return Err(failed);
        } else if !has_credentials && !port.tls.as_ref().is_some_and(is_certified) {
            return Err(Failed::usage(format!(
                "anyone who reaches {} could read and change the data; require a password or client certificates, or allow it with `--insecure`",
                port.listen
            )));
        } else if port.tls.is_none() {
            log::warn!(
                "clients from other machines can connect to {} without TLS",
                port.listen
            );
        }
    }
    match (check_is_local(setup.listen), &setup.tls) {
        _ if requires_tls => Ok(()),
        (Err(_), Some(_)) => Err(Failed::usage(format!(
            "{} can be reached from other machines without TLS while `tls.required` is false; allow it with `--insecure`",
            setup.listen
        ))),
        (checked, _) => checked,
    }
}

/// Refuses to listen on an address that other machines can reach.
pub fn check_is_local(address: SocketAddr) -> Result<(), Failed> {
    if address.ip().to_canonical().is_loopback() {
        return Ok(());
    }
    Err(Failed::usage(format!(
        "{address} can be reached from other machines, but connections are neither encrypted nor \
         authenticated; set up TLS (see `pasc cert --help`), or allow it with `--insecure`"
    )))
}
