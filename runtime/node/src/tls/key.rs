//! Loads a private key, and finds its certificate.

use super::algorithms::{KEYS, MAX_SIGNING_RSA_BITS};
use super::certificate::Certificate;
use super::pem::Pems;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::PrivateKeyDer;
use rustls::sign::CertifiedKey;
use x509_parser::der_parser::parse_der;

/// Returns the chain with the certificate of the key first, wherever the file has it.
pub(super) fn certify(
    pems: &Pems,
    provider: &CryptoProvider,
) -> Result<(Vec<Certificate>, CertifiedKey), String> {
    let (mut chain, der) = (pems.certificate.certificates()?, pems.key.key()?);
    let file = pems.certificate.path().display();
    let load = |der| provider.key_provider.load_private_key(der).ok();
    let key = load(der.clone_key()).or_else(|| {
        let mut completed = chain.iter().filter_map(|it| add_public_key(&der, it));
        completed.find_map(load)
    });
    let key = key.ok_or_else(|| {
        let is_issuer = |it: &Certificate| {
            let mut others = chain.iter().filter(|other| other.der != it.der);
            others.any(|other| other.issuer == it.subject)
        };
        let own = chain.iter().find(|it| !is_issuer(it)).unwrap_or(&chain[0]);
        match own.key_flaw(MAX_SIGNING_RSA_BITS) {
            Some(flaw) => pems.key.error(&format!(
                "has no usable key: the certificate in {file} {flaw}"
            )),
            None => pems.key.error(&format!(
                "has no usable key for {file}; use that certificate's key, which must be {KEYS}"
            )),
        }
    })?;
    let is_own = |it: &Certificate| key.public_key().is_some_and(|key| *key == it.public_key);
    let own = chain.iter().position(is_own).ok_or_else(|| {
        pems.key.error(&format!(
            "is not the key of {file}; use the key for which that certificate was issued, or issue one for this key"
        ))
    })?;
    chain[..=own].rotate_right(1);
    let encoded = chain.iter().map(|it| it.der.clone()).collect();
    Ok((chain, CertifiedKey::new(encoded, key)))
}

/// Java writes ECDSA keys without their public half, which ring insists on. This takes it from a certificate, and ring
/// then checks that the halves belong together.
fn add_public_key(key: &PrivateKeyDer, of: &Certificate) -> Option<PrivateKeyDer<'static>> {
    fn field(sequence: &[u8], index: usize) -> Option<&[u8]> {
        let (_, parsed) = parse_der(sequence).ok()?;
        parsed.as_sequence().ok()?.get(index)?.as_slice().ok()
    }
    fn encode(tag: u8, content: &[u8]) -> Option<Vec<u8>> {
        let length = u8::try_from(content.len()).ok()?;
        let long_form: &[u8] = if length < 0x80 { &[] } else { &[0x81] };
        Some([&[tag], long_form, &[length], content].concat())
    }
    let sec1 = match key {
        PrivateKeyDer::Sec1(key) => key.secret_sec1_der(),
        other => field(other.secret_der(), 2)?,
    };
    let point = [&[0], &*of.parsed()?.public_key().subject_public_key.data].concat();
    // RFC 5915: a sequence of the version, the private key, and the public key as a tagged bit string.
    let fields = [
        encode(0x02, &[1])?,
        encode(0x04, field(sec1, 1)?)?,
        encode(0xa1, &encode(0x03, &point)?)?,
    ];
    Some(PrivateKeyDer::Sec1(encode(0x30, &fields.concat())?.into()))
}
