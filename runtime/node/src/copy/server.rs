//! Answers requests for a copy, on the threads of the HTTP server. The loop decides on each, and the thread then sends the files.

use super::paced::{PATIENCE, Paced};
use crate::cores::release_core;
use crate::net::Channel;
use crate::tls::Certificate;
use mio::Waker;
use pasc_core::copy::wire::{self, Ask, PIECE_BYTES};
use pasc_core::copy::{Decision, respond};
use std::io::{self, BufWriter, Write};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Sender, channel};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// How many copies a node sends at once.
const MAX_SENDING: usize = 8;
const ACCEPTED: &[u8] = b"HTTP/1.1 200 OK\r\n\r\n";

/// A request that waits for the loop.
pub(crate) struct Request {
    pub(crate) ask: Ask,
    pub(crate) certificate: Option<Certificate>,
    pub(crate) decision: Sender<Decision>,
}

pub(crate) struct CopyServer {
    waker: Arc<Waker>,
    inquiries: Mutex<Vec<Request>>,
    has_inquiries: AtomicBool,
    /// Each thread that sends a copy holds a clone.
    sending: Arc<()>,
}

impl CopyServer {
    pub(crate) fn new(waker: Arc<Waker>) -> CopyServer {
        CopyServer {
            waker,
            inquiries: Mutex::default(),
            has_inquiries: AtomicBool::new(false),
            sending: Arc::default(),
        }
    }

    pub(crate) fn take_inquiries(&self) -> Vec<Request> {
        match self.has_inquiries.swap(false, Ordering::SeqCst) {
            true => std::mem::take(&mut self.inquiries()),
            false => Vec::new(),
        }
    }

    fn inquiries(&self) -> MutexGuard<'_, Vec<Request>> {
        let inquiries = self.inquiries.lock();
        inquiries.unwrap_or_else(PoisonError::into_inner)
    }

    /// Writes the whole response. Calls `on_grant` once the other side has proved to be a node that may have the copy.
    pub(crate) fn respond(&self, channel: &mut Channel, on_grant: impl FnOnce()) -> io::Result<()> {
        release_core();
        let certificate = channel.certificate();
        let mut channel = Paced::new(channel);
        channel.write_all(ACCEPTED)?;
        let ask: Ask = wire::read_json(&mut channel)?;
        let source = ask.source.clone();
        let mut out = BufWriter::with_capacity(PIECE_BYTES, channel);
        let decision = self.ask_the_loop(ask, certificate);
        let _sending = self.sending.clone();
        if decision.is_ok() {
            on_grant();
        }
        respond(decision, &source, &mut out)
    }

    fn ask_the_loop(&self, ask: Ask, certificate: Option<Certificate>) -> Decision {
        if Arc::strong_count(&self.sending) > MAX_SENDING {
            return Err(format!("its node is already sending {MAX_SENDING} copies").into());
        }
        let (decision, decisions) = channel();
        self.inquiries().push(Request {
            ask,
            certificate,
            decision,
        });
        self.has_inquiries.store(true, Ordering::SeqCst);
        // The loop also wakes up by itself every second.
        let _ = self.waker.wake();
        decisions.recv_timeout(PATIENCE / 2).unwrap_or_else(|_| {
            self.inquiries().clear();
            Err("its node is stuck, or its disk hangs".into())
        })
    }
}
