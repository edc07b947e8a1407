//! Copies of a process's state between nodes. The nodes run `keeper.pasc`.

use crate::common::{
    Cluster, Connected, PATIENCE, assert_closed, assert_has, connect, file, pasc, until,
};
use std::fs;
use std::io::{Read, Write};
use std::time::{Duration, Instant};

const KEEPER: &str = include_str!("keeper.pasc");

/// The nodes are `n1` and `n2`, with the processes `p1` and `p2`. Each has its own cluster file.
impl Cluster {
    /// `settings` are further lines of the cluster file, of which the first belong to the processes.
    fn for_keeper(&self, node: u16, program: &str, settings: &str) -> Cluster {
        file(&self.folder, &format!("keeper{node}.pasc"), program);
        let text = format!(
            "name = 'keeper'\nnodes = {{ port = {}, directory = 'data', scrub = '100ms' }}\n\
             port = [{{ listen = '127.0.0.1:0', process = 'p' }}]\n\
             [[process]]\nname = 'p'\naddress = 'p{{n}}'\nnode = 'n{{n}}'\ncount = 2\n\
             program = 'keeper{node}.pasc'\n{settings}",
            self.port
        );
        self.using(&file(&self.folder, &format!("cluster{node}.toml"), text))
    }

    fn start_keeper(&self, node: u16, program: &str, settings: &str) -> Connected {
        self.for_keeper(node, program, settings).connect(node, &[])
    }

    fn start_both(&self, settings: &str) -> [Connected; 2] {
        let both = [1, 2].map(|node| self.start_keeper(node, KEEPER, settings));
        both[1].await_link();
        both
    }
}

impl Connected {
    fn await_link(&self) {
        let is_link = |line: &str| line.starts_with("pasc_link_connected") && line.ends_with(" 1");
        until("a link", || self.get("/metrics").lines().any(is_link));
    }

    /// Copies the state of `p1`, which closes the client's connection.
    fn copy(&mut self, note: &str) {
        self.request(&format!("copy p1 {note}"));
        self.running.wait_for("resumed");
        assert_closed(std::mem::replace(&mut self.client, connect(&self.port)), "");
    }

    /// Returns whether a copy is unsupported, and why it has failed.
    fn fail_to_copy(&self, source: &str, note: &str) -> String {
        self.request(&format!("copy {source} {note}"));
        self.running.wait_for(&format!("failed {source} "))
    }
}

#[test]
#[ignore = "second tier: slow"]
fn a_copy_has_unsaved_changes_and_survives_restarts_and_compactions() {
    let cluster = Cluster::new("durable", 2);
    let settings = "durability = 'early'\ndefer_volatile = true";
    let [source, mut receiver] = cluster.start_both(settings);
    source.request("add 300");
    // The old state has more commits than the copy, and none of them may come back.
    for _ in 0..20 {
        receiver.request("add 1");
    }
    receiver.copy("-");
    assert_eq!(receiver.request("show"), "p2 has 300 blocks and 1 clients");
    assert_eq!(source.request("show"), "p1 has 300 blocks and 1 clients");
    receiver.await_metric("pasc_copies_total 1");
    drop(receiver);
    // Each start begins a file of the log, and more than 16 are compacted.
    for added in 0..18 {
        let receiver = cluster.start_keeper(2, KEEPER, "");
        let expected = format!("p2 has {} blocks and 1 clients", 300 + added);
        assert_eq!(receiver.request("show"), expected);
        receiver.request("add 1");
        assert_eq!(receiver.running.stop(), Some(0));
    }
    let receiver = cluster.start_keeper(2, KEEPER, "");
    assert_eq!(receiver.request("show"), "p2 has 318 blocks and 1 clients");
}

