//! Reduces the log of a service to what its author and its operator would see: calls, answers, faults, commands and log lines.

use crate::cluster::Cluster;
use crate::log::{Entry, HOST_INPUT, Log, Sort};

/// Leaves out the messages and timers with which the members replicate the program. Each member then needs only its replica's column.
pub fn without_internals(cluster: &Cluster, log: &Log) -> Log {
    let replica_of = |process: u16| {
        let node = cluster.node_of(process.into());
        let is_replica = |other: &usize| {
            cluster.members[*other].node == node && cluster.kind_of(*other).is_replicated
        };
        (0..cluster.members.len())
            .find(is_replica)
            .map_or(process, |replica| replica as u16)
    };
    let reduce = |entry: &Entry| match entry {
        Entry::Sent { .. } | Entry::Came { .. } | Entry::Lost { .. } => None,
        Entry::At { who, sort, text } => {
            let is_internal = match sort {
                Sort::Timer => true,
                Sort::Host => text.starts_with(HOST_INPUT),
                Sort::Down | Sort::Up => replica_of(*who) != *who,
                _ => false,
            };
            (!is_internal).then(|| Entry::At {
                who: replica_of(*who),
                sort: *sort,
                text: text.clone(),
            })
        }
        Entry::All { .. } => Some(entry.clone()),
    };
    let entries = log.entries.iter();
    Log {
        entries: entries
            .filter_map(|(time, entry)| Some((*time, reduce(entry)?)))
            .collect(),
        left_out: log.left_out,
        recording: None,
    }
}
