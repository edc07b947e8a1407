//! Keys, signatures and files that cannot be used. Each gets a reason in words, and a step that fixes it.

use super::EC;
use super::ports::start;
use crate::common::{Cluster, assert_has, exchange, file};

const LEAF: &str =
    "-addext basicConstraints=CA:FALSE -addext subjectAltName=IP:127.0.0.1,URI:pasc:admin";
const BY_CLUSTER: &str = "-CA tls/ca.pem -CAkey tls/ca.key";

/// The options of `openssl req` for a key, and its name in messages.
const KEYS: [(&str, &str); 5] = [
    ("-newkey rsa:1024", "an RSA key with 1024 bits"),
    (
        "-newkey ec -pkeyopt ec_paramgen_curve:P-521",
        "an ECDSA P-521 key",
    ),
    ("-newkey ed448", "an Ed448 key"),
    ("-newkey dsa:dsa.params", "a DSA key"),
    ("-newkey rsa-pss", "an RSA-PSS key"),
];

fn cluster(name: &str) -> Cluster {
    let cluster = Cluster::of_relays(name, 1);
    cluster.openssl("dsaparam -out dsa.params 1024").unwrap();
    cluster
}

#[track_caller]
fn assert_explains(text: &str, why: &str) {
    let (_, rest) = text
        .split_once(why)
        .unwrap_or_else(|| panic!("no `{why}` in: {text}"));
    assert!(
        format!("{why}{rest}").contains("; "),
        "no advice in: {text}"
    );
    assert!(!text.contains(['{', '(']), "debug output in: {text}");
}

#[test]
#[ignore = "second tier: needs OpenSSL"]
fn an_own_key_that_is_not_supported_is_named() {
    let cluster = cluster("own_keys");
    for (options, name) in KEYS {
        cluster.request("own", &format!("{options} {BY_CLUSTER} {LEAF}"));
        let holder = cluster.holding("own");
        assert_explains(&holder.refusal(), name);
        assert_explains(&holder.send("p1", "Secrets {}").err, name);
    }
}

#[test]
#[ignore = "second tier: needs OpenSSL"]
fn an_own_certificate_with_a_weak_signature_is_logged() {
    let cluster = Cluster::of_relays("own_signature", 1);
    cluster.request("own", &format!("{EC} {BY_CLUSTER} {LEAF} -sha1"));
    let port = "[[port]]\nlisten = '127.0.0.1:0'\nprocess = 'p'\ntls = true\ncertificate = 'own.pem'\nkey = 'own.key'";
    for cluster in [cluster.holding("own"), cluster.with("port.toml", port)] {
        let node = cluster.spawn(1, &[]);
        assert_explains(&node.wait_for("own.pem "), "is signed with SHA-1");
    }
}

#[test]
#[ignore = "second tier: needs OpenSSL"]
fn a_client_whose_key_is_not_supported_is_explained() {
    let cluster = cluster("client_keys");
    for (index, (options, _)) in KEYS.into_iter().enumerate() {
        cluster.request(
            &index.to_string(),
            &format!("{options} {BY_CLUSTER} {LEAF}"),
        );
    }
    let (node, _, address) = start(&cluster, "client_certificates = 'required'");
    assert!(!cluster.serves(&address, "0", "-tls1_3"));
    assert_explains(&node.wait_for("refused "), KEYS[0].1);
    // OpenSSL does not present the others.
    assert!(!cluster.serves(&address, "1", "-tls1_3"));
    assert_explains(&node.wait_for("refused "), "or none that fits");
    cluster.join("tls/ca.pem", &["tls/ca", "2"]);
    assert_explains(&node.wait_for("the trusted certificate `2`"), KEYS[2].1);
}

