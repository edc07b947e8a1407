//! What a server does when its operator leaves an option out.

use super::serve::{refusal, serve, serve_command};
use crate::common::{
    Ran, Running, assert_answer, assert_has, command, connect, exchange, file, folder, free_ports,
    page, text, until,
};
use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

const SHOP: &str = r#"use std.date
use std.decimal
param fee: int = 1
message Book { day: Date, price: Decimal }
message Issue {}
message Later {}
message Settle {}
message Open {}
message Ask {}
message Told { value: int }
state { is_open: bool = false, settled: int = 0 }
on Book { reply Told { value: fee } }
on Issue { reply Told { value: random(1_000_000_000_000) } }
on Later { send self, Settle {} }
on Settle { assert is_open, "closed"; settled += 1 }
on Open { is_open = true }
on Ask { reply Told { value: settled } }
"#;
const BOOK: &str = r#"{"day": "2031-02-28", "price": "1.50"}"#;

/// Starts a server without the consent that tests usually give.
fn serve_for_real(folder: &Path, port: u16, args: &str) -> Running {
    let mut command = serve_command(folder, port, args);
    command.env_remove("PASC_THROWAWAY");
    Running::spawn(command)
}

fn serve_shop(folder: &Path, port: u16, args: &str) -> Running {
    file(folder, "shop.pasc", SHOP);
    let server = serve(folder, port, format!("shop.pasc {args}").trim_end());
    until("a ready service", || {
        page(port + 4, "/ready").contains(" 200 ")
    });
    server
}

fn post(port: u16, route: &str, body: &str) -> String {
    let request = format!(
        "POST /{route} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Type: application/json\r\nContent-Length: {}\r\n\r\n{body}",
        body.len()
    );
    exchange(connect(&format!("127.0.0.1:{port}")), &request).unwrap()
}

fn told(port: u16, route: &str, body: &str) -> i64 {
    let response = post(port, route, body);
    let (_, body) = response.split_once("\r\n\r\n").unwrap();
    let json: serde_json::Value = serde_json::from_str(body).unwrap();
    json["body"]["value"].as_i64().expect(&response)
}

#[test]
fn founding_needs_consent_once() {
    let (folder, port) = (folder("founding"), free_ports(7));
    let (code, line) = refusal(serve_for_real(&folder, port, "simplekv"));
    assert!(code == Some(2) && line.contains("--new-state"), "{line}");
    assert!(!folder.join("simplekv-data").exists());

    serve_for_real(&folder, port, "simplekv --new-state").wait_for("` listens on ");
    let (_, line) = refusal(serve_for_real(&folder, port, "simplekv --new-state"));
    assert_has(&line, "has a state already");
    serve_for_real(&folder, port, "simplekv").wait_for("` listens on ");

    fs::remove_dir_all(folder.join("simplekv-data/simplekv")).unwrap();
    let (_, line) = refusal(serve_for_real(&folder, port, "simplekv"));
    assert_has(&line, "has no state");
    let marker = file(&folder.join("simplekv-data"), "new-state", "");
    serve_for_real(&folder, port, "simplekv").wait_for("` listens on ");
    assert!(!Path::new(&marker).exists());
}

#[test]
fn an_empty_member_joins_a_cluster_but_founds_none() {
    let (folder, port) = (folder("joining"), free_ports(7));
    let members =
        Vec::from_iter((4..7).map(|index| format!("127.0.0.1:{}", port + index))).join(",");
    let start = |id: u16, more: &str| {
        let args = format!("zookeeper --id {id} --members {members} --data {id}{more}");
        serve_for_real(&folder, port + id - 1, &args)
    };
    let await_ready = |id: u16| {
        until("a ready member", || {
            page(port + 3 + id, "/ready").contains(" 200 ")
        })
    };
    for server in [1, 2, 3].map(|id| start(id, "")) {
        server.wait_for("waits for a member of its cluster");
    }

    let [_first, _second, third] = [1, 2, 3].map(|id| start(id, " --new-state"));
    (1..=3).for_each(await_ready);
    drop(third);
    fs::remove_dir_all(folder.join("3")).unwrap();
    let _third = start(3, "");
    await_ready(3);
}

#[test]
fn an_empty_member_does_not_serve_without_the_password_of_the_others() {
    let (folder, port) = (folder("joining_open"), free_ports(7));
    file(&folder, "password", "hunter2\n");
    let start = |id: u16, more: &str| {
        let members = format!("127.0.0.1:{},127.0.0.1:{}", port + 4, port + 5);
        let args = format!("simplekv --id {id} --members {members} --data {id}{more}");
        serve_for_real(&folder, port + id - 1, &args)
    };
    let [_first, second] = [1, 2].map(|id| start(id, " --new-state --password-file password"));
    until("a ready store", || {
        page(port + 4, "/ready").contains(" 200 ")
    });
    drop(second);
    fs::remove_dir_all(folder.join("2")).unwrap();
    assert_has(&refusal(start(2, "")).1, "would serve everybody");
}

