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
    /// Start with empty state; needed at the first start, and refused later
    #[arg(long)]
    pub(crate) new_state: bool,
    /// Serve everybody, although the last start required a password, tokens or client certificates
    #[arg(long, value_name = "credential", value_parser = [super::credential::NAME], hide_possible_values = true)]
    pub(crate) forget: Option<String>,
    /// Allow unencrypted and unauthenticated connections from other machines
    #[arg(long)]
    pub(crate) insecure: bool,
    #[command(flatten)]
    pub(crate) optimise: OptimiseArgs,
}

/// Runs all nodes.
pub(crate) fn up(args: &UpArgs) -> Result<Code, Failed> {
    up_after(args, || Ok(()))
}

/// The same, but calls `prepare` once the settings have turned out to be valid.
pub(super) fn up_after(
    args: &UpArgs,
    prepare: impl FnOnce() -> Result<(), Failed>,
) -> Result<Code, Failed> {
    pasc_cluster::restart::ignore_hangups();
    let settings = args.optimise.settings(&args.set);
    let mut plan = cluster::plan(&args.cluster, &settings)?;
    let nodes = Vec::from_iter(0..plan.members.nodes.len());
    nodes.iter().try_for_each(|node| plan.read_secrets(*node))?;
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
    super::check_start(&plan, &nodes, args.forget.is_some())?;
    prepare()?;
    super::founding::allow(&plan, &nodes, args.new_state || args.fresh)?;
    local::run_all(&args.cluster, names, &settings, args.insecure)
}
