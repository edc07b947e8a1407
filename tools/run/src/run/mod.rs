//! Gives a trace to one process or several, and writes what they send.
//!
//! A runtime error or a refused input is reported and the run goes on; a trap ends it. A program with
//! `on start` is started first, unless the trace does it. Timer orders are not outputs: they wait until the trace,
//! or the time, fires their timer.

mod flip;
mod input;
mod inspect;
mod invariants;
mod settings;
mod snapshot;
mod watchers;

pub use flip::find_process;
pub(crate) use inspect::{Question, Selector};
pub(crate) use invariants::When;
pub(crate) use settings::reports;
pub use settings::{StateForm, StatsForm};
pub(crate) use snapshot::Snapshots;
pub(crate) use watchers::Tools;

use pasc_console::exit::{Code, Failed};
use pasc_job::books::resume::Start;
use pasc_job::describe::plan::Plan;
use watchers::Watchers;

/// Runs the processes to the end of their inputs, with a plan for each side. The first process can continue from a saved state.
pub(crate) fn run_watched(plans: &[Plan; 2], start: Start, tools: &Tools) -> Result<Code, Failed> {
    watchers::compare_initial_values(&plans[0], tools.builds)?;
    pasc_job::run::run(plans, start, &|| {
        Ok(Box::new(Watchers::new(&plans[0], tools)?))
    })
}
