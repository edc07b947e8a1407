//! Exchanges frames with another thread of this process, such as an HTTP server. Their CRCs protect them on the way.

use super::Node;
use crate::net::Route;
#[cfg(feature = "tls")]
use crate::{setup::PortTls, tls::ServerTls};
use mio::Waker;
use pasc_core::error::Halt;
use pasc_vm::process::Outputs;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// Frames beyond this many bytes are dropped while the node takes no inputs.
const MAX_WAITING_BYTES: usize = 64 << 20;
/// The outputs of a turn get as much room as those of the turn before, up to this limit.
const MAX_RESERVED_BYTES: usize = 64 << 10;

/// Passes frames to the processes of a node, from any thread.
#[derive(Clone)]
pub struct Inlet {
    frames: Arc<Mutex<Vec<u8>>>,
    waker: Arc<Waker>,
}

impl Inlet {
    /// Queues whole frames. Like any message, they may get lost.
    pub fn send(&self, frames: &[u8]) {
        let mut waiting = self.waiting();
        let was_empty = waiting.is_empty();
        if waiting.len() < MAX_WAITING_BYTES {
            waiting.extend_from_slice(frames);
        }
        drop(waiting);
        if was_empty {
            // The loop also wakes up by itself every second.
            let _ = self.waker.wake();
        }
    }

    fn waiting(&self) -> MutexGuard<'_, Vec<u8>> {
        self.frames.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// What a node needs to know about a thread that serves its clients.
#[doc(hidden)]
pub trait FrontHealth: Send {
    /// Why it cannot serve.
    fn problem(&self) -> Option<String>;
    /// Makes it take no more calls, and returns whether it has answered all others.
    fn finish(&self) -> bool;
    /// How many connections it has closed since the last call, because a request or its response was damaged in memory.
    fn take_damaged_requests(&self) -> usize;
}

/// The node's end.
pub(super) struct Front {
    inlet: Inlet,
    outputs: Vec<u8>,
    health: Option<Box<dyn FrontHealth>>,
    deliver: Box<dyn FnMut(Vec<u8>) + Send>,
}

impl Front {
    pub(super) fn has_inputs(&self) -> bool {
        !self.inlet.waiting().is_empty()
    }

    pub(super) fn push(&mut self, frame: &[u8]) {
        self.outputs.extend_from_slice(frame);
    }

    pub(super) fn flush(&mut self) {
        if !self.outputs.is_empty() {
            let next = Vec::with_capacity(self.outputs.len().min(MAX_RESERVED_BYTES));
            (self.deliver)(std::mem::replace(&mut self.outputs, next));
        }
    }
}

impl Node {
    /// Passes the frames for an address to `deliver`, once in each turn. It runs on the loop, so it must not block.
    #[doc(hidden)]
    pub fn attach(
        &mut self,
        address: &str,
        deliver: impl FnMut(Vec<u8>) + Send + 'static,
    ) -> Inlet {
        let inlet = Inlet {
            frames: Arc::default(),
            waker: self.sockets.network.poller.waker(),
        };
        self.sockets
            .network
            .routes
            .insert(address.as_bytes(), Route::Front);
        self.sockets.front = Some(Front {
            inlet: inlet.clone(),
            outputs: Vec::new(),
            health: None,
            deliver: Box::new(deliver),
        });
        inlet
    }

    /// Lets the attached thread take part in `/ready` and in stopping.
    #[doc(hidden)]
    pub fn attend(&mut self, health: Box<dyn FrontHealth>) {
        if let Some(front) = &mut self.sockets.front {
            front.health = Some(health);
        }
    }

    pub(super) fn health(&self) -> Option<&dyn FrontHealth> {
        self.sockets.front.as_ref()?.health.as_deref()
    }

    /// The credentials for a port of that thread. The error is a sentence.
    #[doc(hidden)]
    #[cfg(feature = "tls")]
    pub fn server_tls(&self, tls: PortTls) -> Result<ServerTls, String> {
        ServerTls::start(tls, &self.log)
    }

    pub(super) fn read_front(&mut self) -> Result<(), Halt> {
        let Some(front) = &self.sockets.front else {
            return Ok(());
        };
        let frames = std::mem::take(&mut *front.inlet.waiting());
        if self.core.is_embedded {
            return self.answer_calls(&frames);
        }
        for frame in Outputs::new(&frames) {
            if let Some(Route::Process(process)) = self.core.route(&mut self.sockets, frame) {
                self.core.deliver(&mut self.sockets, process, frame)?;
            }
        }
        Ok(())
    }
}
