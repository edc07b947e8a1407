//! Nodes on a bad day. They run `probe.pasc`, and `faults.c` breaks their clock, disk, loop and name service.

mod causes;
mod disks;
mod files;
mod hardware;
mod links;
mod restarts;
mod status;
mod time;
mod watchdog;

use crate::common::{file, folder, pasc, root};
use crate::{PATIENCE, Running, connect, free_ports};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::path::PathBuf;
use std::process::Command;
use std::time::{Duration, Instant};

/// The files and ports of the nodes `p1`, `p2` and so on.
struct Cluster {
    folder: PathBuf,
    file: String,
    port: u16,
}

impl Cluster {
    fn new(name: &str, nodes: u16) -> Cluster {
        let (folder, port) = (folder(&format!("node_{name}")), free_ports(nodes));
        file(&folder, "probe.pasc", include_str!("probe.pasc"));
        let mut cc = Command::new("cc");
        cc.args(["-shared", "-fPIC", "-o", "faults.so"])
            .current_dir(&folder);
        assert!(
            cc.arg(root().join("tests/node/bad_day/faults.c"))
                .status()
                .unwrap()
                .success()
        );
        let text = format!(
            "name = 'probe'\nnodes = {{ port = {port}, directory = 'data' }}\n\
             process = [{{ name = 'p', address = 'p{{n}}', program = 'probe.pasc', count = {nodes} }}]\n\
             port = [{{ listen = '127.0.0.1:0', process = 'p' }}]\n"
        );
        let file = file(&folder, "cluster.toml", text);
        Cluster { folder, file, port }
    }

    fn start(&self, node: u16, args: &[&str]) -> Probe {
        self.start_with(Command::new(env!("CARGO_BIN_EXE_pasc")), node, args)
    }

    fn start_with(&self, command: Command, node: u16, args: &[&str]) -> Probe {
        let running = self.spawn(command, node, args);
        let client = connect(&running.wait_for("` listens on "));
        let web = format!("127.0.0.1:{}", self.port + node - 1);
        Probe {
            running,
            client,
            web,
        }
    }

    fn spawn(&self, mut command: Command, node: u16, args: &[&str]) -> Running {
        command
            .args(["node", &self.file, "--name", &format!("p{node}")])
            .args(args)
            .current_dir(&self.folder);
        command
            .env("LD_PRELOAD", self.folder.join("faults.so"))
            .env("FAULTS", &self.folder);
        Running::spawn(command)
    }

    /// Checks that `p1` refuses its configuration, and returns its log.
    fn refusal(&self, args: &[&str]) -> String {
        let mut running = self.spawn(Command::new(env!("CARGO_BIN_EXE_pasc")), 1, args);
        let line = running.wait_for("error: ");
        assert_eq!(running.child.wait().unwrap().code(), Some(2), "{line}");
        line
    }

    fn fault(&self, name: &str, value: i64) {
        let next = file(&self.folder, "next-fault", value.to_string());
        std::fs::rename(next, self.folder.join(name)).unwrap();
    }

    fn data(&self, path: &str) -> PathBuf {
        self.folder.join("data").join(path)
    }

    fn status(&self) -> String {
        pasc(&["status", &self.file]).out
    }
}

/// A running node, and a client of it.
struct Probe {
    running: Running,
    client: TcpStream,
    web: String,
}

impl Probe {
    fn ask(&self, word: &str) -> i64 {
        ask(&self.client, word)
    }

    fn get(&self, path: &str) -> String {
        http(&self.web, &format!("GET {path}"))
    }

    fn await_metric(&self, line: &str) {
        until(line, || {
            self.get("/metrics").lines().any(|found| found == line)
        });
    }

    /// Returns the rest of the line that gives the cause.
    fn await_restart(&mut self, cause: &str) -> String {
        let rest = self
            .running
            .wait_for(&format!("restarting after a {cause}"));
        self.client = connect(&self.running.wait_for("` listens on "));
        rest
    }

    fn stop(self) {
        assert_eq!(self.running.stop(), Some(0));
    }
}

fn ask(mut client: &TcpStream, word: &str) -> i64 {
    client.write_all(word.as_bytes()).unwrap();
    let line = BufReader::new(client).lines().next().unwrap();
    line.unwrap().parse().unwrap()
}

fn http(address: &str, request: &str) -> String {
    let (mut stream, mut response) = (connect(address), String::new());
    write!(stream, "{request} HTTP/1.1\r\nHost: x\r\n\r\n").unwrap();
    stream.read_to_string(&mut response).unwrap();
    response
}

fn until(what: &str, mut holds: impl FnMut() -> bool) {
    let start = Instant::now();
    while !holds() {
        assert!(start.elapsed() < PATIENCE, "never saw: {what}");
        std::thread::sleep(Duration::from_millis(20));
    }
}
