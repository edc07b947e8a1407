//! When the certificates that a port depends on expire, and from when on that deserves a warning.

use super::certificate::Certificate;
use std::path::Path;
use std::time::{Duration, SystemTime};

/// A certificate is due during the last of this many parts of its life.
const PARTS_OF_LIFE: u32 = 10;
/// Issuers live for many years, so they are due for this long at most.
const ISSUER_NOTICE: Duration = Duration::from_secs(30 * 24 * 60 * 60);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Position {
    Own,
    /// An issuer in the file of the own certificate.
    Issuer,
    /// A certificate in the `authority` file.
    Trusted,
}

/// A certificate in use.
pub(crate) struct Expiry<'c> {
    pub(crate) file: &'c Path,
    pub(crate) certificate: &'c Certificate,
    pub(super) position: Position,
}

impl Expiry<'_> {
    /// An issuer that would cut the own certificate's life short is due however young it is.
    pub(super) fn is_due(&self, own: &Certificate) -> bool {
        let expires = self.certificate.expires;
        let since = |time| expires.duration_since(time).unwrap_or_default();
        let last_part = since(self.certificate.begins) / PARTS_OF_LIFE;
        let notice = match self.position {
            Position::Own => last_part,
            _ if expires < own.expires => ISSUER_NOTICE,
            _ => last_part.min(ISSUER_NOTICE),
        };
        since(SystemTime::now()) <= notice
    }

    pub(super) fn warning(&self) -> String {
        let (file, name) = (self.file.display(), self.certificate.name());
        let when = match self.certificate.expires.duration_since(SystemTime::now()) {
            Ok(left) => format!("expires in {} h", left.as_secs() / 3600),
            Err(_) => "has expired".to_owned(),
        };
        match self.position {
            Position::Own => format!("the certificate in {file} {when}; renew it"),
            Position::Issuer => {
                format!("the issuer's certificate `{name}` in {file} {when}; renew it")
            }
            Position::Trusted => format!(
                "the trusted certificate `{name}` in {file} {when}; replace it, or remove it once nothing uses it"
            ),
        }
    }
}
