//! `pasc serve`, and clusters that use the built-in programs, in directories that hold no sources.

use crate::common::{
    Running, assert_answer, await_caught_up, command, connect, file, folder, free_ports, pasc,
    text, until,
};
use std::fs;
use std::path::Path;

/// Starts a server in a folder, with its client ports from `port` on and its node ports after them.
pub(super) fn serve(folder: &Path, port: u16, args: &str) -> Running {
    Running::spawn(serve_command(folder, port, args))
}

pub(super) fn serve_command(folder: &Path, port: u16, args: &str) -> std::process::Command {
    let args = format!("serve {args} --port {port} --node-port {}", port + 4);
    let mut command = command(&args.split(' ').collect::<Vec<_>>());
    command.current_dir(folder);
    command
}

pub(super) fn refusal(mut server: Running) -> (Option<i32>, String) {
    let line = server.wait_for("error: ");
    (server.child.wait().unwrap().code(), line)
}

/// Checks that `pasc status` reaches all nodes through the cluster file that `serve` has written. `port` is as for `serve`.
fn assert_status_finds(cluster: &Path, port: u16, nodes: u16) {
    await_caught_up(port + 4..port + 4 + nodes);
    // A busy machine can cause an election at any time.
    until("all nodes in the status", || {
        let status = pasc(&["status", &text(cluster), "--json"]);
        let json: serde_json::Value = serde_json::from_str(&status.out).unwrap();
        let all = json.as_array().unwrap().iter();
        let ready = all.filter(|node| node["ready"] == true).count();
        let are_ready = ready == usize::from(nodes);
        assert!(!are_ready || status.err.is_empty(), "{}", status.err);
        are_ready
    });
}

#[test]
fn a_server_keeps_its_data_and_refuses_options_that_would_hide_it() {
    let (folder, port) = (folder("serve_single"), free_ports(7));
    let data = folder.join("simplekv-data");
    let server = serve(&folder, port, "simplekv");
    let mut client = connect(&server.wait_for("` listens on "));
    assert_answer(&mut client, &[b"SET k v\r\n"], b"+OK\r\n");
    let (code, line) = refusal(serve(&folder, port, "simplekv"));
    assert!(code == Some(5) && line.contains("another server"), "{line}");
    drop(server);

    let before = fs::read(data.join("cluster.toml")).unwrap();
    let others = [
        "simplekv --nodes 3",
        "simplekv --id 1 --members a,b",
        "zookeeper --data simplekv-data",
    ];
    for args in others {
        let (code, line) = refusal(serve(&folder, port, args));
        assert_eq!(code, Some(2));
        assert!(line.contains("holds a single node of simplekv"), "{line}");
    }
    assert_eq!(fs::read(data.join("cluster.toml")).unwrap(), before);
    fs::remove_file(data.join("cluster.toml")).unwrap();
    for args in others {
        let (_, line) = refusal(serve(&folder, port, args));
        assert!(line.contains("another node, `simplekv`"), "{line}");
    }

    let server = serve(&folder, port + 1, "simplekv");
    let mut client = connect(&server.wait_for("` listens on "));
    assert_answer(&mut client, &[b"GET k\r\n"], b"$1\r\nv\r\n");
    assert_eq!(server.stop(), Some(0));
}

#[test]
fn local_nodes_listen_on_consecutive_ports() {
    let (folder, port) = (folder("serve_local"), free_ports(7));
    let server = serve(&folder, port, "zookeeper --nodes 3");
    server.wait_for("3 nodes started");
    assert_status_finds(&folder.join("zookeeper-data/cluster.toml"), port, 3);
    for port in port..port + 3 {
        assert_answer(
            &mut connect(&format!("127.0.0.1:{port}")),
            &[b"ruok"],
            b"imok",
        );
    }
    assert_eq!(server.stop(), Some(0));
    fs::remove_file(folder.join("zookeeper-data/cluster.toml")).unwrap();
    let (_, line) = refusal(serve(&folder, 1, "zookeeper --nodes 4"));
    assert!(line.contains("only the nodes"), "{line}");
}

#[test]
fn members_find_each_other() {
    let (folder, port) = (folder("serve_members"), free_ports(7));
    let members = (4..7).map(|index| format!("localhost:{}", port + index));
    let members = members.collect::<Vec<_>>().join(",");
    let _servers = [1, 2, 3].map(|id| {
        let args = format!("zookeeper --id {id} --members {members} --data {id}");
        let server = serve(&folder, port + id - 1, &args);
        server.wait_for("` listens on ");
        server
    });
    assert_status_finds(&folder.join("2/cluster.toml"), port, 3);
}

