//! A certificate with its key and the trusted authorities, ready to start sessions.
//!
//! No session is ever resumed, so each connection is checked against the current authorities and the current time.

use super::certificate::{Certificate, NodeName};
use super::pem::{Pem, Pems};
use super::refusal::{flaw, refusal, to_io};
use super::session::Session;
use super::version1::WithVersion1;
use crate::setup::{ClientCertificates, TlsFiles};
use rustls::client::{Resumption, verify_server_cert_signed_by_trust_anchor};
use rustls::crypto::CryptoProvider;
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::danger::ClientCertVerifier;
use rustls::server::{NoServerSessionStorage, ParsedCertificate, WebPkiClientVerifier};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{ClientConfig, ClientConnection, RootCertStore, ServerConfig, ServerConnection};
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::SystemTime;

/// What credentials are for.
#[derive(Clone)]
pub(crate) enum Usage {
    /// Both ends of the links of a node. It has no name to check if it listens on all addresses.
    Node(Option<NodeName>),
    Admin,
    Port(ClientCertificates),
}

pub(crate) struct Credentials {
    pems: Pems,
    usage: Usage,
    /// The own certificate comes first.
    chain: Vec<Certificate>,
    provider: Arc<CryptoProvider>,
    roots: Arc<RootCertStore>,
    verifier: Arc<dyn ClientCertVerifier>,
    server: Arc<ServerConfig>,
    client: Arc<ClientConfig>,
}

/// Errors are sentences that name a file.
impl Credentials {
    pub(crate) fn load(files: &TlsFiles, usage: Usage) -> Result<Credentials, String> {
        Credentials::new(Pems::read(files)?, usage)
    }

    pub(super) fn new(pems: Pems, usage: Usage) -> Result<Credentials, String> {
        #[allow(
            deprecated,
            reason = "it has no post-quantum key exchange; SECURITY.md says so"
        )]
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let (chain, certified) = certify(&pems, &provider)?;
        let certified = Arc::new(SingleCertAndKey::from(certified));
        let (roots, authorities) = pems.authority.as_ref().map_or_else(
            || Ok((Arc::new(RootCertStore::empty()), Vec::new())),
            read_authorities,
        )?;
        let verifier = client_verifier(&usage, &roots, authorities, &provider)?;
        let mut server = ServerConfig::builder_with_provider(provider.clone())
            .with_safe_default_protocol_versions()
            .map_err(|error| error.to_string())?
            .with_client_cert_verifier(verifier.clone())
            .with_cert_resolver(certified.clone());
        server.session_storage = Arc::new(NoServerSessionStorage {});
        server.send_tls13_tickets = 0;
        let mut client = ClientConfig::builder_with_provider(provider.clone())
            .with_protocol_versions(&[&rustls::version::TLS13])
            .map_err(|error| error.to_string())?
            .with_root_certificates(roots.clone())
            .with_client_cert_resolver(certified);
        client.resumption = Resumption::disabled();
        Ok(Credentials {
            pems,
            usage,
            chain,
            provider,
            roots,
            verifier,
            server: Arc::new(server),
            client: Arc::new(client),
        })
    }

    pub(super) fn pems(&self) -> &Pems {
        &self.pems
    }

    pub(crate) fn file(&self) -> &Path {
        self.pems.certificate.path()
    }

    pub(crate) fn certificate(&self) -> &Certificate {
        &self.chain[0]
    }

    /// Checks that the other side has no reason to refuse the own certificate now.
    pub(super) fn check_own(&self) -> Result<(), String> {
        let (own, now) = (self.certificate(), SystemTime::now());
        let checked = match &self.usage {
            _ if now > own.expires => Err("has expired".to_owned()),
            _ if now < own.begins => Err("is not valid yet".to_owned()),
            Usage::Node(name) => self
                .check_own_chain()
                .map_err(|error| flaw(&error))
                .and_then(|()| name.iter().try_for_each(|name| own.check_node(name))),
            Usage::Admin | Usage::Port(_) => Ok(()),
        };
        checked.map_err(|flaw| format!("the certificate in {} {flaw}", self.file().display()))
    }

    /// A node is both a client and a server of the others.
    fn check_own_chain(&self) -> Result<(), rustls::Error> {
        let (own, now) = (&self.certificate().der, UnixTime::now());
        let others = encoded(&self.chain[1..]);
        self.verifier.verify_client_cert(own, &others, now)?;
        let algorithms = self.provider.signature_verification_algorithms.all;
        let own = ParsedCertificate::try_from(own)?;
        verify_server_cert_signed_by_trust_anchor(&own, &self.roots, &others, now, algorithms)
    }

    /// Checks the client of a session that earlier credentials have accepted.
    pub(crate) fn check_client(&self, session: &Session) -> io::Result<()> {
        let Some((own, others)) = session.peer_chain().split_first() else {
            return Ok(());
        };
        let verifier = &self.verifier;
        let verified = verifier.verify_client_cert(own, others, UnixTime::now());
        verified.map(drop).map_err(|error| to_io(&error))
    }

    pub(crate) fn accept(&self) -> io::Result<Session> {
        let tls = ServerConnection::new(self.server.clone()).map_err(io::Error::other)?;
        Ok(Session::new(tls.into(), None))
    }

    /// Starts a session that fails unless it reaches this node.
    pub(crate) fn connect(&self, node: &NodeName) -> io::Result<Session> {
        let tls = ClientConnection::new(self.client.clone(), node.host().map_err(refusal)?);
        let tls = tls.map_err(io::Error::other)?;
        Ok(Session::new(tls.into(), Some(node.clone())))
    }
}

