//! Says which members keep a deploy waiting, from what their nodes report.

use pasc_core::service::OFFER_ID;
use serde_json::Value as Json;
use std::collections::{BTreeMap, BTreeSet};

/// The parts of the version that a member was started with, by name.
type Offer<'j> = BTreeMap<&'j str, &'j Json>;

fn processes(status: &Json) -> impl Iterator<Item = &Json> {
    status["processes"].as_array().into_iter().flatten()
}

fn waits(status: &Json) -> Option<bool> {
    processes(status).find_map(|it| it["Observed"]["waits_for_upgrade"].as_bool())
}

fn has_active_version(status: &Json) -> bool {
    processes(status).any(|it| it["Observed"]["version"].as_i64().is_some_and(|id| id != 0))
}

fn offer(status: &Json) -> Option<Offer<'_>> {
    let parts = processes(status).find_map(|it| it["offer"].as_array())?;
    parts
        .iter()
        .map(|it| Some((it[0].as_str()?, &it[1])))
        .collect()
}

fn differences(one: &Offer, other: &Offer) -> String {
    let mut names = BTreeSet::from_iter(one.keys().chain(other.keys()).copied());
    names.retain(|name| one.get(name) != other.get(name));
    if names.len() > 1 {
        names.remove(OFFER_ID);
    }
    Vec::from_iter(names).join(" and ")
}

/// One line for each member that does not offer what most of the waiting ones do. A member without a status does not answer.
pub(super) fn explain(members: &[(&str, Option<&Json>)]) -> Vec<String> {
    // An empty member waits for its first version. That is a deploy only in a new cluster.
    let is_new = !members.iter().filter_map(|it| it.1).any(has_active_version);
    let deploys = |it: &&Json| waits(it) == Some(true) && (is_new || has_active_version(it));
    let waiting = members.iter().filter_map(|(name, status)| {
        let status = status.filter(deploys)?;
        Some((*name, offer(status)?))
    });
    let waiting = Vec::from_iter(waiting);
    let supporters = |offer: &Offer| waiting.iter().filter(|it| it.1 == *offer).count();
    let Some((model, wanted)) = waiting.iter().rev().max_by_key(|it| supporters(&it.1)) else {
        return Vec::new();
    };
    let line = |(name, status): &(&str, Option<&Json>)| {
        let problem = match status.map(offer) {
            None => "does not answer".to_owned(),
            Some(Some(own)) if own != *wanted => {
                format!("differs from {model} in {}", differences(&own, wanted))
            }
            Some(_) => return None,
        };
        Some(format!("the deploy waits for {name}, which {problem}"))
    };
    members.iter().filter_map(line).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn status(version: i64, waits: bool) -> Json {
        let observed = json!({ "version": version, "waits_for_upgrade": waits });
        json!({ "processes": [{ "Observed": observed, "offer": [["the program", 1]] }] })
    }

    #[test]
    fn an_empty_member_of_a_running_cluster_is_no_sign_of_a_deploy() {
        let lines = |first: Json| {
            explain(&[
                ("n1", Some(&first)),
                ("n2", None),
                ("n3", Some(&status(0, true))),
            ])
        };
        assert!(lines(status(7, false)).is_empty());
        for first in [status(7, true), status(0, true)] {
            assert_eq!(
                lines(first),
                ["the deploy waits for n2, which does not answer"]
            );
        }
    }
}
