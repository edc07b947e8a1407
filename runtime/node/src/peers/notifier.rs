//! Tells the other nodes that this one is busy, so that they do not take it for dead.
//!
//! A busy loop serves no socket, so threads do this over connections of their own. They speak only while the watchdog
//! sees the loop work: a node that is stopped, or asleep in a hang, says nothing.

use super::signal::Signal;
use crate::endpoint::Endpoint;
use crate::watchdog;
use pasc_core::identity::Identity;
use std::io::{self, Write};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

const REPETITION: Duration = Duration::from_millis(250);
const PATIENCE: Duration = Duration::from_secs(2);

/// All clones share the list of peers.
#[derive(Clone, Default)]
pub(crate) struct BusyNotifier(Arc<Mutex<Vec<Arc<Recipient>>>>);

struct Recipient {
    endpoint: Endpoint,
    identity: Identity,
    has_thread: AtomicBool,
}

impl BusyNotifier {
    /// Sets who this node is, and whom to tell.
    pub(super) fn set_recipients(
        &self,
        identity: &Identity,
        peers: impl Iterator<Item = Endpoint>,
    ) {
        let recipient = |endpoint| {
            Arc::new(Recipient {
                endpoint,
                identity: identity.clone(),
                has_thread: AtomicBool::new(false),
            })
        };
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = peers.map(recipient).collect();
    }

    /// Starts to tell each peer that is not being told yet. It never blocks.
    pub(crate) fn announce(&self) {
        let Ok(recipients) = self.0.try_lock() else {
            return;
        };
        for recipient in recipients.iter() {
            if !recipient.has_thread.swap(true, Ordering::SeqCst) {
                let own = recipient.clone();
                let started = watchdog::spawn("notifier", move || {
                    // The next announcement tries again.
                    let _ = own.tell();
                    own.has_thread.store(false, Ordering::SeqCst);
                });
                if started.is_err() {
                    recipient.has_thread.store(false, Ordering::SeqCst);
                }
            }
        }
    }
}

impl Recipient {
    fn tell(&self) -> io::Result<()> {
        let frame = Signal::Busy(self.identity.clone()).to_frame();
        let mut channel = self.endpoint.connect(PATIENCE)?;
        while watchdog::is_busy() {
            channel.write_all(&frame)?;
            watchdog::sleep(REPETITION);
        }
        channel.finish()
    }
}
