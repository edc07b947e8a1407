//! What two nodes tell each other about a link.
//!
//! A signal is a frame from and to `#node` with JSON as its body. The sender of a link numbers all other frames from 0,
//! across reconnects.

use crate::net::header::{self, build_frame};
use crate::tls::refusal;
use pasc_core::identity::Identity;
use pasc_core::refusal::Refusal;
use pasc_host::control::HOST;
use pasc_vm::frame::Frame;
use serde::{Deserialize, Serialize};
use std::io;

/// Takes the place of the fingerprint.
const VERSION: u64 = 1;
/// Each node names this when it opens or answers a link. Releases before 0.2.0 name none.
pub(super) const PROTOCOL: u32 = 1;
/// A node accepts frames of this length, however low the limits of its processes are.
pub(super) const LONGEST: usize = 64 << 10;

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Signal {
    /// Opens a connection.
    Hello(Hello),
    /// Answers `Hello`, and is repeated when the receiver's identity changes.
    Welcome {
        identity: Identity,
        progress: Option<Progress>,
        protocol: Option<u32>,
        key: Option<KeyAnswer>,
    },
    /// Answers `Hello`. The receiver ignores the rest of the connection.
    Refused {
        identity: Identity,
        protocol: Option<u32>,
        key: Option<KeyAnswer>,
    },
    /// Says why a certificate does not allow what its holder has tried. The receiver then closes the connection.
    Denied(String),
    /// Answers a `Hello` that has not answered this challenge. The sender connects again; see `key.rs`.
    Challenge(u64),
    /// Gives the number of the next frame.
    Resume(u64),
    /// Acknowledges all frames below this number.
    Received(u64),
    /// Repeated on a connection of its own for as long as the sender's loop is busy.
    Busy(Identity),
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Hello {
    pub(super) identity: Identity,
    pub(super) to: String,
    /// Random for each start of the sender.
    pub(super) run: u64,
    /// Counts the connections of that run.
    pub(super) attempt: u64,
    pub(super) protocol: Option<u32>,
    /// The challenge whose proof has come before this, or 0 to ask for one. `None` from a node without a key.
    pub(super) challenge: Option<u64>,
}

/// Shows that the receiver of a `Hello` has the cluster's key.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct KeyAnswer {
    pub(super) proof: Vec<u8>,
    pub(super) is_enforced: bool,
}

/// How far a receiver has come with one run of a sender.
#[derive(Clone, Copy, Default, Hash, Debug, Serialize, Deserialize)]
pub(super) struct Progress {
    /// The number of the next frame.
    pub(super) next: u64,
    /// Whether the frame before it was dropped, for example because it was too long.
    pub(super) skipped: bool,
}

impl Signal {
    pub(super) fn to_frame(&self) -> Vec<u8> {
        // Serialising texts and numbers cannot fail.
        let body = serde_json::to_vec(self).unwrap_or_default();
        build_frame(VERSION, HOST, HOST, &body)
    }

    pub(super) fn parse(frame: &[u8]) -> Option<Signal> {
        let frame = Frame::parse(frame).ok()?;
        serde_json::from_slice(frame.body)
            .ok()
            .filter(|_| frame.fingerprint == VERSION)
    }
}

pub(super) fn check_protocol(named: Option<u32>) -> Result<(), Refusal> {
    named.map(drop).ok_or(Refusal::OldRelease)
}

/// Fails if a frame that a tool has received is a node's refusal.
pub fn check_answer(frame: &[u8]) -> io::Result<()> {
    let signal = (header::sender(frame) == Some(HOST.as_bytes())).then(|| Signal::parse(frame));
    match signal.flatten() {
        Some(Signal::Denied(why)) => Err(denial(&why)),
        _ => Ok(()),
    }
}

pub(super) fn denial(why: &str) -> io::Error {
    refusal(format!(
        "it refuses us: {}",
        why.replacen("its certificate", "our certificate", 1)
    ))
}
