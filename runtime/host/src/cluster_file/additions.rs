//! Keys of cluster files that [`Config`] cannot hold.
//!
//! Released programs build `Config` and its parts with struct literals, so these can never gain a field. Newer keys go
//! into [`Additions`], which has the same shape as the file.

use super::limits::MOST_FAULTS;
use super::{Config, Http, Range};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use toml::{Table, Value};

/// The tables of [`Config`]. It shares them with [`Additions`].
const SHARED_TABLES: [&str; 13] = [
    "process", "nodes", "tls", "port", "network", "disk", "clocks", "faults", "clients", "checks",
    "leader", "named", "model",
];

/// The keys of a cluster file that are newer than [`Config`]. A table that both have must ignore unknown keys here.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Additions {
    /// More keys of `[faults]`.
    pub faults: DiskFaults,
    /// The HTTP port of a replicated program. The simulator leaves it out.
    pub http: Option<Http>,
}

/// Further faults in a simulated run, mostly those of disks.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct DiskFaults {
    /// One node loses power, or all do.
    pub power_cuts: Range<u32>,
    /// A block of one of a node's files is damaged.
    pub damaged_disks: Range<u32>,
    /// Whether each pause is a slow handler, so that the peers are told that the node is busy.
    pub slow_handlers: bool,
}

impl Default for DiskFaults {
    fn default() -> DiskFaults {
        DiskFaults {
            power_cuts: Range::One(0),
            damaged_disks: Range::One(0),
            slow_handlers: false,
        }
    }
}

impl DiskFaults {
    /// Whether any of them can happen.
    pub fn has_any(&self) -> bool {
        self.power_cuts.ends()[1] > 0 || self.damaged_disks.ends()[1] > 0
    }
}

/// Reads the table of a cluster file, with all its keys. The error is a sentence.
pub fn parse_all(table: Table) -> Result<(Config, Additions), String> {
    let (config, additions) = split::<Additions>(table)?;
    let faults = &additions.faults;
    for (name, count) in [
        ("power_cuts", faults.power_cuts),
        ("damaged_disks", faults.damaged_disks),
    ] {
        let [least, most] = count.ends();
        if least > most || u64::from(most) > MOST_FAULTS {
            return Err(format!(
                "`faults.{name}` is a number up to {MOST_FAULTS}, or a list of two with the smaller one first"
            ));
        }
    }
    if let Some(http) = &additions.http {
        http.check(&config)
            .map_err(|why| format!("[http]: {why}"))?;
    }
    Ok((config, additions))
}

/// Reads `A` first, and removes the keys that it knows. `Config` then refuses any key that neither knows.
fn split<A: Serialize + DeserializeOwned>(mut table: Table) -> Result<(Config, A), String> {
    let additions: A = table.clone().try_into().map_err(super::sentence)?;
    for (key, known) in Table::try_from(&additions).map_err(|error| error.to_string())? {
        if !SHARED_TABLES.contains(&key.as_str()) {
            table.remove(&key);
        } else if let Some(shared) = table.get_mut(&key) {
            remove_keys(shared, &known);
        }
    }
    Ok((super::parse(table)?, additions))
}

fn remove_keys(shared: &mut Value, known: &Value) {
    match (shared, known) {
        (Value::Table(shared), Value::Table(known)) => {
            shared.retain(|key, _| !known.contains_key(key));
        }
        (Value::Array(shared), Value::Array(known)) => {
            for (shared, known) in shared.iter_mut().zip(known) {
                remove_keys(shared, known);
            }
        }
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    /// Additions with a key in `[nodes]`, one in each `[[process]]`, and a new table.
    #[derive(Debug, Default, Serialize, Deserialize)]
    #[serde(default)]
    struct Sample {
        nodes: Weight,
        process: Vec<Weight>,
        audit: Audit,
    }

    #[derive(Debug, Default, Serialize, Deserialize)]
    struct Weight {
        weight: Option<u32>,
    }

    #[derive(Debug, Default, Serialize, Deserialize)]
    #[serde(default, deny_unknown_fields)]
    struct Audit {
        file: String,
    }

    const FILE: &str = "
        name = 'bank'
        nodes = { port = 9000, weight = 3 }
        audit = { file = 'log' }
        process = [{ name = 'a', program = 'a.pasc' }, { name = 'b', program = 'b.pasc', weight = 5 }]
    ";

    #[test]
    fn new_keys_stand_beside_the_released_ones() {
        let (config, sample) = split::<Sample>(FILE.parse().unwrap()).unwrap();
        assert_eq!((config.nodes.port, config.process.len()), (9000, 2));
        assert_eq!(sample.nodes.weight, Some(3));
        let weights: Vec<_> = sample.process.iter().map(|kind| kind.weight).collect();
        assert_eq!(weights, [None, Some(5)]);
        assert_eq!(sample.audit.file, "log");
    }

    #[test]
    fn a_misspelt_key_or_a_wrong_value_is_still_refused() {
        for (right, wrong, named) in [
            ("weight = 3", "wieght = 3", "wieght"),
            ("weight = 5", "wieght = 5", "wieght"),
            ("weight = 3", "weight = 'x'", "nodes.weight"),
            ("audit", "adit", "adit"),
            ("file", "fiel", "fiel"),
        ] {
            let table = FILE.replace(right, wrong).parse().unwrap();
            let error = split::<Sample>(table).unwrap_err();
            assert!(error.contains(named), "{error}");
        }
    }
}
