//! The commands that ask running servers: whether all members are ready, and without the program's source.

use crate::common::{Cluster, Running, assert_has, command, file, root, text, until};
use std::collections::BTreeSet;
use std::fs;

const COUNTER: &str =
    "param step: int = 1\nmessage Add {}\nstate { total: int = 0 }\non Add { total += step }\n";

impl Cluster {
    /// Its members run `pasc serve`, and commands take the cluster file of the first.
    fn served(name: &str, size: u16) -> Cluster {
        Cluster::new(name, size).using("n1/cluster.toml")
    }

    fn serve(&mut self, member: u16, server: &str) {
        let members = (1..=self.nodes.len() as u16).map(|node| self.address(node));
        let words = format!(
            "serve {server} --id {member} --members {} --data n{member} --port {}",
            Vec::from_iter(members).join(","),
            self.port + self.nodes.len() as u16 + member - 1
        );
        let mut serve = command(&Vec::from_iter(words.split(' ')));
        serve.current_dir(&self.folder);
        let running = Running::spawn(serve);
        running.wait_for("listening on ");
        self.nodes[usize::from(member) - 1] = Some(running);
    }
}

/// Starts three members, and stops the third once all are ready.
fn lose_one_member(name: &str, server: &str) -> Cluster {
    let mut cluster = Cluster::served(name, 3);
    for member in 1..=3 {
        cluster.serve(member, server);
    }
    let all = "the cluster serves: 3 of 3 members ready\n";
    cluster.expect("status --ready --wait 120s", 0, all);
    cluster.await_caught_up();
    cluster.kill(&[3]);
    until("two ready members", || {
        let status = cluster.run("status --ready");
        assert_eq!(status.code, 1, "{status:?}");
        let summary = "the cluster serves: 2 of 3 members ready, 1 unknown\n";
        status.out.starts_with(summary)
    });
    cluster
}

/// Two members run again without their disks, so all answer and none serves.
fn lose_the_quorum(name: &str, server: &str) {
    let mut cluster = lose_one_member(name, server);
    cluster.kill(&[2]);
    for member in [2, 3] {
        fs::remove_dir_all(cluster.path(&format!("n{member}"))).unwrap();
        cluster.serve(member, server);
    }
    until("the same advice from both", || {
        let status = cluster.run("status");
        let summary = "the cluster does not serve: 0 of 3 members ready\n";
        let clauses = status.out.lines().flat_map(|line| line.split(". ").skip(1));
        let clauses = Vec::from_iter(clauses);
        let distinct = BTreeSet::from_iter(&clauses);
        assert_eq!(distinct.len(), clauses.len(), "{}", status.out);
        status.code == 0 && status.out.starts_with(summary) && status.out.contains("(see above)")
    });
    cluster.expect("status --ready --wait 300ms", 1, "n2 is not ready");
}

#[test]
#[ignore = "second tier: slow"]
fn a_service_without_a_quorum_is_not_ready() {
    let program = root().join("tests/services/programs/shop.pasc");
    lose_the_quorum("service", &text(&program));
}

#[test]
#[ignore = "second tier: slow"]
fn an_ensemble_without_a_quorum_is_not_ready() {
    lose_the_quorum("ensemble", "zookeeper");
}

#[test]
#[ignore = "second tier: slow"]
fn a_store_that_lacks_a_node_is_not_all_ready() {
    lose_one_member("store", "simplekv");
}

#[test]
#[ignore = "second tier: slow"]
fn a_member_that_has_left_does_not_count() {
    let program = root().join("tests/services/programs/shop.pasc");
    let cluster = lose_one_member("left", &text(&program));
    cluster.expect("members remove 3 --wait 120s", 0, "n3 is no member");
    cluster.expect("status --ready --wait 120s", 0, "2 of 2 members ready\n");
}

#[test]
#[ignore = "second tier: slow"]
fn asking_a_service_needs_no_source() {
    let mut cluster = Cluster::served("source", 1);
    let program = file(&cluster.folder, "counter.pasc", COUNTER);
    cluster.serve(1, "counter.pasc --param step=2 --expose Add");
    cluster.expect("status --ready --wait 120s", 0, "n1 is ready");
    let ask = || {
        cluster.expect("status", 0, "n1 ");
        cluster.expect("watch --count 1", 0, "counter1-gateway");
        cluster.expect("members list", 0, "voter");
        cluster.expect("members remove 2 --wait 120s", 0, "n2 is no member");
        cluster.expect("backup saved --replace --wait 120s", 0, "counter1 loaded");
        assert_ne!(cluster.run("backup saved --verify").code, 0);
    };
    for (old, new) in [("+= step", "+= stepp"), ("step", "by"), ("Add", "Plus")] {
        file(&cluster.folder, "counter.pasc", COUNTER.replace(old, new));
        ask();
    }
    fs::remove_file(&program).unwrap();
    ask();
    cluster.expect("reset-time --wait 120s", 0, "members' clocks");

    file(&cluster.folder, "counter.pasc", COUNTER);
    assert_has(&cluster.run("backup saved --verify").out, "intact");
}
