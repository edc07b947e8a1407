//! Checks of the command line as a whole. The simulator must run every command and option that can change a cluster or a data
//! directory, unless there is a reason why not.

use crate::Cli;
use clap::{Command, CommandFactory};
use std::collections::BTreeSet;

/// These commands reach no cluster and no data directory, or only read them.
const HARMLESS: &str = "build check compare completions demo disasm explain explore fmt inject listing lsp man model new profile run verify sim \
                        status test trace watch";

/// Commands with all their options, or single options. Each has the reason why the simulator does without it.
const EXCUSED: [(&str, &str); 12] = [
    (
        "send, bench",
        "they are clients, like the simulator's callers",
    ),
    ("simplekv", "it is a client of Redis and of SimpleKV"),
    ("history", "it works on the books of a job"),
    (
        "cert",
        "it writes certificates, and the simulator has no TLS",
    ),
    (
        "zookeeper",
        "it reads and writes the files of Apache ZooKeeper; servers/zookeeper/tests tries it with the real one",
    ),
    (
        "node",
        "every simulated node starts as this command does, from a cluster file",
    ),
    (
        "backup --verify, dump --of, members list",
        "they change nothing, or choose among processes that a service does not have",
    ),
    (
        "backup --set, restore --set, up --set, up --no-optimise, serve --set, serve --no-optimise, serve --limit, \
         serve --nodes, serve --config, serve --reconfig",
        "they only make the cluster file, which the simulator takes as it is",
    ),
    (
        "up --insecure, serve --insecure, serve --port, serve --bind, serve --node-port, serve --metrics, serve --tls, serve --tls-optional, \
         serve --client-tls, serve --client-certificates, serve --client-authority, serve --token-file, serve --expose, serve --allow-host, \
         serve --allow-origin, serve --super-digest-file, serve --password-file",
        "they decide who can connect, and the simulator has no sockets",
    ),
    (
        "restore --force, serve --force",
        "they ask for the loss that the simulator looks for; tests/servers/slips.py tries them",
    ),
    (
        "up --new-state, up --forget, serve --new-state, serve --forget",
        "they decide whether and with which options a node starts; tests/servers/defaults.rs tries them",
    ),
    (
        "serve --log, serve --two-cores",
        "they change neither data nor messages",
    ),
];

/// A command and each of its options, such as `members add` and `members add --wait`.
fn uses(path: &str, command: &Command) -> Vec<String> {
    let options = command.get_arguments().filter_map(|it| it.get_long());
    let options = options.filter(|it| !["help", "color"].contains(it));
    match command.has_subcommands() {
        true => (command
            .get_subcommands()
            .filter(|it| it.get_name() != "help"))
        .flat_map(|it| uses(format!("{path} {}", it.get_name()).trim_start(), it))
        .collect(),
        false => options
            .map(|it| format!("{path} --{it}"))
            .chain([path.to_owned()])
            .collect(),
    }
}

fn simulated() -> BTreeSet<String> {
    let lines = pasc_sim::story::ACTIONS
        .iter()
        .flat_map(|(it, _)| it.command_lines());
    let split = |line: String| {
        let mut parts = line.split(" --");
        let command = parts.next().unwrap_or_default();
        Vec::from_iter(
            parts
                .map(|it| format!("{command} --{it}"))
                .chain([command.to_owned()]),
        )
    };
    lines.flat_map(split).collect()
}

#[test]
fn every_command_that_changes_a_cluster_is_simulated_or_excused() {
    let mut cli = Cli::command();
    cli.build();
    let (all, simulated) = (uses("", &cli), simulated());
    let excused = EXCUSED.iter().flat_map(|(names, _)| names.split(", "));
    let excused = Vec::from_iter(excused.chain(HARMLESS.split_whitespace()));
    let covers =
        |excuse: &str, name: &str| name == excuse || name.starts_with(&format!("{excuse} "));
    let is_open =
        |name: &&String| !simulated.contains(*name) && !excused.iter().any(|it| covers(it, name));
    assert_eq!(
        Vec::from_iter(all.iter().filter(is_open)),
        [""; 0],
        "neither simulated nor excused"
    );
    let is_gone = |name: &&str| {
        !all.iter().any(|it| covers(name, it)) && !crate::OPTIONAL.iter().any(|it| it.0 == *name)
    };
    let named = excused
        .iter()
        .copied()
        .chain(simulated.iter().map(String::as_str));
    assert_eq!(
        Vec::from_iter(named.filter(is_gone)),
        [""; 0],
        "these do not exist"
    );
}
