//! `pasc backup`, `pasc dump` and `pasc restore`.

use super::logging::escaped;
use crate::load::cluster;
use clap::Args;
use pasc_backup::commands::{self, Choices, DumpRequest, RestoreRequest};
use pasc_backup::differences::Difference;
use pasc_backup::environment::ThisMachine;
use pasc_backup::{Archive, Figures, Restored, Take};
use pasc_cluster::Plan;
use pasc_console::exit::{Code, Failed};
use pasc_console::output::Standard;
use pasc_console::report::{grouped, say};
use pasc_host::Span;
use pasc_run::load::builtin::is_builtin;
use std::path::{Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};

const BACKUP_EXAMPLES: &str = "\
Examples:
  Back up the cluster that `pasc serve zookeeper` runs:
    pasc backup zookeeper-data/cluster.toml monday.backup

  Read that backup back, on any machine:
    pasc backup --verify builtin:zookeeper/cluster.toml monday.backup";

const RESTORE_EXAMPLES: &str = "\
Examples:
  Restore a whole cluster. Stop all nodes, and run this for each node on its machine:
    pasc restore cluster.toml monday.backup --name n1

  Restore one member while the others are running:
    pasc restore cluster.toml monday.backup --name n2 --rejoin

  Keep what is left of a single node whose files are damaged:
    pasc restore cluster.toml data/n1 --salvage --replace

  For `pasc serve`, add `--restore` to the usual options:
    pasc serve zookeeper --config zoo.cfg --restore monday.backup";

/// `pasc serve` derives these parameters from the list of members, the ports and the directories.
const MACHINE_PARAMS: [&str; 14] = [
    "id",
    "server_id",
    "members",
    "first_members",
    "servers",
    "founds_alone",
    "holds_answers",
    "config_version",
    "data_dir",
    "data_log_dir",
    "quoted_directory",
    "client_port",
    "secure_client_port",
    "admin_port",
];

#[derive(Args)]
#[command(after_help = BACKUP_EXAMPLES)]
pub(crate) struct BackupArgs {
    /// The cluster file
    cluster: PathBuf,
    /// The backup to write, or to check
    file: PathBuf,
    /// Take no backup, but verify the checksums of this one and load its state
    #[arg(long = "verify", conflicts_with_all = ["name", "wait", "force", "replace", "no_load"])]
    check: bool,
    /// Ask only this node [default: the first that has all writes, or else all nodes]
    #[arg(long, value_name = "NODE")]
    name: Option<String>,
    /// How long each node may take to catch up with its cluster
    #[arg(long, value_name = "DURATION", default_value = "15s", value_parser = Span::parse)]
    wait: Span,
    /// Write the backup even if acknowledged writes may be missing, as without a quorum
    #[arg(long)]
    force: bool,
    /// Replace the file if it exists; the backup of another cluster is kept as FILE.kept-N
    #[arg(long)]
    replace: bool,
    /// Verify only the checksums of the new backup; loading it takes as much memory as a node does
    #[arg(long)]
    no_load: bool,
    /// Override a setting of the cluster file, such as `nodes.port=9000`
    #[arg(long, value_name = "KEY=VALUE")]
    set: Vec<String>,
}

#[derive(Args)]
#[command(after_help = RESTORE_EXAMPLES)]
pub(crate) struct RestoreArgs {
    /// The cluster file
    pub(crate) cluster: PathBuf,
    /// A backup, the directory of a stopped node, or a file in the format of `pasc dump`
    pub(crate) backup: PathBuf,
    /// The node to restore; can be repeated [default: all nodes, unless they have addresses in `nodes.listen`]
    #[arg(long, value_name = "NODE")]
    pub(crate) name: Vec<String>,
    /// Return to the running cluster that the backup came from, instead of founding a new one
    #[arg(long)]
    pub(crate) rejoin: bool,
    /// Keep everything before the damage in a directory or backup, and say what is lost
    #[arg(long)]
    pub(crate) salvage: bool,
    /// Move existing state aside, to NODE.replaced-N
    #[arg(long)]
    pub(crate) replace: bool,
    /// Leave a service with the program in the backup, instead of converting its state for the given one
    #[arg(long, conflicts_with = "rejoin")]
    pub(crate) keep_program: bool,
    /// Go ahead even if the old cluster still runs, the members could split, or the source is empty or partial
    #[arg(long, conflicts_with = "rejoin")]
    pub(crate) force: bool,
    /// Override a setting of the cluster file, such as `nodes.directory=/data`
    #[arg(long, value_name = "KEY=VALUE")]
    pub(crate) set: Vec<String>,
}

