//! Why a TLS connection failed, in words for the operator.

use super::algorithms::KEYS;
use super::flaw;
use super::outcome::refusal;
use rustls::{AlertDescription as Alert, Error, PeerIncompatible, PeerMisbehaved};
use std::io::{self, ErrorKind};

pub(super) fn to_io(error: &Error) -> io::Error {
    refusal(match error {
        Error::InvalidMessage(_) => {
            return io::Error::new(ErrorKind::InvalidData, "it does not speak TLS");
        }
        // A client keeps a certificate to itself if it sees that the server cannot verify it.
        Error::NoCertificatesPresented => format!(
            "it has no certificate, or none that fits; it needs a trusted one that uses {KEYS}"
        ),
        Error::InvalidCertificate(error) => format!("its certificate {}", flaw::describe(error)),
        Error::AlertReceived(alert) => explain_alert(*alert),
        Error::PeerIncompatible(why) => explain_incompatibility(why).to_owned(),
        Error::DecryptError => "its data was damaged on the way, or in memory".to_owned(),
        Error::PeerMisbehaved(PeerMisbehaved::SignedHandshakeWithUnadvertisedSigScheme) => {
            format!(
                "it signs with an algorithm that is not supported; give it a certificate that uses {KEYS}"
            )
        }
        Error::PeerMisbehaved(_)
        | Error::PeerSentOversizedRecord
        | Error::InappropriateMessage { .. }
        | Error::InappropriateHandshakeMessage { .. } => {
            "it breaks the rules of TLS; update its TLS library".to_owned()
        }
        Error::General(text) => format!("TLS failed: {text}"),
        _ => "TLS failed inside the library".to_owned(),
    })
}

/// Says that the other side has refused the own certificate. `flaw` continues "the certificate".
pub(super) fn own_refused(flaw: &str) -> String {
    format!("it does not accept our certificate, which {flaw}")
}

fn explain_alert(alert: Alert) -> String {
    match alert {
        Alert::CertificateExpired => own_refused("has expired or is not valid yet"),
        Alert::UnknownCA => own_refused("is not from an authority that it trusts"),
        Alert::BadCertificate => own_refused("may be for another host, or from another authority"),
        Alert::CertificateRevoked => own_refused("it takes for revoked"),
        Alert::UnsupportedCertificate => own_refused("has a key or a usage that it does not support"),
        Alert::CertificateUnknown | Alert::AccessDenied => {
            "it does not accept our certificate; its own log says why".to_owned()
        }
        Alert::CertificateRequired => "it requires a certificate".to_owned(),
        Alert::DecryptError => "it cannot verify a signature in our certificates or our handshake; check that it trusts our authority".to_owned(),
        Alert::BadRecordMac => "our data was damaged on the way, or in memory".to_owned(),
        Alert::ProtocolVersion => "it supports none of our versions of TLS; enable TLS 1.3 there".to_owned(),
        Alert::HandshakeFailure | Alert::InsufficientSecurity => {
            "it accepts none of our ciphers or keys; check its TLS settings".to_owned()
        }
        other => format!("it ended the connection with the TLS alert {}; its own log may say why", u8::from(other)),
    }
}

fn explain_incompatibility(why: &PeerIncompatible) -> &'static str {
    use PeerIncompatible::*;
    match why {
        NoCipherSuitesInCommon => {
            "it offers no cipher that fits our key; enable ECDHE with AES-GCM or ChaCha20 there"
        }
        NoKxGroupsInCommon | NoEcPointFormatsInCommon | UncompressedEcPointsRequired => {
            "it offers no supported key exchange; enable X25519, P-256 or P-384 there"
        }
        NoSignatureSchemesInCommon | NoCertificateRequestSignatureSchemesInCommon => {
            "it accepts no signature that our key can make; enable that type of key there, or use another certificate here"
        }
        _ => "its version of TLS is too old, or lacks a required extension; enable TLS 1.3 there",
    }
}
