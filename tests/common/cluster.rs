//! Real nodes of one cluster, with a folder and ports that no other test uses.

use super::{
    PATIENCE, Ran, Running, await_caught_up, command, connect, file, folder, free_ports, http,
    page, text, until,
};
use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::path::PathBuf;
use std::process::Command;
use std::time::{Duration, Instant};

/// Nodes are numbered from 1. Each subject adds a constructor that writes its cluster file.
pub(crate) struct Cluster {
    pub(crate) folder: PathBuf,
    /// The path of the cluster file.
    pub(crate) file: String,
    /// The port of the first node. The other nodes follow, and then as many spare ports.
    pub(crate) port: u16,
    /// A node's name is this followed by its number.
    pub(crate) prefix: &'static str,
    /// Where commands run.
    pub(crate) working_directory: PathBuf,
    /// Variables that nodes get.
    pub(crate) environment: Vec<(&'static str, PathBuf)>,
    /// The nodes that [`Cluster::launch`] has started.
    pub(crate) nodes: Vec<Option<Running>>,
}

impl Cluster {
    /// The name must be unique within the caller's file.
    #[track_caller]
    pub(crate) fn new(name: &str, size: u16) -> Cluster {
        let folder = folder(name);
        Cluster {
            file: text(&folder.join("cluster.toml")),
            port: free_ports(2 * size),
            prefix: "n",
            working_directory: folder.clone(),
            environment: Vec::new(),
            nodes: (0..size).map(|_| None).collect(),
            folder,
        }
    }

    /// The same cluster, described by another file in its folder.
    pub(crate) fn using(&self, name: &str) -> Cluster {
        Cluster {
            folder: self.folder.clone(),
            file: self.path(name),
            working_directory: self.working_directory.clone(),
            environment: self.environment.clone(),
            nodes: self.nodes.iter().map(|_| None).collect(),
            ..*self
        }
    }

    /// The same cluster with further settings, which go into a new file.
    pub(crate) fn with(&self, name: &str, settings: &str) -> Cluster {
        let content = format!("extends = 'cluster.toml'\n{settings}\n");
        file(&self.folder, name, content);
        self.using(name)
    }

    pub(crate) fn path(&self, name: &str) -> String {
        text(&self.folder.join(name))
    }

    pub(crate) fn read(&self, name: &str) -> String {
        std::fs::read_to_string(self.path(name)).unwrap()
    }

    /// A path within the nodes' directories.
    pub(crate) fn data(&self, path: &str) -> PathBuf {
        self.folder.join("data").join(path)
    }

    pub(crate) fn address(&self, node: u16) -> String {
        format!("127.0.0.1:{}", self.port + node - 1)
    }

    /// The node's spare port.
    pub(crate) fn client_address(&self, node: u16) -> String {
        self.address(self.nodes.len() as u16 + node)
    }

    /// The first word is the subcommand, which gets the cluster file as its first argument.
    pub(crate) fn command(&self, words: &str) -> Command {
        let words = super::split_words(words);
        let mut args = Vec::from_iter(words.iter().map(String::as_str));
        args.insert(1, &self.file);
        let mut command = command(&args);
        command.current_dir(&self.working_directory);
        command
    }

    pub(crate) fn run(&self, words: &str) -> Ran {
        Ran::of(self.command(words).output().unwrap())
    }

    /// Checks the exit code and a part of the output.
    #[track_caller]
    pub(crate) fn expect(&self, words: &str, code: i32, says: &str) {
        let ran = self.run(words);
        let has_said = ran.out.contains(says) || ran.err.contains(says);
        assert!(ran.code == code && has_said, "{words}: {ran:?}");
    }

    /// Starts a node without waiting for it.
    pub(crate) fn spawn(&self, node: u16, args: &[&str]) -> Running {
        self.spawn_with(command(&[]), node, args)
    }

    /// The same, where `pasc` is a command that passes its further arguments to pasc.
    pub(crate) fn spawn_with(&self, mut pasc: Command, node: u16, args: &[&str]) -> Running {
        let name = format!("{}{node}", self.prefix);
        pasc.args(["node", &self.file, "--name", &name]).args(args);
        pasc.current_dir(&self.working_directory);
        pasc.envs(super::throwaway());
        pasc.envs(self.environment.iter().cloned());
        Running::spawn(pasc)
    }

