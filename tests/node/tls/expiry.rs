//! Which certificates the expiry metric, `pasc status` and the log speak of.

use super::ports::start;
use super::{assert_fails, get, succeeded};
use crate::common::{Cluster, PATIENCE, assert_has, connect, exchange, file, pasc};
use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, Issuer, KeyPair, SanType};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

const DAY_SECONDS: f64 = 86_400.0;

impl Cluster {
    /// Writes `STEM.pem` and `STEM.key`, which end in this many days. Without a role, it is an authority.
    fn issue(&self, stem: &str, signer: &str, days: i32, role: Option<&str>) {
        let mut params = CertificateParams::new(["127.0.0.1".to_owned()]).unwrap();
        params.distinguished_name.push(DnType::CommonName, stem);
        let seconds = now_seconds() + f64::from(days) * DAY_SECONDS;
        params.not_before =
            (SystemTime::now() - Duration::from_secs_f64(10.0 * DAY_SECONDS)).into();
        params.not_after = (UNIX_EPOCH + Duration::from_secs_f64(seconds)).into();
        match role {
            Some(role) => params
                .subject_alt_names
                .push(SanType::URI(role.try_into().unwrap())),
            None => params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained),
        }
        // A certificate that is issued again keeps its key.
        let key = |stem: &str| {
            let name = format!("{stem}.key");
            if !self.folder.join(&name).exists() {
                file(
                    &self.folder,
                    &name,
                    KeyPair::generate().unwrap().serialize_pem(),
                );
            }
            KeyPair::from_pem(&self.read(&name)).unwrap()
        };
        let certificate = if signer == stem {
            params.self_signed(&key(stem))
        } else {
            let issuer =
                Issuer::from_ca_cert_pem(&self.read(&format!("{signer}.pem")), key(signer));
            params.signed_by(&key(stem), &issuer.unwrap())
        };
        file(
            &self.folder,
            &format!("{stem}.pem"),
            certificate.unwrap().pem(),
        );
    }

    /// Waits until the metric says that a file expires in this many days.
    #[track_caller]
    fn await_days(&self, name: &str, days: i32) {
        let (start, label) = (Instant::now(), format!("/{name}\"}} "));
        loop {
            let metrics = get(connect(&self.address(1)), "/metrics");
            let found = metrics.lines().find_map(|line| {
                let seconds: f64 = line.split_once(&label)?.1.parse().unwrap();
                Some(((seconds - now_seconds()) / DAY_SECONDS).round() as i32)
            });
            if found == Some(days) {
                return;
            }
            assert!(start.elapsed() < PATIENCE, "{name}: {found:?} days");
            std::thread::sleep(Duration::from_millis(20));
        }
    }
}

fn now_seconds() -> f64 {
    let now = SystemTime::now().duration_since(UNIX_EPOCH);
    now.unwrap().as_secs_f64()
}

#[test]
fn the_own_chain_expires_with_its_first_certificate() {
    let cluster = Cluster::of_relays("chain_expiry", 1);
    cluster.issue("stale", "stale", -5, None);
    cluster.issue("root", "root", 900, None);
    cluster.issue("middle", "root", 2, None);
    cluster.issue("own", "middle", 365, Some("pasc:node:n1"));
    cluster.issue("tls/admin", "root", 365, Some("pasc:admin"));
    cluster.join("tls/ca.pem", &["stale", "root"]);
    cluster.join("tls/node-n1.pem", &["own", "stale", "middle"]);
    file(&cluster.folder, "tls/node-n1.key", cluster.read("own.key"));
    let node = cluster.spawn(1, &[]);
    node.wait_for("the issuer's certificate `middle` in ");
    node.wait_for("listening on ");
    cluster.await_days("node-n1.pem", 2);
    cluster.await_days("ca.pem", 900);
    let status = || succeeded(pasc(&["status", &cluster.file]));
    assert_has(&status(), "n1 warns: the issuer's certificate `middle`");

    cluster.join("old.pem", &["middle"]);
    cluster.issue("middle", "root", -1, None);
    cluster.join("tls/node-n1.pem", &["own", "middle"]);
    node.wait_for("depends on the certificate `middle`, which has expired");
    cluster.issue("middle", "root", 500, None);
    cluster.join("tls/node-n1.pem", &["own", "old", "middle"]);
    cluster.await_days("node-n1.pem", 365);
    assert!(!status().contains("warns"));

    cluster.issue("root", "root", 3, None);
    cluster.join("tls/ca.pem", &["stale", "root"]);
    node.wait_for("the trusted certificate `root` in ");
    cluster.await_days("ca.pem", 3);
}

#[test]
fn a_further_authority_of_the_node_port_counts_once_it_is_used() {
    let cluster = Cluster::of_relays("authority_expiry", 1);
    cluster.issue("staff", "staff", 4, None);
    cluster.issue("ann", "staff", 365, Some("pasc:admin"));
    cluster.issue("lapsed", "staff", -1, None);
    cluster.issue("bob", "lapsed", 365, Some("pasc:admin"));
    cluster.join("bob.pem", &["bob", "lapsed"]);
    cluster.join("tls/ca.pem", &["tls/ca", "staff"]);
    let node = cluster.start(1);
    let why = "depends on the certificate `lapsed`, which has expired";
    assert_fails(&cluster.holding("bob").send("p1", "Secrets {}"), why);
    node.wait_for(why);
    cluster.await_days("ca.pem", 3650);
    succeeded(cluster.holding("ann").send("p1", "Secrets {}"));
    cluster.await_days("ca.pem", 4);
}

#[test]
fn a_port_for_clients_reports_its_chain_and_its_authorities() {
    let cluster = Cluster::of_relays("port_expiry", 1);
    cluster.issue("public", "public", 900, None);
    cluster.issue("middle", "public", 7, None);
    cluster.issue("own", "middle", 90, Some("pasc:client"));
    cluster.join("own.pem", &["own", "middle"]);
    cluster.issue("stale", "stale", -5, None);
    cluster.issue("straggler", "stale", 365, Some("pasc:client"));
    cluster.issue("apps", "apps", 6, None);
    cluster.join("clients.pem", &["stale", "apps"]);
    cluster.join("tls/ca.pem", &["tls/ca", "public"]);
    let keys = "certificate = 'own.pem'\nkey = 'own.key'\nauthority = 'clients.pem'\nclient_certificates = 'required'";
    let (_node, _, address) = start(&cluster, keys);
    cluster.await_days("own.pem", 7);
    cluster.await_days("clients.pem", 6);

    cluster.issue("apps", "apps", 800, None);
    cluster.join("clients.pem", &["clients", "apps"]);
    cluster.await_days("clients.pem", 800);
    exchange(cluster.client(&address, Some("straggler")), ".").unwrap();
    cluster.await_days("clients.pem", -5);
}
