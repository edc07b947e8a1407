//! What one test leaves to the next. Starting a process takes time in proportion to its program, so a program with a test for each
//! handler would otherwise take quadratic time.

use crate::compare::Budgeted;
use pasc_host::any_mode::AnyMode;
use pasc_host::config::ModeName;
use pasc_job::run::machine::Process;
use pasc_traces::Whose;
use pasc_vm::process::{Options, StartError};

/// Use one for all tests of one build.
#[derive(Default)]
pub struct Spares<'p> {
    /// The last process of each mode.
    processes: Vec<Spare>,
    pub(super) comparison: Option<(Options, Budgeted<'p>)>,
}

struct Spare {
    mode: ModeName,
    options: Options,
    first_state: Vec<u64>,
    /// `None` during a test, and after one that has failed.
    vm: Option<Box<dyn AnyMode>>,
}

impl Spares<'_> {
    /// A process with its initial values.
    pub(super) fn start<'w>(
        &mut self,
        mode: ModeName,
        whose: Whose<'w>,
        options: &Options,
    ) -> Result<Process<'w>, StartError> {
        if let Some(spare) = self.find(mode, options)
            && let Some(mut vm) = spare.vm.take()
        {
            vm.load_words(&spare.first_state);
            return Ok(Process { whose, vm });
        }
        let mut process = Process::start(mode, whose, options)?;
        self.processes.retain(|spare| spare.mode != mode);
        self.processes.push(Spare {
            mode,
            options: options.clone(),
            first_state: process.words().to_vec(),
            vm: None,
        });
        Ok(process)
    }

    /// Takes back a process that [`Spares::start`] has returned.
    pub(super) fn keep(&mut self, mode: ModeName, options: &Options, process: Process) {
        if let Some(spare) = self.find(mode, options) {
            spare.vm = Some(process.vm);
        }
    }

    fn find(&mut self, mode: ModeName, options: &Options) -> Option<&mut Spare> {
        let mut all = self.processes.iter_mut();
        all.find(|spare| spare.mode == mode && are_alike(&spare.options, options))
    }
}

/// A test can choose nothing else.
pub(super) fn are_alike(first: &Options, second: &Options) -> bool {
    first.own_address == second.own_address
        && first.params == second.params
        && first.digest == second.digest
}
