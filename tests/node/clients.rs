//! Clients of a port, well-behaved and not.

use super::redis;
use crate::common::{Running, assert_answer, assert_closed, connect, file, folder};
use std::io::{Read, Write};
use std::net::{Shutdown, TcpStream};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

#[test]
fn clients_speak_their_own_protocol_with_a_process() {
    let folder = folder("node_redis");
    let (node, address) = redis(&folder);
    let (mut ann, mut bob) = (connect(&address), connect(&address));
    assert_answer(
        &mut ann,
        &[b"*3\r\n$3\r\nSE", b"T\r\n$1\r\na\r\n$", b"1\r\n7\r\n"],
        b"+OK\r\n",
    );
    assert_answer(
        &mut bob,
        &[b"INCR a\r\nGET a\r\nPING\r\n"],
        b":8\r\n$1\r\n8\r\n+PONG\r\n",
    );

    // Larger than what is read at once, in both directions.
    let value = vec![b'v'; 60_000];
    let set = [
        &b"*3\r\n$3\r\nSET\r\n$1\r\nb\r\n$60000\r\n"[..],
        &value,
        b"\r\n",
    ]
    .concat();
    assert_answer(&mut ann, &[&set], b"+OK\r\n");
    let get = "GET b\r\n".repeat(20);
    let answer = [&b"$60000\r\n"[..], &value, b"\r\n"].concat().repeat(20);
    assert_answer(&mut ann, &[get.as_bytes()], &answer);

    // A client that has said everything still gets its answer; one that breaks the rules is told why.
    ann.write_all(b"GET a\r\n").unwrap();
    ann.shutdown(Shutdown::Write).unwrap();
    assert_closed(ann, "$1\r\n8\r\n");
    bob.write_all(b"*x\r\nGET a\r\n").unwrap();
    assert_closed(bob, "-Protocol error: invalid multibulk length\r\n");
    assert_eq!(node.stop(), Some(0));

    let (_node, address) = redis(&folder);
    assert_answer(&mut connect(&address), &[b"GET a\r\n"], b"$1\r\n8\r\n");
}

#[test]
fn processes_on_any_node_and_of_any_durability_write_to_a_client() {
    let folder = folder("node_writers");
    let program = r#"
        message Received { data: bytes }
        message Write { data: bytes }
        message Greet { client: address }
        state { requests: int = 0 }
        on Received(m) {
            requests += 1
            reply Write { data: b"front\n" }
            send "near", Greet { client: sender }
            send "far", Greet { client: sender }
        }
        on Greet(m) { send m.client, Write { data: "{self}\n".to_bytes() } }"#;
    file(&folder, "p.pasc", program);
    let cluster = format!(
        "name = 'writers'\nnodes.port = {}\nport = [{{ listen = '127.0.0.1:0', process = 'front' }}]\nprocess = [\
         {{ name = 'front', node = 'a', program = 'p.pasc' }},\
         {{ name = 'near', node = 'a', program = 'p.pasc', durability = 'none' }},\
         {{ name = 'far', node = 'b', program = 'p.pasc' }}]",
        crate::common::free_ports(2)
    );
    let cluster = file(&folder, "cluster.toml", cluster);
    let nodes = ["a", "b"].map(|name| Running::start(&["node", &cluster, "--name", name]));
    let mut client = connect(&nodes[0].wait_for("`front` listens on "));
    for _ in 0..20 {
        let mut answers = [0; 15];
        client.write_all(b"?").unwrap();
        client.read_exact(&mut answers).unwrap();
        let mut writers: Vec<_> = str::from_utf8(&answers).unwrap().lines().collect();
        writers.sort_unstable();
        assert_eq!(writers, ["far", "front", "near"]);
    }
}

#[test]
fn a_client_that_floods_or_never_reads_does_not_stop_the_others() {
    let folder = folder("node_flood");
    let (_node, address) = redis(&folder);
    let mut good = connect(&address);
    assert_answer(
        &mut good,
        &[b"SET a ", &[b'v'; 10_000], b"\r\n"],
        b"+OK\r\n",
    );
    // Hundreds of idle connections, one that asks for more than anybody can buffer, one that sends rubbish.
    let idle: Vec<TcpStream> = (0..300).map(|_| connect(&address)).collect();
    let is_over = AtomicBool::new(false);
    std::thread::scope(|scope| {
        for request in [&b"GET a\r\n"[..], b"*1\r\n$4\r\nPING\r\n\0\xff\r\n"] {
            let mut stream = connect(&address);
            stream
                .set_write_timeout(Some(Duration::from_millis(20)))
                .unwrap();
            let (bytes, is_over) = (request.repeat(10_000), &is_over);
            scope.spawn(move || {
                // Nothing is read, so the server has to stop reading, too.
                while !is_over.load(Ordering::SeqCst) {
                    let _ = stream.write_all(&bytes);
                }
            });
        }
        for _ in 0..200 {
            assert_answer(&mut good, &[b"PING\r\n"], b"+PONG\r\n");
        }
        is_over.store(true, Ordering::SeqCst);
    });
    for mut stream in idle {
        assert_answer(&mut stream, &[b"PING\r\n"], b"+PONG\r\n");
    }
}

