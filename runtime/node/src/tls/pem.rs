//! Reads certificates and keys from PEM files. Errors name the file, and never quote it.

use super::certificate::Certificate;
use crate::setup::TlsFiles;
use pasc_traces::{bounded, reason};
use rustls::pki_types::pem::{Error, PemObject};
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

/// A bundle of all public authorities has about 200 KiB.
const MOST_BYTES: usize = 4 << 20;

/// A PEM file as it was at one moment.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct Pem {
    path: PathBuf,
    text: String,
}

/// The content of [`TlsFiles`].
#[derive(Clone, PartialEq, Eq)]
pub(super) struct Pems {
    pub(super) certificate: Pem,
    pub(super) key: Pem,
    pub(super) authority: Option<Pem>,
}

impl Pems {
    pub(super) fn read(files: &TlsFiles) -> Result<Pems, String> {
        Ok(Pems {
            certificate: Pem::read(&files.certificate)?,
            key: Pem::read(&files.key)?,
            authority: files.authority.as_deref().map(Pem::read).transpose()?,
        })
    }
}

/// The certificates in a PEM file, of which there is at least one. The error is a sentence.
pub fn read_certificates(path: &Path) -> Result<Vec<Certificate>, String> {
    Pem::read(path)?.certificates()
}

impl Pem {
    fn read(path: &Path) -> Result<Pem, String> {
        let name = path.display();
        let text = bounded::read_text(path, MOST_BYTES, "a PEM file");
        let text = text.map_err(|error| match error.kind() {
            ErrorKind::InvalidData => {
                format!("{name} is not a PEM file; convert DER, PKCS#12 and Java key stores first")
            }
            _ => format!("{name} cannot be read: {}", reason(&error)),
        })?;
        // Text that was pasted from YAML is indented, and `cat` joins two lines if a file lacks its last line break.
        let lines: Vec<&str> = text.split(['\r', '\n']).map(str::trim).collect();
        let text = lines.join("\n").replace("----------", "-----\n-----");
        let path = path.to_owned();
        Ok(Pem { path, text })
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    pub(super) fn error(&self, problem: &str) -> String {
        format!("{} {problem}", self.path.display())
    }

    fn explain(&self, error: &Error) -> String {
        self.error(match error {
            Error::MissingSectionEnd { .. } => "is incomplete",
            _ => "is not a valid PEM file",
        })
    }

    /// There is at least one.
    pub(super) fn certificates(&self) -> Result<Vec<Certificate>, String> {
        let mut all = Vec::new();
        for der in CertificateDer::pem_slice_iter(self.text.as_bytes()) {
            let parsed = Certificate::parse(&der.map_err(|error| self.explain(&error))?);
            all.push(parsed.ok_or_else(|| self.error("has a damaged certificate"))?);
        }
        match all.is_empty() {
            true => Err(self.error("has no certificate")),
            false => Ok(all),
        }
    }

    pub(super) fn key(&self) -> Result<PrivateKeyDer<'static>, String> {
        let markers = ["BEGIN ENCRYPTED PRIVATE KEY", "Proc-Type: 4,ENCRYPTED"];
        if markers.iter().any(|marker| self.text.contains(marker)) {
            return Err(self.error("has a key with a passphrase; remove it with `openssl pkey`"));
        }
        PrivateKeyDer::from_pem_slice(self.text.as_bytes()).map_err(|error| match error {
            Error::NoItemsFound => self.error("has no private key"),
            error => self.explain(&error),
        })
    }
}
