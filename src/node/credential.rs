//! Keeps a start from opening data to all that has needed a password, a token or a certificate.

use pasc_cluster::Plan;
use pasc_console::exit::Failed;
use pasc_node::{CREDENTIAL_TARGET, Endpoint};
use std::time::Duration;

/// What `--forget` takes to drop any kind of credential.
pub(super) const NAME: &str = "credential";
const PATIENCE: Duration = Duration::from_secs(1);

/// Fails if one of these nodes has last run with a credential, and would now run without one.
pub(super) fn check_is_kept(plan: &Plan, nodes: &[usize]) -> Result<(), Failed> {
    let mut directories = nodes
        .iter()
        .map(|node| plan.directory().join(&plan.members.nodes[*node]));
    match directories.find(|it| !plan.needs_credential() && pasc_node::needed_credential(it)) {
        Some(directory) => Err(Failed::usage(format!(
            "{} has last run with a password, tokens or client certificates, and this start has none. Give them again, or add `--forget {NAME}` to serve everybody",
            directory.display()
        ))),
        None => Ok(()),
    }
}

/// Fails if an empty node would serve without a credential what this member serves only with one.
pub(super) fn check_matches(plan: &Plan, member: usize) -> Result<(), Failed> {
    let ask = || {
        let answer = Endpoint::from(plan.look_up(member).ok()?).get(CREDENTIAL_TARGET, PATIENCE);
        serde_json::from_reader::<_, bool>(answer.ok()?).ok()
    };
    if plan.needs_credential() || ask() != Some(true) {
        return Ok(());
    }
    Err(Failed::usage(format!(
        "clients of {} need a password, a token or a certificate, but this empty member would serve everybody. Give it the same options",
        plan.members.nodes[member]
    )))
}
