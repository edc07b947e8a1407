//! `pasc inject --load` notices keys and sessions that expire too early or never.
//!
//! The servers get planted bugs, and the bit flip goes into an idle process, so that chance plays no part.

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

use crate::common::{content, copy_server, file, folder, pasc};
use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};

struct Process(Child);

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

struct Server {
    example: &'static str,
    protocol: &'static str,
    params: &'static str,
    /// The file that decides when something expires, and the code in it.
    module: &'static str,
    decision: &'static str,
}

const SIMPLEKV: Server = Server {
    example: "simplekv",
    protocol: "redis",
    params: "{ slots = 64 }",
    module: "simplekv/data/value.pasc",
    decision: "expires > now_ms",
};

const ZOOKEEPER: Server = Server {
    example: "zookeeper",
    protocol: "zookeeper",
    params: "{ replicas = [] }",
    module: "zookeeper/server/upkeep/expiry.pasc",
    decision: "effects.submit_own(wire.expire_session, id, server.to_text().to_bytes())",
};

impl Server {
    /// Copies the example with other code, and returns its cluster file.
    fn with_decision(&self, name: &str, decision: &str) -> String {
        let Server {
            example, params, ..
        } = self;
        let copy = folder(&format!("inject_expiry_{example}_{name}"));
        for example in ["paxos", example] {
            copy_server(example, &copy);
        }
        // This marks the folder within which programs can import files.
        file(&copy, "Cargo.toml", "");
        let source = content(&format!("servers/{}", self.module));
        assert_eq!(source.matches(self.decision).count(), 1);
        file(&copy, self.module, source.replace(self.decision, decision));
        let cluster = format!(
            "name = \"expiry\"\nnodes = {{ port = 0 }}\n\
             [[process]]\nname = \"server\"\nprogram = \"{example}/{example}.pasc\"\nparams = {params}\n\
             durability = \"none\"\nlimits = {{ instructions = 500_000_000 }}\n\
             [[port]]\nlisten = \"127.0.0.1:0\"\nprocess = \"server\"\n"
        );
        file(&copy, "cluster.toml", cluster)
    }

    fn assert_verdict(&self, name: &str, decision: &str, code: i32, report: &str) {
        let mut command = Command::new(crate::common::executable());
        command.args(["node", &self.with_decision(name, decision)]);
        let mut node = Process(command.stderr(Stdio::piped()).spawn().unwrap());
        let mut log = BufReader::new(node.0.stderr.take().unwrap()).lines();
        let address = log.find_map(|line| {
            Some(
                line.unwrap()
                    .split_once("`server` listens on ")?
                    .1
                    .to_owned(),
            )
        });
        let load = format!("{}={}", self.protocol, address.unwrap());
        let ran = pasc(&[
            "inject",
            "--server",
            "sleep 600",
            "--load",
            &load,
            "--only=memory",
            "--samples=1",
        ]);
        assert!(ran.code == code && ran.err.contains(report), "{}", ran.err);
    }
}

#[test]
#[ignore = "second tier: needs ptrace"]
fn correct_servers_pass() {
    for server in [SIMPLEKV, ZOOKEEPER] {
        server.assert_verdict("correct", server.decision, 0, "no effect");
    }
}

#[test]
#[ignore = "second tier: needs ptrace"]
fn keys_must_expire_on_time() {
    SIMPLEKV.assert_verdict(
        "early",
        "expires > now_ms + 1_000_000",
        1,
        "TTL of 120s is gone",
    );
    SIMPLEKV.assert_verdict(
        "late",
        "expires > now_ms - 1_000_000",
        1,
        "TTL of 100ms is still there",
    );
}

#[test]
#[ignore = "second tier: needs ptrace"]
fn a_live_session_must_stay() {
    let ends_all = "for other in database.store.sessions.keys() { effects.submit_own(wire.close_session, other, b\"\") }";
    ZOOKEEPER.assert_verdict("early", ends_all, 1, "a live session");
}

#[test]
#[ignore = "second tier: needs ptrace"]
fn the_session_of_a_dead_client_must_end() {
    ZOOKEEPER.assert_verdict("late", "", 1, "a dead client is still there");
}
