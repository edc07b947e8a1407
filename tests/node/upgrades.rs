//! A cluster whose program changes: one node after the other, while the others go on.

use crate::common::{Running, file, folder, free_ports, pasc};

const FIRST: &str = "param peers: list<address> = [\"p1\", \"p2\"]
message Add { by: int }
message Tell { total: int }
message Read {}
message Sum { total: int, heard: int }
state { total: int = 0, heard: int = 0 }
on Add(m) {
    total += m.by
    broadcast [peer for peer in peers if peer != self], Tell { total }
    reply Sum { total, heard }
}
on Tell(m) { heard = m.total }
on Read { reply Sum { total, heard } }
";

#[test]
fn nodes_are_upgraded_one_by_one_and_keep_their_state() {
    let folder = folder("node_upgrade");
    file(&folder, "p.pasc", FIRST);
    let port = free_ports(2);
    let cluster = format!(
        "name = \"p\"\nnodes = {{ port = {port} }}\n\
         [[process]]\nname = \"p\"\nprogram = \"p.pasc\"\ncount = 2\n"
    );
    let cluster = file(&folder, "cluster.toml", cluster);
    let start = |name: &str| {
        let node = Running::start(&["node", &cluster, "--name", name]);
        node.wait_for("listening on ");
        node
    };
    let send = |to: &str, message: &str| {
        let ran = pasc(&["send", &cluster, to, message, "--wait", "60s"]);
        assert_eq!(ran.code, 0, "{}", ran.err);
        ran.out
    };
    // What one node tells the other takes a moment.
    let reads = |to: &str, expected: &str| {
        let answers = std::iter::repeat_with(|| send(to, "Read {}")).take(1000);
        assert!(
            answers.into_iter().any(|answer| answer.contains(expected)),
            "{expected}: {}",
            send(to, "Read {}")
        );
    };
    let (first, _second) = (start("p1"), start("p2"));
    send("p1", "Add { by: 10 }");
    reads("p2", "\"total\": 0, \"heard\": 10");
    assert_eq!(first.stop(), Some(0));

    let second_version = FIRST
        .replace(
            "message Tell { total: int }",
            "enum Why { Unknown, Added(int) }\nmessage Tell { why: Why = Why.Unknown, total: int }",
        )
        .replace("state {", "state { adds: int = 100, ")
        .replace("Tell { total }", "Tell { why: Why.Added(adds), total }")
        .replace(
            "heard = m.total",
            "heard = m.total; if m.why == Why.Unknown { adds += 1 }",
        )
        .replace(
            "{ total, heard }\n}\non Tell",
            "{ total, heard: adds }\n}\non Tell",
        );
    file(&folder, "p.pasc", &second_version);
    let first = start("p1");
    reads("p1", "\"total\": 10, \"heard\": 0");
    send("p1", "Add { by: 5 }");
    reads("p2", "\"total\": 0, \"heard\": 15");
    send("p2", "Add { by: 7 }");
    reads("p1", "\"total\": 15, \"heard\": 7");
    // The new variable began with its initial value, and the old version's message with the default of the new field.
    let answer = send("p1", "Add { by: 0 }");
    assert!(answer.contains("\"heard\": 101"), "{answer}");
    assert_eq!(first.stop(), Some(0));

    let third_version = second_version.replace("total: int = 0", "sum: int = 0");
    let third_version = third_version
        .replace("total += m.by", "sum += m.by; let total = sum")
        .replace("on Read {", "on Read { let total = sum;");
    file(&folder, "p.pasc", third_version);
    let ran = pasc(&["node", &cluster, "--name", "p1"]);
    let reason = "`total` is gone; write `drop total` if its value is not needed any more";
    assert!(ran.code != 0 && ran.err.contains(reason), "{}", ran.err);
    // Nothing was lost by the attempt.
    file(&folder, "p.pasc", second_version);
    let _first = start("p1");
    reads("p1", "\"total\": 15, \"heard\": 7");
}
