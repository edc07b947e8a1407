//! What the server's thread shares with the node: whether calls get through, and the progress of a shutdown.

use pasc_node::FrontHealth;
use std::sync::Arc;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::atomic::{AtomicBool, AtomicUsize};
use tokio::sync::watch;

#[derive(Default)]
pub(crate) struct Health {
    /// Whether the service answers the server's own calls.
    pub(crate) is_answered: AtomicBool,
    pub(crate) is_stopping: watch::Sender<bool>,
    /// The connections that were closed because of damage, and that the node has not counted yet.
    pub(crate) damaged_requests: AtomicUsize,
    /// The connections that may still get a response.
    serving: AtomicUsize,
}

/// Counts a connection until it is dropped.
pub(crate) struct Serving<'h>(&'h Health);

impl Drop for Serving<'_> {
    fn drop(&mut self) {
        self.0.serving.fetch_sub(1, SeqCst);
    }
}

impl Health {
    pub(crate) fn serve(&self) -> Option<Serving<'_>> {
        self.serving.fetch_add(1, SeqCst);
        let serving = Serving(self);
        let is_stopping = *self.is_stopping.borrow();
        (!is_stopping).then_some(serving)
    }

    pub(crate) async fn stopping(&self) {
        let _ = self.is_stopping.subscribe().wait_for(|it| *it).await;
    }
}

pub(crate) struct Watch(pub(crate) Arc<Health>);

impl FrontHealth for Watch {
    fn problem(&self) -> Option<String> {
        if *self.0.is_stopping.borrow() {
            return Some("the node is stopping".to_owned());
        }
        (!self.0.is_answered.load(SeqCst)).then(|| {
            "the service does not answer the calls of this member's HTTP server".to_owned()
        })
    }

    fn finish(&self) -> bool {
        self.0
            .is_stopping
            .send_if_modified(|it| !std::mem::replace(it, true));
        self.0.serving.load(SeqCst) == 0
    }

    fn take_damaged_requests(&self) -> usize {
        self.0.damaged_requests.swap(0, SeqCst)
    }
}
