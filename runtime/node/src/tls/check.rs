//! Checks the TLS files of a node that has not started yet.

use super::{Credentials, Usage};
use crate::setup::{PortTls, Setup, TlsFiles};

/// Fails if the node could not load its files, or if others would refuse its certificate. Returns warnings.
pub fn check_tls(setup: &Setup) -> Result<Vec<String>, String> {
    let mut warnings = Vec::new();
    for (files, usage) in all_files(setup, None) {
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

/// Only fails if the node could not load its files, or those of its `http` port.
pub fn check_tls_loads(setup: &Setup, http: Option<&PortTls>) -> Result<(), String> {
    all_files(setup, http).try_for_each(|(files, usage)| Credentials::load(files, usage).map(drop))
}

fn all_files<'a>(
    setup: &'a Setup,
    http: Option<&'a PortTls>,
) -> impl Iterator<Item = (&'a TlsFiles, Usage)> {
    let own = setup.tls.iter();
    let own = own.map(|tls| (&tls.files, Usage::of_node(&setup.settings.node, &tls.place)));
    let ports = setup.ports.iter().filter_map(|port| port.tls.as_ref());
    let ports = ports.chain(http);
    own.chain(ports.map(|tls| (&tls.files, Usage::Port(tls.client_certificates))))
}
