//! The commands for real servers. This file has `pasc node`, which runs one node of a cluster.

pub(crate) mod backup;
pub(crate) mod bench;
pub(crate) mod cert;
pub(crate) mod compare;
mod credential;
mod derived;
mod founding;
mod logging;
pub(crate) mod members;
mod roll;
pub(crate) mod send;
pub(crate) mod serve;
#[cfg(feature = "redis")]
pub(crate) mod simplekv;
pub(crate) mod status;
pub(crate) mod up;
mod waiting_deploy;
pub(crate) mod zookeeper;

use crate::load::cluster;
use clap::Args;
use derived::Derived;
use logging::LogForm;
use pasc_cluster::{Plan, check_is_protected, restart, supervise};
use pasc_console::exit::{Code, Failed};
use pasc_console::report::quoted;
use pasc_core::settings::Resident;
use pasc_host::config::Kind;
use pasc_node::trace_file;
use pasc_run::cli::optimise::OptimiseArgs;
use pasc_run::cli::process::run_command;
use std::io::Read;
use std::path::{Path, PathBuf};

const EXAMPLES: &str = "\
Examples:
  Run the node n1, then send a message to the process r1 from another terminal:
    pasc node cluster.toml --name n1
    pasc send cluster.toml r1 'Read { key: \"a\" }'";

#[derive(Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct NodeArgs {
    /// The cluster file, which describes the processes, nodes and ports
    pub(crate) cluster: PathBuf,
    /// Name of the node to run; needed only if the cluster has several nodes
    #[arg(long, value_name = "NODE")]
    pub(crate) name: Option<String>,
    /// Override a setting of the cluster file, such as `nodes.port=9000`
    #[arg(long, value_name = "KEY=VALUE")]
    pub(crate) set: Vec<String>,
    /// Start with empty state; needed at the first start, and refused later
    #[arg(long)]
    pub(crate) new_state: bool,
    /// Serve everybody, although the last start required a password, tokens or client certificates
    #[arg(long, value_name = "credential", value_parser = [credential::NAME], hide_possible_values = true)]
    pub(crate) forget: Option<String>,
    /// Allow unencrypted and unauthenticated connections from other machines
    #[arg(long)]
    pub(crate) insecure: bool,
    /// Also serve /metrics, /ready, /health and /status at this address, which accepts no messages
    #[arg(long, value_name = "HOST:PORT")]
    pub(crate) metrics: Option<String>,
    /// Write a trace of each process to this directory, and print `pasc run` commands that replay the traces
    #[arg(long, value_name = "DIRECTORY")]
    pub(crate) record: Option<PathBuf>,
    /// Format of the log on stderr
    #[arg(long, value_enum, default_value_t = LogForm::Text, value_name = "FORMAT")]
    pub(crate) log: LogForm,
    /// Run each lane on its own physical core, to catch a core that miscalculates (Linux)
    #[arg(long)]
    pub(crate) two_cores: bool,
    #[command(flatten)]
    pub(crate) optimise: OptimiseArgs,
    /// Stop once stdin is closed, as it is when the parent process ends; the parent has decided on founding
    #[arg(long, hide = true)]
    pub(crate) until_stdin_closes: bool,
}

/// Runs a node until it is stopped.
pub(crate) fn node(args: &NodeArgs) -> Result<Code, Failed> {
    node_after(args, |_, _| Ok(()))
}

/// The same, but first passes the plan and the node to `prepare`. An automatic restart skips that.
fn node_after(
    args: &NodeArgs,
    prepare: impl FnOnce(&Plan, usize) -> Result<(), Failed>,
) -> Result<Code, Failed> {
    let cores = args.two_cores.then(crate::cli::use_two_cores).transpose()?;
    let plan = restart::prepare(|| {
        let mut plan = cluster::plan(&args.cluster, &args.optimise.settings(&args.set))?;
        let index = plan.choose(args.name.as_deref())?;
        pasc_backup::check_no_restore_is_pending(&plan, index)?;
        plan.read_secrets(index)?;
        plan.derived = Derived::of(args).to_bytes()?;
        if !args.until_stdin_closes {
            check_start(&plan, &[index], args.forget.is_some())?;
        }
        prepare(&plan, index)?;
        if !args.until_stdin_closes {
            founding::allow(&plan, &[index], args.new_state)?;
        }
        Ok(plan)
    })?;
    run_prepared(plan, args, cores)
}

/// Finds the mistakes in the options that would end a start, before anything remembers them.
fn check_start(plan: &Plan, nodes: &[usize], forgets_credential: bool) -> Result<(), Failed> {
    nodes.iter().try_for_each(|node| plan.check_files(*node))?;
    if forgets_credential {
        return Ok(());
    }
    credential::check_is_kept(plan, nodes)
}

fn run_prepared(plan: Plan, args: &NodeArgs, cores: Option<[usize; 2]>) -> Result<Code, Failed> {
    let index = plan.choose(args.name.as_deref())?;
    logging::start(args.log, plan.members.nodes[index].clone());
    if !pasc_node::IS_OPTIMISED {
        log::warn!(
            "this pasc was built without optimisation, and is many times slower; for real use, build it with `cargo build --release`"
        );
    }
    if let Some([a, b]) = cores {
        log::info!("lane A runs on core {a}, and lane B on core {b}");
    }
    if args.until_stdin_closes {
        let started = std::thread::Builder::new().spawn(|| {
            // Whatever comes, and errors too, mean the same as the end.
            let _ = std::io::stdin().read(&mut [0]);
            restart::stop();
        });
        started.map_err(|error| Failed::io(format!("cannot start a thread: {error}")))?;
    }
    Ok(run(plan, index, args).unwrap_or_else(|failed| {
        log::error!("{}", failed.text);
        failed.code
    }))
}

fn run(plan: Plan, node: usize, args: &NodeArgs) -> Result<Code, Failed> {
    let restarts = restart::back_off()?;
    let residents = plan.residents(node);
    if let Some(directory) = &args.record {
        for ((_, kind), resident) in plan.on(node).zip(&residents) {
            log_replay_command(kind, resident, directory);
        }
    }
    let http = plan.http_port(node)?;
    let has_credentials = plan.has_credentials();
    let key = plan.provide_key(node)?;
    let mut setup = plan.setup(node, residents, args.metrics.as_deref())?;
    if !args.insecure {
        check_is_protected(&setup, has_credentials)?;
        http.iter().try_for_each(|it| it.check_is_protected())?;
    }
    setup.key = key;
    setup.record = args.record.clone();
    setup.restarts = restarts;
    setup.commit = option_env!("PASC_BUILT_FROM");
    supervise(setup, http)
}

fn log_replay_command(kind: &Kind, Resident { origin, .. }: &Resident, directory: &Path) {
    let trace = trace_file(directory, &origin.options.own_address);
    let trace = quoted(&trace.display().to_string());
    let mut options = origin.options.clone();
    options
        .params
        .retain(|(name, _)| !kind.secrets.contains_key(name));
    let mut command = run_command(&kind.program, &origin.program, &options);
    command.extend(
        kind.secrets
            .keys()
            .map(|name| format!(" --param {name}=SECRET")),
    );
    log::info!("to repeat it:  {command} --trace {trace}");
}
