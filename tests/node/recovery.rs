//! What a node remembers after a crash, a fault, or on purpose.

use super::{redis, redis_on};
use crate::common::{Running, connect, file, folder, free_ports, pasc, text};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::sync::atomic::{AtomicU64, Ordering};

/// Adds one again and again until the server is gone; how often it answered is counted.
fn add(mut stream: TcpStream, key: usize, answered: &AtomicU64) {
    let request = format!("INCR k{key}\r\n");
    let mut answer = [0; 64];
    while stream.write_all(request.as_bytes()).is_ok() {
        match stream.read(&mut answer) {
            Ok(count) if count > 0 && answer[0] == b':' => answered.fetch_add(1, Ordering::SeqCst),
            _ => return,
        };
    }
}

#[test]
fn what_was_acknowledged_survives_a_kill() {
    let folder = folder("node_kill");
    let rounds = std::env::var("PASC_KILLS").map_or(5, |rounds| rounds.parse().unwrap());
    let answered: Vec<AtomicU64> = (0..4).map(|_| AtomicU64::new(0)).collect();
    for round in 0..rounds {
        let (mut node, address) = redis(&folder);
        std::thread::scope(|scope| {
            for (key, answered) in answered.iter().enumerate() {
                let mut stream = connect(&address);
                let get = format!("GET k{key}\r\n");
                stream.write_all(get.as_bytes()).unwrap();
                let mut lines = BufReader::new(stream).lines();
                let length = lines.next().unwrap().unwrap();
                let value = if length == "$-1" {
                    "0".to_owned()
                } else {
                    lines.next().unwrap().unwrap()
                };
                let (value, known) = (
                    value.parse::<u64>().unwrap(),
                    answered.load(Ordering::SeqCst),
                );
                // One more may have been added without an answer.
                assert!(
                    (known..=known + 1).contains(&value),
                    "round {round}: {value}, not {known}"
                );
                answered.store(value, Ordering::SeqCst);
                let stream = connect(&address);
                scope.spawn(move || add(stream, key, answered));
            }
            let before: u64 = answered
                .iter()
                .map(|count| count.load(Ordering::SeqCst))
                .sum();
            let enough = before + 20 + 13 * round % 50;
            while answered
                .iter()
                .map(|count| count.load(Ordering::SeqCst))
                .sum::<u64>()
                < enough
            {
                std::thread::yield_now();
            }
            node.child.kill().unwrap();
        });
    }
}

#[test]
fn what_a_node_received_can_be_run_again() {
    let folder = folder("node_record");
    let traces = text(&folder.join("traces"));
    file(&folder, "echo.pasc", ECHO);
    let cluster = "name = \"echo\"\nnodes = { port = 0 }\n[[process]]\nname = \"echo\"\nprogram = \"echo.pasc\"\nanew = true\n\
                   [[port]]\nlisten = \"127.0.0.1:0\"\nprocess = \"echo\"\n";
    let cluster = file(&folder, "cluster.toml", cluster);
    let node = Running::start(&["node", &cluster, "--record", &traces]);
    let command = node.wait_for("to repeat it:  pasc ");
    let address = node.wait_for("`echo` listens on ");
    let mut stream = connect(&address);
    let mut answers = Vec::new();
    for _ in 0..3 {
        let mut answer = [0; 8];
        stream.write_all(b"?").unwrap();
        stream.read_exact(&mut answer).unwrap();
        answers.push(String::from_utf8(answer.to_vec()).unwrap());
    }
    assert_eq!(node.stop(), Some(0));
    // Random numbers are the same, too.
    let words = crate::common::split_words(&command);
    let ran = pasc(&Vec::from_iter(words.iter().map(String::as_str)));
    let sent: Vec<&str> = ran.out.lines().collect();
    assert_eq!((ran.code, sent.len()), (0, 3), "{}", ran.err);
    assert!(
        sent.iter()
            .zip(&answers)
            .all(|(sent, answer)| sent.contains(answer.as_str())),
        "{sent:?} {answers:?}"
    );

    // It is refused where the trace would begin in the middle, and a damaged log is set aside if the process can do without.
    let ran = pasc(&["node", &cluster, "--record", &traces]);
    assert!(
        ran.code == 2 && ran.err.contains("empty state"),
        "{}",
        ran.err
    );
    let log = folder.join(".pasc/echo/echo/log-1");
    std::fs::write(&log, [&std::fs::read(&log).unwrap()[..200], b"x"].concat()).unwrap();
    let node = Running::start(&["node", &cluster]);
    node.wait_for("the processes start with empty state");
    node.wait_for("`echo` listens on ");
}

/// Answers with a number that nobody can guess.
const ECHO: &str = "message Received { data: bytes }
message Write { data: bytes }
on Received(m) { reply Write { data: (10000000 + random(80000000)).to_text().to_bytes() } }
";

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
#[test]
#[ignore = "second tier: needs ptrace"]
fn a_bit_that_flips_in_a_running_node_reaches_no_client() {
    let folder = folder("node_faults");
    // Fixed, so that a node that restarts is found again.
    let port = free_ports(1);
    let (node, address) = redis_on(&folder, port);
    let (pid, load) = (node.child.id().to_string(), format!("redis={address}"));
    let args = [
        "inject",
        "--attach",
        &pid,
        "--load",
        &load,
        "--only",
        "memory",
        "--samples",
        "40",
    ];
    let report = text(&folder.join("report.json"));
    let ran = pasc(&[&args[..], &["--report", &report]].concat());
    assert_eq!(ran.code, 0, "{}", ran.err);
    let report: serde_json::Value =
        serde_json::from_slice(&std::fs::read(report).unwrap()).unwrap();
    let count = |outcome: &str| report["faults"]["memory"][outcome].as_u64().unwrap();
    assert_eq!(count("wrong answer") + count("wrong after restart"), 0);
}