#[test]
#[ignore = "second tier: slow"]
fn a_running_compaction_does_not_bring_the_old_state_back() {
    let cluster = Cluster::new("compaction", 2);
    let [source, mut receiver] = cluster.start_both("mode = 'plain'");
    source.request("add 3");
    // The last of these makes the log long enough.
    for _ in 0..9 {
        receiver.request("add 1000");
    }
    receiver.copy("-");
    receiver.request("add 1");
    let start = Instant::now();
    while cluster.data("n2/log-1").exists() {
        assert!(start.elapsed() < PATIENCE, "the log is not compacted");
        std::thread::sleep(Duration::from_millis(20));
    }
    assert_eq!(receiver.running.stop(), Some(0));
    let receiver = cluster.start_keeper(2, KEEPER, "mode = 'plain'");
    assert_eq!(receiver.request("show"), "p2 has 4 blocks and 1 clients");
}

#[test]
fn scrubbing_finds_no_damage_in_a_copy() {
    let cluster = Cluster::new("scrubbing", 2);
    let [_source, mut receiver] = cluster.start_both("");
    receiver.copy("-");
    for _ in 0..40 {
        receiver.request("add 1");
        std::thread::sleep(Duration::from_millis(25));
    }
    receiver.await_metric("pasc_copies_total 1");
}

#[test]
fn a_copy_keeps_the_random_numbers_unless_it_wants_new_ones() {
    let cluster = Cluster::new("random", 2);
    let [source, mut receiver] = cluster.start_both("mode = 'plain'");
    receiver.copy("-");
    assert_eq!(receiver.request("draw"), source.request("draw"));
    receiver.copy("reseed");
    assert_ne!(receiver.request("draw"), source.request("draw"));
}

#[test]
fn a_copy_of_an_older_program_is_upgraded_and_still_reads_its_messages() {
    let cluster = Cluster::new("upgrade", 2);
    let newer = KEEPER
        .replace("blocks.", "pages.")
        .replace("in blocks", "in pages");
    let newer = (newer.replace("volatile blocks", "volatile pages"))
        .replace("{ word: text }", "{ word: text, volume: int = 0 }")
        + "drop blocks\nrecord Old { blocks: list<bytes> = [] }\n\
           on upgrade(old: Old) { pages = old.blocks } // intended: E0520\n";
    let source = cluster.start_keeper(1, KEEPER, "");
    let mut receiver = cluster.start_keeper(2, &newer, "");
    source.request("add 7");
    source.request("tell p2 before");
    receiver.running.wait_for("heard before");
    receiver.await_link();
    receiver.copy("-");
    assert_eq!(receiver.request("show"), "p2 has 7 blocks and 1 clients");
    source.request("tell p2 after");
    receiver.running.wait_for("heard after");
    assert_has(
        &source.fail_to_copy("p2", "-"),
        "from before an `on upgrade`",
    );
}

#[test]
fn a_copy_that_fails_says_why_and_changes_nothing() {
    let cluster = Cluster::new("failures", 2);
    let [source, mut receiver] = cluster.start_both("");
    source.request("add 3");
    receiver.request("add 1");
    for (from, note, why) in [
        ("p1", "refuse", "false not for p2"),
        ("p1", "reject", "false rejected by p2"),
        ("p1", "fail", "false the copy cannot be used"),
        ("nobody", "-", "true it is not on a linked node"),
    ] {
        assert_has(&receiver.fail_to_copy(from, note), why);
    }

    let snapshot = cluster.data("n1/snapshot-p1");
    let mut bytes = fs::read(&snapshot).unwrap();
    bytes[100] ^= 1;
    fs::write(&snapshot, bytes).unwrap();
    assert_has(&receiver.fail_to_copy("p1", "-"), "false");
    source.running.wait_for("replaced the damaged files");
    assert_eq!(receiver.request("show"), "p2 has 1 blocks and 1 clients");
    receiver.copy("-");

    source.running.signal("STOP");
    assert_has(&receiver.fail_to_copy("p1", "-"), "false");
    drop(source);
    assert_has(&receiver.fail_to_copy("p1", "-"), "false");

    let _private = cluster.start_keeper(1, &KEEPER.replace("CopyWanted", "Unused"), "");
    receiver.await_link();
    assert_has(
        &receiver.fail_to_copy("p1", "-"),
        "true its program does not",
    );
    assert_eq!(receiver.request("show"), "p2 has 3 blocks and 1 clients");
}

