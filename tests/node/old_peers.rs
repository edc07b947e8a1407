//! A node beside a mock of another release. Releases before 0.2.0 name no protocol.

use crate::common::{Running, file, folder, free_ports, pasc, text};
use pasc_core::header::build_frame;
use pasc_vm::frame::{self, Frame};
use serde_json::{Value, json};
use std::io::{self, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

const ADVICE: &str = "upgrade through 0.2.0, or stop all nodes";

fn read_signal(stream: &mut TcpStream) -> io::Result<Value> {
    let mut bytes = vec![0; 8];
    stream.read_exact(&mut bytes)?;
    bytes.resize(frame::length(&bytes).unwrap(), 0);
    stream.read_exact(&mut bytes[8..])?;
    Ok(serde_json::from_slice(Frame::parse(&bytes).unwrap().body)?)
}

/// Returns whether the node has begun to send on a link.
fn answer(mut stream: TcpStream, protocol: Option<u32>) -> io::Result<bool> {
    let mut buffer = [0; 1024];
    stream.peek(&mut buffer)?;
    if buffer[0] == b'G' {
        let _request_bytes = stream.read(&mut buffer)?;
        write!(stream, "HTTP/1.1 404 Not Found\r\n\r\n")?;
        return Ok(false);
    }
    let mut identity = read_signal(&mut stream)?["hello"]["identity"].take();
    identity["node"] = json!("p2");
    let welcome =
        json!({"welcome": {"identity": identity, "progress": null, "protocol": protocol}})
            .to_string();
    stream.write_all(&build_frame(1, "#node", "#node", welcome.as_bytes()))?;
    Ok(stream.read(&mut buffer)? > 0)
}

/// The file of a cluster with the nodes `p1` and `p2`, and the port of `p2`.
fn cluster(folder: &Path) -> (String, u16) {
    let port = free_ports(2);
    let program = "message Add {}\nstate { total: int = 0 }\non Add { total += 1 }\n";
    file(folder, "p.pasc", program);
    let cluster = format!(
        "name = \"p\"\nnodes = {{ port = {port} }}\n\
         [[process]]\nname = \"p\"\nprogram = \"p.pasc\"\ncount = 2\n"
    );
    (file(folder, "cluster.toml", cluster), port + 1)
}

/// Returns a channel that reports each link that has carried frames.
fn start_mock(port: u16, protocol: Option<u32>) -> Receiver<()> {
    let listener = TcpListener::bind(("127.0.0.1", port)).unwrap();
    let (sender, links) = channel();
    std::thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            if answer(stream, protocol).unwrap_or(false) {
                let _ = sender.send(());
            }
        }
    });
    links
}

#[test]
fn a_peer_that_names_its_protocol_gets_a_link() {
    let (cluster, port) = cluster(&folder("supported_peer"));
    let links = start_mock(port, Some(1));
    let _node = Running::start(&["node", &cluster, "--name", "p1"]);
    links.recv_timeout(Duration::from_secs(60)).unwrap();
}

#[test]
fn a_node_refuses_an_older_peer() {
    let (cluster, port) = cluster(&folder("old_peer"));
    let links = start_mock(port, None);
    let node = Running::start(&["node", &cluster, "--name", "p1"]);
    node.wait_for(ADVICE);
    assert_eq!(node.stop(), Some(0));
    assert!(links.try_recv().is_err());
}

#[test]
fn a_restore_refuses_to_work_beside_an_older_peer() {
    let folder = folder("old_peer_of_restore");
    let (cluster, port) = cluster(&folder);
    let nodes = ["p1", "p2"].map(|name| Running::start(&["node", &cluster, "--name", name]));
    let backup = text(&folder.join("p.backup"));
    for command in [
        &["status", &cluster, "--ready", "--wait", "60s"][..],
        &["backup", &cluster, &backup],
    ] {
        let ran = pasc(command);
        assert_eq!(ran.code, 0, "{}", ran.err);
    }
    assert_eq!(nodes.map(Running::stop), [Some(0); 2]);

    start_mock(port, None);
    let ran = pasc(&["restore", &cluster, &backup, "--name", "p1", "--replace"]);
    assert!(ran.code == 2 && ran.err.contains(ADVICE), "{}", ran.err);
}
