//! Refuses the nodes of releases whose protocol this node no longer speaks.
//!
//! A node names its [`PROTOCOL`] when it opens or answers a link. Up to 0.1.4, nodes name none, and their signals look alike. So this
//! node asks such a peer for [`IDENTITY_TARGET`], which needs no certificate, and refuses the peer until it has answered. 0.1.3 answers
//! too, because it has the same protocol as 0.1.4. All earlier releases say that they lack the target.

use crate::backup::IDENTITY_TARGET;
use crate::endpoint::Endpoint;
use crate::watchdog;
use pasc_core::refusal::Refusal;
use std::io::ErrorKind;
use std::net::SocketAddr;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

pub(super) const PROTOCOL: u32 = 1;
/// A node whose loop is busy answers after two seconds.
const PATIENCE: Duration = Duration::from_secs(4);
/// After this long, another release may run at the peer's address. Nodes try to connect once a second.
const LIFETIME: Duration = Duration::from_secs(3);

#[derive(Clone, Copy, Default)]
enum Finding {
    #[default]
    Nothing,
    SupportedAt(Instant),
    TooOld,
}

/// What a link knows about the release of its peer.
#[derive(Default)]
pub(super) struct ReleaseCheck {
    finding: Finding,
    question: Option<JoinHandle<Finding>>,
}

impl ReleaseCheck {
    /// Checks a peer that has named this protocol, and listens at one of these addresses. It never blocks.
    pub(super) fn check(
        &mut self,
        protocol: Option<u32>,
        addresses: &[SocketAddr],
    ) -> Result<(), Refusal> {
        if protocol.is_some() {
            return Ok(());
        }
        if let Some(question) = self.question.take_if(|question| question.is_finished()) {
            self.finding = question.join().unwrap_or_default();
        }
        let refusal = match self.finding {
            Finding::SupportedAt(time) if time.elapsed() < LIFETIME => return Ok(()),
            Finding::TooOld => Refusal::OldRelease,
            _ => Refusal::UncheckedRelease,
        };
        if self.question.is_none() {
            let addresses = addresses.to_vec();
            // If the thread does not start, the peer's next attempt asks again.
            self.question = watchdog::spawn("release", move || ask(&addresses)).ok();
        }
        Err(refusal)
    }
}

/// Checks a caller that this node has no address for, and so cannot ask.
pub(super) fn check_unlisted(protocol: Option<u32>) -> Result<(), Refusal> {
    protocol.map(drop).ok_or(Refusal::UnlistedRelease)
}

fn ask(addresses: &[SocketAddr]) -> Finding {
    for address in addresses {
        match Endpoint::from(*address).get(IDENTITY_TARGET, PATIENCE) {
            Ok(_) => return Finding::SupportedAt(Instant::now()),
            Err(error) if error.kind() == ErrorKind::Unsupported => return Finding::TooOld,
            Err(_) => {}
        }
    }
    Finding::Nothing
}
