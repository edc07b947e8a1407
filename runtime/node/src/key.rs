//! The key that guards the node ports of a cluster without TLS.
//!
//! The key never travels. Each run of a node draws a public *challenge*, and a caller begins its connection with a *proof*: the HMAC of that
//! challenge and the node's name. So whoever takes the port of a node that is down learns nothing that a later run accepts.
//!
//! A node *enforces* the key once all its peers have proved it, or one of them enforces it. Until then, nodes can get it one at a time.

use hmac::{Hmac, KeyInit, Mac};
use sha2::Sha256;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

/// Tells a proof from a frame, HTTP and TLS.
pub(crate) const FIRST_BYTE: u8 = 1;
pub(crate) const PROOF_BYTES: usize = 33;
/// Gives the challenge, without any proof.
pub(crate) const TARGET: &str = "pasc:challenge";
/// Says whether the node's clients need a credential, so that an empty member does not serve them without one.
pub const CREDENTIAL_TARGET: &str = "pasc:credential";
pub(crate) const MISSING: &str =
    "it lacks the cluster's key; see `cluster.key` in the node's data directory";

pub(crate) type Proof = [u8; PROOF_BYTES];

#[derive(Clone)]
pub struct Key(Hmac<Sha256>);

/// Who proves the key, so that an answer cannot pass for a call.
#[derive(Clone, Copy)]
pub(crate) enum Side {
    Caller,
    Callee,
}

impl Key {
    pub fn read(path: &Path) -> io::Result<Key> {
        const MIN_BYTES: usize = 32;
        let text = pasc_traces::bounded::read_text(path, 1 << 10, "a key")?;
        let secret = Some(text.trim()).filter(|it| it.len() >= MIN_BYTES);
        let key = secret.and_then(|it| Hmac::new_from_slice(it.as_bytes()).ok());
        key.map(Key)
            .ok_or_else(|| io::Error::other(format!("a key has at least {MIN_BYTES} characters")))
    }

    /// The file that exists once the node with this directory enforces the key.
    pub fn marker(directory: &Path) -> PathBuf {
        directory.with_added_extension("locked")
    }

    fn mac(&self, side: Side, callee: &str, challenge: u64) -> Hmac<Sha256> {
        let start = self.0.clone().chain_update([side as u8]);
        start
            .chain_update(challenge.to_le_bytes())
            .chain_update(callee)
    }

    pub(crate) fn prove(&self, side: Side, callee: &str, challenge: u64) -> Proof {
        let mut proof = [FIRST_BYTE; PROOF_BYTES];
        proof[1..].copy_from_slice(&self.mac(side, callee, challenge).finalize().into_bytes());
        proof
    }

    pub(crate) fn accepts(&self, side: Side, callee: &str, challenge: u64, proof: &[u8]) -> bool {
        let code = proof.strip_prefix(&[FIRST_BYTE]).unwrap_or_default();
        self.mac(side, callee, challenge).verify_slice(code).is_ok()
    }
}

/// The key of a running node.
pub(crate) struct Lock {
    pub(crate) key: Key,
    node: String,
    pub(crate) challenge: u64,
    is_enforced: AtomicBool,
    /// Exists once the key is enforced, so that a restart does not open the port.
    marker: PathBuf,
}

impl Lock {
    /// `directory` is the node's own.
    pub(crate) fn new(key: Key, node: &str, directory: &Path, challenge: u64) -> Lock {
        let marker = Key::marker(directory);
        Lock {
            key,
            node: node.to_owned(),
            challenge,
            is_enforced: AtomicBool::new(marker.exists()),
            marker,
        }
    }

    pub(crate) fn is_enforced(&self) -> bool {
        self.is_enforced.load(Ordering::SeqCst)
    }

    pub(crate) fn enforce(&self) -> io::Result<()> {
        match self.is_enforced.swap(true, Ordering::SeqCst) {
            true => Ok(()),
            false => std::fs::write(&self.marker, ""),
        }
    }

    pub(crate) fn opens_for(&self, proof: &[u8]) -> bool {
        self.key
            .accepts(Side::Caller, &self.node, self.challenge, proof)
    }

    /// Shows a node that has called in this run that this one has the key too.
    pub(crate) fn answer(&self, run: u64) -> Vec<u8> {
        self.key.prove(Side::Callee, &self.node, run).into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(text: &str) -> Key {
        Key(Hmac::new_from_slice(text.as_bytes()).expect("any length fits"))
    }

    #[test]
    fn a_proof_fits_one_key_one_node_one_run_and_one_side() {
        let lock = Lock::new(key("right"), "n1", Path::new("/nowhere/n1"), 7);
        assert!(lock.opens_for(&key("right").prove(Side::Caller, "n1", 7)));
        for wrong in [
            key("wrong").prove(Side::Caller, "n1", 7),
            key("right").prove(Side::Caller, "n2", 7),
            key("right").prove(Side::Caller, "n1", 8),
            key("right").prove(Side::Callee, "n1", 7),
        ] {
            assert!(!lock.opens_for(&wrong));
        }
        assert!(!lock.opens_for(&[]) && !lock.opens_for(&[FIRST_BYTE]));
    }
}
