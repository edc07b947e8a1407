//! Nodes as users run them: the real command, real sockets, real files, and `kill -9`.

mod backup;
#[cfg(target_os = "linux")]
mod bad_day;
mod clients;
mod cluster_files;
mod clusters;
mod copy;
mod old_peers;
mod recovery;
mod tls;
mod upgrades;

use crate::common::{Running, file, root, text};
use std::path::Path;

/// The server for Redis clients on a free port, with its files in this folder.
fn redis(folder: &Path) -> (Running, String) {
    redis_on(folder, 0)
}

fn redis_on(folder: &Path, port: u16) -> (Running, String) {
    let program = text(&root().join("examples/resp/resp.pasc"));
    let cluster = format!(
        "name = \"resp\"\nnodes = {{ port = 0 }}\n\
         [[process]]\nname = \"store\"\nprogram = \"{program}\"\n\
         [[port]]\nlisten = \"127.0.0.1:{port}\"\nprocess = \"store\"\n"
    );
    let node = Running::start(&["node", &file(folder, "cluster.toml", cluster)]);
    let address = node.wait_for("`store` listens on ");
    (node, address)
}
