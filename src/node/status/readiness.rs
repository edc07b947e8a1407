//! Decides whether all members of a cluster are ready. A node's own word is not enough, because the answer may come from another node,
//! or from another cluster. Whatever cannot be confirmed counts as not ready.

use crate::node::roll::Entry;
use serde_json::Value as Json;

/// What is known about one member.
#[derive(PartialEq, Debug)]
pub(super) enum State {
    Ready,
    /// By its own report.
    NotReady,
    /// It does not answer.
    Unknown,
    /// The node at its address has this other name.
    OtherNode(String),
    /// That node runs none of the processes that the cluster file lists for it.
    Stranger,
    /// It is ready, but has another cluster identity than this member.
    OtherIdentity(String),
    /// It is ready, but this member, which is ready too, refuses it.
    Refused(String),
}

/// The state of each member. Nodes that have left, or have not joined yet, are no members.
pub(super) struct Readiness {
    members: Vec<(String, State)>,
    /// Whether any node says that some data lacks a copy.
    lacks_copies: bool,
}

impl Readiness {
    pub(super) fn of(entries: &[Entry]) -> Readiness {
        let listed = Vec::from_iter(entries.iter().filter(|entry| !entry.is_outside()));
        let model = with_commonest_identity(&listed);
        let members = entries
            .iter()
            .filter(|entry| !entry.is_outside() || is_rival(entry, model));
        let members = Vec::from_iter(members);
        let state = |member: &&Entry| (member.node.clone(), state_of(member, &members, model));
        let mut statuses = entries.iter().filter_map(own_status);
        Readiness {
            members: members.iter().map(state).collect(),
            lacks_copies: statuses.any(|status| shortfall(status).is_some()),
        }
    }

    pub(super) fn state(&self, node: &str) -> Option<&State> {
        let found = self.members.iter().find(|(name, _)| name == node);
        found.map(|(_, state)| state)
    }

    pub(super) fn are_all_ready(&self) -> bool {
        let ready = self.count(|state| *state == State::Ready);
        ready > 0 && ready == self.members.len() && !self.lacks_copies
    }

    /// One line on whether the cluster serves.
    pub(super) fn summary(&self) -> String {
        let all = self.members.len();
        let ready = self.count(|state| *state == State::Ready);
        let not_ready = self.count(|state| *state == State::NotReady);
        let is_split = |state: &State| matches!(state, State::OtherIdentity(_) | State::Refused(_));
        let verdict = if self.count(is_split) > 0 {
            "the members do not form one cluster"
        } else if ready > 0 {
            "the cluster serves"
        } else if not_ready > 0 {
            "the cluster does not serve"
        } else {
            return "cannot tell whether the cluster serves: no member reports whether it is ready"
                .to_owned();
        };
        let members = if all == 1 { "member" } else { "members" };
        let unknown = match self.count(|state| *state == State::Unknown) {
            0 => String::new(),
            count => format!(", {count} unknown"),
        };
        let copies = if self.lacks_copies && ready == all {
            ", but some data lacks copies"
        } else {
            ""
        };
        format!("{verdict}: {ready} of {all} {members} ready{unknown}{copies}")
    }

    fn count(&self, is_counted: impl Fn(&State) -> bool) -> usize {
        self.members
            .iter()
            .filter(|(_, state)| is_counted(state))
            .count()
    }
}

/// The status of a node, if it comes from that node.
fn own_status(entry: &Entry) -> Option<&Json> {
    let status = entry.answer.as_ref().ok()?;
    (status["node"] == entry.node.as_str() && !entry.is_stranger).then_some(status)
}

/// Why some data lacks a copy, according to this node.
pub(super) fn shortfall(status: &Json) -> Option<&str> {
    let text = status["placement"]["shortfall"].as_str();
    text.filter(|text| !text.is_empty())
}

fn identity(entry: &Entry) -> Option<&str> {
    own_status(entry)?["identity"].as_str()
}

fn says_ready(entry: &Entry) -> bool {
    own_status(entry).is_some_and(|status| status["ready"] == true)
}

/// The first of the ready members whose identity is shared by most members.
fn with_commonest_identity<'e>(members: &[&'e Entry]) -> Option<&'e Entry> {
    let sharers = |member: &&Entry| {
        let others = members.iter();
        others
            .filter(|other| identity(other) == identity(member))
            .count()
    };
    let candidates = members.iter().copied().rev();
    candidates
        .filter(|member| says_ready(member) && identity(member).is_some())
        .max_by_key(sharers)
}

