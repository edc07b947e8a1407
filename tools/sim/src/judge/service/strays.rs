//! The scope of [`SecondCluster`](crate::judge::Excuse::SecondCluster).
//!
//! A member is *stray* if it starts with a short list that names only members which have answered nothing since they got an empty
//! disk. It stops being stray when a member of the real cluster
//! accepts it. If a majority of those refuses it instead, it has been told, and must stop answering. A node that is still to be
//! added gets no such deadline, because the others refuse it in any case.

use super::roster::{Roster, Standing};
use crate::service::MAX_MEMBERS;

/// How long a stray member may go on answering once a majority has refused it.
const GRACE: u64 = 15_000_000;
/// For how long a refusal counts towards that majority.
const RECENT: u64 = 2_000_000;

#[derive(Clone, Copy, Default)]
pub(crate) struct Stray {
    /// From when on it must not answer, once it has been told.
    deadline: Option<u64>,
    /// When each member with the right data last refused it.
    refusals: [Option<u64>; MAX_MEMBERS],
}

impl Stray {
    pub(super) fn may_answer(&self, now: u64) -> bool {
        self.deadline.is_none_or(|deadline| now < deadline)
    }
}

impl Roster {
    /// A member starts with a list of this length.
    pub(super) fn note_list(&mut self, node: usize, list: usize) {
        if list >= self.listed {
            return;
        }
        // The list with which a restored member starts replaces that of its restore.
        let is_restored = self.members[node].is_just_restored;
        let named = &mut self.members[..list];
        let are_empty = named.iter().all(|member| member.is_blank);
        if are_empty || is_restored {
            self.shortest_list = self.shortest_list.min(list);
        }
        if are_empty {
            for member in named {
                member.stray.get_or_insert_default();
            }
        }
    }

    pub(super) fn follow_stray(&mut self, own: usize, peer: usize, is_accepted: bool, now: u64) {
        let other = &self.members[peer];
        let (Some(mut stray), None) = (self.members[own].stray, other.stray) else {
            return;
        };
        let knows_no_better =
            other.is_blank && (other.is_destroyed || other.standing == Standing::Joining);
        let is_witness =
            !other.is_blank && !other.is_destroyed && other.standing == Standing::Member;
        if is_accepted && knows_no_better {
            self.members[peer].stray = Some(Stray {
                deadline: stray.deadline,
                ..Stray::default()
            });
        } else if is_accepted {
            self.members[own].stray = None;
        } else if is_witness {
            stray.refusals[peer] = Some(now);
            let refusals = stray.refusals.iter().flatten();
            let recent = refusals.filter(|time| now < *time + RECENT).count();
            if 2 * recent > self.listed && self.members[own].standing == Standing::Member {
                stray.deadline.get_or_insert(now + GRACE);
            }
            self.members[own].stray = Some(stray);
        }
    }
}
