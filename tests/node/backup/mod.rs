//! Backups of running clusters, restores, and clusters that start with a majority.

mod files;
mod paxos;
mod simplekv;
mod zookeeper;

use crate::common::{Ran, command, file, folder, text};
use crate::{PATIENCE, Running, free_ports};
use std::path::PathBuf;
use std::process::Command;
use std::time::{Duration, Instant};

/// A cluster file in a folder of its own, and those of its nodes `n1`, `n2` and so on that are running.
struct Cluster {
    folder: PathBuf,
    /// The port of the first node; the ports for clients follow those of the nodes.
    port: u16,
    nodes: Vec<Option<Running>>,
}

impl Cluster {
    /// `serves` names the processes that get a port for clients, and `more` is the rest of the file.
    fn new(name: &str, base: &str, count: u16, serves: Option<&str>, more: &str) -> Cluster {
        let (folder, port) = (folder(&format!("backup_{name}")), free_ports(2 * count));
        let listen = format!("127.0.0.1:{{n+{}}}", port + count - 1);
        let ports =
            serves.map(|it| format!("port = [{{ listen = '{listen}', process = '{it}' }}]"));
        let ports = ports.unwrap_or_default();
        let nodes = format!("nodes = {{ port = {port}, directory = 'data' }}");
        let content = format!("extends = 'builtin:{base}.toml'\n{nodes}\n{ports}\n{more}\n");
        file(&folder, "cluster.toml", content);
        let nodes = (0..count).map(|_| None).collect();
        Cluster {
            folder,
            port,
            nodes,
        }
    }

    /// The first word is the command, which gets the cluster file as its first argument.
    fn command(&self, words: &str) -> Command {
        let mut args: Vec<&str> = words.split(' ').collect();
        args.insert(1, "cluster.toml");
        let mut command = command(&args);
        command.current_dir(&self.folder);
        command
    }

    fn run(&self, words: &str) -> Ran {
        Ran::of(self.command(words).output().unwrap())
    }

    /// Checks the exit code and a part of the output.
    #[track_caller]
    fn expect(&self, words: &str, code: i32, says: &str) {
        let ran = self.run(words);
        let has_said = ran.out.contains(says) || ran.err.contains(says);
        assert!(ran.code == code && has_said, "{words}: {ran:?}");
    }

    /// Takes a backup that has every write, and returns its path.
    #[track_caller]
    fn back_up(&self, options: &str) -> String {
        let words = format!("backup good --replace --wait 60s {options}");
        self.expect(words.trim(), 0, "with every write that was acknowledged");
        text(&self.folder.join("good"))
    }

    fn start(&mut self, numbers: &[usize], options: &str) {
        for &number in numbers {
            let words = format!("node --name n{number} {options}");
            self.nodes[number - 1] = Some(Running::spawn(self.command(words.trim())));
        }
    }

    fn node(&self, number: usize) -> &Running {
        self.nodes[number - 1].as_ref().unwrap()
    }

    fn kill(&mut self, numbers: &[usize]) {
        for number in numbers {
            self.nodes[number - 1] = None;
        }
    }

    fn lose_disks(&mut self, numbers: &[usize]) {
        self.kill(numbers);
        for number in numbers {
            std::fs::remove_dir_all(self.folder.join(format!("data/n{number}"))).unwrap();
        }
    }

    /// Waits until all running nodes are ready.
    fn await_ready(&self) {
        let running = (1..).zip(&self.nodes).filter(|it| it.1.is_some());
        running.for_each(|(number, _)| self.await_answer(number, "HTTP/1.1 200"));
    }

    /// Waits until a node's answer to `GET /ready` has this text.
    fn await_answer(&self, number: u16, text: &str) {
        let (began, port) = (Instant::now(), self.port + number - 1);
        while !readiness(port).contains(text) {
            assert!(began.elapsed() < PATIENCE, "n{number}: {}", readiness(port));
            std::thread::sleep(Duration::from_millis(50));
        }
    }

    fn client_address(&self, number: u16) -> String {
        let port = self.port + self.nodes.len() as u16 + number - 1;
        format!("127.0.0.1:{port}")
    }
}

/// The response to `GET /ready`; empty if nobody listens.
fn readiness(port: u16) -> String {
    let response = std::net::TcpStream::connect(("127.0.0.1", port)).and_then(|mut stream| {
        std::io::Write::write_all(&mut stream, b"GET /ready HTTP/1.1\r\n\r\n")?;
        std::io::read_to_string(stream)
    });
    response.unwrap_or_default()
}
