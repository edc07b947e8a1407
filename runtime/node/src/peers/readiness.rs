//! Asks the other nodes whether they are ready, before this one has links to them.

use crate::endpoint::Endpoint;
use crate::setup::Peer;
use crate::watchdog;
use pasc_core::recovery::Peers;
use std::collections::BTreeMap;
use std::io::{self, Read, Write};
use std::net::{SocketAddr, ToSocketAddrs};
use std::time::Duration;

const PATIENCE: Duration = Duration::from_secs(1);
const READY: &[u8; 12] = b"HTTP/1.1 200";

/// `hosts` has the peers that are known by name. Every node answers this probe without TLS.
pub(crate) fn ask_readiness(peers: &[Peer], hosts: &BTreeMap<String, String>) -> Peers {
    let addresses = peers.iter().flat_map(|peer| match hosts.get(&peer.name) {
        Some(host) => watchdog::rest(|| host.to_socket_addrs())
            .unwrap_or_default()
            .collect(),
        None => vec![peer.listen],
    });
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
