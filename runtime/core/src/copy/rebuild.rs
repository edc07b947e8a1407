//! Rebuilds the state of a service for another version, in a job of its own. The result waits beside the old state until the log has
//! decided, and is then adopted like a copy.

use super::fetch::Fetch;
use crate::instance::Instance;
use crate::service::switch::Rebuild;
use crate::storage::change::Change;
use crate::system::{Pending, Promise};
use std::io;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, TryRecvError, channel};
use std::time::Duration;

const POLL: Duration = Duration::from_millis(5);

/// Why this member cannot complete a switch.
#[derive(Clone, Debug, thiserror::Error)]
pub(crate) enum SwitchProblem {
    #[error(transparent)]
    Service(#[from] crate::service::Error),
    #[error("the new state was damaged in memory")]
    Damaged,
    #[error("the new state cannot be saved: {0}")]
    NotSaved(Arc<io::Error>),
    #[error("the job that converts the state has failed")]
    JobFailed,
    #[error("its new state differs from that of the others")]
    Diverged,
}

/// What the job has.
pub(crate) struct Rebuilding {
    work: Rebuild,
    result: Promise<Result<u64, SwitchProblem>>,
    commit: Receiver<()>,
}

/// What the node's loop has. Dropping it discards the new state.
pub(crate) struct Rebuilder {
    /// The digest of the new state, once that is on the disk.
    pub(crate) result: Pending<Result<u64, SwitchProblem>>,
    pub(crate) commit: Sender<()>,
}

impl Rebuilding {
    pub(crate) fn new(work: Rebuild) -> (Box<Rebuilding>, Rebuilder) {
        let (result, commit) = (Pending::promised(), channel());
        (
            Box::new(Rebuilding {
                work,
                result: result.0,
                commit: commit.1,
            }),
            Rebuilder {
                result: result.1,
                commit: commit.0,
            },
        )
    }

    /// Returns the new process and the change with its file, if the switch is committed.
    pub(super) fn run(self, fetch: &Fetch) -> Option<(Box<Instance>, Change)> {
        let staged = stage(self.work, fetch);
        let digest = staged.as_ref().map(|it| it.2).map_err(Clone::clone);
        if !self.result.deliver(digest) {
            return None;
        }
        // Now the loop can tell if the result was lost.
        drop(self.result);
        fetch.system.wake();
        let (hosted, change, _) = staged.ok()?;
        loop {
            match self.commit.try_recv() {
                Ok(()) => return Some((hosted, change)),
                Err(TryRecvError::Empty) => fetch.system.sleep(POLL),
                Err(TryRecvError::Disconnected) => return None,
            }
        }
    }
}

fn stage(work: Rebuild, fetch: &Fetch) -> Result<(Box<Instance>, Change, u64), SwitchProblem> {
    let mut machine = work.run(fetch.origin.mode)?;
    if machine.epoch() != fetch.epoch + pasc_host::compact::EPOCH_GAP {
        return Err(SwitchProblem::Damaged);
    }
    if fetch.repairs {
        machine.enable_repair();
    }
    let change = fetch
        .adopter
        .stage(&fetch.origin.options.own_address, &mut machine)
        .map_err(|error| SwitchProblem::NotSaved(error.into()))?;
    let digest = machine.digest().map_err(crate::service::Error::from)? | 1;
    Ok((
        Box::new(Instance::new(machine, &fetch.origin)?),
        change,
        digest,
    ))
}
