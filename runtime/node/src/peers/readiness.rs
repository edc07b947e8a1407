//! Asks the other nodes whether they are ready, before this one has links to them.

use crate::endpoint::Endpoint;
use crate::watchdog;
use pasc_core::recovery::Peers;
use std::io::{self, Read, Write};
use std::net::{SocketAddr, ToSocketAddrs};
use std::time::Duration;

const PATIENCE: Duration = Duration::from_secs(1);
const READY: &[u8; 12] = b"HTTP/1.1 200";

/// Takes the `host:port` of each peer. Every node answers this probe without TLS.
pub(crate) fn ask_readiness(places: &[String]) -> Peers {
    let resolve = |place: &String| watchdog::rest(|| place.to_socket_addrs()).unwrap_or_default();
    let addresses = places.iter().flat_map(resolve);
    addresses
        .filter_map(|address| watchdog::rest(|| ask(address)).ok())
        .max()
        .unwrap_or(Peers::Silent)
}

fn ask(address: SocketAddr) -> io::Result<Peers> {
    let (mut channel, mut status) = (Endpoint::from(address).connect(PATIENCE)?, [0; READY.len()]);
    channel.write_all(format!("GET /ready HTTP/1.1\r\nHost: {address}\r\n\r\n").as_bytes())?;
    channel.read_exact(&mut status)?;
    Ok(if status == *READY {
        Peers::Ready
    } else {
        Peers::Unready
    })
}