#[test]
#[ignore = "second tier: needs OpenSSL"]
fn a_chain_that_is_not_supported_is_explained_on_both_sides() {
    let cluster = cluster("chains");
    let mut cases = Vec::new();
    for (index, (options, name)) in KEYS.into_iter().enumerate() {
        let root = format!("root{index}");
        cluster.request(&root, options);
        cluster.join("tls/ca.pem", &["tls/ca", &root]);
        cases.push((format!("-CA {root}.pem -CAkey {root}.key {LEAF}"), name));
    }
    cluster.request("rsa", "-newkey rsa:2048");
    cluster.join("tls/ca.pem", &["tls/ca", "rsa"]);
    let pss = format!(
        "-CA rsa.pem -CAkey rsa.key {LEAF} -sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen"
    );
    cases.extend([
        (
            format!("-CA rsa.pem -CAkey rsa.key {LEAF} -sha1"),
            "is signed with SHA-1",
        ),
        (
            format!("{BY_CLUSTER} {LEAF} -sha512"),
            "is signed with ECDSA and SHA-512",
        ),
        (format!("{pss}:max"), "is signed with RSA-PSS"),
        (BY_CLUSTER.to_owned(), "is marked as an authority"),
        (
            format!("{BY_CLUSTER} {LEAF} -addext 1.2.3.4=critical,DER:0500"),
            "has a critical extension",
        ),
        (
            format!("{BY_CLUSTER} {LEAF} -addext extendedKeyUsage=serverAuth"),
            "may not be used for client",
        ),
    ]);
    let (node, _, address) = start(&cluster, "client_certificates = 'required'");
    for (options, why) in cases {
        cluster.request("own", &format!("{EC} {options}"));
        assert!(!cluster.serves(&address, "own", "-tls1_2"), "{why}");
        assert_explains(&node.wait_for("refused "), why);
        assert_explains(&cluster.holding("own").send("p1", "Secrets {}").err, why);
        assert_explains(&node.wait_for("refused "), why);
    }
    cluster.request("own", &format!("{EC} {pss}:digest"));
    assert!(cluster.serves(&address, "own", "-tls1_3"));
}

#[test]
#[ignore = "second tier: needs OpenSSL"]
fn a_file_in_another_format_gets_the_command_that_converts_it() {
    let cluster = Cluster::of_relays("formats", 1);
    let (certificate, key) = ("tls/node-n1.pem", "tls/node-n1.key");
    let refusal = |setting: &str| {
        let settings = format!("tls.{setting} = 'wrong'");
        cluster.with("wrong.toml", &settings).refusal()
    };
    for (setting, command, what) in [
        (
            "key",
            format!("pkcs12 -export -passout pass: -in {certificate} -inkey {key}"),
            "a PKCS#12 key store",
        ),
        (
            "key",
            format!("pkey -in {key} -outform der"),
            "a key in DER form",
        ),
        (
            "certificate",
            format!("x509 -in {certificate} -outform der"),
            "a certificate in DER form",
        ),
        (
            "certificate",
            format!("x509 -in {certificate} -trustout"),
            "trust settings",
        ),
        (
            "certificate",
            format!("base64 -A -in {certificate}"),
            "Base64",
        ),
        (
            "authority",
            "crl2pkcs7 -nocrl -certfile tls/ca.pem".to_owned(),
            "a PKCS#7 bundle",
        ),
        (
            "authority",
            "crl2pkcs7 -nocrl -certfile tls/ca.pem -outform der".to_owned(),
            "a PKCS#7 bundle",
        ),
    ] {
        cluster.openssl(&format!("{command} -out wrong")).unwrap();
        let refusal = refusal(setting);
        assert_explains(&refusal, what);
        let (_, advice) = refusal.split_once("`openssl ").unwrap();
        let advice = advice
            .split('`')
            .next()
            .unwrap()
            .replace("pkcs12", "pkcs12 -passin pass:");
        cluster.openssl(&advice).unwrap();
        drop(
            cluster
                .with("new.toml", &format!("tls.{setting} = 'new.pem'"))
                .start(1),
        );
    }
    file(
        &cluster.folder,
        "wrong",
        b"\xfe\xed\xfe\xed\0\0\0\x02\0\0\0\x01",
    );
    assert_has(
        &refusal("authority"),
        "a Java key store; convert it with `keytool",
    );
    cluster
        .openssl(&format!("req -new -subj /CN=a -key {key} -out wrong"))
        .unwrap();
    assert_explains(&refusal("certificate"), "but a request for one");
}

#[test]
#[ignore = "second tier: needs OpenSSL"]
fn an_ecdsa_key_may_lack_its_public_half_as_those_of_java_do() {
    let cluster = Cluster::of_relays("java_keys", 1);
    let openssl = |args: &str| cluster.openssl(args).unwrap();
    for (curve, convert) in [("P-256", "pkey -traditional"), ("P-384", "pkey")] {
        let options = format!("-newkey ec -pkeyopt ec_paramgen_curve:{curve} {BY_CLUSTER} {LEAF}");
        cluster.request("own", &options);
        openssl("ec -in own.key -no_public -out half.key");
        openssl(&format!("{convert} -in half.key -out own.key"));
        let (node, _, address) = start(&cluster, "certificate = 'own.pem'\nkey = 'own.key'");
        assert_eq!(
            exchange(cluster.client(&address, None), ".").unwrap(),
            "true\n."
        );
        drop(node);
        cluster.request("other", &options);
        cluster.join("own.pem", &["other"]);
        assert_explains(&cluster.holding("own").refusal(), "has no usable key for");
    }
}
