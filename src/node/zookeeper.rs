//! `pasc zookeeper`: checks whether pasc can take over from a ZooKeeper server, and exports the data for the way back.

use super::serve::FILE;
use crate::load::cluster;
use clap::{Args, Subcommand};
use pasc_cluster::Plan;
use pasc_console::exit::{Code, Failed};
use pasc_console::output::print;
use pasc_console::report::say;
use pasc_host::log::MARK;
use pasc_zookeeper::{DataFiles, Directories, Handover, Source, ZooCfg, export_to};
use std::fs::{File, TryLockError};
use std::path::{Path, PathBuf};

const EXAMPLES: &str = "\
Examples:
  Before moving to pasc, while ZooKeeper is still running:
    pasc zookeeper check --config /etc/zookeeper/conf/zoo.cfg

  To go back, on every member while pasc is still running:
    pasc zookeeper export --config /etc/zookeeper/conf/zoo.cfg

  From a stopped server, without changing it:
    pasc zookeeper export --data zookeeper-data --to /var/lib/zookeeper";

#[derive(Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct ZookeeperArgs {
    #[command(subcommand)]
    action: Action,
}

#[derive(Subcommand)]
enum Action {
    /// Read ZooKeeper's configuration and data as `pasc serve` would, but change nothing
    Check(CheckArgs),
    /// Write the data of `pasc serve zookeeper` as a snapshot that ZooKeeper loads
    Export(ExportArgs),
}

#[derive(Args)]
struct CheckArgs {
    /// ZooKeeper's zoo.cfg
    #[arg(long, value_name = "FILE")]
    config: PathBuf,
    /// Assume that `pasc serve` will get `--tls`
    #[arg(long)]
    tls: bool,
}

#[derive(Args)]
struct ExportArgs {
    /// ZooKeeper's zoo.cfg. Without `--to`, the ensemble stops serving, and the snapshot goes into `dataDir`
    #[arg(long, value_name = "FILE", required_unless_present_all = ["data", "to"])]
    config: Option<PathBuf>,
    /// The data directory of `pasc serve` [default: `pasc` in `dataLogDir`]
    #[arg(long, value_name = "DIRECTORY")]
    data: Option<PathBuf>,
    /// Only write `version-2` into this directory; the server must be stopped
    #[arg(long, value_name = "DIRECTORY")]
    to: Option<PathBuf>,
    /// The node to export, if the data directory has several
    #[arg(long, value_name = "NODE")]
    name: Option<String>,
    /// Override a setting of the cluster file, such as `tls.admin_key=admin.key`
    #[arg(long, value_name = "KEY=VALUE")]
    set: Vec<String>,
}

pub(crate) fn zookeeper(args: &ZookeeperArgs) -> Result<Code, Failed> {
    match &args.action {
        Action::Check(args) => check(args),
        Action::Export(args) => export(args),
    }
    .map(|()| Code::Done)
}

fn check(args: &CheckArgs) -> Result<(), Failed> {
    let zoo_cfg = ZooCfg::read(&args.config, args.tls)?;
    warn(&zoo_cfg.warnings);
    print(format!("{zoo_cfg}\n"))?;
    let files = DataFiles::find(&zoo_cfg.directories.data, &zoo_cfg.directories.log)?;
    if files.is_empty() {
        return print("no data to import\n");
    }
    let loaded = files.load()?;
    warn(&loaded.warnings);
    print(format!("{}\n", loaded.tree))
}

fn export(args: &ExportArgs) -> Result<(), Failed> {
    let directories = args.config.as_deref().map(Directories::read).transpose()?;
    let data = args
        .data
        .clone()
        .or(directories.as_ref().map(Directories::own));
    let plan = cluster::plan(&data.unwrap_or_default().join(FILE), &args.set)?;
    let node = own_node(&plan, args.name.as_deref())?;
    let state = plan.directory().join(&plan.members.nodes[node]);
    let mut source = match is_in_use(&state) {
        true if args.to.is_some() => {
            return Err(Failed::usage(
                "the server is running; stop it before you export with `--to`",
            ));
        }
        true => Source::running(&plan, node)?,
        false => {
            let processes = pasc_backup::load(&plan, &state)?.pop();
            Source::stopped(&plan, node, processes.unwrap_or_default())?
        }
    };
    let report = match (&args.to, &directories) {
        (None, Some(directories)) => Handover::new(directories, state)?.hand_back(&mut source)?,
        (to, _) => export_to(&mut source, &to.clone().unwrap_or_default())?,
    };
    warn(&report.warnings);
    print(report.text)
}

/// The node with this name, or the only one that has its state here.
fn own_node(plan: &Plan, name: Option<&str>) -> Result<usize, Failed> {
    let nodes = plan.members.nodes.iter();
    let stored: Vec<_> = nodes
        .filter(|it| plan.directory().join(it).join(MARK).exists())
        .collect();
    match (name, stored.as_slice()) {
        (None, []) => Err(Failed::file(
            plan.directory().display(),
            "it has no saved state",
        )),
        (None, [only]) => plan.choose(Some(only)),
        _ => plan.choose(name),
    }
}

/// A running node locks its directory.
fn is_in_use(state: &Path) -> bool {
    File::open(state).is_ok_and(|it| matches!(it.try_lock(), Err(TryLockError::WouldBlock)))
}

fn warn(warnings: &[String]) {
    warnings
        .iter()
        .for_each(|line| say(format!("warning: {line}")));
}
