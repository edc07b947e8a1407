//! The certificates in an `authority` file, and which of them are in use.
//!
//! Each is trusted itself. Only those that are authorities can vouch for others, as in OpenSSL and Java.

use super::certificate::Certificate;
use super::chain::Chain;
use super::pem::Pem;
use rustls::DistinguishedName;
use rustls::pki_types::{CertificateDer, TrustAnchor};
use std::cmp::Reverse;
use std::collections::HashSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::SystemTime;

/// All lists have the same order.
#[derive(Debug, Default)]
pub(super) struct Authorities {
    /// Those that may issue come first, and among them those that last longest, so that verification prefers these.
    certificates: Vec<Certificate>,
    anchors: Vec<TrustAnchor<'static>>,
    names: Vec<DistinguishedName>,
    is_used: Vec<AtomicBool>,
    /// Whether a certificate with the same name and key lasts longer.
    is_renewed: Vec<bool>,
    issuers: usize,
}

impl Authorities {
    /// `own` is the own certificate and the rest of its file. Its authority may issue, whatever that says about itself.
    pub(super) fn read(pem: &Pem, own: &[Certificate]) -> Result<Authorities, String> {
        let mut certificates = pem.certificates()?;
        let chain = Chain::follow(&own[0], &own[1..], &certificates, Certificate::has_signed);
        if let Some(index) = chain.authority {
            certificates[index].may_issue |= certificates[index].der != own[0].der;
        }
        certificates.sort_by_key(|it| Reverse((it.may_issue, it.expires)));
        let (mut all, mut seen) = (Authorities::default(), HashSet::new());
        for it in &certificates {
            let anchor = webpki::anchor_from_trusted_cert(&it.der).map_err(|_| {
                let name = it.name();
                pem.error(&format!("has a malformed certificate, `{name}`; remove it"))
            })?;
            all.names
                .push(DistinguishedName::in_sequence(&anchor.subject));
            all.anchors.push(anchor.to_owned());
            all.is_used.push(AtomicBool::new(false));
            all.is_renewed
                .push(!seen.insert((&it.subject, &it.public_key)));
            all.issuers += usize::from(it.may_issue);
        }
        all.certificates = certificates;
        Ok(all)
    }

    pub(super) fn certificates(&self) -> &[Certificate] {
        &self.certificates
    }

    pub(super) fn names(&self) -> &[DistinguishedName] {
        &self.names
    }

    pub(super) fn find(&self, der: &CertificateDer) -> Option<usize> {
        self.certificates.iter().position(|it| it.der == *der)
    }

    /// What may have signed a certificate. One that is listed may also have signed itself.
    pub(super) fn anchors_for(&self, der: &CertificateDer) -> &[TrustAnchor<'static>] {
        match self.find(der) {
            Some(_) => &self.anchors,
            None => &self.anchors[..self.issuers],
        }
    }

    pub(super) fn note_used(&self, index: usize) {
        self.is_used[index].store(true, Ordering::Relaxed);
    }

    /// The certificates whose expiry matters: those that a chain has led to.
    ///
    /// Nobody knows which clients will come, so with `expects_clients` all others count too, until they have expired. If
    /// all have, the last of them counts.
    pub(super) fn in_use(&self, expects_clients: bool) -> impl Iterator<Item = &Certificate> {
        let last = self.certificates.iter().map(|it| it.expires).max();
        let limit = SystemTime::now().min(last.unwrap_or(SystemTime::UNIX_EPOCH));
        let all = self.certificates.iter().enumerate();
        all.filter_map(move |(index, it)| {
            let is_expected = expects_clients && it.expires >= limit && !self.is_renewed[index];
            (is_expected || self.is_used[index].load(Ordering::Relaxed)).then_some(it)
        })
    }
}