#[test]
fn certificates_and_passwords_come_from_files() {
    let (folder, port) = (folder("serve_secrets"), free_ports(7));
    let tls = text(&folder.join("tls"));
    pasc(&["cert", "init", "--dir", &tls, "simplekv=127.0.0.1"]);
    file(&folder, "password", "hunter2\n");
    let server = serve(&folder, port, "simplekv --tls tls --password-file password");
    let mut client = connect(&server.wait_for("` listens on "));
    assert_answer(&mut client, &[b"AUTH hunter2\r\n"], b"+OK\r\n");
    let cluster = folder.join("simplekv-data/cluster.toml");
    assert_status_finds(&cluster, port, 1);
    assert!(!fs::read_to_string(cluster).unwrap().contains("hunter2"));
    let mut plain = connect(&format!("127.0.0.1:{}", port + 4));
    assert_answer(
        &mut plain,
        &[b"GET /status HTTP/1.1\r\n\r\n"],
        b"HTTP/1.1 403",
    );
}

#[test]
fn wrong_options_change_nothing() {
    let folder = folder("serve_wrong");
    file(&folder, "cluster.toml", "name = 'mine'\n");
    for (args, says) in [
        ("--data .", "did not write"),
        ("--bind 0.0.0.0", "--insecure"),
        ("--id 3 --members a,b", "from 1 to 2"),
        ("--id 1 --members a,a", "twice"),
        ("--id 1 --members a:b", "no address with a port"),
        ("--nodes 5", "two ports of its own"),
        ("--password-file a", "only for simplekv"),
        ("--token-file a", "only for a `.pasc` program"),
    ] {
        let (code, line) = refusal(serve(&folder, 1, &format!("zookeeper {args}")));
        assert!(code == Some(2) && line.contains(says), "{args}: {line}");
    }
    assert_eq!(fs::read_dir(&folder).unwrap().count(), 1);
    let kept = fs::read_to_string(folder.join("cluster.toml")).unwrap();
    assert_eq!(kept, "name = 'mine'\n");
}

#[test]
fn wrong_options_of_a_program_create_no_directory() {
    let folder = folder("serve_wrong_program");
    file(
        &folder,
        "a.pasc",
        "param most: int = 1\nmessage Ping {}\non Ping {}\n",
    );
    for (args, says) in [
        ("zookeper", "did you mean `zookeeper`"),
        ("a.pasc --bind 0.0.0.0", "--insecure"),
        ("a.pasc --bind 0.0.0.0 --tls tls", "--client-tls"),
        ("a.pasc --expose Pnig", "did you mean `Ping`"),
        ("a.pasc --param most=x", "expected int"),
        ("a.pasc --limit output=1", "outputs"),
        ("a.pasc --reconfig", "only for zookeeper"),
    ] {
        let (code, line) = refusal(serve(&folder, 1, args));
        assert!(code == Some(2) && line.contains(says), "{args}: {line}");
    }
    assert_eq!(fs::read_dir(&folder).unwrap().count(), 1);
}

#[test]
fn files_of_one_folder_keep_their_state_apart_but_find_what_they_saved_together() {
    let folder = folder("serve_per_file");
    let program = text(&crate::common::root().join("examples/resp/resp.pasc"));
    let write = |name: &str, process: &str, more: &str| {
        let cluster = format!(
            "name = 'c'\n{more}\nnodes = {{ port = 0 }}\n\
             process = [{{ name = '{process}', node = 'n', program = '{program}' }}]\n\
             port = [{{ listen = '127.0.0.1:0', process = '{process}' }}]\n"
        );
        file(&folder, name, cluster)
    };
    let increment = |cluster: &str, expected: &[u8]| {
        let node = Running::start(&["node", cluster]);
        let mut client = connect(&node.wait_for("` listens on "));
        assert_answer(&mut client, &[b"*2\r\n$4\r\nINCR\r\n$1\r\nk\r\n"], expected);
    };
    increment(&write("a.toml", "a", ""), b":1\r\n");
    let apart = "directory_per_file = true";
    increment(&write("b.toml", "b", apart), b":1\r\n");
    increment(&write("a.toml", "a", apart), b":2\r\n");
    increment(&write("b.toml", "b", apart), b":2\r\n");
    assert!(folder.join(".pasc/c-b/n").is_dir());
    fs::create_dir(folder.join("mine")).unwrap();
    increment(
        &file(&folder, "mine/x.toml", "extends = '../a.toml'"),
        b":1\r\n",
    );
    assert!(folder.join("mine/.pasc/c/n").is_dir());
}
