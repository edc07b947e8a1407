//! TLS and secrets. The nodes run `relay.pasc`, with certificates from `pasc cert`, rcgen and OpenSSL.

mod cert;
mod expiry;
mod files;
mod links;
#[cfg(target_os = "linux")]
mod memory;
mod ports;
mod self_signed;
mod unsupported;

use crate::common::{
    Cluster, Ran, Running, assert_has, command, connect, exchange, file, pasc, root,
};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ClientConfig, ClientConnection, RootCertStore, StreamOwned};
use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::process::{Command, Stdio};

/// The options of `openssl req` for a key that is quick to make.
const EC: &str = "-newkey ec -pkeyopt ec_paramgen_curve:P-256";

type Client = StreamOwned<ClientConnection, TcpStream>;

impl Cluster {
    /// The nodes `n1`, `n2` and so on, with the processes `p1`, `p2` and so on, and their certificates in `tls`.
    /// The cluster file has `[tls]`, and extends `plain.toml`.
    fn of_relays(name: &str, nodes: u16) -> Cluster {
        let mut cluster = Cluster::new(name, nodes);
        // Paths in a cluster file must not depend on the working directory.
        cluster.working_directory = root();
        let (folder, port) = (&cluster.folder, cluster.port);
        file(folder, "relay.pasc", include_str!("relay.pasc"));
        let plain = format!(
            "name = 'relay'\nnodes = {{ port = {port}, directory = 'data' }}\n\
             process = [{{ name = 'p', address = 'p{{n}}', node = 'n{{n}}', program = 'relay.pasc', count = {nodes} }}]\n"
        );
        file(folder, "plain.toml", plain);
        file(folder, "cluster.toml", "extends = 'plain.toml'\n[tls]\n");
        succeeded(pasc(&["cert", "init", "--cluster", &cluster.file]));
        cluster
    }

    /// The same cluster with another certificate for its nodes and its tools.
    fn holding(&self, stem: &str) -> Cluster {
        let settings = format!(
            "tls = {{ certificate = '{stem}.pem', key = '{stem}.key', admin_certificate = '{stem}.pem', admin_key = '{stem}.key' }}"
        );
        self.with("holding.toml", &settings)
    }

    /// The error with which `n1` refuses to start.
    fn refusal(&self) -> String {
        let ran = pasc(&["node", &self.file, "--name", "n1"]);
        assert_ne!(ran.code, 0);
        ran.err
    }

    fn cert(&self, args: &[&str]) -> Ran {
        pasc(&[&["cert", "--dir", &self.path("tls")], args].concat())
    }

    fn send(&self, to: &str, message: &str) -> Ran {
        pasc(&["send", &self.file, to, message, "--wait", "60s"])
    }

