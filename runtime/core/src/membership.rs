//! This node's place in its cluster: the identity that it sends, and when that identity is settled. `identity.rs` explains identities.
//!
//! The danger is a node that has lost its disk. It looks exactly like a new node, and with a short list of members it could found a
//! second cluster beside its own. So a node whose processes have neither votes nor data, an *empty* node, is careful:
//!
//! 1. Its identity is *provisional*: it draws a new token at each start, until the identity is settled.
//! 2. It first listens for two seconds. If a node that it does not list connects and counts it as a member, that node is a
//!    *claimant*, and the empty node founds nothing.
//! 3. It settles only once every listed node has also finished listening. With `--bootstrap`, a majority is enough after a wait,
//!    if that majority still answers. A node that has fallen silent may since have joined a restored cluster.
//!
//! A node without voting processes, as in SimpleKV, waits for every listed node too, if its processes say that they have never had data.
//!
//! A node with data that meets an established rival cluster may have to stop; `rivals.rs` decides that. `claims.rs` decides which
//! process speaks for a member, and `roles.rs` what follows from the stored list of members.

use crate::claims::{CLAIM_LIFETIME, Claims};
use crate::identity::{DiskState, Identity, RollCall, Standing};
use crate::logbook::Logbook;
use crate::refusal::Refusal;
use crate::refusers::{Refuser, Refusers};
use crate::rivals::{Rivals, claims, is_established};
use crate::roles::{MemberReport, Placement, Role, Room, Rooms};
use crate::settings::Settings;
use crate::storage::notes::{IDENTITY, Notes};
use crate::system::Level;
use crate::system::System;
use pasc_host::guard::{Damaged, Guarded};
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{Hash, Hasher};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

/// How long a majority of new nodes waits for the others, which may already have an identity.
const FOUNDING: Duration = Duration::from_secs(2);
/// How long it waits with `--bootstrap`, where it will then serve without the others.
const BOOTSTRAP: Duration = Duration::from_secs(5);
/// How long an empty node listens for a claimant, and a restored one for its members. Other nodes try to connect once a second.
const LISTENING: Duration = Duration::from_secs(2);

pub struct Membership {
    identity: Guarded<Identity>,
    /// The nodes in the settings that have a data directory. Only they can be founders.
    voters: Vec<String>,
    /// All other nodes in the settings.
    peers: Vec<String>,
    /// The nodes that a process has named since the start.
    added: BTreeSet<String>,
    place: String,
    claims: Claims,
    /// If a member has said that another process answers for this node: the uptime then, and the reason.
    displaced: Option<(u64, Refusal)>,
    rooms: Rooms,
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
    refusers: Refusers,
    /// For each member that this node seeks at an address which it has left: that address.
    former_places: BTreeMap<String, String>,
    report: Option<MemberReport>,
    placement: Option<Placement>,
    /// Whether its processes, of which none votes, have said that they have never had data.
    awaits_data: bool,
    /// The uptime at the start, if the node listens before it founds a cluster.
    listens_since: Option<u64>,
    /// A node that is missing from the settings, but whose cluster counts this empty node as a member.
    claimant: Option<String>,
    /// The nodes whose latest identity says that they are free to found a cluster, each with the uptime at which that arrived.
    ready_to_found: BTreeMap<String, u64>,
    roll_call: RollCall,
    rivals: Rivals,
    /// The nodes of a rival cluster, if this node must stop because of them.
    winning_rivals: Option<BTreeSet<String>>,
    directory: PathBuf,
    notes: Option<Arc<Notes>>,
    system: Arc<dyn System>,
    log: Logbook,
}

