//! Reads certificates and keys from PEM files. Errors name the file, and never quote it.

use super::certificate::Certificate;
use super::formats;
use crate::setup::TlsFiles;
use pasc_traces::bounded::Bounded;
use pasc_traces::{reason, text};
use rustls::pki_types::pem::{Error, PemObject};
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use std::path::{Path, PathBuf};

/// A bundle of all public authorities has about 200 KiB.
const MAX_BYTES: usize = 4 << 20;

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
        let bytes = Bounded::open(path).and_then(|file| file.read(MAX_BYTES, "a PEM file"));
        let bytes = bytes.map_err(|error| format!("{name} cannot be read: {}", reason(&error)))?;
        // The comments around the sections may have any encoding.
        let lossy = |_| String::from_utf8_lossy(&bytes).into_owned();
        let text = text::decode(&bytes).map_or_else(lossy, |(text, _)| text);
        if !text.contains("-----BEGIN") && !text.trim().is_empty() {
            let problem = formats::explain_other(&bytes, &name.to_string());
            return Err(format!("{name} {problem}"));
        }
        // Text that was pasted from YAML is indented, that from JSON has escaped line breaks, and `cat` joins two lines if
        // a file lacks its last line break.
        let text = text.replace("\\r", "\n").replace("\\n", "\n");
        let lines = text.split(['\r', '\n']);
        let is_margin = |it: char| it.is_whitespace() || it == '\u{feff}';
        let lines: Vec<&str> = lines.map(|line| line.trim_matches(is_margin)).collect();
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
            Error::MissingSectionEnd { .. } => {
                "is incomplete; copy it again, including its `-----END` line"
            }
            _ => "is not a valid PEM file; copy it again",
        })
    }

    /// There is at least one.
    pub(super) fn certificates(&self) -> Result<Vec<Certificate>, String> {
        let mut all = Vec::new();
        for der in CertificateDer::pem_slice_iter(self.text.as_bytes()) {
            let parsed = Certificate::parse(&der.map_err(|error| self.explain(&error))?);
            all.push(parsed.ok_or_else(|| self.error("has a damaged certificate; copy it again"))?);
        }
        match all.is_empty() {
            true => Err(self.error(&formats::explain_no_certificate(
                &self.text,
                &self.path.to_string_lossy(),
            ))),
            false => Ok(all),
        }
    }

    pub(super) fn key(&self) -> Result<PrivateKeyDer<'static>, String> {
        let markers = ["BEGIN ENCRYPTED PRIVATE KEY", "Proc-Type: 4,ENCRYPTED"];
        if markers.iter().any(|marker| self.text.contains(marker)) {
            let file = self.path.display();
            return Err(self.error(&format!("has a key with a passphrase; remove that with `openssl pkey -in {file} -out new.key`")));
        }
        PrivateKeyDer::from_pem_slice(self.text.as_bytes()).map_err(|error| match error {
            Error::NoItemsFound => self.error(&formats::explain_no_key(&self.text)),
            error => self.explain(&error),
        })
    }
}
