//! The other nodes of the cluster, and the tools that connect to the node port.
//!
//! Each direction between two nodes has its own connection. The sender sees it as a [`Link`]. The receiver sees one of
//! its [`Guests`], which gets an [`Inflow`] once its `Hello` has shown that it belongs to this cluster.

mod backlog;
mod busy;
mod guests;
mod inflow;
mod keyed;
mod link;
mod lookup;
mod notifier;
mod readiness;
mod signal;
mod trust;

pub(crate) use guests::{Arrivals, Guests, Visitor};
pub(crate) use link::{Link, LinkSettings, LinkStatus};
pub(crate) use readiness::ask_readiness;
pub use signal::check_answer;
pub(crate) use trust::Trust;

use crate::key::Lock;
use crate::net::{Network, Poller, Route, Source, header};
use guests::Standing;
use inflow::Inflow;
use notifier::BusyNotifier;
use pasc_core::identity::Identity;
use pasc_core::logbook::Logbook;
use pasc_core::membership::Membership;
use pasc_core::refusal::Refusal;
use pasc_core::settings::Resident;
use pasc_host::control::HOST;
use pasc_host::guard::{Damaged, Guarded};
use pasc_vm::versions::INTRODUCTION;
use signal::{Hello, PROTOCOL, Signal, check_protocol};
use std::hash::{Hash, Hasher};
use std::sync::Arc;
use std::time::Instant;

/// The most nodes whose links are remembered.
const MAX_INFLOWS: usize = 4096;

pub(crate) struct Peers {
    links: Vec<Link>,
    guests: Guests,
    inflows: Vec<Guarded<Inflow>>,
    /// The longest frame that a guest may send.
    longest: usize,
    trust: Option<Trust>,
    lock: Option<Arc<Lock>>,
    notifier: BusyNotifier,
    log: Logbook,
}

/// Covers the settings, which never change.
impl Hash for Peers {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.longest.hash(hasher);
        self.trust.as_ref().map(Trust::is_required).hash(hasher);
    }
}

impl Peers {
    pub(crate) fn new(
        links: Vec<Link>,
        trust: Option<Trust>,
        lock: Option<Arc<Lock>>,
        residents: &[Resident],
        log: &Logbook,
    ) -> Peers {
        let limit = |resident: &Resident| resident.origin.options.limits.message_bytes as usize;
        Peers {
            links,
            guests: Guests::new(lock.clone(), log),
            lock,
            inflows: Vec::new(),
            longest: residents
                .iter()
                .map(limit)
                .fold(signal::LONGEST, usize::max),
            trust,
            notifier: BusyNotifier::default(),
            log: log.clone(),
        }
    }

    pub(crate) fn guests(&mut self) -> &mut Guests {
        &mut self.guests
    }

    /// Does the work of each second.
    pub(crate) fn tick(
        &mut self,
        membership: &Membership,
        network: &mut Network,
    ) -> Result<(), Damaged> {
        self.follow_credentials(network);
        self.follow_key(network);
        if self.requires_tls() {
            self.guests.close_silent(network);
        }
        let poller = &mut network.poller;
        self.links
            .iter_mut()
            .try_for_each(|it| it.tick(membership))?;
        self.update_notifier(membership)?;
        self.acknowledge_all(poller)
    }

    pub(crate) fn refresh(&mut self, second: u64, poller: &Poller) -> Result<(), Damaged> {
        for (index, link) in self.links.iter_mut().enumerate() {
            link.refresh(poller, Source::Link(index))?;
        }
        self.guests.refresh(second, poller)
    }

    /// Learns from another node, and announces any change of the identity.
    fn update_identity(
        &mut self,
        membership: &mut Membership,
        other: &Identity,
        poller: &mut Poller,
    ) -> Result<(), Damaged> {
        if membership.update(Some(other))? {
            self.announce_identity(membership, poller)?;
        }
        Ok(())
    }

    pub(crate) fn announce_identity(
        &mut self,
        membership: &Membership,
        poller: &mut Poller,
    ) -> Result<(), Damaged> {
        (0..self.inflows.len()).try_for_each(|inflow| self.welcome(membership, inflow, poller))
    }
}

/// The sending end.
impl Peers {
    /// The link to the node with this name.
    pub(crate) fn find_link(&self, node: &[u8]) -> Option<usize> {
        let mut links = self.links.iter();
        links.position(|link| link.node().as_bytes() == node)
    }

    pub(crate) fn is_up(&self, link: usize) -> bool {
        self.links[link].is_up()
    }

    pub(crate) fn place(&self, link: usize) -> String {
        self.links[link].place()
    }

    pub(crate) fn link_settings(&self) -> Vec<LinkSettings> {
        self.links.iter().map(Link::settings).collect()
    }

    /// Adds a link to a further node.
    pub(crate) fn add_link(&mut self, link: Link, network: &mut Network) {
        self.disconnect(link.node(), network);
        self.links.push(link);
    }

