//! Client certificates of X.509 version 1, which rustls refuses.
//!
//! `openssl x509 -req` wrote them by default until OpenSSL 3.2, so many clients of Redis and ZooKeeper have one. They are
//! accepted if a trusted authority has signed them directly. They have no extensions, and so no use on the node port.

use super::certificate::Certificate;
use rustls::client::danger::HandshakeSignatureValid;
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls13_signature_with_raw_key};
use rustls::pki_types::{CertificateDer, SignatureVerificationAlgorithm, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{CertificateError, DigitallySignedStruct, DistinguishedName, Error, SignatureScheme};
use std::sync::Arc;
use x509_parser::prelude::{FromDer, X509Certificate, X509Version};

#[derive(Debug)]
pub(super) struct WithVersion1 {
    /// Verifies all other certificates.
    pub(super) others: Arc<dyn ClientCertVerifier>,
    pub(super) authorities: Vec<Certificate>,
    pub(super) algorithms: WebPkiSupportedAlgorithms,
}

fn parse<'a>(der: &'a CertificateDer) -> Option<X509Certificate<'a>> {
    X509Certificate::from_der(der).ok().map(|(_, found)| found)
}

fn version1<'a>(der: &'a CertificateDer) -> Option<X509Certificate<'a>> {
    parse(der).filter(|found| found.version() == X509Version::V1)
}

fn is_signed_by(
    signer: &X509Certificate,
    algorithms: &[&dyn SignatureVerificationAlgorithm],
    message: &[u8],
    signature: &[u8],
) -> bool {
    let key = &signer.public_key().subject_public_key.data;
    let mut algorithms = algorithms.iter();
    algorithms.any(|algorithm| algorithm.verify_signature(key, message, signature).is_ok())
}

impl ClientCertVerifier for WithVersion1 {
    fn client_auth_mandatory(&self) -> bool {
        self.others.client_auth_mandatory()
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        self.others.root_hint_subjects()
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.others.supported_verify_schemes()
    }

    fn verify_client_cert(
        &self,
        der: &CertificateDer,
        intermediates: &[CertificateDer],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        let Some(client) = version1(der) else {
            return self.others.verify_client_cert(der, intermediates, now);
        };
        let (content, signature) = (
            client.tbs_certificate.as_ref(),
            &client.signature_value.data,
        );
        let mut authorities = self.authorities.iter().filter_map(|it| parse(&it.der));
        let is_trusted = authorities.any(|authority| {
            authority.subject().as_raw() == client.issuer().as_raw()
                && is_signed_by(&authority, self.algorithms.all, content, signature)
        });
        let (now, validity) = (now.as_secs() as i64, client.validity());
        if !is_trusted {
            Err(CertificateError::UnknownIssuer.into())
        } else if now < validity.not_before.timestamp() {
            Err(CertificateError::NotValidYet.into())
        } else if now > validity.not_after.timestamp() {
            Err(CertificateError::Expired.into())
        } else {
            Ok(ClientCertVerified::assertion())
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        der: &CertificateDer,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let Some(client) = version1(der) else {
            return self.others.verify_tls12_signature(message, der, signed);
        };
        let is_valid = self.algorithms.mapping.iter().any(|(scheme, algorithms)| {
            *scheme == signed.scheme
                && is_signed_by(&client, algorithms, message, signed.signature())
        });
        let valid = is_valid.then(HandshakeSignatureValid::assertion);
        valid.ok_or(CertificateError::BadSignature.into())
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        der: &CertificateDer,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let Some(client) = version1(der) else {
            return self.others.verify_tls13_signature(message, der, signed);
        };
        let key = client.public_key().raw.into();
        verify_tls13_signature_with_raw_key(message, &key, signed, &self.algorithms)
    }
}
