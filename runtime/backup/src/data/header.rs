//! The first line of a dump, and the checksum that it has of pasc's own lines.
//!
//! Those are the header itself, and the lines of a service's variables that begin with `pasc_`. Nobody can judge by eye whether they are
//! right, so a change to them is refused. The checksum covers their JSON values, which a tool may format as it likes.
//!
//! Format 1 has only `migrations` and `time`. It is also the header of a file that is written by hand.

use super::invalid::Invalid;
use super::line::whole_number;
use pasc_traces::json;
use pasc_traces::numbers;
use pasc_vm::upgrade::Ancestry;
use serde_json::{Value as Json, json};
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;

/// The key in the first line, and its value.
pub(super) const HEADER: &str = "pasc_dump";
pub(super) const FORMAT: u64 = 3;
/// The key in the last line.
pub(super) const END: &str = "end";
/// A further key there, if the data cannot do without pasc's own lines. It is left if a filter removes those.
pub(super) const NEEDS_HEADER: &str = "needs_header";
const CHECKSUM: &str = "checksum";

#[derive(Default)]
pub(super) struct Header {
    /// The names of those in effect, by number.
    pub(super) migrations: BTreeMap<u32, String>,
    /// That of the last input. Without it, `on start` runs after loading.
    pub(super) time: Option<u64>,
    pub(super) timers_set: u64,
    pub(super) is_service: bool,
    /// Format 1 has none.
    pub(super) ancestry: Option<Ancestry>,
}

/// The checksum of the lines so far.
#[derive(Default)]
pub(super) struct OwnLines(Sha256);

impl OwnLines {
    pub(super) fn add(&mut self, line: &Json) {
        let mut line = line.clone();
        line.sort_all_objects();
        self.0.update(line.to_string());
    }

    fn finish(mut self, header: &Json) -> Json {
        self.add(header);
        json::hex(&self.0.finalize()[..8]).into()
    }

    /// Whether they are what this header was written for.
    pub(super) fn fit(self, mut header: Json) -> bool {
        let expected = header.as_object_mut().and_then(|it| it.remove(CHECKSUM));
        expected == Some(self.finish(&header))
    }
}

/// JavaScript and jq would round a larger number.
fn portable(number: u64) -> Json {
    match number < 1 << 53 {
        true => number.into(),
        false => numbers::to_text(number).into(),
    }
}

fn numbered(migration: &Json) -> Option<(u32, String)> {
    let name = migration.as_str()?;
    let (number, _) = name.strip_prefix("migration ")?.split_once(' ')?;
    Some((number.parse::<u16>().ok()?.into(), name.to_owned()))
}

impl Header {
    pub(super) fn to_line(&self, own_lines: OwnLines) -> String {
        let mut line =
            json!({ HEADER: FORMAT, "migrations": Vec::from_iter(self.migrations.values()) });
        if let Some(time) = self.time {
            line["time"] = portable(time);
        }
        line["timers_set"] = portable(self.timers_set);
        line["service"] = self.is_service.into();
        line["versions"] = self
            .ancestry
            .as_ref()
            .map(|it| json::hex(&it.to_bytes()))
            .into();
        line[CHECKSUM] = own_lines.finish(&line);
        numbers::to_text(line)
    }

    pub(super) fn read(line: &Json) -> Result<Header, Invalid> {
        let format = line[HEADER].as_u64().filter(|it| (1..=FORMAT).contains(it));
        let format = format.ok_or(Invalid::Format)?;
        let time = line.get("time").map(|it| {
            let time = whole_number(it).filter(|it| *it <= pasc_traces::MAX_TIME);
            time.ok_or(Invalid::Time)
        });
        let migrations = line["migrations"].as_array();
        let migrations = migrations.and_then(|names| names.iter().map(numbered).collect());
        let mut header = Header {
            migrations: migrations.ok_or(Invalid::Migrations)?,
            time: time.transpose()?,
            ..Header::default()
        };
        if format > 1 {
            let versions = line["versions"].as_str().and_then(json::unhex);
            let ancestry = versions.and_then(|it| Ancestry::from_bytes(&it));
            header.ancestry = Some(ancestry.ok_or(Invalid::Field("versions"))?);
            header.timers_set =
                whole_number(&line["timers_set"]).ok_or(Invalid::Field("timers_set"))?;
            header.is_service = line["service"].as_bool().ok_or(Invalid::Field("service"))?;
        }
        Ok(header)
    }
}
