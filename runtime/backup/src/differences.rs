//! Compares the options of a restore with those that its source ran with. The given options win, so the operator must see each difference.

use crate::guard::{may_split, names};
use crate::stored::{Stored, votes};
use pasc_cluster::Plan;
use pasc_console::exit::Failed;
use pasc_core::options::{SavedOptions, shown};
use pasc_core::recovery::Completed;
use pasc_core::service::addresses::service_of;
use pasc_core::service::{Version, is_replicated};
use pasc_traces::json;
use pasc_vm::limits::Limits;
use pasc_vm::{Program, Value};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub enum Difference {
    /// This node did not vote in the source's cluster.
    Added(String),
    /// These nodes did, and are left out. With `may_split`, they could form a second cluster.
    Omitted { nodes: String, may_split: bool },
    Moved {
        node: String,
        from: String,
        to: String,
    },
    /// A parameter or a limit. `None` stands for the default.
    Setting {
        process: String,
        noun: &'static str,
        name: String,
        from: Option<String>,
        to: Option<String>,
    },
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        match self {
            Difference::Added(node) => write!(
                f,
                "{node} is no member in the backup, but will vote in the new cluster. If it was removed, repeat this restore with \
                 `--replace` and a list without it; `--members` takes ids, as in `2=host2,3=host3,4=host4`"
            ),
            Difference::Omitted { nodes, may_split } => {
                write!(
                    f,
                    "the new cluster leaves out {nodes}, which the source counts among its members"
                )?;
                let risk = ". If they still run or are restored too, they can form a second cluster. \
                            If you have not left them out on purpose, repeat this restore with `--replace` and the whole list";
                f.write_str(if *may_split { risk } else { "" })
            }
            Difference::Moved { node, from, to } => {
                write!(
                    f,
                    "{node} had the address {from} in the source, and now has {to}"
                )
            }
            Difference::Setting {
                process,
                noun,
                name,
                from,
                to,
            } => {
                let [from, to] = [from, to].map(|value| value.as_deref().unwrap_or("its default"));
                write!(
                    f,
                    "the {noun} `{name}` of `{process}` was {from} in the source, and now is {to}. \
                     If that is a mistake, repeat this restore with `--replace` and the right value before you start the node"
                )
            }
        }
    }
}

/// The nodes that will vote in the restored cluster. Empty if it has no list of members.
pub(crate) fn voters_of(plan: &Plan) -> BTreeSet<String> {
    let members = &plan.members;
    let servers = members
        .all
        .iter()
        .filter(|member| votes(&plan.programs[member.kind]));
    let listed = servers.flat_map(|server| &server.options.params);
    let mut voters = BTreeSet::new();
    for (name, value) in listed {
        if let ("members", Value::List(addresses)) = (name.as_str(), value) {
            let is_listed = |address: &String| addresses.contains(&Value::Address(address.clone()));
            let listed = members
                .all
                .iter()
                .filter(|member| is_listed(&member.address));
            voters.extend(listed.map(|member| members.nodes[member.node].clone()));
        }
    }
    voters
}

/// `restored` are the nodes that the command writes.
pub(crate) fn find(
    plan: &Plan,
    source: &Stored,
    restored: &BTreeSet<String>,
) -> BTreeSet<Difference> {
    let given = SavedOptions::of(&plan.config, &plan.members);
    let mut differences = BTreeSet::new();
    let (old, new) = if source.voters.is_empty() {
        let nodes = |options: &SavedOptions| options.places.keys().cloned().collect();
        (nodes(&source.options), nodes(&given))
    } else {
        (source.voting_nodes(plan), voters_of(plan))
    };
    // A source from a cluster with other names says nothing about these members.
    if !old.is_disjoint(&new) {
        let has_votes = !source.voters.is_empty();
        let added = new.difference(&old).filter(|_| has_votes);
        differences.extend(added.cloned().map(Difference::Added));
        differences.extend((!old.is_subset(&new)).then(|| Difference::Omitted {
            nodes: names(old.difference(&new)),
            may_split: has_votes && may_split(&old, &new, restored),
        }));
    }
    for (node, to) in &given.places {
        if let Some(from) = source.options.places.get(node).filter(|from| *from != to) {
            let (node, from, to) = (node.clone(), from.clone(), to.clone());
            differences.insert(Difference::Moved { node, from, to });
        }
    }
    for (index, kind) in plan.config.process.iter().enumerate() {
        let name = &kind.name;
        if !is_replicated(&plan.programs[index])
            && let Some(saved) = source.options.params.get(name)
        {
            differences.extend(compare(name, "parameter", saved, &given.params[name]));
        }
    }
    differences
}

