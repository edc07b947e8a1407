//! Which peers have said that they are busy. Their links stay up, although they read nothing for a while.

use super::notifier::BusyNotifier;
use super::{Link, Peers};
use crate::net::Network;
use pasc_core::identity::Identity;
use pasc_core::membership::Membership;
use pasc_host::guard::Damaged;

impl Peers {
    pub(crate) fn notifier(&self) -> BusyNotifier {
        self.notifier.clone()
    }

    /// Gives the notifier the peers that are connected now.
    pub(super) fn update_notifier(&self, membership: &Membership) -> Result<(), Damaged> {
        let endpoint = |link: &Link| link.endpoint(self.credentials());
        let peers = self.links.iter().filter_map(endpoint);
        self.notifier.set_recipients(membership.identity()?, peers);
        Ok(())
    }

    /// A guest says that it is this node, and busy.
    pub(super) fn handle_busy(
        &mut self,
        membership: &Membership,
        guest: usize,
        other: &Identity,
        network: &mut Network,
    ) -> Result<(), Damaged> {
        if self.may_link(guest, &other.node, network)
            && membership.identity()?.check(other).is_ok()
            && let Some(link) = self.find_link(other.node.as_bytes())
        {
            self.links[link].note_busy();
        }
        Ok(())
    }

    /// The processes of a peer that has become busy, or is no longer, since the last call.
    pub(crate) fn take_busy_change(&mut self) -> Option<(Vec<String>, bool)> {
        self.links.iter_mut().find_map(Link::take_busy_change)
    }
}
