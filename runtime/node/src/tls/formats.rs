//! Recognises the files that people mistake for a certificate or a key in PEM form, and says how to convert them.
//!
//! Each text continues a sentence that begins with the name of the file.

use rustls::pki_types::PrivateKeyDer;
use x509_parser::der_parser::asn1_rs::{FromBer, Header};
use x509_parser::prelude::{FromDer, X509Certificate};

const FROM_PKCS12: &str = "openssl pkcs12 -nodes -in";

/// Explains a file without any PEM section.
pub(super) fn explain_other(bytes: &[u8], file: &str) -> String {
    let content = Header::from_ber(bytes).map_or(&[][..], |(content, _)| content);
    let (what, command) = match (bytes, content) {
        ([0xfe, 0xed, 0xfe, 0xed, ..] | [0xce, 0xce, 0xce, 0xce, ..], _) => (
            "a Java key store",
            format!(
                "keytool -importkeystore -srckeystore {file} -destkeystore new.p12 -deststoretype pkcs12`, \
                 and then `{FROM_PKCS12} new.p12"
            ),
        ),
        // A sequence that begins with the version 3, or with an object identifier.
        ([0x30, ..], [0x02, 1, 3, 0x30, ..]) => {
            ("a PKCS#12 key store", format!("{FROM_PKCS12} {file}"))
        }
        ([0x30, ..], [0x06, ..]) => (
            "a PKCS#7 bundle",
            format!("openssl pkcs7 -inform der -print_certs -in {file}"),
        ),
        _ if X509Certificate::from_der(bytes).is_ok() => (
            "a certificate in DER form",
            format!("openssl x509 -inform der -in {file}"),
        ),
        _ if PrivateKeyDer::try_from(bytes).is_ok() => (
            "a key in DER form",
            format!("openssl pkey -inform der -in {file}"),
        ),
        // This is how Kubernetes shows a secret.
        _ if bytes.starts_with(b"LS0tLS1CRUdJTi") => (
            "one that is encoded in Base64",
            format!("openssl base64 -d -A -in {file}"),
        ),
        _ => {
            return "is not a PEM file; those have a line that starts with `-----BEGIN`".to_owned();
        }
    };
    format!("is not a PEM file, but {what}; convert it with `{command} -out new.pem`")
}

/// Explains a PEM file in which no certificate was found.
pub(super) fn explain_no_certificate(text: &str, file: &str) -> String {
    let has = |label: &str| text.contains(&format!("{label}-----"));
    let convert = |what: &str, command: &str| {
        format!(", but {what}; convert it with `openssl {command} -in {file} -out new.pem`")
    };
    let rest = if has("CERTIFICATE REQUEST") {
        ", but a request for one; have your authority sign it".to_owned()
    } else if has("PKCS7") {
        convert("a PKCS#7 bundle", "pkcs7 -print_certs")
    } else if has("TRUSTED CERTIFICATE") {
        convert("one with OpenSSL's trust settings", "x509")
    } else if has(" KEY") {
        ", but a key; name the certificate's file instead".to_owned()
    } else {
        "; it needs a section `BEGIN CERTIFICATE`".to_owned()
    };
    format!("has no certificate{rest}")
}

/// Explains a PEM file in which no private key was found.
pub(super) fn explain_no_key(text: &str) -> String {
    let has = |label: &str| text.contains(&format!("BEGIN {label}-----"));
    let unsupported = |what: &str| {
        let keys = super::algorithms::KEYS;
        format!(
            "has {what}, which is not supported; create one with `openssl genpkey` that uses {keys}"
        )
    };
    if has("DSA PRIVATE KEY") {
        unsupported("a DSA key")
    } else if has("OPENSSH PRIVATE KEY") {
        unsupported("an SSH key")
    } else {
        "has no private key; name the file with the section `BEGIN PRIVATE KEY`".to_owned()
    }
}
