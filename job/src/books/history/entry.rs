//! One entry of a history, and its file.
//!
//! The file is JSON. Its last two lines are `  "sha256": "…"` and `}`, with the digest of all bytes before them. Later formats keep
//! those lines and the first member, so that damage is never taken for a newer format.

use super::Run;
use pasc_console::exit::Failed;
use pasc_traces::json;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::path::Path;

pub(super) const FORMAT: u32 = 1;
const DIGEST_LINE: &str = "  \"sha256\": \"";
const END: &str = "\"\n}\n";

/// After an entry, the books consist of the earlier runs up to `keeps_runs`, and then of its own.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub struct Entry {
    #[serde(rename = "pasc_history")]
    pub(super) format: u32,
    #[serde(rename = "entry")]
    pub number: u64,
    pub action: Action,
    /// For people.
    pub summary: String,
    pub time: String,
    pub(super) pasc: String,
    /// The name of the job file.
    pub(crate) job: String,
    /// The digest of the entry before it.
    pub(super) previous: Option<String>,
    /// Set in the first entry, and whenever it changes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) start: Option<Start>,
    pub keeps_runs: u64,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub runs: Vec<Run>,
    /// Set from an undo until the next run, which must renew the results, and needs these files again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) missing: Option<Vec<Missing>>,
    #[serde(skip)]
    pub sha256: String,
}

#[derive(Clone, Copy, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Action {
    Start,
    Run,
    Undo,
    Recount,
    Rebuild,
    Forget,
}

/// The state from which a replay starts.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Start {
    /// The runs that it has counted.
    pub runs: u64,
    /// The SHA-256 of its copy, unless it is empty.
    pub(crate) state: Option<String>,
    /// The same for the state one run earlier, if 0.1.4 has left that.
    pub(crate) previous_state: Option<String>,
}

/// A file of a run that was taken back.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub struct Missing {
    pub run: u64,
    pub file: String,
    pub(crate) sha256: String,
    /// Whether other content under its name is no correction of it.
    pub(crate) needs_content: bool,
}

#[derive(Deserialize)]
struct Format {
    pasc_history: u32,
}

impl Start {
    pub(super) fn copies(&self) -> impl Iterator<Item = &String> {
        self.state.iter().chain(&self.previous_state)
    }
}

impl Entry {
    /// The text of its file, and its digest.
    pub(crate) fn text(&self) -> Option<(String, String)> {
        let json = serde_json::to_string_pretty(self).ok()?;
        let body = json.strip_suffix("\n}")?.to_owned() + ",\n";
        let sha256 = json::hex(&Sha256::digest(&body));
        Some((format!("{body}{DIGEST_LINE}{sha256}{END}"), sha256))
    }

    pub(super) fn read(path: &Path, number: u64) -> Result<Entry, Failed> {
        let refused = |problem| Failed::file(path.display(), problem);
        let damaged = || refused("this entry of the history is damaged");
        let bytes = std::fs::read(path).map_err(|error| match error.kind() {
            ErrorKind::NotFound => refused("this entry of the history is missing"),
            _ => Failed::read(path.display(), &error),
        })?;
        let text = str::from_utf8(&bytes).map_err(|_| damaged())?;
        let parts = text
            .strip_suffix(END)
            .and_then(|it| it.rsplit_once(DIGEST_LINE));
        let (body, sha256) = parts.ok_or_else(damaged)?;
        if json::hex(&Sha256::digest(body)) != sha256 {
            return Err(damaged());
        }
        let format = serde_json::from_str(text).map(|it: Format| it.pasc_history);
        if format.map_err(|_| damaged())? > FORMAT {
            return Err(refused(
                "a newer version of pasc has written this history; use that version",
            ));
        }
        match serde_json::from_str::<Entry>(text) {
            Ok(mut entry) if entry.number == number => {
                entry.sha256 = sha256.to_owned();
                entry
                    .runs
                    .iter_mut()
                    .for_each(super::released::name_allowed_files);
                Ok(entry)
            }
            _ => Err(damaged()),
        }
    }

    /// The SHA-256 of each copy that it needs.
    pub(crate) fn copies(&self) -> BTreeSet<&String> {
        let of_start = self.start.iter().flat_map(Start::copies);
        of_start
            .chain(self.runs.iter().flat_map(Run::copies))
            .collect()
    }
}