    /// Starts a node, and waits until it listens.
    pub(crate) fn start(&self, node: u16) -> Running {
        let running = self.spawn(node, &[]);
        running.wait_for("listening on ");
        running
    }

    /// Starts a node, and connects to its port for clients.
    pub(crate) fn connect(&self, node: u16, args: &[&str]) -> Connected {
        self.connect_with(command(&[]), node, args)
    }

    pub(crate) fn connect_with(&self, pasc: Command, node: u16, args: &[&str]) -> Connected {
        let running = self.spawn_with(pasc, node, args);
        let port = running.wait_for("` listens on ");
        Connected {
            running,
            client: connect(&port),
            port,
            web: self.address(node),
        }
    }

    /// Starts nodes without waiting for them, and keeps them until they are killed.
    pub(crate) fn launch(&mut self, nodes: &[usize], options: &str) {
        let options: Vec<&str> = options.split_whitespace().collect();
        for &node in nodes {
            self.nodes[node - 1] = Some(self.spawn(node as u16, &options));
        }
    }

    pub(crate) fn node(&self, node: usize) -> &Running {
        self.nodes[node - 1].as_ref().unwrap()
    }

    pub(crate) fn kill(&mut self, nodes: &[usize]) {
        for node in nodes {
            self.nodes[node - 1] = None;
        }
    }

    pub(crate) fn lose_disks(&mut self, nodes: &[usize]) {
        self.kill(nodes);
        for node in nodes {
            std::fs::remove_dir_all(self.data(&format!("{}{node}", self.prefix))).unwrap();
        }
    }

    /// Calls [`await_caught_up`] for the launched nodes.
    #[track_caller]
    pub(crate) fn await_caught_up(&self) {
        let nodes = (self.port..).zip(&self.nodes);
        await_caught_up(nodes.filter_map(|(port, node)| node.is_some().then_some(port)));
    }

    /// Waits until a node's answer to `GET /ready` has this text.
    pub(crate) fn await_answer(&self, node: u16, text: &str) {
        let (began, port) = (Instant::now(), self.port + node - 1);
        loop {
            let answer = page(port, "/ready");
            if answer.contains(text) {
                return;
            }
            assert!(began.elapsed() < PATIENCE, "node {node}: {answer}");
            std::thread::sleep(Duration::from_millis(50));
        }
    }

    /// Waits until a node's metrics contain this text.
    pub(crate) fn await_metric(&self, node: u16, text: &str) {
        until(text, || {
            http(&self.address(node), "GET /metrics").contains(text)
        });
    }
}

/// A running node, and a client of it.
pub(crate) struct Connected {
    pub(crate) running: Running,
    pub(crate) client: TcpStream,
    /// The address for clients.
    pub(crate) port: String,
    /// The address for status and metrics.
    pub(crate) web: String,
}

impl Connected {
    /// Sends a command, and returns the line that answers it.
    pub(crate) fn request(&self, command: &str) -> String {
        request(&self.client, command)
    }

    pub(crate) fn get(&self, path: &str) -> String {
        http(&self.web, &format!("GET {path}"))
    }

    /// Waits until the metrics have exactly this line.
    pub(crate) fn await_metric(&self, line: &str) {
        until(line, || self.get("/metrics").lines().any(|it| it == line));
    }

    /// Returns the rest of the log line that gives the cause.
    pub(crate) fn await_restart(&mut self, cause: &str) -> String {
        let rest = self
            .running
            .wait_for(&format!("restarting after a {cause}"));
        self.port = self.running.wait_for("` listens on ");
        self.client = connect(&self.port);
        rest
    }

    pub(crate) fn stop(self) {
        assert_eq!(self.running.stop(), Some(0));
    }
}

/// Sends a command, and returns the line that answers it.
pub(crate) fn request(mut client: &TcpStream, command: &str) -> String {
    client.write_all(command.as_bytes()).unwrap();
    BufReader::new(client).lines().next().unwrap().unwrap()
}