/// A node with this program on a port.
fn server(folder: &Path, program: &str) -> (Running, String) {
    file(folder, "server.pasc", program);
    let cluster = "name = \"server\"\nnodes = { port = 0 }\n\
                   [[process]]\nname = \"server\"\nprogram = \"server.pasc\"\n\
                   limits = { outputs = 100_000, instructions = 10_000_000 }\n\
                   [[port]]\nlisten = \"127.0.0.1:0\"\nprocess = \"server\"\n";
    let node = Running::start(&["node", &file(folder, "cluster.toml", cluster)]);
    let address = node.wait_for("`server` listens on ");
    (node, address)
}

#[test]
fn a_program_learns_where_a_client_comes_from() {
    let program = "message Opened { ip: text }
message Received { data: bytes }
message Write { data: bytes }
on Opened(m) { reply Write { data: m.ip.to_bytes() } }
";
    let (_node, address) = server(&folder("node_opened"), program);
    assert_answer(&mut connect(&address), &[], b"127.0.0.1");
}

#[test]
fn a_program_learns_both_ends_of_a_connection_and_ipv4_stays_ipv4() {
    let folder = folder("node_opened_facts");
    let program = r#"
        message Opened { local_port: int, listener: text, tls: bool, port: int, ip: text }
        message Received { data: bytes }
        message Write { data: bytes }
        on Opened(m) { reply Write { data: "{m.ip}:{m.port} {m.listener} {m.local_port} {m.tls}".to_bytes() } }
    "#;
    file(&folder, "server.pasc", program);
    let cluster = "name = 'facts'\nnodes.port = 0\nprocess = [{ name = 'server', program = 'server.pasc' }]\n\
                   port = [{ listen = '[::ffff:127.0.0.1]:0', process = 'server', name = 'admin' }]";
    let node = Running::start(&["node", &file(&folder, "cluster.toml", cluster)]);
    let port = node.wait_for("`server` listens on [::ffff:127.0.0.1]:");
    let mut client = connect(&format!("127.0.0.1:{port}"));
    let expected = format!("{} admin {port} false", client.local_addr().unwrap());
    assert_answer(&mut client, &[], expected.as_bytes());
}

#[test]
fn clients_are_served_while_many_timers_fire() {
    let program = r#"
        message Received { data: bytes }
        message Write { data: bytes }
        message Pause {}
        message Unpause {}
        timer later(int)
        state { paused: address = self, fired: int = 0 }
        on Received(m) {
            if m.data == b"p" { paused = sender; reply Pause }
            if m.data == b"t" { for number in 0..50_000 { set later(number) in 1ms } }
            reply Write { data: fired.to_be(4) }
        }
        on timer later(number) {
            fired += 1
            if fired == 1 { send paused, Unpause }
            if fired == 50_000 { send paused, Write { data: fired.to_be(4) } }
        }"#;
    let (_node, address) = server(&folder("node_timers"), program);
    let (mut ann, mut bob) = (connect(&address), connect(&address));
    // Ann's request waits until the first timer fires, and all timers are due at once.
    assert_answer(&mut ann, &[b"p"], &[0; 4]);
    ann.write_all(b"?").unwrap();
    assert_answer(&mut bob, &[b"t"], &[0; 4]);
    let mut answer = [0; 4];
    ann.read_exact(&mut answer).unwrap();
    let fired = u32::from_be_bytes(answer);
    assert!((1..=1000).contains(&fired), "{fired} timers came first");
    assert_answer(&mut ann, &[], &50_000_u32.to_be_bytes());
}

#[test]
fn a_process_can_pause_a_client() {
    let folder = folder("node_pause");
    let program = r#"
        message Received { data: bytes }
        message Write { data: bytes }
        message Pause {}
        message Unpause {}
        state { paused: address = self, seen: bytes }
        on Received(m) {
            seen += m.data
            if m.data == b"p" { paused = sender; reply Pause }
            if m.data == b"u" { send paused, Unpause }
            reply Write { data: seen }
        }"#;
    let (_node, address) = server(&folder, program);
    let (mut ann, mut bob) = (connect(&address), connect(&address));
    assert_answer(&mut ann, &[b"p"], b"p");
    ann.write_all(b"a").unwrap();
    assert_answer(&mut bob, &[b"b"], b"pb");
    assert_answer(&mut bob, &[b"u"], b"pbu");
    assert_answer(&mut ann, &[], b"pbua");
}

#[test]
fn a_subscriber_that_never_reads_is_cut_off_once_too_much_waits() {
    let program = r#"
        message Received { data: bytes }
        message Write { data: bytes }
        message Closed {}
        state { subscriber: address = self, is_gone: bool = false }
        on Received(m) {
            if m.data == b"s" { subscriber = sender }
            if m.data == b"p" { send subscriber, Write { data: b"x".repeat(1000).repeat(1000) } }
            reply Write { data: if m.data == b"?" and is_gone { b"y" } else { b"n" } }
        }
        on Closed { is_gone = true }"#;
    let (_node, address) = server(&folder("node_subscriber"), program);
    let (mut ann, mut bob) = (connect(&address), connect(&address));
    assert_answer(&mut ann, &[b"s"], b"n");
    (0..120).for_each(|_| assert_answer(&mut bob, &[b"p"], b"n"));
    assert_answer(&mut bob, &[b"?"], b"y");
}
