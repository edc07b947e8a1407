//! TLS on the node port: the credentials in use, and who may do what.
//!
//! | who | may |
//! | --- | --- |
//! | an administrator | send frames from any address |
//! | a node of the cluster | open a link in its own name, send frames from its own processes, and ask for copies for them |
//! | a node that this one does not know yet | open a link in its own name, and so learn the cluster's identity |
//! | anybody without TLS, unless TLS is required or the [key](crate::key) is enforced | all of that |

use super::Peers;
use super::guests::Standing;
use super::link::Link;
use super::signal::{LONGEST, Signal};
use crate::endpoint::Endpoint;
use crate::net::{Network, Route};
use crate::tls::{Certificate, Credentials, Watched};
use pasc_host::guard::Damaged;
use std::sync::Arc;

pub(crate) struct Trust {
    watched: Arc<Watched>,
    /// The credentials with which the open connections were made or checked.
    credentials: Arc<Credentials>,
    is_required: bool,
}

impl Trust {
    pub(crate) fn new(watched: Arc<Watched>, is_required: bool) -> Trust {
        Trust {
            credentials: watched.current(),
            watched,
            is_required,
        }
    }

    pub(super) fn credentials(&self) -> &Credentials {
        &self.credentials
    }

    pub(crate) fn is_required(&self) -> bool {
        self.is_required
    }

    /// Returns whether the credentials have been reloaded since the last call.
    fn refresh(&mut self) -> bool {
        let old = std::mem::replace(&mut self.credentials, self.watched.current());
        !Arc::ptr_eq(&old, &self.credentials)
    }
}

impl Peers {
    /// The credentials of the node port, if it speaks TLS.
    pub(crate) fn credentials(&self) -> Option<Arc<Credentials>> {
        self.trust.as_ref().map(|trust| trust.watched.current())
    }

    pub(crate) fn requires_tls(&self) -> bool {
        self.trust.as_ref().is_some_and(Trust::is_required)
    }

    /// After a reload, ends the connections that only the earlier credentials allow.
    pub(super) fn follow_credentials(&mut self, network: &mut Network) {
        if let Some(trust) = &mut self.trust
            && trust.refresh()
        {
            self.links.iter_mut().for_each(Link::renew);
            for (guest, why) in self.guests.find_untrusted(&trust.credentials) {
                self.deny(guest, "a connection", &why, network);
            }
        }
    }

    /// The longest frame that a guest may send now. If it may send none, it is closed.
    pub(super) fn longest_frame(&mut self, guest: usize, network: &mut Network) -> Option<usize> {
        match (self.guests.standing(guest)?, self.guests.certificate(guest)) {
            (Standing::Silent(_), _) => Some(self.longest),
            (_, None) if self.requires_tls() => {
                self.deny(guest, "a connection", "it does not use TLS", network);
                None
            }
            (Standing::Anonymous, Some(certificate)) if !certificate.is_admin() => Some(LONGEST),
            _ => Some(self.longest),
        }
    }

    /// Whether a guest may send frames without a link. If not, it is closed.
    pub(super) fn may_administer(&mut self, guest: usize, network: &mut Network) -> bool {
        let certificate = self.guests.certificate(guest);
        let checked = certificate.map_or(Ok(()), Certificate::check_admin);
        self.deny_flaw(guest, "a tool", checked, network)
            && self.passes_lock(guest, "a tool", network)
    }

    /// Whether a guest may open a link as this node. If not, it is closed.
    pub(super) fn may_link(&mut self, guest: usize, node: &str, network: &mut Network) -> bool {
        let checked = match (
            self.guests.certificate(guest),
            self.find_link(node.as_bytes()),
        ) {
            (None, _) => Ok(()),
            (Some(certificate), Some(link)) => {
                certificate.check_node(&self.links[link].node_name())
            }
            (Some(certificate), None) if !certificate.has_roles() => Err(format!(
                "has no role, and this node's cluster file has no host for {node}"
            )),
            (Some(certificate), None) => certificate.check_node_role(node),
        };
        self.deny_flaw(guest, node, checked, network) && self.passes_lock(guest, node, network)
    }

    /// Whether a linked node may send a frame from this address. The link stays open in any case, because the node may
    /// only have a newer cluster file.
    pub(super) fn may_speak_for(
        &self,
        guest: usize,
        inflow: usize,
        sender: &[u8],
        network: &Network,
    ) -> Result<bool, Damaged> {
        if self.guests.certificate(guest).is_none() {
            return Ok(true);
        }
        let node = self.inflows[inflow].get()?.node();
        let route = network.routes.get(sender);
        let is_own = matches!(route, Some(Route::Link(link)) if self.links[link].node() == node);
        if !is_own {
            let whom = format!("messages from {}", self.guests.describe(guest, node));
            let sender = String::from_utf8_lossy(sender);
            let why = format!("this node's cluster file has no process `{sender}` on {node}");
            self.log.refusal(&whom, &why);
        }
        Ok(is_own)
    }

    /// Checks that the holder of a certificate may act as `node`, for the process with this route. The error is a sentence.
    pub(crate) fn check_spokesman(
        &self,
        certificate: Option<&Certificate>,
        node: &str,
        process: Option<Route>,
    ) -> Result<(), String> {
        match (certificate, process) {
            (None, _) if self.requires_tls() => Err("it does not use TLS".to_owned()),
            (None, _) => Ok(()),
            (Some(certificate), Some(Route::Link(link))) if self.links[link].node() == node => {
                let checked = certificate.check_node(&self.links[link].node_name());
                checked.map_err(|flaw| format!("its certificate {flaw}"))
            }
            _ => Err(format!(
                "this node's cluster file has no such process on {node}"
            )),
        }
    }

    /// The node at the end of a link that is up, and how to open a second connection that is as safe.
    pub(crate) fn endpoint(&self, link: usize) -> Option<Endpoint> {
        self.links[link].endpoint(self.credentials())
    }

    /// Closes a guest whose certificate has failed a check, and returns whether it has passed.
    fn deny_flaw(
        &mut self,
        guest: usize,
        name: &str,
        checked: Result<(), String>,
        network: &mut Network,
    ) -> bool {
        if let Err(flaw) = &checked {
            self.deny(guest, name, &format!("its certificate {flaw}"), network);
        }
        checked.is_ok()
    }

    pub(super) fn deny(&mut self, guest: usize, name: &str, why: &str, network: &mut Network) {
        self.log.refusal(&self.guests.describe(guest, name), why);
        // A tool without TLS explains a closed connection by itself.
        if self.guests.certificate(guest).is_some() {
            let denied = Signal::Denied(why.to_owned()).to_frame();
            self.guests.send(guest, &denied, &mut network.poller);
            self.guests.write(guest, network);
        }
        self.guests.remove(guest, network);
    }
}
