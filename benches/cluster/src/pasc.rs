//! Clusters of `pasc node`, measured by `pasc bench`.

use crate::Failed;
use crate::processes::{Processes, fresh};
use crate::sample::Sample;
use serde_json::Value;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

const TRIES: usize = 10;
/// The exit code of `pasc bench` if it got no answer.
const NOTHING_ANSWERED: i32 = 6;

/// A running cluster.
pub struct Cluster {
    processes: Processes,
    file: String,
    /// Changes to the cluster file, as arguments: each is `--set`, then its value.
    settings: Vec<String>,
}

impl Cluster {
    /// Starts the nodes `n1` to `n{nodes}` of a cluster file of the repository, and waits until they answer.
    pub fn start(
        file: &str,
        nodes: usize,
        port: usize,
        directory: &Path,
        settings: &[&str],
    ) -> Result<Cluster, Failed> {
        fresh(directory)?;
        let file = format!("{}/../../{file}", env!("CARGO_MANIFEST_DIR"));
        let own = [
            format!("nodes.port={port}"),
            format!("nodes.directory={}", directory.display()),
        ];
        let settings = own
            .into_iter()
            .chain(settings.iter().map(|&s| s.to_owned()));
        let settings = settings.flat_map(|setting| ["--set".to_owned(), setting]);
        let settings: Vec<String> = settings.collect();
        let mut processes = Processes::default();
        for n in 1..=nodes {
            processes.start(&mut node(&file, n, &settings))?;
        }
        let cluster = Cluster {
            processes,
            file,
            settings,
        };
        // The servers first have to elect a leader.
        cluster.measure(3, Duration::from_secs(2), Duration::from_secs(1))?;
        Ok(cluster)
    }

    /// Nothing is answered while the servers elect a leader, so this tries again a few times.
    pub fn measure(
        &self,
        clients: usize,
        warmup: Duration,
        time: Duration,
    ) -> Result<Sample, Failed> {
        for _ in 0..TRIES {
            let before = self.processes.cpu_seconds()?;
            let output = self.bench(clients, warmup, time).output()?;
            match output.status.code() {
                Some(0) => {}
                Some(NOTHING_ANSWERED) => continue,
                _ => return Err(String::from_utf8_lossy(&output.stderr).into()),
            }
            let cpu = self.processes.cpu_seconds()? - before;
            let result: Value = serde_json::from_slice(&output.stdout)?;
            let number = |value: &Value| value.as_f64().ok_or("`pasc bench` printed no number");
            let per_second = number(&result["per_second"])?;
            return Ok(Sample {
                per_second,
                latency_ms: number(&result["latency_us"]["p50"])? / 1e3,
                cpu_us: cpu * 1e6 / (per_second * (warmup + time).as_secs_f64()),
            });
        }
        Err(format!("{} does not answer", self.file).into())
    }

    /// A command that measures the cluster.
    pub fn bench(&self, clients: usize, warmup: Duration, time: Duration) -> Command {
        let mut command = Command::new("pasc");
        command
            .args(["bench", &self.file, "--json"])
            .args(["--warmup", &format!("{}ms", warmup.as_millis())])
            .args(["--for", &format!("{}ms", time.as_millis())])
            .args(&self.settings)
            .args(["--set", &format!("clients.count={clients}")])
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        command
    }

    /// What `pasc status` says about all nodes.
    pub fn status(&self) -> Result<Value, Failed> {
        let mut command = Command::new("pasc");
        let command = command
            .args(["status", &self.file, "--json"])
            .args(&self.settings);
        Ok(serde_json::from_slice(&command.output()?.stdout)?)
    }

    pub fn kill(&mut self, index: usize) -> Result<(), Failed> {
        self.processes.kill(index)
    }

    /// Restarts a node that was killed.
    pub fn restart(&mut self, index: usize) -> Result<(), Failed> {
        self.processes
            .restart(index, &mut node(&self.file, index + 1, &self.settings))
    }
}

/// A command that runs a node.
fn node(file: &str, n: usize, settings: &[String]) -> Command {
    let mut command = Command::new("pasc");
    command
        .args(["node", file, "--name", &format!("n{n}")])
        .args(settings)
        .env("PASC_THROWAWAY", "1");
    command
}
