//! This node's place in its cluster: the identity that it shows, and when that identity is settled.
//!
//! A node whose processes have neither votes nor data is *empty*. Its identity is provisional: it first listens for a cluster that
//! counts it as a member, settles only once all listed nodes have done so too, and starts over at each start.

use crate::identity::{Holdings, Identity, Standing};
use crate::logbook::Logbook;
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
/// The same if that majority will then serve without the others.
const BOOTSTRAP: Duration = Duration::from_secs(5);
/// How long an empty node waits to be called. Links try again each second.
const LISTENING: Duration = Duration::from_secs(2);

/// What the voting process of a node has last said, by the names of the nodes.
pub(crate) struct Survey {
    pub(crate) is_empty: bool,
    pub(crate) voters: BTreeSet<String>,
    pub(crate) listed: BTreeSet<String>,
}

pub struct Membership {
    identity: Guarded<Identity>,
    /// The nodes with a data directory.
    voters: Vec<String>,
    /// All other nodes in the settings.
    peers: Vec<String>,
    /// Whether a new cluster may start with a majority.
    bootstraps: bool,
    /// Whether [`Membership::take_founding`] has seen the identity settled.
    is_announced: bool,
    /// Random for each start of the node.
    run: u64,
    /// Since when a majority of the voters are founders.
    majority_since: Option<u64>,
    refusals: u64,
    survey: Option<Survey>,
    /// The uptime at the start, if the node listens before it founds a cluster.
    listens_since: Option<u64>,
    /// A node that is missing from the settings, but whose cluster counts this empty node as a member.
    claimant: Option<String>,
    /// The nodes that have last said that they need not wait.
    willing: BTreeSet<String>,
    rivals: Rivals,
    /// The nodes to which this one must give way.
    superior: Option<BTreeSet<String>>,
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
            survey: None,
            listens_since: settings.has_addresses.then(|| system.uptime()),
            claimant: None,
            willing: BTreeSet::new(),
            rivals: Rivals::default(),
            superior: None,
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
            .survey
            .as_ref()
            .map(|survey| Standing {
                voters: if survey.is_empty {
                    BTreeSet::new()
                } else {
                    survey.voters.clone()
                },
                observers: self
                    .voters
                    .iter()
                    .filter(|it| !survey.listed.contains(*it))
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
    ) -> Result<Result<(), String>, Damaged> {
        let own = self.identity.get()?;
        let checked = own.check_caller(other, wanted);
        // With that identity and its own short list, this node could form a second majority that nothing tells from the first.
        if checked.is_ok() && self.is_provisional()? && !self.peers.contains(&other.node) {
            // An empty node that has met this one may already count on its vote. Others may only be waiting to join, unless they are the majority.
            let is_founding = other.has_met(wanted)
                || other.count_voting_founders_outside(&self.voters) > self.voters.len();
            if claims(other, wanted) || is_founding && !is_established(other, wanted) {
                self.claimant = Some(other.node.clone());
            }
            return Ok(Err(self
                .problem()
                .unwrap_or("this empty node does not list it".to_owned())));
        }
        if own.node == wanted {
            self.note_rival(other)?;
        }
        Ok(checked)
    }

    /// The same for the node that has answered on a link to the node `wanted`.
    pub fn check_callee(
        &mut self,
        other: &Identity,
        wanted: &str,
    ) -> Result<Result<(), String>, Damaged> {
        if other.node == wanted {
            self.note_rival(other)?;
        }
        Ok(self.identity.get()?.check_callee(other, wanted))
    }

    fn note_rival(&mut self, other: &Identity) -> Result<(), Damaged> {
        let own = self.identity.get()?;
        if let Some(survey) = self.survey.as_ref().filter(|it| !it.is_empty)
            && own.id().is_some()
            && self.superior.is_none()
            && own.cluster == other.cluster
            && !own.shares_founder(other)
            && is_established(other, &own.node)
        {
            self.rivals.note(other, self.system.uptime());
            self.superior = self
                .rivals
                .superior(&own.node, &survey.voters, &survey.listed);
        }
        Ok(())
    }

    /// Why the node must stop, if it has turned out to be a second cluster.
    pub(crate) fn dispute(&mut self) -> Result<Option<String>, Damaged> {
        let Some(nodes) = self.superior.clone() else {
            return Ok(None);
        };
        self.change(|identity| identity.is_disputed = true)?;
        // With that on its disk, the node listens before it serves again.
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
    pub(crate) fn problem(&self) -> Option<String> {
        let claimant = self
            .claimant
            .as_ref()
            .filter(|_| self.is_provisional().is_ok_and(|it| it))?;
        Some(format!(
            "{claimant} counts this empty node as a member of its cluster, but is not listed here, so this node founds no second one. \
             List all members in its settings, and restart it"
        ))
    }

    fn is_provisional(&self) -> Result<bool, Damaged> {
        let identity = self.identity.get()?;
        Ok(identity.id().is_none()
            && identity.is_fresh()
            && self.notes.is_some()
            && self.survey.as_ref().is_some_and(|it| it.is_empty))
    }

    fn is_listening(&self) -> bool {
        self.listens_since
            .is_some_and(|since| self.system.elapsed(since) < LISTENING)
    }

    /// Whether the processes must not yet vote on their own authority.
    pub(crate) fn must_wait(&self) -> Result<bool, Damaged> {
        Ok(match self.is_provisional()? {
            true => self.is_listening() || self.claimant.is_some(),
            false => self.is_listening() && self.identity.get()?.is_disputed,
        })
    }

    /// The first one comes before any link is open. A founder with `--bootstrap` keeps its identity, because its majority needs it.
    pub(crate) fn note_survey(&mut self, survey: Survey) -> Result<(), Damaged> {
        let own = self.identity.get()?;
        let is_needed = own.id().is_none() || self.bootstraps && own.is_founder();
        // Nodes that are no longer listed may found a cluster with this node's token.
        let starts_over = !is_needed || own.has_founder_outside(&self.voters);
        if self.survey.is_none()
            && survey.is_empty
            && own.is_fresh()
            && starts_over
            && self.notes.is_some()
        {
            let fresh = Identity::new(
                &own.cluster,
                &own.node,
                Holdings::EmptyDirectory,
                self.system.random(),
            );
            self.change(|identity| *identity = fresh)?;
        }
        self.survey = Some(survey);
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
                true => self.willing.remove(&other.node),
                false => self.willing.insert(other.node.clone()),
            };
        }
        let (founders, voters) = (identity.count_founders(&self.voters), self.voters.len());
        if 2 * founders > voters {
            let since = *self.majority_since.get_or_insert(self.system.uptime());
            let has_waited = match self.bootstraps {
                true => self.system.elapsed(since) >= BOOTSTRAP,
                false => self.system.elapsed(since) >= FOUNDING && !self.is_provisional()?,
            };
            // A node that has to wait would adopt the identity, and so join a second cluster.
            let is_willing = |node: &String| *node == identity.node || self.willing.contains(node);
            let do_all_agree = founders == voters
                && (!self.is_provisional()? || self.voters.iter().all(is_willing));
            if (do_all_agree || has_waited) && !self.must_wait()? {
                identity.settle();
            }
        }
        identity.is_disputed &= self.is_listening() || self.superior.is_some();
        let has_changed = self.change(|own| *own = identity)?;
        // An empty node keeps saying whether it has to wait.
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