#[test]
#[ignore = "second tier: slow"]
fn a_crash_at_any_moment_leaves_the_old_state_or_the_whole_copy() {
    let cluster = Cluster::new("crashes", 2);
    let [source, mut receiver] = cluster.start_both("");
    source.request("add 500");
    let began = Instant::now();
    receiver.copy("-");
    let (takes, mut old) = (began.elapsed(), 500);
    let mut outcomes = std::collections::BTreeSet::new();
    for eighths in 1..=10 {
        source.request("add 1");
        // The first crash is sure to come too early for the copy, and the last one after it.
        if eighths == 1 {
            source.running.signal("STOP");
        }
        receiver.request("copy p1 -");
        std::thread::sleep(takes * eighths / 8);
        // The timer that logs `resumed` is volatile, so an earlier one can fire again after a crash.
        if eighths == 10 {
            receiver.running.wait_for("copied the state of");
        }
        drop(receiver);
        source.running.signal("CONT");
        receiver = cluster.start_keeper(2, KEEPER, "");
        let shown = receiver.request("show");
        let is_shown = |count: &u32| shown == format!("p2 has {count} blocks and 1 clients");
        old = [old, 500 + eighths]
            .into_iter()
            .find(is_shown)
            .expect(&shown);
        outcomes.insert(old == 500 + eighths);
        receiver.await_link();
        let names = fs::read_dir(cluster.data("n2")).unwrap();
        let names = Vec::from_iter(names.map(|it| it.unwrap().file_name()));
        assert!(!format!("{names:?}").contains("next-"), "{names:?}");
    }
    assert_eq!(outcomes.len(), 2);
}

/// Asks for the state of `p1` in the name of `n2`, and returns the answer.
fn ask_directly(cluster: &Cluster, mut stream: impl Read + Write, forge: &str) -> String {
    let saved = fs::read_to_string(cluster.data("n2/identity")).unwrap();
    let mut values = serde_json::Deserializer::from_str(&saved).into_iter::<serde_json::Value>();
    let identity = values.next().unwrap().unwrap();
    let ask = serde_json::json!({"identity": identity, "to": forge, "source": "p1", "receiver": "p2", "note": [], "takes_sparse": true});
    let ask = ask.to_string().into_bytes();
    stream
        .write_all(b"GET pasc:copy-1 HTTP/1.1\r\n\r\n")
        .unwrap();
    stream.read_exact(&mut [0; 19]).unwrap();
    let (length, crc) = (ask.len() as u32, crc32fast::hash(&ask));
    let piece = [&length.to_le_bytes(), &ask[..], &crc.to_le_bytes()].concat();
    stream.write_all(&piece).unwrap();
    let mut answer = Vec::new();
    stream.read_to_end(&mut answer).unwrap();
    String::from_utf8_lossy(&answer).into_owned()
}

#[test]
fn a_node_sends_copies_only_to_whom_it_would_link() {
    let cluster = Cluster::new("trust", 2);
    let both = cluster.start_both("");
    let web = &both[0].web.clone();
    assert_has(&ask_directly(&cluster, connect(web), "n1"), "offer");
    assert_has(&ask_directly(&cluster, connect(web), "n3"), "refusal");
    drop(both);

    let settings = cluster.for_keeper(1, KEEPER, "[tls]").file;
    assert_eq!(pasc(&["cert", "init", "--cluster", &settings]).code, 0);
    let [source, mut receiver] = cluster.start_both("[tls]");
    source.request("add 100");
    receiver.copy("-");
    assert_eq!(receiver.request("show"), "p2 has 100 blocks and 1 clients");
    assert_has(&ask_directly(&cluster, connect(web), "n1"), "refusal");
    source
        .running
        .wait_for("a copy for n2: it does not use TLS");
    for (stem, answer) in [("node-n2", "offer"), ("node-n1", "refusal")] {
        let stream = cluster.client(web, Some(&format!("tls/{stem}")));
        assert_has(&ask_directly(&cluster, stream, "n1"), answer);
    }
}
