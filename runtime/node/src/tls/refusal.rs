//! Why a TLS connection failed, in words for the operator.

use rustls::{AlertDescription as Alert, CertificateError, Error};
use std::io::{self, ErrorKind};

/// Explains an error for which [`is_unanswered`] holds.
pub(crate) const UNANSWERED: &str =
    "it does not answer with TLS; does its cluster file have `[tls]`?";

/// Whether one side has refused the other. The error then says why.
pub(crate) fn is_refusal(error: &io::Error) -> bool {
    // A local firewall causes the same kind of error.
    error.kind() == ErrorKind::PermissionDenied && error.raw_os_error().is_none()
}

/// Whether a handshake failed as it does if the other side knows no TLS.
pub(crate) fn is_unanswered(error: &io::Error) -> bool {
    use ErrorKind::{BrokenPipe, ConnectionReset, InvalidData, UnexpectedEof};
    matches!(
        error.kind(),
        UnexpectedEof | ConnectionReset | BrokenPipe | InvalidData
    )
}

pub(crate) fn refusal(why: String) -> io::Error {
    io::Error::new(ErrorKind::PermissionDenied, why)
}

pub(super) fn to_io(error: &Error) -> io::Error {
    let own = |problem: &str| format!("it does not accept our certificate, which {problem}");
    refusal(match error {
        Error::InvalidMessage(_) => {
            return io::Error::new(ErrorKind::InvalidData, "it does not speak TLS");
        }
        Error::NoCertificatesPresented => "it has no certificate".to_owned(),
        Error::InvalidCertificate(_) => format!("its certificate {}", flaw(error)),
        Error::AlertReceived(Alert::CertificateExpired) => own("has expired or is not valid yet"),
        Error::AlertReceived(Alert::UnknownCA) => own("is not from an authority that it trusts"),
        Error::AlertReceived(Alert::BadCertificate) => {
            own("may be for another host, or from another authority")
        }
        Error::AlertReceived(alert) => format!("it ended the connection with the alert {alert:?}"),
        error => format!("TLS failed: {error}"),
    })
}

/// Continues a sentence that begins with "the certificate". It leaves out the current time, so that the log recognises
/// a repeated line.
pub(super) fn flaw(error: &Error) -> String {
    use CertificateError::{
        BadSignature, Expired, ExpiredContext, InvalidPurposeContext, NotValidForNameContext,
        NotValidYet, NotValidYetContext, UnknownIssuer,
    };
    match error {
        Error::InvalidCertificate(error) => match error {
            Expired | ExpiredContext { .. } => "has expired".to_owned(),
            NotValidYet | NotValidYetContext { .. } => {
                "is not valid yet; check the clocks".to_owned()
            }
            UnknownIssuer | BadSignature => "is not from a trusted authority".to_owned(),
            NotValidForNameContext { expected, .. } => {
                format!("is not valid for {}", expected.to_str())
            }
            InvalidPurposeContext { required, .. } => format!("may not be used for {required}"),
            error => format!("is not valid: {error}"),
        },
        error => format!("is not valid: {error}"),
    }
}
