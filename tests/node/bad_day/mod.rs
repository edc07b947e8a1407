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

use crate::common::{Cluster, Connected, file, request, root};
use std::net::TcpStream;
use std::process::Command;

impl Cluster {
    /// The nodes `p1`, `p2` and so on.
    fn of_probes(name: &str, nodes: u16) -> Cluster {
        let mut cluster = Cluster::new(name, nodes);
        let (folder, port) = (&cluster.folder, cluster.port);
        file(folder, "probe.pasc", include_str!("probe.pasc"));
        let mut cc = Command::new("cc");
        cc.args(["-shared", "-fPIC", "-o", "faults.so"])
            .current_dir(folder);
        cc.arg(root().join("tests/node/bad_day/faults.c"));
        assert!(cc.status().unwrap().success());
        let text = format!(
            "name = 'probe'\nnodes = {{ port = {port}, directory = 'data' }}\n\
             process = [{{ name = 'p', address = 'p{{n}}', program = 'probe.pasc', count = {nodes} }}]\n\
             port = [{{ listen = '127.0.0.1:0', process = 'p' }}]\n"
        );
        file(folder, "cluster.toml", text);
        cluster.environment = vec![
            // A path in `LD_PRELOAD` cannot have spaces.
            ("LD_LIBRARY_PATH", folder.clone()),
            ("LD_PRELOAD", "faults.so".into()),
            ("FAULTS", folder.clone()),
        ];
        cluster.prefix = "p";
        cluster
    }

    /// Checks that `p1` refuses its configuration, and returns the error.
    fn refused_settings(&self, args: &[&str]) -> String {
        let mut running = self.spawn(1, args);
        let line = running.wait_for("error: ");
        assert_eq!(running.child.wait().unwrap().code(), Some(2), "{line}");
        line
    }

    fn fault(&self, name: &str, value: i64) {
        let next = file(&self.folder, "next-fault", value.to_string());
        std::fs::rename(next, self.folder.join(name)).unwrap();
    }

    fn status(&self) -> String {
        self.run("status").out
    }
}

impl Connected {
    fn ask(&self, word: &str) -> i64 {
        ask(&self.client, word)
    }
}

/// The probe answers each command with a number.
fn ask(client: &TcpStream, word: &str) -> i64 {
    request(client, word).parse().unwrap()
}
