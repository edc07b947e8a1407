//! Asks the other nodes whether they are ready, before this one has links to them.

use crate::endpoint::Endpoint;
use crate::watchdog;
use pasc_core::recovery::Peers;
use std::io::ErrorKind;
use std::net::{SocketAddr, ToSocketAddrs};
use std::time::Duration;

const PATIENCE: Duration = Duration::from_secs(1);

/// Takes the `host:port` of each peer. Every node answers this probe without TLS.
pub(crate) fn ask_readiness(places: &[String]) -> Peers {
    let resolve = |place: &String| watchdog::rest(|| place.to_socket_addrs()).unwrap_or_default();
    let addresses = places.iter().flat_map(resolve);
    addresses
        .map(|address| watchdog::rest(|| ask(address)))
        .max()
        .unwrap_or(Peers::Silent)
}

fn ask(address: SocketAddr) -> Peers {
    match Endpoint::from(address).get("/ready", PATIENCE) {
        Ok(_) => Peers::Ready,
        Err(error) if error.kind() == ErrorKind::Other => Peers::Unready,
        Err(_) => Peers::Silent,
    }
}
