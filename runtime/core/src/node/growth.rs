//! Links to nodes that a process names while the node runs, so that a cluster can grow without a restart.
//!
//! The cluster file wins over `Peer`, and these nodes take no part in founding the cluster's identity. A service names its members in
//! another way; see `addresses.rs`.

use super::{Core, Driver, LinkChange};
use crate::routes::Route;
use crate::settings::Peer;
use crate::system::Level;
use pasc_host::config::check_socket;
use pasc_host::guard::{Damaged, Guarded, both};
use pasc_host::members::check_address;
use std::hint::black_box;

const MAX_ADDED_PEERS: usize = 64;
const CHANGE: &str = "the change of a link";

/// Why a peer cannot be added.
#[derive(Debug, thiserror::Error)]
enum BadPeer {
    #[error("expected `NODE HOST:PORT PROCESS…`")]
    Form,
    /// A socket or address that a cluster file could not have either.
    #[error("{0}")]
    Invalid(String),
    #[error("a node adds up to {MAX_ADDED_PEERS} peers")]
    TooMany,
    #[error("the address `{0}` is taken")]
    Taken(String),
}

impl Core {
    /// The link to the node with this name.
    pub(super) fn find_link(&self, node: &[u8]) -> Option<usize> {
        let mut links = self.links.unchecked().iter();
        links.position(|name| name.as_bytes() == node)
    }

    /// Acts on the message `Peer`, whose line has a node's name, its `host:port` and its processes.
    pub(super) fn add_peer(&mut self, driver: &mut impl Driver, line: &str) -> Result<(), Damaged> {
        let Some((peer, place)) = self.check_peer(driver, line)? else {
            return Ok(());
        };
        let link = self.find_link(peer.name.as_bytes());
        if link.is_some_and(|link| link < self.known_peers) {
            return Ok(());
        }
        let again = self.read_peer(driver, black_box(line));
        let (same_peer, same_place) = again.map_err(|_| Damaged(CHANGE))?;
        self.link_peer(driver, [(&peer, place), (&same_peer, same_place)])
    }

    /// Returns the peer and its place, unless the line is about this node. Logs if the line is invalid.
    pub(super) fn check_peer<'l>(
        &self,
        driver: &mut impl Driver,
        line: &'l str,
    ) -> Result<Option<(Peer, &'l str)>, Damaged> {
        self.audit.check_settings(self.settings_checksum())?;
        let read = self.read_peer(driver, line).inspect_err(|why| {
            let text = format!("cannot add the peer `{line}`: {why}");
            self.log.remind(Level::Error, &text);
        });
        Ok(read.ok().filter(|(peer, _)| peer.name != self.name))
    }

    /// Adds a link to a peer, or gives its link another address. The caller computes the peer and its place twice.
    ///
    /// This function and its two parts are never inlined, so that a sweep finds their instructions.
    #[inline(never)]
    pub(super) fn link_peer(
        &mut self,
        driver: &mut impl Driver,
        targets: [(&Peer, &str); 2],
    ) -> Result<(), Damaged> {
        let plan = |side: usize| {
            let (peer, place) = targets[side];
            let link = self.find_link(peer.name.as_bytes());
            LinkChange {
                link: link.unwrap_or(self.links.unchecked().len()),
                is_new: link.is_none(),
                peer: peer.clone(),
                place: place.to_owned(),
            }
        };
        let guarded = Guarded::of_both(CHANGE, both(plan));
        // A fault can make either part return early without an error, so both always run.
        let changed = self.change_link(driver, &guarded);
        let confirmed = self.confirm_link(driver, &guarded);
        changed.and(confirmed)
    }

    #[inline(never)]
    fn change_link(
        &mut self,
        driver: &mut impl Driver,
        guarded: &Guarded<LinkChange>,
    ) -> Result<(), Damaged> {
        self.links.get()?;
        driver.set_link(guarded, &self.processes)?;
        let change = guarded.get()?;
        if change.is_new {
            let name = &change.peer.name;
            for address in &change.peer.processes {
                let routes = driver.routes();
                routes.insert(address.as_bytes(), Route::Link(change.link));
            }
            self.membership.note_added(name);
            self.links.change(|links| links.push(name.clone()))?;
            let text = format!("added the peer {name} at {}", change.place);
            self.log.write(Level::Info, &text);
        }
        Ok(())
    }

    /// Checks the effects of a change, because a fault can skip one or give it a wrong argument.
    #[inline(never)]
    fn confirm_link(
        &self,
        driver: &mut impl Driver,
        change: &Guarded<LinkChange>,
    ) -> Result<(), Damaged> {
        let change = change.get()?;
        let name = &change.peer.name;
        // The search starts at the end, so that it notices a duplicate.
        let listed = self.links.get()?.iter().rposition(|link| link == name);
        if listed != Some(change.link) {
            return Err(Damaged(CHANGE));
        }
        let place = driver.place(change.link);
        let is_placed = place.is_none_or(|place| place == change.place);
        let routes = driver.routes();
        let is_routed =
            |address: &String| routes.get(address.as_bytes()) == Some(Route::Link(change.link));
        let is_added =
            self.membership.was_added(name) && change.peer.processes.iter().all(is_routed);
        if !is_placed || change.is_new && !is_added {
            return Err(Damaged(CHANGE));
        }
        Ok(())
    }

    /// Returns the peer and its place, if it is known or can be added.
    fn read_peer<'l>(
        &self,
        driver: &mut impl Driver,
        line: &'l str,
    ) -> Result<(Peer, &'l str), BadPeer> {
        let words: Vec<&str> = line.split_whitespace().collect();
        let [name, place, ref processes @ ..] = words[..] else {
            return Err(BadPeer::Form);
        };
        check_socket(place).map_err(BadPeer::Invalid)?;
        let is_new = name != self.name && self.find_link(name.as_bytes()).is_none();
        if is_new && self.links.unchecked().len() >= self.known_peers + MAX_ADDED_PEERS {
            return Err(BadPeer::TooMany);
        }
        for address in processes.iter().filter(|_| is_new) {
            check_address(address).map_err(BadPeer::Invalid)?;
            // Without TLS, the new node may already have claimed the address as a guest.
            if !matches!(
                driver.routes().get(address.as_bytes()),
                None | Some(Route::Guest(_))
            ) {
                return Err(BadPeer::Taken((*address).to_owned()));
            }
        }
        let peer = Peer {
            name: name.to_owned(),
            processes: processes
                .iter()
                .map(|&address| address.to_owned())
                .collect(),
            has_disk: false,
        };
        Ok((peer, place))
    }
}
