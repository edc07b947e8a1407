//! What the [key](crate::key) of the node port means for guests and links.

use super::guests::Standing;
use super::link::Link;
use super::signal::{Hello, KeyAnswer, Signal};
use super::{PROTOCOL, Peers};
use crate::key::MISSING;
use crate::net::Network;
use pasc_core::membership::Membership;
use pasc_core::system::Level;
use pasc_host::guard::Damaged;

impl Peers {
    /// Whether the key lets a guest go on. If not, it is closed.
    pub(super) fn passes_lock(&mut self, guest: usize, name: &str, network: &mut Network) -> bool {
        let is_barred = self.bars(guest);
        if is_barred {
            let denied = Signal::Denied(MISSING.replacen("it lacks", "we lack", 1)).to_frame();
            self.guests.send(guest, &denied, &mut network.poller);
            self.guests.write(guest, network);
            self.deny(guest, name, MISSING, network);
        }
        !is_barred
    }

    /// Sends the challenge to a node that has a key, but has not answered it. Returns whether it has done so.
    pub(super) fn challenges(
        &mut self,
        guest: usize,
        hello: &Hello,
        network: &mut Network,
    ) -> bool {
        let own = self.lock.as_ref().map(|lock| lock.challenge);
        let is_open = |own: &u64| {
            self.guests.lacks_key(guest) && hello.challenge.is_some_and(|it| it != *own)
        };
        let Some(challenge) = own.filter(is_open) else {
            return false;
        };
        self.guests.set_standing(guest, Standing::Refused);
        self.guests.send(
            guest,
            &Signal::Challenge(challenge).to_frame(),
            &mut network.poller,
        );
        true
    }

    /// A caller that wants another node has proved the key for that one. So it only learns whom it has reached. Returns whether it has.
    pub(super) fn redirects(
        &mut self,
        guest: usize,
        hello: &Hello,
        membership: &Membership,
        network: &mut Network,
    ) -> Result<bool, Damaged> {
        let identity = membership.introduction()?;
        if identity.node == hello.to || !self.bars(guest) {
            return Ok(false);
        }
        self.guests.set_standing(guest, Standing::Refused);
        let (protocol, key) = (Some(PROTOCOL), None);
        let refused = Signal::Refused {
            identity,
            protocol,
            key,
        };
        self.guests
            .send(guest, &refused.to_frame(), &mut network.poller);
        Ok(true)
    }

    fn bars(&self, guest: usize) -> bool {
        self.lock.as_ref().is_some_and(|it| it.is_enforced()) && self.guests.lacks_key(guest)
    }

    pub(super) fn key_answer(&self, run: u64) -> Option<KeyAnswer> {
        self.lock.as_ref().map(|lock| KeyAnswer {
            proof: lock.answer(run),
            is_enforced: lock.is_enforced(),
        })
    }

    /// Enforces the key once that shuts out no member, and then closes the guests that lack it.
    pub(super) fn follow_key(&mut self, network: &mut Network) {
        let Some(lock) = self.lock.clone().filter(|lock| !lock.is_enforced()) else {
            return;
        };
        if !self.links.iter().all(Link::allows_enforcing)
            && !self.links.iter().any(Link::enforces_key)
        {
            return;
        }
        if let Err(error) = lock.enforce() {
            let text = format!(
                "cannot note that the key is enforced, so a restart would open the node port for a while: {error}"
            );
            self.log.write(Level::Warning, &text);
        }
        for guest in self.guests.all_speaking() {
            self.passes_lock(guest, "a connection", network);
        }
    }
}
