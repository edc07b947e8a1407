//! Decides whether the other side's certificate is trusted, and whether the other side has its key.
//!
//! All ports accept the chains that webpki verifies. Ports for clients accept two more kinds, as Redis and ZooKeeper do:
//! a certificate that is itself in the `authority` file, and one of X.509 version 1 that an authority has signed directly.

use super::algorithms::MAX_VERIFIED_RSA_BITS;
use super::authorities::Authorities;
use super::certificate::Certificate;
use super::chain::Chain;
use super::credentials::Usage;
use super::flaw::{self, Purpose};
use crate::setup::ClientCertificates;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::verify_server_name;
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls13_signature_with_raw_key};
use rustls::pki_types::{CertificateDer, ServerName, SubjectPublicKeyInfoDer, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{CertificateError, DigitallySignedStruct, DistinguishedName, Error, SignatureScheme};
use std::time::{Duration, UNIX_EPOCH};
use webpki::{EndEntityCert, KeyUsage, RawPublicKeyEntity};

#[derive(Debug)]
pub(super) struct Verifier {
    pub(super) authorities: Authorities,
    pub(super) usage: Usage,
    pub(super) algorithms: WebPkiSupportedAlgorithms,
    /// The own certificate, and then the rest of its file.
    pub(super) own: Vec<Certificate>,
}

impl Verifier {
    /// Why a node that trusts the same authorities would refuse the own certificate. It continues "the certificate".
    pub(super) fn check_own(&self, purpose: Purpose) -> Result<(), String> {
        let others: Vec<_> = self.own[1..].iter().map(|it| it.der.clone()).collect();
        let verified = self.verify(&self.own[0].der, &others, UnixTime::now(), purpose);
        verified.map_err(|error| flaw::describe(&error))
    }

    fn is_for_clients(&self) -> bool {
        matches!(self.usage, Usage::Port(_))
    }

    fn verify(
        &self,
        der: &CertificateDer,
        others: &[CertificateDer],
        now: UnixTime,
        purpose: Purpose,
    ) -> Result<(), CertificateError> {
        let own = Certificate::parse(der);
        if let Some(flaw) = own
            .as_ref()
            .and_then(|it| it.key_flaw(MAX_VERIFIED_RSA_BITS))
        {
            return Err(flaw::other(flaw));
        }
        let lenient = own.as_ref().filter(|_| self.is_for_clients());
        let verified = match (lenient, self.authorities.find(der)) {
            (Some(own), Some(index)) => Ok(check_alone(own, now).map(|()| index)?),
            (Some(own), None) if own.is_version1() => {
                check_alone(own, now)?;
                self.find_signer(own, others)
            }
            _ => self.verify_chain(der, others, now, purpose),
        };
        let error = match verified {
            Ok(authority) => {
                self.authorities.note_used(authority);
                return Ok(());
            }
            Err(error) => error,
        };
        let own = own.ok_or(CertificateError::BadEncoding)?;
        let others: Vec<_> = others.iter().filter_map(Certificate::parse).collect();
        let trusted = self.authorities.certificates();
        // Anybody can send a chain, so explaining it verifies no further signatures.
        let chain = Chain::follow(&own, &others, trusted, |_, _| true);
        let refused = flaw::Refused {
            authority: chain.authority.map(|index| &trusted[index]),
            presented: &chain.presented,
            purpose,
            is_for_clients: self.is_for_clients(),
        };
        Err(refused.explain(&error))
    }

    /// Returns the index of the authority.
    fn verify_chain(
        &self,
        der: &CertificateDer,
        others: &[CertificateDer],
        now: UnixTime,
        purpose: Purpose,
    ) -> Result<usize, webpki::Error> {
        let usage = match purpose {
            Purpose::Client => KeyUsage::client_auth(),
            Purpose::Server => KeyUsage::server_auth(),
        };
        let (own, anchors) = (
            EndEntityCert::try_from(der)?,
            self.authorities.anchors_for(der),
        );
        let algorithms = self.algorithms.all;
        let path = own.verify_for_usage(algorithms, anchors, others, now, usage, None, None)?;
        let index = anchors.iter().position(|it| it == path.anchor());
        index.ok_or(webpki::Error::UnknownIssuer)
    }

    /// Returns the index of the authority that has signed a certificate of version 1.
    fn find_signer(
        &self,
        own: &Certificate,
        others: &[CertificateDer],
    ) -> Result<usize, webpki::Error> {
        let trusted = self.authorities.certificates();
        let is_named = |it: &Certificate| it.may_issue && it.subject == own.issuer;
        let mut all = trusted.iter();
        match all.position(|it| is_named(it) && it.has_signed(own)) {
            Some(index) => Ok(index),
            None if trusted.iter().any(is_named) => {
                Err(webpki::Error::InvalidSignatureForPublicKey)
            }
            None if others.is_empty() => Err(webpki::Error::UnknownIssuer),
            None => Err(webpki::Error::UnsupportedCertVersion),
        }
    }

    fn verify_tls12(
        &self,
        message: &[u8],
        der: &CertificateDer,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let key = public_key(der)?;
        let key = RawPublicKeyEntity::try_from(&key).map_err(|_| CertificateError::BadEncoding)?;
        let schemes = self.algorithms.mapping.iter();
        let mut algorithms = schemes
            .filter(|(scheme, _)| *scheme == signed.scheme)
            .flat_map(|(_, algorithms)| *algorithms);
        let is_valid = algorithms.any(|it| {
            key.verify_signature(*it, message, signed.signature())
                .is_ok()
        });
        let valid = is_valid.then(HandshakeSignatureValid::assertion);
        valid.ok_or(CertificateError::BadSignature.into())
    }

    fn verify_tls13(
        &self,
        message: &[u8],
        der: &CertificateDer,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature_with_raw_key(message, &public_key(der)?, signed, &self.algorithms)
    }
}

/// Checks the dates and the purpose of a client's certificate that webpki does not see.
fn check_alone(own: &Certificate, now: UnixTime) -> Result<(), CertificateError> {
    let now = UNIX_EPOCH + Duration::from_secs(now.as_secs());
    if now < own.begins {
        Err(CertificateError::NotValidYet)
    } else if now > own.expires {
        Err(CertificateError::Expired)
    } else if !own.allows_client_authentication() {
        Err(flaw::wrong_purpose(Purpose::Client))
    } else {
        Ok(())
    }
}

/// rustls could not take the key from a certificate of version 1.
fn public_key(der: &CertificateDer) -> Result<SubjectPublicKeyInfoDer<'static>, CertificateError> {
    match EndEntityCert::try_from(der) {
        Ok(parsed) => Ok(parsed.subject_public_key_info()),
        Err(_) => Certificate::parse(der)
            .map(|parsed| parsed.public_key.into())
            .ok_or(CertificateError::BadEncoding),
    }
}

