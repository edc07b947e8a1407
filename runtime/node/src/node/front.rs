//! Exchanges frames with another thread of this process, such as an HTTP server. Their CRCs protect them on the way.

use super::Node;
use crate::net::Route;
#[cfg(feature = "tls")]
use crate::{setup::PortTls, tls::ServerTls};
use mio::Waker;
use pasc_core::error::Halt;
use pasc_host::guard::Damaged;
use pasc_vm::process::Outputs;
use std::hint::black_box;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// Frames beyond this many bytes are dropped while the node takes no inputs.
const MAX_WAITING_BYTES: usize = 64 << 20;
/// The outputs of a turn get as much room as those of the turn before, up to this limit.
const MAX_RESERVED_BYTES: usize = 64 << 10;

/// Passes frames to the processes of a node, from any thread.
#[derive(Clone)]
pub struct Inlet {
    batch: Arc<Mutex<Batch>>,
    waker: Arc<Waker>,
}

/// The frames that wait for the node.
#[derive(Default)]
struct Batch {
    frames: Vec<u8>,
    /// The sum of their CRCs. A frame's own CRC cannot show that it is delivered twice, and a call without a key would then run twice.
    sum: u64,
}

impl Batch {
    fn push(&mut self, frames: &[u8]) {
        self.frames.extend_from_slice(frames);
        self.sum += Outputs::new(frames).map(crc_of).sum::<u64>();
    }

    /// After an error, nothing that `deliver` has done may be saved or sent.
    fn deliver(&self, mut deliver: impl FnMut(&[u8]) -> Result<(), Halt>) -> Result<(), Halt> {
        let mut frames = Outputs::new(&self.frames);
        let mut sum = 0;
        for frame in &mut frames {
            deliver(frame)?;
            sum += crc_of(black_box(frame));
        }
        match sum == self.sum && frames.bytes().is_empty() {
            true => Ok(()),
            false => Err(Damaged("a batch of calls").into()),
        }
    }
}

fn crc_of(frame: &[u8]) -> u64 {
    frame
        .last_chunk()
        .map_or(0, |crc| u32::from_le_bytes(*crc).into())
}

impl Inlet {
    /// Queues whole frames. Like any message, they may get lost.
    pub fn send(&self, frames: &[u8]) {
        let mut waiting = self.waiting();
        let was_empty = waiting.frames.is_empty();
        if waiting.frames.len() < MAX_WAITING_BYTES {
            waiting.push(frames);
        }
        drop(waiting);
        if was_empty {
            // The loop also wakes up by itself every second.
            let _ = self.waker.wake();
        }
    }

    fn waiting(&self) -> MutexGuard<'_, Batch> {
        self.batch.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// What a node needs to know about a thread that serves its clients.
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
    on_failure: Box<dyn FnMut(&str) + Send>,
}

impl Front {
    pub(super) fn has_inputs(&self) -> bool {
        !self.inlet.waiting().frames.is_empty()
    }

    pub(super) fn push(&mut self, frame: &[u8]) {
        self.outputs.extend_from_slice(frame);
    }

    pub(super) fn note_failure(&mut self, text: &str) {
        (self.on_failure)(text);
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
    pub fn attach(
        &mut self,
        address: &str,
        deliver: impl FnMut(Vec<u8>) + Send + 'static,
    ) -> Inlet {
        let inlet = Inlet {
            batch: Arc::default(),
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
            on_failure: Box::new(|_| {}),
            deliver: Box::new(deliver),
        });
        inlet
    }

    /// Tells the attached thread when the handler of a timer or of a message to `self` fails.
    pub fn on_background_failure(&mut self, listener: impl FnMut(&str) + Send + 'static) {
        if let Some(front) = &mut self.sockets.front {
            front.on_failure = Box::new(listener);
        }
    }

    /// Lets the attached thread take part in `/ready` and in stopping.
    pub fn attend(&mut self, health: Box<dyn FrontHealth>) {
        if let Some(front) = &mut self.sockets.front {
            front.health = Some(health);
        }
    }

    pub(super) fn health(&self) -> Option<&dyn FrontHealth> {
        self.sockets.front.as_ref()?.health.as_deref()
    }

    /// The credentials for a port of that thread. The error is a sentence.
    #[cfg(feature = "tls")]
    pub fn server_tls(&self, tls: PortTls) -> Result<ServerTls, String> {
        ServerTls::start(tls, &self.log)
    }

    pub(super) fn read_front(&mut self) -> Result<(), Halt> {
        let Some(front) = &self.sockets.front else {
            return Ok(());
        };
        let batch = std::mem::take(&mut *front.inlet.waiting());
        batch.deliver(|frame| {
            if self.core.is_embedded {
                return self.answer(frame);
            }
            if let Some(Route::Process(process)) = self.core.route(&mut self.sockets, frame) {
                self.core.deliver(&mut self.sockets, process, frame)?;
            }
            Ok(())
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use pasc_core::header::build_frame;

    #[test]
    fn each_frame_is_delivered_exactly_once() {
        let [first, second] = [1, 2].map(|body| build_frame(7, "http", "gateway", &[body]));
        let (first, second) = (&first[..], &second[..]);
        let is_accepted = |frames: &[&[u8]]| {
            let mut batch = Batch::default();
            batch.push(first);
            batch.push(second);
            batch.frames = frames.concat();
            batch.deliver(|_| Ok(())).is_ok()
        };
        assert!(is_accepted(&[first, second]));
        assert!(!is_accepted(&[first, first, second]));
        assert!(!is_accepted(&[first, first]));
        assert!(!is_accepted(&[first]));
        assert!(!is_accepted(&[first, second, &[0]]));
    }
}
