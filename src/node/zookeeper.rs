//! `pasc zookeeper`: checks whether pasc can take over from a ZooKeeper server, exports the data for the way back, and
//! completes a change of members.

use super::serve::{FILE, Replacement, ServeArgs, is_in_use, warn};
use crate::load::cluster;
use clap::{Args, Command, FromArgMatches, Subcommand};
use pasc_cluster::Plan;
use pasc_cluster::orders::{Asking, CONFIRMATION_PROBE, confirmation};
use pasc_console::exit::{Code, Failed};
use pasc_console::output::print;
use pasc_host::Span;
use pasc_host::log::MARK;
use pasc_zookeeper::{Directories, Handover, Source, export_to};
use std::ffi::OsString;
use std::path::PathBuf;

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
    /// Check that `pasc serve` can start with ZooKeeper's configuration and data, but change nothing
    Check(CheckArgs),
    /// Write the data of `pasc serve zookeeper` as a snapshot that ZooKeeper loads
    Export(ExportArgs),
    /// Make the participants in one member's file those of the ensemble, although no majority has that file
    Confirm(ConfirmArgs),
}

#[derive(Args)]
struct ConfirmArgs {
    /// The data directory of a running participant that stays; its log shows the whole command
    #[arg(long, value_name = "DIRECTORY")]
    data: PathBuf,
    /// The ids of the participants in its file
    #[arg(value_name = "ID,…", value_delimiter = ',', required = true)]
    ids: Vec<u32>,
    /// How long to keep trying
    #[arg(long, value_name = "DURATION", default_value = "30s", value_parser = Span::parse)]
    wait: Span,
    /// Override a setting of the cluster file, such as `tls.admin_key=admin.key`
    #[arg(long, value_name = "KEY=VALUE")]
    set: Vec<String>,
}

#[derive(Args)]
struct CheckArgs {
    /// ZooKeeper's zoo.cfg
    #[arg(long, value_name = "FILE")]
    config: PathBuf,
    /// The certificates that `pasc serve` will get; without a directory, assume that they are right
    #[arg(long, value_name = "DIRECTORY")]
    tls: Option<Option<PathBuf>>,
    /// Assume that `pasc serve` will get `--insecure`
    #[arg(long)]
    insecure: bool,
    /// Further options that `pasc serve` will get, such as `--data` or `--set`
    #[arg(last = true, value_name = "OPTION")]
    others: Vec<OsString>,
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
        Action::Confirm(args) => confirm(args),
    }
    .map(|()| Code::Done)
}

fn check(args: &CheckArgs) -> Result<(), Failed> {
    let mut line: Vec<OsString> = ["serve", "zookeeper", "--config"].map(Into::into).into();
    line.push(args.config.clone().into());
    if let Some(Some(directory)) = &args.tls {
        line.extend(["--tls".into(), directory.into()]);
    }
    if args.insecure || args.tls == Some(None) {
        line.push("--insecure".into());
    }
    let command = ServeArgs::augment_args(Command::new("serve").bin_name("pasc serve"));
    let matches = command.get_matches_from(line.iter().chain(&args.others));
    let serve =
        ServeArgs::from_arg_matches(&matches).map_err(|it| Failed::usage(it.to_string()))?;
    let has_certificates = args.tls.is_some() || matches.contains_id("tls");
    Replacement::new(&serve, &args.config, has_certificates)?.check(args.tls == Some(None))
}

fn confirm(args: &ConfirmArgs) -> Result<(), Failed> {
    let plan = cluster::plan(&args.data.join(FILE), &args.set)?;
    let node = own_node(&plan, None)?;
    let mut own = plan.members.all.iter().filter(|it| it.node == node);
    let server = own
        .find(|it| {
            plan.programs[it.kind]
                .find_message("ConfirmVoters")
                .is_some()
        })
        .ok_or_else(|| plan.error("it has no ZooKeeper server"))?;
    // Without this, a missing certificate would look like a server that is down.
    plan.endpoint(node)?;
    let asking = Asking::new(
        &plan.programs[server.kind],
        vec![server.clone()],
        0,
        args.wait,
        "the server does not answer",
    );
    let message = confirmation(&args.ids);
    super::members::repeat(&plan, asking, CONFIRMATION_PROBE, &message)?;
    pasc_console::report::say(
        "the ensemble has these participants now; the other servers can be stopped",
    );
    Ok(())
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
            let processes = pasc_backup::load(&plan, &state)?;
            Source::stopped(&plan, node, processes)?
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
