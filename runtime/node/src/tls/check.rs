//! Checks the TLS files of a node that has not started yet.

use super::{Credentials, Usage};
use crate::setup::Extras;

/// Fails if the node could not load its files, or if others would refuse its certificate. Returns warnings.
pub fn check_tls(node: &str, extras: &Extras) -> Result<Vec<String>, String> {
    let own = extras.tls.iter();
    let own = own.map(|tls| (&tls.files, Usage::of_node(node, &tls.place)));
    let ports = extras.ports.values().filter_map(|port| port.tls.as_ref());
    let ports = ports.map(|tls| (&tls.files, Usage::Port(tls.client_certificates)));
    let mut warnings = Vec::new();
    for (files, usage) in own.chain(ports) {
        let advice = match usage {
            Usage::Node(_) => {
                "; replace it, or create certificates with `pasc cert init` and pass them with `--tls DIRECTORY`"
            }
            _ => "; replace it",
        };
        let credentials = Credentials::load(files, usage)?;
        credentials.check_own().map_err(|flaw| flaw + advice)?;
        warnings.extend(credentials.expiry_warnings());
        warnings.extend(credentials.warn_of_weak_signature());
    }
    Ok(warnings)
}
