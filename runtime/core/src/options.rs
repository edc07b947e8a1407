//! The addresses and parameters that a node last ran with. They are saved in its directory, and so travel with its backups.
//!
//! Nothing runs by them. A start or a restore only compares them with the options that it is given, so a missing or damaged note does no harm.

use crate::storage::notes::{self, OPTIONS};
use crate::storage::view::View;
use pasc_host::cluster_file::Config;
use pasc_host::config::ClientCertificates;
use pasc_host::disk::Disk;
use pasc_host::members::Members;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Stands among the kinds of process if clients need a password, a token or a certificate.
const CREDENTIAL: &str = "#credential";

/// The names of the fields are part of the format.
#[derive(Clone, Default, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct SavedOptions {
    /// The `host:port` of each node.
    pub places: BTreeMap<String, String>,
    /// For the name of each kind of process, the parameters that were given, as [`shown`] has them.
    pub params: BTreeMap<String, BTreeMap<String, String>>,
    /// If a restore has written the directory, the [id](crate::recovery::Offline::id) of its source.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source: Option<String>,
}

/// A value for messages. Anything but a number or a flag can be a secret, so only a few bits of its checksum are kept.
pub fn shown(value: String, is_plain: bool) -> String {
    if is_plain {
        return value;
    }
    let checksum = crc32fast::hash(value.as_bytes()) as u16;
    format!("a value with the checksum {checksum:04x}")
}

impl SavedOptions {
    pub fn of(config: &Config, members: &Members) -> SavedOptions {
        let mut options = SavedOptions::default();
        for (index, node) in members.nodes.iter().enumerate() {
            if let Ok(place) = config.nodes.place(index, node) {
                options.places.insert(node.clone(), place);
            }
        }
        for kind in &config.process {
            let params = kind.params.iter().map(|(name, value)| {
                let is_plain = value.is_integer() || value.is_float() || value.is_bool();
                (name.clone(), shown(value.to_string(), is_plain))
            });
            options.params.insert(kind.name.clone(), params.collect());
        }
        let mut ports = config.port.iter().map(|port| port.client_certificates);
        let is_required = |choice| choice == ClientCertificates::Required;
        if ports.any(is_required)
            || config
                .http
                .as_ref()
                .is_some_and(|it| it.tokens.is_some() || is_required(it.client_certificates))
            || config
                .process
                .iter()
                .any(|kind| kind.secrets.contains_key("password"))
        {
            options
                .params
                .insert(CREDENTIAL.to_owned(), BTreeMap::new());
        }
        options
    }

    /// Whether clients need a password, a token or a certificate.
    pub fn needs_credential(&self) -> bool {
        let empty = shown("\"\"".to_owned(), false);
        let mut passwords = self.params.values().filter_map(|it| it.get("password"));
        self.params.contains_key(CREDENTIAL) || passwords.any(|it| *it != empty)
    }

    /// `None` if the files have no usable note, as those of 0.1.2 and earlier do not.
    pub fn read(disk: &impl Disk) -> Option<SavedOptions> {
        notes::read(&View::open(disk).ok()?, OPTIONS).ok()?
    }

    /// The note that a node must save at its start, unless its directory already has it.
    pub(crate) fn update_of(&self, disk: &impl Disk) -> Option<SavedOptions> {
        let saved: SavedOptions = notes::read(disk, OPTIONS)
            .ok()
            .flatten()
            .unwrap_or_default();
        let update = SavedOptions {
            source: saved.source.clone(),
            ..self.clone()
        };
        (update != saved && !self.places.is_empty()).then_some(update)
    }
}
