//! The table `[http]`. `docs/reference/cluster-files.md` explains each key.

use super::Config;
use crate::config::{ClientCertificates, Port, check_socket};
use crate::members::numbered;
use serde::{Deserialize, Serialize};

/// The port on which each member of a replicated program serves HTTP. In each path, `{node}` stands for the name of the
/// node.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Http {
    /// Address and port; `{n}` stands for the number of the member.
    pub listen: String,
    /// The replicated process, if there are several.
    pub process: Option<String>,
    /// Whether the port speaks TLS.
    #[serde(default)]
    pub tls: bool,
    /// The file of its certificate, if not the node's.
    pub certificate: Option<String>,
    /// The file of that certificate's key.
    pub key: Option<String>,
    /// The file of the authorities for client certificates, if not the node's.
    pub authority: Option<String>,
    /// Whether clients need a certificate.
    #[serde(default)]
    pub client_certificates: ClientCertificates,
    /// The file of the callers' tokens.
    pub tokens: Option<String>,
    /// The messages that callers may send, if not all.
    pub expose: Option<Vec<String>>,
    /// Whether decimals and dates are text, even in a service that has answered with records.
    #[serde(default)]
    pub decimals_and_dates_as_text: bool,
    /// The host names under which callers reach the service, if others are to be refused.
    #[serde(default)]
    pub allowed_hosts: Vec<String>,
    /// The origins of the web pages that may call it.
    #[serde(default)]
    pub allowed_origins: Vec<String>,
}

impl Http {
    /// The keys whose values are paths.
    pub(crate) const PATHS: [&str; 4] = ["certificate", "key", "authority", "tokens"];

    /// The keys that it shares with a `[[port]]`.
    pub fn port(&self) -> Port {
        Port {
            listen: self.listen.clone(),
            process: String::new(),
            name: String::new(),
            tls: self.tls,
            certificate: self.certificate.clone(),
            key: self.key.clone(),
            authority: self.authority.clone(),
            client_certificates: self.client_certificates,
        }
    }

    pub(super) fn check(&self, config: &Config) -> Result<(), String> {
        check_socket(&numbered(&self.listen, 1))?;
        let problem = super::tls::problem(&self.port(), config.tls.is_some());
        problem.map_or(Ok(()), |problem| Err(problem.to_owned()))
    }
}
