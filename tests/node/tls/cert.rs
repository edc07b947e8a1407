//! `pasc cert`.

use super::{assert_fails, succeeded};
use crate::common::{Cluster, assert_has};
use std::collections::BTreeMap;
use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;

/// The mode and the content of each file.
fn files(cluster: &Cluster) -> BTreeMap<String, (u32, String)> {
    let entries = fs::read_dir(cluster.path("tls"))
        .unwrap()
        .map(Result::unwrap);
    let file = |entry: fs::DirEntry| {
        let mode = entry.metadata().unwrap().permissions().mode() & 0o777;
        let content = fs::read_to_string(entry.path()).unwrap();
        (entry.file_name().into_string().unwrap(), (mode, content))
    };
    entries.map(file).collect()
}

#[test]
fn files_are_private_and_a_refused_command_changes_none() {
    let cluster = Cluster::of_relays("cert_refusals", 1);
    let before = files(&cluster);
    let names: Vec<_> = before.keys().collect();
    assert_eq!(
        names,
        [
            "admin.key",
            "admin.pem",
            "ca.key",
            "ca.pem",
            "node-n1.key",
            "node-n1.pem"
        ]
    );
    assert!(before.values().all(|(mode, _)| *mode == 0o600));
    for (args, why) in [
        (&["init"][..], "exists already"),
        (&["node", "n2=a", "n1=b"], "node-n1.pem: it exists already"),
        (&["node", "n2=a", "n2=b"], "twice"),
        (&["node", "n2"], "expected a node's name and its hosts"),
        (&["node", "n2=a:7400"], "leave out any port"),
        (&["node", "n2=0.0.0.0"], "name its host"),
        (&["client", "../x"], "cannot be the name"),
        (&["renew", "admin.pem", "ca.pem"], "no such certificate"),
        (&["renew", "--days", "0"], "--days"),
    ] {
        assert_fails(&cluster.cert(args), why);
        assert!(files(&cluster) == before, "{args:?}");
    }
}

#[test]
#[ignore = "second tier: needs OpenSSL"]
fn a_renewed_certificate_keeps_its_names_and_its_mode_but_not_its_key() {
    let cluster = Cluster::of_relays("cert_renew", 1);
    succeeded(cluster.cert(&["node", "n2=*.zk.example,[::1],10.0.0.2", "--days", "1"]));
    fs::set_permissions(
        cluster.path("tls/node-n2.key"),
        Permissions::from_mode(0o640),
    )
    .unwrap();
    let before = files(&cluster);
    let renewed = succeeded(cluster.cert(&["renew", "tls/node-n2.pem"]));
    assert_has(
        &renewed,
        "node-n2.pem: n2, *.zk.example, ::1, 10.0.0.2; expires",
    );
    for (name, (mode, content)) in files(&cluster) {
        assert_eq!(mode, before[&name].0);
        assert_eq!(content != before[&name].1, name.starts_with("node-n2"));
    }
    let verify = "verify -x509_strict -purpose sslserver -verify_hostname a.zk.example -CAfile tls/ca.pem tls/node-n2.pem";
    assert!(cluster.openssl(verify).is_some());
    assert!(
        cluster
            .openssl("x509 -in tls/node-n2.pem -checkend 30000000")
            .is_some()
    );
    assert_eq!(succeeded(cluster.cert(&["list"])).lines().count(), 4);
}
