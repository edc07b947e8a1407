//! Backups of running clusters, restores, and clusters that start with a majority.

mod files;
mod paxos;
mod simplekv;
mod zookeeper;

use crate::common::{Cluster, file};

impl Cluster {
    /// A cluster that extends a built-in file. `serves` names the processes that get a port for clients, and `more` is the rest of the file.
    fn of_builtin(name: &str, base: &str, count: u16, serves: Option<&str>, more: &str) -> Cluster {
        let cluster = Cluster::new(name, count);
        let listen = format!("127.0.0.1:{{n+{}}}", cluster.port + count - 1);
        let ports =
            serves.map(|it| format!("port = [{{ listen = '{listen}', process = '{it}' }}]"));
        let ports = ports.unwrap_or_default();
        let nodes = format!("nodes = {{ port = {}, directory = 'data' }}", cluster.port);
        let content = format!("extends = 'builtin:{base}.toml'\n{nodes}\n{ports}\n{more}\n");
        file(&cluster.folder, "cluster.toml", content);
        cluster
    }

    /// Takes a backup that has every write, and returns its path.
    #[track_caller]
    fn back_up(&self, options: &str) -> String {
        let words = format!("backup good --replace --wait 60s {options}");
        self.expect(words.trim(), 0, "with every write that was acknowledged");
        self.path("good")
    }
}