/// Both ends of a link apply both roll calls. Otherwise, one could take the token of a node that then joins another cluster.
fn call_roll(roll_call: &mut RollCall, own: &Identity, other: &Identity) -> Result<(), Refusal> {
    roll_call.note(other);
    roll_call.check(other).and(other.roll_call.check(own))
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
    pub(crate) fn new(
        identity: Guarded<Identity>,
        settings: &Settings,
        notes: Option<Arc<Notes>>,
        system: &Arc<dyn System>,
        log: &Logbook,
    ) -> Membership {
        debug_assert!(
            settings.peers.iter().all(|peer| peer.name != settings.node),
            "a node that is its own peer would count twice towards a majority"
        );
        let peers = settings
            .peers
            .iter()
            .filter(|peer| peer.has_disk)
            .map(|peer| &peer.name);
        Membership {
            roll_call: RollCall::new(identity.unchecked(), peers.clone().cloned()),
            must_announce_backup: identity.unchecked().is_continued(),
            identity,
            voters: peers
                .chain(notes.as_ref().map(|_| &settings.node))
                .cloned()
                .collect(),
            peers: settings
                .peers
                .iter()
                .map(|peer| peer.name.clone())
                .collect(),
            added: BTreeSet::new(),
            place: settings.place.clone(),
            claims: Claims::default(),
            displaced: None,
            rooms: Rooms::default(),
            bootstraps: settings.bootstrap,
            is_announced: false,
            refusers: Refusers::default(),
            former_places: BTreeMap::new(),
            report: None,
            placement: None,
            awaits_data: false,
            listens_since: settings.has_addresses.then(|| system.uptime()),
            claimant: None,
            ready_to_found: BTreeMap::new(),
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
                run: Some(self.run),
                place: self.place.clone(),
                room: self.rooms.own,
                twins: self.claims.twins(self.system.uptime()),
            })
            .map(Box::new);
        identity.roll_call = self.roll_call.clone();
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
        let checked = checked.and_then(|()| call_roll(&mut self.roll_call, own, other));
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
        let has_address = self.lists(&other.node) || self.added.contains(&other.node);
        if checked.is_ok() && has_address && self.is_voter(&other.node) {
            return Ok(self.claims.check(other, wanted, self.system.uptime()));
        }
        Ok(checked)
    }

    /// Like [`Membership::check_caller`], for the node that has answered on a link to the node `wanted`, whose address is `place`.
    pub fn check_callee(
        &mut self,
        other: &Identity,
        wanted: &str,
        place: &str,
    ) -> Result<Result<(), Refusal>, Damaged> {
        if other.node == wanted {
            self.note_rival(other)?;
        }
        let own = self.identity.get()?;
        if let Err(why) = own.check_callee(other, wanted) {
            let refuser = Refuser {
                why: why.clone(),
                is_namesake: other.node == wanted && other.cluster == own.cluster,
                uptime: self.system.uptime(),
            };
            self.refusers.add(wanted, refuser);
            return Ok(Err(why));
        }
        self.refusers.remove(wanted);
        let is_former = self.former_places.get(wanted).is_some_and(|it| it == place);
        if is_former && !own.knows_directory(other) {
            return Ok(Err(Refusal::FormerAddress {
                node: other.node.clone(),
            }));
        }
        self.claims.note_answer(other, place);
        if let Err(why) = call_roll(&mut self.roll_call, own, other) {
            return Ok(Err(why));
        }
        let mut twins = other.standing.iter().flat_map(|it| &it.twins);
        let Some(twin) = twins.find(|it| it.run == self.run) else {
            return Ok(Ok(()));
        };
        let why = Refusal::Twin {
            node: own.node.clone(),
            stranger: self.place.clone(),
            owner: twin.owner.clone(),
            witness: other.node.clone(),
        };
        // An empty node may itself have the wrong list.
        if is_established(other, &own.node) {
            self.displaced = Some((self.system.uptime(), why.clone()));
        }
        Ok(Err(why))
    }

    /// Whether a node's latest answer has come from this address.
    pub(crate) fn has_answered(&self, node: &str, place: &str) -> bool {
        self.claims.has_answered(node, place)
    }

    /// Prepares to seek a member at an address that it has left. Only a new answer counts there, and only from the directory that the
    /// member had last, because its old machine may have started again with an empty one.
    pub(crate) fn seek_at_former(&mut self, node: &str, place: &str) {
        self.claims.forget_answer(node);
        self.former_places.insert(node.to_owned(), place.to_owned());
    }

    pub(crate) fn end_seeking(&mut self, node: &str) {
        self.former_places.remove(node);
    }

    /// Notes that a peer is too old for a link. A node that is alone among such peers must not serve by itself.
    pub fn note_old_release(&mut self, node: &str) {
        let refuser = Refuser {
            why: Refusal::OldRelease,
            is_namesake: true,
            uptime: self.system.uptime(),
        };
        self.refusers.add(node, refuser);
    }

    pub(crate) fn refusers(&self) -> &Refusers {
        &self.refusers
    }

    /// Why this process must ignore all other nodes: a member knows another one under its name.
    pub fn displacement(&self) -> Option<&Refusal> {
        let (since, why) = self.displaced.as_ref()?;
        (self.system.uptime() < since + CLAIM_LIFETIME).then_some(why)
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
        debug_assert!(
            self.report.is_some(),
            "a node has rivals before it knows its members"
        );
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

    /// Why the node will not take part in a cluster, or not found one.
    pub(crate) fn problem(&self) -> Option<Refusal> {
        if let Some(why) = self.displacement() {
            return Some(why.clone());
        }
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

    /// Whether the time to settle depends on [`Membership::note_data`]. With up to two nodes, a majority is all of them.
    pub(crate) fn must_ask_for_data(&self) -> Result<bool, Damaged> {
        let identity = self.identity.get()?;
        let is_new = identity.id().is_none() && identity.is_fresh();
        Ok(is_new && self.report.is_none() && !self.bootstraps && self.voters.len() > 2)
    }

    /// `None` if no process says whether it has ever had data.
    pub(crate) fn note_data(&mut self, has_had_data: Option<bool>) {
        self.awaits_data = has_had_data == Some(false);
    }

    /// The members that keep calling, although nothing answers at their addresses.
    pub(crate) fn misplaced_members(&self) -> BTreeSet<&str> {
        self.claims.overdue(self.system.uptime())
    }

    fn is_listening(&self) -> bool {
        self.listens_since
            .is_some_and(|since| self.system.elapsed(since) < LISTENING)
    }

    /// Whether the processes must not yet start a cluster, because the node may belong to one that exists.
    pub(crate) fn must_wait(&self) -> Result<bool, Damaged> {
        Ok(match self.is_provisional()? {
            true => self.is_listening() || self.claimant.is_some(),
            false => {
                self.is_listening() && self.identity.get()?.is_disputed || self.is_short_listed()?
            }
        })
    }

    /// Whether this empty node belongs to a restored cluster that has more founders than it lists. It keeps that identity at a restart, so
    /// the others could not refuse a second cluster that it founded.
    fn is_short_listed(&self) -> Result<bool, Damaged> {
        let own = self.identity.get()?;
        let is_empty = self.report.as_ref().is_some_and(|it| it.is_empty);
        Ok(is_empty && own.has_joined_restore() && own.has_founder_outside(&self.voters))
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
            self.change(|identity| identity.clone_from(&fresh))?;
        }
        self.report = Some(report);
        Ok(())
    }

    /// Whether the processes may start the cluster with a majority. True at most once, when the identity is settled.
    pub(crate) fn take_founding(&mut self) -> Result<bool, Damaged> {
        let identity = self.identity.get()?;
        if identity.id().is_none() || std::mem::replace(&mut self.is_announced, true) {
            return Ok(false);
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

    /// The same for a caller that [`Membership::check_caller`] has refused. One that is only waiting for its confirmation is no error.
    pub fn note_refused_caller(&mut self, whom: &str, why: &Refusal) {
        match why {
            Refusal::Unconfirmed { is_overdue, .. } if *is_overdue => self
                .log
                .remind(Level::Warning, &format!("refused {whom}: {why}")),
            _ if why.is_brief() => {}
            // This node has taken over the address of one that has left.
            Refusal::WrongNode { wanted, .. } if self.has_left(wanted) => {}
            _ => self.note_refusal(whom, &why.to_string()),
        }
    }

    /// Learns from another node, and settles the identity when it is time. Saves any change, and returns whether the
    /// other nodes must be told.
    pub fn update(&mut self, other: Option<&Identity>) -> Result<bool, Damaged> {
        let mut identity = self.identity.get()?.clone();
        if let Some(other) = other {
            identity.meet(other);
            let room = other.standing.as_ref().map(|it| it.room);
            self.rooms.note(&other.node, room.unwrap_or_default());
            match other.standing.as_ref().is_some_and(|it| it.must_wait) {
                true => self.ready_to_found.remove(&other.node),
                false => self
                    .ready_to_found
                    .insert(other.node.clone(), self.system.uptime()),
            };
        }
        let (founders, voters) = (identity.count_founders(&self.voters), self.voters.len());
        let mut settles = false;
        if 2 * founders > voters {
            let since = *self.majority_since.get_or_insert(self.system.uptime());
            let has_waited = match self.bootstraps {
                true => {
                    self.system.elapsed(since) >= BOOTSTRAP
                        && (!self.is_provisional()? || other.is_some() && self.hears_majority())
                }
                false => {
                    self.system.elapsed(since) >= FOUNDING
                        && !self.is_provisional()?
                        && !(self.awaits_data && identity.is_fresh())
                }
            };
            // If this node settled while another still has to wait, that one would adopt the identity, and so join a second cluster.
            let is_ready =
                |node: &String| *node == identity.node || self.ready_to_found.contains_key(node);
            let do_all_agree =
                founders == voters && (!self.is_provisional()? || self.voters.iter().all(is_ready));
            if (do_all_agree || has_waited) && !self.must_wait()? {
                debug_assert!(
                    self.claimant.is_none()
                        || !self
                            .is_provisional()
                            .is_ok_and(|is_provisional| is_provisional),
                    "an empty node founds a cluster although another one claims it"
                );
                settles = true;
            }
        }
        let stays_disputed = self.is_listening() || self.winning_rivals.is_some();
        // The copy above has no checksum, so it only decides whether to settle.
        let has_changed = self.change(|own| {
            if let Some(other) = other {
                own.meet(other);
            }
            if settles {
                own.settle();
            }
            own.is_disputed &= stays_disputed;
        })?;
        let was_choosing = !self.roll_call.is_over();
        if other.is_some() || !self.is_listening() {
            self.roll_call = RollCall::default();
        }
        // An empty node sends its identity on each tick, because `must_wait` changes with time alone.
        Ok(has_changed
            || was_choosing
            || other.is_none()
                && (self.listens_since.is_some() || self.bootstraps)
                && self.is_provisional()?)
    }

    /// Whether this node forms a majority with those that have just said that they are free to found a cluster.
    fn hears_majority(&self) -> bool {
        let heard = self
            .voters
            .iter()
            .filter_map(|it| self.ready_to_found.get(it));
        let recent = heard.filter(|time| self.system.elapsed(**time) < LISTENING);
        2 * (recent.count() + 1) > self.voters.len()
    }

    fn change(&mut self, edit: impl FnMut(&mut Identity)) -> Result<bool, Damaged> {
        let before = self.identity.get()?.clone();
        let identity = self.identity.change(edit)?;
        if *identity == before {
            return Ok(false);
        }
        debug_assert!(
            identity.node == before.node && identity.cluster == before.cluster,
            "the names in an identity never change"
        );
        debug_assert!(
            before.id().is_none() || identity.id().is_some() || self.report.is_none(),
            "only the first report may drop a settled identity"
        );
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

/// The stored list of members.
impl Membership {
    /// Whether the settings have this other node.
    pub fn lists(&self, node: &str) -> bool {
        self.peers.iter().any(|it| it == node)
    }

    pub(crate) fn note_added(&mut self, node: &str) {
        self.added.insert(node.to_owned());
    }

    pub(crate) fn was_added(&self, node: &str) -> bool {
        self.added.contains(node)
    }

    pub fn is_voter(&self, node: &str) -> bool {
        self.role_of(node) == Some(Role::Voter)
    }

    /// Whether a node has left, or has not joined yet.
    pub fn is_outside(&self, node: &str) -> bool {
        self.role_of(node) == Some(Role::Outside)
            || self.placement().is_some_and(|it| it.left.contains(node))
    }

    pub(crate) fn note_placement(&mut self, placement: Placement) {
        self.placement = Some(placement);
    }

    /// As of the last [`Core::observe`](crate::node::Core::observe).
    pub fn placement(&self) -> Option<&Placement> {
        self.placement.as_ref()
    }

    /// The same, or the node is so long gone that even the settings lack it.
    fn has_left(&self, node: &str) -> bool {
        let has_list = self.report.as_ref().is_some_and(|it| !it.is_empty);
        has_list
            && self
                .role_of(node)
                .map_or(!self.lists(node), |it| it == Role::Outside)
    }

    fn role_of(&self, node: &str) -> Option<Role> {
        let report = self.report.as_ref()?;
        report.role_of(node, self.added.contains(node))
    }

    /// All nodes that have a role. `None` until this node has learned them from its cluster.
    pub fn roles(&self) -> Option<Vec<(&str, Role)>> {
        if self.report.is_none() {
            return self.placement().map(Placement::roles);
        }
        let report = self.report.as_ref().filter(|it| !it.is_empty)?;
        let lists = [
            &report.voters,
            &report.observers,
            &report.listed,
            &report.former,
            &self.added,
        ];
        let nodes = BTreeSet::from_iter(lists.into_iter().flatten());
        let with_role = nodes.into_iter().map(|it| Some((&**it, self.role_of(it)?)));
        with_role.collect()
    }

    /// `None` if no process of this node votes.
    pub fn has_data(&self) -> Option<bool> {
        self.report.as_ref().map(|it| it.has_data)
    }

    /// Returns whether the other nodes must be told.
    pub(crate) fn note_own_room(&mut self, room: Room) -> bool {
        std::mem::replace(&mut self.rooms.own, room) != room && self.report.is_some()
    }

    /// Whether the members with room on their disks are no majority. `is_reached` is also asked about this node.
    pub(crate) fn is_majority_full(&self, is_reached: impl Fn(&str) -> bool) -> bool {
        let mut voters = self.report.iter().map(|it| &it.voters);
        voters.any(|it| self.rooms.is_majority_full(it, &is_reached))
    }

    /// The largest state of a service that both this node and a majority can hold, if memory limits it.
    pub(crate) fn max_words(&self) -> Option<u64> {
        let report = self.report.as_ref()?;
        self.rooms.max_words(&report.voters)
    }
}
