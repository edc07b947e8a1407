//! The public interface to the processes of a stopped node. It wraps `pasc_core::recovery::Offline`, which `pasc-backup` uses directly.
//!
//! The outputs of the processes go nowhere, as if the node had crashed before it sent them.

use crate::setup::{Resident, core_residents};
use crate::system::offline;
use pasc_core::recovery;
use pasc_host::compact::Origin;
use pasc_host::disk::Disk;
use pasc_host::machine::Machine;
use std::io;
use std::panic::{RefUnwindSafe, UnwindSafe};
use std::path::Path;

/// Which cluster a new directory belongs to.
#[derive(Clone, Copy)]
pub enum Lineage<'l> {
    /// To none yet, like an empty directory.
    New,
    /// To a new cluster that continues from the backup with this [id](Offline::id).
    Restored(&'l str),
    /// To the cluster that the state was loaded from.
    Same,
}

/// The processes that keep their state. Errors are sentences.
pub struct Offline(recovery::Offline);

// These are part of the released API. The compiler cannot infer them through the core's `dyn System`.
impl UnwindSafe for Offline {}
impl RefUnwindSafe for Offline {}

impl Default for Offline {
    fn default() -> Offline {
        Offline(recovery::Offline::empty(&offline()))
    }
}

impl From<recovery::Offline> for Offline {
    fn from(processes: recovery::Offline) -> Offline {
        Offline(processes)
    }
}

/// The name of the node that saved these files. The first release with nodes did not record it.
pub fn saved_node(disk: &impl Disk) -> io::Result<Option<String>> {
    Ok(recovery::saved_node(disk)?)
}

impl Offline {
    /// Starts the processes with empty state.
    pub fn start(residents: &[Resident]) -> io::Result<Offline> {
        Ok(recovery::Offline::start(&offline(), &core_residents(residents)).map(Offline)?)
    }

    /// Recovers processes from the files of `node`. Each takes over the state that was saved under the given address.
    pub fn load(disk: &impl Disk, node: &str, heirs: &[(&str, Origin)]) -> io::Result<Offline> {
        Ok(recovery::Offline::load(&offline(), disk, node, heirs).map(Offline)?)
    }

    /// Tells loaded states apart. Batches are numbered from a random start, and each backup ends with a new one.
    pub fn id(&self) -> Option<String> {
        self.0.id()
    }

    /// The identity of the cluster that the state was loaded from, as `pasc status` shows it.
    pub fn cluster_identity(&self) -> Option<&str> {
        self.0.cluster_identity()
    }

    /// The machine of a process.
    pub fn machine(&mut self, address: &str) -> Option<&mut Machine> {
        self.0.machine(address)
    }

    /// Runs a process on a frame, and returns its outputs.
    pub fn deliver(&mut self, address: &str, frame: &[u8]) -> io::Result<&[u8]> {
        Ok(self.0.deliver(address, frame)?)
    }

    /// Asks the processes whether they hold all data of their cluster.
    pub fn is_replica(&mut self) -> io::Result<bool> {
        Ok(self.0.is_replica()?)
    }

    /// Gives each process new random numbers, closes its connections, and sends it `Restored`.
    pub fn restore(&mut self, is_new_cluster: bool) -> io::Result<()> {
        Ok(self.0.restore(is_new_cluster)?)
    }

    /// Checks that [`Lineage::Same`] is possible.
    pub fn check_rejoin(&self, cluster: &str, node: &str) -> io::Result<()> {
        Ok(self.0.check_rejoin(cluster, node)?)
    }

    /// Writes the data directory of a node. It must hold no state yet.
    pub fn save(
        self,
        directory: &Path,
        cluster: &str,
        node: &str,
        lineage: Lineage,
    ) -> io::Result<()> {
        let lineage = match lineage {
            Lineage::New => recovery::Lineage::New,
            Lineage::Restored(backup) => recovery::Lineage::Restored(backup),
            Lineage::Same => recovery::Lineage::Same,
        };
        Ok(self
            .0
            .save(directory, cluster, node, lineage, false)
            .map(drop)?)
    }
}
