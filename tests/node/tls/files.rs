//! PEM files and secrets as people have them, and what happens when they change.

use super::ports::start;
use super::succeeded;
use crate::common::{Cluster, as_powershell_saves, assert_has, exchange, file, pasc};
use std::fs;
use std::os::unix::fs::symlink;

#[test]
#[ignore = "second tier: needs OpenSSL"]
fn keys_and_chains_are_read_in_all_usual_forms() {
    let cluster = Cluster::of_relays("forms", 1);
    let openssl = |args: &str| cluster.openssl(args).unwrap();
    let request = "req -x509 -nodes -subj /CN=";
    let curve = "-newkey ec -pkeyopt ec_paramgen_curve:P-256";
    openssl(&format!(
        "{request}root {curve} -keyout root.key -out tls/ca.pem"
    ));
    openssl(&format!(
        "{request}middle {curve} -keyout middle.key -out middle.pem -CA tls/ca.pem -CAkey root.key"
    ));
    type Form = fn(&str) -> Vec<u8>;
    let forms: [(&str, Form); 4] = [
        ("genrsa -traditional 2048", |text| {
            text.replace('\n', "\r\n").into()
        }),
        ("ecparam -genkey -name secp384r1", as_powershell_saves),
        ("genpkey -algorithm ed25519", |text| {
            text.replace('\n', " \n    ").into()
        }),
        ("ecparam -genkey -name prime256v1", |text| {
            format!("\u{feff}{}", text.replace("-\n-", "--")).into()
        }),
    ];
    for (index, (generate, form)) in forms.into_iter().enumerate() {
        let key = openssl(generate);
        file(&cluster.folder, "own.key", &key);
        let own = openssl(&format!(
            "{request}own -key own.key -CA middle.pem -CAkey middle.key -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE -text"
        ));
        let mut parts = [own, cluster.read("middle.pem"), key];
        parts.rotate_left(index % 3);
        file(&cluster.folder, "all.pem", form(&parts.concat()));
        let both = "certificate = 'all.pem'\nkey = 'all.pem'";
        let (node, _, address) = start(&cluster, &format!("{both}\n[tls]\n{both}"));
        assert_eq!(
            exchange(cluster.client(&address, None), ".").unwrap(),
            "true\n."
        );
        drop(node);
    }
}

#[test]
#[ignore = "second tier: needs OpenSSL"]
fn a_node_does_not_start_with_unusable_files() {
    let cluster = Cluster::of_relays("unusable", 2);
    let (key, certificate) = (
        cluster.read("tls/node-n1.key"),
        cluster.read("tls/node-n1.pem"),
    );
    let encrypted = cluster
        .openssl("pkey -in tls/node-n1.key -aes128 -passout pass:x")
        .unwrap();
    for (name, content, why) in [
        (
            "own.key",
            cluster.read("tls/node-n2.key").as_bytes(),
            "own.key is not the key of",
        ),
        (
            "own.key",
            encrypted.as_bytes(),
            "has a key with a passphrase",
        ),
        (
            "own.key",
            certificate.as_bytes(),
            "own.key has no private key",
        ),
        ("own.key", &key.as_bytes()[..100], "own.key is incomplete"),
        ("own.pem", b"", "own.pem has no certificate"),
        (
            "own.pem",
            b"\x30\x82\x01\xff\x30\x82",
            "own.pem is not a PEM file",
        ),
    ] {
        file(&cluster.folder, "own.key", &key);
        file(&cluster.folder, "own.pem", &certificate);
        file(&cluster.folder, name, content);
        let refusal = cluster.holding("own").refusal();
        assert_has(&refusal, why);
        assert!(!refusal.contains(key.lines().nth(1).unwrap()));
    }
}

#[test]
fn new_files_are_used_without_a_restart_unless_they_are_bad() {
    let cluster = Cluster::of_relays("reload", 1);
    // Kubernetes mounts a secret as links into a directory, and swaps the link to that directory.
    let mount = |version: &str, role: &str, last_year| {
        fs::create_dir(cluster.path(version)).unwrap();
        cluster.forge(
            &format!("{version}/own"),
            "127.0.0.1",
            Some(role),
            last_year,
        );
        symlink(version, cluster.path("next")).unwrap();
        fs::rename(cluster.path("next"), cluster.path("current")).unwrap();
    };
    mount("1", "pasc:node:n1", 2100);
    for name in ["own.pem", "own.key"] {
        symlink(format!("current/{name}"), cluster.path(name)).unwrap();
    }
    let node = cluster.holding("own").start(1);
    let assert_expiry = |seconds: u64| {
        succeeded(pasc(&["status", &cluster.file]));
        cluster.await_metric(1, &format!("own.pem\"}} {seconds}\n"));
    };
    let kept = || node.wait_for("still using the earlier TLS files, because ");
    mount("2", "pasc:node:n1", 2001);
    assert_has(&kept(), "has expired");
    mount("3", "pasc:node:n2", 2200);
    assert_has(&kept(), "is not that of n1");
    let half = file(&cluster.folder, "half", &cluster.read("own.pem")[..200]);
    fs::rename(half, cluster.path("3/own.pem")).unwrap();
    assert_has(&kept(), "own.pem is incomplete");
    assert_expiry(4_102_444_800);
    mount("4", "pasc:node:n1", 2200);
    node.wait_for("reloaded ");
    assert_expiry(7_258_118_400);
}

#[test]
fn secrets_come_from_files_and_show_nowhere() {
    let cluster = Cluster::of_relays("secrets", 1);
    file(&cluster.folder, "password", "hunter2 {n} \\x41\r\n");
    file(&cluster.folder, "greeting-n1", "\u{feff}grüezi");
    let secrets = "[[process]]\nname = 'p'\nparams.greeting = 'public'\nsecrets = { password = 'password', greeting = 'greeting-{node}' }";
    let cluster = cluster.with("secrets.toml", secrets);
    let node = cluster.spawn(1, &["--record", &cluster.path("traces")]);
    let replay = node.wait_for("to repeat it: ");
    node.wait_for("listening on ");
    fs::remove_file(cluster.path("password")).unwrap();
    let shown = replay + &succeeded(pasc(&["status", &cluster.file, "--json"]));
    assert!(
        !shown.contains("hunter2") && !shown.contains("ezi"),
        "{shown}"
    );
    drop(node);
    fs::remove_dir_all(cluster.path("data")).unwrap();

    assert_has(&cluster.refusal(), "password");
    file(&cluster.folder, "password", "\n");
    assert_has(&cluster.refusal(), "the secret `password` is empty");
    file(&cluster.folder, "password", "hunter2 \n");
    assert_has(&cluster.refusal(), "ends with white space");
    let misspelt = cluster.with(
        "misspelt.toml",
        "[[process]]\nname = 'p'\nsecrets.pasword = 'password'",
    );
    assert_has(&misspelt.refusal(), "has no parameter `pasword`");

    file(&cluster.folder, "password", "hunter2 {n} \\x41\r\n");
    let node = cluster.start(1);
    // Neither the tools nor an automatic restart read the files.
    fs::remove_file(cluster.path("password")).unwrap();
    node.signal("ABRT");
    node.wait_for("listening on ");
    assert_has(
        &succeeded(cluster.send("p1", "Secrets {}")),
        r#""hunter2 {n} \\x41|grüezi""#,
    );
}
