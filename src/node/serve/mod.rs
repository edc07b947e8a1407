//! `pasc serve`: runs a program as a replicated service, or a built-in server.
//!
//! It turns its options into a cluster file in the data directory, and runs that file as `pasc node` or `pasc up` would.
//! So the other commands, such as `pasc status`, work on the server too.

mod directory;
mod layout;
mod member_list;
mod options;
mod owner;
mod program;
mod released;
mod remembered;
mod zoo_cfg;

pub(super) use directory::{FILE, is_in_use};
pub(crate) use options::ServeArgs;
#[cfg(feature = "sim")]
pub(crate) use program::cluster_file;
pub(super) use zoo_cfg::{Replacement, warn};

use super::backup::{RestoreArgs, restore_into};
use super::derived::Derived;
use super::up::UpArgs;
use super::{NodeArgs, founding, node_after, run_prepared, up};
use crate::load::cluster;
use layout::Layout;
use options::Server;
use pasc_backup::owner::Owner;
use pasc_cluster::restart;
use pasc_console::exit::{Code, Failed};
use remembered::Remembered;
use std::path::Path;

/// Runs a server until it is stopped.
pub(crate) fn serve(args: &ServeArgs) -> Result<Code, Failed> {
    if restart::is_under_way() {
        return resume(args);
    }
    restart::ignore_hangups();
    args.check()?;
    let data = match (&args.data, &args.config) {
        (Some(data), _) => data.clone(),
        (None, Some(config)) => pasc_zookeeper::Directories::read(config)?.own(),
        (None, None) => args.server.default_directory(),
    };
    let mut args = args.clone();
    let remembered = Remembered::complete(&mut args, &data)?;
    let args = &args;
    if args.two_cores {
        crate::cli::use_two_cores()?;
    }
    if let Some(path) = &args.config {
        return Replacement::new(args, path, args.tls.is_some())?.serve(&remembered);
    }
    let (layout, may_grow) = match &args.server {
        Server::Builtin(server) => (Layout::from_options(args, *server, &data)?, args.reconfig),
        Server::Program(path) => (Layout::from_program(args, path, &data)?, true),
    };
    let directories = founding::Directories {
        parent: &data,
        nodes: &layout.own_nodes,
    };
    // A member of a larger cluster may find that cluster later. Any other server needs consent before it creates its directory.
    let is_whole = layout.own_nodes.len() == args.count();
    let founds = args.restore.is_none() && is_whole && directories.are_new(args.new_state)?;
    if founds {
        directory::check(&data, &layout, may_grow)?;
        directories.require_consent(args.new_state)?;
    }
    let new_state = founds || args.new_state;
    let _lock = directory::lock(&data)?;
    if let Some(backup) = &args.restore {
        let code = restore_nodes(args, &data, &layout, may_grow, backup)?;
        return remembered.save(&data).map(|()| code);
    }
    directory::save(&data, &layout, may_grow)?;
    match layout.own_nodes.as_slice() {
        [name] => {
            let node = NodeArgs {
                new_state,
                ..node_args(args, &data, name)
            };
            node_after(&node, |_, _| remembered.save(&data))
        }
        _ => {
            let all = UpArgs {
                cluster: data.join(FILE),
                set: settings(args),
                fresh: false,
                new_state,
                forget: forgotten_credential(args),
                insecure: args.insecure,
                optimise: args.optimise,
            };
            up::up_after(&all, || remembered.save(&data))
        }
    }
}

/// Goes on after the node has restarted itself, with the program and the settings of its first start.
fn resume(args: &ServeArgs) -> Result<Code, Failed> {
    let plan = restart::prepare(|| Err(Failed::io("the restart has lost its plan")))?;
    let Derived {
        cluster,
        name,
        metrics,
        insecure,
        two_cores,
    } = Derived::from_bytes(&plan.derived)?;
    let cores = two_cores.then(crate::cli::use_two_cores).transpose()?;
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

fn forgotten_credential(args: &ServeArgs) -> Option<String> {
    let mut names = args.forget.iter();
    names.find(|name| remembered::is_credential(name)).cloned()
}

fn node_args(args: &ServeArgs, data: &Path, name: &str) -> NodeArgs {
    NodeArgs {
        cluster: data.join(FILE),
        name: Some(name.to_owned()),
        set: settings(args),
        new_state: args.new_state,
        forget: forgotten_credential(args),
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
