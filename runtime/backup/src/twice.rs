//! Prepares the new state of a node twice.
//!
//! Handlers are hardened, but reading files, choosing processes and building a state from a dump are not. So all of that runs twice from
//! the files, and the directory is committed only if the snapshots of the second run are word for word those of the first.

use pasc_cluster::Plan;
use pasc_console::exit::{Code, Failed};
use pasc_core::recovery::{Error, Offline};
use pasc_core::settings::Resident;
use pasc_core::system::System;
use pasc_node::{core_residents, stopped_system};
use std::sync::Arc;

/// What both runs must share to give the same words: the time, and the random numbers of the processes.
pub(crate) struct Setting {
    pub(crate) system: Arc<dyn System>,
    pub(crate) residents: Vec<Resident>,
}

/// Only one of the two results is in memory at a time.
pub(crate) fn prepare_twice(
    plan: &Plan,
    node: usize,
    prepare: impl Fn(&Setting) -> Result<Offline, Failed>,
) -> Result<Offline, Failed> {
    let setting = Setting {
        system: stopped_system(),
        residents: core_residents(&plan.residents(node)),
    };
    let first = prepare(&setting)?.summary().map_err(damaged)?;
    let mut second = prepare(&setting).map_err(|failed| damaged_by(&failed.text))?;
    second.expect(first).map_err(damaged)?;
    Ok(second)
}

fn damaged(error: Error) -> Failed {
    damaged_by(&error.to_string())
}

fn damaged_by(difference: &str) -> Failed {
    let text = format!(
        "two runs on the same input differ, so it has changed or a bit has flipped in this machine's memory. \
         This node's directory is unchanged; run the command again. The difference: {difference}"
    );
    Failed::new(Code::Trap, text)
}
