//! The arguments of a node that `pasc serve` takes from files, such as `zoo.cfg`. They survive a restart in the plan, because those files
//! may have changed since.

use super::NodeArgs;
use pasc_console::exit::Failed;
use std::ffi::OsString;
use std::path::PathBuf;

pub(super) struct Derived {
    pub(super) cluster: PathBuf,
    pub(super) name: Option<String>,
    pub(super) metrics: Option<String>,
    pub(super) insecure: bool,
    pub(super) two_cores: bool,
}

impl Derived {
    pub(super) fn of(args: &NodeArgs) -> Derived {
        Derived {
            cluster: args.cluster.clone(),
            name: args.name.clone(),
            metrics: args.metrics.clone(),
            insecure: args.insecure,
            two_cores: args.two_cores,
        }
    }

    pub(super) fn to_bytes(&self) -> Result<Vec<u8>, Failed> {
        let cluster = self.cluster.as_os_str();
        serde_json::to_vec(&(
            cluster,
            &self.name,
            &self.metrics,
            self.insecure,
            self.two_cores,
        ))
        .map_err(Failed::io)
    }

    pub(super) fn from_bytes(bytes: &[u8]) -> Result<Derived, Failed> {
        let (cluster, name, metrics, insecure, two_cores): (OsString, _, _, _, _) =
            serde_json::from_slice(bytes).map_err(Failed::io)?;
        Ok(Derived {
            cluster: cluster.into(),
            name,
            metrics,
            insecure,
            two_cores,
        })
    }
}
