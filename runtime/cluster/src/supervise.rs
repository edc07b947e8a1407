//! Runs one node until it is stopped.
//!
//! Once corruption is detected, nothing in memory can be trusted. So the process replaces itself with a new one, which
//! recovers from disk.

use crate::obstacles::{PORT_ADVICE, persist, wait_for_address};
use crate::plan::HttpPort;
use crate::restart::{self, Cause};
use pasc_console::exit::{Code, Failed};
use pasc_core::error::Failed as NodeFailed;
use pasc_host::log_marks::CORRUPTION;
use pasc_node::memory::{self, Policy};
use pasc_node::{Ended, Node, Setup};
use std::io::ErrorKind;

/// Starts a node, and its HTTP server if it has one, and serves. Call [`restart::prepare`] first.
pub fn supervise(setup: Setup, http: Option<HttpPort>) -> Result<Code, Failed> {
    let ports = setup.ports.iter().map(|port| port.listen);
    let ports = ports.chain(http.as_ref().map(|http| http.settings.listen));
    for address in ports.chain([setup.listen]).chain(setup.metrics) {
        wait_for_address(address, restart::has_restarted());
    }
    // A running node keeps its old certificates and tokens while their files have a mistake. So that must not end a restart either.
    if restart::has_restarted() {
        persist(|| {
            let tls = http.as_ref().and_then(|it| it.tls.as_ref());
            pasc_node::check_tls_loads(&setup, tls)?;
            http.iter().try_for_each(|it| it.settings.check_tokens())
        });
    }
    let directory = setup.settings.directory.clone();
    let is_new = !directory.exists();
    restart::watch_threads(&setup)?;
    let mut node = match Policy::Abort.apply(|| Node::start(setup)) {
        Err(error) if memory::refusals() > 0 => return Err(Failed::io(error)),
        Err(error) if error.is_corruption() => {
            log::error!("{CORRUPTION}: {error}");
            restart::after(Cause::Trap, false)
        }
        started => started.map_err(failed)?,
    };
    if is_new && directory.exists() {
        log::info!("found no saved state; created {}", directory.display());
    }
    if let Some(http) = http {
        serve_http(&mut node, http)?;
    }
    restart::watch(&node);
    match node.run() {
        Ok(Ended::Stopped) => {
            log::info!("stopped");
            Ok(Code::Done)
        }
        Ok(Ended::Corrupted(why)) if node.has_damaged_code() => Err(Failed::new(
            Code::Trap,
            format!(
                "{CORRUPTION}: {why}. The system's cache of that file may be damaged, so reboot this machine"
            ),
        )),
        Ok(Ended::Corrupted(why)) => {
            log::error!("{CORRUPTION}: {why}");
            restart::after(Cause::Trap, node.was_useful())
        }
        Err(error) if error.is_out_of_memory() => {
            log::error!("{error}");
            restart::after(Cause::Memory, node.was_useful())
        }
        Err(error) => Err(failed(error)),
    }
}

fn serve_http(node: &mut Node, HttpPort { mut settings, tls }: HttpPort) -> Result<(), Failed> {
    let tls = tls
        .map(|tls| node.server_tls(tls))
        .transpose()
        .map_err(Failed::usage)?;
    let scheme = if tls.is_some() { "https" } else { "http" };
    let (service, address, listen) = (
        settings.service.clone(),
        settings.address.clone(),
        settings.listen,
    );
    settings.on_corruption = |what| {
        log::error!("{CORRUPTION}: {what}");
        restart::after(Cause::Trap, true)
    };
    let on_corruption = settings.on_corruption;
    let server = pasc_http::Server::bind(settings, tls).map_err(Failed::io)?;
    let listen = server.local_address().unwrap_or(listen);
    let inlet = node.attach(&address, server.deliverer());
    node.attend(server.health());
    let started = server.start(move |frames| match pasc_core::service::bundle(frames) {
        Ok(bundles) => inlet.send(&bundles),
        Err(damaged) => on_corruption(&damaged.to_string()),
    });
    started.map_err(|error| Failed::io(format!("cannot start the HTTP server: {error}")))?;
    log::info!("`{service}` listens on {scheme}://{listen}");
    Ok(())
}

fn failed(failed: NodeFailed) -> Failed {
    match &failed {
        NodeFailed::Setup(text) => Failed::usage(text),
        NodeFailed::Network(_, error) if error.kind() == ErrorKind::AddrInUse => {
            Failed::io(format!("{failed}. {PORT_ADVICE}"))
        }
        _ => Failed::io(pasc_node::explain(&failed)),
    }
}
