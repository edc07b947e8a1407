//! [`Options`]: what a host says when it starts a process, with a digest over it.
//!
//! The host seals the options where they are complete; each lane checks the digest of its own copy. Before
//! that there is one copy for both lanes, and a bit that flips in it is the same wrong bit in both.

use crate::base::crc::crc32;
use crate::base::limits::Limits;
use crate::program::host_value::Value;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

/// What a host says when it starts a process.
#[derive(Clone, Debug)]
pub struct Options {
    /// The process's own address, 1 to 63 bytes.
    pub own_address: String,
    /// How often the process started without its memory.
    pub incarnation: u64,
    /// Parameters by name; those that are missing take their defaults.
    pub params: Vec<(String, Value)>,
    /// The limits.
    pub limits: Limits,
    /// The key of the hashes, which senders must not know.
    pub hash_key: [u64; 2],
    /// The seed of the numbers that `random` draws.
    pub random_seed: u64,
    /// Whether every commit gives a redo record.
    pub records: bool,
    /// A counter for a watchdog outside: odd while an input is handled, even in between. One that
    /// stays odd for longer than any message may take is a hang; the process is to be ended then.
    pub heartbeat: Option<Arc<AtomicU64>>,
    /// CRC-32 over all of the above but the heartbeat, from [`Options::sealed`]. Without one the process makes
    /// it when it is made, and nothing vouches for the way up to there.
    pub digest: Option<u32>,
}

impl Options {
    /// Options for a process with this address, everything else by default. Not sealed yet.
    ///
    /// Draw the key of the hashes at random for each process, and keep it secret: a sender who knows it can
    /// choose keys that collide, and make every access to a map slow. Outputs do not depend on it, nor does the
    /// order of maps. A snapshot holds the key, so a recovered process keeps the one it had.
    pub fn new(own_address: &str, hash_key: [u64; 2]) -> Options {
        Options {
            own_address: own_address.to_owned(),
            incarnation: 0,
            params: Vec::new(),
            limits: Limits::default(),
            hash_key,
            random_seed: 0,
            records: false,
            heartbeat: None,
            digest: None,
        }
    }

    /// [`Options::new`] with a hash key that everybody knows: for tests, measurements and fault injection, where
    /// each run must be the same down to the last word of the state.
    pub fn reproducible(own_address: &str) -> Options {
        Options::new(own_address, [0x243f_6a88_85a3_08d3, 0x1319_8a2e_0370_7344])
    }

    /// The same with a digest. To be called where the options are complete, and again after every change: a
    /// process is not made from options that changed since.
    #[must_use]
    pub fn sealed(mut self) -> Options {
        self.digest = self.calculated();
        self
    }

    /// Whether nothing changed since the options were sealed.
    pub(crate) fn is_as_sealed(&self) -> bool {
        let digest = self.calculated();
        digest.is_some() && digest == self.digest
    }

    /// The digest of what there is. The form of the bytes tells where each part ends.
    fn calculated(&self) -> Option<u32> {
        let Options {
            own_address,
            incarnation,
            params,
            limits,
            hash_key,
            random_seed,
            records,
            heartbeat: _,
            digest: _,
        } = self;
        let all = (
            own_address,
            incarnation,
            params,
            limits,
            hash_key,
            random_seed,
            records,
        );
        postcard::to_vec(&all).ok().map(|bytes| crc32(&bytes))
    }
}
