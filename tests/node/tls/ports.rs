//! Ports for clients, with and without TLS.

use super::succeeded;
use crate::common::{Cluster, Running, assert_answer, assert_has, connect, exchange};
use std::io::{Read, Write};

/// Starts `n1` with a plain port and a TLS port with these further keys, and returns their addresses.
pub(super) fn start(cluster: &Cluster, keys: &str) -> (Running, String, String) {
    let port = "[[port]]\nlisten = '127.0.0.1:0'\nprocess = 'p'\n";
    let node = cluster
        .with("ports.toml", &format!("{port}{port}tls = true\n{keys}"))
        .start(1);
    let plain = node.wait_for("` listens on ");
    let encrypted = node.wait_for("` listens with TLS on ");
    (node, plain, encrypted)
}

#[test]
fn a_process_serves_a_plain_port_and_a_tls_port() {
    let cluster = Cluster::of_relays("ports", 1);
    let (node, plain, encrypted) = start(&cluster, "");
    assert_eq!(exchange(connect(&plain), "hi.").unwrap(), "false\nhi.");
    assert_eq!(
        exchange(cluster.client(&encrypted, None), "hi.").unwrap(),
        "true\nhi."
    );
    let _ = exchange(connect(&encrypted), "PING PING\r\n");
    node.wait_for("it does not speak TLS");
}

#[test]
fn a_client_that_reads_late_gets_every_byte() {
    let cluster = Cluster::of_relays("bulk", 1);
    let (_node, _, encrypted) = start(&cluster, "");
    let mut client = cluster.client(&encrypted, None);
    client.read_exact(&mut [0; 5]).unwrap();
    let mut request: Vec<u8> = (0..24_000_000_u32)
        .map(|at| b'a' + (at % 23) as u8)
        .collect();
    request.push(b'.');
    // It reads only when the node takes no more, so the buffers of both directions fill up again and again.
    let (mut sent, mut answer) = (0, Vec::new());
    client.sock.set_nonblocking(true).unwrap();
    while sent < request.len() || client.conn.wants_write() {
        sent += client.conn.writer().write(&request[sent..]).unwrap();
        if client.conn.write_tls(&mut client.sock).is_err() {
            std::thread::sleep(std::time::Duration::from_millis(5));
            while client
                .conn
                .read_tls(&mut client.sock)
                .is_ok_and(|count| count > 0)
            {
                client.conn.process_new_packets().unwrap();
                let _ = client.conn.reader().read_to_end(&mut answer);
            }
        }
    }
    client.sock.set_nonblocking(false).unwrap();
    client.read_to_end(&mut answer).unwrap();
    assert!(answer == request, "{} bytes", answer.len());
}

#[test]
fn client_certificates_are_optional_or_required() {
    let cluster = Cluster::of_relays("client_certificates", 1);
    cluster.create_other_authority();
    succeeded(cluster.cert(&["client", "app"]));
    cluster.forge("expired", "app", None, 2001);
    for (setting, needs_none) in [("optional", true), ("required", false)] {
        let (_node, _, address) = start(&cluster, &format!("client_certificates = '{setting}'"));
        let is_served = |stem| exchange(cluster.client(&address, stem), ".").is_ok();
        assert_eq!(is_served(None), needs_none);
        assert!(is_served(Some("tls/client-app")));
        assert!(!is_served(Some("other/admin")) && !is_served(Some("expired")));
    }
}

#[test]
#[ignore = "second tier: needs OpenSSL"]
fn openssl_clients_with_version_1_certificates_are_checked() {
    let cluster = Cluster::of_relays("version1", 1);
    cluster.create_other_authority();
    let openssl = |args: &str| cluster.openssl(args).unwrap();
    openssl("req -newkey rsa:2048 -nodes -subj /CN=app -keyout app.key -out app.csr");
    // It has the name of the trusted authority, but another key.
    openssl("x509 -in tls/ca.pem -signkey other/ca.key -out other/ca.pem");
    for (name, authority) in [("app", "tls"), ("forged", "other")] {
        openssl(&format!(
            "x509 -req -in app.csr -CA {authority}/ca.pem -CAkey {authority}/ca.key -set_serial 1 -out {name}.pem"
        ));
    }
    let (node, _, address) = start(&cluster, "client_certificates = 'required'");
    for version in ["-tls1_2", "-tls1_3"] {
        let ask = |name: &str| {
            cluster.openssl(&format!(
                "s_client -quiet {version} -connect {address} -CAfile tls/ca.pem -x509_strict -verify_return_error -cert {name}.pem -key app.key"
            ))
        };
        assert_eq!(ask("app").unwrap(), "true\n.");
        assert_eq!(ask("forged"), None);
    }
    node.wait_for("its certificate is not from a trusted authority");
}

#[test]
fn stalled_handshakes_are_closed_and_keep_nobody_waiting() {
    let cluster = Cluster::of_relays("stalled", 1);
    let (node, plain, encrypted) = start(&cluster, "");
    let mut idle = connect(&plain);
    let mut stalled = Vec::new();
    for address in [&encrypted, &cluster.address(1)] {
        for start in [&b""[..], b"\x16\x03\x01\x02\x00\x01"].repeat(20) {
            let mut stream = connect(address);
            stream.write_all(start).unwrap();
            stalled.push(stream);
        }
    }
    assert_eq!(
        exchange(cluster.client(&encrypted, None), ".").unwrap(),
        "true\n."
    );
    for mut stream in stalled {
        assert_eq!(stream.read(&mut [0]).unwrap(), 0);
    }
    node.wait_for("its TLS handshake took more than 10s");
    assert_answer(&mut idle, &[b"."], b"false\n.");
}

#[test]
fn tls_settings_that_would_have_no_effect_are_refused() {
    let cluster = Cluster::of_relays("settings", 1);
    for (keys, why) in [
        ("client_certificates = 'required'", "need `tls = true`"),
        ("certificate = 'a', key = 'b'", "need `tls = true`"),
        ("tls = true", "needs `certificate` and `key`"),
        ("tls = true, key = 'b'", "go together"),
        (
            "tls = true, certificate = 'a', key = 'b', authority = 'c'",
            "has no effect",
        ),
        (
            "tls = true, certificate = 'a', key = 'b', client_certificates = 'optional'",
            "needs `authority`",
        ),
    ] {
        let text = format!(
            "extends = 'plain.toml'\nport = [{{ listen = '127.0.0.1:0', process = 'p', {keys} }}]"
        );
        crate::common::file(&cluster.folder, "wrong.toml", text);
        assert_has(&cluster.using("wrong.toml").refusal(), why);
    }
}

#[test]
fn only_required_tls_replaces_the_flag_insecure() {
    let cluster = Cluster::of_relays("insecure", 1);
    // The port is taken, so a node that is allowed to listen fails a step later.
    let _taken = std::net::TcpListener::bind(cluster.address(1)).unwrap();
    let open = "nodes.bind = '0.0.0.0'\n";
    assert_has(
        &cluster.with("open.toml", open).refusal(),
        "cannot listen on",
    );
    let optional = cluster.with("optional.toml", &format!("{open}tls.required = false"));
    assert_has(&optional.refusal(), "--insecure");
}
