//! Bits that flip while requests and answers wait in a node's memory.

use super::ports::start;
use super::succeeded;
use crate::common::{Cluster, Running, connect};
use std::fs::{self, File};
use std::io::{BufRead, BufReader, Read, Write};
use std::os::unix::fs::FileExt;

const MARKER: &str = "balance=1000;c41f09e7";

/// Flips a bit in every copy of the marker, and returns how many there were.
fn flip_markers(node: &Running) -> usize {
    let process = format!("/proc/{}", node.child.id());
    node.signal("STOP");
    let mut options = File::options();
    let memory = options.read(true).write(true);
    let memory = memory.open(format!("{process}/mem")).unwrap();
    let maps = fs::read_to_string(format!("{process}/maps")).unwrap();
    let mut count = 0;
    for line in maps.lines().filter(|line| line.contains(" rw")) {
        let mut ends = line.split(['-', ' ']);
        let [start, end] = [(); 2].map(|()| u64::from_str_radix(ends.next().unwrap(), 16).unwrap());
        let mut bytes = vec![0; (end - start) as usize];
        if memory.read_exact_at(&mut bytes, start).is_err() {
            continue;
        }
        for at in memchr::memmem::find_iter(&bytes, MARKER) {
            let digit = start + at as u64 + 8;
            memory.write_all_at(b"9", digit).unwrap();
            count += 1;
        }
    }
    node.signal("CONT");
    count
}

/// Sends a request that makes the process pause the connection, and returns the connection's address.
fn pause(client: &mut BufReader<impl Read + Write>, rest: &str) -> String {
    let request = format!("!{rest}");
    client.get_mut().write_all(request.as_bytes()).unwrap();
    client.lines().nth(1).unwrap().unwrap()
}

fn send(cluster: &Cluster, message: &str, target: &str, word: &str) {
    let body = format!(r#"{{"target": "{target}", "word": "{word}"}}"#);
    succeeded(cluster.send("p1", &format!(r#"{{"type": "{message}", "body": {body}}}"#)));
}

/// What a client gets until its connection ends, in whatever way.
fn rest(mut client: impl Read) -> String {
    let mut bytes = Vec::new();
    let _ = client.read_to_end(&mut bytes);
    String::from_utf8(bytes).unwrap()
}

#[test]
#[ignore = "second tier: needs ptrace"]
fn a_request_that_waits_arrives_intact_or_not_at_all() {
    let cluster = Cluster::of_relays("request_flip", 1);
    let (node, plain, encrypted) = start(&cluster, "");
    // It fits into one TLS record, of which the first read takes only the beginning.
    let request = format!("{}{MARKER}.", "x".repeat(10_000));

    let mut client = BufReader::new(connect(&plain));
    let address = pause(&mut client, &request);
    assert_eq!(flip_markers(&node), 0, "it should wait in the kernel");
    send(&cluster, "Resume", &address, "");
    assert!(rest(client).contains(MARKER));

    let mut client = BufReader::new(cluster.client(&encrypted, None));
    let address = pause(&mut client, &request);
    assert!(flip_markers(&node) > 0);
    send(&cluster, "Resume", &address, "");
    assert_eq!(rest(client), "");
    node.wait_for("a client's request was damaged in memory");
}

#[test]
#[ignore = "second tier: needs ptrace"]
fn an_answer_that_waits_never_leaves_damaged() {
    fn check(cluster: &Cluster, node: &Running, stream: impl Read + Write) {
        let mut client = BufReader::new(stream);
        let address = pause(&mut client, "");
        send(cluster, "Flood", &address, MARKER);
        assert!(flip_markers(node) > 0);
        assert!(!rest(client).contains("balance"));
        node.wait_for(&format!("an answer to {address} was damaged in memory"));
    }
    let cluster = Cluster::of_relays("answer_flip", 1);
    let (node, plain, _) = start(&cluster, "");
    check(&cluster, &node, connect(&plain));
    let encrypted = node.wait_for("` listens with TLS on ");
    check(&cluster, &node, cluster.client(&encrypted, None));
}
