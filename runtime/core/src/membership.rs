//! This node's place in its cluster: the identity that it shows, and when that identity is settled.

use crate::identity::Identity;
use crate::logbook::Logbook;
use crate::storage::notes::{IDENTITY, Notes};
use crate::system::Level;
use crate::system::System;
use pasc_host::guard::{Damaged, Guarded};
use std::hash::{Hash, Hasher};
use std::sync::Arc;
use std::time::Duration;

/// How long a majority of new nodes waits for the others, which may already have an identity.
const FOUNDING: Duration = Duration::from_secs(2);
/// The same if that majority will then serve without the others.
const BOOTSTRAP: Duration = Duration::from_secs(5);

pub struct Membership {
    identity: Guarded<Identity>,
    /// The nodes with a data directory.
    voters: Vec<String>,
    /// Whether a new cluster may start with a majority.
    bootstraps: bool,
    /// Whether [`Membership::take_founding`] has seen the identity settled.
    is_announced: bool,
    /// Random for each start of the node.
    run: u64,
    /// Since when a majority of the voters are founders.
    majority_since: Option<u64>,
    refusals: u64,
    notes: Option<Arc<Notes>>,
    system: Arc<dyn System>,
    log: Logbook,
}

/// Covers the settings, which never change.
impl Hash for Membership {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        (&self.voters, self.bootstraps, self.run).hash(hasher);
    }
}

impl Membership {
    pub fn new(
        identity: Identity,
        voters: Vec<String>,
        bootstraps: bool,
        notes: Option<Arc<Notes>>,
        system: &Arc<dyn System>,
        log: &Logbook,
    ) -> Membership {
        Membership {
            identity: Guarded::new("the identity of the cluster", identity),
            voters,
            bootstraps,
            is_announced: false,
            run: system.random(),
            system: system.clone(),
            majority_since: None,
            refusals: 0,
            notes,
            log: log.clone(),
        }
    }

    pub fn identity(&self) -> Result<&Identity, Damaged> {
        self.identity.get()
    }

    /// Whether the processes may start the cluster with a majority. True at most once, when the identity is settled.
    pub fn take_founding(&mut self) -> Result<bool, Damaged> {
        let identity = self.identity.get()?;
        if identity.id().is_none() || std::mem::replace(&mut self.is_announced, true) {
            return Ok(false);
        }
        if self.bootstraps {
            let text = "the cluster exists now, so remove `--bootstrap` or `nodes.bootstrap` before the next start; \
                        with it, a majority that loses its disks may start again without the data";
            self.log.write(Level::Warning, text);
        }
        Ok(identity.may_found(self.bootstraps))
    }

    /// How many links were refused.
    pub fn refusals(&self) -> u64 {
        self.refusals
    }

    pub fn run(&self) -> u64 {
        self.run
    }

    /// Logs and counts a refused link.
    pub fn note_refusal(&mut self, whom: &str, why: &str) {
        let text = format!("refused {whom}: {why}");
        self.log.remind(Level::Error, &text);
        self.refusals += 1;
    }

    /// Learns from another node, and settles the identity when it is time. Saves any change, and returns whether there
    /// was one.
    pub fn update(&mut self, other: Option<&Identity>) -> Result<bool, Damaged> {
        let before = self.identity.get()?.clone();
        self.identity.update(|identity| {
            if let Some(other) = other {
                identity.meet(other);
            }
            let (founders, voters) = (identity.count_founders(&self.voters), self.voters.len());
            if 2 * founders > voters {
                let since = self.majority_since.get_or_insert(self.system.uptime());
                let patience = if self.bootstraps { BOOTSTRAP } else { FOUNDING };
                if founders == voters || self.system.elapsed(*since) >= patience {
                    identity.settle();
                }
            }
        })?;
        let identity = self.identity.get()?;
        if *identity == before {
            return Ok(false);
        }
        if let Some(notes) = &self.notes {
            notes.save(IDENTITY, identity);
        }
        if let Some(id) = identity.id().filter(|id| Some(*id) != before.id()) {
            let text = format!("the cluster's identity is {id}");
            self.log.write(Level::Info, &text);
        }
        Ok(true)
    }
}
