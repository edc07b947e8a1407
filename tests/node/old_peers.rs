//! A node beside a mock of an earlier release, which names no protocol.

use crate::common::{Running, file, folder, free_ports, pasc, text};
use pasc_core::header::build_frame;
use pasc_vm::frame::{self, Frame};
use serde_json::{Value, json};
use std::io::{self, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

const ADVICE: &str = "upgrade through 0.1.4, or stop all nodes";

fn read_signal(stream: &mut TcpStream) -> io::Result<Value> {
    let mut bytes = vec![0; 8];
    stream.read_exact(&mut bytes)?;
    bytes.resize(frame::length(&bytes).unwrap(), 0);
    stream.read_exact(&mut bytes[8..])?;
    Ok(serde_json::from_slice(Frame::parse(&bytes).unwrap().body)?)
}

/// Returns whether the node has begun to send on a link.
fn answer(mut stream: TcpStream, http_status: &str) -> io::Result<bool> {
    let mut buffer = [0; 1024];
    stream.peek(&mut buffer)?;
    if buffer[0] == b'G' {
        let _request_bytes = stream.read(&mut buffer)?;
        write!(stream, "HTTP/1.1 {http_status}\r\n\r\n")?;
        return Ok(false);
    }
    let mut identity = read_signal(&mut stream)?["hello"]["identity"].take();
    identity["node"] = json!("p2");
    let welcome = json!({"welcome": {"identity": identity, "progress": null}}).to_string();
    stream.write_all(&build_frame(1, "#node", "#node", welcome.as_bytes()))?;
    Ok(stream.read(&mut buffer)? > 0)
}

/// A cluster whose node `p2` is the mock. Returns its file, and a channel that reports each link that has carried frames.
fn cluster_with_mock(folder: &Path, http_status: &'static str) -> (String, Receiver<()>) {
    let port = free_ports(2);
    let listener = TcpListener::bind(("127.0.0.1", port + 1)).unwrap();
    let (sender, links) = channel();
    std::thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            if answer(stream, http_status).unwrap_or(false) {
                let _ = sender.send(());
            }
        }
    });
    let program = "message Add {}\nstate { total: int = 0 }\non Add { total += 1 }\n";
    file(folder, "p.pasc", program);
    let cluster = format!(
        "name = \"p\"\nnodes = {{ port = {port} }}\n\
         [[process]]\nname = \"p\"\nprogram = \"p.pasc\"\ncount = 2\n"
    );
    (file(folder, "cluster.toml", cluster), links)
}

#[test]
fn a_peer_that_tells_its_identity_gets_a_link() {
    let (cluster, links) = cluster_with_mock(&folder("supported_peer"), "200 OK");
    let _node = Running::start(&["node", &cluster, "--name", "p1"]);
    links.recv_timeout(Duration::from_secs(60)).unwrap();
}

#[test]
fn an_older_peer_is_refused_by_a_node_and_by_a_restore() {
    let folder = folder("old_peer");
    let (cluster, links) = cluster_with_mock(&folder, "404 Not Found");
    let node = Running::start(&["node", &cluster, "--name", "p1"]);
    node.wait_for(ADVICE);
    let backup = text(&folder.join("p.backup"));
    let ran = pasc(&["backup", &cluster, &backup, "--name", "p1"]);
    assert_eq!(ran.code, 0, "{}", ran.err);
    assert_eq!(node.stop(), Some(0));
    assert!(links.try_recv().is_err());

    let ran = pasc(&[
        "restore",
        &cluster,
        &backup,
        "--name",
        "p1",
        "--replace",
        "--rejoin",
    ]);
    assert!(ran.code == 2 && ran.err.contains(ADVICE), "{}", ran.err);
}
