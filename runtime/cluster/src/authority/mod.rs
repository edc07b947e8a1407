//! A small certificate authority in one directory: the work behind `pasc cert`.
//!
//! `ca.pem` lists the trusted authorities, and `ca.key` is the key of the one that signs. Each file is replaced
//! atomically, and only renewing and rotating ever replace one.

mod holder;

pub use holder::Holder;

use crate::names::{AUTHORITY, certificate_file, key_file};
use pasc_console::exit::Failed;
use pasc_node::{Certificate, create_directory, read_certificates, replace_file};
use rcgen::{
    BasicConstraints, CertificateParams, DnType, IsCa, Issuer, KeyPair, KeyUsagePurpose,
    PublicKeyData,
};
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

const DAY: Duration = Duration::from_secs(24 * 60 * 60);
const AUTHORITY_DAYS: u32 = 3650;
/// Certificates begin this long ago, because the clocks of other machines may be behind.
const SKEW: Duration = Duration::from_secs(60 * 60);
const MAX_KEY_BYTES: usize = 64 << 10;

/// The directory of an authority. Other commands wait while it is open.
pub struct Authority {
    directory: PathBuf,
    _lock: File,
}

/// A certificate with the path of its file.
pub type Listed = (PathBuf, Certificate);

impl Authority {
    /// Opens an existing directory.
    pub fn open(directory: &Path) -> Result<Authority, Failed> {
        let lock = File::open(directory).and_then(|lock| lock.lock().map(|()| lock));
        Ok(Authority {
            directory: directory.to_owned(),
            _lock: lock.map_err(|error| Failed::read(directory.display(), &error))?,
        })
    }

    /// Creates an authority, and certificates that are valid for this many days.
    pub fn create(directory: &Path, holders: &[Holder], days: u32) -> Result<Vec<Listed>, Failed> {
        create_directory(directory).map_err(|error| Failed::write(directory.display(), &error))?;
        let authority = Authority::open(directory)?;
        let certificate = authority.certificate_path(AUTHORITY);
        // The advice for other certificates would cost the authority's key.
        if certificate.exists() {
            let problem = "an authority exists already, so nothing was written. \
                           Add nodes with `pasc cert node`, or replace certificates with `pasc cert renew`. \
                           For a new authority, choose another directory with `--dir`";
            return Err(Failed::in_file(&certificate, problem));
        }
        authority.check_are_new(
            holders
                .iter()
                .map(Holder::stem)
                .chain([AUTHORITY.to_owned()]),
        )?;
        let mut written = vec![authority.add_authority("", days)?];
        written.extend(authority.issue(holders, days)?);
        Ok(written)
    }

    /// Issues certificates, unless one of their files exists.
    pub fn issue(&self, holders: &[Holder], days: u32) -> Result<Vec<Listed>, Failed> {
        self.check_are_new(holders.iter().map(Holder::stem))?;
        self.sign(holders, days)
    }

    /// Replaces the certificates with these stems, or all, and their keys.
    pub fn renew(&self, stems: &[&str], days: u32) -> Result<Vec<Listed>, Failed> {
        let mut holders: Vec<_> = self
            .issued()?
            .into_iter()
            .map(|(holder, _)| holder)
            .collect();
        let is_issued = |stem: &str| holders.iter().any(|holder| holder.stem() == stem);
        if let Some(stem) = stems.iter().find(|stem| !is_issued(stem)) {
            let path = self.certificate_path(stem);
            return Err(Failed::in_file(
                &path,
                "`pasc cert` has issued no such certificate",
            ));
        }
        holders.retain(|holder| stems.is_empty() || stems.contains(&holder.stem().as_str()));
        self.sign(&holders, days)
    }

    /// Adds a new authority, which signs from now on. The others stay trusted.
    pub fn rotate(&self, days: u32) -> Result<Listed, Failed> {
        let path = self.certificate_path(AUTHORITY);
        // Only the holder of the current key may rotate, not a node with a copy of `ca.pem`.
        self.signer()?;
        let others = encode(&read(&path)?);
        self.add_authority(&others, days)
    }

    /// Stops trusting all authorities but the one that signs, and returns that one.
    pub fn retire(&self) -> Result<Listed, Failed> {
        let (signer, _) = self.signer()?;
        let mut issued = self.issued()?.into_iter().map(|(_, listed)| listed);
        if let Some((path, _)) = issued.find(|(_, it)| it.issuer != signer.subject) {
            let problem = "an earlier authority has signed it; run `pasc cert renew`, or delete it";
            return Err(Failed::in_file(&path, problem));
        }
        self.write(&certificate_file(AUTHORITY), &encode(&[signer]))?;
        self.listed(AUTHORITY)
    }

    /// The trusted authorities, and the certificates that `pasc cert` has issued.
    pub fn list(&self) -> Result<Vec<Listed>, Failed> {
        let path = self.certificate_path(AUTHORITY);
        let authorities = read(&path)?.into_iter().map(|it| (path.clone(), it));
        let issued = self.issued()?.into_iter().map(|(_, listed)| listed);
        Ok(authorities.chain(issued).collect())
    }

    fn issued(&self) -> Result<Vec<(Holder, Listed)>, Failed> {
        let failed = |error| Failed::read(self.directory.display(), &error);
        let mut issued = Vec::new();
        for entry in fs::read_dir(&self.directory).map_err(failed)? {
            let path = entry.map_err(failed)?.path();
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            if Holder::may_own(&name)
                && let certificate = read(&path)?.remove(0)
                && let Some(holder) = Holder::of(&certificate)
                && name == certificate_file(&holder.stem())
            {
                issued.push((holder, (path, certificate)));
            }
        }
        issued.sort_by_key(|(holder, _)| holder.stem());
        Ok(issued)
    }

