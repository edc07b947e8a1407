//! This node's place in its cluster: the identity that it sends, and when that identity is settled. `identity.rs` explains identities.
//!
//! The danger is a node that has lost its disk. It looks exactly like a new node, and with a short list of members it could found a
//! second cluster beside its own. So a node whose processes have neither votes nor data, an *empty* node, is careful:
//!
//! 1. Its identity is *provisional*: it draws a new token at each start, until the identity is settled.
//! 2. It first listens for two seconds. If a node that it does not list connects and counts it as a member, that node is a
//!    *claimant*, and the empty node founds nothing.
//! 3. It settles only once every listed node has also finished listening. With `--bootstrap`, a majority is enough after a wait.
//!
//! A node with data that meets an established rival cluster may have to stop; `rivals.rs` decides that.

use crate::identity::{DiskState, Identity, Standing};
use crate::logbook::Logbook;
use crate::refusal::Refusal;
use crate::rivals::{Rivals, claims, is_established};
use crate::settings::Settings;
use crate::storage::notes::{IDENTITY, Notes};
use crate::system::Level;
use crate::system::System;
use pasc_host::guard::{Damaged, Guarded};
use std::collections::BTreeSet;
use std::hash::{Hash, Hasher};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

/// How long a majority of new nodes waits for the others, which may already have an identity.
const FOUNDING: Duration = Duration::from_secs(2);
/// How long it waits with `--bootstrap`, where it will then serve without the others.
const BOOTSTRAP: Duration = Duration::from_secs(5);
/// How long an empty node listens for a claimant. Other nodes try to connect once a second.
const LISTENING: Duration = Duration::from_secs(2);

/// What the node's Paxos server has last reported about the members, by the names of their nodes.
pub(crate) struct MemberReport {
    /// Whether it has neither votes nor data.
    pub(crate) is_empty: bool,
    /// The members according to its saved state.
    pub(crate) voters: BTreeSet<String>,
    /// The members according to its settings.
    pub(crate) listed: BTreeSet<String>,
}

pub struct Membership {
    identity: Guarded<Identity>,
    /// The nodes in the settings that have a data directory. Only they can be founders.
    voters: Vec<String>,
    /// All other nodes in the settings.
    peers: Vec<String>,
    /// Whether a new cluster may start with a majority.
    bootstraps: bool,
    /// Whether [`Membership::take_founding`] has seen the identity settled.
    is_announced: bool,
    /// Whether the processes have yet to hear that the cluster continues from a backup.
    must_announce_backup: bool,
    /// Random for each start of the node.
    run: u64,
    /// The uptime at which this node first knew the tokens of a majority.
    majority_since: Option<u64>,
    refusals: u64,
    report: Option<MemberReport>,
    /// The uptime at the start, if the node listens before it founds a cluster.
    listens_since: Option<u64>,
    /// A node that is missing from the settings, but whose cluster counts this empty node as a member.
    claimant: Option<String>,
    /// The nodes whose latest identity says that they are free to found a cluster.
    ready_to_found: BTreeSet<String>,
    rivals: Rivals,
    /// The nodes of a rival cluster, if this node must stop because of them.
    winning_rivals: Option<BTreeSet<String>>,
    directory: PathBuf,
    notes: Option<Arc<Notes>>,
    system: Arc<dyn System>,
    log: Logbook,
}

/// Covers the settings, which never change.
impl Hash for Membership {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        (
            &self.voters,
            &self.peers,
            self.listens_since,
            self.bootstraps,
            self.run,
        )
            .hash(hasher);
    }
}

