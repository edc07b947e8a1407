//! The table `[tls]`, and the rules for the TLS keys of a `[[port]]`. `docs/reference/cluster-files.md` explains each key.

use super::Config;
use crate::config::{ClientCertificates, Port};
use serde::{Deserialize, Serialize};

/// Mutual TLS on the node ports. In each path, `{node}` stands for the name of the node.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Tls {
    /// The directory of the files that have no key of their own.
    pub directory: Option<String>,
    /// The trusted authorities.
    pub authority: Option<String>,
    /// A node's certificate.
    pub certificate: Option<String>,
    /// Its key.
    pub key: Option<String>,
    /// The certificate of the tools.
    pub admin_certificate: Option<String>,
    /// Its key.
    pub admin_key: Option<String>,
    required: Option<bool>,
}

impl Tls {
    /// The default of `directory`, beside the cluster file.
    pub const DIRECTORY: &str = "tls";
    /// The keys whose values are paths, here and in a `[[port]]`.
    pub(crate) const PATHS: [&str; 6] = [
        "directory",
        "authority",
        "certificate",
        "key",
        "admin_certificate",
        "admin_key",
    ];

    /// False while a cluster switches to TLS.
    pub fn is_required(&self) -> bool {
        self.required.unwrap_or(true)
    }
}

impl Config {
    pub(super) fn check_tls(&self) -> Result<(), String> {
        self.port
            .iter()
            .try_for_each(|port| match problem(port, self.tls.is_some()) {
                Some(problem) => Err(format!("the [[port]] {}: {problem}", port.listen)),
                None => Ok(()),
            })
    }
}

pub(super) fn problem(port: &Port, has_defaults: bool) -> Option<&'static str> {
    let checks_clients = port.client_certificates != ClientCertificates::None;
    let [certificate, key, authority] =
        [&port.certificate, &port.key, &port.authority].map(Option::is_some);
    if !port.tls {
        (certificate || key || authority || checks_clients)
            .then_some("its TLS settings need `tls = true`")
    } else if certificate != key {
        Some("`certificate` and `key` go together")
    } else if !certificate && !has_defaults {
        Some("`tls = true` needs `certificate` and `key`, or the table [tls]")
    } else if checks_clients && !authority && !has_defaults {
        Some("`client_certificates` needs `authority`, or the table [tls]")
    } else if authority && !checks_clients {
        Some(
            "`authority` has no effect unless `client_certificates` is \"optional\" or \"required\"",
        )
    } else {
        None
    }
}