    fn check_are_new(&self, stems: impl Iterator<Item = String>) -> Result<(), Failed> {
        let mut seen = Vec::new();
        for name in stems.flat_map(|stem| [certificate_file(&stem), key_file(&stem)]) {
            let path = self.directory.join(&name);
            if path.symlink_metadata().is_ok() {
                let problem = "it exists already, so nothing was written. \
                               Use `pasc cert renew` or `pasc cert rotate`, or delete the certificate and its key";
                return Err(Failed::in_file(&path, problem));
            } else if seen.contains(&name) {
                return Err(Failed::in_file(&path, "it is asked for twice"));
            }
            seen.push(name);
        }
        Ok(())
    }

    /// Writes the key last, so that after an interruption the old authority still signs.
    fn add_authority(&self, others: &str, days: u32) -> Result<Listed, Failed> {
        let key = KeyPair::generate().map_err(Failed::io)?;
        let mut params = CertificateParams::default();
        let id = crc32fast::hash(key.public_key_raw());
        let name = format!("pasc authority {id:08x}");
        params.distinguished_name.push(DnType::CommonName, name);
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        let now = SystemTime::now();
        params.not_before = (now - SKEW).into();
        params.not_after = (now + DAY * days.max(AUTHORITY_DAYS)).into();
        let certificate = params.self_signed(&key).map_err(Failed::io)?;
        self.write(&certificate_file(AUTHORITY), &(certificate.pem() + others))?;
        self.write(&key_file(AUTHORITY), &key.serialize_pem())?;
        self.listed(AUTHORITY)
    }

    /// Each certificate gets a new key, so that a renewal does not extend the life of a stolen one.
    fn sign(&self, holders: &[Holder], days: u32) -> Result<Vec<Listed>, Failed> {
        let ((authority, key), now) = (self.signer()?, SystemTime::now());
        if authority.expires < now {
            let path = self.certificate_path(AUTHORITY);
            return Err(Failed::in_file(
                &path,
                "it has expired; run `pasc cert rotate`",
            ));
        }
        let issuer = Issuer::from_ca_cert_der(&authority.der, key).map_err(Failed::io)?;
        let sign = |holder: &Holder| {
            let mut params = holder.params().map_err(Failed::io)?;
            params.not_before = (now - SKEW).into();
            params.not_after = authority.expires.min(now + DAY * days).into();
            let (key, stem) = (KeyPair::generate().map_err(Failed::io)?, holder.stem());
            let certificate = params.signed_by(&key, &issuer).map_err(Failed::io)?;
            self.write(&key_file(&stem), &key.serialize_pem())?;
            self.write(&certificate_file(&stem), &certificate.pem())?;
            self.listed(&stem)
        };
        holders.iter().map(sign).collect()
    }

    fn signer(&self) -> Result<(Certificate, KeyPair), Failed> {
        let path = self.directory.join(key_file(AUTHORITY));
        let text = pasc_traces::bounded::read_text(&path, MAX_KEY_BYTES, "a key");
        let text = text.map_err(|error| Failed::read(path.display(), &error))?;
        let unusable = |_| {
            let problem = "not an unencrypted PKCS#8 key in PEM form, or not of a supported type; \
                           convert it with `openssl pkey`, or start over with `pasc cert init` in a new directory";
            Failed::file(path.display(), problem)
        };
        let key = KeyPair::from_pem(&text).map_err(unusable)?;
        let mut authorities = read(&self.certificate_path(AUTHORITY))?.into_iter();
        let own = authorities.find(|it| it.public_key == key.subject_public_key_info());
        let alien = || Failed::file(path.display(), "it belongs to no authority in ca.pem");
        Ok((own.ok_or_else(alien)?, key))
    }

    fn certificate_path(&self, stem: &str) -> PathBuf {
        self.directory.join(certificate_file(stem))
    }

    fn listed(&self, stem: &str) -> Result<Listed, Failed> {
        let path = self.certificate_path(stem);
        let certificate = read(&path)?.remove(0);
        Ok((path, certificate))
    }

    /// A new file is private. One that replaces another keeps its owner and mode, so that its node can still read it.
    fn write(&self, name: &str, text: &str) -> Result<(), Failed> {
        let path = self.directory.join(name);
        let old = fs::metadata(&path);
        let written = replace_file(&self.directory, name, text.as_bytes());
        let written = written.and_then(|()| old.map_or(Ok(()), |old| copy_access(&old, &path)));
        written.map_err(|error| Failed::write(path.display(), &error))
    }
}

fn copy_access(from: &fs::Metadata, to: &Path) -> std::io::Result<()> {
    #[cfg(unix)]
    {
        use std::os::unix::fs::{MetadataExt, chown};
        // Only root can give a file away.
        let _ = chown(to, Some(from.uid()), Some(from.gid()));
    }
    fs::set_permissions(to, from.permissions())
}

fn read(path: &Path) -> Result<Vec<Certificate>, Failed> {
    read_certificates(path).map_err(Failed::io)
}

fn encode(certificates: &[Certificate]) -> String {
    let block = |it: &Certificate| pem::Pem::new("CERTIFICATE", it.der.to_vec());
    let config = pem::EncodeConfig::new().set_line_ending(pem::LineEnding::LF);
    let blocks = certificates
        .iter()
        .map(|it| pem::encode_config(&block(it), config));
    blocks.collect()
}
