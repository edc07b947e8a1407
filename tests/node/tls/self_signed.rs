//! Client certificates that are themselves in an `authority` file.

use super::ports::start;
use super::{EC, assert_fails};
use crate::common::{Cluster, Running, assert_has, command, connect, exchange, file, free_ports};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{ClientConfig, ClientConnection, RootCertStore, StreamOwned};
use std::sync::Arc;

const PORT: &str = "client_certificates = 'required'\nauthority = 'clients.pem'";

impl Cluster {
    /// Writes a certificate that has only these extensions, like those of keytool.
    fn sign_itself(&self, stem: &str, options: &str, extensions: &str) {
        file(&self.folder, "extensions", extensions);
        let extensions = if extensions.is_empty() {
            ""
        } else {
            " -extfile extensions"
        };
        self.openssl(&format!(
            "req -nodes -subj /CN={stem} {EC} -keyout {stem}.key -out request"
        ))
        .unwrap();
        self.openssl(&format!(
            "x509 -req -in request -signkey {stem}.key -out {stem}.pem {options}{extensions}"
        ))
        .unwrap();
    }

    /// Whether a client is served that presents a certificate, but signs with any key.
    fn serves_with_key(
        &self,
        address: &str,
        stem: &str,
        key: &str,
        version: &'static rustls::SupportedProtocolVersion,
    ) -> bool {
        let certificate = |name: &str| CertificateDer::from_pem_file(self.path(name)).unwrap();
        let mut roots = RootCertStore::empty();
        roots.add(certificate("tls/ca.pem")).unwrap();
        #[allow(deprecated, reason = "only one provider is built in")]
        let builder = ClientConfig::builder_with_protocol_versions(&[version]);
        let key = PrivateKeyDer::from_pem_file(self.path(key)).unwrap();
        let key = builder.crypto_provider().key_provider.load_private_key(key);
        let own = CertifiedKey::new(vec![certificate(&format!("{stem}.pem"))], key.unwrap());
        let config = builder
            .with_root_certificates(roots)
            .with_client_cert_resolver(Arc::new(SingleCertAndKey::from(own)));
        let tls = ClientConnection::new(config.into(), "127.0.0.1".try_into().unwrap());
        exchange(StreamOwned::new(tls.unwrap(), connect(address)), ".").is_ok()
    }
}

#[test]
#[ignore = "second tier: needs OpenSSL"]
fn a_listed_certificate_admits_whoever_has_its_key() {
    let cluster = Cluster::of_relays("self_signed", 1);
    cluster.request("usual", "-newkey rsa:2048");
    cluster.sign_itself("version1", "-sha256", "");
    cluster.sign_itself("keytool", "-sha384", "subjectKeyIdentifier=hash");
    cluster.sign_itself("old", "-sha1", "basicConstraints=CA:FALSE");
    let stems = ["usual", "version1", "keytool", "old"];
    cluster.join("clients.pem", &stems);
    let (node, _, address) = start(&cluster, PORT);
    for stem in stems {
        for version in ["-tls1_2", "-tls1_3"] {
            assert!(cluster.serves(&address, stem, version), "{stem} {version}");
        }
        for version in rustls::ALL_VERSIONS {
            let serves = |key: &str| cluster.serves_with_key(&address, stem, key, version);
            assert!(serves(&format!("{stem}.key")) && !serves("tls/admin.key"));
        }
    }
    node.wait_for("its certificate does not match the key that signed the handshake");
}

#[test]
#[ignore = "second tier: needs OpenSSL"]
fn a_listed_certificate_is_still_checked() {
    let cluster = Cluster::of_relays("self_signed_flaws", 1);
    cluster.sign_itself("server", "-sha256", "extendedKeyUsage=serverAuth");
    cluster.sign_itself("keytool", "-sha256", "subjectKeyIdentifier=hash");
    cluster.request(
        "vouched",
        &format!("{EC} -CA keytool.pem -CAkey keytool.key -addext basicConstraints=CA:FALSE"),
    );
    cluster.request("unlisted", EC);
    for (stem, first_year) in [("expired", 2000), ("early", 2900)] {
        let (mut params, key) = (
            rcgen::CertificateParams::default(),
            rcgen::KeyPair::generate().unwrap(),
        );
        params.not_before = rcgen::date_time_ymd(first_year, 1, 1);
        params.not_after = rcgen::date_time_ymd(first_year + 1, 1, 1);
        file(
            &cluster.folder,
            &format!("{stem}.pem"),
            params.self_signed(&key).unwrap().pem(),
        );
        file(&cluster.folder, &format!("{stem}.key"), key.serialize_pem());
    }
    cluster.join("clients.pem", &["server", "keytool", "expired", "early"]);
    let (node, _, address) = start(&cluster, PORT);
    for (stem, why) in [
        ("expired", "has expired"),
        ("early", "is not valid yet"),
        ("server", "may not be used for client authentication"),
        ("unlisted", "self-signed; to trust it, add it to"),
        (
            "vouched",
            "`keytool`, which is trusted, but not marked as an authority",
        ),
    ] {
        assert!(!cluster.serves(&address, stem, "-tls1_3"), "{stem}");
        assert_has(&node.wait_for("refused "), why);
    }
}

#[test]
#[ignore = "second tier: needs OpenSSL"]
fn a_listed_client_gains_nothing_on_the_node_port() {
    let cluster = Cluster::of_relays("self_signed_roles", 1);
    let admin = "-addext subjectAltName=URI:pasc:admin";
    cluster.request("usual", &format!("{EC} {admin}"));
    cluster.sign_itself("keytool", "-sha256", "subjectKeyIdentifier=hash");
    cluster.request(
        "minted",
        &format!(
            "{EC} {admin} -CA keytool.pem -CAkey keytool.key -addext basicConstraints=CA:FALSE"
        ),
    );
    cluster.join("tls/ca.pem", &["tls/ca", "usual", "keytool"]);
    let (node, _, address) = start(&cluster, "client_certificates = 'required'");
    for (stem, why) in [
        (
            "usual",
            "nodes and tools need one from the cluster's authority",
        ),
        ("keytool", "is not an administrator's"),
        ("minted", "not marked as an authority"),
    ] {
        assert_fails(
            &cluster.holding(stem).send("p1", "Secrets {}"),
            "certificate",
        );
        assert_has(&node.wait_for("refused "), why);
    }
    assert!(cluster.serves(&address, "usual", "-tls1_3"));
    node.wait_for("a client can issue certificates for nodes and administrators");
}

#[test]
#[ignore = "second tier: needs OpenSSL"]
fn serve_takes_a_file_of_trusted_clients() {
    let cluster = Cluster::of_relays("self_signed_serve", 1);
    super::succeeded(cluster.cert(&["node", "simplekv=127.0.0.1"]));
    cluster.request("app", EC);
    let port = free_ports(2);
    let args = format!(
        "serve simplekv --port {port} --node-port {} --tls tls --client-tls --client-certificates --client-authority app.pem",
        port + 1
    );
    let mut serve = command(&args.split(' ').collect::<Vec<_>>());
    serve.current_dir(&cluster.folder);
    let node = Running::spawn(serve);
    let address = node.wait_for("listens with TLS on ");
    let ping = |stem| exchange(cluster.client(&address, Some(stem)), "PING\r\nQUIT\r\n");
    assert_has(&ping("app").unwrap(), "+PONG");
    assert!(ping("tls/admin").is_err());
}
