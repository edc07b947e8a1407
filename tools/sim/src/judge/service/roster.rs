//! Who the members are, and what the faults have done to their data.

use super::history::ROOT;
use super::strays::Stray;
use crate::judge::Nodes;
use crate::service::MAX_MEMBERS;

/// Whether a node belongs to the service, as far as the operator knows.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Standing {
    #[default]
    Outside,
    Joining,
    Member,
    Leaving,
}

/// How a member has fared in the latest restore of the cluster.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Fate {
    /// There has been no restore, or the member has been emptied since.
    #[default]
    Open,
    /// It still belongs to the cluster that is being replaced.
    Replaced,
    /// It belongs to the new cluster.
    Renewed,
}

#[derive(Default)]
pub(crate) struct Member {
    pub(crate) standing: Standing,
    pub(crate) fate: Fate,
    /// That of its other directory, if it has one. A restore reaches only the directory in use.
    pub(super) unused_fate: Option<Fate>,
    /// Whether a fault has destroyed any data on its disk, and it has not recovered since.
    pub(crate) is_destroyed: bool,
    /// Whether it has answered no call since it got an empty disk.
    pub(crate) is_blank: bool,
    /// Whether it runs in another directory than the one in which it was last ready.
    pub(crate) is_misplaced: bool,
    /// Present if it may belong to a second cluster.
    pub(crate) stray: Option<Stray>,
    /// How many members its latest start was given.
    pub(crate) list: usize,
    /// Since when it has said that it is ready.
    pub(crate) ready_since: Option<u64>,
    /// Until it has been ready or has answered, it may not have been admitted as a voter.
    pub(super) has_been_ready: bool,
    /// Whether it has not been started since a file was damaged.
    pub(super) has_hidden_damage: bool,
    /// Whether its replica has had any data since it got an empty disk.
    pub(super) has_had_data: bool,
    /// Whether it has not got the data of the latest restore yet.
    pub(super) awaits_data: bool,
    /// Whether it has given no answer since it was restored.
    pub(super) is_just_restored: bool,
    /// Whether it has started, and its replica's state is not known yet.
    pub(super) is_loading: bool,
    /// Where its replica was last, unless its data has been destroyed since.
    pub(super) point: usize,
    /// When it last answered any call.
    pub(super) answered: u64,
    /// Among the calls with a key that it has answered since its start: when the latest was sent.
    pub(super) served: Option<u64>,
}

pub(crate) struct Roster {
    pub(crate) members: [Member; MAX_MEMBERS],
    /// The length of the right list of members.
    pub(crate) listed: usize,
    /// Whether half of the members have lacked their data at once, at any time since the last restore.
    pub(crate) has_lost_majority: bool,
    /// The fewest members that the cluster can have had after a removal.
    fewest: usize,
    /// The shortest list with which members may have founded a cluster.
    pub(super) shortest_list: usize,
    /// When the operator last learned of a change of members.
    changed: u64,
    /// Whether the latest restore of the cluster has brought any data.
    has_source: bool,
}

impl Roster {
    pub(super) fn new(count: usize) -> Roster {
        let mut members: [Member; MAX_MEMBERS] = Default::default();
        for (node, member) in members.iter_mut().enumerate() {
            member.is_blank = true;
            if node < count {
                member.standing = Standing::Member;
            }
        }
        Roster {
            members,
            listed: count,
            has_lost_majority: false,
            fewest: count,
            shortest_list: MAX_MEMBERS,
            changed: 0,
            has_source: false,
        }
    }

    pub(super) fn nodes(&self, is_wanted: impl Fn(&Member) -> bool) -> Nodes {
        let wanted = (0..MAX_MEMBERS).filter(|node| is_wanted(&self.members[*node]));
        wanted.map(|node| 1 << node).sum()
    }

    /// How many members the cluster has for certain.
    fn certain(&self) -> usize {
        let members = self.nodes(|member| member.standing == Standing::Member);
        (members.count_ones() as usize).clamp(1, self.shortest_list)
    }

    /// No cluster in this run can have had fewer members.
    pub(super) fn fewest(&self) -> usize {
        self.fewest.min(self.certain())
    }

    /// How many disks must hold a call that was first sent at this time.
    pub(super) fn quorum(&self, asked: u64) -> usize {
        let members = if asked > self.changed {
            self.certain()
        } else {
            self.fewest()
        };
        members / 2 + 1
    }

    /// An order about a member has ended.
    pub(super) fn set_standing(&mut self, node: usize, standing: Standing, now: u64) {
        self.members[node].standing = standing;
        self.changed = now;
        if standing != Standing::Member {
            self.fewest = self.fewest();
        }
    }

    pub(crate) fn has_majority_with_data(&self) -> bool {
        !self.has_lost_majority && self.nodes(|member| member.awaits_data) == 0
    }

    /// Whether all members are ready and have answered with their data, and none is joining or leaving.
    pub(crate) fn is_whole(&self) -> bool {
        let is_well = |node: usize| {
            let member = &self.members[node];
            match member.standing {
                Standing::Outside => true,
                Standing::Joining | Standing::Leaving => false,
                Standing::Member => {
                    self.is_sound(node) && member.ready_since.is_some() && member.served.is_some()
                }
            }
        };
        (0..MAX_MEMBERS).all(is_well)
    }