#[test]
fn a_lost_key_is_not_replaced_unasked() {
    let (folder, port) = (folder("lost_key"), free_ports(7));
    let (data, args) = (folder.join("zookeeper-data"), "zookeeper --nodes 2");
    let markers = ["n1.locked", "n2.locked"].map(|name| data.join(name));
    let run = || {
        let server = serve(&folder, port, args);
        until("the key is enforced", || {
            markers.iter().all(|it| it.exists())
        });
        assert_eq!(server.stop(), Some(0));
    };
    run();
    fs::remove_file(data.join("cluster.key")).unwrap();
    let mut server = serve(&folder, port, args);
    server.wait_for("the cluster's key is gone");
    server.child.wait().unwrap();
    for marker in &markers {
        fs::remove_file(marker).unwrap();
    }
    run();
}

#[test]
fn data_that_has_needed_a_password_is_not_opened_by_a_restore_or_a_move() {
    let (folder, port) = (folder("moved"), free_ports(7));
    file(&folder, "password", "hunter2\n");
    let server = serve(&folder, port, "simplekv --password-file password");
    let mut client = connect(&server.wait_for("` listens on "));
    assert_answer(
        &mut client,
        &[b"AUTH hunter2\r\nSET k v\r\n"],
        b"+OK\r\n+OK\r\n",
    );
    assert_eq!(server.stop(), Some(0));

    let restore = "simplekv --data new --restore simplekv-data/simplekv";
    assert_has(&refusal(serve(&folder, port, restore)).1, "a password");
    fs::create_dir(folder.join("moved")).unwrap();
    fs::rename(
        folder.join("simplekv-data/simplekv"),
        folder.join("moved/simplekv"),
    )
    .unwrap();
    assert_has(
        &refusal(serve(&folder, port, "simplekv --data moved")).1,
        "--forget credential",
    );
    let server = serve(&folder, port, "simplekv --data moved --forget credential");
    let mut client = connect(&server.wait_for("` listens on "));
    assert_answer(&mut client, &[b"GET k\r\n"], b"$1\r\nv");
}

#[test]
fn a_failed_start_handler_founds_nothing() {
    let (folder, port) = (folder("failed_start"), free_ports(7));
    file(
        &folder,
        "shop.pasc",
        format!("{SHOP}on start {{ assert fee > 1, \"too cheap\" }}"),
    );
    let (_, line) = refusal(serve_for_real(&folder, port, "shop.pasc --new-state"));
    assert_has(&line, "`on start`");
    let server = serve_for_real(&folder, port, "shop.pasc --new-state --param fee=2");
    server.wait_for("answers calls");
}

#[test]
fn a_password_stays_until_it_is_forgotten() {
    let (folder, port) = (folder("password"), free_ports(7));
    file(&folder, "password", "hunter2\n");
    for (args, answer) in [
        ("simplekv --password-file password", b"-NOA"),
        ("simplekv", b"-NOA"),
        ("simplekv --forget password-file", b"$-1\r"),
        ("simplekv", b"$-1\r"),
    ] {
        let server = serve(&folder, port, args);
        let mut client = connect(&server.wait_for("` listens on "));
        assert_answer(&mut client, &[b"GET k\r\n"], answer);
        assert_eq!(server.stop(), Some(0));
    }
}

#[test]
fn a_parameter_stays_until_it_is_forgotten() {
    let (folder, port) = (folder("parameter"), free_ports(7));
    drop(serve_shop(&folder, port, "--param fee=7"));
    for wrong in [
        "--token-file missing",
        "--tls missing",
        "--param fee=x",
        "--forget params",
    ] {
        refusal(serve(&folder, port, &format!("shop.pasc {wrong}")));
    }
    let server = serve_shop(&folder, port, "");
    assert_has(&server.wait_for("keeping these options"), "param.fee");
    assert_eq!(told(port, "Book", BOOK), 7);
    drop(server);
    let _server = serve_shop(&folder, port, "--forget param.fee");
    until("the default", || told(port, "Book", BOOK) == 1);
}

