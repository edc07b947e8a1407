//! Nodes of a cluster: what they answer together, and what they tell of themselves.

use crate::common::{Running, assert_answer, connect, file, folder, free_ports, pasc, text, until};
use std::io::{Read, Write};

#[test]
#[ignore = "second tier: slow"]
fn a_cluster_answers_a_command_and_stops() {
    let data = format!("nodes.directory={}", text(&folder("node_paxos")));
    let port = format!("nodes.port={}", free_ports(3));
    let settings = ["--set", &data, "--set", &port];
    let cluster = "servers/paxos/three.toml";
    let up = Running::start(&[&["up", cluster][..], &settings].concat());
    up.wait_for("3 nodes started");
    let send = |message: &str| {
        let args = ["send", cluster, "g1", message, "--wait", "60s"];
        let ran = pasc(&[&args[..], &settings].concat());
        assert_eq!(ran.code, 0, "{}", ran.err);
        ran.out
    };
    for _ in 0..3 {
        up.wait_for("Z listening on ");
    }
    send("Call { number: 1, command: [\"put\", \"k\", \"42\"] }");
    let answer =
        send("{\"type\": \"Call\", \"body\": {\"number\": 2, \"command\": [\"get\", \"k\"]}}");
    assert!(answer.contains("\"value\": \"42\""), "{answer}");
    let bench = [
        "bench",
        cluster,
        "--for",
        "5s",
        "--warmup",
        "0ms",
        "--json",
        "--set",
        "clients.count=1",
    ];
    let ran = pasc(&[&bench[..], &settings].concat());
    assert!(
        ran.code == 0 && ran.out.contains("\"wrong\":null"),
        "{}{}",
        ran.out,
        ran.err
    );
    assert_eq!(up.stop(), Some(0));
}

#[test]
#[ignore = "second tier: slow"]
fn a_server_with_a_deliberate_mistake_logs_an_error_and_shows_it_in_its_status() {
    let data = format!("nodes.directory={}", text(&folder("node_mistake")));
    let port = format!("nodes.port={}", free_ports(3));
    let mistakes = [
        "process.replica.params.skips_phase_1=true",
        "process.store.params.skips=true",
    ];
    let mut args = vec!["servers/paxos/three.toml"];
    args.extend(
        [&data, &port, mistakes[0], mistakes[1]]
            .into_iter()
            .flat_map(|it| ["--set", it]),
    );
    // The second start finds saved state.
    for _ in 0..2 {
        let node = Running::start(&[&["node", "--name", "n1"][..], &args].concat());
        for name in ["`skips_phase_1`", "`skips`"] {
            let error = node.wait_for("error: ");
            assert!(
                error.contains("deliberate mistake") && error.contains(name),
                "{error}"
            );
        }
        until("both warnings", || {
            let status = pasc(&[&["status"][..], &args].concat()).out;
            let warnings = Vec::from_iter(status.lines().filter(|it| it.starts_with("n1 warns: ")));
            ["`skips_phase_1`", "`skips`"]
                .iter()
                .all(|name| warnings.iter().any(|it| it.contains(name)))
        });
        assert_eq!(node.stop(), Some(0));
    }
}

#[test]
fn what_a_node_cannot_do_is_said() {
    let folder = folder("node_refuses");
    let process = "name = \"x\"\n[[process]]\nname = \"p\"\nprogram = \"p.pasc\"\ncount = 2\n";
    file(
        &folder,
        "p.pasc",
        "message Ping {}\non Ping { reply Ping {} }\n",
    );
    let cluster = file(&folder, "cluster.toml", process);
    let port = file(
        &folder,
        "port.toml",
        format!("{process}[[port]]\nlisten = \"127.0.0.1:0\"\nprocess = \"p\"\n"),
    );
    let outside = "nodes.listen.p1=0.0.0.0:0";
    for (args, code, expected) in [
        (
            vec!["node", &cluster],
            2,
            "choose a node with `--name`: p1, p2",
        ),
        (
            vec!["node", &cluster, "--name", "p3"],
            2,
            "there is no node `p3`",
        ),
        (
            vec!["node", &cluster, "--name", "p1", "--set", outside],
            2,
            "allow it with `--insecure`",
        ),
        (
            vec!["node", &port, "--name", "p1"],
            2,
            "needs `message Received { data: bytes }`",
        ),
        (
            vec!["send", &cluster, "p3", "Ping {}"],
            2,
            "there is no process `p3`",
        ),
        (
            vec!["send", &cluster, "p1", "Pong {}"],
            1,
            "there is no message `Pong`",
        ),
        (
            vec!["send", &cluster, "p1", "Ping {}", "--set", "nodes.port=1"],
            5,
            "p1 at 127.0.0.1:1",
        ),
    ] {
        let ran = pasc(&args);
        assert!(
            ran.code == code && ran.err.contains(expected),
            "{args:?}: {}: {}",
            ran.code,
            ran.err
        );
    }
}