/// Refuses a restore that lacks the source's credential, or a parameter that its service had and still declares.
pub(crate) fn check_nothing_is_dropped(
    plan: &Plan,
    source: &Stored,
    completed: &Completed,
) -> Result<(), Failed> {
    let refuse = |what: &str| {
        Err(Failed::usage(format!(
            "the source has run with {what}, which this restore lacks. Give the same options, or add `--force` to do without"
        )))
    };
    if source.options.needs_credential() && !plan.needs_credential() {
        return refuse("a password, tokens or client certificates");
    }
    let declared = || {
        plan.programs
            .iter()
            .filter(|it| is_replicated(it))
            .flat_map(|it| &it.params)
    };
    let services = completed.versions.iter();
    for difference in services.flat_map(|(name, version)| of_service(plan, name, version)) {
        if let Difference::Setting { name, to: None, .. } = difference
            && declared().any(|it| it.name == name)
        {
            return refuse(&format!("a value for the parameter `{name}`"));
        }
    }
    Ok(())
}

/// A service's state has the settings that were in effect, whatever its member was last started with.
pub(crate) fn of_service(plan: &Plan, name: &str, version: &Version) -> Vec<Difference> {
    let mut members = plan.members.all.iter();
    let Some(member) = members.find(|member| service_of(&member.address) == name) else {
        return Vec::new();
    };
    let given = &member.options;
    let saved_params = params(&version.program, &version.params);
    let given_params = params(&plan.programs[member.kind], &given.params);
    let mut differences = compare(name, "parameter", &saved_params, &given_params);
    differences.extend(compare(
        name,
        "limit",
        &limits(&version.limits),
        &limits(&given.limits),
    ));
    differences
}

fn params(program: &Program, given: &[(String, Value)]) -> BTreeMap<String, String> {
    let show = |(name, value): &(String, Value)| {
        let param = program.params.iter().find(|param| param.name == *name)?;
        let mut text = String::new();
        json::write(&program.types, param.ty, value, &mut text);
        let is_plain = matches!(
            value,
            Value::Int(_) | Value::Float(_) | Value::Bool(_) | Value::Duration(_)
        );
        Some((name.clone(), shown(text, is_plain)))
    };
    given.iter().filter_map(show).collect()
}

fn limits(given: &Limits) -> BTreeMap<String, String> {
    let changed = Limits::TABLE.iter().filter_map(|(name, default, ..)| {
        let value = given.get(name).filter(|value| value != default)?;
        Some(((*name).to_owned(), value.to_string()))
    });
    changed.collect()
}

fn compare(
    process: &str,
    noun: &'static str,
    saved: &BTreeMap<String, String>,
    given: &BTreeMap<String, String>,
) -> Vec<Difference> {
    let names = BTreeSet::from_iter(saved.keys().chain(given.keys()));
    let changed = names
        .into_iter()
        .filter(|name| saved.get(*name) != given.get(*name));
    let difference = |name: &String| Difference::Setting {
        process: process.to_owned(),
        noun,
        name: name.clone(),
        from: saved.get(name).cloned(),
        to: given.get(name).cloned(),
    };
    changed.map(difference).collect()
}
