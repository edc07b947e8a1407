//! Names of built-in files that earlier releases had.

/// Where a simulator's file is now: `paxos/heal.toml` has become `paxos/tests/heal.toml`.
pub(super) fn simulator_file(name: &str) -> Option<String> {
    let (server, file) = name.split_once('/')?;
    Some(format!("{server}/tests/{file}"))
}
