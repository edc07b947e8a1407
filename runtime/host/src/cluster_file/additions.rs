//! Keys of cluster files that [`Config`] cannot hold.
//!
//! Released programs build `Config` and its parts with struct literals, so these can never gain a field. Newer keys go
//! into [`Additions`], which has the same shape as the file.

use super::limits::MAX_FAULTS;
use super::{Config, Http, Range};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The keys of a cluster file that are newer than [`Config`].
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
    /// A node is stopped cleanly or killed, and starts again.
    pub restarts: Range<u32>,
    /// Some calls of a node's disk fail, once or for a while.
    pub disk_errors: Range<u32>,
    /// A node's disk has little or no space for a while.
    pub full_disks: Range<u32>,
    /// A node gets little or no more memory for a while.
    pub memory_shortages: Range<u32>,
    /// A node is killed or loses power between two calls of its disk, often during a start.
    pub interruptions: Range<u32>,
    /// A server runs for a while with a cluster file that lists no other server, sometimes on an empty disk.
    pub stale_files: Range<u32>,
    /// What else that file has: parameters by the name of their process.
    pub stale_params: BTreeMap<String, BTreeMap<String, toml::Value>>,
    /// An operator gives every server an empty disk, each as soon as the one before is ready.
    pub replacements: Range<u32>,
    /// An operator sends a server `Leave`, and takes its disk once no copy is missing.
    pub leaves: Range<u32>,
    /// A server loses its disk. An operator sends another one `Remove`, and then starts the first again.
    pub removals: Range<u32>,
    /// An operator restarts the servers in turn, with `changed_params` or, the next time, without them.
    pub param_changes: Range<u32>,
    /// Parameters by the name of their process.
    pub changed_params: BTreeMap<String, BTreeMap<String, toml::Value>>,
    /// Whether the clients get no answers during replacements and removals.
    pub drain: bool,
    /// A variable, as `PROCESS.VARIABLE`, that must be equal on all servers before the first is replaced.
    pub drain_until_equal: Option<String>,
}

impl Default for DiskFaults {
    fn default() -> DiskFaults {
        DiskFaults {
            power_cuts: Range::One(0),
            damaged_disks: Range::One(0),
            slow_handlers: false,
            restarts: Range::One(0),
            disk_errors: Range::One(0),
            full_disks: Range::One(0),
            memory_shortages: Range::One(0),
            interruptions: Range::One(0),
            stale_files: Range::One(0),
            stale_params: BTreeMap::new(),
            replacements: Range::One(0),
            leaves: Range::One(0),
            removals: Range::One(0),
            param_changes: Range::One(0),
            changed_params: BTreeMap::new(),
            drain: false,
            drain_until_equal: None,
        }
    }
}

impl DiskFaults {
    /// Whether any of them can happen.
    pub fn has_any(&self) -> bool {
        self.counts().iter().any(|(_, count)| count.ends()[1] > 0)
    }

    fn counts(&self) -> [(&'static str, Range<u32>); 12] {
        [
            ("power_cuts", self.power_cuts),
            ("damaged_disks", self.damaged_disks),
            ("restarts", self.restarts),
            ("disk_errors", self.disk_errors),
            ("full_disks", self.full_disks),
            ("memory_shortages", self.memory_shortages),
            ("interruptions", self.interruptions),
            ("stale_files", self.stale_files),
            ("replacements", self.replacements),
            ("leaves", self.leaves),
            ("removals", self.removals),
            ("param_changes", self.param_changes),
        ]
    }
}

impl Additions {
    pub(super) fn check(&self, config: &Config) -> Result<(), String> {
        for (name, count) in self.faults.counts() {
            let [least, most] = count.ends();
            if least > most || u64::from(most) > MAX_FAULTS {
                return Err(format!(
                    "`faults.{name}` is a number up to {MAX_FAULTS}, or a list of two with the smaller one first"
                ));
            }
        }
        for (key, params) in [
            ("stale_params", &self.faults.stale_params),
            ("changed_params", &self.faults.changed_params),
        ] {
            let is_unknown = |name: &&String| config.process.iter().all(|it| it.name != **name);
            if let Some(name) = params.keys().find(is_unknown) {
                return Err(format!("`faults.{key}`: there is no process `{name}`"));
            }
        }
        if self.faults.drain_until_equal.is_some() && !self.faults.drain {
            return Err("`faults.drain_until_equal` needs `faults.drain = true`".to_owned());
        }
        match &self.http {
            Some(http) => http.check(config).map_err(|why| format!("[http]: {why}")),
            None => Ok(()),
        }
    }
}
