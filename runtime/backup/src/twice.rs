//! Prepares the new state of a node twice.
//!
//! Handlers are hardened, but reading files, choosing processes and building a state from a dump are not. So all of that runs twice from
//! the files, and the directory is committed only if the snapshots of the second run are word for word those of the first.

use pasc_cluster::Plan;
use pasc_console::exit::{Code, Failed};
use pasc_core::recovery::{Error, Offline};
use pasc_core::settings::Resident;
use pasc_core::system::System;
use pasc_node::core_residents;
use std::sync::Arc;

/// What both runs must share to give the same words: the time, and the random numbers of the processes.
pub(crate) struct Setting {
    pub(crate) system: Arc<dyn System>,
    pub(crate) residents: Vec<Resident>,
}

impl Setting {
    pub(crate) fn new(plan: &Plan, node: usize, system: &Arc<dyn System>) -> Setting {
        let mut residents = core_residents(&plan.residents(node));
        // A simulated system must decide these numbers too.
        for options in residents.iter_mut().map(|it| &mut it.origin.options) {
            options.hash_key = [system.random(), system.random()];
            options.random_seed = system.random() >> 1;
            *options = options.clone().sealed();
        }
        Setting {
            system: system.clone(),
            residents,
        }
    }
}

/// Only one of the two results is in memory at a time.
pub(crate) fn prepare_twice<T>(
    prepare: impl Fn() -> Result<(Offline, T), Failed>,
) -> Result<(Offline, T), Failed> {
    let first = prepare()?.0.summary().map_err(damaged)?;
    let mut second = prepare().map_err(|failed| damaged_by(&failed.text))?;
    second.0.expect(first).map_err(damaged)?;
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
