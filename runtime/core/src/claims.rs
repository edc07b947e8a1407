//! Decides which process speaks for a member: the one that answers at the member's address.
//!
//! Any process can connect and name itself. An empty one with a healthy member's id would look like that member after the loss of its
//! disk, and the member would lose its vote. A clone would vote beside it. So a node lets the caller in only once its own link to that
//! member has been answered by the same process. After a restart, that costs one more attempt to connect.
//!
//! Each call of an unconfirmed process makes the node ask the address again. If another process has answered there since the previous
//! call, both are running, and the caller is a *twin*. The node says so in its identity, and a twin that reads this stops listening.
//! That matters while the members disagree about an address: each process is then refused by somebody, so neither votes.

use crate::identity::{Identity, Twin};
use crate::refusal::Refusal;
use std::collections::{BTreeMap, BTreeSet};

/// A claim is forgotten after this many microseconds without a call. Nodes try to connect once a second.
pub(crate) const CLAIM_LIFETIME: u64 = 4_000_000;
/// A claim that stays unconfirmed for this long is worth a warning.
const OVERDUE: u64 = 10_000_000;
const MAX_CLAIMS: usize = 128;

/// Tells processes apart. A node without voting processes shows only the token of its directory.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Speaker {
    token: String,
    run: Option<u64>,
}

impl Speaker {
    fn of(identity: &Identity) -> Speaker {
        let run = identity.standing.as_ref().and_then(|it| it.run);
        Speaker {
            // A run has only one directory, but may draw a new token for it.
            token: run.map_or_else(|| identity.token().to_owned(), |_| String::new()),
            run,
        }
    }
}

/// The latest answer at a member's address.
struct Answer {
    speaker: Speaker,
    place: String,
    /// Counts the answers of all members.
    number: u64,
}

struct Claim {
    /// The uptime at the first call and at the latest one.
    calls: [u64; 2],
    /// How many answers had arrived before the latest call.
    answers: u64,
    /// Where the member has answered, if the latest call came from a twin.
    owner: Option<String>,
}

#[derive(Default)]
pub(crate) struct Claims {
    answers: BTreeMap<String, Answer>,
    count: u64,
    unconfirmed: BTreeMap<(String, Speaker), Claim>,
}

impl Claims {
    /// Notes who has answered on the link to this address.
    pub(crate) fn note_answer(&mut self, other: &Identity, place: &str) {
        self.count += 1;
        let answer = Answer {
            speaker: Speaker::of(other),
            place: place.to_owned(),
            number: self.count,
        };
        self.unconfirmed
            .remove(&(other.node.clone(), answer.speaker.clone()));
        self.answers.insert(other.node.clone(), answer);
    }

    pub(crate) fn forget_answer(&mut self, node: &str) {
        self.answers.remove(node);
    }

    /// Whether a node's latest answer has come from this address.
    pub(crate) fn has_answered(&self, node: &str, place: &str) -> bool {
        self.answers
            .get(node)
            .is_some_and(|answer| answer.place == place)
    }

    /// The members in whose names a process keeps calling, without any answer at their addresses.
    pub(crate) fn overdue(&self, uptime: u64) -> BTreeSet<&str> {
        let overdue = self.unconfirmed.iter().filter(|(_, claim)| {
            let [first, latest] = claim.calls;
            claim.owner.is_none() && latest >= first + OVERDUE && uptime < latest + CLAIM_LIFETIME
        });
        overdue.map(|((node, _), _)| node.as_str()).collect()
    }

    /// Checks a caller that names itself after a member. `witness` is the name of this node.
    pub(crate) fn check(
        &mut self,
        other: &Identity,
        witness: &str,
        uptime: u64,
    ) -> Result<(), Refusal> {
        let (speaker, answer) = (Speaker::of(other), self.answers.get(&other.node));
        if answer.is_some_and(|it| it.speaker == speaker) {
            return Ok(());
        }
        self.unconfirmed
            .retain(|_, claim| uptime < claim.calls[1] + CLAIM_LIFETIME);
        let key = (other.node.clone(), speaker);
        let earlier = self.unconfirmed.remove(&key);
        let first = earlier.as_ref().map_or(uptime, |it| it.calls[0]);
        let is_newer = |it: &&Answer| earlier.as_ref().is_some_and(|c| it.number > c.answers);
        let owner = answer.filter(is_newer).map(|it| it.place.clone());
        if self.unconfirmed.len() < MAX_CLAIMS {
            let claim = Claim {
                calls: [first, uptime],
                answers: self.count,
                owner: owner.clone(),
            };
            self.unconfirmed.insert(key, claim);
        }
        Err(match owner {
            Some(owner) => Refusal::Twin {
                node: other.node.clone(),
                stranger: other.place().to_owned(),
                owner,
                witness: witness.to_owned(),
            },
            None => Refusal::Unconfirmed {
                node: other.node.clone(),
                is_overdue: uptime >= first + OVERDUE,
            },
        })
    }

    /// The twins that have recently called.
    pub(crate) fn twins(&self, uptime: u64) -> Vec<Twin> {
        let claims = self.unconfirmed.iter();
        let recent = claims.filter(|(_, claim)| uptime < claim.calls[1] + CLAIM_LIFETIME);
        let twin = |((_, speaker), claim): (&(String, Speaker), &Claim)| {
            Some(Twin {
                run: speaker.run?,
                owner: claim.owner.clone()?,
            })
        };
        recent.filter_map(twin).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::identity::{DiskState, Standing};

    /// A process of the node `b`. Without a run, only its token identifies it.
    fn process(token: u64, run: Option<u64>) -> Identity {
        let mut identity = Identity::new("prod", "b", DiskState::EmptyDirectory, token);
        identity.standing = Some(Box::new(Standing {
            run,
            ..Standing::default()
        }));
        identity
    }

    fn is_unconfirmed(result: Result<(), Refusal>) -> bool {
        matches!(result, Err(Refusal::Unconfirmed { .. }))
    }

    #[test]
    fn a_restarted_or_emptied_member_gets_in_once_it_answers() {
        let mut claims = Claims::default();
        for next in [process(1, Some(1)), process(1, Some(2)), process(2, None)] {
            for _ in 0..2 {
                assert!(is_unconfirmed(claims.check(&next, "a", 0)));
            }
            claims.note_answer(&next, "b:1");
            assert_eq!(claims.check(&next, "a", 0), Ok(()));
        }
    }

    #[test]
    fn a_clone_or_a_wrong_id_is_a_twin_only_while_the_member_answers() {
        let member = process(1, Some(1));
        for stranger in [process(1, Some(2)), process(2, Some(3))] {
            let mut claims = Claims::default();
            claims.note_answer(&member, "b:1");
            assert!(is_unconfirmed(claims.check(&stranger, "a", 0)));
            claims.note_answer(&member, "b:1");
            let second = claims.check(&stranger, "a", 1);
            assert!(matches!(second, Err(Refusal::Twin { .. })));
            assert_eq!(claims.twins(1).len(), 1);
            // Silence gives the stranger nothing, and takes nothing from the member.
            assert!(is_unconfirmed(claims.check(&stranger, "a", 2)));
            assert!(claims.twins(2).is_empty());
            assert_eq!(claims.check(&member, "a", 2), Ok(()));
        }
    }
}
