//! A certificate with its key and the trusted authorities, ready to start sessions.
//!
//! No session is ever resumed, so each connection is checked against the current authorities and the current time.

use super::algorithms::MAX_VERIFIED_RSA_BITS;
use super::authorities::Authorities;
use super::certificate::{Certificate, NodeName};
use super::chain::Chain;
use super::expiry::{Expiry, Position};
use super::flaw::{self, Purpose};
use super::key::certify;
use super::outcome::refusal;
use super::pem::Pems;
use super::refusal::to_io;
use super::session::Session;
use super::verifier::Verifier;
use crate::setup::{ClientCertificates, TlsFiles};
use rustls::client::Resumption;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::NoServerSessionStorage;
use rustls::server::danger::ClientCertVerifier;
use rustls::sign::SingleCertAndKey;
use rustls::{ClientConfig, ClientConnection, ServerConfig, ServerConnection};
use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::SystemTime;

/// What credentials are for.
#[derive(Clone, Debug)]
pub(crate) enum Usage {
    /// Both ends of the links of a node. It has no name to check if it listens on all addresses.
    Node(Option<NodeName>),
    Admin,
    Port(ClientCertificates),
}

impl Usage {
    pub(crate) fn of_node(node: &str, place: &str) -> Usage {
        // Only the cluster files of the others know the host of a node that has no address of its own here.
        let is_anywhere = |place: SocketAddr| place.ip().is_unspecified();
        Usage::Node((!place.parse().is_ok_and(is_anywhere)).then(|| NodeName::new(node, place)))
    }
}

pub(crate) struct Credentials {
    pems: Pems,
    /// The own certificate, and those of its file that lead to its authority.
    chain: Vec<Certificate>,
    verifier: Arc<Verifier>,
    server: Arc<ServerConfig>,
    client: Arc<ClientConfig>,
}

#[allow(
    deprecated,
    reason = "it has no post-quantum key exchange; SECURITY.md says so"
)]
pub(super) fn provider() -> CryptoProvider {
    rustls::crypto::ring::default_provider()
}

/// Errors are sentences that name a file.
impl Credentials {
    pub(crate) fn load(files: &TlsFiles, usage: Usage) -> Result<Credentials, String> {
        Credentials::new(Pems::read(files)?, usage)
    }

    pub(super) fn new(pems: Pems, usage: Usage) -> Result<Credentials, String> {
        let provider = Arc::new(provider());
        let (own, certified) = certify(&pems, &provider)?;
        let certified = Arc::new(SingleCertAndKey::from(certified));
        let authorities = match (&pems.authority, &usage) {
            (Some(pem), _) => Authorities::read(pem, &own)?,
            (None, Usage::Port(ClientCertificates::None)) => Authorities::default(),
            (None, _) => return Err("checking certificates needs an authority".to_owned()),
        };
        let trusted = authorities.certificates();
        let chain = Chain::follow(&own[0], &own[1..], trusted, Certificate::has_signed);
        if let Some(index) = chain.authority {
            authorities.note_used(index);
        }
        let chain = chain.presented.into_iter().cloned().collect();
        let verifier = Arc::new(Verifier {
            authorities,
            usage,
            algorithms: provider.signature_verification_algorithms,
            own,
        });
        let mut server = ServerConfig::builder_with_provider(provider.clone())
            .with_safe_default_protocol_versions()
            .map_err(|error| error.to_string())?
            .with_client_cert_verifier(verifier.clone())
            .with_cert_resolver(certified.clone());
        server.session_storage = Arc::new(NoServerSessionStorage {});
        server.send_tls13_tickets = 0;
        let mut client = ClientConfig::builder_with_provider(provider)
            .with_protocol_versions(&[&rustls::version::TLS13])
            .map_err(|error| error.to_string())?
            .dangerous()
            .with_custom_certificate_verifier(verifier.clone())
            .with_client_cert_resolver(certified);
        client.resumption = Resumption::disabled();
        Ok(Credentials {
            pems,
            chain,
            verifier,
            server: Arc::new(server),
            client: Arc::new(client),
        })
    }

    /// When each certificate in use expires, with its file.
    pub(crate) fn expiry_times(&self) -> impl Iterator<Item = (String, SystemTime)> {
        self.expiries().map(|expiry| {
            (
                expiry.file.display().to_string(),
                expiry.certificate.expires,
            )
        })
    }

    pub(super) fn pems(&self) -> &Pems {
        &self.pems
    }

    pub(super) fn file(&self) -> &Path {
        self.pems.certificate.path()
    }