/// What the node tells over HTTP.
fn get(port: &str, path: &str) -> String {
    let mut stream = connect(port);
    write!(stream, "GET {path} HTTP/1.1\r\n\r\n").unwrap();
    let mut response = String::new();
    stream.read_to_string(&mut response).unwrap();
    response
}

#[test]
fn a_node_tells_how_it_is_and_what_its_program_adds() {
    let folder = folder("node_status");
    let program = "message Received { data: bytes }\nmessage Write { data: bytes }\n\
                   message Observe {}\nmessage Seen { bytes: int, by: map<text, int> }\n\
                   state { seen: int = 0 }\n\
                   on Received(m) { seen += m.data.len(); reply Write { data: m.data } }\n\
                   on Observe { reply Seen { bytes: seen, by: {\"ann\": 3} } }\n";
    file(&folder, "echo.pasc", program);
    let port = free_ports(1).to_string();
    let cluster = format!(
        "name = \"echo\"\nnodes = {{ port = {port} }}\n[[process]]\nname = \"echo\"\nprogram = \"echo.pasc\"\n\
         [[port]]\nlisten = \"127.0.0.1:0\"\nprocess = \"echo\"\n"
    );
    let cluster = file(&folder, "cluster.toml", cluster);
    let node = Running::start(&["node", &cluster, "--log", "json"]);
    let address = node.wait_for("`echo` listens on ");
    let address = address.trim_end_matches("\"}");
    assert_answer(&mut connect(address), &[b"hello"], b"hello");
    let own = format!("127.0.0.1:{port}");
    assert!(get(&own, "/health").ends_with("\r\n\r\nok\n"));
    assert!(get(&own, "/else").starts_with("HTTP/1.1 404"));
    let metrics = get(&own, "/metrics");
    for line in [
        "pasc_inputs_total{process=\"echo\",outcome=\"handled\"} ",
        "pasc_program_bytes{process=\"echo\"} 5\n",
        "pasc_program_by{process=\"echo\",key=\"ann\"} 3\n",
    ] {
        assert!(metrics.contains(line), "{line}: {metrics}");
    }
    let status = pasc(&["status", &cluster]);
    assert!(
        status.code == 0 && status.out.contains("bytes 5, by {\"ann\":3}"),
        "{}",
        status.out
    );
    let watched = pasc(&["watch", &cluster, "--every", "10ms", "--count", "2"]);
    assert!(watched.out.contains("per second"), "{}", watched.out);
    assert_eq!(node.stop(), Some(0));
    let status = pasc(&["status", &cluster]);
    assert!(
        status.code == 1 && status.out.contains("echo does not answer"),
        "{}",
        status.out
    );
}

#[test]
fn only_a_node_without_optimisation_warns_of_it() {
    let folder = folder("unoptimised");
    let (node, _) = super::redis(&folder);
    node.stop();
    // Unlike the command in `PASC`, this one has the test's own profile.
    let mut command = std::process::Command::new(env!("CARGO_BIN_EXE_pasc"));
    command.arg("node").arg(folder.join("cluster.toml"));
    let node = Running::spawn(command);
    let first = node.wait_for("");
    let warns = first.starts_with("warning: ") && first.contains("built without optimisation");
    assert_eq!(warns, cfg!(debug_assertions), "{first}");
}