#[derive(Args)]
pub(crate) struct DumpArgs {
    /// A backup, the directory of a stopped node, or the state of a job
    source: PathBuf,
    /// The file to write; `-` writes to stdout
    #[arg(default_value = "-")]
    output: PathBuf,
    /// The address of the process, if there are several
    #[arg(long, value_name = "ADDRESS")]
    of: Option<String>,
    /// Replace the file if it exists
    #[arg(long)]
    replace: bool,
}

/// Writes the data of a process as JSON Lines.
pub(crate) fn dump(args: &DumpArgs) -> Result<Code, Failed> {
    if pasc_job::books::state::format::is_state(&args.source) {
        return pasc_run::commands::dump::dump(&pasc_run::commands::dump::DumpArgs {
            source: args.source.clone(),
            output: args.output.clone(),
            replace: args.replace,
        });
    }
    let request = DumpRequest {
        source: &args.source,
        address: args.of.as_deref(),
        output: &args.output,
        replaces: args.replace,
    };
    let summary = commands::dump(&ThisMachine::default(), &request)?;
    warn_of_gaps(&summary.gaps);
    if args.output != Path::new("-") {
        say(format!(
            "{}: {} lines with the data of {}",
            args.output.display(),
            grouped(summary.lines),
            summary.address
        ));
    }
    Ok(Code::Done)
}

/// Takes or checks a backup.
pub(crate) fn backup(args: &BackupArgs) -> Result<Code, Failed> {
    let plan = &if args.check {
        cluster::plan(&args.cluster, &args.set)?
    } else {
        cluster::plan_to_ask(&args.cluster, &args.set)?
    };
    let (archive, figures) = if args.check {
        commands::check(plan, &args.file)?
    } else {
        let chosen = args.name.as_deref().map(|name| plan.choose(Some(name)));
        let take = Take {
            plan,
            node: chosen.transpose()?,
            wait: Duration::from_micros(args.wait.0),
            forces: args.force,
            loads: !args.no_load,
        };
        commands::take(&ThisMachine::default(), &take, &args.file, args.replace)?
    };
    let mut out = Standard::new();
    out.write(describe(&args.file, &archive, &figures).as_bytes())?;
    out.flush()?;
    warn_of_gaps(&archive.gaps);
    Ok(Code::Done)
}

fn describe(file: &Path, archive: &Archive, figures: &[Vec<Figures>]) -> String {
    let mut text = String::new();
    for (index, saved) in archive.parts.iter().enumerate() {
        let part = &saved.part;
        let bytes: u64 = part.files.iter().map(|(_, length)| length).sum();
        text += &format!("{} at {}", part.node, date(part.taken));
        if bytes > 0 {
            text += &format!(", {} bytes", grouped(bytes));
        }
        text += "\n";
        for (address, replies) in figures.get(index).into_iter().flatten() {
            let fields = replies.iter().filter_map(|it| it.as_object()).flatten();
            let numbers = fields.filter(|(_, value)| value.is_number());
            let numbers = numbers.map(|(name, value)| format!("  {name} {value}"));
            text += &format!("  {address} loaded{}\n", numbers.collect::<String>());
        }
    }
    let verdict = match archive.gaps.is_empty() {
        true => "intact, with every write that was acknowledged before the backup began",
        false => "intact",
    };
    text + &format!("{}: {verdict}\n", file.display())
}

fn date(seconds: u64) -> String {
    // The formatter ends with the year 9999.
    let time = UNIX_EPOCH + Duration::from_secs(seconds.min(253_402_300_799));
    humantime::format_rfc3339_seconds(time).to_string()
}