/// Returns the chain with the certificate of the key first, wherever the file has it.
fn certify(
    pems: &Pems,
    provider: &CryptoProvider,
) -> Result<(Vec<Certificate>, CertifiedKey), String> {
    let mut chain = pems.certificate.certificates()?;
    let key = provider.key_provider.load_private_key(pems.key.key()?);
    let key = key.map_err(|_| {
        let problem =
            "has no usable key; use ECDSA P-256 or P-384, Ed25519, or RSA with 2048 to 4096 bits";
        pems.key.error(problem)
    })?;
    let is_own = |it: &Certificate| key.public_key().is_some_and(|key| *key == it.public_key);
    let own = chain.iter().position(is_own).ok_or_else(|| {
        let file = pems.certificate.path().display();
        pems.key.error(&format!("is not the key of {file}"))
    })?;
    chain[..=own].rotate_right(1);
    let certified = CertifiedKey::new(encoded(&chain), key);
    Ok((chain, certified))
}

fn read_authorities(pem: &Pem) -> Result<(Arc<RootCertStore>, Vec<Certificate>), String> {
    let (mut roots, authorities) = (RootCertStore::empty(), pem.certificates()?);
    for authority in &authorities {
        let unusable = |_| pem.error(&format!("has an unusable certificate, {authority}"));
        roots.add(authority.der.clone()).map_err(unusable)?;
    }
    Ok((Arc::new(roots), authorities))
}

fn client_verifier(
    usage: &Usage,
    roots: &Arc<RootCertStore>,
    authorities: Vec<Certificate>,
    provider: &Arc<CryptoProvider>,
) -> Result<Arc<dyn ClientCertVerifier>, String> {
    let builder = WebPkiClientVerifier::builder_with_provider(roots.clone(), provider.clone());
    let builder = match usage {
        Usage::Port(ClientCertificates::None) => return Ok(WebPkiClientVerifier::no_client_auth()),
        Usage::Port(ClientCertificates::Optional) => builder.allow_unauthenticated(),
        _ => builder,
    };
    let missing = |_| "checking certificates needs an authority".to_owned();
    let others = builder.build().map_err(missing)?;
    Ok(match usage {
        Usage::Port(_) => Arc::new(WithVersion1 {
            others,
            authorities,
            algorithms: provider.signature_verification_algorithms,
        }),
        Usage::Node(_) | Usage::Admin => others,
    })
}

fn encoded(chain: &[Certificate]) -> Vec<CertificateDer<'static>> {
    chain.iter().map(|it| it.der.clone()).collect()
}
