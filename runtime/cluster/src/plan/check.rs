//! Finds out whether a node could start and find its peers. It opens no port and writes no file.

use super::{Plan, resolve};
use crate::obstacles::try_bind;
use nix::errno::Errno;
use nix::unistd::{AccessFlags, access};
use pasc_console::exit::Failed;
use pasc_core::recovery::Offline;
use pasc_host::members::numbered;
use pasc_node::{Setup, offline_system};
use std::net::SocketAddr;
use std::path::Path;

impl Plan {
    /// Like [`Plan::setup`], but fails where a start would wait or fail. A port may be in use, because the server that the node
    /// will replace can still be running.
    pub fn checked_setup(mut self, node: usize, metrics: Option<&str>) -> Result<Setup, Failed> {
        let places = (0..self.members.nodes.len()).map(|node| self.place(node));
        let mut names = places.collect::<Result<Vec<_>, _>>()?;
        for (member, kind) in self.on(node) {
            let ports = self.config.port.iter().filter(|it| it.process == kind.name);
            names.extend(ports.map(|port| numbered(&port.listen, member.number)));
        }
        let mut found = Vec::new();
        for name in names.iter().map(String::as_str).chain(metrics) {
            let advice = "; correct the name, or add it to DNS or /etc/hosts";
            let address = resolve(name).map_err(|why| Failed::usage(why + advice))?;
            if found.contains(&address) {
                return Err(Failed::usage(format!(
                    "two settings lead to {address}; change one of them"
                )));
            }
            found.push(address);
        }
        let residents = self.residents(node);
        Offline::start(&offline_system(), &residents)
            .map_err(|error| Failed::usage(error.to_string()))?;
        self.waits_for_names = false;
        let setup = self.setup(node, residents, metrics)?;
        let ports = setup.ports.iter().map(|port| port.listen);
        check_addresses(&Vec::from_iter(
            ports.chain([setup.listen]).chain(setup.metrics),
        ))?;
        check_writable(&setup.settings.directory)?;
        Ok(setup)
    }
}

fn check_addresses(addresses: &[SocketAddr]) -> Result<(), Failed> {
    for (index, address) in addresses.iter().enumerate() {
        let overlaps = |other: &SocketAddr| {
            let is_wildcard = other.ip().is_unspecified() || address.ip().is_unspecified();
            other == address || is_wildcard && other.port() == address.port()
        };
        let problem = match try_bind(*address) {
            _ if addresses[..index].iter().any(overlaps) => {
                "two settings name this port; change one of them"
            }
            Ok(()) | Err(Errno::EADDRINUSE) => continue,
            Err(Errno::EADDRNOTAVAIL) => {
                "this machine does not have that address; check the address, and which member this is"
            }
            Err(Errno::EACCES) => "this user may not open that port; choose one above 1023",
            Err(error) => error.desc(),
        };
        return Err(Failed::usage(format!(
            "cannot listen on {address}: {problem}"
        )));
    }
    Ok(())
}

/// Fails unless this user can write to a directory, or create it.
pub fn check_writable(directory: &Path) -> Result<(), Failed> {
    let existing = directory
        .ancestors()
        .find(|it| it.exists() || it.is_symlink());
    let existing = existing.unwrap_or(Path::new("."));
    if !existing.is_dir() {
        return Err(Failed::file(
            existing.display(),
            "not a directory; correct the path",
        ));
    }
    let rights = AccessFlags::R_OK | AccessFlags::W_OK | AccessFlags::X_OK;
    access(existing, rights).map_err(|error| {
        let advice = "run pasc as the owner of the directory, or change the owner with `chown`";
        Failed::file(
            existing.display(),
            format!("cannot write here ({}); {advice}", error.desc()),
        )
    })
}