/// The methods that both of rustls's traits have.
macro_rules! handshake_signatures {
    () => {
        fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
            self.algorithms.supported_schemes()
        }

        fn verify_tls12_signature(
            &self,
            message: &[u8],
            der: &CertificateDer,
            signed: &DigitallySignedStruct,
        ) -> Result<HandshakeSignatureValid, Error> {
            self.verify_tls12(message, der, signed)
        }

        fn verify_tls13_signature(
            &self,
            message: &[u8],
            der: &CertificateDer,
            signed: &DigitallySignedStruct,
        ) -> Result<HandshakeSignatureValid, Error> {
            self.verify_tls13(message, der, signed)
        }
    };
}

impl ClientCertVerifier for Verifier {
    handshake_signatures!();

    fn offer_client_auth(&self) -> bool {
        !matches!(self.usage, Usage::Port(ClientCertificates::None))
    }

    fn client_auth_mandatory(&self) -> bool {
        self.offer_client_auth() && !matches!(self.usage, Usage::Port(ClientCertificates::Optional))
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        self.authorities.names()
    }

    fn verify_client_cert(
        &self,
        der: &CertificateDer,
        others: &[CertificateDer],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        self.verify(der, others, now, Purpose::Client)?;
        Ok(ClientCertVerified::assertion())
    }
}

impl ServerCertVerifier for Verifier {
    handshake_signatures!();

    fn verify_server_cert(
        &self,
        der: &CertificateDer,
        others: &[CertificateDer],
        name: &ServerName,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        self.verify(der, others, now, Purpose::Server)?;
        verify_server_name(&ParsedCertificate::try_from(der)?, name)?;
        Ok(ServerCertVerified::assertion())
    }
}
