//! `pasc serve`: runs a program as a replicated service, or a built-in server.
//!
//! It turns its options into a cluster file in the data directory, and runs that file as `pasc node` or `pasc up` would.
//! So the other commands, such as `pasc status`, work on the server too.

mod directory;
mod forgotten;
mod layout;
mod member_list;
mod options;
mod owner;
mod program;
mod released;
mod zoo_cfg;

pub(super) use directory::{FILE, is_in_use};
pub(crate) use options::ServeArgs;
#[cfg(feature = "sim")]
pub(crate) use program::cluster_file;
pub(super) use zoo_cfg::{Replacement, warn};

use super::backup::{RestoreArgs, restore_into};
use super::derived::Derived;
use super::up::UpArgs;
use super::{NodeArgs, node, run_prepared, up};
use crate::load::cluster;
use layout::Layout;
use options::Server;
use pasc_backup::owner::Owner;
use pasc_cluster::restart;
use pasc_console::exit::{Code, Failed};
use std::path::Path;

/// Runs a server until it is stopped.
pub(crate) fn serve(args: &ServeArgs) -> Result<Code, Failed> {
    if restart::is_under_way() {
        return resume(args);
    }
    restart::ignore_hangups();
    args.check()?;
    if args.two_cores {
        crate::cli::use_two_cores()?;
    }
    if let Some(path) = &args.config {
        return Replacement::new(args, path, args.tls.is_some())?.serve();
    }
    let default = || args.server.default_directory();
    let data = args.data.clone().unwrap_or_else(default);
    let (layout, may_grow) = match &args.server {
        Server::Builtin(server) => (Layout::from_options(args, *server, &data)?, args.reconfig),
        Server::Program(path) => (Layout::from_program(args, path, &data)?, true),
    };
    let _lock = directory::lock(&data)?;
    let last_start = forgotten::last_start(&data);
    if let Some(backup) = &args.restore {
        forgotten::warn(&last_start, &layout.cluster_file);
        return restore_nodes(args, &data, &layout, may_grow, backup);
    }
    directory::save(&data, &layout, may_grow)?;
    forgotten::warn(&last_start, &layout.cluster_file);
    match layout.own_nodes.as_slice() {
        [name] => node(&node_args(args, &data, name)),
        _ => up::up(&UpArgs {
            cluster: data.join(FILE),
            set: settings(args),
            fresh: false,
            insecure: args.insecure,
            optimise: args.optimise,
        }),
    }
}

/// Goes on after the node has restarted itself, with the program and the settings of its first start.
fn resume(args: &ServeArgs) -> Result<Code, Failed> {
    let cores = args.two_cores.then(crate::cli::use_two_cores).transpose()?;
    let plan = restart::prepare(|| Err(Failed::io("the restart has lost its plan")))?;
    let Derived {
        cluster,
        name,
        metrics,
        insecure,
    } = Derived::from_bytes(&plan.derived)?;
    let data = cluster.parent().unwrap_or(Path::new(""));
    let _lock = directory::lock(data)?;
    let node = NodeArgs {
        metrics,
        insecure,
        ..node_args(args, data, &name.unwrap_or_default())
    };
    run_prepared(plan, &node, cores)
}

/// The settings that apply to this start only.
fn settings(args: &ServeArgs) -> Vec<String> {
    let bootstrap = args.bootstrap.then(|| "nodes.bootstrap=true".to_owned());
    let rollback = args
        .force_rollback
        .then(|| "force_rollback=true".to_owned());
    args.set
        .iter()
        .cloned()
        .chain(bootstrap)
        .chain(rollback)
        .collect()
}

fn node_args(args: &ServeArgs, data: &Path, name: &str) -> NodeArgs {
    NodeArgs {
        cluster: data.join(FILE),
        name: Some(name.to_owned()),
        set: settings(args),
        insecure: args.insecure,
        metrics: args.metrics.clone(),
        record: None,
        log: args.log,
        two_cores: args.two_cores,
        optimise: args.optimise,
        until_stdin_closes: false,
    }
}

/// The cluster file is written only once the restore is certain to go ahead.
fn restore_nodes(
    args: &ServeArgs,
    data: &Path,
    layout: &Layout,
    may_grow: bool,
    backup: &Path,
) -> Result<Code, Failed> {
    directory::set_damaged_file_aside(data, layout)?;
    directory::check(data, layout, may_grow)?;
    let restore = RestoreArgs {
        cluster: data.join(FILE),
        backup: backup.to_owned(),
        name: layout.own_nodes.clone(),
        rejoin: args.rejoin,
        salvage: args.salvage,
        replace: args.replace,
        keep_program: args.keep_program,
        force: args.force,
        set: args.optimise.settings(&settings(args)),
    };
    let plan = cluster::plan_unsaved(&restore.cluster, layout.cluster_file.clone(), &restore.set)?;
    restore_into(&plan, &restore, &|| {
        directory::save(data, layout, may_grow)?;
        give_to_owner(data, &restore.cluster)
    })
}

/// If root has made a file or directory, gives it to the owner of the data directory.
fn give_to_owner(data: &Path, path: &Path) -> Result<(), Failed> {
    let taken = Owner::of(&[data]).map_or(Ok(()), |owner| owner.take(path));
    taken.map_err(|error| Failed::write(path.display(), &error))
}
