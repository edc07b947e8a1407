//! Prepares the new state of a node twice.
//!
//! Handlers are hardened, but reading files, choosing processes and building a state from a dump are not. So all of that runs twice from
//! the files, and the directory is committed only if the snapshots of the second run are word for word those of the first.

use pasc_cluster::Plan;
use pasc_console::exit::{Code, Failed};
use pasc_core::recovery::{Error, Offline};
use pasc_core::settings::Resident;
use pasc_core::system::System;
use pasc_vm::Program;
use std::sync::Arc;

/// What one run starts from.
pub(crate) struct Setting {
    pub(crate) system: Arc<dyn System>,
    pub(crate) residents: Vec<Resident>,
}

/// The random numbers of each process, which both runs must share to give the same words.
pub(crate) struct Seeds(Vec<[u64; 3]>);

impl Seeds {
    /// A simulated system must decide these numbers too.
    pub(crate) fn draw(plan: &Plan, node: usize, system: &Arc<dyn System>) -> Seeds {
        let draw = |_| [(); 3].map(|()| system.random());
        Seeds(plan.on(node).map(draw).collect())
    }
}

impl Setting {
    /// Each run copies the programs for itself, because a service's state holds its program.
    pub(crate) fn new(
        plan: &Plan,
        node: usize,
        system: &Arc<dyn System>,
        seeds: &Seeds,
    ) -> Setting {
        let mut residents = plan.residents(node);
        for (resident, [first, second, third]) in residents.iter_mut().zip(&seeds.0) {
            let options = &mut resident.origin.options;
            options.hash_key = [*first, *second];
            options.random_seed = third >> 1;
            *options = options.clone().sealed();
        }
        Setting {
            system: system.clone(),
            residents,
        }
    }
}

/// A copy of the programs from the start of the command. Both runs would agree on a bit that has flipped in the originals.
pub(crate) struct Programs(Vec<Program>);

impl Programs {
    pub(crate) fn of(plan: &Plan) -> Programs {
        Programs(plan.programs.clone())
    }

    pub(crate) fn check(&self, plan: &Plan) -> Result<(), Failed> {
        match self.0 == plan.programs {
            true => Ok(()),
            false => Err(damaged_by("a program has changed in memory")),
        }
    }
}

/// Only one of the two results is in memory at a time.
pub(crate) fn prepare_twice<T>(
    prepare: impl Fn() -> Result<(Offline, T), Failed>,
) -> Result<(Offline, T), Failed> {
    let first = prepare()?.0.summary().map_err(damaged)?;
    let mut second = prepare().map_err(|failed| damaged_by(failed.text.plain()))?;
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
