//! Nodes as users run them: the real command, real sockets, real files, and `kill -9`.

#![cfg(unix)]
#![allow(clippy::unwrap_used, reason = "a test may fail where it stands")]

#[path = "../common/mod.rs"]
mod common;

mod backup;
#[cfg(target_os = "linux")]
mod bad_day;
mod clients;
mod clusters;
mod copy;
mod recovery;
mod serve;
mod service;
mod tls;
mod tutorial;
mod upgrades;
mod zoo_cfg;

use common::{command, file, text};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicU16, Ordering};
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

/// Nothing here takes longer, however busy the machine is.
const PATIENCE: Duration = Duration::from_secs(60);

/// A running command, killed when the test is done with it.
struct Running {
    child: Child,
    lines: Receiver<String>,
}

impl Running {
    fn start(args: &[&str]) -> Running {
        Running::spawn(command(args))
    }

    fn spawn(mut command: Command) -> Running {
        let mut child = command.stderr(Stdio::piped()).spawn().unwrap();
        let stderr = child.stderr.take().unwrap();
        let (sender, lines) = channel();
        std::thread::spawn(move || {
            for line in BufReader::new(stderr).lines().map_while(Result::ok) {
                let _ = sender.send(line);
            }
        });
        Running { child, lines }
    }

    /// What follows this text in the next line that has it.
    fn wait_for(&self, text: &str) -> String {
        loop {
            let line = self
                .lines
                .recv_timeout(PATIENCE)
                .unwrap_or_else(|_| panic!("no `{text}`"));
            if let Some((_, rest)) = line.split_once(text) {
                return rest.to_owned();
            }
        }
    }

    fn signal(&self, name: &str) {
        let id = self.child.id().to_string();
        assert!(
            Command::new("kill")
                .args(["-s", name, &id])
                .status()
                .unwrap()
                .success()
        );
    }

    /// Asks it to stop; its exit code.
    fn stop(mut self) -> Option<i32> {
        self.signal("TERM");
        self.child.wait().unwrap().code()
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        // It may have ended already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// The server for Redis clients on a free port, with its files in this folder.
fn redis(folder: &Path) -> (Running, String) {
    redis_on(folder, 0)
}

fn redis_on(folder: &Path, port: u16) -> (Running, String) {
    let program = text(&common::root().join("examples/resp/resp.pasc"));
    let cluster = format!(
        "name = \"resp\"\nnodes = {{ port = 0 }}\n\
         [[process]]\nname = \"store\"\nprogram = \"{program}\"\n\
         [[port]]\nlisten = \"127.0.0.1:{port}\"\nprocess = \"store\"\n"
    );
    let node = Running::start(&["node", &file(folder, "cluster.toml", cluster)]);
    let address = node.wait_for("`store` listens on ");
    (node, address)
}

fn connect(address: &str) -> TcpStream {
    let stream = TcpStream::connect(address).unwrap();
    stream.set_read_timeout(Some(PATIENCE)).unwrap();
    stream
}

/// Sends pieces and compares what comes back.
fn assert_answer(stream: &mut TcpStream, pieces: &[&[u8]], expected: &[u8]) {
    for piece in pieces {
        stream.write_all(piece).unwrap();
    }
    let mut answer = vec![0; expected.len()];
    stream.read_exact(&mut answer).unwrap();
    assert_eq!(
        String::from_utf8_lossy(&answer),
        String::from_utf8_lossy(expected)
    );
}

fn assert_closed(mut stream: TcpStream, last: &str) {
    let mut rest = String::new();
    stream.read_to_string(&mut rest).unwrap();
    assert_eq!(rest, last);
}

/// The first of several consecutive free ports. No other test gets them, and they lie below the range from which the
/// system picks ports for other sockets.
fn free_ports(count: u16) -> u16 {
    static NEXT: AtomicU16 = AtomicU16::new(0);
    let base = 10_000 + (std::process::id() % 200) as u16 * 50;
    loop {
        let first = base + NEXT.fetch_add(count, Ordering::Relaxed);
        // Binding would not do: a child that another test is starting could keep the socket open.
        if (first..first + count).all(|port| TcpStream::connect(("127.0.0.1", port)).is_err()) {
            return first;
        }
    }
}