#[test]
fn the_node_port_needs_the_key_if_clients_need_a_password() {
    let (folder, port) = (folder("key"), free_ports(7));
    file(&folder, "password", "hunter2\n");
    let _server = serve(&folder, port, "simplekv --password-file password");
    until("a ready store", || {
        page(port + 4, "/ready").contains(" 200 ")
    });
    let key = folder.join("simplekv-data/cluster.key");
    assert_eq!(
        fs::metadata(&key).unwrap().permissions().mode() & 0o777,
        0o600
    );
    assert_has(&page(port + 4, "/metrics"), " 200 ");

    let own = format!(
        "extends = 'simplekv-data/cluster.toml'\nnodes.directory = '{}'\n",
        text(&folder.join("own"))
    );
    let cluster = file(&folder, "own.toml", own);
    let run = |args: &[&str]| {
        let mut tool = command(args);
        tool.env("XDG_STATE_HOME", folder.join("home"));
        Ran::of(tool.output().unwrap())
    };
    let saved = text(&folder.join("saved"));
    let (backup, leave) = (
        ["backup", &cluster, &saved],
        ["send", &cluster, "s1", "Leave {}"],
    );
    fs::create_dir(folder.join("own")).unwrap();
    for wrong in [None, Some("0".repeat(64))] {
        wrong.map(|it| file(&folder.join("own"), "cluster.key", it));
        for ran in [run(&backup), run(&leave)] {
            assert!(ran.code != 0 && ran.err.contains("key"), "{ran:?}");
        }
        assert!(!Path::new(&saved).exists());
    }
    fs::copy(key, folder.join("own/cluster.key")).unwrap();
    assert_eq!(run(&backup).code, 0);
}

#[test]
fn other_machines_need_a_credential() {
    let (folder, port) = (folder("credential"), free_ports(7));
    let tls = text(&folder.join("tls"));
    crate::common::pasc(&[
        "cert",
        "init",
        "--dir",
        &tls,
        "simplekv=127.0.0.1",
        "n1=127.0.0.1",
    ]);
    file(&folder, "shop.pasc", SHOP);
    for server in ["simplekv", "shop.pasc"] {
        let args = format!("{server} --bind 0.0.0.0 --tls tls --client-tls");
        let (_, line) = refusal(serve(&folder, port, &args));
        assert_has(&line, "anyone who reaches");
    }
}

#[test]
fn a_message_to_self_is_no_route_and_is_kept_while_it_fails() {
    let (folder, port) = (folder("own_messages"), free_ports(7));
    let server = serve_shop(&folder, port, "");
    assert_has(&post(port, "Settle", "{}"), " 404 ");
    assert_has(&post(port, "Later", "{}"), " 204 ");
    server.wait_for("will be tried again");
    drop(server);

    let _server = serve_shop(&folder, port, "--expose Open,Ask,Settle");
    assert_has(&post(port, "Open", "{}"), " 204 ");
    until("the kept message", || told(port, "Ask", "{}") == 1);
    assert_has(&post(port, "Settle", "{}"), " 204 ");
}

#[test]
fn an_impossible_date_or_decimal_is_refused_as_a_record_too() {
    let (folder, port) = (folder("impossible"), free_ports(7));
    let _server = serve_shop(&folder, port, "");
    for (value, record, status) in [
        (
            r#""2031-02-28""#,
            r#"{"year": 2031, "month": 2, "day": 28}"#,
            " 200 ",
        ),
        (
            r#""2031-02-28""#,
            r#"{"year": 2031, "month": 2, "day": 30}"#,
            " 400 ",
        ),
        (r#""1.50""#, r#"{"whole": 1, "fraction": 5}"#, " 200 "),
        (
            r#""1.50""#,
            r#"{"whole": 1, "fraction": 5000000000000000000}"#,
            " 400 ",
        ),
    ] {
        assert_has(&post(port, "Book", &BOOK.replace(value, record)), status);
    }
}

#[test]
fn a_refusal_before_the_body_says_that_it_closes_the_connection() {
    let (folder, port) = (folder("closing"), free_ports(7));
    let _server = serve_shop(&folder, port, "");
    let mut client = connect(&format!("127.0.0.1:{port}"));
    let head = "POST /Missing HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: 2\r\n\r\n";
    client.write_all(head.as_bytes()).unwrap();
    let lines = BufReader::new(client).lines().map(Result::unwrap);
    let headers = Vec::from_iter(lines.take_while(|line| !line.is_empty()));
    assert!(
        headers
            .iter()
            .any(|it| it.eq_ignore_ascii_case("connection: close")),
        "{headers:?}"
    );
}

#[test]
fn a_restored_service_draws_new_numbers() {
    let (folder, port) = (folder("reseed"), free_ports(7));
    let server = serve_shop(&folder, port, "");
    let (cluster, saved) = (
        text(&folder.join("shop-data/cluster.toml")),
        text(&folder.join("saved")),
    );
    assert_eq!(crate::common::pasc(&["backup", &cluster, &saved]).code, 0);
    let before = told(port, "Issue", "{}");
    assert_eq!(server.stop(), Some(0));

    let restored = serve_command(&folder, port, "shop.pasc --restore saved --replace").output();
    assert_eq!(Ran::of(restored.unwrap()).code, 0);
    let _server = serve_shop(&folder, port, "");
    assert_ne!(told(port, "Issue", "{}"), before);
}