impl Membership {
    pub fn new(
        identity: Identity,
        settings: &Settings,
        notes: Option<Arc<Notes>>,
        system: &Arc<dyn System>,
        log: &Logbook,
    ) -> Membership {
        let peers = settings
            .peers
            .iter()
            .filter(|peer| peer.has_disk)
            .map(|peer| &peer.name);
        Membership {
            must_announce_backup: identity.is_continued(),
            identity: Guarded::new("the identity of the cluster", identity),
            voters: peers
                .chain(notes.as_ref().map(|_| &settings.node))
                .cloned()
                .collect(),
            peers: settings
                .peers
                .iter()
                .map(|peer| peer.name.clone())
                .collect(),
            bootstraps: settings.bootstrap,
            is_announced: false,
            report: None,
            listens_since: settings.has_addresses.then(|| system.uptime()),
            claimant: None,
            ready_to_found: BTreeSet::new(),
            rivals: Rivals::default(),
            winning_rivals: None,
            directory: settings.directory.clone(),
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

    /// The identity as other nodes get to see it.
    pub fn introduction(&self) -> Result<Identity, Damaged> {
        let (mut identity, must_wait) = (self.identity.get()?.clone(), self.must_wait()?);
        identity.standing = self
            .report
            .as_ref()
            .map(|report| Standing {
                voters: if report.is_empty {
                    BTreeSet::new()
                } else {
                    report.voters.clone()
                },
                observers: self
                    .voters
                    .iter()
                    .filter(|it| !report.listed.contains(*it))
                    .cloned()
                    .collect(),
                must_wait,
            })
            .map(Box::new);
        Ok(identity)
    }

    /// Checks a node that has connected in order to reach the node `wanted`. The inner error says why it is refused.
    pub fn check_caller(
        &mut self,
        other: &Identity,
        wanted: &str,
    ) -> Result<Result<(), Refusal>, Damaged> {
        let own = self.identity.get()?;
        let checked = own.check_caller(other, wanted);
        // An empty node must not adopt the identity of a node that it does not list. With its shorter list, it could then form a
        // second majority under the same identity, and no check could tell the two apart.
        if checked.is_ok() && self.is_provisional()? && !self.peers.contains(&other.node) {
            // A caller that is itself empty claims this node only if it is founding a cluster: either it has met this node before, and may
            // count on its vote, or it has more founders than this node lists. Any other empty caller may just be waiting to join.
            let is_founding = other.has_met(wanted)
                || other.count_voting_founders_outside(&self.voters) > self.voters.len();
            if claims(other, wanted) || is_founding && !is_established(other, wanted) {
                self.claimant = Some(other.node.clone());
            }
            return Ok(Err(self.problem().unwrap_or(Refusal::Unlisted)));
        }
        if own.node == wanted {
            self.note_rival(other)?;
        }
        Ok(checked)
    }

    /// Like [`Membership::check_caller`], for the node that has answered on a link to the node `wanted`.
    pub fn check_callee(
        &mut self,
        other: &Identity,
        wanted: &str,
    ) -> Result<Result<(), Refusal>, Damaged> {
        if other.node == wanted {
            self.note_rival(other)?;
        }
        Ok(self.identity.get()?.check_callee(other, wanted))
    }

    fn note_rival(&mut self, other: &Identity) -> Result<(), Damaged> {
        let own = self.identity.get()?;
        if let Some(report) = self.report.as_ref().filter(|it| !it.is_empty)
            && own.id().is_some()
            && self.winning_rivals.is_none()
            && own.cluster == other.cluster
            && !own.shares_founder(other)
            && is_established(other, &own.node)
        {
            self.rivals.note(other, self.system.uptime());
            self.winning_rivals =
                self.rivals
                    .winning_rivals(&own.node, &report.voters, &report.listed);
        }
        Ok(())
    }

    /// Why the node must stop, if it has turned out to be a second cluster.
    pub(crate) fn dispute(&mut self) -> Result<Option<String>, Damaged> {
        let Some(nodes) = self.winning_rivals.clone() else {
            return Ok(None);
        };
        self.change(|identity| identity.is_disputed = true)?;
        // Stop only once that flag is on disk. It makes the node listen for the rivals before it serves again.
        if self.notes.as_ref().is_some_and(|it| !it.is_idle()) {
            return Ok(None);
        }
        Ok(Some(format!(
            "this member has another history than {}, so it stops instead of serving as a second cluster. Nothing was deleted. \
             First check that they have the data that you want. \
             To join them, list all members in its settings, rename {1} to {1}.old on this member only, and start it again; \
             its own data stays in that directory. \
             To keep its data instead, stop those members, rename their directories in the same way, and start all without `--bootstrap`",
            Vec::from_iter(nodes).join(", "),
            self.directory.display()
        )))
    }

    /// Why the node will not found a cluster.
    pub(crate) fn problem(&self) -> Option<Refusal> {
        let claimant = self
            .claimant
            .as_ref()
            .filter(|_| self.is_provisional().is_ok_and(|it| it))?;
        Some(Refusal::Claimed {
            claimant: claimant.clone(),
        })
    }

    fn is_provisional(&self) -> Result<bool, Damaged> {
        let identity = self.identity.get()?;
        Ok(identity.id().is_none()
            && identity.is_fresh()
            && self.notes.is_some()
            && self.report.as_ref().is_some_and(|it| it.is_empty))
    }

    fn is_listening(&self) -> bool {
        self.listens_since
            .is_some_and(|since| self.system.elapsed(since) < LISTENING)
    }

    /// Whether the processes must not yet start a cluster, because the node may belong to one that exists.
    pub(crate) fn must_wait(&self) -> Result<bool, Damaged> {
        Ok(match self.is_provisional()? {
            true => self.is_listening() || self.claimant.is_some(),
            false => self.is_listening() && self.identity.get()?.is_disputed,
        })
    }

    /// The first report comes before any link is open. If it says that the node is empty, the node drops the identity of an earlier
    /// start, and draws a new token. A founder with `--bootstrap` keeps its identity, because the rest of its majority relies on it.
    pub(crate) fn note_report(&mut self, report: MemberReport) -> Result<(), Damaged> {
        let own = self.identity.get()?;
        let is_needed = own.id().is_none() || self.bootstraps && own.is_founder();
        // A node that is no longer listed may know the old token, and could found another cluster with it.
        let starts_over = !is_needed || own.has_founder_outside(&self.voters);
        if self.report.is_none()
            && report.is_empty
            && own.is_fresh()
            && starts_over
            && self.notes.is_some()
        {
            let fresh = Identity::new(
                &own.cluster,
                &own.node,
                DiskState::EmptyDirectory,
                self.system.random(),
            );
            self.change(|identity| *identity = fresh)?;
        }
        self.report = Some(report);
        Ok(())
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

    /// Whether the cluster continues from a backup or a dump. True at most once, as soon as the node knows.
    pub(crate) fn take_continuation(&mut self) -> bool {
        std::mem::take(&mut self.must_announce_backup)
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

    /// Learns from another node, and settles the identity when it is time. Saves any change, and returns whether the
    /// other nodes must be told.
    pub fn update(&mut self, other: Option<&Identity>) -> Result<bool, Damaged> {
        let mut identity = self.identity.get()?.clone();
        if let Some(other) = other {
            identity.meet(other);
            match other.standing.as_ref().is_some_and(|it| it.must_wait) {
                true => self.ready_to_found.remove(&other.node),
                false => self.ready_to_found.insert(other.node.clone()),
            };
        }
        let (founders, voters) = (identity.count_founders(&self.voters), self.voters.len());
        if 2 * founders > voters {
            let since = *self.majority_since.get_or_insert(self.system.uptime());
            let has_waited = match self.bootstraps {
                true => self.system.elapsed(since) >= BOOTSTRAP,
                false => self.system.elapsed(since) >= FOUNDING && !self.is_provisional()?,
            };
            // If this node settled while another still has to wait, that one would adopt the identity, and so join a second cluster.
            let is_ready =
                |node: &String| *node == identity.node || self.ready_to_found.contains(node);
            let do_all_agree =
                founders == voters && (!self.is_provisional()? || self.voters.iter().all(is_ready));
            if (do_all_agree || has_waited) && !self.must_wait()? {
                identity.settle();
            }
        }
        identity.is_disputed &= self.is_listening() || self.winning_rivals.is_some();
        let has_changed = self.change(|own| *own = identity)?;
        // An empty node sends its identity on each tick, because `must_wait` changes with time alone.
        Ok(has_changed
            || other.is_none() && self.listens_since.is_some() && self.is_provisional()?)
    }

    fn change(&mut self, edit: impl FnOnce(&mut Identity)) -> Result<bool, Damaged> {
        let before = self.identity.get()?.clone();
        self.identity.update(edit)?;
        let identity = self.identity.get()?;
        if *identity == before {
            return Ok(false);
        }
        self.must_announce_backup |= identity.is_continued() && !before.is_continued();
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
