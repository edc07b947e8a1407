//! Turns ZooKeeper's data into the first state of a node. The server's own program builds that state, before the node starts.
//!
//! That program is hardened, but reading the files is not. So the program answers each message with its checksum, and a second
//! reading of the files must lead to the same checksums.

use crate::config::Directories;
use crate::files::jute::Encoder;
use crate::files::node::Node;
use crate::files::{DataFiles, Loaded};
use crate::program::{MESSAGE_BYTES, Server};
use pasc_cluster::Plan;
use pasc_console::exit::Failed;
use pasc_core::recovery::{Error, Lineage, Offline};
use pasc_node::offline_system;
use std::path::Path;

/// Creates the directory of a node. If that is interrupted, no node starts from it.
pub(crate) fn import(
    loaded: Loaded,
    sources: &Directories,
    plan: &Plan,
    node: usize,
    directory: &Path,
) -> Result<(), Failed> {
    let (built, expected) = std::thread::scope(|scope| {
        let second = scope.spawn(|| expected_checksums(sources));
        (build_state(loaded, plan, node), second.join())
    });
    let (offline, checksums) = built?;
    if !matches!(expected, Ok(Ok(expected)) if expected == checksums) {
        return Err(Failed::io(
            "two readings of ZooKeeper's files differ, so nothing was imported. Make sure that ZooKeeper is stopped, and \
             start again. If it was, this machine's memory may be faulty",
        ));
    }
    let name = &plan.members.nodes[node];
    let saved = offline.save(directory, &plan.config.name, name, Lineage::New, false);
    saved.map(drop).map_err(failed)
}

/// Returns the processes of the node, and the checksums of the messages that its server has received.
pub(crate) fn build_state(
    loaded: Loaded,
    plan: &Plan,
    node: usize,
) -> Result<(Offline, Vec<u8>), Failed> {
    let server = Server::of(plan, node)?;
    let mut offline = Offline::start(&offline_system(), &plan.residents(node)).map_err(failed)?;
    let mut checksums = Vec::new();
    each_message(loaded, |message, packed| {
        let outputs = offline.deliver(server.address, &server.frame(message, packed)?);
        checksums.extend(server.answer("Imported", outputs.map_err(failed)?)?);
        Ok(())
    })?;
    Ok((offline, checksums))
}

fn expected_checksums(sources: &Directories) -> Result<Vec<u8>, Failed> {
    let loaded = DataFiles::find(&sources.data, &sources.log)?.load()?;
    let mut checksums = Vec::new();
    each_message(loaded, |_, packed| {
        checksums.extend(crc32fast::hash(&packed.bytes).to_be_bytes());
        Ok(())
    })?;
    Ok(checksums)
}

fn failed(error: Error) -> Failed {
    Failed::io(format!("cannot import ZooKeeper's data: {error}"))
}

fn each_message(
    Loaded { tree, epoch, .. }: Loaded,
    mut send: impl FnMut(&str, &Encoder) -> Result<(), Failed>,
) -> Result<(), Failed> {
    let encode_session = |(id, timeout), out: &mut Encoder| _ = out.long(id).int(timeout);
    in_parts(tree.sessions, encode_session, |part| {
        send("ImportSessions", part)
    })?;
    in_parts(tree.nodes, encode_node, |part| send("ImportNodes", part))?;
    // Clients may have seen the first zxid of the epoch, which no file has. So a new epoch begins, as after an election.
    let next_zxid = epoch.map_or(tree.zxid, |epoch| (epoch + 1) << 32);
    let mut end = Encoder::default();
    end.long(epoch.unwrap_or(0)).long(tree.zxid).long(next_zxid);
    send("ImportEnd", &end)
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
