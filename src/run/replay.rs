//! `pasc run`: adds the options that need the code of a node to the command in `pasc-run`.

use pasc_backup::data;
use pasc_console::exit::{Code, Failed};
use pasc_job::run::machine::Subject;
use pasc_run::cli::run::{NodeSupport, ParseAgain, RunArgs, SavedState};
use pasc_vm::record::contents::Contents;
use std::path::Path;

/// Exits as soon as the run has ended. The return addresses on the stack are old by then, and a damaged one could start the run again.
pub(crate) fn run(args: &RunArgs, parse: ParseAgain) -> Result<Code, Failed> {
    pasc_console::exit::end(pasc_run::cli::run::run(args, parse, &Node)?)
}

pub(crate) struct Node;

impl NodeSupport for Node {
    fn read_state(&self, saved: &SavedState, subject: &mut Subject) -> Result<Contents, Failed> {
        let source = data::Source::open(saved.path, saved.process)?;
        let (state, mut address) = (source.read()?, source.address);
        if let Some(active) = data::active_version(&state) {
            active.complete(&subject.program, &mut subject.options);
            address = active.name;
        }
        if saved.gives_address {
            subject.options.own_address = address;
        }
        subject.options = subject.options.clone().sealed();
        if saved.forces_rollback {
            pasc_vm::upgrade::force_rollback(&mut subject.program);
        }
        data::without_service(&mut subject.program, &state.schema);
        Ok(state)
    }

    fn check_cluster_file(&self, path: &Path) -> Result<(), Failed> {
        crate::load::cluster::check(path)
    }
}
