//! The names and dates in a certificate, and whom it may stand for.
//!
//! A certificate stands for a node if it is valid for the node's host. Nodes can share a host, so a certificate can also
//! have [`Role`]s, and then stands only for those.

use super::algorithms::{KEYS, broken_digest, signature_flaw, unsupported_key};
use rustls::client::verify_server_name;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::server::ParsedCertificate;
use std::fmt;
use std::net::IpAddr;
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use x509_parser::prelude::{ASN1Time, FromDer, GeneralName, X509Certificate, X509Version};

/// Anybody can put a name into the log, so longer ones are cut off.
const MAX_NAME_CHARS: usize = 100;

/// What the holder of a certificate is. It is written as a URI among the alternative names.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Role {
    /// `pasc:node:NAME`: the node with this name.
    Node(String),
    /// `pasc:admin`: somebody who may send any message and read all data.
    Admin,
    /// `pasc:client`: a client of a port, with no rights on the node port.
    Client,
}

impl Role {
    /// A role that this release does not know grants nothing.
    fn parse(uri: &str) -> Option<Role> {
        let role = uri.strip_prefix("pasc:")?;
        Some(match role.strip_prefix("node:") {
            Some(name) => Role::Node(name.to_owned()),
            None if role == "admin" => Role::Admin,
            None => Role::Client,
        })
    }
}

impl fmt::Display for Role {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Role::Node(name) => write!(f, "pasc:node:{name}"),
            Role::Admin => f.write_str("pasc:admin"),
            Role::Client => f.write_str("pasc:client"),
        }
    }
}

/// A node as the cluster file describes it.
#[derive(Clone, Debug)]
pub(crate) struct NodeName {
    name: String,
    host: String,
}

impl NodeName {
    /// `place` is `host:port`.
    pub(crate) fn new(name: &str, place: &str) -> NodeName {
        let (host, _port) = place.rsplit_once(':').unwrap_or((place, ""));
        NodeName {
            name: name.to_owned(),
            host: host.trim_matches(['[', ']']).to_owned(),
        }
    }

    pub(super) fn host(&self) -> Result<ServerName<'static>, String> {
        let host = &self.host;
        // The zone of an IPv6 address has a meaning only on this machine.
        let bare = host.split('%').next().unwrap_or_default().to_owned();
        bare.try_into()
            .map_err(|_| format!("no certificate can be valid for the host `{host}`"))
    }
}

/// An X.509 certificate.
#[derive(Clone, Debug)]
pub struct Certificate {
    /// Its encoded form.
    pub der: CertificateDer<'static>,
    /// Its distinguished name, such as `CN=n1`.
    pub subject: String,
    /// The distinguished name of the authority that signed it.
    pub issuer: String,
    /// The first common name in the subject.
    pub common_name: String,
    /// The host names and IP addresses for which it is valid.
    pub hosts: Vec<String>,
    /// Its roles.
    pub roles: Vec<Role>,
    /// The public key, as a DER `SubjectPublicKeyInfo`.
    pub public_key: Vec<u8>,
    /// When it becomes valid.
    pub begins: SystemTime,
    /// When it expires.
    pub expires: SystemTime,
    /// Whether it can vouch for other certificates if it is trusted.
    pub(super) may_issue: bool,
}

impl Certificate {
    pub(super) fn parse(der: &CertificateDer) -> Option<Certificate> {
        let (_, parsed) = X509Certificate::from_der(der).ok()?;
        let (mut hosts, mut roles) = (Vec::new(), Vec::new());
        let names = parsed.subject_alternative_name().ok()?;
        for name in names.iter().flat_map(|names| &names.value.general_names) {
            match name {
                GeneralName::DNSName(host) => hosts.push((*host).to_owned()),
                GeneralName::IPAddress(bytes) => hosts.extend(ip(bytes).map(|ip| ip.to_string())),
                GeneralName::URI(uri) => roles.extend(Role::parse(uri)),
                _ => {}
            }
        }
        let time = |time: ASN1Time| {
            UNIX_EPOCH + Duration::from_secs(time.timestamp().try_into().unwrap_or(0))
        };
        let mut common_names = parsed.subject().iter_common_name();
        let common_name = common_names.find_map(|name| name.as_str().ok());
        Some(Certificate {
            der: der.clone().into_owned(),
            subject: parsed.subject().to_string(),
            issuer: parsed.issuer().to_string(),
            common_name: common_name.unwrap_or_default().to_owned(),
            hosts,
            roles,
            public_key: parsed.public_key().raw.to_vec(),
            begins: time(parsed.validity().not_before),
            expires: time(parsed.validity().not_after),
            may_issue: may_issue(&parsed),
        })
    }

