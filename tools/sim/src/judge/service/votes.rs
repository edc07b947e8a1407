//! A member that has lost its disk has forgotten its votes. It may vote again only once it has learned every slot with a write that was
//! acknowledged before. Otherwise, it could join a majority that lacks the write.
//!
//! This is checked at once, because the loss itself would take further faults at just the right moment.

use super::ServiceJudge;
use super::history::ROOT;
use crate::check::history::Wrong;
use crate::judge::{Context, Ruling, violation};
use crate::service::MAX_MEMBERS;

#[derive(Default)]
pub(super) struct Votes {
    has_voted: [bool; MAX_MEMBERS],
    /// How many slots each member must know before its next vote.
    owed: [u64; MAX_MEMBERS],
}

impl Votes {
    /// A member cannot see from its former directory that it has voted elsewhere since. The others must not count its votes, and the
    /// answers show whether they do.
    pub(super) fn note_former_directory(&mut self, node: usize) {
        self.has_voted[node] = true;
        self.owed[node] = 0;
    }
}

impl ServiceJudge<'_> {
    /// Whether the judge needs to hear of this member's next vote.
    pub(crate) fn awaits_vote(&self, node: usize) -> bool {
        !self.votes.has_voted[node]
    }

    pub(super) fn note_lost_votes(&mut self, node: usize) {
        let tip = &self.history.points[self.ledger.tip()];
        // A cluster that was loaded from a dump counts its slots anew.
        let is_of_this_cluster = self.restore.is_none_or(|(_, began)| tip.at > began);
        if std::mem::take(&mut self.votes.has_voted[node]) && is_of_this_cluster {
            self.votes.owed[node] = tip.slots;
        }
    }

    /// The member votes, and knows this many slots as decided.
    pub(super) fn check_vote(&mut self, context: &Context, node: usize, known: u64) -> Ruling {
        if !self.roster.members[node].is_in_cluster() {
            return Ok(());
        }
        self.votes.has_voted[node] = true;
        let owed = std::mem::take(&mut self.votes.owed[node]);
        if known >= owed || self.roster.has_lost_majority {
            return Ok(());
        }
        let text = format!(
            "{} has lost its votes, and votes again although it knows only {known} of the {owed} slots with acknowledged writes",
            context.name(node)
        );
        Err(violation(Wrong::Agreement, text))
    }

    /// `Founding` tells a process that it has never voted. With a majority's data intact, that is false for a member that has lost its disk.
    pub(super) fn check_founding(&self, context: &Context, node: usize, process: usize) -> Ruling {
        let member = &self.roster.members[node];
        let has_forgotten = member.is_blank && member.answered > 0 && member.stray.is_none();
        if !has_forgotten || self.roster.has_lost_majority || self.ledger.tip() == ROOT {
            return Ok(());
        }
        let address = context.cluster.address(process);
        let text = format!("{address} has lost its votes, but may found the cluster again");
        Err(violation(Wrong::Agreement, text))
    }
}
