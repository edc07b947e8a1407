//! Links to nodes that a process names while the node runs, so that a cluster can grow without a restart.
//!
//! The cluster file always wins, and these nodes take no part in founding the cluster's identity.

use super::Node;
use crate::net::Route;
use crate::peers::Link;
use crate::setup::{Level, Peer};
use pasc_host::config::check_socket;
use pasc_host::guard::Damaged;
use pasc_host::members::check_address;
use std::net::SocketAddr;

const MOST_ADDED_PEERS: usize = 64;

impl Node {
    /// Acts on the message `Peer`, whose line has a node's name, its `host:port` and its processes.
    pub(super) fn add_peer(&mut self, line: &str) -> Result<(), Damaged> {
        self.audit.check_settings(self.settings_checksum())?;
        if let Err(why) = self.link_to(line) {
            let text = format!("cannot add the peer `{line}`: {why}");
            self.log.remind(Level::Error, &text);
        }
        self.audit.accept_settings(self.settings_checksum());
        Ok(())
    }

    fn link_to(&mut self, line: &str) -> Result<(), String> {
        let words: Vec<&str> = line.split_whitespace().collect();
        let [name, place, ref processes @ ..] = words[..] else {
            return Err("expected `NODE HOST:PORT PROCESS…`".to_owned());
        };
        check_socket(place)?;
        match self.peers.find_link(name.as_bytes()) {
            Some(link) if link >= self.known_peers => {
                self.peers.redirect(link, place, &mut self.network)
            }
            None if name != self.name => self.add_link(name, place, processes)?,
            _ => {}
        }
        Ok(())
    }

    fn add_link(&mut self, name: &str, place: &str, processes: &[&str]) -> Result<(), String> {
        if self.peers.count_links() >= self.known_peers + MOST_ADDED_PEERS {
            return Err(format!("a node adds up to {MOST_ADDED_PEERS} peers"));
        }
        for address in processes {
            check_address(address)?;
            // Without TLS, the new node may already have claimed the address as a guest.
            if !matches!(
                self.network.routes.get(address.as_bytes()),
                None | Some(Route::Guest(_))
            ) {
                return Err(format!("the address `{address}` is taken"));
            }
        }
        let peer = Peer {
            name: name.to_owned(),
            listen: SocketAddr::from(([0; 4], 0)),
            processes: processes
                .iter()
                .map(|&address| address.to_owned())
                .collect(),
        };
        let link = Link::new(peer, Some(place.to_owned()), &self.processes, &self.log);
        let link = self.peers.add_link(link, &mut self.network);
        for address in processes {
            self.network
                .routes
                .insert(address.as_bytes(), Route::Link(link));
        }
        self.capacity.reserve_link();
        self.log
            .write(Level::Info, &format!("added the peer {name} at {place}"));
        Ok(())
    }
}