    pub(super) fn parsed(&self) -> Option<X509Certificate<'_>> {
        let (_, parsed) = X509Certificate::from_der(&self.der).ok()?;
        Some(parsed)
    }

    /// The subject as programs see it.
    pub(crate) fn rfc2253_subject(&self) -> Option<String> {
        Some(super::subject::rfc2253(self.parsed()?.subject()))
    }

    /// What messages call it.
    pub(super) fn name(&self) -> String {
        let name = match self.common_name.as_str() {
            "" => &self.subject,
            name => name,
        };
        name.chars().take(MAX_NAME_CHARS).collect()
    }

    pub(super) fn is_self_signed(&self) -> bool {
        self.subject == self.issuer
    }

    pub(super) fn is_version1(&self) -> bool {
        self.parsed()
            .is_some_and(|it| it.version() == X509Version::V1)
    }

    pub(super) fn allows_client_authentication(&self) -> bool {
        self.parsed()
            .is_some_and(|it| match it.extended_key_usage() {
                Ok(Some(usage)) => usage.value.client_auth || usage.value.any,
                absent => absent.is_ok(),
            })
    }

    /// Whether its key has signed another certificate with a supported algorithm.
    pub(super) fn has_signed(&self, other: &Certificate) -> bool {
        let (Some(signer), Some(other)) = (self.parsed(), other.parsed()) else {
            return false;
        };
        let key = &signer.public_key().subject_public_key.data;
        let (content, signature) = (other.tbs_certificate.as_ref(), &other.signature_value.data);
        let algorithms = super::credentials::provider().signature_verification_algorithms;
        let mut algorithms = algorithms.all.iter();
        algorithms.any(|it| it.verify_signature(key, content, signature).is_ok())
    }

    /// Describes its key, as in "an Ed448 key", unless that is supported.
    pub(super) fn unsupported_key(&self, most_rsa_bits: usize) -> Option<String> {
        unsupported_key(&self.parsed()?, most_rsa_bits)
    }

    /// The same as a flaw, which continues "the certificate".
    pub(super) fn key_flaw(&self, most_rsa_bits: usize) -> Option<String> {
        let key = self.unsupported_key(most_rsa_bits)?;
        Some(format!(
            "has {key}, which is not supported; issue a new one that uses {KEYS}"
        ))
    }

    /// Whether current clients take its signature for forgeable.
    pub(super) fn is_weakly_signed(&self) -> bool {
        let id = self
            .parsed()
            .map(|it| it.signature_algorithm.algorithm.to_id_string());
        id.is_some_and(|id| broken_digest(&id).is_some())
    }

    pub(super) fn signature_flaw(&self) -> Option<String> {
        signature_flaw(&self.parsed()?)
    }

    pub(crate) fn has_roles(&self) -> bool {
        !self.roles.is_empty()
    }

    pub(crate) fn is_admin(&self) -> bool {
        self.roles.contains(&Role::Admin)
    }

    /// The error continues a sentence that begins with "the certificate".
    pub(crate) fn check_admin(&self) -> Result<(), String> {
        match self.is_admin() {
            true => Ok(()),
            false => Err(format!("is not an administrator's, but {self}")),
        }
    }

    /// Checks that it stands for a node. The error continues a sentence that begins with "the certificate".
    pub(crate) fn check_node(&self, node: &NodeName) -> Result<(), String> {
        if !self.roles.is_empty() {
            self.check_node_role(&node.name)?;
        }
        let is_valid = |host| {
            let parsed = ParsedCertificate::try_from(&self.der);
            parsed.is_ok_and(|parsed| verify_server_name(&parsed, &host).is_ok())
        };
        if node.host().is_ok_and(is_valid) {
            return Ok(());
        }
        let NodeName { name, host } = node;
        Err(match self.hosts.join(", ").as_str() {
            "" => format!("has no alternative name for {host}, the host of {name}"),
            hosts => format!("is not valid for {host}, the host of {name}, but for {hosts}"),
        })
    }

    /// The same for a node whose host is not known.
    pub(crate) fn check_node_role(&self, name: &str) -> Result<(), String> {
        match self.roles.contains(&Role::Node(name.to_owned())) {
            true => Ok(()),
            false => Err(format!("is not that of {name}, but {self}")),
        }
    }
}

/// Says whose certificate it is.
impl fmt::Display for Certificate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.roles.first() {
            Some(Role::Node(name)) => write!(f, "that of the node {name}"),
            Some(Role::Admin) => write!(f, "that of the administrator `{}`", self.common_name),
            Some(Role::Client) => write!(f, "that of the client `{}`", self.common_name),
            None => write!(f, "that of `{}`", self.subject),
        }
    }
}

/// Version 1 has no way to mark an authority.
fn may_issue(certificate: &X509Certificate) -> bool {
    let signs_certificates =
        || matches!(certificate.key_usage(), Ok(Some(usage)) if usage.value.key_cert_sign());
    match certificate.basic_constraints() {
        Ok(Some(constraints)) => constraints.value.ca,
        Ok(None) => certificate.version() == X509Version::V1 || signs_certificates(),
        Err(_) => false,
    }
}

fn ip(bytes: &[u8]) -> Option<IpAddr> {
    let v4 = <[u8; 4]>::try_from(bytes).map(IpAddr::from);
    v4.or(<[u8; 16]>::try_from(bytes).map(IpAddr::from)).ok()
}