fn differs(entry: &Entry, model: &Entry) -> bool {
    identity(entry).is_some_and(|own| Some(own) != identity(model))
}

/// Whether a node that the stored list lacks is a member by its own list, under another identity. Then it has not left: the stored list
/// may be that of a second cluster, which an empty node has founded.
fn is_rival(entry: &Entry, model: Option<&Entry>) -> bool {
    let lists_itself = own_status(entry).is_some_and(|status| {
        let mut members = status["members"].as_array().into_iter().flatten();
        members.any(|member| {
            member["node"] == status["node"]
                && matches!(member["role"].as_str(), Some("voter" | "owner"))
        })
    });
    lists_itself && model.is_some_and(|model| differs(entry, model))
}

fn refuses(entry: &Entry, node: &str) -> bool {
    let links = own_status(entry).and_then(|status| status["links"].as_array());
    let mut links = links.into_iter().flatten();
    links.any(|link| link["node"] == node && link["refused"].is_string())
}

fn state_of(member: &Entry, members: &[&Entry], model: Option<&Entry>) -> State {
    let Ok(status) = &member.answer else {
        return State::Unknown;
    };
    if member.is_stranger {
        return State::Stranger;
    }
    if status["node"] != member.node.as_str() {
        return State::OtherNode(status["node"].as_str().unwrap_or_default().to_owned());
    }
    let other_identity = model.filter(|model| differs(member, model));
    let refuser = members
        .iter()
        .find(|other| says_ready(other) && refuses(other, &member.node));
    match (status["ready"].as_bool(), other_identity, refuser) {
        (None, ..) => State::Unknown,
        (Some(false), ..) => State::NotReady,
        (Some(true), Some(model), _) => State::OtherIdentity(model.node.clone()),
        (Some(true), None, Some(refuser)) => State::Refused(refuser.node.clone()),
        (Some(true), None, None) => State::Ready,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    /// Three ready members, after a change.
    fn readiness(change: impl FnOnce(&mut [Entry], &mut Json)) -> Readiness {
        let status = |node: &str| json!({ "node": node, "ready": true, "identity": "a" });
        let mut entries = ["n1", "n2", "n3"].map(|node| Entry {
            node: node.to_owned(),
            place: None,
            role: None,
            is_stranger: false,
            answer: Ok(status(node)),
        });
        let mut first = status("n1");
        change(&mut entries, &mut first);
        entries[0].answer = Ok(first);
        Readiness::of(&entries)
    }

    #[test]
    fn a_ready_node_counts_only_if_it_is_the_member() {
        assert!(readiness(|_, _| {}).are_all_ready());
        let n2 = || "n2".to_owned();
        for (key, value, expected) in [
            ("ready", json!(false), State::NotReady),
            ("ready", Json::Null, State::Unknown),
            ("node", json!("n2"), State::OtherNode(n2())),
            ("identity", json!("b"), State::OtherIdentity(n2())),
        ] {
            let found = readiness(|_, first| first[key] = value);
            assert_eq!(found.state("n1"), Some(&expected));
            assert!(!found.are_all_ready());
        }
        assert!(!readiness(|all, _| all[1].is_stranger = true).are_all_ready());
        let refusal = json!([{ "node": "n2", "refused": "why" }]);
        assert_eq!(
            readiness(|_, first| first["links"] = refusal).summary(),
            "the members do not form one cluster: 2 of 3 members ready"
        );
    }

    #[test]
    fn ready_members_are_not_enough_while_copies_are_missing() {
        let with = |text| readiness(|_, first| first["placement"] = json!({ "shortfall": text }));
        assert!(with("").are_all_ready() && !with("copying").are_all_ready());
        assert_eq!(
            with("copying").summary(),
            "the cluster serves: 3 of 3 members ready, but some data lacks copies"
        );
    }

    #[test]
    fn a_node_outside_counts_only_if_it_votes_in_another_cluster() {
        let with_outsider = |identity: &str, role: &str| {
            readiness(|all, first| {
                all[0].role = Some("outside".to_owned());
                let members = json!([{ "node": "n1", "role": role }]);
                *first = json!({ "node": "n1", "ready": false, "identity": identity, "members": members });
            })
        };
        assert!(with_outsider("a", "voter").are_all_ready());
        assert!(with_outsider("b", "outside").are_all_ready());
        assert!(!with_outsider("b", "voter").are_all_ready());
        assert!(!Readiness::of(&[]).are_all_ready());
    }
}
