//! The credentials of a port for clients, for a server that runs its own sessions.

use super::{Certificate, Usage, Watched, is_refusal, refusal::to_io};
use crate::setup::PortTls;
use pasc_core::logbook::Logbook;
use rustls::pki_types::CertificateDer;
use rustls::{ServerConfig, ServerConnection};
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

/// Follows its files, as a node's own ports do.
#[derive(Clone)]
pub struct ServerTls {
    watched: Arc<Watched>,
    log: Logbook,
}

/// The certificates that a client has shown, and the configuration that last accepted them.
pub struct ClientChain {
    certificates: Vec<CertificateDer<'static>>,
    accepted_by: Arc<ServerConfig>,
}

impl ServerTls {
    pub(crate) fn start(tls: PortTls, log: &Logbook) -> Result<ServerTls, String> {
        let watched = Watched::start(tls.files, Usage::Port(tls.client_certificates), log)?;
        let log = log.clone();
        Ok(ServerTls { watched, log })
    }

    /// The configuration for a new connection.
    pub fn config(&self) -> Arc<ServerConfig> {
        self.watched.current().server_config()
    }

    /// Checks a client again if the files have changed.
    pub fn check_again(&self, client: &mut ClientChain) -> Result<(), String> {
        let current = self.watched.current();
        let config = current.server_config();
        if !Arc::ptr_eq(&config, &client.accepted_by) {
            let checked = current.check_chain(&client.certificates);
            checked.map_err(|error| error.to_string())?;
            client.accepted_by = config;
        }
        Ok(())
    }

    /// Counts and logs a failed handshake, unless the client merely went away.
    pub fn note_refusal(&self, client: SocketAddr, error: &io::Error) {
        let cause = error.get_ref().and_then(|it| it.downcast_ref()).map(to_io);
        if let Some(cause) = cause.filter(is_refusal) {
            let whom = format!("an HTTP client at {}", client.ip());
            self.log.refusal(&whom, &cause.to_string());
        }
    }
}

impl ClientChain {
    /// Takes the certificates of a finished handshake.
    pub fn new(connection: &ServerConnection, accepted_by: Arc<ServerConfig>) -> ClientChain {
        ClientChain {
            certificates: connection.peer_certificates().unwrap_or_default().to_vec(),
            accepted_by,
        }
    }

    /// The common name, or else the first host name. It is empty if the certificate has neither.
    pub fn name(&self) -> Option<String> {
        let parsed = Certificate::parse(self.certificates.first()?);
        let mut names = parsed
            .into_iter()
            .flat_map(|it| [it.common_name].into_iter().chain(it.hosts));
        Some(names.find(|name| !name.is_empty()).unwrap_or_default())
    }
}
