//! Which keys and signatures the TLS library supports, and what the others are called.
//!
//! The library has the last word on what is accepted. These names only explain its refusals.

use x509_parser::prelude::X509Certificate;
use x509_parser::public_key::PublicKey;

pub(super) const KEYS: &str = "ECDSA P-256 or P-384, Ed25519, or RSA with 2048 to 4096 bits";
/// The library can verify signatures of longer RSA keys than it can sign with.
pub(super) const MAX_VERIFIED_RSA_BITS: usize = 8192;
pub(super) const MAX_SIGNING_RSA_BITS: usize = 4096;
const MIN_RSA_BITS: usize = 2048;

const RSA: &str = "1.2.840.113549.1.1.1";
const RSA_PSS: &str = "1.2.840.113549.1.1.10";
const ECDSA: &str = "1.2.840.10045.2.1";
const ED25519: &str = "1.3.101.112";
const ED448: &str = "1.3.101.113";
/// The first byte of a point on a curve that has both its coordinates.
const UNCOMPRESSED: u8 = 4;

/// Describes the key, as in "an Ed448 key", unless it is supported.
pub(super) fn unsupported_key(of: &X509Certificate, most_rsa_bits: usize) -> Option<String> {
    let key = of.public_key();
    let name = match key.algorithm.algorithm.to_id_string().as_str() {
        ED25519 => return None,
        RSA => {
            let Ok(PublicKey::RSA(rsa)) = key.parsed() else {
                return Some("a damaged RSA key".to_owned());
            };
            let bits = count_bits(rsa.modulus);
            let is_supported = (MIN_RSA_BITS..=most_rsa_bits).contains(&bits.next_multiple_of(8));
            return (!is_supported).then(|| format!("an RSA key with {bits} bits"));
        }
        ECDSA => {
            let curve = key.algorithm.parameters.as_ref();
            let curve = curve.filter(|it| it.tag() == x509_parser::asn1_rs::Tag::Oid);
            let curve = curve.and_then(|it| Some(it.as_oid().ok()?.to_id_string()));
            match curve.as_deref() {
                Some("1.2.840.10045.3.1.7" | "1.3.132.0.34") => {
                    match key.subject_public_key.data.first() {
                        Some(&UNCOMPRESSED) => return None,
                        _ => "an ECDSA key in compressed form",
                    }
                }
                Some("1.3.132.0.35") => "an ECDSA P-521 key",
                Some("1.3.132.0.33") => "an ECDSA P-224 key",
                Some("1.3.132.0.10") => "an ECDSA secp256k1 key",
                Some(other) => return Some(format!("an ECDSA key on the curve {other}")),
                None => "an ECDSA key with explicit curve parameters",
            }
        }
        RSA_PSS => "an RSA-PSS key",
        ED448 => "an Ed448 key",
        "1.2.840.10040.4.1" => "a DSA key",
        other => return Some(format!("a key of the type {other}")),
    };
    Some(name.to_owned())
}

fn count_bits(number: &[u8]) -> usize {
    let Some(first) = number.iter().position(|byte| *byte != 0) else {
        return 0;
    };
    8 * (number.len() - first) - number[first].leading_zeros() as usize
}

/// Names the digest of a signature algorithm, if it is broken.
pub(super) fn broken_digest(algorithm: &str) -> Option<&'static str> {
    match algorithm {
        "1.2.840.113549.1.1.5" | "1.2.840.10045.4.1" | "1.3.14.3.2.29" => Some("SHA-1"),
        "1.2.840.113549.1.1.4" => Some("MD5"),
        _ => None,
    }
}

/// Explains a signature that could not be verified, if its algorithm may be why. It continues "the certificate".
pub(super) fn signature_flaw(of: &X509Certificate) -> Option<String> {
    let id = of.signature_algorithm.algorithm.to_id_string();
    let unknown = format!("the algorithm {id}");
    let name = match id.as_str() {
        // RSA with SHA-256, SHA-384 and SHA-512, and ECDSA with the first two.
        "1.2.840.113549.1.1.11" | "1.2.840.113549.1.1.12" | "1.2.840.113549.1.1.13" => return None,
        "1.2.840.10045.4.3.2" | "1.2.840.10045.4.3.3" | ED25519 => return None,
        RSA_PSS => {
            let flaw = "is signed with RSA-PSS, which is supported only with SHA-2 and a salt as long as the digest; \
                        sign it again with `-sha256 -sigopt rsa_pss_saltlen:digest`, or without PSS";
            return Some(flaw.to_owned());
        }
        "1.2.840.113549.1.1.14" | "1.2.840.10045.4.3.1" => "SHA-224",
        "1.2.840.10045.4.3.4" => "ECDSA and SHA-512",
        _ => broken_digest(&id).unwrap_or(&unknown),
    };
    Some(format!(
        "is signed with {name}, which is not supported; sign it again with SHA-256 or SHA-384"
    ))
}