    /// The nodes whose disks the service cannot count on.
    pub(super) fn without_disk(&self) -> Nodes {
        self.nodes(|member| member.is_destroyed || member.standing == Standing::Outside)
    }

    /// Whether a member holds the history that callers see, as far as it has come.
    pub(super) fn is_sound(&self, node: usize) -> bool {
        let member = &self.members[node];
        member.is_in_cluster() && !member.is_destroyed && !self.has_lost_majority
    }

    /// Notes if a majority has lost its data. Members that cannot have it yet count as lost, but only once a fault has destroyed some.
    pub(super) fn check_majority(&mut self) {
        let destroyed =
            self.nodes(|member| member.is_destroyed && member.standing != Standing::Outside);
        let all = destroyed | self.nodes(|member| member.standing == Standing::Member);
        let has_begun = self.members.iter().any(|member| member.has_had_data);
        let is_late = |member: &Member| {
            member.standing == Standing::Member && !member.has_been_ready && member.answered == 0
        };
        let lacking =
            destroyed | self.nodes(|member| member.awaits_data || has_begun && is_late(member));
        self.has_lost_majority |= destroyed != 0 && 2 * lacking.count_ones() >= all.count_ones();
    }

    pub(super) fn note_start(&mut self, node: usize, list: usize) {
        self.note_list(node, list);
        let member = &mut self.members[node];
        member.list = list;
        member.served = None;
        member.ready_since = None;
        member.has_hidden_damage = false;
        member.is_loading = true;
    }

    pub(super) fn note_damage(&mut self, node: usize) {
        let member = &mut self.members[node];
        member.is_destroyed = true;
        member.has_hidden_damage = true;
        member.point = ROOT;
    }

    pub(super) fn note_wipe(&mut self, node: usize) {
        let member = &mut self.members[node];
        member.is_blank = true;
        member.stray = None;
        member.is_just_restored = false;
        member.has_had_data = false;
        if member.fate == Fate::Renewed {
            member.fate = Fate::Open;
        }
        self.note_damage(node);
    }

    /// A member has two directories, and now starts in the other one.
    pub(super) fn note_other_directory(&mut self, node: usize, is_empty: bool) {
        let member = &mut self.members[node];
        member.is_misplaced = !member.is_misplaced;
        if let Some(fate) = member.unused_fate.replace(member.fate)
            && [fate, member.fate].contains(&Fate::Replaced)
        {
            member.fate = fate;
        }
        member.is_blank = is_empty;
        member.ready_since = None;
        member.point = ROOT;
    }

    pub(super) fn note_admission(&mut self, node: usize) {
        self.listed = self.listed.max(node + 1);
        self.members[node].standing = Standing::Joining;
    }

    pub(super) fn note_removal(&mut self, node: usize) {
        self.members[node].standing = Standing::Leaving;
    }

    pub(super) fn note_rejoin(&mut self, node: usize, is_of_old_cluster: bool) {
        self.members[node].is_just_restored = false;
        if is_of_old_cluster {
            self.members[node].fate = Fate::Replaced;
        }
        self.note_damage(node);
    }

    /// All listed members are to form a new cluster.
    pub(super) fn note_replacement(&mut self, has_source: bool) {
        self.has_lost_majority = false;
        for member in &mut self.members[..self.listed] {
            member.standing = Standing::Member;
            member.fate = Fate::Replaced;
            member.unused_fate = member.unused_fate.and(Some(Fate::Replaced));
            member.awaits_data = has_source;
            member.is_destroyed = false;
            member.is_just_restored = false;
        }
        self.has_source = has_source;
    }

    pub(super) fn note_restored(&mut self, node: usize, point: usize) {
        self.members[node] = Member {
            standing: Standing::Member,
            fate: Fate::Renewed,
            unused_fate: self.members[node].unused_fate,
            is_just_restored: true,
            point,
            ..Member::default()
        };
    }

    pub(super) fn note_emptied(&mut self, node: usize) {
        self.members[node] = Member {
            standing: Standing::Member,
            is_blank: true,
            awaits_data: self.has_source,
            ..Member::default()
        };
    }

    /// Two nodes have shown each other their identities.
    pub(super) fn note_contact(&mut self, [one, other]: [usize; 2], is_accepted: bool, now: u64) {
        for [own, peer] in [[one, other], [other, one]] {
            if is_accepted {
                self.share_fate(own, peer);
            }
            self.follow_stray(own, peer, is_accepted, now);
        }
    }

    /// A member has accepted a peer, so both belong to one cluster.
    fn share_fate(&mut self, own: usize, peer: usize) {
        let theirs = self.members[peer].fate;
        let member = &mut self.members[own];
        let is_undecided = member.fate == Fate::Open && member.is_blank;
        if theirs == Fate::Renewed || is_undecided {
            member.fate = theirs;
        }
    }
}

impl Member {
    /// Whether it belongs to the one cluster that counts.
    pub(crate) fn is_in_cluster(&self) -> bool {
        self.stray.is_none() && self.fate != Fate::Replaced
    }
}
