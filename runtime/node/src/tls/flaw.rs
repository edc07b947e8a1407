//! What is wrong with a certificate, and how to fix it.
//!
//! Each text continues a sentence that begins with "the certificate". It leaves out the current time, so that the log
//! recognises a repeated line.

use super::algorithms::{KEYS, MAX_VERIFIED_RSA_BITS};
use super::certificate::Certificate;
use rustls::{CertificateError, OtherError};
use std::io;
use std::sync::Arc;
use std::time::SystemTime;

const UNTRUSTED: &str = "is not from a trusted authority";
const MALFORMED: &str = "is malformed; issue a new one";

/// Which end of a connection a certificate is for.
#[derive(Clone, Copy)]
pub(super) enum Purpose {
    Client,
    Server,
}

/// Carries a text through rustls to [`describe`]. The other side gets an alert that names no reason.
pub(super) fn other(flaw: String) -> CertificateError {
    CertificateError::Other(OtherError(Arc::new(io::Error::other(flaw))))
}

pub(super) fn wrong_purpose(purpose: Purpose) -> CertificateError {
    let (end, usage) = match purpose {
        Purpose::Client => ("client", "clientAuth"),
        Purpose::Server => ("server", "serverAuth"),
    };
    other(format!(
        "may not be used for {end} authentication; add `{usage}` to the extended key usage of each certificate in its chain that has one"
    ))
}

pub(super) fn describe(error: &CertificateError) -> String {
    match error {
        CertificateError::Expired => "has expired; renew it".to_owned(),
        CertificateError::NotValidYet => "is not valid yet; check the clocks".to_owned(),
        CertificateError::UnknownIssuer => format!(
            "{UNTRUSTED}; check the `authority` file, and that the certificate's file has all intermediate certificates"
        ),
        CertificateError::BadSignature
        | CertificateError::UnsupportedSignatureAlgorithmContext { .. }
        | CertificateError::UnsupportedSignatureAlgorithmForPublicKeyContext { .. } => {
            "does not match the key that signed the handshake; give it the certificate's key"
                .to_owned()
        }
        CertificateError::NotValidForNameContext { expected, .. } => format!(
            "is not valid for {}; add that host to its subject alternative names",
            expected.to_str()
        ),
        CertificateError::Other(OtherError(flaw)) if flaw.is::<io::Error>() => flaw.to_string(),
        _ => MALFORMED.to_owned(),
    }
}

/// Finds a certificate that is not valid now. The holder's comes first in `presented`.
pub(super) fn check_dates(presented: &[&Certificate]) -> Result<(), CertificateError> {
    let now = SystemTime::now();
    let is_invalid = |it: &&Certificate| !(it.begins..=it.expires).contains(&now);
    let Some(index) = presented.iter().position(is_invalid) else {
        return Ok(());
    };
    let error = match now > presented[index].expires {
        true => CertificateError::Expired,
        false => CertificateError::NotValidYet,
    };
    Err(match index {
        0 => error,
        _ => of_issuer(presented[index], &describe(&error)),
    })
}

fn of_issuer(issuer: &Certificate, flaw: &str) -> CertificateError {
    let name = issuer.name();
    other(format!("depends on the certificate `{name}`, which {flaw}"))
}

/// A chain that verification has refused.
pub(super) struct Refused<'c> {
    /// The holder's certificate comes first.
    pub(super) presented: &'c [&'c Certificate],
    pub(super) authority: Option<&'c Certificate>,
    pub(super) purpose: Purpose,
    pub(super) is_for_clients: bool,
}

impl Refused<'_> {
    pub(super) fn explain(&self, error: &webpki::Error) -> CertificateError {
        use webpki::Error::*;
        let own = self.presented[0];
        let is_listed = self.authority.is_some_and(|it| it.der == own.der);
        // People also give an authority and its certificates the same name.
        let is_self_signed =
            own.is_self_signed() && (self.authority.is_none() || own.has_signed(own));
        let flaw = match error {
            _ if is_self_signed && self.is_for_clients => &format!(
                "{UNTRUSTED}, but self-signed; to trust it, add it to the port's `authority` file"
            ),
            _ if is_self_signed && (!is_listed || own.may_issue) => &format!(
                "{UNTRUSTED}, but self-signed; nodes and tools need one from the cluster's authority"
            ),
            CertExpired { .. } | CertNotValidYet { .. } | InvalidCertValidity => {
                let dates = check_dates(self.presented);
                return dates.err().unwrap_or(CertificateError::Expired);
            }
            UnknownIssuer
            | InvalidSignatureForPublicKey
            | UnsupportedSignatureAlgorithmContext(_)
            | UnsupportedSignatureAlgorithmForPublicKeyContext(_) => {
                let flaw = self.explain_signatures();
                return flaw.unwrap_or(CertificateError::UnknownIssuer);
            }
            RequiredEkuNotFoundContext(_) | EmptyEkuExtension => {
                return wrong_purpose(self.purpose);
            }
            CaUsedAsEndEntity => {
                "is marked as an authority; issue it again with `basicConstraints=CA:FALSE`"
            }
            EndEntityUsedAsCa => {
                "has an issuer that is not marked as an authority; issue that again with `basicConstraints=CA:TRUE`"
            }
            UnsupportedCertVersion if own.is_version1() => {
                "has X.509 version 1; issue it again with an extension, such as `subjectAltName`"
            }
            UnsupportedCertVersion => {
                "has an intermediate certificate of X.509 version 1; issue that again with `basicConstraints=CA:TRUE`"
            }
            UnsupportedCriticalExtension => {
                "or its issuer has a critical extension that is not supported; issue it again without that"
            }
            NameConstraintViolation => {
                "has a name that the name constraints of its authority forbid; issue it for other names"
            }
            PathLenConstraintViolated
            | MaximumPathDepthExceeded
            | MaximumPathBuildCallsExceeded
            | MaximumSignatureChecksExceeded => {
                "has more intermediate certificates than are allowed; issue it from a higher authority"
            }
            _ => MALFORMED,
        };
        other(flaw.to_owned())
    }

    /// Finds out why a chain that names a trusted certificate has no valid signatures.
    fn explain_signatures(&self) -> Option<CertificateError> {
        let authority = self.authority?;
        if !authority.may_issue && authority.der != self.presented[0].der {
            let flaw = "is trusted, but not marked as an authority; issue that again with `basicConstraints=CA:TRUE`";
            return Some(of_issuer(authority, flaw));
        }
        let mut issuers = self.presented[1..].iter().chain([&authority]);
        let key = issuers.find_map(|issuer| {
            let key = issuer.unsupported_key(MAX_VERIFIED_RSA_BITS)?;
            let flaw = format!("has {key}; that is not supported, so use an authority with {KEYS}");
            Some(of_issuer(issuer, &flaw))
        });
        key.or_else(|| {
            let mut all = self.presented.iter().enumerate();
            all.find_map(|(index, it)| match (index, it.signature_flaw()?) {
                (0, flaw) => Some(other(flaw)),
                (_, flaw) => Some(of_issuer(it, &flaw)),
            })
        })
    }
}
