//! Measures a running cluster with the clients of its cluster file, and checks their answers as the simulator does.

use crate::{Cluster, Live};
use pasc_load::{Measured, Pace, Stopwatch};
use pasc_node::{Caller, Endpoint};
use std::collections::hash_map::{Entry, HashMap};
use std::io;

/// Why a cluster could not be measured.
pub enum Error {
    /// A mistake in the cluster file.
    File(String),
    /// The sockets failed.
    Io(io::Error),
}

/// Runs the clients. `endpoint_of` says how to reach a node.
pub fn measure(
    cluster: &Cluster,
    endpoint_of: &dyn Fn(usize) -> Result<Endpoint, String>,
    pace: Pace,
    checks_answers: bool,
) -> Result<Measured, Error> {
    let mut caller = Caller::new().map_err(Error::Io)?;
    let mut watch = Stopwatch::start(pace, 1).map_err(Error::Io)?;
    let mut live = Live::new(cluster, watch.now());
    // A connection for each client and node, and the client of each connection.
    let (mut connections, mut owners) = (HashMap::new(), Vec::new());
    let (mut sent, mut arrived) = (Vec::new(), Vec::new());
    loop {
        let now = watch.now();
        if watch.is_over(now, live.is_idle()) {
            break;
        }
        while live.has_free()
            && let Some(due) = watch.take_due(now)
        {
            live.begin(due, now, &mut sent).map_err(Error::File)?;
        }
        live.repeat(now, &mut sent).map_err(Error::File)?;
        for (client, process, frame) in sent.drain(..) {
            let node = cluster.members[process].node;
            let connection = match connections.entry((client, node)) {
                Entry::Occupied(known) => *known.get(),
                Entry::Vacant(new) => {
                    owners.push(client);
                    *new.insert(caller.add(endpoint_of(node).map_err(Error::File)?))
                }
            };
            caller.send(connection, &frame);
        }
        let timeout = watch.timeout(now, live.next().unwrap_or(watch.end), live.has_free());
        let keep = |connection: usize, frame: &[u8]| arrived.push((connection, frame.to_vec()));
        caller.wait(timeout, keep).map_err(Error::Io)?;
        let now = watch.now();
        for (connection, frame) in arrived.drain(..) {
            if let Some(latency) = live.receive(owners[connection], &frame, now, &mut sent) {
                watch.record(now, latency, 1);
            }
        }
    }
    let (wrong, undecided) = match checks_answers {
        true => live.check(),
        false => (None, None),
    };
    Ok(Measured {
        clients: cluster.clients() as u64,
        latencies: watch.latencies,
        wrong,
        undecided,
    })
}