    /// Gives a link another address, if it has a different one.
    pub(crate) fn redirect(&mut self, link: usize, place: &str, network: &mut Network) {
        if self.links[link].place() != place {
            self.links[link].redirect(place);
            let node = self.links[link].node().to_owned();
            self.disconnect(&node, network);
        }
    }

    /// Makes a node connect again, so that its certificate is checked against what is known about it now.
    fn disconnect(&mut self, node: &str, network: &mut Network) {
        let inflow = self.find_inflow(node);
        if let Some(guest) = inflow.and_then(|inflow| self.guest_of(inflow)) {
            self.guests.remove(guest, network);
        }
    }

    pub(crate) fn send(&mut self, link: usize, frame: &[u8]) {
        self.links[link].send(frame);
    }

    pub(crate) fn write_links(&mut self) {
        self.links.iter_mut().for_each(Link::write);
    }

    /// When the next link that is down tries to connect.
    pub(crate) fn next_reconnect(&self) -> Option<Instant> {
        self.links.iter().filter_map(Link::next_attempt).min()
    }

    pub(crate) fn reconnect(&mut self, poller: &Poller) {
        for (index, link) in self.links.iter_mut().enumerate() {
            link.reconnect(self.trust.as_ref(), poller, Source::Link(index));
        }
    }

    pub(crate) fn handle_link_event(
        &mut self,
        membership: &mut Membership,
        link: usize,
        poller: &mut Poller,
    ) -> Result<(), Damaged> {
        let mut answers = Vec::new();
        let received =
            self.links[link].handle_event(membership, self.lock.as_deref(), &mut answers)?;
        for answer in answers {
            if let Some(other) =
                self.links[link].handle_answer(answer, membership, self.lock.as_deref())?
            {
                self.update_identity(membership, &other, poller)?;
                self.update_notifier(membership)?;
            }
        }
        match received {
            Ok(()) => self.links[link].report_recovery(),
            Err(error) => self.links[link].handle_error(&error, self.trust.as_ref()),
        }
        Ok(())
    }

    pub(crate) fn link_statuses(&self) -> Vec<LinkStatus> {
        self.links.iter().map(Link::status).collect()
    }
}

/// The receiving end.
impl Peers {
    /// Reads once from a guest. Pass each frame to [`Peers::admit`], and then call [`Peers::finish_read`].
    pub(crate) fn read(
        &mut self,
        guest: usize,
        buffer: &mut [u8],
        network: &mut Network,
    ) -> Option<Arrivals> {
        let longest = self.longest_frame(guest, network)?;
        self.guests.read(guest, buffer, longest, network)
    }

    pub(crate) fn finish_read(
        &mut self,
        guest: usize,
        read: &Arrivals,
        network: &mut Network,
    ) -> Result<(), Damaged> {
        if read.is_garbled
            && let Some(Standing::Peer(inflow)) = self.guests.standing(guest)
        {
            self.count(inflow, None, &mut network.poller)?;
        }
        self.guests.finish_read(guest, read, network);
        Ok(())
    }

    /// Handles a frame of a guest if it is a signal, and otherwise returns whether to deliver it.
    pub(crate) fn admit(
        &mut self,
        membership: &mut Membership,
        guest: usize,
        frame: &[u8],
        network: &mut Network,
    ) -> Result<bool, Damaged> {
        let sender = header::sender(frame).unwrap_or_default();
        match self.guests.standing(guest) {
            None | Some(Standing::Refused | Standing::Silent(_)) => return Ok(false),
            _ if sender == HOST.as_bytes() => {
                return self
                    .handle_signal(membership, guest, frame, network)
                    .map(|()| false);
            }
            Some(Standing::Peer(inflow)) => {
                self.count(inflow, Some(frame), &mut network.poller)?;
                if membership.displacement().is_some()
                    || !self.may_speak_for(guest, inflow, sender, network)?
                {
                    return Ok(false);
                }
            }
            // Tools send no `Hello`. Nor does 0.1.0-b, whose links begin with an introduction.
            Some(Standing::Anonymous) => {
                if !self.may_administer(guest, network) {
                    return Ok(false);
                }
                if header::fingerprint(frame) == Some(INTRODUCTION)
                    && let Some(Route::Link(link)) = network.routes.get(sender)
                {
                    let whom = self.guests.describe(guest, self.links[link].node());
                    membership.note_refused_caller(&whom, &Refusal::OldRelease);
                    self.guests.set_standing(guest, Standing::Refused);
                    return Ok(false);
                }
            }
        }
        self.guests.claim_address(guest, sender, network);
        Ok(true)
    }