    fn relay(&self, from: &str, to: &str, word: &str) {
        let message =
            format!(r#"{{"type": "Relay", "body": {{"target": "{to}", "word": "{word}"}}}}"#);
        succeeded(self.send(from, &message));
    }

    /// Checks that a message gets from one process to another, whose node is `receiver`.
    fn assert_reaches(&self, from: &str, to: &str, receiver: &Running) {
        let node = from[1..].parse().unwrap();
        self.await_metric(
            node,
            &format!("pasc_link_connected{{node=\"n{}\"}} 1", &to[1..]),
        );
        self.relay(from, to, "hello");
        receiver.wait_for(&format!("heard hello from {from}"));
    }

    /// A TLS client that trusts `tls/ca.pem`, and may have a certificate.
    pub(super) fn client(&self, address: &str, stem: Option<&str>) -> Client {
        let mut roots = RootCertStore::empty();
        let certificates = |name: &str| {
            let all = CertificateDer::pem_file_iter(self.path(name)).unwrap();
            all.map(Result::unwrap).collect::<Vec<_>>()
        };
        roots.add_parsable_certificates(certificates("tls/ca.pem"));
        #[allow(deprecated, reason = "only one provider is built in")]
        let builder = ClientConfig::builder().with_root_certificates(roots);
        let config = match stem {
            None => builder.with_no_client_auth(),
            Some(stem) => {
                let key = PrivateKeyDer::from_pem_file(self.path(&format!("{stem}.key")));
                let chain = certificates(&format!("{stem}.pem"));
                builder.with_client_auth_cert(chain, key.unwrap()).unwrap()
            }
        };
        let tls = ClientConnection::new(config.into(), "127.0.0.1".try_into().unwrap());
        StreamOwned::new(tls.unwrap(), connect(address))
    }

    /// Writes `STEM.pem` and `STEM.key`, signed by the cluster's authority.
    fn forge(&self, stem: &str, host: &str, role: Option<&str>, last_year: i32) {
        let signer = rcgen::KeyPair::from_pem(&self.read("tls/ca.key")).unwrap();
        let issuer = rcgen::Issuer::from_ca_cert_pem(&self.read("tls/ca.pem"), signer).unwrap();
        let mut params = rcgen::CertificateParams::new([host.to_owned()]).unwrap();
        let role = role.map(|role| rcgen::SanType::URI(role.try_into().unwrap()));
        params.subject_alt_names.extend(role);
        params.not_after = rcgen::date_time_ymd(last_year, 1, 1);
        let key = rcgen::KeyPair::generate().unwrap();
        let certificate = params.signed_by(&key, &issuer).unwrap();
        file(&self.folder, &format!("{stem}.key"), key.serialize_pem());
        file(&self.folder, &format!("{stem}.pem"), certificate.pem());
    }

    /// Creates another authority in `other`, with the same nodes.
    fn create_other_authority(&self) {
        let mut init = command(&["cert", "init", "--cluster", &self.file, "--dir", "other"]);
        assert!(
            init.current_dir(&self.folder)
                .output()
                .unwrap()
                .status
                .success()
        );
    }

    /// Replaces a file atomically with the certificates of these stems.
    fn join(&self, name: &str, stems: &[&str]) {
        let parts = stems.iter().map(|stem| self.read(&format!("{stem}.pem")));
        let joined = file(&self.folder, "joined", parts.collect::<String>());
        fs::rename(joined, self.path(name)).unwrap();
    }

    /// Writes `STEM.pem` and `STEM.key` with `openssl req -x509`.
    fn request(&self, stem: &str, options: &str) {
        let args = format!(
            "req -x509 -nodes -subj /CN={stem} -keyout {stem}.key -out {stem}.pem {options}"
        );
        assert!(self.openssl(&args).is_some(), "{args}");
    }

    /// Whether a port serves an OpenSSL client with this certificate and this option for the version of TLS.
    fn serves(&self, address: &str, stem: &str, version: &str) -> bool {
        let answer = self.openssl(&format!(
            "s_client -quiet {version} -cipher DEFAULT@SECLEVEL=0 -connect {address} -cert {stem}.pem -key {stem}.key"
        ));
        answer.is_some_and(|answer| answer == "true\n.")
    }

    /// Runs OpenSSL with a full stop as its input, and returns its output if it succeeds.
    fn openssl(&self, args: &str) -> Option<String> {
        let input = fs::File::open(file(&self.folder, "input", ".")).unwrap();
        let mut openssl = Command::new("openssl");
        openssl.args(args.split(' ')).current_dir(&self.folder);
        let ran = openssl.stdin(input).stderr(Stdio::null()).output().unwrap();
        ran.status
            .success()
            .then(|| String::from_utf8(ran.stdout).unwrap())
    }
}

#[track_caller]
fn succeeded(ran: Ran) -> String {
    assert_eq!(ran.code, 0, "{}{}", ran.out, ran.err);
    ran.out
}

#[track_caller]
fn assert_fails(ran: &Ran, part: &str) {
    assert_ne!(ran.code, 0, "{}", ran.out);
    assert_has(&ran.err, part);
}

fn get(stream: impl Read + Write, path: &str) -> String {
    exchange(stream, &format!("GET {path} HTTP/1.1\r\n\r\n")).unwrap()
}
