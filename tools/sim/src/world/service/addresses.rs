//! Where the members listen, and what the operator tells them about each other: in `--members`, and with `pasc members add`.

use super::World;
use super::operator::{Interruption, RESTART};
use crate::judge::service::Standing;
use crate::service::MAX_MEMBERS;

/// No machine has this address.
const NOWHERE: &str = "nowhere:18080";

impl World<'_> {
    /// The address of a peer in the `--members` with which a node would start now.
    pub(in crate::world) fn listed_address(&self, node: usize, peer: usize) -> Option<String> {
        let stale = &self.service.as_ref()?.members[node].stale_addresses[peer];
        Some(stale.as_deref().unwrap_or(self.links.address(peer)).into())
    }

    /// Runs `pasc members add` with the id of a node and the address of the node `other`. A node that is no member is started first.
    pub(super) fn mistype_address(
        &mut self,
        node: usize,
        other: Option<usize>,
        wait: u64,
        interruption: Option<Interruption>,
    ) -> Result<(), String> {
        let standing = self.roster().members[node].standing;
        let is_next = standing == Standing::Outside && node <= self.roster().listed;
        if standing != Standing::Member && !is_next || self.served().orders.is_about(node) {
            return Ok(());
        }
        if is_next {
            self.start_new_member(node);
        }
        self.count("mistyped_addresses");
        let other = other.filter(|other| *other != node);
        let address = other.map_or(NOWHERE, |other| self.links.address(other));
        self.order_addition_at(node, address.to_owned(), wait, interruption)
    }

    /// Follows the manual: stops a member, starts it at a new address, and runs `pasc members add`. The others are not restarted.
    pub(super) fn move_member(
        &mut self,
        node: usize,
        updates_lists: bool,
        wait: u64,
        interruption: Option<Interruption>,
    ) -> Result<(), String> {
        if self.roster().members[node].standing != Standing::Member
            || self.served().orders.is_about(node)
        {
            return Ok(());
        }
        self.kill(node, "its node is stopped", RESTART);
        let old = self.links.address(node).to_owned();
        self.links.set_address(node, format!("new-{old}"));
        for other in (0..MAX_MEMBERS).filter(|other| *other != node) {
            let stale = &mut self.served_mut().members[other].stale_addresses[node];
            *stale = (!updates_lists).then(|| stale.take().unwrap_or_else(|| old.clone()));
        }
        self.served_mut().members[node].stale_addresses = Default::default();
        self.count("moves");
        self.order_addition(node, wait, interruption)
    }
}