    fn handle_signal(
        &mut self,
        membership: &mut Membership,
        guest: usize,
        frame: &[u8],
        network: &mut Network,
    ) -> Result<(), Damaged> {
        match (Signal::parse(frame), self.guests.standing(guest)) {
            (Some(Signal::Hello(hello)), Some(Standing::Anonymous)) => {
                self.handle_hello(membership, guest, &hello, network)?
            }
            (Some(Signal::Resume(next)), Some(Standing::Peer(inflow))) => {
                self.inflows[inflow].change(|inflow| inflow.resume(next))?;
            }
            (Some(Signal::Busy(other)), Some(Standing::Anonymous)) => {
                self.handle_busy(membership, guest, &other, network)?;
            }
            _ => self.guests.remove(guest, network),
        }
        Ok(())
    }

    fn handle_hello(
        &mut self,
        membership: &mut Membership,
        guest: usize,
        hello: &Hello,
        network: &mut Network,
    ) -> Result<(), Damaged> {
        if self.challenges(guest, hello, network)
            || self.redirects(guest, hello, membership, network)?
            || !self.may_link(guest, &hello.identity.node, network)
        {
            return Ok(());
        }
        let other = &hello.identity;
        let link = self.find_link(other.node.as_bytes());
        // Even a caller that is too old may show that this node belongs to an existing cluster.
        if let Err(why) = membership
            .check_caller(other, &hello.to)?
            .and(check_protocol(hello.protocol))
        {
            membership.note_refused_caller(&self.guests.describe(guest, &other.node), &why);
            self.guests.set_standing(guest, Standing::Refused);
            if let Some(link) = link
                && why.needs_answer()
            {
                self.links[link].ask_again();
            }
            let refused = Signal::Refused {
                identity: membership.introduction()?,
                protocol: Some(PROTOCOL),
                key: self.key_answer(hello.run),
            };
            self.guests
                .send(guest, &refused.to_frame(), &mut network.poller);
            return Ok(());
        }
        let index = self.find_or_add_inflow(&other.node);
        let old = self.inflows.get(index).map(Guarded::get).transpose()?;
        let Some(new) = old.and_then(|old| old.succeed(hello, guest)) else {
            self.guests.remove(guest, network);
            return Ok(());
        };
        if let Some(old) = self.guest_of(index) {
            self.guests.remove(old, network);
        }
        self.update_identity(membership, other, &mut network.poller)?;
        self.inflows[index].change(|inflow| inflow.clone_from(&new))?;
        self.guests.set_standing(guest, Standing::Peer(index));
        if let Some(link) = link {
            self.links[link].hurry(Instant::now());
            if self.guests.certificate(guest).is_some() {
                self.links[link].insist_on_tls();
            }
        }
        self.welcome(membership, index, &mut network.poller)
    }

    fn find_inflow(&self, node: &str) -> Option<usize> {
        let mut inflows = self.inflows.iter();
        inflows.position(|inflow| inflow.unchecked().node() == node)
    }

    /// Returns the index of a node's inflow, which is out of range if there are too many.
    fn find_or_add_inflow(&mut self, node: &str) -> usize {
        let known = self.find_inflow(node);
        let index = known.unwrap_or(self.inflows.len());
        if known.is_none() && index < MAX_INFLOWS {
            let inflow = Guarded::new("the position of a link", Inflow::default());
            self.inflows.push(inflow);
        }
        index
    }

    fn welcome(
        &mut self,
        membership: &Membership,
        inflow: usize,
        poller: &mut Poller,
    ) -> Result<(), Damaged> {
        let welcome = Signal::Welcome {
            identity: membership.introduction()?,
            progress: self.inflows[inflow].get()?.progress(),
            protocol: Some(PROTOCOL),
            key: self.key_answer(self.inflows[inflow].get()?.run()),
        };
        self.answer(inflow, &welcome, poller);
        Ok(())
    }

    fn count(
        &mut self,
        inflow: usize,
        frame: Option<&[u8]>,
        poller: &mut Poller,
    ) -> Result<(), Damaged> {
        let counted = self.inflows[inflow].change(|inflow| inflow.count(frame))?;
        if counted.is_acknowledgement_due() {
            self.acknowledge(inflow, poller)?;
        }
        Ok(())
    }

    fn acknowledge(&mut self, inflow: usize, poller: &mut Poller) -> Result<(), Damaged> {
        if let Some(next) = self.inflows[inflow].get()?.unacknowledged() {
            self.inflows[inflow].change(Inflow::note_acknowledged)?;
            self.answer(inflow, &Signal::Received(next), poller);
        }
        Ok(())
    }

    pub(crate) fn acknowledge_all(&mut self, poller: &mut Poller) -> Result<(), Damaged> {
        (0..self.inflows.len()).try_for_each(|inflow| self.acknowledge(inflow, poller))
    }

    fn answer(&mut self, inflow: usize, signal: &Signal, poller: &mut Poller) {
        if let Some(guest) = self.guest_of(inflow) {
            self.guests.send(guest, &signal.to_frame(), poller);
        }
    }

    /// The connection of an inflow, if it is still open.
    fn guest_of(&self, inflow: usize) -> Option<usize> {
        let guest = self.inflows[inflow].unchecked().guest();
        (self.guests.standing(guest)? == Standing::Peer(inflow)).then_some(guest)
    }
}
