//! `pasc up`: runs all nodes of a cluster on this machine, each as a process of its own, until Ctrl-C.

use crate::load::cluster;
use clap::Args;
use pasc_cluster::local;
use pasc_console::exit::{Code, Failed};
use pasc_run::cli::optimise::OptimiseArgs;
use std::path::PathBuf;

#[derive(Args)]
pub(crate) struct UpArgs {
    /// The cluster file, which describes the processes, nodes and ports
    pub(crate) cluster: PathBuf,
    /// Override a setting of the cluster file, such as `nodes.port=9000`
    #[arg(long, value_name = "KEY=VALUE")]
    pub(crate) set: Vec<String>,
    /// Delete the saved state of the nodes, so that all processes start with empty state
    #[arg(long)]
    pub(crate) fresh: bool,
    /// Allow unencrypted and unauthenticated connections from other machines
    #[arg(long)]
    pub(crate) insecure: bool,
    #[command(flatten)]
    pub(crate) optimise: OptimiseArgs,
}

/// Runs all nodes.
pub(crate) fn up(args: &UpArgs) -> Result<Code, Failed> {
    pasc_cluster::restart::ignore_hangups();
    let settings = args.optimise.settings(&args.set);
    let plan = cluster::plan(&args.cluster, &settings)?;
    let names = &plan.members.nodes;
    if args.fresh {
        let directories: Vec<_> = names
            .iter()
            .map(|name| plan.directory().join(name))
            .collect();
        pasc_node::delete_state(&directories).map_err(|(directory, error)| {
            Failed::file(
                directory.display(),
                format!("cannot delete the saved state: {error}"),
            )
        })?;
    }
    (0..names.len()).try_for_each(|node| pasc_backup::check_no_restore_is_pending(&plan, node))?;
    local::run_all(&args.cluster, names, &settings, args.insecure)
}
