//! Fault injection: runs a program once for each fault, and reports what each fault did.
//!
//! Give [`run`] a program with its inputs (a [`Workload`]), and it returns a [`Report`] that counts the
//! faults by [`Outcome`]. The faults hit the virtual machine of `pasc-vm`, compiled with injection
//! points. The module [`native`] injects faults into the processor instead, and shares
//! [`framework`] and the HTML report.
//!
//! Each module imports only from those above it:
//!
//! | module | contents |
//! | --- | --- |
//! | [`framework`] | what all campaigns need: outcomes, seeded draws, worker threads, resume files |
//! | `setup` | what to run: the workload and the settings |
//! | `injector` | one fault in the virtual machine: the reference run, the possible faults, the judge |
//! | `report` | the results as data |
//! | `page` | the results as HTML |
//! | `campaigns` | one file for each kind of campaign |
//!
//! This crate is internal to pasc, and has no stable API.

mod campaigns;
pub mod framework;
mod injector;
pub mod native;
mod page;
pub mod profile;
mod report;
mod setup;

pub use campaigns::class_check::{CheckedClasses, check_classes};
pub use campaigns::machine::{count_steps, replay, run};
pub use campaigns::messages::run_messages;
pub use campaigns::mutation::{Mutation, mutate};
pub use campaigns::recovery::{parse_damage, replay_recovery, run_recovery};
pub use campaigns::stops::{ForcedStop, force_stops};
pub use framework::interval::clopper_pearson;
pub use framework::numbers::{grouped, several};
pub use framework::outcome::{Counts, Outcome, Sparse};
pub use framework::outputs::{
    Outputs, compare, compare_record, frames, is_intact, is_recovered, is_taken,
};
pub use injector::fault::{OneFault, fault_name, parse_fault};
pub use injector::worker::{catch_quietly, phases};
pub use page::page;
pub use pasc_vm_probed::probe::{Change, Check, Fault, OldDamage, Place};
pub use report::{FORMAT, MessageReport, Report, Shown};
pub use setup::error::CampaignError;
pub use setup::inputs::{InputError, read_inputs};
pub use setup::presets::{GROWTH, PRESETS, preset};
pub use setup::settings::{Happening, ModeName, Progress, Settings};
pub use setup::workload::{MOST_STEPS, Workload, WorkloadInput};