    /// Checks that the other side has no reason to refuse the own certificate now.
    pub(super) fn check_own(&self) -> Result<(), String> {
        let (own, verifier) = (&self.chain[0], &self.verifier);
        // The other side has its own copy of a root.
        let issuers = self.chain[1..].iter().filter(|it| !it.is_self_signed());
        let dated: Vec<_> = [own].into_iter().chain(issuers).collect();
        let dates = flaw::check_dates(&dated).map_err(|error| flaw::describe(&error));
        let checked = dates.and_then(|()| match &verifier.usage {
            // A node is both a client and a server of the others.
            Usage::Node(name) => {
                verifier.check_own(Purpose::Client)?;
                verifier.check_own(Purpose::Server)?;
                name.iter().try_for_each(|name| own.check_node(name))
            }
            Usage::Admin | Usage::Port(_) => Ok(()),
        });
        checked.map_err(|flaw| format!("the certificate in {} {flaw}", self.file().display()))
    }

    /// The certificates that connections depend on.
    pub(crate) fn expiries(&self) -> impl Iterator<Item = Expiry<'_>> {
        let own = self.chain.iter().enumerate();
        let own = own.map(|(index, certificate)| Expiry {
            file: self.file(),
            certificate,
            position: if index == 0 {
                Position::Own
            } else {
                Position::Issuer
            },
        });
        let Verifier {
            authorities, usage, ..
        } = &*self.verifier;
        let trusted = self.pems.authority.iter().flat_map(move |pem| {
            let in_use = authorities.in_use(matches!(usage, Usage::Port(_)));
            in_use.map(|certificate| Expiry {
                file: pem.path(),
                certificate,
                position: Position::Trusted,
            })
        });
        own.chain(trusted)
    }

    /// Names the own certificate and the trusted one that expire next, if that is soon or has happened.
    pub(crate) fn expiry_warnings(&self) -> impl Iterator<Item = String> {
        [false, true].into_iter().filter_map(|is_trusted| {
            let all = self.expiries();
            let due = all.filter(|it| {
                (it.position == Position::Trusted) == is_trusted && it.is_due(&self.chain[0])
            });
            Some(due.min_by_key(|it| it.certificate.expires)?.warning())
        })
    }

    /// Names the trusted certificates that cannot work. A client that has one may not even present it.
    pub(super) fn unusable_authorities(&self) -> impl Iterator<Item = String> {
        let trusted = self.verifier.authorities.certificates().iter();
        trusted.filter_map(|it| {
            let flaw = it.key_flaw(MAX_VERIFIED_RSA_BITS)?;
            let (name, file) = (it.name(), self.pems.authority.as_ref()?.path().display());
            let text = format!("the trusted certificate `{name}` in {file} {flaw}");
            (it.expires > SystemTime::now()).then_some(text)
        })
    }

    /// Warns of a signature in the own chain that most clients of a port refuse. For nodes, that is a flaw.
    pub(super) fn warn_of_weak_signature(&self) -> Option<String> {
        let mut signed = self.chain.iter().filter(|it| !it.is_self_signed());
        let weak = signed.find(|it| it.is_weakly_signed())?;
        let (name, file, flaw) = (weak.name(), self.file().display(), weak.signature_flaw()?);
        let is_port = matches!(self.verifier.usage, Usage::Port(_));
        is_port.then(|| format!("the certificate `{name}` in {file} {flaw}"))
    }

    /// Warns if the client of another port has a certificate with which it can issue certificates for this one.
    pub(crate) fn warn_of_issuer(&self, client: &Session) -> Option<String> {
        let authorities = &self.verifier.authorities;
        let index = authorities.find(client.peer_chain().first()?)?;
        let file = self.pems.authority.as_ref()?.path().display();
        authorities.certificates()[index].may_issue.then(|| format!(
            "a client can issue certificates for nodes and administrators, because its own is an authority in {file}; \
             give the port for clients an authority file of its own"
        ))
    }

    /// Checks the client of a session that earlier credentials have accepted.
    pub(crate) fn check_client(&self, session: &Session) -> io::Result<()> {
        self.check_chain(session.peer_chain())
    }

    pub(super) fn check_chain(&self, chain: &[CertificateDer]) -> io::Result<()> {
        let Some((own, others)) = chain.split_first() else {
            return Ok(());
        };
        let verifier = &self.verifier;
        let verified = verifier.verify_client_cert(own, others, UnixTime::now());
        verified.map(drop).map_err(|error| to_io(&error))
    }

    pub(super) fn server_config(&self) -> Arc<ServerConfig> {
        self.server.clone()
    }

    pub(crate) fn accept(&self) -> io::Result<Session> {
        let tls = ServerConnection::new(self.server.clone()).map_err(io::Error::other)?;
        Ok(Session::accepted(tls))
    }

    /// Starts a session that fails unless it reaches this node.
    pub(crate) fn connect(&self, node: &NodeName) -> io::Result<Session> {
        let tls = ClientConnection::new(self.client.clone(), node.host().map_err(refusal)?);
        let tls = tls.map_err(io::Error::other)?;
        Ok(Session::connected(tls, node.clone(), self.verifier.clone()))
    }
}
