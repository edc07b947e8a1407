//! The nodes of one run: their files, and starting and stopping them. The first node is the one that faults hit.

use super::campaign::Settings;
use super::fault::Activity;
use super::service::{self, Files};
use super::slots::Slot;
use nix::sys::signal::{Signal, kill};
use nix::sys::wait::{WaitPidFlag, WaitStatus, waitpid};
use nix::unistd::Pid;
use pasc_inject::native::NativeError;
use pasc_inject::native::sandbox;
use pasc_inject::native::tracer::watchdog::ticks;
use seccompiler::BpfProgram;
use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, Read};
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

const SOURCE: &str = include_str!("store.pasc");
const PROGRAM: &str = "store.pascb";
/// No flipped bit turns one name into another, so a node cannot reach the directory of its neighbour by accident.
pub(super) const NAMES: [&str; 3] = ["n11", "n22", "n33"];
/// The ports of the first node, for clients and for peers. Those of the others follow.
pub(super) const CLIENT_PORT: u16 = 7001;
pub(super) const NODE_PORT: u16 = 7400;
/// How much of a node's messages is read.
const MAX_MESSAGE_BYTES: u64 = 64 << 10;

/// What all runs of a campaign start from.
pub(super) struct Server<'s> {
    pub(super) settings: &'s Settings,
    filter: BpfProgram,
    program: Vec<u8>,
    /// Those of a service, and the writes that they hold.
    files: Files,
    pub(super) writes: BTreeSet<u64>,
}

impl<'s> Server<'s> {
    /// Has the executable under test build the program, because another version may need another format.
    pub(super) fn build(settings: &'s Settings) -> Result<Server<'s>, NativeError> {
        let mut server = Server {
            settings,
            filter: sandbox::filter()
                .map_err(NativeError::system("build a filter for system calls"))?,
            program: Vec::new(),
            files: service::first_files(CLIENT_PORT, NODE_PORT),
            writes: BTreeSet::new(),
        };
        reset_directory(&[("store.pasc", SOURCE.as_bytes())])?;
        let mut build = server.spawn("build", &["build", "store.pasc", "-o", PROGRAM])?;
        build.wait(None);
        server.program = fs::read(path(PROGRAM)).map_err(|_| {
            let messages = messages("build").join("; ");
            NativeError::Start(format!("it cannot build a program: {messages}"))
        })?;
        Ok(server)
    }

    /// Makes later runs start from the files that the last one has left.
    pub(super) fn keep_files(&mut self) -> Result<(), NativeError> {
        self.files = service::read_files(&path(""), "")
            .map_err(NativeError::system("read the files of the service"))?;
        Ok(())
    }

    fn spawn(&self, name: &str, arguments: &[&str]) -> Result<Process, NativeError> {
        let executable = &self.settings.executable;
        let start = || {
            let log = path(&format!("{name}.log"));
            let output = File::options().create(true).append(true).open(log)?;
            let mut command = Command::new(executable);
            command.args(arguments).current_dir(path(""));
            command.stdin(File::open(path("empty"))?);
            command.stdout(output.try_clone()?).stderr(output);
            sandbox::confine(&mut command, &self.filter);
            command.env("PASC_THROWAWAY", "1");
            command.envs(
                self.settings
                    .is_service
                    .then(|| ("CACHE_DIRECTORY", path(""))),
            );
            command.spawn().map(|child| child.id().cast_signed())
        };
        match start() {
            Ok(id) => Ok(Process {
                id: Pid::from_raw(id),
                end: None,
            }),
            Err(error) => Err(NativeError::Executable(
                executable.display().to_string(),
                error.kind(),
            )),
        }
    }
}

fn path(name: &str) -> PathBuf {
    sandbox::directory().join("run").join(name)
}

fn reset_directory(files: &[(&str, &[u8])]) -> Result<(), NativeError> {
    let reset = || {
        if path("").exists() {
            fs::remove_dir_all(path(""))?;
        }
        fs::create_dir(path(""))?;
        fs::write(path("empty"), "")?;
        files.iter().try_for_each(|(name, bytes)| {
            fs::create_dir_all(path(name).with_file_name(""))
                .and_then(|()| fs::write(path(name), bytes))
        })
    };
    reset().map_err(NativeError::system("prepare a directory"))
}

/// What a process has printed, except for its routine messages.
fn messages(name: &str) -> Vec<String> {
    let mut bytes = Vec::new();
    if let Ok(file) = File::open(path(&format!("{name}.log"))) {
        // Whatever could be read is better than nothing.
        let _ = file.take(MAX_MESSAGE_BYTES).read_to_end(&mut bytes);
    }
    let text = String::from_utf8_lossy(&bytes);
    let lines = text
        .lines()
        .filter(|line| !line.is_empty() && !line.starts_with("info"));
    lines
        .map(|line| line.replace(char::is_control, "?"))
        .collect()
}

/// A child process, which is killed when this is dropped.
pub(super) struct Process {
    pub(super) id: Pid,
    end: Option<WaitStatus>,
}

impl Process {
    const UNSTARTED: Process = Process {
        id: Pid::from_raw(i32::MAX),
        end: Some(WaitStatus::StillAlive),
    };

