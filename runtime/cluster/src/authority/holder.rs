//! Whom a certificate is for, and what it therefore says.

use crate::names::{ADMIN, CLIENT, certificate_file, node_stem};
use pasc_node::{Certificate, Role};
use rcgen::{CertificateParams, DnType, ExtendedKeyUsagePurpose, KeyUsagePurpose, SanType};
use std::net::IpAddr;
use std::str::FromStr;

/// The limit of X.509 for a common name.
const MAX_NAME_BYTES: usize = 64;

/// A node, an administrator or a client.
#[derive(Clone, Debug)]
pub struct Holder {
    role: Role,
    name: String,
    hosts: Vec<String>,
}

/// Errors are sentences.
impl Holder {
    /// A node with the host names and IP addresses by which others reach it.
    pub fn node(name: &str, hosts: &[&str]) -> Result<Holder, String> {
        let hosts = hosts.iter().map(|host| check_host(host));
        Holder::new(
            Role::Node(name.to_owned()),
            name,
            hosts.collect::<Result<_, _>>()?,
        )
    }

    /// An administrator.
    pub fn admin(name: &str) -> Result<Holder, String> {
        Holder::new(Role::Admin, name, Vec::new())
    }

    /// The administrator whose certificate the tools use by default.
    pub fn first_admin() -> Holder {
        Holder {
            role: Role::Admin,
            name: ADMIN.to_owned(),
            hosts: Vec::new(),
        }
    }

    /// A client of a TLS port.
    pub fn client(name: &str) -> Result<Holder, String> {
        Holder::new(Role::Client, name, Vec::new())
    }

    /// The holder of a certificate that `pasc cert` has issued.
    pub(super) fn of(certificate: &Certificate) -> Option<Holder> {
        let [role] = certificate.roles.as_slice() else {
            return None;
        };
        Holder::new(
            role.clone(),
            &certificate.common_name,
            certificate.hosts.clone(),
        )
        .ok()
    }

    fn new(role: Role, name: &str, hosts: Vec<String>) -> Result<Holder, String> {
        let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.@".contains(&byte);
        if !(1..=MAX_NAME_BYTES).contains(&name.len()) || !name.bytes().all(is_allowed) {
            return Err(format!(
                "`{name}` cannot be the name in a certificate; use up to {MAX_NAME_BYTES} ASCII letters, digits and `-_.@`"
            ));
        }
        let name = name.to_owned();
        Ok(Holder { role, name, hosts })
    }

    /// Whether `pasc cert` could have given a certificate's file this name.
    pub(super) fn may_own(file: &str) -> bool {
        let starts = [&node_stem(""), ADMIN, CLIENT];
        starts.iter().any(|start| file.starts_with(start)) && file.ends_with(&certificate_file(""))
    }

    pub(super) fn stem(&self) -> String {
        match &self.role {
            Role::Node(name) => node_stem(name),
            Role::Admin if self.name == ADMIN => ADMIN.to_owned(),
            Role::Admin => format!("{ADMIN}-{}", self.name),
            Role::Client => format!("{CLIENT}-{}", self.name),
        }
    }

    pub(super) fn params(&self) -> Result<CertificateParams, rcgen::Error> {
        let mut params = CertificateParams::new(self.hosts.clone())?;
        let role = SanType::URI(self.role.to_string().try_into()?);
        params.subject_alt_names.push(role);
        params
            .distinguished_name
            .push(DnType::CommonName, &self.name);
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
        if let Role::Node(_) = self.role {
            params.insert_extended_key_usage(ExtendedKeyUsagePurpose::ServerAuth);
        }
        params.use_authority_key_identifier_extension = true;
        Ok(params)
    }
}

/// A node as `NAME=HOST,HOST`.
impl FromStr for Holder {
    type Err = String;

    fn from_str(text: &str) -> Result<Holder, String> {
        let expected =
            "expected a node's name and its hosts, such as `n1=zk1.example.com,10.0.0.1`";
        let (name, hosts) = text.split_once('=').ok_or(expected)?;
        Holder::node(name, &hosts.split(',').map(str::trim).collect::<Vec<_>>())
    }
}

fn check_host(host: &str) -> Result<String, String> {
    let is_label = |label: &str| {
        let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
        (1..64).contains(&label.len()) && label.bytes().all(is_allowed)
    };
    let name = host.strip_suffix('.').unwrap_or(host);
    let labels = name.strip_prefix("*.").unwrap_or(name);
    match host.trim_matches(['[', ']']).parse::<IpAddr>() {
        Ok(ip) if ip.is_unspecified() => {
            Err(format!("no node can be reached at {ip}; name its host"))
        }
        Ok(ip) => Ok(ip.to_string()),
        Err(_) if labels.split('.').all(is_label) => Ok(name.to_owned()),
        Err(_) => Err(format!(
            "`{host}` is not a host name or an IP address; leave out any port"
        )),
    }
}