fn warn_of_gaps(gaps: &[String]) {
    for gap in gaps {
        say(format!(
            "warning: acknowledged writes may be missing: {gap}"
        ));
    }
}

/// Writes the directories of nodes.
pub(crate) fn restore(args: &RestoreArgs) -> Result<Code, Failed> {
    restore_into(&cluster::plan(&args.cluster, &args.set)?, args, &|| Ok(()))
}

/// The same for a plan that has been made already. `before_change` is called once all checks have passed.
pub(super) fn restore_into(
    plan: &Plan,
    args: &RestoreArgs,
    before_change: &dyn Fn() -> Result<(), Failed>,
) -> Result<Code, Failed> {
    let request = RestoreRequest {
        source: &args.backup,
        names: &args.name,
        salvages: args.salvage,
        choices: Choices {
            rejoins: args.rejoin,
            replaces: args.replace,
            keeps_program: args.keep_program,
            forces: args.force,
        },
        before_change,
    };
    let summary = commands::restore(&ThisMachine::default(), plan, &request, |restored| {
        let moved = moved_source(&args.backup, &restored);
        report(restored);
        moved.into_iter().for_each(say);
    });
    let summary = summary.map_err(|stopped| stopped.failed)?;
    if args.rejoin {
        say("start the node now; it catches up with the others before it votes");
        return Ok(Code::Done);
    }
    warn_of_gaps(&summary.gaps);
    let findings = &summary.findings;
    if findings.is_converted {
        say("converted the state for the given program and settings, which every member needs");
    }
    if args.keep_program {
        say(
            "warning: the backup's own program will run, and fire its timers, until a deploy replaces it",
        );
    }
    if findings.members.len() > 1 {
        let members = Vec::from_iter(findings.members.iter().map(String::as_str)).join(", ");
        say(format!("the new cluster counts {members} as its members"));
    }
    for difference in &findings.differences {
        if !describes_machine(plan, difference) {
            say(format!("warning: {}", escaped(&difference.to_string())));
        }
    }
    for node in &findings.survivors {
        say(format!(
            "warning: {node} is still running in the old cluster"
        ));
    }
    if !findings.survivors.is_empty() {
        say(
            "to keep the running cluster and its writes, undo this restore: move the restored directory away, and give the old state its name again",
        );
        say(
            "to give up those writes, stop the running nodes now, restore them in the same way, then start all",
        );
    } else if summary.has_other_nodes {
        say(match summary.is_dump {
            true => {
                "this is a new cluster: restore the other nodes with the same dump, program and settings, then start all"
            }
            false => {
                "this is a new cluster: restore the other nodes from the same backup, then start all"
            }
        });
    }
    Ok(Code::Done)
}

/// A restore from the node's own directory has replaced its source, so repeating it would read the result instead.
fn moved_source(source: &Path, restored: &Restored) -> Option<String> {
    let (source, directory) = (
        source.canonicalize().ok()?,
        restored.directory.canonicalize().ok()?,
    );
    let aside = restored.aside.as_ref()?;
    (source == directory || directory.parent() == Some(&source)).then(|| {
        format!("the source is now in {}; give that path to repeat this restore, or to restore other nodes", aside.display())
    })
}

/// Whether a difference is in a parameter of a built-in server that only repeats the members, or that each machine has for itself.
fn describes_machine(plan: &Plan, difference: &Difference) -> bool {
    let Difference::Setting { process, name, .. } = difference else {
        return false;
    };
    let mut kinds = plan.config.process.iter();
    MACHINE_PARAMS.contains(&name.as_str())
        && kinds.any(|kind| kind.name == *process && is_builtin(kind.program.as_ref()))
}

fn report(restored: Restored) {
    let (node, directory) = (restored.node, restored.directory.display());
    if let Some(aside) = restored.aside {
        say(format!(
            "{node}: the old state is now in {}",
            aside.display()
        ));
    }
    say(match restored.source {
        Some(source) => format!("{node}: restored the state of {source} to {directory}"),
        None => format!("warning: {node} starts empty, because the backup has no state for it"),
    });
}
