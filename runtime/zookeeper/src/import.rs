//! Turns ZooKeeper's data into the first state of a node. The server's own program builds that state, before the node starts.

use crate::files::Loaded;
use crate::files::jute::Encoder;
use crate::files::node::Node;
use crate::program::{MESSAGE_BYTES, Server};
use pasc_cluster::Plan;
use pasc_console::exit::Failed;
use pasc_node::{Lineage, Offline};
use std::path::Path;

/// Creates the directory of a node. If that is interrupted, no node starts from it.
pub(crate) fn import(
    loaded: Loaded,
    plan: &Plan,
    node: usize,
    directory: &Path,
) -> Result<(), Failed> {
    let Loaded { tree, epoch, .. } = loaded;
    let server = Server::of(plan, node)?;
    let failed = |error| Failed::io(format!("cannot import ZooKeeper's data: {error}"));
    let mut offline = Offline::start(&plan.residents(node)).map_err(failed)?;
    let mut send = |message, packed: &Encoder| {
        let outputs = offline.deliver(server.address, &server.frame(message, packed)?);
        server
            .answer("Imported", outputs.map_err(failed)?)
            .map(drop)
    };
    let encode_session = |(id, timeout), out: &mut Encoder| _ = out.long(id).int(timeout);
    in_parts(tree.sessions, encode_session, |part| {
        send("ImportSessions", part)
    })?;
    in_parts(tree.nodes, encode_node, |part| send("ImportNodes", part))?;
    // Clients may have seen the first zxid of the epoch, which no file has. So a new epoch begins, as after an election.
    let next_zxid = epoch.map_or(tree.zxid, |epoch| (epoch + 1) << 32);
    let mut end = Encoder::default();
    end.long(epoch.unwrap_or(0)).long(tree.zxid).long(next_zxid);
    send("ImportEnd", &end)?;
    let name = &plan.members.nodes[node];
    let saved = offline.save(directory, &plan.config.name, name, Lineage::New);
    saved.map_err(failed)
}

fn encode_node((path, node): (String, Node), out: &mut Encoder) {
    out.text(&path).buffer(node.data.as_deref());
    node.acl.unwrap_or_default().encode(out);
    node.stat.encode(out);
}

fn in_parts<T>(
    items: impl IntoIterator<Item = T>,
    encode: impl Fn(T, &mut Encoder),
    mut send: impl FnMut(&Encoder) -> Result<(), Failed>,
) -> Result<(), Failed> {
    let mut part = Encoder::default();
    for item in items {
        encode(item, &mut part);
        if part.bytes.len() >= MESSAGE_BYTES {
            send(&std::mem::take(&mut part))?;
        }
    }
    send(&part)
}