    /// Takes note of a status that waiting for one of its threads has returned.
    pub(super) fn note_end(&mut self, status: WaitStatus) {
        if status.pid() == Some(self.id) {
            self.end = Some(status);
        }
    }

    fn wait(&mut self, flags: Option<WaitPidFlag>) {
        if self.end.is_none()
            && let Ok(status) = waitpid(self.id, flags)
        {
            self.note_end(status);
        }
    }

    /// How it has ended, if it has.
    pub(super) fn end(&mut self) -> Option<WaitStatus> {
        self.wait(Some(WaitPidFlag::WNOHANG));
        self.end.filter(|it| *it != WaitStatus::StillAlive)
    }

    pub(super) fn signal(&self, signal: Signal) {
        if self.end.is_none() {
            // Its id stays reserved until we have waited for it, so this cannot fail.
            let _ = kill(self.id, signal);
        }
    }

    fn kill(&mut self) {
        self.signal(Signal::SIGKILL);
        self.wait(None);
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.kill();
    }
}

/// Which checks the nodes run every second. Checking the code takes longer than all the rest of a run.
#[derive(Clone, Copy)]
pub(super) struct Scrubbing {
    pub(super) files: bool,
    pub(super) memory: bool,
}

pub(super) struct Cluster<'s> {
    server: &'s Server<'s>,
    slot: &'s Slot<'s>,
    scrubbing: Scrubbing,
    pub(super) nodes: Vec<Process>,
}

impl<'s> Cluster<'s> {
    pub(super) fn start(
        server: &'s Server,
        slot: &'s Slot,
        scrubbing: Scrubbing,
        activity: Activity,
    ) -> Result<Cluster<'s>, NativeError> {
        let count = server.settings.nodes();
        let file = format!(
            r#"name = "campaign"
            nodes = {{ directory = "data", port = {NODE_PORT}, scrub = "0s", scrub_files = "0s" }}
            port = [{{ listen = "127.0.0.1:{{n+{}}}", process = "store" }}]
            [[process]]
            name = "store"
            program = "{PROGRAM}"
            count = {count}
            address = "s{{n}}"
            node = "n{{n}}{{n}}"
            params = {{ members = ["@store"] }}"#,
            CLIENT_PORT - 1
        );
        let files = match server.settings.is_service {
            true => service::files_for(activity, server.files.clone()),
            false => vec![
                (PROGRAM.to_owned(), server.program.clone()),
                ("cluster.toml".to_owned(), file.into()),
            ],
        };
        reset_directory(&Vec::from_iter(
            files
                .iter()
                .map(|(name, bytes)| (name.as_str(), bytes.as_slice())),
        ))?;
        let nodes = Vec::new();
        let mut cluster = Cluster {
            server,
            slot,
            scrubbing,
            nodes,
        };
        // Its peers start first, so that the first node seldom has to retry a link.
        for node in (0..count).rev() {
            cluster.nodes.insert(
                0,
                if Some(node) == activity.late_node() {
                    Process::UNSTARTED
                } else {
                    cluster.spawn(node)?
                },
            );
        }
        Ok(cluster)
    }

    fn spawn(&self, node: usize) -> Result<Process, NativeError> {
        let mut arguments = vec!["node", "cluster.toml", "--name", NAMES[node]];
        if node == 0 && self.scrubbing.files {
            arguments.extend(["--set", "nodes.scrub_files=\"500ms\""]);
        }
        if node == 0 && self.scrubbing.memory {
            arguments.extend(["--set", "nodes.scrub=\"1s\""]);
        }
        let process = self.server.spawn(NAMES[node], &arguments)?;
        self.slot.note_start(node, process.id);
        Ok(process)
    }

    /// Kills a node if it still runs, and starts it again.
    pub(super) fn restart(&mut self, node: usize) -> Result<(), NativeError> {
        self.nodes[node].kill();
        self.scrubbing.memory = false;
        self.nodes[node] = self.spawn(node)?;
        Ok(())
    }

    /// The total for all nodes, since each last started.
    pub(super) fn processor_time(&self) -> Duration {
        Duration::from_millis(self.nodes.iter().map(|node| 10 * ticks(node.id)).sum())
    }

    /// The warnings and errors of all nodes.
    pub(super) fn messages(&self) -> Vec<String> {
        let of = |name: &&'static str| {
            let (name, lines) = (*name, messages(name).into_iter());
            lines.map(move |line| format!("{name} | {line}"))
        };
        NAMES[..self.nodes.len()].iter().flat_map(of).collect()
    }
}

fn data(name: &str) -> PathBuf {
    path("data").join(NAMES[0]).join(name)
}

/// The numbers of the first node's log files, in ascending order.
pub(super) fn log_files() -> Vec<u64> {
    let entries = fs::read_dir(data("")).into_iter().flatten().flatten();
    let number = |entry: fs::DirEntry| {
        entry
            .file_name()
            .to_str()?
            .strip_prefix("log-")?
            .parse()
            .ok()
    };
    let mut numbers: Vec<u64> = entries.filter_map(number).collect();
    numbers.sort_unstable();
    numbers
}

/// Makes the first node begin a new log file at its next write. It does so when a backup has linked its files.
pub(super) fn request_rotation() -> io::Result<()> {
    // The first time, there is no link yet.
    let _ = fs::remove_file(path("link"));
    fs::hard_link(data("synced"), path("link"))
}
